/* Runs the state machine of examples/host/queue.c through the test kit. */
#define main example_main
#include "queue.c"
#undef main

static const raftcore_state_machine *make_machine(void *user_data, uint64_t member)
{
    static struct jobs jobs[3];
    static raftcore_state_machine machine = RAFTCORE_STATE_MACHINE_INIT;
    (void)user_data;
    jobs[member - 1].len = 0;
    machine.user_data = &jobs[member - 1];
    machine.apply = apply;
    machine.read = list;
    machine.save = save;
    machine.restore = restore;
    return &machine;
}

static void client(void *user_data, raftcore_group *group, uint64_t number)
{
    const char *command = number % 3 == 0 ? "pop" : "push tea";
    (void)user_data;
    raftcore_group_propose(group, command, strlen(command), 0, NULL, NULL);
}

int main(void)
{
    raftcore_simulation_options options = RAFTCORE_SIMULATION_OPTIONS_INIT;
    raftcore_error error = RAFTCORE_ERROR_INIT;
    raftcore_simulation *simulation;
    options.make_machine = make_machine;
    if (raftcore_simulation_create(&options, &simulation, &error) != RAFTCORE_OK ||
        raftcore_simulation_run(simulation, 60, client, NULL, &error) != RAFTCORE_OK) {
        fprintf(stderr, "%s\n", error.message);
        return 1;
    }
    raftcore_simulation_destroy(simulation);
    return 0;
}
