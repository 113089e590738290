/* --force-new-cluster: after a permanently lost quorum, one node continues alone with its data. The
 * library appends the membership changes that remove the other members. */
#include <inttypes.h>

#include "node.h"

struct search {
	const struct node *n;
	bool removes_this;
};

/* Called for each log entry. Sets `removes_this` if the entry is an unapplied membership change
 * that removes this node. */
static bool look_at_entry(void *arg, uint64_t index, uint64_t term, uint32_t kind, struct view data)
{
	struct search *s = arg;
	raftcore_conf_change *change = NULL;
	(void)term;
	if (index <= s->n->applied || kind == RAFTCORE_ENTRY_NORMAL ||
		raftcore_conf_change_decode((raftcore_entry_kind)kind, data.data, data.len, &change,
			NULL) != RAFTCORE_OK)
		return true;
	for (size_t i = 0; i < change->step_count; i++)
		if (change->steps[i].node == s->n->kv->options.id)
			s->removes_this |= change->steps[i].kind == RAFTCORE_CONF_CHANGE_REMOVE;
	raftcore_conf_change_destroy(change);
	return true;
}

static bool refuse(struct kv *kv, const char *why)
{
	kv_log(kv, "--force-new-cluster: %s", why);
	kv->exit_code = EXIT_REFUSED;
	return false;
}

bool node_force_new_cluster(struct node *n, const struct stored_state *state, bool is_new)
{
	struct kv *kv = n->kv;
	struct search search = { .n = n };
	if (is_new)
		return refuse(kv, "nothing is stored here");
	if (!store_read_log(kv->store, state, look_at_entry, &search)) {
		kv_log(kv, "%s", store_error(kv->store));
		return false;
	}
	if (search.removes_this) /* the id of a removed node cannot be used again */
		return refuse(kv, "this node was removed; use another node");
	for (size_t i = 0; i < n->members.count; i++)
		if (!n->members.rows[i].removed && n->members.rows[i].id != kv->options.id)
			kv_log(kv, "node %" PRIu64 " is removed by force", n->members.rows[i].id);
	return node_must(n, raftcore_node_recover_lost_quorum(n->raft, NULL), "--force-new-cluster");
}
