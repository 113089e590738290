/* node.h: the raftcore node of this process and its state. */
#ifndef NODE_H
#define NODE_H

#include <raftcore.h>

#include "kv.h"

/* A write or membership change that this node proposed and that the current Ready applies. */
struct answer {
	uint64_t serial;
	uint64_t index;
};

/* A leader that this node learned of, and when. */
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

	/* The membership as of the last applied entry. */
	struct members members;
	struct buffer conf_state; /* encoded */
	uint64_t commit, applied, applied_term;
	uint64_t last_stored; /* the last index of the log in the file */
	uint64_t snapshot_index, snapshot_bytes;
	uint64_t members_changed_at; /* the last change of members is at this index or before */
	uint64_t term, leader;
	raftcore_role role;
	struct election elections[ELECTIONS_KEPT]; /* oldest first */
	size_t election_count;

	/* The snapshot in progress, and the log compaction that follows it. */
	struct dump *dump; /* NULL: none */
	uint64_t dump_index;
	struct buffer dump_conf_state;
	uint64_t log_bytes; /* applied since the last snapshot began */
	uint64_t postponed; /* no snapshot could be made at this index */
	uint64_t cut_index; /* the log is compacted up to here, in steps */

	/* The state of learner promotion, used while this node leads. */
	unsigned promotion_ticks; /* until promotion_index is set again */
	uint64_t promotion_index; /* a learner that has the log up to here becomes a voter */
	bool promotion_proposed;  /* since promotion_index was set */

	/* The current Ready, from raftcore_node_ready to raftcore_node_advance. */
	const raftcore_ready *ready;
	bool membership_changed;
	struct answer *answers;
	size_t answer_count, answer_cap;
	size_t change_answers; /* the first ones, which are for changes of members */
	bool stalled;          /* the last attempt to commit it failed */
	char stalled_why[320]; /* the reason */
	unsigned retry_ms;

	uint64_t snapshots_made, snapshots_installed, snapshot_installed_index;
};

/* Starts from the stored state. NULL on failure: the reason is logged and kv->exit_code set. */
struct node *node_start(struct kv *kv);
void node_free(struct node *n);

/* Proposes an entry that carries a serial number of this node. Returns false if it was dropped and
 * will not be applied. `why` gets the reason and may be NULL. */
bool node_propose(struct node *n, struct view entry, char *why, size_t why_size);
/* Proposes to add (url) or remove (NULL) a member. Returns 0, or the HTTP status of the error. A
 * new member is a learner until the leader promotes it. */
int node_propose_change(struct node *n, uint64_t id, const char *url, uint64_t serial, char *why,
	size_t why_size);
/* Asks the leader to transfer its leadership. Returns 0, or the HTTP status of the error. */
int node_transfer(struct node *n, uint64_t id, char *why, size_t why_size);
bool node_read_index(struct node *n, struct view context);

/* Returns the reason why this node cannot store anything at the moment, or NULL if it can. */
const char *node_unavailable(const struct node *n);

void node_report_unreachable(struct node *n, uint64_t peer);
void node_report_snapshot(struct node *n, uint64_t peer, bool arrived);
/* This node is no longer a member: it stops after its last messages are sent. */
void node_leave(struct node *n, const char *source);

/* ---- between node.c, ready.c and membership.c */

#define NODE_RETRY_MS_FIRST 100

/* recover.c: makes this node, which was just started, the only member of its cluster. Returns false
 * on failure: the reason is logged and kv->exit_code set. */
bool node_force_new_cluster(struct node *n, const struct stored_state *state, bool is_new);
/* Called when the library's file descriptor is readable, which means that there is a Ready. */
void node_on_ready(evutil_socket_t fd, short what, void *node);
/* Commits the current Ready's SQLite transaction. */
void node_on_commit(evutil_socket_t fd, short what, void *node);
/* Proposes one step of a membership change. `proposed` may be NULL. */
bool node_propose_step(struct node *n, uint64_t id, raftcore_conf_change_kind kind, const char *url,
	uint64_t serial, raftcore_proposed *proposed);
/* Does the next step of creating a snapshot or of compacting the log. */
void node_on_snapshot(evutil_socket_t fd, short what, void *node);
/* Checks a change against this node's member table. Returns 0, or the HTTP status of the error. */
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
