// A member on the log of sqlite_log.hpp. Its state is the number of bytes that were applied, and
// the address of each member. Derive from it, and implement `send`.
#pragma once

#include "sqlite_log.hpp"

#include <iomanip>
#include <map>
#include <sstream>

class sqlite_member : public raftcore::application {
public:
    uint64_t bytes = 0;
    std::map<uint64_t, std::string> addresses;

    /// Takes a snapshot after every `snapshot_entries` entries, and keeps as many in the log.
    explicit sqlite_member(const std::string &path, uint64_t snapshot_entries = 10'000)
        : log_(std::make_shared<sqlite_log>(path)), snapshot_entries_(snapshot_entries)
    {
    }

    // ANCHOR: start
    /// A member that joins has no `founders`.
    raftcore::node start(uint64_t id, const std::vector<raftcore::peer> &founders)
    {
        const raftcore::stored_snapshot stored = log_->latest_snapshot().value();
        if (stored.index > 0) load(stored.members, stored.data);
        const raftcore::storage storage = raftcore::storage::own(log_).value();
        const raftcore::config config = raftcore::config(id).applied(stored.index);
        raftcore::node node = raftcore::node::create(config, storage).value();
        if (!founders.empty() && log_->last_index().value() == 0) node.bootstrap(founders).value();
        return node;
    }
    raftcore::result<> write(const raftcore::ready &ready) override
    {
        log_->write(ready);
        return {};
    }
    // ANCHOR_END: start

    raftcore::result<> restore(const raftcore::snapshot &from) override
    {
        load(raftcore::membership(*from.conf_state), raftcore::text(from.data));
        return {};
    }
    raftcore::result<> apply(const raftcore::entry &entry) override
    {
        bytes += entry.data.len;
        if (entry.index % snapshot_entries_ == 0) save(entry.index);
        return {};
    }

    // ANCHOR: changed
    raftcore::result<> changed_at(const raftcore::membership &now, uint64_t index,
                                  const raftcore::conf_change &change) override
    {
        members_ = now;
        for (const raftcore_conf_change_step &step : change.steps()) {
            if (step.kind == RAFTCORE_CONF_CHANGE_REMOVE) addresses.erase(step.node);
            else if (!change.context().empty()) addresses[step.node] = change.context();
        }
        save(index); // A new member ignores a snapshot that does not list it.
        return {};
    }
    // ANCHOR_END: changed

private:
    void save(uint64_t index)
    {
        std::ostringstream out;
        out.imbue(std::locale::classic());
        out << bytes;
        for (const auto &[id, address] : addresses) out << ' ' << id << ' ' << std::quoted(address);
        log_->compact(index, members_, out.str(), snapshot_entries_);
    }
    void load(const raftcore::membership &members, std::string_view state)
    {
        members_ = members;
        addresses.clear();
        std::istringstream in{std::string(state)};
        in.imbue(std::locale::classic());
        in >> bytes;
        for (uint64_t id = 0; in >> id;) in >> std::quoted(addresses[id]);
    }

    std::shared_ptr<sqlite_log> log_;
    uint64_t snapshot_entries_;
    raftcore::membership members_;
};
