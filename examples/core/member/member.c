/* One member of a Raft group that replicates a list of words. This program does the disk and
 * network I/O itself.
 *
 *     member ID=PORT [ID=PORT ...]     this member, then the initial members (omit them to join)
 *
 * Messages and commands are UDP datagrams on 127.0.0.1. docs/src/loop.md explains the program. */
#define _POSIX_C_SOURCE 200809L
#include <raftcore.h>

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define TICK_MS 50
#define SNAPSHOT_EVERY 100 /* entries between snapshots; use many thousands in production */
#define MAX_ID 255
#define MAX_WORD_BYTES 64
/* Size limit for the word list and for the entries of a message. It decides which words are
 * refused, so it must stay the same on all members for the life of the group. */
#define MAX_PAYLOAD_BYTES 4096
#define DATAGRAM_BYTES 65507 /* the most that UDP carries; a record of the file can hold as much */
/* An id travels in one byte. Half a datagram is kept for headers, ports and the membership. */
#if MAX_ID != 255 || MAX_WORD_BYTES > MAX_PAYLOAD_BYTES || \
    2 * MAX_PAYLOAD_BYTES > DATAGRAM_BYTES || DATAGRAM_BYTES > 65507
#error "the limits do not fit the datagrams and the file"
#endif
#define USAGE "error: try put WORD, list, learner ID=PORT, voter ID, remove ID, lead ID or status"

static raftcore_node *node;
static raftcore_storage *storage;
static raftcore_error error = RAFTCORE_ERROR_INIT;

/* `check` and `require` exit the process on any error, so that the member never acts on a write
 * that failed. */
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

static void check_length(const char *what, size_t len, size_t limit) {
    if (len <= limit) return;
    fprintf(stderr, "%s is too long: %zu bytes, and the limit is %zu\n", what, len, limit);
    exit(1);
}

/* All ports are in network byte order. */
struct peer { uint64_t id; uint16_t port; };

/* Parses a number from 1 to `limit` that ends at the character `stop`. Returns 0 on failure. */
static uint64_t parse_number(const char *text, char stop, uint64_t limit) {
    char *end;
    uint64_t number = strtoull(text, &end, 10);
    return isdigit((unsigned char)*text) && *end == stop && number <= limit ? number : 0;
}

static bool parse_peer(const char *text, struct peer *peer) {
    if ((peer->id = parse_number(text, '=', MAX_ID)) == 0) return false;
    peer->port = htons((uint16_t)parse_number(strchr(text, '=') + 1, '\0', UINT16_MAX));
    return peer->port != 0;
}

static struct sockaddr_in address(uint16_t port) {
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = port, .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

/* ---- The storage: a file of records. Each has a type letter, a two-byte length, and the data. */

static char path[32], new_path[32];

static void write_record(FILE *file, uint8_t kind, raftcore_buffer *data) {
    check_length("a record", data->len, UINT16_MAX);
    uint8_t head[] = {kind, (uint8_t)(data->len >> 8), (uint8_t)data->len};
    require(fwrite(head, 1, 3, file) == 3, new_path);
    require(data->len == 0 || fwrite(data->data, data->len, 1, file) == 1, new_path);
    raftcore_buffer_free(data);
}

/* Atomically rewrites the member's file with the snapshot, the entries after it and the hard
 * state. */
static void save(void) {
    raftcore_snapshot *snapshot;
    raftcore_entries *entries = NULL;
    raftcore_hard_state hard_state;
    raftcore_buffer data;
    uint64_t last;
    FILE *file = fopen(new_path, "wb");
    require(file != NULL, new_path);
    check(raftcore_storage_snapshot(storage, &snapshot, &error));
    if (snapshot->index > 0) {
        check(raftcore_snapshot_encode(snapshot, &data, &error));
        write_record(file, 's', &data);
    }
    check(raftcore_storage_last_index(storage, &last, &error));
    if (last > snapshot->index)
        check(raftcore_storage_entries(storage, snapshot->index + 1, last + 1, UINT64_MAX, &entries,
                                       &error));
    for (size_t i = 0; entries != NULL && i < entries->count; i++) {
        check(raftcore_entry_encode(raftcore_entry_at(entries, i), &data, &error));
        write_record(file, 'e', &data);
    }
    check(raftcore_storage_initial_state(storage, &hard_state, NULL, &error));
    check(raftcore_hard_state_encode(&hard_state, &data, &error));
    write_record(file, 'h', &data);
    require(fflush(file) == 0 && fsync(fileno(file)) == 0 && fclose(file) == 0, new_path);
    require(rename(new_path, path) == 0, path);
    int folder = open(".", O_RDONLY);
    require(folder >= 0 && fsync(folder) == 0 && close(folder) == 0, "sync of the folder");
    raftcore_entries_destroy(entries);
    raftcore_snapshot_destroy(snapshot);
}

static bool load_record(uint8_t kind, const uint8_t *data, size_t len) {
    raftcore_slice slice = {data, len};
    raftcore_snapshot *snapshot = NULL;
    raftcore_entries *entries = NULL;
    raftcore_hard_state hard;
    bool ok = false;
    if (kind == 's' && raftcore_snapshot_decode(data, len, &snapshot, NULL) == RAFTCORE_OK)
        ok = raftcore_storage_apply_snapshot(storage, snapshot, NULL) == RAFTCORE_OK;
    if (kind == 'e' && raftcore_entries_decode(&slice, 1, &entries, NULL) == RAFTCORE_OK)
        ok = raftcore_storage_append(storage, entries, NULL) == RAFTCORE_OK;
    if (kind == 'h' && raftcore_hard_state_decode(data, len, &hard, NULL) == RAFTCORE_OK)
        ok = raftcore_storage_set_hard_state(storage, &hard, NULL) == RAFTCORE_OK;
    raftcore_snapshot_destroy(snapshot);
    raftcore_entries_destroy(entries);
    return ok;
}

static void load(void) {
    uint8_t head[3], data[UINT16_MAX];
    FILE *file = fopen(path, "rb");
    if (file == NULL && errno == ENOENT) return;
    require(file != NULL, path);
    do {
        bool has_head = fread(head, 1, 3, file) == 3;
        size_t len = has_head ? (size_t)(head[1] << 8 | head[2]) : 0;
        if (!has_head || fread(data, 1, len, file) < len || !load_record(head[0], data, len)) {
            fprintf(stderr, "%s is damaged: replace this member\n", path);
            exit(1);
        }
    } while (head[0] != 'h'); /* The hard state ('h') is written last, so the file is complete. */
    require(fclose(file) == 0, path);
}

/* ---- The member. */

static struct peer me;
static int udp;

/* The replicated state. A snapshot is a copy of this struct's bytes, up to the end of the last word
 * in `words`. */
static struct {
    uint16_t ports[MAX_ID + 1];        /* each member's port, by id */
    char words[MAX_PAYLOAD_BYTES + 1]; /* the list; each word is preceded by a space */
} state;
static raftcore_conf_state *members; /* the membership as of the applied index */
static bool members_changed;         /* whether the membership changed since the last snapshot */
static uint64_t applied, snapshot_index;

/* The number of the latest client command. The counter starts at a random value, so that entries
 * and reads of other members or earlier processes are not mistaken for this command. */
static uint64_t request;
static uint16_t client;  /* the port from which the latest command came */
static uint64_t read_at; /* the read index for the latest command; 0 until known */

/* Restores the replicated state from the snapshot in the storage. */
static void restore(void) {
    raftcore_snapshot *snapshot;
    check(raftcore_storage_snapshot(storage, &snapshot, &error));
    check_length("the snapshot", snapshot->data.len, sizeof state.ports + MAX_PAYLOAD_BYTES);
    memset(&state, 0, sizeof state);
    if (snapshot->data.len > 0) memcpy(&state, snapshot->data.data, snapshot->data.len);
    raftcore_conf_state_destroy(members);
    /* Load the snapshot's membership. */
    check(raftcore_storage_initial_state(storage, NULL, &members, &error));
    applied = snapshot_index = snapshot->index;
    members_changed = false;
    raftcore_snapshot_destroy(snapshot);
}

static void compact(void) {
    /* Take a new snapshot after a membership change, because a new member ignores a snapshot that
     * does not list it as a member. */
    bool is_outdated = members_changed && snapshot_index > 0;
    if (!is_outdated && applied < snapshot_index + SNAPSHOT_EVERY) return;
    size_t len = sizeof state.ports + strlen(state.words);
    check(raftcore_storage_create_snapshot(storage, applied, members, &state, len, NULL, &error));
    check(raftcore_storage_compact(storage, applied, &error));
    snapshot_index = applied;
    members_changed = false;
}

static bool send_datagram(uint16_t port, const void *data, size_t len) {
    if (port == 0) return false;
    struct sockaddr_in to = address(port);
    bool is_sent = sendto(udp, data, len, 0, (struct sockaddr *)&to, sizeof to) >= 0;
    if (!is_sent) perror("dropped a datagram");
    return is_sent;
}

static void answer(const char *format, ...) {
    char line[DATAGRAM_BYTES];
    va_list arguments;
    va_start(arguments, format);
    int len = vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    check_length("an answer", (size_t)len, sizeof line - 1);
    line[len] = '\n';
    send_datagram(client, line, (size_t)len + 1);
}

static uint64_t leader(void) {
    raftcore_node_state status = RAFTCORE_NODE_STATE_INIT;
    check(raftcore_node_status(node, &status, &error));
    return status.leader;
}

static void format_ids(raftcore_ids ids, char *text, size_t size) {
    for (size_t i = 0, len = 0; i < ids.count; i++) {
        len += snprintf(text + len, size - len, "%s%" PRIu64, i == 0 ? "" : " ", ids.items[i]);
        check_length("a list of ids", len, size - 1);
    }
}

static void answer_status(void) {
    char voters[DATAGRAM_BYTES] = "", learners[DATAGRAM_BYTES] = "";
    format_ids(members->voters, voters, sizeof voters);
    format_ids(members->learners, learners, sizeof learners);
    answer("ok leader %" PRIu64 " applied %" PRIu64 " snapshot %" PRIu64
           " voters [%s] learners [%s]", leader(), applied, snapshot_index, voters, learners);
}

/* ANCHOR: send */
static void send_messages(const raftcore_messages *messages) {
    for (const raftcore_message *m = NULL; (m = raftcore_message_next(messages, m));) {
        uint8_t data[DATAGRAM_BYTES] = {0, (uint8_t)me.id};
        size_t len = 2 + m->encoded.len;
        check_length("a message", len, sizeof data);
        memcpy(data + 2, m->encoded.data, m->encoded.len);
        bool is_sent = m->to <= MAX_ID && send_datagram(state.ports[m->to], data, len);
        if (!is_sent) check(raftcore_node_report_unreachable(node, m->to, &error));
        if (m->kind != RAFTCORE_MESSAGE_SNAPSHOT) continue;
        int status = is_sent ? RAFTCORE_SNAPSHOT_FINISHED : RAFTCORE_SNAPSHOT_FAILED;
        check(raftcore_node_report_snapshot(node, m->to, status, &error));
    }
}
/* ANCHOR_END: send */

static void apply(const raftcore_entry *entry) {
    raftcore_slice data = entry->data;
    applied = entry->index;
    if (entry->kind != RAFTCORE_ENTRY_NORMAL) { /* a change of either form, even an empty one */
        raftcore_conf_change *change;
        raftcore_conf_state_destroy(members);
        check(raftcore_node_apply_conf_change_entry(node, entry, &members, &error));
        members_changed = true;
        if (entry->kind == RAFTCORE_ENTRY_CONF_CHANGE_V2) return; /* It has no port or request. */
        check(raftcore_conf_change_decode(entry->kind, data.data, data.len, &change, &error));
        if (change->context.len == 2 && change->steps[0].node <= MAX_ID)
            memcpy(&state.ports[change->steps[0].node], change->context.data, 2);
        if (change->id == request) answer_status();
        raftcore_conf_change_destroy(change);
    } else if (data.len > 0) { /* A new leader's first entry is empty. */
        /* The entry has the form "REQUEST WORD". */
        char text[32 + MAX_PAYLOAD_BYTES], *word;
        snprintf(text, sizeof text, "%.*s", (int)data.len, (const char *)data.data);
        bool is_mine = strtoull(text, &word, 10) == request;
        bool is_whole = data.len < sizeof text;
        bool fits = is_whole && strlen(state.words) + strlen(word) <= MAX_PAYLOAD_BYTES;
        if (fits) strcat(state.words, word);
        if (is_mine) answer(fits ? "ok" : "error: the list is full");
    }
}

/* ANCHOR: ready */
static void handle_ready(const raftcore_ready *ready) {
    /* 1. Send the messages that need not wait for the disk. */
    send_messages(&ready->messages);
    /* 2. Write snapshot, entries and hard state, and sync. A failure ends the process. */
    if (ready->snapshot != NULL || ready->entries.count > 0 || ready->hard_state != NULL) {
        check(raftcore_node_persist(node, ready, &error));
        save();
    }
    /* 3. Send the messages that had to wait for the disk write. */
    send_messages(&ready->messages_after_sync);
    /* 4. Apply the snapshot, then the committed entries. */
    if (ready->snapshot != NULL) restore();
    for (const raftcore_entry *e = NULL; (e = raftcore_entry_next(&ready->committed, e));) apply(e);
    /* 5. Answer the pending read once its read index is applied. */
    for (size_t i = 0; i < ready->read_states.count; i++) {
        const raftcore_read_state *read = raftcore_read_state_at(&ready->read_states, i);
        if (read->context.len == sizeof request &&
            memcmp(read->context.data, &request, sizeof request) == 0)
            read_at = read->index;
    }
    if (read_at > 0 && read_at <= applied) {
        answer("ok%s", state.words);
        read_at = 0;
    }
    /* 6. Advance. The Ready is no longer valid after this. */
    check(raftcore_node_advance(node, ready, &error));
}
/* ANCHOR_END: ready */

static raftcore_status propose_change(raftcore_conf_change_kind kind, uint64_t id,
                                      const uint16_t *port) {
    raftcore_conf_change_step step = {.node = id, .kind = kind};
    raftcore_conf_change change = {.struct_size = sizeof change, .steps = &step, .step_count = 1,
                                   .context = {(const uint8_t *)port, port != NULL ? 2 : 0},
                                   .id = request};
    raftcore_proposed proposed = RAFTCORE_PROPOSED_INIT;
    raftcore_status status = raftcore_node_propose_conf_change(node, &change, &proposed, &error);
    if (status == RAFTCORE_OK && proposed.outcome == RAFTCORE_OUTCOME_REPLACED)
        answer("error: the change is not possible now");
    return status;
}

static bool contains(raftcore_ids ids, uint64_t id) {
    for (size_t i = 0; i < ids.count; i++)
        if (ids.items[i] == id) return true;
    return false;
}

static bool is_word(const char *text) {
    size_t len = 0;
    while (isalnum((unsigned char)text[len])) len++;
    return len > 0 && len <= MAX_WORD_BYTES && text[len] == '\0';
}

static void on_command(const char *command, uint16_t port) {
    char verb[DATAGRAM_BYTES + 1] = "", argument[DATAGRAM_BYTES + 1] = "", extra;
    int count = sscanf(command, "%s %s %c", verb, argument, &extra);
    if (count > 2) verb[0] = '\0';
    uint64_t id = parse_number(argument, '\0', MAX_ID);
    struct peer peer;
    raftcore_status status = RAFTCORE_OK;
    request++;
    client = port;
    read_at = 0;
    if (strcmp(verb, "status") == 0 && count == 1) {
        answer_status();
    } else if (strcmp(verb, "list") == 0 && count == 1 && leader() != 0) {
        status = raftcore_node_read_index(node, &request, sizeof request, &error);
    } else if (leader() != me.id) {
        answer("error: the leader is %" PRIu64, leader());
    } else if (strcmp(verb, "put") == 0 && is_word(argument)) {
        char data[32 + MAX_WORD_BYTES];
        int len = snprintf(data, sizeof data, "%" PRIu64 " %s", request, argument);
        check_length("an entry", (size_t)len, sizeof data - 1);
        status = raftcore_node_propose(node, data, (size_t)len, NULL, &error);
    } else if (strcmp(verb, "learner") == 0 && parse_peer(argument, &peer)) {
        status = propose_change(RAFTCORE_CONF_CHANGE_ADD_LEARNER, peer.id, &peer.port);
    } else if (strcmp(verb, "voter") == 0 && contains(members->learners, id)) {
        status = propose_change(RAFTCORE_CONF_CHANGE_ADD_VOTER, id, NULL);
    } else if (strcmp(verb, "remove") == 0 && id != 0) {
        status = propose_change(RAFTCORE_CONF_CHANGE_REMOVE, id, NULL);
    } else if (strcmp(verb, "lead") == 0 && contains(members->voters, id)) {
        status = raftcore_node_transfer_leader(node, id, &error);
        /* The transfer has only begun; `status` shows the result. */
        if (status == RAFTCORE_OK) answer("ok");
    } else {
        answer(USAGE);
    }
    if (status != RAFTCORE_OK) answer("error: %s", error.message);
}

static void on_message(uint8_t sender, const char *message, size_t len, uint16_t port) {
    raftcore_status status = raftcore_node_step(node, message, len, &error);
    if (status == RAFTCORE_ERR_REFUSED || status == RAFTCORE_ERR_DROPPED) {
        fprintf(stderr, "dropped a message: %s\n", error.message);
        return;
    }
    check(status);
    /* Remember the sender's port: a joining member must reply before it has learned any ports from
     * its log. */
    state.ports[sender] = port;
}

static void receive(void) {
    char data[DATAGRAM_BYTES + 1] = "";
    struct sockaddr_in from;
    socklen_t size = sizeof from;
    ssize_t len = recvfrom(udp, data, sizeof data - 1, 0, (struct sockaddr *)&from, &size);
    require(len >= 0, "recvfrom");
    if (len > 2 && data[0] == 0) /* A Raft message follows a zero byte and the sender's id. */
        on_message((uint8_t)data[1], data + 2, (size_t)len - 2, from.sin_port);
    else
        on_command(strlen(data) == (size_t)len ? data : "", from.sin_port); /* No zero bytes. */
}

static int64_t now_ms(void) {
    struct timespec now;
    require(clock_gettime(CLOCK_MONOTONIC, &now) == 0, "clock_gettime");
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* ANCHOR: run */
static void run(void) {
    for (int64_t next_tick = now_ms();;) {
        int64_t wait_ms = next_tick - now_ms();
        if (wait_ms <= 0) {
            next_tick = now_ms() + TICK_MS;
            check(raftcore_node_tick(node, &error));
        } else {
            int count = poll(&(struct pollfd){udp, POLLIN, 0}, 1, (int)wait_ms);
            require(count >= 0 || errno == EINTR, "poll");
            if (count > 0) receive();
        }
        for (const raftcore_ready *ready;;) {
            check(raftcore_node_ready(node, &ready, &error));
            if (ready == NULL) break;
            handle_ready(ready);
            compact();
        }
    }
}
/* ANCHOR_END: run */

static void print_warning(void *user_data, raftcore_log_level level, const char *text, size_t len) {
    (void)user_data, (void)level;
    fprintf(stderr, "%.*s\n", (int)len, text);
}

static void start(const raftcore_peer *founders, size_t count) {
    raftcore_config config;
    uint64_t last;
    snprintf(path, sizeof path, "member-%d.log", (int)me.id);
    snprintf(new_path, sizeof new_path, "member-%d.log.new", (int)me.id);
    check(raftcore_storage_create_memory(NULL, &storage, &error));
    load();
    restore();
    check(raftcore_config_init(&config, sizeof config, &error));
    config.id = me.id;
    config.applied = applied;
    config.max_message_bytes = MAX_PAYLOAD_BYTES;
    /* The log may still hold requests from before a restart. New requests must not be mistaken for
     * those, so start numbering at a random value. By default, `config.seed` is a random number
     * from the operating system. */
    request = config.seed >> 1;
    check(raftcore_node_create(&config, storage, &node, &error));
    check(raftcore_node_set_log(node, RAFTCORE_LOG_WARN, print_warning, NULL, NULL, &error));
    /* Bootstrap only while the log is empty. A member that joins an existing group is given no
     * founders and never bootstraps. */
    check(raftcore_storage_last_index(storage, &last, &error));
    if (count > 0 && last == 0) check(raftcore_node_bootstrap(node, founders, count, &error));
}

int main(int argc, char **argv) {
    raftcore_peer founders[argc];
    struct peer parsed[argc];
    bool ok = argc > 1 && parse_peer(argv[1], &me);
    for (int n = 0; ok && n < argc - 2; n++) {
        ok = parse_peer(argv[n + 2], &parsed[n]);
        founders[n] = (raftcore_peer){parsed[n].id, {(const uint8_t *)&parsed[n].port, 2}};
    }
    if (!ok) {
        fputs("usage: member ID=PORT [ID=PORT ...]\n", stderr);
        return 1;
    }
    /* Bind the port first, so that a duplicate process for this member fails before it touches the
     * log file. */
    struct sockaddr_in own = address(me.port);
    udp = socket(AF_INET, SOCK_DGRAM, 0);
    require(udp >= 0 && bind(udp, (struct sockaddr *)&own, sizeof own) == 0, "bind");
    start(founders, (size_t)argc - 2);
    run();
}
