/*
 * raftcore_host.h: a replicated service from a state machine.
 *
 * Generated from the sources of raft-ffi by `make header`. Do not edit.
 *
 * OVERVIEW
 *
 * A program gives a state machine, a folder, its id and the first members. The host does the rest:
 * the log on disk, the network, elections, snapshots, restarts. Programs that bring their own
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
 * What raftcore.h says of threads, ownership, errors, arguments and the ABI holds here too.
 *
 * THREADS. A host has a pool of at most 64 threads, named raftcore-host. They start when there is
 * work and end when they are idle, at the latest with raftcore_host_close. Any of them may call any
 * function of the program, so keep no state in thread-local variables.
 *
 * The functions of one state machine and the readers of its group run one at a time. The callbacks
 * of one group run one at a time, in the order of the answers. Everything else can run at the same
 * time: the state machines of different groups, a state machine and a callback, and on_event. Data
 * that they share needs a lock. A slow function delays only what must wait for it.
 *
 * With the option single_thread, one thread runs all of these except on_event, save_frozen and the
 * sink of a backup. They need no lock then, and may use thread-local variables; a slow one delays
 * all groups. Every thread that calls the program has the stack of the program's own threads, and
 * at least 8 MiB.
 *
 * A forked process keeps neither the port nor the folder, and its calls fail with
 * RAFTCORE_ERR_MISUSE.
 *
 * CHAPTERS. Outputs and inputs; State machines; Failures of a state machine; Events; Options of a
 * host; Hosts; Answers; Groups; Reads by function, local reads and waits; Sessions; Members of a
 * group; Work that only the leader does; Snapshots on request, and stopping a member; Backups;
 * Upgrades; Comparing states, and skipping a command; A lost quorum across machines; Many groups;
 * Looking at a group; Testing a state machine; For bindings only; Initialisers and arrays of a
 * host.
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
 * What a state machine writes, answers and snapshots, goes into a raftcore_output. A snapshot that
 * is restored comes from a raftcore_input. Both are valid during the call that received them, and
 * belong to the host. When one of them fails, the function that received it fails with that
 * error, whatever it returns.
 * --------------------------------------------------------------------------------------------- */

/// Takes bytes.
typedef struct raftcore_output raftcore_output;

/// Gives bytes.
typedef struct raftcore_input raftcore_input;

/// Adds bytes to an output. It fails when a snapshot cannot be written: return what it returns.
raftcore_status raftcore_output_write(raftcore_output *output,
                                      const void *data,
                                      size_t len,
                                      raftcore_error *error);

/// Writes the next size bytes of an input to buffer, and how many they are to len: they are fewer
/// only at the end.
raftcore_status raftcore_input_read(raftcore_input *input,
                                    void *buffer,
                                    size_t size,
                                    size_t *len,
                                    raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * State machines.
 *
 * The replicated part of a program. All members apply the same commands in the same order, so
 * apply must depend on nothing else: no clock, no randomness, no files that others do not have.
 *
 * The host calls the functions of one table one at a time, on threads of its own. In them, calls
 * that would wait for the host fail with RAFTCORE_ERR_REENTRY: use the forms that return at once.
 * They must not longjmp; a C++ exception that leaves them ends the process. A function that fails
 * gives its reason to raftcore_state_machine_fail.
 * --------------------------------------------------------------------------------------------- */

/// A command with its place in the history of its group, which is the same on all members.
typedef struct raftcore_command {
    /// Its number, counted from one.
    uint64_t index;
    /// When the leader took it: microseconds since 1970. It never goes back.
    uint64_t time_us;
    /// The command.
    raftcore_slice data;
} raftcore_command;

/// Commands that were committed together, at least one.
typedef struct raftcore_commands {
    /// The first.
    const raftcore_command *items;
    /// How many.
    size_t count;
    /// The distance from one to the next in bytes.
    size_t stride;
} raftcore_commands;

/// What became of a command. Never grows.
typedef struct raftcore_applied {
    /// RAFTCORE_OK, RAFTCORE_ERR_REJECTED, or another number, which stops this member. It comes as
    /// RAFTCORE_OK.
    raftcore_status status;
    /// Zero.
    uint32_t reserved;
    /// The answer, or why not. It comes empty.
    raftcore_slice data;
} raftcore_applied;

/// Applies a command. What it writes to answer goes to the caller of the proposal, on whichever
/// member that is. It returns RAFTCORE_OK, or RAFTCORE_ERR_REJECTED before it has changed anything:
/// the answer says why. Any other number stops this member.
typedef raftcore_status (*raftcore_apply_fn)(void *user_data,
                                             const raftcore_command *command,
                                             raftcore_output *answer);

/// Applies commands in their order, and fills applied, which has an element for each. What an
/// element points to must stay valid until the next call of a function of the same table. The
/// commands after one that stops this member need not be applied. The host names that one as the
/// failed command, so give the status to no other. If the batch fails as a whole, call
/// raftcore_state_machine_fail: then no result counts.
typedef void (*raftcore_apply_many_fn)(void *user_data,
                                       const raftcore_commands *commands,
                                       raftcore_applied *applied);

/// Answers a query. It sees everything that was acknowledged before the query was asked.
typedef void (*raftcore_read_fn)(void *user_data, raftcore_slice query, raftcore_output *answer);

/// Writes the whole state to output, or the copy of it that freeze returned. Anything but
/// RAFTCORE_OK says that it could not: it is tried again later.
typedef raftcore_status (*raftcore_save_fn)(void *user_data, raftcore_output *output);

/// Replaces the whole state by one that was saved, on this member or another. Anything but
/// RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_restore_fn)(void *user_data, raftcore_input *input);

/// Returns a point-in-time copy of the state, which is written while commands go on; NULL when
/// there is no cheap copy now.
typedef void *(*raftcore_freeze_fn)(void *user_data);

/// Makes everything that was applied durable, together with mark, in one transaction. Anything but
/// RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_persist_fn)(void *user_data, raftcore_slice mark);

/// Returns when the state machine wants on_deadline to be called next, in microseconds since 1970;
/// 0: never. The result must depend on the state alone. The host asks after each batch of commands,
/// and after restore.
typedef uint64_t (*raftcore_next_deadline_fn)(void *user_data);

/// Handles everything that is due at at->time_us, so that next_deadline then returns a later time
/// or 0. All members call it at the same place among the commands. It counts as a command: at has
/// an index of its own, and no data. Anything but RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_on_deadline_fn)(void *user_data, const raftcore_command *at);

/// Tells the version that is in force for all later calls. It is 1 until the first call, and only
/// rises. The host calls this at the place in the log where the version rises, before it uses a
/// stored state of a later version than 1, and again after restore. So convert the state only if
/// that has not been done. Anything but RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_on_version_fn)(void *user_data, uint32_t version);

/// What a program replicates. apply or apply_many, save and restore must be there; the others may
/// be NULL.
typedef struct raftcore_state_machine {
    /// sizeof(raftcore_state_machine), set by the caller.
    size_t struct_size;
    /// Passed to every function.
    void *user_data;
    /// Applies one command.
    raftcore_apply_fn apply;
    /// Answers queries. NULL: the answer is empty.
    raftcore_read_fn read;
    /// Writes the whole state, for members that are behind and for a restart. Commands wait
    /// meanwhile.
    raftcore_save_fn save;
    /// Replaces the whole state. It is not called on a first start.
    raftcore_restore_fn restore;
    /// Called exactly once with user_data, when the host does not need it any more.
    raftcore_finalizer_fn finalizer;
    /// Applies commands in batches, for languages in which a call costs much. The host prefers it
    /// to apply.
    raftcore_apply_many_fn apply_many;
    /// Returns a point-in-time copy of the state, which save_frozen writes.
    raftcore_freeze_fn freeze;
    /// Writes such a copy, on another thread, while other functions run. Its user_data is the
    /// copy.
    raftcore_save_fn save_frozen;
    /// Frees such a copy. Its user_data is the copy.
    raftcore_finalizer_fn free_frozen;
    /// For a state machine with a durable state of its own: what it has applied since the last call
    /// must not survive a crash without it.
    raftcore_persist_fn persist;
    /// Writes the mark of the last persist that succeeded, or nothing. Asked once at the start:
    /// commands after it are applied again. Anything but RAFTCORE_OK stops this member.
    raftcore_save_fn persisted;
    /// Names the next deadline, for a state machine with timers. It needs on_deadline.
    raftcore_next_deadline_fn next_deadline;
    /// Called when that deadline has come.
    raftcore_on_deadline_fn on_deadline;
    /// Told which version of the state machine is in force in the group.
    raftcore_on_version_fn on_version;
    /// Writes bytes that are equal for equal states, for raftcore_group_verify. If it is NULL or
    /// returns RAFTCORE_ERR_UNAVAILABLE, the host hashes what save writes. After another error this
    /// member gives no digest, and goes on.
    raftcore_save_fn state_digest;
    /// The latest version of the state machine that this program supports. 0 counts as 1.
    uint32_t machine_version;
    /// Zero.
    uint32_t reserved;
} raftcore_state_machine;

/* ------------------------------------------------------------------------------------------------
 * Failures of a state machine.
 *
 * A function of a state machine can say in words why it fails. The text reaches the caller of a
 * read, or the event and the errors that report a failed snapshot or a stopped member.
 * --------------------------------------------------------------------------------------------- */

/// Marks the running function of a state machine as failed, whatever it returns, and gives the
/// reason, which is copied. Call it on the thread of that function, in apply_many, read, save,
/// restore, freeze, save_frozen, persist, persisted, on_deadline, on_version or state_digest, or in
/// a raftcore_reader_fn, a raftcore_sink_fn or a raftcore_source_fn. Anywhere else it fails with
/// RAFTCORE_ERR_MISUSE: apply writes its reason to its answer.
///
/// A failed read ends with RAFTCORE_ERR_REJECTED and the reason, and the member goes on. A failed
/// freeze is reported as a warning, and save writes the next snapshot. A failed apply_many stops
/// this member, and none of its results counts. The other functions fail as if they had returned an
/// error.
raftcore_status raftcore_state_machine_fail(const char *reason,
                                            raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Events.
 * --------------------------------------------------------------------------------------------- */

/// What an event is about.
typedef int32_t raftcore_event_kind;
/// An event that has no number of its own yet.
#define RAFTCORE_EVENT_OTHER 0
/// The group has another leader, or none: host is zero. On the leader itself this comes when its
/// state is current.
#define RAFTCORE_EVENT_LEADER 1
/// The members of a group have changed.
#define RAFTCORE_EVENT_MEMBERS 2
/// A snapshot was made, sent or received.
#define RAFTCORE_EVENT_SNAPSHOT 3
/// A group waits for hosts before its first start.
#define RAFTCORE_EVENT_WAITS_FOR_FOUNDERS 4
/// A host cannot be reached, or can be again.
#define RAFTCORE_EVENT_CONNECTION 5
/// Something went wrong that the host copes with.
#define RAFTCORE_EVENT_WARNING 6
/// This process cannot continue in a group.
#define RAFTCORE_EVENT_STOPPED 7

/// Something that an operator should know. It is valid during the callback.
typedef struct raftcore_event {
    /// sizeof(raftcore_event) in the library.
    size_t struct_size;
    /// What it is about.
    raftcore_event_kind kind;
    /// Zero.
    uint32_t reserved;
    /// The group; zero: all of them.
    uint64_t group;
    /// The host, where it is about one.
    uint64_t host;
    /// The term of a leader, or the last entry in a snapshot.
    uint64_t number;
    /// The hosts that vote, or for which a group waits.
    raftcore_ids hosts;
    /// The hosts that are catching up.
    raftcore_ids learners;
    /// The event as a line for a log, in UTF-8.
    const char *text;
#if defined(__arm__)
    /// Fills the struct up, so that later fields are not in what an older program leaves unset.
    uint32_t unused;
#endif
} raftcore_event;

/// Receives events, on a thread of the host. It may be slow: then it gets the latest.
typedef void (*raftcore_event_fn)(void *user_data, const raftcore_event *event);

/* ------------------------------------------------------------------------------------------------
 * Options of a host.
 * --------------------------------------------------------------------------------------------- */

/// A host and where it can be reached. Never grows.
typedef struct raftcore_address {
    /// The id of the host.
    uint64_t id;
    /// A host name or an IP address, and a port: "db1.example:7001", "[::1]:7001".
    const char *address;
} raftcore_address;

/// What a host does in a group that its folder has never been a member of. Later starts ignore it.
typedef int32_t raftcore_first_start;
/// It founds the group if members names it, and else waits to be added. A founder first waits 2.5
/// election timeouts for members of an earlier group to connect: it may have lost its disk.
#define RAFTCORE_FIRST_START_AUTO 0
/// It founds the group without that wait. Pass this for the cluster's very first start only.
#define RAFTCORE_FIRST_START_FOUND 1
/// It never founds a group, and waits to be added. This is the safe choice for every start after
/// the cluster's first.
#define RAFTCORE_FIRST_START_JOIN 2

/// How a host is set up. A field of 0 or NULL is the default. Texts are UTF-8.
typedef struct raftcore_host_options {
    /// sizeof(raftcore_host_options), set by the caller.
    size_t struct_size;
    /// This process: a number above zero that no other host of its groups has.
    uint64_t id;
    /// The first members, the same on all hosts. A host that is not among them waits until a member
    /// adds it.
    const raftcore_address *members;
    /// How many.
    size_t member_count;
    /// Where to listen. Default: at this host's address in members.
    const char *listen;
    /// Under which address the others reach this host. Default: where it listens; if that is on all
    /// interfaces, its address in members or the one that it was added with.
    const char *address;
    /// After how many milliseconds a call is answered in any case. Default 10,000.
    uint32_t timeout_ms;
    /// After how many milliseconds without a leader an election begins, at least. Default 1,000.
    uint32_t election_timeout_ms;
    /// After so many bytes in the log a snapshot is made, or after as many as the last one had.
    /// Default 64 MiB.
    uint64_t snapshot_bytes;
    /// After so many entries a snapshot is made in any case. Default 1,000,000.
    uint64_t snapshot_entries;
    /// So many bytes of a snapshot are sent in a second, at most. Default 256 MiB.
    uint64_t snapshot_bytes_per_second;
    /// Calls that wait may take so much memory, for each group; others are not accepted. Default
    /// 64 MiB.
    uint64_t max_waiting_bytes;
    /// The size of a log file in bytes. Default 16 MiB.
    uint64_t segment_bytes;
    /// How much space is kept ready on the disk for what was accepted before the disk was full.
    /// Default 16 MiB.
    uint64_t reserve_bytes;
    /// How much memory recent entries of the log may take in bytes. Default 64 MiB.
    uint64_t memory_bytes;
    /// Encryption and proof of identity: a file in PEM form with the certificates of the authority
    /// that all hosts trust. Default none: then this host talks to its own machine only.
    const char *tls_authority;
    /// A file with the certificate of this host, for the name or the IP address in its address.
    const char *tls_certificate;
    /// A file with its private key.
    const char *tls_key;
    /// 1: talk over a network without encryption and without knowing who is at the other end.
    uint32_t allow_unencrypted_network;
    /// Zero.
    uint32_t reserved;
    /// Told of leaders, members, snapshots and faults. Default: warnings, stops and a first start
    /// that waits are written to standard error.
    raftcore_event_fn on_event;
    /// Passed to on_event.
    void *event_user_data;
    /// Called once with event_user_data when no event comes any more, also when opening the host
    /// fails. May be NULL.
    raftcore_finalizer_fn event_finalizer;
    /// Whether this host founds its groups or joins them.
    raftcore_first_start first_start;
    /// Zero.
    uint32_t reserved2;
    /// The name of the cluster, 1 to 255 bytes. Hosts with different names refuse each other; a
    /// host without one talks to all. It is not stored. Default none.
    const char *cluster;
#if defined(__arm__)
    /// Fills the struct up, so that later fields are not in what an older program leaves unset.
    uint32_t unused;
#endif
    /// Up to 1,024 bytes that every member shows in its status for this host, such as the address
    /// of its HTTP server. Default none.
    raftcore_slice metadata;
    /// For how many milliseconds a group remembers the id of raftcore_group_propose_once. Default
    /// 600,000.
    uint64_t request_window_ms;
    /// How much memory those ids and their results may take in each group. Default 64 MiB, at most
    /// 1 GiB.
    uint64_t max_request_bytes;
    /// After how many milliseconds a state machine with persist is asked to persist what it has
    /// applied. Default: only with snapshots, and when the group is closed.
    uint32_t persist_interval_ms;
    /// 1: spread the leaders of the groups evenly over the hosts that are up and have this option.
    uint32_t balance_leaders;
    /// 1: the tool raftcore cannot reach this host. By default it can, through a local socket, for
    /// users who may write the folder.
    uint32_t disable_control;
    /// Zero.
    uint32_t reserved3;
    /// 1: one thread runs all state machines, readers, their finalizers and the callbacks for
    /// answers, so a slow one delays all groups. It is the default for a program that was compiled
    /// with the first header that had a host. 2 is for bindings whose callbacks run no code of the
    /// program: they stay in the pool.
    uint32_t single_thread;
    /// Zero.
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
/// RAFTCORE_ERR_MISUSE when the options make no sense.
raftcore_status raftcore_host_open(const char *path,
                                   const raftcore_host_options *options,
                                   raftcore_host **out,
                                   raftcore_error *error);

/// Hands leadership over to other members, for two election timeouts at most, and closes the host.
/// Calls that wait are answered with errors, and so are later ones on its groups, whose handles are
/// still to be freed. After RAFTCORE_OK no function of the program runs or begins, all finalizers
/// were called, and the folder and the port are free.
///
/// RAFTCORE_ERR_CANNOT_CONTINUE when a function of the program, or the disk, hangs for five
/// seconds. The host finishes closing when that call returns: keep what the functions use until
/// their finalizers are called. After both results the pointer must not be used any more.
///
/// In a function that the host has called it fails with RAFTCORE_ERR_REENTRY, even for NULL, and
/// the host stays open. In a forked process it only frees the handle.
raftcore_status raftcore_host_close(raftcore_host *host,
                                    raftcore_error *error);

/// Closes a host as raftcore_host_close does, for a destructor that can neither fail nor report. In
/// a function that the host has called it returns at once, and the host closes in the background.
/// NULL is allowed; the pointer must not be used afterwards.
void raftcore_host_destroy(raftcore_host *host);

/// Writes to out where the host listens, as "address:port". The caller owns the buffer and frees it
/// with raftcore_buffer_free.
raftcore_status raftcore_host_address(const raftcore_host *host,
                                      raftcore_buffer *out,
                                      raftcore_error *error);

/// Writes to out the host's counters and the state of its groups, in the text format of Prometheus.
/// It never waits. The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_host_metrics(const raftcore_host *host,
                                      raftcore_buffer *out,
                                      raftcore_error *error);

/// What a host has counted since it was opened, and its present sizes, a tick old at most.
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
    /// Other hosts that are connected.
    uint64_t connections;
    /// Batches that the log has written and synced.
    uint64_t log_syncs;
    /// What they contained, in bytes.
    uint64_t log_bytes_written;
    /// Unfinished writes that were cut off when the folder was opened.
    uint64_t log_unfinished_writes;
    /// How many log files are in use.
    uint64_t log_segments;
    /// How much memory recent entries take in bytes.
    uint64_t log_bytes_in_memory;
    /// 1: only the reserve is left of the disk, so writes are refused.
    uint32_t is_space_short;
    /// Zero.
    uint32_t reserved;
    /// Days until the certificate in use expires, or an intermediate one; below zero afterwards.
    /// Zero without TLS.
    double certificate_days;
    /// The same for the first certificate of the authority's file that expires.
    double authority_days;
} raftcore_metric_values;

/// Writes the host's counters to out, as numbers. raftcore_group_status has those of a group. It
/// never waits.
raftcore_status raftcore_host_metric_values(const raftcore_host *host,
                                            raftcore_metric_values *out,
                                            raftcore_error *error);

/// A group that goes on with one member.
typedef struct raftcore_recovered {
    /// The group.
    uint64_t group;
    /// The folder of the host that it goes on with: its place in folders, counted from zero.
    uint64_t folder;
    /// The last entry that is kept. What came later is lost.
    uint64_t last;
} raftcore_recovered;

/// Groups that were recovered.
typedef struct raftcore_recoveries {
    /// The first; NULL when there is none.
    const raftcore_recovered *items;
    /// How many.
    size_t count;
    /// The distance from one to the next in bytes.
    size_t stride;
} raftcore_recoveries;

/// Lets groups go on that have lost more members than they can, with the survivors in these
/// folders, and writes to out which they are. The hosts must be stopped, and those that are lost
/// must never run again.
///
/// Each group that still has a quorum among the folders stays as it is. Of the others, the intact
/// member with the newest log becomes the only one, with a new identity. What it lacks is lost,
/// even if it was acknowledged. The other folders give the group up, after each was copied into its
/// subfolder set-aside-1, or the next free number. Start the hosts again, add them to the group by
/// raftcore_group_add_member, and then delete those copies. A group that no survivor can continue
/// is left out, and named on standard error.
///
/// The caller owns the list and frees it with raftcore_recoveries_destroy. After an error or an
/// interruption, repeat the call: until then no host starts on a folder that is half done.
raftcore_status raftcore_host_recover_lost_quorum(const char *const *folders,
                                                  size_t count,
                                                  raftcore_recoveries **out,
                                                  raftcore_error *error);

/// Frees what raftcore_host_recover_lost_quorum or raftcore_host_recover_survivor returned. NULL is
/// allowed.
void raftcore_recoveries_destroy(raftcore_recoveries *recoveries);

/* ------------------------------------------------------------------------------------------------
 * Answers.
 *
 * A result means that the command is durable on a quorum and applied on this member. Otherwise the
 * status says what is known:
 *
 *   RAFTCORE_ERR_NOT_ACCEPTED     it was not and will not be applied: repeat it
 *   RAFTCORE_ERR_OUTCOME_UNKNOWN  it may be applied, or not: repeat it only in a session, or
 *                                 with its request id
 *   RAFTCORE_ERR_REJECTED         the state machine refused it
 *   RAFTCORE_ERR_CANNOT_CONTINUE  this process must be restarted when the cause is removed
 *
 * The error's text says why, and names the hosts that did not answer.
 * --------------------------------------------------------------------------------------------- */

/// The answer to a call that did not wait. It is valid during the callback.
typedef struct raftcore_answer {
    /// sizeof(raftcore_answer) in the library.
    size_t struct_size;
    /// RAFTCORE_OK, or what went wrong.
    raftcore_status status;
    /// Zero.
    uint32_t reserved;
    /// What the state machine answered, or said when it rejected the command.
    raftcore_slice data;
    /// What went wrong, as text in UTF-8; "" after success. Never NULL.
    const char *message;
    /// The hosts that should have answered and did not, where that was the reason.
    raftcore_ids silent;
    /// More about what went wrong, as in raftcore_error.
    int32_t detail;
    /// Zero.
    uint32_t reserved2;
} raftcore_answer;

/// Receives an answer, exactly once: on a thread of the host, or in the call itself if that fails
/// at once. It cannot make calls that wait, and a slow one delays the later callbacks of its group.
typedef void (*raftcore_answer_fn)(void *user_data, const raftcore_answer *answer);

/// As raftcore_answer_fn, with the index, term or version that the call returns; 0 after an error.
typedef void (*raftcore_number_fn)(void *user_data, const raftcore_answer *answer, uint64_t number);

/* ------------------------------------------------------------------------------------------------
 * Groups.
 *
 * A group is one replicated state machine. Several threads may use it at the same time. A call
 * waits for its answer, or returns at once and gives the answer to a function.
 * --------------------------------------------------------------------------------------------- */

/// A replicated state machine.
typedef struct raftcore_group raftcore_group;

/// Opens a group with its state machine, and writes its address to out. id is above zero. The state
/// is restored first, so this takes as long as that does; whether the group has a leader is another
/// matter. The caller owns the handle and frees it with raftcore_group_destroy.
///
/// The state machine's finalizer is called also when this fails, except when host or machine is
/// NULL, or with RAFTCORE_ERR_STRUCT_SIZE. RAFTCORE_ERR_CANNOT_CONTINUE when what is stored cannot
/// be used, RAFTCORE_ERR_MISUSE when the group is open already.
raftcore_status raftcore_group_open(raftcore_host *host,
                                    uint64_t id,
                                    const raftcore_state_machine *machine,
                                    raftcore_group **out,
                                    raftcore_error *error);

/// Frees a handle. The group goes on until it or its host is closed. NULL is allowed; the pointer
/// must not be used afterwards.
void raftcore_group_destroy(raftcore_group *group);

/// Replicates a command, and writes to out what the state machine answered here. It is durable on a
/// quorum then. It waits for timeout_ms at most; 0 stands for the host's. out may be NULL. The
/// caller owns the buffer and frees it with raftcore_buffer_free.
///
/// The status says what is known about the command. With RAFTCORE_ERR_REJECTED, out is written too:
/// what the state machine said.
raftcore_status raftcore_group_propose(raftcore_group *group,
                                       const void *command,
                                       size_t len,
                                       uint32_t timeout_ms,
                                       raftcore_buffer *out,
                                       raftcore_error *error);

/// As raftcore_group_propose, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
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

/// As raftcore_group_propose_once, without waiting: the answer goes to callback. When this fails,
/// the callback is not called.
raftcore_status raftcore_group_propose_once_async(raftcore_group *group,
                                                  const void *request_id,
                                                  size_t request_id_len,
                                                  const void *command,
                                                  size_t len,
                                                  uint32_t timeout_ms,
                                                  raftcore_answer_fn callback,
                                                  void *user_data,
                                                  raftcore_error *error);

/// Lets the state machine of this host answer a query, and writes the answer to out. It has applied
/// everything by then that was acknowledged anywhere before this call. It waits for timeout_ms at
/// most; 0 stands for the host's. The caller owns the buffer and frees it with
/// raftcore_buffer_free. A read can always be repeated.
///
/// RAFTCORE_ERR_REJECTED when the state machine called raftcore_state_machine_fail. Then out is
/// written too: the reason.
raftcore_status raftcore_group_read(raftcore_group *group,
                                    const void *query,
                                    size_t len,
                                    uint32_t timeout_ms,
                                    raftcore_buffer *out,
                                    raftcore_error *error);

/// As raftcore_group_read, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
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

/// Reads the program's state, which it finds through user_data, and must not change it. What it
/// writes to answer goes to the caller. It may call raftcore_state_machine_fail.
typedef void (*raftcore_reader_fn)(void *user_data, raftcore_output *answer);

/// As raftcore_group_read, with a function instead of a query. The host calls reader at most once,
/// on one of its threads, while no function of the group's state machine runs. out may be NULL.
/// The caller owns the buffer and frees it with raftcore_buffer_free.
///
/// The read owns reader_data, because reader may still run after this call has ended at its
/// timeout. So reader_data must not point to the caller's stack. finalizer, which may be NULL, is
/// called with it exactly once, on any thread: after reader has returned, or when it is certain
/// that reader never runs. That includes every failure of this call. After RAFTCORE_OK both have
/// returned.
raftcore_status raftcore_group_read_fn(raftcore_group *group,
                                       raftcore_reader_fn reader,
                                       void *reader_data,
                                       raftcore_finalizer_fn finalizer,
                                       uint32_t timeout_ms,
                                       raftcore_buffer *out,
                                       raftcore_error *error);

/// As raftcore_group_read_fn, without waiting: the answer goes to callback. When this fails, the
/// callback is not called, but the finalizer is. After a timeout the callback can come before the
/// finalizer.
raftcore_status raftcore_group_read_fn_async(raftcore_group *group,
                                             raftcore_reader_fn reader,
                                             void *reader_data,
                                             raftcore_finalizer_fn finalizer,
                                             uint32_t timeout_ms,
                                             raftcore_answer_fn callback,
                                             void *user_data,
                                             raftcore_error *error);

/// Writes to out another handle of the group, whose reads need no quorum and no message. They see
/// this member's state, which may be old, as soon as the command min_index is applied here; 0: at
/// once. Its other calls are those of the group. The caller owns the handle and frees it with
/// raftcore_group_destroy, which it may do while a read that does not wait is under way.
raftcore_status raftcore_group_local(const raftcore_group *group,
                                     uint64_t min_index,
                                     raftcore_group **out,
                                     raftcore_error *error);

/// Writes to out the index of the last command that was applied here. It is never below the index
/// of a command that this member has answered. It never waits.
raftcore_status raftcore_group_index(const raftcore_group *group,
                                     uint64_t *out,
                                     raftcore_error *error);

/// Waits until this member has applied every command that any member acknowledged before this call,
/// and writes its index to out, which may be NULL. A program that reads its own database calls this
/// first. It waits for timeout_ms at most; 0 stands for the host's. Fails as raftcore_group_read
/// does.
raftcore_status raftcore_group_barrier(raftcore_group *group,
                                       uint32_t timeout_ms,
                                       uint64_t *out,
                                       raftcore_error *error);

/// As raftcore_group_barrier, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
raftcore_status raftcore_group_barrier_async(raftcore_group *group,
                                             uint32_t timeout_ms,
                                             raftcore_number_fn callback,
                                             void *user_data,
                                             raftcore_error *error);

/// Waits until this member has applied a command above index, and writes its index to out, which
/// may be NULL. It waits for timeout_ms at most; 0 stands for the host's. RAFTCORE_ERR_NOT_ACCEPTED
/// when nothing newer came in time, or when 65,536 such calls wait in the group already.
raftcore_status raftcore_group_wait_for_newer(raftcore_group *group,
                                              uint64_t index,
                                              uint32_t timeout_ms,
                                              uint64_t *out,
                                              raftcore_error *error);

/// As raftcore_group_wait_for_newer, without waiting: the answer goes to callback. When this fails,
/// the callback is not called.
raftcore_status raftcore_group_wait_for_newer_async(raftcore_group *group,
                                                    uint64_t index,
                                                    uint32_t timeout_ms,
                                                    raftcore_number_fn callback,
                                                    void *user_data,
                                                    raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Sessions.
 *
 * The commands of a session are applied once, however often they are sent. The host sends one
 * again until it has the answer or the time is over. After RAFTCORE_ERR_OUTCOME_UNKNOWN,
 * raftcore_session_repeat sends it once more, with the same effect as if it had been sent once.
 * The group forgets a session that was not used for about a million entries; its commands then
 * fail with a status of misuse, and are not applied: stop repeating them.
 * --------------------------------------------------------------------------------------------- */

/// Commands that are applied once.
typedef struct raftcore_session raftcore_session;

/// Opens a session and writes its address to out. Each of its calls waits for timeout_ms at most; 0
/// stands for the host's. The caller owns the session and frees it with raftcore_session_destroy.
/// Fails as raftcore_group_propose does.
raftcore_status raftcore_group_open_session(raftcore_group *group,
                                            uint32_t timeout_ms,
                                            raftcore_session **out,
                                            raftcore_error *error);

/// As raftcore_answer_fn, with a new session; NULL after an error. The program owns the session and
/// frees it with raftcore_session_destroy.
typedef void (*raftcore_session_fn)(void *user_data,
                                    const raftcore_answer *answer,
                                    raftcore_session *session);

/// As raftcore_group_open_session, without waiting: the answer goes to callback. When this fails,
/// the callback is not called.
raftcore_status raftcore_group_open_session_async(raftcore_group *group,
                                                  uint32_t timeout_ms,
                                                  raftcore_session_fn callback,
                                                  void *user_data,
                                                  raftcore_error *error);

/// Frees a session. NULL is allowed; the pointer must not be used afterwards.
void raftcore_session_destroy(raftcore_session *session);

/// As raftcore_group_propose, in a session. Writes the number of the command, which
/// raftcore_session_repeat takes, to number, which may be NULL; also when the call fails after the
/// command was sent. The caller owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_session_propose(raftcore_session *session,
                                         const void *command,
                                         size_t len,
                                         uint64_t *number,
                                         raftcore_buffer *out,
                                         raftcore_error *error);

/// As raftcore_session_propose, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
raftcore_status raftcore_session_propose_async(raftcore_session *session,
                                               const void *command,
                                               size_t len,
                                               uint64_t *number,
                                               raftcore_answer_fn callback,
                                               void *user_data,
                                               raftcore_error *error);

/// Sends a command again whose outcome was unknown. It must be the same command. After 100,000 new
/// commands of the session it is too late: the outcome stays unknown. The caller owns the buffer
/// and frees it with raftcore_buffer_free.
raftcore_status raftcore_session_repeat(raftcore_session *session,
                                        uint64_t number,
                                        const void *command,
                                        size_t len,
                                        raftcore_buffer *out,
                                        raftcore_error *error);

/// As raftcore_session_repeat, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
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

/// Adds a host to a group. It receives the state and votes as soon as it has caught up; until then
/// it is in nobody's way. Its program must be running, or be started, with members that do not name
/// it. Writes its member number to out, which may be NULL. It waits for timeout_ms at most; 0
/// stands for the host's. Fails as raftcore_group_propose does.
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

/// As raftcore_group_add_member, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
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

/// As raftcore_group_add_learner, without waiting: the answer goes to callback. When this fails,
/// the callback is not called.
raftcore_status raftcore_group_add_learner_async(raftcore_group *group,
                                                 uint64_t host,
                                                 const char *address,
                                                 uint32_t timeout_ms,
                                                 raftcore_member_fn callback,
                                                 void *user_data,
                                                 raftcore_error *error);

/// Removes a host from a group, also one that is gone for good. After RAFTCORE_OK the host may be
/// switched off. RAFTCORE_ERR_REJECTED when it is no member, or when the live voters would be no
/// majority without it. It waits for timeout_ms at most; 0 stands for the host's. Otherwise it
/// fails as raftcore_group_propose does.
raftcore_status raftcore_group_remove_member(raftcore_group *group,
                                             uint64_t host,
                                             uint32_t timeout_ms,
                                             raftcore_error *error);

/// As raftcore_group_remove_member, without waiting: the answer goes to callback. When this fails,
/// the callback is not called.
raftcore_status raftcore_group_remove_member_async(raftcore_group *group,
                                                   uint64_t host,
                                                   uint32_t timeout_ms,
                                                   raftcore_answer_fn callback,
                                                   void *user_data,
                                                   raftcore_error *error);

/// Waits until a host that was added votes, for timeout_ms at most; 0 stands for the host's.
/// RAFTCORE_ERR_OUTCOME_UNKNOWN when it does not vote in time. The call can be repeated.
raftcore_status raftcore_group_wait_until_voter(raftcore_group *group,
                                                uint64_t host,
                                                uint32_t timeout_ms,
                                                raftcore_error *error);

/// As raftcore_group_wait_until_voter, without waiting: the answer goes to callback. When this
/// fails, the callback is not called.
raftcore_status raftcore_group_wait_until_voter_async(raftcore_group *group,
                                                      uint64_t host,
                                                      uint32_t timeout_ms,
                                                      raftcore_answer_fn callback,
                                                      void *user_data,
                                                      raftcore_error *error);

/// Replaces the member old_host by new_host: adds it, waits until it votes, and removes old_host.
/// If new_host takes over the address of old_host, the removal comes first. Both may be the same
/// host, after its disk was lost. timeout_ms covers all steps, so give a large state the time to
/// travel; 0 stands for the host's.
///
/// Fails as raftcore_group_add_member and raftcore_group_remove_member do. After
/// RAFTCORE_ERR_OUTCOME_UNKNOWN the call can be repeated; it continues where it was.
raftcore_status raftcore_group_replace_member(raftcore_group *group,
                                              uint64_t old_host,
                                              uint64_t new_host,
                                              const char *address,
                                              uint32_t timeout_ms,
                                              raftcore_error *error);

/// As raftcore_group_replace_member, without waiting: the answer goes to callback. When this fails,
/// the callback is not called.
raftcore_status raftcore_group_replace_member_async(raftcore_group *group,
                                                    uint64_t old_host,
                                                    uint64_t new_host,
                                                    const char *address,
                                                    uint32_t timeout_ms,
                                                    raftcore_answer_fn callback,
                                                    void *user_data,
                                                    raftcore_error *error);

/// Lets a host lead the group, and returns when it does. RAFTCORE_ERR_NOT_ACCEPTED when it does not
/// vote, or has not taken over in time. It waits for timeout_ms at most; 0 stands for the host's.
raftcore_status raftcore_group_transfer_leadership(raftcore_group *group,
                                                   uint64_t host,
                                                   uint32_t timeout_ms,
                                                   raftcore_error *error);

/// As raftcore_group_transfer_leadership, without waiting: the answer goes to callback. When this
/// fails, the callback is not called.
raftcore_status raftcore_group_transfer_leadership_async(raftcore_group *group,
                                                         uint64_t host,
                                                         uint32_t timeout_ms,
                                                         raftcore_answer_fn callback,
                                                         void *user_data,
                                                         raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Work that only the leader does.
 *
 * A thread of the program watches the leadership, and works in steps while this member leads. The
 * timeout of the watch is the pause between two steps:
 *
 *     uint64_t term = 0;
 *     for (;;) {
 *         raftcore_status status = raftcore_group_watch_leadership(group, term, 100, &term, NULL);
 *         if (status == RAFTCORE_ERR_OUTCOME_UNKNOWN) term = 0;
 *         else if (status != RAFTCORE_OK && status != RAFTCORE_ERR_NOT_ACCEPTED) break;
 *         if (term != 0) do_one_step(term);
 *     }
 *
 * The loop ends when the group or its host is closed. A member learns late that it leads no more,
 * so two members can work at once for a moment. Pass the term to other systems as a fencing token:
 * a later leader has a higher one.
 * --------------------------------------------------------------------------------------------- */

/// Writes to out the term in which this member leads with a current state, or 0 if it does not, as
/// soon as that differs from known_term. It waits for timeout_ms at most; 0 stands for the host's.
/// RAFTCORE_ERR_NOT_ACCEPTED when nothing changed in time: out stays as it is, and the call can be
/// repeated.
raftcore_status raftcore_group_watch_leadership(raftcore_group *group,
                                                uint64_t known_term,
                                                uint32_t timeout_ms,
                                                uint64_t *out,
                                                raftcore_error *error);

/// As raftcore_group_watch_leadership, without waiting: the answer goes to callback. When this
/// fails, the callback is not called.
raftcore_status raftcore_group_watch_leadership_async(raftcore_group *group,
                                                      uint64_t known_term,
                                                      uint32_t timeout_ms,
                                                      raftcore_number_fn callback,
                                                      void *user_data,
                                                      raftcore_error *error);

/// Passes this member's leadership to another member that the host chooses, and returns when
/// another member leads. It waits for timeout_ms at most; 0 stands for the host's.
/// RAFTCORE_ERR_NOT_ACCEPTED when none has taken over in time.
raftcore_status raftcore_group_hand_over(raftcore_group *group,
                                         uint32_t timeout_ms,
                                         raftcore_error *error);

/// As raftcore_group_hand_over, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
raftcore_status raftcore_group_hand_over_async(raftcore_group *group,
                                               uint32_t timeout_ms,
                                               raftcore_answer_fn callback,
                                               void *user_data,
                                               raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Snapshots on request, and stopping a member.
 * --------------------------------------------------------------------------------------------- */

/// Stores a snapshot of this member's state, and writes the index of the last command in it to out,
/// which may be NULL. It waits for timeout_ms at most; 0 stands for the host's.
/// RAFTCORE_ERR_NOT_ACCEPTED when save or the disk fails, RAFTCORE_ERR_OUTCOME_UNKNOWN at the
/// timeout.
raftcore_status raftcore_group_snapshot(raftcore_group *group,
                                        uint32_t timeout_ms,
                                        uint64_t *out,
                                        raftcore_error *error);

/// As raftcore_group_snapshot, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
raftcore_status raftcore_group_snapshot_async(raftcore_group *group,
                                              uint32_t timeout_ms,
                                              raftcore_number_fn callback,
                                              void *user_data,
                                              raftcore_error *error);

/// Waits until the other voters are a majority that is live and current, so that this member can
/// stop without costing the group its quorum. It waits for timeout_ms at most; 0 stands for the
/// host's. RAFTCORE_ERR_NOT_ACCEPTED when that is not so in time.
raftcore_status raftcore_group_wait_until_safe_to_stop(raftcore_group *group,
                                                       uint32_t timeout_ms,
                                                       raftcore_error *error);

/// As raftcore_group_wait_until_safe_to_stop, without waiting: the answer goes to callback. When
/// this fails, the callback is not called.
raftcore_status raftcore_group_wait_until_safe_to_stop_async(raftcore_group *group,
                                                             uint32_t timeout_ms,
                                                             raftcore_answer_fn callback,
                                                             void *user_data,
                                                             raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Backups.
 *
 * A running group writes a consistent backup with checksums to a function of the program, and a
 * new cluster starts from it. Both directions work in blocks, so the state may be larger than
 * memory. The functions for the bytes follow the rules for those of a state machine: they cannot
 * make calls that wait for a host, and may give a reason to raftcore_state_machine_fail.
 * --------------------------------------------------------------------------------------------- */

/// Takes the next bytes of a backup, all of them. They are at least one, and valid during the call.
/// Anything but RAFTCORE_OK ends the backup.
typedef raftcore_status (*raftcore_sink_fn)(void *user_data, raftcore_slice data);

/// Puts up to size bytes of a backup into buffer, and writes to len how many they are; 0 means the
/// end. Anything but RAFTCORE_OK ends the restore.
typedef raftcore_status (*raftcore_source_fn)(void *user_data,
                                              void *buffer,
                                              size_t size,
                                              size_t *len);

/// Gives a backup of the group to sink, and writes the index of its last command to out, which may
/// be NULL. It has every command that was acknowledged before this call. On a handle from
/// raftcore_group_local it needs no quorum, and has what this member has applied.
///
/// The member stores a snapshot, and this thread copies it while the group goes on. sink is never
/// called after this call has returned. timeout_ms limits the wait for the quorum, but not the
/// snapshot or the copy; 0 stands for the host's. Closing the host ends the backup with an error.
///
/// RAFTCORE_ERR_NOT_ACCEPTED without a quorum, or when save, the disk or sink fails. After an
/// error, discard what was written. The call can always be repeated.
raftcore_status raftcore_group_backup(raftcore_group *group,
                                      raftcore_sink_fn sink,
                                      void *sink_data,
                                      uint32_t timeout_ms,
                                      uint64_t *out,
                                      raftcore_error *error);

/// As raftcore_group_backup, without waiting. A thread of its own calls sink, and the answer goes
/// to callback, which may run beside other callbacks of the group. sink is never called once
/// callback has begun, so that can free sink_data. When this fails, neither is called.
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
    /// The group.
    uint64_t group;
    /// The index of the last command that it has.
    uint64_t index;
} raftcore_restored;

/// Makes the folder at path the first member of a new cluster, from a backup that it reads from
/// source to its end, on this thread. It fills out, which may be NULL. The group has a new identity
/// and a much higher term.
///
/// Call it only on the host with the lowest id in members, while that host does not run; for more
/// groups, repeat it on the same folder. Then start this host, and the others on empty folders:
/// they join by themselves. A durable state machine starts with an empty database on every host.
///
/// After a crash in this call, repeat it. That succeeds also if the first call was complete, as
/// long as the group has not run. With several groups, start the host only after the last call.
///
/// RAFTCORE_ERR_MISUSE when the backup is damaged or cut, when id or members are wrong, and when
/// the folder has the group or belongs to another host. RAFTCORE_ERR_NOT_ACCEPTED when source
/// fails. These change nothing. RAFTCORE_ERR_CANNOT_CONTINUE when the folder is in use or its disk
/// fails.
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
 * then a member can go back to the previous program. Afterwards a program that is too old stops.
 * --------------------------------------------------------------------------------------------- */

/// Raises the group's version to this program's machine_version, at one place in the log, and
/// writes the version in force to out, which may be NULL. It waits for timeout_ms at most; 0 stands
/// for the host's. RAFTCORE_ERR_NOT_ACCEPTED names a member that supports only an older version, or
/// does not answer. The call can always be repeated.
raftcore_status raftcore_group_upgrade(raftcore_group *group,
                                       uint32_t timeout_ms,
                                       uint32_t *out,
                                       raftcore_error *error);

/// As raftcore_group_upgrade, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
raftcore_status raftcore_group_upgrade_async(raftcore_group *group,
                                             uint32_t timeout_ms,
                                             raftcore_number_fn callback,
                                             void *user_data,
                                             raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Comparing states, and skipping a command.
 *
 * Members whose state machine is not deterministic drift apart, which raftcore_group_verify finds.
 * A command that fails on every member stops them all, also after a restart. failed_command in
 * raftcore_group_state names it, and it can be shown and skipped.
 * --------------------------------------------------------------------------------------------- */

/// What a comparison has found. All states are equal if both lists are empty.
typedef struct raftcore_verification {
    /// sizeof(raftcore_verification) in the library.
    size_t struct_size;
    /// The index of the last command in the states that were compared.
    uint64_t index;
    /// The hosts whose digest is not the most common one. In a tie, all that gave one.
    raftcore_ids differing;
    /// The hosts that gave no digest: they are down, stopped or behind, or state_digest has failed.
    raftcore_ids silent;
} raftcore_verification;

/// As raftcore_answer_fn, with what was found, which is valid during the call; NULL after an error.
typedef void (*raftcore_verification_fn)(void *user_data,
                                         const raftcore_answer *answer,
                                         const raftcore_verification *found);

/// Compares the members' states at one place in the log, by their state_digest, and writes the
/// address of the result to out. The caller owns it and frees it with
/// raftcore_verification_destroy. Commands wait while a member makes its digest.
///
/// It waits for timeout_ms at most; 0 stands for the host's. Members without a digest by then count
/// as silent. RAFTCORE_ERR_NOT_ACCEPTED when there is no leader, or this member's digest is late.
raftcore_status raftcore_group_verify(raftcore_group *group,
                                      uint32_t timeout_ms,
                                      raftcore_verification **out,
                                      raftcore_error *error);

/// As raftcore_group_verify, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
raftcore_status raftcore_group_verify_async(raftcore_group *group,
                                            uint32_t timeout_ms,
                                            raftcore_verification_fn callback,
                                            void *user_data,
                                            raftcore_error *error);

/// Frees what raftcore_group_verify returned. NULL is allowed.
void raftcore_verification_destroy(raftcore_verification *found);

/// Writes to out the command at which this member has stopped; nothing if on_deadline has failed.
/// It waits for timeout_ms at most; 0 stands for the host's. The caller owns the buffer and frees
/// it with raftcore_buffer_free. RAFTCORE_ERR_NOT_ACCEPTED when there is no such command.
raftcore_status raftcore_group_failed_command(raftcore_group *group,
                                              uint32_t timeout_ms,
                                              raftcore_buffer *out,
                                              raftcore_error *error);

/// As raftcore_group_failed_command, without waiting: the answer goes to callback. When this fails,
/// the callback is not called.
raftcore_status raftcore_group_failed_command_async(raftcore_group *group,
                                                    uint32_t timeout_ms,
                                                    raftcore_answer_fn callback,
                                                    void *user_data,
                                                    raftcore_error *error);

/// Skips the command at which this member has stopped, for good and on all members. It keeps its
/// index, and counts as rejected, with a text that says so. Afterwards restart the members that
/// have stopped, or close and open their groups. Members that cannot be reached learn of the skip
/// when they return. It waits for timeout_ms at most; 0 stands for the host's.
///
/// RAFTCORE_ERR_REJECTED when another member has applied the command. RAFTCORE_ERR_NOT_ACCEPTED
/// when this member has not stopped at index, or a connected member has not answered.
raftcore_status raftcore_group_skip_command(raftcore_group *group,
                                            uint64_t index,
                                            uint32_t timeout_ms,
                                            raftcore_error *error);

/// As raftcore_group_skip_command, without waiting: the answer goes to callback. When this fails,
/// the callback is not called.
raftcore_status raftcore_group_skip_command_async(raftcore_group *group,
                                                  uint64_t index,
                                                  uint32_t timeout_ms,
                                                  raftcore_answer_fn callback,
                                                  void *user_data,
                                                  raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * A lost quorum across machines.
 *
 * raftcore_host_recover_lost_quorum needs all surviving folders on one machine. If they are on
 * several:
 *
 * 1. Stop all survivors, and call raftcore_host_inspect_survivor on each.
 * 2. Call raftcore_host_recover_survivor on each, with all the reports.
 * 3. Start the hosts. Where a group continues, raftcore_group_add_member adds the others.
 * --------------------------------------------------------------------------------------------- */

/// Writes to out a report on the folder of a stopped host: a few lines of ASCII text, with nothing
/// of the state. The caller owns the buffer and frees it with raftcore_buffer_free.
/// RAFTCORE_ERR_CANNOT_CONTINUE when path holds no log, or the log is damaged or in use.
raftcore_status raftcore_host_inspect_survivor(const char *path,
                                               raftcore_buffer *out,
                                               raftcore_error *error);

/// As raftcore_host_recover_lost_quorum, for the folder at path and the reports of all
/// survivors, in any order. Each machine comes to the same decision. A survivor without a report
/// counts as lost. It writes to out the groups that continue in this folder. The caller owns the
/// list and frees it with raftcore_recoveries_destroy.
///
/// RAFTCORE_ERR_MISUSE for a report that is cut, changed, known to be outdated, or of another
/// history of a group: nothing is changed then. After an error of the folder or an interruption,
/// repeat the call. If it was complete, that changes nothing and returns the same.
raftcore_status raftcore_host_recover_survivor(const char *path,
                                               const raftcore_slice *reports,
                                               size_t count,
                                               raftcore_recoveries **out,
                                               raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Many groups.
 *
 * A host opens many groups with one call, and closes or deletes each while the others go on.
 * --------------------------------------------------------------------------------------------- */

/// A group to open.
typedef struct raftcore_new_group {
    /// Its id, above zero.
    uint64_t id;
    /// Its state machine.
    const raftcore_state_machine *machine;
    /// Its own first members, the same on all its hosts.
    const raftcore_address *members;
    /// How many. 0: the first members are those of the host's options.
    size_t member_count;
#if defined(__arm__)
    /// Fills the struct up, so that later fields are not in what an older program leaves unset.
    uint32_t unused;
#endif
} raftcore_new_group;

/// Groups to open.
typedef struct raftcore_new_groups {
    /// The first.
    const raftcore_new_group *items;
    /// How many.
    size_t count;
    /// The distance from one to the next in bytes: sizeof(raftcore_new_group).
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

/// Closes a group on this host, for all its handles, which are still to be freed. It hands
/// leadership over, persists, and calls the finalizer of the state machine. Calls that wait, and
/// later ones, are answered with errors. The host stays a member, and can open the group again.
///
/// It waits for timeout_ms at most; 0 stands for the host's. After RAFTCORE_ERR_OUTCOME_UNKNOWN the
/// group closes when the running function of its state machine returns, and the call can be
/// repeated.
raftcore_status raftcore_group_close(raftcore_group *group,
                                     uint32_t timeout_ms,
                                     raftcore_error *error);

/// As raftcore_group_close, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
raftcore_status raftcore_group_close_async(raftcore_group *group,
                                           uint32_t timeout_ms,
                                           raftcore_answer_fn callback,
                                           void *user_data,
                                           raftcore_error *error);

/// As raftcore_group_close, and deletes this host's log and snapshot of the group for good. If the
/// other members are to continue, remove this host first. This host never founds a group with this
/// id again: if it opens one, it waits to be added.
raftcore_status raftcore_group_delete(raftcore_group *group,
                                      uint32_t timeout_ms,
                                      raftcore_error *error);

/// As raftcore_group_delete, without waiting: the answer goes to callback. When this fails, the
/// callback is not called.
raftcore_status raftcore_group_delete_async(raftcore_group *group,
                                            uint32_t timeout_ms,
                                            raftcore_answer_fn callback,
                                            void *user_data,
                                            raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * Looking at a group.
 * --------------------------------------------------------------------------------------------- */

/// How a member is. The worst state that applies counts.
typedef int32_t raftcore_health;
/// Only the leader knows the health of the members.
#define RAFTCORE_HEALTH_UNKNOWN 0
/// It applies what is committed within an election timeout.
#define RAFTCORE_HEALTH_HEALTHY 1
/// It does so too, but a sync takes more than a third of an election timeout.
#define RAFTCORE_HEALTH_SLOW_DISK 2
/// It lacks entries, or they wait for its state machine.
#define RAFTCORE_HEALTH_BEHIND 3
/// Only the reserve and the room for a snapshot are left of its disk.
#define RAFTCORE_HEALTH_DISK_FULL 4
/// Its host is connected, but has not opened the group, or has stopped in it.
#define RAFTCORE_HEALTH_NOT_RUNNING 5
/// Its host is not connected, or is silent.
#define RAFTCORE_HEALTH_DOWN 6
/// Its host runs without its data.
#define RAFTCORE_HEALTH_LOST 7

/// A member of a group.
typedef struct raftcore_member {
    /// Its host.
    uint64_t host;
    /// Its number in the group, which is never used again.
    uint64_t number;
    /// Its replicated address.
    const char *address;
    /// On the leader: how many entries it is behind. -1: not known here, or it is lost.
    int64_t lag;
    /// How many milliseconds ago this host last heard from it. -1: never, or it is this host.
    int64_t last_contact_ms;
    /// 1: it votes. 0: it is catching up, or never votes.
    uint32_t is_voter;
    /// Zero.
    uint32_t reserved;
    /// 1: its host runs on another folder than this member's: it has lost its disk. It does not
    /// count until it is added again.
    uint32_t is_lost;
    /// Zero.
    uint32_t reserved2;
    /// The metadata of its host's options.
    raftcore_slice metadata;
    /// 1: raftcore_group_add_learner has added it, so it does not become a voter by itself.
    uint32_t never_votes;
    /// Zero.
    uint32_t reserved3;
    /// On the leader: how it is.
    raftcore_health health;
    /// Zero.
    uint32_t reserved4;
} raftcore_member;

/// The members of a group, by their number.
typedef struct raftcore_members {
    /// The first; NULL when there is none.
    const raftcore_member *items;
    /// How many.
    size_t count;
    /// The distance from one to the next in bytes.
    size_t stride;
} raftcore_members;

/// The state of a group as a host sees it, a tick old at most.
typedef struct raftcore_group_state {
    /// sizeof(raftcore_group_state) in the library.
    size_t struct_size;
    /// The group.
    uint64_t group;
    /// This host.
    uint64_t host;
    /// The number of this host as a member of the group; zero before it is one.
    uint64_t number;
    /// The host that leads; zero: none.
    uint64_t leader;
    /// The term.
    uint64_t term;
    /// The last committed entry.
    uint64_t commit;
    /// The last entry that the state machine has applied.
    uint64_t applied;
    /// The last entry of the log.
    uint64_t last;
    /// How many commands were applied since the group exists.
    uint64_t commands;
    /// The members.
    raftcore_members members;
    /// Before the first start: the founders that have not answered yet.
    raftcore_ids waits_for;
    /// Why this host has stopped in this group; NULL: it has not.
    const char *stopped;
    /// 1: this member has caught up and sees a leader, so it can serve clients.
    uint32_t is_ready;
    /// 1: the group has nothing to do, and sends nothing until a call or a fault wakes it.
    uint32_t is_resting;
    /// The version of the state machine that is in force; zero before this host is a member.
    uint32_t machine_version;
    /// Zero.
    uint32_t reserved;
    /// The index of the command at which this member has stopped; zero: none.
    uint64_t failed_command;
    /// The indexes of the commands that an operator has skipped.
    raftcore_ids skipped_commands;
} raftcore_group_state;

/// Writes the address of the state of a group to out. It never waits. The caller owns it and frees
/// it with raftcore_group_state_destroy.
raftcore_status raftcore_group_status(const raftcore_group *group,
                                      raftcore_group_state **out,
                                      raftcore_error *error);

/// Frees what raftcore_group_status returned. NULL is allowed.
void raftcore_group_state_destroy(raftcore_group_state *state);

/// Writes the state of a group to out as a JSON object. It never waits. The caller owns the buffer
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
 * Time passes only in these functions, and in calls on the simulation's groups. Each call runs to
 * its answer before the next one begins, so the same seed with the same calls gives the same run.
 * raftcore_group_wait_for_newer and raftcore_group_watch_leadership let no time pass: use their
 * asynchronous forms.
 *
 * One thread at a time may use a simulation. Its functions fail with RAFTCORE_ERR_MISUSE for a
 * member that does not exist, and with RAFTCORE_ERR_REENTRY in a function that the host calls.
 * --------------------------------------------------------------------------------------------- */

/// Returns the state machine of a member as a new process would make it, or NULL if it cannot. It
/// is called at each start of the member, on the thread of the test, after the finalizer of the
/// member's last state machine. The table is copied at once, so it can be a static variable.
typedef const raftcore_state_machine *(*raftcore_make_machine_fn)(void *user_data, uint64_t member);

/// Makes a call or a few on group, which is valid until it returns. number is a random number from
/// which to choose them. Calls may fail, because there are faults.
typedef void (*raftcore_client_fn)(void *user_data, raftcore_group *group, uint64_t number);

/// How a simulation is set up. Begin with RAFTCORE_SIMULATION_OPTIONS_INIT.
typedef struct raftcore_simulation_options {
    /// sizeof(raftcore_simulation_options), set by the caller.
    size_t struct_size;
    /// Passed to make_machine.
    void *user_data;
    /// Makes the state machines. It must be there.
    raftcore_make_machine_fn make_machine;
    /// Writes bytes that are equal for equal states, best a text. It gets the user_data of a state
    /// machine. NULL: the members are compared by what save writes.
    raftcore_save_fn digest;
    /// Decides the timing, the elections and the faults.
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

/// Ends a simulation, and calls the finalizers of its state machines. The handles of its groups
/// answer with errors, and are still to be freed. NULL is allowed.
void raftcore_simulation_destroy(raftcore_simulation *simulation);

/// Lets the seed make so many steps as raftcore_simulation_step does, calls client after each, and
/// ends with raftcore_simulation_check. RAFTCORE_ERR_CANNOT_CONTINUE when the members differ or one
/// has stopped: raftcore_simulation_report says where.
raftcore_status raftcore_simulation_run(raftcore_simulation *simulation,
                                        uint64_t steps,
                                        raftcore_client_fn client,
                                        void *user_data,
                                        raftcore_error *error);

/// Lets the seed cut, heal, crash, snapshot or restart a member, or do nothing, and lets some time
/// pass. It writes a member that runs to member, and a random number for the next command to
/// number. It fails as raftcore_simulation_run does.
raftcore_status raftcore_simulation_step(raftcore_simulation *simulation,
                                         uint64_t *member,
                                         uint64_t *number,
                                         raftcore_error *error);

/// Heals all cuts, restarts the members that are down, and lets all catch up. Then each member
/// makes a snapshot and is restarted from it. It fails as raftcore_simulation_run does, about the
/// whole simulation, and after steps without any command.
raftcore_status raftcore_simulation_check(raftcore_simulation *simulation, raftcore_error *error);

/// Writes to out the whole report of a run, step or check that has failed, or nothing. It writes to
/// index, which may be NULL, the first command after which the members differ, or 0. The caller
/// owns the buffer and frees it with raftcore_buffer_free.
raftcore_status raftcore_simulation_report(raftcore_simulation *simulation,
                                           uint64_t *index,
                                           raftcore_buffer *out,
                                           raftcore_error *error);

/// Writes to out a handle of the group on a member. It answers with errors once the member has
/// crashed or restarted. The caller owns it and frees it with raftcore_group_destroy.
raftcore_status raftcore_simulation_group(raftcore_simulation *simulation,
                                          uint64_t member,
                                          raftcore_group **out,
                                          raftcore_error *error);

/// Writes to out the member that leads in the latest term, or 0.
raftcore_status raftcore_simulation_leader(raftcore_simulation *simulation,
                                           uint64_t *out,
                                           raftcore_error *error);

/// Lets virtual time pass, a week at most.
raftcore_status raftcore_simulation_advance(raftcore_simulation *simulation,
                                            uint64_t time_ms,
                                            raftcore_error *error);

/// Cuts a member off from all others, until raftcore_simulation_heal.
raftcore_status raftcore_simulation_cut(raftcore_simulation *simulation,
                                        uint64_t member,
                                        raftcore_error *error);

/// Ends all cuts.
raftcore_status raftcore_simulation_heal(raftcore_simulation *simulation, raftcore_error *error);

/// Cuts the power of a member: its state machine is finalized, and its disk loses what was not
/// synced.
raftcore_status raftcore_simulation_crash(raftcore_simulation *simulation,
                                          uint64_t member,
                                          raftcore_error *error);

/// Starts a member again with a new state machine. A member that runs is crashed first.
raftcore_status raftcore_simulation_restart(raftcore_simulation *simulation,
                                            uint64_t member,
                                            raftcore_error *error);

/* ------------------------------------------------------------------------------------------------
 * For bindings only.
 *
 * The C++ headers and the Go module are built on these. A program in C does not need them.
 * --------------------------------------------------------------------------------------------- */

/// Returns the number of the call that this thread has just begun with the _async form of read,
/// read_fn, barrier, wait_for_newer, watch_leadership, wait_until_voter or wait_until_safe_to_stop.
/// It is returned once; 0 stands for none.
uint64_t raftcore_binding_take_call(void);

/// Ends the call with this number early, so that it gives its place back. Its callback is still
/// called once. Does nothing if the call has its answer, or if group is NULL.
void raftcore_binding_cancel(raftcore_group *group, uint64_t call);

/// Reports that the leader task of this term has failed. The member warns, and hands over or begins
/// a new term. It never waits. Does nothing if group is NULL.
void raftcore_binding_report_failed_task(raftcore_group *group,
                                         uint64_t term);

/* ------------------------------------------------------------------------------------------------
 * Initialisers and arrays of a host.
 *
 * Values to begin with, and the _at and _next functions of the arrays, as in raftcore.h.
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
