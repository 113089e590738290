package raft

// Tests which errors stop a Node. The tests run in virtual time.

import (
	"bytes"
	"errors"
	"io/fs"
	"log"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// observed is a Node and its log output.
type observed struct {
	Node
	t      *testing.T
	logged *bytes.Buffer
}

// observe starts a node: with peers as a founder, and otherwise from its storage.
func observe(t *testing.T, c *Config, peers ...Peer) observed {
	n := observed{t: t, logged: new(bytes.Buffer)}
	c.Logger = &DefaultLogger{Logger: log.New(n.logged, "", 0)}
	if peers == nil {
		n.Node = RestartNode(c)
	} else {
		n.Node = StartNode(c, peers)
	}
	t.Cleanup(n.Stop)
	return n
}

// wantLogged lets a minute pass, and checks that the log has the text exactly once.
func (n observed) wantLogged(text string) {
	n.t.Helper()
	time.Sleep(time.Minute)
	synctest.Wait()
	if strings.Count(n.logged.String(), text) != 1 {
		n.t.Errorf("want %q once in the log:\n%.2000s", text, n.logged)
	}
}

func (n observed) wantStopped(cause string) {
	n.t.Helper()
	n.wantLogged(cause)
	if err := n.Node.(Diagnostics).Err(); err == nil || !strings.Contains(err.Error(), cause) {
		n.t.Fatalf("Err is %v, want %q", err, cause)
	}
	if _, has := offered(n); has || n.Propose(n.t.Context(), nil) != ErrStopped {
		n.t.Error("the node still offers Readies or accepts proposals")
	}
}

func (n observed) wantRunning() {
	n.t.Helper()
	time.Sleep(time.Minute)
	if err := n.Node.(Diagnostics).Err(); err != nil || n.Status().ID != 1 {
		n.t.Fatalf("the node has stopped: %v", err)
	}
}

// withCommitted returns a storage with five committed entries. Reading them fails if fault returns
// an error.
func withCommitted(t *testing.T, fault func() error) *wrapped {
	w := &wrapped{}
	restarted(t, w).Close()
	w.entries = func(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
		if err := fault(); err != nil {
			return nil, err
		}
		return w.MemoryStorage.Entries(lo, hi, maxSize)
	}
	return w
}

func TestNodeStopsIfItCannotReadCommittedEntries(t *testing.T) {
	for _, isAsync := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := testConfig(1, withCommitted(t, func() error { return syscall.EIO }))
			c.AsyncStorageWrites = isAsync
			observe(t, c).wantStopped(syscall.EIO.Error())
		})
	}
}

func TestNodeOutlastsABriefStorageFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := time.Now().Add(time.Second / 2)
		n := observe(t, testConfig(1, withCommitted(t, func() error {
			if time.Now().Before(end) {
				return syscall.EMFILE
			}
			return nil
		})))
		if rd := <-n.Ready(); len(rd.CommittedEntries) != 5 {
			t.Fatalf("want five committed entries: %s", DescribeReady(rd, nil))
		}
		n.wantLogged(syscall.EMFILE.Error())
		n.wantRunning()
	})
}

func TestNodeStopsIfAdvanceComesBeforeTheWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := observe(t, testConfig(1, NewMemoryStorage()), Peer{ID: 1})
		<-n.Ready()
		n.Advance()
		n.wantStopped("persist the Ready before advance")
	})
}

func TestStartNodeWithInvalidPeersStopsUnlessItRestarts(t *testing.T) {
	for cause, id := range map[string]uint64{"listed twice": 1, "reserved": None} {
		synctest.Test(t, func(t *testing.T) {
			observe(t, testConfig(1, NewMemoryStorage()), Peer{ID: 1}, Peer{ID: id}).
				wantStopped(cause)
			filled := withCommitted(t, func() error { return nil })
			observe(t, testConfig(1, filled), Peer{ID: 1}, Peer{ID: id}).wantRunning()
		})
	}
}

func TestNodeWithAnInvalidConfigLogsWhyItDidNotStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		observe(t, testConfig(1, nil)).wantStopped("storage cannot be nil")
	})
}

// Before it campaigns, the node reads the entries that are not reported as applied, to check them
// for membership changes.
func TestNodeThatCannotCampaignYetWarnsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isFailing atomic.Bool
		n := observe(t, testConfig(1, withCommitted(t, func() error {
			if isFailing.Load() {
				return syscall.EIO
			}
			return nil
		})))
		<-n.Ready()
		isFailing.Store(true)
		for range 50 {
			n.Tick()
		}
		must(t, n.Campaign(t.Context()))
		n.wantLogged(syscall.EIO.Error())
		n.Advance()
		n.wantRunning()
	})
}

func TestNodeThatCompactsBeforeAdvanceCampaignsAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		storage := withCommitted(t, func() error { return nil })
		n := observe(t, testConfig(1, storage))
		<-n.Ready()
		must(t, storage.Compact(5))
		must(t, n.Campaign(t.Context()))
		n.wantLogged("compacted entries are not reported as applied")
		if strings.Contains(n.logged.String(), ErrCompacted.Error()) {
			t.Errorf("the campaign has failed:\n%s", n.logged)
		}
		n.Advance()
		must(t, n.Campaign(t.Context()))
		if state := n.Status().RaftState; state != StateCandidate {
			t.Errorf("the node is in %v", state)
		}
	})
}

func TestRefusedMessagesAndInvalidChangesDoNotStopANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := observe(t, testConfig(1, withCommitted(t, func() error { return nil })))
		for _, commit := range []uint64{5, 99} {
			must(t, n.Step(t.Context(), &pb.Message{Type: pb.MsgHeartbeat.Enum(),
				From: ref(uint64(2)), Term: ref(uint64(2)), Commit: &commit}))
		}
		unknown := &pb.ConfChange{Type: pb.ConfChangeType(77).Enum(), NodeId: ref(uint64(2))}
		if members := n.ApplyConfChange(unknown); len(members.GetVoters()) != 2 {
			t.Errorf("the membership is %v", members)
		}
		n.wantLogged("kind 77")
		unknown.Type = pb.ConfChangeType(78).Enum()
		must(t, n.ProposeConfChange(t.Context(), unknown))
		n.wantLogged("kind 78")
		n.wantRunning()
	})
}

type busySnapshot struct{ *MemoryStorage }

func (busySnapshot) Snapshot() (*pb.Snapshot, error) {
	return nil, ErrSnapshotTemporarilyUnavailable
}

func TestUnavailableSnapshotAndDroppedProposalDoNotStopALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		storage := NewMemoryStorage()
		snapshot := snapshotAt(5, 1, 1)
		snapshot.Metadata.ConfState.Learners = []uint64{2}
		must(t, storage.ApplySnapshot(snapshot))
		must(t, storage.SetHardState(&pb.HardState{Term: ref(uint64(1)), Commit: ref(uint64(5))}))
		c := testConfig(1, busySnapshot{storage})
		c.MaxUncommittedEntriesSize = 1
		n := observe(t, c)
		must(t, n.Campaign(t.Context()))
		for rd, ok := offered(n); ok; rd, ok = offered(n) {
			must(t, storage.Append(rd.Entries))
			n.Advance()
		}
		must(t, n.Step(t.Context(), &pb.Message{Type: pb.MsgAppResp.Enum(), From: ref(uint64(2)),
			Term: ref(uint64(2)), Index: ref(uint64(5)), Reject: ref(true)}))
		must(t, n.Propose(t.Context(), []byte("first")))
		if err := n.Propose(t.Context(), []byte("second")); !errors.Is(err, ErrProposalDropped) {
			t.Errorf("the second proposal returned %v", err)
		}
		n.wantRunning()
	})
}

func TestAdvanceWithAsyncStorageWritesWarnsOnceAndReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testConfig(1, NewMemoryStorage())
		c.AsyncStorageWrites = true
		n := observe(t, c, Peer{ID: 1})
		<-n.Ready()
		n.Advance()
		n.Advance()
		n.wantLogged("Advance must not be called")
		n.wantRunning()
	})
}

func TestTheErrorOfAnOwnStorageMatchesErrorsIs(t *testing.T) {
	full := &fs.PathError{Op: "read", Path: "log", Err: syscall.EIO}
	check := func(what string, err error) {
		t.Helper()
		var found *fs.PathError
		if !errors.Is(err, syscall.EIO) || !errors.As(err, &found) || found != full {
			t.Errorf("%s: %v does not wrap %v", what, err, full)
		}
	}
	storage := withCommitted(t, func() error { return full })
	rn, err := NewRawNode(testConfig(1, storage))
	must(t, err)
	defer rn.Close()
	rn.Ready()
	check("RawNode.Err", rn.Err())
	synctest.Test(t, func(t *testing.T) {
		n := observe(t, testConfig(1, storage))
		n.wantStopped(full.Error())
		check("Diagnostics.Err", n.Node.(Diagnostics).Err())
	})
	storage.term = func(uint64) (uint64, error) { return 0, full }
	_, err = NewRawNode(testConfig(1, storage))
	check("NewRawNode", err)
}
