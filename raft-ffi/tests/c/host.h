/* Helpers for the host tests: a state machine that stores every command, temporary data folders,
 * and free addresses. */
#ifndef HOST_H
#define HOST_H

#include "system.h"

#include <raftcore_host.h>

/* The timeout for expected events. It is long because valgrind is slow. */
#define PATIENCE_MS 60000

/* A state machine that stores each command as a line. */
struct list {
    char text[1 << 16];
    size_t len;
    unsigned long long last_index, last_time_us;
    int commands, saves, restores, finalized;
};

#define WAIT_FOR(condition) \
    do { \
        for (int waited = 0; !(condition); waited += 10) { \
            CHECK(waited < PATIENCE_MS && #condition); \
            sleep_ms(10); \
        } \
    } while (0)

/* The command "reject" is rejected, and "fail" fails. Any other command is stored, and returns the
 * number of earlier commands. */
static inline raftcore_status list_apply(void *user_data, const raftcore_command *command,
                                         raftcore_output *answer)
{
    struct list *list = user_data;
    CHECK(command->index > list->last_index && command->time_us >= list->last_time_us);
    list->last_index = command->index;
    list->last_time_us = command->time_us;
    if (slice_is(command->data, "reject")) {
        raftcore_output_write(answer, "not this one", 12, NULL);
        return RAFTCORE_ERR_REJECTED;
    }
    if (slice_is(command->data, "fail")) {
        raftcore_output_write(answer, "on purpose", 10, NULL);
        return RAFTCORE_ERR_STORAGE;
    }
    CHECK(list->len + command->data.len + 1 < sizeof list->text);
    if (command->data.len > 0)
        memcpy(list->text + list->len, command->data.data, command->data.len);
    list->len += command->data.len;
    list->text[list->len++] = '\n';
    char number[16];
    int len = snprintf(number, sizeof number, "%d", list->commands++);
    return raftcore_output_write(answer, number, (size_t)len, NULL);
}

static inline raftcore_status list_save(void *user_data, raftcore_output *output)
{
    struct list *list = user_data;
    list->saves++;
    return raftcore_output_write(output, list->text, list->len, NULL);
}

static inline void list_read(void *user_data, raftcore_slice query, raftcore_output *answer)
{
    struct list *list = user_data;
    if (query.len > 0) raftcore_output_write(answer, query.data, query.len, NULL);
    raftcore_output_write(answer, list->text, list->len, NULL);
}

static inline raftcore_status list_restore(void *user_data, raftcore_input *input)
{
    struct list *list = user_data;
    raftcore_status status =
        raftcore_input_read(input, list->text, sizeof list->text, &list->len, NULL);
    list->commands = 0;
    list->restores++;
    for (size_t i = 0; i < list->len; i++) list->commands += list->text[i] == '\n';
    return status;
}

static inline void list_finalize(void *user_data)
{
    ((struct list *)user_data)->finalized++;
}

static inline raftcore_state_machine machine_of(struct list *list)
{
    return (raftcore_state_machine){.struct_size = sizeof(raftcore_state_machine),
                                    .user_data = list,
                                    .apply = list_apply,
                                    .read = list_read,
                                    .save = list_save,
                                    .restore = list_restore,
                                    .finalizer = list_finalize};
}

/* Returns the path of a data folder for this test, with `number` in its name. */
static inline const char *folder_of(int number)
{
    static char paths[8][300];
    char *path = paths[number % 8];
    snprintf(path, sizeof paths[0], "%s/%d", test_folder(), number);
    return path;
}

/* Returns an unused address on this machine. */
static inline const char *free_address(int number)
{
    static char addresses[8][32];
    struct sockaddr_in it = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
#ifdef _WIN32
    WSADATA about;
    int len = sizeof it;
    CHECK(WSAStartup(MAKEWORD(2, 2), &about) == 0);
    SOCKET fd = socket(AF_INET, SOCK_STREAM, 0);
#else
    socklen_t len = sizeof it;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
#endif
    CHECK(bind(fd, (struct sockaddr *)&it, sizeof it) == 0);
    CHECK(getsockname(fd, (struct sockaddr *)&it, &len) == 0);
#if defined(_WIN32)
    closesocket(fd);
#elif defined(__linux__)
    /* Keeping the socket bound reserves the port. SO_REUSEADDR still lets a host listen on it. */
    CHECK(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0);
#else
    close(fd);
#endif
    snprintf(addresses[number % 8], sizeof addresses[0], "127.0.0.1:%d", ntohs(it.sin_port));
    return addresses[number % 8];
}

static inline raftcore_host_options options_of(uint64_t id, const raftcore_address *members,
                                               size_t count)
{
    return (raftcore_host_options){.struct_size = sizeof(raftcore_host_options),
                                   .id = id,
                                   .members = members,
                                   .member_count = count,
                                   .timeout_ms = PATIENCE_MS,
                                   .election_timeout_ms = 300};
}

/* Opens a host that is the only member of its groups. Its data folder is folder_of(number). */
static inline raftcore_host *alone(int number)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = options_of(1, &self, 1);
    raftcore_host *host = NULL;
    OK(raftcore_host_open(folder_of(number), &options, &host, &error));
    return host;
}

static inline raftcore_group *group_of(raftcore_host *host, struct list *list)
{
    raftcore_state_machine machine = machine_of(list);
    raftcore_group *group = NULL;
    OK(raftcore_group_open(host, 1, &machine, &group, &error));
    return group;
}

/* Proposes a string, and checks that the result is `expected`. */
#define PROPOSE(group, text, expected) \
    do { \
        raftcore_buffer answer = RAFTCORE_BUFFER_INIT; \
        OK(raftcore_group_propose(group, text, strlen(text), 0, &answer, &error)); \
        CHECK_TEXT(&answer, expected); \
    } while (0)

/* Reads the state of the group's `list` state machine, and checks that the state equals
 * `expected`. */
#define READ(group, expected) \
    do { \
        raftcore_buffer answer = RAFTCORE_BUFFER_INIT; \
        OK(raftcore_group_read(group, NULL, 0, 0, &answer, &error)); \
        CHECK_TEXT(&answer, expected); \
    } while (0)

#define CHECK_TEXT(buffer, expected) check_text(buffer, expected, __FILE__, __LINE__)

/* Compares a buffer with the expected string, and frees it. */
static inline void check_text(raftcore_buffer *buffer, const char *expected, const char *file,
                              int line)
{
    if (buffer->len != strlen(expected) || memcmp(buffer->data, expected, buffer->len) != 0) {
        fprintf(stderr, "%s:%d: got \"%s\", expected \"%s\"\n", file, line,
                (const char *)buffer->data, expected);
        exit(1);
    }
    raftcore_buffer_free(buffer);
}

static inline void close_host(raftcore_host *host, raftcore_group *group)
{
    OK(raftcore_host_close(host, &error));
    raftcore_group_destroy(group);
}

#endif
