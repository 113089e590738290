/* The script `run` includes this file before a test's source, to replace the test's memory storages
 * with on-disk storages. Only the call to raftcore_storage_create_memory has to be replaced. */
#include <raftcore.h>
#include <stdlib.h>

static raftcore_folder *all_groups;

static void close_folder(void) { raftcore_folder_destroy(all_groups); }

static inline raftcore_status create_in_folder(const raftcore_conf_state *conf_state,
                                               raftcore_storage **out, raftcore_error *error)
{
    static uint64_t groups;
    if (all_groups == NULL) {
        raftcore_folder_options options = RAFTCORE_FOLDER_OPTIONS_INIT;
        raftcore_status status;
        options.segment_bytes = options.reserve_bytes = 1 << 16;
#ifndef ENTRIES_IN_MEMORY
        options.memory_bytes = 1; /* forces old entries to be read from disk */
#endif
        status = raftcore_folder_open(getenv("TEST_FOLDER"), &options, &all_groups, error);
        if (status != RAFTCORE_OK) return status;
        atexit(close_folder);
    }
    return raftcore_folder_create_group(all_groups, ++groups, conf_state, out, error);
}

#define raftcore_storage_create_memory create_in_folder
