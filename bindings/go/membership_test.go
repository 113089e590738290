package raft_test

import (
	"slices"
	"testing"

	ours "github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

type memory interface {
	raft.Storage
	Append([]*pb.Entry) error
	SetHardState(*pb.HardState) error
	ApplySnapshot(*pb.Snapshot) error
	CreateSnapshot(uint64, *pb.ConfState, []byte) (*pb.Snapshot, error)
	Compact(uint64) error
}

func ref[T any](value T) *T { return &value }

func withVoters(t *testing.T, s memory, voters ...uint64) {
	t.Helper()
	conf := &pb.ConfState{Voters: voters}
	must(t, s.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{ConfState: conf}}))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func storages() map[string]memory {
	return map[string]memory{"upstream": raft.NewMemoryStorage(), "ours": ours.NewMemoryStorage()}
}

// When etcd restarts, it gives the MemoryStorage a membership through a snapshot at index 0, before
// it appends any entry. The storage must keep that membership.
func TestStorageKeepsTheMembershipOfASnapshotAtIndexZero(t *testing.T) {
	for name, s := range storages() {
		withVoters(t, s, 1)
		snap, err := s.Snapshot()
		must(t, err)
		if got := snap.GetMetadata().GetConfState().GetVoters(); !slices.Equal(got, []uint64{1}) {
			t.Errorf("%s: Snapshot has voters %v", name, got)
		}
		must(t, s.Append([]*pb.Entry{{Index: ref(uint64(1)), Term: ref(uint64(1))}}))
		made, err := s.CreateSnapshot(1, nil, nil)
		must(t, err)
		if got := made.GetMetadata().GetConfState().GetVoters(); !slices.Equal(got, []uint64{1}) {
			t.Errorf("%s: CreateSnapshot(1, nil, nil) has voters %v", name, got)
		}
	}
}
