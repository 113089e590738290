/* Tests the host features that a service needs: leader-only work, timers, request ids and their
 * limits. The user guide includes the code between the ANCHOR comments. */
#include "host.h"

#include <pthread.h>
#include <stddef.h>

/* ---- A lease that expires. Any command acquires the lease for 20 ms. */

/* ANCHOR: timer */
struct lease {
    uint64_t expires_us; /* 0 if nobody holds the lease */
};

static raftcore_status take(void *it, const raftcore_command *command, raftcore_output *answer)
{
    ((struct lease *)it)->expires_us = command->time_us + 20000;
    return raftcore_output_write(answer, "taken", 5, NULL);
}

static uint64_t next_deadline(void *it)
{
    return ((struct lease *)it)->expires_us;
}

static raftcore_status on_deadline(void *it, const raftcore_command *at)
{
    struct lease *lease = it;
    if (lease->expires_us <= at->time_us) lease->expires_us = 0;
    return RAFTCORE_OK;
}
/* ANCHOR_END: timer */

static raftcore_status save(void *it, raftcore_output *output)
{
    return raftcore_output_write(output, it, sizeof(struct lease), NULL);
}

static raftcore_status restore(void *it, raftcore_input *input)
{
    size_t len;
    return raftcore_input_read(input, it, sizeof(struct lease), &len, NULL);
}

static raftcore_state_machine lease_machine(struct lease *lease)
{
    raftcore_state_machine machine = RAFTCORE_STATE_MACHINE_INIT;
    machine.user_data = lease;
    machine.apply = take;
    machine.save = save;
    machine.restore = restore;
    machine.next_deadline = next_deadline;
    machine.on_deadline = on_deadline;
    return machine;
}

/* ANCHOR: read */
struct query {
    const struct lease *lease;
    uint64_t time_us;
};

static void is_held(void *it, raftcore_output *answer)
{
    const struct query *query = it;
    raftcore_output_write(answer, query->lease->expires_us > query->time_us ? "y" : "n", 1, NULL);
}

static raftcore_status ask(raftcore_group *group, struct query asked, raftcore_buffer *answer)
{
    struct query *query = malloc(sizeof *query); /* freed by raftcore_group_read_fn */
    if (query == NULL) return RAFTCORE_ERR_NOT_ACCEPTED;
    *query = asked;
    return raftcore_group_read_fn(group, is_held, query, free, 0, answer, NULL);
}
/* ANCHOR_END: read */

static raftcore_group *open_with(raftcore_host *host, uint64_t id, raftcore_state_machine machine)
{
    raftcore_group *group = NULL;
    OK(raftcore_group_open(host, id, &machine, &group, &error));
    return group;
}

static void a_lease_expires_without_a_call(raftcore_host *host)
{
    static struct lease lease;
    raftcore_group *group = open_with(host, 1, lease_machine(&lease));
    raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
    uint64_t index = 0;
    PROPOSE(group, "take", "taken");
    OK(raftcore_group_wait_for_newer(group, 1, 0, &index, &error));
    CHECK_EQ(index, 2);
    CHECK_EQ(ask(group, (struct query){&lease, 0}, &answer), RAFTCORE_OK);
    CHECK_TEXT(&answer, "n");
    raftcore_group_destroy(group);
}

static raftcore_status fail_at_deadline(void *it, const raftcore_command *at)
{
    (void)it;
    CHECK_EQ(at->data.len, 0);
    return raftcore_state_machine_fail("the clock is out of order", NULL);
}

static int has_stopped_with(const raftcore_group *group, const char *reason)
{
    raftcore_group_state *state = NULL;
    OK(raftcore_group_status(group, &state, &error));
    const int has = state->stopped != NULL && strstr(state->stopped, reason) != NULL;
    raftcore_group_state_destroy(state);
    return has;
}

static void a_failed_timer_stops_the_member(raftcore_host *host)
{
    static struct lease lease;
    raftcore_state_machine machine = lease_machine(&lease);
    raftcore_group *group = NULL;
    machine.on_deadline = NULL;
    CHECK_STATUS(raftcore_group_open(host, 2, &machine, &group, &error), RAFTCORE_ERR_NULL);
    machine.on_deadline = fail_at_deadline;
    group = open_with(host, 2, machine);
    raftcore_group_propose(group, "take", 4, 0, NULL, NULL);
    WAIT_FOR(has_stopped_with(group, "the clock is out of order"));
    raftcore_group_destroy(group);
}

/* A program built with an older header has a shorter raftcore_state_machine struct, without the
 * timer callbacks. The library must not read past its end. */
static void the_table_of_an_older_program_has_no_timers(raftcore_host *host)
{
    static struct lease lease;
    raftcore_state_machine machine = lease_machine(&lease);
    machine.struct_size = offsetof(raftcore_state_machine, next_deadline);
    machine.on_deadline = NULL;
    raftcore_group *group = open_with(host, 3, machine);
    PROPOSE(group, "take", "taken");
    raftcore_group_destroy(group);
}

static void a_request_id_has_1_to_128_bytes(raftcore_host *host)
{
    static struct list list;
    static const uint8_t id[129];
    const raftcore_status misuse = RAFTCORE_ERR_MISUSE;
    raftcore_group *group = open_with(host, 4, machine_of(&list));
    CHECK_STATUS(raftcore_group_propose_once(group, NULL, 0, "a", 1, 0, NULL, &error), misuse);
    CHECK_STATUS(raftcore_group_propose_once(group, id, 129, "a", 1, 0, NULL, &error), misuse);
    for (int i = 0; i < 2; i++) {
        raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
        CHECK_STATUS(raftcore_group_propose_once(group, id, 128, "reject", 6, 0, &answer, &error),
                     RAFTCORE_ERR_REJECTED);
        CHECK_TEXT(&answer, "not this one");
    }
    raftcore_group_destroy(group);
}

static void bad_options_are_refused(void)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = options_of(1, &self, 1);
    raftcore_host *host = NULL;
    options.metadata.len = 1;
    CHECK_STATUS(raftcore_host_open(folder_of(1), &options, &host, &error), RAFTCORE_ERR_NULL);
    options.metadata.len = 0;
    options.balance_leaders = 2;
    CHECK_STATUS(raftcore_host_open(folder_of(1), &options, &host, &error), RAFTCORE_ERR_ENUM);
    /* Imitate a program built with an older header, whose options struct ends before the field
     * `metadata`. */
    options.struct_size = offsetof(raftcore_host_options, metadata);
    OK(raftcore_host_open(folder_of(1), &options, &host, &error));
    OK(raftcore_host_close(host, &error));
}

static void bad_preferred_leaders_are_refused(void)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    static const uint64_t zero[] = {1, 0}, large[] = {1, UINT64_C(1) << 63};
    const raftcore_ids lists[] = {{NULL, 1}, {zero, 2}, {large, 2}};
    raftcore_host_options options = options_of(1, &self, 1);
    raftcore_host *host = NULL;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        raftcore_error error = {.struct_size = sizeof error};
        options.preferred_leaders = lists[i];
        CHECK_EQ(raftcore_host_open(folder_of(1), &options, &host, &error),
                 lists[i].items == NULL ? RAFTCORE_ERR_NULL : RAFTCORE_ERR_MISUSE);
        CHECK(strstr(error.message, "preferred_leaders") != NULL);
    }
    /* The options of a program built with the header of 0.1.7 end before the bad list. */
    options.struct_size = offsetof(raftcore_host_options, preferred_leaders);
    OK(raftcore_host_open(folder_of(1), &options, &host, &error));
    OK(raftcore_host_close(host, &error));
}

/* ---- Work that only the leader does */

static void do_one_step(raftcore_group *group, uint64_t term)
{
    char command[24];
    const int len = snprintf(command, sizeof command, "%lld", (long long)term);
    raftcore_group_propose(group, command, (size_t)len, 0, NULL, NULL);
}

/* ANCHOR: lead */
static void *lead(void *group)
{
    uint64_t term = 0; /* 0 if this member is not the leader */
    for (;;) {
        raftcore_status status = raftcore_group_watch_leadership(group, term, 100, &term, NULL);
        if (status == RAFTCORE_ERR_OUTCOME_UNKNOWN) term = 0;
        else if (status != RAFTCORE_OK && status != RAFTCORE_ERR_NOT_ACCEPTED) return NULL;
        if (term != 0) do_one_step(group, term);
    }
}
/* ANCHOR_END: lead */

static void the_leader_works_until_its_group_closes(raftcore_host *host)
{
    static struct list list;
    raftcore_group *group = open_with(host, 5, machine_of(&list));
    pthread_t thread;
    uint64_t term = 0;
    CHECK_EQ(pthread_create(&thread, NULL, lead, group), 0);
    OK(raftcore_group_wait_for_newer(group, 1, 0, NULL, &error));
    OK(raftcore_group_watch_leadership(group, 0, 0, &term, &error));
    OK(raftcore_group_close(group, 0, &error));
    CHECK_EQ(pthread_join(thread, NULL), 0);
    CHECK(term > 0 && strtoull(list.text, NULL, 10) == term);
    raftcore_group_destroy(group);
}

static const raftcore_state_machine *new_lease(void *user_data, uint64_t member)
{
    static struct lease leases[3];
    static raftcore_state_machine machine;
    (void)user_data;
    leases[member - 1].expires_us = 0;
    machine = lease_machine(&leases[member - 1]);
    return &machine;
}

static void take_lease(void *user_data, raftcore_group *group, uint64_t number)
{
    (void)user_data, (void)number;
    raftcore_group_propose(group, "take", 4, 0, NULL, NULL);
}

static void the_lease_agrees_under_faults(void)
{
    raftcore_simulation_options options = RAFTCORE_SIMULATION_OPTIONS_INIT;
    raftcore_simulation *simulation = NULL;
    options.make_machine = new_lease;
    OK(raftcore_simulation_create(&options, &simulation, &error));
    OK(raftcore_simulation_run(simulation, 10, take_lease, NULL, &error));
    raftcore_simulation_destroy(simulation);
}

int main(void)
{
    the_lease_agrees_under_faults();
    raftcore_host *host = alone(0);
    a_lease_expires_without_a_call(host);
    a_failed_timer_stops_the_member(host);
    the_table_of_an_older_program_has_no_timers(host);
    a_request_id_has_1_to_128_bytes(host);
    bad_options_are_refused();
    bad_preferred_leaders_are_refused();
    the_leader_works_until_its_group_closes(host);
    OK(raftcore_host_close(host, &error));
    return 0;
}
