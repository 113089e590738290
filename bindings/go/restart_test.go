package raft

import (
	"log"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// founder returns the storage of a group's first member, after the group grew from one member to
// three. It also returns the index of the last membership change.
func founder(t *testing.T) (*wrapped, uint64) {
	t.Helper()
	storage := NewMemoryStorage()
	must(t, storage.ApplySnapshot(membership(1)))
	for id := uint64(2); id <= 3; id++ {
		data, err := proto.Marshal(&pb.ConfChange{Type: pb.ConfChangeAddNode.Enum(), NodeId: &id})
		must(t, err)
		must(t, storage.Append([]*pb.Entry{{Type: pb.EntryConfChange.Enum(), Index: ref(id - 1),
			Term: ref(uint64(1)), Data: data}}))
	}
	must(t, storage.SetHardState(&pb.HardState{Term: ref(uint64(1)), Commit: ref(uint64(2))}))
	return &wrapped{MemoryStorage: storage}, 2
}

// The group started with one member, and two more were added later. The first member's stored
// membership still lists only itself, and the additions are only in its log. That member must not
// restart as a single-member group.
func TestRestartRecoversAppliedMembershipChangesFromTheLog(t *testing.T) {
	storage, applied := founder(t)
	c := testConfig(1, storage)
	c.Applied, c.MembershipIndex = applied, ref(uint64(0))
	node, err := NewRawNode(c)
	must(t, err)
	defer node.Close()
	if voters := node.Status().Config.Voters.IDs(); len(voters) != 3 {
		t.Errorf("the voters are %v", voters)
	}
}

func TestRestartWarnsWhenItTakesMembershipChangesFromTheLog(t *testing.T) {
	storage, applied := founder(t)
	var lines strings.Builder
	c := testConfig(1, storage)
	c.Applied, c.MembershipIndex = applied, ref(uint64(0))
	c.Logger = &DefaultLogger{Logger: log.New(&lines, "", 0)}
	node, err := NewRawNode(c)
	must(t, err)
	node.Close()
	if !strings.Contains(lines.String(), "took the membership changes at index 1, 2 from the log") {
		t.Errorf("the log is %q", lines.String())
	}
}

func TestRestartFailsIfTheStoredMembershipMayBeOutdated(t *testing.T) {
	storage, applied := founder(t)
	c := testConfig(1, storage)
	c.Applied = applied
	if node, err := NewRawNode(c); err == nil {
		t.Errorf("it starts with %v", node.Status().Config.Voters)
	}
}

func TestSnapshotCreatedWithoutAConfStateIncludesTheLogsMembershipChanges(t *testing.T) {
	storage, applied := founder(t)
	made, err := storage.MemoryStorage.CreateSnapshot(applied, nil, nil)
	must(t, err)
	read, err := storage.MemoryStorage.Snapshot()
	must(t, err)
	_, initial, err := storage.MemoryStorage.InitialState()
	must(t, err)
	for _, cs := range []*pb.ConfState{made.Metadata.ConfState, read.Metadata.ConfState, initial} {
		if len(cs.Voters) != 3 {
			t.Errorf("the voters are %v", cs.Voters)
		}
	}
}

func TestRestartWithoutAppliedBeginsAtTheFirstEntryOfACompactedLog(t *testing.T) {
	memory := NewMemoryStorage()
	must(t, memory.ApplySnapshot(snapshotAt(5, 1, 1)))
	must(t, memory.Append([]*pb.Entry{entry(6, 1, "a")}))
	must(t, memory.SetHardState(&pb.HardState{Term: ref(uint64(1)), Commit: ref(uint64(6))}))
	for _, storage := range []Storage{memory, &wrapped{MemoryStorage: memory}} {
		c := testConfig(1, storage)
		node, err := NewRawNode(c)
		must(t, err)
		applied, committed := node.BasicStatus().Applied, node.Ready().CommittedEntries
		node.Close()
		if applied != 5 || len(committed) != 1 || c.Applied != 0 {
			t.Errorf("%T: applied %d, committed %v, Config.Applied %d; want 5, entry 6 and 0",
				storage, applied, committed, c.Applied)
		}
	}
}
