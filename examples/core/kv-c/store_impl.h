/* store_impl.h: declarations that store.c, state.c and integrity.c share. */
#ifndef STORE_IMPL_H
#define STORE_IMPL_H

#include <sqlite3.h>

#include "store.h"

enum statement {
	BEGIN,
	COMMIT,
	ROLLBACK,
	READ_STATE,
	READ_LOG,
	READ_MEMBERS,
	READ_REQUESTS,
	READ_PAIRS,
	APPEND,
	TRUNCATE,
	COMPACT,
	SET_COMPACTED,
	SET_HARD_STATE,
	SET_APPLIED,
	SET_CONF_STATE,
	SET_MEMBER,
	GET,
	COUNT,
	UPDATE,
	INSERT,
	DELETE,
	CHECK_MARK,
	SEEN,
	REMEMBER,
	FORGET,
	CLEAR_MEMBERS,
	CLEAR_REQUESTS,
	CLEAR_PAIRS,
	STATEMENTS
};

/* The sync mark: a file beside the database that records the term, vote and last entry as of the
 * last database sync. The mark is written after that sync and is not synced itself. After a power
 * loss it may therefore be older than the database, but never newer. The file is locked while the
 * data directory is in use. */
struct mark {
	int file; /* file descriptor, or -1 if not open */
	uint64_t term, vote;
	uint64_t last_index, last_term; /* index and term of the last log entry; 0 if unknown */
};

struct store {
	sqlite3 *db;
	char *path;
	/* The term, vote and last entry that the database will hold once the current transaction
	 * commits. They are written to the mark file after the next database sync. */
	struct mark mark;
	struct mark committed_mark;
	sqlite3_stmt *statements[STATEMENTS];
	bool failed;     /* something in the current transaction failed */
	int failed_code; /* SQLite's extended result code for the failure */
	bool relaxed;    /* the current transaction commits without a sync */
	uint64_t keys;   /* number of keys in the key-value table */
	uint64_t committed_keys;
	uint64_t errors;
	char error[256];
	struct buffer conf_state; /* owns the bytes that stored_state.conf_state points to */
};

/* Records that the database is inconsistent. store_commit then rolls back. */
void store_contradiction(struct store *s,
	const char *what); /* `what` describes the inconsistency */

/* Clears the store's failure flag. Does nothing while a transaction is open, so that the commit
 * still sees any failure inside the transaction. */
void store_fresh(struct store *s);

void store_bind_number(struct store *s, enum statement which, int at, uint64_t value);
void store_bind_bytes(struct store *s, enum statement which, int at, struct view bytes);
struct view store_column_bytes(sqlite3_stmt *st, int at);
uint64_t store_column_number(sqlite3_stmt *st, int at);

/* steps the statement once; true if it returned a row */
bool store_row(struct store *s, enum statement which);
void store_finish(struct store *s, enum statement which);
void store_run(struct store *s, enum statement which); /* for statements that return no rows */

/* Opens a second, read-only connection, which sees the database as of this call until it is closed.
 * On failure, returns NULL and records the error in `s`. */
struct store *store_open_reader(struct store *s);

/* ---- integrity.c */

bool integrity_add_crc32(struct store *s); /* registers the SQL function crc32() */
/* Locks the data directory and reads its sync mark (the record of the last database sync). */
enum store_open_result mark_open(struct mark *m, const char *path, char *why, size_t why_size);
/* Writes the sync mark. Call this function after each database sync. If the write fails, the mark
 * stays older than the database, which is harmless. */
bool mark_write(const struct mark *m);
/* Call this function before overwriting log entries. The sync mark (see struct mark) names the last
 * entry that was synced to the database. Overwriting may delete that entry, and the mark must never
 * name a deleted entry. So this function clears the entry from the mark and syncs the mark file. */
bool mark_forget_log(struct mark *m);

#endif
