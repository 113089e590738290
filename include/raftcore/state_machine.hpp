/// What a host replicates. Part of raftcore_host.hpp.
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

/// The place of a command in the history of its group: the same on all members.
struct position {
    /// The number of the command, counted from one.
    uint64_t index;
    /// When the leader took it, since 1970. It never goes back.
    std::chrono::microseconds time;
};

/// A command of a batch. Its data is valid during the call.
struct committed_command {
    std::string_view data;
    position at;
};

/// What became of a command: a text is the answer to its caller.
class applied {
public:
    applied(std::string answer) : data_(std::move(answer)) {}
    applied(const char *answer) : data_(answer) {}
    /// The command is refused, and nothing was changed.
    static applied rejected(std::string why) { return {RAFTCORE_ERR_REJECTED, std::move(why)}; }
    /// Something failed that the other members may not see: this member stops, and says why.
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
/// Says that a group has or has had a state machine. It belongs to the object, not to its value.
struct use_mark {
    use_mark() = default;
    use_mark(const use_mark &) noexcept {}
    use_mark &operator=(const use_mark &) noexcept { return *this; }
    std::atomic<bool> is_set{false};
};
inline void claim(state_machine &machine, uint64_t group) noexcept;

/// Runs a function of the program. The text of an exception goes to `report`.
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
        report("an exception that is no std::exception");
    }
#endif
}
} // namespace detail

/// The replicated part of a program. All members apply the same commands in the same order, so
/// apply must depend on nothing else. The functions are called one at a time, on any thread of the
/// host. Those of different groups can run at the same time, unless the host has single_thread.
///
/// The text of an exception is reported. One that leaves `read` goes to the caller, as
/// RAFTCORE_ERR_REJECTED. After one from `save`, `freeze` or its function, the snapshot is tried
/// again later. After one from `state_digest`, this member gives no digest. Any other exception
/// stops this member.
///
/// Views and streams that a function gets are valid until it returns. Each opening of a group needs
/// a new state machine: one that is used again gets a warning on standard error.
class state_machine {
public:
    virtual ~state_machine() = default;
    /// Applies a command.
    virtual applied apply(std::string_view command, position at) = 0;
    /// Applies commands that were committed together, and appends a result for each, in order, to
    /// the empty `results`. It may stop after one that has failed. Override it where a batch is
    /// cheaper, such as one transaction; the host never calls `apply` itself.
    ///
    /// Append each result before the next command begins: after an exception, the results so far
    /// go to their callers, and the first command without one is named as the failed one. If all
    /// have one, the batch has failed as a whole: no result counts, and no command is named,
    /// unless it has a session or a request id: such a command is a batch of its own.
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
    /// Writes the whole state.
    virtual void save(std::ostream &out) const = 0;
    /// Replaces the whole state by one that was saved, on this member or another.
    virtual void restore(std::istream &in) = 0;

    /// Returns a point-in-time copy of the state: a function that writes what `save` would, on
    /// another thread, while commands go on. Return an empty one if there is no cheap copy.
    virtual std::function<void(std::ostream &)> freeze() const { return {}; }

    /// When `on_deadline` is to be called next, since 1970. It must depend on the state alone.
    virtual std::optional<std::chrono::microseconds> next_deadline() const noexcept { return {}; }
    /// Handles everything that is due at `at.time`, so that the next deadline is later. All members
    /// call it at the same place among the commands, and it has an index of its own.
    virtual void on_deadline([[maybe_unused]] position at) {}

    /// Whether it has a durable state of its own, and the next two functions.
    virtual bool is_durable() const { return false; }
    /// Makes everything that was applied durable, together with `mark`, in one transaction.
    virtual void persist([[maybe_unused]] std::string_view mark) {}
    /// The mark of the last `persist` that succeeded; empty: there was none.
    virtual std::string persisted() { return {}; }

    /// The latest version of the state machine that this program supports. It is asked once.
    virtual uint32_t machine_version() const { return 1; }
    /// Tells the version that is in force for all later calls; see raftcore_on_version_fn. It is 1
    /// until the first call, and may come several times with one version.
    virtual void on_version([[maybe_unused]] uint32_t version) {}
    /// Bytes that are equal for equal states, for group::verify. Without them the host hashes what
    /// `save` writes, which is wrong for a state with an unordered container.
    virtual std::optional<std::string> state_digest() const { return {}; }

private:
    friend void detail::claim(state_machine &, uint64_t) noexcept;
    detail::use_mark raftcore_use_;
};

namespace detail {
/// Runs a receiver of the program. Nobody waits for it, so an exception goes to standard error.
template <class Act> void notify(const char *receiver, Act act) noexcept
{
    catching(act, [receiver](const char *why) {
        std::fprintf(stderr, "raftcore: %s threw an exception: %s\n", receiver, why);
    });
}

/// Writes to an output of C's.
class output_buffer : public std::streambuf {
public:
    explicit output_buffer(raftcore_output *out) : out_(out) { setp(room_, room_ + sizeof room_); }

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
        setp(room_, room_ + sizeof room_);
        return raftcore_output_write(out_, room_, size, nullptr) == RAFTCORE_OK ? 0 : -1;
    }
    raftcore_output *out_;
    char room_[4096];
};

/// Reads from an input of C's.
class input_buffer : public std::streambuf {
public:
    explicit input_buffer(raftcore_input *in) : in_(in) {}

private:
    int_type underflow() override
    {
        size_t size = 0;
        // After an error the size stays zero, and the library fails the restore.
        raftcore_input_read(in_, room_, sizeof room_, &size, nullptr);
        setg(room_, room_, room_ + size);
        return size == 0 ? traits_type::eof() : traits_type::to_int_type(room_[0]);
    }
    raftcore_input *in_;
    char room_[4096];
};

/// What C calls for a state_machine. It keeps the answers to the last batch.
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
        out.freeze = freeze;
        out.save_frozen = save_frozen;
        out.free_frozen = [](void *it) noexcept { delete static_cast<picture *>(it); };
        out.next_deadline = next_deadline;
        out.on_deadline = on_deadline;
        out.on_version = on_version;
        out.state_digest = state_digest;
        out.machine_version = self->machine_->machine_version();
        if (self->machine_->is_durable()) {
            out.persist = persist;
            out.persisted = persisted;
        }
        return out;
    }

private:
    using picture = std::function<void(std::ostream &)>;

    static state_machine &of(void *it) noexcept
    {
        return *static_cast<machine_adapter *>(it)->machine_;
    }
    static position position_of(const raftcore_command &command) noexcept
    {
        return {command.index, std::chrono::microseconds(command.time_us)};
    }
    static void fail(const char *why) noexcept { raftcore_state_machine_fail(why, nullptr); }
    /// Runs a function of the program, and fails the call of C with the text of its exception.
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
    template <class Save> static status save_with(raftcore_output *to, const Save &save) noexcept
    {
        return guarded([&] {
            output_buffer buffer(to);
            std::ostream out(&buffer);
            save(out);
            if (!out.flush()) fail("it left its stream in a failed state");
        });
    }

    /// With a wrong number of results, a caller could get the result of another command.
    static void check_count(const std::vector<applied> &results, size_t commands)
    {
        const size_t count = results.size();
        if (count == commands) return;
        for (const applied &one : results)
            if (count < commands && one.status() == RAFTCORE_ERR_STORAGE) return;
        const std::string why = "it gave " + std::to_string(count) + " results for " +
                                std::to_string(commands) + " commands, so no result counts";
        fail(why.c_str());
    }
    static void apply_many(void *it, const raftcore_commands *batch, raftcore_applied *out) noexcept
    {
        machine_adapter &self = *static_cast<machine_adapter *>(it);
        std::vector<applied> &results = self.results_;
        results.clear();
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
        // For C, 0 means that there is none.
        return !time ? 0 : time->count() < 1 ? 1 : static_cast<uint64_t>(time->count());
    }
    static status on_deadline(void *it, const raftcore_command *at) noexcept
    {
        return guarded([=] { of(it).on_deadline(position_of(*at)); });
    }
    static status on_version(void *it, uint32_t version) noexcept
    {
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
        return guarded([=] {
            input_buffer buffer(from);
            std::istream in(&buffer);
            of(it).restore(in);
        });
    }
    static void *freeze(void *it) noexcept
    {
        picture *kept = nullptr;
        guarded([&] {
            if (picture taken = of(it).freeze()) kept = new picture(std::move(taken));
        });
        return kept;
    }
    static status save_frozen(void *it, raftcore_output *to) noexcept
    {
        return save_with(to, *static_cast<picture *>(it));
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
