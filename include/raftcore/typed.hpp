/// Commands, results and reads that use the application's own types. Part of raftcore_host.hpp.
#ifndef RAFTCORE_TYPED_HPP
#define RAFTCORE_TYPED_HPP

#include <raftcore/host.hpp>

namespace raftcore {

namespace detail {
/// The prefix of the placeholder for a result that cannot be encoded. The reason follows. The Go
/// binding writes the same bytes.
inline constexpr std::string_view unencodable = "\xffraftcore: the result cannot be encoded: ";
} // namespace detail

/// A state machine whose commands and results are typed values. Result may be void. Command and
/// Result must be default constructible, and Codec must provide these two functions for each:
///
///     static std::string encode(const T &value);
///     static bool decode(std::string_view bytes, T &value);
///
/// The codec's `encode` and `decode` may be templates built on a serialisation library, and may
/// throw. This member stops if it cannot decode a committed command. It must not ignore the
/// command, because members with a newer application version may have applied it. If a result
/// cannot be encoded or decoded, its command is applied, and only the caller gets an error.
template <class Command, class Result, class Codec>
class typed_state_machine : public state_machine {
public:
    using command_type = Command;
    using result_type = Result;
    using codec_type = Codec;

    /// Applies a command. To refuse the command, return `rejected(why)` before changing any state.
    /// Any other error stops this member.
    virtual result<Result> execute(const Command &command, position at) = 0;

    applied apply(std::string_view bytes, position at) final
    {
        Command command{};
        bool is_decoded = false;
        std::string reason;
        detail::catching([&] { is_decoded = Codec::decode(bytes, command); },
                         [&](const char *why) { reason = std::string(": ") + why; });
        // Keep the words "command N cannot be decoded": raft-host/src/engine/failure.rs matches
        // them. For this error, the host advises the operator to run a program that knows the
        // command, rather than to skip the command.
        if (!is_decoded)
            return applied::failed("command " + std::to_string(at.index) + " cannot be decoded" +
                                   reason + "; run a program that knows this command");
        const result<Result> done = execute(command, at);
        if (!done && done.error().status() == RAFTCORE_ERR_REJECTED)
            return applied::rejected(done.error().message());
        if (!done) return applied::failed(done.error().message());
        // The state has changed, so a result that cannot be encoded must not reject the command.
        // Nor may it fail the command: every member would stop, and again at each restart.
        applied encoded = std::string();
        if constexpr (!std::is_void_v<Result>)
            detail::catching(
                [&] { encoded = Codec::encode(*done); },
                [&](const char *why) { encoded = std::string(detail::unencodable) + why; });
        return encoded;
    }

protected:
    static error rejected(std::string_view why) { return error(RAFTCORE_ERR_REJECTED, why); }
};

/// A group whose state machine is a Machine, which derives from typed_state_machine. `propose`
/// takes a typed command instead of bytes, and `read` takes a function that receives a const
/// reference to the Machine.
template <class Machine> class typed_group : public group {
    using command = Machine::command_type;
    using value = Machine::result_type;
    using codec = Machine::codec_type;
    using receiver = std::function<void(result<value>)>;
    template <class F> using read_value = detail::read_value<F, const Machine &>;

public:
    /// Opens a group with its state machine.
    static result<typed_group> open(host &on, uint64_t id, const std::shared_ptr<Machine> &machine)
    {
        auto opened = open_many(on, {{id, machine}});
        if (!opened) return opened.error();
        return std::move(opened->front());
    }
    /// Opens many typed groups at once, like host::open_groups.
    static result<std::vector<typed_group>>
    open_many(host &on, const std::vector<basic_new_group<Machine>> &wanted)
    {
        detail::check_functions<Machine>();
        std::vector<new_group> untyped;
        for (const auto &it : wanted) untyped.push_back({it.id, lend(it.machine), it.members});
        result<std::vector<group>> opened = on.open_groups(untyped);
        if (!opened) return opened.error();
        std::vector<typed_group> groups;
        for (size_t i = 0; i < wanted.size(); i++) {
            const std::shared_ptr<Machine> lent(untyped[i].machine, wanted[i].machine.get());
            groups.push_back(typed_group(std::move((*opened)[i]), lent));
        }
        return result<std::vector<typed_group>>(std::move(groups));
    }

    /// As group::propose. Fails with RAFTCORE_ERR_MISUSE if the codec cannot encode the command, or
    /// cannot decode the resulting bytes. Fails with RAFTCORE_ERR_OUTCOME_UNKNOWN if the command
    /// was applied, but the codec cannot encode or decode its result.
    result<value> propose(const command &it, timeout time = {})
    {
        const answer bytes = encode(it);
        return decode(bytes ? group::propose(*bytes, time) : bytes);
    }
    std::future<result<value>> propose_async(const command &it, timeout time = {})
    {
        return detail::promise_of<value>([&](auto receive) { propose_with(it, receive, time); });
    }
    void propose_with(const command &it, receiver receive, timeout time = {})
    {
        const answer bytes = encode(it);
        if (!bytes) return detail::deliver<value>(receive, bytes.error());
        group::propose_with(*bytes, decoding(std::move(receive)), time);
    }

    result<value> propose_once(bytes_view request_id, const command &it, timeout time = {})
    {
        const answer bytes = encode(it);
        return decode(bytes ? group::propose_once(request_id, *bytes, time) : bytes);
    }
    std::future<result<value>> propose_once_async(bytes_view request_id, const command &it,
                                                  timeout time = {})
    {
        return detail::promise_of<value>(
            [&](auto receive) { propose_once_with(request_id, it, receive, time); });
    }
    void propose_once_with(bytes_view request_id, const command &it, receiver receive,
                           timeout time = {})
    {
        const answer bytes = encode(it);
        if (!bytes) return detail::deliver<value>(receive, bytes.error());
        group::propose_once_with(request_id, *bytes, decoding(std::move(receive)), time);
    }

    /// As group::read_fn, with the state machine as the function's argument.
    template <class F> result<read_value<F>> read(F function, timeout time = {})
    {
        return flatten<F>(read_fn(with_machine(std::move(function)), time));
    }
    template <class F> std::future<result<read_value<F>>> read_async(F function, timeout time = {})
    {
        return detail::promise_of<read_value<F>>(
            [&](auto receive) { read_with(std::move(function), receive, time); });
    }
    template <class F>
    void read_with(F function, std::function<void(result<read_value<F>>)> receive,
                   timeout time = {})
    {
        auto take = [to = std::move(receive)](result<result<read_value<F>>> got) {
            detail::deliver(to, flatten<F>(std::move(got)));
        };
        read_fn_with(with_machine(std::move(function)), std::move(take), time);
    }

    result<typed_group> local(uint64_t min_index = 0) const
    {
        result<group> other = group::local(min_index);
        if (!other) return other.error();
        return typed_group(std::move(*other), machine_);
    }

private:
    template <class, class> friend class simulation;

    typed_group(group opened, std::weak_ptr<const Machine> machine) noexcept
        : group(std::move(opened)), machine_(std::move(machine))
    {
    }
    /// Returns a shared_ptr to `machine` that has its own reference count. The host holds this
    /// pointer, so the count drops to zero when the group closes. Weak pointers made from it then
    /// expire, even if the application still holds the state machine.
    static std::shared_ptr<Machine> lend(std::shared_ptr<Machine> machine)
    {
        return {machine.get(), [machine](Machine *) mutable { machine.reset(); }};
    }

    /// Runs a codec operation `act`, which returns whether it succeeded.
    template <class Act> static result<> coding(raftcore::status kind, const char *failure, Act act)
    {
        bool is_done = false;
        std::string reason;
        detail::catching([&] { is_done = act(); },
                         [&](const char *why) { reason = std::string(": ") + why; });
        if (is_done) return {};
        return error(kind, failure + reason);
    }
    /// Encodes a command and checks that the bytes can be decoded, because an undecodable command
    /// would stop all members.
    static answer encode(const command &it)
    {
        std::string bytes;
        const char *const failure = "the codec cannot encode this command or decode it";
        const result<> done = coding(RAFTCORE_ERR_MISUSE, failure, [&] {
            command again{};
            bytes = codec::encode(it);
            return codec::decode(bytes, again);
        });
        if (!done) return done.error();
        return bytes;
    }
    static result<value> decode(const answer &got)
    {
        if (!got) return got.error();
        if constexpr (std::is_void_v<value>) {
            return {};
        } else {
            // The error is not a misuse, because that kind promises that nothing was changed.
            if (got->starts_with(detail::unencodable))
                return error(RAFTCORE_ERR_OUTCOME_UNKNOWN,
                             "the command was applied, but its result cannot be encoded: " +
                                 got->substr(detail::unencodable.size()));
            value out{};
            const result<> done = coding(RAFTCORE_ERR_OUTCOME_UNKNOWN,
                                         "the command was applied, but the codec cannot decode "
                                         "its result",
                                         [&] { return codec::decode(*got, out); });
            if (!done) return done.error();
            return result<value>(std::move(out));
        }
    }
    static answer_function decoding(receiver receive)
    {
        return [to = std::move(receive)](const answer &got) { detail::deliver(to, decode(got)); };
    }

    template <class F> auto with_machine(F function) const
    {
        return [weak = machine_, call = std::move(function)]() mutable -> result<read_value<F>> {
            const std::shared_ptr<const Machine> machine = weak.lock();
            if (!machine)
                return error(RAFTCORE_ERR_MISUSE, "this handle's group was closed: open the group "
                                                  "again, and use the new handle");
            if constexpr (std::is_void_v<read_value<F>>)
                return call(*machine), result<>();
            else
                return call(*machine);
        };
    }
    template <class F> static result<read_value<F>> flatten(result<result<read_value<F>>> got)
    {
        if (!got) return got.error();
        return std::move(*got);
    }

    /// This pointer expires when the group closes, so an old handle never reads a stale state.
    std::weak_ptr<const Machine> machine_;
};

} // namespace raftcore

#endif
