// Tests the option snapshots_on_demand with durable state machines, whole and incomplete.
#include "host.hpp"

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
    CHECK(machine->saves == 0 && machine->recalls == 1);
    host all = host::open(root / "data", on_demand()).value();
    const raftcore::result<group> lost = all.open_group(1, std::make_shared<durable>());
    CHECK(!lost && std::strstr(lost.error().message(), "empty or too old") != nullptr);
}

template <class Half> static void half_durable_state_machine_gets_whole_snapshots(bool opens_many)
{
    const temporary root;
    const auto machine = std::make_shared<Half>(), restarted = std::make_shared<Half>();
    CHECK(!gets_stubs(root / "data", machine, opens_many));
    CHECK(machine->saves > 0 && machine->recalls <= 1);
    host all = host::open(root / "data", on_demand()).value();
    CHECK(all.open_group(1, restarted).value().read("").value() == machine->text);
}

int main()
{
    for (const bool opens_many : {false, true}) {
        stubs_need_no_save_and_cannot_rebuild_a_lost_database(opens_many);
        if (!raftcore::detail::has_plain_tables) continue;
        half_durable_state_machine_gets_whole_snapshots<claiming>(opens_many);
        half_durable_state_machine_gets_whole_snapshots<with_persist>(opens_many);
        half_durable_state_machine_gets_whole_snapshots<with_persisted>(opens_many);
    }
}
