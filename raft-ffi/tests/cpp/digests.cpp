// Tests freeze_digest: digests that are computed from frozen copies, while commands go on.
#include "host.hpp"

#include <filesystem>

using writer = std::function<void(std::ostream &)>;

/// A list whose copies, for snapshots and for digests, wait for `may_write`.
struct freezing : list {
    std::promise<void> may_write;
    /// Each copy shares this pointer, so that its use count shows the copies that are alive.
    const std::shared_ptr<std::shared_future<void>> gate =
        std::make_shared<std::shared_future<void>>(may_write.get_future());

    mutable std::atomic<int> taken = 0;

    long copies() const { return gate.use_count() - 1; }
    writer freeze() const override
    {
        taken++;
        return [copy = text, shared = gate](std::ostream &out) { shared->wait(), out << copy; };
    }
    writer freeze_digest() const override { return freeze(); }
};

static void commands_go_on_and_the_digests_equal_those_of_another_member(const temporary &root)
{
    const auto machine = std::make_shared<freezing>();
    host first = host::open(root / "first", alone()).value();
    group jobs = first.open_group(1, machine).value();
    raftcore::host_options joining = alone();
    joining.id = 2;
    joining.members = {{1, std::string(first.address().value().text())}};
    joining.listen = "127.0.0.1:0";
    joining.first_start = RAFTCORE_FIRST_START_JOIN;
    host second = host::open(root / "second", joining).value();
    group other = second.open_group(1, std::make_shared<list>()).value();
    OK(jobs.add_member(2, std::string(second.address().value().text())));
    OK(jobs.wait_until_voter(2));
    OK(other.propose("first"));

    std::vector<std::future<raftcore::result<raftcore::verification>>> checks;
    for (long count = 1; count <= 3; count++) {
        checks.push_back(jobs.verify_async());
        wait_until([&] { return machine->copies() == count; });
        OK(jobs.propose("a"));
    }
    auto snapshot = jobs.snapshot_async();
    wait_until([&] { return machine->copies() == 4; });
    CHECK(jobs.propose("last").value() == "4");
    machine->may_write.set_value();
    for (auto &check : checks) {
        const raftcore::verification found = check.get().value();
        CHECK(found.differing.empty() && found.silent.empty());
    }
    OK(snapshot.get());
    OK(first.close());
    CHECK(machine->copies() == 0);
}

/// This also covers `free_frozen` of C, which destroys the function. A call would block the test.
static void a_copy_whose_file_cannot_be_created_is_destroyed_without_a_call(const temporary &root)
{
    const auto machine = std::make_shared<freezing>();
    host all = host::open(root / "no file", alone()).value();
    group jobs = all.open_group(1, machine).value();
    OK(jobs.propose("a"));
    CHECK(std::filesystem::create_directory(root / "no file/0000000001.snapshot"));
    CHECK(!jobs.snapshot().ok());
    CHECK(machine->taken == 1 && machine->copies() == 0);
}

/// A list whose `freeze_digest` is a function of the test.
struct scripted : list {
    explicit scripted(std::function<writer()> function) : take(std::move(function)) {}
    const std::function<writer()> take;
    writer freeze_digest() const override { return take(); }
};

/// Verifies a group of one member, and checks that it goes on. Returns whether it had a digest.
static bool has_digest(const std::string &path, const std::function<writer()> &take)
{
    host all = host::open(path, alone()).value();
    group jobs = all.open_group(1, std::make_shared<scripted>(take)).value();
    const bool is_answered = jobs.verify().value().silent.empty();
    CHECK(jobs.propose("a").value() == "0");
    return is_answered;
}

static void a_failure_costs_only_the_digest(const temporary &root)
{
    CHECK(has_digest(root / "no copy", [] { return writer(); }));
    const writer failing = [](std::ostream &out) { out.setstate(std::ios::failbit); };
    CHECK(!has_digest(root / "failed stream", [&] { return failing; }));
#ifndef RAFTCORE_NO_EXCEPTIONS
    const writer throwing = [](std::ostream &) { throw std::runtime_error("on purpose"); };
    CHECK(!has_digest(root / "in the copy", [&] { return throwing; }));
    CHECK(!has_digest(root / "in the method", []() -> writer { throw 7; }));
#endif
}

static void close_fails_the_stream_and_waits_for_the_function(const temporary &root)
{
    std::atomic<bool> is_writing = false;
    const writer endless = [&](std::ostream &out) {
        is_writing = true;
        wait_until([&] { return !(out << 'x'); });
        is_writing = false;
    };
    host all = host::open(root / "close", alone()).value();
    group jobs = all.open_group(1, std::make_shared<scripted>([&] { return endless; })).value();
    const auto check = jobs.verify_async();
    wait_until([&] { return is_writing.load(); });
    OK(all.close());
    CHECK(!is_writing);
}

/// A list with a digest of its own. Unless `is_frozen` is set, its copy sees later commands.
struct counted : list {
    explicit counted(bool freezes) : is_frozen(freezes) {}
    const bool is_frozen;

    std::optional<std::string> state_digest() const override { return std::to_string(commands); }
    writer freeze_digest() const override
    {
        return [this, then = commands](std::ostream &out) {
            out << std::to_string(is_frozen ? then : commands);
        };
    }
};

static void a_simulation_reports_only_a_copy_that_is_not_frozen()
{
    for (const bool is_frozen : {true, false}) {
        const auto make = [=](uint64_t) { return std::make_shared<counted>(is_frozen); };
        auto simulation = raftcore::simulation<counted>::create({/* seed */ 7}, make).value();
        const auto client = [](group &it, uint64_t) { it.propose("a").ignore(); };
        CHECK(simulation.run(20, client).ok() == is_frozen);
        if (is_frozen) continue;
        CHECK(simulation.report().value().text().find("freeze_digest") != std::string_view::npos);
    }
}

int main()
{
    const temporary root;
    commands_go_on_and_the_digests_equal_those_of_another_member(root);
    a_copy_whose_file_cannot_be_created_is_destroyed_without_a_call(root);
    a_failure_costs_only_the_digest(root);
    close_fails_the_stream_and_waits_for_the_function(root);
    a_simulation_reports_only_a_copy_that_is_not_frozen();
}
