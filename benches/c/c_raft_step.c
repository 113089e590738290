/* The benchmark program for libraft 0.22, through its I/O-free interface raft_step. The older
 * interface of c_raft.c still exists there, but its raft_apply takes only one buffer.
 *
 * The application owns the log. Here the followers' logs point to the leader's payloads, so none is
 * copied: libraft frees the payloads of a message only if it ignores or rejects the message, which
 * does not happen without losses. flush=1 means the same as in c_raft.c. */
#include "bench.h"

#include <raft.h>

enum { VOTERS_MAX = 9, BATCH_MAX = 4096, HEARTBEAT_MS = 100, ELECTION_MS = 1000 };

struct member {
    struct raft raft;
    char address[16];
    raft_time now;
    /* The log holds the entries from index `first` to `last`. Those up to `synced` are reported as
     * persisted. */
    struct raft_entry *log;
    raft_index first, last, synced;
    struct raft_message inbox[2 * BATCH_MAX];
    unsigned received;
    struct applied applied;
};

static struct member members[VOTERS_MAX], *const leader = members;
static unsigned voters;
static uint64_t messages_sent;

static struct raft_entry *entry_at(struct member *m, raft_index index) {
    return &m->log[index - m->first];
}

static void send(struct member *m, const struct raft_message *message) {
    struct member *to = &members[message->server_id - 1];
    CHECK(message->type != RAFT_INSTALL_SNAPSHOT && to->received < 2 * BATCH_MAX);
    struct raft_message *sent = &to->inbox[to->received++];
    *sent = *message;
    sent->server_id = m->raft.id;
    sent->server_address = m->address;
    if (sent->type == RAFT_APPEND_ENTRIES)
        sent->append_entries.entries = entry_at(m, sent->append_entries.prev_log_index + 1);
    messages_sent++;
}

/* Passes an event to a member, then stores, sends and applies what the member asks for. */
static void step(struct member *m, struct raft_event event) {
    struct raft_update update;
    event.time = m->now;
    CHECK(raft_step(&m->raft, &event, &update) == 0);
    if (update.flags & RAFT_UPDATE_ENTRIES) {
        memcpy(entry_at(m, update.entries.index), update.entries.batch,
               update.entries.n * sizeof *m->log);
        m->last = update.entries.index + update.entries.n - 1;
    }
    if (update.flags & RAFT_UPDATE_MESSAGES)
        for (unsigned i = 0; i < update.messages.n; i++) send(m, &update.messages.batch[i]);
    if (update.flags & RAFT_UPDATE_COMMIT_INDEX)
        for (raft_index commit = raft_commit_index(&m->raft); m->applied.index < commit;) {
            const struct raft_entry *entry = entry_at(m, m->applied.index + 1);
            bench_apply(&m->applied, m->applied.index + 1, entry->buf.base,
                        entry->type == RAFT_COMMAND ? entry->buf.len : 0);
        }
}

static void drive(void) {
    for (int progress = 1; progress;) {
        progress = 0;
        for (struct member *m = members; m < members + voters; m++) {
            progress |= m->received > 0 || m->synced < m->last;
            for (unsigned i = 0; i < m->received; i++)
                step(m, (struct raft_event){.type = RAFT_RECEIVE, .receive = {&m->inbox[i]}});
            m->received = 0;
            if (m->synced < m->last) {
                m->synced = m->last;
                step(m, (struct raft_event){.type = RAFT_PERSISTED_ENTRIES,
                                            .persisted_entries = {m->last}});
            }
        }
    }
}

/* Advances the leader's clock, which starts an election or sends a heartbeat. */
static void time_out(raft_time ms) {
    leader->now += ms;
    step(leader, (struct raft_event){.type = RAFT_TIMEOUT});
    drive();
}

static struct raft_configuration configuration(void) {
    struct raft_configuration conf;
    raft_configuration_init(&conf);
    for (unsigned i = 0; i < voters; i++)
        CHECK(raft_configuration_add(&conf, i + 1, members[i].address, RAFT_VOTER) == 0);
    return conf;
}

static void start(struct member *m, uint64_t entries) {
    CHECK(raft_init(&m->raft, NULL, NULL, (raft_id)(m - members) + 1, m->address) == 0);
    /* The default tracer prints nothing, but libraft formats every line for it. */
    m->raft.tracer = NULL;
    raft_seed(&m->raft, 1);
    raft_set_election_timeout(&m->raft, ELECTION_MS);
    raft_set_heartbeat_timeout(&m->raft, HEARTBEAT_MS);
    /* The default of 32 would split a batch. */
    raft_set_max_inflight_entries(&m->raft, BATCH_MAX);
    m->log = calloc(entries + 2, sizeof *m->log);
    CHECK(m->log != NULL);
    /* The cluster configuration is the first entry of the log. */
    struct raft_configuration conf = configuration();
    *m->log = (struct raft_entry){.term = 1, .type = RAFT_CHANGE};
    CHECK(raft_configuration_encode(&conf, &m->log->buf) == 0);
    raft_configuration_close(&conf);
    m->first = m->last = m->synced = 1;
    step(m, (struct raft_event){
                .type = RAFT_START,
                .start = {.term = 1, .start_index = 1, .entries = m->log, .n_entries = 1}});
}

/* Drops the entries that all members have applied. The last member is never ahead of another. */
static void compact(void) {
    raft_index index = members[voters - 1].applied.index;
    for (raft_index i = leader->first; i <= index; i++) raft_free(entry_at(leader, i)->buf.base);
    for (struct member *m = members; m < members + voters; m++) {
        struct raft_snapshot_metadata snapshot = {index, entry_at(m, index)->term, configuration(),
                                                  1};
        step(m, (struct raft_event){.type = RAFT_SNAPSHOT, .snapshot = {snapshot, 1}});
        memmove(m->log, entry_at(m, index + 1), (m->last - index) * sizeof *m->log);
        m->first = index + 1;
    }
}

static void submit(struct raft_entry *entries, unsigned count) {
    step(leader, (struct raft_event){.type = RAFT_SUBMIT, .submit = {entries, count}});
}

int main(int argc, char **argv) {
    static struct raft_entry proposals[BATCH_MAX];
    bench_args(argc, argv);
    uint64_t entries = bench_number("entries", 200000), batch = bench_number("batch", 1);
    uint64_t compact_every = bench_number("compact", 4096);
    size_t len = bench_number("payload", 128);
    int each = bench_is("mode", "each"), flushes = bench_number("flush", 0) == 1;
    voters = (unsigned)bench_number("voters", 3);
    CHECK(strcmp(argv[1], "commit") == 0);
    CHECK(voters >= 1 && voters <= VOTERS_MAX && batch <= BATCH_MAX);
    for (unsigned i = 0; i < voters; i++)
        snprintf(members[i].address, sizeof members[i].address, "%u", i + 1);
    for (unsigned i = 0; i < voters; i++) start(&members[i], entries);
    time_out(2 * ELECTION_MS);
    CHECK(raft_state(&leader->raft) == RAFT_LEADER);
    raft_term term = raft_current_term(&leader->raft);
    uint64_t before = messages_sent;
    bench_keep_freed_memory();

    struct meter started = bench_start();
    for (uint64_t proposed = 0, compacted = 0; proposed < entries;) {
        unsigned count = (unsigned)(batch < entries - proposed ? batch : entries - proposed);
        for (unsigned i = 0; i < count; i++, proposed++) {
            void *payload = raft_malloc(len);
            CHECK(payload != NULL);
            memset(payload, (int)(proposed & 0xff), len);
            proposals[i] = (struct raft_entry){term, RAFT_COMMAND, {payload, len}, payload};
            if (each) submit(&proposals[i], 1);
        }
        if (!each) submit(proposals, count);
        drive();
        if (flushes && voters > 1) time_out(HEARTBEAT_MS);
        if (compact_every > 0 && proposed - compacted >= compact_every) {
            compact();
            compacted = proposed;
        }
    }
    if (!flushes) time_out(HEARTBEAT_MS);
    struct meter taken = bench_stop(&started);
    bench_report("entry", &taken, entries);
    bench_figure("messages_per_entry", (double)(messages_sent - before) / (double)entries);
    bench_check(&leader->applied, sizeof *members, voters, entries);
    return 0;
}
