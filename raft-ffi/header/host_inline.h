/* ------------------------------------------------------------------------------------------------
 * Struct initialisers and array accessors of the host API.
 *
 * This section has the initialisers for the host's structs, and the _at and _next functions that
 * iterate over the host's arrays, like those in raftcore.h. They are macros and inline functions:
 * the library does not export them.
 * --------------------------------------------------------------------------------------------- */

#define RAFTCORE_STATE_MACHINE_INIT \
    {sizeof(raftcore_state_machine), NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, \
     NULL, NULL, NULL, NULL, NULL, NULL, 0, 0, NULL}
#define RAFTCORE_HOST_OPTIONS_INIT \
    {sizeof(raftcore_host_options), 0, NULL, 0, NULL, NULL, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL, \
     NULL, 0, 0, NULL, NULL, NULL, 0, 0, NULL RAFTCORE_UNUSED, RAFTCORE_SLICE_INIT, 0, 0, 0, 0, \
     0, 0, 0, 0, 0, RAFTCORE_IDS_INIT, 0, 0}
#define RAFTCORE_NEW_GROUP_INIT {0, NULL, NULL, 0 RAFTCORE_UNUSED}
#define RAFTCORE_SIMULATION_OPTIONS_INIT \
    {sizeof(raftcore_simulation_options), NULL, NULL, NULL, 0, 0, 0}
#define RAFTCORE_METRIC_VALUES_INIT \
    {sizeof(raftcore_metric_values), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
#define RAFTCORE_RESTORED_INIT {sizeof(raftcore_restored), 0, 0}

static inline const raftcore_command *
raftcore_command_at(const raftcore_commands *array, size_t i)
{
    return (const raftcore_command *)raftcore_array_at(array->items, array->stride, i);
}

static inline const raftcore_command *
raftcore_command_next(const raftcore_commands *array, const raftcore_command *item)
{
    return (const raftcore_command *)raftcore_array_next(array->items, array->count,
                                                         array->stride, item);
}

static inline const raftcore_member *raftcore_member_at(const raftcore_members *array, size_t i)
{
    return (const raftcore_member *)raftcore_array_at(array->items, array->stride, i);
}

static inline const raftcore_member *
raftcore_member_next(const raftcore_members *array, const raftcore_member *item)
{
    return (const raftcore_member *)raftcore_array_next(array->items, array->count,
                                                        array->stride, item);
}

static inline const raftcore_recovered *
raftcore_recovered_at(const raftcore_recoveries *array, size_t i)
{
    return (const raftcore_recovered *)raftcore_array_at(array->items, array->stride, i);
}

static inline const raftcore_recovered *
raftcore_recovered_next(const raftcore_recoveries *array, const raftcore_recovered *item)
{
    return (const raftcore_recovered *)raftcore_array_next(array->items, array->count,
                                                           array->stride, item);
}

#ifdef __cplusplus
}
#endif

#endif /* RAFTCORE_HOST_H */
