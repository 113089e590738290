// Package api37 implements the harness's members on the API of etcd's raft 3.7. That library and
// raftcore share the API's types, so both run this code, and differ only in how they create a node.
package api37

import (
	"io"
	"log"

	"github.com/raftcore/raftcore/benches/go/harness"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Message is the message type of both libraries.
type Message = *pb.Message

// RawNode has the methods of a library's RawNode that the workloads call.
type RawNode interface {
	Campaign() error
	Propose(data []byte) error
	Step(m Message) error
	HasReady() bool
	Ready() raft.Ready
	Advance(rd raft.Ready)
	Tick()
	ReadIndex(context []byte)
	BasicStatus() raft.BasicStatus
}

// Member is a [harness.Member] on a RawNode.
type Member struct {
	RawNode
	ID    uint64
	Store Storage
	Async bool
}

func (m *Member) Campaign()              { Must(m.RawNode.Campaign()) }
func (m *Member) Propose(payload []byte) { Must(m.RawNode.Propose(payload)) }
func (m *Member) Step(message Message)   { Must(m.RawNode.Step(message)) }
func (m *Member) Compact(index uint64)   { Must(m.Store.Compact(index)) }
func (m *Member) IsLeader() bool         { return m.BasicStatus().RaftState == raft.StateLeader }

func (m *Member) ProposeMany(payloads [][]byte) {
	entries := make([]*pb.Entry, len(payloads))
	for i, payload := range payloads {
		entries[i] = &pb.Entry{Data: payload}
	}
	m.Step(&pb.Message{Type: pb.MsgProp.Enum(), From: &m.ID, Entries: entries})
}

func (m *Member) StepEncoded(encoded []byte) {
	decoded := &pb.Message{}
	Must(proto.Unmarshal(encoded, decoded))
	m.Step(decoded)
}

// Encode encodes a message into a fresh buffer.
func Encode(message Message) []byte {
	encoded, err := proto.Marshal(message)
	Must(err)
	return encoded
}

func (m *Member) HandleReady(out *harness.Out[Message]) {
	ready := m.Ready()
	if m.Async {
		m.dispatch(ready.Messages, out)
	} else {
		Save(m.Store, ready.Entries, ready.HardState)
		for _, message := range ready.Messages {
			out.Send(message.GetTo(), message)
		}
		for _, entry := range ready.CommittedEntries {
			out.Apply(entry.GetIndex(), entry.GetData())
		}
		m.Advance(ready)
	}
	for _, read := range ready.ReadStates {
		out.AnswerRead(read.Index)
	}
}

// dispatch sends messages, and does the work of both storage threads at once.
func (m *Member) dispatch(messages []Message, out *harness.Out[Message]) {
	for _, message := range messages {
		switch to := message.GetTo(); to {
		case raft.LocalAppendThread:
			Save(m.Store, message.Entries,
				&pb.HardState{Term: message.Term, Vote: message.Vote, Commit: message.Commit})
			m.dispatch(message.Responses, out)
		case raft.LocalApplyThread:
			for _, entry := range message.Entries {
				out.Apply(entry.GetIndex(), entry.GetData())
			}
			m.dispatch(message.Responses, out)
		case m.ID:
			m.Step(message)
		default:
			out.Send(to, message)
		}
	}
}

// Must ends the program after an error.
func Must(err error) {
	if err != nil {
		panic(err)
	}
}

// Quiet is a logger that discards messages without formatting them.
var Quiet raft.Logger = quiet{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}}

type quiet struct{ *raft.DefaultLogger }

func (quiet) Debug(...any)            {}
func (quiet) Debugf(string, ...any)   {}
func (quiet) Info(...any)             {}
func (quiet) Infof(string, ...any)    {}
func (quiet) Warning(...any)          {}
func (quiet) Warningf(string, ...any) {}
