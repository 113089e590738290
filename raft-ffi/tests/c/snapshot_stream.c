/* Snapshots that are written, sent and read in chunks, and are never completely in memory. */
#include "cluster.h"
#include "folder.h"

enum { PIECE = 3000, PIECES = 100 };

static uint8_t byte_at(size_t offset) { return (uint8_t)(offset / 7); }

static raftcore_storage *open_group(raftcore_folder *folder)
{
    const uint64_t voters[] = {1, 2, 3};
    raftcore_conf_state members = RAFTCORE_CONF_STATE_INIT;
    raftcore_storage *storage;
    members.voters.items = voters;
    members.voters.count = 3;
    OK(raftcore_folder_create_group(folder, 1, &members, &storage, &error));
    return storage;
}

/* Writes a snapshot from the chunks that `next` returns, and finishes it. */
static raftcore_snapshot *written(raftcore_storage *storage, const raftcore_snapshot *about,
                                  size_t (*next)(void *from, uint8_t *piece), void *from)
{
    raftcore_snapshot_writer *writer;
    raftcore_snapshot *snapshot;
    uint8_t piece[PIECE];
    OK(raftcore_storage_write_snapshot(storage, about, &writer, &error));
    for (size_t len; (len = next(from, piece)) > 0;)
        OK(raftcore_snapshot_writer_write(writer, piece, len, &error));
    OK(raftcore_snapshot_writer_finish(writer, &snapshot, &error));
    CHECK_STATUS(raftcore_snapshot_writer_write(writer, piece, 1, &error), RAFTCORE_ERR_MISUSE);
    CHECK_STATUS(raftcore_snapshot_writer_finish(writer, &snapshot, &error), RAFTCORE_ERR_MISUSE);
    raftcore_snapshot_writer_destroy(writer);
    CHECK_EQ(raftcore_snapshot_is_reference(snapshot), 1);
    return snapshot;
}

static size_t next_of_state(void *pieces, uint8_t *piece)
{
    size_t *done = pieces;
    if (*done == PIECES) return 0;
    for (size_t i = 0; i < PIECE; i++) piece[i] = byte_at(*done * PIECE + i);
    (*done)++;
    return PIECE;
}

static size_t next_of_stream(void *reader, uint8_t *piece)
{
    size_t len;
    OK(raftcore_snapshot_reader_read(reader, piece, PIECE, &len, &error));
    return len;
}

static raftcore_snapshot_reader *reader_of(raftcore_storage *storage,
                                           const raftcore_snapshot *snapshot)
{
    raftcore_snapshot_reader *reader;
    OK(raftcore_storage_open_snapshot(storage, snapshot, &reader, &error));
    return reader;
}

static void contents_are_complete(raftcore_storage *storage, const raftcore_snapshot *snapshot)
{
    raftcore_snapshot_reader *reader = reader_of(storage, snapshot);
    uint8_t piece[PIECE];
    uint64_t size, offset = PIECE * 2;
    OK(raftcore_snapshot_reader_seek(reader, offset, &size, &error));
    CHECK_EQ(size, PIECES * PIECE);
    for (size_t len; (len = next_of_stream(reader, piece)) > 0; offset += len)
        for (size_t i = 0; i < len; i++) CHECK(piece[i] == byte_at(offset + i));
    CHECK_EQ(offset, size);
    OK(raftcore_snapshot_reader_seek(reader, size + 1, NULL, &error));
    CHECK_EQ(next_of_stream(reader, piece), 0);
    raftcore_snapshot_reader_destroy(reader);
}

/* A read clears its whole buffer, so short reads into a large one would take quadratic time. */
static void one_read_fills_a_large_buffer(raftcore_storage *storage, const raftcore_snapshot *about)
{
    static uint8_t all[3 << 20];
    raftcore_snapshot_writer *writer;
    raftcore_snapshot *snapshot;
    size_t len;
    for (size_t i = 0; i < sizeof all; i++) all[i] = byte_at(i);
    OK(raftcore_storage_write_snapshot(storage, about, &writer, &error));
    OK(raftcore_snapshot_writer_write(writer, all, sizeof all - 1, &error));
    OK(raftcore_snapshot_writer_finish(writer, &snapshot, &error));
    raftcore_snapshot_writer_destroy(writer);
    memset(all, 0xff, sizeof all);
    raftcore_snapshot_reader *reader = reader_of(storage, snapshot);
    OK(raftcore_snapshot_reader_read(reader, all, sizeof all, &len, &error));
    CHECK_EQ(len, sizeof all - 1);
    for (size_t i = 0; i < len; i++) CHECK(all[i] == byte_at(i));
    raftcore_snapshot_reader_destroy(reader);
    raftcore_snapshot_destroy(snapshot);
}

/* Sends a snapshot message and its contents, as a transport would. */
static void send_snapshot(struct member *from, struct member *to, const raftcore_message *message)
{
    raftcore_message *received;
    OK(raftcore_message_decode(message->encoded.data, message->encoded.len, &received, &error));
    raftcore_snapshot_reader *reader = reader_of(from->storage, message->snapshot);
    raftcore_snapshot *stored = written(to->storage, received->snapshot, next_of_stream, reader);
    raftcore_snapshot_reader_destroy(reader);
    received->snapshot = stored;
    OK(raftcore_node_step_message(to->node, received, &error));
    raftcore_message_destroy(received);
    raftcore_snapshot_destroy(stored);
    OK(raftcore_node_report_snapshot(from->node, to->id, RAFTCORE_SNAPSHOT_FINISHED, &error));
}

int main(void)
{
    struct cluster cluster = {.count = 3};
    struct member *leader = &cluster.members[0], *behind = &cluster.members[2];
    raftcore_folder *folders[3];
    for (uint64_t id = 1; id <= 3; id++) {
        struct member *new = &cluster.members[id - 1];
        raftcore_config config = config_of(id);
        folders[id - 1] = open_folder(id == 1 ? "1" : id == 2 ? "2" : "3");
        new->id = id;
        new->storage = open_group(folders[id - 1]);
        OK(raftcore_node_create(&config, new->storage, &new->node, &error));
    }
    elect(&cluster, 1);
    behind->is_cut_off = 1;
    OK(raftcore_node_propose(leader->node, "x", 1, NULL, &error));
    settle(&cluster);

    /* The leader stores its state as its latest snapshot, and compacts its log. */
    raftcore_snapshot about = RAFTCORE_SNAPSHOT_INIT;
    size_t pieces = 0;
    about.index = leader->applied;
    one_read_fills_a_large_buffer(leader->storage, &about);
    raftcore_snapshot *own = written(leader->storage, &about, next_of_state, &pieces);
    CHECK_EQ(own->term, 1);
    CHECK_EQ(own->conf_state->voters.count, 3);
    OK(raftcore_storage_store_snapshot(leader->storage, own, &error));
    CHECK_STATUS(raftcore_storage_store_snapshot(leader->storage, own, &error),
                 RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE);
    OK(raftcore_storage_compact(leader->storage, leader->applied, &error));
    CHECK_STATUS(raftcore_storage_store_snapshot(behind->storage, own, &error),
                 /* fails, because the snapshot's data is only in the leader's folder */
                 RAFTCORE_ERR_UNKNOWN_SNAPSHOT);
    contents_are_complete(leader->storage, own);
    raftcore_snapshot_destroy(own);

    /* The follower receives the snapshot and restores its state from it. The snapshot survives a
     * restart of the follower. */
    behind->is_cut_off = 0;
    int is_restored = 0;
    for (int tick = 0; tick < 30 && !is_restored; tick++) {
        for (int n = 0; n < 3; n++) {
            struct member *at = &cluster.members[n];
            const raftcore_ready *ready;
            OK(raftcore_node_tick(at->node, &error));
            OK(raftcore_node_ready(at->node, &ready, &error));
            if (ready == NULL) continue;
            OK(raftcore_node_persist(at->node, ready, &error));
            const raftcore_messages *lists[] = {&ready->messages, &ready->messages_after_sync};
            for (int l = 0; l < 2; l++)
                for (const raftcore_message *m = NULL; (m = raftcore_message_next(lists[l], m));) {
                    if (m->kind == RAFTCORE_MESSAGE_SNAPSHOT)
                        send_snapshot(at, behind, m);
                    else
                        raftcore_node_step(cluster.members[m->to - 1].node, m->encoded.data,
                                           m->encoded.len, NULL);
                }
            if (ready->snapshot != NULL) {
                contents_are_complete(at->storage, ready->snapshot);
                is_restored = 1;
            }
            OK(raftcore_node_advance(at->node, ready, &error));
        }
    }
    CHECK(is_restored);
    cluster_stop(&cluster);
    for (int n = 0; n < 3; n++) raftcore_folder_destroy(folders[n]);
    folders[2] = open_folder("3");
    raftcore_snapshot *snapshot;
    OK(raftcore_folder_open_group(folders[2], 1, &behind->storage, &error));
    OK(raftcore_storage_snapshot(behind->storage, &snapshot, &error));
    contents_are_complete(behind->storage, snapshot);
    CHECK_EQ(snapshot->conf_state->voters.count, 3);
    raftcore_snapshot_destroy(snapshot);

    /* An abandoned snapshot writer leaves no file behind. A snapshot cannot be opened if its `data`
     * is not a valid reference to a snapshot file. */
    const raftcore_conf_state nobody = RAFTCORE_CONF_STATE_INIT;
    raftcore_snapshot_writer *writer;
    about.index = 100;
    CHECK_STATUS(raftcore_storage_write_snapshot(behind->storage, &about, &writer, &error),
                 RAFTCORE_ERR_UNAVAILABLE);
    about.term = 9;
    about.conf_state = &nobody;
    OK(raftcore_storage_write_snapshot(behind->storage, &about, &writer, &error));
    OK(raftcore_snapshot_writer_write(writer, "x", 1, &error));
    raftcore_snapshot_writer_destroy(writer);
    raftcore_snapshot_reader *reader;
    about.data.data = (const uint8_t *)"text";
    about.data.len = 4;
    CHECK_EQ(raftcore_snapshot_is_reference(&about), 0);
    CHECK_STATUS(raftcore_storage_open_snapshot(behind->storage, &about, &reader, &error),
                 RAFTCORE_ERR_UNKNOWN_SNAPSHOT);
    raftcore_storage_destroy(behind->storage);
    raftcore_folder_destroy(folders[2]);
    return 0;
}
