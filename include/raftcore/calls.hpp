/// How the calls of a host reach C, and how their answers come back. Part of raftcore_host.hpp.
#ifndef RAFTCORE_CALLS_HPP
#define RAFTCORE_CALLS_HPP

#include <raftcore/state_machine.hpp>

#include <cstddef>
#include <future>
#include <type_traits>

namespace raftcore {

/// What a state machine answered, or why it did not.
using answer = result<std::string>;
/// Receives an answer, on a thread of the host: it must not wait. An exception that leaves it is
/// written to standard error. With an empty function the call is made and its answer is dropped.
using answer_function = std::function<void(answer)>;
/// How long a call waits at most; 0: as long as the host's options say.
using timeout = std::chrono::milliseconds;

namespace detail {
using group_handle = std::unique_ptr<raftcore_group, deleter<raftcore_group_destroy>>;

inline uint32_t milliseconds(timeout time) noexcept
{
    const auto count = time.count();
    return count < 0 ? 1U : count > UINT32_MAX ? UINT32_MAX : static_cast<uint32_t>(count);
}

/// Gives a result to its receiver, if there is one.
template <class T>
void deliver(const std::function<void(result<T>)> &receive, result<T> got) noexcept
{
    if (receive) notify("the receiver of an answer", [&] { receive(std::move(got)); });
}

/// Gives C's answer, or its value if it has one, to the receiver behind a pointer, and frees that.
template <class T, class... V>
void call_answer(void *it, const raftcore_answer *got, V... value) noexcept
{
    using receiver = std::function<void(result<T>)>;
    const std::unique_ptr<receiver> receive(static_cast<receiver *>(it));
    // The answer of an older library ends before the detail.
    const bool has_detail = got->struct_size > offsetof(raftcore_answer, detail);
    if (got->status != RAFTCORE_OK)
        deliver<T>(*receive, error(got->status, got->message, has_detail ? got->detail : 0));
    else if constexpr (std::is_same_v<T, std::string>)
        deliver<T>(*receive, std::string(text(got->data)));
    else
        deliver<T>(*receive, result<T>{T(value)...});
}

/// The path of all calls that do not wait: F(arguments..., callback, user_data, error), where the
/// callback takes V, if anything, after the answer.
template <auto F, class T, class... V, class... A>
void start(std::function<void(result<T>)> receive, A... arguments)
{
    auto box = std::make_unique<decltype(receive)>(std::move(receive));
    void (*callback)(void *, const raftcore_answer *, V...) = call_answer<T, V...>;
    const result<> started = act<F>(arguments..., callback, static_cast<void *>(box.get()));
    if (started)
        static_cast<void>(box.release());
    else
        deliver<T>(*box, started.error());
}

/// Calls `begin` with a receiver, and returns a future for what that receives.
template <class T, class Begin> std::future<result<T>> promise_of(Begin begin)
{
    auto promised = std::make_shared<std::promise<result<T>>>();
    auto future = promised->get_future();
    begin([promised](result<T> got) { promised->set_value(std::move(got)); });
    return future;
}

/// As start, with a future for the result.
template <auto F, class T, class... V, class... A> std::future<result<T>> later(A... arguments)
{
    return promise_of<T>([&](auto receive) { start<F, T, V...>(receive, arguments...); });
}

/// Calls a function of C that waits for an answer: F(arguments..., buffer, error).
template <auto F, class... A> answer wait(std::string *rejection, A... arguments)
{
    raftcore_error why;
    why.struct_size = sizeof why;
    raftcore_buffer raw{};
    const status done = F(arguments..., &raw, &why);
    const buffer got(raw);
    if (done == RAFTCORE_OK) return got.size() == 0 ? std::string() : std::string(got.text());
    if (done == RAFTCORE_ERR_REJECTED && rejection != nullptr) *rejection = got.text();
    return error(why);
}

/// What a read by function returns: a value, so that it never refers to the state.
template <class F, class... A> using read_value = std::decay_t<std::invoke_result_t<F &, A...>>;

/// A read by function. C owns it, so it can outlive its caller.
template <class F> struct reader {
    using value = read_value<F>;
    /// Where the function's result waits for the caller.
    using slot = std::optional<result<value>>;

    F function;
    std::shared_ptr<slot> out;

    static void run(void *it, raftcore_output *) noexcept
    {
        reader &self = *static_cast<reader *>(it);
        catching(
            [&] {
                if constexpr (std::is_void_v<value>)
                    self.function(), self.out->emplace();
                else
                    self.out->emplace(self.function());
            },
            [](const char *why) { raftcore_state_machine_fail(why, nullptr); });
    }
    static void release(void *it) noexcept { delete static_cast<reader *>(it); }
    /// The result of the read. After an error the function may still run, so `from` is not touched.
    static result<value> take(const answer &done, slot &from)
    {
        if (!done) return done.error();
        return std::move(*from);
    }
};
} // namespace detail

} // namespace raftcore

#endif
