/* A single-member group on the library's durable log. The node is started twice, to show that the
 * restart loses nothing. */
#include <raftcore.h>
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

static raftcore_error error = RAFTCORE_ERROR_INIT;

static void check(raftcore_status status) {
    if (status == RAFTCORE_OK) return;
    fprintf(stderr, "%s (%d)\n", error.message, (int)status);
    exit(1);
}

/* ANCHOR: start */
/* Starts or restarts a node. A member that joins an existing group passes no `founders`. */
static raftcore_node *start(const char *folder, uint64_t id, const raftcore_peer *founders,
                            size_t count) {
    raftcore_storage *storage;
    raftcore_config config;
    raftcore_node *node;
    uint64_t last;
    check(raftcore_storage_open(folder, NULL, NULL, &storage, &error));
    check(raftcore_storage_last_index(storage, &last, &error));
    check(raftcore_config_init(&config, sizeof config, &error));
    config.id = id;
    check(raftcore_node_create(&config, storage, &node, &error));
    raftcore_storage_destroy(storage); /* the node holds its own reference */
    if (count > 0 && last == 0) check(raftcore_node_bootstrap(node, founders, count, &error));
    return node;
}
/* ANCHOR_END: start */

/* Handles all Readies. Returns how many of their committed entries are the application's own
 * proposals. */
static int work(raftcore_node *node) {
    int count = 0;
    for (const raftcore_ready *ready;;) {
        check(raftcore_node_ready(node, &ready, &error));
        if (ready == NULL) return count;
        assert(ready->snapshot == NULL); /* Only a leader that compacts its log sends one. */
        check(raftcore_node_persist(node, ready, &error));
        for (const raftcore_entry *e = NULL; (e = raftcore_entry_next(&ready->committed, e));)
            if (e->kind != RAFTCORE_ENTRY_NORMAL)
                check(raftcore_node_apply_conf_change_entry(node, e, NULL, &error));
            else if (e->data.len > 0)
                count++;
        check(raftcore_node_advance(node, ready, &error));
    }
}

/* Starts a node, proposes one entry, and stops the node. Returns the number of committed
 * proposals. */
static int live(const char *folder) {
    const raftcore_peer founder = {.id = 1};
    raftcore_node *node = start(folder, founder.id, &founder, 1);
    int count = work(node);
    check(raftcore_node_campaign(node, &error));
    count += work(node);
    check(raftcore_node_propose(node, "hello", 5, NULL, &error));
    count += work(node);
    raftcore_node_destroy(node);
    return count;
}

int main(int argc, char **argv) {
    if (argc != 2) {
        fputs("usage: durable FOLDER\n", stderr);
        return 2;
    }
    int before = live(argv[1]), after = live(argv[1]);
    printf("%d entries, and %d after a restart\n", before, after);
    return after == before + 1 ? 0 : 1;
}
