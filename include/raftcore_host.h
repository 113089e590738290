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
 * CHAPTERS. The byte streams that state machine callbacks write to and read from; State machines;
 * Failures of a state machine; Events; Options of a host; Hosts; Answers; Groups; Reads that run a
 * callback, reads of this member's local state, and calls that wait for commands; Sessions; Members
 * of a group; Work that only the leader does; Snapshots on request, and stopping a member; Backups;
 * Upgrades; Comparing the members' states, and skipping a command that fails on every member;
 * Recovering a lost quorum across machines; Functions for a host that runs several Raft groups;
 * Status of a group; Testing a state machine; Calls for bindings; Struct initialisers and array
 * accessors of the host API.
 */

#ifndef RAFTCORE_HOST_H
#define RAFTCORE_HOST_H

#include "raftcore.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ------------------------------------------------------------------------------------------------
 * The byte streams that state machine callbacks write to and read from.
 *
 * A state machine writes results and snapshots to a raftcore_output, and reads a snapshot from a
 * raftcore_input. Both belong to the host, and are valid only during the callback that received
 * them. If a write or read fails, that callback fails with the same error, whatever it returns.
 * --------------------------------------------------------------------------------------------- */

/// A byte stream that a callback writes to with raftcore_output_write.
typedef struct raftcore_output raftcore_output;

/// A byte stream that a callback reads with raftcore_input_read.
typedef struct raftcore_input raftcore_input;

/// Appends bytes to an output stream. The call fails if the stream is a snapshot and writing it
/// fails. Your callback should then return the status that this call returned.
raftcore_status raftcore_output_write(raftcore_output *output,
                                      const void *data,
                                      size_t len,
                                      raftcore_error *error);

/// Reads the next size bytes of an input into buffer, and writes the count of bytes read to len.
/// The count is below size only at the end of the input.
raftcore_status raftcore_input_read(raftcore_input *input,
                                    void *buffer,
                                    size_t size,
                                    size_t *len,
                                    raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * State machines.
 *
 * A state machine is the replicated part of an application. All members apply the same commands in
 * the same order, so apply must depend only on the state and the command. It must not use a clock,
 * randomness, or files that other members do not have.
 *
 * The host calls the functions of one raftcore_state_machine one at a time, on the host's own
 * threads. Inside these functions, blocking calls to the host fail with RAFTCORE_ERR_REENTRY: use
 * the _async forms. The functions must not longjmp; a C++ exception that escapes from them aborts
 * the process. A function that fails passes its error message to raftcore_state_machine_fail.
 * --------------------------------------------------------------------------------------------- */

/// A command with its index, timestamp and term, which are the same on all members.
typedef struct raftcore_command {
    /// The command's index, counted from one.
    uint64_t index;
    /// The time at which the leader accepted the command, in microseconds since 1970. It never
    /// decreases.
    uint64_t time_us;
    /// The command's bytes.
    raftcore_slice data;
    /// The Raft term of the command's log entry. A restore or a recovery from a lost quorum reuses
    /// indexes, but the pair of term and index always rises: use it as a fencing token.
    uint64_t term;
} raftcore_command;

/// A batch of one or more consecutive commands. Each member forms its own batches.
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
    /// Reserved; must be zero.
    uint32_t reserved;
    /// The command's result, or the reason for rejecting it. It is preset to empty.
    raftcore_slice data;
} raftcore_applied;

/// Applies a command. The bytes that the callback writes to answer are returned to the caller that
/// proposed the command, on whichever member that caller is. Return RAFTCORE_OK, or return
/// RAFTCORE_ERR_REJECTED without having changed any state and write the reason to answer. Any other
/// status stops this member.
typedef raftcore_status (*raftcore_apply_fn)(void *user_data,
                                             const raftcore_command *command,
                                             raftcore_output *answer);

/// Applies the commands in order, and writes each command's result to the corresponding element of
/// the array named applied. The data that an element points to must stay valid until the next call
/// of any function of this state machine. A failed command stops this member, so the commands after
/// it need not be applied. Set the error status only on the failed command's element, because the
/// host uses that status to report which command failed. If the batch fails as a whole, call
/// raftcore_state_machine_fail, which discards all results.
typedef void (*raftcore_apply_many_fn)(void *user_data,
                                       const raftcore_commands *commands,
                                       raftcore_applied *applied);

/// Answers a query from the state machine's state. That state includes every command that was
/// acknowledged before the query was made.
typedef void (*raftcore_read_fn)(void *user_data, raftcore_slice query, raftcore_output *answer);

/// Writes the state machine's whole state, or a point-in-time copy of it, to output. Any status
/// other than RAFTCORE_OK means failure, and the host tries again later.
typedef raftcore_status (*raftcore_save_fn)(void *user_data, raftcore_output *output);

/// Replaces the whole state by one that was saved, on this member or another. Any status other than
/// RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_restore_fn)(void *user_data, raftcore_input *input);

/// Returns a point-in-time copy of the state, which save_frozen writes while further commands are
/// applied. Returns NULL if no cheap copy can be made at the moment.
typedef void *(*raftcore_freeze_fn)(void *user_data);

/// Makes the effects of all applied commands durable in one transaction, and stores the argument
/// mark in that transaction too. mark is the host's record of how far commands were applied. Any
/// status other than RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_persist_fn)(void *user_data, raftcore_slice mark);

/// Returns the time at which the host should next call on_deadline, in microseconds since 1970, or
/// 0 for never. The result must depend on the state alone. The host calls this function after each
/// batch of commands, and after restore. It must not change the state, because batches differ
/// between members.
typedef uint64_t (*raftcore_next_deadline_fn)(void *user_data);

/// Handles all of the state machine's timers that are due by the time at->time_us. Afterwards
/// next_deadline must return a later time or 0. All members call this function at the same position
/// in the command sequence. The call counts as a command: `at` has a command index of its own,
/// and no data. Any status other than RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_on_deadline_fn)(void *user_data, const raftcore_command *at);

/// Tells the state machine which version it must behave as in all later callbacks. The version is 1
/// until this function is first called, and only increases. The host calls this function in three
/// cases: at the log position where the version increases, before using a stored state whose
/// version is above 1, and after the restore callback. The function may thus receive the same
/// version more than once, so convert the state only if it has not been converted yet. Any status
/// other than RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_on_version_fn)(void *user_data, uint32_t version);

/// The callbacks of a state machine. save, restore, and one of apply and apply_many are required;
/// the others may be NULL.
typedef struct raftcore_state_machine {
    /// sizeof(raftcore_state_machine), set by the caller.
    size_t struct_size;
    /// An application pointer that is passed to the state machine's callbacks.
    void *user_data;
    /// Applies one command.
    raftcore_apply_fn apply;
    /// Answers read queries. If NULL, every query returns an empty result.
    raftcore_read_fn read;
    /// Writes the whole state as a snapshot, which is used to catch up lagging members and to
    /// restart. No commands are applied while it runs.
    raftcore_save_fn save;
    /// Replaces the whole state with the contents of a snapshot. It is not called when the member
    /// starts for the first time.
    raftcore_restore_fn restore;
    /// Called exactly once with user_data, when the host no longer needs the state machine, and
    /// free_frozen has freed all of its copies.
    raftcore_finalizer_fn finalizer;
    /// Applies commands in batches, for languages in which a callback is expensive. If apply is
    /// also set, the host calls only apply_many.
    raftcore_apply_many_fn apply_many;
    /// Returns a point-in-time copy of the state, which save_frozen then writes to a snapshot.
    raftcore_freeze_fn freeze;
    /// Writes a copy of the state that freeze or freeze_digest returned. It receives that copy as
    /// its user_data, and runs on another thread, concurrently with the other callbacks and with
    /// its own calls for other copies.
    raftcore_save_fn save_frozen;
    /// Frees a copy of the state that freeze or freeze_digest returned, and receives that copy as
    /// its user_data. It is called exactly once for each copy, even if the copy was never written,
    /// and can run concurrently with the other callbacks.
    raftcore_finalizer_fn free_frozen;
    /// Commits the changes of a state machine that has its own durable storage. Only this function
    /// may make changes durable: after a crash, the stored state must not include any command
    /// applied since the last commit. Set both persist and persisted, or neither.
    raftcore_persist_fn persist;
    /// Reports which commands the state machine's own storage already contains. Each persist call
    /// receives a mark: bytes that record how far commands were applied. This callback outputs the
    /// mark of the last successful persist call, or nothing if there was no such call. The host
    /// calls this callback once at startup, and then reapplies the commands after the mark. Any
    /// status other than RAFTCORE_OK stops this member.
    raftcore_save_fn persisted;
    /// Returns the next deadline, for a state machine with timers. If this callback is set,
    /// on_deadline must be set too.
    raftcore_next_deadline_fn next_deadline;
    /// Called when the deadline that next_deadline returned is reached.
    raftcore_on_deadline_fn on_deadline;
    /// Called with the state machine version that the group uses.
    raftcore_on_version_fn on_version;
    /// Writes a digest of the state for raftcore_group_verify: equal states must give equal bytes.
    /// If this callback is NULL or returns RAFTCORE_ERR_UNAVAILABLE, the host hashes the output of
    /// save instead. If it returns any other error, this member reports no digest, and keeps
    /// running.
    raftcore_save_fn state_digest;
    /// The latest version of the state machine that this program supports. 0 counts as 1.
    uint32_t machine_version;
    /// Reserved; must be zero.
    uint32_t reserved;
    /// Like freeze, but for raftcore_group_verify, so that commands need not wait for a digest. For
    /// this copy, save_frozen must write the bytes that state_digest would write now, or else those
    /// of save. So a program without state_digest can set this field to its freeze callback, and
    /// any other records in the copy which bytes to write. The host never uses freeze for a digest
    /// by itself. If the result is NULL, the host calls state_digest or save. If this callback or
    /// save_frozen fails, this member reports no digest, and keeps running.
    ///
    /// Each pending check holds a copy, up to 16 beside the snapshot's, so let the copies share
    /// their values with the state. Closing the group or the host makes the writes of save_frozen
    /// fail, and waits until it returns.
    raftcore_freeze_fn freeze_digest;
} raftcore_state_machine;

/* ------------------------------------------------------------------------------------------------
 * Failures of a state machine.
 *
 * A state machine callback that fails can supply an error message. For a failed read, the read's
 * caller gets the message. For a failed snapshot or a stopped member, the message appears in the
 * event and in the errors that report the failure.
 * --------------------------------------------------------------------------------------------- */

/// Marks the running state machine function as failed, regardless of its return value. reason is
/// the error message, and is copied. Call this from inside the failing function, on the same
/// thread. It is allowed in apply_many, read, save, restore, freeze, save_frozen, persist,
/// persisted, on_deadline, on_version, state_digest and freeze_digest, and in a raftcore_reader_fn,
/// a raftcore_sink_fn or a raftcore_source_fn. Anywhere else the call fails with
/// RAFTCORE_ERR_MISUSE. In particular, apply cannot use it: apply must write its error message to
/// its `answer` argument.
///
/// If the read callback fails, the caller of the read gets RAFTCORE_ERR_REJECTED and the reason,
/// and the member keeps running. If freeze fails, the host reports a warning and uses save for the
/// next snapshot. If apply_many fails, this member stops, and all results of the batch are
/// discarded. The other state machine functions fail as if they had returned an error.
raftcore_status raftcore_state_machine_fail(const char *reason,
                                            raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Events.
 * --------------------------------------------------------------------------------------------- */

/// The kind of an event.
typedef int32_t raftcore_event_kind;
/// An event that has no specific kind.
#define RAFTCORE_EVENT_OTHER 0
/// The group's leader has changed. The event's host field is the new leader, or zero if no leader
/// is known. The leader itself gets this event once its state is up to date.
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
/// This host has stopped running a group, because of an error that it cannot recover from.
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
    /// For RAFTCORE_EVENT_LEADER, the leader's term. For RAFTCORE_EVENT_SNAPSHOT, the index of the
    /// last entry in the snapshot.
    uint64_t number;
    /// For RAFTCORE_EVENT_MEMBERS, the voters. For RAFTCORE_EVENT_WAITS_FOR_FOUNDERS, the initial
    /// members that the group is waiting for.
    raftcore_ids hosts;
    /// For RAFTCORE_EVENT_MEMBERS, the hosts that are learners (non-voting members).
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

/// Selects whether a host bootstraps (founds) a new group or waits to join an existing one. It
/// applies only if the host's data folder has never held a member of that group; later starts
/// ignore it.
typedef int32_t raftcore_first_start;
/// The host founds the group if the members option lists the host, and otherwise waits to be added.
/// A host that has lost its disk looks like a new host. So on a network, the founders wait until an
/// operator runs "raftcore found FOLDER" on one of them, unless one is already a founder of another
/// group. If the host's own address and those of all members are loopback IP addresses or
/// localhost, it only waits 2.5 election timeouts for members of an existing group.
#define RAFTCORE_FIRST_START_AUTO 0
/// The host founds the group without an operator: at once on loopback addresses, and otherwise
/// after 2.5 election timeouts, and at least 2.5 s. Founders that have lost their folders can then
/// found a second, empty group.
#define RAFTCORE_FIRST_START_FOUND 1
/// The host never founds a group, and waits to be added.
#define RAFTCORE_FIRST_START_JOIN 2

/// The options of a host. A field that is 0 or NULL takes its default. Strings are UTF-8.
typedef struct raftcore_host_options {
    /// sizeof(raftcore_host_options), set by the caller.
    size_t struct_size;
    /// This host's id. It must be above zero, and unique among the hosts of its groups.
    uint64_t id;
    /// The initial members, each of which must have the same list. A host that is not among them
    /// needs listen, and waits until a member adds it. An empty host joins only the cluster that
    /// its options point to, so give it the founders' list or a running member. On a network, a new
    /// folder needs this list or a cluster name.
    const raftcore_address *members;
    /// The number of elements in members.
    size_t member_count;
    /// The address to listen on. Default: this host's address in members.
    const char *listen;
    /// The address that other hosts use to reach this host. Defaults to the listen address. If the
    /// listen address is a wildcard, defaults to this host's address in members, or to the address
    /// with which it was added to a group.
    const char *address;
    /// The default timeout of calls, in milliseconds. Default 10,000.
    uint32_t timeout_ms;
    /// The time without a sign of the leader before an election starts, in milliseconds. A leader
    /// whose process has ended is replaced sooner. Default 1,000.
    uint32_t election_timeout_ms;
    /// A snapshot is taken when the log has grown by this many bytes, or by the size of the last
    /// snapshot if that is larger. From 4 MiB on, a member may take it up to a quarter earlier, so
    /// that the members rarely pause together. Default 64 MiB.
    uint64_t snapshot_bytes;
    /// A snapshot is taken after this many entries, whatever their size. From 1,000,000 on, a
    /// member may take it up to a quarter earlier. Default 1,000,000.
    uint64_t snapshot_entries;
    /// The rate limit for sending snapshots, in bytes per second. Default 256 MiB.
    uint64_t snapshot_bytes_per_second;
    /// The memory limit for the pending calls of each group, in bytes. Further calls are not
    /// accepted. Default 64 MiB.
    uint64_t max_waiting_bytes;
    /// The size of a log file in bytes. Default 16 MiB.
    uint64_t segment_bytes;
    /// Disk space in bytes that is held in reserve, so that already accepted writes can finish when
    /// the disk fills up. Default 16 MiB.
    uint64_t reserve_bytes;
    /// The memory limit for recent log entries, in bytes. Default 64 MiB.
    uint64_t memory_bytes;
    /// A PEM file with the certificates of the certificate authority that all hosts trust. Setting
    /// it enables encryption and authentication. Default none: this host then communicates only
    /// with hosts on the same machine, unless allow_unencrypted_network is 1.
    const char *tls_authority;
    /// A file with this host's TLS certificate, issued for the host name or IP address in this
    /// host's network address.
    const char *tls_certificate;
    /// A file with the private key for tls_certificate.
    const char *tls_key;
    /// 1 allows connections to other machines without encryption or authentication.
    uint32_t allow_unencrypted_network;
    /// Reserved; must be zero.
    uint32_t reserved;
    /// Receives events about leaders, members, snapshots and faults. Without this callback, the
    /// host writes to standard error when there is a warning, when a group stops, and when a new
    /// group waits for its initial members.
    raftcore_event_fn on_event;
    /// Passed to on_event.
    void *event_user_data;
    /// Called once with event_user_data after the last event, also when opening the host fails. May
    /// be NULL.
    raftcore_finalizer_fn event_finalizer;
    /// Whether this host bootstraps its groups on their first start, or waits to be added to them.
    raftcore_first_start first_start;
    /// Reserved; must be zero.
    uint32_t reserved2;
    /// The name of the cluster, 1 to 255 bytes. Hosts with different cluster names refuse each
    /// other's connections; a host without a name accepts any name. An empty host may join a
    /// cluster that has its name, even if no host in members confirms that. The name is not stored
    /// on disk. Default none.
    const char *cluster;
#if defined(__arm__)
    /// Explicit padding on 32-bit ARM. It ensures that a field added later increases the struct's
    /// size, rather than occupying implicit padding.
    uint32_t unused;
#endif
    /// Up to 1,024 bytes of application data about this host, such as the address of its HTTP
    /// server. Every member shows them in its group status. Default none.
    raftcore_slice metadata;
    /// How long a group remembers a request id of raftcore_group_propose_once, in milliseconds.
    /// Default 600,000.
    uint64_t request_window_ms;
    /// The memory limit for request ids and their results in each group, in bytes. Default 64 MiB,
    /// at most 1 GiB.
    uint64_t max_request_bytes;
    /// The maximum time in milliseconds between applying a command and the next call of the state
    /// machine's persist function, plus up to two syncs of the log. By default the host calls
    /// persist only when it takes a snapshot or closes the group.
    uint32_t persist_interval_ms;
    /// If 1, group leaders are spread evenly over the running hosts that have set this option.
    uint32_t balance_leaders;
    /// If 1, the raftcore command-line tool cannot connect to this host. By default the tool
    /// connects through a local socket, which is open to users with write access to the data
    /// folder.
    uint32_t disable_control;
    /// Reserved; must be zero.
    uint32_t reserved3;
    /// If 1, a single thread runs all state machines and read callbacks, their finalizers, and the
    /// answer callbacks. A slow callback then delays all groups. The value 2 is for bindings only.
    /// It is like 1, except that answer callbacks run in the thread pool and must not run
    /// application code.
    uint32_t single_thread;
    /// Reserved; must be zero.
    uint32_t reserved4;
    /// How often the host compares the members' states with raftcore_group_verify, in milliseconds.
    /// A member checks once after it has started, and a leader after each interval in which
    /// commands were applied. A difference only causes a warning and raises a metric. By default
    /// there are no checks.
    uint64_t verify_interval_ms;
    /// The ids of the hosts that should lead. Their order and repeats have no meaning. If this host
    /// is not listed, it hands each group that it leads over to a healthy voter that is. Elections
    /// ignore the list, and an id that a group does not have is ignored there. raftcore_host_open
    /// copies the ids. It fails if one is 0 or at least 2^63, or if items is NULL and count is not
    /// 0. Default RAFTCORE_IDS_INIT: no host is preferred.
    raftcore_ids preferred_leaders;
    /// If 1, the state of a state machine with persist and persisted is saved only for a member
    /// that needs a snapshot, for a backup, and for raftcore_group_snapshot. The log is then
    /// compacted after persist alone, so the data folder cannot rebuild a lost database.
    uint32_t snapshots_on_demand;
    /// Reserved; must be zero.
    uint32_t reserved5;
} raftcore_host_options;

/* ------------------------------------------------------------------------------------------------
 * Hosts.
 *
 * A host is one process of a replicated service. It has one data folder and one network address,
 * and runs any number of groups.
 * --------------------------------------------------------------------------------------------- */

/// A handle to a host: one process of a replicated service, which runs any number of groups.
typedef struct raftcore_host raftcore_host;

/// Opens a host on the data folder at path, starts the host's threads, and writes a pointer to the
/// host to out. The folder is created if it does not exist. The caller owns the host and frees it
/// with raftcore_host_close. Fails with RAFTCORE_ERR_CANNOT_CONTINUE if the folder cannot be used
/// or the network address is taken, and with RAFTCORE_ERR_MISUSE if the options are invalid.
raftcore_status raftcore_host_open(const char *path,
                                   const raftcore_host_options *options,
                                   raftcore_host **out,
                                   raftcore_error *error);

/// Transfers leadership to other members, waiting two election timeouts at most, and then closes
/// the host. Pending calls fail, and so do later calls on the host's groups. The group handles must
/// still be freed. After RAFTCORE_OK no callback is running or will run, all finalizers were
/// called, and the data folder and the port are free.
///
/// Fails with RAFTCORE_ERR_CANNOT_CONTINUE if a callback or a disk operation hangs for five
/// seconds. The host then finishes closing when the hung operation returns, so keep the callbacks'
/// data alive until their finalizers are called. After this error, as after success, the host
/// pointer must not be used any more.
///
/// Inside a callback of the host, raftcore_host_close fails with RAFTCORE_ERR_REENTRY, even if host
/// is NULL, and the host stays open. In a forked child process, the call only frees the handle.
raftcore_status raftcore_host_close(raftcore_host *host,
                                    raftcore_error *error);

/// For bindings only. Closes a host as raftcore_host_close does, but reports no error, so it suits
/// destructors. Inside a callback of the host the call returns immediately, and the host closes in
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
    /// The number of calls that completed with a result.
    uint64_t answered;
    /// The number of calls that the host did not accept.
    uint64_t not_accepted;
    /// The number of calls that ended with an unknown outcome.
    uint64_t unknown;
    /// The number of commands that state machines have rejected.
    uint64_t rejected;
    /// The number of other hosts that are connected.
    uint64_t connections;
    /// The number of batches that the log has written and synced to disk.
    uint64_t log_syncs;
    /// The number of bytes that the log has written to disk, in the batches that log_syncs counts.
    uint64_t log_bytes_written;
    /// The number of torn (incomplete) writes that were truncated from the log when the data folder
    /// was opened.
    uint64_t log_unfinished_writes;
    /// The number of log files in use.
    uint64_t log_segments;
    /// The memory that recent entries occupy, in bytes.
    uint64_t log_bytes_in_memory;
    /// 1 if the disk counts as full for any member of this host: only the reserved space
    /// (reserve_bytes) is left, or a snapshot did not fit.
    uint32_t is_space_short;
    /// Reserved; always zero.
    uint32_t reserved;
    /// Days until this host's certificate or an intermediate certificate expires; negative after
    /// expiry. Zero without TLS.
    double certificate_days;
    /// Days until the earliest expiry among the CA certificates in the tls_authority file; negative
    /// after expiry. Zero without TLS.
    double authority_days;
} raftcore_metric_values;

/// Writes the host's counters to out, as numbers. The call never blocks. For the values of a single
/// group, use raftcore_group_status.
raftcore_status raftcore_host_metric_values(const raftcore_host *host,
                                            raftcore_metric_values *out,
                                            raftcore_error *error);

/// A group that was recovered after losing its quorum. The recovery reduces the group to one
/// member.
typedef struct raftcore_recovered {
    /// The group's id.
    uint64_t group;
    /// The position of the surviving member's data folder in the folders argument of
    /// raftcore_host_recover_lost_quorum, counted from zero.
    uint64_t folder;
    /// The index of the last log entry that the recovered group keeps. Later entries are lost.
    uint64_t last;
} raftcore_recovered;

/// The list of groups that were recovered after losing their quorum.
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
/// A group that still has a quorum among the given data folders is left unchanged. In every other
/// group, the undamaged member with the newest log becomes the only member. Entries missing from
/// that member's log are lost, even if they were acknowledged. The group gets a new internal
/// identifier, which tells it apart from the old group. The group is removed from the remaining
/// folders. Before that, each of those folders is copied into its subfolder set-aside-1 (or the
/// next free number). Start the hosts again, add them to the group with raftcore_group_add_member,
/// and then delete the set-aside copies. A group cannot be recovered if every survivor has an empty
/// log or an unusable snapshot. The call skips such a group, and reports it on standard error.
///
/// The caller owns the list of recovered groups and frees it with raftcore_recoveries_destroy. If
/// the call fails or is interrupted, repeat it. A host refuses to start on a data folder whose
/// recovery is unfinished.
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
 * For a proposed command, RAFTCORE_OK means that the command is durable on a quorum and applied on
 * this member. Any other status gives one of these outcomes:
 *
 *   RAFTCORE_ERR_NOT_ACCEPTED     the command was not and will not be applied: repeat it
 *   RAFTCORE_ERR_OUTCOME_UNKNOWN  the command may or may not be applied: repeat it only with its
 *                                 request id, or in a session
 *   RAFTCORE_ERR_REJECTED         the state machine rejected the command
 *   RAFTCORE_ERR_CANNOT_CONTINUE  remove the cause, then restart this process
 *
 * When a call fails, its error message gives the reason, and names the hosts that did not respond.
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
    /// A more specific code for the error, with the same meaning as raftcore_error.detail.
    int32_t detail;
    /// Reserved; always zero.
    uint32_t reserved2;
} raftcore_answer;

/// Receives the result of an _async call, exactly once. The callback runs on a thread of the host,
/// or inside the _async call if the host rejects that call immediately. The callback cannot make
/// blocking calls, and a slow callback delays the later callbacks of its group.
typedef void (*raftcore_answer_fn)(void *user_data, const raftcore_answer *answer);

/// Like raftcore_answer_fn, for _async calls whose result is a number: an index, a term or a
/// version. The argument number holds that result, or 0 after an error.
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

/// Opens a group with its state machine, and writes a handle for the group to out. id must be above
/// zero. The call blocks until the state is restored, but does not wait for a leader. The caller
/// owns the handle and frees it with raftcore_group_destroy.
///
/// The state machine's finalizer is called even if opening the group fails, unless host or machine
/// is NULL or the error is RAFTCORE_ERR_STRUCT_SIZE. Fails with RAFTCORE_ERR_CANNOT_CONTINUE if the
/// stored data cannot be used, and with RAFTCORE_ERR_MISUSE if the group is already open.
raftcore_status raftcore_group_open(raftcore_host *host,
                                    uint64_t id,
                                    const raftcore_state_machine *machine,
                                    raftcore_group **out,
                                    raftcore_error *error);

/// Frees a handle. The group keeps running until it or its host is closed. NULL is allowed; the
/// pointer must not be used afterwards.
void raftcore_group_destroy(raftcore_group *group);

/// Replicates a command, and writes the result from this member's state machine to out, which may
/// be NULL. On success the command is durable on a quorum. The call waits for timeout_ms at most; 0
/// selects the host's default timeout. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
///
/// The returned status gives the command's outcome (see the chapter "Answers"). With
/// RAFTCORE_ERR_REJECTED, out receives the state machine's reason for rejecting the command.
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

/// As raftcore_group_propose, but the command is applied exactly once per request id. The client
/// chooses the id, of 1 to 128 bytes. For request_window_ms after the command was applied,
/// repeating the call on any member returns the first result. So you can repeat the call after
/// RAFTCORE_ERR_OUTCOME_UNKNOWN. A paused process can propose an attempt after that time, so give
/// the command a deadline: see "Request ids" in the guide. The caller owns the buffer and frees it
/// with raftcore_buffer_free.
///
/// Fails with RAFTCORE_ERR_MISUSE and the detail RAFTCORE_MISUSE_REQUEST_ID_REUSED if the request
/// id was used with another command. Fails with RAFTCORE_ERR_NOT_ACCEPTED for a new request id
/// while the group's table of request ids is full (max_request_bytes).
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
/// Fails with RAFTCORE_ERR_REJECTED if the state machine called raftcore_state_machine_fail during
/// the read. In that case out receives the state machine's reason.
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
 * Reads that run a callback, reads of this member's local state, and calls that wait for commands
 * to be applied.
 *
 * In these functions, an index is the sequence number of a command, as in raftcore_command. A
 * command has the same index on all members, so a client can take an index from one member and
 * pass it to another.
 * --------------------------------------------------------------------------------------------- */

/// A callback that reads the application's state, which it reaches through user_data. It must not
/// change the state. The bytes that it writes to answer are returned to the caller of the read. It
/// may call raftcore_state_machine_fail.
typedef void (*raftcore_reader_fn)(void *user_data, raftcore_output *answer);

/// As raftcore_group_read, but runs the callback given as `reader` instead of passing a query to
/// the state machine. The host calls reader at most once, on one of the host's threads, while no
/// function of the group's state machine runs. out may be NULL. The caller owns the buffer and
/// frees it with raftcore_buffer_free.
///
/// The call takes ownership of reader_data, because reader may still run after the call has timed
/// out. So reader_data must not point to the caller's stack. finalizer, which may be NULL, is
/// called with reader_data exactly once, on any thread: after reader has returned, or when it is
/// certain that reader will never run. The finalizer is called even if this call fails. After
/// RAFTCORE_OK, reader and finalizer have both returned.
raftcore_status raftcore_group_read_fn(raftcore_group *group,
                                       raftcore_reader_fn reader,
                                       void *reader_data,
                                       raftcore_finalizer_fn finalizer,
                                       uint32_t timeout_ms,
                                       raftcore_buffer *out,
                                       raftcore_error *error);

/// As raftcore_group_read_fn, but returns immediately and passes the result to callback. If this
/// function returns an error, it still calls finalizer, but never calls callback. If the read times
/// out, callback may be called before finalizer.
raftcore_status raftcore_group_read_fn_async(raftcore_group *group,
                                             raftcore_reader_fn reader,
                                             void *reader_data,
                                             raftcore_finalizer_fn finalizer,
                                             uint32_t timeout_ms,
                                             raftcore_answer_fn callback,
                                             void *user_data,
                                             raftcore_error *error);

/// Writes to out a new handle of the group for local reads, which need no quorum and send no
/// messages. Local reads see this member's state, which may be stale. They wait until this member
/// has applied the command with index min_index; if min_index is 0 they do not wait. All other
/// calls behave as on the original handle. The caller owns the handle and frees it with
/// raftcore_group_destroy, which may be called even while an _async read is pending.
raftcore_status raftcore_group_local(const raftcore_group *group,
                                     uint64_t min_index,
                                     raftcore_group **out,
                                     raftcore_error *error);

/// Writes to out the index of the last command that this member has applied. If this member has
/// returned a command's result, the index is at least that command's index. The call never blocks.
raftcore_status raftcore_group_index(const raftcore_group *group,
                                     uint64_t *out,
                                     raftcore_error *error);

/// Waits until this member has applied every command that any member acknowledged before this call.
/// Writes the index of the last applied command to out, which may be NULL. A second connection to
/// the state machine's database does not see those commands until they are persisted. The call
/// waits for timeout_ms at most; 0 selects the host's default timeout. Fails as raftcore_group_read
/// does.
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

/// Waits until this member has applied a command after the given index. Writes the index of
/// the last applied command to out, which may be NULL. The call waits for timeout_ms at most; 0
/// selects the host's default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED at the timeout, or if
/// 65,536 such calls are already pending in the group.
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
 * Each command of a client session is applied once, however often it is sent. The host resends a
 * command until it has the result or the timeout expires. After RAFTCORE_ERR_OUTCOME_UNKNOWN,
 * raftcore_session_repeat safely sends the command again. The group expires a session that was not
 * used for about a million log entries. The commands of an expired session fail with a misuse
 * status and are not applied: stop repeating them. Most programs use request ids instead of
 * sessions (raftcore_group_propose_once), because any member accepts a request id.
 * --------------------------------------------------------------------------------------------- */

/// A client session. A command sent in a session is applied only once, even if it is repeated.
typedef struct raftcore_session raftcore_session;

/// Opens a client session and writes a pointer to it to out. Each call on the session waits for
/// timeout_ms at most; 0 selects the host's default timeout. The caller owns the session and frees
/// it with raftcore_session_destroy. Fails as raftcore_group_propose does.
raftcore_status raftcore_group_open_session(raftcore_group *group,
                                            uint32_t timeout_ms,
                                            raftcore_session **out,
                                            raftcore_error *error);

/// A callback like raftcore_answer_fn that also receives the new session, or NULL after an error.
/// The application owns the session and frees it with raftcore_session_destroy.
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

/// As raftcore_group_propose, but within a session. Writes the command's sequence number to
/// `number`, which may be NULL; raftcore_session_repeat needs that number. The number is written
/// even if the call fails after the command was sent. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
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

/// Resends a command whose outcome was unknown. The command must be identical to the original one.
/// Once the session has sent 100,000 newer commands, the original can no longer be repeated, and
/// its outcome stays unknown. The caller owns the buffer and frees it with raftcore_buffer_free.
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
/// caught up; until then it does not count towards the quorum. The new host must be running, or be
/// started later, and must not list itself in raftcore_host_options.members. Writes the number that
/// the group assigns to the new member to out, which may be NULL. The call waits for timeout_ms at
/// most; 0 selects the host's default timeout. Fails as raftcore_group_propose does.
///
/// If the host is already a member, the call updates its address. If that host runs on an empty
/// data folder because its disk was lost, the group replaces the old member with a new one, which
/// gets a new member number.
raftcore_status raftcore_group_add_member(raftcore_group *group,
                                          uint64_t host,
                                          const char *address,
                                          uint32_t timeout_ms,
                                          uint64_t *out,
                                          raftcore_error *error);

/// A callback like raftcore_answer_fn that also receives the number that the group assigned to the
/// new member. The number is 0 after an error.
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

/// As raftcore_group_add_member, but adds a learner: a member that has the whole state and serves
/// all calls, but never votes. A later raftcore_group_add_member promotes the learner to a voter.
/// Fails with RAFTCORE_ERR_REJECTED for a host that was added as a voter.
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

/// Removes a host from a group, even if that host is permanently lost. After RAFTCORE_OK the host
/// may be switched off. The call waits for timeout_ms at most; 0 selects the host's default
/// timeout. Fails with RAFTCORE_ERR_REJECTED if the host is not a member, or if the live voters
/// would not be a majority without it. Its other errors are those of raftcore_group_propose.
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
/// timeout. Fails with RAFTCORE_ERR_OUTCOME_UNKNOWN if the host is not a voter by the timeout. The
/// call can be repeated.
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
/// removes old_host. If new_host takes over the address of old_host, the removal comes first.
/// old_host and new_host may be the same id, to replace another host that has lost its disk.
/// timeout_ms covers all steps, so allow time to transfer a large state; 0 selects the host's
/// default timeout.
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

/// Transfers leadership to a host, and returns when that host is the leader. The call waits for
/// timeout_ms at most; 0 selects the host's default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED
/// if the host is not a voter, or has not taken over before the timeout.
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
 * To do leader-only work, run a thread that calls raftcore_group_watch_leadership in a loop, and
 * does one step of work per iteration while this member is the leader. The call's timeout is the
 * pause between two steps:
 *
 *     uint64_t term = 0;
 *     for (;;) {
 *         raftcore_status status = raftcore_group_watch_leadership(group, term, 100, &term, NULL);
 *         if (status == RAFTCORE_ERR_OUTCOME_UNKNOWN) term = 0;
 *         else if (status != RAFTCORE_OK && status != RAFTCORE_ERR_NOT_ACCEPTED) break;
 *         if (term != 0) do_one_step(term);
 *     }
 *
 * The loop in the example above ends when the group or its host is closed. A member notices only
 * after a delay that it has lost leadership, so two members can briefly do leader-only work at the
 * same time. Pass the term to other systems as a fencing token: a later leader has a higher term.
 * --------------------------------------------------------------------------------------------- */

/// Waits for this member to gain or lose leadership. The call watches a value that is the current
/// term while this member is the leader and its state is up to date, and 0 otherwise. Once that
/// value differs from known_term, the call writes it to out. The call waits for timeout_ms at most;
/// 0 selects the host's default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED if nothing changed
/// before the timeout: out is then unchanged, and the call can be repeated.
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

/// Transfers this member's leadership to another member, which the host chooses, and returns when
/// another member is the leader. The call waits for timeout_ms at most; 0 selects the host's
/// default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED if no member has taken over before the
/// timeout.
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

/// Stores a snapshot of this member's state, and writes the index of the snapshot's last command to
/// out, which may be NULL. The call waits for timeout_ms at most; 0 selects the host's default
/// timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED if the state machine's save function or the disk
/// fails, and with RAFTCORE_ERR_OUTCOME_UNKNOWN at the timeout.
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

/// Waits until this member can stop without the group losing its quorum, that is, until the other
/// live and up-to-date voters form a majority. The call waits for timeout_ms at most; 0 selects the
/// host's default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED at the timeout.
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
 * A running group streams a consistent backup with checksums to a sink callback. A new cluster
 * starts from that backup, which it reads from a source callback. Backup and restore work in
 * blocks, so the state may be larger than memory. Sinks and sources follow the rules for state
 * machine functions: they cannot make blocking calls to a host, and may report an error with
 * raftcore_state_machine_fail.
 * --------------------------------------------------------------------------------------------- */

/// A callback that receives the next chunk of a backup, and must consume all of it. The chunk is
/// not empty, and is valid only during the call. Any status other than RAFTCORE_OK aborts the
/// backup.
typedef raftcore_status (*raftcore_sink_fn)(void *user_data, raftcore_slice data);

/// Reads up to size bytes of a backup into buffer, and writes the byte count to len; 0 means end of
/// input. Any status other than RAFTCORE_OK aborts the restore.
typedef raftcore_status (*raftcore_source_fn)(void *user_data,
                                              void *buffer,
                                              size_t size,
                                              size_t *len);

/// Streams a backup of the group to sink, and writes the index of the backup's last command to out,
/// which may be NULL. The backup contains every command that was acknowledged before this call. On
/// a handle from raftcore_group_local the call needs no quorum, and the backup contains the
/// commands that this member has applied.
///
/// The member stores a snapshot, and the calling thread copies the snapshot to sink while the group
/// keeps running. sink is never called after this call has returned. timeout_ms limits the wait for
/// the quorum, but not the time to store or copy the snapshot; 0 selects the host's default
/// timeout. Closing the host aborts the backup with an error.
///
/// Fails with RAFTCORE_ERR_NOT_ACCEPTED if there is no quorum, or if the state machine's save
/// function, the disk or sink fails. After an error, discard the data that sink has received. The
/// call can always be repeated.
raftcore_status raftcore_group_backup(raftcore_group *group,
                                      raftcore_sink_fn sink,
                                      void *sink_data,
                                      uint32_t timeout_ms,
                                      uint64_t *out,
                                      raftcore_error *error);

/// As raftcore_group_backup, but returns immediately. A dedicated thread calls sink, and the result
/// is passed to callback, which may run concurrently with other callbacks of the group. sink is
/// never called once callback has begun, so callback can free sink_data. If this call fails,
/// neither sink nor callback is called.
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

/// Restores a backup into the data folder at path, which then holds the first member of a new
/// cluster. The call reads source to its end on the calling thread, and fills out, which may be
/// NULL. The restored group gets a new internal identifier, which tells it apart from the original
/// group, and a much higher term.
///
/// Restore the backup only on the host with the lowest id in members, while that host is not
/// running. For more groups, repeat the call on the same data folder. Then start that host, and
/// start the other hosts on empty data folders: they join automatically. A state machine with its
/// own durable storage starts with an empty database on every host.
///
/// The group serves no commands and no linearizable reads until a majority of members has accepted
/// its invitation. Give up a host that will not start with raftcore_group_remove_member.
///
/// If the process crashes during the restore, repeat the call. The repeated call succeeds even if
/// the first call had completed, provided that the group has not run since. When restoring several
/// groups, start the host only after all of them are restored.
///
/// Fails with RAFTCORE_ERR_MISUSE if the backup is damaged or truncated, if id or members are
/// wrong, or if the data folder already has the group or belongs to another host. Fails with
/// RAFTCORE_ERR_NOT_ACCEPTED if source fails. Neither of these errors changes anything. Fails with
/// RAFTCORE_ERR_CANNOT_CONTINUE if the data folder is in use or its disk fails.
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
 * A state machine declares the latest version that it supports in machine_version. A group stays
 * at version 1 until it is upgraded, and the on_version callback notifies each member of the
 * upgrade. Before the upgrade, a member can be rolled back to the previous build of the
 * application. After the upgrade, a member whose build is too old stops.
 * --------------------------------------------------------------------------------------------- */

/// Raises the group's state machine version to the machine_version that this application declares,
/// at the same log index on all members. Writes the resulting version to out, which may be NULL.
/// Waits for timeout_ms at most; 0 selects the host's default timeout. Fails with
/// RAFTCORE_ERR_NOT_ACCEPTED if a member supports only an older version or does not respond; the
/// error names that member. The call is always safe to repeat.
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
 * Comparing the members' states, and skipping a command that fails on every member.
 *
 * If a state machine is not deterministic, the members' states diverge, which
 * raftcore_group_verify detects. A command that fails on every member stops them all, and stops
 * them again after a restart. raftcore_group_state.failed_command gives the command's index,
 * raftcore_group_failed_command fetches it, and raftcore_group_skip_command skips it.
 * --------------------------------------------------------------------------------------------- */

/// The result of raftcore_group_verify. All members have the same state if the lists `differing`
/// and `silent` are both empty.
typedef struct raftcore_verification {
    /// sizeof(raftcore_verification) in the library.
    size_t struct_size;
    /// The index of the last command in the states that were compared.
    uint64_t index;
    /// The hosts whose state digest differs from the most common digest. If several digests are
    /// equally common, all hosts that reported a digest.
    raftcore_ids differing;
    /// The hosts that reported no digest: they are down, stopped or behind, or their digest has
    /// failed.
    raftcore_ids silent;
} raftcore_verification;

/// A callback like raftcore_answer_fn that also receives the verification result, which is valid
/// only during the callback. The result is NULL after an error.
typedef void (*raftcore_verification_fn)(void *user_data,
                                         const raftcore_answer *answer,
                                         const raftcore_verification *found);

/// Compares the members' states at the same log index, using their state_digest callbacks, and
/// writes a pointer to the result to out. The caller owns the result and frees it with
/// raftcore_verification_destroy. A member applies no commands while it computes its digest, unless
/// its state machine has freeze_digest.
///
/// The call waits for timeout_ms at most; 0 selects the host's default timeout. Members that have
/// reported no digest by then are listed in raftcore_verification.silent. Fails with
/// RAFTCORE_ERR_NOT_ACCEPTED if there is no leader, or if this member's own digest is not ready in
/// time.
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

/// Writes to out the command whose failure stopped this member; out is empty if the failure was in
/// the state machine's timer callback, on_deadline. The call waits for timeout_ms at most; 0
/// selects the host's default timeout. The caller owns the buffer and frees it with
/// raftcore_buffer_free. Fails with RAFTCORE_ERR_NOT_ACCEPTED if no command has stopped this
/// member.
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

/// Skips the command whose failure stopped this member, permanently and on all members. The command
/// keeps its index, and counts as rejected, with a message that says it was skipped. Afterwards
/// restart the members that have stopped, or close and reopen their groups. Unreachable members
/// learn that the command was skipped when they reconnect. The call waits for timeout_ms at most; 0
/// selects the host's default timeout.
///
/// Fails with RAFTCORE_ERR_REJECTED if another member has already applied the command. Fails with
/// RAFTCORE_ERR_NOT_ACCEPTED if this member has not stopped at the given index, or if a connected
/// member has not responded.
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
 * raftcore_host_recover_lost_quorum needs the data folders of all surviving hosts on one machine.
 * If the folders are on several machines, follow these steps instead:
 *
 * 1. Stop all surviving hosts, and call raftcore_host_inspect_survivor on each to get its report.
 * 2. Call raftcore_host_recover_survivor on each surviving host, passing the reports of all
 *    surviving hosts.
 * 3. Start the hosts. On the host that kept a recovered group, add the other hosts to that group
 *    with raftcore_group_add_member.
 * --------------------------------------------------------------------------------------------- */

/// Writes to out a report on the data folder of a stopped host: a few lines of ASCII text, without
/// any application data. The caller owns the buffer and frees it with raftcore_buffer_free. Fails
/// with RAFTCORE_ERR_CANNOT_CONTINUE if path holds no log, or the log is damaged or in use.
raftcore_status raftcore_host_inspect_survivor(const char *path,
                                               raftcore_buffer *out,
                                               raftcore_error *error);

/// Like raftcore_host_recover_lost_quorum, but takes only one data folder, at path, plus the
/// raftcore_host_inspect_survivor reports of all surviving hosts, in any order. A host without a
/// report counts as lost. Each group continues from one surviving member, and every machine chooses
/// the same member if it is given the same reports. Writes to out the list of recovered groups that
/// continue from this folder. The caller owns the list and frees it with
/// raftcore_recoveries_destroy.
///
/// Fails with RAFTCORE_ERR_MISUSE if a report is truncated, modified, or known to be outdated.
/// Fails in the same way if a report shows a different history of a group: the hosts belong to two
/// clusters, or one was recovered before. The data folder is then unchanged. After an error in
/// accessing the folder, or after an interruption, repeat the call. Repeating a completed call
/// changes nothing and returns the same list.
raftcore_status raftcore_host_recover_survivor(const char *path,
                                               const raftcore_slice *reports,
                                               size_t count,
                                               raftcore_recoveries **out,
                                               raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Functions for a host that runs several Raft groups.
 *
 * A host can open many groups with one call, and can close or delete one group while its other
 * groups keep running.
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
    /// Explicit trailing padding on 32-bit ARM. Without it, a field added later could fit into the
    /// implicit padding and leave the struct's size unchanged.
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

/// Opens several groups as raftcore_group_open does; either all of them are opened or none. The
/// groups share their disk syncs, so this is much faster than opening them one by one. out must
/// have room for groups->count handles, and receives them in the order of groups. The caller owns
/// each handle and frees it with raftcore_group_destroy.
///
/// Even if opening the groups fails, the call runs the finalizer of every state machine. There are
/// two exceptions. First, no finalizer runs if host, groups or groups->items is NULL, or if
/// groups->stride is wrong. Second, a state machine that is NULL or has a wrong struct_size is not
/// finalized.
raftcore_status raftcore_group_open_many(raftcore_host *host,
                                         const raftcore_new_groups *groups,
                                         raftcore_group **out,
                                         raftcore_error *error);

/// Closes a group on this host. This affects all handles of the group, which must still be freed.
/// The member transfers leadership, persists its state, and calls the state machine's finalizer.
/// Pending and later calls fail. The host stays a member, and can open the group again.
///
/// The call waits for timeout_ms at most; 0 selects the host's default timeout. If it fails with
/// RAFTCORE_ERR_OUTCOME_UNKNOWN, a state machine function may still be running, and the group
/// closes as soon as that function returns. You can repeat the call after this error.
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

/// Closes a group as raftcore_group_close does, and permanently deletes this host's log and
/// snapshot of the group. If the other members should keep running the group, remove this host from
/// it first. This host never bootstraps a group with this id again: if it opens such a group, it
/// waits to be added.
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

/// Lists the groups that the data folder stores, whether or not they are open. A group that this
/// host has deleted or left is missing until the host is added again. The call never blocks.
///
/// It writes the number of groups to count, and the lowest ids, at most capacity of them, to ids in
/// ascending order. If count exceeds capacity, repeat the call with a larger array. ids may be NULL
/// if capacity is 0.
raftcore_status raftcore_host_stored_groups(const raftcore_host *host,
                                            uint64_t *ids,
                                            size_t capacity,
                                            size_t *count,
                                            raftcore_error *error);

/// Permanently deletes this host's log and snapshot of a group that is not open, or has stopped.
/// The call needs no handle, so it also deletes a group that fails to open. It succeeds if there is
/// nothing to delete. If the host was a member and opens the group again, it waits to be added.
///
/// Delete a member only if the group is ready on other members, and never just because its opening
/// has failed. An unmounted volume gives the same error on every host, and deleting on a majority
/// loses commands.
///
/// Fails with RAFTCORE_ERR_MISUSE if the group runs, is being opened, or waits to be founded or
/// added. timeout_ms and the other errors are as for raftcore_group_close.
raftcore_status raftcore_host_delete_group(raftcore_host *host,
                                           uint64_t id,
                                           uint32_t timeout_ms,
                                           raftcore_error *error);

/// As raftcore_host_delete_group, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
raftcore_status raftcore_host_delete_group_async(raftcore_host *host,
                                                 uint64_t id,
                                                 uint32_t timeout_ms,
                                                 raftcore_answer_fn callback,
                                                 void *user_data,
                                                 raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Status of a group.
 * --------------------------------------------------------------------------------------------- */

/// The health of a member. If several states apply, the worst is reported.
typedef int32_t raftcore_health;
/// The member's health is unknown, because only the leader tracks the health of members.
#define RAFTCORE_HEALTH_UNKNOWN 0
/// The member applies committed entries within an election timeout.
#define RAFTCORE_HEALTH_HEALTHY 1
/// The member keeps up with the leader, but a disk sync takes more than a third of an election
/// timeout.
#define RAFTCORE_HEALTH_SLOW_DISK 2
/// The member is missing log entries, or its state machine has a backlog of entries to apply.
#define RAFTCORE_HEALTH_BEHIND 3
/// The member's disk is nearly full. Its free space covers only the reserve (reserve_bytes) and the
/// room needed for a snapshot.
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
    /// The number that the group assigned to the member, which is distinct from the host id. Member
    /// numbers are never reused.
    uint64_t number;
    /// The member's network address, as stored in the group's replicated state.
    const char *address;
    /// On the leader: the number of entries by which the member lags behind. -1 if this host does
    /// not know the lag, or if the member has lost its data.
    int64_t lag;
    /// Milliseconds since this host last received a message from the member. -1 if it never has, or
    /// if the member is this host.
    int64_t last_contact_ms;
    /// 1 for a voter; 0 for a member that is catching up or never votes.
    uint32_t is_voter;
    /// Reserved; always zero.
    uint32_t reserved;
    /// 1 if the member's host has lost its disk and runs on a different data folder. The member
    /// casts no vote until it is added again.
    uint32_t is_lost;
    /// Reserved; always zero.
    uint32_t reserved2;
    /// The metadata that the member's host set in raftcore_host_options.metadata.
    raftcore_slice metadata;
    /// 1 if raftcore_group_add_learner added the member, so it is not promoted automatically.
    uint32_t never_votes;
    /// Reserved; always zero.
    uint32_t reserved3;
    /// The member's health, which only the leader knows.
    raftcore_health health;
    /// Reserved; always zero.
    uint32_t reserved4;
    /// How many bytes of the snapshot that this host is sending have reached the member.
    uint64_t snapshot_sent_bytes;
    /// The size of the snapshot that this host is sending to the member; zero if it sends none.
    uint64_t snapshot_total_bytes;
} raftcore_member;

/// The members of a group, sorted by raftcore_member.number.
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
    /// The number that the group assigned to this host's member (see raftcore_member.number); zero
    /// until this host is a member.
    uint64_t number;
    /// The id of the leader's host, or zero if this host knows no leader.
    uint64_t leader;
    /// This member's current Raft term.
    uint64_t term;
    /// The commit index.
    uint64_t commit;
    /// The index of the last entry that the state machine has applied.
    uint64_t applied;
    /// The index of the last entry in the log.
    uint64_t last;
    /// The number of commands applied since the group was created.
    uint64_t commands;
    /// The group's members.
    raftcore_members members;
    /// Before the group's first start: the hosts that have not responded yet. In a restored group
    /// that lacks a majority: the hosts that have not joined.
    raftcore_ids waits_for;
    /// The reason why the group has stopped on this host; NULL if it has not stopped.
    const char *stopped;
    /// 1 if this member has caught up and sees a leader, so it can serve clients.
    uint32_t is_ready;
    /// 1 if the group is resting (idle): it sends no messages until a call or a failure wakes it.
    uint32_t is_resting;
    /// The state machine version that the group uses; zero before this host is a member.
    uint32_t machine_version;
    /// Reserved; always zero.
    uint32_t reserved;
    /// The index of the command whose failure stopped this member; zero if there is none.
    uint64_t failed_command;
    /// The indexes of the failing commands that an operator has skipped with
    /// raftcore_group_skip_command.
    raftcore_ids skipped_commands;
    /// The number of snapshots that this member has begun to save since the group opened, with
    /// freeze or save. A stub does not count.
    uint64_t saves;
    /// The number of snapshots that the state machine has restored since the group opened.
    uint64_t restores;
    /// The number of calls of persist that have stored the state since the group opened.
    uint64_t persists;
} raftcore_group_state;

/// Writes a pointer to the group's current status to out. The call never blocks. The caller owns
/// the status and frees it with raftcore_group_state_destroy.
raftcore_status raftcore_group_status(const raftcore_group *group,
                                      raftcore_group_state **out,
                                      raftcore_error *error);

/// Frees the result of raftcore_group_status. NULL is allowed.
void raftcore_group_state_destroy(raftcore_group_state *state);

/// Writes the status of a group to out as a JSON object. The call never blocks. The caller owns the
/// buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_group_status_json(const raftcore_group *group,
                                           raftcore_buffer *out,
                                           raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Testing a state machine.
 *
 * A simulation runs a state machine on simulated hosts, which use the real host code with a
 * simulated disk and network, in virtual time. Each time a member applies a command or restores a
 * snapshot, the simulation compares that member with the one that first applied the same command.
 * The comparison covers the command's result, the state, and the state machine's next timer
 * deadline.
 *
 * Virtual time advances only in the raftcore_simulation_ functions, and in calls on the
 * simulation's groups. Each call completes before the next one begins, so the same seed and the
 * same calls always give the same execution. raftcore_group_wait_for_newer and
 * raftcore_group_watch_leadership do not advance the time: use their asynchronous forms.
 *
 * Only one thread at a time may use a simulation. The raftcore_simulation_ functions fail with
 * RAFTCORE_ERR_MISUSE for a member that does not exist, and with RAFTCORE_ERR_REENTRY when called
 * from inside a callback of the host.
 * --------------------------------------------------------------------------------------------- */

/// Creates a member's state machine, in the state that it would have in a newly started process.
/// Returns NULL on failure. The simulation calls this on the test's thread each time the member
/// starts, after the finalizer of the member's previous state machine. The returned struct is
/// copied immediately, so it can be a static variable.
typedef const raftcore_state_machine *(*raftcore_make_machine_fn)(void *user_data, uint64_t member);

/// A callback that acts as the simulation's client: it makes one or a few calls on group, which is
/// valid until the callback returns. number is a random value for choosing the calls. Calls may
/// fail, because the simulation injects faults.
typedef void (*raftcore_client_fn)(void *user_data, raftcore_group *group, uint64_t number);

/// The options of a simulation. Initialise them with RAFTCORE_SIMULATION_OPTIONS_INIT.
typedef struct raftcore_simulation_options {
    /// sizeof(raftcore_simulation_options), set by the caller.
    size_t struct_size;
    /// Passed to make_machine.
    void *user_data;
    /// Creates the state machines. Required.
    raftcore_make_machine_fn make_machine;
    /// Writes a digest of a state machine's state, preferably as readable text: equal states must
    /// give equal bytes. The callback receives that state machine's user_data. If NULL, the members
    /// are compared by the output of save.
    raftcore_save_fn digest;
    /// The random seed, which determines the timing, the elections and the faults.
    uint64_t seed;
    /// The number of members, at most 9; 0 selects the default of three. Member ids count from one.
    uint32_t members;
    /// If 1, the simulation does not compare the bytes of command results and rejection reasons
    /// between members.
    uint32_t ignore_results;
} raftcore_simulation_options;

/// A group whose members are simulated hosts.
typedef struct raftcore_simulation raftcore_simulation;

/// Creates a simulation, starts its members, runs until they have a leader, and writes a pointer to
/// the simulation to out. The caller owns the simulation and frees it with
/// raftcore_simulation_destroy.
raftcore_status raftcore_simulation_create(const raftcore_simulation_options *options,
                                           raftcore_simulation **out,
                                           raftcore_error *error);

/// Destroys a simulation, and calls the finalizers of its state machines. Calls on its group
/// handles then fail, and the handles must still be freed. NULL is allowed.
void raftcore_simulation_destroy(raftcore_simulation *simulation);

/// Runs the given number of random steps (see raftcore_simulation_step), calls client after each
/// step, and ends with raftcore_simulation_check. Fails with RAFTCORE_ERR_CANNOT_CONTINUE if the
/// members have diverged or one has stopped: raftcore_simulation_report has the details.
raftcore_status raftcore_simulation_run(raftcore_simulation *simulation,
                                        uint64_t steps,
                                        raftcore_client_fn client,
                                        void *user_data,
                                        raftcore_error *error);

/// Performs one random action, and advances the virtual time. The action is to partition the
/// network, heal it, crash a member, take a snapshot, restart a member, or do nothing. Sets *member
/// to the id of a running member. Sets *number to a random value, which the test can use to choose
/// its next command. Fails as raftcore_simulation_run does.
raftcore_status raftcore_simulation_step(raftcore_simulation *simulation,
                                         uint64_t *member,
                                         uint64_t *number,
                                         raftcore_error *error);

/// Heals all partitions, restarts the members that are down, and lets all members catch up. Then
/// each member takes a snapshot and restarts from it. Durable state machines restart from their
/// databases instead, and then one of them also restores its snapshot. Like
/// raftcore_simulation_run, it fails if the members diverged or a member stopped at any time in the
/// simulation. It also fails if the simulation has performed random actions
/// (raftcore_simulation_step) but no command was ever applied.
raftcore_status raftcore_simulation_check(raftcore_simulation *simulation,
                                          raftcore_error *error);

/// Writes to out the full report of a failed raftcore_simulation_run, _step or _check; out is empty
/// if none has failed. If index is not NULL, it receives the index of the first command after which
/// the members diverged, or 0. The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_simulation_report(raftcore_simulation *simulation,
                                           uint64_t *index,
                                           raftcore_buffer *out,
                                           raftcore_error *error);

/// Writes to out a handle for making calls on the group through the given simulated member. Calls
/// on the handle fail once the member has crashed or restarted. The caller owns the handle and
/// frees it with raftcore_group_destroy.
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
 * The C++ headers and the Go module use the raftcore_binding_ functions. A C program does not need
 * them.
 * --------------------------------------------------------------------------------------------- */

/// For bindings only. Returns the id of the call that this thread has just started with the _async
/// form of read, read_fn, barrier, wait_for_newer, watch_leadership, wait_until_voter or
/// wait_until_safe_to_stop. Each id is returned only once; 0 means that there is no such call.
uint64_t raftcore_binding_take_call(void);

/// For bindings only. Cancels the call with this id, so that it no longer counts as pending. Its
/// callback is still called once. Does nothing if the call has completed, or if group is NULL.
void raftcore_binding_cancel(raftcore_group *group, uint64_t call);

/// For bindings only. Reports a failure, in the given term, of a task that the application runs
/// only while this member is the leader. The member emits a warning, and transfers leadership or
/// starts a new term. The call never blocks. Does nothing if group is NULL.
void raftcore_binding_report_failed_task(raftcore_group *group, uint64_t term);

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
