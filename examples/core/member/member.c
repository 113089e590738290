/* One member of a group that replicates a list of words, with its own log file and network.
 *
 *     member ID=ADDRESS [ID=ADDRESS ...]     this member, then the founders; none to join
 *
 * It answers each line of standard input with one line. docs/src/loop.md explains the program. */
#define _POSIX_C_SOURCE 200809L
#include <raftcore.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define TICK_MS 50
#define SEND_TIMEOUT_MS 250
#define COMMAND_TIMEOUT_TICKS 40
#define SNAPSHOT_EVERY 100 /* entries; a real program takes many thousands */
#define KEPT_ENTRIES 20    /* before a snapshot, for members that are a little behind */
#define MAX_FRAME_BYTES (64 << 20)
#define USAGE "error: try put WORD, list, learner ID=ADDRESS, voter ID, remove ID, lead or status"

/* Only the thread of run() touches these. */
static raftcore_node *node;
static raftcore_storage *memory;
static raftcore_error error = RAFTCORE_ERROR_INIT;

/* ANCHOR: check */
/* These two end the process: after a failed write, nothing that depends on it may happen. */
static void check(raftcore_status status) {
    if (status == RAFTCORE_OK) return;
    fprintf(stderr, "%s (%d)\n", error.message, (int)status);
    _exit(1);
}

static void require(bool ok, const char *what) {
    if (ok) return;
    perror(what);
    _exit(1);
}
/* ANCHOR_END: check */

/* Bytes that grow. A zero byte follows them. */
struct text { char *data; size_t len; };

static void append(struct text *text, const void *data, size_t len) {
    require((text->data = realloc(text->data, text->len + len + 1)) != NULL, "realloc");
    if (len > 0) memcpy(text->data + text->len, data, len);
    text->data[text->len += len] = '\0';
}

struct peer {
    uint64_t id;
    char address[24];
    struct sockaddr_in socket;
    int connection; /* -1: none */
    struct peer *next;
};

static bool parse_number(const char *text, char stop, uint64_t max, uint64_t *number) {
    char *end;
    *number = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && *end == stop && *number > 0 && *number <= max;
}

static bool parse_peer(const char *text, struct peer *peer) {
    char host[16];
    uint64_t port;
    const char *equals = strchr(text, '='), *colon = strchr(text, ':');
    *peer = (struct peer){.socket.sin_family = AF_INET, .connection = -1};
    if (!parse_number(text, '=', UINT32_MAX, &peer->id) || colon == NULL ||
        !parse_number(colon + 1, '\0', UINT16_MAX, &port) || colon - equals > (int)sizeof host)
        return false;
    snprintf(host, sizeof host, "%.*s", (int)(colon - equals - 1), equals + 1);
    snprintf(peer->address, sizeof peer->address, "%s:%u", host, (unsigned)(uint16_t)port);
    peer->socket.sin_port = htons((uint16_t)port);
    return inet_pton(AF_INET, host, &peer->socket.sin_addr) == 1;
}

/* ---- The storage: a file with one line for each write, and a copy in memory for the node. */

static char path[40], new_path[40];

static const char *checksum(const char *body, size_t len) { /* CRC-32, and the end of the line */
    static char text[10];
    uint32_t crc = UINT32_MAX;
    for (size_t i = 0; i < len; i++) {
        crc ^= (uint8_t)body[i];
        for (int bit = 0; bit < 8; bit++) crc = crc >> 1 ^ (crc & 1 ? 0xedb88320 : 0);
    }
    snprintf(text, sizeof text, "%08" PRIx32 "\n", ~crc);
    return text;
}

static void append_part(struct text *body, const char *kind, raftcore_buffer *encoded) {
    static const char digits[] = "0123456789abcdef";
    append(body, kind, 1);
    for (size_t i = 0; i < encoded->len; i++)
        append(body, (char[]){digits[encoded->data[i] >> 4], digits[encoded->data[i] & 15]}, 2);
    append(body, " ", 1);
    raftcore_buffer_free(encoded);
}

/* Writes and syncs one line: its parts, each a letter and hexadecimal digits, then the checksum. */
static void write_record(const char *name, const char *mode, const raftcore_snapshot *snapshot,
                         const raftcore_entries *entries, const raftcore_hard_state *hard_state) {
    struct text body = {0};
    raftcore_buffer encoded;
    if (snapshot != NULL && snapshot->index > 0) {
        check(raftcore_snapshot_encode(snapshot, &encoded, &error));
        append_part(&body, "s", &encoded);
    }
    for (size_t i = 0; entries != NULL && i < entries->count; i++) {
        check(raftcore_entry_encode(raftcore_entry_at(entries, i), &encoded, &error));
        append_part(&body, "e", &encoded);
    }
    if (hard_state != NULL) {
        check(raftcore_hard_state_encode(hard_state, &encoded, &error));
        append_part(&body, "h", &encoded);
    }
    append(&body, checksum(body.data, body.len), 9);
    FILE *file = fopen(name, mode);
    require(file != NULL && fputs(body.data, file) >= 0 && fflush(file) == 0, name);
    require(fsync(fileno(file)) == 0 && fclose(file) == 0, name);
    free(body.data);
}

static void load_part(char *part) {
    uint8_t *bytes = (uint8_t *)part + 1; /* decoded in place */
    raftcore_slice data = {bytes, strlen(part) / 2};
    for (size_t i = 0; i < data.len; i++)
        bytes[i] = (uint8_t)strtoul((char[]){part[2 * i + 1], part[2 * i + 2], '\0'}, NULL, 16);
    if (part[0] == 's') {
        raftcore_snapshot *snapshot;
        check(raftcore_snapshot_decode(data.data, data.len, &snapshot, &error));
        check(raftcore_storage_apply_snapshot(memory, snapshot, &error));
        raftcore_snapshot_destroy(snapshot);
    } else if (part[0] == 'e') {
        raftcore_entries *entries;
        check(raftcore_entries_decode(&data, 1, &entries, &error));
        check(raftcore_storage_append(memory, entries, &error));
        raftcore_entries_destroy(entries);
    } else {
        raftcore_hard_state hard_state;
        check(raftcore_hard_state_decode(data.data, data.len, &hard_state, &error));
        check(raftcore_storage_set_hard_state(memory, &hard_state, &error));
    }
}

static void load(void) {
    FILE *file = fopen(path, "r");
    if (file == NULL && errno == ENOENT) return;
    require(file != NULL, path);
    char *line = NULL;
    size_t capacity = 0;
    ssize_t len;
    for (int number = 1; (len = getline(&line, &capacity, file)) > 0; number++) {
        if (len < 9 || strcmp(line + len - 9, checksum(line, (size_t)len - 9)) != 0) {
            /* A crash can tear only the last line, and never the one that rewrite() wrote. */
            if (getc(file) == EOF && number > 1) break;
            fprintf(stderr, "%s: line %d is damaged: replace this member\n", path, number);
            _exit(1);
        }
        line[len - 9] = '\0';
        for (char *part = strtok(line, " "); part != NULL; part = strtok(NULL, " "))
            load_part(part);
    }
    require(feof(file) && fclose(file) == 0, path);
    free(line);
}

/* ANCHOR: save */
/* Syncs also without must_sync, so that no line but the last can be torn. */
static void save(const raftcore_ready *ready) {
    if (ready->snapshot != NULL || ready->entries.count > 0 || ready->hard_state != NULL)
        write_record(path, "a", ready->snapshot, &ready->entries, ready->hard_state);
    check(raftcore_node_persist(node, ready, &error));
}
/* ANCHOR_END: save */

/* Replaces the file, atomically, by the snapshot and what follows it. */
static void rewrite(void) {
    raftcore_snapshot *snapshot;
    raftcore_entries *entries = NULL;
    raftcore_hard_state hard_state;
    uint64_t last;
    check(raftcore_storage_snapshot(memory, &snapshot, &error));
    check(raftcore_storage_last_index(memory, &last, &error));
    if (last > snapshot->index)
        check(raftcore_storage_entries(memory, snapshot->index + 1, last + 1, UINT64_MAX, &entries,
                                       &error));
    check(raftcore_storage_initial_state(memory, &hard_state, NULL, &error));
    write_record(new_path, "w", snapshot, entries, &hard_state);
    require(rename(new_path, path) == 0, path);
    int folder = open(".", O_RDONLY);
    require(folder >= 0 && fsync(folder) == 0 && close(folder) == 0, "sync of the folder");
    raftcore_entries_destroy(entries);
    raftcore_snapshot_destroy(snapshot);
}

/* ---- The network: frames over TCP. The first on a connection is a greeting, ID=ADDRESS. */

/* Threads that read pass these to run() through a pipe. It frees the data. */
struct event { bool is_greeting; char *data; size_t len; };

static int frames[2], commands[2];
static const char *greeting;
static struct peer self, *peers;

static struct peer *find_peer(uint64_t id) {
    struct peer *peer = peers;
    while (peer != NULL && peer->id != id) peer = peer->next;
    return peer;
}

static void learn_address(const char *text) {
    struct peer parsed, *peer;
    if (!parse_peer(text, &parsed)) return;
    if ((peer = find_peer(parsed.id)) != NULL) {
        parsed.connection = peer->connection;
        parsed.next = peer->next;
    } else {
        parsed.next = peers;
        require((peers = peer = malloc(sizeof *peer)) != NULL, "malloc");
    }
    *peer = parsed;
}

static void spawn(void *(*function)(void *), int fd) {
    pthread_t thread;
    errno = pthread_create(&thread, NULL, function, (void *)(intptr_t)fd);
    require(errno == 0 && pthread_detach(thread) == 0, "pthread_create");
}

static void *read_frames(void *connection) {
    int fd = (int)(intptr_t)connection;
    uint32_t size;
    for (bool is_greeting = true; recv(fd, &size, 4, MSG_WAITALL) == 4; is_greeting = false) {
        struct event event = {is_greeting, NULL, ntohl(size)};
        if (event.len > MAX_FRAME_BYTES || (event.data = calloc(event.len + 1, 1)) == NULL) break;
        if (recv(fd, event.data, event.len, MSG_WAITALL) != (ssize_t)event.len) {
            free(event.data);
            break;
        }
        require(write(frames[1], &event, sizeof event) == sizeof event, "write");
    }
    close(fd);
    return NULL;
}

static void *accept_peers(void *listener) {
    for (int fd; (fd = accept((int)(intptr_t)listener, NULL, NULL)) >= 0 || errno == ECONNABORTED;)
        if (fd >= 0) spawn(read_frames, fd);
    require(false, "accept");
    return NULL;
}

static bool write_frame(int fd, const void *data, size_t len) {
    uint32_t size = htonl((uint32_t)len);
    return send(fd, &size, 4, MSG_NOSIGNAL) == 4 &&
           send(fd, data, len, MSG_NOSIGNAL) == (ssize_t)len;
}

static bool deliver(uint64_t to, raftcore_slice data) {
    struct peer *peer = find_peer(to);
    if (peer == NULL) return false;
    bool ok = true;
    if (peer->connection < 0) {
        struct timeval timeout = {0, SEND_TIMEOUT_MS * 1000};
        int fd = peer->connection = socket(AF_INET, SOCK_STREAM, 0);
        if (fd < 0) return false;
        ok = setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
             setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0 &&
             connect(fd, (struct sockaddr *)&peer->socket, sizeof peer->socket) == 0 &&
             write_frame(fd, greeting, strlen(greeting));
    }
    if (ok && write_frame(peer->connection, data.data, data.len)) return true;
    close(peer->connection);
    peer->connection = -1;
    return false;
}

/* ---- The member. */

static struct text words;            /* each with a space before it */
static raftcore_conf_state *members; /* after the entry at applied */
static bool members_changed;         /* since the snapshot */
static uint64_t applied, snapshot_index;

/* The number of the latest command. It starts at random, so that no entry or read of another
 * member, or from before a restart, is taken for this command. */
static uint64_t request;
static int ticks_left;   /* until that command times out; 0 when it is answered */
static uint64_t read_at; /* the index of its read; 0 until it is known */

static void answer(const char *line, const char *rest) {
    if (ticks_left == 0) return; /* The command has timed out. */
    require(printf("%s%s\n", line, rest) > 0 && fflush(stdout) == 0, "stdout");
    ticks_left = 0;
    read_at = 0;
}

/* Appends a space and each id, or for a snapshot each ID=ADDRESS. */
static void append_ids(struct text *text, raftcore_ids ids, bool with_addresses) {
    for (size_t i = 0; i < ids.count; i++) {
        char word[48];
        int len = snprintf(word, sizeof word, with_addresses ? " %" PRIu64 "=%s" : " %" PRIu64 "%s",
                           ids.items[i], with_addresses ? find_peer(ids.items[i])->address : "");
        append(text, word, (size_t)len);
    }
}

static void answer_with_members(const char *line) {
    struct text text = {0};
    append(&text, " voters", 7);
    append_ids(&text, members->voters, false);
    append(&text, " learners", 9);
    append_ids(&text, members->learners, false);
    answer(line, text.data);
    free(text.data);
}

/* Continues from the snapshot in the storage. */
static void restore(void) {
    raftcore_snapshot *snapshot;
    struct text data = {0};
    check(raftcore_storage_snapshot(memory, &snapshot, &error));
    append(&data, snapshot->data.data, snapshot->data.len);
    size_t skipped = strcspn(data.data, "\n");
    if (skipped < data.len) data.data[skipped++] = '\0';
    words.len = 0;
    append(&words, data.data + skipped, data.len - skipped);
    for (char *peer = strtok(data.data, " "); peer != NULL; peer = strtok(NULL, " "))
        learn_address(peer);
    raftcore_conf_state_destroy(members);
    check(raftcore_storage_initial_state(memory, NULL, &members, &error)); /* the snapshot's */
    applied = snapshot_index = snapshot->index;
    members_changed = false;
    free(data.data);
    raftcore_snapshot_destroy(snapshot);
}

static void compact(void) {
    /* A joiner ignores a snapshot that does not name it, so a change needs a new one. */
    bool is_outdated = members_changed && snapshot_index > 0;
    if (!is_outdated && applied < snapshot_index + SNAPSHOT_EVERY) return;
    struct text data = {0};
    uint64_t first;
    append_ids(&data, members->voters, true);
    append_ids(&data, members->learners, true);
    append(&data, "\n", 1);
    append(&data, words.data, words.len);
    check(raftcore_storage_create_snapshot(memory, applied, members, data.data, data.len, NULL,
                                           &error));
    rewrite();
    check(raftcore_storage_first_index(memory, &first, &error));
    if (applied >= first + KEPT_ENTRIES)
        check(raftcore_storage_compact(memory, applied - KEPT_ENTRIES, &error));
    snapshot_index = applied;
    members_changed = false;
    free(data.data);
}

/* ANCHOR: apply */
static void apply(const raftcore_entry *entry) {
    raftcore_slice data = entry->data;
    if (entry->kind == RAFTCORE_ENTRY_CONF_CHANGE) {
        raftcore_conf_change *change;
        char peer[48];
        raftcore_conf_state_destroy(members);
        check(raftcore_node_apply_conf_change_entry(node, entry, &members, &error));
        members_changed = true;
        check(raftcore_conf_change_decode(entry->kind, data.data, data.len, &change, &error));
        if (change->context.len > 0) {
            snprintf(peer, sizeof peer, "%" PRIu64 "=%.*s", change->steps[0].node,
                     (int)change->context.len, (const char *)change->context.data);
            learn_address(peer);
        }
        if (change->id == request) answer_with_members("ok");
        raftcore_conf_change_destroy(change);
    } else if (data.len > 0) { /* A new leader's first entry is empty. The others: REQUEST WORD */
        char *word;
        uint64_t its_request = strtoull((const char *)data.data, &word, 10);
        append(&words, word, data.len - (size_t)(word - (const char *)data.data));
        if (its_request == request) answer("ok", "");
    }
    applied = entry->index;
}
/* ANCHOR_END: apply */

/* ANCHOR: send */
static void send_messages(const raftcore_messages *messages) {
    for (const raftcore_message *m = NULL; (m = raftcore_message_next(messages, m));) {
        bool is_sent = deliver(m->to, m->encoded);
        if (!is_sent) check(raftcore_node_report_unreachable(node, m->to, &error));
        if (m->kind != RAFTCORE_MESSAGE_SNAPSHOT) continue;
        int status = is_sent ? RAFTCORE_SNAPSHOT_FINISHED : RAFTCORE_SNAPSHOT_FAILED;
        check(raftcore_node_report_snapshot(node, m->to, status, &error));
    }
}
/* ANCHOR_END: send */

/* ANCHOR: ready */
static void handle_ready(const raftcore_ready *ready) {
    /* 1. Send what need not wait for the disk. */
    send_messages(&ready->messages);
    /* 2. Write snapshot, entries and hard state, and sync. A failure ends the process. */
    save(ready);
    /* 3. Send what depends on step 2. */
    send_messages(&ready->messages_after_sync);
    /* 4. Apply the snapshot, then the committed entries. */
    if (ready->snapshot != NULL) restore();
    for (const raftcore_entry *e = NULL; (e = raftcore_entry_next(&ready->committed, e));) apply(e);
    /* 5. Answer the read when its index is applied. */
    for (size_t i = 0; i < ready->read_states.count; i++) {
        const raftcore_read_state *read = raftcore_read_state_at(&ready->read_states, i);
        if (read->context.len == sizeof request &&
            memcmp(read->context.data, &request, sizeof request) == 0)
            read_at = read->index;
    }
    if (read_at > 0 && read_at <= applied) answer("ok", words.data);
    /* 6. Advance. The Ready is no longer valid after this. */
    check(raftcore_node_advance(node, ready, &error));
}
/* ANCHOR_END: ready */

static raftcore_status propose_word(const char *word) {
    struct text data = {0};
    char number[24];
    append(&data, number, (size_t)snprintf(number, sizeof number, "%" PRIu64 " ", request));
    append(&data, word, strlen(word));
    raftcore_status status = raftcore_node_propose(node, data.data, data.len, NULL, &error);
    free(data.data);
    return status;
}

static raftcore_status propose_change(raftcore_conf_change_kind kind, uint64_t id,
                                      const char *address) {
    raftcore_conf_change_step step = {.node = id, .kind = kind};
    raftcore_conf_change change = {.struct_size = sizeof change, .steps = &step, .step_count = 1,
                                   .context = {(const uint8_t *)address, strlen(address)},
                                   .id = request};
    raftcore_proposed proposed = RAFTCORE_PROPOSED_INIT;
    raftcore_status status = raftcore_node_propose_conf_change(node, &change, &proposed, &error);
    if (status == RAFTCORE_OK && proposed.outcome == RAFTCORE_OUTCOME_REPLACED)
        answer("error: the change is not possible now", "");
    return status;
}

static bool is_learner(uint64_t id) {
    for (size_t i = 0; i < members->learners.count; i++)
        if (members->learners.items[i] == id) return true;
    return false;
}

static void answer_status(void) {
    raftcore_node_state state = RAFTCORE_NODE_STATE_INIT;
    char line[100];
    check(raftcore_node_status(node, &state, &error));
    snprintf(line, sizeof line, "ok leader %" PRIu64 " applied %" PRIu64 " snapshot %" PRIu64,
             state.leader, applied, snapshot_index);
    answer_with_members(line);
}

static void on_command(char *line) {
    const char *spaces = " \t\r\n", *verb = strtok(line, spaces), *argument = strtok(NULL, spaces);
    if (verb == NULL || strtok(NULL, spaces) != NULL) verb = "";
    uint64_t id = 0;
    struct peer peer;
    bool is_id = argument != NULL && parse_number(argument, '\0', UINT32_MAX, &id);
    raftcore_status status = RAFTCORE_OK;
    request++;
    ticks_left = COMMAND_TIMEOUT_TICKS;
    read_at = 0;
    if (strcmp(verb, "put") == 0 && argument != NULL) {
        status = propose_word(argument);
    } else if (strcmp(verb, "list") == 0 && argument == NULL) {
        status = raftcore_node_read_index(node, &request, sizeof request, &error);
    } else if (strcmp(verb, "learner") == 0 && argument != NULL && parse_peer(argument, &peer)) {
        status = propose_change(RAFTCORE_CONF_CHANGE_ADD_LEARNER, peer.id, peer.address);
    } else if (strcmp(verb, "voter") == 0 && is_id && !is_learner(id)) {
        answer("error: add it as a learner first", "");
    } else if (strcmp(verb, "voter") == 0 && is_id) {
        status = propose_change(RAFTCORE_CONF_CHANGE_ADD_VOTER, id, find_peer(id)->address);
    } else if (strcmp(verb, "remove") == 0 && is_id) {
        status = propose_change(RAFTCORE_CONF_CHANGE_REMOVE, id, "");
    } else if (strcmp(verb, "lead") == 0 && argument == NULL) {
        status = raftcore_node_transfer_leader(node, self.id, &error);
        if (status == RAFTCORE_OK) answer("ok", ""); /* It was asked for: status has the result. */
    } else if (strcmp(verb, "status") == 0 && argument == NULL) {
        answer_status();
    } else {
        answer(USAGE, "");
    }
    if (status != RAFTCORE_OK) answer("error: ", error.message);
}

static void on_frame(const struct event *frame) {
    if (frame->is_greeting) { /* A joiner must answer before the log tells it any address. */
        learn_address(frame->data);
        return;
    }
    raftcore_status status = raftcore_node_step(node, frame->data, frame->len, &error);
    if (status == RAFTCORE_ERR_REFUSED || status == RAFTCORE_ERR_DROPPED)
        fprintf(stderr, "dropped a message: %s\n", error.message);
    else
        check(status);
}

static void on_tick(void) {
    check(raftcore_node_tick(node, &error));
    if (ticks_left == 1)
        answer("unknown: no result in time; a write or a change may still take effect", "");
    else if (ticks_left > 1)
        ticks_left--;
}

static void *read_commands(void *pipe_end) {
    int fd = (int)(intptr_t)pipe_end;
    struct event event = {0};
    for (; getline(&event.data, &event.len, stdin) > 0; event = (struct event){0})
        require(write(fd, &event, sizeof event) == sizeof event, "write");
    free(event.data);
    close(fd);
    return NULL;
}

static int64_t now_ms(void) {
    struct timespec now;
    require(clock_gettime(CLOCK_MONOTONIC, &now) == 0, "clock_gettime");
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* ANCHOR: run */
static void run(int listener) {
    require(pipe(frames) == 0 && pipe(commands) == 0, "pipe");
    spawn(accept_peers, listener);
    spawn(read_commands, commands[1]);
    for (int64_t next_tick = now_ms();;) {
        if (now_ms() >= next_tick) {
            next_tick = now_ms() + TICK_MS;
            on_tick();
        }
        for (const raftcore_ready *ready;;) {
            check(raftcore_node_ready(node, &ready, &error));
            if (ready == NULL) break;
            handle_ready(ready);
            compact();
        }
        struct event event;
        struct pollfd inputs[] = {{frames[0], POLLIN, 0}, {commands[0], POLLIN, 0}};
        nfds_t count = ticks_left > 0 ? 1 : 2; /* one command at a time */
        int64_t wait_ms = next_tick - now_ms();
        require(poll(inputs, count, wait_ms > 0 ? (int)wait_ms : 0) >= 0 || errno == EINTR, "poll");
        if (inputs[0].revents != 0) {
            require(read(frames[0], &event, sizeof event) == sizeof event, "read");
            on_frame(&event);
            free(event.data);
        }
        if (inputs[1].revents != 0) {
            if (read(commands[0], &event, sizeof event) != sizeof event) return; /* end of input */
            on_command(event.data);
            free(event.data);
        }
    }
}
/* ANCHOR_END: run */

static void print_warning(void *user_data, raftcore_log_level level, const char *text, size_t len) {
    (void)user_data, (void)level;
    fprintf(stderr, "%.*s\n", (int)len, text);
}

/* ANCHOR: start */
static void start(const raftcore_peer *founders, size_t count) {
    raftcore_config config;
    uint64_t last;
    snprintf(path, sizeof path, "member-%" PRIu64 ".log", self.id);
    snprintf(new_path, sizeof new_path, "member-%" PRIu64 ".log.new", self.id);
    check(raftcore_storage_create_memory(NULL, &memory, &error));
    load();
    rewrite(); /* Creates the file, or drops a torn write. */
    restore();
    check(raftcore_config_init(&config, sizeof config, &error));
    config.id = self.id;
    config.applied = applied;
    request = config.seed >> 1; /* The seed comes from the operating system. */
    check(raftcore_node_create(&config, memory, &node, &error));
    check(raftcore_node_set_log(node, RAFTCORE_LOG_WARN, print_warning, NULL, NULL, &error));
    /* A founder's log is empty until its first write is complete. A joiner has no list. */
    check(raftcore_storage_last_index(memory, &last, &error));
    if (count > 0 && last == 0) check(raftcore_node_bootstrap(node, founders, count, &error));
}
/* ANCHOR_END: start */

int main(int argc, char **argv) {
    raftcore_peer founders[argc];
    struct peer parsed[argc];
    bool ok = argc > 1 && parse_peer(greeting = argv[1], &self);
    for (int n = 0; ok && n < argc - 2; n++) {
        ok = parse_peer(argv[n + 2], &parsed[n]);
        raftcore_slice address = {(const uint8_t *)parsed[n].address, strlen(parsed[n].address)};
        founders[n] = (raftcore_peer){parsed[n].id, address};
    }
    if (!ok) {
        fputs("usage: member ID=ADDRESS [ID=ADDRESS ...]\n", stderr);
        return 1;
    }
    /* Listen first: a second process of this member then ends before it touches the file. */
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    ok = listener >= 0 &&
         setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
         bind(listener, (struct sockaddr *)&self.socket, sizeof self.socket) == 0;
    require(ok && listen(listener, SOMAXCONN) == 0, self.address);
    start(founders, (size_t)argc - 2);
    run(listener);
    return 0;
}
