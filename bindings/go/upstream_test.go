package raft_test

// These tests check that individual results equal those of etcd's raft. tests/peers/replace
// compares long sequences of calls.

import (
	"fmt"
	"io"
	"log"
	"testing"

	ours "github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

type rawCalls interface {
	Campaign() error
	Propose([]byte) error
	ProposeConfChange(pb.ConfChangeI) error
	Step(*pb.Message) error
	HasReady() bool
	Ready() raft.Ready
	Advance(raft.Ready)
	WithProgress(func(uint64, raft.ProgressType, tracker.Progress))
}

// fixture is member 1 of a group, and its storage.
type fixture struct {
	rawCalls
	memory
}

// drain handles Readies until there is none.
func (f fixture) drain(t *testing.T) {
	for f.HasReady() {
		rd := f.Ready()
		must(t, f.Append(rd.Entries))
		f.Advance(rd)
	}
}

func (f fixture) lead(t *testing.T) {
	must(t, f.Campaign())
	f.drain(t)
}

// expectSame runs the function `calls` once with etcd's raft and once with this package, and
// compares the results.
func expectSame(t *testing.T, members *pb.ConfState, calls func(fixture) any) {
	t.Helper()
	quiet := &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}
	both := storages()
	for _, s := range both {
		conf := proto.CloneOf(members)
		must(t, s.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{ConfState: conf}}))
	}
	theirs, err := raft.NewRawNode(&raft.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
		Storage: both["upstream"], MaxSizePerMsg: 4096, MaxInflightMsgs: 8, Logger: quiet})
	must(t, err)
	mine, err := ours.NewRawNode(&ours.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
		Storage: both["ours"], MaxSizePerMsg: 4096, MaxInflightMsgs: 8, Logger: quiet})
	must(t, err)
	defer mine.Close()
	want := fmt.Sprint(calls(fixture{theirs, both["upstream"]}))
	if got := fmt.Sprint(calls(fixture{mine, both["ours"]})); got != want {
		t.Errorf("upstream: %s\nraftcore: %s", want, got)
	}
}

var singleVoter = &pb.ConfState{Voters: []uint64{1}}

func TestProposedConfChangeKeepsFieldsThatAreSetToZero(t *testing.T) {
	expectSame(t, singleVoter, func(f fixture) any {
		f.lead(t)
		must(t, f.ProposeConfChange(&pb.ConfChange{Type: pb.ConfChangeAddNode.Enum(),
			NodeId: ref(uint64(2)), Id: ref(uint64(0))}))
		return f.Ready().Entries[0].Data
	})
}

func TestWithProgressOnAFollowerVisitsEveryMember(t *testing.T) {
	members := &pb.ConfState{Voters: []uint64{3, 1}, Learners: []uint64{2}}
	expectSame(t, members, func(f fixture) any {
		var visited []any
		f.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
			visited = append(visited, id, kind, p.Match, p.Next, p.State, p.IsLearner)
		})
		return visited
	})
}

func TestEntriesOfAnEmptyLogAreUnavailable(t *testing.T) {
	expectSame(t, singleVoter, func(f fixture) any {
		_, err := f.Entries(1, 1, 100)
		return err
	})
}

func TestCreateSnapshotKeepsTheOrderOfTheGivenVoters(t *testing.T) {
	expectSame(t, singleVoter, func(f fixture) any {
		f.lead(t)
		given := &pb.ConfState{Voters: []uint64{3, 1, 2}}
		made, err := f.CreateSnapshot(1, given, nil)
		must(t, err)
		read, err := f.Snapshot()
		must(t, err)
		return []any{proto.Equal(given, made.Metadata.ConfState), read.Metadata.ConfState.Voters}
	})
}

func TestAppendingAnAlreadyCompactedEntryLeavesLaterEntriesIntact(t *testing.T) {
	expectSame(t, singleVoter, func(f fixture) any {
		f.lead(t)
		must(t, f.Propose([]byte("kept")))
		f.drain(t)
		must(t, f.Compact(1))
		must(t, f.Append([]*pb.Entry{{Index: ref(uint64(1)), Term: ref(uint64(1))}}))
		entries, err := f.Entries(2, 3, 100)
		return []any{raft.DescribeEntries(entries, nil), err}
	})
}

func TestLocalProposalMayMixNormalAndConfChangeEntries(t *testing.T) {
	expectSame(t, singleVoter, func(f fixture) any {
		f.lead(t)
		kind, data, err := pb.MarshalConfChange(&pb.ConfChange{NodeId: ref(uint64(2))})
		must(t, err)
		err = f.Step(&pb.Message{Type: pb.MsgProp.Enum(), From: ref(uint64(1)),
			Entries: []*pb.Entry{{Data: []byte("first")}, {Type: &kind, Data: data}}})
		return []any{err, raft.DescribeEntries(f.Ready().Entries, nil)}
	})
}
