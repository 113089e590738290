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
 * THREADS. A host has five: one for the network, the disk and the state machines, two for
 * snapshots, one that resolves host names, and one that tells events and notices when the first one
 * hangs. They start with raftcore_host_open and end with raftcore_host_close. After a fork only the
 * process that opened a host can use it: in the other one calls fail with RAFTCORE_ERR_MISUSE.
 *
 * CHAPTERS. Outputs and inputs; State machines; Events; Options of a host; Hosts; Answers; Groups;
 * Sessions; Members of a group; Looking at a group; Initialisers and arrays of a host.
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
 * belong to the host.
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
 * They must not longjmp; a C++ exception that leaves them ends the process.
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
/// commands after one that stops this member need not be applied.
typedef void (*raftcore_apply_many_fn)(void *user_data,
                                       const raftcore_commands *commands,
                                       raftcore_applied *applied);

/// Answers a query. It sees everything that was acknowledged before the query was asked.
typedef void (*raftcore_read_fn)(void *user_data, raftcore_slice query, raftcore_output *answer);

/// Writes the whole state to output, or the picture of it that freeze took. Anything but
/// RAFTCORE_OK says that it could not: it is tried again later.
typedef raftcore_status (*raftcore_save_fn)(void *user_data, raftcore_output *output);

/// Replaces the whole state by one that was saved, on this member or another. Anything but
/// RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_restore_fn)(void *user_data, raftcore_input *input);

/// Takes a picture of the state, which is written while commands go on; NULL when there is no quick
/// way to take one now.
typedef void *(*raftcore_freeze_fn)(void *user_data);

/// Makes everything that was applied durable, together with mark, in one transaction. Anything but
/// RAFTCORE_OK stops this member.
typedef raftcore_status (*raftcore_persist_fn)(void *user_data, raftcore_slice mark);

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
    /// Takes a picture of the state, to be written instead of save's.
    raftcore_freeze_fn freeze;
    /// Writes such a picture, on another thread, while other functions run. Its user_data is the
    /// picture.
    raftcore_save_fn save_frozen;
    /// Frees a picture. Its user_data is the picture.
    raftcore_finalizer_fn free_frozen;
    /// For a state machine with a durable state of its own: what it has applied since the last call
    /// must not survive a crash without it.
    raftcore_persist_fn persist;
    /// Writes the mark of the last persist that succeeded, or nothing. Asked once at the start:
    /// commands after it are applied again. Anything but RAFTCORE_OK stops this member.
    raftcore_save_fn persisted;
} raftcore_state_machine;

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
    /// Told of leaders, members, snapshots and faults.
    raftcore_event_fn on_event;
    /// Passed to on_event.
    void *event_user_data;
    /// Called once with event_user_data when no event comes any more, also when opening the host
    /// fails. May be NULL.
    raftcore_finalizer_fn event_finalizer;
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
/// still to be freed. No function of the program is called after it returns, unless one of them
/// hangs for more than five seconds. The pointer must not be used afterwards. In a function that
/// the host has called it fails with RAFTCORE_ERR_REENTRY, and the host stays open.
raftcore_status raftcore_host_close(raftcore_host *host,
                                    raftcore_error *error);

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
/// Each group that still has a quorum among the folders stays as it is. Of the others, the member
/// with the newest log becomes the only one, with a new identity. What only lost members had is
/// lost, even if it was acknowledged. In the other folders the group is deleted. Start the hosts
/// again, and add them to the group by raftcore_group_add_member.
///
/// The caller owns the list and frees it with raftcore_recoveries_destroy. When the call fails,
/// what was recovered before stays so, and it can be repeated.
raftcore_status raftcore_host_recover_lost_quorum(const char *const *folders,
                                                  size_t count,
                                                  raftcore_recoveries **out,
                                                  raftcore_error *error);

/// Frees what raftcore_host_recover_lost_quorum returned. NULL is allowed.
void raftcore_recoveries_destroy(raftcore_recoveries *recoveries);

/* ------------------------------------------------------------------------------------------------
 * Answers.
 *
 * A result means that the command is durable on a quorum and applied on this member. Otherwise the
 * status says what is known:
 *
 *   RAFTCORE_ERR_NOT_ACCEPTED     it was not and will not be applied: repeat it
 *   RAFTCORE_ERR_OUTCOME_UNKNOWN  it may be applied, or not: repeat it only in a session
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
} raftcore_answer;

/// Receives an answer, exactly once: on a thread of the host, which must not wait for anything, or
/// in the call itself if that fails at once.
typedef void (*raftcore_answer_fn)(void *user_data, const raftcore_answer *answer);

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

/// Frees a handle. The group goes on until the host is closed. NULL is allowed; the pointer must
/// not be used afterwards.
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

/// Lets the state machine of this host answer a query, and writes the answer to out. It has applied
/// everything by then that was acknowledged anywhere before this call. It waits for timeout_ms at
/// most; 0 stands for the host's. The caller owns the buffer and frees it with
/// raftcore_buffer_free. A read can always be repeated.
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
 * Sessions.
 *
 * The commands of a session are applied once, however often they are sent. The host sends one
 * again until it has the answer or the time is over. After RAFTCORE_ERR_OUTCOME_UNKNOWN,
 * raftcore_session_repeat sends it once more, with the same effect as if it had been sent once.
 * The group forgets a session that was not used for about a million entries; its commands then
 * fail with RAFTCORE_ERR_OUTCOME_UNKNOWN, and are not applied.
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

/// Removes a host from a group, also one that is gone for good. RAFTCORE_ERR_REJECTED when it is no
/// member or the only one. It waits for timeout_ms at most; 0 stands for the host's. Otherwise it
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
 * Looking at a group.
 * --------------------------------------------------------------------------------------------- */

/// A member of a group.
typedef struct raftcore_member {
    /// Its host.
    uint64_t host;
    /// Its number in the group, which is never used again.
    uint64_t number;
    /// Its replicated address.
    const char *address;
    /// On the leader: how many entries it is behind. -1: not known here.
    int64_t lag;
    /// How many milliseconds ago this host last heard from it. -1: never, or it is this host.
    int64_t last_contact_ms;
    /// 1: it votes. 0: it is catching up.
    uint32_t is_voter;
    /// Zero.
    uint32_t reserved;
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
} raftcore_group_state;

/// Writes the address of the state of a group to out. It never waits. The caller owns it and frees
/// it with raftcore_group_state_destroy.
raftcore_status raftcore_group_status(const raftcore_group *group,
                                      raftcore_group_state **out,
                                      raftcore_error *error);

/// Frees what raftcore_group_status returned. NULL is allowed.
void raftcore_group_state_destroy(raftcore_group_state *state);

/* ------------------------------------------------------------------------------------------------
 * Initialisers and arrays of a host.
 *
 * Values to begin with, and the _at and _next functions of the arrays, as in raftcore.h.
 * --------------------------------------------------------------------------------------------- */

#define RAFTCORE_STATE_MACHINE_INIT \
    {sizeof(raftcore_state_machine), NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, \
     NULL, NULL}
#define RAFTCORE_HOST_OPTIONS_INIT \
    {sizeof(raftcore_host_options), 0, NULL, 0, NULL, NULL, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL, \
     NULL, 0, 0, NULL, NULL, NULL}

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
