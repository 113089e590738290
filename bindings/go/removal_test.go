package raft

import (
	"fmt"
	"os"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A copy of an open folder holds what a kill would leave. With one committed entry in each Ready,
// the removal arrives in a later Ready than its commit index.
func TestSurvivorRemembersARemovalAfterAKill(t *testing.T) {
	stores := map[string]func(*DurableStorage, Ready) error{
		"whole": (*DurableStorage).Persist,
		"parts": func(s *DurableStorage, rd Ready) error {
			if err := s.Append(rd.Entries); err != nil || IsEmptyHardState(rd.HardState) {
				return err
			}
			return s.SetHardState(rd.HardState)
		},
	}
	for name, store := range stores {
		for _, isAsync := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " async=", isAsync), func(t *testing.T) {
				path, killed := t.TempDir(), t.TempDir()
				removeMember2(t, openStorage(t, path), isAsync, store)
				must(t, os.CopyFS(killed, os.DirFS(path)))
				survivor := newLoner(t, openStorage(t, killed))
				must(t, survivor.Campaign())
				survivor.settle(t)
				if state := survivor.Status().RaftState; state != StateLeader {
					t.Errorf("the survivor is in %v", state)
				}
			})
		}
	}
}

// removeMember2 lets member 1 of two lead, and commit an entry together with the removal of 2.
func removeMember2(t *testing.T, storage *DurableStorage, isAsync bool,
	store func(*DurableStorage, Ready) error) {
	must(t, storage.ApplySnapshot(membership(1, 2)))
	c := testConfig(1, storage)
	c.AsyncStorageWrites, c.MaxCommittedSizePerReady = isAsync, 1
	node, err := NewRawNode(c)
	must(t, err)
	t.Cleanup(node.Close)
	l := &soleMember{RawNode: node, storage: storage}
	settle := func() {
		if isAsync {
			l.settleAsync(t, func(s *DurableStorage, rd Ready, _ *pb.Message) error {
				return store(s, rd)
			})
		}
		for l.HasReady() {
			rd := l.Ready()
			must(t, store(storage, rd))
			l.apply(rd.CommittedEntries)
			l.Advance(rd)
		}
	}
	respond := func(kind pb.MessageType, index uint64) {
		settle()
		must(t, l.Step(&pb.Message{Type: &kind, From: ref(uint64(2)), To: ref(uint64(1)),
			Term: ref(uint64(1)), Index: &index}))
		settle()
	}
	must(t, l.Campaign())
	respond(pb.MsgVoteResp, 0)
	must(t, l.ProposeConfChange(&pb.ConfChange{
		Type: pb.ConfChangeRemoveNode.Enum(), NodeId: ref(uint64(2))}))
	respond(pb.MsgAppResp, 2)
	if voters := l.Status().Config.Voters.IDs(); len(voters) != 1 {
		t.Fatalf("the voters are %v", voters)
	}
}
