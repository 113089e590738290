/// The result and error types of all calls. Part of raftcore.hpp.
#ifndef RAFTCORE_RESULT_HPP
#define RAFTCORE_RESULT_HPP

#include <raftcore.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <expected>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#if !defined(RAFTCORE_NO_EXCEPTIONS) && !defined(__cpp_exceptions)
#define RAFTCORE_NO_EXCEPTIONS
#endif

namespace raftcore {

using status = raftcore_status;

/// Why a call failed.
class error {
public:
    /// Creates an error for a custom storage to return, from a storage status code (-4xx) and a
    /// message.
    explicit error(raftcore::status number, std::string_view text = {}, int32_t more = 0) noexcept
    {
        raw_.struct_size = sizeof raw_;
        raw_.status = number;
        raw_.detail = more;
        if (text.empty()) text = raftcore_status_text(number);
        write(raw_, text);
        if (text.size() >= sizeof raw_.message) keep(text);
    }
    /// Wraps the error of the C call that has just failed on this thread.
    explicit error(const raftcore_error &raw) noexcept : raw_(raw)
    {
        const std::string_view cut = raw_.message;
        if (!cut.ends_with(cut_mark)) return;
        const std::string_view whole = raftcore_last_error();
        if (whole.size() > cut.size() && whole.starts_with(cut.substr(0, cut.rfind(cut_mark))))
            keep(whole);
    }

    raftcore::status status() const noexcept { return raw_.status; }
    /// Returns the detail code: a RAFTCORE_REFUSAL_, RAFTCORE_DROP_, RAFTCORE_MISUSE_ or
    /// RAFTCORE_CONFIG_ constant, or an errno value.
    int32_t detail() const noexcept { return raw_.detail; }
    /// The full error message, of any length.
    const char *message() const noexcept { return whole_ ? whole_->c_str() : raw_.message; }

    /// Whether the node refused a peer's message, which the caller should then drop.
    bool is_refused() const noexcept { return group() == 1; }
    /// Whether the failure is temporary: retry the call later, or on the leader.
    bool is_dropped() const noexcept { return group() == 2; }
    /// Whether the API was misused, which is a bug in the calling program.
    bool is_misuse() const noexcept { return group() == 3; }
    /// The storage failed.
    bool is_storage() const noexcept { return group() == 4; }
    /// The node has stopped permanently.
    bool is_fatal() const noexcept { return group() == 5; }
    /// A system call failed.
    bool is_os() const noexcept { return group() == 6; }

    /// Writes a message into a raftcore_error. A message that is too long is truncated at a
    /// character boundary, and ends with "[...]".
    static void write(raftcore_error &to, std::string_view text) noexcept
    {
        size_t size = text.size();
        const bool is_cut = size >= sizeof to.message;
        if (is_cut) {
            size = sizeof to.message - 1 - cut_mark.size();
            while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0) == 0x80) --size;
        }
        if (size > 0) std::memcpy(to.message, text.data(), size);
        if (is_cut) size += cut_mark.copy(to.message + size, cut_mark.size());
        to.message[size] = '\0';
    }

private:
    // This suffix comes from raft-ffi/src/abi/text.rs.
    static constexpr std::string_view cut_mark = "[...]";

    /// Keeps a copy of the full message. If allocation fails, the message stays truncated.
    void keep(std::string_view whole) noexcept
    {
#ifdef RAFTCORE_NO_EXCEPTIONS
        whole_ = std::make_shared<const std::string>(whole);
#else
        try {
            whole_ = std::make_shared<const std::string>(whole);
        } catch (const std::bad_alloc &) {
        }
#endif
    }
    int group() const noexcept { return -raw_.status / 100; }
    raftcore_error raw_;
    /// The full message, if `raw_` holds a truncated one. It is shared, so that copying an error
    /// cannot throw.
    std::shared_ptr<const std::string> whole_;
};

#ifndef RAFTCORE_NO_EXCEPTIONS
/// The exception that result::value() throws.
class exception : public std::exception {
public:
    explicit exception(const raftcore::error &why) noexcept : why_(why) {}
    const char *what() const noexcept override { return why_.message(); }
    const raftcore::error &why() const noexcept { return why_; }

private:
    raftcore::error why_;
};
#endif

namespace detail {
[[noreturn]] inline void fail([[maybe_unused]] const error &why)
{
#ifdef RAFTCORE_NO_EXCEPTIONS
    std::abort();
#else
    throw exception(why);
#endif
}
} // namespace detail

/// The value or the error of a call. The compiler warns if a result is unused.
template <class T = void> class [[nodiscard]] result {
public:
    result(T value) : state_(std::in_place, std::move(value)) {}
    result(const raftcore::error &why) : state_(std::unexpect, why) {}

    bool ok() const noexcept { return state_.has_value(); }
    explicit operator bool() const noexcept { return ok(); }
    /// Returns the error. The result must not be ok().
    const raftcore::error &error() const noexcept { return state_.error(); }
    T &value() &
    {
        if (!ok()) detail::fail(error());
        return *state_;
    }
    const T &value() const &
    {
        if (!ok()) detail::fail(error());
        return *state_;
    }
    T value() && { return std::move(value()); }
    T value_or(T other) && { return std::move(state_).value_or(std::move(other)); }
    /// Returns the value. The result must be ok().
    T &operator*() noexcept { return *state_; }
    T *operator->() noexcept { return state_.operator->(); }
    const T &operator*() const noexcept { return *state_; }
    const T *operator->() const noexcept { return state_.operator->(); }
    /// Discards the result explicitly, which silences the compiler's warning.
    void ignore() const noexcept {}

private:
    std::expected<T, raftcore::error> state_;
};

template <> class [[nodiscard]] result<void> {
public:
    result() = default;
    result(const raftcore::error &why) : why_(why) {}

    bool ok() const noexcept { return !why_; }
    explicit operator bool() const noexcept { return ok(); }
    const raftcore::error &error() const noexcept { return *why_; }
    void value() const
    {
        if (why_) detail::fail(*why_);
    }
    void ignore() const noexcept {}

private:
    std::optional<raftcore::error> why_;
};

namespace detail {
// Helpers that call a C function F. They pass the given arguments first, then an output pointer if
// F has one, and last an error pointer.

/// Calls a C function that has no output.
template <auto F, class... A> result<> act(A... arguments)
{
    raftcore_error why;
    why.struct_size = sizeof why;
    if (F(arguments..., &why) == RAFTCORE_OK) return {};
    return error(why);
}

/// Calls a C function that writes a value to its output.
template <auto F, class T, class... A> result<T> get(T out, A... arguments)
{
    raftcore_error why;
    why.struct_size = sizeof why;
    if (F(arguments..., &out, &why) == RAFTCORE_OK) return out;
    return error(why);
}

/// Calls the C function `F` to create an object. Returns the object in a smart pointer of type
/// `Owner`.
template <auto F, class Owner, class... A> result<Owner> make(A... arguments)
{
    raftcore_error why;
    why.struct_size = sizeof why;
    typename Owner::pointer out = nullptr;
    if (F(arguments..., &out, &why) == RAFTCORE_OK) return Owner(out);
    return error(why);
}

/// Refuses a shared library that is older than these headers. Its structs may lack fields that the
/// headers read.
inline result<> check_library()
{
    const uint32_t headers =
        RAFTCORE_VERSION_MAJOR * 1000000 + RAFTCORE_VERSION_MINOR * 1000 + RAFTCORE_VERSION_PATCH;
    if (raftcore_version_number() >= headers) return {};
    return error(RAFTCORE_ERR_MISUSE, std::string("libraftcore ") + raftcore_version() +
                                          " is older than the headers that this program was "
                                          "compiled with: upgrade the library");
}

/// Caps a duration at a century. Clocks count nanoseconds, so `milliseconds::max()` would overflow.
inline std::chrono::milliseconds for_clock(std::chrono::milliseconds time) noexcept
{
    const std::chrono::milliseconds century = std::chrono::hours(100 * 365 * 24);
    return std::clamp(time, -century, century);
}

/// A deleter that calls the C function F.
template <auto F> struct deleter {
    template <class T> void operator()(T *it) const noexcept { F(it); }
};
} // namespace detail

} // namespace raftcore

#endif
