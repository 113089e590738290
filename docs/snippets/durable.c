/* A single-member group on the library's durable log. The node is started twice, to show that the
 * restart loses nothing. */
#include <raftcore.h>
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static raftcore_error error = RAFTCORE_ERROR_INIT;

static void check(raftcore_status status) {
    if (status == RAFTCORE_OK) return;
    fprintf(stderr, "%s (%d)\n", error.message, (int)status);
    exit(1);
}

/* The state machine counts the committed proposals. */
static int proposals;

static void restore(const raftcore_snapshot *snapshot) {
    assert(snapshot->data.len == sizeof proposals);
    memcpy(&proposals, snapshot->data.data, sizeof proposals);
}

/* ANCHOR: start */
/* Starts or restarts a node. A member that joins an existing group passes no `founders`. */
static raftcore_node *start(const char *folder, uint64_t id, const raftcore_peer *founders,
                            size_t count) {
    raftcore_storage *storage;
    raftcore_config config;
    raftcore_snapshot *snapshot;
    raftcore_node *node;
    uint64_t last;
    check(raftcore_storage_open(folder, NULL, NULL, &storage, &error));
    check(raftcore_storage_last_index(storage, &last, &error));
    check(raftcore_config_init(&config, sizeof config, &error));
    config.id = id;
    /* The node returns only the entries after the snapshot, so restore the state machine first. */
    check(raftcore_storage_snapshot(storage, &snapshot, &error));
    if (snapshot->index > 0) restore(snapshot);
    config.applied = snapshot->index;
    raftcore_snapshot_destroy(snapshot);
    check(raftcore_node_create(&config, storage, &node, &error));
    raftcore_storage_destroy(storage); /* the node holds its own reference */
    if (count > 0 && last == 0) check(raftcore_node_bootstrap(node, founders, count, &error));
    return node;
}
/* ANCHOR_END: start */

/* Handles all Readies. Returns the index of the last entry that it has applied, or 0. */
static uint64_t work(raftcore_node *node) {
    uint64_t applied = 0;
    for (const raftcore_ready *ready;;) {
        check(raftcore_node_ready(node, &ready, &error));
        if (ready == NULL) return applied;
        check(raftcore_node_persist(node, ready, &error));
        if (ready->snapshot != NULL) restore(ready->snapshot);
        for (const raftcore_entry *e = NULL; (e = raftcore_entry_next(&ready->committed, e));) {
            if (e->kind != RAFTCORE_ENTRY_NORMAL)
                check(raftcore_node_apply_conf_change_entry(node, e, NULL, &error));
            else if (e->data.len > 0)
                proposals++;
            applied = e->index;
        }
        check(raftcore_node_advance(node, ready, &error));
    }
}

/* Replaces the log up to `applied` by a snapshot. */
static void compact(const char *folder, uint64_t applied) {
    raftcore_storage *storage;
    check(raftcore_storage_open(folder, NULL, NULL, &storage, &error));
    check(raftcore_storage_create_snapshot(storage, applied, NULL, &proposals, sizeof proposals,
                                           NULL, &error));
    check(raftcore_storage_compact(storage, applied, &error));
    raftcore_storage_destroy(storage);
}

/* Starts a node, proposes one entry, stops the node, and compacts its log. Returns the number of
 * committed proposals. */
static int live(const char *folder) {
    const raftcore_peer founder = {.id = 1};
    proposals = 0;
    raftcore_node *node = start(folder, founder.id, &founder, 1);
    work(node);
    check(raftcore_node_campaign(node, &error));
    work(node);
    check(raftcore_node_propose(node, "hello", 5, NULL, &error));
    uint64_t applied = work(node);
    raftcore_node_destroy(node);
    compact(folder, applied);
    return proposals;
}

int main(int argc, char **argv) {
    if (argc != 2) {
        fputs("usage: durable FOLDER\n", stderr);
        return 2;
    }
    int before = live(argv[1]);
    int after = live(argv[1]);
    printf("%d entries, and %d after a restart\n", before, after);
    return after == before + 1 ? 0 : 1;
}
