package raft

// A Node's calls run in the caller's goroutine. These tests check that a caller can still stop
// waiting, cannot recover from the node's panic, and finds the node's leader current.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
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

func TestCancelledContextEndsACallThatWaitsForTheStorage(t *testing.T) {
	for _, name := range []string{"Step", "StepEncoded", "Propose"} {
		synctest.Test(t, func(t *testing.T) {
			n, s := startInRole(t, StateLeader)
			step := callsWithContext(n)["Step"]
			s.gate = make(chan struct{})
			if name == "Propose" { // A proposal reads the storage only if an append is overdue.
				waits(t, step)
				s.gate <- struct{}{}
			}
			if !waits(t, callsWithContext(n)[name]) {
				t.Errorf("%s has not read the storage", name)
			}
			if !waits(t, n.ForgetLeader) {
				t.Errorf("%s: the next call has not waited for the abandoned read", name)
			}
			close(s.gate)
			must(t, step(t.Context()))
			sent := handleAll(t, n, s.MemoryStorage)
			if len(sent) != 1 || sent[0].GetType() != pb.MsgApp || len(sent[0].Entries) == 0 {
				t.Errorf("%s: sent %v, want the skipped append", name, sent)
			}
		})
	}
}

func TestStopWaitsForAReadThatItsCallerHasAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := startInRole(t, StateLeader)
		s.gate = make(chan struct{})
		waits(t, callsWithContext(n)["Step"])
		stopped := make(chan bool, 1)
		go func() { n.Stop(); stopped <- true }()
		if synctest.Wait(); len(stopped) > 0 {
			t.Error("Stop has returned while the storage is being read")
		}
		close(s.gate)
		<-stopped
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

// panicking is a logger that panics within a call, as the replacement of etcd's raft makes it do.
// It does so only once, so that the node's goroutine has no panic of its own.
type panicking struct {
	*DefaultLogger
	once sync.Once
}

func (p *panicking) Infof(format string, _ ...any) {
	if strings.HasPrefix(format, "raft.node:") {
		p.once.Do(func() { panic("the member cannot continue") })
	}
}

func recoverFromAPanic(t *testing.T, _ string) {
	c := testConfig(1, NewMemoryStorage())
	c.Logger = &panicking{DefaultLogger: discard}
	n := RestartNode(c)
	func() {
		defer func() { _ = recover() }()
		_ = n.Step(t.Context(), answer(pb.MsgHeartbeat, 2, 0))
	}()
	if n.Status().ID == 0 {
		select {} // The panic is about to end the process.
	}
}

func TestPanicInACallEndsTheProcessAlthoughTheCallerRecovers(t *testing.T) {
	out, err := program("recover", "").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "panic: the member cannot continue") {
		t.Errorf("the program ended with %v: %s", err, out)
	}
}
