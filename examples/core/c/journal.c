/* A replicated sum that survives: three members, each with a log on disk, in one process. */
#include <raftcore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ANCHOR: member */
struct member {
    uint64_t id;
    raftcore_node *node; /* NULL while it is stopped */
    long sum;            /* the application: adds up what is applied */
    uint64_t applied;    /* up to this index */
    uint64_t read;       /* the context of the last read */
    uint64_t read_at;    /* the answer to it; 0: none yet */
};

static struct member members[3];
static const char *folder;
/* ANCHOR_END: member */

/* ANCHOR: check */
/* Each error has a text. The hundreds of its status say what to do about it. */
static void check(raftcore_status status, const raftcore_error *error) {
    if (status == RAFTCORE_OK) return;
    fprintf(stderr, "%s (%d)\n", error->message, status);
    exit(1);
}
/* ANCHOR_END: check */

/* ANCHOR: start */
/* The same for the first start and for every later one. */
static void start(struct member *at) {
    static const uint64_t ids[] = {1, 2, 3};
    raftcore_conf_state group = RAFTCORE_CONF_STATE_INIT;
    raftcore_error error = RAFTCORE_ERROR_INIT;
    raftcore_storage *storage;
    raftcore_config config;
    char path[256];

    group.voters.items = ids;
    group.voters.count = 3;
    snprintf(path, sizeof path, "%s/%d", folder, (int)at->id);
    check(raftcore_storage_open(path, NULL, &group, &storage, &error), &error);
    check(raftcore_config_init(&config, sizeof config, &error), &error);
    config.id = at->id;
    check(raftcore_node_create(&config, storage, &at->node, &error), &error);
    raftcore_storage_destroy(storage); /* the node keeps it alive */
    at->sum = 0; /* it has no snapshot, so everything is applied again */
    at->applied = 0;
    at->read = config.seed; /* random: no context from before a restart is used again */
}
/* ANCHOR_END: start */

/* ANCHOR: deliver */
/* The network. It may lose, repeat and reorder messages. Here it loses those to stopped members. */
static void deliver(const raftcore_messages *messages) {
    for (const raftcore_message *m = NULL; (m = raftcore_message_next(messages, m));) {
        raftcore_node *to = members[m->to - 1].node;
        if (to != NULL) raftcore_node_step(to, m->encoded.data, m->encoded.len, NULL);
    }
}
/* ANCHOR_END: deliver */

/* ANCHOR: apply */
static void apply(struct member *at, const raftcore_entry *entry) {
    char text[32] = "";
    if (entry->kind != RAFTCORE_ENTRY_NORMAL) {
        raftcore_node_apply_conf_change_entry(at->node, entry, NULL, NULL);
    } else if (entry->data.len > 0 && entry->data.len < sizeof text) {
        memcpy(text, entry->data.data, entry->data.len);
        at->sum += atol(text);
    }
    at->applied = entry->index;
}

/* A response to an earlier read may arrive late, and its index is too old for this one. */
static void note_read(struct member *at, const raftcore_read_state *read) {
    if (read->context.len == sizeof at->read &&
        memcmp(read->context.data, &at->read, sizeof at->read) == 0)
        at->read_at = read->index;
}
/* ANCHOR_END: apply */

/* ANCHOR: loop */
/* The driver loop: handles each Ready in this order. */
static void drive(struct member *at) {
    raftcore_error error = RAFTCORE_ERROR_INIT;
    const raftcore_ready *ready;
    for (;;) {
        check(raftcore_node_ready(at->node, &ready, &error), &error);
        if (ready == NULL) return;
        deliver(&ready->messages);                                       /* 1 */
        check(raftcore_node_persist(at->node, ready, &error), &error);   /* 2 */
        deliver(&ready->messages_after_sync);                            /* 3 */
        for (const raftcore_entry *e = NULL; (e = raftcore_entry_next(&ready->committed, e));)
            apply(at, e);                                                /* 4 */
        for (size_t i = 0; i < ready->read_states.count; i++)            /* 5 */
            note_read(at, raftcore_read_state_at(&ready->read_states, i));
        check(raftcore_node_advance(at->node, ready, &error), &error);   /* 6 */
    }
}

/* One tick for each running member. */
static void turn(void) {
    for (int n = 0; n < 3; n++)
        if (members[n].node != NULL) raftcore_node_tick(members[n].node, NULL);
    for (int round = 0; round < 10; round++)
        for (int n = 0; n < 3; n++)
            if (members[n].node != NULL) drive(&members[n]);
}
/* ANCHOR_END: loop */

/* ANCHOR: use */
static struct member *leader(void) {
    for (int turns = 0; turns < 1000; turns++) {
        for (int n = 0; n < 3; n++) {
            raftcore_node_state state = RAFTCORE_NODE_STATE_INIT;
            if (members[n].node == NULL) continue;
            raftcore_node_status(members[n].node, &state, NULL);
            if (state.role == RAFTCORE_ROLE_LEADER) return &members[n];
        }
        turn();
    }
    abort();
}

static void add(const char *number) {
    raftcore_error error = RAFTCORE_ERROR_INIT;
    for (;;) {
        raftcore_node *node = leader()->node;
        raftcore_status status = raftcore_node_propose(node, number, strlen(number), NULL, &error);
        turn();
        if (status != RAFTCORE_ERR_DROPPED) { /* dropped: there was no leader, try again */
            check(status, &error);
            return;
        }
    }
}

/* A linearizable read. The request may get lost with a leader: then it is repeated with a new
 * context. */
static long sum(void) {
    for (;;) {
        struct member *at = leader();
        at->read++;
        at->read_at = 0;
        raftcore_node_read_index(at->node, &at->read, sizeof at->read, NULL);
        for (int turns = 0; turns < 50; turns++) {
            if (at->read_at != 0 && at->applied >= at->read_at) return at->sum;
            turn();
        }
    }
}
/* ANCHOR_END: use */

/* ANCHOR: main */
int main(int argc, char **argv) {
    if (argc != 2) {
        fputs("usage: journal FOLDER\n", stderr);
        return 2;
    }
    folder = argv[1];
    for (int n = 0; n < 3; n++) {
        members[n].id = (uint64_t)n + 1;
        start(&members[n]);
    }
    long before = sum(); /* of earlier runs */
    add("5");
    add("7");

    struct member *down = leader();
    raftcore_node_destroy(down->node); /* the leader stops, and its memory is lost */
    down->node = NULL;
    add("30");
    start(down); /* it reads its log and receives what it missed */
    for (int turns = 0; turns < 50; turns++) turn();

    long after = sum();
    printf("the sum is %ld, and the one that was down has %ld\n", after, down->sum);
    for (int n = 0; n < 3; n++) raftcore_node_destroy(members[n].node);
    return after == before + 42 && down->sum == after ? 0 : 1;
}
/* ANCHOR_END: main */
