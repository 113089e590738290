// A replicated counter on raftcore's C library: `raftcore-c ID FOLDER PORT`. The program reads
// commands from standard input, as examples/host/load.rs does: `leader`, `fill 1`,
// `write FLIGHT BYTES SECONDS` and `read FLIGHT SECONDS`. In the last two, each caller is a thread
// that blocks. In their forms `async` and `async-read`, the callback of a call starts the next.
#define _GNU_SOURCE
#include <pthread.h>
#include <raftcore_host.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "../c/counter.h"

enum { MEMBERS = 3, MAX_BYTES = 65536 };
enum phase { WARMING_UP, COUNTING, ENDING };
enum form { BLOCKING, CALLBACKS };

struct caller {
    enum form form;
    pthread_t thread; // only if the caller blocks
    sem_t ended;      // only with callbacks: posted after the last answer
    double began;     // only with callbacks: the start of the current call
    size_t bytes;     // the size of a command, or 0 for reads
    uint32_t *took;   // the latencies in microseconds
    size_t counted, capacity, fails;
};

static const char command[MAX_BYTES];
static raftcore_group *group;
static _Atomic enum phase phase;

static void check(bool holds, const char *message) {
    if (holds) return;
    fprintf(stderr, "raftcore-c: %s\n", message);
    _exit(1);
}

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

// Writes a command of `bytes` bytes, or reads if `bytes` is 0. Returns whether the call succeeded.
static bool call(size_t bytes) {
    raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
    raftcore_status status = bytes ? raftcore_group_propose(group, command, bytes, 0, &answer, NULL)
                                   : raftcore_group_read(group, NULL, 0, 0, &answer, NULL);
    raftcore_buffer_free(&answer);
    if (status != RAFTCORE_OK) fprintf(stderr, "a call failed with status %d\n", (int)status);
    return status == RAFTCORE_OK;
}

static void record(struct caller *caller, uint32_t microseconds) {
    if (caller->counted == caller->capacity) {
        caller->capacity = caller->capacity ? 2 * caller->capacity : 1024;
        caller->took = realloc(caller->took, caller->capacity * sizeof *caller->took);
        check(caller->took != NULL, "no memory");
    }
    caller->took[caller->counted++] = microseconds;
}

static void *keep_calling(void *argument) {
    struct caller *caller = argument;
    while (phase != ENDING) {
        double began = now();
        if (!call(caller->bytes)) {
            caller->fails++;
            break;
        }
        if (phase == COUNTING) record(caller, (now() - began) * 1e6);
    }
    return NULL;
}

static void on_answer(void *argument, const raftcore_answer *answer);

static void start_call(struct caller *caller) {
    size_t bytes = caller->bytes;
    caller->began = now();
    raftcore_status status =
        bytes ? raftcore_group_propose_async(group, command, bytes, 0, on_answer, caller, NULL)
              : raftcore_group_read_async(group, NULL, 0, 0, on_answer, caller, NULL);
    check(status == RAFTCORE_OK, "a call was refused");
}

static void on_answer(void *argument, const raftcore_answer *answer) {
    struct caller *caller = argument;
    if (answer->status != RAFTCORE_OK) {
        fprintf(stderr, "a call failed with status %d\n", (int)answer->status);
        caller->fails++;
    }
    if (caller->fails > 0 || phase == ENDING) {
        sem_post(&caller->ended);
        return;
    }
    if (phase == COUNTING) record(caller, (now() - caller->began) * 1e6);
    start_call(caller);
}

static void start_caller(struct caller *caller) {
    if (caller->form == BLOCKING) {
        check(pthread_create(&caller->thread, NULL, keep_calling, caller) == 0, "no thread");
    } else {
        sem_init(&caller->ended, 0, 0);
        start_call(caller);
    }
}

static void join_caller(struct caller *caller) {
    if (caller->form == BLOCKING) {
        pthread_join(caller->thread, NULL);
    } else {
        check(sem_wait(&caller->ended) == 0, "the wait for a caller was interrupted");
        sem_destroy(&caller->ended);
    }
}

static int compare(const void *a, const void *b) {
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;
    return (left > right) - (left < right);
}

// Waits for the callers, and prints their combined figures.
static void report(struct caller *callers, unsigned flight, double seconds) {
    struct caller all = {0};
    for (struct caller *caller = callers; caller < callers + flight; caller++) {
        join_caller(caller);
        for (size_t i = 0; i < caller->counted; i++) record(&all, caller->took[i]);
        all.fails += caller->fails;
        free(caller->took);
    }
    size_t n = all.counted;
    if (n > 0) qsort(all.took, n, sizeof *all.took, compare);
    printf("@{\"n\": %zu, \"secs\": %f, \"fails\": %zu, \"p50\": %u, \"p99\": %u}\n", n, seconds,
           all.fails, n ? all.took[n / 2] : 0, n ? all.took[n * 99 / 100] : 0);
    free(all.took);
}

// Measures `flight` callers for `seconds`, after a warm-up of half that time.
static void measure(enum form form, unsigned flight, size_t bytes, double seconds) {
    struct caller *callers = calloc(flight, sizeof *callers);
    check(callers != NULL, "no memory");
    check(bytes <= MAX_BYTES, "the commands are too large");
    phase = WARMING_UP;
    for (struct caller *caller = callers; caller < callers + flight; caller++) {
        *caller = (struct caller){.form = form, .bytes = bytes};
        start_caller(caller);
    }
    usleep(seconds / 2 * 1e6);
    puts("@{\"begin\": true}");
    double began = now();
    phase = COUNTING;
    usleep(seconds * 1e6);
    phase = ENDING;
    double elapsed = now() - began;
    puts("@{\"end\": true}");
    report(callers, flight, elapsed);
    free(callers);
}

static bool leads(void) {
    raftcore_group_state *state;
    check(raftcore_group_status(group, &state, NULL) == RAFTCORE_OK, "no status");
    bool is_leader = state->leader == state->host;
    raftcore_group_state_destroy(state);
    return is_leader;
}

static raftcore_host *open_member(int id, const char *folder, int port) {
    static uint64_t counter;
    char addresses[MEMBERS][32];
    raftcore_address members[MEMBERS];
    for (int at = 0; at < MEMBERS; at++) {
        snprintf(addresses[at], sizeof addresses[at], "127.0.0.1:%d", port + at + 1);
        members[at] = (raftcore_address){at + 1, addresses[at]};
    }
    raftcore_error error = RAFTCORE_ERROR_INIT;
    raftcore_host_options options = RAFTCORE_HOST_OPTIONS_INIT;
    options.id = id;
    options.members = members;
    options.member_count = MEMBERS;
    raftcore_host *host;
    check(raftcore_host_open(folder, &options, &host, &error) == RAFTCORE_OK, error.message);
    raftcore_state_machine machine = RAFTCORE_STATE_MACHINE_INIT;
    machine.user_data = &counter;
    machine.apply = apply;
    machine.read = query;
    machine.save = save;
    machine.restore = restore;
    check(raftcore_group_open(host, 1, &machine, &group, &error) == RAFTCORE_OK, error.message);
    return host;
}

int main(int argc, char **argv) {
    check(argc == 4, "usage: raftcore-c ID FOLDER PORT");
    setlinebuf(stdout);
    raftcore_host *host = open_member(atoi(argv[1]), argv[2], atoi(argv[3]));
    puts("@{\"up\": true}");
    char line[256];
    while (fgets(line, sizeof line, stdin)) {
        unsigned flight;
        size_t bytes;
        double seconds;
        if (strcmp(line, "leader\n") == 0)
            puts(leads() ? "@true" : "@false");
        else if (sscanf(line, "write %u %zu %lf", &flight, &bytes, &seconds) == 3 && bytes > 0)
            measure(BLOCKING, flight, bytes, seconds);
        else if (sscanf(line, "read %u %lf", &flight, &seconds) == 2)
            measure(BLOCKING, flight, 0, seconds);
        else if (sscanf(line, "async %u %zu %lf", &flight, &bytes, &seconds) == 3 && bytes > 0)
            measure(CALLBACKS, flight, bytes, seconds);
        else if (sscanf(line, "async-read %u %lf", &flight, &seconds) == 2)
            measure(CALLBACKS, flight, 0, seconds);
        else if (strcmp(line, "fill 1\n") == 0)
            printf("@{\"fails\": %d}\n", !call(16));
        else
            break;
    }
    raftcore_host_close(host, NULL);
    raftcore_group_destroy(group);
    return 0;
}
