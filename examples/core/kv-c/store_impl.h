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

/* The sync mark: what the last sync made durable, in a file beside the database. It is written
 * after the sync and not synced itself: after a power loss it may be older than the database, but
 * not newer. The file is locked while the directory is in use. */
struct mark {
	int file; /* -1: none */
	uint64_t term, vote;
	uint64_t last_index, last_term; /* of the last log entry; 0: unknown */
};

struct store {
	sqlite3 *db;
	char *path;
	struct mark mark; /* with what the current transaction changes */
	struct mark committed_mark;
	sqlite3_stmt *statements[STATEMENTS];
	bool failed;     /* something in the current transaction failed */
	int failed_code; /* and with this extended result code */
	bool relaxed;    /* its commit does not sync */
	uint64_t keys;   /* in the table */
	uint64_t committed_keys;
	uint64_t errors;
	char error[256];
	struct buffer conf_state; /* backs stored_state.conf_state */
};

/* Records that the database is inconsistent. store_commit then rolls back. */
void store_contradiction(struct store *s,
	const char *what); /* the content of the file is inconsistent */

/* Clears earlier failures outside a transaction. Inside one, a failure is kept until the commit. */
void store_fresh(struct store *s);

void store_bind_number(struct store *s, enum statement which, int at, uint64_t value);
void store_bind_bytes(struct store *s, enum statement which, int at, struct view bytes);
struct view store_column_bytes(sqlite3_stmt *st, int at);
uint64_t store_column_number(sqlite3_stmt *st, int at);

bool store_row(struct store *s, enum statement which); /* one step: true when there is a row */
void store_finish(struct store *s, enum statement which);
void store_run(struct store *s, enum statement which); /* for statements that return no rows */

/* A second connection, which sees the file as it is now until it is closed. NULL on failure; `s`
 * has the error. */
struct store *store_open_reader(struct store *s);

/* ---- integrity.c */

bool integrity_add_crc32(struct store *s); /* crc32() in SQL */
/* Locks the directory and reads its sync mark. */
enum store_open_result mark_open(struct mark *m, const char *path, char *why, size_t why_size);
/* Writes the sync mark; call it after a sync. A failure is harmless: an older mark is valid too. */
bool mark_write(const struct mark *m);
/* Call this before a part of the log is replaced: the sync mark must not name a deleted entry. */
bool mark_forget_log(struct mark *m);

#endif
