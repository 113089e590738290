package raft_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"testing"
	"time"

	ours "github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

var silent = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}

// rawNode has the methods that raftcore's RawNode and etcd's RawNode have in common.
type rawNode interface {
	Campaign() error
	Propose([]byte) error
	ProposeConfChange(pb.ConfChangeI) error
	ApplyConfChange(pb.ConfChangeI) *pb.ConfState
	Step(*pb.Message) error
	HasReady() bool
	Ready() raft.Ready
	Advance(raft.Ready)
}

// nodeOf creates node 1 of a group. It uses raftcore or etcd's raft, depending on which of the two
// the storage belongs to.
func nodeOf(t *testing.T, s memory, voters ...uint64) rawNode {
	t.Helper()
	withVoters(t, s, voters...)
	if _, isUpstreams := s.(*raft.MemoryStorage); isUpstreams {
		n, err := raft.NewRawNode(&raft.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
			Storage: s, MaxSizePerMsg: 4096, MaxInflightMsgs: 256, PreVote: true, Logger: silent})
		must(t, err)
		return n
	}
	n, err := ours.NewRawNode(&ours.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
		Storage: s, MaxSizePerMsg: 4096, MaxInflightMsgs: 256, PreVote: true, Logger: silent})
	must(t, err)
	t.Cleanup(n.Close)
	return n
}

// Hyperledger Fabric's tests elect a node with a message in which only the type is set.
func TestRawNodeActsOnAMessageWithoutTermAndSender(t *testing.T) {
	for name, s := range storages() {
		n := nodeOf(t, s, 1, 2, 3)
		must(t, n.Step(&pb.Message{Type: pb.MsgTimeoutNow.Enum()}))
		if soft := n.Ready().SoftState; soft == nil || soft.RaftState != raft.StateCandidate {
			t.Errorf("%s: after MsgTimeoutNow the soft state is %v, want a candidate", name, soft)
		}
	}
}

// A message without a term counts as a message of the node's current term.
func TestMessageWithoutTermUsesTheCurrentTerm(t *testing.T) {
	type message = pb.Message
	from, index, zero := ref(uint64(2)), ref(uint64(1)), ref(uint64(0))
	entry := &pb.Entry{Index: index, Term: ref(uint64(1)), Data: []byte("x")}
	for _, m := range []*message{
		{Type: pb.MsgHeartbeat.Enum(), From: from},
		{Type: pb.MsgApp.Enum(), From: from, Index: zero, Entries: []*pb.Entry{entry}},
		{Type: pb.MsgTimeoutNow.Enum(), From: from},
	} {
		said := map[string]string{}
		for name, s := range storages() {
			n := nodeOf(t, s, 1, 2, 3)
			// Make the node follow node 2 in term 1.
			must(t, n.Step(&message{Type: pb.MsgHeartbeat.Enum(), From: from,
				Term: ref(uint64(1))}))
			n.Advance(n.Ready())
			must(t, n.Step(m))
			rd := n.Ready()
			said[name] = fmt.Sprint(rd.SoftState, raft.DescribeEntries(rd.Entries, nil))
			for _, answer := range rd.Messages {
				said[name] += raft.DescribeMessage(answer, nil) + "\n"
			}
		}
		if said["ours"] != said["upstream"] {
			t.Errorf("%v: %s\nupstream: %s", m, said["ours"], said["upstream"])
		}
	}
}

func TestNodeActsOnAMessageWithNeitherTermNorSender(t *testing.T) {
	storage := ours.NewMemoryStorage()
	withVoters(t, storage, 1, 2, 3)
	n := ours.RestartNode(&ours.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
		Storage: storage, MaxInflightMsgs: 256, Logger: silent, PreVote: true})
	defer n.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	must(t, n.Step(ctx, &pb.Message{Type: pb.MsgTimeoutNow.Enum()}))
	select {
	case rd := <-n.Ready():
		if rd.SoftState == nil || rd.SoftState.RaftState != raft.StateCandidate {
			t.Errorf("after MsgTimeoutNow: %s", raft.DescribeReady(rd, nil))
		}
	case <-ctx.Done():
		t.Error("MsgTimeoutNow had no effect")
	}
}
