/// The event loop that drives a node: it ticks the node, and handles each Ready in the required
/// order. Part of raftcore.hpp.
#ifndef RAFTCORE_LOOP_HPP
#define RAFTCORE_LOOP_HPP

#include <raftcore/node.hpp>

#include <algorithm>
#include <atomic>

namespace raftcore {

/// The interface that an application implements for `loop`, which handles a node's Readies. If one
/// of its functions returns an error, the loop ends in the middle of a Ready. The application must
/// then destroy the node and create it again from its storage.
class application {
public:
    virtual ~application() = default;
    /// Sends a message to its receiver. This function must not block. The network may lose the
    /// message.
    virtual void send(const message &what) = 0;
    /// Override this if the application keeps its own log. Write the Ready's snapshot, entries and
    /// hard state to that log, and sync if must_sync is set. After this call, `loop` writes the
    /// same data to the node's storage.
    virtual result<> write(const ready &) { return {}; }
    /// Replaces the application's state with the snapshot's.
    virtual result<> restore(const snapshot &from) = 0;
    /// Applies a committed entry. A new leader's first entry has no data.
    virtual result<> apply(const entry &committed) = 0;
    /// Called in the place of `apply` for the membership change in the entry at `index`. `now` is
    /// the resulting membership: store it in the next snapshot, or with `index` in your own state.
    /// A change that cannot be applied leaves the membership as it was. The call is left out if a
    /// received snapshot or the stored membership already contains the change.
    virtual result<> changed_at(const membership &now, uint64_t /* index */, const conf_change &)
    {
        return changed(now);
    }
    /// The short form, which `changed_at` calls unless you override that.
    virtual result<> changed(const membership &) { return {}; }
    /// Serves a linearizable read. Called once all entries up to its read index are applied.
    virtual void answer(std::string_view /* context of the read */) {}
};

/// Ticks a node and handles its Readies, calling an `application` to send, store and apply.
class loop {
public:
    loop(node &the_node, application &the_application)
        : node_(the_node), application_(the_application)
    {
    }

    /// Persists, sends and applies the contents of a Ready, and advances the node.
    result<> handle(const ready &what)
    {
        for (const message &one : what.messages()) application_.send(one);
        if (result<> done = persist(what); !done) return done;
        for (const message &one : what.messages_after_sync()) application_.send(one);
        if (what.snapshot() != nullptr) {
            if (result<> done = application_.restore(*what.snapshot()); !done) return done;
        }
        for (const entry &one : what.committed()) {
            if (result<> done = apply(one); !done) return done;
        }
        for (const read_state &one : what.read_states())
            reads_.emplace_back(one.index, text(one.context));
        if (result<> done = node_.advance(what); !done) return done;
        return answer_reads();
    }

    /// Handles all pending Readies without waiting.
    result<> drain()
    {
        for (;;) {
            result<ready> next = node_.next_ready();
            if (!next) return next.error();
            if (!*next) return {};
            if (result<> done = handle(*next); !done) return done;
        }
    }

    /// Ticks the node at this interval and handles each Ready as it arrives, until stop() is called
    /// or an error occurs. Ticks that were missed while the process was paused are skipped.
    result<> run(std::chrono::milliseconds tick)
    {
        using clock = std::chrono::steady_clock;
        tick = detail::for_clock(tick);
        auto due = clock::now() + tick;
        while (!stopped_.load()) {
            if (clock::now() >= due) {
                if (result<> done = node_.tick(); !done) return done;
                due = std::max(due + tick, clock::now());
            }
            const auto left = std::chrono::ceil<std::chrono::milliseconds>(due - clock::now());
            result<ready> next = node_.poll_ready(std::max(left, std::chrono::milliseconds(0)));
            if (!next) return next.error();
            if (!*next) continue;
            if (result<> done = handle(*next); !done) return done;
        }
        return {};
    }

    /// Makes run() return soon; the loop cannot be restarted. stop() may be called from any thread.
    result<> stop()
    {
        stopped_.store(true);
        return node_.wake();
    }

private:
    /// Writes a Ready to the application's own log, and then to the node's storage. The second
    /// write is skipped if the storage reads directly from the application's log.
    result<> persist(const ready &what)
    {
        if (result<> done = application_.write(what); !done) return done;
        result<> kept = node_.persist(what);
        if (!kept && kept.error().status() == RAFTCORE_ERR_NOT_MEMORY) return {};
        return kept;
    }

    result<> apply(const entry &one)
    {
        if (one.kind == RAFTCORE_ENTRY_NORMAL) return application_.apply(one);
        result<std::optional<membership>> now = node_.apply(one);
        if (!now) return now.error();
        if (!*now) return {};
        // Every node skips a change that it cannot decode, so that must not end the loop.
        const result<conf_change> change = conf_change::decode(one.kind, one.data);
        if (!change && !change.error().is_refused()) return change.error();
        return application_.changed_at(**now, one.index, change ? *change : conf_change());
    }

    /// Serves the pending reads whose index has been applied.
    result<> answer_reads()
    {
        if (reads_.empty()) return {};
        result<node_state> now = node_.state();
        if (!now) return now.error();
        const auto waits = [&](const auto &read) { return read.first > now->applied; };
        const auto due = std::stable_partition(reads_.begin(), reads_.end(), waits);
        for (auto it = due; it != reads_.end(); ++it) application_.answer(it->second);
        reads_.erase(due, reads_.end());
        return {};
    }

    node &node_;
    application &application_;
    std::atomic<bool> stopped_{false};
    std::vector<std::pair<uint64_t, std::string>> reads_;
};

} // namespace raftcore

#endif
