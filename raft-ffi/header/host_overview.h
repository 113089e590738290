/*
 * raftcore_host.h: runs an application's state machine as a replicated service.
 *
 * Generated from the sources of raft-ffi by `make header`. Do not edit.
 *
 * OVERVIEW
 *
 * The application supplies a state machine, a data folder, its member id and the initial members.
 * The host handles the log on disk, the network, elections, snapshots and restarts. Applications
 * that bring their own storage and network use raftcore.h alone.
 *
 *     const raftcore_address members[] = {{1, "a:7001"}, {2, "b:7001"}, {3, "c:7001"}};
 *     raftcore_host_options options = RAFTCORE_HOST_OPTIONS_INIT;
 *     options.id = my_id;
 *     options.members = members;
 *     options.member_count = 3;
 *     raftcore_host *host;
 *     if (raftcore_host_open("data", &options, &host, &error) != RAFTCORE_OK) return fail(&error);
 *     raftcore_state_machine machine = RAFTCORE_STATE_MACHINE_INIT;
 *     machine.apply = apply_command;
 *     machine.save = save_state;
 *     machine.restore = restore_state;
 *     raftcore_group *group;
 *     if (raftcore_group_open(host, 1, &machine, &group, &error) != RAFTCORE_OK)
 *         return fail(&error);
 *     raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
 *     if (raftcore_group_propose(group, "a job", 5, 0, &answer, &error) != RAFTCORE_OK)
 *         return fail(&error);
 *     raftcore_buffer_free(&answer);
 *     raftcore_host_close(host, NULL);
 *     raftcore_group_destroy(group);
 *
 * The rules in raftcore.h for threads, ownership, errors, arguments and the ABI also apply to
 * raftcore_host.h.
 *
 * THREADS. A host has a pool of at most 64 threads, named raftcore-host. They start when there is
 * work and exit when they are idle, at the latest in raftcore_host_close. Any of them may run any
 * callback of the program, so keep no state in thread-local variables.
 *
 * Within one group, the state machine's functions and the read callbacks (raftcore_reader_fn) run
 * one at a time. The group's answer callbacks, which deliver the results of calls, also run one at
 * a time, in the order of the results. Everything else can run concurrently: the state machines of
 * different groups, a state machine and an answer callback, and on_event. Data that concurrent
 * callbacks share needs a lock. A slow callback delays only the work that depends on it.
 *
 * With the option single_thread, one thread runs all state machines, read callbacks and answer
 * callbacks. That thread does not run on_event, save_frozen or the sink (output callback) of a
 * backup. The callbacks on that thread need no lock and may use thread-local variables, but a slow
 * callback delays all groups. Every host thread that runs callbacks has the stack size of the main
 * thread, but at least 8 MiB.
 *
 * A forked child process does not hold the host's listening port or data folder open. The child's
 * calls on the host fail with RAFTCORE_ERR_MISUSE.
 *
 * @CHAPTERS@
 */

#ifndef RAFTCORE_HOST_H
#define RAFTCORE_HOST_H

#include "raftcore.h"

#ifdef __cplusplus
extern "C" {
#endif
