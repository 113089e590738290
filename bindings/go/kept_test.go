package raft

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Payloads are not copied through the library: every member's storage returns the same slice that
// was proposed. Very large payloads may be copied, so only their contents are compared.
func TestPayloadsAreNotCopied(t *testing.T) {
	g := newGroup(t, 3, nil)
	must(t, g.members[1].Campaign())
	g.settle()
	for _, size := range []int{1, 128, 4 << 20, 4<<20 + 1} {
		data := bytes.Repeat([]byte{'x'}, size)
		must(t, g.members[1].Propose(data))
		must(t, g.members[1].ProposeMany([][]byte{data, nil, data}))
		g.settle()
		for id, m := range g.members {
			last, err := m.storage.LastIndex()
			must(t, err)
			entries, err := m.storage.Entries(last-3, last+1, 1<<62)
			must(t, err)
			for i, e := range entries {
				if want := [][]byte{data, data, nil, data}[i]; !bytes.Equal(e.Data, want) {
					t.Fatalf("payload size %d, node %d: entry %d differs from the proposed data",
						size, id, i)
				}
				if size < 1<<20 && len(e.Data) > 0 && &e.Data[0] != &data[0] {
					t.Fatalf("payload size %d, node %d: entry %d has a copy of the proposed "+
						"slice, want the slice itself", size, id, i)
				}
			}
		}
	}
}

// A node that restarts on the same storage can still read the payloads of all entries.
func TestPayloadsOutliveTheirNode(t *testing.T) {
	storage := NewMemoryStorage()
	must(t, storage.ApplySnapshot(membership(1)))
	var want []string
	for round := range 3 {
		node, err := NewRawNode(testConfig(1, storage))
		must(t, err)
		m := &member{RawNode: node, storage: storage}
		g := &group{t: t, members: map[uint64]*member{1: m}, inboxes: map[uint64][]*pb.Message{}}
		must(t, node.Campaign())
		g.settle()
		text := fmt.Sprint("round ", round)
		must(t, node.Propose([]byte(text)))
		want = append(want, text)
		g.settle()
		if !slices.Equal(m.applied, want) {
			t.Fatalf("applied %q, not %q", m.applied, want)
		}
		if round == 1 {
			node.Close()
		}
	}
}

// appended returns a MsgApp from node 2 whose entries follow index prev and share one term.
func appended(term, prevTerm, prev uint64, texts ...string) *pb.Message {
	to, from, commit, kind := uint64(1), uint64(2), uint64(0), pb.MsgApp
	m := &pb.Message{Type: &kind, To: &to, From: &from, Term: &term, LogTerm: &prevTerm,
		Index: &prev, Commit: &commit}
	for i, text := range texts {
		m.Entries = append(m.Entries, entry(prev+1+uint64(i), term, text))
	}
	return m
}

// texts returns the payloads in a storage.
func texts(t *testing.T, storage *MemoryStorage) []string {
	first, err := storage.FirstIndex()
	must(t, err)
	last, err := storage.LastIndex()
	must(t, err)
	if first > last {
		return nil
	}
	entries, err := storage.Entries(first, last+1, 1<<62)
	must(t, err)
	var all []string
	for _, e := range entries {
		all = append(all, string(e.Data))
	}
	return all
}

func TestStorageHoldsTheNewPayloadsAfterALeaderOverwritesEntries(t *testing.T) {
	g := newGroup(t, 2, nil)
	node, storage := g.members[1], g.members[1].storage
	persist := func(want ...string) {
		t.Helper()
		for node.HasReady() {
			g.handle(node)
		}
		if got := texts(t, storage); !slices.Equal(got, want) {
			t.Fatalf("stored %q, not %q", got, want)
		}
		must(t, node.Err())
	}
	must(t, node.Step(appended(1, 0, 0, "a", "b", "c")))
	must(t, node.Step(appended(1, 1, 1, "b", "c", "d"))) // the log already has "b" and "c"
	must(t, node.Step(appended(1, 1, 9, "lost")))        // would leave a gap in the log
	persist("a", "b", "c", "d")
	must(t, node.Step(appended(2, 1, 2, "C"))) // a new leader overwrites "c" and "d"
	persist("a", "b", "C")
	must(t, node.Step(appended(1, 1, 2, "old"))) // a stale append from the leader of term 1
	must(t, node.Step(appended(2, 2, 3, "D", "E")))
	must(t, node.Step(appended(3, 2, 4, "F")))
	persist("a", "b", "C", "D", "F")
	change := appended(4, 1, 2, "", "H")
	// Only messages with normal entries can leave their payloads in Go memory. Make one entry a
	// membership change, so that the whole message is copied to C instead.
	change.Entries[0].Type = pb.EntryConfChangeV2.Enum()
	must(t, node.Step(change))
	must(t, node.Step(appended(4, 4, 4, "I")))
	persist("a", "b", "", "H", "I")
}

// An application may store a copy of the Ready's Entries slice, or copies of the entries
// themselves.
func TestAppendAcceptsACopyOfTheReadyEntries(t *testing.T) {
	g := newGroup(t, 1, nil)
	node := g.members[1]
	must(t, node.Campaign())
	for i := range 5 {
		for node.HasReady() {
			rd := node.Ready()
			must(t, node.storage.Append(slices.Clone(rd.Entries)))
			if rd.HardState != nil {
				must(t, node.storage.SetHardState(rd.HardState))
			}
			node.Advance(rd)
			must(t, node.Err())
		}
		must(t, node.Propose([]byte{'a' + byte(i)}))
	}
	if got := texts(t, node.storage); !slices.Equal(got, []string{"", "a", "b", "c", "d"}) {
		t.Fatalf("stored %q", got)
	}
}

// The storage keeps the hard state that was last passed to SetHardState. The test passes the
// Ready's own HardState, a copy of it, and a different hard state, in various orders.
func TestStorageKeepsTheHardStateFromTheLastSetHardStateCall(t *testing.T) {
	for _, order := range [][]string{
		{"copy"}, {"copy", "other"}, {"other", "copy"}, {"own", "other", "own"},
		{"copy", "other", "copy"},
	} {
		node := newGroup(t, 3, nil).members[1]
		must(t, node.Campaign())
		rd := node.Ready()
		states := map[string]*pb.HardState{
			"own": rd.HardState, "copy": proto.CloneOf(rd.HardState),
			"other": {Term: rd.HardState.Term, Vote: ref(uint64(2)), Commit: rd.HardState.Commit},
		}
		for _, name := range order {
			must(t, node.storage.SetHardState(states[name]))
		}
		node.Advance(rd)
		must(t, node.Err())
		got, _, err := node.storage.InitialState()
		must(t, err)
		if want := states[order[len(order)-1]]; !proto.Equal(got, want) {
			t.Errorf("%v: stored %v, not %v", order, got, want)
		}
	}
}

// A log may be compacted at any time, from any goroutine, even after a message is created and
// before a Ready returns it.
func TestConcurrentCompactionIsSafe(t *testing.T) {
	g := newGroup(t, 3, func(c *Config) { c.MaxSizePerMsg = 1; c.MaxInflightMsgs = 2 })
	leader := g.members[1]
	must(t, leader.Campaign())
	g.settle()
	var compacting sync.WaitGroup
	for i := range 200 {
		must(t, leader.Propose(fmt.Append(nil, i)))
		if i%3 == 0 {
			g.handle(leader)
		}
		compacting.Go(func() {
			for _, m := range g.members {
				// CreateSnapshot and Compact may fail, because another goroutine may already have
				// compacted further.
				applied := m.BasicStatus().Applied
				conf := membership(1, 2, 3).Metadata.ConfState
				_, _ = m.storage.CreateSnapshot(applied, conf, nil)
				_ = m.storage.Compact(applied)
			}
		})
		g.settle()
	}
	compacting.Wait()
	for range 50 { // tick until dropped messages are resent
		leader.Tick()
		g.settle()
	}
	for id, m := range g.members {
		must(t, m.Err())
		if applied := m.BasicStatus().Applied; applied != 201 {
			t.Errorf("node %d has applied %d", id, applied)
		}
	}
}

func TestAsyncNodeReadsThePayloadsThatASyncNodeHasKept(t *testing.T) {
	storage := NewMemoryStorage()
	must(t, storage.ApplySnapshot(snapshotAt(1, 1, 1)))
	var applied, sent []string
	payloads := func(list []string, entries []*pb.Entry) []string {
		for _, e := range entries {
			if e.GetType() == pb.EntryNormal && len(e.Data) > 0 {
				list = append(list, string(e.Data))
			}
		}
		return list
	}
	settle := func(rn *RawNode) {
		for rn.HasReady() {
			rd := rn.Ready()
			must(t, rn.Err())
			must(t, storage.Append(rd.Entries))
			if !IsEmptyHardState(rd.HardState) {
				must(t, storage.SetHardState(rd.HardState))
			}
			applied = payloads(applied, rd.CommittedEntries)
			for _, m := range rd.Messages {
				if m.GetType() == pb.MsgApp {
					sent = payloads(sent, m.Entries)
				}
				for _, response := range m.Responses {
					must(t, rn.Step(response))
				}
			}
			if !rn.async {
				rn.Advance(rd)
			}
		}
	}
	var want []string
	for round, isAsync := range []bool{false, true, false, true} {
		c := testConfig(1, storage)
		c.AsyncStorageWrites = isAsync
		rn, err := NewRawNode(c)
		must(t, err)
		applied, sent, want = nil, nil, append(want, fmt.Sprint("payload ", round))
		must(t, rn.Campaign())
		settle(rn)
		must(t, rn.Propose([]byte(want[round])))
		settle(rn)
		// A learner that has only the snapshot gets all payloads.
		rn.ApplyConfChange(addLearner(2))
		must(t, rn.Step(&pb.Message{Type: pb.MsgAppResp.Enum(), From: ref(uint64(2)),
			To: ref(uint64(1)), Term: rn.Status().Term, Index: ref(uint64(1))}))
		settle(rn)
		rn.Close()
		if !slices.Equal(applied, want) || !slices.Contains(sent, want[0]) {
			t.Fatalf("round %d has applied %q and sent %q", round, applied, sent)
		}
	}
}
