/* node.h: the raftcore node of this process and its state. */
#ifndef NODE_H
#define NODE_H

#include <raftcore.h>

#include "kv.h"

/* The result for a client whose write or membership change this node proposed. It is recorded when
 * the current Ready applies the proposal. */
struct answer {
	uint64_t serial;
	uint64_t index;
};

/* The result of an election: the term, the leader's id, and the time at which this node learned of
 * it. */
struct election {
	uint64_t term, leader, at_unix_ms;
};

#define ELECTIONS_KEPT 16

struct node {
	struct kv *kv;
	raftcore_storage *log; /* the log in memory, from which the library reads */
	raftcore_node *raft;
	struct event *ready_event;
	struct event *tick_event;
	struct event *commit_event;
	struct event *leave_event;
	struct event *snapshot_event;

	/* The node's state as of the last applied entry. */
	struct members members;
	struct buffer conf_state; /* encoded */
	uint64_t commit, applied, applied_term;
	uint64_t last_stored; /* the index of the last log entry stored on disk */
	uint64_t snapshot_index, snapshot_bytes;
	uint64_t members_changed_at; /* upper bound on the index of the last membership change */
	uint64_t term, leader;
	raftcore_role role;
	struct election elections[ELECTIONS_KEPT]; /* oldest first */
	size_t election_count;

	/* Fields for the snapshot being written, and for the log compaction that follows it. */
	struct dump *dump; /* NULL if no snapshot is in progress */
	uint64_t dump_index;
	struct buffer dump_conf_state;
	uint64_t log_bytes; /* bytes of entry data applied since the last snapshot began */
	uint64_t postponed; /* the applied index at which creating a snapshot last failed */
	/* The log is compacted in batches, up to this index. 0 if no compaction is in progress. */
	uint64_t cut_index;

	/* The state of learner promotion, used while this node leads. */
	unsigned promotion_ticks; /* ticks until promotion_index is next updated */
	uint64_t promotion_index; /* a learner whose log reaches this index is promoted to voter */
	bool promotion_proposed;  /* whether a promotion was proposed since promotion_index was set */

	/* The current Ready, from raftcore_node_ready to raftcore_node_advance. */
	const raftcore_ready *ready;
	bool membership_changed;
	struct answer *answers;
	size_t answer_count, answer_cap;
	size_t change_answers; /* how many leading `answers` are for membership changes */
	bool stalled;          /* the last attempt to store the current Ready failed */
	char stalled_why[320]; /* why the current Ready could not be stored */
	unsigned retry_ms;

	uint64_t snapshots_made, snapshots_installed, snapshot_installed_index;
};

/* Starts the node from its stored state. On failure it logs the reason, sets kv->exit_code and
 * returns NULL. */
struct node *node_start(struct kv *kv);
void node_free(struct node *n);

/* Proposes an entry, which carries a serial number assigned by this node. If the proposal is
 * dropped, returns false and writes the reason to `why`, unless `why` is NULL. A dropped proposal
 * is never applied. */
bool node_propose(struct node *n, struct view entry, char *why, size_t why_size);
/* Proposes to add member `id` at `url`, or to remove it if `url` is NULL. Returns 0, or the HTTP
 * status of the error. A new member is a learner until the leader promotes it. */
int node_propose_change(struct node *n, uint64_t id, const char *url, uint64_t serial, char *why,
	size_t why_size);
/* Asks the leader to transfer its leadership. Returns 0, or the HTTP status of the error. */
int node_transfer(struct node *n, uint64_t id, char *why, size_t why_size);
bool node_read_index(struct node *n, struct view context);

/* Returns the reason why this node cannot store anything at the moment, or NULL if it can. */
const char *node_unavailable(const struct node *n);

void node_report_unreachable(struct node *n, uint64_t peer);
void node_report_snapshot(struct node *n, uint64_t peer, bool arrived);
/* Handles this node's removal from the cluster: the node stops after its last messages are sent. */
void node_leave(struct node *n, const char *source);

/* ---- internal declarations, shared by node.c, ready.c and membership.c */

#define NODE_RETRY_MS_FIRST 100

/* recover.c: makes this node, which was just started, the only member of its cluster. Returns false
 * on failure: the reason is logged and kv->exit_code set. */
bool node_force_new_cluster(struct node *n, const struct stored_state *state, bool is_new);
/* Called when the library's file descriptor is readable, which means that there is a Ready. */
void node_on_ready(evutil_socket_t fd, short what, void *node);
/* Commits the current Ready's SQLite transaction. */
void node_on_commit(evutil_socket_t fd, short what, void *node);
/* Proposes one step of a membership change, such as adding a learner. The output parameter
 * `proposed` may be NULL. */
bool node_propose_step(struct node *n, uint64_t id, raftcore_conf_change_kind kind, const char *url,
	uint64_t serial, raftcore_proposed *proposed);
/* Does the next step of creating a snapshot or of compacting the log. */
void node_on_snapshot(evutil_socket_t fd, short what, void *node);
/* Checks a membership change against this node's member table. Returns 0, or the HTTP status of the
 * error. */
int node_check_change(const struct node *n, uint64_t id, const char *url, char *why,
	size_t why_size);
/* Applies the current Ready's membership changes to the library and to the member table. */
bool node_apply_membership(struct node *n);
/* Updates the voter flags in the member table. */
void node_note_voters(struct node *n, const raftcore_conf_state *membership);
/* Called on each tick: the leader promotes a learner that has caught up, as in PROTOCOL.md. */
void node_promote_learner(struct node *n);
void node_replace_removed_leader(struct node *n);
void node_add_answer(struct node *n, uint64_t serial, uint64_t index);
/* Checks the status of a call that must succeed. On failure it logs the error, stops the process
 * and returns false. */
bool node_must(struct node *n, raftcore_status status, const char *what);

static inline struct view view_of_slice(raftcore_slice s) { return (struct view){ s.data, s.len }; }

#endif
