package raft_test

// A program may hold its storage's lock during a call in which etcd's raft does not read the
// storage. These tests check that raftcore does not read it there either.

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	ours "github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// counted is a storage that counts the reads of a node.
type counted struct {
	*raft.MemoryStorage
	reads atomic.Int64
}

func (s *counted) read() raft.Storage {
	s.reads.Add(1)
	return s.MemoryStorage
}

func (s *counted) FirstIndex() (uint64, error)     { return s.read().FirstIndex() }
func (s *counted) LastIndex() (uint64, error)      { return s.read().LastIndex() }
func (s *counted) Term(i uint64) (uint64, error)   { return s.read().Term(i) }
func (s *counted) Snapshot() (*pb.Snapshot, error) { return s.read().Snapshot() }

func (s *counted) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	return s.read().Entries(lo, hi, maxSize)
}

type inspected interface {
	rawNode
	BasicStatus() raft.BasicStatus
	Status() raft.Status
	WithProgress(func(uint64, raft.ProgressType, tracker.Progress))
	Tick()
	ReadIndex([]byte)
	ReportUnreachable(uint64)
	ReportSnapshot(uint64, raft.SnapshotStatus)
	TransferLeader(uint64)
	ForgetLeader() error
}

// inRole returns member 1 of three, of raftcore or of etcd's raft, with all its Readies handled.
func inRole(t *testing.T, isOurs bool, role raft.StateType) (n inspected, s *counted) {
	s = &counted{MemoryStorage: raft.NewMemoryStorage()}
	withVoters(t, s, 1, 2, 3)
	var err error
	if isOurs {
		n, err = ours.NewRawNode(&ours.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
			Storage: s, MaxSizePerMsg: 4096, MaxInflightMsgs: 8, Logger: silent})
	} else {
		n, err = raft.NewRawNode(&raft.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
			Storage: s, MaxSizePerMsg: 4096, MaxInflightMsgs: 8, Logger: silent})
	}
	must(t, err)
	settle := func(err error) {
		must(t, err)
		for n.HasReady() {
			rd := n.Ready()
			must(t, s.Append(rd.Entries))
			n.Advance(rd)
		}
	}
	if role == raft.StateLeader {
		settle(n.Campaign())
		settle(n.Step(sentBy2(pb.MsgVoteResp)))
		acknowledgement := sentBy2(pb.MsgAppResp)
		acknowledgement.Index = new(uint64(1))
		settle(n.Step(acknowledgement))
	} else {
		settle(n.Step(sentBy2(pb.MsgHeartbeat)))
	}
	s.reads.Store(0)
	return n, s
}

func sentBy2(kind pb.MessageType) *pb.Message {
	return &pb.Message{Type: &kind, From: new(uint64(2)), To: new(uint64(1)), Term: new(uint64(1))}
}

func TestRawNodeReadsTheStorageOnlyInCallsWhereEtcdRaftDoes(t *testing.T) {
	visitor := func(uint64, raft.ProgressType, tracker.Progress) {}
	calls := map[string]func(n inspected){
		"BasicStatus":       func(n inspected) { n.BasicStatus() },
		"Status":            func(n inspected) { n.Status() },
		"WithProgress":      func(n inspected) { n.WithProgress(visitor) },
		"HasReady":          func(n inspected) { n.HasReady() },
		"Tick and Ready":    func(n inspected) { n.Tick(); n.Advance(n.Ready()) },
		"Campaign":          func(n inspected) { _ = n.Campaign() },
		"Propose":           func(n inspected) { _ = n.Propose([]byte("x")) },
		"ProposeConfChange": func(n inspected) { _ = n.ProposeConfChange(&pb.ConfChangeV2{}) },
		"ReadIndex":         func(n inspected) { n.ReadIndex([]byte("x")) },
		"ReportUnreachable": func(n inspected) { n.ReportUnreachable(2) },
		"ReportSnapshot":    func(n inspected) { n.ReportSnapshot(2, raft.SnapshotFailure) },
		"TransferLeader":    func(n inspected) { n.TransferLeader(2) },
		"ForgetLeader":      func(n inspected) { _ = n.ForgetLeader() },
		"ApplyConfChange": func(n inspected) {
			n.ApplyConfChange(&pb.ConfChange{NodeId: new(uint64(4))})
		},
	}
	for _, kind := range []pb.MessageType{pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgApp,
		pb.MsgAppResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgTimeoutNow} {
		calls[kind.String()] = func(n inspected) { _ = n.Step(sentBy2(kind)) }
	}
	for _, role := range []raft.StateType{raft.StateFollower, raft.StateLeader} {
		for name, call := range calls {
			reads := func(isOurs bool) int64 {
				n, s := inRole(t, isOurs, role)
				call(n)
				return s.reads.Load()
			}
			if got := reads(true); got > 0 && reads(false) == 0 {
				t.Errorf("%v, %s: %d reads, but etcd's raft has none", role, name, got)
			}
		}
	}
}

func TestIdleNodeReadsNoStorageForATickOrItsStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &counted{MemoryStorage: raft.NewMemoryStorage()}
		withVoters(t, s, 1, 2, 3)
		n := ours.RestartNode(&ours.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1, Storage: s,
			MaxInflightMsgs: 8, Logger: silent})
		defer n.Stop()
		s.reads.Store(0)
		n.Tick()
		id := n.Status().ID
		synctest.Wait()
		if reads := s.reads.Load(); id != 1 || reads != 0 {
			t.Errorf("the status of node %d took %d reads, want node 1 and none", id, reads)
		}
	})
}
