// Tests durable state machines, whole and incomplete, and the option snapshots_on_demand.
#include "host.hpp"

#include <algorithm>

/// Says that it is durable, but inherits `persist` and `persisted`.
struct claiming : list {
    mutable int saves = 0;
    int recalls = 0;
    std::string mark;
    bool is_durable() const override { return true; }
    void save(std::ostream &out) const override { ++saves, list::save(out); }
};
struct with_persist : virtual claiming {
    void persist(std::string_view now) override { mark = now; }
};
struct with_persisted : virtual claiming {
    std::string persisted() override { return ++recalls, mark; }
};
struct durable : with_persist, with_persisted {};

static raftcore::host_options on_demand()
{
    raftcore::host_options options = alone();
    options.snapshots_on_demand = true;
    options.snapshot_entries = 10;
    return options;
}

/// Proposes 30 commands, and returns whether a periodic snapshot of them is a stub.
static bool gets_stubs(const std::string &folder, std::shared_ptr<claiming> machine,
                       bool opens_many)
{
    std::atomic<bool> has_snapshot = false, has_stub = false;
    raftcore::host_options options = on_demand();
    options.on_event = [&](const raftcore::event &it) {
        if (std::strstr(it.text, "made as a stub") != nullptr) has_stub = true;
        if (it.kind == RAFTCORE_EVENT_SNAPSHOT) has_snapshot = true;
    };
    host all = host::open(folder, options).value();
    group jobs = [&] {
        if (!opens_many) return all.open_group(1, machine).value();
        return std::move(all.open_groups({{1, machine}}).value()[0]);
    }();
    for (int i = 0; i < 30; i++) OK(jobs.propose("job"));
    wait_until([&] { return has_snapshot.load(); });
    OK(all.close());
    return has_stub;
}

static void stubs_need_no_save_and_cannot_rebuild_a_lost_database(bool opens_many)
{
    const temporary root;
    const auto machine = std::make_shared<durable>();
    CHECK(gets_stubs(root / "data", machine, opens_many));
    CHECK(machine->saves == 0 && machine->recalls == (raftcore::detail::has_plain_tables ? 1 : 2));
    host all = host::open(root / "data", on_demand()).value();
    const raftcore::result<group> lost = all.open_group(1, std::make_shared<durable>());
    CHECK(!lost && std::strstr(lost.error().message(), "empty or too old") != nullptr);
}

struct without_is_durable : list {
    void persist(std::string_view) override {}
    std::string persisted() override { return {}; }
};

/// Its own `is_durable` says that it needs no `persisted`.
struct switched_off : list {
    bool is_durable() const override { return false; }
    void persist(std::string_view) override {}
};

template <class Half> static void is_refused_in_each_way_of_opening(const char *cure)
{
    const temporary root;
    host all = host::open(root / "data", alone()).value();
    const auto make = [](uint64_t) { return std::make_shared<Half>(); };
    const auto is_refusal = [&](const auto &opened) {
        return !opened && opened.error().status() == RAFTCORE_ERR_MISUSE &&
               std::strstr(opened.error().message(), cure) != nullptr;
    };
    CHECK(is_refusal(all.open_group(1, make(1))));
    CHECK(is_refusal(all.open_groups({{1, std::make_shared<durable>()}, {2, make(2)}})));
    CHECK(is_refusal(raftcore::simulation<Half>::create({/* seed */ 7}, make)));
    OK(all.open_groups({{1, std::make_shared<durable>()}, {2, std::make_shared<switched_off>()}}));
}

/// A class whose virtual table tells nothing, as with MSVC or in a shared library.
template <class Base> struct opaque : Base {
    void raftcore_never_overridden() const override { std::abort(); }
};

template <class Half> static void opaque_half_is_refused_at_its_first_start()
{
    const temporary root;
    host all = host::open(root / "data", on_demand()).value();
    const raftcore::result<group> opened = all.open_group(1, std::make_shared<opaque<Half>>());
    CHECK(!opened && std::strstr(opened.error().message(), "implement both") != nullptr);
}

static void opaque_class_that_loses_persist_stops_before_its_first_stub()
{
    const temporary root;
    const auto first = std::make_shared<opaque<durable>>();
    CHECK(gets_stubs(root / "data", first, false));
    CHECK(first->saves == 0 && first->recalls == 2);
    const auto on_database = [&](auto machine) {
        machine->mark = first->mark;
        machine->text = first->text;
        return machine;
    };

    host all = host::open(root / "data", on_demand()).value();
    group jobs = all.open_group(1, on_database(std::make_shared<opaque<with_persisted>>())).value();
    std::string acknowledged = first->text;
    wait_until([&] {
        const raftcore::answer got = jobs.propose("job");
        if (got) acknowledged += "job\n";
        return !got;
    });
    CHECK(std::strstr(jobs.propose("job").error().message(), "implement both") != nullptr);
    OK(all.close());

    all = host::open(root / "data", on_demand()).value();
    jobs = all.open_group(1, on_database(std::make_shared<opaque<durable>>())).value();
    CHECK(jobs.read("").value().starts_with(acknowledged));
}

static void opaque_class_passes_the_test_kit()
{
    struct stored : opaque<claiming> {
        explicit stored(std::pair<std::string, std::string> &in) : database(in) {}
        void persist(std::string_view now) override { database = {std::string(now), text}; }
        std::string persisted() override
        {
            text = database.second;
            commands = static_cast<int>(std::ranges::count(text, '\n'));
            return database.first;
        }
        std::pair<std::string, std::string> &database;
    };
    std::pair<std::string, std::string> databases[4];
    const auto make = [&](uint64_t id) { return std::make_shared<stored>(databases[id]); };
    auto simulation = raftcore::simulation<stored>::create({/* seed */ 7}, make).value();
    OK(simulation.run(30, [](group &jobs, uint64_t) { jobs.propose("job").ignore(); }));
}

int main()
{
    for (const bool opens_many : {false, true})
        stubs_need_no_save_and_cannot_rebuild_a_lost_database(opens_many);
    opaque_half_is_refused_at_its_first_start<claiming>();
    opaque_half_is_refused_at_its_first_start<with_persist>();
    opaque_half_is_refused_at_its_first_start<with_persisted>();
    opaque_class_that_loses_persist_stops_before_its_first_stub();
    opaque_class_passes_the_test_kit();
    if (!raftcore::detail::has_plain_tables) return 0;
    is_refused_in_each_way_of_opening<claiming>("override persist, persisted.");
    is_refused_in_each_way_of_opening<with_persist>("override persisted.");
    is_refused_in_each_way_of_opening<with_persisted>("override persist.");
    is_refused_in_each_way_of_opening<without_is_durable>("override is_durable.");
}
