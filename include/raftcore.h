/*
 * raftcore.h: the Raft consensus core as a C library.
 *
 * Generated from the sources of raft-ffi by `make header`. Do not edit.
 *
 * OVERVIEW
 *
 * A node holds the Raft logic of one member. It does no I/O, reads no clock and starts no thread.
 * The application owns the network and the clock, and passes messages and ticks to the node. The
 * node returns its work in a batch called a Ready. The application stores the Ready's snapshot, new
 * entries and hard state (term, vote and commit index). It also sends the Ready's messages and
 * applies its committed entries. It then advances the Ready, which tells the node that the work is
 * done. The storage can be a data folder on disk, memory, or the application's own log. The first
 * chapter of this header lists the functions that most programs need. The later chapters are
 * reference.
 *
 *     raftcore_error error = RAFTCORE_ERROR_INIT;
 *     raftcore_storage *storage;
 *     if (raftcore_storage_open("data", NULL, NULL, &storage, &error) != RAFTCORE_OK)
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
 *     uint64_t last;
 *     if (raftcore_storage_last_index(storage, &last, &error) != RAFTCORE_OK) return fail(&error);
 *     const raftcore_peer founders[] = {{.id = 1}, {.id = 2}, {.id = 3}};
 *     if (last == 0 && raftcore_node_bootstrap(node, founders, 3, &error) != RAFTCORE_OK)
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
 * block: raftcore_node_poll_ready, and calls that access a data folder on disk, such as
 * raftcore_node_persist and taking a Ready. Other calls on the same node can run meanwhile. A
 * storage callback must not call the node that invoked it (RAFTCORE_ERR_REENTRY), but may use other
 * nodes and any storage. A logging callback may also call the node that invoked it.
 *
 * PROCESS. The library installs no signal handler and no atexit function. It prints only what
 * raftcore_host.h documents, such as a host's warnings. It starts threads only for a host
 * (raftcore_host.h) and for a data folder, which may use a short-lived thread to fill its next log
 * file with zeros. If the process runs out of memory, the failing allocation prints a message to
 * standard error and calls abort(). But if one argument is by itself too large to allocate, the
 * call returns RAFTCORE_ERR_TOO_LARGE. The calls are not async-signal-safe: let a signal handler
 * write to a file descriptor of your own. After a fork, only one process may keep using a node. If
 * the node uses a data folder, that must be the process that opened the folder. The other process
 * may destroy or ignore the node, and must not poll the node's file descriptor, which both
 * processes share. Fork only while no other thread is inside a call, because that call's lock would
 * stay locked in the child.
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
 * ERRORS. A call returns RAFTCORE_OK or a negative status. A failed call leaves the node unchanged,
 * unless its status is in the -5xx range; the chapter "Status codes" lists two further exceptions
 * that Raft requires. A failed call writes no output other than its error argument, unless its
 * comment says so. A message from a peer can never stop a node.
 *
 * ARGUMENTS. A pointer may be NULL only where its comment says so; otherwise the call returns
 * RAFTCORE_ERR_NULL. Two exceptions hold everywhere: error may be NULL, and (NULL, 0) is an empty
 * array. An unknown value of a kind, flag or option gives RAFTCORE_ERR_ENUM, and so does a nonzero
 * field called reserved. Functions that only read an object take a const pointer.
 *
 * ABI. Programs need not be recompiled within a major version, which the soname contains. A minor
 * version may add functions, constants, and fields at the end of a struct, but never changes the
 * meaning of an existing one. A struct that may grow carries its size. If the caller provides the
 * struct, it sets the first field, struct_size, to the struct's sizeof. If a program was built with
 * an older header, the missing fields take their defaults. If it was built with a newer header, the
 * fields unknown to the library must be zero. Arrays carry their stride, the distance between
 * elements in bytes: iterate over them with the _at and _next functions. A struct whose comment
 * says "never grows" has a fixed size. For bindings, raftcore_layouts.txt beside this header lists
 * the offsets of all fields.
 *
 * CHAPTERS. The functions that most programs need; Version; Status codes; Errors; Bytes; Log
 * entries and hard state; Membership; Snapshots; Messages; Configuration; Storage; Custom storage;
 * Log lines; Durable storage; Storing a group's application records and membership in a data
 * folder; Writing and reading snapshots as streams of bytes; Node; Proposals, reads and membership
 * changes; Ready: what to persist, send and apply; Persisting a Ready; Stepping received messages;
 * Kept payloads: entry payloads that stay in the application's memory and are never copied into;
 * Asynchronous storage writes; Waiting for a Ready; Status and metrics of a node; Logging; Names
 * and descriptions for logs and debugging; Initialisers; Iterating over arrays.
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
 * The functions that most programs need.
 *
 * Call the first four functions of the list below at startup, and the other seven in a loop like
 * the example at the top of this header. Later chapters declare the functions. The comment on
 * raftcore_ready gives the order in which to handle a Ready's contents.
 *
 * 1. raftcore_storage_open opens or creates the durable log in a data folder.
 * 2. raftcore_config_init fills a configuration with the defaults. Set its id afterwards.
 * 3. raftcore_node_create starts or restarts a node on the storage.
 * 4. raftcore_node_bootstrap founds the group. Every founder calls it while its log is empty, with
 *    the same list in the same order. A member that joins later never calls it.
 * 5. raftcore_node_tick advances the node's clock. Call it at a regular interval.
 * 6. raftcore_node_step passes a message from a peer to the node.
 * 7. raftcore_node_propose submits a payload for the log.
 * 8. raftcore_node_poll_ready waits for the next Ready: the work to persist, send and apply.
 * 9. raftcore_node_persist stores the Ready's snapshot, entries and hard state.
 * 10. raftcore_node_apply_conf_change_entry applies a committed membership change.
 * 11. raftcore_node_advance tells the node that the application has finished handling the Ready.
 *
 * At shutdown, call raftcore_node_destroy and raftcore_storage_destroy. A long-running program also
 * compacts its log, with raftcore_storage_create_snapshot and raftcore_storage_compact. At a
 * restart it must then restore its state from the stored snapshot and set raftcore_config.applied
 * before it creates the node: see raftcore_storage_open. A program that supplies its storage
 * through callbacks does the writing and compacting itself: see the chapter "Custom storage".
 *
 * The variants of raftcore_node_step and raftcore_node_propose are for batches, for members that
 * share one process, and for language bindings. A C program can skip every function whose comment
 * begins with "For bindings only".
 * --------------------------------------------------------------------------------------------- */

/* ------------------------------------------------------------------------------------------------
 * Version.
 * --------------------------------------------------------------------------------------------- */

/// The major version of this header; raised for incompatible changes.
#define RAFTCORE_VERSION_MAJOR 0
/// The minor version of this header; raised for compatible additions.
#define RAFTCORE_VERSION_MINOR 2
/// The patch version of this header; raised for compatible releases that keep the minor version.
#define RAFTCORE_VERSION_PATCH 0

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
 *   -7xx  unknown outcome: a command proposed to a host may have been applied, or may be later
 *   -8xx  the state machine: it rejected a command
 *
 * A failed call leaves the node unchanged, with three exceptions. First, a call that fails with
 * -5xx may have changed the node. Second, a message with a higher term ends the node's current
 * term even if the call fails. Third, a heartbeat counts as contact with the leader even if the
 * call fails, and RAFTCORE_REFUSAL_COMMIT_BEYOND_LOG keeps the node out of elections. Raft
 * requires the second and third. The status codes are stable. Later releases may add codes: handle
 * an unknown code by its hundreds digit.
 * --------------------------------------------------------------------------------------------- */

/// The result of a call: RAFTCORE_OK or one of the RAFTCORE_ERR_ numbers.
typedef int32_t raftcore_status;

/// Success.
#define RAFTCORE_OK 0

/// A message was refused. It did not change the node: drop it and continue. The error's detail is
/// one of the RAFTCORE_REFUSAL_ numbers.
#define RAFTCORE_ERR_REFUSED (-100)

/// A proposal, a read or a leadership transfer was not accepted; nothing was appended or sent. Try
/// again later or on another node. The error's detail is one of the RAFTCORE_DROP_ numbers.
#define RAFTCORE_ERR_DROPPED (-200)
/// A host did not accept the call. The call had no effect and will have none later, so it can be
/// repeated.
#define RAFTCORE_ERR_NOT_ACCEPTED (-201)

/// A misuse of the API that has no specific status code.
#define RAFTCORE_ERR_MISUSE (-300)
/// A required pointer is NULL.
#define RAFTCORE_ERR_NULL (-301)
/// A struct_size or stride is invalid. There are four causes. (1) The value is smaller than the
/// struct was before any field was added. (2) The value is not a multiple of the struct's
/// alignment. (3) A struct_size is above 4096, which means that it was not set. (4) The caller's
/// struct is larger than this library's, and the extra bytes are not all zero.
#define RAFTCORE_ERR_STRUCT_SIZE (-302)
/// A kind, flag or option has an invalid value, or a field that must be zero is not zero.
#define RAFTCORE_ERR_ENUM (-303)
/// The configuration is invalid, or does not match the stored state. The error's detail is one of
/// the RAFTCORE_CONFIG_ numbers.
#define RAFTCORE_ERR_CONFIG (-304)
/// A Ready was requested before the previous one was advanced.
#define RAFTCORE_ERR_READY_OUTSTANDING (-305)
/// The Ready passed to the call is not the outstanding one (taken from the node and not yet
/// advanced).
#define RAFTCORE_ERR_STALE_READY (-306)
/// The Ready cannot be advanced, because its entries or snapshot are not in the storage, or
/// because it has must_sync and its data folder has not synced it. It stays outstanding: store or
/// sync it, and advance again.
#define RAFTCORE_ERR_NOT_PERSISTED (-307)
/// A callback called back into the node that is calling it.
#define RAFTCORE_ERR_REENTRY (-308)
/// The storage is already in use by a node that is not destroyed yet.
#define RAFTCORE_ERR_STORAGE_IN_USE (-309)
/// The call requires a memory storage.
#define RAFTCORE_ERR_NOT_MEMORY (-310)
/// Bootstrapping requires a storage without entries and without a snapshot.
#define RAFTCORE_ERR_BOOTSTRAPPED (-311)
/// The list of members for bootstrapping is empty or contains a duplicate.
#define RAFTCORE_ERR_PEERS (-312)
/// The given node id does not belong to a voter, and only a voter can become leader.
#define RAFTCORE_ERR_UNKNOWN_PEER (-313)
/// The member id is reserved: it is zero or one of the two highest values.
#define RAFTCORE_ERR_ID (-314)
/// A membership change that cannot be decoded or applied.
#define RAFTCORE_ERR_CONF_CHANGE (-315)
/// A size limit was exceeded. Either a proposal, a read's context or an array does not fit in a
/// message or in memory, or a write or an index is too large for the durable log.
#define RAFTCORE_ERR_TOO_LARGE (-316)
/// The call does not match this node's async_storage_writes setting.
#define RAFTCORE_ERR_ASYNC_STORAGE_WRITES (-317)
/// The node does not expect this storage response.
#define RAFTCORE_ERR_STORAGE_RESPONSE (-318)
/// The node was already used, but this function may only be the first call on a newly created node.
#define RAFTCORE_ERR_NOT_NEW (-319)
/// The storage contains no membership.
#define RAFTCORE_ERR_NO_GROUP (-320)
/// The call requires a durable storage, which keeps its log in a data folder on disk.
#define RAFTCORE_ERR_NOT_DURABLE (-321)

/// The storage itself failed. A storage callback returns this status when it cannot read its data.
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
/// A write or a sync in the data folder failed, so the contents of the disk are unknown. The folder
/// accepts no further writes. Fix the cause, for example by freeing some space. Then destroy the
/// folder's nodes and storages, and open the folder again. Nothing that was durable is lost.
#define RAFTCORE_ERR_STOPPED (-408)
/// The disk is full and nothing was written. The pending data stays in memory: free some space, for
/// example by compaction, and repeat the call.
#define RAFTCORE_ERR_DISK_FULL (-409)
/// Stored data is corrupt. Restore the data folder from a copy or, if the group has other members,
/// replace this member.
#define RAFTCORE_ERR_DAMAGED (-410)
/// A file is missing from the data folder.
#define RAFTCORE_ERR_MISSING_FILE (-411)
/// The data folder is already open, in this process or in another.
#define RAFTCORE_ERR_LOCKED (-412)
/// The data folder contains files that another program wrote, so it is not a raftcore log.
#define RAFTCORE_ERR_FOREIGN_FOLDER (-413)
/// A newer release of the library wrote the data folder in a format that this release does not
/// know.
#define RAFTCORE_ERR_NEWER_FORMAT (-414)
/// The data folder or a file in it cannot be written.
#define RAFTCORE_ERR_READ_ONLY (-415)
/// The data folder contains no group with the given id.
#define RAFTCORE_ERR_UNKNOWN_GROUP (-416)
/// The group already exists in the data folder.
#define RAFTCORE_ERR_GROUP_EXISTS (-417)
/// The requested snapshot is not in the storage: a newer one replaced it, or it never existed.
#define RAFTCORE_ERR_UNKNOWN_SNAPSHOT (-418)
/// The data folder was opened before this process was forked: only the parent process may use it.
#define RAFTCORE_ERR_FORKED (-419)

/// The node has stopped: its storage returned contradictory data or failed in the middle of an
/// operation, or the library detected an internal error. The stored state is intact: destroy the
/// node and create a new one from the same storage.
#define RAFTCORE_ERR_FAULTED (-500)
/// The call hit a bug in the library. The call's node is faulted (permanently stopped): every later
/// call on it returns RAFTCORE_ERR_FAULTED. Please report the error message.
#define RAFTCORE_ERR_PANIC (-501)
/// An error has stopped one of the host's groups, or all of them. Remove the cause, and then
/// restart the process.
#define RAFTCORE_ERR_CANNOT_CONTINUE (-502)

/// A system call failed. The error's detail is its errno. If an operation on a data folder fails
/// with EMFILE, ENFILE or ENOMEM, no data is lost: repeat the call later, as after
/// RAFTCORE_ERR_DISK_FULL.
#define RAFTCORE_ERR_OS (-600)

/// A command proposed to a host may have been applied, or may still be applied. Repeat the command
/// only if it was sent with a request id (use the same id again) or in a session (call
/// raftcore_session_repeat).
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
/// Detail of RAFTCORE_ERR_REFUSED: an entry in the message conflicts with an entry that this node
/// has committed.
#define RAFTCORE_REFUSAL_CONFLICT_WITH_COMMITTED 13
/// Detail of RAFTCORE_ERR_REFUSED: a heartbeat's commit index is beyond this node's log. The usual
/// cause is that this member lost its disk: it must rejoin under a new id. The node neither votes
/// nor campaigns until it has committed that index, or restarts.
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
/// Detail of RAFTCORE_ERR_DROPPED: this node is not the leader, and cannot forward the proposal.
/// Either forwarding is disabled, or the proposal came from raftcore_node_propose_kept. That
/// function gives the node only the length of each payload, so there are no bytes to forward.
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
/// Detail of RAFTCORE_ERR_CONFIG: raftcore_config.applied is outside the stored log, or is zero
/// although the log is compacted.
#define RAFTCORE_CONFIG_APPLIED 10
/// Detail of RAFTCORE_ERR_CONFIG: the stored log has a gap, or its terms decrease.
#define RAFTCORE_CONFIG_STORED_LOG 11
/// Detail of RAFTCORE_ERR_CONFIG: membership_index is outside the stored log.
#define RAFTCORE_CONFIG_MEMBERSHIP_INDEX 12
/// Detail of RAFTCORE_ERR_CONFIG: the log has a membership change at or below the applied index,
/// but the stored membership does not include it. Either the stored membership is outdated, or the
/// application vetoed the change. Store the membership as of the applied entry, and pass that
/// entry's index as membership_index.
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
    /// A more specific code, which depends on the status: a RAFTCORE_REFUSAL_, RAFTCORE_DROP_,
    /// RAFTCORE_MISUSE_ or RAFTCORE_CONFIG_ constant, or an errno. Zero for a status that has no
    /// such code.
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

/// Lets a failing storage callback set its error message. text is copied and can have any length.
/// The call that invoked the callback then fails with the full message, which raftcore_last_error
/// also returns. Does nothing if an argument is NULL.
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
/// A membership change in its general form (etcd's ConfChangeV2). An entry with empty data means:
/// leave the joint configuration. Pass the entry to raftcore_node_apply_conf_change_entry.
#define RAFTCORE_ENTRY_CONF_CHANGE_V2 2

/// One entry of the log. Later releases may add fields at the end of this struct. So step through
/// an array of entries by the array's stride field, not by sizeof. The library reads such added
/// fields only from entries in an array; a function that takes a single entry ignores them.
typedef struct raftcore_entry {
    /// The term of the leader that created the entry.
    uint64_t term;
    /// The entry's log index, counted from 1.
    uint64_t index;
    /// The payload. A NULL pointer with a nonzero length means that the payload stays in the
    /// application's memory: see raftcore_node_propose_kept and raftcore_node_step_kept.
    raftcore_slice data;
    /// The kind of the entry: a RAFTCORE_ENTRY_ constant.
    raftcore_entry_kind kind;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_entry;

/// An array of entries in log order. Index it with raftcore_entry_at. When you pass one in, set
/// stride to sizeof(raftcore_entry). A storage callback's zero stride may show only in the node's
/// log: see raftcore_entries_fn.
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
    /// The id of the member that this node voted for in its latest term, or zero.
    uint64_t vote;
    /// The highest index known to be committed.
    uint64_t commit;
} raftcore_hard_state;

/// Encodes an entry as raftpb.Entry, for a log on disk. The caller owns the buffer and frees it
/// with raftcore_buffer_free.
raftcore_status raftcore_entry_encode(const raftcore_entry *entry,
                                      raftcore_buffer *out,
                                      raftcore_error *error);

/// Decodes count encoded entries, for an application that reads its own log at startup and passes
/// the entries to raftcore_storage_append. The caller owns the entries and frees them with
/// raftcore_entries_destroy. Fails with RAFTCORE_ERR_REFUSED when any entry cannot be decoded.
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
/// Changes no role. Use it to pass the change's context, such as a new address, to the application.
#define RAFTCORE_CONF_CHANGE_UPDATE 2
/// Adds the member as a learner, or demotes a voter.
#define RAFTCORE_CONF_CHANGE_ADD_LEARNER 3

/// How a change of several members is carried out.
typedef int32_t raftcore_transition;
/// A change consists of steps, and each step affects one member. A change with one step is applied
/// directly. A change with several steps uses a joint configuration, which the leader leaves
/// automatically.
#define RAFTCORE_TRANSITION_AUTO 0
/// Always uses a joint configuration, which the leader leaves automatically.
#define RAFTCORE_TRANSITION_JOINT_IMPLICIT 1
/// Always uses a joint configuration, which the application leaves by proposing an empty membership
/// change (step_count 0).
#define RAFTCORE_TRANSITION_JOINT_EXPLICIT 2

/// The form in which a membership change is stored in the log.
typedef int32_t raftcore_conf_change_form;
/// Chooses the form automatically. V1 is used if the change has just one step, such as adding one
/// member, and its transition is AUTO. V2 is used for every other change.
#define RAFTCORE_CONF_CHANGE_FORM_AUTO 0
/// The one-member form (etcd's ConfChange). It requires exactly one step and
/// RAFTCORE_TRANSITION_AUTO, and is stored as a RAFTCORE_ENTRY_CONF_CHANGE entry.
#define RAFTCORE_CONF_CHANGE_FORM_V1 1
/// The general form, with any number of steps (etcd's ConfChangeV2). It is stored as a
/// RAFTCORE_ENTRY_CONF_CHANGE_V2 entry.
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

/// A membership change. A change with no steps and the transition AUTO makes the group leave its
/// joint configuration.
///
///     raftcore_conf_change_step add = {.node = 4, .kind = RAFTCORE_CONF_CHANGE_ADD_VOTER};
///     raftcore_conf_change change = {
///         .struct_size = sizeof change, .steps = &add, .step_count = 1};
typedef struct raftcore_conf_change {
    /// sizeof(raftcore_conf_change), set by the code that fills the struct.
    size_t struct_size;
    /// The stored form: a RAFTCORE_CONF_CHANGE_FORM_ constant.
    raftcore_conf_change_form form;
    /// Whether and how the change uses a joint configuration: a RAFTCORE_TRANSITION_ constant.
    raftcore_transition transition;
    /// The steps, in order; may be NULL when step_count is 0.
    const raftcore_conf_change_step *steps;
    /// The number of elements in steps.
    size_t step_count;
    /// For the application's own use, for example the new member's address.
    raftcore_slice context;
    /// An id for the application's own use. It is stored only in the one-member form,
    /// RAFTCORE_CONF_CHANGE_FORM_V1.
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
    /// The index of the last entry that the snapshot covers.
    uint64_t index;
    /// The term of the last entry that the snapshot covers.
    uint64_t term;
    /// The membership as of the last entry that the snapshot covers. Never NULL. A storage
    /// callback's NULL shows only in the node's log: see raftcore_snapshot_fn.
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
 * the format of etcd's raft) as they are, and passes what arrives to raftcore_node_step. The field
 * `to` gives the message's receiver, and `kind` gives its type.
 * --------------------------------------------------------------------------------------------- */

/// The kind of a message. The values are the same as in the wire format. The two STORAGE_ kinds are
/// responses from a node's own storage threads, and are never sent to another node.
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
/// A request to transfer leadership to the member whose id is in the message's `from` field.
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
/// Reports from the append thread to its own node that entries or a snapshot are durable. Used only
/// with asynchronous storage writes.
#define RAFTCORE_MESSAGE_STORAGE_APPEND_RESPONSE 20
/// Reports from the apply thread to its own node that entries are applied. Used only with
/// asynchronous storage writes.
#define RAFTCORE_MESSAGE_STORAGE_APPLY_RESPONSE 22

/// A message from one member to another. Fields that the message's kind does not use are zero or
/// empty. Later releases may append fields to this struct. So step through an array by
/// raftcore_messages.stride, not by sizeof. The stride also tells the library which fields the
/// caller's messages have. A single message carries no size, so functions that take one will ignore
/// the new fields.
typedef struct raftcore_message {
    /// The receiver.
    uint64_t to;
    /// The sender's id. In a leadership transfer request, this field holds the transfer's target.
    /// In a forwarded proposal or read, it holds the member where the request started.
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
    /// The whole encoded message, ready to send. Empty unless the configuration's message_forms
    /// includes RAFTCORE_FORM_ENCODED.
    raftcore_slice encoded;
    /// In a heartbeat or a read: bytes that the response returns unchanged. In a vote request:
    /// marks an election that a leadership transfer started. Empty unless the configuration's
    /// message_forms includes RAFTCORE_FORM_FIELDS.
    raftcore_slice context;
    /// The entries that a proposal or an append carries. Empty without RAFTCORE_FORM_FIELDS.
    raftcore_entries entries;
    /// The snapshot that the message carries, or NULL. Always NULL without RAFTCORE_FORM_FIELDS.
    const raftcore_snapshot *snapshot;
    /// Nonzero if the message is a storage response, which occurs only with asynchronous storage
    /// writes. Do not send a storage response: pass this number to raftcore_node_storage_response
    /// on the node that produced the message.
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

/// Encodes a message from its fields, for a program that changed or created one. The function
/// ignores any bytes already in message->encoded. The caller owns the buffer and frees it with
/// raftcore_buffer_free. Fails with RAFTCORE_ERR_REFUSED when the fields do not form a valid
/// message.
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
/// The leader serves reads without heartbeats while it holds a lease. It holds a lease when a
/// quorum has answered heartbeats that it sent less than an election timeout ago. A member that
/// answered does not vote for that long. Reads are linearizable if the tick durations of any two
/// members differ by less than 10%; a paused process counts as a slow clock. Without a lease, reads
/// use heartbeats. Leases need an election timeout of at least four ticks.
#define RAFTCORE_READ_ONLY_LEASE_BASED 1
/// As in etcd's raft, a leader serves reads without heartbeats and without checking a lease. Reads
/// can be stale even with accurate clocks. This mode is for groups that include etcd raft nodes
/// using the same mode.
#define RAFTCORE_READ_ONLY_LEASE_UNVERIFIED 2

/// Flag for raftcore_config.message_forms: each message in a Ready includes its encoded bytes,
/// ready to send.
#define RAFTCORE_FORM_ENCODED 1
/// Flag for raftcore_config.message_forms: each message in a Ready includes its context, entries
/// and snapshot. The numeric fields are set even without this flag.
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
    /// At a restart: the index of the last entry that the application has already applied, either
    /// in its own durable state or through the snapshot that it restored. Entries up to this index
    /// are not returned again, and count as committed even if the stored commit index is lower.
    /// Default 0: the application gets every entry from index 1 on, and a compacted log is refused
    /// with RAFTCORE_CONFIG_APPLIED. See also membership_index.
    uint64_t applied;
    /// The maximum size in bytes of the entries in one append message; at least one entry is always
    /// sent. Zero: one entry per message. Default 1 MiB.
    uint64_t max_message_bytes;
    /// The maximum total size, in bytes, of committed entries that Readies have handed out and the
    /// application has not yet reported as applied. At least one entry is always handed out.
    /// Default 0, which means the value of max_message_bytes.
    uint64_t max_committed_bytes_per_ready;
    /// The maximum total size, in bytes, of a leader's proposed but not yet applied payloads. Above
    /// this limit, proposals are dropped. Default 0: no limit.
    uint64_t max_uncommitted_bytes;
    /// The maximum number of append messages in flight to one member. Default 256.
    uint64_t max_inflight_messages;
    /// The maximum payload bytes in flight to one member; at least max_message_bytes. Default 0: no
    /// limit.
    uint64_t max_inflight_bytes;
    /// The maximum number of reads that a leader keeps waiting for confirmation. Default 65536.
    uint64_t max_pending_reads;
    /// The number of ticks, n, without a message from a leader after which a follower campaigns.
    /// The actual timeout is chosen at random from n to 2n - 1. Ten heartbeat intervals are a good
    /// value. Default 10.
    uint32_t election_timeout_ticks;
    /// Ticks between a leader's heartbeats. Default 1.
    uint32_t heartbeat_interval_ticks;
    /// How reads are confirmed: a RAFTCORE_READ_ONLY_ constant. Lease-based reads need
    /// check_quorum, and the same setting on all members. Default RAFTCORE_READ_ONLY_SAFE.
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
    /// Whether a leader replaces a membership change with an empty entry if the current
    /// configuration does not allow that change. Use 0 only if the application checks this itself.
    /// Default 1.
    uint32_t validate_conf_changes;
    /// Whether a leader that is removed or demoted steps down when it applies the change. Keep that
    /// node running until a remaining member has applied an entry that the next leader proposed
    /// after applying the change, because the others may need its vote. With 0, a removed leader
    /// drops every proposal, and prevents an election until it transfers the leadership or stops.
    /// Default 1.
    uint32_t step_down_on_removal;
    /// Whether a candidate sends its vote requests only after its term, its vote and its log are
    /// durable. 0 is the behaviour of etcd's raft, which has a risk. A candidate can send its
    /// requests, crash before its log is durable, and restart with a shorter log. It may then count
    /// a vote that was granted for the longer log. Default 1.
    uint32_t votes_wait_for_sync;
    /// Whether the application persists and applies entries in its own threads. If so, it reports
    /// finished work with storage responses instead of advancing each Ready: see "Asynchronous
    /// storage writes". Default 0.
    uint32_t async_storage_writes;
    /// Whether a leader delays building its append messages until the Ready is taken. Each member
    /// then gets one append, which covers everything proposed, acknowledged and committed since the
    /// last Ready. All reads requested since the last Ready share one round of heartbeats. A
    /// follower also does not respond to an append that only raises its commit index. 0 is the
    /// behaviour of etcd's raft: each proposal, commit and read creates its own message. Default 1.
    uint32_t coalesce_appends;
    /// Whether each Ready is written to the memory storage when it is taken, so that
    /// raftcore_node_persist need not be called. The memory storage is then ahead of the
    /// application's disk. This is harmless, because the memory storage is lost with the process,
    /// and nothing counts as durable before the Ready is advanced. With any other storage, this
    /// option fails with RAFTCORE_ERR_NOT_MEMORY. Default 0.
    uint32_t auto_persist;
    /// Reserved; always zero.
    uint32_t reserved;
    /// Tells the node how recent the stored membership is. Whenever you store the membership, also
    /// store the index of the last change that you applied or rejected. Pass that index here. At
    /// startup, the node replays the later changes from the log, up to raftcore_config.applied. The
    /// default is RAFTCORE_INDEX_UNKNOWN. With that default, the node uses the snapshot's index if
    /// the membership came from a memory storage's snapshot. Otherwise the node checks the
    /// membership against the log: it must equal the result of all changes up to the applied entry,
    /// or up to a later committed entry. The node refuses to start if this check fails.
    uint64_t membership_index;
    /// Whether the node always responds to a request from an earlier term, so that the sender
    /// learns the current term. 0 selects the behaviour of etcd's raft, which ignores some of these
    /// requests. If check_quorum and pre_vote are both off as well, a leader or candidate may never
    /// learn the current term, and the group can stall without a leader. With 1, a candidate also
    /// counts a vote that follows the same voter's refusal, because the refusal may answer an older
    /// request. Default 1.
    uint32_t answer_stale_requests;
    /// The number of ticks after which a leader assumes that a snapshot without a reported outcome
    /// is lost, and sends it again if the member still lacks it. The timeout doubles with each
    /// retry. During a longer transfer, report RAFTCORE_SNAPSHOT_SENDING. 0 waits forever, as
    /// etcd's raft does. Default 500.
    uint32_t snapshot_timeout_ticks;
} raftcore_config;

/// The value of raftcore_config.membership_index for a program that has not stored the log index of
/// its last membership change.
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
 * A node reads its log from a storage, and never writes to it. There are three kinds of storage.
 * The application writes each Ready to the first two with raftcore_node_persist:
 *
 * - a durable storage in a folder on disk: see raftcore_storage_open;
 * - a memory storage, for tests and for applications that write their own log and load it into the
 *   storage at startup;
 * - a table of callbacks that read the application's own log: see "Custom storage".
 *
 * A storage is used by one node at a time. It is reference-counted, so the node and the
 * application's storage handle may be destroyed in either order. Storage functions may be called
 * from any thread while a node uses the storage. Functions that write fail with
 * RAFTCORE_ERR_NOT_MEMORY on a storage that is implemented by callbacks. In a data folder,
 * raftcore_storage_append, raftcore_storage_set_hard_state and raftcore_storage_apply_snapshot
 * sync before they return. Other writes are durable after the next sync. A write to a data folder
 * can fail with the errors of raftcore_folder_sync, and is retried as described for that function.
 * --------------------------------------------------------------------------------------------- */

/// A stored log.
typedef struct raftcore_storage raftcore_storage;

/// Creates an empty memory storage and writes its address to out. conf_state is the group's initial
/// membership. Pass NULL for a member that joins an existing group, or if the group is started with
/// raftcore_node_bootstrap. The caller owns the storage and frees it with raftcore_storage_destroy.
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
/// index on. The payloads are copied. Fails with RAFTCORE_ERR_GAP if they would leave a gap in the
/// log.
raftcore_status raftcore_storage_append(raftcore_storage *storage,
                                        const raftcore_entries *entries,
                                        raftcore_error *error);

/// Sets the membership that a newly created node starts with. This function is for applications
/// that store the membership with their own state and set raftcore_config.applied. The call does
/// not affect a running node. However, raftcore_storage_create_snapshot uses the membership that
/// was set. Membership changes stay in the log even if the application rejects them. Pass the
/// node's current membership to this function so that later snapshots exclude the changes rejected
/// so far. A data folder does not persist this membership: call this function at each start, or see
/// raftcore_storage_write_membership.
raftcore_status raftcore_storage_set_conf_state(raftcore_storage *storage,
                                                const raftcore_conf_state *conf_state,
                                                raftcore_error *error);

/// Sets the hard state.
raftcore_status raftcore_storage_set_hard_state(raftcore_storage *storage,
                                                const raftcore_hard_state *hard_state,
                                                raftcore_error *error);

/// Replaces the whole log with a snapshot. The data is copied. Fails with
/// RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE when the snapshot is not newer than the stored snapshot.
raftcore_status raftcore_storage_apply_snapshot(raftcore_storage *storage,
                                                const raftcore_snapshot *snapshot,
                                                raftcore_error *error);

/// Creates a snapshot of the application's state after the entry at index, which must be applied.
/// The data is copied. The log is unchanged until raftcore_storage_compact. conf_state is the
/// membership after the entry at index, as raftcore_node_apply_conf_change_entry last returned it.
/// If conf_state is NULL, the library derives it: it starts from the stored membership, and applies
/// the membership changes that follow in the log. The node logs a warning about those changes. If
/// the application has vetoed a change, it must pass conf_state, or call
/// raftcore_storage_set_conf_state first. Fails with RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE when the
/// stored snapshot is at least as new, and with RAFTCORE_ERR_UNAVAILABLE when index is beyond the
/// last entry. Unless out is NULL, the snapshot is written to out; the caller then owns it and
/// frees it with raftcore_snapshot_destroy.
raftcore_status raftcore_storage_create_snapshot(raftcore_storage *storage,
                                                 uint64_t index,
                                                 const raftcore_conf_state *conf_state,
                                                 const void *data,
                                                 size_t len,
                                                 raftcore_snapshot **out,
                                                 raftcore_error *error);

/// Drops the entries up to index, which must be applied and contained in the stored snapshot. Keep
/// some entries for slow members, because a member that needs dropped entries is sent the snapshot.
/// Fails with RAFTCORE_ERR_COMPACTED when the entries are already dropped, and with
/// RAFTCORE_ERR_UNAVAILABLE when index is beyond the last entry. In a data folder, either the
/// stored snapshot or the membership from raftcore_storage_write_membership must reach up to index.
/// If neither does, the call fails with RAFTCORE_ERR_MISUSE, because a restart would need the
/// dropped entries.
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
 *
 * Callbacks let a node read the application's own log. The application does all writing itself, so
 * raftcore_node_persist, raftcore_storage_create_snapshot and raftcore_storage_compact do not
 * apply. It writes each Ready to its log before it advances the Ready. To compact, it stores its
 * state with the index, term and membership of the last applied entry, and then drops entries up
 * to that index, or fewer. The callbacks must still return the term of the last dropped entry.
 * On every member, store a new snapshot after applying a change that adds a member. The new member
 * ignores a snapshot that does not list it. Wait with that snapshot if applying the change gives
 * no membership: see raftcore_node_apply_conf_change_entry.
 *
 * Call raftcore_node_set_log. If a read for a message to another member fails, no call returns
 * the error: the node logs it and skips the message, and that member does not catch up.
 * --------------------------------------------------------------------------------------------- */

/// Reads the stored hard state and membership. Both are empty in a new storage.
///
/// Return the membership as of raftcore_config.applied, because the node hands out the later
/// changes again. If the application restores its state from its snapshot, that is the snapshot's
/// membership, which is empty before the first snapshot. Set raftcore_config.applied and
/// raftcore_config.membership_index to the snapshot's index.
///
/// If the application's state is durable by itself, store the membership with it: that of each
/// restored snapshot, and each one that raftcore_node_apply_conf_change_entry gives. Return the
/// last of these, and set both fields to the index of the last entry that the state contains. If
/// that function gives NULL, store no state until the received snapshot is restored. A crash can
/// leave the stored snapshot newer than the state: then restore the snapshot first.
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
///
/// It may return fewer entries than fit, and the node then asks for the rest. Encoding adds at most
/// 32 bytes to an entry's payload.
///
/// Set the stride of entries to sizeof(raftcore_entry), also when you assign the whole struct. With
/// a zero stride, a leader cannot send stored entries. That shows only in sends_skipped and in its
/// log, which is off by default. Other calls that read stored entries may fail.
typedef raftcore_status (*raftcore_entries_fn)(void *user_data,
                                               uint64_t low,
                                               uint64_t high,
                                               uint64_t max_bytes,
                                               raftcore_entries *entries,
                                               raftcore_error *error);

/// Reads the term of the entry at index, which lies between the first index minus one and the
/// last index. Returns RAFTCORE_ERR_COMPACTED below that range, and RAFTCORE_ERR_UNAVAILABLE above
/// it. The term of index 0 is 0.
typedef raftcore_status (*raftcore_term_fn)(void *user_data,
                                            uint64_t index,
                                            uint64_t *term,
                                            raftcore_error *error);

/// Reads the first or the last index.
typedef raftcore_status (*raftcore_index_fn)(void *user_data,
                                             uint64_t *index,
                                             raftcore_error *error);

/// Reads the latest snapshot. Returns RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE while the snapshot is being
/// created; the node then asks again later. If there is no snapshot, leave the output empty.
///
/// The conf_state of snapshot starts as NULL: point it at a membership whose struct_size is set.
/// Otherwise a leader cannot send the snapshot. That shows only in sends_skipped and in its log,
/// which is off by default.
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
/// The output pointers passed to a storage callback are never NULL, and the outputs start empty:
/// numbers are zero and arrays have no elements. A callback must not write beyond the struct_size
/// of an output struct. It must set an array's stride to the size of one element. The application
/// keeps ownership of the data that an output points to. That data must stay valid until any of the
/// storage's callbacks is called again, or until the call that needed the data returns. The library
/// copies the data before then.
///
/// A callback must not call into the node that is calling it (RAFTCORE_ERR_REENTRY), nor wait for a
/// thread that does. It must not longjmp; a C++ exception that escapes from it aborts the process.
typedef struct raftcore_storage_callbacks {
    /// sizeof(raftcore_storage_callbacks), set by the caller.
    size_t struct_size;
    /// Passed as the first argument to every callback.
    void *user_data;
    /// The stored hard state, and the membership as of raftcore_config.applied.
    raftcore_initial_state_fn initial_state;
    /// Reads a range of entries, and sets their stride.
    raftcore_entries_fn entries;
    /// The term of one entry.
    raftcore_term_fn term;
    /// The index of the first stored entry; the snapshot's index plus one if there is no entry.
    /// It is 1 in a new storage.
    raftcore_index_fn first_index;
    /// The index of the last entry; the snapshot's index if there is no entry.
    raftcore_index_fn last_index;
    /// The latest snapshot, with its conf_state.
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
/// The node cannot continue, or cannot do a part of its work, such as a read for another member.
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
 * A data folder on disk holds the logs of all groups of a process. Data that raftcore_node_persist
 * stores in the folder survives a power loss. An application with one group calls
 * raftcore_storage_open, and uses the resulting storage as it would use a memory storage:
 *
 *     raftcore_storage_open("data", NULL, &members, &storage, &error);
 *
 * An application with many groups opens the data folder, and then opens a storage for each group.
 * One raftcore_folder_sync makes the Readies of many groups durable in a single write: see
 * raftcore_node_write.
 *
 * A data folder's handle, its storages and their nodes may be destroyed in any order. The folder
 * is synced and closed when the last of these is destroyed. Only one process at a time can have a
 * data folder open.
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
    /// Disk space, in bytes, that is reserved so that writes already accepted can complete when the
    /// disk becomes full. It must be at least the maximum amount of proposed but unwritten data of
    /// all groups together. Default 16 MiB.
    uint64_t reserve_bytes;
    /// The memory limit for recent entries, in bytes. Older entries are read from disk when a node
    /// needs them. Default 64 MiB.
    uint64_t memory_bytes;
    /// A logging callback. It is called for each torn write that was truncated after a crash, and
    /// when the disk is filling up. May be NULL.
    raftcore_log_fn log;
    /// Passed to log.
    void *log_user_data;
    /// Called once with log_user_data when the folder is closed. It is not called if opening the
    /// folder fails. May be NULL.
    raftcore_finalizer_fn log_finalizer;
#if defined(__arm__)
    /// Takes the place of the trailing padding on 32-bit ARM. Otherwise a field added in a later
    /// version could fit into that padding, and the struct's size would not change.
    uint32_t unused;
#endif
} raftcore_folder_options;

/// A folder's counters since it was opened, and its current state.
typedef struct raftcore_folder_state {
    /// sizeof(raftcore_folder_state), set by the caller.
    size_t struct_size;
    /// The number of groups in the folder.
    uint64_t groups;
    /// The number of write batches that were synced to disk.
    uint64_t syncs;
    /// The total size of the batches that were written and synced, in bytes.
    uint64_t bytes_written;
    /// Torn writes that were truncated when the folder was opened.
    uint64_t unfinished_writes;
    /// The number of log files in use.
    uint64_t segments;
    /// The memory that recent entries occupy, in bytes.
    uint64_t bytes_in_memory;
    /// 1 if the disk is full except for the reserved space (reserve_bytes). In that case, accept no
    /// new proposals; take a snapshot and compact the log, or free space elsewhere. Each sync
    /// updates this flag.
    uint32_t is_space_short;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_folder_state;

/// Opens a durable storage for an application that has a single group, and writes a pointer to the
/// storage to out. The storage is group 1 of the data folder at path. The folder and its parents
/// are created if they do not exist. options may be NULL. conf_state is as for
/// raftcore_storage_create_memory, and is used only when the group is created. The caller owns the
/// storage and frees it with raftcore_storage_destroy.
///
/// After a restart, restore the application's state from raftcore_storage_snapshot, set
/// raftcore_config.applied to the snapshot's index, and create the node. The node's Readies then
/// deliver the committed entries after that index. If the application persists its own state, set
/// raftcore_config.applied to the last index applied to that state instead: see
/// raftcore_storage_write_membership.
///
/// raftcore_storage_open fails with the same errors as raftcore_folder_open.
raftcore_status raftcore_storage_open(const char *path,
                                      const raftcore_folder_options *options,
                                      const raftcore_conf_state *conf_state,
                                      raftcore_storage **out,
                                      raftcore_error *error);

/// Opens the folder at path, and writes its address to out. The folder and its parents are created
/// if they do not exist. options may be NULL. The caller owns the folder and frees it with
/// raftcore_folder_destroy.
///
/// Opening fails with RAFTCORE_ERR_LOCKED when the data folder is already open, and with
/// RAFTCORE_ERR_FOREIGN_FOLDER when it contains another program's files. Other possible errors are
/// RAFTCORE_ERR_NEWER_FORMAT, RAFTCORE_ERR_MISSING_FILE, RAFTCORE_ERR_DAMAGED,
/// RAFTCORE_ERR_READ_ONLY, RAFTCORE_ERR_DISK_FULL and RAFTCORE_ERR_OS (for example when path is a
/// file).
raftcore_status raftcore_folder_open(const char *path,
                                     const raftcore_folder_options *options,
                                     raftcore_folder **out,
                                     raftcore_error *error);

/// Destroys a handle of a folder. Storages and nodes of its groups stay usable. NULL is allowed;
/// the pointer must not be used afterwards.
void raftcore_folder_destroy(raftcore_folder *folder);

/// Writes to out a handle to the folder that contains the storage. The caller owns this handle and
/// frees it with raftcore_folder_destroy. Fails with RAFTCORE_ERR_NOT_DURABLE when the storage is
/// not in a folder.
raftcore_status raftcore_storage_folder(const raftcore_storage *storage,
                                        raftcore_folder **out,
                                        raftcore_error *error);

/// Creates a group and writes the address of its storage to out. conf_state has the same meaning as
/// in raftcore_storage_create_memory. The group is durable after the next sync. The caller owns the
/// storage and frees it with raftcore_storage_destroy. Fails with RAFTCORE_ERR_GROUP_EXISTS if a
/// group with this id exists.
raftcore_status raftcore_folder_create_group(raftcore_folder *folder,
                                             uint64_t group,
                                             const raftcore_conf_state *conf_state,
                                             raftcore_storage **out,
                                             raftcore_error *error);

/// Opens the storage of an existing group, and writes its address to out. The caller owns it and
/// frees it with raftcore_storage_destroy. Fails with RAFTCORE_ERR_UNKNOWN_GROUP when no group has
/// this id.
raftcore_status raftcore_folder_open_group(raftcore_folder *folder,
                                           uint64_t group,
                                           raftcore_storage **out,
                                           raftcore_error *error);

/// Deletes a group and all its data. The deletion is durable after the next sync. Fails with
/// RAFTCORE_ERR_STORAGE_IN_USE while a node uses the group, and with RAFTCORE_ERR_UNKNOWN_GROUP
/// when no group has this id.
raftcore_status raftcore_folder_delete_group(raftcore_folder *folder,
                                             uint64_t group,
                                             raftcore_error *error);

/// Writes to out the ids of all groups, sorted. The caller owns them and frees them with
/// raftcore_ids_destroy.
raftcore_status raftcore_folder_groups(const raftcore_folder *folder,
                                       raftcore_ids **out,
                                       raftcore_error *error);

/// Frees a list of ids that the caller owns, such as the result of raftcore_folder_groups. ids may
/// be NULL.
void raftcore_ids_destroy(raftcore_ids *ids);

/// Makes all earlier writes to the data folder durable, with one disk write for all groups. The
/// folder's nodes can be used during the sync. Several threads may call this function at once: all
/// calls that arrive during a running sync are served together by the next sync.
///
/// If the sync fails with RAFTCORE_ERR_DISK_FULL, nothing is lost: free some space and sync again.
/// If it fails with RAFTCORE_ERR_STOPPED, the data folder must be reopened.
raftcore_status raftcore_folder_sync(raftcore_folder *folder, raftcore_error *error);

/// Fills out with the state of the folder: counters, sizes, and whether space is short. The call is
/// cheap.
raftcore_status raftcore_folder_status(const raftcore_folder *folder,
                                       raftcore_folder_state *out,
                                       raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Storing a group's application records and membership in a data folder.
 *
 * Besides its log, a group in a data folder can store small application records. It can also store
 * the membership, for an application that persists its own state. These writes are durable after
 * the next raftcore_folder_sync, or the next raftcore_node_persist that syncs. The functions in
 * this section fail with RAFTCORE_ERR_NOT_DURABLE when the storage is not in a data folder.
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

/// Stores the membership that is in effect after the entry at index. A restarted node starts with
/// this membership. This function is for applications that persist their own state and set
/// raftcore_config.applied. Call it when a membership change is applied or rejected, and before
/// raftcore_storage_compact. Entries after index may hold further membership changes, which a
/// restarted node needs. So compaction drops those entries only if a snapshot covers them.
raftcore_status raftcore_storage_write_membership(raftcore_storage *storage,
                                                  uint64_t index,
                                                  const raftcore_conf_state *conf_state,
                                                  raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Writing and reading snapshots as streams of bytes.
 *
 * With a storage in a data folder, a snapshot need not fit into memory. Its contents are written
 * and read in chunks, and the data field of raftcore_snapshot holds only a short reference to the
 * contents. To store the application's state as the latest snapshot:
 *
 *     raftcore_snapshot about = RAFTCORE_SNAPSHOT_INIT;
 *     about.index = applied;
 *     raftcore_storage_write_snapshot(storage, &about, &writer, &error);
 *     while (next_piece(&bytes, &len)) raftcore_snapshot_writer_write(writer, bytes, len, &error);
 *     raftcore_snapshot_writer_finish(writer, &snapshot, &error);
 *     raftcore_storage_store_snapshot(storage, snapshot, &error);
 *
 * A message with a streamed snapshot contains only a reference to the contents, which the receiver
 * cannot resolve. The transport must therefore also send the contents, which it reads with
 * raftcore_storage_open_snapshot. The receiver writes the contents with
 * raftcore_storage_write_snapshot, passing the message's snapshot as the about argument. The
 * receiver then replaces the message's snapshot with the result of
 * raftcore_snapshot_writer_finish, and steps the message with raftcore_node_step_message. When a
 * Ready contains the snapshot, raftcore_node_persist makes it the stored snapshot, and the
 * application restores its state from raftcore_storage_open_snapshot.
 *
 * Snapshot writers and readers may be used from any thread, because each has its own lock.
 * --------------------------------------------------------------------------------------------- */

/// A snapshot that is being written.
typedef struct raftcore_snapshot_writer raftcore_snapshot_writer;

/// A stored snapshot that is being read.
typedef struct raftcore_snapshot_reader raftcore_snapshot_reader;

/// Tells whether a snapshot's contents are stored separately. The data field of such a snapshot
/// holds only a short reference. Read the contents with raftcore_storage_open_snapshot. Returns 1
/// for such a snapshot, 0 for any other, or a negative status.
int32_t raftcore_snapshot_is_reference(const raftcore_snapshot *snapshot);

/// Starts writing a snapshot, and writes the address of its writer to out. The storage does not
/// change until raftcore_storage_store_snapshot or raftcore_node_persist stores the finished
/// snapshot. The argument `about` gives the snapshot's index, term and membership, and about->data
/// is ignored. If about->term is 0, the term of the entry at about->index is used. If
/// about->conf_state is NULL, the stored membership is used, with the later membership changes in
/// the log applied to it. That membership is correct only if the application has rejected none of
/// those changes. The caller owns the writer and frees it with raftcore_snapshot_writer_destroy.
/// Fails with RAFTCORE_ERR_NOT_DURABLE when the storage is not in a data folder, or with
/// RAFTCORE_ERR_DISK_FULL.
raftcore_status raftcore_storage_write_snapshot(raftcore_storage *storage,
                                                const raftcore_snapshot *about,
                                                raftcore_snapshot_writer **out,
                                                raftcore_error *error);

/// Writes the next chunk of the snapshot's contents. After RAFTCORE_ERR_DISK_FULL the snapshot is
/// unusable.
raftcore_status raftcore_snapshot_writer_write(raftcore_snapshot_writer *writer,
                                               const void *data,
                                               size_t len,
                                               raftcore_error *error);

/// Makes the written contents durable, and writes to out a snapshot whose data is a reference to
/// the contents. The caller owns the snapshot and frees it with raftcore_snapshot_destroy. A
/// restart deletes the contents, unless raftcore_storage_store_snapshot or raftcore_node_persist
/// has stored the snapshot.
raftcore_status raftcore_snapshot_writer_finish(raftcore_snapshot_writer *writer,
                                                raftcore_snapshot **out,
                                                raftcore_error *error);

/// Frees a writer, and deletes its snapshot if that is unfinished. NULL is allowed.
void raftcore_snapshot_writer_destroy(raftcore_snapshot_writer *writer);

/// Stores a snapshot of the application's state as the latest snapshot, which a leader sends to
/// members that are far behind. The snapshot is durable after the next sync. The log is unchanged
/// until raftcore_storage_compact. Fails with RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE if the stored
/// snapshot is at least as new. Fails with RAFTCORE_ERR_UNKNOWN_SNAPSHOT if the snapshot's data is
/// a reference to contents that are not in this data folder, or that were written for another
/// group.
raftcore_status raftcore_storage_store_snapshot(raftcore_storage *storage,
                                                const raftcore_snapshot *snapshot,
                                                raftcore_error *error);

/// Opens the contents of a snapshot whose data is a reference, and writes the address of a reader
/// to out. An open reader keeps working even if a newer snapshot replaces this one. The caller owns
/// the reader and frees it with raftcore_snapshot_reader_destroy. Fails with
/// RAFTCORE_ERR_UNKNOWN_SNAPSHOT when the snapshot has already been replaced by a newer one. In
/// that case, report to the node that sending the snapshot failed.
raftcore_status raftcore_storage_open_snapshot(const raftcore_storage *storage,
                                               const raftcore_snapshot *snapshot,
                                               raftcore_snapshot_reader **out,
                                               raftcore_error *error);

/// Reads the next chunk of the snapshot's contents into buffer, which has room for size bytes, and
/// writes the chunk's length to len; 0 means the end. Fails with RAFTCORE_ERR_DAMAGED if the
/// contents are corrupt.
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
/// Creating a node fails with RAFTCORE_ERR_CONFIG when the configuration or the stored state is
/// invalid, and with RAFTCORE_ERR_STORAGE_IN_USE when another node uses the storage. Storage errors
/// are returned as well.
raftcore_status raftcore_node_create(const raftcore_config *config,
                                     raftcore_storage *storage,
                                     raftcore_node **out,
                                     raftcore_error *error);

/// Frees a node and everything that was borrowed from it: its Ready and its pollable file
/// descriptor. No other call on the node may run during or after this one. node may be NULL.
void raftcore_node_destroy(raftcore_node *node);

/// Starts a new group on an empty log. For each of the count members in peers, it appends one entry
/// that is already committed in term 1. Every initial member must bootstrap with the same list in
/// the same order, whenever its last index is 0, even if it has stored a hard state. A member that
/// joins later starts with an empty storage and is added by a membership change. Ids and contexts
/// are copied. Fails with RAFTCORE_ERR_BOOTSTRAPPED when the storage has entries or a snapshot, and
/// with RAFTCORE_ERR_PEERS when the list is empty or names a member twice.
raftcore_status raftcore_node_bootstrap(raftcore_node *node,
                                        const raftcore_peer *peers,
                                        size_t count,
                                        raftcore_error *error);

/// Makes this node the only member of its group, after the quorum was lost permanently. Call it on
/// a node that was just created from its stored state, before any other call. The node starts a new
/// term, appends membership changes that make it a voter and remove all other members, and commits
/// the whole log. The changes carry no context. They appear in the next Readies, and the
/// application persists and applies them as usual. The node then elects itself. If the process
/// crashes before the Ready is completely persisted, repeat this call after the restart. The call
/// does nothing on a node that is already the only member.
///
/// Recovering from a lost quorum gives up Raft's guarantees: acknowledged entries that this node
/// does not have are lost, and the removed members must never run again. The guide's page
/// "Recovering a lost quorum" explains how to choose the surviving node.
///
/// Recovery fails with RAFTCORE_ERR_NOT_NEW when the node has been used since it was created, and
/// with RAFTCORE_ERR_NO_GROUP when the storage has no membership. Storage errors are returned as
/// well. A failed call changes nothing.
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

/// Asks the leader to transfer its leadership to the member whose id is `to`.
/// A follower forwards the request. The transfer may fail, so check the soft state for the new
/// leader. Proposals are dropped during the transfer, which lasts one election timeout at most.
/// Fails with RAFTCORE_ERR_DROPPED when no leader is known. On a leader, fails with
/// RAFTCORE_ERR_UNKNOWN_PEER when the target is not a voter.
raftcore_status raftcore_node_transfer_leader(raftcore_node *node,
                                              uint64_t to,
                                              raftcore_error *error);

/// Makes a follower forget its leader. A follower that has recently heard from a leader may refuse
/// to vote for another node. After this call, it can vote at once. Use it when the application
/// knows by other means that the leader is gone. Does nothing in other roles. It also does nothing
/// with lease-based reads, which are safe only because followers refuse such votes.
raftcore_status raftcore_node_forget_leader(raftcore_node *node, raftcore_error *error);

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

/// Reports the result of sending a snapshot to a member: RAFTCORE_SNAPSHOT_FINISHED or
/// RAFTCORE_SNAPSHOT_FAILED. A leader sends that member no entries until it gets this report or a
/// response from the member. During a long transfer, report RAFTCORE_SNAPSHOT_SENDING so that the
/// leader does not send the snapshot again: see snapshot_timeout_ticks. An id that is not a member
/// is ignored.
raftcore_status raftcore_node_report_snapshot(raftcore_node *node,
                                              uint64_t peer,
                                              raftcore_snapshot_status status,
                                              raftcore_error *error);

/// Retries sending followers the entries that they are missing. Call it after a storage callback
/// returned RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE, once the requested entries are available. Without
/// this call, the entries are sent after the next heartbeat.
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
/// The membership change was not replaced by an empty entry.
#define RAFTCORE_REPLACE_NONE 0
/// The log may contain an earlier change that is not applied yet.
#define RAFTCORE_REPLACE_PENDING 1
/// The group is in a joint configuration, which it must leave before another change is allowed.
#define RAFTCORE_REPLACE_ALREADY_JOINT 2
/// The change asks to leave a joint configuration, but the current configuration is not joint.
#define RAFTCORE_REPLACE_NOT_JOINT 3
/// A reason that has no specific code.
#define RAFTCORE_REPLACE_OTHER 4

/// The result of a proposal or a membership change. The caller allocates this struct and sets
/// struct_size.
typedef struct raftcore_proposed {
    /// sizeof(raftcore_proposed), set by the caller.
    size_t struct_size;
    /// A RAFTCORE_OUTCOME_ constant.
    raftcore_outcome outcome;
    /// For a membership change that was replaced: a RAFTCORE_REPLACE_ constant.
    raftcore_replace_reason replace_reason;
    /// The term of the appended entries; zero if the proposal was forwarded to the leader. If the
    /// entry that is committed at the proposal's index has this term, it is the proposed entry. If
    /// it has another term, the proposal was lost.
    uint64_t term;
    /// The index of the first appended entry; zero if the proposal was forwarded to the leader.
    uint64_t first;
    /// The index of the last appended entry; zero if the proposal was forwarded to the leader.
    uint64_t last;
    /// The id of the leader to which the proposal was forwarded, or zero if it was not forwarded.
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

/// Proposes a membership change. The log holds only one unapplied change at a time. If a change is
/// not allowed in the current configuration, the leader appends an empty entry instead, and out
/// reports RAFTCORE_OUTCOME_REPLACED and the reason. out may be NULL. Fails with
/// RAFTCORE_ERR_CONF_CHANGE when no node could ever apply the change. The result of a change that
/// is forwarded to the leader is not reported: if the change is not committed within your timeout,
/// check the membership and propose it again.
raftcore_status raftcore_node_propose_conf_change(raftcore_node *node,
                                                  const raftcore_conf_change *change,
                                                  raftcore_proposed *out,
                                                  raftcore_error *error);

/// Proposes a membership change that is already encoded, and otherwise works like
/// raftcore_node_propose_conf_change. Pass the entry kind and the bytes that
/// raftcore_conf_change_encode produced. The log entry contains exactly these bytes. Fails with
/// RAFTCORE_ERR_REFUSED when the bytes cannot be decoded.
raftcore_status raftcore_node_propose_conf_change_entry(raftcore_node *node,
                                                        raftcore_entry_kind kind,
                                                        const void *data,
                                                        size_t len,
                                                        raftcore_proposed *out,
                                                        raftcore_error *error);

/// Applies the membership change in a committed entry whose kind is not RAFTCORE_ENTRY_NORMAL. Call
/// it for every such entry, in order, before the entry's Ready is advanced. To veto a change, omit
/// the call; all members must then veto that change. A change that is invalid is logged, and every
/// node skips it. Unless the argument conf_state is NULL, the new membership is written to
/// *conf_state. The caller owns that membership and frees it with raftcore_conf_state_destroy.
/// Store the membership with the application's state, because the next snapshot needs it. If the
/// node has meanwhile received a snapshot that already contains the change, *conf_state is set to
/// NULL. In that case, take no snapshot of your own, and store no state that contains this entry,
/// until the received snapshot is restored. It is also NULL after a restart whose stored membership
/// already contains the change. Then keep applying, but store no snapshot or state until you have
/// applied up to that membership's index.
raftcore_status raftcore_node_apply_conf_change_entry(raftcore_node *node,
                                                      const raftcore_entry *entry,
                                                      raftcore_conf_state **conf_state,
                                                      raftcore_error *error);

/// As raftcore_node_apply_conf_change_entry, but takes a change that the application has decoded
/// from the entry and may have altered. To reject only the part of the change that affects one
/// member, set that part's node id to zero. Every member must alter the change in the same way.
/// A change that a newer snapshot already contains is skipped. With asynchronous storage writes,
/// the node recognises it by its contents, until the apply thread has responded. It applies a
/// change that a later entry repeats, and then those that may undo it. Unless conf_state is NULL,
/// it receives the new membership, or NULL for a skipped change. The caller owns that membership
/// and frees it with raftcore_conf_state_destroy. After NULL, store no snapshot or state until the
/// received snapshot is restored. Unlike raftcore_node_apply_conf_change_entry, this function does
/// not recognise a change that the stored membership already contains at a restart.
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
/// A follower: follows the leader of the current term, if there is one.
#define RAFTCORE_ROLE_FOLLOWER 0
/// A candidate: requests votes to become the leader.
#define RAFTCORE_ROLE_CANDIDATE 1
/// The leader: replicates its log to the other members.
#define RAFTCORE_ROLE_LEADER 2
/// A pre-candidate: runs a pre-vote to learn whether it could win an election, before it increments
/// its term.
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
/// 1. send the Ready's messages (for example a leader's appends), which need not wait for the disk
///    write;
/// 2. persist snapshot, entries and hard_state. With a data folder, call raftcore_node_persist. An
///    application that has its own log writes these three to that log, in this order and if
///    possible in one transaction, and syncs if must_sync is set. With a memory storage, it then
///    calls raftcore_node_persist. With callbacks it does not, because they read that log;
/// 3. send messages_after_sync, once the snapshot, entries and hard_state of step 2 are durable;
/// 4. restore the application's state from snapshot, then apply the committed entries in order:
///    pass normal entries to the application, and membership changes to
///    raftcore_node_apply_conf_change_entry;
/// 5. answer the reads in read_states whose index is applied;
/// 6. raftcore_node_advance.
///
/// The node owns the Ready and everything that it points to. This memory is valid until the Ready
/// is advanced or released, or the node is destroyed. While the Ready is outstanding, any thread
/// may make other calls on the node. Later releases may append fields: struct_size shows which
/// fields the library has.
typedef struct raftcore_ready {
    /// The size of this struct as the library was compiled, in bytes.
    size_t struct_size;
    /// The sequence number of this Ready on its node, counted from 1.
    uint64_t number;
    /// The new soft state if the leader or the role has changed; otherwise NULL. It needs no
    /// action.
    const raftcore_soft_state *soft_state;
    /// The hard state to persist; NULL if it has not changed and committed has no membership
    /// change.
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
    /// 1 if snapshot, entries and hard_state must be synced to disk before messages_after_sync are
    /// sent, and before a membership change is applied. 0 if a write without a sync is enough,
    /// because the node can relearn any state that a crash loses.
    uint32_t must_sync;
    /// Reserved; always zero.
    uint32_t reserved;
    /// Messages to dispatch after the committed entries are applied. Used only with asynchronous
    /// storage writes.
    raftcore_messages messages_after_apply;
#if defined(__arm__)
    /// Explicit trailing padding on 32-bit ARM. Without it, a field added later could fit into the
    /// implicit padding, and leave the struct's size unchanged.
    uint32_t unused;
#endif
} raftcore_ready;

/// Returns 1 if there is a Ready to take or the node is faulted, and 0 otherwise. Returns a
/// negative raftcore_status when node is NULL or the call comes from inside a callback. While a
/// Ready is outstanding it returns 0, except with asynchronous storage writes. Even after this
/// function returns 1, raftcore_node_ready may write NULL if the entries to send cannot be read.
/// The call is cheap.
int32_t raftcore_node_has_ready(const raftcore_node *node);

/// Takes the next Ready: writes its address to ready, or NULL when there is nothing to do. Only one
/// Ready is outstanding at a time: the call fails with RAFTCORE_ERR_READY_OUTSTANDING until the
/// last one is advanced. Fails with the storage's error when committed entries cannot be read: call
/// again.
///
/// The node owns the Ready and everything that it points to. This memory is valid until the Ready
/// is advanced or released, or the node is destroyed.
raftcore_status raftcore_node_ready(raftcore_node *node,
                                    const raftcore_ready **ready,
                                    raftcore_error *error);

/// Tells the node that the outstanding Ready has been handled completely. After success the Ready's
/// memory is invalid. Fails with RAFTCORE_ERR_STALE_READY when ready is not the outstanding Ready,
/// with RAFTCORE_ERR_NOT_PERSISTED when its entries or snapshot are not in the storage or a data
/// folder still has to sync it, or with the storage's error when the storage cannot be read. In the
/// last two cases the Ready stays outstanding and valid.
raftcore_status raftcore_node_advance(raftcore_node *node,
                                      const raftcore_ready *ready,
                                      raftcore_error *error);

/// For bindings only. Finishes one Ready and takes the next in a single call. The Ready passed as
/// ready is advanced, or released if the node uses asynchronous storage writes. Pass NULL if there
/// is no Ready to finish. The call sets *next to the next Ready, or to NULL when there
/// is nothing to do. If finishing fails, the call returns the error of raftcore_node_advance or
/// raftcore_node_release, and ready stays outstanding. If only building the next Ready fails, the
/// call writes NULL to next, and a later call of raftcore_node_ready returns the error.
///
/// The node owns the Ready that this call returns in `next`, and everything that the Ready points
/// to. This memory is valid until that Ready is advanced or released, or the node is destroyed.
raftcore_status raftcore_node_next(raftcore_node *node,
                                   const raftcore_ready *ready,
                                   const raftcore_ready **next,
                                   raftcore_error *error);

/// As raftcore_node_next, for members that run in one process. The argument `nodes` is an array of
/// `count` members in any order; NULL elements are skipped. If a message of the next Ready is
/// addressed to one of these members, this call delivers the message and removes it from the Ready.
/// The messages in messages_after_sync are delivered only if auto_persist is set. Without that
/// option, the state that those messages acknowledge is not stored yet. If a member refuses a
/// message, the message is lost, as on a network.
///
/// The node owns the Ready that is returned in *next, and everything that it points to. This memory
/// is valid until that Ready is advanced or released, or the node is destroyed.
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
 * An application with one group needs only raftcore_node_persist. An application with many groups
 * in one data folder writes the Ready of each group, and then makes all the writes durable with
 * one sync:
 *
 *     for (i = 0; i < count; i++) raftcore_node_write(nodes[i], readies[i], NULL, 0, &error);
 *     raftcore_folder_sync(folder, &error);
 *
 * After raftcore_folder_sync returns, the application sends the messages_after_sync of each Ready.
 * --------------------------------------------------------------------------------------------- */

/// Stores the snapshot, entries and hard state of the outstanding Ready. If the storage is in a
/// data folder and must_sync is set, the data is durable when this call returns. Other calls on the
/// node can run during the disk write. With the memory storage, no payload is copied. Persisting a
/// Ready twice is harmless.
///
/// Persisting fails with RAFTCORE_ERR_STALE_READY when ready is not the outstanding Ready, and with
/// RAFTCORE_ERR_NOT_MEMORY when the storage is implemented by callbacks. A storage in a data folder
/// has two more errors. After RAFTCORE_ERR_DISK_FULL, free some space and repeat the call. After
/// RAFTCORE_ERR_STOPPED, the Ready is not durable: send no more of its messages, and reopen the
/// data folder.
raftcore_status raftcore_node_persist(raftcore_node *node,
                                      const raftcore_ready *ready,
                                      raftcore_error *error);

/// Flag for raftcore_node_persist_parts: store the snapshot.
#define RAFTCORE_PERSIST_SNAPSHOT 1
/// Flag for raftcore_node_persist_parts: store the entries. If the Ready has a snapshot, persist
/// the snapshot first.
#define RAFTCORE_PERSIST_ENTRIES 2
/// Flag for raftcore_node_persist_parts: store the hard state.
#define RAFTCORE_PERSIST_HARD_STATE 4

/// As raftcore_node_persist, but stores only the parts selected by RAFTCORE_PERSIST_ bits. It is
/// for programs that write the parts to disk one after the other.
raftcore_status raftcore_node_persist_parts(raftcore_node *node,
                                            const raftcore_ready *ready,
                                            uint32_t parts,
                                            raftcore_error *error);

/// Like raftcore_node_persist, but does not sync a data folder: the data is durable only after the
/// next raftcore_folder_sync, which several groups can share. The write is atomic, and never
/// becomes durable before earlier writes do. records is an array of count application records that
/// are stored in the same atomic write: see raftcore_storage_write_records.
raftcore_status raftcore_node_write(raftcore_node *node,
                                    const raftcore_ready *ready,
                                    const raftcore_record *records,
                                    size_t count,
                                    raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Stepping received messages.
 *
 * Pass each message from a peer to raftcore_node_step, as it was received. The other functions in
 * this section are for batches, for custom message formats, and for members in one process. If the
 * node refuses a message, the call returns RAFTCORE_ERR_REFUSED and the node is unchanged. No
 * input can harm the node.
 * --------------------------------------------------------------------------------------------- */

/// Passes an encoded message from a peer to the node. The bytes are copied. RAFTCORE_ERR_REFUSED
/// means that the node did not accept the message, and the error's detail gives the reason. In that
/// case, drop the message and continue.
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

/// Steps messages that are given as structs. Use it for members in one process, and for transports
/// with their own wire format. The array's stride is sizeof(raftcore_message). All data that the
/// messages point to is copied. In each message, the field encoded is ignored and response_number
/// must be zero. In all other respects it behaves as raftcore_node_step_many.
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

/// Calls the equivalent of raftcore_node_step_from for each message of a list, on the node that the
/// message is addressed to. The argument messages is ready->messages or ready->messages_after_sync.
/// The argument nodes is an array of count elements: the members in this process, in any order.
/// NULL elements are skipped. Storage responses are skipped, and so are messages whose receiver is
/// not in nodes. Every message is tried, even if an earlier one was refused. Returns RAFTCORE_OK if
/// all were accepted, and otherwise the status of the first failure. Fails with
/// RAFTCORE_ERR_STALE_READY if the Ready is not outstanding or the list is not part of it.
raftcore_status raftcore_node_deliver(const raftcore_node *from,
                                      const raftcore_ready *ready,
                                      const raftcore_messages *messages,
                                      raftcore_node *const *nodes,
                                      size_t count,
                                      raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Kept payloads: entry payloads that stay in the application's memory and are never copied into
 * the library.
 *
 * A binding whose language already holds each payload in its own memory can keep the payload
 * there. The binding passes only the payload's length, so nothing is copied. The library counts
 * that length against its limits as if it had the bytes. In a Ready or a storage, an entry with a
 * kept payload has a NULL data.data and a nonzero data.len; the binding finds the payload by index
 * and term. Only non-empty payloads of RAFTCORE_ENTRY_NORMAL entries can be kept. Without the
 * bytes, the library cannot encode the entry or write it to disk. A node therefore rejects kept
 * payloads with RAFTCORE_ERR_MISUSE if its message_forms include RAFTCORE_FORM_ENCODED or its
 * storage is in a data folder. Such a node also rejects kept payloads that come from another node
 * or from a memory storage.
 * --------------------------------------------------------------------------------------------- */

/// The maximum length of a kept payload. The application keeps the bytes of such a payload, and
/// tells the library only the length. Propose a longer payload with raftcore_node_propose, which
/// copies the bytes.
#define RAFTCORE_KEPT_MAX 4194304

/// For bindings only. As raftcore_node_propose_many, but the payloads stay in the application's
/// memory: lengths is an array of count payload lengths. Such proposals cannot be forwarded, so
/// only a leader accepts them. Any other node fails with RAFTCORE_ERR_DROPPED and the detail
/// RAFTCORE_DROP_FORWARDING_DISABLED. out may be NULL.
raftcore_status raftcore_node_propose_kept(raftcore_node *node,
                                           const uint64_t *lengths,
                                           size_t count,
                                           raftcore_proposed *out,
                                           raftcore_error *error);

/// For bindings only. Passes a peer's append message to the node, without copying the entries'
/// payloads out of the application's memory. The argument `head` is the message without its
/// entries, and has the kind RAFTCORE_MESSAGE_APPEND. The arrays `terms` and `lengths` have `count`
/// elements: the term and payload length of each entry after head->index. After the call, `taken`
/// is 1 if the log ends with the message's last entry, and 0 otherwise. A value of 1 implies that
/// the log contains all of the message's entries. In all other respects this function behaves as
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
 * These calls are for applications that set async_storage_writes. Such an application persists
 * entries in an append thread and applies them in an apply thread, while the node keeps running.
 * Each Ready contains work for both threads:
 *
 * - send the Ready's messages immediately;
 * - the append thread stores each Ready's snapshot, entries and hard_state durably, in Ready
 *   order, and syncs if must_sync is set; it then dispatches the Ready's messages_after_sync in
 *   order;
 * - the apply thread applies each Ready's snapshot and committed entries, in Ready order; it then
 *   dispatches the Ready's messages_after_apply. It restores a snapshot only after the append
 *   thread has stored it durably, or a crash could leave the state ahead of the log.
 *
 * To dispatch a message, send it if its response_number is zero, and otherwise call
 * raftcore_node_storage_response with that number. With asynchronous storage writes, Readies are
 * not advanced: the next Ready can be taken immediately, and several may be outstanding. Release
 * each Ready with raftcore_node_release when its memory is no longer needed.
 * --------------------------------------------------------------------------------------------- */

/// Tells the node that the work of a storage thread is done: number is the response_number of a
/// message in messages_after_sync or messages_after_apply. Report each number once, and the numbers
/// of one thread in order. Fails with RAFTCORE_ERR_STORAGE_RESPONSE when the node does not expect
/// that number.
raftcore_status raftcore_node_storage_response(raftcore_node *node,
                                               uint64_t number,
                                               raftcore_error *error);

/// Releases a Ready of a node that uses asynchronous storage writes. After success the Ready's
/// memory is invalid. The call does not report the Ready's work as done. Fails with
/// RAFTCORE_ERR_STALE_READY when the Ready is not outstanding, and with
/// RAFTCORE_ERR_ASYNC_STORAGE_WRITES when async_storage_writes is off.
raftcore_status raftcore_node_release(raftcore_node *node,
                                      const raftcore_ready *ready,
                                      raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Waiting for a Ready.
 * --------------------------------------------------------------------------------------------- */

/// Waits for a Ready and takes it. Blocks until there is a Ready, the timeout expires,
/// raftcore_node_wake is called, or the node is faulted. timeout_ms is in milliseconds: 0 does not
/// wait, and a negative value waits without limit. Writes NULL to ready after a timeout or a
/// wake-up. Meanwhile other threads may make any call on the node except raftcore_node_destroy.
/// Before destroying the node, wake the waiting thread and join it. Fails with
/// RAFTCORE_ERR_READY_OUTSTANDING when the last Ready is not advanced.
///
/// The node owns the Ready and everything that it points to. This memory is valid until the Ready
/// is advanced or released, or the node is destroyed.
raftcore_status raftcore_node_poll_ready(raftcore_node *node,
                                         int32_t timeout_ms,
                                         const raftcore_ready **ready,
                                         raftcore_error *error);

/// Wakes every thread that is waiting in raftcore_node_poll_ready on this node. If no thread is
/// waiting, the next raftcore_node_poll_ready returns immediately. This function may be called from
/// any thread.
raftcore_status raftcore_node_wake(raftcore_node *node,
                                   raftcore_error *error);

/// Writes to fd a file descriptor that is readable while there is a Ready to take, for epoll, poll,
/// select, libevent, libuv or asyncio. It is level-triggered: readable as long as
/// raftcore_node_has_ready returns 1, and not readable while a Ready is outstanding. It stays
/// readable once the node is faulted: raftcore_node_ready then returns the error.
///
/// The first call of raftcore_node_ready_fd creates the file descriptor. The node owns the
/// descriptor and closes it in raftcore_node_destroy, so remove it from your event loop first. Only
/// watch the descriptor for readability; the library alone reads from it. Fails with
/// RAFTCORE_ERR_OS when no file descriptor is available.
///
/// On Windows the descriptor is a SOCKET, for use with select, WSAPoll, WSAEventSelect, libevent or
/// libuv.
raftcore_status raftcore_node_ready_fd(raftcore_node *node,
                                       int32_t *fd,
                                       raftcore_error *error);

/// For bindings only. Sets *word to the address of an int32_t that mirrors the result of
/// raftcore_node_has_ready, so that a binding can poll without calling the library. Each call on
/// the node updates the value before it returns. Read the value with an atomic load if other
/// threads use the node. The node owns the int32_t, which is valid until the node is destroyed.
raftcore_status raftcore_node_ready_word(raftcore_node *node,
                                         const int32_t **word,
                                         raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Status and metrics of a node.
 * --------------------------------------------------------------------------------------------- */

/// The state of a node. The caller allocates this struct and sets struct_size.
typedef struct raftcore_node_state {
    /// sizeof(raftcore_node_state), set by the caller.
    size_t struct_size;
    /// The node's id.
    uint64_t id;
    /// The current term.
    uint64_t term;
    /// The id of the candidate that this node voted for in the current term, or zero.
    uint64_t vote;
    /// The highest index known to be committed.
    uint64_t commit;
    /// The highest index that the application has applied, as of the last advanced Ready.
    uint64_t applied;
    /// The leader of the current term, or zero if none is known.
    uint64_t leader;
    /// The index of the first entry that is still in the node's log.
    uint64_t first_index;
    /// The index of the last entry in the node's log.
    uint64_t last_index;
    /// On a leader: the target of the current leadership transfer, or zero.
    uint64_t transferring_to;
    /// On a leader: the number of reads that wait for confirmation.
    uint64_t pending_reads;
    /// On a leader: payload bytes that are proposed and not yet applied.
    uint64_t uncommitted_bytes;
    /// The node's role: a RAFTCORE_ROLE_ constant.
    raftcore_role role;
    /// 1 if the node is faulted (stopped by a fatal error); otherwise 0.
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
    /// The member's id. The progress array also has an element for the leader itself.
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
    /// The size of this struct as the library was compiled, in bytes.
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
/// The length of raftcore_metrics.refused, which is indexed by the RAFTCORE_REFUSAL_ constants.
#define RAFTCORE_METRICS_REFUSALS 32

/// The counters of a node since it was created. The caller allocates this struct and sets
/// struct_size.
typedef struct raftcore_metrics {
    /// sizeof(raftcore_metrics), set by the caller.
    size_t struct_size;
    /// Elections started; pre-votes alone do not count.
    uint64_t elections;
    /// Elections won.
    uint64_t leaderships;
    /// The number of proposed entries that this node appended as leader.
    uint64_t proposals;
    /// Proposals dropped.
    uint64_t proposals_dropped;
    /// The number of proposed membership changes that were not allowed and were replaced by an
    /// empty entry.
    uint64_t conf_changes_replaced;
    /// The number of entries that this node has seen become committed.
    uint64_t committed;
    /// The number of read requests that this node confirmed as leader.
    uint64_t reads_confirmed;
    /// Snapshots sent.
    uint64_t snapshots_sent;
    /// The number of times that a snapshot from a leader replaced this node's log.
    uint64_t snapshots_restored;
    /// The number of messages that were not sent because reading their contents from the storage
    /// failed.
    uint64_t sends_skipped;
    /// The number of messages received, including refused ones, indexed by RAFTCORE_MESSAGE_ kind.
    uint64_t received[RAFTCORE_METRICS_KINDS];
    /// Messages handed to the application for sending, by RAFTCORE_MESSAGE_ kind.
    uint64_t sent[RAFTCORE_METRICS_KINDS];
    /// The number of refused messages, indexed by the reason (a RAFTCORE_REFUSAL_ constant).
    uint64_t refused[RAFTCORE_METRICS_REFUSALS];
} raftcore_metrics;

/// Writes the state of the node to out. The caller must set out->struct_size first. Also works on a
/// faulted node.
raftcore_status raftcore_node_status(const raftcore_node *node,
                                     raftcore_node_state *out,
                                     raftcore_error *error);

/// Writes to out the node's state, its membership and the replication progress of every member, all
/// taken at the same moment. The caller owns the result and frees it with raftcore_details_destroy.
/// Also works on a faulted node.
raftcore_status raftcore_node_details(const raftcore_node *node,
                                      raftcore_details **out,
                                      raftcore_error *error);

/// Frees the result of raftcore_node_details. NULL is allowed.
void raftcore_details_destroy(raftcore_details *details);

/// Writes the node's counters to out. The caller must set out->struct_size first. Also works on a
/// faulted node.
raftcore_status raftcore_node_metrics(const raftcore_node *node,
                                      raftcore_metrics *out,
                                      raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Logging.
 *
 * The library prints nothing. A node reports its events to a log function, if one is set.
 * --------------------------------------------------------------------------------------------- */

/// Sets the callback that receives the node's log lines of the given level and above, replacing any
/// previous callback. A NULL callback turns logging off; user_data and finalizer are then ignored.
/// finalizer may be NULL. It is called once with user_data, after the callback is replaced or the
/// node is destroyed and no thread is running the callback any more. finalizer is not called if
/// this call fails. If the node had to make assumptions about its membership at startup, the first
/// callback that is set immediately receives log lines about them.
raftcore_status raftcore_node_set_log(raftcore_node *node,
                                      raftcore_log_level level,
                                      raftcore_log_fn log,
                                      void *user_data,
                                      raftcore_finalizer_fn finalizer,
                                      raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Names and descriptions for logs and debugging.
 *
 * The names of message kinds and roles are static strings that are never NULL and must not be
 * freed; an unknown value gives "unknown". Descriptions are returned in a buffer that the caller
 * owns and frees with raftcore_buffer_free. Descriptions use the format of etcd's raft, as this
 * library's test scenarios do.
 * --------------------------------------------------------------------------------------------- */

/// The name of a role, for example "StateFollower".
const char *raftcore_role_text(raftcore_role role);

/// The name of a progress state, for example "StateReplicate".
const char *raftcore_progress_state_text(raftcore_progress_state state);

/// Returns the name of a message kind, for example "MsgApp". Kinds that are only used inside a node
/// have names too.
const char *raftcore_message_kind_text(raftcore_message_kind kind);

/// Formats the node's status (see raftcore_node_details) as text: one line for the node and, on a
/// leader, one more for each member. For example:
///
///     1 StateLeader Term:2 Vote:1 Commit:5 Lead:1 Applied:5 Log:1-6
///     2: StateReplicate match=5 next=6
///
/// raftcore_node_describe also works on a faulted node, and then includes the cause of the fault.
/// The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_node_describe(const raftcore_node *node,
                                       raftcore_buffer *out,
                                       raftcore_error *error);

/// Describes entries, one per line. For example:
///
///     1/4 EntryNormal "x"
///     1/5 EntryConfChangeV2 v3 r1
///
/// The description is written to the buffer out. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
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
 * The _INIT macros set struct_size and stride, and zero all other fields.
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
 * An array's _at function returns element i, which counts from 0 and must be below count. Its _next
 * function returns the element after item: the first element if item is NULL, and NULL after the
 * last element.
 *
 *     for (const raftcore_message *m = NULL; (m = raftcore_message_next(messages, m));)
 *
 * The _at and _next functions are inline: the library does not export them. From another language,
 * compute the address of element i as items + i * stride, counted in bytes.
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
