package trace

// Tests messages without a term, which the tests of applications pass to Step.

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// idle is member 1 of three, with pre-votes.
type idle struct {
	*raft.RawNode
	storage *raft.MemoryStorage
}

func idleOn(storage raft.Storage) *raft.RawNode {
	c := emptyMember()
	c.Storage, c.PreVote, c.MaxSizePerMsg = storage, true, 4096
	return must(raft.NewRawNode(c))
}

// listed returns a member that takes its membership from the storage.
func listed(term uint64) idle {
	s := raft.NewMemoryStorage()
	check(s.ApplySnapshot(newSnapshot(3, 1, &pb.ConfState{Voters: []uint64{1, 2, 3}}, nil)))
	check(s.SetHardState(newHardState(term, 0, 3)))
	return idle{idleOn(s), s}
}

// founders is a storage that has a membership, but neither a log nor a term.
type founders struct{ *raft.MemoryStorage }

func inTermZero() idle {
	s := raft.NewMemoryStorage()
	return idle{idleOn(founders{s}), s}
}

func bootstrapped() idle {
	s := raft.NewMemoryStorage()
	n := idle{idleOn(s), s}
	check(n.Bootstrap([]raft.Peer{{ID: 1}, {ID: 2}, {ID: 3}}))
	n.settle()
	return n
}

func restartedAfterBootstrap() idle {
	n := bootstrapped()
	n.RawNode = idleOn(n.storage)
	for id := range uint64(3) {
		n.ApplyConfChange(newChange(pb.ConfChangeAddNode, id+1, nil))
	}
	n.settle()
	return n
}

// settle handles all Readies, and describes their messages.
func (n idle) settle() (sent []string) {
	for n.HasReady() {
		rd := n.Ready()
		check(n.storage.Append(rd.Entries))
		if !raft.IsEmptyHardState(rd.HardState) {
			check(n.storage.SetHardState(rd.HardState))
		}
		for _, m := range rd.Messages {
			sent = append(sent, fmt.Sprint(pb.MessageType(number(m, "Type")), number(m, "To"),
				number(m, "Term"), number(m, "Index")))
		}
		n.Advance(rd)
	}
	slices.Sort(sent)
	return sent
}

func (n idle) stepWithoutTerm(state string, kinds ...pb.MessageType) {
	for _, kind := range kinds {
		err := n.Step(newMessage(kind, 2, 1, 0, 0))
		show(fmt.Sprint(state, ": ", kind), err, n.settle(), n.BasicStatus())
	}
}

func TestMessagesWithoutATerm(t *testing.T) {
	trace(func(*rand.Rand) {
		for _, start := range []struct {
			state string
			node  func() idle
		}{
			{"term 0", inTermZero},
			{"bootstrapped", bootstrapped},
			{"restarted", restartedAfterBootstrap},
			{"term 1", func() idle { return listed(1) }},
			{"term 5", func() idle { return listed(5) }},
		} {
			start.node().stepWithoutTerm(start.state, pb.MsgAppResp, pb.MsgHeartbeatResp,
				pb.MsgVoteResp, pb.MsgPreVoteResp, pb.MsgTransferLeader, pb.MsgTimeoutNow)
			n := start.node()
			check(n.Campaign())
			n.settle()
			n.stepWithoutTerm(start.state, pb.MsgPreVoteResp, pb.MsgVoteResp, pb.MsgHeartbeatResp)
			// Differs from etcd's raft: a leader's message moves a node from term 0 to term 1.
			if start.state != "term 0" {
				start.node().stepWithoutTerm(start.state, pb.MsgApp, pb.MsgHeartbeat, pb.MsgApp,
					pb.MsgTransferLeader, pb.MsgTimeoutNow)
			}
		}
	})
}
