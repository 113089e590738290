// Tests the host's C++ API: a state machine written as a class, call results, sessions, snapshots,
// options and events.
// GCC reports the deliberate mistakes of `mistaken` at the methods that it hides, in our header.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Woverloaded-virtual"
#include "host.hpp"
#pragma GCC diagnostic pop

#include <mutex>
#include <sstream>
#include <unistd.h>

static void answers_come_in_three_ways(const temporary &root)
{
    host all = host::open(root / "ways", alone()).value();
    group jobs = all.open_group(1, std::make_shared<list>()).value();
    CHECK(jobs.propose("a").value() == "0");
    CHECK(jobs.propose_async("b").get().value() == "1");
    std::promise<std::string> got;
    jobs.propose_with("c", [&](raftcore::answer answer) { got.set_value(answer.value()); });
    CHECK(got.get_future().get() == "2");
    CHECK(jobs.read("? ").value() == "? a\nb\nc\n");
    CHECK(jobs.read_async().get().value() == "a\nb\nc\n");
    std::string rejection;
    FAILS(jobs.propose("reject", {}, &rejection), RAFTCORE_ERR_REJECTED);
    CHECK(rejection == std::string(300, 'x'));
    FAILS(jobs.propose_async("reject").get(), RAFTCORE_ERR_REJECTED);
    CHECK(jobs.state().value()->leader == 1);
    CHECK(jobs.state().value().members().size() == 1);
    CHECK(all.address().value().text().substr(0, 10) == "127.0.0.1:");
    CHECK(all.metrics().value().text().find("raftcore_host_rejected_total") != std::string::npos);
    OK(all.close());
    FAILS(jobs.propose_async("d").get(), RAFTCORE_ERR_CANNOT_CONTINUE);
}

static void a_session_applies_a_command_once(const temporary &root)
{
    host all = host::open(root / "session", alone()).value();
    group jobs = all.open_group(1, std::make_shared<list>()).value();
    raftcore::session once = jobs.open_session().value();
    uint64_t number = 0;
    CHECK(once.propose("a", &number).value() == "0");
    CHECK(once.repeat(number, "a").value() == "0");
    CHECK(once.propose_async("b").get().value() == "1");
    CHECK(jobs.read().value() == "a\nb\n");
}

static void snapshot_restores_the_state(const temporary &root)
{
    raftcore::host_options options = alone();
    options.snapshot_entries = 10;
    std::atomic<bool> is_stored = false;
    options.on_event = [&](const raftcore::event &event) {
        if (event.kind == RAFTCORE_EVENT_SNAPSHOT) is_stored = true;
    };
    const std::string long_command(10'000, 'x');
    for (const bool uses_freeze : {false, true}) {
        const std::string path = root / (uses_freeze ? "frozen" : "saved");
        auto first = std::make_shared<list>(), second = std::make_shared<list>();
        first->uses_freeze = uses_freeze;
        is_stored = false;
        {
            host all = host::open(path, options).value();
            group jobs = all.open_group(1, first).value();
            for (int i = 0; i < 30; ++i) OK(jobs.propose(long_command));
            // Wait for a snapshot to be stored before the host closes. Closing would not wait for a
            // snapshot that is still being written from a frozen copy (point-in-time view) of the
            // state.
            wait_until([&] { return is_stored.load(); });
        }
        CHECK(first.use_count() == 1 && (first->frozen_copies > 0) == uses_freeze);
        host all = host::open(path, options).value();
        group jobs = all.open_group(1, second).value();
        CHECK(jobs.propose("y").value() == "30");
        CHECK(second->restores == 1 && jobs.read().value().size() == 30 * 10'001 + 2);
    }
}

static void failure_stops_a_group_and_is_reported(const temporary &root)
{
    raftcore::host_options options = alone();
    std::promise<std::string> stopped;
    options.on_event = [&](const raftcore::event &event) {
        if (event.kind == RAFTCORE_EVENT_STOPPED) stopped.set_value(event.text);
    };
    host all = host::open(root / "failure", options).value();
    group jobs = all.open_group(1, std::make_shared<list>()).value();
#ifdef RAFTCORE_NO_EXCEPTIONS
    FAILS(jobs.propose("fail"), RAFTCORE_ERR_OUTCOME_UNKNOWN);
    const char *reason = "on purpose";
#else
    FAILS(jobs.propose("throw"), RAFTCORE_ERR_OUTCOME_UNKNOWN);
    const char *reason = "thrown";
#endif
    CHECK(stopped.get_future().get().find(reason) != std::string::npos);
    FAILS(jobs.propose("a"), RAFTCORE_ERR_CANNOT_CONTINUE);
}

/// A state machine that returns no results for a batch.
struct forgetful : list {
    void apply_many(const std::vector<raftcore::committed_command> &,
                    std::vector<applied> &) override
    {
    }
};

static void a_batch_without_results_stops_the_group(const temporary &root)
{
    host all = host::open(root / "batch", alone()).value();
    group jobs = all.open_group(1, std::make_shared<forgetful>()).value();
    const raftcore::answer got = jobs.propose("a");
    CHECK(!got && std::string(got.error().message()).find("no result") != std::string::npos);
    FAILS(jobs.propose("b"), RAFTCORE_ERR_CANNOT_CONTINUE);
}

/// A state machine that blocks on the command "hold". It wrongly returns two results for the
/// command "twice", and no result for "skip".
struct miscounting : list {
    std::promise<void> holds, may_return;

    void apply_many(const std::vector<raftcore::committed_command> &batch,
                    std::vector<applied> &results) override
    {
        for (const auto &next : batch) {
            if (next.data == "hold") {
                holds.set_value();
                may_return.get_future().wait();
            }
            if (next.data == "twice") results.push_back(applied::rejected("twice"));
            if (next.data != "skip") results.push_back(std::string(next.data));
        }
    }
};

static void no_caller_gets_the_result_of_another_command(const temporary &root)
{
    for (const char *mistake : {"twice", "skip"}) {
        auto machine = std::make_shared<miscounting>();
        std::future<void> holds = machine->holds.get_future();
        host all = host::open(root / mistake, alone()).value();
        group jobs = all.open_group(1, machine).value();
        jobs.propose_with("hold", {});
        holds.wait();
        auto first = jobs.propose_async(mistake), second = jobs.propose_async("second");
        machine->may_return.set_value();
        FAILS(first.get(), RAFTCORE_ERR_OUTCOME_UNKNOWN);
        CHECK(!second.get());
    }
}

/// A durable state machine. Like a database, it stores the mark (opaque metadata) that the host
/// passes to `persist`.
struct durable : list {
    std::string mark;
    bool is_durable() const override { return true; }
    void persist(std::string_view now) override { mark = now; }
    std::string persisted() override { return mark; }
};

static void a_durable_state_is_not_applied_again(const temporary &root)
{
    auto machine = std::make_shared<durable>();
    for (int start = 0; start < 2; ++start) {
        // Each start has a new object on the same database.
        const auto last = std::exchange(machine, std::make_shared<durable>());
        machine->text = last->text;
        machine->commands = last->commands;
        machine->mark = last->mark;
        host all = host::open(root / "durable", alone()).value();
        group jobs = all.open_group(1, machine).value();
        CHECK(jobs.propose("a").value() == std::to_string(start));
    }
    CHECK(machine->text == "a\na\n" && machine->restores == 0 && !machine->mark.empty());
}

static void mistakes_are_refused(const temporary &root)
{
    FAILS(host::open(root / "mistakes", {}), RAFTCORE_ERR_MISUSE);
    host all = host::open(root / "mistakes", alone()).value();
    FAILS(host::open(root / "mistakes", alone()), RAFTCORE_ERR_CANNOT_CONTINUE);
    FAILS(all.open_group(1, nullptr), RAFTCORE_ERR_NULL);
    FAILS(all.open_group(0, std::make_shared<list>()), RAFTCORE_ERR_MISUSE);
    group jobs = all.open_group(1, std::make_shared<list>()).value();
    FAILS(jobs.remove_member(7), RAFTCORE_ERR_REJECTED);
    FAILS(jobs.transfer_leadership(7, 300ms), RAFTCORE_ERR_NOT_ACCEPTED);
    CHECK(jobs.add_member(2, "127.0.0.1:1").value() == 2);
    OK(jobs.remove_member(2));
    host moved = std::move(all);
    FAILS(all.open_group(2, std::make_shared<list>()), RAFTCORE_ERR_NULL);
    OK(moved.close());
    CHECK(raftcore::recover_lost_quorum({root / "mistakes"}).value().empty());
}

static void a_reused_state_machine_is_refused(const temporary &root)
{
    const auto used = std::make_shared<list>(), spare = std::make_shared<list>();
    host all = host::open(root / "reused", alone()).value();
    OK(all.open_group(1, used).value().propose("once"));
    FAILS(all.open_group(2, used), RAFTCORE_ERR_MISUSE);
    const std::vector<raftcore::new_group> both{{2, spare, {}}, {3, spare, {}}};
    FAILS(all.open_groups(both), RAFTCORE_ERR_MISUSE);
    OK(all.close());
    all = host::open(root / "reused", alone()).value();
    FAILS(all.open_group(1, used), RAFTCORE_ERR_MISUSE);
    // A failed opening does not use an object up.
    CHECK(!all.open_group(0, spare));
    CHECK(all.open_group(1, spare).value().read().value() == "once\n");
}

static void bad_preferred_leaders_are_refused(const temporary &root)
{
    raftcore::host_options options = alone();
    for (const uint64_t bad : {uint64_t{0}, uint64_t{1} << 63}) {
        options.preferred_leaders = {1, bad};
        FAILS(host::open(root / "preferred", options), RAFTCORE_ERR_MISUSE);
    }
    options.preferred_leaders = {9, 1, 9};
    OK(host::open(root / "preferred", options));
}

static void members_and_sessions_have_futures(const temporary &root)
{
    host all = host::open(root / "futures", alone()).value();
    group jobs = all.open_group(1, std::make_shared<list>()).value();
    CHECK(jobs.open_session_async().get().value().propose("a").value() == "0");
    CHECK(jobs.add_member_async(5, "127.0.0.1:1").get().value() == 2);
    OK(jobs.remove_member_async(5).get());
    FAILS(jobs.remove_member_async(5).get(), RAFTCORE_ERR_REJECTED);
    OK(jobs.transfer_leadership_async(1).get());
    FAILS(group(nullptr).transfer_leadership_async(1).get(), RAFTCORE_ERR_NULL);
    OK(all.close());
    FAILS(jobs.open_session_async().get(), RAFTCORE_ERR_CANNOT_CONTINUE);
}

static void empty_callback_drops_the_result(const temporary &root)
{
    host all = host::open(root / "empty", alone()).value();
    group jobs = all.open_group(1, std::make_shared<list>()).value();
    jobs.propose_with("a", {});
    jobs.read_with("", nullptr);
    group(nullptr).propose_with("refused at once", {});
    CHECK(jobs.propose("b").value() == "1");
}

static void a_refused_close_keeps_the_host(const temporary &root)
{
    host all = host::open(root / "refused", alone()).value();
    group jobs = all.open_group(1, std::make_shared<list>()).value();
    std::promise<raftcore::result<>> closed;
    jobs.propose_with("a", [&](raftcore::answer) { closed.set_value(all.close()); });
    FAILS(closed.get_future().get(), RAFTCORE_ERR_REENTRY);
    OK(all.close());
    OK(host::open(root / "refused", alone()));
}

static void a_host_that_is_destroyed_in_a_callback_closes(const temporary &root)
{
    std::optional<host> all = host::open(root / "destroyed", alone()).value();
    group jobs = all->open_group(1, std::make_shared<list>()).value();
    std::promise<void> destroyed;
    jobs.propose_with("a", [&](raftcore::answer) { all.reset(), destroyed.set_value(); });
    destroyed.get_future().wait();
    wait_until([&] { return host::open(root / "destroyed", alone()).ok(); });
}

static void a_backup_becomes_a_new_cluster_unless_a_stream_fails(const temporary &root)
{
    const std::string folder = root / "restored";
    host all = host::open(root / "backup", alone()).value();
    group jobs = all.open_group(1, std::make_shared<list>()).value();
    OK(jobs.propose("a"));
    std::stringstream first, broken;
    broken.setstate(std::ios::failbit);
    CHECK(jobs.backup(first).value() == 1);
    FAILS(jobs.backup(broken), RAFTCORE_ERR_NOT_ACCEPTED);
    FAILS(jobs.backup_async(nullptr).get(), RAFTCORE_ERR_NULL);
    OK(jobs.propose("b"));
    const auto second = std::make_shared<std::stringstream>();
    CHECK(jobs.backup_async(second).get().value() == 2 && second.use_count() == 1);

    FAILS(raftcore::restore_backup(broken, folder, 1, alone().members), RAFTCORE_ERR_NOT_ACCEPTED);
    first.str(first.str().substr(0, 40));
    FAILS(raftcore::restore_backup(first, folder, 1, alone().members), RAFTCORE_ERR_MISUSE);
#ifndef RAFTCORE_NO_EXCEPTIONS
    // Make writes throw without setting the stream's error flag. Each write to `tied` first flushes
    // the stream `log`, and that flush throws. The backup must not report success while writing
    // nothing.
    struct : std::streambuf {
        int sync() override { return -1; }
    } full;
    std::ostream log(&full);
    log.exceptions(std::ios::badbit);
    std::stringstream tied;
    tied.tie(&log);
    CHECK(!jobs.backup(tied).ok() || !tied.str().empty());
    // With this exception mask the stream throws at end of file, which must not count as a failure.
    second->exceptions(std::ios::failbit | std::ios::badbit);
#endif
    CHECK(raftcore::restore_backup(*second, folder, 1, alone().members).value().index == 2);
    CHECK(raftcore::recover_survivor(folder, {raftcore::inspect_survivor(folder).value()}).ok());
    all = host::open(folder, alone()).value();
    CHECK(all.open_group(1, std::make_shared<list>()).value().read().value() == "a\nb\n");
}

/// A state machine that blocks on the command "hold", and throws on the command "throw". With
/// `has_own_batches`, a batch that ends with the command "late" also throws, but only after all its
/// results are produced.
struct batching : list {
    std::promise<void> holds, may_return;
    bool has_own_batches = false;

    applied apply(std::string_view command, raftcore::position at) override
    {
        if (command == "hold") holds.set_value(), may_return.get_future().wait();
        return list::apply(command, at);
    }
    void apply_many(const std::vector<raftcore::committed_command> &batch,
                    std::vector<applied> &results) override
    {
        if (!has_own_batches) return list::apply_many(batch, results);
        for (const auto &next : batch) results.push_back(apply(next.data, next.at));
        if (batch.back().data == "late") apply("throw", batch.back().at);
    }
};

/// Proposes a batch whose third command makes the state machine fail or throw, which stops the
/// group. Returns the command index that the group reports as failed.
static uint64_t named_after(host &all, uint64_t id, const char *third, bool has_own_batches)
{
    auto machine = std::make_shared<batching>();
    machine->has_own_batches = has_own_batches;
    std::future<void> holds = machine->holds.get_future();
    group jobs = all.open_group(id, machine).value();
    jobs.propose_with("hold", {});
    holds.wait();
    for (const char *command : {"a", "reject", third}) jobs.propose_with(command, {});
    machine->may_return.set_value();
    wait_until([&] { return jobs.state().value()->stopped != nullptr; });
    return jobs.state().value()->failed_command;
}

static void the_failed_command_of_a_batch_is_named(const temporary &root)
{
    host all = host::open(root / "named", alone()).value();
    CHECK(named_after(all, 1, "fail", false) == 4 && named_after(all, 2, "fail", true) == 4);
#ifndef RAFTCORE_NO_EXCEPTIONS
    CHECK(named_after(all, 3, "throw", false) == 4 && named_after(all, 4, "throw", true) == 4);
    CHECK(named_after(all, 5, "late", true) == 0);
#endif
}

#ifndef RAFTCORE_NO_EXCEPTIONS
/// A state machine that throws in the member function whose name is `where`. For "frozen_copy", it
/// throws in the function that `freeze` returns.
struct throwing : list {
    explicit throwing(std::string name) : where(std::move(name)) {}
    const std::string where;

    void pass(const char *name) const
    {
        if (where == name) throw std::runtime_error(where + " is out of order");
    }
    std::string read(std::string_view query) const override { return pass("read"), list::read(query); }
    void save(std::ostream &out) const override { pass("save"), list::save(out); }
    void restore(std::istream &in) override { pass("restore"), list::restore(in); }
    std::function<void(std::ostream &)> freeze() const override
    {
        pass("freeze");
        if (where != "frozen_copy") return {};
        return [this](std::ostream &) { pass("frozen_copy"); };
    }
};

static void exception_in_a_read_or_callback_does_not_stop_the_group(const temporary &root)
{
    host all = host::open(root / "read", alone()).value();
    group jobs = all.open_group(1, std::make_shared<throwing>("read")).value();
    for (const raftcore::answer &got : {jobs.read(), jobs.read_async().get()}) {
        FAILS(got, RAFTCORE_ERR_REJECTED);
        CHECK(std::strstr(got.error().message(), "read is out of order") != nullptr);
    }
    jobs.propose_with("a", [](raftcore::answer) { throw std::runtime_error("on purpose"); });
    CHECK(jobs.propose("b").value() == "1");
}

/// Proposes commands until each string in `texts` has appeared in a host event.
static void fill_until(const std::string &path, const char *where,
                       std::initializer_list<const char *> texts)
{
    std::mutex lock;
    std::string told;
    raftcore::host_options options = alone();
    options.snapshot_entries = 5;
    // The host retries a failed snapshot after `call_timeout`, so keep that timeout short.
    options.call_timeout = 1s;
    options.on_event = [&](const raftcore::event &event) {
        const std::lock_guard held(lock);
        told += event.text;
    };
    host all = host::open(path, options).value();
    group jobs = all.open_group(1, std::make_shared<throwing>(where)).value();
    for (const char *text : texts)
        wait_until([&] {
            OK(jobs.propose("a", PATIENCE));
            const std::lock_guard held(lock);
            return told.find(text) != std::string::npos;
        });
}

static void snapshot_exception_messages_are_reported(const temporary &root)
{
    fill_until(root / "save", "save", {"save is out of order"});
    fill_until(root / "frozen_copy", "frozen_copy", {"frozen_copy is out of order"});
    fill_until(root / "freeze", "freeze", {"freeze is out of order", "made, "});
    host all = host::open(root / "freeze", alone()).value();
    const auto opened = all.open_group(1, std::make_shared<throwing>("restore"));
    CHECK(!opened && std::strstr(opened.error().message(), "restore is out of order") != nullptr);
}
#endif

static void a_simulation_accepts_a_correct_state_machine()
{
    // ANCHOR: simulation
    const auto make = [](uint64_t /* member */) { return std::make_shared<list>(); };
    auto simulation = raftcore::simulation<list>::create({/* seed */ 7}, make).value();
    const raftcore::result<> agreed = simulation.run(10, [](group &it, uint64_t number) {
        it.propose(std::to_string(number)).ignore();
    });
    if (!agreed) std::puts(std::string(simulation.report().value().text()).c_str());
    // ANCHOR_END: simulation
    CHECK(agreed.ok());
}

static void a_simulation_reports_a_field_that_restore_changes()
{
    raftcore::simulation_options<list> options;
    options.digest = [](const list &it) { return "restores=" + std::to_string(it.restores); };
    const auto make = [](uint64_t) { return std::make_shared<list>(); };
    auto simulation = raftcore::simulation<list>::create(options, make).value();
    const uint64_t other = simulation.leader().value() % 3 + 1;
    CHECK(simulation.cut(other) && simulation.advance(1s) && simulation.heal());
    CHECK(simulation.crash(other) && simulation.restart(other));
    CHECK(simulation.group(other).value().propose("a").value() == "0");
    CHECK(!simulation.check());
    CHECK(simulation.report().value().text().find("restores=1") != std::string_view::npos);
}

static void long_failure_reason_is_not_truncated(const temporary &root)
{
    struct talkative : list {
        applied apply(std::string_view command, raftcore::position) override
        {
            return applied::failed(std::string(command));
        }
    };
    const std::string reason = std::string(900, 'x') + " and the cure";
    std::promise<std::string> stopped;
    raftcore::host_options options = alone();
    options.on_event = [&](const raftcore::event &it) {
        if (it.kind == RAFTCORE_EVENT_STOPPED) stopped.set_value(it.text);
    };
    host all = host::open(root / "long", options).value();
    group jobs = all.open_group(1, std::make_shared<talkative>()).value();
    const auto has_reason = [&](const char *text) {
        return std::strstr(text, reason.c_str()) != nullptr;
    };
    CHECK(has_reason(jobs.propose_async(reason).get().error().message()));
    CHECK(has_reason(jobs.propose("later").error().message()));
    CHECK(has_reason(stopped.get_future().get().c_str()));
    OK(all.close());
}

/// Returns what `act` writes to standard error.
template <class Act> static std::string warnings_of(Act act)
{
    FILE *file = std::tmpfile();
    const int before = dup(STDERR_FILENO);
    dup2(fileno(file), STDERR_FILENO);
    act();
    std::fflush(stderr); // Windows buffers it, unless it is a console.
    dup2(before, STDERR_FILENO);
    close(before);
    std::rewind(file);
    std::string text(4096, '\0');
    text.resize(std::fread(text.data(), 1, text.size(), file));
    std::fclose(file);
    return text;
}

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Woverloaded-virtual"
struct mistaken : list {
    uint32_t machine_version() { return 2; } // Missing `const`: overrides nothing.
    std::function<void(std::ostream &)> freeze_digest() { return {}; }
};
#pragma GCC diagnostic pop

static void misdeclared_state_machine_gets_a_warning()
{
    const std::string said = warnings_of([] {
        const auto make = [](uint64_t) { return std::make_shared<mistaken>(); };
        raftcore::simulation<mistaken>::create({/* seed */ 7}, make).ignore();
    });
    CHECK(said.find("machine_version is ignored") != std::string::npos);
    CHECK(said.find("freeze_digest is ignored") != std::string::npos);
}

/// Saves a list's lines, and reads them with a function.
struct parsing : list {
    explicit parsing(void (*with)(std::istream &)) : parse(with) {}
    void restore(std::istream &in) override { parse(in); }
    void (*parse)(std::istream &);
};

static void a_restore_that_leaves_its_stream_failed_stops_the_member(const temporary &root)
{
    host all = host::open(root / "parsed", alone()).value();
    group jobs = all.open_group(1, std::make_shared<list>()).value();
    for (const char *line : {"1", "two", "3"}) OK(jobs.propose(line));
    OK(jobs.snapshot());
    OK(all.close());
    const auto failure_of = [&](void (*parse)(std::istream &)) -> std::string {
        host again = host::open(root / "parsed", alone()).value();
        const raftcore::result<group> opened = again.open_group(1, std::make_shared<parsing>(parse));
        return opened ? "" : opened.error().message();
    };
    const auto numbers = [](std::istream &in) {
        for (int number = 0; in >> number;) {}
    };
    const auto words = [](std::istream &in) {
        for (std::string word; in >> word;) {}
    };
    const auto breaking = [](std::istream &in) { in.setstate(in.badbit | in.eofbit); };
    CHECK(failure_of(numbers).contains("failed before the snapshot's end"));
    CHECK(failure_of(breaking).contains("failed before the snapshot's end"));
    CHECK(failure_of(words).empty());
    all = host::open(root / "parsed", alone()).value();
    const auto half_restored = std::make_shared<parsing>(numbers);
    CHECK(!all.open_group(1, half_restored));
    FAILS(all.open_group(2, half_restored), RAFTCORE_ERR_MISUSE);
    CHECK(all.open_group(1, std::make_shared<list>()).value().read().value() == "1\ntwo\n3\n");
}

/// A correct state machine that is durable only if it has a database. Its overrides call the
/// default functions.
struct delegating : list {
    bool has_database = false;
    int recalls = 0;
    std::string mark;
    bool is_durable() const override { return has_database || list::is_durable(); }
    void persist(std::string_view now) override { list::persist(now), mark = now; }
    std::string persisted() override { return ++recalls, mark.empty() ? list::persisted() : mark; }
};

static void overrides_that_call_the_defaults_get_no_warning_and_no_extra_call(const temporary &root)
{
    raftcore::host_options options = alone();
    options.on_event = [](const raftcore_event &) {};
    for (const bool has_database : {false, true}) {
        const auto machine = std::make_shared<delegating>();
        machine->has_database = has_database;
        const std::string said = warnings_of([&] {
            host all = host::open(root / (has_database ? "with" : "without"), options).value();
            OK(all.open_group(1, machine).value().propose("job", PATIENCE));
            OK(all.close());
        });
        CHECK(said.empty() && machine->recalls == (has_database ? 1 : 0));
        CHECK(machine->mark.empty() != has_database);
    }
}

// Existing applications may rely on the following properties of the API's types.
static_assert(std::is_same_v<raftcore::event, raftcore_event>);
static_assert(std::is_member_function_pointer_v<decltype(&host::open_group)>);

static void stop_signal_wait_with_max_timeout_does_not_overflow()
{
    raftcore::stop_signal stop;
    auto waiter = std::async(std::launch::async,
                             [&] { return stop.wait_for(std::chrono::milliseconds::max()); });
    CHECK(waiter.wait_for(50ms) == std::future_status::timeout);
    stop.request_stop();
    CHECK(waiter.get());
}

int main()
{
    a_simulation_accepts_a_correct_state_machine();
    a_simulation_reports_a_field_that_restore_changes();
    const temporary root;
    answers_come_in_three_ways(root);
    a_session_applies_a_command_once(root);
    snapshot_restores_the_state(root);
    failure_stops_a_group_and_is_reported(root);
    a_batch_without_results_stops_the_group(root);
    no_caller_gets_the_result_of_another_command(root);
    a_durable_state_is_not_applied_again(root);
    mistakes_are_refused(root);
    a_reused_state_machine_is_refused(root);
    bad_preferred_leaders_are_refused(root);
    members_and_sessions_have_futures(root);
    a_host_that_is_destroyed_in_a_callback_closes(root);
    empty_callback_drops_the_result(root);
    a_refused_close_keeps_the_host(root);
    a_backup_becomes_a_new_cluster_unless_a_stream_fails(root);
    the_failed_command_of_a_batch_is_named(root);
    long_failure_reason_is_not_truncated(root);
    misdeclared_state_machine_gets_a_warning();
    a_restore_that_leaves_its_stream_failed_stops_the_member(root);
    overrides_that_call_the_defaults_get_no_warning_and_no_extra_call(root);
    stop_signal_wait_with_max_timeout_does_not_overflow();
#ifndef RAFTCORE_NO_EXCEPTIONS
    exception_in_a_read_or_callback_does_not_stop_the_group(root);
    snapshot_exception_messages_are_reported(root);
#endif
}
