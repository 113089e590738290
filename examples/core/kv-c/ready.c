/* Handles each Ready: stores, sends, applies and answers requests. node_on_ready follows the order
 * that raftcore.h requires. It sends the messages that need no sync, commits the Ready to disk,
 * sends the remaining messages, answers client requests and advances the node. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node.h"

#define RETRY_MS_MOST 5000
/* Large snapshots are expensive, so they are made less often. A periodic snapshot needs a minimum
 * number of newly applied entries. Their total size must also reach the last snapshot's size minus
 * SMALL_SNAPSHOT_BYTES. For example, after a 10 MiB snapshot, the next one waits for 6 MiB of
 * entries. */
#define SMALL_SNAPSHOT_BYTES (4 << 20)
#define DUMP_BYTES (1 << 20)           /* snapshot bytes produced per step */
#define CUT_ENTRIES 2000               /* log entries compacted per step */

/* ---- one Ready, one transaction */

void node_add_answer(struct node *n, uint64_t serial, uint64_t index)
{
	if (n->answer_count == n->answer_cap) {
		size_t cap = n->answer_cap ? 2 * n->answer_cap : 16;
		struct answer *answers = xmalloc(cap * sizeof *answers);
		if (n->answer_count)
			memcpy(answers, n->answers, n->answer_count * sizeof *answers);
		free(n->answers);
		n->answers = answers;
		n->answer_cap = cap;
	}
	n->answers[n->answer_count++] = (struct answer){ serial, index };
}

static void store_log_of(struct node *n)
{
	const raftcore_ready *ready = n->ready;
	struct store *s = n->kv->store;
	uint64_t last = n->last_stored;
	if (ready->snapshot) {
		store_truncate(s, 0);
		state_restore(s, view_of_slice(ready->snapshot->data));
		store_compact(s, ready->snapshot->index, ready->snapshot->term);
		store_set_applied(s, ready->snapshot->index);
		last = ready->snapshot->index;
	}
	if (ready->entries.count > 0 && raftcore_entry_at(&ready->entries, 0)->index <= last)
		store_truncate(s, raftcore_entry_at(&ready->entries, 0)->index);
	for (size_t i = 0; i < ready->entries.count; i++) {
		const raftcore_entry *e = raftcore_entry_at(&ready->entries, i);
		store_append(s, e->index, e->term, (uint32_t)e->kind, view_of_slice(e->data));
	}
	if (ready->hard_state)
		store_set_hard_state(s, ready->hard_state->term, ready->hard_state->vote,
			ready->hard_state->commit);
}

static void store_write_of(struct node *n, const raftcore_entry *entry)
{
	struct write w;
	uint64_t index = entry->index;
	if (entry->data.len == 0)
		return;
	if (!write_decode(view_of_slice(entry->data), &w)) {
		kv_log(n->kv,
			"the entry at index %" PRIu64 " is not a valid write: all nodes ignore it",
			entry->index);
		return;
	}
	if (!state_seen_before(n->kv->store, w.request_id, entry->index, &index)) {
		if (w.operation == OP_PUT)
			state_put(n->kv->store, w.key, w.value);
		else
			state_delete(n->kv->store, w.key);
	}
	if (w.origin == n->kv->options.id)
		node_add_answer(n, w.serial, index);
}

static enum store_commit_result commit_ready(struct node *n)
{
	struct store *s = n->kv->store;
	const raftcore_entries *committed = &n->ready->committed;
	/* discard the write results of any earlier, failed commit attempt */
	n->answer_count = n->change_answers;
	/* Applied entries need no sync: they are in the synced log and are applied again after a power
	 * loss. */
	store_begin(s, n->ready->must_sync || n->ready->snapshot || n->membership_changed);
	store_log_of(n);
	for (size_t i = 0; i < committed->count; i++)
		if (raftcore_entry_at(committed, i)->kind == RAFTCORE_ENTRY_NORMAL)
			store_write_of(n, raftcore_entry_at(committed, i));
	if (committed->count > 0)
		store_set_applied(s, raftcore_entry_at(committed, committed->count - 1)->index);
	if (n->membership_changed) {
		store_set_conf_state(s, (struct view){ n->conf_state.data, n->conf_state.len });
		for (size_t i = 0; i < n->members.count; i++) {
			struct member_row *row = &n->members.rows[i];
			struct member m = { row->id, row->removed, view_of(row->url) };
			state_set_member(s, &m);
		}
	}
	return store_commit(s);
}

/* ---- the loop */

static void send_all(struct node *n, const raftcore_messages *messages)
{
	for (size_t i = 0; i < messages->count; i++) {
		const raftcore_message *m = raftcore_message_at(messages, i);
		bool is_snapshot = m->kind == RAFTCORE_MESSAGE_SNAPSHOT;
		/* Do not send a snapshot that is older than the last membership change, because a newly
		 * added member would ignore it. Report the transfer as failed instead. A newer snapshot is
		 * already being made. */
		if (is_snapshot && n->members_changed_at > n->snapshot_index)
			node_report_snapshot(n, m->to, false);
		else
			peers_send(n->kv->peers, m->to, is_snapshot, view_of_slice(m->encoded));
	}
	peers_flush(n->kv->peers);
}

static void note_election(struct node *n)
{
	size_t kept = n->election_count < ELECTIONS_KEPT ? n->election_count : ELECTIONS_KEPT - 1;
	size_t first = n->election_count - kept;
	if (kept && n->elections[n->election_count - 1].term == n->term)
		return;
	memmove(n->elections, n->elections + first, kept * sizeof *n->elections);
	n->elections[kept] = (struct election){ n->term, n->leader, unix_ms() };
	n->election_count = kept + 1;
}

static void note_roles(struct node *n, const raftcore_soft_state *soft)
{
	static const char *const names[] = { "follower", "candidate", "leader", "pre-candidate" };
	if (soft->role == RAFTCORE_ROLE_LEADER)
		kv_log(n->kv, "leads");
	else if (soft->leader != 0)
		kv_log(n->kv, "follows node %" PRIu64, soft->leader);
	else
		kv_log(n->kv, "%s, knows no leader", names[soft->role & 3]);
	n->role = soft->role;
	n->leader = soft->leader;
	if (n->leader != 0) {
		note_election(n);
		requests_new_leader(n->kv->requests);
	}
}

static void stop_broken(struct node *n)
{
	kv_log(n->kv, "the database cannot be used any more: %s: stopping", store_error(n->kv->store));
	kv_stop(n->kv, EXIT_BROKEN);
}

/* ---- creating snapshots for members that are far behind, and compacting the log
 *
 * Reading a large store and compacting a large log both take a long time. So the node does them in
 * small steps, and serves clients and peers between the steps. */

/* Whether to create a snapshot now, by the rules of PROTOCOL.md. */
static bool snapshot_is_due(const struct node *n)
{
	uint64_t last = n->postponed > n->snapshot_index ? n->postponed : n->snapshot_index;
	if (n->dump)
		return false;
	if (n->snapshot_index > 0 && n->members_changed_at > last)
		return true;
	return n->applied - last >= n->kv->options.snapshot_entries &&
		n->log_bytes + SMALL_SNAPSHOT_BYTES >= n->snapshot_bytes;
}

static void drop_dump(struct node *n)
{
	dump_free(n->dump);
	n->dump = NULL;
}

/* Abandons this snapshot. The old snapshot stays in use until the next one is due. */
static void postpone_snapshot(struct node *n, const char *why)
{
	kv_log(n->kv, "no snapshot at index %" PRIu64 ": %s", n->applied, why);
	n->postponed = n->applied;
	drop_dump(n);
}

static void start_snapshot(struct node *n)
{
	n->dump = dump_new(n->kv->store);
	if (!n->dump) {
		postpone_snapshot(n, store_error(n->kv->store));
		return;
	}
	n->dump_index = n->applied;
	n->dump_conf_state.len = 0;
	put_bytes(&n->dump_conf_state, (struct view){ n->conf_state.data, n->conf_state.len });
	n->log_bytes = 0;
}

static void finish_snapshot(struct node *n)
{
	raftcore_conf_state *members = NULL;
	struct view data = dump_data(n->dump);
	uint64_t keep = n->kv->options.catch_up_entries;
	if (node_must(n,
			raftcore_conf_state_decode(n->dump_conf_state.data, n->dump_conf_state.len, &members,
				NULL),
			"the membership") &&
		node_must(n,
			raftcore_storage_create_snapshot(n->log, n->dump_index, members, data.data, data.len,
				NULL, NULL),
			"making a snapshot")) {
		n->snapshot_index = n->dump_index;
		n->snapshot_bytes = data.len;
		n->snapshots_made++;
		/* Keep `keep` entries before the snapshot, so that members that are only a little behind
		 * can catch up from the log. */
		n->cut_index = n->snapshot_index > keep ? n->snapshot_index - keep : 0;
		kv_log(n->kv, "snapshot at index %" PRIu64 ", %zu bytes", n->snapshot_index, data.len);
	}
	raftcore_conf_state_destroy(members);
	drop_dump(n);
}

/* Compacts one batch of log entries, in the database and then in memory. The transaction is not
 * synced, so a power loss may undo it. */
static void cut_log(struct node *n)
{
	uint64_t first = 0, term = 0, cut = n->cut_index;
	if (!node_must(n, raftcore_storage_first_index(n->log, &first, NULL), "the log in memory"))
		return;
	if (cut >= first + CUT_ENTRIES)
		cut = first + CUT_ENTRIES - 1;
	if (cut < first ||
		!node_must(n, raftcore_storage_term(n->log, cut, &term, NULL), "the log in memory")) {
		n->cut_index = 0;
		return;
	}
	store_begin(n->kv->store, false);
	store_compact(n->kv->store, cut, term);
	switch (store_commit(n->kv->store)) {
	case STORE_COMMITTED:
		node_must(n, raftcore_storage_compact(n->log, cut, NULL), "cutting the log");
		break;
	case STORE_ROLLED_BACK:
		kv_log(n->kv, "log compaction failed: %s; retrying at the next snapshot",
			store_error(n->kv->store));
		n->cut_index = 0;
		break;
	case STORE_UNUSABLE: stop_broken(n);
	}
}

static void snapshot_step(struct node *n)
{
	struct timeval soon = { 0, 0 };
	if (n->dump) {
		switch (dump_step(n->dump, DUMP_BYTES)) {
		case DUMP_MORE: break;
		case DUMP_DONE: finish_snapshot(n); break;
		case DUMP_FAILED: postpone_snapshot(n, dump_error(n->dump)); break;
		}
	} else if (n->cut_index > 0) {
		cut_log(n);
	}
	if (n->dump || n->cut_index > 0)
		evtimer_add(n->snapshot_event, &soon);
}

void node_on_snapshot(evutil_socket_t fd, short what, void *arg)
{
	struct node *n = arg;
	(void)fd, (void)what;
	/* Pause snapshot creation and log compaction while a Ready is pending, because the Ready may
	 * refer to the in-memory log. finish_ready resumes that work later. */
	if (!n->ready && !n->kv->stopping)
		snapshot_step(n);
}

static void note_applied_term(struct node *n, uint64_t term)
{
	if (term > n->applied_term)
		requests_term_applied(n->kv->requests, term);
	n->applied_term = term;
}

/* Does the work that had to wait until the Ready was durable. */
static void finish_ready(struct node *n)
{
	const raftcore_ready *ready = n->ready;
	struct kv *kv = n->kv;
	if (!node_must(n, raftcore_node_persist(n->raft, ready, NULL), "filling the log in memory"))
		return;
	send_all(n, &ready->messages_after_sync);

	if (ready->snapshot) {
		n->last_stored = n->applied = n->snapshot_index = ready->snapshot->index;
		n->snapshot_bytes = ready->snapshot->data.len;
		n->log_bytes = 0;
		n->cut_index = 0;
		drop_dump(n);
		n->snapshots_installed++;
		n->snapshot_installed_index = ready->snapshot->index;
		kv_log(kv, "snapshot of index %" PRIu64 " installed, %zu bytes", ready->snapshot->index,
			ready->snapshot->data.len);
	}
	if (ready->entries.count > 0)
		n->last_stored = raftcore_entry_at(&ready->entries, ready->entries.count - 1)->index;
	if (ready->committed.count > 0)
		n->applied = raftcore_entry_at(&ready->committed, ready->committed.count - 1)->index;
	for (size_t i = 0; i < ready->committed.count; i++)
		n->log_bytes += raftcore_entry_at(&ready->committed, i)->data.len;
	if (n->membership_changed) {
		n->members_changed_at = n->applied;
		peers_follow(kv->peers, &n->members);
	}

	for (size_t i = 0; i < n->answer_count; i++)
		requests_write_applied(kv->requests, n->answers[i].serial, n->answers[i].index);
	if (ready->committed.count > 0)
		note_applied_term(n,
			raftcore_entry_at(&ready->committed, ready->committed.count - 1)->term);
	for (size_t i = 0; i < ready->read_states.count; i++) {
		const raftcore_read_state *read = raftcore_read_state_at(&ready->read_states, i);
		requests_read_confirmed(kv->requests, view_of_slice(read->context), read->index);
	}
	requests_applied(kv->requests, n->applied);

	if (!node_must(n, raftcore_node_advance(n->raft, ready, NULL), "advancing"))
		return;
	n->ready = NULL;
	if (n->membership_changed)
		node_replace_removed_leader(n);
	if (snapshot_is_due(n))
		start_snapshot(n);
	if (n->dump || n->cut_index > 0)
		snapshot_step(n);
	struct member_row *self = members_find(&n->members, kv->options.id);
	if (self && self->removed)
		node_leave(n, "the log");
}

/* Commits the current Ready to SQLite and finishes handling it. A failed commit changes nothing and
 * is retried later. Until it succeeds, no message or response that depends on the Ready is sent,
 * and the other nodes may elect another leader. */
static void commit_and_finish(struct node *n)
{
	enum store_commit_result result = commit_ready(n);
	if (result == STORE_COMMITTED) {
		if (n->stalled)
			kv_log(n->kv, "the disk can be written again");
		n->stalled = false;
		n->retry_ms = NODE_RETRY_MS_FIRST;
		finish_ready(n);
		return;
	}
	if (result == STORE_UNUSABLE) {
		stop_broken(n);
		return;
	}
	snprintf(n->stalled_why, sizeof n->stalled_why, "the disk cannot be written: %s",
		store_error(n->kv->store));
	if (!n->stalled)
		kv_log(n->kv, "%s; trying again until it works", n->stalled_why);
	n->stalled = true;
	struct timeval delay = timeval_of_ms(n->retry_ms);
	evtimer_add(n->commit_event, &delay);
	n->retry_ms = n->retry_ms * 2 < RETRY_MS_MOST ? n->retry_ms * 2 : RETRY_MS_MOST;
}

void node_on_commit(evutil_socket_t fd, short what, void *arg)
{
	struct node *n = arg;
	(void)fd, (void)what;
	if (n->ready && !n->kv->stopping)
		commit_and_finish(n);
}

void node_on_ready(evutil_socket_t fd, short what, void *arg)
{
	struct node *n = arg;
	struct timeval at_once = { 0, 0 };
	(void)fd, (void)what;
	if (n->kv->stopping) {
		event_del(n->ready_event); /* stop polling: the library's descriptor may stay readable */
		return;
	}
	if (n->ready)
		return;
	if (!node_must(n, raftcore_node_ready(n->raft, &n->ready, NULL), "the raft node") || !n->ready)
		return;
	if (n->ready->hard_state) {
		n->term = n->ready->hard_state->term;
		n->commit = n->ready->hard_state->commit;
	}
	if (n->ready->soft_state)
		note_roles(n, n->ready->soft_state);
	send_all(n, &n->ready->messages);
	if (!node_apply_membership(n))
		return;
	/* The SQLite COMMIT blocks the event loop. Let the loop run once before the COMMIT, so that it
	 * sends the queued messages. The followers then write to their disks in parallel with this
	 * node. */
	if (n->ready->messages.count > 0)
		evtimer_add(n->commit_event, &at_once);
	else
		commit_and_finish(n);
}
