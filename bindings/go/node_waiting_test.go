package raft

// These tests check when a Node's calls wait, and that a caller can stop waiting.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/raft/v3/raftpb"
)

// hanging is a storage whose reads wait on gate, unless that is nil.
type hanging struct {
	*MemoryStorage
	gate chan struct{}
}

func (s *hanging) pass() *MemoryStorage {
	if s.gate != nil {
		<-s.gate
	}
	return s.MemoryStorage
}

func (s *hanging) FirstIndex() (uint64, error)   { return s.pass().FirstIndex() }
func (s *hanging) Term(i uint64) (uint64, error) { return s.pass().Term(i) }

// handleAll handles a node's Readies, and returns their messages. Call it inside [synctest.Test].
func handleAll(t *testing.T, n Node, storage *MemoryStorage) (sent []*pb.Message) {
	for rd, has := offered(n); has; rd, has = offered(n) {
		must(t, storage.Append(rd.Entries))
		sent = append(sent, rd.Messages...)
		n.Advance()
	}
	return sent
}

// startInRole starts member 1 of three in term 1: as the leader, or as a follower of member 2.
func startInRole(t *testing.T, role StateType) (Node, *hanging) {
	s := &hanging{MemoryStorage: NewMemoryStorage()}
	must(t, s.ApplySnapshot(membership(1, 2, 3)))
	c := testConfig(1, s)
	c.CheckQuorum = true
	n := RestartNode(c)
	t.Cleanup(n.Stop)
	if role == StateLeader {
		must(t, n.Campaign(t.Context()))
		handleAll(t, n, s.MemoryStorage)
		must(t, n.Step(t.Context(), answer(pb.MsgVoteResp, 2, 0)))
	} else {
		must(t, n.Step(t.Context(), answer(pb.MsgHeartbeat, 2, 0)))
	}
	handleAll(t, n, s.MemoryStorage)
	return n, s
}

// waits reports whether a call waits. If so, it checks that cancelling its context ends the call.
func waits(t *testing.T, call func(ctx context.Context) error) bool {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- call(ctx) }()
	if synctest.Wait(); len(result) > 0 {
		return false
	}
	cancel()
	if synctest.Wait(); len(result) == 0 || !errors.Is(<-result, context.Canceled) {
		t.Error("the call has not returned the error of its cancelled context")
	}
	return true
}

func callsWithContext(n Node) map[string]func(context.Context) error {
	return map[string]func(context.Context) error{
		"Campaign":     n.Campaign,
		"ForgetLeader": n.ForgetLeader,
		"Propose":      func(ctx context.Context) error { return n.Propose(ctx, nil) },
		"ReadIndex":    func(ctx context.Context) error { return n.ReadIndex(ctx, nil) },
		"ProposeConfChange": func(ctx context.Context) error {
			return n.ProposeConfChange(ctx, nil)
		},
		"Step": func(ctx context.Context) error {
			return n.Step(ctx, answer(pb.MsgHeartbeatResp, 2, 0))
		},
		"StepEncoded": func(ctx context.Context) error {
			return n.(EncodedNode).StepEncoded(ctx, marshal(answer(pb.MsgHeartbeatResp, 2, 0)))
		},
	}
}

func TestCancelledContextEndsACallThatWaitsForABusyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := startInRole(t, StateLeader)
		must(t, n.Propose(t.Context(), []byte("x")))
		must(t, s.Append((<-n.Ready()).Entries))
		s.gate = make(chan struct{})
		defer close(s.gate)
		n.Advance() // It returns although the node's goroutine hangs in the storage.
		for name, call := range callsWithContext(n) {
			if !waits(t, call) {
				t.Errorf("%s has overtaken Advance", name)
			}
		}
	})
}

// As with etcd's raft, a program may call Step under its storage's lock, or with a timeout that is
// shorter than a read.
func TestStepDoesNotWaitForTheReadsThatItCauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := startInRole(t, StateLeader)
		s.gate = make(chan struct{})
		if waits(t, callsWithContext(n)["Step"]) {
			t.Error("Step has waited for the storage")
		}
		if !waits(t, n.ForgetLeader) {
			t.Error("the message has caused no read")
		}
		close(s.gate)
		sent := handleAll(t, n, s.MemoryStorage)
		if len(sent) != 1 || sent[0].GetType() != pb.MsgApp || len(sent[0].Entries) == 0 {
			t.Errorf("sent %v, want an append", sent)
		}
	})
}

// electing is a logger that has another message waiting whenever its node logs a new leader.
type electing struct {
	*DefaultLogger
	node Node
	term uint64
}

func (e *electing) Infof(format string, _ ...any) {
	if strings.HasPrefix(format, "raft.node:") && e.term < 3*maxPolled {
		e.term++
		m := answer(pb.MsgHeartbeat, 2+e.term%2, 0)
		m.Term = ref(e.term)
		go e.node.Step(context.Background(), m)
		synctest.Wait()
	}
}

func TestEndlessMessagesDoNotHoldBackAReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, log := NewMemoryStorage(), &electing{DefaultLogger: discard, term: 1}
		must(t, s.ApplySnapshot(membership(1, 2, 3)))
		c := testConfig(1, s)
		c.Logger = log
		log.node = RestartNode(c)
		defer log.node.Stop()
		must(t, log.node.Step(t.Context(), answer(pb.MsgHeartbeat, 3, 0)))
		if got := (<-log.node.Ready()).GetTerm(); got < maxPolled/2 || got > 2*maxPolled {
			t.Errorf("the first Ready came in term %d", got)
		}
	})
}

// The node reads its leader only after some events. A Ready is outstanding here, so no later Ready
// can correct a mistake.
func TestProposalWaitsExactlyIfTheLastEventHasLeftNoLeader(t *testing.T) {
	events := map[string]func(t *testing.T, n Node){"ticks": func(_ *testing.T, n Node) {
		for range 40 {
			n.Tick()
		}
	}}
	for kind := range pb.MessageType(len(pb.MessageType_name)) {
		for term := range uint64(3) {
			for _, from := range []uint64{2, 3, LocalAppendThread} {
				m := answer(kind, from, 0)
				m.Term = &term
				events[fmt.Sprint(m)] = func(t *testing.T, n Node) { _ = n.Step(t.Context(), m) }
			}
		}
	}
	for _, role := range []StateType{StateLeader, StateFollower} {
		for name, event := range events {
			synctest.Test(t, func(t *testing.T) {
				n, _ := startInRole(t, role)
				propose := callsWithContext(n)["Propose"]
				must(t, propose(t.Context()))
				<-n.Ready()
				event(t, n)
				synctest.Wait()
				if leader := n.Status().Lead; waits(t, propose) != (leader == None) {
					t.Errorf("%v after %s: the leader is %d, but Propose disagrees", role, name,
						leader)
				}
			})
		}
	}
}

// A sole voter is elected when its vote is durable, and no tick follows here.
func TestProposalProceedsAfterAdvanceHasElectedTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewMemoryStorage()
		must(t, s.ApplySnapshot(membership(1)))
		n := RestartNode(testConfig(1, s))
		defer n.Stop()
		must(t, n.Campaign(t.Context()))
		handleAll(t, n, s)
		if waits(t, callsWithContext(n)["Propose"]) {
			t.Error("the proposal waits, although the node leads")
		}
	})
}
