//go:build !v36

package trace

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const is36 = false

type (
	entry     = *pb.Entry
	message   = *pb.Message
	snapshot  = *pb.Snapshot
	hardState = *pb.HardState
	single    = *pb.ConfChangeSingle
)

func newEntry(index, term uint64, kind pb.EntryType, data []byte) entry {
	e := &pb.Entry{Index: &index, Term: &term, Data: data}
	if kind != pb.EntryNormal {
		e.Type = &kind
	}
	return e
}

func newMessage(kind pb.MessageType, from, to, term, commit uint64, entries ...entry) message {
	return &pb.Message{
		Type: &kind, From: &from, To: &to, Term: &term, Commit: &commit, Entries: entries,
	}
}

func newSnapshot(index, term uint64, cs *pb.ConfState, data []byte) snapshot {
	return &pb.Snapshot{
		Data: data, Metadata: &pb.SnapshotMetadata{Index: &index, Term: &term, ConfState: cs},
	}
}

func newHardState(term, vote, commit uint64) hardState {
	return &pb.HardState{Term: &term, Vote: &vote, Commit: &commit}
}

func newChange(kind pb.ConfChangeType, id uint64, context []byte) pb.ConfChangeI {
	return &pb.ConfChange{Type: &kind, NodeId: &id, Context: context}
}

func newSingle(kind pb.ConfChangeType, id uint64) single {
	return &pb.ConfChangeSingle{Type: &kind, NodeId: &id}
}

func newChangeV2(transition pb.ConfChangeTransition, changes ...single) pb.ConfChangeI {
	return &pb.ConfChangeV2{Transition: &transition, Changes: changes}
}

func snapshotOf(m message) snapshot { return m.Snapshot }

func membersOf(s snapshot) *pb.ConfState { return s.GetMetadata().GetConfState() }

func decode(data []byte, into proto.Message) { check(proto.Unmarshal(data, into)) }

// overTheWire encodes and decodes a message, as sending it over a network would.
func overTheWire(m message) message {
	received := new(pb.Message)
	decode(must(proto.Marshal(m)), received)
	return received
}

func encode(cs *pb.ConfState) []byte { return must(proto.Marshal(cs)) }

func (founders) InitialState() (hardState, *pb.ConfState, error) {
	return &pb.HardState{}, &pb.ConfState{Voters: []uint64{1, 2, 3}}, nil
}
