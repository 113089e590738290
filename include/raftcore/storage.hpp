/// The log that a node reads: on disk, in memory, or implemented by the application. Part of
/// raftcore.hpp.
#ifndef RAFTCORE_STORAGE_HPP
#define RAFTCORE_STORAGE_HPP

#include <raftcore/snapshot_stream.hpp>

namespace raftcore {

/// An entry that a custom storage returns.
struct stored_entry {
    uint64_t term = 0;
    uint64_t index = 0;
    std::string data;
    raftcore_entry_kind kind = RAFTCORE_ENTRY_NORMAL;
};

/// A snapshot that a custom storage returns. Index 0 means no snapshot.
struct stored_snapshot {
    uint64_t index = 0;
    uint64_t term = 0;
    membership members;
    std::string data;
};

/// The hard state and the membership that a node reads from its storage at startup. Both are empty
/// if nothing has been stored yet.
struct stored_state {
    raftcore_hard_state hard_state{};
    membership members;
};

/// A log that the application implements itself. Each function returns only durable data, as
/// raftcore_storage_callbacks in raftcore.h describes. Report a failure as a -4xx error, for
/// example `return raftcore::error(RAFTCORE_ERR_COMPACTED)`. An exception becomes
/// RAFTCORE_ERR_STORAGE with the text of its what(). The functions are called one at a time, and
/// must not call the node.
class stored_log {
public:
    virtual ~stored_log() = default;
    virtual result<stored_state> initial_state() = 0;
    virtual result<std::vector<stored_entry>> entries(uint64_t low, uint64_t high,
                                                      uint64_t max_bytes) = 0;
    virtual result<uint64_t> term(uint64_t index) = 0;
    virtual result<uint64_t> first_index() = 0;
    virtual result<uint64_t> last_index() = 0;
    virtual result<stored_snapshot> latest_snapshot() = 0;
};

namespace detail {
/// Implements the C callbacks for a stored_log. The adapter keeps each callback's result alive
/// until the next callback, by which time the C library has copied it.
class log_adapter {
public:
    explicit log_adapter(std::shared_ptr<stored_log> log) : log_(std::move(log)) {}

    static raftcore_storage_callbacks table(log_adapter *self) noexcept
    {
        raftcore_storage_callbacks out{};
        out.struct_size = sizeof out;
        out.user_data = self;
        out.initial_state = initial_state;
        out.entries = entries;
        out.term = term;
        out.first_index = first_index;
        out.last_index = last_index;
        out.snapshot = latest_snapshot;
        out.finalizer = [](void *it) noexcept { delete static_cast<log_adapter *>(it); };
        return out;
    }

private:
    /// Runs one C callback. `ask` queries the application's log, and `take` converts the result for
    /// C. Errors and exceptions become a status.
    template <class Ask, class Take>
    static status answer(void *user_data, raftcore_error *out, Ask ask, Take take) noexcept
    {
        log_adapter &self = *static_cast<log_adapter *>(user_data);
#ifndef RAFTCORE_NO_EXCEPTIONS
        try {
#endif
            auto got = ask(*self.log_);
            if (got) return take(self, std::move(*got)), RAFTCORE_OK;
            return fail(out, got.error().status(), got.error().message());
#ifndef RAFTCORE_NO_EXCEPTIONS
        } catch (const exception &e) {
            return fail(out, e.why().status(), e.what());
        } catch (const std::exception &e) {
            return fail(out, RAFTCORE_ERR_STORAGE, e.what());
        } catch (...) {
            return fail(out, RAFTCORE_ERR_STORAGE, "an exception that is not a std::exception");
        }
#endif
    }
    static status fail(raftcore_error *out, status why, const char *text) noexcept
    {
        raftcore_error_set_message(out, text);
        return why;
    }

    static status initial_state(void *it, raftcore_hard_state *hard, raftcore_conf_state *conf,
                                raftcore_error *e) noexcept
    {
        return answer(it, e, [](stored_log &log) { return log.initial_state(); },
                      [=](log_adapter &self, stored_state got) {
                          *hard = got.hard_state;
                          self.members_ = std::move(got.members);
                          const conf_state from = self.members_.raw();
                          conf->voters = from.voters;
                          conf->learners = from.learners;
                          conf->voters_outgoing = from.voters_outgoing;
                          conf->learners_next = from.learners_next;
                          conf->auto_leave = from.auto_leave;
                      });
    }
    static status entries(void *it, uint64_t low, uint64_t high, uint64_t max_bytes,
                          raftcore_entries *out, raftcore_error *e) noexcept
    {
        return answer(it, e, [=](stored_log &log) { return log.entries(low, high, max_bytes); },
                      [=](log_adapter &self, std::vector<stored_entry> got) {
                          self.entries_ = std::move(got);
                          self.raw_.clear();
                          for (const stored_entry &one : self.entries_)
                              self.raw_.push_back(
                                  {one.term, one.index, bytes_view(one.data), one.kind, 0});
                          *out = {self.raw_.data(), self.raw_.size(), sizeof(entry)};
                      });
    }
    static status term(void *it, uint64_t index, uint64_t *out, raftcore_error *e) noexcept
    {
        return answer(it, e, [=](stored_log &log) { return log.term(index); },
                      [=](log_adapter &, uint64_t got) { *out = got; });
    }
    static status first_index(void *it, uint64_t *out, raftcore_error *e) noexcept
    {
        return answer(it, e, [](stored_log &log) { return log.first_index(); },
                      [=](log_adapter &, uint64_t got) { *out = got; });
    }
    static status last_index(void *it, uint64_t *out, raftcore_error *e) noexcept
    {
        return answer(it, e, [](stored_log &log) { return log.last_index(); },
                      [=](log_adapter &, uint64_t got) { *out = got; });
    }
    static status latest_snapshot(void *it, raftcore_snapshot *out, raftcore_error *e) noexcept
    {
        return answer(it, e, [](stored_log &log) { return log.latest_snapshot(); },
                      [=](log_adapter &self, stored_snapshot got) {
                          self.snapshot_ = std::move(got);
                          self.conf_ = self.snapshot_.members.raw();
                          out->index = self.snapshot_.index;
                          out->term = self.snapshot_.term;
                          out->conf_state = &self.conf_;
                          out->data = bytes_view(self.snapshot_.data);
                      });
    }

    std::shared_ptr<stored_log> log_;
    membership members_;
    std::vector<stored_entry> entries_;
    std::vector<entry> raw_;
    stored_snapshot snapshot_;
    conf_state conf_{};
};
} // namespace detail

/// The options of a folder. A size of 0 selects the default. raftcore_folder_options in raftcore.h
/// documents the fields.
struct folder_options {
    uint64_t segment_bytes = 0;
    uint64_t reserve_bytes = 0;
    uint64_t memory_bytes = 0;
    log_function log;

    /// Opens a data folder with these options, by calling the C function F as F(path, options,
    /// arguments...).
    template <auto F, class Owner, class... A>
    result<Owner> open(const char *path, A... arguments) const
    {
        raftcore_folder_options raw{};
        raw.struct_size = sizeof raw;
        raw.segment_bytes = segment_bytes;
        raw.reserve_bytes = reserve_bytes;
        raw.memory_bytes = memory_bytes;
        auto box = log ? std::make_unique<log_function>(log) : nullptr;
        if (box != nullptr) {
            raw.log = detail::call_log;
            raw.log_user_data = box.get();
            raw.log_finalizer = detail::free_log;
        }
        const raftcore_folder_options *options = &raw;
        auto opened = detail::make<F, Owner>(path, options, arguments...);
        if (opened) static_cast<void>(box.release());
        return opened;
    }
};

/// A log that a node reads. The storage and its node may be destroyed in either order.
class storage {
public:
    using pointer = raftcore_storage *;
    explicit storage(raftcore_storage *raw) noexcept : raw_(raw) {}
    raftcore_storage *raw() const noexcept { return raw_.get(); }

    /// Opens the durable storage for an application with a single group. The data folder is created
    /// if it does not exist. `members` is the initial membership of a new group; leave it empty for
    /// a joining member or for bootstrapping.
    static result<storage> open(const std::string &path, const membership &members = {},
                                const folder_options &options = {})
    {
        const conf_state it = members.raw();
        return options.open<raftcore_storage_open, storage>(path.c_str(), &it);
    }
    /// Creates an empty memory storage, for a node that will join or bootstrap a group.
    static result<storage> memory() { return memory_of(nullptr); }
    /// Creates a memory storage with this initial membership.
    static result<storage> memory(const membership &members)
    {
        const conf_state it = members.raw();
        return memory_of(&it);
    }
    /// Wraps the application's own log. `log` is released when neither the storage nor a node uses
    /// it.
    static result<storage> own(std::shared_ptr<stored_log> log)
    {
        if (log == nullptr) return error(RAFTCORE_ERR_NULL, "log is null");
        auto adapter = std::make_unique<detail::log_adapter>(std::move(log));
        const raftcore_storage_callbacks table = detail::log_adapter::table(adapter.get());
        auto made = detail::make<raftcore_storage_create_callbacks, storage>(&table);
        if (made) static_cast<void>(adapter.release());
        return made;
    }

    // Functions that write to the storage. A custom storage does not support them. raftcore.h
    // documents when each write is durable.

    /// Appends entries; they replace the stored entries from their first index on.
    result<> append(view<entry> entries)
    {
        const raftcore_entries list{entries.data(), entries.size(), entries.stride()};
        return detail::act<raftcore_storage_append>(raw(), &list);
    }
    /// Sets the membership that a new node starts with; see raftcore_storage_set_conf_state.
    result<> set_membership(const membership &members)
    {
        const conf_state it = members.raw();
        return detail::act<raftcore_storage_set_conf_state>(raw(), &it);
    }
    result<> set_hard_state(const hard_state &state)
    {
        return detail::act<raftcore_storage_set_hard_state>(raw(), &state);
    }
    result<> apply_snapshot(const snapshot &from)
    {
        return detail::act<raftcore_storage_apply_snapshot>(raw(), &from);
    }
    /// Creates a snapshot of the application's state as of the entry at `index`. The snapshot's
    /// membership is computed from the stored membership and the later changes in the log. The
    /// computed membership is wrong if the application has vetoed one of those changes. In that
    /// case, use the overload that takes `members`, or call set_membership first.
    result<owned_snapshot> create_snapshot(uint64_t index, bytes_view data)
    {
        return snapshot_of(index, nullptr, data);
    }
    /// Creates a snapshot of the application's state as of the entry at `index`, with the
    /// membership at that index.
    result<owned_snapshot> create_snapshot(uint64_t index, const membership &members,
                                           bytes_view data)
    {
        const conf_state it = members.raw();
        return snapshot_of(index, &it, data);
    }
    result<> compact(uint64_t index) { return detail::act<raftcore_storage_compact>(raw(), index); }

    // The following functions are for an on-disk storage. Their writes become durable at the next
    // sync of the data folder.

    /// Atomically writes small key-value records that the application keeps with the log. An empty
    /// value deletes the record with its key.
    result<> write_records(const std::vector<record> &records)
    {
        return detail::act<raftcore_storage_write_records>(raw(), records.data(), records.size());
    }
    /// Returns the value of the application record with this key; empty if there is none.
    result<buffer> stored_record(uint64_t key) const
    {
        return detail::fill<raftcore_storage_record>(raw(), key);
    }
    /// Starts writing a snapshot of the application's state as of the entry at `index`. The
    /// snapshot's membership is computed from the stored membership and the later changes in the
    /// log. The computed membership is wrong if the application has vetoed one of those changes. In
    /// that case, use the overload that takes a `snapshot`, and set the membership in that
    /// argument.
    result<snapshot_writer> write_snapshot(uint64_t index)
    {
        snapshot about{};
        about.struct_size = sizeof about;
        about.index = index;
        return write_snapshot(about);
    }
    /// Starts writing a snapshot that is being received from another member. `about` is the
    /// snapshot from that member's snapshot message.
    result<snapshot_writer> write_snapshot(const snapshot &about)
    {
        return detail::make<raftcore_storage_write_snapshot, snapshot_writer>(raw(), &about);
    }
    /// Makes `finished`, a snapshot of this member's state, the storage's latest snapshot.
    result<> store_snapshot(const snapshot &finished)
    {
        return detail::act<raftcore_storage_store_snapshot>(raw(), &finished);
    }
    /// Opens a reader for the contents of a streamed snapshot. The data field of such a snapshot
    /// holds only a reference to the contents, which are stored on disk.
    result<snapshot_reader> open_snapshot(const snapshot &which) const
    {
        return detail::make<raftcore_storage_open_snapshot, snapshot_reader>(raw(), &which);
    }
    /// Stores the membership as of the entry at `index`. This is for applications that store their
    /// own state durably.
    result<> write_membership(uint64_t index, const membership &members)
    {
        const conf_state it = members.raw();
        return detail::act<raftcore_storage_write_membership>(raw(), index, &it);
    }

    // The following methods work on every kind of storage.

    /// Lets you create a node on this storage while an old, unused node still exists. Never use the
    /// old node again: two active nodes would corrupt the log.
    result<> set_shared(bool shared)
    {
        return detail::act<raftcore_storage_set_shared>(raw(), shared ? 1U : 0U);
    }
    result<uint64_t> first_index() const
    {
        return detail::get<raftcore_storage_first_index>(uint64_t(), raw());
    }
    result<uint64_t> last_index() const
    {
        return detail::get<raftcore_storage_last_index>(uint64_t(), raw());
    }
    result<uint64_t> term(uint64_t index) const
    {
        return detail::get<raftcore_storage_term>(uint64_t(), raw(), index);
    }
    /// The entries from `low` up to, not including, `high`.
    result<owned_entries> entries(uint64_t low, uint64_t high, uint64_t max_bytes = ~0ULL) const
    {
        return detail::make<raftcore_storage_entries, owned_entries>(raw(), low, high, max_bytes);
    }
    result<stored_state> initial_state() const
    {
        stored_state state;
        auto members = detail::make<raftcore_storage_initial_state, owned_conf_state>(
            raw(), &state.hard_state);
        if (!members) return members.error();
        state.members = membership(**members);
        return state;
    }
    result<owned_snapshot> latest_snapshot() const
    {
        return detail::make<raftcore_storage_snapshot, owned_snapshot>(raw());
    }

private:
    static result<storage> memory_of(const conf_state *members)
    {
        return detail::make<raftcore_storage_create_memory, storage>(members);
    }
    result<owned_snapshot> snapshot_of(uint64_t index, const conf_state *members, bytes_view data)
    {
        return detail::make<raftcore_storage_create_snapshot, owned_snapshot>(
            raw(), index, members, data.data(), data.size());
    }
    std::unique_ptr<raftcore_storage, detail::deleter<raftcore_storage_destroy>> raw_;
};

} // namespace raftcore

#endif
