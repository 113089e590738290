/// Runs an application function while this member is the leader. Part of raftcore_host.hpp.
#ifndef RAFTCORE_LEADER_TASK_HPP
#define RAFTCORE_LEADER_TASK_HPP

#include <raftcore/calls.hpp>

#include <condition_variable>
#include <mutex>
#include <stop_token>
#include <thread>

namespace raftcore {

/// Signals the leader-only function passed to group::lead that it should return.
class stop_signal {
public:
    bool stop_requested() const
    {
        const std::lock_guard lock(mutex_);
        return is_set_;
    }
    /// Blocks until a stop is requested.
    void wait() const
    {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [this] { return is_set_; });
    }
    /// Blocks until a stop is requested or `time` has passed. Returns whether a stop was requested.
    bool wait_for(std::chrono::milliseconds time) const
    {
        std::unique_lock lock(mutex_);
        return changed_.wait_for(lock, detail::for_clock(time), [this] { return is_set_; });
    }
    /// Asks the leader-only function to stop. That function cannot call this method itself, because
    /// it receives a const stop_signal.
    void request_stop()
    {
        const std::lock_guard lock(mutex_);
        is_set_ = true;
        changed_.notify_all();
    }

private:
    mutable std::mutex mutex_;
    mutable std::condition_variable changed_;
    bool is_set_ = false;
};

/// A function that runs only on the leader. It is called once in each term in which this member
/// leads. Calls never overlap, and they may block. If the function throws, the exception is written
/// to standard error. After such a failure, the member transfers leadership or begins a new term.
/// The leader of the new term then calls its own function, which retries the work.
///
/// A member notices only after a delay that it has lost leadership, so two members can work at the
/// same time for a moment. Pass the term to other systems as a fencing token.
using leader_function = std::function<void(uint64_t term, const stop_signal &stop)>;

namespace detail {
/// Watches the leadership of a group, and starts and stops the leader-only function.
class leader_watch : public std::enable_shared_from_this<leader_watch> {
public:
    /// Runs until `cancel` is set or the group closes. Returns only after `work` has returned.
    void run(raftcore_group *group, const leader_function &work, const std::stop_token &cancel)
    {
        while (const uint64_t term = next_term(group, 0, cancel)) {
            stop_signal stop;
            const std::jthread worker([&] {
                bool has_returned = false;
                notify("the leader's work", [&] { work(term, stop), has_returned = true; });
                if (!has_returned) raftcore_binding_report_failed_task(group, term);
            });
            next_term(group, term, cancel);
            stop.request_stop();
        }
    }

private:
    /// Waits for this member to gain or lose leadership. The result is the current term if this
    /// member leads, and 0 otherwise. The call returns once that result differs from `known`.
    /// Returns 0 once `cancel` is set. Also returns 0 once the group has closed, because the member
    /// then does not lead.
    uint64_t next_term(raftcore_group *group, uint64_t known, const std::stop_token &cancel)
    {
        std::unique_lock lock(mutex_);
        while (!cancel.stop_requested()) {
            answer_.reset();
            // The callback locks `mutex_` and may run inside the async call, so unlock first. The
            // callback may also run after this thread has exited, so it holds a shared pointer to
            // this object.
            lock.unlock();
            start<raftcore_group_watch_leadership_async, uint64_t, uint64_t>(
                [self = shared_from_this()](const result<uint64_t> &got) { self->receive(got); },
                group, known, uint32_t());
            const uint64_t call = raftcore_binding_take_call();
            lock.lock();
            changed_.wait(lock, cancel, [this] { return answer_.has_value(); });
            if (cancel.stop_requested()) {
                raftcore_binding_cancel(group, call);
                break;
            }
            if (answer_->ok()) return **answer_;
            const status why = answer_->error().status();
            const bool is_overdue = why == RAFTCORE_ERR_OUTCOME_UNKNOWN;
            if (is_overdue ? known != 0 : why != RAFTCORE_ERR_NOT_ACCEPTED) break;
            // A busy host refuses the call immediately, so pause before the next attempt.
            changed_.wait_for(lock, cancel, timeout(10), [] { return false; });
        }
        return 0;
    }
    void receive(const result<uint64_t> &got)
    {
        const std::lock_guard lock(mutex_);
        answer_ = got;
        changed_.notify_all();
    }

    std::mutex mutex_;
    std::condition_variable_any changed_;
    std::optional<result<uint64_t>> answer_;
};
} // namespace detail

/// The handle that group::lead returns. Its destructor signals the leader-only function to stop and
/// waits for that function to return. The function must therefore not destroy this handle.
class leader_task {
    friend class group;
    leader_task(detail::group_handle handle, leader_function function)
        : thread_([watch = std::make_shared<detail::leader_watch>(), own = std::move(handle),
                   work = std::move(function)](const std::stop_token &cancel) {
              watch->run(own.get(), work, cancel);
          })
    {
    }

    std::jthread thread_;
};

} // namespace raftcore

#endif
