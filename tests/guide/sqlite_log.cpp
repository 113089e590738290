// Tests the guide's storage in C++, and its member, in a group whose members restart.
#include "../../docs/snippets/sqlite_member.hpp"
#include "../../raft-ffi/tests/cpp/temporary.hpp"

#include <deque>

using network = std::deque<std::pair<uint64_t, std::string>>;
using address_book = std::map<uint64_t, std::string>;

static const std::vector<raftcore::peer> founders = {{1, "one"}, {2, "two"}, {3, "th \"ree"}};
static const address_book their_addresses = {{1, "one"}, {2, "two"}, {3, "th \"ree"}};

struct member : sqlite_member {
    network &outbox;
    raftcore::node node;
    raftcore::loop loop{node, *this};
    int restores = 0;

    member(uint64_t id, const std::string &path, uint64_t snapshot_entries, network &messages)
        : sqlite_member(path, snapshot_entries), outbox(messages),
          node(start(id, id <= 3 ? founders : std::vector<raftcore::peer>()))
    {
    }
    void send(const raftcore::message &it) override
    {
        outbox.emplace_back(it.to, raftcore::text(it.encoded));
    }
    raftcore::result<> restore(const raftcore::snapshot &from) override
    {
        ++restores;
        return sqlite_member::restore(from);
    }
};

struct group {
    temporary folder;
    uint64_t snapshot_entries;
    network messages;
    std::map<uint64_t, member> members;

    explicit group(uint64_t entries) : snapshot_entries(entries) { restart({1, 2, 3}); }

    /// Stops all members, starts these, and elects the first.
    void restart(const std::vector<uint64_t> &ids)
    {
        members.clear();
        messages.clear();
        for (uint64_t id : ids) start(id);
        settle();
        OK(node(ids[0]).campaign());
        settle();
    }
    void start(uint64_t id)
    {
        members.try_emplace(id, id, folder / std::to_string(id).c_str(), snapshot_entries,
                            messages);
    }
    raftcore::node &node(uint64_t id) { return members.at(id).node; }
    void settle()
    {
        for (int round = 0; round < 50; ++round) {
            for (auto &[id, it] : members) OK(it.loop.drain());
            for (const auto &[to, bytes] : std::exchange(messages, {}))
                if (members.contains(to)) OK(node(to).step(bytes));
        }
        CHECK(messages.empty());
    }
    void propose(uint64_t leader, int count, const std::string &payload)
    {
        for (int done = 0; done < count; ++done) {
            OK(node(leader).propose(payload));
            settle();
        }
    }
    bool all_have(uint64_t bytes, const address_book &addresses) const
    {
        return std::ranges::all_of(members, [&](const auto &it) {
            return it.second.bytes == bytes && it.second.addresses == addresses;
        });
    }
};

static void a_restart_applies_each_entry_once(uint64_t snapshot_entries)
{
    group all(snapshot_entries);
    all.propose(1, 10, std::string("a\0b", 3));
    all.restart({2, 1, 3});
    all.propose(2, 1, "c");
    CHECK(all.all_have(31, their_addresses));
}

static void entries_that_were_not_committed_are_replaced()
{
    group all(1000);
    all.members.erase(2);
    all.members.erase(3);
    all.propose(1, 5, "lost");
    all.restart({2, 3});
    all.propose(2, 1, "x");
    all.restart({2, 1, 3});
    CHECK(all.node(1).state().value().last_index == all.node(2).state().value().last_index);
    all.restart({1, 2, 3});
    all.propose(1, 1, "y");
    CHECK(all.all_have(2, their_addresses));
}

static void a_snapshot_replaces_the_log_of_a_member_that_lags_or_joins()
{
    group all(4);
    all.members.erase(3);
    all.propose(1, 20, "x");
    OK(all.node(1).propose(raftcore::conf_change().add_voter(4).context("four")));
    all.settle();
    all.restart({1, 2, 3});
    all.start(4);
    OK(all.node(1).tick());
    all.settle();
    CHECK(all.members.at(3).restores == 1 && all.members.at(4).restores == 1);
    all.restart({4, 3, 2});
    all.propose(4, 1, "y");
    address_book addresses = their_addresses;
    addresses[4] = "four";
    CHECK(all.all_have(21, addresses));
}

int main()
{
    a_restart_applies_each_entry_once(4);
    a_restart_applies_each_entry_once(1000);
    entries_that_were_not_committed_are_replaced();
    a_snapshot_replaces_the_log_of_a_member_that_lags_or_joins();
}
