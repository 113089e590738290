/* store.h: one SQLite file per node: the log, Raft's hard state, and the key-value state as applied
 * so far. */
#ifndef STORE_H
#define STORE_H

#include "bytes.h"
#include "codec.h"

struct store;

enum store_open_result { STORE_OPENED, STORE_REFUSED, STORE_BROKEN };

/* The node and cluster that own a database. store_open writes these values into a new database. It
 * refuses an existing database whose `node_id` or `cluster_id` differs. */
struct store_identity {
	uint64_t node_id;
	const char *cluster_id;
	bool joined; /* the node was started to join a cluster, and must never bootstrap one */
};

/* Opens or creates `dir`/kv.sqlite and locks `dir`. On failure `why` gets one line of text. */
enum store_open_result store_open(struct store **out, const char *dir,
	const struct store_identity *who, char *why, size_t why_size);
void store_close(struct store *s);

/* ---- reading the database */

struct stored_state {
	uint64_t term, vote, commit;              /* Raft's hard state */
	uint64_t applied;                         /* the last entry applied to the key-value state */
	uint64_t compacted_index, compacted_term; /* the entry just before the first one in the log */
	/* the encoded membership at `applied`; valid until the next store_read_state call */
	struct view conf_state;
	bool joined;
};
typedef bool (
	*store_entry_fn)(void *arg, uint64_t index, uint64_t term, uint32_t type, struct view data);
typedef void (*store_member_fn)(void *arg, const struct member *m);

/* The functions whose names start with `state_` are defined in state.c. */

/* The next three functions return false when the file cannot be read or is inconsistent;
 * store_error() has the reason. */
bool store_read_state(struct store *s, struct stored_state *state);
bool store_read_log(struct store *s, const struct stored_state *state, store_entry_fn fn,
	void *arg);
bool state_read_members(struct store *s, store_member_fn fn, void *arg);

enum store_found { STORE_FOUND, STORE_ABSENT, STORE_UNREADABLE };
enum store_found state_get(struct store *s, struct view key, struct buffer *value);
uint64_t state_count(const struct store *s);

/* A point-in-time dump of the key-value state, in the format of a snapshot's data. Each dump_step
 * call adds a part. Changes made after dump_new are not included. */
struct dump;
enum dump_result { DUMP_MORE, DUMP_DONE, DUMP_FAILED };
/* returns NULL on failure; store_error() has the reason */
struct dump *dump_new(struct store *s);
enum dump_result dump_step(struct dump *d, size_t bytes); /* adds about `bytes` bytes to the dump */
struct view dump_data(const struct dump *d);
const char *dump_error(const struct dump *d);
void dump_free(struct dump *d);

/* ---- writing to the database
 *
 * Everything between store_begin and store_commit is one transaction. After an operation fails,
 * later operations do nothing and store_commit rolls the transaction back. Callers therefore check
 * only the result of store_commit. If `sync` is false, a power loss may undo the transaction. */
void store_begin(struct store *s, bool sync);
void store_append(struct store *s, uint64_t index, uint64_t term, uint32_t type, struct view data);
void store_truncate(struct store *s, uint64_t from_index); /* deletes the log from this index on */
void store_set_hard_state(struct store *s, uint64_t term, uint64_t vote, uint64_t commit);
void store_set_applied(struct store *s, uint64_t index);
void store_set_conf_state(struct store *s, struct view conf_state);
void state_set_member(struct store *s, const struct member *m);
void state_put(struct store *s, struct view key, struct view value);
void state_delete(struct store *s, struct view key);
/* Returns true if this request id was applied in the REQUEST_ID_WINDOW entries before `index`, and
 * sets `*seen_at` to the index at which it was applied. Otherwise records the id at `index`. */
bool state_seen_before(struct store *s, struct view request_id, uint64_t index, uint64_t *seen_at);
/* Replaces the members, request ids and keys. The data must already be validated. */
void state_restore(struct store *s, struct view snapshot_data);
void store_compact(struct store *s, uint64_t index,
	uint64_t term); /* deletes the log up to and including index */

enum store_commit_result {
	STORE_COMMITTED,
	STORE_ROLLED_BACK, /* nothing changed; a retry may work, for example if the disk was full */
	STORE_UNUSABLE,    /* the disk contents are unknown or damaged: the node must stop */
};
enum store_commit_result store_commit(struct store *s);

const char *store_error(const struct store *s); /* the last failure, as text */
uint64_t store_error_count(const struct store *s);

#endif
