package raft

import (
	inner "go.etcd.io/raft/v3/internal/v37"
	itracker "go.etcd.io/raft/v3/internal/v37/tracker"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// RawNode is a Raft node that starts no goroutines: the caller drives it.
type RawNode struct {
	inner  *inner.RawNode
	limits limits
}

func NewRawNode(c *Config) (*RawNode, error) {
	config := innerConfig(c)
	rn, err := inner.NewRawNode(config)
	if err != nil {
		return nil, err
	}
	keepDefaults(c, config)
	return &RawNode{rn, limits{c.MaxInflightMsgs, c.MaxInflightBytes}}, nil
}

func (rn *RawNode) Advance(_ Ready)             { rn.inner.Advance(inner.Ready{}) }
func (rn *RawNode) BasicStatus() BasicStatus    { return outerBasicStatus(rn.inner.BasicStatus()) }
func (rn *RawNode) Campaign() error             { return rn.inner.Campaign() }
func (rn *RawNode) ForgetLeader() error         { return rn.inner.ForgetLeader() }
func (rn *RawNode) HasReady() bool              { return rn.inner.HasReady() }
func (rn *RawNode) Propose(data []byte) error   { return rn.inner.Propose(data) }
func (rn *RawNode) ReadIndex(rctx []byte)       { rn.inner.ReadIndex(rctx) }
func (rn *RawNode) Ready() Ready                { return outerReady(rn.inner.Ready()) }
func (rn *RawNode) ReportUnreachable(id uint64) { rn.inner.ReportUnreachable(id) }
func (rn *RawNode) Status() Status              { return rn.limits.outerStatus(rn.inner.Status()) }
func (rn *RawNode) Tick()                       { rn.inner.Tick() }
func (rn *RawNode) TransferLeader(to uint64)    { rn.inner.TransferLeader(to) }

// TickQuiesced advances the logical clock by one tick, without triggering heartbeats or elections.
//
// Deprecated: etcd's raft will remove TickQuiesced.
func (rn *RawNode) TickQuiesced() { rn.inner.TickQuiesced() }

func (rn *RawNode) Step(m pb.Message) error {
	s := scratches.Get().(*scratch)
	defer s.release()
	// The node retains a MsgApp's entries, so they cannot use pooled memory. It retains no other
	// part of a converted message.
	if m.Type == pb.MsgApp {
		return rn.inner.Step(s.message.set(&m, innerEntries(m.Entries)))
	}
	return rn.inner.Step(s.message.set(&m, s.entries.set(m.Entries)))
}

func (rn *RawNode) Bootstrap(peers []Peer) error {
	return rn.inner.Bootstrap(each(peers, innerPeer))
}

func (rn *RawNode) ProposeConfChange(cc pb.ConfChangeI) error {
	proposal, err := innerProposal(cc)
	if err != nil {
		return err
	}
	return rn.inner.Step(proposal)
}

func (rn *RawNode) ApplyConfChange(cc pb.ConfChangeI) *pb.ConfState {
	return outerConfState(rn.inner.ApplyConfChange(innerConfChange(cc)))
}

func (rn *RawNode) ReportSnapshot(id uint64, status SnapshotStatus) {
	rn.inner.ReportSnapshot(id, inner.SnapshotStatus(status))
}

func (rn *RawNode) WithProgress(visitor func(id uint64, typ ProgressType, pr tracker.Progress)) {
	rn.inner.WithProgress(func(id uint64, typ inner.ProgressType, pr itracker.Progress) {
		visitor(id, ProgressType(typ), rn.limits.outerProgress(pr))
	})
}
