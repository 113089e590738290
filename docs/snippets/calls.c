/* Runs the user guide's code excerpts on a single-member group. The ANCHOR comments delimit the
 * excerpts. */
#include <raftcore.h>
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static raftcore_node *node;
static uint64_t applied;
static size_t reads_answered;

static void fail(const raftcore_error *error) {
    fprintf(stderr, "%s (%" PRId32 ")\n", error->message, error->status);
    exit(1);
}

/* The Ready loop of a member that has no peers and no disk. */
static void work(void) {
    raftcore_error error = RAFTCORE_ERROR_INIT;
    for (const raftcore_ready *ready;;) {
        if (raftcore_node_ready(node, &ready, &error) != RAFTCORE_OK) fail(&error);
        if (ready == NULL) return;
        assert(ready->snapshot == NULL); /* Only a leader that compacts its log sends one. */
        if (raftcore_node_persist(node, ready, &error) != RAFTCORE_OK) fail(&error);
        for (const raftcore_entry *e = NULL; (e = raftcore_entry_next(&ready->committed, e));) {
            if (e->kind != RAFTCORE_ENTRY_NORMAL &&
                raftcore_node_apply_conf_change_entry(node, e, NULL, &error) != RAFTCORE_OK)
                fail(&error);
            applied = e->index;
        }
        reads_answered += ready->read_states.count;
        if (raftcore_node_advance(node, ready, &error) != RAFTCORE_OK) fail(&error);
    }
}

/* ANCHOR: receive */
/* Handles a message from the network. Invalid bytes cannot harm the node. */
static void receive(const void *bytes, size_t len) {
    raftcore_error error = {.struct_size = sizeof error};
    switch (raftcore_node_step(node, bytes, len, &error)) {
    case RAFTCORE_OK:
        break;
    case RAFTCORE_ERR_REFUSED: /* the message is invalid: log it and continue */
        fprintf(stderr, "refused a message: %s\n", error.message);
        break;
    case RAFTCORE_ERR_DROPPED: /* a forwarded proposal arrived, but this node no longer leads */
        break;
    default: /* a bug in this program, or a storage error */
        fail(&error);
    }
}
/* ANCHOR_END: receive */

/* ANCHOR: member */
/* Proposes a new learner. The change takes effect on each member when that member applies it. */
static void add_learner(uint64_t id, const char *url) {
    raftcore_error error = {.struct_size = sizeof error};
    raftcore_conf_change_step step = {.node = id, .kind = RAFTCORE_CONF_CHANGE_ADD_LEARNER};
    raftcore_conf_change change = {
        .struct_size = sizeof change,
        .steps = &step,
        .step_count = 1,
        .context = {(const uint8_t *)url, strlen(url)},
    };
    raftcore_proposed proposed = {.struct_size = sizeof proposed};
    if (raftcore_node_propose_conf_change(node, &change, &proposed, &error) != RAFTCORE_OK)
        fail(&error);
    if (proposed.outcome == RAFTCORE_OUTCOME_REPLACED)
        fprintf(stderr, "not now: another change is under way\n");
}
/* ANCHOR_END: member */

/* ANCHOR: read */
/* Requests an index at which a read is linearizable. The response arrives in a Ready's read_states
 * with the same context. It can be lost, so retry after a timeout with a new context. */
static void ask(uint64_t request) {
    raftcore_error error = {.struct_size = sizeof error};
    raftcore_status status =
        raftcore_node_read_index(node, &request, sizeof request, &error);
    if (status == RAFTCORE_ERR_DROPPED) return; /* no leader yet: ask again later */
    if (status != RAFTCORE_OK) fail(&error);
}
/* ANCHOR_END: read */

int main(void) {
    const raftcore_peer founder = {.id = 1};
    raftcore_error error = RAFTCORE_ERROR_INIT;
    raftcore_config config;
    if (raftcore_config_init(&config, sizeof config, &error) != RAFTCORE_OK) fail(&error);
    config.id = founder.id;
    if (raftcore_node_create(&config, NULL, &node, &error) != RAFTCORE_OK) fail(&error);
    if (raftcore_node_bootstrap(node, &founder, 1, &error) != RAFTCORE_OK) fail(&error);
    work();
    if (raftcore_node_campaign(node, &error) != RAFTCORE_OK) fail(&error);
    work();
    ask(1);
    work();
    add_learner(2, "http://localhost:2380");
    work();
    receive("garbage", 7);
    raftcore_node_destroy(node);
    printf("applied %" PRIu64 ", reads %zu\n", applied, reads_answered);
    return applied == 3 && reads_answered == 1 ? 0 : 1;
}
