/// The class `host`, which runs Raft groups in this process. Part of raftcore_host.hpp.
#ifndef RAFTCORE_HOST_CLASS_HPP
#define RAFTCORE_HOST_CLASS_HPP

#include <raftcore/group.hpp>
#include <raftcore/machine_checks.hpp>

#include <map>
#include <vector>

namespace raftcore {

/// An event that a host reports for monitoring. It is valid only during the event callback.
using event = raftcore_event;
/// Receives events, on a thread of the host. An exception that escapes from it is written to
/// standard error.
using event_function = std::function<void(const event &)>;

namespace detail {
inline void call_event(void *it, const event *happened) noexcept
{
    notify("on_event", [=] { (*static_cast<event_function *>(it))(*happened); });
}
inline void free_event(void *it) noexcept { delete static_cast<event_function *>(it); }

/// Converts the initial members to C structs, which point into `members`.
inline std::vector<raftcore_address> addresses(const std::map<uint64_t, std::string> &members)
{
    std::vector<raftcore_address> list;
    for (const auto &[id, address] : members) list.push_back({id, address.c_str()});
    return list;
}

/// Calls a C function that recovers from a lost quorum, and copies its list of recovered groups.
template <auto F, class... A> result<std::vector<raftcore_recovered>> recover(A... arguments)
{
    using owned = std::unique_ptr<raftcore_recoveries, deleter<raftcore_recoveries_destroy>>;
    const result<owned> list = make<F, owned>(arguments...);
    if (!list) return list.error();
    std::vector<raftcore_recovered> recovered;
    for (const raftcore_recovered *it = nullptr;
         (it = raftcore_recovered_next(list->get(), it)) != nullptr;)
        recovered.push_back(*it);
    return recovered;
}
} // namespace detail

/// The options of a host. 0 and empty values select the defaults. raftcore_host_options in
/// raftcore_host.h documents the fields.
struct host_options {
    uint64_t id = 0;
    /// The initial members: host ids and their addresses. A host that joins lists them or a running
    /// member. On a network, a new folder needs this list or a `cluster` name.
    std::map<uint64_t, std::string> members = {};
    std::string listen = {}, address = {};
    timeout call_timeout = {}, election_timeout = {};
    uint64_t snapshot_bytes = 0, snapshot_entries = 0, snapshot_bytes_per_second = 0;
    uint64_t max_waiting_bytes = 0, segment_bytes = 0, reserve_bytes = 0, memory_bytes = 0;
    /// Paths of PEM files. Set all three, or none.
    std::string tls_authority = {}, tls_certificate = {}, tls_key = {};
    bool allow_unencrypted_network = false;
    /// Receives events. If it is empty, warnings are written to standard error.
    event_function on_event = {};
    raftcore_first_start first_start = RAFTCORE_FIRST_START_AUTO;
    std::string cluster = {};
    std::string metadata = {};
    std::chrono::milliseconds request_window = {}, persist_interval = {};
    uint64_t max_request_bytes = 0;
    bool balance_leaders = false;
    /// Whether the `raftcore` command-line tool can connect to this host.
    bool control = true;
    /// Whether one thread runs all state machines, reads and result callbacks. If so, one slow call
    /// delays all groups and their futures.
    bool single_thread = false;
    /// How often the host compares the members' states, and warns if they differ. Default: never.
    std::chrono::milliseconds verify_interval = {};
    /// The ids of the hosts that should lead, in any order. A host that is not listed hands each
    /// group that it leads over to a healthy voter that is. Default: no host is preferred.
    std::vector<uint64_t> preferred_leaders = {};
    /// Whether a durable state machine is saved only for a member that needs a snapshot, for a
    /// backup, and for group::snapshot. The data folder then cannot rebuild a lost database.
    bool snapshots_on_demand = false;
};

/// Describes a group to open with host::open_groups.
template <class Machine> struct basic_new_group {
    uint64_t id = 0;
    std::shared_ptr<Machine> machine = {};
    /// The group's initial members. If empty, the members from the host's options are used.
    std::map<uint64_t, std::string> members = {};
};
using new_group = basic_new_group<state_machine>;

/// A process of a replicated service, with one data folder, one address and any number of groups.
/// The destructor closes the host. If it is destroyed inside a callback, the host closes in the
/// background.
class host {
public:
    using pointer = raftcore_host *;
    explicit host(raftcore_host *raw) noexcept : raw_(raw) {}
    raftcore_host *raw() const noexcept { return raw_.get(); }

    /// Opens a host and starts its threads. The data folder at `path` is created if it does not
    /// exist.
    static result<host> open(const std::string &path, const host_options &options)
    {
        if (result<> fits = detail::check_library(); !fits) return fits.error();
        const std::vector<raftcore_address> members = detail::addresses(options.members);
        const auto text = [](const std::string &it) { return it.empty() ? nullptr : it.c_str(); };
        raftcore_host_options raw{};
        raw.struct_size = sizeof raw;
        raw.id = options.id;
        raw.members = members.data();
        raw.member_count = members.size();
        raw.first_start = options.first_start;
        raw.cluster = text(options.cluster);
        raw.listen = text(options.listen);
        raw.address = text(options.address);
        raw.timeout_ms = detail::milliseconds(options.call_timeout);
        raw.election_timeout_ms = detail::milliseconds(options.election_timeout);
        raw.snapshot_bytes = options.snapshot_bytes;
        raw.snapshot_entries = options.snapshot_entries;
        raw.snapshot_bytes_per_second = options.snapshot_bytes_per_second;
        raw.max_waiting_bytes = options.max_waiting_bytes;
        raw.segment_bytes = options.segment_bytes;
        raw.reserve_bytes = options.reserve_bytes;
        raw.memory_bytes = options.memory_bytes;
        raw.tls_authority = text(options.tls_authority);
        raw.tls_certificate = text(options.tls_certificate);
        raw.tls_key = text(options.tls_key);
        raw.allow_unencrypted_network = options.allow_unencrypted_network ? 1U : 0U;
        raw.metadata = bytes_view(options.metadata);
        const auto window = options.request_window.count();
        raw.request_window_ms = window < 0 ? 1 : static_cast<uint64_t>(window);
        raw.max_request_bytes = options.max_request_bytes;
        raw.persist_interval_ms = detail::milliseconds(options.persist_interval);
        const auto interval = options.verify_interval.count();
        raw.verify_interval_ms = interval < 0 ? 0 : static_cast<uint64_t>(interval);
        raw.balance_leaders = options.balance_leaders ? 1U : 0U;
        raw.disable_control = options.control ? 0U : 1U;
        raw.single_thread = options.single_thread ? 1U : 0U;
        raw.snapshots_on_demand = options.snapshots_on_demand ? 1U : 0U;
        raw.preferred_leaders = {options.preferred_leaders.data(),
                                 options.preferred_leaders.size()};
        if (options.on_event) {
            // The C library frees this copy of the event callback, even if opening the host fails.
            raw.event_user_data = new event_function(options.on_event);
            raw.on_event = detail::call_event;
            raw.event_finalizer = detail::free_event;
        }
        const raftcore_host_options *given = &raw;
        return detail::make<raftcore_host_open, host>(path.c_str(), given);
    }

    /// Opens a group with its state machine, which is released when the group or the host closes.
    /// Each opening needs a new state machine; a reused one is refused.
    result<group> open_group(uint64_t id, std::shared_ptr<state_machine> machine)
    {
        if (raw() == nullptr) return error(RAFTCORE_ERR_NULL, "the host is closed");
        if (machine == nullptr) return error(RAFTCORE_ERR_NULL);
        detail::claims claims;
        if (result<> fits = claims.add(machine); !fits) return fits.error();
        auto adapter = std::make_unique<detail::machine_adapter>(machine);
        const raftcore_state_machine table = detail::table_for(*machine, adapter.get());
        // Give up ownership of the adapter: the C library frees it, even if opening the group
        // fails.
        static_cast<void>(adapter.release());
        result<group> opened = detail::make<raftcore_group_open, group>(raw(), id, &table);
        if (opened) claims.keep();
        return opened;
    }

    /// Opens many groups, and returns them in the order of `wanted`. Their disk syncs are batched.
    /// If one group fails, none is opened.
    result<std::vector<group>> open_groups(const std::vector<new_group> &wanted)
    {
        if (raw() == nullptr) return error(RAFTCORE_ERR_NULL, "the host is closed");
        const size_t count = wanted.size();
        std::vector<std::unique_ptr<detail::machine_adapter>> adapters(count);
        std::vector<raftcore_state_machine> tables(count);
        std::vector<std::vector<raftcore_address>> members(count);
        std::vector<raftcore_new_group> items(count);
        detail::claims claims;
        for (size_t i = 0; i < count; i++) {
            if (wanted[i].machine == nullptr) return error(RAFTCORE_ERR_NULL);
            if (result<> fits = claims.add(wanted[i].machine); !fits) return fits.error();
            adapters[i] = std::make_unique<detail::machine_adapter>(wanted[i].machine);
            tables[i] = detail::table_for(*wanted[i].machine, adapters[i].get());
            members[i] = detail::addresses(wanted[i].members);
            items[i].id = wanted[i].id;
            items[i].machine = &tables[i];
            items[i].members = members[i].data();
            items[i].member_count = members[i].size();
        }
        std::vector<group::pointer> handles(count);
        std::vector<group> groups;
        groups.reserve(count);
        // Give up ownership of the adapters. The C library frees them, even if it fails to open the
        // groups.
        for (auto &adapter : adapters) static_cast<void>(adapter.release());
        const raftcore_new_groups list{items.data(), count, sizeof(raftcore_new_group)};
        const result<> opened = detail::act<raftcore_group_open_many>(raw(), &list, handles.data());
        if (!opened) return opened.error();
        claims.keep();
        for (const group::pointer handle : handles) groups.emplace_back(handle);
        return result<std::vector<group>>(std::move(groups));
    }

    /// Returns the sorted ids of the groups that the data folder stores, open or not.
    result<std::vector<uint64_t>> stored_groups() const
    {
        std::vector<uint64_t> ids;
        for (;;) {
            const size_t capacity = ids.size();
            size_t count = 0;
            const result<> listed =
                detail::act<raftcore_host_stored_groups>(raw(), ids.data(), capacity, &count);
            if (!listed) return listed.error();
            ids.resize(count);
            if (count <= capacity) return ids;
        }
    }

    /// Permanently deletes this host's data of a group that is not open, or has stopped. Delete a
    /// member only if the group is ready on other members; see raftcore_host_delete_group.
    result<> delete_group(uint64_t id, timeout time = {})
    {
        return detail::act<raftcore_host_delete_group>(raw(), id, detail::milliseconds(time));
    }
    std::future<result<>> delete_group_async(uint64_t id, timeout time = {})
    {
        return detail::later<raftcore_host_delete_group_async, void>(raw(), id,
                                                                     detail::milliseconds(time));
    }

    /// Transfers leadership to other members and closes the host; see raftcore_host_close. After
    /// success, no callback runs again. If called inside a callback, `close` fails and the host
    /// stays open. No other thread may use this object during the call, not even to close it. Calls
    /// on a closed host fail.
    result<> close()
    {
        // Inside a callback, `raw_` must not be touched, because another thread may be using this
        // object. To find out whether this is a callback, first call raftcore_host_close with NULL.
        // That call closes nothing, and fails with RAFTCORE_ERR_REENTRY inside a callback.
        result<> asked = detail::act<raftcore_host_close>(pointer());
        if (asked.error().status() == RAFTCORE_ERR_REENTRY) return asked;
        return detail::act<raftcore_host_close>(raw_.release());
    }
    /// Returns the listen address, as address:port.
    result<buffer> address() const { return detail::fill<raftcore_host_address>(raw()); }
    /// Returns the host's counters and the state of its groups, in the Prometheus text format.
    result<buffer> metrics() const { return detail::fill<raftcore_host_metrics>(raw()); }
    /// Returns the host's counters as numbers. For one group's metrics, use group::state.
    result<raftcore_metric_values> metric_values() const
    {
        raftcore_metric_values out{};
        out.struct_size = sizeof out;
        return detail::get<raftcore_host_metric_values>(out, raw());
    }

private:
    std::unique_ptr<raftcore_host, detail::deleter<raftcore_host_destroy>> raw_;
};

/// Recovers groups that have lost their quorum. This can lose data: see
/// raftcore_host_recover_lost_quorum.
inline result<std::vector<raftcore_recovered>>
recover_lost_quorum(const std::vector<std::string> &folders)
{
    std::vector<const char *> paths;
    for (const std::string &folder : folders) paths.push_back(folder.c_str());
    return detail::recover<raftcore_host_recover_lost_quorum>(paths.data(), paths.size());
}

/// Returns a report on the data folder of a stopped host that survived a loss of quorum. Pass the
/// report to recover_survivor on the other surviving hosts.
inline result<std::string> inspect_survivor(const std::string &folder)
{
    return detail::wait<raftcore_host_inspect_survivor>(nullptr, folder.c_str());
}

/// Like recover_lost_quorum, but takes one data folder and the inspect_survivor reports of the
/// other surviving hosts. Each group is recovered from one survivor's data. Returns the groups for
/// which this folder was chosen; see raftcore_host_recover_survivor.
inline result<std::vector<raftcore_recovered>>
recover_survivor(const std::string &folder, const std::vector<std::string> &reports)
{
    std::vector<raftcore_slice> texts;
    for (const std::string &report : reports) texts.push_back(bytes_view(report));
    return detail::recover<raftcore_host_recover_survivor>(folder.c_str(), texts.data(),
                                                           texts.size());
}

/// Initialises a data folder from a backup, as the first member of a new cluster. The backup is
/// read from the binary stream `from` until its end. Call this only on the host with the lowest id
/// in `members`. The group serves no commands and no linearizable reads until a majority of
/// `members` has accepted its invitation; see raftcore_host_restore_backup.
inline result<raftcore_restored> restore_backup(std::istream &from, const std::string &folder,
                                                uint64_t id,
                                                const std::map<uint64_t, std::string> &members)
{
    const std::vector<raftcore_address> list = detail::addresses(members);
    raftcore_restored out{};
    out.struct_size = sizeof out;
    return detail::get<raftcore_host_restore_backup>(out, detail::read_stream,
                                                     static_cast<void *>(&from), folder.c_str(), id,
                                                     list.data(), list.size());
}

} // namespace raftcore

#endif
