// Membership changes: validates requests and applies committed changes.

package main

import (
	"net/url"
	"slices"
	"strconv"

	"github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// isURL reports whether a text is http://host:port, without a path.
func isURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || len(text) > urlMax {
		return false
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	return err == nil && port > 0 && u.Hostname() != "" && text == "http://"+u.Host
}

// ---- changes of members

// checkChange returns the reason why a membership change is not allowed, or nil. A change without a
// URL removes the member. This node's membership may be stale, so the result is only preliminary.
// The leader may still refuse the change, and its effect is decided when its entry is applied.
func (n *node) checkChange(id uint64, url string) *refusal {
	m, known := n.state.members[id]
	for other, at := range n.state.members {
		if url != "" && !known && at.url == url {
			return refuse(409, "node %d is a member already, at %s", other, url)
		}
	}
	switch {
	case m.isRemoved && url != "":
		return refuse(409, "node %d was removed; an id is never used again", id)
	case m.isRemoved:
		return refuse(404, "node %d was removed; an id is never used again", id)
	case url == "" && !known:
		return refuse(404, "no member has the id %d", id)
	case url != "" && known && m.url != url:
		return refuse(409, "node %d is a member already, at %s", id, m.url)
	case url == "" && isVoter(n.conf, id) && len(n.conf.GetVoters()) == 1:
		return refuse(409, "the last voter cannot be removed")
	}
	return nil
}

// changeOf decodes a membership change entry, and returns its context and the change as a
// ConfChangeV2. For other entries, both results are nil.
func changeOf(e *raftpb.Entry) ([]byte, *raftpb.ConfChangeV2) {
	v1, v2 := new(raftpb.ConfChange), new(raftpb.ConfChangeV2)
	switch {
	case e.GetType() == raftpb.EntryConfChange && proto.Unmarshal(e.GetData(), v1) == nil:
		v2.Changes = v1.AsV2().Changes
		return v1.Context, v2
	case e.GetType() == raftpb.EntryConfChangeV2 && proto.Unmarshal(e.GetData(), v2) == nil:
		return v2.Context, v2
	}
	return nil, nil
}

func isVoter(c *raftpb.ConfState, id uint64) bool {
	return slices.Contains(c.GetVoters(), id) || slices.Contains(c.GetVotersOutgoing(), id)
}

func inConfState(c *raftpb.ConfState, id uint64) bool {
	return isVoter(c, id) || slices.Contains(c.GetLearners(), id)
}

// followChange updates the member table's row for id to match the current Raft configuration.
func (n *node) followChange(id uint64, url string) {
	known, exists := n.state.members[id]
	switch {
	case id == 0 || id > maxID:
	case inConfState(n.conf, id):
		if url == "" {
			url = known.url
		}
		n.state.members[id] = member{url: url}
	case exists:
		n.state.members[id] = member{isRemoved: true}
	}
}

func (n *node) applyChange(e *raftpb.Entry) {
	context, change := changeOf(e)
	if change == nil {
		return // No node can decode this change, so every node skips it.
	}
	// Cancel any part of the change that would reuse a removed member's id. All nodes cancel the
	// same parts, because they have the same member table at this entry.
	var ids []uint64
	for _, step := range change.Changes {
		ids = append(ids, step.GetNodeId())
		if step.GetType() != raftpb.ConfChangeRemoveNode &&
			n.state.members[step.GetNodeId()].isRemoved {
			step.NodeId = new(uint64)
		}
	}
	n.conf = n.raw.ApplyConfChange(change)
	c := decodeChange(context)
	for _, id := range ids {
		n.followChange(id, c.url)
	}
	if c.origin == n.options.id {
		n.requests.writeApplied(c.serial, e.GetIndex())
	}
}

// promotion is the state that a leader needs to promote learners to voters.
type promotion struct {
	// The leader's commit index, sampled every few ticks. A learner that has acknowledged this
	// index counts as caught up.
	commit uint64
	ticks  int
	// Whether a promotion was proposed in the current period of promotionTicks ticks. The leader
	// proposes at most one in each period.
	isAsked bool
}

const promotionTicks = 10

// promoteLearner proposes to promote the first learner that has caught up.
func (n *node) promoteLearner() {
	if n.role != raft.StateLeader || len(n.conf.GetLearners()) == 0 {
		n.promotion = promotion{}
		return
	}
	status, p := n.raw.Status(), &n.promotion
	if p.ticks%promotionTicks == 0 {
		p.commit, p.isAsked = status.GetCommit(), false
	}
	p.ticks++
	for _, id := range slices.Sorted(slices.Values(n.conf.GetLearners())) {
		of := status.Progress[id]
		if !p.isAsked && of.RecentActive && of.State == tracker.StateReplicate &&
			of.Match >= p.commit {
			p.isAsked = true
			_ = n.proposeStep(raftpb.ConfChangeAddNode, id, n.state.members[id].url,
				n.requests.nextSerial())
		}
	}
}

// replaceRemovedLeader starts an election as soon as the leader has been removed, without waiting
// for the election timeout. Every member calls ForgetLeader, because a member that still follows a
// leader would not vote. Only the first voter in the member list campaigns.
func (n *node) replaceRemovedLeader() {
	if !n.state.members[n.leader].isRemoved || n.leader == n.options.id {
		return
	}
	_ = n.raw.ForgetLeader()
	for _, id := range n.state.memberIDs() {
		if isVoter(n.conf, id) {
			if id == n.options.id {
				_ = n.raw.Campaign()
			}
			return
		}
	}
}
