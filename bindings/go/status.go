package raft

import (
	"slices"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	"go.etcd.io/raft/v3/quorum"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// ReplaceReason is the reason why the leader appended an empty entry in place of a proposed
// membership change.
type ReplaceReason int32

// The reasons why a leader replaces a proposed membership change with an empty entry.
const (
	// ReplaceNone: the membership change was not replaced with an empty entry.
	ReplaceNone ReplaceReason = iota
	// ReplacePending: the log may contain an earlier membership change that is not applied yet.
	ReplacePending
	// ReplaceAlreadyJoint: the group is in a joint configuration, and must leave it before another
	// change.
	ReplaceAlreadyJoint
	// ReplaceNotJoint: there is no joint membership to leave.
	ReplaceNotJoint
	// ReplaceOther: a reason that this version does not know.
	ReplaceOther
)

func (r ReplaceReason) String() string {
	switch r {
	case ReplaceNone:
		return "not replaced"
	case ReplacePending:
		return "another change is pending"
	case ReplaceAlreadyJoint:
		return "the membership is joint already"
	case ReplaceNotJoint:
		return "the membership is not joint"
	}
	return "other"
}

// ConfChangeOutcome is the result of proposing a membership change.
type ConfChangeOutcome struct {
	// Index and Term identify the change's entry in this leader's log; zero if the change was
	// forwarded.
	Index, Term uint64
	// Forwarded is true if the change was sent to the leader. Its result is then unknown.
	Forwarded bool
	// Replaced is true if the leader appended an empty entry in place of the proposed change.
	// Reason gives the cause.
	Replaced bool
	Reason   ReplaceReason
}

// trackerConfig converts a ConfState to the tracker.Config that the Status of etcd's raft uses.
func trackerConfig(cs *pb.ConfState) tracker.Config {
	config := tracker.Config{
		Voters:    quorum.JointConfig{set(cs.GetVoters()), nil},
		AutoLeave: cs.GetAutoLeave(),
	}
	if config.Voters[0] == nil {
		config.Voters[0] = quorum.MajorityConfig{}
	}
	if outgoing := cs.GetVotersOutgoing(); len(outgoing) > 0 {
		config.Voters[1] = set(outgoing)
	}
	config.Learners, config.LearnersNext = set(cs.GetLearners()), set(cs.GetLearnersNext())
	return config
}

func set(ids []uint64) map[uint64]struct{} {
	if len(ids) == 0 {
		return nil
	}
	members := make(map[uint64]struct{}, len(ids))
	for _, id := range ids {
		members[id] = struct{}{}
	}
	return members
}

// initialProgress returns a default replication progress for each member, sorted by id. It is used
// when the node has no progress of its own to report, because it is not the leader.
func (rn *RawNode) initialProgress(cs *pb.ConfState) []capi.Progress {
	state, err := rn.node.State()
	if err != nil {
		return nil
	}
	ids := slices.Concat(cs.GetVoters(), cs.GetVotersOutgoing(), cs.GetLearners())
	slices.Sort(ids)
	var all []capi.Progress
	for _, id := range slices.Compact(ids) {
		p := capi.Progress{
			ID: id, Next: state.LastIndex + 1, State: capi.ProgressProbe,
			IsLearner: slices.Contains(cs.GetLearners(), id),
		}
		if id == rn.id {
			p.Match = state.LastIndex
		}
		all = append(all, p)
	}
	return all
}

// progress converts a member's progress to the tracker.Progress of etcd's raft. The counts of
// in-flight messages and bytes are exact, but the indexes of those messages are placeholders.
func (rn *RawNode) progress(p *capi.Progress, inflights bool) tracker.Progress {
	progress := tracker.Progress{
		Match: p.Match, Next: p.Next, PendingSnapshot: p.PendingSnapshot,
		RecentActive: p.RecentActive, IsLearner: p.IsLearner,
	}
	switch p.State {
	case capi.ProgressReplicate:
		progress.State = tracker.StateReplicate
		progress.MsgAppFlowPaused = p.FlowPaused
	case capi.ProgressSnapshot:
		progress.State = tracker.StateSnapshot
	default:
		progress.State = tracker.StateProbe
		progress.MsgAppFlowPaused = p.FlowPaused
	}
	if inflights {
		progress.Inflights = tracker.NewInflights(rn.limits.messages, rn.limits.bytes)
		for i := range p.InflightMessages {
			var size uint64
			if i == p.InflightMessages-1 {
				size = p.InflightBytes
			}
			progress.Inflights.Add(p.Match+i+1, size)
		}
	}
	return progress
}
