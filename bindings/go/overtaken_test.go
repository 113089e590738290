package raft

// Tests membership changes that the application applies after a snapshot has overtaken them.

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/raft/v3/raftpb"
)

// lateMember is member 3 of the founders 1 to 3. It stores each Ready and reports it as done, but
// leaves the membership changes in a queue.
type lateMember struct {
	t       *testing.T
	storage *MemoryStorage
	isAsync bool
	queue   []pb.ConfChangeI
	// The calls of the RawNode or Node. next returns false if there is no Ready.
	next    func() (Ready, bool)
	advance func()
	step    func(*pb.Message) error
	apply   func(pb.ConfChangeI) *pb.ConfState
}

// withLateMembers runs a test with a RawNode and a Node, each with both kinds of storage writes.
// The changes of the bootstrap are still in the queue.
func withLateMembers(t *testing.T, test func(*lateMember)) {
	for _, isNode := range []bool{false, true} {
		for _, isAsync := range []bool{false, true} {
			t.Run(fmt.Sprintf("Node=%v,async=%v", isNode, isAsync), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m := &lateMember{t: t, storage: NewMemoryStorage(), isAsync: isAsync}
					m.start(isNode)
					m.settle()
					test(m)
				})
			})
		}
	}
}

func (m *lateMember) start(isNode bool) {
	c, peers := testConfig(3, m.storage), []Peer{{ID: 1}, {ID: 2}, {ID: 3}}
	c.AsyncStorageWrites = m.isAsync
	if isNode {
		n := StartNode(c, peers)
		m.t.Cleanup(n.Stop)
		m.next, m.advance = func() (Ready, bool) { return offered(n) }, n.Advance
		m.step = func(message *pb.Message) error { return n.Step(m.t.Context(), message) }
		m.apply = n.ApplyConfChange
		return
	}
	rn, err := NewRawNode(c)
	must(m.t, err)
	m.t.Cleanup(rn.Close)
	must(m.t, rn.Bootstrap(peers))
	m.next = func() (Ready, bool) { has := rn.HasReady(); return rn.Ready(), has }
	m.advance, m.step, m.apply = func() { rn.Advance(Ready{}) }, rn.Step, rn.ApplyConfChange
}

func (m *lateMember) settle() {
	for rd, ok := m.next(); ok; rd, ok = m.next() {
		if !IsEmptySnap(rd.Snapshot) {
			must(m.t, m.storage.ApplySnapshot(rd.Snapshot))
		}
		must(m.t, m.storage.Append(rd.Entries))
		for _, e := range rd.CommittedEntries {
			m.queue = append(m.queue, decoded(e))
		}
		for _, message := range rd.Messages {
			for _, response := range message.Responses {
				if response.GetTo() == 3 {
					must(m.t, m.step(response))
				}
			}
		}
		if !m.isAsync {
			m.advance()
		}
	}
}

func (m *lateMember) receive(message *pb.Message) {
	message.From, message.To, message.Term = ref(uint64(1)), ref(uint64(3)), ref(uint64(2))
	must(m.t, m.step(message))
	m.settle()
}

// commit has the leader append and commit these changes.
func (m *lateMember) commit(changes ...pb.ConfChangeI) {
	for _, change := range changes {
		last, _ := m.storage.LastIndex()
		term, _ := m.storage.Term(last)
		kind, data, err := pb.MarshalConfChange(change)
		must(m.t, err)
		e := &pb.Entry{Type: &kind, Index: ref(last + 1), Term: ref(uint64(2)), Data: data}
		m.receive(&pb.Message{Type: pb.MsgApp.Enum(), Index: &last, LogTerm: &term,
			Commit: e.Index, Entries: []*pb.Entry{e}})
	}
}

// overtake has the leader send a snapshot that is ahead of the log.
func (m *lateMember) overtake(voters ...uint64) {
	last, _ := m.storage.LastIndex()
	m.receive(&pb.Message{Type: pb.MsgSnap.Enum(), Snapshot: snapshotAt(last+50, 2, voters...)})
}

// applyNext applies the oldest changes of the queue, and checks the membership after the last one.
func (m *lateMember) applyNext(count int, voters ...uint64) {
	m.t.Helper()
	var got *pb.ConfState
	for _, change := range m.queue[:count] {
		got = m.apply(change)
	}
	m.queue = m.queue[count:]
	if !slices.Equal(got.GetVoters(), voters) || len(got.GetVotersOutgoing()) > 0 {
		m.t.Errorf("the membership is %s, want the voters %v", DescribeConfState(got), voters)
	}
}

func addLearner(id uint64) *pb.ConfChange {
	return &pb.ConfChange{Type: pb.ConfChangeAddLearnerNode.Enum(), NodeId: &id}
}

func remove(id uint64) *pb.ConfChange {
	return &pb.ConfChange{Type: pb.ConfChangeRemoveNode.Enum(), NodeId: &id}
}

func jointly(changes ...*pb.ConfChange) *pb.ConfChangeV2 {
	joint := &pb.ConfChangeV2{Transition: pb.ConfChangeTransitionJointExplicit.Enum()}
	for _, change := range changes {
		joint.Changes = append(joint.Changes, change.AsV2().Changes...)
	}
	return joint
}

func TestOvertakenChangeIsSkipped(t *testing.T) {
	leave := &pb.ConfChangeV2{}
	for name, test := range map[string]func(*lateMember){
		"single changes": func(m *lateMember) {
			m.commit(addLearner(4), addLearner(5))
			m.overtake(1, 2, 3, 4, 5)
			m.applyNext(5, 1, 2, 3, 4, 5)
		},
		"the bootstrap": func(m *lateMember) {
			m.overtake(3, 4, 5)
			m.applyNext(3, 3, 4, 5)
		},
		"joint changes": func(m *lateMember) {
			m.commit(jointly(remove(1), addVoter(4)), leave)
			m.overtake(1, 3, 5)
			m.commit(jointly(addVoter(6)), leave)
			m.applyNext(4, 1, 3, 5)
			m.applyNext(3, 1, 3, 5, 6)
		},
		"several snapshots": func(m *lateMember) {
			m.commit(remove(2))
			m.overtake(1, 2, 3, 4)
			m.commit(remove(4), remove(2))
			m.overtake(2, 3, 4)
			m.commit(addVoter(5))
			m.applyNext(7, 2, 3, 4, 5)
		},
		"applied twice": func(m *lateMember) {
			m.commit(remove(2))
			m.overtake(1, 2, 3)
			m.apply(remove(2))
			m.queue = m.queue[3:]
			m.applyNext(1, 1, 2, 3)
		},
		"with a step vetoed": func(m *lateMember) {
			m.commit(jointly(remove(1), remove(2)))
			m.overtake(1, 2, 3, 4)
			m.queue[3] = jointly(remove(0), remove(2))
			m.applyNext(4, 1, 2, 3, 4)
		},
		"behind a veto with an empty change": func(m *lateMember) {
			m.applyNext(3, 1, 2, 3)
			m.commit(remove(1), addLearner(4), addVoter(4))
			m.overtake(1, 2, 3, 4)
			m.queue[0] = &pb.ConfChange{}
			m.applyNext(2, 1, 2, 3, 4)
		},
		"rebuilt without its id and context": func(m *lateMember) {
			m.commit(&pb.ConfChange{Type: pb.ConfChangeRemoveNode.Enum(), NodeId: ref(uint64(2)),
				Id: ref(uint64(7)), Context: []byte("why")})
			m.overtake(1, 2, 3)
			m.queue[3] = remove(2).AsV2()
			m.applyNext(4, 1, 2, 3)
		},
		"told from a later one by its id or context": func(m *lateMember) {
			old, otherID, otherContext := remove(2), remove(2), remove(2)
			old.Id, old.Context = ref(uint64(7)), []byte("old")
			otherID.Id, otherID.Context = ref(uint64(8)), old.Context
			otherContext.Id, otherContext.Context = old.Id, []byte("new")
			m.commit(old)
			m.overtake(1, 2, 3)
			m.commit(otherID, otherContext)
			m.applyNext(4, 1, 2, 3)
			m.applyNext(2, 1, 3)
		},
		"behind one that a later entry repeats": func(m *lateMember) {
			m.commit(addVoter(4), remove(2))
			m.overtake(1, 2, 3)
			m.commit(addVoter(4))
			m.applyNext(6, 1, 2, 3, 4)
		},
	} {
		t.Run(name, func(t *testing.T) { withLateMembers(t, test) })
	}
}

func TestChangeThatNoSnapshotHasOvertakenIsApplied(t *testing.T) {
	for name, test := range map[string]func(*lateMember){
		"equal to a vetoed one before the snapshot": func(m *lateMember) {
			m.commit(addVoter(4))
			m.overtake(1, 2, 3)
			m.commit(addVoter(4))
			m.queue = m.queue[4:]
			m.applyNext(1, 1, 2, 3, 4)
		},
		"in no entry": func(m *lateMember) {
			m.overtake(1, 2, 3)
			m.queue = []pb.ConfChangeI{addVoter(9)}
			m.applyNext(1, 1, 2, 3, 9)
		},
		"equal to one that was applied in time": func(m *lateMember) {
			m.commit(remove(2))
			m.applyNext(4, 1, 3)
			m.overtake(1, 2, 3)
			m.queue = []pb.ConfChangeI{remove(2)}
			m.applyNext(1, 1, 3)
		},
	} {
		t.Run(name, func(t *testing.T) { withLateMembers(t, test) })
	}
}
