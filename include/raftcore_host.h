/*
 * raftcore_host.h: a replicated service from a state machine.
 *
 * Generated from the sources of raft-ffi by `make header`. Do not edit.
 *
 * OVERVIEW
 *
 * A program supplies a state machine, a folder, its id and the initial members. The host handles
 * the log on disk, the network, elections, snapshots and restarts. Programs that bring their own
 * storage and network use raftcore.h alone.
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
 * The rules of raftcore.h for threads, ownership, errors, arguments and the ABI apply here too.
 *
 * THREADS. A host has a pool of at most 64 threads, named raftcore-host. They start when there is
 * work and exit when they are idle, at the latest in raftcore_host_close. Any of them may run any
 * callback of the program, so keep no state in thread-local variables.
 *
 * The functions of one state machine and the readers of its group run one at a time. The answer
 * callbacks of one group run one at a time, in the order of the answers. Everything else can run
 * concurrently: the state machines of different groups, a state machine and an answer callback, and
 * on_event. Data that they share needs a lock. A slow function delays only work that depends on it.
 *
 * With the option single_thread, one thread runs all of these except on_event, save_frozen and the
 * sink of a backup. They need no lock then, and may use thread-local variables; a slow one delays
 * all groups. Every thread that runs callbacks has the process's default stack size, but at least
 * 8 MiB.
 *
 * A forked child keeps neither the port nor the folder, and its calls fail with
 * RAFTCORE_ERR_MISUSE.
 *
 * CHAPTERS. Outputs and inputs; State machines; Failures of a state machine; Events; Options of a
 * host; Hosts; Answers; Groups; Reads by function, local reads and waits; Sessions; Members of a
 * group; Work that only the leader does; Snapshots on request, and stopping a member; Backups;
 * Upgrades; Comparing states, and skipping a command; Recovering a lost quorum across machines;
 * Many groups; Status of a group; Testing a state machine; Calls for bindings; Initialisers and
 * arrays of a host.
 */

#ifndef RAFTCORE_HOST_H
#define RAFTCORE_HOST_H

#include "raftcore.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ------------------------------------------------------------------------------------------------
 * Outputs and inputs.
 *
 * A state machine writes results and snapshots to a raftcore_output, and reads a snapshot from a
 * raftcore_input. Both belong to the host, and are valid only during the callback that received
 * them. If a write or read fails, that callback fails with the same error, whatever it returns.
 * --------------------------------------------------------------------------------------------- */

/// A byte stream that a callback writes to with raftcore_output_write.
typedef struct raftcore_output raftcore_output;

/// A byte stream that a callback reads with raftcore_input_read.
typedef struct raftcore_input raftcore_input;

/// Appends bytes to an output. It fails when a snapshot cannot be written: return that status from
/// the callback.
raftcore_status raftcore_output_write(raftcore_output *output,
                                      const void *data,
                                      size_t len,
                                      raftcore_error *error);

/// Reads the next size bytes of an input into buffer, and writes their number to len. len is below
/// size only at the end of the input.
raftcore_status raftcore_input_read(raftcore_input *input,
                                    void *buffer,
                                    size_t size,
                                    size_t *len,
                                    raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * State machines.
 *
 * The replicated part of a program. All members apply the same commands in the same order, so
 * apply must depend on nothing else: no clock, no randomness, no files that other members lack.
 *
 * The host calls the functions of one raftcore_state_machine one at a time, on its own threads.
 * Inside them, blocking calls to the host fail with RAFTCORE_ERR_REENTRY: use the _async forms.
 * The functions must not longjmp; a C++ exception that escapes from them aborts the process. A
 * function that fails gives its reason to raftcore_state_machine_fail.
 * --------------------------------------------------------------------------------------------- */

/// A command with its index and timestamp, which are the same on all members.
typedef struct raftcore_command {
    /// The command's index, counted from one.
    uint64_t index;
    /// The time at which the leader accepted the command, in microseconds since 1970. It never
    /// decreases.
    uint64_t time_us;
    /// The command's bytes.
    raftcore_slice data;
} raftcore_command;

/// Commands that were committed together, at least one.
typedef struct raftcore_commands {
    /// The first element.
    const raftcore_command *items;
    /// The number of elements.
    size_t count;
    /// The distance between consecutive elements in bytes.
    size_t stride;
} raftcore_commands;

/// The result of one command in apply_many.
/// This struct never grows: no fields will be added.
typedef struct raftcore_applied {
    /// RAFTCORE_OK or RAFTCORE_ERR_REJECTED; any other status stops this member. It is preset to
    /// RAFTCORE_OK.
    raftcore_status status;
    /// Reserved; always zero.
    uint32_t reserved;
    /// The command's result, or the reason for rejecting it. It is preset to empty.
    raftcore_slice data;
} raftcore_applied;

/// Applies a command. The bytes that it writes to answer go to the caller of the proposal, on
/// whichever member that is. It returns RAFTCORE_OK, or RAFTCORE_ERR_REJECTED before it has changed
/// anything, with the reason in answer. Any other status stops this member.
typedef raftcore_status (*raftcore_apply_fn)(void *user_data,
                                             const raftcore_command *command,
                                             raftcore_output *answer);

/// Applies commands in order, and fills applied, which has one element for each command. The data
/// that an element points to must stay valid until the next call of any function of this state
/// machine. If a command stops this member, the later commands need not be applied. The host
/// reports that command as the failed one, so set the error status on no other element. If the
/// batch fails as a whole, call raftcore_state_machine_fail, which discards all results.
typedef void (*raftcore_apply_many_fn)(void *user_data,
                                       const raftcore_commands *commands,
                                       raftcore_applied *applied);

/// Answers a query. It sees everything that was acknowledged before the query was asked.
typedef void (*raftcore_read_fn)(void *user_data, raftcore_slice query, raftcore_output *answer);

/// Writes the whole state, or the copy that freeze returned, to output. Any status other than
/// RAFTCORE_OK means failure, and the host tries again later.
typedef raftcore_status (*raftcore_save_fn)(void *user_data, raftcore_output *output);

/// Replaces the whole state by one that was saved, on this member or another. Any status other than
/// RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_restore_fn)(void *user_data, raftcore_input *input);

/// Returns a point-in-time copy of the state, which is written while further commands are applied;
/// NULL when there is no cheap copy now.
typedef void *(*raftcore_freeze_fn)(void *user_data);

/// Makes everything that was applied durable, together with mark, in one transaction. Any status
/// other than RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_persist_fn)(void *user_data, raftcore_slice mark);

/// Returns the time at which on_deadline is to be called next, in microseconds since 1970; 0:
/// never. The result must depend on the state alone. The host asks after each batch of commands,
/// and after restore.
typedef uint64_t (*raftcore_next_deadline_fn)(void *user_data);

/// Handles everything that is due at at->time_us, so that next_deadline then returns a later time
/// or 0. All members call it at the same position in the command sequence. It counts as a command:
/// at has an index of its own, and no data. Any status other than RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_on_deadline_fn)(void *user_data, const raftcore_command *at);

/// Announces the state machine version that applies to all later calls. The version is 1 until the
/// first call, and only increases. The host calls this function at the log position where the
/// version increases, before it uses a stored state of a version above 1, and again after restore.
/// So convert the state only if it has not been converted yet. Any status other than RAFTCORE_OK
/// stops this member.
typedef raftcore_status (*raftcore_on_version_fn)(void *user_data, uint32_t version);

/// The callbacks of a state machine. save, restore, and one of apply and apply_many are required;
/// the others may be NULL.
typedef struct raftcore_state_machine {
    /// sizeof(raftcore_state_machine), set by the caller.
    size_t struct_size;
    /// Passed to every function.
    void *user_data;
    /// Applies one command.
    raftcore_apply_fn apply;
    /// Answers queries. NULL: the answer is empty.
    raftcore_read_fn read;
    /// Writes the whole state, for members that are behind and for a restart. No commands are
    /// applied meanwhile.
    raftcore_save_fn save;
    /// Replaces the whole state. It is not called on a first start.
    raftcore_restore_fn restore;
    /// Called exactly once with user_data, when the host does not need it any more.
    raftcore_finalizer_fn finalizer;
    /// Applies commands in batches, for languages in which a callback is expensive. The host
    /// prefers it to apply.
    raftcore_apply_many_fn apply_many;
    /// Returns a point-in-time copy of the state, which save_frozen writes.
    raftcore_freeze_fn freeze;
    /// Writes a state copy that freeze returned, on another thread and concurrently with the other
    /// functions. Its user_data is that copy.
    raftcore_save_fn save_frozen;
    /// Frees a copy that freeze returned. Its user_data is the copy.
    raftcore_finalizer_fn free_frozen;
    /// Commits the changes of a state machine that has its own durable storage. Commands applied
    /// since the last call must not survive a crash unless this function has committed them.
    raftcore_persist_fn persist;
    /// Writes the mark of the last persist that succeeded, or nothing. It is called once at
    /// startup, and the commands after the mark are applied again. Any status other than
    /// RAFTCORE_OK stops this member.
    raftcore_save_fn persisted;
    /// Returns the next deadline, for a state machine with timers. It requires on_deadline.
    raftcore_next_deadline_fn next_deadline;
    /// Called when that deadline has come.
    raftcore_on_deadline_fn on_deadline;
    /// Called with the state machine version that the group uses.
    raftcore_on_version_fn on_version;
    /// Writes bytes that are equal for equal states, for raftcore_group_verify. If it is NULL or
    /// returns RAFTCORE_ERR_UNAVAILABLE, the host hashes what save writes. After another error this
    /// member reports no digest, and keeps running.
    raftcore_save_fn state_digest;
    /// The latest version of the state machine that this program supports. 0 counts as 1.
    uint32_t machine_version;
    /// Reserved; always zero.
    uint32_t reserved;
} raftcore_state_machine;

/* ------------------------------------------------------------------------------------------------
 * Failures of a state machine.
 *
 * A state machine function can give a message for its failure. The message goes to the caller of a
 * read, or into the event and the errors that report a failed snapshot or a stopped member.
 * --------------------------------------------------------------------------------------------- */

/// Marks the running function of a state machine as failed, whatever it returns, and gives the
/// reason, which is copied. Call it on the thread of that function, in apply_many, read, save,
/// restore, freeze, save_frozen, persist, persisted, on_deadline, on_version or state_digest, or in
/// a raftcore_reader_fn, a raftcore_sink_fn or a raftcore_source_fn. Anywhere else it fails with
/// RAFTCORE_ERR_MISUSE: apply writes its reason to its answer.
///
/// A failed read ends with RAFTCORE_ERR_REJECTED and the reason, and the member keeps running. A
/// failed freeze is reported as a warning, and save writes the next snapshot. A failed apply_many
/// stops this member, and all its results are discarded. The other functions fail as if they had
/// returned an error.
raftcore_status raftcore_state_machine_fail(const char *reason,
                                            raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Events.
 * --------------------------------------------------------------------------------------------- */

/// The kind of an event.
typedef int32_t raftcore_event_kind;
/// An event that has no specific kind.
#define RAFTCORE_EVENT_OTHER 0
/// The group's leader has changed; host is zero if no leader is known. The leader itself gets this
/// event once its state is up to date.
#define RAFTCORE_EVENT_LEADER 1
/// The members of a group have changed.
#define RAFTCORE_EVENT_MEMBERS 2
/// A snapshot was created, sent or received.
#define RAFTCORE_EVENT_SNAPSHOT 3
/// A new group is waiting for its founders (its initial members).
#define RAFTCORE_EVENT_WAITS_FOR_FOUNDERS 4
/// A host has become unreachable, or reachable again.
#define RAFTCORE_EVENT_CONNECTION 5
/// A problem occurred that does not stop the host.
#define RAFTCORE_EVENT_WARNING 6
/// This process cannot continue in a group.
#define RAFTCORE_EVENT_STOPPED 7

/// An event for operators. It is valid only during the callback.
typedef struct raftcore_event {
    /// sizeof(raftcore_event) in the library.
    size_t struct_size;
    /// The kind of the event.
    raftcore_event_kind kind;
    /// Reserved; always zero.
    uint32_t reserved;
    /// The group's id, or zero if the event concerns all groups.
    uint64_t group;
    /// The id of the host that the event concerns, if any.
    uint64_t host;
    /// The leader's term, or the index of the last entry in a snapshot.
    uint64_t number;
    /// The voters, or the founders that the group is waiting for.
    raftcore_ids hosts;
    /// The hosts that are catching up.
    raftcore_ids learners;
    /// The event as a line for a log, in UTF-8.
    const char *text;
#if defined(__arm__)
    /// Explicit padding on 32-bit ARM, so that fields added later always increase the struct's
    /// size.
    uint32_t unused;
#endif
} raftcore_event;

/// Receives events on a thread of the host. If the callback is slow, it gets only the latest
/// events.
typedef void (*raftcore_event_fn)(void *user_data, const raftcore_event *event);

/* ------------------------------------------------------------------------------------------------
 * Options of a host.
 * --------------------------------------------------------------------------------------------- */

/// A host's id and network address.
/// This struct never grows: no fields will be added.
typedef struct raftcore_address {
    /// The id of the host.
    uint64_t id;
    /// A host name or an IP address, and a port: "db1.example:7001", "[::1]:7001".
    const char *address;
} raftcore_address;

/// Selects whether a host founds or joins a group of which its folder has never been a member.
/// Later starts ignore it.
typedef int32_t raftcore_first_start;
/// The host founds the group if it is listed in members, and otherwise waits to be added. A founder
/// first waits 2.5 election timeouts for members of an existing group to connect, because it may
/// have lost its disk.
#define RAFTCORE_FIRST_START_AUTO 0
/// The host founds the group without waiting for an existing one. Use this only for the cluster's
/// very first start.
#define RAFTCORE_FIRST_START_FOUND 1
/// The host never founds a group, and waits to be added. This is the safe choice for every start
/// after the cluster's first.
#define RAFTCORE_FIRST_START_JOIN 2

/// The options of a host. A field that is 0 or NULL takes its default. Strings are UTF-8.
typedef struct raftcore_host_options {
    /// sizeof(raftcore_host_options), set by the caller.
    size_t struct_size;
    /// This host's id. It must be above zero, and unique among the hosts of its groups.
    uint64_t id;
    /// The initial members, which must be the same on all hosts. A host that is not among them
    /// waits until a member adds it.
    const raftcore_address *members;
    /// The number of elements.
    size_t member_count;
    /// The address to listen on. Default: this host's address in members.
    const char *listen;
    /// The address that other hosts use to reach this host. Default: the listen address; if that is
    /// a wildcard, this host's address in members or the address that it was added with.
    const char *address;
    /// The default timeout of calls, in milliseconds. Default 10,000.
    uint32_t timeout_ms;
    /// The minimum time without a leader before an election starts, in milliseconds. Default 1,000.
    uint32_t election_timeout_ms;
    /// A snapshot is taken when the log has grown by this many bytes, or by the size of the last
    /// snapshot if that is larger. Default 64 MiB.
    uint64_t snapshot_bytes;
    /// A snapshot is taken after this many entries, whatever their size. Default 1,000,000.
    uint64_t snapshot_entries;
    /// The rate limit for sending snapshots, in bytes per second. Default 256 MiB.
    uint64_t snapshot_bytes_per_second;
    /// The memory limit for the pending calls of each group, in bytes. Further calls are not
    /// accepted. Default 64 MiB.
    uint64_t max_waiting_bytes;
    /// The size of a log file in bytes. Default 16 MiB.
    uint64_t segment_bytes;
    /// Disk space in bytes that is reserved for writes accepted before the disk became full.
    /// Default 16 MiB.
    uint64_t reserve_bytes;
    /// The memory limit for recent log entries, in bytes. Default 64 MiB.
    uint64_t memory_bytes;
    /// A PEM file with the certificates of the authority that all hosts trust. It enables
    /// encryption and authentication. Default none: this host then talks only to its own machine.
    const char *tls_authority;
    /// A file with the certificate of this host, for the name or the IP address in its address.
    const char *tls_certificate;
    /// A file with the private key for tls_certificate.
    const char *tls_key;
    /// 1 allows connections to other machines without encryption or authentication.
    uint32_t allow_unencrypted_network;
    /// Reserved; always zero.
    uint32_t reserved;
    /// Receives events about leaders, members, snapshots and faults. Default: warnings, stops and
    /// waits for founders are written to standard error.
    raftcore_event_fn on_event;
    /// Passed to on_event.
    void *event_user_data;
    /// Called once with event_user_data after the last event, also when opening the host fails. May
    /// be NULL.
    raftcore_finalizer_fn event_finalizer;
    /// Whether this host founds its groups or joins them.
    raftcore_first_start first_start;
    /// Reserved; always zero.
    uint32_t reserved2;
    /// The name of the cluster, 1 to 255 bytes. Hosts with different names refuse each other; a
    /// host without a name accepts all. The name is not stored. Default none.
    const char *cluster;
#if defined(__arm__)
    /// Explicit padding on 32-bit ARM, so that fields added later always increase the struct's
    /// size.
    uint32_t unused;
#endif
    /// Up to 1,024 bytes that every member shows in its status for this host, such as the address
    /// of its HTTP server. Default none.
    raftcore_slice metadata;
    /// How long a group remembers a request id of raftcore_group_propose_once, in milliseconds.
    /// Default 600,000.
    uint64_t request_window_ms;
    /// The memory limit for request ids and their results in each group, in bytes. Default 64 MiB,
    /// at most 1 GiB.
    uint64_t max_request_bytes;
    /// The interval in milliseconds at which the host calls a state machine's persist function.
    /// Default: only with snapshots, and when the group is closed.
    uint32_t persist_interval_ms;
    /// 1: spread the leaders of the groups evenly over the hosts that are up and have this option.
    uint32_t balance_leaders;
    /// 1: the tool raftcore cannot reach this host. By default it can, through a local socket, for
    /// users who may write the folder.
    uint32_t disable_control;
    /// Reserved; always zero.
    uint32_t reserved3;
    /// 1: one thread runs all state machines, readers, their finalizers and the answer callbacks,
    /// so a slow one delays all groups. This is the default for programs compiled with the header
    /// of 0.1.1. 2 is for bindings only: as 1, but answer callbacks stay in the thread pool, so
    /// they must not run application code.
    uint32_t single_thread;
    /// Reserved; always zero.
    uint32_t reserved4;
} raftcore_host_options;

/* ------------------------------------------------------------------------------------------------
 * Hosts.
 *
 * A host is a process of a replicated service: one folder, one address, any number of groups.
 * --------------------------------------------------------------------------------------------- */

/// A process of a replicated service.
typedef struct raftcore_host raftcore_host;

/// Opens a host on the folder at path, which is created if it does not exist, starts its threads,
/// and writes its address to out. The caller owns the host and frees it with raftcore_host_close.
/// RAFTCORE_ERR_CANNOT_CONTINUE when the folder cannot be used or the network address is taken,
/// RAFTCORE_ERR_MISUSE when the options are invalid.
raftcore_status raftcore_host_open(const char *path,
                                   const raftcore_host_options *options,
                                   raftcore_host **out,
                                   raftcore_error *error);

/// Hands leadership over to other members, for two election timeouts at most, and closes the host.
/// Pending calls fail, and so do later calls on its groups. The group handles must still be freed.
/// After RAFTCORE_OK no callback is running or will run, all finalizers were called, and the folder
/// and the port are free.
///
/// RAFTCORE_ERR_CANNOT_CONTINUE when a callback, or the disk, hangs for five seconds. The host
/// finishes closing when that call returns: keep the callbacks' data alive until their finalizers
/// are called. After either result the pointer must not be used any more.
///
/// Inside a callback of the host, the call fails with RAFTCORE_ERR_REENTRY, even for NULL, and the
/// host stays open. In a forked process it only frees the handle.
raftcore_status raftcore_host_close(raftcore_host *host,
                                    raftcore_error *error);

/// For bindings only. Closes a host as raftcore_host_close does, for destructors, which cannot
/// report an error. Inside a callback of the host it returns immediately, and the host closes in
/// the background. NULL is allowed; the pointer must not be used afterwards.
void raftcore_host_destroy(raftcore_host *host);

/// Writes the host's listen address to out, as "address:port". The caller owns the buffer and frees
/// it with raftcore_buffer_free.
raftcore_status raftcore_host_address(const raftcore_host *host,
                                      raftcore_buffer *out,
                                      raftcore_error *error);

/// Writes to out the host's counters and the state of its groups, in the text format of Prometheus.
/// It never blocks. The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_host_metrics(const raftcore_host *host,
                                      raftcore_buffer *out,
                                      raftcore_error *error);

/// A host's counters since it was opened, and its current gauges. The values are at most one tick
/// old.
typedef struct raftcore_metric_values {
    /// sizeof(raftcore_metric_values), set by the caller.
    size_t struct_size;
    /// Calls that were answered with a result.
    uint64_t answered;
    /// Calls that were not accepted.
    uint64_t not_accepted;
    /// Calls that ended with an unknown outcome.
    uint64_t unknown;
    /// Commands that state machines have rejected.
    uint64_t rejected;
    /// The number of other hosts that are connected.
    uint64_t connections;
    /// Batches that the log has written and synced.
    uint64_t log_syncs;
    /// The bytes that the log has written in those batches.
    uint64_t log_bytes_written;
    /// Torn writes that were truncated when the folder was opened.
    uint64_t log_unfinished_writes;
    /// The number of log files in use.
    uint64_t log_segments;
    /// The memory that recent entries occupy, in bytes.
    uint64_t log_bytes_in_memory;
    /// 1: only the reserved space (reserve_bytes) is left on the disk, so writes are refused.
    uint32_t is_space_short;
    /// Reserved; always zero.
    uint32_t reserved;
    /// Days until this host's certificate or an intermediate certificate expires; negative after
    /// expiry. Zero without TLS.
    double certificate_days;
    /// Days until the earliest expiry among the certificates in the authority's file.
    double authority_days;
} raftcore_metric_values;

/// Writes the host's counters to out, as numbers. raftcore_group_status returns a group's values.
/// It never blocks.
raftcore_status raftcore_host_metric_values(const raftcore_host *host,
                                            raftcore_metric_values *out,
                                            raftcore_error *error);

/// A group that was recovered with a single member.
typedef struct raftcore_recovered {
    /// The group's id.
    uint64_t group;
    /// The index in folders of the surviving member's folder, counted from zero.
    uint64_t folder;
    /// The index of the last entry that is kept. Later entries are lost.
    uint64_t last;
} raftcore_recovered;

/// Groups that were recovered.
typedef struct raftcore_recoveries {
    /// The first element; NULL when there is none.
    const raftcore_recovered *items;
    /// The number of elements.
    size_t count;
    /// The distance between consecutive elements in bytes.
    size_t stride;
} raftcore_recoveries;

/// Uses the surviving hosts' folders to recover groups that have lost their quorum, and writes the
/// list of recovered groups to out. The surviving hosts must be stopped, and the lost hosts must
/// never run again.
///
/// Each group that still has a quorum among the folders stays as it is. In every other group, the
/// intact member with the newest log becomes the only member, with a new identity. Entries that it
/// lacks are lost, even if they were acknowledged. The group is removed from each other folder,
/// after that folder was copied into its subfolder set-aside-1, or the next free number. Start the
/// hosts again, add them to the group by raftcore_group_add_member, and then delete those copies. A
/// group that no survivor can continue is left out, and named on standard error.
///
/// The caller owns the list and frees it with raftcore_recoveries_destroy. After an error or an
/// interruption, repeat the call: until then no host starts on a folder that is partly recovered.
raftcore_status raftcore_host_recover_lost_quorum(const char *const *folders,
                                                  size_t count,
                                                  raftcore_recoveries **out,
                                                  raftcore_error *error);

/// Frees the result of raftcore_host_recover_lost_quorum or raftcore_host_recover_survivor. NULL is
/// allowed.
void raftcore_recoveries_destroy(raftcore_recoveries *recoveries);

/* ------------------------------------------------------------------------------------------------
 * Answers.
 *
 * RAFTCORE_OK means that the command is durable on a quorum and applied on this member. Otherwise
 * the status gives the outcome:
 *
 *   RAFTCORE_ERR_NOT_ACCEPTED     the command was not and will not be applied: repeat it
 *   RAFTCORE_ERR_OUTCOME_UNKNOWN  the command may or may not be applied: repeat it only with its
 *                                 request id, or in a session
 *   RAFTCORE_ERR_REJECTED         the state machine rejected the command
 *   RAFTCORE_ERR_CANNOT_CONTINUE  remove the cause, then restart this process
 *
 * The error message gives the reason, and names the hosts that did not respond.
 * --------------------------------------------------------------------------------------------- */

/// The result of an _async call. It is valid only during the callback.
typedef struct raftcore_answer {
    /// sizeof(raftcore_answer) in the library.
    size_t struct_size;
    /// RAFTCORE_OK, or an error code.
    raftcore_status status;
    /// Reserved; always zero.
    uint32_t reserved;
    /// The state machine's result, or its reason for rejecting the command.
    raftcore_slice data;
    /// The error message in UTF-8; "" after success. Never NULL.
    const char *message;
    /// The hosts that did not respond, if the call failed for that reason.
    raftcore_ids silent;
    /// The detail of the error, as in raftcore_error.
    int32_t detail;
    /// Reserved; always zero.
    uint32_t reserved2;
} raftcore_answer;

/// Receives the result of an _async call, exactly once: on a thread of the host, or inside the call
/// itself if the host rejects it immediately. The callback cannot make blocking calls, and a slow
/// callback delays the later callbacks of its group.
typedef void (*raftcore_answer_fn)(void *user_data, const raftcore_answer *answer);

/// As raftcore_answer_fn, with the index, term or version that the call returns; 0 after an error.
typedef void (*raftcore_number_fn)(void *user_data, const raftcore_answer *answer, uint64_t number);

/* ------------------------------------------------------------------------------------------------
 * Groups.
 *
 * A group is one replicated state machine. Several threads may use it at the same time. A call
 * blocks until it has a result; its _async form returns immediately and passes the result to a
 * callback.
 * --------------------------------------------------------------------------------------------- */

/// A replicated state machine.
typedef struct raftcore_group raftcore_group;

/// Opens a group with its state machine, and writes its address to out. id must be above zero. The
/// call blocks until the state is restored, but does not wait for a leader. The caller owns the
/// handle and frees it with raftcore_group_destroy.
///
/// The state machine's finalizer is called also when this fails, except when host or machine is
/// NULL, or with RAFTCORE_ERR_STRUCT_SIZE. RAFTCORE_ERR_CANNOT_CONTINUE when the stored data cannot
/// be used, RAFTCORE_ERR_MISUSE when the group is open already.
raftcore_status raftcore_group_open(raftcore_host *host,
                                    uint64_t id,
                                    const raftcore_state_machine *machine,
                                    raftcore_group **out,
                                    raftcore_error *error);

/// Frees a handle. The group keeps running until it or its host is closed. NULL is allowed; the
/// pointer must not be used afterwards.
void raftcore_group_destroy(raftcore_group *group);

/// Replicates a command, and writes the result of this member's state machine to out. On success
/// the command is durable on a quorum. It waits for timeout_ms at most; 0 selects the host's
/// default timeout. out may be NULL. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
///
/// The status gives the command's outcome (see "Answers"). With RAFTCORE_ERR_REJECTED, out receives
/// the state machine's reason.
raftcore_status raftcore_group_propose(raftcore_group *group,
                                       const void *command,
                                       size_t len,
                                       uint32_t timeout_ms,
                                       raftcore_buffer *out,
                                       raftcore_error *error);

/// As raftcore_group_propose, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_group_propose_async(raftcore_group *group,
                                             const void *command,
                                             size_t len,
                                             uint32_t timeout_ms,
                                             raftcore_answer_fn callback,
                                             void *user_data,
                                             raftcore_error *error);

/// As raftcore_group_propose, but the command is applied exactly once for a request id of 1 to 128
/// bytes that the client chose. A repetition on any member returns the first result, for
/// request_window_ms after the command was applied. So repeat the call after
/// RAFTCORE_ERR_OUTCOME_UNKNOWN.
/// The caller owns the buffer and frees it with raftcore_buffer_free.
///
/// RAFTCORE_ERR_MISUSE with the detail RAFTCORE_MISUSE_REQUEST_ID_REUSED when the id was used with
/// another command. RAFTCORE_ERR_NOT_ACCEPTED for a new id while the table of ids is full
/// (max_request_bytes).
raftcore_status raftcore_group_propose_once(raftcore_group *group,
                                            const void *request_id,
                                            size_t request_id_len,
                                            const void *command,
                                            size_t len,
                                            uint32_t timeout_ms,
                                            raftcore_buffer *out,
                                            raftcore_error *error);

/// As raftcore_group_propose_once, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
raftcore_status raftcore_group_propose_once_async(raftcore_group *group,
                                                  const void *request_id,
                                                  size_t request_id_len,
                                                  const void *command,
                                                  size_t len,
                                                  uint32_t timeout_ms,
                                                  raftcore_answer_fn callback,
                                                  void *user_data,
                                                  raftcore_error *error);

/// Runs a linearizable query on this host's state machine, and writes the result to out. The query
/// sees every command that any member acknowledged before this call. It waits for timeout_ms at
/// most; 0 selects the host's default timeout. The caller owns the buffer and frees it with
/// raftcore_buffer_free. A read can always be repeated.
///
/// RAFTCORE_ERR_REJECTED when the state machine called raftcore_state_machine_fail. In that case
/// out receives the reason.
raftcore_status raftcore_group_read(raftcore_group *group,
                                    const void *query,
                                    size_t len,
                                    uint32_t timeout_ms,
                                    raftcore_buffer *out,
                                    raftcore_error *error);

/// As raftcore_group_read, but returns immediately and passes the result to callback. If this call
/// fails, callback is not called.
raftcore_status raftcore_group_read_async(raftcore_group *group,
                                          const void *query,
                                          size_t len,
                                          uint32_t timeout_ms,
                                          raftcore_answer_fn callback,
                                          void *user_data,
                                          raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Reads by function, local reads and waits.
 *
 * An index is the number of a command, as in raftcore_command. It is the same on all members, so a
 * client can take an index from one member and give it to another.
 * --------------------------------------------------------------------------------------------- */

/// Reads the program's state, which it finds through user_data, and must not change it. The bytes
/// that it writes to answer go to the caller. It may call raftcore_state_machine_fail.
typedef void (*raftcore_reader_fn)(void *user_data, raftcore_output *answer);

/// As raftcore_group_read, with a function instead of a query. The host calls reader at most once,
/// on one of its threads, while no function of the group's state machine runs. out may be NULL.
/// The caller owns the buffer and frees it with raftcore_buffer_free.
///
/// The read owns reader_data, because reader may still run after this call has timed out. So
/// reader_data must not point to the caller's stack. finalizer, which may be NULL, is called with
/// it exactly once, on any thread: after reader has returned, or when it is certain that reader
/// never runs. That includes every failure of this call. After RAFTCORE_OK reader and finalizer
/// have both returned.
raftcore_status raftcore_group_read_fn(raftcore_group *group,
                                       raftcore_reader_fn reader,
                                       void *reader_data,
                                       raftcore_finalizer_fn finalizer,
                                       uint32_t timeout_ms,
                                       raftcore_buffer *out,
                                       raftcore_error *error);

/// As raftcore_group_read_fn, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called, but the finalizer is. After a timeout the callback can come
/// before the finalizer.
raftcore_status raftcore_group_read_fn_async(raftcore_group *group,
                                             raftcore_reader_fn reader,
                                             void *reader_data,
                                             raftcore_finalizer_fn finalizer,
                                             uint32_t timeout_ms,
                                             raftcore_answer_fn callback,
                                             void *user_data,
                                             raftcore_error *error);

/// Writes to out another handle of the group, whose reads need no quorum and no message. Those
/// reads see this member's state, which may be stale. They wait until this member has applied the
/// command min_index; with 0 they do not wait. All other calls behave as on the original handle.
/// The caller owns the handle and frees it with raftcore_group_destroy, which is allowed while an
/// _async read is pending.
raftcore_status raftcore_group_local(const raftcore_group *group,
                                     uint64_t min_index,
                                     raftcore_group **out,
                                     raftcore_error *error);

/// Writes to out the index of the last command that this member has applied. It is never below the
/// index of a command whose result this member has returned. It never blocks.
raftcore_status raftcore_group_index(const raftcore_group *group,
                                     uint64_t *out,
                                     raftcore_error *error);

/// Waits until this member has applied every command that any member acknowledged before this call,
/// and writes its index to out, which may be NULL. A program that reads its own database calls this
/// first. It waits for timeout_ms at most; 0 selects the host's default timeout. Fails as
/// raftcore_group_read does.
raftcore_status raftcore_group_barrier(raftcore_group *group,
                                       uint32_t timeout_ms,
                                       uint64_t *out,
                                       raftcore_error *error);

/// As raftcore_group_barrier, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_group_barrier_async(raftcore_group *group,
                                             uint32_t timeout_ms,
                                             raftcore_number_fn callback,
                                             void *user_data,
                                             raftcore_error *error);

/// Waits until this member has applied a command above index, and writes its index to out, which
/// may be NULL. It waits for timeout_ms at most; 0 selects the host's default timeout.
/// RAFTCORE_ERR_NOT_ACCEPTED at the timeout, or when 65,536 such calls are already pending in the
/// group.
raftcore_status raftcore_group_wait_for_newer(raftcore_group *group,
                                              uint64_t index,
                                              uint32_t timeout_ms,
                                              uint64_t *out,
                                              raftcore_error *error);

/// As raftcore_group_wait_for_newer, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
raftcore_status raftcore_group_wait_for_newer_async(raftcore_group *group,
                                                    uint64_t index,
                                                    uint32_t timeout_ms,
                                                    raftcore_number_fn callback,
                                                    void *user_data,
                                                    raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Sessions.
 *
 * The commands of a session are applied once, however often they are sent. The host resends a
 * command until it has the result or the timeout expires. After RAFTCORE_ERR_OUTCOME_UNKNOWN,
 * raftcore_session_repeat safely sends the command again. The group expires a session that was not
 * used for about a million entries. Its commands then fail with a misuse status and are not
 * applied: stop repeating them. Most programs use request ids instead
 * (raftcore_group_propose_once), which any member accepts.
 * --------------------------------------------------------------------------------------------- */

/// A client session, whose commands are applied once.
typedef struct raftcore_session raftcore_session;

/// Opens a session and writes its address to out. Each of its calls waits for timeout_ms at most; 0
/// selects the host's default timeout. The caller owns the session and frees it with
/// raftcore_session_destroy. Fails as raftcore_group_propose does.
raftcore_status raftcore_group_open_session(raftcore_group *group,
                                            uint32_t timeout_ms,
                                            raftcore_session **out,
                                            raftcore_error *error);

/// As raftcore_answer_fn, with a new session; NULL after an error. The program owns the session and
/// frees it with raftcore_session_destroy.
typedef void (*raftcore_session_fn)(void *user_data,
                                    const raftcore_answer *answer,
                                    raftcore_session *session);

/// As raftcore_group_open_session, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
raftcore_status raftcore_group_open_session_async(raftcore_group *group,
                                                  uint32_t timeout_ms,
                                                  raftcore_session_fn callback,
                                                  void *user_data,
                                                  raftcore_error *error);

/// Frees a session. NULL is allowed; the pointer must not be used afterwards.
void raftcore_session_destroy(raftcore_session *session);

/// As raftcore_group_propose, in a session. Writes the command's sequence number, which
/// raftcore_session_repeat needs, to number, which may be NULL. It does so also when the call fails
/// after the command was sent. The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_session_propose(raftcore_session *session,
                                         const void *command,
                                         size_t len,
                                         uint64_t *number,
                                         raftcore_buffer *out,
                                         raftcore_error *error);

/// As raftcore_session_propose, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_session_propose_async(raftcore_session *session,
                                               const void *command,
                                               size_t len,
                                               uint64_t *number,
                                               raftcore_answer_fn callback,
                                               void *user_data,
                                               raftcore_error *error);

/// Resends a command whose outcome was unknown. It must be the same command. After 100,000 new
/// commands of the session it is too late: the outcome stays unknown. The caller owns the buffer
/// and frees it with raftcore_buffer_free.
raftcore_status raftcore_session_repeat(raftcore_session *session,
                                        uint64_t number,
                                        const void *command,
                                        size_t len,
                                        raftcore_buffer *out,
                                        raftcore_error *error);

/// As raftcore_session_repeat, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_session_repeat_async(raftcore_session *session,
                                              uint64_t number,
                                              const void *command,
                                              size_t len,
                                              raftcore_answer_fn callback,
                                              void *user_data,
                                              raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Members of a group.
 * --------------------------------------------------------------------------------------------- */

/// Adds a host to a group. The new member receives the state, and becomes a voter as soon as it has
/// caught up; until then it does not count towards the quorum. Its program must be running, or be
/// started, with a members option that does not include it. Writes its member number to out, which
/// may be NULL. It waits for timeout_ms at most; 0 selects the host's default timeout. Fails as
/// raftcore_group_propose does.
///
/// For a host that is a member, the call corrects the address. If that host runs on an empty folder
/// because its disk was lost, the group replaces the member, under a new number.
raftcore_status raftcore_group_add_member(raftcore_group *group,
                                          uint64_t host,
                                          const char *address,
                                          uint32_t timeout_ms,
                                          uint64_t *out,
                                          raftcore_error *error);

/// As raftcore_answer_fn, with the number of a new member; 0 after an error.
typedef void (*raftcore_member_fn)(void *user_data, const raftcore_answer *answer, uint64_t number);

/// As raftcore_group_add_member, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_group_add_member_async(raftcore_group *group,
                                                uint64_t host,
                                                const char *address,
                                                uint32_t timeout_ms,
                                                raftcore_member_fn callback,
                                                void *user_data,
                                                raftcore_error *error);

/// As raftcore_group_add_member, for a member that has the whole state, takes all calls and never
/// votes. raftcore_group_add_member makes it a voter later. RAFTCORE_ERR_REJECTED for a host that
/// was added as a voter.
raftcore_status raftcore_group_add_learner(raftcore_group *group,
                                           uint64_t host,
                                           const char *address,
                                           uint32_t timeout_ms,
                                           uint64_t *out,
                                           raftcore_error *error);

/// As raftcore_group_add_learner, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
raftcore_status raftcore_group_add_learner_async(raftcore_group *group,
                                                 uint64_t host,
                                                 const char *address,
                                                 uint32_t timeout_ms,
                                                 raftcore_member_fn callback,
                                                 void *user_data,
                                                 raftcore_error *error);

/// Removes a host from a group, also one that is permanently lost. After RAFTCORE_OK the host may
/// be switched off. RAFTCORE_ERR_REJECTED when it is not a member, or when the live voters would
/// not be a majority without it. It waits for timeout_ms at most; 0 selects the host's default
/// timeout. Otherwise it fails as raftcore_group_propose does.
raftcore_status raftcore_group_remove_member(raftcore_group *group,
                                             uint64_t host,
                                             uint32_t timeout_ms,
                                             raftcore_error *error);

/// As raftcore_group_remove_member, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
raftcore_status raftcore_group_remove_member_async(raftcore_group *group,
                                                   uint64_t host,
                                                   uint32_t timeout_ms,
                                                   raftcore_answer_fn callback,
                                                   void *user_data,
                                                   raftcore_error *error);

/// Waits until an added host is a voter, for timeout_ms at most; 0 selects the host's default
/// timeout. RAFTCORE_ERR_OUTCOME_UNKNOWN when it is not a voter by then. The call can be repeated.
raftcore_status raftcore_group_wait_until_voter(raftcore_group *group,
                                                uint64_t host,
                                                uint32_t timeout_ms,
                                                raftcore_error *error);

/// As raftcore_group_wait_until_voter, but returns immediately and passes the result to callback.
/// If this call fails, callback is not called.
raftcore_status raftcore_group_wait_until_voter_async(raftcore_group *group,
                                                      uint64_t host,
                                                      uint32_t timeout_ms,
                                                      raftcore_answer_fn callback,
                                                      void *user_data,
                                                      raftcore_error *error);

/// Replaces the member old_host with new_host: adds new_host, waits until it is a voter, and
/// removes old_host. If new_host takes over the address of old_host, the removal comes first. Both
/// may be the same host, after its disk was lost. timeout_ms covers all steps, so allow time to
/// transfer a large state; 0 selects the host's default timeout.
///
/// Fails as raftcore_group_add_member and raftcore_group_remove_member do. After
/// RAFTCORE_ERR_OUTCOME_UNKNOWN the call can be repeated; it resumes at the step that it had
/// reached.
raftcore_status raftcore_group_replace_member(raftcore_group *group,
                                              uint64_t old_host,
                                              uint64_t new_host,
                                              const char *address,
                                              uint32_t timeout_ms,
                                              raftcore_error *error);

/// As raftcore_group_replace_member, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
raftcore_status raftcore_group_replace_member_async(raftcore_group *group,
                                                    uint64_t old_host,
                                                    uint64_t new_host,
                                                    const char *address,
                                                    uint32_t timeout_ms,
                                                    raftcore_answer_fn callback,
                                                    void *user_data,
                                                    raftcore_error *error);

/// Transfers leadership to a host, and returns when that host is the leader.
/// RAFTCORE_ERR_NOT_ACCEPTED when the host is not a voter, or has not taken over in time. It waits
/// for timeout_ms at most; 0 selects the host's default timeout.
raftcore_status raftcore_group_transfer_leadership(raftcore_group *group,
                                                   uint64_t host,
                                                   uint32_t timeout_ms,
                                                   raftcore_error *error);

/// As raftcore_group_transfer_leadership, but returns immediately and passes the result to
/// callback. If this call fails, callback is not called.
raftcore_status raftcore_group_transfer_leadership_async(raftcore_group *group,
                                                         uint64_t host,
                                                         uint32_t timeout_ms,
                                                         raftcore_answer_fn callback,
                                                         void *user_data,
                                                         raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Work that only the leader does.
 *
 * A thread of the program watches the leadership, and works in steps while this member is the
 * leader. The timeout of the watch is the pause between two steps:
 *
 *     uint64_t term = 0;
 *     for (;;) {
 *         raftcore_status status = raftcore_group_watch_leadership(group, term, 100, &term, NULL);
 *         if (status == RAFTCORE_ERR_OUTCOME_UNKNOWN) term = 0;
 *         else if (status != RAFTCORE_OK && status != RAFTCORE_ERR_NOT_ACCEPTED) break;
 *         if (term != 0) do_one_step(term);
 *     }
 *
 * The loop ends when the group or its host is closed. A member notices only after a delay that it
 * has lost leadership, so two members can work at the same time for a moment. Pass the term to
 * other systems as a fencing token: a later leader has a higher one.
 * --------------------------------------------------------------------------------------------- */

/// Waits until this member's leader term differs from known_term, and writes it to out. The leader
/// term is the current term while this member is the leader and its state is up to date, and 0
/// otherwise. It waits for timeout_ms at most; 0 selects the host's default timeout.
/// RAFTCORE_ERR_NOT_ACCEPTED when nothing changed in time: out stays as it is, and the call can be
/// repeated.
raftcore_status raftcore_group_watch_leadership(raftcore_group *group,
                                                uint64_t known_term,
                                                uint32_t timeout_ms,
                                                uint64_t *out,
                                                raftcore_error *error);

/// As raftcore_group_watch_leadership, but returns immediately and passes the result to callback.
/// If this call fails, callback is not called.
raftcore_status raftcore_group_watch_leadership_async(raftcore_group *group,
                                                      uint64_t known_term,
                                                      uint32_t timeout_ms,
                                                      raftcore_number_fn callback,
                                                      void *user_data,
                                                      raftcore_error *error);

/// Passes this member's leadership to another member that the host chooses, and returns when
/// another member is the leader. It waits for timeout_ms at most; 0 selects the host's default
/// timeout. RAFTCORE_ERR_NOT_ACCEPTED when no member has taken over in time.
raftcore_status raftcore_group_hand_over(raftcore_group *group,
                                         uint32_t timeout_ms,
                                         raftcore_error *error);

/// As raftcore_group_hand_over, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_group_hand_over_async(raftcore_group *group,
                                               uint32_t timeout_ms,
                                               raftcore_answer_fn callback,
                                               void *user_data,
                                               raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Snapshots on request, and stopping a member.
 * --------------------------------------------------------------------------------------------- */

/// Stores a snapshot of this member's state, and writes the index of the last command in it to out,
/// which may be NULL. It waits for timeout_ms at most; 0 selects the host's default timeout.
/// RAFTCORE_ERR_NOT_ACCEPTED when save or the disk fails, RAFTCORE_ERR_OUTCOME_UNKNOWN at the
/// timeout.
raftcore_status raftcore_group_snapshot(raftcore_group *group,
                                        uint32_t timeout_ms,
                                        uint64_t *out,
                                        raftcore_error *error);

/// As raftcore_group_snapshot, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_group_snapshot_async(raftcore_group *group,
                                              uint32_t timeout_ms,
                                              raftcore_number_fn callback,
                                              void *user_data,
                                              raftcore_error *error);

/// Waits until the other voters that are live and up to date form a majority, so that this member
/// can stop without costing the group its quorum. It waits for timeout_ms at most; 0 selects the
/// host's default timeout. RAFTCORE_ERR_NOT_ACCEPTED at the timeout.
raftcore_status raftcore_group_wait_until_safe_to_stop(raftcore_group *group,
                                                       uint32_t timeout_ms,
                                                       raftcore_error *error);

/// As raftcore_group_wait_until_safe_to_stop, but returns immediately and passes the result to
/// callback. If this call fails, callback is not called.
raftcore_status raftcore_group_wait_until_safe_to_stop_async(raftcore_group *group,
                                                             uint32_t timeout_ms,
                                                             raftcore_answer_fn callback,
                                                             void *user_data,
                                                             raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Backups.
 *
 * A running group streams a consistent backup with checksums to a sink callback, and a new cluster
 * starts from that backup. Both directions work in blocks, so the state may be larger than memory.
 * Sinks and sources follow the rules for state machine functions: they cannot make blocking calls
 * to a host, and may report an error with raftcore_state_machine_fail.
 * --------------------------------------------------------------------------------------------- */

/// Consumes the next chunk of a backup completely. The chunk is not empty, and is valid only during
/// the call. Any status other than RAFTCORE_OK aborts the backup.
typedef raftcore_status (*raftcore_sink_fn)(void *user_data, raftcore_slice data);

/// Reads up to size bytes of a backup into buffer, and writes their number to len; 0 means end of
/// input. Any status other than RAFTCORE_OK aborts the restore.
typedef raftcore_status (*raftcore_source_fn)(void *user_data,
                                              void *buffer,
                                              size_t size,
                                              size_t *len);

/// Streams a backup of the group to sink, and writes the index of its last command to out, which
/// may be NULL. The backup contains every command that was acknowledged before this call. On a
/// handle from raftcore_group_local the call needs no quorum, and the backup contains the commands
/// that this member has applied.
///
/// The member stores a snapshot, and this thread copies it while the group keeps running. sink is
/// never called after this call has returned. timeout_ms limits the wait for the quorum, but not
/// the snapshot or the copy; 0 selects the host's default timeout. Closing the host aborts the
/// backup with an error.
///
/// RAFTCORE_ERR_NOT_ACCEPTED without a quorum, or when save, the disk or sink fails. After an
/// error, discard what was written. The call can always be repeated.
raftcore_status raftcore_group_backup(raftcore_group *group,
                                      raftcore_sink_fn sink,
                                      void *sink_data,
                                      uint32_t timeout_ms,
                                      uint64_t *out,
                                      raftcore_error *error);

/// As raftcore_group_backup, but returns immediately. A dedicated thread calls sink, and the answer
/// goes to callback, which may run concurrently with other callbacks of the group. sink is never
/// called once callback has begun, so callback can free sink_data. If this call fails, neither is
/// called.
raftcore_status raftcore_group_backup_async(raftcore_group *group,
                                            raftcore_sink_fn sink,
                                            void *sink_data,
                                            uint32_t timeout_ms,
                                            raftcore_number_fn callback,
                                            void *user_data,
                                            raftcore_error *error);

/// A group that was restored from a backup.
typedef struct raftcore_restored {
    /// sizeof(raftcore_restored), set by the caller.
    size_t struct_size;
    /// The group's id.
    uint64_t group;
    /// The index of the last command in the backup.
    uint64_t index;
} raftcore_restored;

/// Initialises the folder at path as the first member of a new cluster, from a backup. It reads
/// source to its end on this thread, and fills out, which may be NULL. The group gets a new
/// identity and a much higher term.
///
/// Call it only on the host with the lowest id in members, while that host does not run; for more
/// groups, repeat it on the same folder. Then start this host, and the others on empty folders:
/// they join by themselves. A durable state machine starts with an empty database on every host.
///
/// After a crash in this call, repeat it. That succeeds also if the first call was complete, as
/// long as the group has not run. With several groups, start the host only after the last call.
///
/// RAFTCORE_ERR_MISUSE when the backup is damaged or truncated, when id or members are wrong, and
/// when the folder already has the group or belongs to another host. RAFTCORE_ERR_NOT_ACCEPTED when
/// source fails. These errors change nothing. RAFTCORE_ERR_CANNOT_CONTINUE when the folder is in
/// use or its disk fails.
raftcore_status raftcore_host_restore_backup(raftcore_source_fn source,
                                             void *source_data,
                                             const char *path,
                                             uint64_t id,
                                             const raftcore_address *members,
                                             size_t member_count,
                                             raftcore_restored *out,
                                             raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Upgrades.
 *
 * A state machine declares the latest version that it supports in machine_version. Its group stays
 * at version 1 until it is upgraded, and on_version tells each member when that happens. Until
 * then a member can be rolled back to the previous program. Afterwards a program that is too old
 * stops.
 * --------------------------------------------------------------------------------------------- */

/// Raises the group's version to this program's machine_version, at the same log index on all
/// members, and writes the resulting version to out, which may be NULL. It waits for timeout_ms at
/// most; 0 selects the host's default timeout. RAFTCORE_ERR_NOT_ACCEPTED names a member that
/// supports only an older version, or does not answer. The call can always be repeated.
raftcore_status raftcore_group_upgrade(raftcore_group *group,
                                       uint32_t timeout_ms,
                                       uint32_t *out,
                                       raftcore_error *error);

/// As raftcore_group_upgrade, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_group_upgrade_async(raftcore_group *group,
                                             uint32_t timeout_ms,
                                             raftcore_number_fn callback,
                                             void *user_data,
                                             raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Comparing states, and skipping a command.
 *
 * Members whose state machine is not deterministic diverge, which raftcore_group_verify detects. A
 * command that fails on every member stops them all, also after a restart. failed_command in
 * raftcore_group_state gives its index, and the calls below fetch and skip it.
 * --------------------------------------------------------------------------------------------- */

/// The result of raftcore_group_verify. All states are equal if both lists are empty.
typedef struct raftcore_verification {
    /// sizeof(raftcore_verification) in the library.
    size_t struct_size;
    /// The index of the last command in the states that were compared.
    uint64_t index;
    /// The hosts whose digest is not the most common one. In a tie, all hosts that reported a
    /// digest.
    raftcore_ids differing;
    /// The hosts that reported no digest: they are down, stopped or behind, or state_digest has
    /// failed.
    raftcore_ids silent;
} raftcore_verification;

/// As raftcore_answer_fn, with the verification result, which is valid only during the call; NULL
/// after an error.
typedef void (*raftcore_verification_fn)(void *user_data,
                                         const raftcore_answer *answer,
                                         const raftcore_verification *found);

/// Compares the members' states at the same log index, by their state_digest, and writes the
/// address of the result to out. The caller owns it and frees it with
/// raftcore_verification_destroy. Commands wait while a member computes its digest.
///
/// It waits for timeout_ms at most; 0 selects the host's default timeout. Members without a digest
/// by then count as silent. RAFTCORE_ERR_NOT_ACCEPTED when there is no leader, or this member's
/// digest is late.
raftcore_status raftcore_group_verify(raftcore_group *group,
                                      uint32_t timeout_ms,
                                      raftcore_verification **out,
                                      raftcore_error *error);

/// As raftcore_group_verify, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_group_verify_async(raftcore_group *group,
                                            uint32_t timeout_ms,
                                            raftcore_verification_fn callback,
                                            void *user_data,
                                            raftcore_error *error);

/// Frees the result of raftcore_group_verify. NULL is allowed.
void raftcore_verification_destroy(raftcore_verification *found);

/// Writes to out the command at which this member has stopped; out is empty if it stopped in
/// on_deadline. It waits for timeout_ms at most; 0 selects the host's default timeout. The caller
/// owns the buffer and frees it with raftcore_buffer_free. RAFTCORE_ERR_NOT_ACCEPTED when there is
/// no such command.
raftcore_status raftcore_group_failed_command(raftcore_group *group,
                                              uint32_t timeout_ms,
                                              raftcore_buffer *out,
                                              raftcore_error *error);

/// As raftcore_group_failed_command, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
raftcore_status raftcore_group_failed_command_async(raftcore_group *group,
                                                    uint32_t timeout_ms,
                                                    raftcore_answer_fn callback,
                                                    void *user_data,
                                                    raftcore_error *error);

/// Skips the command at which this member has stopped, permanently and on all members. The command
/// keeps its index, and counts as rejected with a message about the skip. Afterwards restart the
/// members that have stopped, or close and open their groups. Members that cannot be reached learn
/// of the skip when they reconnect. It waits for timeout_ms at most; 0 selects the host's default
/// timeout.
///
/// RAFTCORE_ERR_REJECTED when another member has applied the command. RAFTCORE_ERR_NOT_ACCEPTED
/// when this member has not stopped at index, or a connected member has not answered.
raftcore_status raftcore_group_skip_command(raftcore_group *group,
                                            uint64_t index,
                                            uint32_t timeout_ms,
                                            raftcore_error *error);

/// As raftcore_group_skip_command, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
raftcore_status raftcore_group_skip_command_async(raftcore_group *group,
                                                  uint64_t index,
                                                  uint32_t timeout_ms,
                                                  raftcore_answer_fn callback,
                                                  void *user_data,
                                                  raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Recovering a lost quorum across machines.
 *
 * raftcore_host_recover_lost_quorum needs all surviving folders on one machine. If they are on
 * several:
 *
 * 1. Stop all survivors, and call raftcore_host_inspect_survivor on each.
 * 2. Call raftcore_host_recover_survivor on each, with all the reports.
 * 3. Start the hosts. Where a group continues, raftcore_group_add_member adds the others.
 * --------------------------------------------------------------------------------------------- */

/// Writes to out a report on the folder of a stopped host: a few lines of ASCII text, without any
/// application data. The caller owns the buffer and frees it with raftcore_buffer_free.
/// RAFTCORE_ERR_CANNOT_CONTINUE when path holds no log, or the log is damaged or in use.
raftcore_status raftcore_host_inspect_survivor(const char *path,
                                               raftcore_buffer *out,
                                               raftcore_error *error);

/// As raftcore_host_recover_lost_quorum, for the folder at path and the reports of all
/// survivors, in any order. Each machine comes to the same decision. A survivor without a report
/// counts as lost. It writes to out the groups that continue in this folder. The caller owns the
/// list and frees it with raftcore_recoveries_destroy.
///
/// RAFTCORE_ERR_MISUSE for a report that is truncated, modified, known to be outdated, or from a
/// different history of a group; the folder is then unchanged. After an error of the folder or an
/// interruption, repeat the call. Repeating a completed call changes nothing and returns the same
/// list.
raftcore_status raftcore_host_recover_survivor(const char *path,
                                               const raftcore_slice *reports,
                                               size_t count,
                                               raftcore_recoveries **out,
                                               raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Many groups.
 *
 * A host opens many groups with one call, and closes or deletes each group while the others keep
 * running.
 * --------------------------------------------------------------------------------------------- */

/// A group to open.
typedef struct raftcore_new_group {
    /// The group's id, which must be above zero.
    uint64_t id;
    /// The group's state machine.
    const raftcore_state_machine *machine;
    /// The group's initial members, which must be the same on all its hosts.
    const raftcore_address *members;
    /// The number of members. If it is 0, the group uses the members from the host's options.
    size_t member_count;
#if defined(__arm__)
    /// Explicit padding on 32-bit ARM, so that fields added later always increase the struct's
    /// size.
    uint32_t unused;
#endif
} raftcore_new_group;

/// Groups to open.
typedef struct raftcore_new_groups {
    /// The first element.
    const raftcore_new_group *items;
    /// The number of elements.
    size_t count;
    /// The distance between consecutive elements in bytes: sizeof(raftcore_new_group).
    size_t stride;
} raftcore_new_groups;

/// Opens groups as raftcore_group_open does, all or none. They share their syncs, so this is much
/// faster than one call for each. out has room for groups->count handles, and gets them in the same
/// order. The caller owns each and frees it with raftcore_group_destroy.
///
/// The finalizer of each state machine is called also when this fails, except when host, groups or
/// its items are NULL or the stride is wrong, and except for a machine that is NULL or has a wrong
/// struct_size.
raftcore_status raftcore_group_open_many(raftcore_host *host,
                                         const raftcore_new_groups *groups,
                                         raftcore_group **out,
                                         raftcore_error *error);

/// Closes a group on this host, for all its handles, which must still be freed. It hands leadership
/// over, persists, and calls the finalizer of the state machine. Pending and later calls fail. The
/// host stays a member, and can open the group again.
///
/// It waits for timeout_ms at most; 0 selects the host's default timeout. After
/// RAFTCORE_ERR_OUTCOME_UNKNOWN the group closes when the running function of its state machine
/// returns, and the call can be repeated.
raftcore_status raftcore_group_close(raftcore_group *group,
                                     uint32_t timeout_ms,
                                     raftcore_error *error);

/// As raftcore_group_close, but returns immediately and passes the result to callback. If this call
/// fails, callback is not called.
raftcore_status raftcore_group_close_async(raftcore_group *group,
                                           uint32_t timeout_ms,
                                           raftcore_answer_fn callback,
                                           void *user_data,
                                           raftcore_error *error);

/// As raftcore_group_close, and deletes this host's log and snapshot of the group permanently. If
/// the other members are to continue, remove this host first. This host never founds a group with
/// this id again: if it opens one, it waits to be added.
raftcore_status raftcore_group_delete(raftcore_group *group,
                                      uint32_t timeout_ms,
                                      raftcore_error *error);

/// As raftcore_group_delete, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
raftcore_status raftcore_group_delete_async(raftcore_group *group,
                                            uint32_t timeout_ms,
                                            raftcore_answer_fn callback,
                                            void *user_data,
                                            raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Status of a group.
 * --------------------------------------------------------------------------------------------- */

/// The health of a member. If several states apply, the worst is reported.
typedef int32_t raftcore_health;
/// Only the leader knows the health of the members.
#define RAFTCORE_HEALTH_UNKNOWN 0
/// The member applies committed entries within an election timeout.
#define RAFTCORE_HEALTH_HEALTHY 1
/// The member keeps up, but a sync takes more than a third of an election timeout.
#define RAFTCORE_HEALTH_SLOW_DISK 2
/// The member lacks entries, or its state machine has a backlog.
#define RAFTCORE_HEALTH_BEHIND 3
/// The member's disk has only the reserved space (reserve_bytes) and the space for a snapshot left.
#define RAFTCORE_HEALTH_DISK_FULL 4
/// The member's host is connected, but the group is not open there or has stopped.
#define RAFTCORE_HEALTH_NOT_RUNNING 5
/// The member's host is disconnected or does not respond.
#define RAFTCORE_HEALTH_DOWN 6
/// The member's host is running, but has lost its data.
#define RAFTCORE_HEALTH_LOST 7

/// A member of a group.
typedef struct raftcore_member {
    /// The id of the member's host.
    uint64_t host;
    /// The member's number in the group. Numbers are never reused.
    uint64_t number;
    /// The member's address, as replicated in the group.
    const char *address;
    /// On the leader: the number of entries that the member is behind. -1 if that is unknown here,
    /// or if the member is lost.
    int64_t lag;
    /// Milliseconds since this host last received a message from the member. -1 if it never has, or
    /// if the member is this host.
    int64_t last_contact_ms;
    /// 1 for a voter; 0 for a member that is catching up or never votes.
    uint32_t is_voter;
    /// Reserved; always zero.
    uint32_t reserved;
    /// 1 if the member's host has lost its disk and runs on a different folder. The member does not
    /// count until it is added again.
    uint32_t is_lost;
    /// Reserved; always zero.
    uint32_t reserved2;
    /// The metadata from the options of the member's host.
    raftcore_slice metadata;
    /// 1 if raftcore_group_add_learner added the member, so it is not promoted automatically.
    uint32_t never_votes;
    /// Reserved; always zero.
    uint32_t reserved3;
    /// The member's health, which only the leader knows.
    raftcore_health health;
    /// Reserved; always zero.
    uint32_t reserved4;
} raftcore_member;

/// The members of a group, sorted by member number.
typedef struct raftcore_members {
    /// The first element; NULL when there is none.
    const raftcore_member *items;
    /// The number of elements.
    size_t count;
    /// The distance between consecutive elements in bytes.
    size_t stride;
} raftcore_members;

/// One host's view of a group, at most one tick old.
typedef struct raftcore_group_state {
    /// sizeof(raftcore_group_state) in the library.
    size_t struct_size;
    /// The group's id.
    uint64_t group;
    /// This host's id.
    uint64_t host;
    /// This host's member number in the group; zero before it is a member.
    uint64_t number;
    /// The id of the leader's host, or zero if this host knows no leader.
    uint64_t leader;
    /// The term.
    uint64_t term;
    /// The commit index.
    uint64_t commit;
    /// The index of the last entry that the state machine has applied.
    uint64_t applied;
    /// The index of the last entry in the log.
    uint64_t last;
    /// The number of commands applied since the group was created.
    uint64_t commands;
    /// The members.
    raftcore_members members;
    /// Before the first start: the founders that have not answered yet.
    raftcore_ids waits_for;
    /// The reason why the group has stopped on this host; NULL if it has not stopped.
    const char *stopped;
    /// 1: this member has caught up and sees a leader, so it can serve clients.
    uint32_t is_ready;
    /// 1: the group has nothing to do, and sends nothing until a call or a fault wakes it.
    uint32_t is_resting;
    /// The state machine version that the group uses; zero before this host is a member.
    uint32_t machine_version;
    /// Reserved; always zero.
    uint32_t reserved;
    /// The index of the command at which this member has stopped; zero: none.
    uint64_t failed_command;
    /// The indexes of the commands that an operator has skipped.
    raftcore_ids skipped_commands;
} raftcore_group_state;

/// Writes the address of the state of a group to out. It never blocks. The caller owns it and frees
/// it with raftcore_group_state_destroy.
raftcore_status raftcore_group_status(const raftcore_group *group,
                                      raftcore_group_state **out,
                                      raftcore_error *error);

/// Frees the result of raftcore_group_status. NULL is allowed.
void raftcore_group_state_destroy(raftcore_group_state *state);

/// Writes the state of a group to out as a JSON object. It never blocks. The caller owns the buffer
/// and frees it with raftcore_buffer_free.
raftcore_status raftcore_group_status_json(const raftcore_group *group,
                                           raftcore_buffer *out,
                                           raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Testing a state machine.
 *
 * A simulation runs a state machine on simulated hosts: the real engine with a simulated disk and
 * network, in virtual time. After each command and each restore it compares the result, the state
 * and the next deadline with those of the member that applied the command first.
 *
 * Virtual time advances only in these functions, and in calls on the simulation's groups. Each
 * call completes before the next one begins, so the same seed with the same calls gives the same
 * run. raftcore_group_wait_for_newer and raftcore_group_watch_leadership do not advance the time:
 * use their asynchronous forms.
 *
 * One thread at a time may use a simulation. Its functions fail with RAFTCORE_ERR_MISUSE for a
 * member that does not exist, and with RAFTCORE_ERR_REENTRY in a function that the host calls.
 * --------------------------------------------------------------------------------------------- */

/// Returns the state machine of a member in the initial state of a new process, or NULL on failure.
/// It is called at each start of the member, on the thread of the test, after the finalizer of the
/// member's previous state machine. The table is copied at once, so it can be a static variable.
typedef const raftcore_state_machine *(*raftcore_make_machine_fn)(void *user_data, uint64_t member);

/// Issues one or a few calls on group, which is valid until the function returns. number is a
/// random value for choosing the calls. Calls may fail, because the simulation injects faults.
typedef void (*raftcore_client_fn)(void *user_data, raftcore_group *group, uint64_t number);

/// The options of a simulation. Initialise them with RAFTCORE_SIMULATION_OPTIONS_INIT.
typedef struct raftcore_simulation_options {
    /// sizeof(raftcore_simulation_options), set by the caller.
    size_t struct_size;
    /// Passed to make_machine.
    void *user_data;
    /// Creates the state machines. Required.
    raftcore_make_machine_fn make_machine;
    /// Writes bytes that are equal for equal states, preferably readable text. It gets the
    /// user_data of a state machine. NULL: the members are compared by the output of save.
    raftcore_save_fn digest;
    /// The random seed, which determines the timing, the elections and the faults.
    uint64_t seed;
    /// The number of members, at most 9. Their ids count from one. 0: three.
    uint32_t members;
    /// 1: the bytes of results and rejections are not compared.
    uint32_t ignore_results;
} raftcore_simulation_options;

/// A group whose members are simulated hosts.
typedef struct raftcore_simulation raftcore_simulation;

/// Starts the members of a simulation, runs until they have a leader, and writes its address to
/// out. The caller owns it and frees it with raftcore_simulation_destroy.
raftcore_status raftcore_simulation_create(const raftcore_simulation_options *options,
                                           raftcore_simulation **out,
                                           raftcore_error *error);

/// Destroys a simulation, and calls the finalizers of its state machines. Calls on its group
/// handles then fail, and the handles must still be freed. NULL is allowed.
void raftcore_simulation_destroy(raftcore_simulation *simulation);

/// Runs the given number of random steps (see raftcore_simulation_step), calls client after each,
/// and ends with raftcore_simulation_check. RAFTCORE_ERR_CANNOT_CONTINUE when the members differ or
/// one has stopped: raftcore_simulation_report has the details.
raftcore_status raftcore_simulation_run(raftcore_simulation *simulation,
                                        uint64_t steps,
                                        raftcore_client_fn client,
                                        void *user_data,
                                        raftcore_error *error);

/// Performs one random action (cut off, reconnect, crash, snapshot or restart a member, or
/// nothing), and advances the virtual time. It writes the id of a running member to member, and a
/// random value for choosing the next command to number. It fails as raftcore_simulation_run does.
raftcore_status raftcore_simulation_step(raftcore_simulation *simulation,
                                         uint64_t *member,
                                         uint64_t *number,
                                         raftcore_error *error);

/// Heals all partitions, restarts the members that are down, and lets all members catch up. Then
/// each member takes a snapshot and restarts from it. It fails as raftcore_simulation_run does, for
/// any difference in the whole simulation, and also if steps ran without any command.
raftcore_status raftcore_simulation_check(raftcore_simulation *simulation,
                                          raftcore_error *error);

/// Writes to out the full report of a failed run, step or check; out is empty if none has failed.
/// It writes to index, which may be NULL, the index of the first command after which the members
/// differ, or 0. The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_simulation_report(raftcore_simulation *simulation,
                                           uint64_t *index,
                                           raftcore_buffer *out,
                                           raftcore_error *error);

/// Writes to out a handle of the group on a member. Calls on the handle fail once the member has
/// crashed or restarted. The caller owns it and frees it with raftcore_group_destroy.
raftcore_status raftcore_simulation_group(raftcore_simulation *simulation,
                                          uint64_t member,
                                          raftcore_group **out,
                                          raftcore_error *error);

/// Writes to out the id of the leader with the highest term, or 0 if there is no leader.
raftcore_status raftcore_simulation_leader(raftcore_simulation *simulation,
                                           uint64_t *out,
                                           raftcore_error *error);

/// Advances the virtual time, by at most a week.
raftcore_status raftcore_simulation_advance(raftcore_simulation *simulation,
                                            uint64_t time_ms,
                                            raftcore_error *error);

/// Partitions a member from all others, until raftcore_simulation_heal.
raftcore_status raftcore_simulation_cut(raftcore_simulation *simulation,
                                        uint64_t member,
                                        raftcore_error *error);

/// Heals all partitions.
raftcore_status raftcore_simulation_heal(raftcore_simulation *simulation, raftcore_error *error);

/// Simulates a power failure of a member: its state machine is finalized, and its disk loses all
/// unsynced writes.
raftcore_status raftcore_simulation_crash(raftcore_simulation *simulation,
                                          uint64_t member,
                                          raftcore_error *error);

/// Restarts a member with a new state machine. A running member is crashed first.
raftcore_status raftcore_simulation_restart(raftcore_simulation *simulation,
                                            uint64_t member,
                                            raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Calls for bindings.
 *
 * The C++ headers and the Go module use these calls. A C program does not need them.
 * --------------------------------------------------------------------------------------------- */

/// For bindings only. Returns the id of the call that this thread has just started with the _async
/// form of read, read_fn, barrier, wait_for_newer, watch_leadership, wait_until_voter or
/// wait_until_safe_to_stop. Each id is returned once; 0 means that there is none.
uint64_t raftcore_binding_take_call(void);

/// For bindings only. Cancels the call with this id, so that it no longer counts as pending. Its
/// callback is still called once. Does nothing if the call has completed, or if group is NULL.
void raftcore_binding_cancel(raftcore_group *group, uint64_t call);

/// For bindings only. Reports that the leader task of this term has failed. The member emits a
/// warning, and hands leadership over or starts a new term. It never blocks. Does nothing if group
/// is NULL.
void raftcore_binding_report_failed_task(raftcore_group *group, uint64_t term);

/* ------------------------------------------------------------------------------------------------
 * Initialisers and arrays of a host.
 *
 * Initialisers for the host's structs, and the _at and _next functions of its arrays, as in
 * raftcore.h. They are macros and inline functions: the library does not export them.
 * --------------------------------------------------------------------------------------------- */

#define RAFTCORE_STATE_MACHINE_INIT \
    {sizeof(raftcore_state_machine), NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, \
     NULL, NULL, NULL, NULL, NULL, NULL, 0, 0}
#define RAFTCORE_HOST_OPTIONS_INIT \
    {sizeof(raftcore_host_options), 0, NULL, 0, NULL, NULL, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL, \
     NULL, 0, 0, NULL, NULL, NULL, 0, 0, NULL RAFTCORE_UNUSED, RAFTCORE_SLICE_INIT, 0, 0, 0, 0, \
     0, 0, 0, 0}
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
