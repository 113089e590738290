package raft

// Conversions between the types of etcd raft 3.6 (called outer), which are passed by value, and
// those of 3.7 (called inner), which are passed by pointer. Payloads are shared, not copied.

import (
	inner "go.etcd.io/raft/v3/internal/v37"
	ipb "go.etcd.io/raft/v3/internal/v37/raftpb"
	itracker "go.etcd.io/raft/v3/internal/v37/tracker"
	"go.etcd.io/raft/v3/quorum"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// each converts every element of a list. An empty list becomes nil.
func each[From, To any](list []From, convert func(From) To) []To {
	if len(list) == 0 {
		return nil
	}
	converted := make([]To, len(list))
	for i := range list {
		converted[i] = convert(list[i])
	}
	return converted
}

func innerConfig(c *Config) *inner.Config {
	return &inner.Config{
		ID: c.ID, ElectionTick: c.ElectionTick, HeartbeatTick: c.HeartbeatTick,
		Storage: innerStorage(c.Storage), Applied: c.Applied,
		AsyncStorageWrites: c.AsyncStorageWrites, MaxSizePerMsg: c.MaxSizePerMsg,
		MaxCommittedSizePerReady:  c.MaxCommittedSizePerReady,
		MaxUncommittedEntriesSize: c.MaxUncommittedEntriesSize,
		MaxInflightMsgs:           c.MaxInflightMsgs, MaxInflightBytes: c.MaxInflightBytes,
		CheckQuorum: c.CheckQuorum, PreVote: c.PreVote,
		ReadOnlyOption: inner.ReadOnlyOption(c.ReadOnlyOption), Logger: c.Logger,
		DisableProposalForwarding:   c.DisableProposalForwarding,
		DisableConfChangeValidation: c.DisableConfChangeValidation,
		StepDownOnRemoval:           c.StepDownOnRemoval,
	}
}

// keepDefaults writes default settings into the caller's Config c, as etcd's raft does. It takes
// them from `set`, a copy of c that was converted to version 3.7 and had its defaults filled in.
func keepDefaults(c *Config, set *inner.Config) {
	c.MaxUncommittedEntriesSize = set.MaxUncommittedEntriesSize
	c.MaxCommittedSizePerReady = set.MaxCommittedSizePerReady
	c.MaxInflightBytes, c.Logger = set.MaxInflightBytes, set.Logger
}

func innerPeer(p Peer) inner.Peer { return inner.Peer(p) }

func innerHardState(h pb.HardState) *ipb.HardState {
	return &ipb.HardState{Term: &h.Term, Vote: &h.Vote, Commit: &h.Commit}
}

func outerHardState(h *ipb.HardState) pb.HardState {
	return pb.HardState{Term: h.GetTerm(), Vote: h.GetVote(), Commit: h.GetCommit()}
}

func innerConfState(cs *pb.ConfState) *ipb.ConfState {
	if cs == nil {
		return nil
	}
	return &ipb.ConfState{
		Voters: cs.Voters, Learners: cs.Learners, VotersOutgoing: cs.VotersOutgoing,
		LearnersNext: cs.LearnersNext, AutoLeave: new(cs.AutoLeave),
	}
}

// outerConfState converts a ConfState to version 3.6. For nil it returns an empty ConfState, as a
// stopped Node of 3.6 does.
func outerConfState(cs *ipb.ConfState) *pb.ConfState {
	return &pb.ConfState{
		Voters: cs.GetVoters(), Learners: cs.GetLearners(), VotersOutgoing: cs.GetVotersOutgoing(),
		LearnersNext: cs.GetLearnersNext(), AutoLeave: cs.GetAutoLeave(),
	}
}

func innerSnapshot(s pb.Snapshot) *ipb.Snapshot {
	meta := &s.Metadata
	return &ipb.Snapshot{Data: s.Data, Metadata: &ipb.SnapshotMetadata{
		ConfState: innerConfState(&meta.ConfState), Index: &meta.Index, Term: &meta.Term,
	}}
}

func outerSnapshot(s *ipb.Snapshot) pb.Snapshot {
	meta := s.GetMetadata()
	return pb.Snapshot{Data: s.GetData(), Metadata: pb.SnapshotMetadata{
		ConfState: *outerConfState(meta.GetConfState()), Index: meta.GetIndex(),
		Term: meta.GetTerm(),
	}}
}

// innerProposal returns a 3.7 message that proposes a membership change. The change is encoded as
// version 3.6 encodes it.
func innerProposal(cc pb.ConfChangeI) (*ipb.Message, error) {
	kind, data, err := pb.MarshalConfChange(cc)
	entries := []pb.Entry{{Type: kind, Data: data}}
	return innerMessage(&pb.Message{Type: pb.MsgProp, Entries: entries}), err
}

func innerConfChange(cc pb.ConfChangeI) *ipb.ConfChangeV2 {
	change := cc.AsV2()
	return &ipb.ConfChangeV2{
		Transition: ipb.ConfChangeTransition(change.Transition).Enum(), Context: change.Context,
		Changes: each(change.Changes, func(c pb.ConfChangeSingle) *ipb.ConfChangeSingle {
			return &ipb.ConfChangeSingle{Type: ipb.ConfChangeType(c.Type).Enum(), NodeId: &c.NodeID}
		}),
	}
}

func outerSoftState(s inner.SoftState) SoftState {
	return SoftState{Lead: s.Lead, RaftState: StateType(s.RaftState)}
}

func outerReadState(s inner.ReadState) ReadState { return ReadState(s) }

func outerReady(rd inner.Ready) (converted Ready) {
	var lists entryLists
	converted.HardState = outerHardState(rd.HardState)
	converted.ReadStates = each(rd.ReadStates, outerReadState)
	converted.CommittedEntries = lists.outer(rd.CommittedEntries)
	converted.Entries = lists.outer(rd.Entries)
	converted.Messages = outerMessages(rd.Messages, &lists)
	converted.MustSync = rd.MustSync
	if rd.Snapshot != nil {
		converted.Snapshot = outerSnapshot(rd.Snapshot)
	}
	if rd.SoftState != nil {
		converted.SoftState = new(outerSoftState(*rd.SoftState))
	}
	return converted
}

func outerBasicStatus(s inner.BasicStatus) BasicStatus {
	return BasicStatus{
		ID: s.ID, HardState: outerHardState(s.HardState), SoftState: outerSoftState(s.SoftState),
		Applied: s.Applied, LeadTransferee: s.LeadTransferee,
	}
}

// limits holds the maximum number of append messages and bytes in flight to one follower.
type limits struct {
	messages int
	bytes    uint64
}

func (l limits) outerStatus(s inner.Status) Status {
	voters := s.Config.Voters
	status := Status{BasicStatus: outerBasicStatus(s.BasicStatus), Config: tracker.Config{
		Voters: quorum.JointConfig{
			quorum.MajorityConfig(voters[0]), quorum.MajorityConfig(voters[1]),
		},
		AutoLeave: s.Config.AutoLeave, Learners: s.Config.Learners,
		LearnersNext: s.Config.LearnersNext,
	}}
	if s.Progress != nil {
		status.Progress = make(map[uint64]tracker.Progress, len(s.Progress))
	}
	for id, p := range s.Progress {
		status.Progress[id] = l.outerProgress(p)
	}
	return status
}

func (l limits) outerProgress(p itracker.Progress) tracker.Progress {
	progress := tracker.Progress{
		Match: p.Match, Next: p.Next, State: tracker.StateType(p.State),
		PendingSnapshot: p.PendingSnapshot, RecentActive: p.RecentActive,
		MsgAppFlowPaused: p.MsgAppFlowPaused, IsLearner: p.IsLearner,
	}
	if p.Inflights == nil {
		return progress
	}
	// p.Inflights exposes only its message count and whether it is full. So add the same number of
	// placeholder messages to progress.Inflights. If p.Inflights is full, give the last placeholder
	// a size equal to the byte limit, which makes progress.Inflights full as well.
	progress.Inflights = tracker.NewInflights(l.messages, l.bytes)
	count := uint64(p.Inflights.Count())
	for i := range count {
		var size uint64
		if i == count-1 && p.Inflights.Full() {
			size = l.bytes
		}
		progress.Inflights.Add(p.Match+i+1, size)
	}
	return progress
}
