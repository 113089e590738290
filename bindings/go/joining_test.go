package raft

import (
	"bytes"
	"log"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// join starts a node with the next free id on this storage, and returns the buffer that receives
// its log output.
func (g *group) join(storage *MemoryStorage) *bytes.Buffer {
	id, logged := uint64(len(g.members)+1), new(bytes.Buffer)
	c := testConfig(id, storage)
	c.Logger = &DefaultLogger{Logger: log.New(logged, "", 0)}
	node, err := NewRawNode(c)
	must(g.t, err)
	g.t.Cleanup(node.Close)
	g.members[id] = &member{RawNode: node, storage: storage}
	return logged
}

func addVoter(id uint64) *pb.ConfChange {
	return &pb.ConfChange{Type: pb.ConfChangeAddNode.Enum(), NodeId: ref(id)}
}

// add makes member 1 the leader, and adds these voters.
func (g *group) add(ids ...uint64) {
	must(g.t, g.members[1].Campaign())
	g.settle()
	for _, id := range ids {
		must(g.t, g.members[1].ProposeConfChange(addVoter(id)))
		g.settle()
	}
}

func (g *group) wantLeaderAfterTransfer(to, want uint64) {
	g.t.Helper()
	g.members[1].TransferLeader(to)
	g.settle()
	if got := g.members[to].Status().Lead; got != want {
		g.t.Fatalf("member %d follows %d", to, got)
	}
}

func TestNewMemberCannotLeadWithoutKnowingTheInitialMembers(t *testing.T) {
	g := newGroup(t, 3, nil)
	logged := g.join(NewMemoryStorage())
	g.add(4)
	g.wantLeaderAfterTransfer(4, 1)
	if !strings.Contains(logged.String(), "restart this node with the founders' list") {
		t.Fatalf("it has logged: %s", logged)
	}
}

func TestNewMemberCanLeadOnceItIsToldTheInitialMembers(t *testing.T) {
	ways := map[string]func(*group){
		"in its storage": func(g *group) {
			storage := NewMemoryStorage()
			must(g.t, storage.ApplySnapshot(membership(1, 2, 3)))
			g.join(storage)
			g.add(4)
		},
		"by ApplyConfChange": func(g *group) {
			g.join(NewMemoryStorage())
			for id := uint64(1); id <= 3; id++ {
				g.members[4].ApplyConfChange(addVoter(id))
			}
			g.add(4)
		},
		"by adding the initial members to the group again": func(g *group) {
			g.join(NewMemoryStorage())
			g.add(1, 2, 3, 4)
		},
	}
	for name, join := range ways {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t, 3, nil)
			join(g)
			g.wantLeaderAfterTransfer(4, 4)
			voters := g.members[4].Status().Config.Voters[0].Slice()
			if !slices.Equal(voters, []uint64{1, 2, 3, 4}) {
				t.Fatalf("its voters are %v", voters)
			}
		})
	}
}

func TestProposedConfChangeReachesTheLogWithTheSameEncoding(t *testing.T) {
	_, want, err := pb.MarshalConfChange(addVoter(3))
	must(t, err)
	for _, proposer := range []uint64{1, 2} {
		g := newGroup(t, 3, nil)
		g.add()
		must(t, g.members[proposer].ProposeConfChange(addVoter(3)))
		g.settle()
		entries, err := g.members[3].storage.Entries(2, 3, 1<<20)
		must(t, err)
		if !bytes.Equal(entries[0].Data, want) {
			t.Fatalf("proposed on node %d: the entry's data is %x, want %x",
				proposer, entries[0].Data, want)
		}
	}
}

func TestJoiningNodeSnapshotListsNoVotersIfTheInitialMembersAreUnknown(t *testing.T) {
	storage := openStorage(t, t.TempDir())
	node, err := NewRawNode(testConfig(4, storage))
	must(t, err)
	defer node.Close()
	kind, data, err := pb.MarshalConfChange(addVoter(4))
	must(t, err)
	one, two := ref(uint64(1)), ref(uint64(2))
	must(t, node.Step(&pb.Message{
		Type: pb.MsgApp.Enum(), From: one, To: ref(uint64(4)), Term: one, Commit: two,
		Entries: []*pb.Entry{
			{Term: one, Index: one}, {Term: one, Index: two, Type: &kind, Data: data},
		},
	}))
	rd := node.Ready()
	must(t, storage.Persist(rd))
	node.ApplyConfChange(decoded(rd.CommittedEntries[1]))
	node.Advance(rd)
	snapshot, err := storage.CreateSnapshot(2, nil, nil)
	must(t, err)
	if voters := snapshot.GetMetadata().GetConfState().GetVoters(); len(voters) > 0 {
		t.Fatalf("the snapshot has the voters %v, want none", voters)
	}
}
