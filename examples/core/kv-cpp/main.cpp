// A replicated map: three members of a group, in one process. Each member runs its Ready loop in
// its own thread, and sends a message by calling the receiving member directly. Writes go through
// the leader. Linearizable reads work at any member.
#include <raftcore.hpp>

#include <array>
#include <condition_variable>
#include <iostream>
#include <map>
#include <mutex>
#include <random>
#include <thread>

using namespace std::chrono_literals;

// ANCHOR: member
class member : public raftcore::application {
public:
    member(uint64_t id, std::array<std::unique_ptr<member>, 3> &group)
        : node_(raftcore::node::create(raftcore::config(id).election_timeout_ticks(10)).value()),
          loop_(node_, *this), group_(group)
    {
        node_.bootstrap({1, 2, 3}).value();
    }

    void start() { thread_ = std::thread([this] { loop_.run(10ms).value(); }); }
    void stop()
    {
        loop_.stop().value();
        thread_.join();
    }
    uint64_t leader() const { return node_.state().value().leader; }
    // ANCHOR_END: member

    // ANCHOR: put
    /// Writes a key and returns whether the write was applied. Succeeds only on the leader.
    bool put(const std::string &key, const std::string &value)
    {
        if (key.find('=') != key.npos) return false; // The first '=' of an entry ends its key.
        std::unique_lock lock(mutex_);
        raftcore::result<raftcore::proposed> taken = node_.propose(key + "=" + value);
        if (!taken || taken->outcome != RAFTCORE_OUTCOME_APPENDED) return false;
        const auto is_applied = [&] { return applied_index_ >= taken->first; };
        if (!changed_.wait_for(lock, 2s, is_applied)) return false;
        // The write succeeded only if the applied entry has the term of the proposal. A different
        // term means that another leader has overwritten the proposed entry.
        return terms_[taken->first] == taken->term;
    }
    // ANCHOR_END: put

    /// A linearizable read. Returns nothing if no leader confirms it in time.
    std::optional<std::string> get(const std::string &key)
    {
        std::unique_lock lock(mutex_);
        const std::string read = "read " + std::to_string(++reads_);
        if (!node_.read_index(read)) return std::nullopt;
        if (!changed_.wait_for(lock, 2s, [&] { return confirmed_ == read; })) return std::nullopt;
        return map_[key];
    }

private:
    // ANCHOR: application
    void send(const raftcore::message &m) override
    {
        // Ignore any error from the receiving member, because a real network would not report it to
        // the sender.
        group_.at(m.to - 1)->node_.step(m.encoded).ignore();
    }
    raftcore::result<> apply(const raftcore::entry &entry) override
    {
        std::lock_guard lock(mutex_);
        const std::string_view text = raftcore::text(entry.data);
        if (const size_t mark = text.find('='); mark != text.npos)
            map_[std::string(text.substr(0, mark))] = text.substr(mark + 1);
        terms_[entry.index] = entry.term;
        applied_index_ = entry.index;
        changed_.notify_all();
        return {};
    }
    void answer(std::string_view context) override
    {
        std::lock_guard lock(mutex_);
        confirmed_ = context;
        changed_.notify_all();
    }
    raftcore::result<> restore(const raftcore::snapshot &) override
    {
        // This example never compacts the log, so no member needs a snapshot.
        return raftcore::error(RAFTCORE_ERR_STORAGE, "unexpected snapshot");
    }
    // ANCHOR_END: application

    raftcore::node node_;
    raftcore::loop loop_;
    std::array<std::unique_ptr<member>, 3> &group_;
    std::thread thread_;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::map<std::string, std::string> map_;
    std::map<uint64_t, uint64_t> terms_;
    uint64_t applied_index_ = 0;
    // The counter of reads starts at a random number, so that a late response to a read from before
    // a restart cannot match a new read.
    uint64_t reads_ = uint64_t{std::random_device{}()} << 32;
    std::string confirmed_;
};

int main()
{
    std::array<std::unique_ptr<member>, 3> group;
    for (uint64_t id = 1; id <= 3; ++id) group[id - 1] = std::make_unique<member>(id, group);
    for (auto &one : group) one->start();

    // Retries an operation that fails because there is no leader or the leader changed.
    const auto eventually = [](auto attempt) {
        auto got = attempt();
        for (int n = 0; n < 500 && !got; ++n, got = attempt()) std::this_thread::sleep_for(10ms);
        return got;
    };
    const auto put = [&](const std::string &key, const std::string &value) {
        return eventually([&] {
            const uint64_t leader = group[0]->leader();
            return leader != 0 && group[leader - 1]->put(key, value);
        });
    };
    bool right = put("colour", "red") && put("shape", "round") && put("colour", "blue");
    for (auto &one : group) {
        const auto colour = eventually([&] { return one->get("colour"); });
        const auto shape = eventually([&] { return one->get("shape"); });
        std::cout << "a thing is " << colour.value_or("?") << " and " << shape.value_or("?") << '\n';
        right = right && colour == "blue" && shape == "round";
    }
    for (auto &one : group) one->stop();
    return right ? 0 : 1;
}
