/// The handle for proposing to, reading from and managing a Raft group. Part of raftcore_host.hpp.
#ifndef RAFTCORE_GROUP_HPP
#define RAFTCORE_GROUP_HPP

#include <raftcore/backup_streams.hpp>
#include <raftcore/calls.hpp>
#include <raftcore/leader_task.hpp>

namespace raftcore {

using member = raftcore_member;

/// The result of group::verify. All members have the same state if `differing` and `silent` are
/// both empty.
struct verification {
    explicit verification(const raftcore_verification *raw)
        : index(raw->index), differing(detail::copy(raw->differing)),
          silent(detail::copy(raw->silent))
    {
    }
    /// The index of the last command in the states that were compared.
    uint64_t index;
    /// `differing`: the hosts whose state digest is not the most common one. `silent`: the hosts
    /// that reported no digest.
    std::vector<uint64_t> differing, silent;
};

/// One host's view of a group's status.
class group_state {
public:
    using pointer = raftcore_group_state *;
    explicit group_state(raftcore_group_state *raw) noexcept : raw_(raw) {}
    const raftcore_group_state *operator->() const noexcept { return raw_.get(); }
    view<member> members() const noexcept { return view<member>(raw_->members); }
    /// The indexes of the failed commands that were skipped with group::skip_command.
    std::vector<uint64_t> skipped_commands() const { return detail::copy(raw_->skipped_commands); }

private:
    std::unique_ptr<raftcore_group_state, detail::deleter<raftcore_group_state_destroy>> raw_;
};

/// A client session. Each of its commands is applied only once, even if the command is resent.
class session {
public:
    using pointer = raftcore_session *;
    explicit session(raftcore_session *raw) noexcept : raw_(raw) {}
    raftcore_session *raw() const noexcept { return raw_.get(); }

    /// Replicates a command. Writes its sequence number to `number`, also on failure, for use with
    /// `repeat`.
    answer propose(bytes_view command, uint64_t *number = nullptr)
    {
        return detail::wait<raftcore_session_propose>(nullptr, raw(), command.data(),
                                                      command.size(), number);
    }
    std::future<answer> propose_async(bytes_view command, uint64_t *number = nullptr)
    {
        return detail::later<raftcore_session_propose_async, std::string>(raw(), command.data(),
                                                                          command.size(), number);
    }
    /// Resends the command with sequence number `number`, whose outcome was unknown. `command` must
    /// be identical to the original.
    answer repeat(uint64_t number, bytes_view command)
    {
        return detail::wait<raftcore_session_repeat>(nullptr, raw(), number, command.data(),
                                                     command.size());
    }
    std::future<answer> repeat_async(uint64_t number, bytes_view command)
    {
        return detail::later<raftcore_session_repeat_async, std::string>(
            raw(), number, command.data(), command.size());
    }

private:
    std::unique_ptr<raftcore_session, detail::deleter<raftcore_session_destroy>> raw_;
};

/// A handle to a group, which is one replicated state machine. Several threads may use the handle.
class group {
public:
    using pointer = raftcore_group *;
    explicit group(raftcore_group *raw) noexcept : raw_(raw) {}
    raftcore_group *raw() const noexcept { return raw_.get(); }

    /// Replicates a command, and returns the state machine's result. If the state machine rejects
    /// the command, `rejection` receives the full reason; the returned error holds only the start
    /// of the reason.
    answer propose(bytes_view command, timeout time = {}, std::string *rejection = nullptr)
    {
        return detail::wait<raftcore_group_propose>(rejection, raw(), command.data(),
                                                    command.size(), detail::milliseconds(time));
    }
    std::future<answer> propose_async(bytes_view command, timeout time = {})
    {
        return detail::later<raftcore_group_propose_async, std::string>(
            raw(), command.data(), command.size(), detail::milliseconds(time));
    }
    void propose_with(bytes_view command, answer_function receive, timeout time = {})
    {
        detail::start<raftcore_group_propose_async, std::string>(
            std::move(receive), raw(), command.data(), command.size(), detail::milliseconds(time));
    }

    /// Like `propose`, but applies the command exactly once per `request_id`, which the client
    /// chooses (1 to 128 bytes). Repeating the call on any member returns the first result. Reusing
    /// an id for a different command fails with RAFTCORE_ERR_MISUSE and the detail
    /// RAFTCORE_MISUSE_REQUEST_ID_REUSED. A paused process can propose an attempt after
    /// `request_window`, so give the command a deadline: see "Request ids" in the guide.
    answer propose_once(bytes_view request_id, bytes_view command, timeout time = {},
                        std::string *rejection = nullptr)
    {
        return detail::wait<raftcore_group_propose_once>(
            rejection, raw(), request_id.data(), request_id.size(), command.data(),
            command.size(), detail::milliseconds(time));
    }
    std::future<answer> propose_once_async(bytes_view request_id, bytes_view command,
                                           timeout time = {})
    {
        return detail::promise_of<std::string>(
            [&](auto receive) { propose_once_with(request_id, command, receive, time); });
    }
    void propose_once_with(bytes_view request_id, bytes_view command, answer_function receive,
                           timeout time = {})
    {
        detail::start<raftcore_group_propose_once_async, std::string>(
            std::move(receive), raw(), request_id.data(), request_id.size(), command.data(),
            command.size(), detail::milliseconds(time));
    }

    /// Runs a linearizable query on this host's state machine.
    answer read(bytes_view query = {}, timeout time = {})
    {
        return detail::wait<raftcore_group_read>(nullptr, raw(), query.data(), query.size(),
                                                 detail::milliseconds(time));
    }
    std::future<answer> read_async(bytes_view query = {}, timeout time = {})
    {
        return detail::later<raftcore_group_read_async, std::string>(
            raw(), query.data(), query.size(), detail::milliseconds(time));
    }
    void read_with(bytes_view query, answer_function receive, timeout time = {})
    {
        detail::start<raftcore_group_read_async, std::string>(
            std::move(receive), raw(), query.data(), query.size(), detail::milliseconds(time));
    }

    /// Like `read`, but runs `function` and returns its result. `function` runs on a thread of the
    /// host, never concurrently with the state machine's functions. It may run after this call has
    /// timed out, so it must capture by value. If it throws, the call fails with
    /// RAFTCORE_ERR_REJECTED and the exception's message.
    template <class F> result<detail::read_value<F>> read_fn(F function, timeout time = {})
    {
        using reader = detail::reader<F>;
        const auto out = std::make_shared<typename reader::slot>();
        // The C library takes ownership of the `reader` object allocated below. The library frees
        // it by calling `reader::release`, even if raftcore_group_read_fn fails.
        const answer done = detail::wait<raftcore_group_read_fn>(
            nullptr, raw(), reader::run, new reader{std::move(function), out}, reader::release,
            detail::milliseconds(time));
        return reader::take(done, *out);
    }
    template <class F>
    std::future<result<detail::read_value<F>>> read_fn_async(F function, timeout time = {})
    {
        return detail::promise_of<detail::read_value<F>>(
            [&](auto receive) { read_fn_with(std::move(function), receive, time); });
    }
    template <class F>
    void read_fn_with(F function, std::function<void(result<detail::read_value<F>>)> receive,
                      timeout time = {})
    {
        using reader = detail::reader<F>;
        const auto out = std::make_shared<typename reader::slot>();
        answer_function take = [out, to = std::move(receive)](const answer &done) {
            detail::deliver(to, reader::take(done, *out));
        };
        detail::start<raftcore_group_read_fn_async, std::string>(
            std::move(take), raw(), reader::run, new reader{std::move(function), out},
            reader::release, detail::milliseconds(time));
    }

    /// Returns another handle to this group, whose reads are served locally without a quorum. These
    /// reads wait until this member has applied `min_index`.
    result<group> local(uint64_t min_index = 0) const
    {
        return detail::make<raftcore_group_local, group>(raw(), min_index);
    }
    /// Returns the index of the last command that this member has applied. Never blocks.
    result<uint64_t> index() const { return detail::get<raftcore_group_index>(uint64_t(), raw()); }
    /// Waits until this member has applied every command that any member acknowledged before this
    /// call. Returns the index of the last applied command.
    result<uint64_t> barrier(timeout time = {})
    {
        return detail::get<raftcore_group_barrier>(uint64_t(), raw(), detail::milliseconds(time));
    }
    std::future<result<uint64_t>> barrier_async(timeout time = {})
    {
        return detail::later<raftcore_group_barrier_async, uint64_t, uint64_t>(
            raw(), detail::milliseconds(time));
    }
    /// Waits until the index of the last applied command is above `known_index`, and returns that
    /// index.
    result<uint64_t> wait_for_newer(uint64_t known_index, timeout time = {})
    {
        return detail::get<raftcore_group_wait_for_newer>(
            uint64_t(), raw(), known_index, detail::milliseconds(time));
    }
    std::future<result<uint64_t>> wait_for_newer_async(uint64_t known_index, timeout time = {})
    {
        return detail::later<raftcore_group_wait_for_newer_async, uint64_t, uint64_t>(
            raw(), known_index, detail::milliseconds(time));
    }

    /// Opens a client session, which deduplicates resent commands. Its calls use this timeout.
    result<session> open_session(timeout time = {})
    {
        return detail::make<raftcore_group_open_session, session>(raw(),
                                                                  detail::milliseconds(time));
    }
    std::future<result<session>> open_session_async(timeout time = {})
    {
        return detail::later<raftcore_group_open_session_async, session, session::pointer>(
            raw(), detail::milliseconds(time));
    }

    /// Adds a host to the group. Returns the new member's number, which identifies it within the
    /// group.
    result<uint64_t> add_member(uint64_t host, const std::string &address, timeout time = {})
    {
        return detail::get<raftcore_group_add_member>(uint64_t(), raw(), host, address.c_str(),
                                                      detail::milliseconds(time));
    }
    std::future<result<uint64_t>> add_member_async(uint64_t host, const std::string &address,
                                                   timeout time = {})
    {
        return detail::later<raftcore_group_add_member_async, uint64_t, uint64_t>(
            raw(), host, address.c_str(), detail::milliseconds(time));
    }
    /// Adds a host as a learner, which does not vote. Returns the new member's number, which
    /// identifies it within the group. Call add_member later to promote the learner to voter.
    result<uint64_t> add_learner(uint64_t host, const std::string &address, timeout time = {})
    {
        return detail::get<raftcore_group_add_learner>(
            uint64_t(), raw(), host, address.c_str(), detail::milliseconds(time));
    }
    std::future<result<uint64_t>> add_learner_async(
        uint64_t host, const std::string &address, timeout time = {})
    {
        return detail::later<raftcore_group_add_learner_async, uint64_t, uint64_t>(
            raw(), host, address.c_str(), detail::milliseconds(time));
    }
    result<> remove_member(uint64_t host, timeout time = {})
    {
        return detail::act<raftcore_group_remove_member>(raw(), host, detail::milliseconds(time));
    }
    std::future<result<>> remove_member_async(uint64_t host, timeout time = {})
    {
        return detail::later<raftcore_group_remove_member_async, void>(raw(), host,
                                                                       detail::milliseconds(time));
    }
    /// Waits until an added host is a voter.
    result<> wait_until_voter(uint64_t host, timeout time = {})
    {
        return detail::act<raftcore_group_wait_until_voter>(raw(), host,
                                                            detail::milliseconds(time));
    }
    std::future<result<>> wait_until_voter_async(uint64_t host, timeout time = {})
    {
        return detail::later<raftcore_group_wait_until_voter_async, void>(
            raw(), host, detail::milliseconds(time));
    }
    /// Adds `new_host`, waits until it is a voter, and removes `old_host`. The timeout `time`
    /// applies to the whole operation.
    result<> replace_member(uint64_t old_host, uint64_t new_host, const std::string &address,
                            timeout time = {})
    {
        return detail::act<raftcore_group_replace_member>(
            raw(), old_host, new_host, address.c_str(), detail::milliseconds(time));
    }
    std::future<result<>> replace_member_async(uint64_t old_host, uint64_t new_host,
                                               const std::string &address, timeout time = {})
    {
        return detail::later<raftcore_group_replace_member_async, void>(
            raw(), old_host, new_host, address.c_str(), detail::milliseconds(time));
    }
    result<> transfer_leadership(uint64_t host, timeout time = {})
    {
        return detail::act<raftcore_group_transfer_leadership>(raw(), host,
                                                               detail::milliseconds(time));
    }
    std::future<result<>> transfer_leadership_async(uint64_t host, timeout time = {})
    {
        return detail::later<raftcore_group_transfer_leadership_async, void>(
            raw(), host, detail::milliseconds(time));
    }
    /// Hands this member's leadership over, and returns when another member is the leader.
    result<> hand_over(timeout time = {})
    {
        return detail::act<raftcore_group_hand_over>(raw(), detail::milliseconds(time));
    }
    std::future<result<>> hand_over_async(timeout time = {})
    {
        return detail::later<raftcore_group_hand_over_async, void>(
            raw(), detail::milliseconds(time));
    }
    /// Waits for this member to gain or lose leadership. The result is the current term if this
    /// member is the leader and its state is up to date, and 0 otherwise. The call returns once
    /// that result differs from `known_term`.
    result<uint64_t> watch_leadership(uint64_t known_term, timeout time = {})
    {
        return detail::get<raftcore_group_watch_leadership>(
            uint64_t(), raw(), known_term, detail::milliseconds(time));
    }
    std::future<result<uint64_t>> watch_leadership_async(uint64_t known_term, timeout time = {})
    {
        return detail::later<raftcore_group_watch_leadership_async, uint64_t, uint64_t>(
            raw(), known_term, detail::milliseconds(time));
    }
    /// Runs `work` on a dedicated thread each time this member becomes the leader, and signals
    /// `work` to stop when leadership ends. This repeats until the returned task is destroyed or
    /// the group closes.
    result<leader_task> lead(leader_function work) const
    {
        if (!work) return error(RAFTCORE_ERR_NULL, "the function passed to lead() is empty");
        result<group> own = local();
        if (!own) return own.error();
        return leader_task(std::move(own->raw_), std::move(work));
    }

    /// Stores a snapshot, and returns the index of the last command in it.
    result<uint64_t> snapshot(timeout time = {})
    {
        return detail::get<raftcore_group_snapshot>(uint64_t(), raw(), detail::milliseconds(time));
    }
    std::future<result<uint64_t>> snapshot_async(timeout time = {})
    {
        return detail::later<raftcore_group_snapshot_async, uint64_t, uint64_t>(
            raw(), detail::milliseconds(time));
    }
    /// Waits until this member can stop without the group losing its quorum: the other live,
    /// up-to-date voters must form a majority.
    result<> wait_until_safe_to_stop(timeout time = {})
    {
        return detail::act<raftcore_group_wait_until_safe_to_stop>(
            raw(), detail::milliseconds(time));
    }
    std::future<result<>> wait_until_safe_to_stop_async(timeout time = {})
    {
        return detail::later<raftcore_group_wait_until_safe_to_stop_async, void>(
            raw(), detail::milliseconds(time));
    }

    /// Writes a backup to a binary stream, and returns the index of its last command; see
    /// raftcore_group_backup. After an error, discard what was written.
    result<uint64_t> backup(std::ostream &out, timeout time = {})
    {
        return detail::get<raftcore_group_backup>(uint64_t(), raw(), detail::write_stream,
                                                  static_cast<void *>(&out),
                                                  detail::milliseconds(time));
    }
    /// Starts a backup and returns a future. Another thread writes to the stream, even if the
    /// future is destroyed. The backup therefore shares ownership of the stream, and releases the
    /// stream before the future is ready.
    std::future<result<uint64_t>> backup_async(std::shared_ptr<std::ostream> out, timeout time = {})
    {
        void *const stream = out.get();
        return detail::promise_of<uint64_t>([&](auto receive) {
            detail::start<raftcore_group_backup_async, uint64_t, uint64_t>(
                [kept = std::move(out), receive](result<uint64_t> got) mutable {
                    kept.reset();
                    receive(std::move(got));
                },
                raw(), stream != nullptr ? detail::write_stream : nullptr, stream,
                detail::milliseconds(time));
        });
    }
    /// Raises the group's state machine version to this application's machine_version, if every
    /// member supports that version. Returns the resulting version.
    result<uint32_t> upgrade(timeout time = {})
    {
        return detail::get<raftcore_group_upgrade>(uint32_t(), raw(), detail::milliseconds(time));
    }
    std::future<result<uint32_t>> upgrade_async(timeout time = {})
    {
        return detail::later<raftcore_group_upgrade_async, uint32_t, uint64_t>(
            raw(), detail::milliseconds(time));
    }
    /// Compares the members' states at the same log index.
    result<verification> verify(timeout time = {})
    {
        using owned =
            std::unique_ptr<raftcore_verification, detail::deleter<raftcore_verification_destroy>>;
        const auto found =
            detail::make<raftcore_group_verify, owned>(raw(), detail::milliseconds(time));
        if (!found) return found.error();
        return verification(found->get());
    }
    std::future<result<verification>> verify_async(timeout time = {})
    {
        using found = const raftcore_verification *;
        return detail::later<raftcore_group_verify_async, verification, found>(
            raw(), detail::milliseconds(time));
    }
    /// Returns the bytes of the command that failed and stopped this member. `state()` reports the
    /// command's index.
    answer failed_command(timeout time = {})
    {
        return detail::wait<raftcore_group_failed_command>(nullptr, raw(),
                                                           detail::milliseconds(time));
    }
    std::future<answer> failed_command_async(timeout time = {})
    {
        return detail::later<raftcore_group_failed_command_async, std::string>(
            raw(), detail::milliseconds(time));
    }
    /// Makes all members skip the command whose failure stopped this member; see
    /// raftcore_group_skip_command.
    result<> skip_command(uint64_t index, timeout time = {})
    {
        return detail::act<raftcore_group_skip_command>(raw(), index, detail::milliseconds(time));
    }
    std::future<result<>> skip_command_async(uint64_t index, timeout time = {})
    {
        return detail::later<raftcore_group_skip_command_async, void>(raw(), index,
                                                                      detail::milliseconds(time));
    }

    /// Closes the group on this host, which releases its state machine. The group can be opened
    /// again.
    result<> close(timeout time = {})
    {
        return detail::act<raftcore_group_close>(raw(), detail::milliseconds(time));
    }
    std::future<result<>> close_async(timeout time = {})
    {
        return detail::later<raftcore_group_close_async, void>(raw(), detail::milliseconds(time));
    }
    /// Closes the group, and permanently deletes its data on this host.
    result<> delete_data(timeout time = {})
    {
        return detail::act<raftcore_group_delete>(raw(), detail::milliseconds(time));
    }
    std::future<result<>> delete_data_async(timeout time = {})
    {
        return detail::later<raftcore_group_delete_async, void>(raw(), detail::milliseconds(time));
    }

    /// The state of the group as a JSON object.
    result<buffer> state_json() const { return detail::fill<raftcore_group_status_json>(raw()); }
    result<group_state> state() const
    {
        return detail::make<raftcore_group_status, group_state>(raw());
    }

private:
    detail::group_handle raw_;
};

} // namespace raftcore

#endif
