/// Snapshots that are written and read in chunks. Part of raftcore.hpp.
#ifndef RAFTCORE_SNAPSHOT_STREAM_HPP
#define RAFTCORE_SNAPSHOT_STREAM_HPP

#include <raftcore/values.hpp>

namespace raftcore {

/// Whether a snapshot's data is only a reference to the stored contents. The transport must then
/// stream the contents separately.
inline bool is_reference(const snapshot &what) noexcept
{
    return raftcore_snapshot_is_reference(&what) == 1;
}

/// A snapshot that is being written: see storage::write_snapshot.
class snapshot_writer {
public:
    using pointer = raftcore_snapshot_writer *;
    explicit snapshot_writer(raftcore_snapshot_writer *raw) noexcept : raw_(raw) {}

    result<> write(bytes_view piece)
    {
        return detail::act<raftcore_snapshot_writer_write>(raw_.get(), piece.data(), piece.size());
    }
    /// Makes the written contents durable, and returns a snapshot that refers to them. If this
    /// member created the snapshot, pass the result to storage::store_snapshot. If a peer sent it,
    /// put the result into the peer's snapshot message, and then pass that message to the node.
    result<owned_snapshot> finish()
    {
        return detail::make<raftcore_snapshot_writer_finish, owned_snapshot>(raw_.get());
    }

private:
    std::unique_ptr<raftcore_snapshot_writer, detail::deleter<raftcore_snapshot_writer_destroy>>
        raw_;
};

/// A stored snapshot that is being read: see storage::open_snapshot.
class snapshot_reader {
public:
    using pointer = raftcore_snapshot_reader *;
    explicit snapshot_reader(raftcore_snapshot_reader *raw) noexcept : raw_(raw) {}

    /// Reads the next chunk into the buffer. Returns its length, which is 0 at the end.
    result<size_t> read(void *buffer, size_t size)
    {
        return detail::get<raftcore_snapshot_reader_read>(size_t(), raw_.get(), buffer, size);
    }
    /// Moves the read position to `offset`. Returns the total length of the contents.
    result<uint64_t> seek(uint64_t offset)
    {
        return detail::get<raftcore_snapshot_reader_seek>(uint64_t(), raw_.get(), offset);
    }

private:
    std::unique_ptr<raftcore_snapshot_reader, detail::deleter<raftcore_snapshot_reader_destroy>>
        raw_;
};

} // namespace raftcore

#endif
