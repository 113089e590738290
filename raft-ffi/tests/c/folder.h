/* Test helpers that create data folders on disk, configured with small log files. */
#ifndef FOLDER_H
#define FOLDER_H

#include "system.h"

/* A path in the test's folder. */
static inline const char *path_to(const char *name)
{
    static char path[300];
    snprintf(path, sizeof path, "%s/%s", test_folder(), name);
    return path;
}

static inline raftcore_folder_options small_files(void)
{
    raftcore_folder_options options = RAFTCORE_FOLDER_OPTIONS_INIT;
    options.segment_bytes = options.reserve_bytes = 1 << 16;
    return options;
}

static inline raftcore_folder *open_folder(const char *name)
{
    raftcore_folder_options options = small_files();
    raftcore_folder *folder;
    OK(raftcore_folder_open(path_to(name), &options, &folder, &error));
    return folder;
}

static inline raftcore_folder_state folder_state(const raftcore_folder *folder)
{
    raftcore_folder_state state = RAFTCORE_FOLDER_STATE_INIT;
    OK(raftcore_folder_status(folder, &state, &error));
    return state;
}

#endif
