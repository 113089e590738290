#include "store.hpp"

#include <charconv>
#include <limits>
#include <stdexcept>

using raftcore::applied;

namespace {

// The users' keys are stored with a prefix, so that none can collide with the mark.
const std::string data_prefix = "d";
const std::string data_end = "e"; // the first key after all keys with that prefix
const std::string mark_key = "mark";

// `restore` holds about this much of a snapshot in memory.
constexpr size_t piece_bytes = 1 << 20;

// Throws after an error of the disk. In `apply`, the exception stops this member and the others go
// on. Rejecting the command instead would make this member's state differ from theirs.
void check(const rocksdb::Status &status)
{
    if (!status.ok()) throw std::runtime_error("RocksDB: " + status.ToString());
}

rocksdb::WriteOptions synced()
{
    rocksdb::WriteOptions options;
    options.sync = true;
    return options;
}

// Removes the first word of `text` and the space after it, and returns that word.
std::string_view take_word(std::string_view &text)
{
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    return word;
}

// A snapshot is a sequence of keys and values. Each follows its length: four bytes, little-endian.
void write_field(std::ostream &out, rocksdb::Slice field)
{
    for (int shift = 0; shift < 32; shift += 8) out.put(static_cast<char>(field.size() >> shift));
    out << field.ToStringView();
}

std::string read_field(std::istream &in)
{
    size_t size = 0;
    for (int shift = 0; shift < 32; shift += 8) size |= static_cast<size_t>(in.get()) << shift;
    std::string field(in ? size : 0, '\0');
    if (!in.read(field.data(), static_cast<std::streamsize>(field.size())))
        throw std::runtime_error("the snapshot ends in the middle of a key or value");
    return field;
}

} // namespace

store::store(const std::string &path)
{
    rocksdb::Options options;
    options.create_if_missing = true;
    rocksdb::DB *db = nullptr;
    check(rocksdb::DB::Open(options, path, &db));
    db_.reset(db);
}

// ---- Commands and reads

applied store::apply(std::string_view command, raftcore::position)
{
    const std::string_view verb = take_word(command);
    const std::string_view key = take_word(command);
    const std::string_view value = command;
    const std::string stored_key = data_prefix + std::string(key);
    if (verb == "put" && !key.empty()) {
        check(pending_.Put(stored_key, value));
        return "ok";
    }
    if (verb == "delete" && !key.empty() && value.empty()) {
        check(pending_.Delete(stored_key));
        return "ok";
    }
    if (verb == "increment" && !key.empty() && value.empty()) return increment(stored_key);
    return applied::rejected("expected put KEY VALUE, delete KEY or increment KEY");
}

applied store::increment(const std::string &stored_key)
{
    const std::string before = find(stored_key).value_or("0");
    const char *const end = before.data() + before.size();
    int64_t number = 0;
    const std::from_chars_result parsed = std::from_chars(before.data(), end, number);
    if (parsed.ec != std::errc() || parsed.ptr != end)
        return applied::rejected("the value is not an integer of 64 bits");
    if (number == std::numeric_limits<int64_t>::max())
        return applied::rejected("the value would overflow");
    const std::string after = std::to_string(number + 1);
    check(pending_.Put(stored_key, after));
    return after;
}

std::string store::read(std::string_view key) const
{
    // An exception from `read` fails only this call.
    std::optional<std::string> value = find(data_prefix + std::string(key));
    if (!value) throw std::out_of_range("no such key");
    return std::move(*value);
}

std::optional<std::string> store::find(const std::string &stored_key) const
{
    std::string value;
    const rocksdb::Status status =
        pending_.GetFromBatchAndDB(db_.get(), rocksdb::ReadOptions(), stored_key, &value);
    if (status.IsNotFound()) return std::nullopt;
    check(status);
    return value;
}

// ---- The mark

// ANCHOR: persist
void store::persist(std::string_view mark)
{
    // RocksDB writes a batch atomically: a crash keeps both the changes and the mark, or neither.
    check(pending_.Put(mark_key, mark));
    check(db_->Write(synced(), pending_.GetWriteBatch()));
    pending_.Clear();
}
// ANCHOR_END: persist

// ANCHOR: persisted
std::string store::persisted()
{
    if (std::optional<std::string> mark = find(mark_key)) return *mark;
    // Without a mark, the host assumes that the database is empty, and may replay its log without
    // calling `restore` first. So remove what an interrupted `restore` has left.
    clear();
    return "";
}
// ANCHOR_END: persisted

// ---- Snapshots and digests. The host calls `persist` before each, so `pending_` is empty.

void store::save(std::ostream &out) const { write_data(nullptr, out); }

// ANCHOR: freeze
std::function<void(std::ostream &)> store::freeze() const
{
    // Take RocksDB's snapshot now. The returned function runs later, while commands go on.
    const auto frozen = std::make_shared<rocksdb::ManagedSnapshot>(db_.get());
    return [this, frozen](std::ostream &out) { write_data(frozen->snapshot(), out); };
}
// ANCHOR_END: freeze

// Writes the keys in order, and omits the mark, which differs between members. So equal states give
// equal bytes, and `verify` needs no `state_digest`.
void store::write_data(const rocksdb::Snapshot *snapshot, std::ostream &out) const
{
    const rocksdb::Slice end = data_end;
    rocksdb::ReadOptions options;
    options.snapshot = snapshot;
    options.iterate_upper_bound = &end;
    options.fill_cache = false;
    const std::unique_ptr<rocksdb::Iterator> row(db_->NewIterator(options));
    for (row->Seek(data_prefix); row->Valid() && out; row->Next()) {
        write_field(out, row->key());
        write_field(out, row->value());
    }
    // An error of the disk ends the loop too. Without this check, the snapshot would lack keys.
    check(row->status());
}

// ANCHOR: restore
void store::restore(std::istream &in)
{
    clear();
    rocksdb::WriteBatch piece;
    while (in.peek() != std::istream::traits_type::eof()) {
        const std::string key = read_field(in);
        check(piece.Put(key, read_field(in)));
        if (piece.GetDataSize() < piece_bytes) continue;
        check(db_->Write(rocksdb::WriteOptions(), &piece));
        piece.Clear();
    }
    // The host calls `persist` next. Its mark follows these pieces in RocksDB's write-ahead log, so
    // no crash can keep the mark and lose a piece. With `disableWAL`, flush the pieces here.
    check(db_->Write(rocksdb::WriteOptions(), &piece));
}

// Deletes the mark and all data, durably and in one step.
void store::clear()
{
    pending_.Clear();
    rocksdb::WriteBatch batch;
    check(batch.Delete(mark_key));
    check(batch.DeleteRange(data_prefix, data_end));
    check(db_->Write(synced(), &batch));
}
// ANCHOR_END: restore
