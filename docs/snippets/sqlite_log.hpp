// A Raft log in SQLite, which a node reads directly. sqlite_member.hpp uses it.
#pragma once

#include <raftcore.hpp>

#include <sqlite3.h>

#include <mutex>
#include <stdexcept>

/// One statement with its parameters. A failure throws.
class query {
public:
    template <class... Value> query(sqlite3 *db, const char *sql, const Value &...values) : db_(db)
    {
        sqlite3_stmt *raw = nullptr;
        check(sqlite3_prepare_v2(db, sql, -1, &raw, nullptr));
        it_.reset(raw);
        [[maybe_unused]] int place = 0;
        (check(bind(++place, values)), ...);
    }
    /// Runs the statement up to its next row. Returns false at its end.
    bool next() { return check(sqlite3_step(it_.get())) == SQLITE_ROW; }
    uint64_t number(int column) { return sqlite3_column_int64(it_.get(), column); }
    std::string bytes(int column)
    {
        const void *data = sqlite3_column_blob(it_.get(), column);
        return raftcore::bytes_view(data, sqlite3_column_bytes(it_.get(), column)).copy();
    }

private:
    int bind(int place, uint64_t value) { return sqlite3_bind_int64(it_.get(), place, value); }
    int bind(int place, raftcore::bytes_view value)
    {
        return sqlite3_bind_blob64(it_.get(), place, value.data(), value.size(), SQLITE_TRANSIENT);
    }
    int check(int code)
    {
        if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) return code;
        throw std::runtime_error(sqlite3_errmsg(db_));
    }
    sqlite3 *db_;
    std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)> it_{nullptr, sqlite3_finalize};
};

/// The first row of the table `log` is no entry of the log. It keeps the term of the last entry
/// that was dropped, or of index 0.
class sqlite_log : public raftcore::stored_log {
    template <class T> using result = raftcore::result<T>;

public:
    explicit sqlite_log(const std::string &path)
    {
        sqlite3 *raw = nullptr;
        const int code = sqlite3_open(path.c_str(), &raw);
        db_.reset(raw);
        if (code != SQLITE_OK) throw std::runtime_error(path + ": " + sqlite3_errstr(code));
        run("PRAGMA journal_mode = WAL");
        run("PRAGMA synchronous = FULL");
        run("CREATE TABLE IF NOT EXISTS log (idx INTEGER PRIMARY KEY, term, kind, data)");
        run("CREATE TABLE IF NOT EXISTS meta (name PRIMARY KEY, value)");
        run("INSERT INTO log (idx, term) SELECT 0, 0 WHERE NOT EXISTS (SELECT 1 FROM log)");
    }

    // ANCHOR: write
    void write(const raftcore::ready &ready)
    {
        if (!ready.snapshot() && ready.entries().empty() && !ready.hard_state()) return;
        transaction([&] {
            if (const raftcore::snapshot *received = ready.snapshot()) {
                run("DELETE FROM log");
                run("INSERT INTO log (idx, term) VALUES (?, ?)", received->index, received->term);
                put("snapshot", raftcore::encode(*received).value());
            }
            if (!ready.entries().empty())
                run("DELETE FROM log WHERE idx >= ?", ready.entries()[0].index);
            for (const raftcore::entry &it : ready.entries())
                run("INSERT INTO log VALUES (?, ?, ?, ?)", it.index, it.term, it.kind, it.data);
            if (ready.hard_state())
                put("hard_state", raftcore::encode(*ready.hard_state()).value());
        });
    }
    // ANCHOR_END: write

    /// Stores the state at `index` as the snapshot, and keeps only `kept` entries up to there.
    void compact(uint64_t index, const raftcore::membership &members, raftcore::bytes_view state,
                 uint64_t kept)
    {
        const raftcore::conf_state raw = members.raw();
        raftcore::snapshot it{};
        it.struct_size = sizeof it;
        it.index = index;
        it.term = term(index).value();
        it.conf_state = &raw;
        it.data = state;
        transaction([&] {
            put("snapshot", raftcore::encode(it).value());
            run("DELETE FROM log WHERE idx < ?", index - std::min(index, kept));
        });
    }

    // The functions that the node calls.

    result<raftcore::stored_state> initial_state() override
    {
        const raftcore::hard_state state = raftcore::decode_hard_state(get("hard_state")).value();
        return raftcore::stored_state{state, latest_snapshot().value().members};
    }
    result<std::vector<raftcore::stored_entry>> entries(uint64_t low, uint64_t high,
                                                        uint64_t max_bytes) override
    {
        std::lock_guard lock(mutex_);
        if (low < *first_index()) return raftcore::error(RAFTCORE_ERR_COMPACTED);
        if (high > *last_index() + 1) return raftcore::error(RAFTCORE_ERR_UNAVAILABLE);
        std::vector<raftcore::stored_entry> found;
        const char *sql = "SELECT term, idx, data, kind FROM log WHERE idx >= ? AND idx < ? "
                          "ORDER BY idx";
        query rows(db_.get(), sql, low, high);
        for (uint64_t bytes = 0; rows.next();) {
            std::string data = rows.bytes(2);
            bytes += data.size() + 32; // Encoding adds at most 32 bytes.
            if (bytes > max_bytes && !found.empty()) break;
            const auto kind = static_cast<raftcore_entry_kind>(rows.number(3));
            found.push_back({rows.number(0), rows.number(1), std::move(data), kind});
        }
        return found;
    }
    result<uint64_t> term(uint64_t index) override
    {
        std::lock_guard lock(mutex_);
        if (index + 1 < *first_index()) return raftcore::error(RAFTCORE_ERR_COMPACTED);
        if (index > *last_index()) return raftcore::error(RAFTCORE_ERR_UNAVAILABLE);
        return number("SELECT term FROM log WHERE idx = ?", index);
    }
    result<uint64_t> first_index() override { return number("SELECT min(idx) FROM log") + 1; }
    result<uint64_t> last_index() override { return number("SELECT max(idx) FROM log"); }
    result<raftcore::stored_snapshot> latest_snapshot() override
    {
        const std::string bytes = get("snapshot");
        if (bytes.empty()) return raftcore::stored_snapshot{};
        const raftcore::owned_snapshot it = raftcore::decode_snapshot(bytes).value();
        return raftcore::stored_snapshot{it->index, it->term, raftcore::membership(*it->conf_state),
                                         std::string(raftcore::text(it->data))};
    }

private:
    /// COMMIT syncs. After a failure, the program must exit or open the log again.
    void transaction(const auto &work)
    {
        std::lock_guard lock(mutex_);
        run("BEGIN IMMEDIATE");
        try {
            work();
            run("COMMIT");
        } catch (...) {
            sqlite3_exec(db_.get(), "ROLLBACK", nullptr, nullptr, nullptr);
            throw;
        }
    }
    void run(const char *sql, const auto &...values)
    {
        for (query it(db_.get(), sql, values...); it.next();) {}
    }
    uint64_t number(const char *sql, const auto &...values)
    {
        std::lock_guard lock(mutex_);
        query row(db_.get(), sql, values...);
        if (!row.next()) throw std::runtime_error("the log has a gap");
        return row.number(0);
    }
    void put(const char *name, raftcore::bytes_view value)
    {
        run("INSERT OR REPLACE INTO meta VALUES (?, ?)", name, value);
    }
    std::string get(const char *name)
    {
        std::lock_guard lock(mutex_);
        query row(db_.get(), "SELECT value FROM meta WHERE name = ?", name);
        return row.next() ? row.bytes(0) : std::string();
    }

    // Any thread that calls the node may read the log, and must not see an open transaction.
    std::recursive_mutex mutex_;
    std::unique_ptr<sqlite3, decltype(&sqlite3_close)> db_{nullptr, sqlite3_close};
};
