/// A replicated state machine, as its callers see it. Part of raftcore_host.hpp.
#ifndef RAFTCORE_GROUP_HPP
#define RAFTCORE_GROUP_HPP

#include <raftcore/state_machine.hpp>

#include <future>

namespace raftcore {

using member = raftcore_member;

/// What a state machine answered, or why it did not.
using answer = result<std::string>;
/// Receives an answer, on a thread of the host: it must not wait, and no exception may leave it.
using answer_function = std::function<void(answer)>;
/// How long a call waits at most; 0: as long as the host's options say.
using timeout = std::chrono::milliseconds;

namespace detail {
inline uint32_t milliseconds(timeout time) noexcept
{
    const auto count = time.count();
    return count < 0 ? 1U : count > UINT32_MAX ? UINT32_MAX : static_cast<uint32_t>(count);
}

/// Gives C's answer to the answer_function behind a pointer, and frees that.
inline void call_answer(void *it, const raftcore_answer *got) noexcept
{
    const std::unique_ptr<answer_function> receive(static_cast<answer_function *>(it));
    if (got->status == RAFTCORE_OK)
        (*receive)(std::string(text(got->data)));
    else
        (*receive)(error(got->status, got->message));
}

/// Calls a function of C that gives its answer to a callback: F(arguments..., callback, ...).
template <auto F, class... A> void start(answer_function receive, A... arguments)
{
    auto box = std::make_unique<answer_function>(std::move(receive));
    void *user_data = box.get();
    const result<> started = act<F>(arguments..., call_answer, user_data);
    if (started)
        static_cast<void>(box.release());
    else
        (*box)(started.error());
}

/// A future, and the function that fulfils it.
inline std::pair<std::future<answer>, answer_function> promise()
{
    auto promised = std::make_shared<std::promise<answer>>();
    auto future = promised->get_future();
    return {std::move(future), [promised](answer got) { promised->set_value(std::move(got)); }};
}

/// Gives C's answer, and its value if it has one, to the promise behind a pointer, and frees that.
template <class T, class... V>
void fulfil(void *it, const raftcore_answer *got, V... value) noexcept
{
    using promised = std::promise<result<T>>;
    const std::unique_ptr<promised> box(static_cast<promised *>(it));
    if (got->status == RAFTCORE_OK)
        box->set_value(result<T>{T(value)...});
    else
        box->set_value(error(got->status, got->message));
}

/// The future of a function of C whose callback takes V, if anything, after the answer.
template <auto F, class T, class... V, class... A> std::future<result<T>> later(A... arguments)
{
    auto box = std::make_unique<std::promise<result<T>>>();
    auto future = box->get_future();
    void (*callback)(void *, const raftcore_answer *, V...) = fulfil<T, V...>;
    const result<> started = act<F>(arguments..., callback, static_cast<void *>(box.get()));
    if (started)
        static_cast<void>(box.release());
    else
        box->set_value(started.error());
    return future;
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
} // namespace detail

/// The state of a group as a host sees it.
class group_state {
public:
    using pointer = raftcore_group_state *;
    explicit group_state(raftcore_group_state *raw) noexcept : raw_(raw) {}
    const raftcore_group_state *operator->() const noexcept { return raw_.get(); }
    view<member> members() const noexcept { return view<member>(raw_->members); }

private:
    std::unique_ptr<raftcore_group_state, detail::deleter<raftcore_group_state_destroy>> raw_;
};

/// Commands that are applied once, however often they are sent.
class session {
public:
    using pointer = raftcore_session *;
    explicit session(raftcore_session *raw) noexcept : raw_(raw) {}
    raftcore_session *raw() const noexcept { return raw_.get(); }

    /// Replicates a command. Writes its number to `number`, for repeat, also when it fails.
    answer propose(bytes_view command, uint64_t *number = nullptr)
    {
        return detail::wait<raftcore_session_propose>(nullptr, raw(), command.data(),
                                                      command.size(), number);
    }
    std::future<answer> propose_async(bytes_view command, uint64_t *number = nullptr)
    {
        auto [future, receive] = detail::promise();
        detail::start<raftcore_session_propose_async>(std::move(receive), raw(), command.data(),
                                                      command.size(), number);
        return std::move(future);
    }
    /// Sends a command again whose outcome was unknown. It must be the same command.
    answer repeat(uint64_t number, bytes_view command)
    {
        return detail::wait<raftcore_session_repeat>(nullptr, raw(), number, command.data(),
                                                     command.size());
    }
    std::future<answer> repeat_async(uint64_t number, bytes_view command)
    {
        auto [future, receive] = detail::promise();
        detail::start<raftcore_session_repeat_async>(std::move(receive), raw(), number,
                                                     command.data(), command.size());
        return std::move(future);
    }

private:
    std::unique_ptr<raftcore_session, detail::deleter<raftcore_session_destroy>> raw_;
};

/// A replicated state machine. Several threads may use it.
class group {
public:
    using pointer = raftcore_group *;
    explicit group(raftcore_group *raw) noexcept : raw_(raw) {}
    raftcore_group *raw() const noexcept { return raw_.get(); }

    /// Replicates a command, and returns what the state machine answered. `rejection` gets all that
    /// it said if it rejected the command; the error has the beginning.
    answer propose(bytes_view command, timeout time = {}, std::string *rejection = nullptr)
    {
        return detail::wait<raftcore_group_propose>(rejection, raw(), command.data(),
                                                    command.size(), detail::milliseconds(time));
    }
    std::future<answer> propose_async(bytes_view command, timeout time = {})
    {
        auto [future, receive] = detail::promise();
        propose_with(command, std::move(receive), time);
        return std::move(future);
    }
    void propose_with(bytes_view command, answer_function receive, timeout time = {})
    {
        detail::start<raftcore_group_propose_async>(std::move(receive), raw(), command.data(),
                                                    command.size(), detail::milliseconds(time));
    }

    /// Lets the state machine of this host answer a query; linearizable.
    answer read(bytes_view query = {}, timeout time = {})
    {
        return detail::wait<raftcore_group_read>(nullptr, raw(), query.data(), query.size(),
                                                 detail::milliseconds(time));
    }
    std::future<answer> read_async(bytes_view query = {}, timeout time = {})
    {
        auto [future, receive] = detail::promise();
        read_with(query, std::move(receive), time);
        return std::move(future);
    }
    void read_with(bytes_view query, answer_function receive, timeout time = {})
    {
        detail::start<raftcore_group_read_async>(std::move(receive), raw(), query.data(),
                                                 query.size(), detail::milliseconds(time));
    }

    /// A session, whose calls wait so long at most.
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

    /// Adds a host; returns its member number.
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
    result<> remove_member(uint64_t host, timeout time = {})
    {
        return detail::act<raftcore_group_remove_member>(raw(), host, detail::milliseconds(time));
    }
    std::future<result<>> remove_member_async(uint64_t host, timeout time = {})
    {
        return detail::later<raftcore_group_remove_member_async, void>(raw(), host,
                                                                       detail::milliseconds(time));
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
    result<group_state> state() const
    {
        return detail::make<raftcore_group_status, group_state>(raw());
    }

private:
    std::unique_ptr<raftcore_group, detail::deleter<raftcore_group_destroy>> raw_;
};

} // namespace raftcore

#endif
