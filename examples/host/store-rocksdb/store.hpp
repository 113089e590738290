// A key-value state machine that keeps its state in RocksDB, so the state can exceed the memory.
//
// One rule makes it safe under a crash: if the database has a mark, its data is exactly the state
// at that mark. The mark is the host's record of the last applied command. After a restart, the
// host replays the commands that follow it.
#ifndef STORE_HPP
#define STORE_HPP

#include <raftcore_host.hpp>
#include <rocksdb/db.h>
#include <rocksdb/utilities/write_batch_with_index.h>

class store : public raftcore::state_machine {
public:
    /// Opens or creates the database in the folder `path`. Throws if RocksDB fails.
    explicit store(const std::string &path);

    /// Applies `put KEY VALUE`, `delete KEY` or `increment KEY`.
    raftcore::applied apply(std::string_view command, raftcore::position at) override;
    /// Returns the value of a key.
    std::string read(std::string_view key) const override;

    bool is_durable() const override { return true; }
    void persist(std::string_view mark) override;
    std::string persisted() override;

    void save(std::ostream &out) const override;
    std::function<void(std::ostream &)> freeze() const override;
    /// The digest is that of `save`, and RocksDB's snapshots are cheap enough to hold many at once.
    std::function<void(std::ostream &)> freeze_digest() const override { return freeze(); }
    void restore(std::istream &in) override;

private:
    std::optional<std::string> find(const std::string &stored_key) const;
    raftcore::applied increment(const std::string &stored_key);
    void write_data(const rocksdb::Snapshot *snapshot, std::ostream &out) const;
    void clear();

    std::unique_ptr<rocksdb::DB> db_;
    /// The changes since the last `persist`. Commands and reads see them, but a crash loses them.
    /// It is mutable because RocksDB's lookup in a batch is not a const function.
    mutable rocksdb::WriteBatchWithIndex pending_{rocksdb::BytewiseComparator(), 0,
                                                  /* overwrite_key */ true};
};

#endif
