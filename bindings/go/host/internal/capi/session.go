package capi

/*
#cgo nocallback rh_session_propose
#cgo nocallback rh_session_repeat
#cgo noescape rh_session_propose
#cgo noescape rh_session_repeat
#include "shim.h"
*/
import "C"

import "context"

// Session wraps a raftcore_session. It does not outlive its host.
type Session struct {
	host *Host
	// pointer is nil when the session is closed. The host's lock guards it.
	pointer *C.raftcore_session
}

// adopt wraps the newly opened C session at pointer in a Session, and makes that Session the result
// of call. If the host is closed or the caller has abandoned the call, adopt frees the C session
// instead.
func (h *Host) adopt(call *Call, pointer *C.raftcore_session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isClosed || call.isAbandoned {
		C.raftcore_session_destroy(pointer)
		call.answer.Err = ErrClosed
		return
	}
	call.session = &Session{host: h, pointer: pointer}
	call.answer.Session = call.session
	h.sessions[call.session] = struct{}{}
}

// AbandonSession frees the session that a call of OpenSession has opened or will open.
func (g *Group) AbandonSession(call *Call) {
	g.host.mu.Lock()
	defer g.host.mu.Unlock()
	call.isAbandoned = true
	if call.session != nil {
		call.session.free()
	}
}

// start starts an asynchronous call on the session. The call fails if the session is closed.
func (s *Session) start(ctx context.Context, begin func(*C.rh_slot) C.int32_t) *Call {
	return s.host.start(ctx, nil, func(slot *C.rh_slot) C.int32_t {
		if s.pointer == nil {
			return setError(&slot.error, StatusMisuse, "the session is closed: open a new session")
		}
		return begin(slot)
	})
}

// Propose replicates a command, and returns its sequence number in the session.
func (s *Session) Propose(ctx context.Context, command []byte) (uint64, *Call) {
	var number C.uint64_t
	call := s.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.rh_session_propose(s.pointer, bytes(command), C.size_t(len(command)), &number,
			slot)
	})
	return uint64(number), call
}

// Repeat resends the session's command with the given number.
func (s *Session) Repeat(ctx context.Context, number uint64, command []byte) *Call {
	return s.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.rh_session_repeat(s.pointer, C.uint64_t(number), bytes(command),
			C.size_t(len(command)), slot)
	})
}

// Close frees the session.
func (s *Session) Close() {
	s.host.mu.Lock()
	defer s.host.mu.Unlock()
	s.free()
}

// free destroys the session. The caller holds the host's lock.
func (s *Session) free() {
	C.raftcore_session_destroy(s.pointer)
	s.pointer = nil
	delete(s.host.sessions, s)
}
