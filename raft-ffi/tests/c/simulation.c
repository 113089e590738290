/* The simulation test kit must accept a correct state machine, and must report a state machine
 * whose `restore` omits a field, or whose copy for a digest is not frozen. */
#include "check.h"

#include <raftcore_host.h>

struct counter {
    uint64_t sum, commands;
};

static int is_forgetful, living;

static raftcore_status apply(void *user_data, const raftcore_command *command,
                             raftcore_output *answer)
{
    struct counter *counter = user_data;
    counter->sum += command->data.data[0];
    counter->commands++;
    return raftcore_output_write(answer, &counter->sum, sizeof counter->sum, NULL);
}

static raftcore_status save(void *user_data, raftcore_output *output)
{
    return raftcore_output_write(output, user_data, sizeof(struct counter), NULL);
}

static raftcore_status restore(void *user_data, raftcore_input *input)
{
    size_t len, size = is_forgetful ? sizeof(uint64_t) : sizeof(struct counter);
    return raftcore_input_read(input, user_data, size, &len, NULL);
}

static raftcore_status describe(void *user_data, raftcore_output *output)
{
    const struct counter *counter = user_data;
    char text[40];
    int len = snprintf(text, sizeof text, "commands=%d", (int)counter->commands);
    return raftcore_output_write(output, text, (size_t)len, NULL);
}

static void finalize(void *user_data)
{
    living--;
    free(user_data);
}

static raftcore_state_machine new_counter(void)
{
    living++;
    return (raftcore_state_machine){.struct_size = sizeof(raftcore_state_machine),
                                    .user_data = calloc(1, sizeof(struct counter)),
                                    .apply = apply,
                                    .save = save,
                                    .restore = restore,
                                    .finalizer = finalize};
}

static const raftcore_state_machine *make_machine(void *user_data, uint64_t member)
{
    static raftcore_state_machine table;
    (void)user_data, (void)member;
    table = new_counter();
    return &table;
}

static void client(void *user_data, raftcore_group *group, uint64_t number)
{
    uint8_t amount = (uint8_t)number;
    (void)user_data;
    raftcore_group_propose(group, &amount, 1, 0, NULL, NULL);
}

static void members_agree_under_faults(void)
{
    raftcore_simulation_options options = RAFTCORE_SIMULATION_OPTIONS_INIT;
    options.seed = 7;
    options.make_machine = make_machine;
    raftcore_simulation *simulation;
    CHECK(raftcore_simulation_create(&options, &simulation, NULL) == RAFTCORE_OK);
    CHECK(raftcore_simulation_run(simulation, 20, client, NULL, NULL) == RAFTCORE_OK);
    raftcore_simulation_destroy(simulation);
}

static raftcore_simulation *create(void)
{
    raftcore_simulation_options options = RAFTCORE_SIMULATION_OPTIONS_INIT;
    options.make_machine = make_machine;
    options.digest = describe;
    raftcore_simulation *simulation;
    CHECK(raftcore_simulation_create(&options, &simulation, NULL) == RAFTCORE_OK);
    return simulation;
}

static raftcore_status propose(raftcore_simulation *simulation, uint64_t member)
{
    raftcore_group *group;
    CHECK(raftcore_simulation_group(simulation, member, &group, NULL) == RAFTCORE_OK);
    raftcore_status status = raftcore_group_propose(group, "x", 1, 0, NULL, NULL);
    raftcore_group_destroy(group);
    return status;
}

static void field_lost_in_restore_is_reported_with_its_command(void)
{
    is_forgetful = 1;
    raftcore_simulation *simulation = create();
    CHECK(propose(simulation, 1) == RAFTCORE_OK);
    CHECK(raftcore_simulation_check(simulation, NULL) == RAFTCORE_ERR_CANNOT_CONTINUE);
    uint64_t index;
    raftcore_buffer report;
    char text[1000];
    CHECK(raftcore_simulation_report(simulation, &index, &report, NULL) == RAFTCORE_OK);
    snprintf(text, sizeof text, "%.*s", (int)report.len, (const char *)report.data);
    CHECK(index == 1 && strstr(text, "commands=1") != NULL && strstr(text, "commands=0") != NULL);
    raftcore_buffer_free(&report);
    raftcore_simulation_destroy(simulation);
    is_forgetful = 0;
}

static void manually_injected_faults_take_effect(void)
{
    raftcore_simulation *simulation = create();
    uint64_t old, next;
    CHECK(raftcore_simulation_leader(simulation, &old, NULL) == RAFTCORE_OK);
    CHECK(raftcore_simulation_cut(simulation, old, NULL) == RAFTCORE_OK);
    CHECK(raftcore_simulation_advance(simulation, 10000, NULL) == RAFTCORE_OK);
    CHECK(raftcore_simulation_leader(simulation, &next, NULL) == RAFTCORE_OK);
    CHECK(next != 0 && next != old);
    CHECK(raftcore_simulation_heal(simulation, NULL) == RAFTCORE_OK);
    CHECK(raftcore_simulation_crash(simulation, old, NULL) == RAFTCORE_OK);
    CHECK(living == 2 && propose(simulation, old) == RAFTCORE_ERR_CANNOT_CONTINUE);
    CHECK(raftcore_simulation_restart(simulation, old, NULL) == RAFTCORE_OK);
    CHECK(propose(simulation, old) == RAFTCORE_OK);
    raftcore_simulation_destroy(simulation);
}

/* Unless is_shared is set, a copy points to its own frozen counter, and not to the live one. */
struct copy {
    struct counter frozen, *written;
};

static int is_shared, copies;

static void *freeze(void *user_data)
{
    struct copy *copy = malloc(sizeof *copy);
    CHECK(copy != NULL);
    copy->frozen = *(struct counter *)user_data;
    copy->written = is_shared ? user_data : &copy->frozen;
    copies++;
    return copy;
}

static raftcore_status save_frozen(void *copy, raftcore_output *output)
{
    return save(((struct copy *)copy)->written, output);
}

static void free_frozen(void *copy)
{
    copies--;
    free(copy);
}

static const raftcore_state_machine *make_freezing(void *user_data, uint64_t member)
{
    static raftcore_state_machine table;
    table = *make_machine(user_data, member);
    table.freeze_digest = freeze;
    table.save_frozen = save_frozen;
    table.free_frozen = free_frozen;
    return &table;
}

static void only_a_copy_that_is_not_frozen_is_reported(void)
{
    for (is_shared = 0; is_shared <= 1; is_shared++) {
        raftcore_simulation_options options = RAFTCORE_SIMULATION_OPTIONS_INIT;
        options.make_machine = make_freezing;
        options.digest = describe; /* The copy must match `save`, and not this digest. */
        raftcore_simulation *simulation;
        raftcore_error why = RAFTCORE_ERROR_INIT;
        CHECK(raftcore_simulation_create(&options, &simulation, NULL) == RAFTCORE_OK);
        CHECK_EQ(raftcore_simulation_run(simulation, 20, client, NULL, &why),
                 is_shared ? RAFTCORE_ERR_CANNOT_CONTINUE : RAFTCORE_OK);
        CHECK(!is_shared || strstr(why.message, "freeze_digest") != NULL);
        raftcore_simulation_destroy(simulation);
        CHECK_EQ(copies, 0);
    }
}

static const raftcore_state_machine *make_nothing(void *user_data, uint64_t member)
{
    (void)user_data, (void)member;
    return NULL;
}

static void wrong_calls_are_refused(void)
{
    raftcore_simulation_options options = RAFTCORE_SIMULATION_OPTIONS_INIT;
    raftcore_simulation *simulation;
    CHECK(raftcore_simulation_create(NULL, &simulation, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_create(&options, &simulation, NULL) == RAFTCORE_ERR_NULL);
    options.make_machine = make_nothing;
    CHECK(raftcore_simulation_create(&options, &simulation, NULL) == RAFTCORE_ERR_CANNOT_CONTINUE);
    options.members = 10;
    CHECK(raftcore_simulation_create(&options, &simulation, NULL) == RAFTCORE_ERR_MISUSE);
    CHECK(raftcore_simulation_check(NULL, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_run(NULL, 1, client, NULL, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_step(NULL, NULL, NULL, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_report(NULL, NULL, NULL, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_group(NULL, 1, NULL, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_leader(NULL, NULL, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_advance(NULL, 1, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_cut(NULL, 1, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_heal(NULL, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_crash(NULL, 1, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_restart(NULL, 1, NULL) == RAFTCORE_ERR_NULL);
    raftcore_simulation_destroy(NULL);
    simulation = create();
    CHECK(raftcore_simulation_crash(simulation, 0, NULL) == RAFTCORE_ERR_MISUSE);
    CHECK(raftcore_simulation_cut(simulation, 4, NULL) == RAFTCORE_ERR_MISUSE);
    CHECK(raftcore_simulation_advance(simulation, UINT64_MAX, NULL) == RAFTCORE_ERR_MISUSE);
    CHECK(raftcore_simulation_run(simulation, 1, NULL, NULL, NULL) == RAFTCORE_ERR_NULL);
    CHECK(raftcore_simulation_step(simulation, NULL, NULL, NULL) == RAFTCORE_ERR_NULL);
    raftcore_simulation_destroy(simulation);
}

int main(void)
{
    members_agree_under_faults();
    field_lost_in_restore_is_reported_with_its_command();
    manually_injected_faults_take_effect();
    only_a_copy_that_is_not_frozen_is_reported();
    wrong_calls_are_refused();
    CHECK(living == 0);
    return 0;
}
