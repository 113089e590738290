package trace

// Tests that a node starts with exactly the membership that its storage returns. This must hold
// even if the log contains membership changes that the application never applied.

import (
	"math/rand/v2"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// vetoed returns the storage of a single voter. Its log has a committed membership change at index
// 2, which the application refused to apply.
func vetoed() *raft.MemoryStorage {
	s := raft.NewMemoryStorage()
	check(s.ApplySnapshot(newSnapshot(1, 1, &pb.ConfState{Voters: []uint64{1}}, nil)))
	kind, data, err := pb.MarshalConfChange(newChange(pb.ConfChangeAddNode, 2, nil))
	check(err)
	check(s.Append([]entry{newEntry(2, 1, kind, data)}))
	check(s.SetHardState(newHardState(1, 1, 2)))
	return s
}

func TestStoredMembership(t *testing.T) {
	trace(func(*rand.Rand) {
		restart := func(s raft.Storage, applied uint64) {
			c := emptyMember()
			c.Storage, c.Applied = s, applied
			show("restart", must(raft.NewRawNode(c)).Status().Config.String())
		}
		restart(vetoed(), 2)
		restart(ownStorage{vetoed()}, 2)
		s := vetoed()
		show("CreateSnapshot", must(s.CreateSnapshot(2, nil, nil)))
		check(s.Compact(2))
		showStorage(s)
		restart(s, 0)
	})
}
