/// A data folder that stores the logs of many groups. Part of raftcore.hpp.
#ifndef RAFTCORE_FOLDER_HPP
#define RAFTCORE_FOLDER_HPP

#include <raftcore/storage.hpp>

namespace raftcore {

using folder_state = raftcore_folder_state;

/// A data folder on disk, which stores the logs of many groups. It is closed once all handles,
/// storages and nodes that use it are destroyed.
class folder {
public:
    using pointer = raftcore_folder *;
    explicit folder(raftcore_folder *raw) noexcept : raw_(raw) {}
    raftcore_folder *raw() const noexcept { return raw_.get(); }

    /// Opens the folder, which is created if it does not exist.
    static result<folder> open(const std::string &path, const folder_options &options = {})
    {
        return options.open<raftcore_folder_open, folder>(path.c_str());
    }
    /// Returns the folder that contains a storage.
    static result<folder> of(const storage &log)
    {
        return detail::make<raftcore_storage_folder, folder>(log.raw());
    }

    /// Creates a group with an empty storage, for a node that will join or bootstrap it.
    result<storage> create_group(uint64_t id) { return created(id, nullptr); }
    /// Creates a group with this initial membership.
    result<storage> create_group(uint64_t id, const membership &members)
    {
        const conf_state it = members.raw();
        return created(id, &it);
    }
    /// Opens the storage of an existing group.
    result<storage> open_group(uint64_t id)
    {
        return detail::make<raftcore_folder_open_group, storage>(raw(), id);
    }
    /// Deletes a group and all its data. The deletion is durable after the next sync.
    result<> delete_group(uint64_t id)
    {
        return detail::act<raftcore_folder_delete_group>(raw(), id);
    }
    /// The ids of all groups, sorted.
    result<std::vector<uint64_t>> groups() const
    {
        auto ids = detail::make<raftcore_folder_groups, owned_ids>(raw());
        if (!ids) return ids.error();
        return detail::copy(**ids);
    }
    /// Makes all earlier writes durable, with one disk write for all groups in the folder.
    result<> sync() { return detail::act<raftcore_folder_sync>(raw()); }
    /// Returns the folder's counters and sizes, and whether disk space is low.
    result<folder_state> state() const
    {
        folder_state out{};
        out.struct_size = sizeof out;
        return detail::get<raftcore_folder_status>(out, raw());
    }

private:
    using owned_ids = std::unique_ptr<raftcore_ids, detail::deleter<raftcore_ids_destroy>>;

    result<storage> created(uint64_t id, const conf_state *members)
    {
        return detail::make<raftcore_folder_create_group, storage>(raw(), id, members);
    }
    std::unique_ptr<raftcore_folder, detail::deleter<raftcore_folder_destroy>> raw_;
};

} // namespace raftcore

#endif
