/* Implements lockstep.h by replacing two functions of libc. Each host's event loop (its engine)
 * calls epoll_wait before every iteration, and the replacement blocks until that host is scheduled.
 * clock_gettime returns the virtual time. */
#define _GNU_SOURCE
#include "lockstep.h"

#include <poll.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <valgrind/callgrind.h>

enum { MAX_ENGINES = 3 };

/* The virtual time, which starts far ahead of the real clocks. The host computes absolute deadlines
 * from the virtual time, but the kernel compares them with a real clock. So the host's timed waits
 * never expire. In particular, the host never detects a slow task, which would make it move its
 * event loop to another thread. */
static _Atomic int64_t now_ms = INT64_C(4000000000000);

static struct engine {
    int epoll;
    int64_t due_ms;
    sem_t may_run, has_run;
} engines[MAX_ENGINES];
/* Hosts are opened one after the other, so only one thread at a time adds an element to
 * `engines`. */
static _Atomic int engine_count;
static bool is_counting;

int clock_gettime(clockid_t clock, struct timespec *time) {
    (void)clock;
    *time = (struct timespec){.tv_sec = now_ms / 1000, .tv_nsec = now_ms % 1000 * 1000000};
    return 0;
}

/* If `counts` is true, toggles Callgrind's instruction counting for this thread. */
static void toggle(bool counts) {
    if (counts) CALLGRIND_TOGGLE_COLLECT;
}

static void wait_for(sem_t *semaphore) {
    while (sem_wait(semaphore) != 0) continue;
}

int epoll_wait(int epoll, struct epoll_event *events, int room, int timeout_ms) {
    bool counts = is_counting;
    toggle(counts);
    struct engine *engine = engines;
    while (engine < engines + engine_count && engine->epoll != epoll) engine++;
    if (engine == engines + MAX_ENGINES || timeout_ms < 0) abort();
    engine->due_ms = now_ms + timeout_ms;
    if (engine == engines + engine_count) {
        engine->epoll = epoll;
        sem_init(&engine->may_run, 0, 0);
        sem_init(&engine->has_run, 0, 0);
        engine_count++;
    } else {
        sem_post(&engine->has_run);
    }
    wait_for(&engine->may_run);
    toggle(counts);
    return epoll_pwait(epoll, events, room, 0, NULL);
}

int lockstep_engines(void) {
    return engine_count;
}

bool lockstep_round(void) {
    bool has_run = false;
    toggle(is_counting);
    for (struct engine *engine = engines; engine < engines + engine_count; engine++) {
        struct pollfd input = {.fd = engine->epoll, .events = POLLIN};
        if (engine->due_ms > now_ms && poll(&input, 1, 0) <= 0) continue;
        sem_post(&engine->may_run);
        wait_for(&engine->has_run);
        has_run = true;
    }
    toggle(is_counting);
    return has_run;
}

bool lockstep_await_input(int milliseconds) {
    struct pollfd inputs[MAX_ENGINES];
    int count = engine_count;
    for (int at = 0; at < count; at++)
        inputs[at] = (struct pollfd){.fd = engines[at].epoll, .events = POLLIN};
    return poll(inputs, (nfds_t)count, milliseconds) > 0;
}

void lockstep_advance(void) {
    int64_t next = INT64_MAX;
    for (int at = 0; at < engine_count; at++)
        if (engines[at].due_ms < next) next = engines[at].due_ms;
    if (next > now_ms) now_ms = next;
}

void lockstep_start_counting(void) {
    CALLGRIND_START_INSTRUMENTATION;
    is_counting = true;
}

void lockstep_stop_counting(void) {
    is_counting = false;
    CALLGRIND_STOP_INSTRUMENTATION;
}
