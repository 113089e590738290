// Tests the C++ loop that drives a node: the order of its steps, the conditions that end it, and
// reads that wait until they can be answered. Also tests a group whose new member gets a snapshot.
#include "check.hpp"

#include <map>
#include <thread>

using namespace std::chrono_literals;
using raftcore::result;

/// An application that records its calls, and fails on demand.
struct recorder : raftcore::application {
    std::string steps;
    std::string fails_at;
    std::vector<std::string> answers;
    std::string state;
    std::vector<std::string> outbox;
    std::vector<uint64_t> receivers;
    raftcore::membership members;

    result<> note(const char *what)
    {
        steps += what;
        steps += ' ';
        if (fails_at == what) return raftcore::error(RAFTCORE_ERR_STORAGE, what);
        return {};
    }
    void send(const raftcore::message &m) override
    {
        note("send").ignore();
        outbox.push_back(raftcore::bytes_view(m.encoded).copy());
        receivers.push_back(m.to);
    }
    result<> write(const raftcore::ready &) override { return note("write"); }
    result<> restore(const raftcore::snapshot &from) override
    {
        state = raftcore::text(from.data);
        members = raftcore::membership(*from.conf_state);
        return note("restore");
    }
    result<> apply(const raftcore::entry &entry) override
    {
        state += raftcore::text(entry.data);
        return note("apply");
    }
    result<> changed(const raftcore::membership &now) override
    {
        members = now;
        return note("changed");
    }
    void answer(std::string_view context) override { answers.emplace_back(context); }
};

static void single_member_loop_runs_all_steps_in_order()
{
    recorder app;
    raftcore::node node = raftcore::node::create(raftcore::config(1)).value();
    raftcore::loop loop(node, app);
    OK(node.bootstrap({1}));
    OK(loop.drain());
    CHECK(app.steps == "write changed ");
    OK(node.campaign());
    OK(loop.drain());
    OK(node.propose("hello"));
    OK(loop.drain());
    OK(node.read_index("read"));
    OK(loop.drain());
    CHECK(app.state == "hello" && app.members == raftcore::membership({1}));
    CHECK(!app.answers.empty() && app.answers.back() == "read");
}

static void an_error_of_the_application_ends_the_loop()
{
    for (const char *where : {"write", "changed", "apply"}) {
        recorder app;
        app.fails_at = where;
        raftcore::node node = raftcore::node::create(raftcore::config(1)).value();
        raftcore::loop loop(node, app);
        OK(node.bootstrap({1}));
        result<> done = loop.drain();
        if (done) {
            OK(node.campaign());
            done = loop.drain();
        }
        CHECK(!done && done.error().message() == std::string(where));
    }
}

/// An application that overrides `changed_at`.
struct change_recorder : raftcore::application {
    std::vector<std::string> changes;

    void send(const raftcore::message &) override {}
    result<> restore(const raftcore::snapshot &) override { return {}; }
    result<> apply(const raftcore::entry &) override { return {}; }
    result<> changed_at(const raftcore::membership &now, uint64_t index,
                        const raftcore::conf_change &change) override
    {
        std::string line = std::to_string(index) + ":";
        for (const auto &step : change.steps()) line += " node " + std::to_string(step.node);
        const size_t count = now.voters.size() + now.learners.size();
        changes.push_back(line + " '" + change.context() + "' of " + std::to_string(count));
        return {};
    }
};

static void changed_gets_the_index_and_the_context()
{
    change_recorder app;
    raftcore::node node = raftcore::node::create(raftcore::config(1)).value();
    raftcore::loop loop(node, app);
    OK(node.bootstrap({{1, "first"}}));
    OK(loop.drain());
    OK(node.campaign());
    OK(loop.drain());
    OK(node.propose(raftcore::conf_change().add_learner(2).add_learner(3).context("others")));
    OK(loop.drain());
    // The last change leaves the joint configuration.
    const std::vector<std::string> wanted = {"1: node 1 'first' of 1",
                                             "3: node 2 node 3 'others' of 3", "4: '' of 3"};
    CHECK(app.changes == wanted);
}

static void a_change_that_cannot_be_decoded_does_not_end_the_loop()
{
    raftcore::storage log = raftcore::storage::memory(raftcore::membership({1})).value();
    const std::vector<raftcore::entry> entries = {
        {1, 1, raftcore::bytes_view("\xff"), RAFTCORE_ENTRY_CONF_CHANGE_V2, 0}};
    OK(log.append(entries));
    OK(log.set_hard_state({1, 1, 1}));
    change_recorder app;
    raftcore::node node = raftcore::node::create(raftcore::config(1), log).value();
    OK(raftcore::loop(node, app).drain());
    CHECK(app.changes == std::vector<std::string>{"1: '' of 1"});
}

/// A test group whose members put their messages in outboxes, where they wait until the test
/// delivers them.
struct group {
    struct member {
        recorder app;
        raftcore::storage log = raftcore::storage::memory().value();
        raftcore::node node;
        raftcore::loop loop;
        explicit member(uint64_t id)
            : node(raftcore::node::create(raftcore::config(id).seed(id), log).value()),
              loop(node, app)
        {
        }
    };
    std::map<uint64_t, std::unique_ptr<member>> members;

    member &add(uint64_t id) { return *(members[id] = std::make_unique<member>(id)); }
    void settle()
    {
        for (int turn = 0; turn < 50; ++turn) {
            for (auto &[id, from] : members) {
                OK(from->loop.drain());
                const auto outbox = std::exchange(from->app.outbox, {});
                const auto receivers = std::exchange(from->app.receivers, {});
                for (size_t i = 0; i < outbox.size(); ++i)
                    if (const auto to = members.find(receivers[i]); to != members.end())
                        to->second->node.step(outbox[i]).ignore();
            }
        }
    }
};

static void a_new_member_is_restored_from_a_snapshot()
{
    group all;
    group::member &leader = all.add(1);
    OK(leader.node.bootstrap({1}));
    all.settle();
    OK(leader.node.campaign());
    all.settle();
    for (const char *word : {"a", "b", "c"}) OK(leader.node.propose(word));
    all.settle();
    // A snapshot must list its receiver as a member, so add the member before taking the snapshot.
    OK(leader.node.propose(raftcore::conf_change().add_voter(2)));
    all.settle();
    const uint64_t applied = leader.node.state().value().applied;
    OK(leader.log.create_snapshot(applied, leader.app.members, leader.app.state));
    OK(leader.log.compact(applied));
    group::member &late = all.add(2);
    for (int tick = 0; tick < 3; ++tick) {
        OK(leader.node.tick());
        all.settle();
    }
    CHECK(late.app.steps.find("restore") != std::string::npos);
    CHECK(late.app.state == "abc" && late.app.members == leader.app.members);
    OK(late.node.read_index("at the new one"));
    all.settle();
    CHECK(late.app.answers == std::vector<std::string>{"at the new one"});
}

static void loop_runs_until_it_is_stopped()
{
    recorder app;
    raftcore::node node = raftcore::node::create(raftcore::config(1)).value();
    OK(node.bootstrap({1}));
    raftcore::loop loop(node, app);
    std::thread runs([&] { OK(loop.run(1ms)); });
    while (node.state().value().role != RAFTCORE_ROLE_LEADER) std::this_thread::sleep_for(1ms);
    const uint64_t index = node.propose("hello").value().last;
    while (node.state().value().applied < index) std::this_thread::sleep_for(1ms);
    OK(loop.stop());
    runs.join();
    CHECK(app.state == "hello");
}

static void the_default_application_only_sends_restores_and_applies()
{
    struct smallest : raftcore::application {
        void send(const raftcore::message &) override {}
        result<> restore(const raftcore::snapshot &) override { return {}; }
        result<> apply(const raftcore::entry &) override { return {}; }
    } app;
    raftcore::node node = raftcore::node::create(raftcore::config(1)).value();
    raftcore::loop loop(node, app);
    OK(node.bootstrap({1}));
    OK(loop.drain());
    OK(node.campaign());
    OK(loop.drain());
    OK(node.read_index("read"));
    OK(loop.drain());
    CHECK(node.state().value().applied == 2);
}

int main()
{
    single_member_loop_runs_all_steps_in_order();
    an_error_of_the_application_ends_the_loop();
    changed_gets_the_index_and_the_context();
    a_change_that_cannot_be_decoded_does_not_end_the_loop();
    a_new_member_is_restored_from_a_snapshot();
    loop_runs_until_it_is_stopped();
    the_default_application_only_sends_restores_and_applies();
}
