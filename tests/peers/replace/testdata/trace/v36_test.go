//go:build v36

package trace

import pb "go.etcd.io/raft/v3/raftpb"

const is36 = true

type (
	entry     = pb.Entry
	message   = pb.Message
	snapshot  = pb.Snapshot
	hardState = pb.HardState
	single    = pb.ConfChangeSingle
)

func newEntry(index, term uint64, kind pb.EntryType, data []byte) entry {
	return entry{Index: index, Term: term, Type: kind, Data: data}
}

func newMessage(kind pb.MessageType, from, to, term, commit uint64, entries ...entry) message {
	return message{Type: kind, From: from, To: to, Term: term, Commit: commit, Entries: entries}
}

func newSnapshot(index, term uint64, cs *pb.ConfState, data []byte) snapshot {
	return snapshot{
		Data: data, Metadata: pb.SnapshotMetadata{Index: index, Term: term, ConfState: *cs},
	}
}

func newHardState(term, vote, commit uint64) hardState {
	return hardState{Term: term, Vote: vote, Commit: commit}
}

func newChange(kind pb.ConfChangeType, id uint64, context []byte) pb.ConfChangeI {
	return pb.ConfChange{Type: kind, NodeID: id, Context: context}
}

func newSingle(kind pb.ConfChangeType, id uint64) single { return single{Type: kind, NodeID: id} }

func newChangeV2(transition pb.ConfChangeTransition, changes ...single) pb.ConfChangeI {
	return pb.ConfChangeV2{Transition: transition, Changes: changes}
}

func snapshotOf(m message) snapshot {
	if m.Snapshot == nil {
		return snapshot{}
	}
	return *m.Snapshot
}

func membersOf(s snapshot) *pb.ConfState { return &s.Metadata.ConfState }

func decode(data []byte, into interface{ Unmarshal([]byte) error }) { check(into.Unmarshal(data)) }

// overTheWire encodes and decodes a message, as sending it over a network would.
func overTheWire(m message) (received message) {
	decode(must(m.Marshal()), &received)
	return received
}

func encode(cs *pb.ConfState) []byte { return must(cs.Marshal()) }

func (founders) InitialState() (hardState, pb.ConfState, error) {
	return hardState{}, pb.ConfState{Voters: []uint64{1, 2, 3}}, nil
}
