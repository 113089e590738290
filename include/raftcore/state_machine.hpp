/// The state machine interface that a host replicates. Part of raftcore_host.hpp.
#ifndef RAFTCORE_STATE_MACHINE_HPP
#define RAFTCORE_STATE_MACHINE_HPP

#include <raftcore/views.hpp>
#include <raftcore_host.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <functional>
#include <istream>
#include <memory>
#include <ostream>
#include <streambuf>
#include <string>
#include <vector>

namespace raftcore {

/// The index, timestamp and term of a command, which are the same on all members.
struct position {
    /// The command's index, counted from one.
    uint64_t index;
    /// The time since 1970 at which the leader accepted the command. It never decreases.
    std::chrono::microseconds time;
    /// The Raft term of the command's log entry. A restore or a recovery from a lost quorum reuses
    /// indexes, but the pair of term and index always rises: use it as a fencing token.
    uint64_t term = 0;
};

/// One of the commands passed to `apply_many`. Its data is valid only during that call.
struct committed_command {
    std::string_view data;
    position at;
};

/// The outcome of applying a command. A string converts implicitly to a successful outcome. The
/// caller that proposed the command receives that string as the result.
class applied {
public:
    applied(std::string answer) : data_(std::move(answer)) {}
    applied(const char *answer) : data_(answer) {}
    /// Rejects the command. The state must be unchanged.
    static applied rejected(std::string why) { return {RAFTCORE_ERR_REJECTED, std::move(why)}; }
    /// Reports a local failure that other members may not have. This member stops and reports the
    /// reason.
    static applied failed(std::string why) { return {RAFTCORE_ERR_STORAGE, std::move(why)}; }

    raftcore::status status() const noexcept { return status_; }
    const std::string &data() const noexcept { return data_; }

private:
    applied(raftcore::status status, std::string data) : status_(status), data_(std::move(data)) {}
    raftcore::status status_ = RAFTCORE_OK;
    std::string data_;
};

class state_machine;

namespace detail {
/// Records whether a state machine object was given to a group, and whether that has changed
/// it. Copying the state machine does not copy the flags.
struct use_mark {
    use_mark() = default;
    use_mark(const use_mark &) noexcept {}
    use_mark &operator=(const use_mark &) noexcept { return *this; }
    std::atomic<bool> is_claimed{false};
    std::atomic<bool> is_changed{false};
};
inline use_mark &use_of(state_machine &machine) noexcept;
inline bool has_readable_table(const state_machine &machine) noexcept;

/// Runs application code, and passes the message of any exception to `report`.
template <class Act, class Report>
void catching(Act act, [[maybe_unused]] Report report) noexcept
{
#ifdef RAFTCORE_NO_EXCEPTIONS
    act();
#else
    try {
        act();
    } catch (const std::exception &e) {
        report(e.what());
    } catch (...) {
        report("an exception that is not a std::exception");
    }
#endif
}
} // namespace detail

/// The replicated part of an application. All members apply the same commands in the same order, so
/// `apply` must depend only on those commands. The host calls one function at a time, on any of its
/// threads. State machines of different groups can run concurrently, unless the host option
/// single_thread is set.
///
/// If a state machine function throws, the exception's message is reported. An exception from
/// `read` goes to the caller, as RAFTCORE_ERR_REJECTED. After an exception from `save`, `freeze` or
/// the function that `freeze` returned, the snapshot is retried later. After an exception from
/// `state_digest`, `freeze_digest` or the function that it returned, this member reports no digest.
/// Any other exception stops this member.
///
/// Views and streams passed to a state machine function are valid until that function returns. Use
/// a new state machine each time a group is opened. Reusing one prints a warning on standard error.
class state_machine {
public:
    virtual ~state_machine() = default;
    /// Applies a command.
    virtual applied apply(std::string_view command, position at) = 0;
    /// Applies consecutive commands; each member forms its own batches. Appends one result per
    /// command, in order, to `results`, which starts empty. It may stop after a command that
    /// failed. Override it if a batch is cheaper, for example as one transaction. The host calls
    /// only this function, never `apply` directly.
    ///
    /// `apply_many` must append each result before it starts the next command. If it throws, the
    /// results appended so far go to their callers. The first command without a result is then
    /// reported as failed. If it throws after appending the last result, all results are discarded
    /// and the batch fails as a whole. No particular command is then reported as failed, unless it
    /// has a session or a request id: such a command is always alone in its batch.
    virtual void apply_many(const std::vector<committed_command> &commands,
                            std::vector<applied> &results)
    {
        for (const committed_command &next : commands) {
            detail::catching([&] { results.push_back(apply(next.data, next.at)); },
                             [&](const char *why) { results.push_back(applied::failed(why)); });
            if (results.back().status() == RAFTCORE_ERR_STORAGE) return;
        }
    }
    /// Answers a query.
    virtual std::string read([[maybe_unused]] std::string_view query) const { return {}; }
    /// Writes the whole state, for a snapshot. Snapshot streams have the global locale, which can
    /// differ between members: imbue `std::locale::classic()` before `<<` or `>>` of a number.
    virtual void save(std::ostream &out) const = 0;
    /// Replaces the whole state by one that was saved, on this member or another. This member stops
    /// if `in` is then bad, or has failed before its end.
    virtual void restore(std::istream &in) = 0;

    /// Captures a point-in-time copy of the state, and returns a function that writes the copy in
    /// the format of `save`. That function runs on another thread while further commands are
    /// applied. Return an empty function if the state cannot be copied cheaply. The host keeps this
    /// state machine alive until it has destroyed the function. It may never call the function, so
    /// release the copy in the destructor of something that the function has captured.
    virtual std::function<void(std::ostream &)> freeze() const { return {}; }

    /// Returns the time since 1970 at which the host should next call `on_deadline`. The result
    /// must depend only on the replicated state, and the call must not change that state.
    virtual std::optional<std::chrono::microseconds> next_deadline() const noexcept { return {}; }
    /// The state machine's timer callback: handles all work that is due at `at.time`. Afterwards
    /// `next_deadline` should return a later time. The host calls `on_deadline` at the same
    /// position in the command sequence on all members. Like a command, each call has its own
    /// index.
    virtual void on_deadline([[maybe_unused]] position at) {}

    /// Whether the state machine has its own durable storage, and implements `persist` and
    /// `persisted`. A class that overrides only some of the three is refused.
    virtual bool is_durable() const { return false; }
    /// Makes all applied commands durable, together with `mark` (the host's record of how far it
    /// has applied), in one transaction.
    virtual void persist([[maybe_unused]] std::string_view mark) {}
    /// Returns the `mark` argument of the last successful `persist`, or an empty string if there
    /// was none.
    virtual std::string persisted() { return {}; }

    /// The latest version of the state machine that this program supports. The host calls this
    /// once.
    virtual uint32_t machine_version() const { return 1; }
    /// Announces the state machine version that is in effect for all later calls; see
    /// raftcore_on_version_fn. The version is 1 until the first call, and the same version may be
    /// announced several times.
    virtual void on_version([[maybe_unused]] uint32_t version) {}
    /// Returns a digest of the state for group::verify. Equal states must give equal digests. If
    /// this method returns no value, the host hashes the output of `save` instead. That hash can
    /// differ for equal states if the state has an unordered container.
    virtual std::optional<std::string> state_digest() const { return {}; }
    /// Like `freeze`, but for group::verify, so that commands need not wait for a digest. The
    /// returned function runs on another thread, and writes the bytes that `state_digest` would
    /// return now, or else those of `save`. So a class without `state_digest` can return
    /// `freeze()`; the host never does that by itself. If the function is empty, the host calls
    /// `state_digest` or `save`.
    ///
    /// Each pending check holds a copy, up to 16 beside the snapshot's, so let the copies share
    /// their values with the state. The host may destroy a function without calling it. Closing the
    /// group or the host makes the function's writes fail, and waits until it returns.
    virtual std::function<void(std::ostream &)> freeze_digest() const { return {}; }

private:
    friend detail::use_mark &detail::use_of(state_machine &) noexcept;
    friend bool detail::has_readable_table(const state_machine &) noexcept;
    virtual void raftcore_never_overridden() const {}
    detail::use_mark raftcore_use_;
};

namespace detail {
inline use_mark &use_of(state_machine &machine) noexcept { return machine.raftcore_use_; }

/// Runs an application callback. Any exception from it is written to standard error, because no
/// caller could catch it.
template <class Act> void notify(const char *receiver, Act act) noexcept
{
    catching(act, [receiver](const char *why) {
        std::fprintf(stderr, "raftcore: %s threw an exception: %s\n", receiver, why);
    });
}

/// A stream buffer that writes to a raftcore_output.
class output_buffer : public std::streambuf {
public:
    /// Unless `is_buffered` is set, it holds back one byte at most, so a failure shows promptly.
    output_buffer(raftcore_output *out, bool is_buffered) : out_(out)
    {
        setp(room_, room_ + (is_buffered ? sizeof room_ : 1));
    }

private:
    int_type overflow(int_type next) override
    {
        if (sync() != 0) return traits_type::eof();
        return next == traits_type::eof() ? traits_type::not_eof(next) : sputc(char(next));
    }
    std::streamsize xsputn(const char *data, std::streamsize size) override
    {
        if (size < epptr() - pptr()) return std::streambuf::xsputn(data, size);
        if (sync() != 0) return 0;
        const status done = raftcore_output_write(out_, data, static_cast<size_t>(size), nullptr);
        return done == RAFTCORE_OK ? size : 0;
    }
    int sync() override
    {
        const size_t size = static_cast<size_t>(pptr() - pbase());
        setp(pbase(), epptr());
        return raftcore_output_write(out_, room_, size, nullptr) == RAFTCORE_OK ? 0 : -1;
    }
    raftcore_output *out_;
    char room_[4096];
};

/// A stream buffer that reads from a raftcore_input.
class input_buffer : public std::streambuf {
public:
    explicit input_buffer(raftcore_input *in) : in_(in) {}

private:
    int_type underflow() override
    {
        size_t size = 0;
        // The status can be ignored. After an error, `size` stays zero, so the stream reports its
        // end. The library itself then reports the restore as failed.
        raftcore_input_read(in_, room_, sizeof room_, &size, nullptr);
        setg(room_, room_, room_ + size);
        return size == 0 ? traits_type::eof() : traits_type::to_int_type(room_[0]);
    }
    raftcore_input *in_;
    char room_[4096];
};

/// Implements the C callbacks for a state_machine. It keeps the results of the last batch alive.
class machine_adapter {
public:
    explicit machine_adapter(std::shared_ptr<state_machine> machine) : machine_(std::move(machine))
    {
    }

    static raftcore_state_machine table(machine_adapter *self)
    {
        raftcore_state_machine out{};
        out.struct_size = sizeof out;
        out.user_data = self;
        out.apply_many = apply_many;
        out.read = read;
        out.save = save;
        out.restore = restore;
        out.finalizer = [](void *it) noexcept { delete static_cast<machine_adapter *>(it); };
        out.freeze = freeze<&state_machine::freeze, true>;
        out.save_frozen = save_frozen;
        out.free_frozen = [](void *it) noexcept { delete static_cast<frozen_state *>(it); };
        out.next_deadline = next_deadline;
        out.on_deadline = on_deadline;
        out.on_version = on_version;
        out.state_digest = state_digest;
        out.freeze_digest = freeze<&state_machine::freeze_digest, false>;
        out.machine_version = self->machine_->machine_version();
        if (self->machine_->is_durable()) {
            out.persist = persist;
            out.persisted = persisted;
        }
        return out;
    }

private:
    using writer = std::function<void(std::ostream &)>;
    struct frozen_state {
        writer write;
        /// A buffer would hide from a slow digest that the host is closing, and waits for it.
        bool is_buffered;
    };

    static state_machine &of(void *it) noexcept
    {
        return *static_cast<machine_adapter *>(it)->machine_;
    }
    static void note_change(void *it) noexcept
    {
        use_of(of(it)).is_changed.store(true, std::memory_order_relaxed);
    }
    static position position_of(const raftcore_command &command) noexcept
    {
        return {command.index, std::chrono::microseconds(command.time_us), command.term};
    }
    static void fail(const char *why) noexcept { raftcore_state_machine_fail(why, nullptr); }
    /// Runs application code. If that throws, it fails the C callback with the exception's message.
    template <class Act> static status guarded(Act act) noexcept
    {
        status done = RAFTCORE_ERR_STORAGE;
        catching([&] { act(), done = RAFTCORE_OK; }, fail);
        return done;
    }
    static status write(raftcore_output *to, std::string_view text) noexcept
    {
        return raftcore_output_write(to, text.data(), text.size(), nullptr);
    }
    template <class Save>
    static status save_with(raftcore_output *to, const Save &save, bool is_buffered = true) noexcept
    {
        return guarded([&] {
            output_buffer buffer(to, is_buffered);
            std::ostream out(&buffer);
            save(out);
            if (!out.flush()) fail("the state machine left its stream in a failed state");
        });
    }

    /// Fails the batch if `apply_many` returned the wrong number of results, because a caller could
    /// then get another command's result. Fewer results are allowed if a command failed.
    static void check_count(const std::vector<applied> &results, size_t commands)
    {
        const size_t count = results.size();
        if (count == commands) return;
        for (const applied &one : results)
            if (count < commands && one.status() == RAFTCORE_ERR_STORAGE) return;
        const std::string why = "it returned " + std::to_string(count) + " results for " +
                                std::to_string(commands) + " commands, so no result is used";
        fail(why.c_str());
    }
    static void apply_many(void *it, const raftcore_commands *batch, raftcore_applied *out) noexcept
    {
        machine_adapter &self = *static_cast<machine_adapter *>(it);
        std::vector<applied> &results = self.results_;
        results.clear();
        note_change(it);
        catching(
            [&] {
                self.commands_.clear();
                for (const raftcore_command &next : view<raftcore_command>(*batch))
                    self.commands_.push_back({text(next.data), position_of(next)});
                self.machine_->apply_many(self.commands_, results);
                check_count(results, batch->count);
            },
            [&](const char *why) {
                if (results.size() >= batch->count) return fail(why);
                results.push_back(applied::failed(why));
            });
        for (size_t i = 0; i < batch->count && i < results.size(); i++) {
            out[i].status = results[i].status();
            out[i].data = bytes_view(results[i].data());
        }
    }
    static void read(void *it, raftcore_slice query, raftcore_output *answer) noexcept
    {
        guarded([=] { write(answer, of(it).read(text(query))); });
    }
    static uint64_t next_deadline(void *it) noexcept
    {
        const auto time = of(it).next_deadline();
        // In the C API, 0 means "no deadline". So if a deadline is set but its time is 0 or less,
        // return 1.
        return !time ? 0 : time->count() < 1 ? 1 : static_cast<uint64_t>(time->count());
    }
    static status on_deadline(void *it, const raftcore_command *at) noexcept
    {
        note_change(it);
        return guarded([=] { of(it).on_deadline(position_of(*at)); });
    }
    static status on_version(void *it, uint32_t version) noexcept
    {
        note_change(it);
        return guarded([=] { of(it).on_version(version); });
    }
    static status state_digest(void *it, raftcore_output *to) noexcept
    {
        std::optional<std::string> digest;
        const status done = guarded([&] { digest = of(it).state_digest(); });
        if (done != RAFTCORE_OK) return done;
        return digest ? write(to, *digest) : RAFTCORE_ERR_UNAVAILABLE;
    }
    static status save(void *it, raftcore_output *to) noexcept
    {
        return save_with(to, [it](std::ostream &out) { of(it).save(out); });
    }
    static status restore(void *it, raftcore_input *from) noexcept
    {
        note_change(it);
        return guarded([=] {
            input_buffer buffer(from);
            std::istream in(&buffer);
            of(it).restore(in);
            // A loop that reads until the end fails there, and is correct.
            if (in.bad() || (in.fail() && !in.eof()))
                fail("it left its stream failed before the snapshot's end: let it read all that "
                     "`save` wrote, in the same locale, or call `clear` after an intended failure");
        });
    }
    template <writer (state_machine::*take)() const, bool is_buffered>
    static void *freeze(void *it) noexcept
    {
        frozen_state *kept = nullptr;
        guarded([&] {
            if (writer taken = (of(it).*take)())
                kept = new frozen_state{std::move(taken), is_buffered};
        });
        return kept;
    }
    static status save_frozen(void *it, raftcore_output *to) noexcept
    {
        const auto &frozen = *static_cast<frozen_state *>(it);
        return save_with(to, frozen.write, frozen.is_buffered);
    }
    static status persist(void *it, raftcore_slice mark) noexcept
    {
        return guarded([=] { of(it).persist(text(mark)); });
    }
    static status persisted(void *it, raftcore_output *mark) noexcept
    {
        return guarded([=] { write(mark, of(it).persisted()); });
    }

    std::shared_ptr<state_machine> machine_;
    std::vector<committed_command> commands_;
    std::vector<applied> results_;
};
} // namespace detail

} // namespace raftcore

#endif
