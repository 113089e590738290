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
 * @CHAPTERS@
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
