/* The C helper functions for simulation tests of Go state machines. */
#ifndef RAFTCORE_GO_HOST_SIMULATION_H
#define RAFTCORE_GO_HOST_SIMULATION_H

#include "shim.h"

/* Creates a simulation. The first argument is the cgo handle of the Go Simulation. */
int32_t rh_simulation_create(uint64_t simulation, uint64_t seed, uint32_t members,
                             uint32_t has_digest, uint32_t ignore_results,
                             raftcore_simulation **out, raftcore_error *error);

#endif
