package raft

// This file recognises the responses of the storage threads, with asynchronous storage writes.

import (
	"slices"
	"sync"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
)

// awaited has the responses that the application has yet to pass to Step.
type awaited struct {
	mu sync.Mutex
	// The responses of each thread, oldest first. A thread answers in order, so its next response
	// is the first, however far the other thread is behind.
	appends, applies []capi.Response
	// The number of responses that take has looked at, for tests.
	compared uint64
}

func (a *awaited) queueOf(m *pb.Message) *[]capi.Response {
	if m.GetFrom() == LocalApplyThread {
		return &a.applies
	}
	return &a.appends
}

func (a *awaited) add(responses []capi.Response) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range responses {
		queue := a.queueOf(r.Message)
		*queue = append(*queue, r)
	}
}

// take removes the oldest response that equals m, and returns the number by which the library
// identifies it. It returns zero if there is none. m may be a copy of the message from a Ready.
func (a *awaited) take(m *pb.Message) uint64 {
	isLocal := IsLocalMsgTarget(m.GetFrom()) || m.GetFrom() == m.GetTo()
	if !isLocal || !IsResponseMsg(m.GetType()) {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	queue := a.queueOf(m)
	for i, r := range *queue {
		if a.compared++; r.Message != m && !isSameResponse(r.Message, m) {
			continue
		}
		// Delete moves the later responses, but leaves an empty queue its capacity.
		if i > 0 || len(*queue) == 1 {
			*queue = slices.Delete(*queue, i, i+1)
		} else {
			(*queue)[0], *queue = capi.Response{}, (*queue)[1:]
		}
		return r.Number
	}
	return 0
}

// clear forgets all responses. Those of the apply thread refer to payloads.
func (a *awaited) clear() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.appends, a.applies = nil, nil
}

// isSameResponse reports whether two storage thread responses are the same. It compares field
// values, because a copy may differ from the original in which optional fields are present.
func isSameResponse(a, b *pb.Message) bool {
	identify := func(m *pb.Message) [8]uint64 {
		var last uint64
		if count := len(m.GetEntries()); count > 0 {
			last = m.GetEntries()[count-1].GetIndex()
		}
		return [...]uint64{uint64(m.GetType()), m.GetFrom(), m.GetTo(), m.GetTerm(), m.GetLogTerm(),
			m.GetIndex(), m.GetSnapshot().GetMetadata().GetIndex(), last}
	}
	return identify(a) == identify(b) && a.GetReject() == b.GetReject()
}
