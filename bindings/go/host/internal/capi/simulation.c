#include "simulation.h"

/* Go functions that simulation.go exports to C. */
extern raftcore_state_machine *raftcoreHostMakeMachine(uint64_t simulation, uint64_t member);
extern int32_t raftcoreHostDigest(uint64_t machine, raftcore_output *output);

static const raftcore_state_machine *make_machine(void *user_data, uint64_t member)
{
    rh_add_inside(1);
    const raftcore_state_machine *table =
        raftcoreHostMakeMachine((uint64_t)(uintptr_t)user_data, member);
    rh_add_inside(-1);
    return table;
}

static raftcore_status digest(void *user_data, raftcore_output *output)
{
    rh_add_inside(1);
    raftcore_status status = raftcoreHostDigest((uint64_t)(uintptr_t)user_data, output);
    rh_add_inside(-1);
    return status;
}

int32_t rh_simulation_create(uint64_t simulation, uint64_t seed, uint32_t members,
                             uint32_t has_digest, uint32_t ignore_results,
                             raftcore_simulation **out, raftcore_error *error)
{
    raftcore_simulation_options options = RAFTCORE_SIMULATION_OPTIONS_INIT;
    options.user_data = (void *)(uintptr_t)simulation;
    options.make_machine = make_machine;
    options.digest = has_digest ? digest : NULL;
    options.seed = seed;
    options.members = members;
    options.ignore_results = ignore_results;
    return raftcore_simulation_create(&options, out, error);
}
