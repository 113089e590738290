/// The Raft node and the Ready that it returns. Part of raftcore.hpp.
#ifndef RAFTCORE_NODE_HPP
#define RAFTCORE_NODE_HPP

#include <raftcore/storage.hpp>

#include <algorithm>
#include <chrono>

namespace raftcore {

/// The work that the application must do for a node, in the order documented for raftcore_ready in
/// raftcore.h. A `ready` converts to false if there is no work. It is a view, valid until it is
/// advanced.
class ready {
public:
    explicit ready(const raftcore_ready *raw = nullptr) noexcept : raw_(raw) {}
    explicit operator bool() const noexcept { return raw_ != nullptr; }
    const raftcore_ready *raw() const noexcept { return raw_; }

    uint64_t number() const noexcept { return raw_->number; }
    /// The new soft state if the leader or the role has changed; otherwise null.
    const raftcore_soft_state *soft_state() const noexcept { return raw_->soft_state; }
    /// The hard state to persist; null if it has not changed and no membership change is committed.
    const raftcore_hard_state *hard_state() const noexcept { return raw_->hard_state; }
    /// The snapshot to persist and to restore the application from, or null.
    const raftcore_snapshot *snapshot() const noexcept { return raw_->snapshot; }
    /// The entries to persist.
    view<entry> entries() const noexcept { return raw_->entries; }
    /// The committed entries to apply.
    view<entry> committed() const noexcept { return raw_->committed; }
    /// The messages to send immediately.
    view<message> messages() const noexcept { return raw_->messages; }
    /// The messages to send after the snapshot, entries and hard state are durable.
    view<message> messages_after_sync() const noexcept { return raw_->messages_after_sync; }
    /// With asynchronous storage writes: the messages to dispatch after `committed` is applied.
    view<message> messages_after_apply() const noexcept { return raw_->messages_after_apply; }
    view<read_state> read_states() const noexcept { return raw_->read_states; }
    bool must_sync() const noexcept { return raw_->must_sync != 0; }

private:
    const raftcore_ready *raw_;
};

/// An initial member of a new group, as in `node.bootstrap({1, 2, 3})`.
struct peer {
    peer(uint64_t the_id, std::string the_context = {})
        : id(the_id), context(std::move(the_context))
    {
    }
    uint64_t id;
    std::string context;
};

/// A member of a group. Its functions may be called from any thread.
class node {
public:
    using pointer = raftcore_node *;
    explicit node(raftcore_node *raw) noexcept : raw_(raw) {}
    raftcore_node *raw() const noexcept { return raw_.get(); }

    /// Creates a node from a storage. An empty storage gives a new node; otherwise the node
    /// restarts from the stored state.
    static result<node> create(const config &from, const storage &log)
    {
        return create_on(from, log.raw());
    }
    /// Creates a node with its own empty memory storage.
    static result<node> create(const config &from) { return create_on(from, nullptr); }

    result<> bootstrap(const std::vector<peer> &peers)
    {
        std::vector<raftcore_peer> list;
        for (const peer &one : peers) list.push_back({one.id, bytes_view(one.context)});
        return act<raftcore_node_bootstrap>(list.data(), list.size());
    }
    /// Makes this node the only member of its group, after the quorum was lost permanently. It must
    /// be the first call on a node that was created from its stored state. See
    /// raftcore_node_recover_lost_quorum.
    result<> recover_lost_quorum() { return act<raftcore_node_recover_lost_quorum>(); }

    // Time and messages.

    result<> tick() { return act<raftcore_node_tick>(); }
    result<> tick_quiesced() { return act<raftcore_node_tick_quiesced>(); }
    /// Processes an encoded message from a peer. A refused message changes nothing.
    result<> step(bytes_view encoded)
    {
        return act<raftcore_node_step>(encoded.data(), encoded.size());
    }
    /// Processes all encoded peer messages in a container of byte strings. `statuses` receives the
    /// status of each.
    template <class C>
    result<> step_many(const C &messages, std::vector<raftcore_status> *statuses = nullptr)
    {
        const std::vector<raftcore_slice> list = raftcore::slices(messages);
        return act<raftcore_node_step_many>(list.data(), list.size(),
                                            room(statuses, list.size()));
    }
    /// Processes encoded peer messages that are stored back to back in one buffer.
    result<> step_packed(bytes_view bytes, const std::vector<uint64_t> &lengths,
                         std::vector<raftcore_status> *statuses = nullptr)
    {
        return act<raftcore_node_step_packed>(bytes.data(), bytes.size(), lengths.data(),
                                              lengths.size(), room(statuses, lengths.size()));
    }
    /// Processes peer messages that are given as structs.
    result<> step_messages(view<message> messages,
                           std::vector<raftcore_status> *statuses = nullptr)
    {
        const raftcore_messages list{messages.data(), messages.size(), messages.stride()};
        return act<raftcore_node_step_messages>(&list, room(statuses, list.count));
    }
    /// Processes a peer message that is given as a struct.
    result<> step_message(const message &what) { return act<raftcore_node_step_message>(&what); }
    /// Delivers a message to this node without encoding it. The message must belong to `which`, an
    /// outstanding Ready of the node `from`.
    result<> step_from(const node &from, const ready &which, const message &what)
    {
        return act<raftcore_node_step_from>(from.raw(), which.raw(), &what);
    }
    /// Delivers an append message to this node, with only the term and length of each entry. The
    /// payloads stay in the application's memory. Returns 1 if, after the call, the message's last
    /// entry is the last entry of the log, and 0 otherwise.
    result<int32_t> step_kept(const message &head, const std::vector<uint64_t> &terms,
                              const std::vector<uint64_t> &lengths)
    {
        return detail::get<raftcore_node_step_kept>(int32_t(), raw(), &head, terms.data(),
                                                    lengths.data(),
                                                    std::min(terms.size(), lengths.size()));
    }
    /// Delivers `messages` directly to the nodes in `members`, which run in this process. The
    /// messages must belong to `which`, this node's outstanding Ready.
    result<> deliver(const ready &which, view<message> messages,
                     const std::vector<raftcore_node *> &members)
    {
        const raftcore_messages list{messages.data(), messages.size(), messages.stride()};
        return act<raftcore_node_deliver>(which.raw(), &list, members.data(), members.size());
    }
    result<> campaign() { return act<raftcore_node_campaign>(); }
    result<> transfer_leader(uint64_t to) { return act<raftcore_node_transfer_leader>(to); }
    result<> forget_leader() { return act<raftcore_node_forget_leader>(); }
    result<> report_unreachable(uint64_t to) { return act<raftcore_node_report_unreachable>(to); }
    result<> report_snapshot(uint64_t to, raftcore_snapshot_status how)
    {
        return act<raftcore_node_report_snapshot>(to, how);
    }

    /// Retries the append messages that could not be sent because a custom storage reported their
    /// entries as temporarily unavailable.
    result<> retry_appends() { return act<raftcore_node_retry_appends>(); }

    // Proposals, reads and membership.

    result<proposed> propose(bytes_view payload)
    {
        return detail::get<raftcore_node_propose>(sized<proposed>(), raw(), payload.data(),
                                                  payload.size());
    }
    /// Proposes all payloads in a container of byte strings, or none of them.
    template <class C> result<proposed> propose_many(const C &payloads)
    {
        const std::vector<raftcore_slice> list = raftcore::slices(payloads);
        return detail::get<raftcore_node_propose_many>(sized<proposed>(), raw(), list.data(),
                                                       list.size());
    }
    /// Proposes payloads that are stored back to back in one buffer, all or none.
    result<proposed> propose_packed(bytes_view bytes, const std::vector<uint64_t> &lengths)
    {
        return detail::get<raftcore_node_propose_packed>(
            sized<proposed>(), raw(), bytes.data(), bytes.size(), lengths.data(), lengths.size());
    }
    /// Proposes payloads that the application keeps in its own memory. Only their lengths are
    /// passed to the node.
    result<proposed> propose_kept(const std::vector<uint64_t> &lengths)
    {
        return detail::get<raftcore_node_propose_kept>(sized<proposed>(), raw(), lengths.data(),
                                                       lengths.size());
    }
    result<proposed> propose(const conf_change &change)
    {
        const raftcore_conf_change it = change.raw();
        return detail::get<raftcore_node_propose_conf_change>(sized<proposed>(), raw(), &it);
    }
    /// Proposes a membership change that is encoded already.
    result<proposed> propose_conf_change_entry(raftcore_entry_kind kind, bytes_view data)
    {
        return detail::get<raftcore_node_propose_conf_change_entry>(
            sized<proposed>(), raw(), kind, data.data(), data.size());
    }
    /// Applies the membership change in a committed entry whose kind is not RAFTCORE_ENTRY_NORMAL.
    /// Returns the new membership, or nothing if a newer snapshot already contains the change.
    result<std::optional<membership>> apply(const entry &change)
    {
        return applied<raftcore_node_apply_conf_change_entry>(&change);
    }
    /// Applies a membership change that the application has decoded and possibly altered.
    result<std::optional<membership>> apply(const conf_change &change)
    {
        const raftcore_conf_change it = change.raw();
        return applied<raftcore_node_apply_conf_change>(&it);
    }
    /// Requests a read index. The result arrives in a later Ready, as a read state with the same
    /// `context`.
    result<> read_index(bytes_view context)
    {
        return act<raftcore_node_read_index>(context.data(), context.size());
    }

    // Ready.

    /// Whether next_ready may return a Ready or an error. Even if this is true, the returned Ready
    /// can be empty.
    bool has_ready() const noexcept { return raftcore_node_has_ready(raw()) != 0; }
    result<ready> next_ready() { return taken<raftcore_node_ready>(); }
    /// Waits for a Ready. Returns an empty one after the timeout or a call of `wake`. A negative
    /// timeout waits without limit.
    result<ready> poll_ready(std::chrono::milliseconds timeout)
    {
        const auto ms = std::clamp<std::chrono::milliseconds::rep>(timeout.count(), -1, INT32_MAX);
        return taken<raftcore_node_poll_ready>(static_cast<int32_t>(ms));
    }
    /// Makes a waiting poll_ready return. It may be called from any thread.
    result<> wake() { return act<raftcore_node_wake>(); }
    /// Returns a file descriptor that is readable while a Ready is available. The node owns and
    /// closes the descriptor.
    result<int> ready_fd()
    {
        return detail::get<raftcore_node_ready_fd>(int32_t(), raw());
    }
    /// Returns the address of a flag that shows whether a Ready is available, for polling without a
    /// library call. The address is valid for the node's lifetime.
    result<const int32_t *> ready_word()
    {
        return detail::get<raftcore_node_ready_word>(static_cast<const int32_t *>(nullptr), raw());
    }
    /// Stores a Ready's snapshot, entries and hard state. With an on-disk storage, they are durable
    /// on return if must_sync is set.
    result<> persist(const ready &which) { return act<raftcore_node_persist>(which.raw()); }
    /// Stores only the selected parts of a Ready. `parts` is a combination of RAFTCORE_PERSIST_
    /// bits.
    result<> persist(const ready &which, uint32_t parts)
    {
        return act<raftcore_node_persist_parts>(which.raw(), parts);
    }
    /// Atomically writes a Ready together with the application's own key-value records. With an
    /// on-disk storage, they are durable after the next sync.
    result<> write(const ready &which, const std::vector<record> &records = {})
    {
        return act<raftcore_node_write>(which.raw(), records.data(), records.size());
    }
    /// Reports that the Ready has been handled completely, which invalidates it.
    result<> advance(const ready &which) { return act<raftcore_node_advance>(which.raw()); }
    /// Combines advance(which) with taking the next Ready. With asynchronous storage writes, it
    /// performs release(which) instead of advance(which).
    result<ready> next(const ready &which) { return taken<raftcore_node_next>(which.raw()); }
    /// Like next(which), but also delivers the next Ready's messages to `members`, which are nodes
    /// in the same process.
    result<ready> next(const ready &which, const std::vector<raftcore_node *> &members)
    {
        return taken<raftcore_node_next_among>(which.raw(), members.data(), members.size());
    }
    /// With asynchronous storage writes: frees a Ready's memory.
    result<> release(const ready &which) { return act<raftcore_node_release>(which.raw()); }
    /// With asynchronous storage writes: reports that a storage thread has finished a piece of
    /// work. `number` is the response_number of a message in messages_after_sync or
    /// messages_after_apply.
    result<> storage_response(uint64_t number)
    {
        return act<raftcore_node_storage_response>(number);
    }
    /// Describes the node in one line of text. On a leader, adds one line per member.
    result<buffer> describe() const { return detail::fill<raftcore_node_describe>(raw()); }
    /// Describes a Ready in a few lines.
    result<buffer> describe(const ready &which) const
    {
        return detail::fill<raftcore_node_describe_ready>(raw(), which.raw());
    }

    // Status and metrics.

    result<node_state> state() const
    {
        return detail::get<raftcore_node_status>(sized<node_state>(), raw());
    }
    /// Returns the node's state, the membership and every member's progress, all captured at the
    /// same moment. Iterate with `for (const progress &p : view<progress>(details->progress))`.
    result<owned_details> details() const
    {
        return detail::make<raftcore_node_details, owned_details>(raw());
    }
    result<metrics> counters() const
    {
        return detail::get<raftcore_node_metrics>(sized<metrics>(), raw());
    }
    /// Sets the function that receives log lines. An empty function disables logging.
    result<> set_log(raftcore_log_level level, log_function log)
    {
        if (!log) return act<raftcore_node_set_log>(level, nullptr, nullptr, nullptr);
        auto box = std::make_unique<log_function>(std::move(log));
        result<> set = act<raftcore_node_set_log>(level, raftcore_log_fn(detail::call_log),
                                                  box.get(),
                                                  raftcore_finalizer_fn(detail::free_log));
        if (set) static_cast<void>(box.release());
        return set;
    }

private:
    template <auto F, class... A> result<> act(A... arguments)
    {
        return detail::act<F>(raw(), arguments...);
    }
    template <auto F, class... A> result<ready> taken(A... arguments)
    {
        const raftcore_ready *none = nullptr;
        auto taken = detail::get<F>(none, raw(), arguments...);
        if (!taken) return taken.error();
        return ready(*taken);
    }
    template <auto F, class C> result<std::optional<membership>> applied(const C *change)
    {
        auto now = detail::make<F, owned_conf_state>(raw(), change);
        if (!now) return now.error();
        if (*now == nullptr) return std::optional<membership>();
        return std::optional<membership>(**now);
    }
    template <class T> static T sized() noexcept
    {
        T out{};
        out.struct_size = sizeof out;
        return out;
    }
    static raftcore_status *room(std::vector<raftcore_status> *statuses, size_t count)
    {
        if (statuses == nullptr) return nullptr;
        statuses->assign(count, RAFTCORE_OK);
        return statuses->data();
    }
    static result<node> create_on(const config &from, raftcore_storage *log)
    {
        if (result<> fits = detail::check_library(); !fits) return fits.error();
        if (!from.drawn()) return from.drawn().error();
        return detail::make<raftcore_node_create, node>(&from.raw(), log);
    }
    std::unique_ptr<raftcore_node, detail::deleter<raftcore_node_destroy>> raw_;
};

} // namespace raftcore

#endif
