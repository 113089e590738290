package raft

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// survivor returns the storage of node 1 of a group whose other members are lost.
func survivor(t *testing.T, conf *pb.ConfState) *MemoryStorage {
	t.Helper()
	storage := NewMemoryStorage()
	snapshot := snapshotAt(5, 2)
	snapshot.Metadata.ConfState = conf
	must(t, storage.ApplySnapshot(snapshot))
	must(t, storage.Append([]*pb.Entry{entry(6, 2, "committed"), entry(7, 3, "perhaps")}))
	must(t, storage.SetHardState(&pb.HardState{Term: ref(uint64(3)), Commit: ref(uint64(6))}))
	return storage
}

func TestLastMemberRecoversALostQuorum(t *testing.T) {
	for name, conf := range map[string]*pb.ConfState{
		"voter":   {Voters: []uint64{1, 2, 3}},
		"learner": {Voters: []uint64{2, 3}, Learners: []uint64{1}},
		"joint": {Voters: []uint64{2, 3}, VotersOutgoing: []uint64{1, 2, 4},
			LearnersNext: []uint64{1}, AutoLeave: ref(true)},
	} {
		t.Run(name, func(t *testing.T) {
			storage := survivor(t, conf)
			node, err := NewRawNode(testConfig(1, storage))
			must(t, err)
			defer node.Close()
			must(t, node.RecoverLostQuorum())
			g := &group{t: t, inboxes: map[uint64][]*pb.Message{}}
			m := &member{RawNode: node, storage: storage}
			for node.HasReady() {
				g.handle(m)
			}
			for range 50 {
				node.Tick()
				for node.HasReady() {
					g.handle(m)
				}
			}
			must(t, node.Propose([]byte("new")))
			for node.HasReady() {
				g.handle(m)
			}
			if want := []string{"committed", "perhaps", "new"}; !slices.Equal(m.applied, want) {
				t.Errorf("applied %q, not %q", m.applied, want)
			}
			if members := node.Status().Config.Voters.IDs(); len(members) != 1 {
				t.Errorf("the voters are %v", members)
			}
		})
	}
}

func TestRecoverLostQuorumFailsOnAnEmptyStorageOrARunningNode(t *testing.T) {
	node, err := NewRawNode(testConfig(1, NewMemoryStorage()))
	must(t, err)
	defer node.Close()
	if node.RecoverLostQuorum() == nil {
		t.Error("RecoverLostQuorum succeeded on an empty storage, want an error")
	}
	g := newGroup(t, 1, nil)
	must(t, g.members[1].Campaign())
	g.settle()
	if g.members[1].RecoverLostQuorum() == nil {
		t.Error("RecoverLostQuorum succeeded on a running node, want an error")
	}
}

func TestNodeRecoversALostQuorum(t *testing.T) {
	storage := survivor(t, &pb.ConfState{Voters: []uint64{1, 2, 3}})
	n := RecoverNode(testConfig(1, storage))
	defer n.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	applied := make(chan string, 10)
	go drive(ctx, n, storage, applied)
	must(t, n.Propose(ctx, []byte("new")))
	for _, want := range []string{"committed", "perhaps", "new"} {
		if got := <-applied; got != want {
			t.Errorf("applied %q, not %q", got, want)
		}
	}
	var code *CodeError
	empty := RecoverNode(testConfig(1, NewMemoryStorage()))
	if err := empty.(Diagnostics).Err(); !errors.As(err, &code) {
		t.Error(err)
	}
}
