/*
 * raftcore.h: the Raft consensus core as a C library.
 *
 * Generated from the sources of raft-ffi by `make header`. Do not edit.
 *
 * OVERVIEW
 *
 * A node decides what must be done. It does no I/O, reads no clock and starts no thread. The
 * application owns the network and the clock, and drives the node: it passes in messages and
 * ticks, takes a Ready, persists, sends and applies its contents, and advances it. The storage is
 * a folder on disk, memory, or the application's own log. The first chapter lists the ten functions
 * that most programs need, and the later chapters are reference.
 *
 *     raftcore_error error = RAFTCORE_ERROR_INIT;
 *     const uint64_t ids[] = {1, 2, 3};
 *     raftcore_conf_state founders = RAFTCORE_CONF_STATE_INIT;
 *     founders.voters.items = ids;
 *     founders.voters.count = 3;
 *     raftcore_storage *storage;
 *     if (raftcore_storage_open("data", NULL, &founders, &storage, &error) != RAFTCORE_OK)
 *         return fail(&error);
 *     raftcore_config config;
 *     raftcore_config_init(&config, sizeof config, NULL);
 *     config.id = my_id;
 *     raftcore_snapshot *stored;
 *     if (raftcore_storage_snapshot(storage, &stored, &error) != RAFTCORE_OK) return fail(&error);
 *     if (stored->index > 0) restore(stored);
 *     config.applied = stored->index;
 *     raftcore_snapshot_destroy(stored);
 *     raftcore_node *node;
 *     if (raftcore_node_create(&config, storage, &node, &error) != RAFTCORE_OK)
 *         return fail(&error);
 *     for (;;) {
 *         if (a_tick_has_passed()) raftcore_node_tick(node, NULL);
 *         while (receive(&bytes, &len)) raftcore_node_step(node, bytes, len, NULL);
 *         const raftcore_ready *ready;
 *         if (raftcore_node_poll_ready(node, ms_to_next_tick(), &ready, &error) != RAFTCORE_OK)
 *             return fail(&error);
 *         if (ready == NULL) continue;
 *         send_all(&ready->messages);
 *         if (raftcore_node_persist(node, ready, &error) != RAFTCORE_OK) return fail(&error);
 *         send_all(&ready->messages_after_sync);
 *         if (ready->snapshot != NULL) restore(ready->snapshot);
 *         const raftcore_entry *entry = NULL;
 *         while ((entry = raftcore_entry_next(&ready->committed, entry)) != NULL) {
 *             if (entry->kind != RAFTCORE_ENTRY_NORMAL)
 *                 raftcore_node_apply_conf_change_entry(node, entry, NULL, NULL);
 *             else if (entry->data.len > 0)
 *                 apply(entry);
 *         }
 *         answer_reads(&ready->read_states);
 *         raftcore_node_advance(node, ready, NULL);
 *     }
 *
 * THREADING. Every object may be used from any thread, and has its own lock. The exception is
 * destroying an object: no other call on it may run at the same time or later. Two kinds of calls
 * block: raftcore_node_poll_ready, and calls that need the disk of a folder, such as
 * raftcore_node_persist and taking a Ready. Other calls on the same node can run meanwhile. A
 * storage callback must not call the node that invoked it (RAFTCORE_ERR_REENTRY), but may use other
 * nodes and any storage. A log function may also call its own node.
 *
 * PROCESS. The library installs no signal handler and no atexit function, and prints nothing except
 * where raftcore_host.h says so, as for a host's warnings. It starts threads only for a host
 * (raftcore_host.h), and for a folder, which may use a short-lived thread to fill its next log file
 * with zeros. If the process runs out of memory, the failing allocation prints a message to
 * standard error and calls abort(). A single length that is too large to allocate gives
 * RAFTCORE_ERR_TOO_LARGE instead. The calls are not async-signal-safe: let a signal handler write
 * to a descriptor of your own. After a fork, only one process may keep using a node; with a folder,
 * it must be the process that opened the folder. The other process may destroy or ignore the node,
 * and must not watch its descriptor, which both share. Fork only while no other thread is inside a
 * call, because its lock would stay locked in the child.
 *
 * OWNERSHIP. A function copies its arguments, unless its comment says otherwise. Results are of two
 * kinds. A Ready and everything it points to belongs to the node. It is valid until it is given
 * back successfully (by raftcore_node_advance, raftcore_node_release, raftcore_node_next or
 * raftcore_node_next_among), or the node is destroyed. Every other object that a function writes to
 * an output argument belongs to the caller, unless its comment says otherwise. The caller frees it
 * with the function that the comment names, never with free(). A destroyed object must not be used.
 * A debug build of the library returns RAFTCORE_ERR_MISUSE for such a call, and aborts on a second
 * destroy; a release build cannot detect either.
 *
 * ERRORS. A call returns RAFTCORE_OK or a negative status. Except for the -5xx group, a failed call
 * leaves the node unchanged; "Status codes" lists the two exceptions that Raft requires. A failed
 * call writes no output other than its error argument, unless its comment says so. A message from a
 * peer can never stop a node.
 *
 * ARGUMENTS. A pointer may be NULL only where its comment says so; otherwise the call returns
 * RAFTCORE_ERR_NULL. Two exceptions hold everywhere: error may be NULL, and (NULL, 0) is an empty
 * array. An unknown value of a kind, flag or option gives RAFTCORE_ERR_ENUM, and so does a nonzero
 * field called reserved. Functions that only read an object take a const pointer.
 *
 * ABI. Programs need not be recompiled within a major version, which the soname contains. A minor
 * version may add functions, constants, and fields at the end of a struct, but never changes the
 * meaning of an existing one. A struct that may grow carries its size. If the caller provides the
 * struct, it sets the first field, struct_size, to the struct's sizeof. Fields that an older
 * program lacks take their defaults, and fields that only a newer program has must be zero. Arrays
 * carry their stride, the distance between elements in bytes: iterate over them with the _at and
 * _next functions. A struct whose comment says "never grows" has a fixed size. For bindings,
 * raftcore_layouts.txt beside this header lists the offsets of all fields.
 *
 * CHAPTERS. The ten functions that most programs need; Version; Status codes; Errors; Bytes; Log
 * entries and hard state; Membership; Snapshots; Messages; Configuration; Storage; Custom storage;
 * Log lines; Durable storage; Application records and membership in a folder; Snapshots as streams;
 * Node; Proposals, reads and membership changes; Ready: what to persist, send and apply; Persisting
 * a Ready; Stepping received messages; Payloads that the program keeps; Asynchronous storage
 * writes; Waiting for a Ready; Status and metrics of a node; Logging; Names and descriptions;
 * Initialisers; Iterating over arrays.
 */

#ifndef RAFTCORE_H
#define RAFTCORE_H

#include <stddef.h>
#include <stdint.h>

/* Initialises the padding field `unused`, which some structs have only on 32-bit ARM. */
#ifdef __arm__
# define RAFTCORE_UNUSED , 0
#else
# define RAFTCORE_UNUSED
#endif

#ifdef __cplusplus
extern "C" {
#endif

/* ------------------------------------------------------------------------------------------------
 * The ten functions that most programs need.
 *
 * Call the first three at startup, and the others in a loop like the one in the overview. The later
 * chapters declare them; raftcore_ready gives the order of the work in a Ready.
 *
 * 1. raftcore_storage_open opens or creates the durable log in a folder. Give every founder the
 *    same list of voters; it is stored when the log is created, and ignored afterwards.
 * 2. raftcore_config_init fills a configuration with the defaults. Set its id afterwards.
 * 3. raftcore_node_create starts or restarts a node on the storage.
 * 4. raftcore_node_tick advances the node's clock. Call it at a regular interval.
 * 5. raftcore_node_step passes a message from a peer to the node.
 * 6. raftcore_node_propose submits a payload for the log.
 * 7. raftcore_node_poll_ready waits for the next Ready: the work to persist, send and apply.
 * 8. raftcore_node_persist stores the Ready's snapshot, entries and hard state.
 * 9. raftcore_node_apply_conf_change_entry applies a committed membership change.
 * 10. raftcore_node_advance reports that the Ready is done.
 *
 * At shutdown, call raftcore_node_destroy and raftcore_storage_destroy. A long-running program also
 * compacts its log, with raftcore_storage_create_snapshot and raftcore_storage_compact. At a
 * restart it must then restore its state from the stored snapshot and set raftcore_config.applied
 * before it creates the node: see raftcore_storage_open.
 *
 * The other forms of step and propose are for batches, for members in one process and for bindings.
 * A C program can skip every function whose comment begins with "For bindings only".
 * --------------------------------------------------------------------------------------------- */

/* ------------------------------------------------------------------------------------------------
 * Version.
 * --------------------------------------------------------------------------------------------- */

/// Major version; raised for incompatible changes.
#define RAFTCORE_VERSION_MAJOR 0
/// Minor version; raised for compatible additions.
#define RAFTCORE_VERSION_MINOR 1
/// Patch version; raised for other compatible releases.
#define RAFTCORE_VERSION_PATCH 3

/// Returns the version of the linked library as a static string, "major.minor.patch".
const char *raftcore_version(void);

/// Returns the version of the linked library as major * 1000000 + minor * 1000 + patch.
uint32_t raftcore_version_number(void);

/* ------------------------------------------------------------------------------------------------
 * Status codes.
 *
 * Every call that can fail returns a raftcore_status: zero for success, and a negative code for an
 * error. The hundreds digit gives the source of the error and the remedy:
 *
 *   -1xx  a peer or the network: drop the message and continue
 *   -2xx  a temporary condition: try again later, or at the leader
 *   -3xx  the caller: fix the bug in the calling program
 *   -4xx  the storage: fix the cause and call again
 *   -5xx  the node has stopped permanently: destroy it and restart from the stored state
 *   -6xx  the operating system: see the errno in the error's detail
 *   -7xx  unknown outcome: a host's command may have been applied, or may still be
 *   -8xx  the state machine: it rejected a command
 *
 * Except for -5xx, a failed call leaves the node unchanged. Two exceptions come from Raft: a
 * message with a higher term still ends the current term, and a heartbeat still counts as contact
 * with its leader. The codes are stable. Later releases may add codes: handle an unknown code by
 * its hundreds digit.
 * --------------------------------------------------------------------------------------------- */

/// The result of a call: RAFTCORE_OK or one of the RAFTCORE_ERR_ numbers.
typedef int32_t raftcore_status;

/// Success.
#define RAFTCORE_OK 0

/// A message was refused. It did not change the node: drop it and continue. The error's detail is
/// one of the RAFTCORE_REFUSAL_ numbers.
#define RAFTCORE_ERR_REFUSED (-100)

/// A proposal, a read or a transfer was not accepted; nothing was appended or sent. Try again later
/// or elsewhere. The error's detail is one of the RAFTCORE_DROP_ numbers.
#define RAFTCORE_ERR_DROPPED (-200)
/// A host did not accept a call: nothing happened and nothing will. It can be repeated.
#define RAFTCORE_ERR_NOT_ACCEPTED (-201)

/// A misuse of the API that has no specific status code.
#define RAFTCORE_ERR_MISUSE (-300)
/// A required pointer is NULL.
#define RAFTCORE_ERR_NULL (-301)
/// A struct_size or stride is smaller than in the first release, or is not a multiple of the
/// struct's alignment. Or a struct_size is above 4096, which means that it was not set. Or the
/// struct is larger than this library's and its extra bytes are not zero.
#define RAFTCORE_ERR_STRUCT_SIZE (-302)
/// A kind, flag or option has an invalid value, or a field that must be zero is not zero.
#define RAFTCORE_ERR_ENUM (-303)
/// The configuration is invalid, or does not match the stored state. The error's detail is one of
/// the RAFTCORE_CONFIG_ numbers.
#define RAFTCORE_ERR_CONFIG (-304)
/// A Ready was requested before the previous one was advanced.
#define RAFTCORE_ERR_READY_OUTSTANDING (-305)
/// The Ready is not the one that is outstanding.
#define RAFTCORE_ERR_STALE_READY (-306)
/// The Ready cannot be advanced, because its entries or snapshot are not in the storage. It stays
/// outstanding: store them and advance again.
#define RAFTCORE_ERR_NOT_PERSISTED (-307)
/// A callback called back into the node that is calling it.
#define RAFTCORE_ERR_REENTRY (-308)
/// The storage is already in use by a node that is not destroyed yet.
#define RAFTCORE_ERR_STORAGE_IN_USE (-309)
/// The call requires a memory storage.
#define RAFTCORE_ERR_NOT_MEMORY (-310)
/// Bootstrapping requires an empty storage.
#define RAFTCORE_ERR_BOOTSTRAPPED (-311)
/// The list of members for bootstrapping is empty or contains a duplicate.
#define RAFTCORE_ERR_PEERS (-312)
/// The node id is not that of a voter: only a voter can become leader.
#define RAFTCORE_ERR_UNKNOWN_PEER (-313)
/// The member id is reserved: it is zero or one of the two highest values.
#define RAFTCORE_ERR_ID (-314)
/// A membership change that cannot be decoded or applied.
#define RAFTCORE_ERR_CONF_CHANGE (-315)
/// A proposal, a read's context or an array is larger than a message or the memory can hold, or a
/// write or an index is larger than the durable log can store.
#define RAFTCORE_ERR_TOO_LARGE (-316)
/// The call does not match this node's async_storage_writes setting.
#define RAFTCORE_ERR_ASYNC_STORAGE_WRITES (-317)
/// The node does not expect this storage response.
#define RAFTCORE_ERR_STORAGE_RESPONSE (-318)
/// The call must be the first one on a new node.
#define RAFTCORE_ERR_NOT_NEW (-319)
/// The storage contains no membership.
#define RAFTCORE_ERR_NO_GROUP (-320)
/// The call requires a storage in a folder.
#define RAFTCORE_ERR_NOT_DURABLE (-321)

/// The storage itself failed. A storage callback that cannot read returns this.
#define RAFTCORE_ERR_STORAGE (-400)
/// The requested entries were compacted into a snapshot.
#define RAFTCORE_ERR_COMPACTED (-401)
/// The requested entries are beyond the end of the log.
#define RAFTCORE_ERR_UNAVAILABLE (-402)
/// The snapshot is still being created: try again later.
#define RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE (-403)
/// The snapshot is not newer than the one that is stored.
#define RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE (-404)
/// Entries would leave a gap in the log.
#define RAFTCORE_ERR_GAP (-405)
/// The storage returned inconsistent data.
#define RAFTCORE_ERR_INCONSISTENT (-406)
/// The requested entries are being read from disk: try again later.
#define RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE (-407)
/// A write or a sync of the folder failed, so what the disk holds is unknown. The folder accepts
/// nothing more: fix the cause, for example free some space, destroy its nodes and storages, and
/// open it again. Nothing that was durable is lost.
#define RAFTCORE_ERR_STOPPED (-408)
/// The disk is full and nothing was written. The pending data stays in memory: free some space, for
/// example by compaction, and repeat the call.
#define RAFTCORE_ERR_DISK_FULL (-409)
/// Stored data is corrupt. Restore the folder from a copy or, if the group has other members,
/// replace this member.
#define RAFTCORE_ERR_DAMAGED (-410)
/// A file of the folder is missing.
#define RAFTCORE_ERR_MISSING_FILE (-411)
/// The folder is open already, in this process or in another.
#define RAFTCORE_ERR_LOCKED (-412)
/// The folder belongs to another program.
#define RAFTCORE_ERR_FOREIGN_FOLDER (-413)
/// A newer release wrote the folder in a format that this one does not know.
#define RAFTCORE_ERR_NEWER_FORMAT (-414)
/// The folder or a file in it cannot be written.
#define RAFTCORE_ERR_READ_ONLY (-415)
/// The folder has no such group.
#define RAFTCORE_ERR_UNKNOWN_GROUP (-416)
/// The group already exists in the folder.
#define RAFTCORE_ERR_GROUP_EXISTS (-417)
/// The snapshot is not stored here: a newer one replaced it, or it never existed.
#define RAFTCORE_ERR_UNKNOWN_SNAPSHOT (-418)
/// The folder was opened before this process was forked: only the parent may use it.
#define RAFTCORE_ERR_FORKED (-419)

/// The node has stopped: its storage returned contradictory data or failed in the middle of a step,
/// or the library detected an internal error. The stored state is intact: destroy the node and
/// create one from it.
#define RAFTCORE_ERR_FAULTED (-500)
/// The call hit a bug in the library. Its node is faulted: every later call returns
/// RAFTCORE_ERR_FAULTED. Please report the error message.
#define RAFTCORE_ERR_PANIC (-501)
/// A host cannot continue, in this group or in all of them: restart the process when the cause is
/// removed.
#define RAFTCORE_ERR_CANNOT_CONTINUE (-502)

/// A system call failed. The error's detail is its errno. With EMFILE, ENFILE or ENOMEM from a
/// folder nothing is lost: repeat the call later, as after RAFTCORE_ERR_DISK_FULL.
#define RAFTCORE_ERR_OS (-600)

/// A host's command may have been applied, or may still be applied. Repeat it only if it was sent
/// with a request id or in a session, and then with the same id or with raftcore_session_repeat.
#define RAFTCORE_ERR_OUTCOME_UNKNOWN (-700)

/// A host's state machine rejected the command without changing its state.
#define RAFTCORE_ERR_REJECTED (-800)

/// Detail of RAFTCORE_ERR_REFUSED: a reason that has no specific code.
#define RAFTCORE_REFUSAL_OTHER 0
/// Detail of RAFTCORE_ERR_REFUSED: the bytes cannot be decoded as a message.
#define RAFTCORE_REFUSAL_MALFORMED 1
/// Detail of RAFTCORE_ERR_REFUSED: this message kind is never sent between members.
#define RAFTCORE_REFUSAL_LOCAL_KIND 2
/// Detail of RAFTCORE_ERR_REFUSED: a response from a node that is not a member.
#define RAFTCORE_REFUSAL_NOT_A_MEMBER 3
/// Detail of RAFTCORE_ERR_REFUSED: the sender's id is the receiver's own.
#define RAFTCORE_REFUSAL_FROM_SELF 4
/// Detail of RAFTCORE_ERR_REFUSED: the message is addressed to another node.
#define RAFTCORE_REFUSAL_MISADDRESSED 5
/// Detail of RAFTCORE_ERR_REFUSED: the message kind requires a term, but the term is zero.
#define RAFTCORE_REFUSAL_MISSING_TERM 6
/// Detail of RAFTCORE_ERR_REFUSED: the message kind carries no term, but a term is set.
#define RAFTCORE_REFUSAL_UNEXPECTED_TERM 7
/// Detail of RAFTCORE_ERR_REFUSED: a proposal without entries.
#define RAFTCORE_REFUSAL_NO_ENTRIES 8
/// Detail of RAFTCORE_ERR_REFUSED: a membership change that no node could apply.
#define RAFTCORE_REFUSAL_BAD_CONF_CHANGE 9
/// Detail of RAFTCORE_ERR_REFUSED: the entries are not consecutive.
#define RAFTCORE_REFUSAL_ENTRY_GAP 10
/// Detail of RAFTCORE_ERR_REFUSED: the terms of the entries decrease.
#define RAFTCORE_REFUSAL_TERM_REGRESSION 11
/// Detail of RAFTCORE_ERR_REFUSED: an entry's term is above the message's term.
#define RAFTCORE_REFUSAL_TERM_ABOVE_MESSAGE 12
/// Detail of RAFTCORE_ERR_REFUSED: an entry contradicts one that is committed here.
#define RAFTCORE_REFUSAL_CONFLICT_WITH_COMMITTED 13
/// Detail of RAFTCORE_ERR_REFUSED: a heartbeat's commit index is beyond this node's log. The usual
/// cause is that this member lost its disk: it must rejoin under a new id.
#define RAFTCORE_REFUSAL_COMMIT_BEYOND_LOG 14
/// Detail of RAFTCORE_ERR_REFUSED: an index is implausibly large.
#define RAFTCORE_REFUSAL_INDEX_LIMIT 15
/// Detail of RAFTCORE_ERR_REFUSED: a term is implausibly large.
#define RAFTCORE_REFUSAL_TERM_LIMIT 16
/// Detail of RAFTCORE_ERR_REFUSED: a snapshot without content.
#define RAFTCORE_REFUSAL_EMPTY_SNAPSHOT 17
/// Detail of RAFTCORE_ERR_REFUSED: the snapshot's term is above the message's term.
#define RAFTCORE_REFUSAL_SNAPSHOT_ABOVE_MESSAGE 18
/// Detail of RAFTCORE_ERR_REFUSED: the snapshot's membership is invalid.
#define RAFTCORE_REFUSAL_BAD_MEMBERSHIP 19
/// Detail of RAFTCORE_ERR_REFUSED: the response acknowledges an index beyond the leader's log.
#define RAFTCORE_REFUSAL_ACKNOWLEDGED_BEYOND_LOG 20
/// Detail of RAFTCORE_ERR_REFUSED: a heartbeat response echoes a context that this leader never
/// sent.
#define RAFTCORE_REFUSAL_BAD_READ_POSITION 21
/// Detail of RAFTCORE_ERR_REFUSED: a read request has no sender, or does not have exactly one
/// context.
#define RAFTCORE_REFUSAL_BAD_READ_REQUEST 22
/// Detail of RAFTCORE_ERR_REFUSED: too many reads are pending.
#define RAFTCORE_REFUSAL_TOO_MANY_READS 23

/// Detail of RAFTCORE_ERR_DROPPED: a reason that has no specific code.
#define RAFTCORE_DROP_OTHER 0
/// Detail of RAFTCORE_ERR_DROPPED: this node knows no leader.
#define RAFTCORE_DROP_NO_LEADER 1
/// Detail of RAFTCORE_ERR_DROPPED: the leader is transferring its leadership.
#define RAFTCORE_DROP_TRANSFERRING 2
/// Detail of RAFTCORE_ERR_DROPPED: too many bytes are proposed and not applied yet.
#define RAFTCORE_DROP_TOO_MUCH_UNCOMMITTED 3
/// Detail of RAFTCORE_ERR_DROPPED: this node is the leader but was removed from the group.
#define RAFTCORE_DROP_NOT_A_MEMBER 4
/// Detail of RAFTCORE_ERR_DROPPED: this node is not the leader, and may not forward the proposal:
/// forwarding is disabled, or the program keeps the payloads in its own memory.
#define RAFTCORE_DROP_FORWARDING_DISABLED 5
/// Detail of RAFTCORE_ERR_DROPPED: too many reads are pending.
#define RAFTCORE_DROP_TOO_MANY_READS 6

/// Detail of RAFTCORE_ERR_MISUSE: a reason that has no specific code.
#define RAFTCORE_MISUSE_OTHER 0
/// Detail of RAFTCORE_ERR_MISUSE: the request id was used for another command.
#define RAFTCORE_MISUSE_REQUEST_ID_REUSED 1

/// Detail of RAFTCORE_ERR_CONFIG: a reason that has no specific code.
#define RAFTCORE_CONFIG_OTHER 0
/// Detail of RAFTCORE_ERR_CONFIG: the id is zero or reserved.
#define RAFTCORE_CONFIG_ID 1
/// Detail of RAFTCORE_ERR_CONFIG: heartbeat_interval_ticks is zero.
#define RAFTCORE_CONFIG_HEARTBEAT 2
/// Detail of RAFTCORE_ERR_CONFIG: election_timeout_ticks is not above heartbeat_interval_ticks.
#define RAFTCORE_CONFIG_ELECTION 3
/// Detail of RAFTCORE_ERR_CONFIG: max_inflight_messages is zero.
#define RAFTCORE_CONFIG_INFLIGHT 4
/// Detail of RAFTCORE_ERR_CONFIG: max_inflight_bytes is below max_message_bytes.
#define RAFTCORE_CONFIG_INFLIGHT_BYTES 5
/// Detail of RAFTCORE_ERR_CONFIG: max_pending_reads is zero.
#define RAFTCORE_CONFIG_PENDING_READS 6
/// Detail of RAFTCORE_ERR_CONFIG: lease-based reads without check_quorum.
#define RAFTCORE_CONFIG_LEASE 7
/// Detail of RAFTCORE_ERR_CONFIG: the stored membership is invalid.
#define RAFTCORE_CONFIG_STORED_MEMBERSHIP 8
/// Detail of RAFTCORE_ERR_CONFIG: the stored commit index is outside the stored log.
#define RAFTCORE_CONFIG_STORED_COMMIT 9
/// Detail of RAFTCORE_ERR_CONFIG: raftcore_config.applied is outside the stored log.
#define RAFTCORE_CONFIG_APPLIED 10
/// Detail of RAFTCORE_ERR_CONFIG: the stored log has a gap, or its terms decrease.
#define RAFTCORE_CONFIG_STORED_LOG 11
/// Detail of RAFTCORE_ERR_CONFIG: membership_index is outside the stored log.
#define RAFTCORE_CONFIG_MEMBERSHIP_INDEX 12
/// Detail of RAFTCORE_ERR_CONFIG: the stored membership lacks a change up to applied, because it is
/// outdated or the application vetoed the change. Store the membership after that entry, and its
/// index.
#define RAFTCORE_CONFIG_MEMBERSHIP_OUTDATED 13

/* ------------------------------------------------------------------------------------------------
 * Errors.
 *
 * Every call that can fail takes a raftcore_error as its last argument, which may be NULL. The
 * call writes the message into that struct, so nothing needs to be freed, and the message stays
 * correct when a goroutine or a coroutine moves to another thread. A program that stays on one
 * thread can pass NULL and call raftcore_last_error afterwards. raftcore_last_error also returns
 * the full message if it is too long for the struct.
 * --------------------------------------------------------------------------------------------- */

/// The size of raftcore_error.message in bytes, including the terminating NUL.
#define RAFTCORE_ERROR_MESSAGE_SIZE 256

/// Describes why a call failed. The caller sets struct_size and passes the struct's address. A call
/// writes to it only if it returns something other than RAFTCORE_OK.
///
///     raftcore_error error = {.struct_size = sizeof error};
///     if (raftcore_node_tick(node, &error) != RAFTCORE_OK) fputs(error.message, stderr);
typedef struct raftcore_error {
    /// sizeof(raftcore_error), set by the caller.
    size_t struct_size;
    /// The status that the call returned.
    raftcore_status status;
    /// Depending on the status: a RAFTCORE_REFUSAL_, RAFTCORE_DROP_, RAFTCORE_MISUSE_ or
    /// RAFTCORE_CONFIG_ constant, or an errno. Otherwise zero.
    int32_t detail;
    /// The error message, in UTF-8 and NUL-terminated. Its wording may change. A message that does
    /// not fit is truncated at a character boundary and ends with "[...]"; raftcore_last_error
    /// returns the full message.
    char message[RAFTCORE_ERROR_MESSAGE_SIZE];
} raftcore_error;

/// Returns a short description of a status: a static string that is never NULL and must not be
/// freed. Returns "unknown status" for an unknown code.
const char *raftcore_status_text(raftcore_status status);

/// Returns the full error message of the last call that failed on this thread, or "" if none has
/// failed. The string can have any length and must not be freed. It is valid until this thread
/// fails another call, calls raftcore_error_set_message, or exits.
const char *raftcore_last_error(void);

/// Sets the error message of a storage callback. text is copied and can have any length. The call
/// that invoked the callback then fails with the full message, which raftcore_last_error also
/// returns. Does nothing if an argument is NULL.
void raftcore_error_set_message(raftcore_error *error, const char *text);

/* ------------------------------------------------------------------------------------------------
 * Bytes.
 * --------------------------------------------------------------------------------------------- */

/// Borrowed bytes. The pair (NULL, 0) is an empty slice.
/// This struct never grows: no fields will be added.
typedef struct raftcore_slice {
    /// The first byte; may be NULL when len is 0.
    const uint8_t *data;
    /// The length in bytes.
    size_t len;
} raftcore_slice;

/// A borrowed array of member ids.
/// This struct never grows: no fields will be added.
typedef struct raftcore_ids {
    /// The first id; may be NULL when count is 0.
    const uint64_t *items;
    /// The number of ids.
    size_t count;
} raftcore_ids;

/// Bytes that the library allocated. The caller owns them and frees them with raftcore_buffer_free.
/// They are followed by a NUL that len does not count, so text can be read as a C string.
/// This struct never grows: no fields will be added.
typedef struct raftcore_buffer {
    /// The first byte. Not NULL in a buffer that a call filled.
    const uint8_t *data;
    /// The length in bytes.
    size_t len;
    /// Private to the library.
    void *owner;
} raftcore_buffer;

/// Frees the contents of a buffer and resets it to empty. NULL and an empty buffer are allowed.
void raftcore_buffer_free(raftcore_buffer *buffer);

/* ------------------------------------------------------------------------------------------------
 * Log entries and hard state.
 * --------------------------------------------------------------------------------------------- */

/// The kind of an entry, which determines the format of its data.
typedef int32_t raftcore_entry_kind;
/// The application's own bytes; empty in a new leader's first entry.
#define RAFTCORE_ENTRY_NORMAL 0
/// A membership change of one member. Pass it to raftcore_node_apply_conf_change_entry.
#define RAFTCORE_ENTRY_CONF_CHANGE 1
/// A membership change in its general form; without data it leaves a joint configuration. Pass it
/// to raftcore_node_apply_conf_change_entry.
#define RAFTCORE_ENTRY_CONF_CHANGE_V2 2

/// One entry of the log. Later releases may append fields, so iterate with the array's stride. The
/// library reads appended fields only from arrays, not where a call takes a single entry.
typedef struct raftcore_entry {
    /// The term of the leader that created it.
    uint64_t term;
    /// The entry's log index, counted from 1.
    uint64_t index;
    /// The payload. A NULL pointer with a nonzero length marks a payload that the program keeps:
    /// see raftcore_node_propose_kept and raftcore_node_step_kept.
    raftcore_slice data;
    /// The kind of the entry: a RAFTCORE_ENTRY_ constant.
    raftcore_entry_kind kind;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_entry;

/// An array of entries in log order. Index it with raftcore_entry_at. When you pass one in, set
/// stride to sizeof(raftcore_entry).
typedef struct raftcore_entries {
    /// The first element; may be NULL when count is 0.
    const raftcore_entry *items;
    /// The number of elements.
    size_t count;
    /// The distance between consecutive elements in bytes.
    size_t stride;
} raftcore_entries;

/// The state that must be durable before a message that depends on it is sent.
/// This struct never grows: no fields will be added.
typedef struct raftcore_hard_state {
    /// The latest term this node has seen.
    uint64_t term;
    /// The id of the member that this node voted for in that term, or zero.
    uint64_t vote;
    /// The highest index known to be committed.
    uint64_t commit;
} raftcore_hard_state;

/// Encodes an entry as raftpb.Entry, for a log on disk. The caller owns the buffer and frees it
/// with raftcore_buffer_free.
raftcore_status raftcore_entry_encode(const raftcore_entry *entry,
                                      raftcore_buffer *out,
                                      raftcore_error *error);

/// Decodes count encoded entries, for a program that reads its log at start and gives it to
/// raftcore_storage_append. The caller owns them and frees them with raftcore_entries_destroy.
/// Fails with RAFTCORE_ERR_REFUSED when one of them cannot be decoded.
raftcore_status raftcore_entries_decode(const raftcore_slice *encoded,
                                        size_t count,
                                        raftcore_entries **out,
                                        raftcore_error *error);

/// Encodes a hard state as raftpb.HardState. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
raftcore_status raftcore_hard_state_encode(const raftcore_hard_state *hard_state,
                                           raftcore_buffer *out,
                                           raftcore_error *error);

/// Decodes a hard state. Fails with RAFTCORE_ERR_REFUSED when the bytes cannot be decoded.
raftcore_status raftcore_hard_state_decode(const void *data,
                                           size_t len,
                                           raftcore_hard_state *out,
                                           raftcore_error *error);

/// Frees entries that a call returned for the caller to own. NULL is allowed.
void raftcore_entries_destroy(raftcore_entries *entries);

/* ------------------------------------------------------------------------------------------------
 * Membership.
 * --------------------------------------------------------------------------------------------- */

/// The members of a group.
typedef struct raftcore_conf_state {
    /// sizeof(raftcore_conf_state), set by the code that fills the struct.
    size_t struct_size;
    /// The voters. In a joint configuration, these are the incoming voters.
    raftcore_ids voters;
    /// Members that receive the log and do not count in any quorum.
    raftcore_ids learners;
    /// The outgoing voters of a joint configuration; otherwise empty.
    raftcore_ids voters_outgoing;
    /// Outgoing voters that become learners when the joint configuration is left.
    raftcore_ids learners_next;
    /// 1 if the leader leaves the joint configuration automatically; otherwise 0.
    uint32_t auto_leave;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_conf_state;

/// The operation in one step of a membership change.
typedef int32_t raftcore_conf_change_kind;
/// Adds the member as a voter, or promotes a learner.
#define RAFTCORE_CONF_CHANGE_ADD_VOTER 0
/// Removes the member from the group.
#define RAFTCORE_CONF_CHANGE_REMOVE 1
/// Changes no role. The step carries a context for the application, for example a new address.
#define RAFTCORE_CONF_CHANGE_UPDATE 2
/// Adds the member as a learner, or demotes a voter.
#define RAFTCORE_CONF_CHANGE_ADD_LEARNER 3

/// How a change of several members is carried out.
typedef int32_t raftcore_transition;
/// A single step is applied directly. Several steps use a joint configuration, which the leader
/// leaves automatically.
#define RAFTCORE_TRANSITION_AUTO 0
/// Always uses a joint configuration, which the leader leaves automatically.
#define RAFTCORE_TRANSITION_JOINT_IMPLICIT 1
/// Always uses a joint configuration, which the application leaves by proposing a change without
/// steps.
#define RAFTCORE_TRANSITION_JOINT_EXPLICIT 2

/// The form in which a membership change is stored in the log.
typedef int32_t raftcore_conf_change_form;
/// The one-member form if there is one step and the transition is AUTO; otherwise the general form.
#define RAFTCORE_CONF_CHANGE_FORM_AUTO 0
/// The one-member form: exactly one step, transition AUTO. Its entry is a
/// RAFTCORE_ENTRY_CONF_CHANGE.
#define RAFTCORE_CONF_CHANGE_FORM_V1 1
/// The general form. Its entry is a RAFTCORE_ENTRY_CONF_CHANGE_V2.
#define RAFTCORE_CONF_CHANGE_FORM_V2 2

/// One step of a membership change.
/// This struct never grows: no fields will be added.
typedef struct raftcore_conf_change_step {
    /// The member's id. When applying a change, set it to zero to reject the step.
    uint64_t node;
    /// The operation: a RAFTCORE_CONF_CHANGE_ constant.
    raftcore_conf_change_kind kind;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_conf_change_step;

/// A membership change. Without steps and with transition AUTO it leaves a joint configuration.
///
///     raftcore_conf_change_step add = {.node = 4, .kind = RAFTCORE_CONF_CHANGE_ADD_VOTER};
///     raftcore_conf_change change = {
///         .struct_size = sizeof change, .steps = &add, .step_count = 1};
typedef struct raftcore_conf_change {
    /// sizeof(raftcore_conf_change), set by the code that fills the struct.
    size_t struct_size;
    /// The stored form: a RAFTCORE_CONF_CHANGE_FORM_ constant.
    raftcore_conf_change_form form;
    /// The use of a joint configuration: a RAFTCORE_TRANSITION_ constant.
    raftcore_transition transition;
    /// The steps, in order; may be NULL when step_count is 0.
    const raftcore_conf_change_step *steps;
    /// The number of elements.
    size_t step_count;
    /// For the application's own use, for example the new member's address.
    raftcore_slice context;
    /// For the application's own use; stored only in the one-member form.
    uint64_t id;
} raftcore_conf_change;

/// Decodes the membership change of a committed entry from its kind and its data. The caller owns
/// the change and frees it with raftcore_conf_change_destroy. Fails with RAFTCORE_ERR_REFUSED when
/// the bytes cannot be decoded, RAFTCORE_ERR_ENUM when the kind is not a membership change.
raftcore_status raftcore_conf_change_decode(raftcore_entry_kind kind,
                                            const void *data,
                                            size_t len,
                                            raftcore_conf_change **out,
                                            raftcore_error *error);

/// Encodes a membership change as the payload of an entry, whose kind is written to entry_kind
/// (may be NULL). The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_conf_change_encode(const raftcore_conf_change *change,
                                            raftcore_buffer *out,
                                            raftcore_entry_kind *entry_kind,
                                            raftcore_error *error);

/// Frees a membership change that a call returned for the caller to own. NULL is allowed.
void raftcore_conf_change_destroy(raftcore_conf_change *change);

/// Encodes a membership as raftpb.ConfState. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
raftcore_status raftcore_conf_state_encode(const raftcore_conf_state *conf_state,
                                           raftcore_buffer *out,
                                           raftcore_error *error);

/// Decodes a membership. The caller owns it and frees it with raftcore_conf_state_destroy. Fails
/// with RAFTCORE_ERR_REFUSED when the bytes cannot be decoded.
raftcore_status raftcore_conf_state_decode(const void *data,
                                           size_t len,
                                           raftcore_conf_state **out,
                                           raftcore_error *error);

/// Frees a membership that a call returned for the caller to own. NULL is allowed.
void raftcore_conf_state_destroy(raftcore_conf_state *conf_state);

/* ------------------------------------------------------------------------------------------------
 * Snapshots.
 * --------------------------------------------------------------------------------------------- */

/// The application's state at a log index, which replaces the log up to that index.
typedef struct raftcore_snapshot {
    /// sizeof(raftcore_snapshot), set by the code that fills the struct.
    size_t struct_size;
    /// The index of the last entry that it contains.
    uint64_t index;
    /// The term of that entry.
    uint64_t term;
    /// The membership after that entry. Not NULL.
    const raftcore_conf_state *conf_state;
    /// The application's state, in the application's own format.
    raftcore_slice data;
#if defined(__arm__)
    /// Explicit padding on 32-bit ARM, so that fields added later always increase the struct's
    /// size.
    uint32_t unused;
#endif
} raftcore_snapshot;

/// Encodes a snapshot as raftpb.Snapshot. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
raftcore_status raftcore_snapshot_encode(const raftcore_snapshot *snapshot,
                                         raftcore_buffer *out,
                                         raftcore_error *error);

/// Decodes a snapshot. The caller owns it and frees it with raftcore_snapshot_destroy. Fails with
/// RAFTCORE_ERR_REFUSED when the bytes cannot be decoded.
raftcore_status raftcore_snapshot_decode(const void *data,
                                         size_t len,
                                         raftcore_snapshot **out,
                                         raftcore_error *error);

/// Frees a snapshot that a call returned for the caller to own. NULL is allowed.
void raftcore_snapshot_destroy(raftcore_snapshot *snapshot);

/* ------------------------------------------------------------------------------------------------
 * Messages.
 *
 * A node addresses its messages by member id; the application delivers them. The network may lose,
 * repeat, delay and reorder them. Usually the application sends the encoded bytes (raftpb.Message,
 * the format of etcd's raft) as they are, and passes what arrives to raftcore_node_step. The
 * fields to and kind give the receiver and the kind of the message.
 * --------------------------------------------------------------------------------------------- */

/// The kind of a message. The numbers are those on the wire. The last two never leave a node: they
/// are the responses of storage threads.
typedef int32_t raftcore_message_kind;
/// A proposal that a follower forwards to the leader.
#define RAFTCORE_MESSAGE_PROPOSE 2
/// Entries from the leader.
#define RAFTCORE_MESSAGE_APPEND 3
/// The response to an append or a snapshot.
#define RAFTCORE_MESSAGE_APPEND_RESPONSE 4
/// A request for a vote.
#define RAFTCORE_MESSAGE_VOTE 5
/// The response to a vote request.
#define RAFTCORE_MESSAGE_VOTE_RESPONSE 6
/// A snapshot for a member that is behind the leader's log. It can be large: send it on a separate
/// connection, and report the result with raftcore_node_report_snapshot.
#define RAFTCORE_MESSAGE_SNAPSHOT 7
/// A heartbeat from the leader.
#define RAFTCORE_MESSAGE_HEARTBEAT 8
/// The response to a heartbeat.
#define RAFTCORE_MESSAGE_HEARTBEAT_RESPONSE 9
/// A request to transfer leadership to the member in the field from.
#define RAFTCORE_MESSAGE_TRANSFER_LEADER 13
/// Tells the receiver to start an election immediately.
#define RAFTCORE_MESSAGE_TIMEOUT_NOW 14
/// A request for a read index, passed on to the leader.
#define RAFTCORE_MESSAGE_READ_INDEX 15
/// The leader's response to a read index request.
#define RAFTCORE_MESSAGE_READ_INDEX_RESPONSE 16
/// Asks whether the receiver would vote for the sender.
#define RAFTCORE_MESSAGE_PRE_VOTE 17
/// The response to a pre-vote request.
#define RAFTCORE_MESSAGE_PRE_VOTE_RESPONSE 18
/// Reports to the same node that entries or a snapshot are durable. Only with asynchronous storage
/// writes.
#define RAFTCORE_MESSAGE_STORAGE_APPEND_RESPONSE 20
/// Reports to the same node that entries are applied. Only with asynchronous storage writes.
#define RAFTCORE_MESSAGE_STORAGE_APPLY_RESPONSE 22

/// A message from one member to another. Fields that its kind does not use are zero or empty. Later
/// releases may append fields, so iterate with the array's stride. The library reads appended
/// fields only from arrays, not where a call takes a single message.
typedef struct raftcore_message {
    /// The receiver.
    uint64_t to;
    /// The sender. In a leadership transfer it is the target, and in a forwarded proposal or read
    /// it is the member where the request started.
    uint64_t from;
    /// The sender's term. In a pre-vote it is the term that the election would have. Zero in
    /// proposals and reads.
    uint64_t term;
    /// The term of the entry at index. In a rejection it is the follower's term at reject_hint.
    uint64_t log_term;
    /// In an append: the index before its entries. In a vote request: the candidate's last index.
    /// In an append response: the acknowledged or rejected index. In a read response: the read
    /// index.
    uint64_t index;
    /// The sender's commit index, in appends and heartbeats.
    uint64_t commit;
    /// Unused. It is part of the wire format.
    uint64_t vote;
    /// In a rejection: the highest index at which the logs could match.
    uint64_t reject_hint;
    /// The kind of the message: a RAFTCORE_MESSAGE_ constant.
    raftcore_message_kind kind;
    /// 1 in a rejection; otherwise 0.
    uint32_t reject;
    /// The whole message, ready to send. Empty without RAFTCORE_FORM_ENCODED.
    raftcore_slice encoded;
    /// In a heartbeat or a read: bytes that the response returns unchanged. In a vote request:
    /// marks an election that a leadership transfer started. Empty without RAFTCORE_FORM_FIELDS.
    raftcore_slice context;
    /// The entries that a proposal or an append carries. Empty without RAFTCORE_FORM_FIELDS.
    raftcore_entries entries;
    /// The snapshot that it carries, or NULL. NULL without RAFTCORE_FORM_FIELDS.
    const raftcore_snapshot *snapshot;
    /// Nonzero only with asynchronous storage writes. Do not send such a message: pass this number
    /// to raftcore_node_storage_response on the same node.
    uint64_t response_number;
} raftcore_message;

/// An array of messages in the order in which they must be sent. Index it with raftcore_message_at.
typedef struct raftcore_messages {
    /// The first element; may be NULL when count is 0.
    const raftcore_message *items;
    /// The number of elements.
    size_t count;
    /// The distance between consecutive elements in bytes.
    size_t stride;
} raftcore_messages;

/// Writes the kind of an encoded message to kind. It is for servers that accept only some kinds, or
/// use separate connections for some. It does not decode or copy the message, so it can succeed for
/// bytes that raftcore_node_step refuses. Fails with RAFTCORE_ERR_REFUSED when the bytes have no
/// valid kind.
raftcore_status raftcore_message_kind_of(const void *data,
                                         size_t len,
                                         raftcore_message_kind *kind,
                                         raftcore_error *error);

/// Decodes a message, for a program that wants to see its fields before it steps it. The caller
/// owns it and frees it with raftcore_message_destroy. Fails with RAFTCORE_ERR_REFUSED when the
/// bytes cannot be decoded.
raftcore_status raftcore_message_decode(const void *data,
                                        size_t len,
                                        raftcore_message **out,
                                        raftcore_error *error);

/// Encodes a message from its fields, for a program that changed or created one. The field encoded
/// is ignored. The caller owns the buffer and frees it with raftcore_buffer_free. Fails with
/// RAFTCORE_ERR_REFUSED when the fields do not form a valid message.
raftcore_status raftcore_message_encode(const raftcore_message *message,
                                        raftcore_buffer *out,
                                        raftcore_error *error);

/// Frees a message that a call returned for the caller to own. NULL is allowed.
void raftcore_message_destroy(raftcore_message *message);

/// Describes an encoded message in one line, for a log. The wording may change. The caller owns the
/// buffer and frees it with raftcore_buffer_free. Fails with RAFTCORE_ERR_REFUSED when the bytes
/// cannot be decoded.
raftcore_status raftcore_message_describe(const void *data,
                                          size_t len,
                                          raftcore_buffer *out,
                                          raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Configuration.
 * --------------------------------------------------------------------------------------------- */

/// How reads are confirmed.
typedef int32_t raftcore_read_only;
/// The leader sends a round of heartbeats to confirm that it still leads. Safe with any clocks.
#define RAFTCORE_READ_ONLY_SAFE 0
/// No heartbeats are needed while the leader holds a lease: a quorum has answered heartbeats that
/// it sent less than an election timeout ago, and members that answered do not vote for that long.
/// Linearizable if the tick durations of any two members differ by less than 10%; a process that is
/// paused counts as a slow clock. Without a lease, reads use heartbeats. Leases need an election
/// timeout of at least four ticks.
#define RAFTCORE_READ_ONLY_LEASE_BASED 1
/// As in etcd's raft: a leader serves reads without heartbeats and without checking a lease. Reads
/// can be stale with any clocks. For groups with nodes of etcd's raft that use this mode.
#define RAFTCORE_READ_ONLY_LEASE_UNVERIFIED 2

/// Bit of message_forms: messages in a Ready come as encoded bytes, ready to send.
#define RAFTCORE_FORM_ENCODED 1
/// Bit of message_forms: messages in a Ready come with their context, entries and snapshot. Their
/// numeric fields are always set.
#define RAFTCORE_FORM_FIELDS 2

/// The configuration of a node. Fill it with raftcore_config_init, then set id and any other
/// fields. Flags are 1 or 0.
typedef struct raftcore_config {
    /// sizeof(raftcore_config), set by raftcore_config_init.
    size_t struct_size;
    /// This node's id. It must not be zero, one of the two highest values, or an id that was used
    /// before. A node that lost its disk must rejoin under a new id. No default.
    uint64_t id;
    /// Seeds the randomized election timeouts. Default: from the operating system's randomness. A
    /// fixed seed makes a simulation repeatable.
    uint64_t seed;
    /// The index of the last entry that the application's state contains at a restart, from its own
    /// durable state or from the snapshot that it restored. Entries up to this index are not
    /// returned again, and count as committed even if the stored commit index is lower. Default 0:
    /// the application gets every entry that is still in the log, including entries that the stored
    /// snapshot contains. See also membership_index.
    uint64_t applied;
    /// The maximum size in bytes of the entries in one append message; at least one entry is always
    /// sent. Zero: one entry per message. Default 1 MiB.
    uint64_t max_message_bytes;
    /// The maximum size in bytes of all committed entries that were handed out and are not yet
    /// acknowledged as applied; at least one entry is always handed out. Default 0: as
    /// max_message_bytes.
    uint64_t max_committed_bytes_per_ready;
    /// The maximum size in bytes of the payloads that a leader holds proposed and not yet applied;
    /// above it proposals are dropped. Default 0: no limit.
    uint64_t max_uncommitted_bytes;
    /// The maximum number of append messages in flight to one member. Default 256.
    uint64_t max_inflight_messages;
    /// The maximum payload bytes in flight to one member; at least max_message_bytes. Default 0: no
    /// limit.
    uint64_t max_inflight_bytes;
    /// The maximum number of reads that a leader keeps waiting for confirmation. Default 65536.
    uint64_t max_pending_reads;
    /// Ticks without a message from a leader after which a follower campaigns; the actual timeout
    /// is drawn from n to 2n - 1. Ten heartbeat intervals are a good value. Default 10.
    uint32_t election_timeout_ticks;
    /// Ticks between a leader's heartbeats. Default 1.
    uint32_t heartbeat_interval_ticks;
    /// How reads are confirmed: RAFTCORE_READ_ONLY_. Leases need check_quorum, and the same setting
    /// on all members. Default safe.
    raftcore_read_only read_only;
    /// The forms of the messages in a Ready: RAFTCORE_FORM_ bits. With 0, messages have only their
    /// numeric fields, which is enough for raftcore_node_deliver between members in one process.
    /// Default: both forms.
    uint32_t message_forms;
    /// A leader that does not hear from a quorum within an election timeout steps down, and
    /// members that hear from a leader refuse votes. Default 1.
    uint32_t check_quorum;
    /// Ask whether an election could be won before raising the term, so that a member that was
    /// cut off does not disturb the group when it returns. Default 1.
    uint32_t pre_vote;
    /// Whether a follower passes proposals on to the leader. Default 1.
    uint32_t forward_proposals;
    /// Whether a leader replaces a membership change that is not allowed in the current
    /// configuration with an empty entry. Use 0 only if the application checks this itself. Default
    /// 1.
    uint32_t validate_conf_changes;
    /// Whether a leader that is removed or demoted steps down when it applies the change. Keep it
    /// running until the others have elected a leader: they may need its vote. 0: a removed leader
    /// drops every proposal, and prevents an election until the program stops it. Default 1.
    uint32_t step_down_on_removal;
    /// Whether requests for votes wait until the term, the vote and the log that they refer to are
    /// durable. 0 is the behaviour of etcd's raft, where a candidate that crashes before its write
    /// can restart and count a vote that was given to its longer log. Default 1.
    uint32_t votes_wait_for_sync;
    /// Whether the application persists and applies in threads of its own, and passes on the
    /// responses that come with the work, instead of advancing each Ready: see "Asynchronous
    /// storage writes". Default 0.
    uint32_t async_storage_writes;
    /// Whether a leader builds its appends when the Ready is taken: one for each member, with
    /// everything that was proposed, acknowledged and committed meanwhile. Likewise all reads that
    /// were requested meanwhile share one round of heartbeats. 0 is the behaviour of etcd's raft:
    /// each proposal, commit and read creates its own message. With 1, a follower also does not
    /// respond to an append that only raises its commit index. Default 1.
    uint32_t coalesce_appends;
    /// Whether each Ready is put into the memory storage as it is taken, so that
    /// raftcore_node_persist need not be called. The memory storage is then ahead of the disk,
    /// which is harmless: it is lost with the process, and nothing counts as durable before the
    /// Ready is advanced. RAFTCORE_ERR_NOT_MEMORY with another storage. Default 0.
    uint32_t auto_persist;
    /// Reserved; always zero.
    uint32_t reserved;
    /// The index up to which the stored membership is valid: the last entry whose membership change
    /// it contains, or that the application rejected. Store it together with the membership. Later
    /// changes up to applied are read from the log. Default RAFTCORE_INDEX_UNKNOWN: if the
    /// membership comes from the memory storage's snapshot, the node uses that snapshot's index.
    /// Otherwise the node refuses to start unless the membership is the result of the changes up to
    /// applied, or up to a later committed entry.
    uint64_t membership_index;
    /// Whether a request of an earlier term is always answered with the current term. 0 is the
    /// behaviour of etcd's raft: without both check_quorum and pre_vote a leader or a candidate may
    /// never learn of the later term, and the group can stall without a leader. Default 1.
    uint32_t answer_stale_requests;
    /// The number of ticks after which a leader assumes that a snapshot without a reported outcome
    /// is lost, and sends it again if the member still lacks it. The timeout doubles with each
    /// retry. During a longer transfer, report RAFTCORE_SNAPSHOT_SENDING. 0 waits forever, as
    /// etcd's raft does. Default 500.
    uint32_t snapshot_timeout_ticks;
} raftcore_config;

/// The value of raftcore_config.membership_index for a program that has not stored that index.
#define RAFTCORE_INDEX_UNKNOWN UINT64_MAX

/// Fills a configuration with the defaults and a fresh seed. struct_size is
/// sizeof(raftcore_config). Fails with RAFTCORE_ERR_OS when the operating system returns no
/// randomness.
raftcore_status raftcore_config_init(raftcore_config *config,
                                     size_t struct_size,
                                     raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Storage.
 *
 * A node reads its log from a storage, and never writes to it. The application writes each Ready
 * to the storage with raftcore_node_persist. There are three kinds of storage:
 *
 * - a durable storage in a folder on disk: see raftcore_storage_open;
 * - a memory storage, for tests and for applications that write their own log and load it into the
 *   storage at startup;
 * - a table of callbacks that read the application's own log.
 *
 * A storage is used by one node at a time. It is reference-counted: node and application may
 * destroy it in either order. Its functions may be called from any thread while a node uses it.
 * Functions that write fail with RAFTCORE_ERR_NOT_MEMORY when it is a table of callbacks. In a
 * folder, raftcore_storage_append, raftcore_storage_set_hard_state and
 * raftcore_storage_apply_snapshot sync before they return. Other writes are durable after the next
 * sync. A write to a folder can fail as raftcore_folder_sync does, and is retried in the same way.
 * --------------------------------------------------------------------------------------------- */

/// A stored log.
typedef struct raftcore_storage raftcore_storage;

/// Creates an empty memory storage and writes its address to out. conf_state is NULL for a new
/// member and for a group that is bootstrapped; otherwise it is the group's initial membership. The
/// caller owns the storage and frees it with raftcore_storage_destroy.
raftcore_status raftcore_storage_create_memory(const raftcore_conf_state *conf_state,
                                               raftcore_storage **out,
                                               raftcore_error *error);

/// Destroys a handle of a storage. A node that uses the storage keeps it alive. NULL is allowed;
/// the pointer must not be used afterwards.
void raftcore_storage_destroy(raftcore_storage *storage);

/// For bindings only. Allows several nodes on the storage at a time (1), or refuses a second node
/// (0, the default). In a garbage-collected language, a program may create a new node on the
/// storage of an old node that is unused but not destroyed yet. Two nodes that both run would
/// corrupt the log.
raftcore_status raftcore_storage_set_shared(raftcore_storage *storage,
                                            uint32_t shared,
                                            raftcore_error *error);

/// Appends entries, which must be consecutive. They replace the stored entries from their first
/// index on. The payloads are copied. RAFTCORE_ERR_GAP when they do not follow the log without a
/// gap.
raftcore_status raftcore_storage_append(raftcore_storage *storage,
                                        const raftcore_entries *entries,
                                        raftcore_error *error);

/// Sets the membership that a new node starts with. It is for programs that store the membership
/// beside their own state and set raftcore_config.applied. A running node does not read it again,
/// but raftcore_storage_create_snapshot does: if it is the node's current membership, the snapshot
/// omits the changes that were vetoed so far. A folder does not store it: call this at each start,
/// or see raftcore_storage_write_membership.
raftcore_status raftcore_storage_set_conf_state(raftcore_storage *storage,
                                                const raftcore_conf_state *conf_state,
                                                raftcore_error *error);

/// Sets the hard state.
raftcore_status raftcore_storage_set_hard_state(raftcore_storage *storage,
                                                const raftcore_hard_state *hard_state,
                                                raftcore_error *error);

/// Replaces the whole log by a snapshot. The data is copied. RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE
/// when it is not newer than the stored one.
raftcore_status raftcore_storage_apply_snapshot(raftcore_storage *storage,
                                                const raftcore_snapshot *snapshot,
                                                raftcore_error *error);

/// Creates a snapshot of the application's state after index, which must be applied. The log is
/// unchanged until raftcore_storage_compact. conf_state is the membership after index, as
/// raftcore_node_apply_conf_change_entry last returned it. NULL selects the stored membership plus
/// the later changes in the log, and the node then logs a warning about those changes. If the
/// application has vetoed a change, pass the membership, or call raftcore_storage_set_conf_state
/// first. The data is copied. Fails with RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE when the stored snapshot
/// is at least as new, RAFTCORE_ERR_UNAVAILABLE when index is beyond the last entry. The snapshot
/// is written to out, which may be NULL; the caller then owns it and frees it with
/// raftcore_snapshot_destroy.
raftcore_status raftcore_storage_create_snapshot(raftcore_storage *storage,
                                                 uint64_t index,
                                                 const raftcore_conf_state *conf_state,
                                                 const void *data,
                                                 size_t len,
                                                 raftcore_snapshot **out,
                                                 raftcore_error *error);

/// Drops the entries up to index, which must be applied and contained in the stored snapshot. Keep
/// some entries that slow members may still need: a member that needs older entries gets the
/// snapshot. RAFTCORE_ERR_COMPACTED when the entries are already dropped, RAFTCORE_ERR_UNAVAILABLE
/// when index is beyond the last entry. In a folder RAFTCORE_ERR_MISUSE when neither the stored
/// snapshot nor the membership of raftcore_storage_write_membership reaches up to index, because a
/// restart would need the dropped entries.
raftcore_status raftcore_storage_compact(raftcore_storage *storage,
                                         uint64_t index,
                                         raftcore_error *error);

/// Writes to out the index of the first stored entry; the snapshot's index plus one if there is no
/// entry.
raftcore_status raftcore_storage_first_index(const raftcore_storage *storage,
                                             uint64_t *out,
                                             raftcore_error *error);

/// Writes to out the index of the last entry; the snapshot's index if there is no entry.
raftcore_status raftcore_storage_last_index(const raftcore_storage *storage,
                                            uint64_t *out,
                                            raftcore_error *error);

/// Writes to out the term of the entry at index, which may be the first index minus one.
raftcore_status raftcore_storage_term(const raftcore_storage *storage,
                                      uint64_t index,
                                      uint64_t *out,
                                      raftcore_error *error);

/// Writes to out the entries in the range [low, high), up to an encoded size of max_bytes, but at
/// least one entry. The caller owns them and frees them with raftcore_entries_destroy.
raftcore_status raftcore_storage_entries(const raftcore_storage *storage,
                                         uint64_t low,
                                         uint64_t high,
                                         uint64_t max_bytes,
                                         raftcore_entries **out,
                                         raftcore_error *error);

/// Writes the stored hard state to hard_state and the stored membership to conf_state; each may
/// be NULL. The caller owns the membership and frees it with raftcore_conf_state_destroy.
raftcore_status raftcore_storage_initial_state(const raftcore_storage *storage,
                                               raftcore_hard_state *hard_state,
                                               raftcore_conf_state **conf_state,
                                               raftcore_error *error);

/// Writes the latest snapshot to out; its index is 0 if no snapshot is stored. The caller owns it
/// and frees it with raftcore_snapshot_destroy.
raftcore_status raftcore_storage_snapshot(const raftcore_storage *storage,
                                          raftcore_snapshot **out,
                                          raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Custom storage.
 * --------------------------------------------------------------------------------------------- */

/// Reads the stored hard state and membership; all zero in a new storage.
typedef raftcore_status (*raftcore_initial_state_fn)(void *user_data,
                                                     raftcore_hard_state *hard_state,
                                                     raftcore_conf_state *conf_state,
                                                     raftcore_error *error);

/// Reads the entries in the range [low, high), up to an encoded size of max_bytes, but at least one
/// entry. Returns RAFTCORE_ERR_COMPACTED when low is below the first index, and
/// RAFTCORE_ERR_UNAVAILABLE when high is beyond the last index plus one. It may return
/// RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE instead of waiting for a disk. The node's call then fails
/// with that status, and an append that needs the entries is retried later, or by
/// raftcore_node_retry_appends.
typedef raftcore_status (*raftcore_entries_fn)(void *user_data,
                                               uint64_t low,
                                               uint64_t high,
                                               uint64_t max_bytes,
                                               raftcore_entries *entries,
                                               raftcore_error *error);

/// Reads the term of the entry at index, which lies between the first index minus one and the
/// last index.
typedef raftcore_status (*raftcore_term_fn)(void *user_data,
                                            uint64_t index,
                                            uint64_t *term,
                                            raftcore_error *error);

/// Reads the first or the last index.
typedef raftcore_status (*raftcore_index_fn)(void *user_data,
                                             uint64_t *index,
                                             raftcore_error *error);

/// Reads the latest snapshot. Returns RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE while the snapshot is being
/// created; the node then asks again later.
typedef raftcore_status (*raftcore_snapshot_fn)(void *user_data,
                                                raftcore_snapshot *snapshot,
                                                raftcore_error *error);

/// Frees what user_data points to.
typedef void (*raftcore_finalizer_fn)(void *user_data);

/// Callbacks that read the application's own log. They must return only durable data. They are
/// called one at a time, on the thread of the call that needs the result. A function returns
/// RAFTCORE_OK, RAFTCORE_ERR_COMPACTED, RAFTCORE_ERR_UNAVAILABLE,
/// RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE or RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE; anything else counts
/// as RAFTCORE_ERR_STORAGE, and the call's error message then contains that status and the
/// function's error->message. Use raftcore_error_set_message for a longer message.
///
/// Output pointers are never NULL, and the outputs start empty: numbers are zero and arrays have no
/// elements. Do not write beyond the struct_size of an output struct. The function sets an array's
/// stride to the size of its element. The function keeps ownership of the data that an output
/// points to. That data must stay valid until the next call of any function in the table; the
/// library copies it before then.
///
/// A callback must not call into the node that is calling it (RAFTCORE_ERR_REENTRY), nor wait for a
/// thread that does. It must not longjmp; a C++ exception that escapes from it aborts the process.
typedef struct raftcore_storage_callbacks {
    /// sizeof(raftcore_storage_callbacks), set by the caller.
    size_t struct_size;
    /// Passed to every function.
    void *user_data;
    /// The stored hard state and membership.
    raftcore_initial_state_fn initial_state;
    /// Reads a range of entries.
    raftcore_entries_fn entries;
    /// The term of one entry.
    raftcore_term_fn term;
    /// The index of the first stored entry; the snapshot's index plus one if there is no entry.
    raftcore_index_fn first_index;
    /// The index of the last entry; the snapshot's index if there is no entry.
    raftcore_index_fn last_index;
    /// The latest snapshot.
    raftcore_snapshot_fn snapshot;
    /// Called exactly once, when neither the application nor a node uses the storage any more: on
    /// the thread of the last raftcore_storage_destroy or raftcore_node_destroy. It may use other
    /// nodes and storages. It is the only function that may be NULL.
    raftcore_finalizer_fn finalizer;
} raftcore_storage_callbacks;

/// Creates a storage from a table of callbacks and writes its address to out. The table is copied.
/// The caller owns the storage and frees it with raftcore_storage_destroy. On failure the finalizer
/// is not called.
raftcore_status raftcore_storage_create_callbacks(const raftcore_storage_callbacks *callbacks,
                                                  raftcore_storage **out,
                                                  raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Log lines.
 *
 * The library prints nothing. A node or a folder reports its events to a log function, if one is
 * set.
 * --------------------------------------------------------------------------------------------- */

/// The level of a log line.
typedef int32_t raftcore_log_level;
/// For debugging.
#define RAFTCORE_LOG_DEBUG 0
/// Elections, membership changes, snapshots.
#define RAFTCORE_LOG_INFO 1
/// Something is wrong; the node continues.
#define RAFTCORE_LOG_WARN 2
/// The node cannot continue.
#define RAFTCORE_LOG_ERROR 3

/// Receives a log line. text has len bytes of UTF-8, is NUL-terminated, and is valid during the
/// call. The function runs on the thread whose call caused the line, after the node or folder is
/// unlocked and before that call returns. So it may call the node or folder, except to destroy it
/// or to set its log function. It may run on several threads at the same time. It must not longjmp;
/// a C++ exception that escapes from it aborts the process.
typedef void (*raftcore_log_fn)(void *user_data,
                                raftcore_log_level level,
                                const char *text,
                                size_t len);

/* ------------------------------------------------------------------------------------------------
 * Durable storage.
 *
 * A folder on disk keeps the logs of all groups of a process. What raftcore_node_persist stores
 * there survives a power loss. A program with one group opens it with raftcore_storage_open, and
 * uses that storage as it would use a memory storage:
 *
 *     raftcore_storage_open("data", NULL, &members, &storage, &error);
 *
 * A program with many groups opens the folder, and a storage for each group. One
 * raftcore_folder_sync makes the Readies of many groups durable in a single write: see
 * raftcore_node_write.
 *
 * Folder, storages and nodes may be destroyed in any order. The folder is synced and closed with
 * the last of them. One process at a time can have it open.
 * --------------------------------------------------------------------------------------------- */

/// A folder with the logs of many groups.
typedef struct raftcore_folder raftcore_folder;

/// The options of a folder. Initialise them with RAFTCORE_FOLDER_OPTIONS_INIT. A size of 0 selects
/// the default.
typedef struct raftcore_folder_options {
    /// sizeof(raftcore_folder_options), set by the caller.
    size_t struct_size;
    /// The size of a log file in bytes. Compaction frees disk space in whole files. Default 16 MiB.
    uint64_t segment_bytes;
    /// Disk space in bytes that is reserved for writes accepted before the disk became full. It
    /// must cover the most that all groups together can have proposed and not yet written. Default
    /// 16 MiB.
    uint64_t reserve_bytes;
    /// The memory limit for recent entries, in bytes. Older entries are read from disk when a node
    /// needs them. Default 64 MiB.
    uint64_t memory_bytes;
    /// Receives a log line for each torn write that was truncated after a crash, and when the disk
    /// is filling up. May be NULL.
    raftcore_log_fn log;
    /// Passed to log.
    void *log_user_data;
    /// Called once with log_user_data when the folder is closed; not when opening it fails. May be
    /// NULL.
    raftcore_finalizer_fn log_finalizer;
#if defined(__arm__)
    /// Explicit padding on 32-bit ARM, so that fields added later always increase the struct's
    /// size.
    uint32_t unused;
#endif
} raftcore_folder_options;

/// A folder's counters since it was opened, and its current state.
typedef struct raftcore_folder_state {
    /// sizeof(raftcore_folder_state), set by the caller.
    size_t struct_size;
    /// The number of groups in the folder.
    uint64_t groups;
    /// Batches that were written and synced.
    uint64_t syncs;
    /// The total size of those batches in bytes.
    uint64_t bytes_written;
    /// Torn writes that were truncated when the folder was opened.
    uint64_t unfinished_writes;
    /// The number of log files in use.
    uint64_t segments;
    /// The memory that recent entries occupy, in bytes.
    uint64_t bytes_in_memory;
    /// 1: only the reserve is left of the disk. Accept no new proposals; take a snapshot and
    /// compact the log, or free space elsewhere. Each sync updates this flag.
    uint32_t is_space_short;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_folder_state;

/// Opens a durable storage for a program with one group, and writes its address to out. It is group
/// 1 of the folder at path. The folder and its parents are created if they do not exist. options
/// may be NULL. conf_state is as for raftcore_storage_create_memory, and is used only when the
/// group is created. The caller owns the storage and frees it with raftcore_storage_destroy.
///
/// After a restart, restore the application from raftcore_storage_snapshot, set
/// raftcore_config.applied to its index, and create the node, which then returns the later entries.
/// If the application's own state is durable, applied is the index of its last entry: see
/// raftcore_storage_write_membership.
///
/// Fails as raftcore_folder_open does.
raftcore_status raftcore_storage_open(const char *path,
                                      const raftcore_folder_options *options,
                                      const raftcore_conf_state *conf_state,
                                      raftcore_storage **out,
                                      raftcore_error *error);

/// Opens the folder at path, and writes its address to out. The folder and its parents are created
/// if they do not exist. options may be NULL. The caller owns the folder and frees it with
/// raftcore_folder_destroy.
///
/// Fails with RAFTCORE_ERR_LOCKED when it is open already, RAFTCORE_ERR_FOREIGN_FOLDER when another
/// program's files are in it, RAFTCORE_ERR_NEWER_FORMAT, RAFTCORE_ERR_MISSING_FILE,
/// RAFTCORE_ERR_DAMAGED, RAFTCORE_ERR_READ_ONLY, RAFTCORE_ERR_DISK_FULL, or RAFTCORE_ERR_OS, for
/// example when path is a file.
raftcore_status raftcore_folder_open(const char *path,
                                     const raftcore_folder_options *options,
                                     raftcore_folder **out,
                                     raftcore_error *error);

/// Destroys a handle of a folder. Storages and nodes of its groups stay usable. NULL is allowed;
/// the pointer must not be used afterwards.
void raftcore_folder_destroy(raftcore_folder *folder);

/// Writes to out the folder of a storage. The caller owns this handle and frees it with
/// raftcore_folder_destroy. RAFTCORE_ERR_NOT_DURABLE when the storage is not in a folder.
raftcore_status raftcore_storage_folder(const raftcore_storage *storage,
                                        raftcore_folder **out,
                                        raftcore_error *error);

/// Creates a group and writes the address of its storage to out. conf_state is as for
/// raftcore_storage_create_memory. The group is durable after the next sync. The caller owns the
/// storage and frees it with raftcore_storage_destroy. RAFTCORE_ERR_GROUP_EXISTS when there is one
/// with this id.
raftcore_status raftcore_folder_create_group(raftcore_folder *folder,
                                             uint64_t group,
                                             const raftcore_conf_state *conf_state,
                                             raftcore_storage **out,
                                             raftcore_error *error);

/// Writes to out the address of a storage of an existing group. The caller owns it and frees it
/// with raftcore_storage_destroy. RAFTCORE_ERR_UNKNOWN_GROUP when there is none with this id.
raftcore_status raftcore_folder_open_group(raftcore_folder *folder,
                                           uint64_t group,
                                           raftcore_storage **out,
                                           raftcore_error *error);

/// Deletes a group and all its data. The deletion is durable after the next sync. Fails with
/// RAFTCORE_ERR_STORAGE_IN_USE while a node uses it, RAFTCORE_ERR_UNKNOWN_GROUP when there is none
/// with this id.
raftcore_status raftcore_folder_delete_group(raftcore_folder *folder,
                                             uint64_t group,
                                             raftcore_error *error);

/// Writes to out the ids of all groups, sorted. The caller owns them and frees them with
/// raftcore_ids_destroy.
raftcore_status raftcore_folder_groups(const raftcore_folder *folder,
                                       raftcore_ids **out,
                                       raftcore_error *error);

/// Frees ids that a call returned for the caller to own. NULL is allowed.
void raftcore_ids_destroy(raftcore_ids *ids);

/// Makes everything that was written before durable, in one write for all groups. Nodes of the
/// folder can be used meanwhile. Several threads may call it: threads that wait for a running sync
/// share the next sync.
///
/// Fails with RAFTCORE_ERR_DISK_FULL: nothing is lost; free some space and call it again. Or with
/// RAFTCORE_ERR_STOPPED: the folder must be opened again.
raftcore_status raftcore_folder_sync(raftcore_folder *folder, raftcore_error *error);

/// Fills out with the state of the folder: counters, sizes, and whether space is short. The call is
/// cheap.
raftcore_status raftcore_folder_status(const raftcore_folder *folder,
                                       raftcore_folder_state *out,
                                       raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Application records and membership in a folder.
 *
 * Beside its log, a group in a folder can store small application records, and the membership for
 * a program whose own state is durable. These writes are durable after the next
 * raftcore_folder_sync, or the next raftcore_node_persist that syncs. The calls fail with
 * RAFTCORE_ERR_NOT_DURABLE when the storage is not in a folder.
 * --------------------------------------------------------------------------------------------- */

/// A small key-value record of the application.
/// This struct never grows: no fields will be added.
typedef struct raftcore_record {
    /// The record's key.
    uint64_t key;
    /// The record's value. Records stay in memory, so keep them small.
    raftcore_slice value;
} raftcore_record;

/// Writes an array of count records atomically. Each replaces the record with the same key, and an
/// empty value deletes it. To write records atomically with a Ready, see raftcore_node_write.
raftcore_status raftcore_storage_write_records(raftcore_storage *storage,
                                               const raftcore_record *records,
                                               size_t count,
                                               raftcore_error *error);

/// Writes to out the contents of the record with this key; empty when there is none. The caller
/// owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_storage_record(const raftcore_storage *storage,
                                        uint64_t key,
                                        raftcore_buffer *out,
                                        raftcore_error *error);

/// Stores the membership after the entry at index; a restarted node starts with it. It is for
/// programs whose own state is durable and that set raftcore_config.applied. Call it when a
/// membership change is applied or rejected, and before raftcore_storage_compact, which drops no
/// entry after index unless a snapshot contains it.
raftcore_status raftcore_storage_write_membership(raftcore_storage *storage,
                                                  uint64_t index,
                                                  const raftcore_conf_state *conf_state,
                                                  raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Snapshots as streams.
 *
 * With a storage in a folder a snapshot need not fit into memory: its contents are written and
 * read in chunks, and data in raftcore_snapshot is a short reference to them. To store the
 * application's state as the latest snapshot:
 *
 *     raftcore_snapshot about = RAFTCORE_SNAPSHOT_INIT;
 *     about.index = applied;
 *     raftcore_storage_write_snapshot(storage, &about, &writer, &error);
 *     while (next_piece(&bytes, &len)) raftcore_snapshot_writer_write(writer, bytes, len, &error);
 *     raftcore_snapshot_writer_finish(writer, &snapshot, &error);
 *     raftcore_storage_store_snapshot(storage, snapshot, &error);
 *
 * A message with such a snapshot contains only the reference, which the receiver cannot resolve.
 * So the transport also sends the contents, which it reads with raftcore_storage_open_snapshot.
 * The receiver writes them as above, and passes the message's snapshot as the argument about. It
 * then puts the result of raftcore_snapshot_writer_finish into the message, and steps that with
 * raftcore_node_step_message. When a Ready contains the snapshot, raftcore_node_persist adopts it,
 * and the application restores its state from raftcore_storage_open_snapshot.
 *
 * Writers and readers may be used from any thread; they lock themselves.
 * --------------------------------------------------------------------------------------------- */

/// A snapshot that is being written.
typedef struct raftcore_snapshot_writer raftcore_snapshot_writer;

/// A stored snapshot that is being read.
typedef struct raftcore_snapshot_reader raftcore_snapshot_reader;

/// Returns 1 if a snapshot's data is a reference to its contents, 0 if it is not, or a negative
/// status.
int32_t raftcore_snapshot_is_reference(const raftcore_snapshot *snapshot);

/// Starts writing a snapshot, and writes the address of its writer to out. The storage does not
/// change until the snapshot is adopted. about gives the snapshot's index, term and membership; its
/// data is ignored. A term of 0 selects the term of the entry at index. A conf_state of NULL
/// selects the stored membership plus the later changes in the log, which is correct only if the
/// application has rejected none of them. The caller owns the writer and frees it with
/// raftcore_snapshot_writer_destroy. Fails with RAFTCORE_ERR_NOT_DURABLE when the storage is not in
/// a folder, or with RAFTCORE_ERR_DISK_FULL.
raftcore_status raftcore_storage_write_snapshot(raftcore_storage *storage,
                                                const raftcore_snapshot *about,
                                                raftcore_snapshot_writer **out,
                                                raftcore_error *error);

/// Writes the next chunk of the contents. After RAFTCORE_ERR_DISK_FULL the snapshot is unusable.
raftcore_status raftcore_snapshot_writer_write(raftcore_snapshot_writer *writer,
                                               const void *data,
                                               size_t len,
                                               raftcore_error *error);

/// Makes the contents durable, and writes to out a snapshot whose data refers to them. The caller
/// owns it and frees it with raftcore_snapshot_destroy. A restart removes the contents, unless the
/// snapshot was adopted, by raftcore_storage_store_snapshot or by raftcore_node_persist.
raftcore_status raftcore_snapshot_writer_finish(raftcore_snapshot_writer *writer,
                                                raftcore_snapshot **out,
                                                raftcore_error *error);

/// Frees a writer, and deletes its snapshot if that is unfinished. NULL is allowed.
void raftcore_snapshot_writer_destroy(raftcore_snapshot_writer *writer);

/// Stores a snapshot of the application's state as the latest snapshot, which a leader sends to
/// members that are far behind. It is durable after the next sync. The log is unchanged until
/// raftcore_storage_compact. Fails with RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE when the stored snapshot
/// is at least as new, RAFTCORE_ERR_UNKNOWN_SNAPSHOT when its data refers to contents that are not
/// in this folder, or that were written for another group.
raftcore_status raftcore_storage_store_snapshot(raftcore_storage *storage,
                                                const raftcore_snapshot *snapshot,
                                                raftcore_error *error);

/// Opens the contents of a snapshot whose data is a reference, and writes the address of a reader
/// to out. An open reader keeps working even if a newer snapshot replaces this one. The caller owns
/// the reader and frees it with raftcore_snapshot_reader_destroy. Fails with
/// RAFTCORE_ERR_UNKNOWN_SNAPSHOT when a newer snapshot has already replaced it: report to the node
/// that sending has failed.
raftcore_status raftcore_storage_open_snapshot(const raftcore_storage *storage,
                                               const raftcore_snapshot *snapshot,
                                               raftcore_snapshot_reader **out,
                                               raftcore_error *error);

/// Reads the next chunk of the contents into buffer, which has room for size bytes, and writes its
/// length to len; 0 means the end. Fails with RAFTCORE_ERR_DAMAGED if the contents are corrupt.
raftcore_status raftcore_snapshot_reader_read(raftcore_snapshot_reader *reader,
                                              void *buffer,
                                              size_t size,
                                              size_t *len,
                                              raftcore_error *error);

/// Moves the read position to offset, or to the end if offset is beyond it, for example to resume a
/// broken transfer. Writes the total length of the contents to len, which may be NULL.
raftcore_status raftcore_snapshot_reader_seek(raftcore_snapshot_reader *reader,
                                              uint64_t offset,
                                              uint64_t *len,
                                              raftcore_error *error);

/// Frees a reader. NULL is allowed.
void raftcore_snapshot_reader_destroy(raftcore_snapshot_reader *reader);

/* ------------------------------------------------------------------------------------------------
 * Node.
 *
 * A node is one member of one group. Its functions may be called from any thread, and lock the
 * node. After raftcore_node_destroy the pointer must not be used.
 * --------------------------------------------------------------------------------------------- */

/// A member of a group.
typedef struct raftcore_node raftcore_node;

/// One member of a group to be bootstrapped.
/// This struct never grows: no fields will be added.
typedef struct raftcore_peer {
    /// The member's id.
    uint64_t id;
    /// Application data, for example the member's address. It is stored in the context of the entry
    /// that adds the member.
    raftcore_slice context;
} raftcore_peer;

/// Creates a node from the contents of the storage, and writes its address to out. An empty storage
/// gives a new node; otherwise the node restarts from the stored state. If storage is NULL, the
/// node creates its own empty memory storage. The caller owns the node and frees it with
/// raftcore_node_destroy. The node keeps the storage alive.
///
/// Fails with RAFTCORE_ERR_CONFIG when the configuration or the stored state is invalid,
/// RAFTCORE_ERR_STORAGE_IN_USE when another node uses the storage, or an error of the storage.
raftcore_status raftcore_node_create(const raftcore_config *config,
                                     raftcore_storage *storage,
                                     raftcore_node **out,
                                     raftcore_error *error);

/// Frees a node and everything that was borrowed from it: its Ready, its descriptor. No other call
/// on the node may be running or come later. NULL is allowed.
void raftcore_node_destroy(raftcore_node *node);

/// Starts a new group on an empty storage: appends one entry for each of the count members, as
/// committed in term 1. Every member starts with the same list; one that joins later starts empty
/// and is added by a membership change. Ids and contexts are copied. Fails with
/// RAFTCORE_ERR_BOOTSTRAPPED when the storage is not empty, RAFTCORE_ERR_PEERS when there is no
/// member or one is named twice.
raftcore_status raftcore_node_bootstrap(raftcore_node *node,
                                        const raftcore_peer *peers,
                                        size_t count,
                                        raftcore_error *error);

/// Makes this node the only member of its group, after the quorum was lost permanently. Call it on
/// a node that was just created from its stored state, before any other call. It appends, in a new
/// term, membership changes that make this node a voter and remove all others, and commits the
/// whole log. These changes appear in the next Readies, to be persisted and applied as usual; then
/// the node elects itself. The changes carry no context. After a crash before the Ready was
/// persisted completely, call it again; on a node that is the only member already, it does nothing.
///
/// Raft's guarantees end here: acknowledged entries that this node does not have are lost, and the
/// removed members must never run again. The page "Recovering a lost quorum" of the guide
/// says how to choose the node.
///
/// Fails with RAFTCORE_ERR_NOT_NEW when the node was used already, RAFTCORE_ERR_NO_GROUP when the
/// storage has no membership, or an error of the storage. A failed call changes nothing.
raftcore_status raftcore_node_recover_lost_quorum(raftcore_node *node,
                                                  raftcore_error *error);

/// Advances the node's logical clock by one tick. Call it at a regular interval, for example every
/// 100 ms. The election and heartbeat timeouts are measured in ticks.
raftcore_status raftcore_node_tick(raftcore_node *node, raftcore_error *error);

/// Advances the logical clock by one tick, without starting elections or sending heartbeats. Use it
/// for a group that is known to be idle.
raftcore_status raftcore_node_tick_quiesced(raftcore_node *node,
                                            raftcore_error *error);

/// Starts an election now instead of at the election timeout. Does nothing if the node is the
/// leader or may not campaign.
raftcore_status raftcore_node_campaign(raftcore_node *node, raftcore_error *error);

/// Asks the leader to transfer its leadership to the member with the id to. A follower forwards the
/// request. The transfer may fail, so watch the soft state. Proposals are dropped during the
/// transfer, which lasts one election timeout at most. RAFTCORE_ERR_DROPPED when no leader is
/// known; on a leader RAFTCORE_ERR_UNKNOWN_PEER when to is not a voter.
raftcore_status raftcore_node_transfer_leader(raftcore_node *node,
                                              uint64_t to,
                                              raftcore_error *error);

/// Makes a follower forget its leader, so that it can vote for another node without waiting for the
/// lease to expire. Use it when the application knows by other means that the leader is gone. Does
/// nothing in other roles, or with lease-based reads.
raftcore_status raftcore_node_forget_leader(raftcore_node *node,
                                            raftcore_error *error);

/// Reports that the last message to a member could not be sent. A leader then sends that member one
/// message at a time until it responds. An id that is not a member is ignored.
raftcore_status raftcore_node_report_unreachable(raftcore_node *node,
                                                 uint64_t peer,
                                                 raftcore_error *error);

/// The result of sending a snapshot.
typedef int32_t raftcore_snapshot_status;
/// The snapshot has arrived.
#define RAFTCORE_SNAPSHOT_FINISHED 0
/// The snapshot could not be sent.
#define RAFTCORE_SNAPSHOT_FAILED 1
/// The snapshot is still being sent.
#define RAFTCORE_SNAPSHOT_SENDING 2

/// Reports the result of sending a snapshot to a member: RAFTCORE_SNAPSHOT_FINISHED or _FAILED. A
/// leader sends that member no entries until it gets this report or a response from the member. If
/// a transfer takes long, RAFTCORE_SNAPSHOT_SENDING keeps the leader from repeating it: see
/// snapshot_timeout_ticks. An id that is not a member is ignored.
raftcore_status raftcore_node_report_snapshot(raftcore_node *node,
                                              uint64_t peer,
                                              raftcore_snapshot_status status,
                                              raftcore_error *error);

/// Sends followers the entries that they lack. Call it when entries have become available for which
/// a storage callback returned RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE. Without this call, the entries
/// are sent after the next heartbeat.
raftcore_status raftcore_node_retry_appends(raftcore_node *node,
                                            raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Proposals, reads and membership changes.
 *
 * Most programs propose with raftcore_node_propose, and with raftcore_node_propose_conf_change to
 * change the members. The other forms of propose take batches, or changes that are already
 * encoded. A committed change takes effect only when the program applies it, usually with
 * raftcore_node_apply_conf_change_entry.
 * --------------------------------------------------------------------------------------------- */

/// The result of a proposal.
typedef int32_t raftcore_outcome;
/// The proposal is in this leader's log. It is not committed yet, and may still be lost if the
/// leader changes.
#define RAFTCORE_OUTCOME_APPENDED 0
/// The proposal was forwarded to the leader, and may be lost.
#define RAFTCORE_OUTCOME_FORWARDED 1
/// The membership change is not allowed in the current configuration, so the leader appended an
/// empty entry instead.
#define RAFTCORE_OUTCOME_REPLACED 2

/// Why a membership change was replaced by an empty entry.
typedef int32_t raftcore_replace_reason;
/// The change was not replaced.
#define RAFTCORE_REPLACE_NONE 0
/// The log may contain an earlier change that is not applied yet.
#define RAFTCORE_REPLACE_PENDING 1
/// The configuration is joint and must be left first.
#define RAFTCORE_REPLACE_ALREADY_JOINT 2
/// The change leaves a joint configuration, but the configuration is not joint.
#define RAFTCORE_REPLACE_NOT_JOINT 3
/// A reason that has no specific code.
#define RAFTCORE_REPLACE_OTHER 4

/// The result of a proposal or a membership change. The caller provides it and sets struct_size.
typedef struct raftcore_proposed {
    /// sizeof(raftcore_proposed), set by the caller.
    size_t struct_size;
    /// A RAFTCORE_OUTCOME_ constant.
    raftcore_outcome outcome;
    /// For a membership change that was replaced: a RAFTCORE_REPLACE_ constant.
    raftcore_replace_reason replace_reason;
    /// The term of the entries; zero when forwarded. A committed entry with the same index and term
    /// is the proposed entry. If its term differs, the proposal was lost.
    uint64_t term;
    /// The index of the first entry; zero when forwarded.
    uint64_t first;
    /// The index of the last entry; zero when forwarded.
    uint64_t last;
    /// The leader to which the proposal was forwarded; otherwise zero.
    uint64_t leader;
} raftcore_proposed;

/// Proposes a payload for the log. The payload is copied once. RAFTCORE_ERR_DROPPED means that it
/// was not accepted, and the error's detail gives the reason. An accepted proposal appears in a
/// Ready's committed entries, or is lost when the leader changes: the library does not retry
/// proposals. out may be NULL.
raftcore_status raftcore_node_propose(raftcore_node *node,
                                      const void *data,
                                      size_t len,
                                      raftcore_proposed *out,
                                      raftcore_error *error);

/// Proposes count payloads in one call; all are accepted, in order, or none. out may be NULL. Fails
/// as raftcore_node_propose does, and with RAFTCORE_ERR_REFUSED when count is 0.
raftcore_status raftcore_node_propose_many(raftcore_node *node,
                                           const raftcore_slice *payloads,
                                           size_t count,
                                           raftcore_proposed *out,
                                           raftcore_error *error);

/// For bindings only. As raftcore_node_propose_many, with the payloads stored back to back in one
/// buffer of len bytes. lengths is an array of count payload lengths, whose sum must be len.
raftcore_status raftcore_node_propose_packed(raftcore_node *node,
                                             const void *bytes,
                                             size_t len,
                                             const uint64_t *lengths,
                                             size_t count,
                                             raftcore_proposed *out,
                                             raftcore_error *error);

/// Proposes a membership change. Only one unapplied change is in the log at a time. If a change is
/// not allowed in the current configuration, the leader appends an empty entry instead, and out
/// reports RAFTCORE_OUTCOME_REPLACED and the reason. out may be NULL. RAFTCORE_ERR_CONF_CHANGE when
/// no node could ever apply it. The result of a forwarded change is not reported: if it does not
/// appear among the committed entries in time, check the membership and propose it again.
raftcore_status raftcore_node_propose_conf_change(raftcore_node *node,
                                                  const raftcore_conf_change *change,
                                                  raftcore_proposed *out,
                                                  raftcore_error *error);

/// As raftcore_node_propose_conf_change, with a change that is encoded already: kind is the entry
/// kind, and data is the output of raftcore_conf_change_encode. RAFTCORE_ERR_REFUSED when the bytes
/// cannot be decoded. The entry has exactly these bytes.
raftcore_status raftcore_node_propose_conf_change_entry(raftcore_node *node,
                                                        raftcore_entry_kind kind,
                                                        const void *data,
                                                        size_t len,
                                                        raftcore_proposed *out,
                                                        raftcore_error *error);

/// Applies the membership change in a committed entry whose kind is not RAFTCORE_ENTRY_NORMAL. Call
/// it for every such entry, in order, before its Ready is advanced. Omitting the call rejects the
/// change, and all members must make the same decision. A change that no node can apply is skipped,
/// and logged. The new membership is written to conf_state, which may be NULL; the caller then owns
/// it and frees it with raftcore_conf_state_destroy. Store it with the application's state: the
/// next snapshot needs it. NULL is written when a snapshot that contains the change was stepped
/// meanwhile: in that case take no snapshot of your own before that one is restored.
raftcore_status raftcore_node_apply_conf_change_entry(raftcore_node *node,
                                                      const raftcore_entry *entry,
                                                      raftcore_conf_state **conf_state,
                                                      raftcore_error *error);

/// As raftcore_node_apply_conf_change_entry, with a change that the application decoded from the
/// entry, and may have altered: a step whose node it sets to zero is rejected. Every member must
/// alter it in the same way. With asynchronous storage writes apply the entry itself where you can:
/// only the entry's index shows whether a newer snapshot contains the change already. The new
/// membership is written to conf_state, which may be NULL; the caller then owns it and frees it
/// with raftcore_conf_state_destroy.
raftcore_status raftcore_node_apply_conf_change(raftcore_node *node,
                                                const raftcore_conf_change *change,
                                                raftcore_conf_state **conf_state,
                                                raftcore_error *error);

/// Requests a read index: once the application has applied up to that index, it can serve a
/// linearizable read. The index arrives in a Ready's read_states with a copy of the context. It
/// never arrives if a message is lost, so retry after a timeout. RAFTCORE_ERR_DROPPED means that
/// the request was not accepted, and the error's detail gives the reason. Never use a context
/// twice, not even after a restart: a late response to an earlier request has an older index.
raftcore_status raftcore_node_read_index(raftcore_node *node,
                                         const void *context,
                                         size_t len,
                                         raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Ready: what to persist, send and apply.
 * --------------------------------------------------------------------------------------------- */

/// The role of a node.
typedef int32_t raftcore_role;
/// Follows the leader of its term, if there is one.
#define RAFTCORE_ROLE_FOLLOWER 0
/// Asks for votes.
#define RAFTCORE_ROLE_CANDIDATE 1
/// Replicates its log.
#define RAFTCORE_ROLE_LEADER 2
/// Asks whether it would win an election, before it raises its term.
#define RAFTCORE_ROLE_PRE_CANDIDATE 3

/// The leader and the role, which help an application to route requests. They are not persisted.
/// Later releases may append fields, so read this struct only through the pointer in a Ready.
typedef struct raftcore_soft_state {
    /// The leader of the current term, or zero if this node knows none.
    uint64_t leader;
    /// This node's role: a RAFTCORE_ROLE_ constant.
    raftcore_role role;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_soft_state;

/// The result of raftcore_node_read_index. Once all entries up to index are applied, the read may
/// be served and is linearizable. Later releases may append fields, so iterate with the array's
/// stride.
typedef struct raftcore_read_state {
    /// The index that must be applied before the read is served.
    uint64_t index;
    /// The context that was given with the request.
    raftcore_slice context;
} raftcore_read_state;

/// An array of read states. Index it with raftcore_read_state_at.
typedef struct raftcore_read_states {
    /// The first element; may be NULL when count is 0.
    const raftcore_read_state *items;
    /// The number of elements.
    size_t count;
    /// The distance between consecutive elements in bytes.
    size_t stride;
} raftcore_read_states;

/// The work that the application must do for a node. Do these steps in order, and skip any that is
/// empty:
///
/// 1. send messages: these need not wait for the disk (a leader's appends);
/// 2. persist snapshot, entries and hard_state with raftcore_node_persist. An application with a
///    log of its own writes them there first, in this order, in one transaction if it can, and
///    syncs if must_sync;
/// 3. send messages_after_sync, which require step 2 to be durable;
/// 4. restore the application from snapshot, then apply committed in order: pass normal entries to
///    the application, and all others to raftcore_node_apply_conf_change_entry;
/// 5. answer the reads in read_states whose index is applied;
/// 6. raftcore_node_advance.
///
/// The Ready and everything it points to belongs to the node and is valid until it is given back,
/// or the node is destroyed. Other calls may be made meanwhile, from this thread or another. Later
/// releases may append fields: struct_size shows which fields the library has.
typedef struct raftcore_ready {
    /// The size of this struct in the library.
    size_t struct_size;
    /// The sequence number of this Ready on its node, counted from 1.
    uint64_t number;
    /// The new soft state if the leader or the role has changed; otherwise NULL. It needs no
    /// action.
    const raftcore_soft_state *soft_state;
    /// The hard state to persist; NULL if it has not changed.
    const raftcore_hard_state *hard_state;
    /// A snapshot to persist and to restore the application from; otherwise NULL. It replaces the
    /// whole log.
    const raftcore_snapshot *snapshot;
    /// Entries to persist. They replace the stored entries from their first index on.
    raftcore_entries entries;
    /// Entries to apply. All of them are committed; none is handed out twice.
    raftcore_entries committed;
    /// Messages that may be sent at once.
    raftcore_messages messages;
    /// Messages that may be sent only when hard_state, snapshot and entries are durable.
    raftcore_messages messages_after_sync;
    /// Reads that can be answered once their index is applied.
    raftcore_read_states read_states;
    /// 1: step 2 must be synced to disk before step 3. 0: a write without a sync is enough, because
    /// the node can learn the lost state again.
    uint32_t must_sync;
    /// Reserved; always zero.
    uint32_t reserved;
    /// Only with asynchronous storage writes: the messages to pass on after committed is applied.
    raftcore_messages messages_after_apply;
#if defined(__arm__)
    /// Explicit padding on 32-bit ARM, so that fields added later always increase the struct's
    /// size.
    uint32_t unused;
#endif
} raftcore_ready;

/// Returns 1 if there is a Ready to take or the node is faulted, otherwise 0; or a raftcore_status
/// below zero, when node is NULL or the call comes from inside a callback. While a Ready is
/// outstanding it returns 0, except with asynchronous storage writes. After a 1,
/// raftcore_node_ready may still write NULL, when the entries to be sent cannot be read. The call
/// is cheap.
int32_t raftcore_node_has_ready(const raftcore_node *node);

/// Takes the next Ready: writes its address to ready, or NULL when there is nothing to do. Only one
/// Ready is outstanding at a time: the call fails with RAFTCORE_ERR_READY_OUTSTANDING until the
/// last one is advanced. Fails with the storage's error when committed entries cannot be read: call
/// again.
///
/// The Ready and everything it points to belongs to the node and is valid until it is given back,
/// or the node is destroyed.
raftcore_status raftcore_node_ready(raftcore_node *node,
                                    const raftcore_ready **ready,
                                    raftcore_error *error);

/// Tells the node that the outstanding Ready has been handled completely. After success the Ready's
/// memory is invalid. Fails with RAFTCORE_ERR_STALE_READY when ready is not the outstanding Ready,
/// with RAFTCORE_ERR_NOT_PERSISTED when its entries or snapshot are not in the storage, or with the
/// storage's error when the storage cannot be read. In the last two cases the Ready stays
/// outstanding and valid.
raftcore_status raftcore_node_advance(raftcore_node *node,
                                      const raftcore_ready *ready,
                                      raftcore_error *error);

/// For bindings only. Gives back a Ready and takes the next one in a single call. ready is
/// advanced, or released with asynchronous storage writes; it may be NULL if there is none to give
/// back. Writes the address of the next Ready to next, or NULL when there is nothing to do. Fails
/// as raftcore_node_advance or raftcore_node_release do, and then ready is still outstanding. If
/// ready was given back but the next Ready cannot be built, the call writes NULL, and
/// raftcore_node_ready returns the error.
///
/// The next Ready and everything it points to belongs to the node and is valid until it is given
/// back in turn, or the node is destroyed.
raftcore_status raftcore_node_next(raftcore_node *node,
                                   const raftcore_ready *ready,
                                   const raftcore_ready **next,
                                   raftcore_error *error);

/// As raftcore_node_next, for members in one process: a message of the next Ready whose receiver is
/// among nodes is delivered before this call returns, and is not in the Ready. nodes is an array of
/// count members in any order; NULL elements are skipped. messages_after_sync are delivered like
/// this only with auto_persist, because then the storage already has the state that they
/// acknowledge. A message that a member refuses is lost, as on a network.
///
/// The next Ready and everything it points to belongs to the node and is valid until it is given
/// back in turn, or the node is destroyed.
raftcore_status raftcore_node_next_among(raftcore_node *node,
                                         const raftcore_ready *ready,
                                         raftcore_node *const *nodes,
                                         size_t count,
                                         const raftcore_ready **next,
                                         raftcore_error *error);

/// Describes the outstanding Ready in a few lines, for a log. The wording may change. The caller
/// owns the buffer and frees it with raftcore_buffer_free. Fails with RAFTCORE_ERR_STALE_READY when
/// ready is not the outstanding Ready.
raftcore_status raftcore_node_describe_ready(const raftcore_node *node,
                                             const raftcore_ready *ready,
                                             raftcore_buffer *out,
                                             raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Persisting a Ready.
 *
 * raftcore_node_persist is all that a program with one group needs. A program with many groups in
 * one folder writes the Readies of all of them, and then makes them durable with one sync:
 *
 *     for (i = 0; i < count; i++) raftcore_node_write(nodes[i], readies[i], NULL, 0, &error);
 *     raftcore_folder_sync(folder, &error);
 *
 * After that it sends the messages_after_sync of each.
 * --------------------------------------------------------------------------------------------- */

/// Stores snapshot, entries and hard state of the outstanding Ready. With a storage in a folder,
/// they are durable when it returns, if must_sync is set; other calls on the node can run
/// meanwhile. With the memory storage no payload is copied. Calling it twice is harmless.
///
/// Fails with RAFTCORE_ERR_STALE_READY when ready is not the outstanding Ready,
/// RAFTCORE_ERR_NOT_MEMORY when the storage is a table of callbacks. In a folder also with
/// RAFTCORE_ERR_DISK_FULL: free some space and call it again. Or with RAFTCORE_ERR_STOPPED: the
/// Ready is not durable, so send no more of its messages, and open the folder again.
raftcore_status raftcore_node_persist(raftcore_node *node,
                                      const raftcore_ready *ready,
                                      raftcore_error *error);

/// Bit of parts: the snapshot.
#define RAFTCORE_PERSIST_SNAPSHOT 1
/// Bit of parts: the entries. If the Ready has a snapshot, persist the snapshot first.
#define RAFTCORE_PERSIST_ENTRIES 2
/// Bit of parts: the hard state.
#define RAFTCORE_PERSIST_HARD_STATE 4

/// As raftcore_node_persist, but stores only the parts selected by RAFTCORE_PERSIST_ bits. It is
/// for programs that write the parts to disk one after the other.
raftcore_status raftcore_node_persist_parts(raftcore_node *node,
                                            const raftcore_ready *ready,
                                            uint32_t parts,
                                            raftcore_error *error);

/// As raftcore_node_persist, but in a folder the data is durable only after the next
/// raftcore_folder_sync, which several groups can share. The write is atomic, and never becomes
/// durable without the earlier writes. The same write stores records, an array of count elements:
/// see raftcore_storage_write_records.
raftcore_status raftcore_node_write(raftcore_node *node,
                                    const raftcore_ready *ready,
                                    const raftcore_record *records,
                                    size_t count,
                                    raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Stepping received messages.
 *
 * Pass each message from a peer to raftcore_node_step, as it was received. The other calls of this
 * chapter are for batches, for custom message formats, and for members in one process. If the node
 * refuses a message, the call returns RAFTCORE_ERR_REFUSED and the node does not change: no input
 * can harm it.
 * --------------------------------------------------------------------------------------------- */

/// Passes an encoded message from a peer to the node. The bytes are copied. RAFTCORE_ERR_REFUSED
/// means that the node did not accept the message, and the error's detail gives the reason: drop it
/// and continue.
raftcore_status raftcore_node_step(raftcore_node *node,
                                   const void *message,
                                   size_t len,
                                   raftcore_error *error);

/// Steps count encoded messages in one call. The bytes are copied. Every message is tried, even if
/// an earlier one was refused. Returns RAFTCORE_OK if all were accepted, and otherwise the status
/// of the first failure. statuses is NULL or an array of count elements, which receives the status
/// of each message. If the arguments themselves are invalid (-3xx), no message is tried and
/// statuses is not written.
raftcore_status raftcore_node_step_many(raftcore_node *node,
                                        const raftcore_slice *messages,
                                        size_t count,
                                        raftcore_status *statuses,
                                        raftcore_error *error);

/// For bindings only. As raftcore_node_step_many, with the messages stored back to back in one
/// buffer of len bytes. lengths is an array of count message lengths, whose sum must be len.
raftcore_status raftcore_node_step_packed(raftcore_node *node,
                                          const void *bytes,
                                          size_t len,
                                          const uint64_t *lengths,
                                          size_t count,
                                          raftcore_status *statuses,
                                          raftcore_error *error);

/// Steps messages that are given as structs. It is for members in one process, and for transports
/// with their own wire format. stride is sizeof(raftcore_message). All data that the messages point
/// to is copied; encoded is ignored, response_number must be zero. Otherwise as
/// raftcore_node_step_many.
raftcore_status raftcore_node_step_messages(raftcore_node *node,
                                            const raftcore_messages *messages,
                                            raftcore_status *statuses,
                                            raftcore_error *error);

/// As raftcore_node_step_messages, for one message. A message without entries, context and snapshot
/// is stepped without copying.
raftcore_status raftcore_node_step_message(raftcore_node *node,
                                           const raftcore_message *message,
                                           raftcore_error *error);

/// Steps a message from an outstanding Ready of the node `from`, without encoding it or copying
/// payloads. It is for members in one process, as in a simulation. message must point into the
/// Ready, and must not be a storage response (nonzero response_number). Fails with
/// RAFTCORE_ERR_STALE_READY when the Ready is not outstanding or the message is not in it.
raftcore_status raftcore_node_step_from(raftcore_node *node,
                                        const raftcore_node *from,
                                        const raftcore_ready *ready,
                                        const raftcore_message *message,
                                        raftcore_error *error);

/// As raftcore_node_step_from, for a whole list: steps each message into its receiver. messages is
/// the Ready's messages or messages_after_sync. nodes is an array of the count members in this
/// process, in any order; NULL elements are skipped. Messages for other members and storage
/// responses are skipped. Every message is tried, even if an earlier one was refused. Returns
/// RAFTCORE_OK if all were accepted, and otherwise the status of the first failure. Fails with
/// RAFTCORE_ERR_STALE_READY when the Ready is not outstanding or the list is not in it.
raftcore_status raftcore_node_deliver(const raftcore_node *from,
                                      const raftcore_ready *ready,
                                      const raftcore_messages *messages,
                                      raftcore_node *const *nodes,
                                      size_t count,
                                      raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Payloads that the program keeps.
 *
 * These calls are for bindings whose language already holds each payload in its own memory. The
 * binding passes only lengths, so nothing is copied. The library counts the lengths against its
 * limits as if it had the bytes. In a Ready or a storage, such an entry has a data.data of NULL
 * and a nonzero data.len; the binding finds the payload by index and term. Only non-empty payloads
 * of RAFTCORE_ENTRY_NORMAL entries can be kept. The library cannot encode such an entry or write
 * it to disk, so the node must not have RAFTCORE_FORM_ENCODED in its message_forms, nor a storage
 * in a folder. Any other node rejects kept payloads with RAFTCORE_ERR_MISUSE, also when they come
 * from another node or a memory storage.
 * --------------------------------------------------------------------------------------------- */

/// The maximum length of a kept payload. Propose longer payloads with their bytes.
#define RAFTCORE_KEPT_MAX 4194304

/// For bindings only. As raftcore_node_propose_many, with payloads that the program keeps: lengths
/// is an array of count payload lengths. Only a leader accepts them, since they cannot be
/// forwarded: otherwise RAFTCORE_ERR_DROPPED with RAFTCORE_DROP_FORWARDING_DISABLED. out may be
/// NULL.
raftcore_status raftcore_node_propose_kept(raftcore_node *node,
                                           const uint64_t *lengths,
                                           size_t count,
                                           raftcore_proposed *out,
                                           raftcore_error *error);

/// For bindings only. Steps an append from a peer whose payloads the program keeps. head is the
/// message without its entries, of kind RAFTCORE_MESSAGE_APPEND. terms and lengths are arrays of
/// count elements that describe the entries after head's index. Writes 1 to taken if the log now
/// ends with the last of these entries, and so contains them all, and 0 if not. Otherwise as
/// raftcore_node_step.
raftcore_status raftcore_node_step_kept(raftcore_node *node,
                                        const raftcore_message *head,
                                        const uint64_t *terms,
                                        const uint64_t *lengths,
                                        size_t count,
                                        int32_t *taken,
                                        raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Asynchronous storage writes.
 *
 * These calls are for applications that set async_storage_writes, and persist in one thread and
 * apply in another while the node keeps running. Each Ready contains work for both threads:
 *
 * - send messages at once;
 * - the append thread makes snapshot, entries and hard_state durable, with a sync if must_sync,
 *   in the order of the Readies, and then passes on messages_after_sync in their order;
 * - the apply thread applies snapshot and committed, in the order of the Readies, and then passes
 *   on messages_after_apply.
 *
 * To pass on a message means: if its response_number is zero, send it; otherwise call
 * raftcore_node_storage_response with that number. Readies are not advanced: the next Ready can be
 * taken at once, several may be outstanding, and each is given back with raftcore_node_release
 * when its memory is no longer needed.
 * --------------------------------------------------------------------------------------------- */

/// Tells the node that the work of a storage thread is done: number is the response_number of a
/// message in messages_after_sync or messages_after_apply. Report each number once, and the numbers
/// of one thread in order. Fails with RAFTCORE_ERR_STORAGE_RESPONSE when the node does not expect
/// that number.
raftcore_status raftcore_node_storage_response(raftcore_node *node,
                                               uint64_t number,
                                               raftcore_error *error);

/// Gives back a Ready of a node with asynchronous storage writes. After success the Ready's memory
/// is invalid. The call does not report the Ready's work as done. Fails with
/// RAFTCORE_ERR_STALE_READY when it is not outstanding, RAFTCORE_ERR_ASYNC_STORAGE_WRITES when
/// async_storage_writes is off.
raftcore_status raftcore_node_release(raftcore_node *node,
                                      const raftcore_ready *ready,
                                      raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Waiting for a Ready.
 * --------------------------------------------------------------------------------------------- */

/// Waits for a Ready and takes it. Blocks until there is a Ready, the timeout expires,
/// raftcore_node_wake is called, or the node is faulted. timeout_ms is in milliseconds: 0 does not
/// wait, and a negative value waits without limit. Writes NULL to ready after a timeout or a
/// wake-up. Meanwhile other threads may make any call on the node except raftcore_node_destroy:
/// wake the waiting thread and join it first. Fails with RAFTCORE_ERR_READY_OUTSTANDING when the
/// last Ready is not advanced.
///
/// The Ready and everything it points to belongs to the node and is valid until it is given back,
/// or the node is destroyed.
raftcore_status raftcore_node_poll_ready(raftcore_node *node,
                                         int32_t timeout_ms,
                                         const raftcore_ready **ready,
                                         raftcore_error *error);

/// Wakes every raftcore_node_poll_ready that is waiting on this node. If none is waiting, the next
/// one returns immediately. It may be called from any thread.
raftcore_status raftcore_node_wake(raftcore_node *node, raftcore_error *error);

/// Writes to fd a file descriptor that is readable while there is a Ready to take, for epoll, poll,
/// select, libevent, libuv or asyncio. It is level-triggered: readable as long as
/// raftcore_node_has_ready returns 1, and not readable while a Ready is outstanding. It stays
/// readable once the node is faulted: raftcore_node_ready then returns the error.
///
/// The descriptor is created by the first call and belongs to the node, which closes it in
/// raftcore_node_destroy: remove it from your event loop first. Watch it for reading and do nothing
/// else with it; the library alone drains it. Fails with RAFTCORE_ERR_OS when there is no
/// descriptor left.
///
/// On Windows it is a SOCKET, for select, WSAPoll, WSAEventSelect, libevent or libuv.
raftcore_status raftcore_node_ready_fd(raftcore_node *node,
                                       int32_t *fd,
                                       raftcore_error *error);

/// For bindings only. Writes to word the address of an int32_t that mirrors the result of
/// raftcore_node_has_ready, so that it can be polled without a call. Each call on the node updates
/// the value before it returns. Read it with an atomic load if other threads use the node. It
/// belongs to the node, until that is destroyed.
raftcore_status raftcore_node_ready_word(raftcore_node *node,
                                         const int32_t **word,
                                         raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Status and metrics of a node.
 * --------------------------------------------------------------------------------------------- */

/// The state of a node. The caller provides it and sets struct_size.
typedef struct raftcore_node_state {
    /// sizeof(raftcore_node_state), set by the caller.
    size_t struct_size;
    /// The node's id.
    uint64_t id;
    /// The current term.
    uint64_t term;
    /// The node that it voted for in the current term, or zero.
    uint64_t vote;
    /// The highest index known to be committed.
    uint64_t commit;
    /// The highest index that the application has applied, as of the last advance.
    uint64_t applied;
    /// The leader of the current term, or zero if none is known.
    uint64_t leader;
    /// The index of the first entry that is still in its log.
    uint64_t first_index;
    /// The index of the last entry of its log.
    uint64_t last_index;
    /// On a leader: the target of the current leadership transfer, or zero.
    uint64_t transferring_to;
    /// On a leader: the number of reads that wait for confirmation.
    uint64_t pending_reads;
    /// On a leader: payload bytes that are proposed and not yet applied.
    uint64_t uncommitted_bytes;
    /// The node's role: a RAFTCORE_ROLE_ constant.
    raftcore_role role;
    /// 1 if the node is faulted; otherwise 0.
    uint32_t faulted;
    /// The result of raftcore_node_has_ready: 1 or 0.
    uint32_t has_ready;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_node_state;

/// How a leader replicates to a member.
typedef int32_t raftcore_progress_state;
/// The leader searches for the index at which the logs match, one message at a time.
#define RAFTCORE_PROGRESS_PROBE 0
/// The leader streams entries to the member.
#define RAFTCORE_PROGRESS_REPLICATE 1
/// The leader waits until the member has received a snapshot.
#define RAFTCORE_PROGRESS_SNAPSHOT 2

/// A leader's replication progress for one member. Later releases may append fields, so iterate
/// with the array's stride.
typedef struct raftcore_progress {
    /// The member's id. The leader has an element too.
    uint64_t id;
    /// The highest index that the member is known to have.
    uint64_t match_index;
    /// The index of the next entry to send.
    uint64_t next_index;
    /// In the state RAFTCORE_PROGRESS_SNAPSHOT: the snapshot's index; otherwise zero.
    uint64_t pending_snapshot;
    /// Append messages in flight.
    uint64_t inflight_messages;
    /// Payload bytes in flight.
    uint64_t inflight_bytes;
    /// A RAFTCORE_PROGRESS_ constant.
    raftcore_progress_state state;
    /// 1 for a learner; otherwise 0.
    uint32_t is_learner;
    /// 1 if the member has responded within the current election timeout; otherwise 0.
    uint32_t recent_active;
    /// 1 if replication is paused until the member responds; otherwise 0.
    uint32_t is_paused;
    /// 1 if appends are paused until a response arrives, in the states PROBE and REPLICATE. etcd
    /// calls this MsgAppFlowPaused.
    uint32_t flow_paused;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_progress;

/// The progress of all members, sorted by id. Index it with raftcore_progress_at.
typedef struct raftcore_progresses {
    /// The first element; may be NULL when count is 0.
    const raftcore_progress *items;
    /// The number of elements.
    size_t count;
    /// The distance between consecutive elements in bytes.
    size_t stride;
} raftcore_progresses;

/// A node's state, membership and replication progress at one instant.
typedef struct raftcore_details {
    /// The size of this struct in the library.
    size_t struct_size;
    /// The state of the node.
    const raftcore_node_state *state;
    /// The node's active membership.
    const raftcore_conf_state *membership;
    /// The replication progress of each member; empty unless the node is the leader.
    raftcore_progresses progress;
} raftcore_details;

/// The length of the counter arrays that are indexed by message kind.
#define RAFTCORE_METRICS_KINDS 32
/// The length of the counter array that is indexed by RAFTCORE_REFUSAL_ constant.
#define RAFTCORE_METRICS_REFUSALS 32

/// The counters of a node since it was created. The caller provides them and sets struct_size.
typedef struct raftcore_metrics {
    /// sizeof(raftcore_metrics), set by the caller.
    size_t struct_size;
    /// Elections started; pre-votes alone do not count.
    uint64_t elections;
    /// Elections won.
    uint64_t leaderships;
    /// Entries appended as a leader because they were proposed.
    uint64_t proposals;
    /// Proposals dropped.
    uint64_t proposals_dropped;
    /// Membership changes replaced by an empty entry.
    uint64_t conf_changes_replaced;
    /// Entries learned to be committed.
    uint64_t committed;
    /// Reads confirmed as a leader.
    uint64_t reads_confirmed;
    /// Snapshots sent.
    uint64_t snapshots_sent;
    /// Snapshots that the log was restored from.
    uint64_t snapshots_restored;
    /// Messages not sent because the storage failed when it was read for them.
    uint64_t sends_skipped;
    /// Messages stepped, refused ones included, by RAFTCORE_MESSAGE_ kind.
    uint64_t received[RAFTCORE_METRICS_KINDS];
    /// Messages handed to the application for sending, by RAFTCORE_MESSAGE_ kind.
    uint64_t sent[RAFTCORE_METRICS_KINDS];
    /// Messages refused, by RAFTCORE_REFUSAL_ number.
    uint64_t refused[RAFTCORE_METRICS_REFUSALS];
} raftcore_metrics;

/// Writes the state of the node to out, which has its struct_size set. Works on a faulted node too.
raftcore_status raftcore_node_status(const raftcore_node *node,
                                     raftcore_node_state *out,
                                     raftcore_error *error);

/// Writes to out the state, the membership and the progress of every member at one moment. The
/// caller owns it and frees it with raftcore_details_destroy. Works on a faulted node too.
raftcore_status raftcore_node_details(const raftcore_node *node,
                                      raftcore_details **out,
                                      raftcore_error *error);

/// Frees the result of raftcore_node_details. NULL is allowed.
void raftcore_details_destroy(raftcore_details *details);

/// Writes the counters to out, which has its struct_size set. Works on a faulted node too.
raftcore_status raftcore_node_metrics(const raftcore_node *node,
                                      raftcore_metrics *out,
                                      raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Logging.
 *
 * The library prints nothing. A node reports its events to a log function, if one is set.
 * --------------------------------------------------------------------------------------------- */

/// Sets the function that receives the node's log lines of the given level and above, and replaces
/// the previous function. NULL removes the function; user_data and finalizer are then ignored.
/// finalizer, which may be NULL, is called once with user_data after the function is replaced or
/// the node is destroyed, when no thread is inside the function any more. It is not called if this
/// call fails. The first log function immediately receives the node's assumptions about its
/// membership at startup.
raftcore_status raftcore_node_set_log(raftcore_node *node,
                                      raftcore_log_level level,
                                      raftcore_log_fn log,
                                      void *user_data,
                                      raftcore_finalizer_fn finalizer,
                                      raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Names and descriptions.
 *
 * These functions are for logs and debugging. The names of kinds and roles are static strings that
 * are never NULL and must not be freed; an unknown value gives "unknown". Descriptions come in a
 * buffer that the caller owns and frees with raftcore_buffer_free. They use the format of etcd's
 * raft, in which this library's test scenarios are written.
 * --------------------------------------------------------------------------------------------- */

/// The name of a role, for example "StateFollower".
const char *raftcore_role_text(raftcore_role role);

/// The name of a progress state, for example "StateReplicate".
const char *raftcore_progress_state_text(raftcore_progress_state state);

/// The name of a message kind, for example "MsgApp"; also of kinds that never leave a node.
const char *raftcore_message_kind_text(raftcore_message_kind kind);

/// Describes the result of raftcore_node_details: one line for the node and, on a leader, one more
/// for each member. For example:
///
///     1 StateLeader Term:2 Vote:1 Commit:5 Lead:1 Applied:5 Log:1-6
///     2: StateReplicate match=5 next=6
///
/// Works on a faulted node too, and includes the cause of the fault. The caller owns the buffer and
/// frees it with raftcore_buffer_free.
raftcore_status raftcore_node_describe(const raftcore_node *node,
                                       raftcore_buffer *out,
                                       raftcore_error *error);

/// Describes entries, one per line. For example:
///
///     1/4 EntryNormal "x"
///     1/5 EntryConfChangeV2 v3 r1
///
/// The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_entries_describe(const raftcore_entries *entries,
                                          raftcore_buffer *out,
                                          raftcore_error *error);

/// Describes a hard state, for example "Term:1 Vote:2 Commit:4". The caller owns the buffer and
/// frees it with raftcore_buffer_free.
raftcore_status raftcore_hard_state_describe(const raftcore_hard_state *hard_state,
                                             raftcore_buffer *out,
                                             raftcore_error *error);

/// Describes a membership, for example "Voters:[1 2] VotersOutgoing:[] Learners:[3] LearnersNext:[]
/// AutoLeave:false". The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_conf_state_describe(const raftcore_conf_state *conf_state,
                                             raftcore_buffer *out,
                                             raftcore_error *error);

/// Describes a snapshot without its data: index, term and membership. The caller owns the buffer
/// and frees it with raftcore_buffer_free.
raftcore_status raftcore_snapshot_describe(const raftcore_snapshot *snapshot,
                                           raftcore_buffer *out,
                                           raftcore_error *error);

/// Describes a membership change, for example "transition:ConfChangeTransitionAuto
/// changes:{type:ConfChangeAddNode node_id:2}". The caller owns the buffer and frees it with
/// raftcore_buffer_free.
raftcore_status raftcore_conf_change_describe(const raftcore_conf_change *change,
                                              raftcore_buffer *out,
                                              raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Initialisers.
 *
 * These macros set struct_size and stride, and zero all other fields.
 *
 *     raftcore_error error = RAFTCORE_ERROR_INIT;
 *     raftcore_conf_change change = RAFTCORE_CONF_CHANGE_INIT;
 * --------------------------------------------------------------------------------------------- */

#define RAFTCORE_SLICE_INIT {NULL, 0}
#define RAFTCORE_IDS_INIT {NULL, 0}
#define RAFTCORE_BUFFER_INIT {NULL, 0, NULL}
#define RAFTCORE_ERROR_INIT {sizeof(raftcore_error), 0, 0, {0}}
#define RAFTCORE_ENTRIES_INIT {NULL, 0, sizeof(raftcore_entry)}
#define RAFTCORE_MESSAGE_INIT \
    {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, RAFTCORE_SLICE_INIT, RAFTCORE_SLICE_INIT, \
     RAFTCORE_ENTRIES_INIT, NULL, 0}
#define RAFTCORE_MESSAGES_INIT {NULL, 0, sizeof(raftcore_message)}
#define RAFTCORE_CONF_STATE_INIT \
    {sizeof(raftcore_conf_state), RAFTCORE_IDS_INIT, RAFTCORE_IDS_INIT, RAFTCORE_IDS_INIT, \
     RAFTCORE_IDS_INIT, 0, 0}
#define RAFTCORE_CONF_CHANGE_INIT \
    {sizeof(raftcore_conf_change), 0, 0, NULL, 0, RAFTCORE_SLICE_INIT, 0}
#define RAFTCORE_SNAPSHOT_INIT \
    {sizeof(raftcore_snapshot), 0, 0, NULL, RAFTCORE_SLICE_INIT RAFTCORE_UNUSED}
#define RAFTCORE_STORAGE_CALLBACKS_INIT \
    {sizeof(raftcore_storage_callbacks), NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL}
#define RAFTCORE_FOLDER_OPTIONS_INIT \
    {sizeof(raftcore_folder_options), 0, 0, 0, NULL, NULL, NULL RAFTCORE_UNUSED}
#define RAFTCORE_FOLDER_STATE_INIT {sizeof(raftcore_folder_state), 0, 0, 0, 0, 0, 0, 0, 0}
#define RAFTCORE_PROPOSED_INIT {sizeof(raftcore_proposed), 0, 0, 0, 0, 0, 0}
#define RAFTCORE_NODE_STATE_INIT \
    {sizeof(raftcore_node_state), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
#define RAFTCORE_METRICS_INIT \
    {sizeof(raftcore_metrics), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, {0}, {0}, {0}}

/* ------------------------------------------------------------------------------------------------
 * Iterating over arrays.
 *
 * _at returns element i, which counts from 0 and must be below count. _next returns the element
 * after item: the first element if item is NULL, and NULL after the last.
 *
 *     for (const raftcore_message *m = NULL; (m = raftcore_message_next(messages, m));)
 *
 * These functions are inline: the library does not export them. Through an FFI, compute the address
 * of element i as items + i * stride, counted in bytes.
 * --------------------------------------------------------------------------------------------- */

static inline const void *raftcore_array_at(const void *items, size_t stride, size_t i)
{
    return (const char *)items + i * stride;
}

static inline const void *raftcore_array_next(const void *items, size_t count, size_t stride,
                                              const void *item)
{
    if (count == 0) return NULL;
    if (item == NULL) return items;
    if (item == raftcore_array_at(items, stride, count - 1)) return NULL;
    return raftcore_array_at(item, stride, 1);
}

static inline const raftcore_entry *raftcore_entry_at(const raftcore_entries *array, size_t i)
{
    return (const raftcore_entry *)raftcore_array_at(array->items, array->stride, i);
}

static inline const raftcore_entry *
raftcore_entry_next(const raftcore_entries *array, const raftcore_entry *item)
{
    return (const raftcore_entry *)raftcore_array_next(array->items, array->count,
                                                       array->stride, item);
}

static inline const raftcore_message *raftcore_message_at(const raftcore_messages *array, size_t i)
{
    return (const raftcore_message *)raftcore_array_at(array->items, array->stride, i);
}

static inline const raftcore_message *
raftcore_message_next(const raftcore_messages *array, const raftcore_message *item)
{
    return (const raftcore_message *)raftcore_array_next(array->items, array->count,
                                                         array->stride, item);
}

static inline const raftcore_read_state *
raftcore_read_state_at(const raftcore_read_states *array, size_t i)
{
    return (const raftcore_read_state *)raftcore_array_at(array->items, array->stride, i);
}

static inline const raftcore_read_state *
raftcore_read_state_next(const raftcore_read_states *array, const raftcore_read_state *item)
{
    return (const raftcore_read_state *)raftcore_array_next(array->items, array->count,
                                                            array->stride, item);
}

static inline const raftcore_progress *
raftcore_progress_at(const raftcore_progresses *array, size_t i)
{
    return (const raftcore_progress *)raftcore_array_at(array->items, array->stride, i);
}

static inline const raftcore_progress *
raftcore_progress_next(const raftcore_progresses *array, const raftcore_progress *item)
{
    return (const raftcore_progress *)raftcore_array_next(array->items, array->count,
                                                          array->stride, item);
}

#ifdef __cplusplus
}
#endif

#endif /* RAFTCORE_H */
