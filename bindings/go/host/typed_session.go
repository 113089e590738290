package host

import (
	"context"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// TypedSession is a [Session] of a [TypedGroup].
type TypedSession[C, R any] struct {
	raw    *Session
	values *values[C, R]
}

// Session is like [Group.Session], for typed commands and results.
func (g *TypedGroup[M, C, R]) Session(ctx context.Context) (*TypedSession[C, R], error) {
	session, err := g.Group.Session(ctx)
	if err != nil {
		return nil, err
	}
	return &TypedSession[C, R]{session, g.values}, nil
}

// SessionAsync is [TypedGroup.Session] without waiting.
func (g *TypedGroup[M, C, R]) SessionAsync(ctx context.Context) *Pending[*TypedSession[C, R]] {
	convert := func(answer *capi.Answer) (*TypedSession[C, R], error) {
		return &TypedSession[C, R]{&Session{g.host, answer.Session}, g.values}, nil
	}
	return newPending(g.group.OpenSession(ctx), convert)
}

// Propose is like [Session.Propose], with a typed command and result.
func (s *TypedSession[C, R]) Propose(ctx context.Context, command C) (uint64, R, error) {
	var number uint64
	result, err := wait(ctx, s.raw.host, func() (pending *Pending[R]) {
		number, pending = s.ProposeAsync(ctx, command)
		return pending
	})
	return number, result, err
}

// ProposeAsync is [TypedSession.Propose] without waiting.
func (s *TypedSession[C, R]) ProposeAsync(ctx context.Context, command C) (uint64, *Pending[R]) {
	var number uint64
	pending := s.values.send(command, func(data []byte) (call *capi.Call) {
		number, call = s.raw.session.Propose(ctx, data)
		return call
	})
	return number, pending
}

// Repeat resends a command whose outcome was unknown. It is the typed form of [Session.Repeat].
func (s *TypedSession[C, R]) Repeat(ctx context.Context, number uint64, command C) (R, error) {
	return wait(ctx, s.raw.host, func() *Pending[R] { return s.RepeatAsync(ctx, number, command) })
}

// RepeatAsync is [TypedSession.Repeat] without waiting.
func (s *TypedSession[C, R]) RepeatAsync(ctx context.Context, number uint64,
	command C) *Pending[R] {
	return s.values.send(command, func(data []byte) *capi.Call {
		return s.raw.session.Repeat(ctx, number, data)
	})
}

// Close frees the session. Closing the host also frees it.
func (s *TypedSession[C, R]) Close() { s.raw.Close() }
