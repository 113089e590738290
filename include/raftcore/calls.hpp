/// Helpers that call the C host API and return each result directly, by callback or as a future.
/// Part of raftcore_host.hpp.
#ifndef RAFTCORE_CALLS_HPP
#define RAFTCORE_CALLS_HPP

#include <raftcore/state_machine.hpp>

#include <future>
#include <type_traits>

namespace raftcore {

/// The result of a state machine's command or query, or an error.
using answer = result<std::string>;
/// A callback that receives the result of an async call, on a thread of the host. The callback must
/// not block. Any exception that it throws is written to standard error. If the callback is empty,
/// the call is still made and its result is dropped.
using answer_function = std::function<void(answer)>;
/// The timeout of a call. 0 selects the host's default timeout.
using timeout = std::chrono::milliseconds;

namespace detail {
using group_handle = std::unique_ptr<raftcore_group, deleter<raftcore_group_destroy>>;

inline uint32_t milliseconds(timeout time) noexcept
{
    const auto count = time.count();
    return count < 0 ? 1U : count > UINT32_MAX ? UINT32_MAX : static_cast<uint32_t>(count);
}

/// Passes a result to its callback, unless the callback is empty.
template <class T>
void deliver(const std::function<void(result<T>)> &receive, result<T> got) noexcept
{
    if (receive) notify("the receiver of an answer", [&] { receive(std::move(got)); });
}

/// The C callback of an async call: passes the result to the std::function behind user_data, and
/// deletes that function.
template <class T, class... V>
void call_answer(void *it, const raftcore_answer *got, V... value) noexcept
{
    using receiver = std::function<void(result<T>)>;
    const std::unique_ptr<receiver> receive(static_cast<receiver *>(it));
    if (got->status != RAFTCORE_OK)
        deliver<T>(*receive, error(got->status, got->message, got->detail));
    else if constexpr (std::is_same_v<T, std::string>)
        deliver<T>(*receive, std::string(text(got->data)));
    else
        deliver<T>(*receive, result<T>{T(value)...});
}

/// Starts an async call of the C function F, as F(arguments..., callback, user_data, error). The
/// result goes to `receive`. F's callback has the parameters (user_data, answer, V...), where V may
/// be empty.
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

/// Calls `begin` with a callback, and returns a future for the callback's result.
template <class T, class Begin> std::future<result<T>> promise_of(Begin begin)
{
    auto promised = std::make_shared<std::promise<result<T>>>();
    auto future = promised->get_future();
    begin([promised](result<T> got) { promised->set_value(std::move(got)); });
    return future;
}

/// Starts an async call like `start`, and returns a future for the result.
template <auto F, class T, class... V, class... A> std::future<result<T>> later(A... arguments)
{
    return promise_of<T>([&](auto receive) { start<F, T, V...>(receive, arguments...); });
}

/// Makes a blocking C call as F(arguments..., buffer, error).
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

/// The result type of read_fn. It is always a value type, so that a result never refers to the
/// state machine's data.
template <class F, class... A> using read_value = std::decay_t<std::invoke_result_t<F &, A...>>;

/// The state of one `group::read_fn` call, which runs an application function as a read. The C
/// library owns this object, so it can outlive the caller of `read_fn`.
template <class F> struct reader {
    using value = read_value<F>;
    /// Holds the read function's result until the caller takes it.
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
    /// Returns the value that the read function stored in `from`. If `done` is an error, returns
    /// that error without accessing `from`, because the read function may still be running.
    static result<value> take(const answer &done, slot &from)
    {
        if (!done) return done.error();
        return std::move(*from);
    }
};
} // namespace detail

} // namespace raftcore

#endif
