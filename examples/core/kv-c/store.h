/* store.h: one SQLite file per node: the log, Raft's hard state, and the key-value state as applied
 * so far. */
#ifndef STORE_H
#define STORE_H

#include "bytes.h"
#include "codec.h"

struct store;

enum store_open_result { STORE_OPENED, STORE_REFUSED, STORE_BROKEN };

/* The node and cluster that own a database. They are written into a new file; an existing file must
 * match, except in `joined`. */
struct store_identity {
	uint64_t node_id;
	const char *cluster_id;
	bool joined; /* the node was started to join a cluster, and must never bootstrap one */
};

/* Opens or creates `dir`/kv.sqlite and locks `dir`. On failure `why` gets one line of text. */
enum store_open_result store_open(struct store **out, const char *dir,
	const struct store_identity *who, char *why, size_t why_size);
void store_close(struct store *s);

/* ---- what stands in the file */

struct stored_state {
	uint64_t term, vote, commit;              /* Raft's hard state */
	uint64_t applied;                         /* the last entry applied to the key-value state */
	uint64_t compacted_index, compacted_term; /* the entry just before the first one in the log */
	struct view conf_state; /* the membership at `applied`, encoded; lives until the next call */
	bool joined;
};
typedef bool (
	*store_entry_fn)(void *arg, uint64_t index, uint64_t term, uint32_t type, struct view data);
typedef void (*store_member_fn)(void *arg, const struct member *m);

/* The state_ functions are in state.c. */

/* The next three functions return false when the file cannot be read or is inconsistent;
 * store_error() has the reason. */
bool store_read_state(struct store *s, struct stored_state *state);
bool store_read_log(struct store *s, const struct stored_state *state, store_entry_fn fn,
	void *arg);
bool state_read_members(struct store *s, store_member_fn fn, void *arg);

enum store_found { STORE_FOUND, STORE_ABSENT, STORE_UNREADABLE };
enum store_found state_get(struct store *s, struct view key, struct buffer *value);
uint64_t state_count(const struct store *s);

/* A point-in-time dump of the key-value state, in the format of a snapshot's data. It is read in
 * steps, and does not include changes made between the steps. */
struct dump;
enum dump_result { DUMP_MORE, DUMP_DONE, DUMP_FAILED };
struct dump *dump_new(struct store *s);                   /* NULL: store_error() says why */
enum dump_result dump_step(struct dump *d, size_t bytes); /* reads about `bytes` bytes */
struct view dump_data(const struct dump *d);
const char *dump_error(const struct dump *d);
void dump_free(struct dump *d);

/* ---- changing it
 *
 * Everything between store_begin and store_commit is one transaction. An operation that fails turns
 * the rest into no-ops, and the commit rolls all of it back: callers check only the commit. Without
 * `sync`, a power loss may undo the transaction. */
void store_begin(struct store *s, bool sync);
void store_append(struct store *s, uint64_t index, uint64_t term, uint32_t type, struct view data);
void store_truncate(struct store *s, uint64_t from_index); /* deletes the log from this index on */
void store_set_hard_state(struct store *s, uint64_t term, uint64_t vote, uint64_t commit);
void store_set_applied(struct store *s, uint64_t index);
void store_set_conf_state(struct store *s, struct view conf_state);
void state_set_member(struct store *s, const struct member *m);
void state_put(struct store *s, struct view key, struct view value);
void state_delete(struct store *s, struct view key);
/* Returns true, and the earlier index, if this request id was applied within the window before
 * `index`. Otherwise records the id at `index`. */
bool state_seen_before(struct store *s, struct view request_id, uint64_t index, uint64_t *seen_at);
void state_restore(struct store *s,
	struct view snapshot_data); /* replaces members, request ids and keys; checked data */
void store_compact(struct store *s, uint64_t index,
	uint64_t term); /* deletes the log up to and including index */

enum store_commit_result {
	STORE_COMMITTED,
	STORE_ROLLED_BACK, /* nothing was changed; trying again later may work (a full disk, a disk gone
						  read-only) */
	STORE_UNUSABLE,    /* what is on disk is not known any more, or is damaged: stop */
};
enum store_commit_result store_commit(struct store *s);

const char *store_error(const struct store *s); /* the last failure, as text */
uint64_t store_error_count(const struct store *s);

#endif
