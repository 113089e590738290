/// Adapters for writing a backup to a C++ stream and reading it from one. Part of
/// raftcore_host.hpp.
#ifndef RAFTCORE_BACKUP_STREAMS_HPP
#define RAFTCORE_BACKUP_STREAMS_HPP

#include <raftcore/state_machine.hpp>

namespace raftcore::detail {

/// Runs the stream operation `act`, then calls `has_failed` to decide whether it failed. An
/// exception alone does not mean failure, because a stream with an exception mask also throws at
/// end of file.
template <class Act, class Check> status use_stream(Act act, Check has_failed) noexcept
{
    std::string reason =
        "the stream is in a failed state: check that it is open, and check the disk";
    catching(act, [&](const char *why) { reason = why; });
    if (!has_failed()) return RAFTCORE_OK;
    raftcore_state_machine_fail(reason.c_str(), nullptr);
    return RAFTCORE_ERR_STORAGE;
}

/// A raftcore_sink_fn for a std::ostream. It flushes each block, so that a write error is seen
/// before the backup reports success.
inline status write_stream(void *it, raftcore_slice data) noexcept
{
    std::ostream &out = *static_cast<std::ostream *>(it);
    const std::string_view bytes = text(data);
    const auto size = static_cast<std::streamsize>(bytes.size());
    // The state of `out` does not always show a failure: if a stream tied to `out` throws, `out`
    // stays good although nothing was written. So record success in a flag.
    bool is_written = false;
    return use_stream([&] { is_written = out.write(bytes.data(), size).flush().good(); },
                      [&] { return !is_written; });
}

/// A raftcore_source_fn for a std::istream.
inline status read_stream(void *it, void *to, size_t size, size_t *len) noexcept
{
    std::istream &in = *static_cast<std::istream *>(it);
    const status done =
        use_stream([&] { in.read(static_cast<char *>(to), static_cast<std::streamsize>(size)); },
                   [&] { return in.bad() || (in.fail() && !in.eof()); });
    *len = static_cast<size_t>(in.gcount());
    return done;
}

} // namespace raftcore::detail

#endif
