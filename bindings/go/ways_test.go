package raft

import (
	"fmt"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// In etcd, a leader sends a Ready's messages before it writes the Ready. Other members send them
// after the write.
func TestLeaderMaySendEntriesBeforeItPersistsThem(t *testing.T) {
	g := newGroup(t, 3, nil)
	must(t, g.members[1].Campaign())
	g.settle()
	leader := g.members[1]
	for i := range 20 {
		must(t, leader.Propose(fmt.Appendf(nil, "%d", i)))
		rd := leader.Ready()
		for _, m := range rd.Messages {
			g.inboxes[m.GetTo()] = append(g.inboxes[m.GetTo()], m)
		}
		// Deliver the followers' acknowledgements to the leader before it has written the entries
		// itself.
		for _, id := range []uint64{2, 3} {
			for _, m := range g.inboxes[id] {
				must(t, g.members[id].Step(m))
			}
			g.inboxes[id] = nil
			for g.members[id].HasReady() {
				g.handle(g.members[id])
			}
		}
		for _, m := range g.inboxes[1] {
			must(t, leader.Step(m))
		}
		g.inboxes[1] = nil
		if commit := leader.BasicStatus().GetCommit(); commit < uint64(i+1) {
			t.Fatalf("commit %d after proposal %d", commit, i)
		}
		must(t, leader.storage.Append(rd.Entries))
		if !IsEmptyHardState(rd.HardState) {
			must(t, leader.storage.SetHardState(rd.HardState))
		}
		for _, e := range rd.CommittedEntries {
			if len(e.Data) > 0 {
				leader.applied = append(leader.applied, string(e.Data))
			}
		}
		leader.Advance(rd)
		must(t, leader.Err())
		g.settle()
	}
	for id, m := range g.members {
		if len(m.applied) != 20 || m.applied[19] != "19" {
			t.Errorf("%d applied %q", id, m.applied)
		}
	}
}

// This test imitates etcd's transport, which replaces the data of a snapshot message with data from
// another source. The sender then reports whether the snapshot was delivered.
func TestSnapshotDataMayBeSentOutOfBand(t *testing.T) {
	g := newGroup(t, 3, nil)
	leader, late := g.members[1], g.members[3]
	must(t, leader.Campaign())
	g.settle()
	delete(g.members, 3)
	for i := range 10 {
		must(t, leader.Propose(fmt.Appendf(nil, "%d", i)))
		g.settle()
	}
	g.inboxes[3] = nil
	applied := leader.BasicStatus().Applied
	_, err := leader.storage.CreateSnapshot(applied, &pb.ConfState{Voters: []uint64{1, 2, 3}},
		[]byte("small"))
	must(t, err)
	must(t, leader.storage.Compact(applied))
	g.members[3] = late

	nextSnapshot(t, g)
	if state := leader.Status().Progress[3].State.String(); state != "StateSnapshot" {
		t.Fatal(state)
	}
	// The first snapshot is lost, which the transport reports.
	leader.ReportSnapshot(3, SnapshotFailure)
	if state := leader.Status().Progress[3].State.String(); state != "StateProbe" {
		t.Fatal(state)
	}
	// Deliver the next snapshot. Set its data by hand, as if the data had been sent separately from
	// the message.
	snap := nextSnapshot(t, g)
	snap.Snapshot.Data = []byte("the whole database")
	must(t, late.Step(snap))
	leader.ReportSnapshot(3, SnapshotFinish)
	g.settle()
	stored, err := late.storage.Snapshot()
	must(t, err)
	if string(stored.Data) != "the whole database" || late.BasicStatus().GetCommit() < applied {
		t.Fatalf("%q at %d", stored.Data, late.BasicStatus().GetCommit())
	}
	must(t, leader.Propose([]byte("after")))
	g.settle()
	if n := len(late.applied); n == 0 || late.applied[n-1] != "after" {
		t.Fatalf("%q", late.applied)
	}
}

// nextSnapshot ticks the leader until it sends a snapshot, and removes that message from the
// network.
func nextSnapshot(t *testing.T, g *group) *pb.Message {
	t.Helper()
	for range 50 {
		g.members[1].Tick()
		for id := uint64(1); id <= 3; id++ {
			m := g.members[id]
			inbox := g.inboxes[id]
			g.inboxes[id] = nil
			for _, message := range inbox {
				if message.GetType() == pb.MsgSnap {
					return message
				}
				must(t, m.Step(message))
			}
			for m.HasReady() {
				g.handle(m)
			}
		}
	}
	t.Fatal("the leader did not send a snapshot")
	return nil
}
