// Tests the host features that a service needs: typed commands, reads by lambda, timers,
// leader-only work and many groups. The user guide includes the code between the ANCHOR comments.
#include "temporary.hpp"

#include <atomic>
#include <locale>
#include <raftcore_host.hpp>
#include <sstream>

using namespace std::chrono_literals;
using raftcore::host;

// ANCHOR: codec
struct take {
    std::string owner;
    int64_t for_ms = 0;
};

// A fencing token. Compare the term first.
struct token {
    uint64_t term = 0, index = 0;
};

struct text_codec {
    template <class... T> static bool parse(std::string_view text, T &...values)
    {
        std::istringstream in{std::string(text)};
        in.imbue(std::locale::classic());
        return (in >> ... >> values) && in.eof();
    }
    static std::string encode(const take &it) { return it.owner + " " + std::to_string(it.for_ms); }
    static bool decode(std::string_view text, take &it)
    {
        const size_t space = text.rfind(' '); // The owner can contain spaces.
        it.owner = text.substr(0, space);
        return space != text.npos && parse(text.substr(space), it.for_ms);
    }
    static std::string encode(const token &it)
    {
        return std::to_string(it.term) + " " + std::to_string(it.index);
    }
    static bool decode(std::string_view text, token &it) { return parse(text, it.term, it.index); }
};
// ANCHOR_END: codec

// ANCHOR: machine
struct lease : raftcore::typed_state_machine<take, token, text_codec> {
    std::string owner; // empty if nobody holds the lease
    std::chrono::microseconds expires{};

    raftcore::result<token> execute(const take &command, raftcore::position at) override
    {
        if (command.owner.empty() || command.owner.size() > 200)
            return rejected("an owner has from 1 to 200 bytes");
        if (command.for_ms < 1 || command.for_ms > 86'400'000)
            return rejected("a lease lasts from a millisecond to a day");
        if (!owner.empty()) return rejected("held by " + owner);
        owner = command.owner;
        expires = at.time + std::chrono::milliseconds(command.for_ms);
        return token{at.term, at.index};
    }
    std::optional<std::chrono::microseconds> next_deadline() const noexcept override
    {
        return owner.empty() ? std::nullopt : std::optional(expires);
    }
    void on_deadline(raftcore::position at) override
    {
        if (expires <= at.time) owner.clear();
    }

    void save(std::ostream &out) const override
    {
        out.imbue(std::locale::classic());
        out << expires.count() << ' ' << owner;
    }
    void restore(std::istream &in) override
    {
        in.imbue(std::locale::classic());
        int64_t time = 0;
        (in >> time).ignore(1); // All that follows the space is the owner.
        owner.assign(std::istreambuf_iterator<char>(in), {});
        expires = std::chrono::microseconds(time);
    }
};
// ANCHOR_END: machine

using lease_group = raftcore::typed_group<lease>;

static lease_group open_lease(host &all, uint64_t id)
{
    return lease_group::open(all, id, std::make_shared<lease>()).value();
}

template <class Condition> static void wait_until(Condition holds)
{
    for (int waited = 0; !holds(); waited++) {
        CHECK(waited < 6000);
        std::this_thread::sleep_for(10ms);
    }
}

static void commands_and_reads_have_their_own_types(host &all)
{
    // ANCHOR: use
    auto group = raftcore::typed_group<lease>::open(all, 1, std::make_shared<lease>()).value();
    token granted = group.propose_once("request-17", {"ada", 3'600'000}).value();
    std::string owner = group.read([](const lease &state) { return state.owner; }).value();
    // ANCHOR_END: use
    CHECK(granted.term == group.state().value()->term && granted.index == 1 && owner == "ada");
    CHECK(group.propose_once_async("request-17", {"ada", 3'600'000}).get().value().index == 1);
    const auto refused = group.propose_async({"bob", 1}).get();
    CHECK(!refused && refused.error().status() == RAFTCORE_ERR_REJECTED);
    CHECK(std::strstr(refused.error().message(), "held by ada") != nullptr);

    // A read lambda may have move-only captures and a move-only result. If the lambda returns a
    // reference, the value is copied. It may also return void.
    auto moved = [it = std::make_unique<int>(7)](const lease &) mutable { return std::move(it); };
    CHECK(*group.local(granted.index).value().read_async(std::move(moved)).get().value() == 7);
    auto name = group.read([](const lease &state) -> const std::string & { return state.owner; });
    static_assert(std::is_same_v<decltype(name), raftcore::result<std::string>>);
    OK(group.read([](const lease &) {}));
    OK(group.read_fn([] {}));
#ifndef RAFTCORE_NO_EXCEPTIONS
    const auto thrown = group.read([](const lease &) -> int { throw std::runtime_error("no"); });
    CHECK(!thrown && thrown.error().message() == std::string("read failed: no"));
#endif
}

static void a_lease_expires_without_a_call(host &all)
{
    lease_group group = open_lease(all, 2);
    CHECK(group.wait_for_newer(group.propose({"ada", 1}).value().index).value() == 2);
    CHECK(group.read([](const lease &state) { return state.owner.empty(); }).value());
}

static void any_owner_keeps_the_lease_through_a_snapshot(host &all)
{
    using namespace std::string_literals;
    uint64_t id = 30;
    for (const auto &owner : {"worker 7"s, " ada "s, " "s, "a\r\nb\n"s, "Zo\u00eb"s, "a\0b"s}) {
        lease_group group = open_lease(all, ++id);
        OK(group.propose({owner, 3'600'000}));
        const lease granted = group.read([](const lease &state) { return state; }).value();
        OK(group.snapshot());
        OK(group.close());
        group = open_lease(all, id);
        const lease restored = group.read([](const lease &state) { return state; }).value();
        CHECK(granted.owner == owner && restored.owner == owner);
        CHECK(restored.expires == granted.expires);
        FAILS(group.propose({"bob", 1}), RAFTCORE_ERR_REJECTED);
        OK(group.close());
    }
}

static void a_lease_needs_an_owner_and_a_duration(host &all)
{
    lease_group group = open_lease(all, 30);
    const take too_long{std::string(201, 'a'), 1};
    for (const take &wrong : {take{"", 1}, too_long, take{"ada", 0}, take{"ada", INT64_MAX}})
        FAILS(group.propose(wrong), RAFTCORE_ERR_REJECTED);
}

static void the_codec_decodes_no_command_with_an_unknown_field()
{
    take command;
    for (const char *text : {"", "ada", "7", "ada ", "ada 1000,urgent"})
        CHECK(!text_codec::decode(text, command));
}

static void a_committed_command_that_cannot_be_decoded_stops_the_member(host &all)
{
    lease_group group = open_lease(all, 3);
    CHECK(!group.group::propose("from a newer program"));
    wait_until([&] { return group.state().value()->stopped != nullptr; });
    CHECK(std::strstr(group.state().value()->stopped, "command 1 cannot be decoded") != nullptr);
}

/// A codec that cannot encode the text "!", and cannot decode the text "?".
struct picky_codec {
    static std::string encode(const std::string &text)
    {
#ifndef RAFTCORE_NO_EXCEPTIONS
        if (text == "!") throw std::runtime_error("on purpose");
#endif
        return text;
    }
    static bool decode(std::string_view bytes, std::string &text) { return (text = bytes) != "?"; }
};

struct initials : raftcore::typed_state_machine<std::string, std::string, picky_codec> {
    raftcore::result<std::string> execute(const std::string &name, raftcore::position) override
    {
        return name.substr(0, 1);
    }
    void save(std::ostream &) const override {}
    void restore(std::istream &) override {}
};

static void a_command_that_cannot_be_decoded_is_refused(host &all)
{
    auto group = raftcore::typed_group<initials>::open(all, 10, std::make_shared<initials>());
    FAILS(group.value().propose("?"), RAFTCORE_ERR_MISUSE);
    FAILS(group.value().propose_once_async("id", "?").get(), RAFTCORE_ERR_MISUSE);
    CHECK(group.value().barrier().value() == 0);
}

static void a_result_that_the_codec_cannot_handle_fails_only_its_caller(host &all)
{
    const auto open = [&] {
        return raftcore::typed_group<initials>::open(all, 9, std::make_shared<initials>()).value();
    };
    auto group = open();
#ifndef RAFTCORE_NO_EXCEPTIONS
    const auto first = group.propose_once("id", "!a");
    FAILS(first, RAFTCORE_ERR_OUTCOME_UNKNOWN);
    CHECK(std::strstr(first.error().message(), "result cannot be encoded: on purpose") != nullptr);
    FAILS(group.propose_once_async("id", "!a").get(), RAFTCORE_ERR_OUTCOME_UNKNOWN);
#endif
    FAILS(group.propose("?a"), RAFTCORE_ERR_OUTCOME_UNKNOWN);
    FAILS(group.propose_async("?a").get(), RAFTCORE_ERR_OUTCOME_UNKNOWN);
    OK(group.close());
    CHECK(open().propose("ada").value() == "a");
}

/// A locale that separates thousands by spaces.
struct thousands : std::numpunct<char> {
    char do_thousands_sep() const override { return ' '; }
    std::string do_grouping() const override { return "\3"; }
};

static void the_lease_and_its_codec_ignore_the_global_locale()
{
    std::locale::global(std::locale(std::locale::classic(), new thousands));
    lease saved, restored;
    saved.owner = "007", saved.expires = 1234567us;
    std::ostringstream out;
    saved.save(out);
    CHECK(out.str() == "1234567 007");
    std::istringstream in(out.str());
    restored.restore(in);
    CHECK(restored.expires == saved.expires && restored.owner == saved.owner);
    take command;
    CHECK(text_codec::decode("ada 1234567", command) && command.for_ms == 1234567);
    std::locale::global(std::locale::classic());
}

static void a_read_releases_its_captures_also_when_it_never_runs(host &all)
{
    lease_group group = open_lease(all, 4);
    const auto runs = std::make_shared<std::atomic<int>>(0);
    const auto count = [runs] { return ++*runs; };
    CHECK(group.read_fn(count).value() == 1);
    CHECK(runs.use_count() == 2);
    FAILS(group.local(9).value().read_fn(count, 20ms), RAFTCORE_ERR_NOT_ACCEPTED);
    FAILS(raftcore::group(nullptr).read_fn_async(count).get(), RAFTCORE_ERR_NULL);
    auto waiting = group.local(9).value().read_fn_async(count);
    OK(group.close());
    CHECK(!waiting.get());
    wait_until([&] { return runs.use_count() == 2; });
    CHECK(*runs == 1);
}

static void the_leader_works_until_its_task_is_destroyed(host &all)
{
    lease_group group = open_lease(all, 5);
    FAILS(group.lead({}), RAFTCORE_ERR_NULL);
    std::atomic<uint64_t> steps = 0, fence = 0;
    const auto do_one_step = [&](uint64_t term) { fence = term, ++steps; };
    {
        // ANCHOR: lead
        const auto work = [&](uint64_t term, const raftcore::stop_signal &stop) {
            while (!stop.wait_for(10ms)) do_one_step(term);
        };
        raftcore::leader_task task = group.lead(work).value();
        // ANCHOR_END: lead
        wait_until([&] { return steps > 1; });
    }
    const uint64_t at_the_end = steps;
    CHECK(fence == group.watch_leadership(0).value());
    OK(group.close());
    CHECK(steps == at_the_end);
}

static void work_that_throws_starts_again_in_a_later_term([[maybe_unused]] host &all)
{
#ifndef RAFTCORE_NO_EXCEPTIONS
    lease_group group = open_lease(all, 20);
    std::atomic<uint64_t> first = 0, second = 0;
    const auto work = [&](uint64_t term, const raftcore::stop_signal &) {
        (first == 0 ? first : second) = term;
        if (second == 0) throw std::runtime_error("on purpose");
    };
    const raftcore::leader_task task = group.lead(work).value();
    wait_until([&] { return second > 0; });
    CHECK(second > first);
#endif
}

static void groups_open_all_or_none_and_release_their_state_machines(host &all)
{
    const auto first = std::make_shared<lease>(), second = std::make_shared<lease>();
    FAILS(all.open_groups({{6, first}, {7, nullptr}}), RAFTCORE_ERR_NULL);
    FAILS(all.open_groups({{6, first}, {6, second}}), RAFTCORE_ERR_MISUSE);
    CHECK(first.use_count() == 1 && second.use_count() == 1);
    CHECK(all.open_groups({}).value().empty());
    // ANCHOR: many
    auto groups = raftcore::typed_group<lease>::open_many(all, {{6, first}, {7, second}}).value();
    // ANCHOR_END: many
    lease_group &typed = groups[0];
    CHECK(typed.propose({"ada", 3'600'000}).value().index == 1);
    OK(typed.close());
    CHECK(first.use_count() == 1 && second.use_count() == 2);

    // After the group is closed and reopened, a read through the old handle must fail, rather than
    // return the old state machine's state.
    lease_group again = open_lease(all, 6);
    const auto owner = [](const lease &state) { return state.owner; };
    FAILS(typed.read(owner), RAFTCORE_ERR_MISUSE);
    CHECK(again.read(owner).value() == "ada");
}

/// Version 2 of the lease state machine. It fails on a command whose owner is "bad".
struct newer_lease : lease {
    uint32_t version = 1;
    uint32_t machine_version() const override { return 2; }
    void on_version(uint32_t in_force) override { version = in_force; }
    raftcore::result<token> execute(const take &command, raftcore::position at) override
    {
        if (command.owner == "bad") return raftcore::error(RAFTCORE_ERR_STORAGE, "on purpose");
        return lease::execute(command, at);
    }
};

static void a_typed_group_is_upgraded_and_a_skipped_command_is_a_rejection(host &all)
{
    const auto machine = std::make_shared<newer_lease>();
    lease_group group = lease_group::open(all, 8, machine).value();
    CHECK(group.upgrade().value() == 2 && machine->version == 2);
    FAILS(group.propose_once("id", {"bad", 1}), RAFTCORE_ERR_OUTCOME_UNKNOWN);
    CHECK(group.failed_command().value() == "bad 1");
    OK(group.skip_command(1));
    OK(group.close());
    group = lease_group::open(all, 8, std::make_shared<newer_lease>()).value();
    const auto again = group.propose_once("id", {"bad", 1});
    FAILS(again, RAFTCORE_ERR_REJECTED);
    CHECK(std::strstr(again.error().message(), "command 1 has failed, and was skipped") != nullptr);
    wait_until([&] { return group.state().value().skipped_commands().size() == 1; });
}

static void the_lease_agrees_under_faults()
{
    const auto make = [](uint64_t) { return std::make_shared<lease>(); };
    auto simulation = raftcore::simulation<lease>::create({/* seed */ 1}, make).value();
    OK(simulation.run(30, [](raftcore::group &it, uint64_t number) {
        it.propose(text_codec::encode(take{std::to_string(number % 2), 1000})).ignore();
    }));
}

int main()
{
    the_lease_agrees_under_faults();
    the_lease_and_its_codec_ignore_the_global_locale();
    the_codec_decodes_no_command_with_an_unknown_field();
    const temporary root;
    raftcore::host_options options{1, {{1, "127.0.0.1:0"}}};
    options.election_timeout = 300ms;
    options.call_timeout = 60s;
    host all = host::open(root / "service", options).value();
    commands_and_reads_have_their_own_types(all);
    a_lease_expires_without_a_call(all);
    any_owner_keeps_the_lease_through_a_snapshot(all);
    a_lease_needs_an_owner_and_a_duration(all);
    a_committed_command_that_cannot_be_decoded_stops_the_member(all);
    a_command_that_cannot_be_decoded_is_refused(all);
    a_result_that_the_codec_cannot_handle_fails_only_its_caller(all);
    a_read_releases_its_captures_also_when_it_never_runs(all);
    the_leader_works_until_its_task_is_destroyed(all);
    work_that_throws_starts_again_in_a_later_term(all);
    groups_open_all_or_none_and_release_their_state_machines(all);
    a_typed_group_is_upgraded_and_a_skipped_command_is_a_rejection(all);
}
