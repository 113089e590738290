/* C helper functions for data folders and the durable storages in them. */
#include "shim.h"

#include <stdlib.h>

static raftcore_folder_options options_of(const rc_options *from)
{
    raftcore_folder_options options = RAFTCORE_FOLDER_OPTIONS_INIT;
    options.segment_bytes = from->segment_bytes;
    options.reserve_bytes = from->reserve_bytes;
    options.memory_bytes = from->memory_bytes;
    if (from->log == 0) return options;
    options.log = rc_log_line;
    options.log_user_data = (void *)(uintptr_t)from->log;
    options.log_finalizer = rc_release_handle;
    return options;
}

int32_t rc_folder_open(const char *path, const rc_options *options, raftcore_folder **out,
                       raftcore_error *error)
{
    raftcore_folder_options all = options_of(options);
    return raftcore_folder_open(path, &all, out, error);
}

int32_t rc_storage_open(const char *path, const rc_options *options, raftcore_storage **out,
                        raftcore_error *error)
{
    raftcore_folder_options all = options_of(options);
    return raftcore_storage_open(path, &all, NULL, out, error);
}

int32_t rc_folder_create_group(raftcore_folder *folder, uint64_t group, const rc_members *members,
                               const uint64_t *ids, raftcore_storage **out, raftcore_error *error)
{
    raftcore_conf_state state = rc_conf_state(members, ids);
    return raftcore_folder_create_group(folder, group, members->is_null ? NULL : &state, out,
                                        error);
}

int32_t rc_storage_write_membership(raftcore_storage *storage, uint64_t index,
                                    const rc_members *members, const uint64_t *ids,
                                    raftcore_error *error)
{
    raftcore_conf_state state = rc_conf_state(members, ids);
    return raftcore_storage_write_membership(storage, index, &state, error);
}

/* ---- records ---- */

/* Builds an array of records from packed keys, lengths and values. The caller frees the array.
 * Returns NULL if memory runs out. */
static raftcore_record *unpack(const uint64_t *words, const uint8_t *values, size_t count)
{
    raftcore_record *records = calloc(count + 1, sizeof *records);
    if (records == NULL) return NULL;
    for (size_t i = 0; i < count; i++) {
        records[i].key = words[i];
        records[i].value.data = values;
        records[i].value.len = words[count + i];
        values += words[count + i];
    }
    return records;
}

int32_t rc_storage_write_records(raftcore_storage *storage, const uint64_t *words,
                                 const uint8_t *values, size_t count, raftcore_error *error)
{
    raftcore_record *records = unpack(words, values, count);
    if (records == NULL) return RAFTCORE_ERR_OS;
    int32_t status = raftcore_storage_write_records(storage, records, count, error);
    free(records);
    return status;
}

int32_t rc_write(rc_node ref, const raftcore_ready *ready, const uint64_t *words,
                 const uint8_t *values, size_t count, raftcore_error *error)
{
    raftcore_record *records = unpack(words, values, count);
    if (records == NULL) return RAFTCORE_ERR_OS;
    int32_t status = raftcore_node_write(rc_core(ref), ready, records, count, error);
    free(records);
    return status;
}

int32_t rc_persist_parts(rc_node ref, const raftcore_ready *ready, uint32_t parts,
                         raftcore_error *error)
{
    return raftcore_node_persist_parts(rc_core(ref), ready, parts, error);
}

/* ---- snapshots as streams ---- */

static raftcore_snapshot snapshot_of(const rc_about *about, const raftcore_conf_state *state,
                                     const uint8_t *data, size_t len)
{
    raftcore_snapshot snapshot = RAFTCORE_SNAPSHOT_INIT;
    snapshot.index = about->index;
    snapshot.term = about->term;
    snapshot.conf_state = state;
    snapshot.data.data = data;
    snapshot.data.len = len;
    return snapshot;
}

int32_t rc_snapshot_is_reference(const uint8_t *data, size_t len)
{
    raftcore_snapshot snapshot = RAFTCORE_SNAPSHOT_INIT;
    snapshot.data.data = data;
    snapshot.data.len = len;
    return raftcore_snapshot_is_reference(&snapshot);
}

int32_t rc_storage_write_snapshot(raftcore_storage *storage, const rc_about *about,
                                  const uint64_t *ids, raftcore_snapshot_writer **out,
                                  raftcore_error *error)
{
    raftcore_conf_state state = rc_conf_state(&about->members, ids);
    raftcore_snapshot snapshot = snapshot_of(about, about->members.is_null ? NULL : &state,
                                             NULL, 0);
    return raftcore_storage_write_snapshot(storage, &snapshot, out, error);
}

int32_t rc_storage_store_snapshot(raftcore_storage *storage, const rc_about *about,
                                  const uint64_t *ids, const uint8_t *data, size_t len,
                                  raftcore_error *error)
{
    raftcore_conf_state state = rc_conf_state(&about->members, ids);
    raftcore_snapshot snapshot = snapshot_of(about, &state, data, len);
    return raftcore_storage_store_snapshot(storage, &snapshot, error);
}

int32_t rc_storage_open_snapshot(raftcore_storage *storage, const rc_about *about,
                                 const uint64_t *ids, const uint8_t *data, size_t len,
                                 raftcore_snapshot_reader **out, raftcore_error *error)
{
    raftcore_conf_state state = rc_conf_state(&about->members, ids);
    raftcore_snapshot snapshot = snapshot_of(about, &state, data, len);
    return raftcore_storage_open_snapshot(storage, &snapshot, out, error);
}
