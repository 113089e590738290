/*
 * The C helper functions of the Go module.
 *
 * Each node has an rc_box, a block of C memory to which calls write their results. Go reads the
 * results from there without another cgo call. As a result, C stores no pointer into Go memory, and
 * a call allocates nothing. C reads the bytes that are passed to a call only until that call
 * returns.
 */
#ifndef RAFTCORE_GO_SHIM_H
#define RAFTCORE_GO_SHIM_H

#ifdef RAFTCORE_CLONE
#include "../lib/clone.h"
#else
#include <raftcore.h>
#endif

typedef struct rc_box {
    /* The Ready that is outstanding, or NULL. */
    const raftcore_ready *ready;
    uint64_t id;
    /* RAFTCORE_PERSIST_ flags for the parts of the Ready that the application has stored. Those
       parts reach the memory storage in the next rc_persist, rc_advance or rc_node_close call. */
    uint32_t stored;
    /* Whether there was a Ready when the last call returned. */
    int32_t has_ready;
    /* The result of the last rc_step_kept call, which steps a MsgApp. 1 means that the log has
     * taken the message's entries and now ends with the last of them. Otherwise the value is 0. */
    int32_t taken;
    /* The message for rc_step_plain and rc_step_kept. Go writes only its numeric fields. */
    raftcore_message head;
    /* The node's state, as read by the last rc_state call. */
    raftcore_node_state state;
    /* The result of the last proposal. */
    raftcore_proposed proposed;
    /* The error of the last call that failed. */
    raftcore_error error;
} rc_box;

/* A pointer to a node and its rc_box, stored as an integer. If it had a pointer type, cgo would
   check on every call whether the memory behind it contains Go pointers. */
typedef uintptr_t rc_node;

/* The header of an entry in a packed array. It is followed by len bytes of entry data, and then by
 * the next header. */
typedef struct rc_head {
    uint64_t term;
    uint64_t index;
    uint64_t len;
    int32_t kind;
    int32_t reserved;
} rc_head;

/* A number that identifies this thread as long as it lives. */
uintptr_t rc_thread(void);

/* Callbacks of the types raftcore_log_fn and raftcore_finalizer_fn, for a logger written in Go.
 * user_data is a cgo handle. */
void rc_log_line(void *user_data, raftcore_log_level level, const char *text, size_t len);
void rc_release_handle(void *user_data);

/* Calls on a node. They return the library's status. */
rc_node rc_node_new(void);
rc_box *rc_box_of(rc_node ref);
raftcore_node *rc_core(rc_node ref);
int32_t rc_create(rc_node ref, raftcore_config *config, raftcore_storage *storage);
/* Frees the node but keeps its rc_box. The box's has_ready field stays zero afterwards. */
void rc_node_close(rc_node ref);
/* Frees the node and its rc_box. */
void rc_node_free(rc_node ref);
/* Frees a storage, a folder and a node on another thread. Each may be null. */
void rc_free_later(raftcore_storage *storage, raftcore_folder *folder, rc_node node);
int32_t rc_set_log(rc_node ref, int32_t level, uint64_t handle);
int32_t rc_bootstrap(rc_node ref, const uint64_t *ids, const uint64_t *lengths, size_t count,
                     const uint8_t *contexts);
int32_t rc_recover_lost_quorum(rc_node ref);
int32_t rc_tick(rc_node ref);
int32_t rc_tick_quiesced(rc_node ref);
int32_t rc_campaign(rc_node ref);
int32_t rc_step(rc_node ref, const uint8_t *data, size_t len);
/* Steps a message that has no entries, context or snapshot. The caller must first write the message
 * into the head field of the node's rc_box. */
int32_t rc_step_plain(rc_node ref);
/* Steps the MsgApp in rc_box.head. The payloads of its entries stay in Go memory and are not
   passed. The array `words` holds the terms of the entries, followed by the lengths of their
   payloads. */
int32_t rc_step_kept(rc_node ref, const uint64_t *words, size_t count);
int32_t rc_step_many(rc_node ref, const uint8_t *data, size_t len, const uint64_t *lengths,
                     size_t count, int32_t *statuses);
int32_t rc_propose(rc_node ref, const uint8_t *data, size_t len);
int32_t rc_propose_kept(rc_node ref, const uint64_t *lengths, size_t count);
int32_t rc_propose_many(rc_node ref, const uint8_t *data, size_t len, const uint64_t *lengths,
                        size_t count);
int32_t rc_propose_conf_change(rc_node ref, int32_t kind, const uint8_t *data, size_t len);
int32_t rc_apply_conf_change(rc_node ref, int32_t kind, const uint8_t *data, size_t len,
                             raftcore_conf_state **out);
int32_t rc_apply_entry(rc_node ref, uint64_t term, uint64_t index, int32_t kind,
                       const uint8_t *data, size_t len, raftcore_conf_state **out);
int32_t rc_read_index(rc_node ref, const uint8_t *data, size_t len);
int32_t rc_transfer_leader(rc_node ref, uint64_t to);
int32_t rc_forget_leader(rc_node ref);
int32_t rc_report_unreachable(rc_node ref, uint64_t peer);
int32_t rc_report_snapshot(rc_node ref, uint64_t peer, int32_t status);
int32_t rc_ready(rc_node ref);
int32_t rc_persist(rc_node ref);
int32_t rc_state(rc_node ref);
int32_t rc_advance(rc_node ref);
int32_t rc_release(rc_node ref, const raftcore_ready *ready);
/* Writes parts of a Ready to the node's data folder. Other calls on the node may run
 * concurrently. */
int32_t rc_persist_parts(rc_node ref, const raftcore_ready *ready, uint32_t parts,
                         raftcore_error *error);
/* Writes a Ready together with `count` key-value records. The array `words` holds all the keys,
 * followed by the length of each value. The array `values` holds the concatenated values. */
int32_t rc_write(rc_node ref, const raftcore_ready *ready, const uint64_t *words,
                 const uint8_t *values, size_t count, raftcore_error *error);
int32_t rc_storage_response(rc_node ref, uint64_t number);
int32_t rc_details(rc_node ref, raftcore_details **out);

/* A storage whose callbacks are the //export functions of callbacks.go. */
int32_t rc_storage_callbacks(uint64_t handle, raftcore_storage **out, raftcore_error *error);

int32_t rc_storage_append(raftcore_storage *storage, const uint8_t *packed, size_t count,
                          raftcore_error *error);

/* The lengths of the four id lists of a ConfState. The ids themselves are passed as one
 * concatenated array, in the same order. */
typedef struct rc_members {
    uint64_t counts[4];
    uint32_t auto_leave;
    uint32_t is_null;
} rc_members;

/* A ConfState whose lists point into ids. */
raftcore_conf_state rc_conf_state(const rc_members *members, const uint64_t *ids);

int32_t rc_storage_set_conf_state(raftcore_storage *storage, const rc_members *members,
                                  const uint64_t *ids, raftcore_error *error);
int32_t rc_storage_apply_snapshot(raftcore_storage *storage, uint64_t index, uint64_t term,
                                  const rc_members *members, const uint64_t *ids,
                                  const uint8_t *data, size_t len, raftcore_error *error);
int32_t rc_storage_create_snapshot(raftcore_storage *storage, uint64_t index,
                                   const rc_members *members, const uint64_t *ids,
                                   const uint8_t *data, size_t len, raftcore_snapshot **out,
                                   raftcore_error *error);

int32_t rc_storage_write_records(raftcore_storage *storage, const uint64_t *words,
                                 const uint8_t *values, size_t count, raftcore_error *error);
int32_t rc_storage_write_membership(raftcore_storage *storage, uint64_t index,
                                    const rc_members *members, const uint64_t *ids,
                                    raftcore_error *error);

/* The options for opening a folder. log is a cgo handle or 0. */
typedef struct rc_options {
    uint64_t segment_bytes;
    uint64_t reserve_bytes;
    uint64_t memory_bytes;
    uint64_t log;
} rc_options;

int32_t rc_folder_open(const char *path, const rc_options *options, raftcore_folder **out,
                       raftcore_error *error);
int32_t rc_storage_open(const char *path, const rc_options *options, raftcore_storage **out,
                        raftcore_error *error);
int32_t rc_folder_create_group(raftcore_folder *folder, uint64_t group, const rc_members *members,
                               const uint64_t *ids, raftcore_storage **out, raftcore_error *error);

/* A snapshot's metadata. Its member ids and its data are passed as separate arguments. */
typedef struct rc_about {
    uint64_t index;
    uint64_t term;
    rc_members members;
} rc_about;

int32_t rc_snapshot_is_reference(const uint8_t *data, size_t len);
int32_t rc_storage_write_snapshot(raftcore_storage *storage, const rc_about *about,
                                  const uint64_t *ids, raftcore_snapshot_writer **out,
                                  raftcore_error *error);
int32_t rc_storage_store_snapshot(raftcore_storage *storage, const rc_about *about,
                                  const uint64_t *ids, const uint8_t *data, size_t len,
                                  raftcore_error *error);
int32_t rc_storage_open_snapshot(raftcore_storage *storage, const rc_about *about,
                                 const uint64_t *ids, const uint8_t *data, size_t len,
                                 raftcore_snapshot_reader **out, raftcore_error *error);

#endif
