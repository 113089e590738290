/* Three members of a group, in one process. Each keeps its log in a file of its own, which its node
 * reads through callbacks. The members count commands, take snapshots, and restart. */
#define _POSIX_C_SOURCE 200809L
#include <raftcore.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MEMBERS = 3, SNAPSHOT_EVERY = 10, MAX_BYTES = 128, PAGE = 8 };

/* A file has a head, and then one record for each entry after the snapshot. */
struct head {
    raftcore_hard_state hard_state;
    uint64_t last_index, snapshot_index, snapshot_term;
    uint64_t snapshot_count; /* the snapshot's data */
    size_t members_len;
    uint8_t members[MAX_BYTES]; /* the snapshot's membership, encoded */
};

struct record {
    uint64_t term;
    raftcore_entry_kind kind;
    uint32_t len;
    uint8_t data[MAX_BYTES];
};

static struct member {
    uint64_t id;
    raftcore_node *node; /* NULL while the member is stopped */
    char path[32], new_path[32];
    int file;
    struct head head; /* a copy of the file's head */
    raftcore_conf_state *snapshot_members;
    /* The memory that the result of `read_entries` points to. */
    struct record records[PAGE];
    raftcore_entry entries[PAGE];
    /* The state machine, and its position in the log. */
    uint64_t count, applied, applied_term;
    raftcore_conf_state *members;
    bool members_changed;
} group[MEMBERS];

static raftcore_error error = RAFTCORE_ERROR_INIT;

/* `check` and `require` exit on any error, so that no member acts on a write that has failed. */
static void check(raftcore_status status) {
    if (status == RAFTCORE_OK) return;
    fprintf(stderr, "%s (%d)\n", error.message, (int)status);
    exit(1);
}

static void require(bool ok, const char *what) {
    if (ok) return;
    perror(what);
    exit(1);
}

static void copy_bytes(uint8_t to[MAX_BYTES], const uint8_t *from, size_t len) {
    errno = EMSGSIZE;
    require(len <= MAX_BYTES, "an entry or a membership");
    if (len > 0) memcpy(to, from, len);
}

/* Opens the member's file, and reads its head. Without a file, the storage is empty. */
static void load(struct member *m) {
    m->file = open(m->path, O_RDONLY);
    require(m->file >= 0 || errno == ENOENT, m->path);
    errno = EIO;
    require(m->file < 0 || read(m->file, &m->head, sizeof m->head) == sizeof m->head, m->path);
    raftcore_conf_state_destroy(m->snapshot_members);
    check(raftcore_conf_state_decode(m->head.members, m->head.members_len, &m->snapshot_members,
                                     &error));
}

static bool read_record(const struct member *m, uint64_t index, struct record *record) {
    off_t at = sizeof m->head + (index - m->head.snapshot_index - 1) * sizeof *record;
    errno = EIO; /* for a file that ends too early */
    return pread(m->file, record, sizeof *record, at) == sizeof *record;
}

/* Replaces the file. The new one has `head`, the old entries after its snapshot up to its last
 * index, and then `added`. The rename makes the write atomic. A log that grows long should append
 * records with checksums instead. */
static void store(struct member *m, struct head head, raftcore_entries added) {
    uint64_t last_kept = head.last_index;
    head.last_index += added.count;
    FILE *file = fopen(m->new_path, "wb");
    require(file != NULL && fwrite(&head, sizeof head, 1, file) == 1, m->new_path);
    for (uint64_t index = head.snapshot_index + 1; index <= last_kept; index++) {
        struct record record;
        require(read_record(m, index, &record), m->path);
        require(fwrite(&record, sizeof record, 1, file) == 1, m->new_path);
    }
    for (const raftcore_entry *e = NULL; (e = raftcore_entry_next(&added, e));) {
        struct record record = {.term = e->term, .kind = e->kind, .len = (uint32_t)e->data.len};
        copy_bytes(record.data, e->data.data, e->data.len);
        require(fwrite(&record, sizeof record, 1, file) == 1, m->new_path);
    }
    require(fflush(file) == 0 && fsync(fileno(file)) == 0 && fclose(file) == 0, m->new_path);
    require(rename(m->new_path, m->path) == 0, m->path);
    int folder = open(".", O_RDONLY);
    require(folder >= 0 && fsync(folder) == 0 && close(folder) == 0, "the folder");
    if (m->file >= 0) close(m->file);
    load(m);
}

static void set_snapshot(struct head *head, const raftcore_snapshot *snapshot) {
    raftcore_buffer members;
    head->snapshot_index = snapshot->index;
    head->snapshot_term = snapshot->term;
    errno = EMSGSIZE;
    require(snapshot->data.len == sizeof head->snapshot_count, "a snapshot");
    memcpy(&head->snapshot_count, snapshot->data.data, snapshot->data.len);
    check(raftcore_conf_state_encode(snapshot->conf_state, &members, &error));
    copy_bytes(head->members, members.data, members.len);
    head->members_len = members.len;
    raftcore_buffer_free(&members);
}

static raftcore_status fail(const struct member *m, raftcore_error *problem) {
    snprintf(problem->message, sizeof problem->message, "%s: %s", m->path, strerror(errno));
    return RAFTCORE_ERR_STORAGE;
}

/* ANCHOR: callbacks */
static raftcore_status read_initial_state(void *user_data, raftcore_hard_state *hard_state,
                                          raftcore_conf_state *members, raftcore_error *problem) {
    const struct member *m = user_data;
    (void)problem;
    *hard_state = m->head.hard_state;
    /* The state machine restarts from the snapshot, so return the snapshot's membership. */
    members->voters = m->snapshot_members->voters;
    members->learners = m->snapshot_members->learners;
    members->voters_outgoing = m->snapshot_members->voters_outgoing;
    members->learners_next = m->snapshot_members->learners_next;
    members->auto_leave = m->snapshot_members->auto_leave;
    return RAFTCORE_OK;
}

static raftcore_status read_entries(void *user_data, uint64_t low, uint64_t high,
                                    uint64_t max_bytes, raftcore_entries *out,
                                    raftcore_error *problem) {
    struct member *m = user_data;
    /* If you keep entries that the snapshot covers, compare with your first index instead. */
    if (low <= m->head.snapshot_index) return RAFTCORE_ERR_COMPACTED;
    if (high > m->head.last_index + 1) return RAFTCORE_ERR_UNAVAILABLE;
    out->items = m->entries;
    out->stride = sizeof(raftcore_entry);
    for (uint64_t i = 0, bytes = 0; i < PAGE && low + i < high; i++) {
        struct record *record = &m->records[i];
        if (!read_record(m, low + i, record)) return fail(m, problem);
        bytes += record->len + 32; /* Encoding adds at most 32 bytes. */
        if (i > 0 && bytes > max_bytes) break;
        m->entries[out->count++] = (raftcore_entry){.term = record->term, .index = low + i,
                                                    .data = {record->data, record->len},
                                                    .kind = record->kind};
    }
    return RAFTCORE_OK;
}

static raftcore_status read_snapshot(void *user_data, raftcore_snapshot *out,
                                     raftcore_error *problem) {
    const struct member *m = user_data;
    (void)problem;
    if (m->head.snapshot_index == 0) return RAFTCORE_OK;
    out->index = m->head.snapshot_index;
    out->term = m->head.snapshot_term;
    out->conf_state = m->snapshot_members;
    out->data = (raftcore_slice){(const uint8_t *)&m->head.snapshot_count, sizeof m->count};
    return RAFTCORE_OK;
}
/* ANCHOR_END: callbacks */

static raftcore_status read_term(void *user_data, uint64_t index, uint64_t *term,
                                 raftcore_error *problem) {
    const struct member *m = user_data;
    struct record record = {.term = m->head.snapshot_term};
    if (index < m->head.snapshot_index) return RAFTCORE_ERR_COMPACTED;
    if (index > m->head.last_index) return RAFTCORE_ERR_UNAVAILABLE;
    if (index > m->head.snapshot_index && !read_record(m, index, &record)) return fail(m, problem);
    *term = record.term;
    return RAFTCORE_OK;
}

static raftcore_status read_first_index(void *user_data, uint64_t *index, raftcore_error *problem) {
    (void)problem;
    *index = ((const struct member *)user_data)->head.snapshot_index + 1;
    return RAFTCORE_OK;
}

static raftcore_status read_last_index(void *user_data, uint64_t *index, raftcore_error *problem) {
    (void)problem;
    *index = ((const struct member *)user_data)->head.last_index;
    return RAFTCORE_OK;
}

/* Replaces the state machine by the stored snapshot. */
static void restore(struct member *m) {
    m->count = m->head.snapshot_count;
    m->applied = m->head.snapshot_index;
    m->applied_term = m->head.snapshot_term;
    m->members_changed = false;
    raftcore_conf_state_destroy(m->members);
    check(raftcore_conf_state_decode(m->head.members, m->head.members_len, &m->members, &error));
}

static void print_warning(void *user_data, raftcore_log_level level, const char *text, size_t len) {
    (void)level;
    fprintf(stderr, "%s: %.*s\n", ((const struct member *)user_data)->path, (int)len, text);
}

/* ANCHOR: start */
static void start(uint64_t id) {
    struct member *m = &group[id - 1];
    *m = (struct member){.id = id};
    snprintf(m->path, sizeof m->path, "member-%" PRIu64, id);
    snprintf(m->new_path, sizeof m->new_path, "member-%" PRIu64 ".new", id);
    load(m);
    restore(m);
    const raftcore_storage_callbacks callbacks = {
        .struct_size = sizeof callbacks, .user_data = m, .initial_state = read_initial_state,
        .entries = read_entries, .term = read_term, .first_index = read_first_index,
        .last_index = read_last_index, .snapshot = read_snapshot};
    raftcore_storage *storage;
    raftcore_config config;
    check(raftcore_storage_create_callbacks(&callbacks, &storage, &error));
    check(raftcore_config_init(&config, sizeof config, &error));
    config.id = id;
    config.applied = m->head.snapshot_index;
    config.membership_index = m->head.snapshot_index;
    check(raftcore_node_create(&config, storage, &m->node, &error));
    raftcore_storage_destroy(storage); /* The node holds its own reference. */
    /* Some mistakes of a callback show only in the log. */
    check(raftcore_node_set_log(m->node, RAFTCORE_LOG_WARN, print_warning, m, NULL, &error));
    const raftcore_peer founders[MEMBERS] = {{.id = 1}, {.id = 2}, {.id = 3}};
    if (m->head.last_index == 0) check(raftcore_node_bootstrap(m->node, founders, MEMBERS, &error));
}
/* ANCHOR_END: start */

static void stop(uint64_t id) {
    struct member *m = &group[id - 1];
    raftcore_node_destroy(m->node);
    m->node = NULL;
    raftcore_conf_state_destroy(m->members);
    raftcore_conf_state_destroy(m->snapshot_members);
    close(m->file);
}

/* The network: passes each message to its receiver, unless that member is stopped. */
static void deliver(struct member *from, const raftcore_messages *messages) {
    for (const raftcore_message *m = NULL; (m = raftcore_message_next(messages, m));) {
        raftcore_node *to = m->to <= MEMBERS ? group[m->to - 1].node : NULL;
        bool has_arrived = to != NULL &&
                           raftcore_node_step(to, m->encoded.data, m->encoded.len, NULL) ==
                               RAFTCORE_OK;
        if (to == NULL) check(raftcore_node_report_unreachable(from->node, m->to, &error));
        if (m->kind != RAFTCORE_MESSAGE_SNAPSHOT) continue;
        int status = has_arrived ? RAFTCORE_SNAPSHOT_FINISHED : RAFTCORE_SNAPSHOT_FAILED;
        check(raftcore_node_report_snapshot(from->node, m->to, status, &error));
    }
}

static void apply(struct member *m, const raftcore_entry *entry) {
    m->applied = entry->index;
    m->applied_term = entry->term;
    if (entry->kind != RAFTCORE_ENTRY_NORMAL) {
        raftcore_conf_state_destroy(m->members);
        check(raftcore_node_apply_conf_change_entry(m->node, entry, &m->members, &error));
        m->members_changed = true;
    } else if (entry->data.len > 0) {
        m->count++;
    }
}

/* ANCHOR: write */
/* Step 2 of the loop. It takes the place of raftcore_node_persist. */
static void persist(struct member *m, const raftcore_ready *ready) {
    if (ready->snapshot == NULL && ready->entries.count == 0 && ready->hard_state == NULL) return;
    struct head head = m->head;
    if (ready->snapshot != NULL) { /* It replaces the whole log. */
        set_snapshot(&head, ready->snapshot);
        head.last_index = ready->snapshot->index;
    }
    /* New entries replace the stored ones from their first index on. */
    const raftcore_entry *first = raftcore_entry_next(&ready->entries, NULL);
    if (first != NULL) head.last_index = first->index - 1;
    if (ready->hard_state != NULL) head.hard_state = *ready->hard_state;
    store(m, head, ready->entries);
}

/* Stores a snapshot of the state machine, and drops the entries that it covers. */
static void compact(struct member *m) {
    if (m->members == NULL) return; /* A received snapshot is about to be restored. */
    /* A new member ignores a snapshot that does not list it, so a change needs a new snapshot. */
    bool is_outdated = m->members_changed && m->head.snapshot_index > 0;
    if (!is_outdated && m->applied < m->head.snapshot_index + SNAPSHOT_EVERY) return;
    const raftcore_snapshot snapshot = {
        .struct_size = sizeof snapshot, .index = m->applied, .term = m->applied_term,
        .conf_state = m->members, .data = {(const uint8_t *)&m->count, sizeof m->count}};
    struct head head = m->head;
    set_snapshot(&head, &snapshot);
    store(m, head, (raftcore_entries){0});
    m->members_changed = false;
}
/* ANCHOR_END: write */

static void drive(struct member *m) {
    for (const raftcore_ready *ready;;) {
        check(raftcore_node_ready(m->node, &ready, &error));
        if (ready == NULL) return;
        deliver(m, &ready->messages);
        persist(m, ready);
        deliver(m, &ready->messages_after_sync);
        if (ready->snapshot != NULL) {
            printf("member %" PRIu64 " receives a snapshot\n", m->id);
            restore(m);
        }
        for (const raftcore_entry *e = NULL; (e = raftcore_entry_next(&ready->committed, e));)
            apply(m, e);
        check(raftcore_node_advance(m->node, ready, &error));
        compact(m);
    }
}

/* Runs the group for 200 ticks. Its leader proposes one of the commands at each tick. */
static void run(int commands) {
    for (int turn = 0; turn < 200 * MEMBERS; turn++) {
        struct member *m = &group[turn % MEMBERS];
        raftcore_node_state state = RAFTCORE_NODE_STATE_INIT;
        if (m->node == NULL) continue;
        check(raftcore_node_tick(m->node, &error));
        check(raftcore_node_status(m->node, &state, &error));
        if (commands > 0 && state.role == RAFTCORE_ROLE_LEADER) {
            check(raftcore_node_propose(m->node, "add", 3, NULL, &error));
            commands--;
        }
        drive(m);
    }
    printf("counts: %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", group[0].count, group[1].count,
           group[2].count);
}

int main(int argc, char **argv) {
    if (argc != 2) {
        fputs("usage: callbacks FOLDER\n", stderr);
        return 2;
    }
    require((mkdir(argv[1], 0777) == 0 || errno == EEXIST) && chdir(argv[1]) == 0, argv[1]);
    int parent = open("..", O_RDONLY);
    require(parent >= 0 && fsync(parent) == 0 && close(parent) == 0, "the folder's parent");
    for (uint64_t id = 1; id <= MEMBERS; id++) start(id);
    run(5);
    stop(3); /* Member 3 falls behind, while the others compact their logs. */
    run(25);
    start(3);
    run(0);
    for (uint64_t id = 1; id <= MEMBERS; id++) stop(id);
    for (uint64_t id = 1; id <= MEMBERS; id++) start(id);
    run(1);
    for (uint64_t id = 1; id <= MEMBERS; id++) stop(id);
    return 0;
}
