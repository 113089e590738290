// Tests on-disk data folders: stored data survives a restart, and handles free their resources on
// destruction.
#include "temporary.hpp"

using raftcore::folder;
using raftcore::membership;
using raftcore::storage;

static raftcore::folder_options small_files()
{
    raftcore::folder_options options;
    options.segment_bytes = options.reserve_bytes = 1 << 16;
    return options;
}

static void node_continues_after_a_restart(const temporary &root)
{
    const std::string path = root / "one";
    for (uint64_t life = 1; life <= 3; ++life) {
        // ANCHOR: open
        storage log = storage::open(path).value();
        raftcore::node node = raftcore::node::create(raftcore::config(1), log).value();
        if (log.last_index().value() == 0) node.bootstrap({1}).value();
        // ANCHOR_END: open
        settle(node);
        OK(node.campaign());
        // Each loop iteration adds two entries: the new leader's empty entry and one proposal. The
        // restarted node applies the whole log from the start.
        settle(node);
        OK(node.propose("x"));
        settle(node);
        CHECK(node.state().value().applied == 1 + 2 * life);
    }
}

static void a_folder_has_many_groups(const temporary &root)
{
    std::string said;
    raftcore::folder_options options = small_files();
    options.log = [&](raftcore_log_level, std::string_view line) { said += line; };
    {
        folder all = folder::open(root / "many", options).value();
        FAILS(folder::open(root / "many"), RAFTCORE_ERR_LOCKED);
        FAILS(all.open_group(7), RAFTCORE_ERR_UNKNOWN_GROUP);
        storage first = all.create_group(7, membership({1})).value();
        OK(all.create_group(2));
        CHECK(all.groups().value() == std::vector<uint64_t>({2, 7}));
        OK(all.delete_group(2));

        raftcore::node node = raftcore::node::create(raftcore::config(1), first).value();
        OK(node.campaign());
        raftcore::ready ready = node.next_ready().value();
        OK(node.write(ready, {{1, raftcore::bytes_view("with the Ready")}}));
        OK(first.write_records({{2, raftcore::bytes_view("alone")}}));
        OK(first.write_membership(0, membership({1, 2})));
        OK(folder::of(first).value().sync());
        OK(node.advance(ready));
        const raftcore::folder_state state = all.state().value();
        CHECK(state.groups == 1 && state.syncs > 0 && state.is_space_short == 0);
    }
    storage again = folder::open(root / "many").value().open_group(7).value();
    CHECK(again.stored_record(1).value().text() == "with the Ready");
    CHECK(again.stored_record(2).value().text() == "alone");
    CHECK(again.stored_record(3).value().size() == 0);
    CHECK(again.initial_state().value().members == membership({1, 2}));
    CHECK(said.empty());
}

static void snapshot_is_written_and_read_in_chunks(const temporary &root)
{
    storage log = storage::open(root / "snapshots", membership({1}), small_files()).value();
    const std::vector<raftcore::entry> entries = {
        {1, 1, raftcore::bytes_view("data"), RAFTCORE_ENTRY_NORMAL, 0}};
    OK(log.append(entries));
    raftcore::snapshot_writer writer = log.write_snapshot(1).value();
    OK(writer.write("one "));
    OK(writer.write("two"));
    const raftcore::owned_snapshot made = writer.finish().value();
    FAILS(writer.write("three"), RAFTCORE_ERR_MISUSE);
    CHECK(raftcore::is_reference(*made) && membership(*made->conf_state) == membership({1}));
    OK(log.store_snapshot(*made));
    const raftcore::owned_snapshot latest = log.latest_snapshot().value();
    raftcore::snapshot_reader reader = log.open_snapshot(*latest).value();
    char text[16];
    CHECK(reader.seek(4).value() == 7);
    CHECK(reader.read(text, sizeof text).value() == 3 && std::string(text, 3) == "two");
    CHECK(reader.read(text, sizeof text).value() == 0);
}

int main()
{
    const temporary root;
    node_continues_after_a_restart(root);
    a_folder_has_many_groups(root);
    snapshot_is_written_and_read_in_chunks(root);
}
