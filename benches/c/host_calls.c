/* The program that instructions.py runs to count the hosts' CPU instructions per write or read:
 *
 *     host-calls FOLDER PORT write|read GROUPS FLIGHT CALLS
 *
 * Three hosts run one at a time in virtual time, each with a counter as its state machine. Host N
 * listens on port PORT + N. FLIGHT is the number of calls that are in flight at a time, all made on
 * group leaders. When a call completes, its callback starts a new call in the next group. Each
 * write has 16 bytes. */
#define _GNU_SOURCE
#include <pthread.h>
#include <raftcore_host.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "counter.h"
#include "lockstep.h"

enum { HOSTS = 3, MAX_GROUPS = 1000 };
/* How many real milliseconds to wait for input from the hosts' background threads before advancing
 * the virtual clock. */
enum { PATIENCE_AT_START = 2, PATIENCE_UNDER_LOAD = 1000 };

static char **arguments;
static size_t group_count;
static bool is_reading;
static uint64_t counters[HOSTS][MAX_GROUPS];
static raftcore_group *groups[HOSTS][MAX_GROUPS], *leaders[MAX_GROUPS];
static atomic_bool is_open;
static size_t to_start, to_answer;

static void check(bool holds, const char *message) {
    if (holds) return;
    fprintf(stderr, "host-calls: %s\n", message);
    _exit(1);
}

static void open_host(int at, const raftcore_address *members) {
    static raftcore_state_machine machines[MAX_GROUPS];
    static raftcore_new_group items[MAX_GROUPS];
    raftcore_error error = RAFTCORE_ERROR_INIT;
    raftcore_host_options options = RAFTCORE_HOST_OPTIONS_INIT;
    options.id = members[at].id;
    options.members = members;
    options.member_count = HOSTS;
    options.disable_control = 1;
    char *folder;
    check(asprintf(&folder, "%s/%d", arguments[1], at + 1) > 0, "no memory");
    raftcore_host *host;
    check(raftcore_host_open(folder, &options, &host, &error) == RAFTCORE_OK, error.message);
    while (lockstep_engines() <= at) usleep(1000);
    for (size_t group = 0; group < group_count; group++) {
        raftcore_state_machine machine = RAFTCORE_STATE_MACHINE_INIT;
        machine.user_data = &counters[at][group];
        machine.apply = apply;
        machine.read = query;
        machine.save = save;
        machine.restore = restore;
        machines[group] = machine;
        items[group] = (raftcore_new_group){.id = group + 1, .machine = &machines[group]};
    }
    raftcore_new_groups all = {.items = items, .count = group_count, .stride = sizeof *items};
    check(raftcore_group_open_many(host, &all, groups[at], &error) == RAFTCORE_OK, error.message);
}

/* Opens the hosts. This needs a separate thread: opening blocks until the hosts' event loops have
 * run, and the main thread schedules those loops. */
static void *open_hosts(void *unused) {
    char addresses[HOSTS][32];
    raftcore_address members[HOSTS];
    for (int at = 0; at < HOSTS; at++) {
        snprintf(addresses[at], sizeof addresses[at], "127.0.0.1:%d", atoi(arguments[2]) + at + 1);
        members[at] = (raftcore_address){(uint64_t)at + 1, addresses[at]};
    }
    for (int at = 0; at < HOSTS; at++) open_host(at, members);
    is_open = true;
    return unused;
}

/* Whether the group has finished bootstrapping. It counts as finished once all its members are
 * resting (idle, not ticked). Also records the group's leader in `leaders`. */
static bool is_founded(size_t group) {
    bool rests = true;
    for (int at = 0; at < HOSTS && rests; at++) {
        raftcore_group_state *state;
        check(raftcore_group_status(groups[at][group], &state, NULL) == RAFTCORE_OK, "no status");
        check(state->stopped == NULL, state->stopped);
        rests = state->is_resting;
        if (state->leader == state->host) leaders[group] = groups[at][group];
        raftcore_group_state_destroy(state);
    }
    return rests;
}

static void step(int patience) {
    if (!lockstep_round() && !lockstep_await_input(patience)) lockstep_advance();
}

static void on_answer(void *unused, const raftcore_answer *answer);

static void start_call(void) {
    static const char command[16];
    raftcore_group *group = leaders[--to_start % group_count];
    raftcore_status status =
        is_reading ? raftcore_group_read_async(group, NULL, 0, 0, on_answer, NULL, NULL)
                   : raftcore_group_propose_async(group, command, 16, 0, on_answer, NULL, NULL);
    check(status == RAFTCORE_OK, "the host refused a write or read");
}

static void on_answer(void *unused, const raftcore_answer *answer) {
    (void)unused;
    check(answer->status == RAFTCORE_OK, answer->message);
    to_answer--;
    if (to_start > 0) start_call();
}

/* Returns when all calls have completed and no host has work left. */
static void run_calls(size_t flight, size_t calls) {
    to_start = to_answer = calls;
    while (flight-- > 0) start_call();
    while (to_answer > 0) step(PATIENCE_UNDER_LOAD);
    while (lockstep_round()) continue;
}

int main(int argc, char **argv) {
    check(argc == 7, "usage: host-calls FOLDER PORT write|read GROUPS FLIGHT CALLS");
    arguments = argv;
    is_reading = strcmp(argv[3], "read") == 0;
    group_count = strtoul(argv[4], NULL, 10);
    size_t flight = strtoul(argv[5], NULL, 10), calls = strtoul(argv[6], NULL, 10);
    check(group_count > 0 && group_count <= MAX_GROUPS, "GROUPS must be between 1 and 1000");
    check(flight > 0 && flight <= calls / 2, "FLIGHT must be between 1 and CALLS / 2");

    pthread_t opener;
    check(pthread_create(&opener, NULL, open_hosts, NULL) == 0, "no thread");
    while (!is_open)
        if (!lockstep_round()) lockstep_await_input(PATIENCE_AT_START);
    pthread_join(opener, NULL);
    for (size_t group = 0; group < group_count; group++)
        while (!is_founded(group)) step(PATIENCE_AT_START);

    run_calls(flight, calls / 2); /* warm-up: wakes the groups and grows the buffers */
    lockstep_start_counting();
    run_calls(flight, calls);
    lockstep_stop_counting();
    _exit(0); /* skip closing the hosts, which would block on their paused event loops */
}
