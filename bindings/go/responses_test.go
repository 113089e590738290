package raft

import (
	"runtime"
	"testing"
	"weak"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Both storage threads are far behind, and the program passes copies of their responses, as the
// adapter for etcd's raft 3.6 does. Its proposals and reads are messages without a sender.
func TestWorkForAResponseDoesNotGrowWithTheBacklog(t *testing.T) {
	const backlog = 500
	m := newOwnMember(t, 1, true, func(c *Config) { c.MaxInflightMsgs = 2 * backlog }).lead()
	before, responses := m.awaited.compared, uint64(0)
	work := func(queue *[]*pb.Message) {
		(*queue)[0] = proto.CloneOf((*queue)[0])
		responses += uint64(len((*queue)[0].Responses))
		m.work(queue)
	}
	for range backlog {
		for _, kind := range []pb.MessageType{pb.MsgProp, pb.MsgReadIndex} {
			m.receive(&pb.Message{Type: &kind, Entries: []*pb.Entry{{Data: []byte("x")}}})
		}
		m.take()
	}
	for index := range uint64(backlog) {
		work(&m.appends)
		m.receive(answer(pb.MsgAppResp, 2, index+2))
		m.take()
	}
	for len(m.applies) > 0 {
		work(&m.applies)
	}
	if compared := m.awaited.compared - before; compared != responses || len(m.applied) != backlog {
		t.Errorf("%d comparisons for %d responses; %d of %d entries applied", compared, responses,
			len(m.applied), backlog)
	}
}

func TestClosedNodeReleasesThePayloadsOfUnansweredWork(t *testing.T) {
	m := newOwnMember(t, 1, true, nil).lead()
	must(t, m.Propose(make([]byte, 1000)))
	m.settle()
	m.receive(answer(pb.MsgAppResp, 2, 2))
	payload := weak.Make(&m.Ready().CommittedEntries[0].Data[0])
	m.Close()
	if runtime.GC(); payload.Value() != nil {
		t.Error("the node still refers to the payload")
	}
	runtime.KeepAlive(m)
}
