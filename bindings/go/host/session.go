package host

import (
	"context"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Session ensures that each of its commands is applied only once, however often it is sent. The
// group forgets a session that was unused for about a million log entries. The commands of a
// forgotten session fail with [ErrMisuse] and are not applied, so stop retrying them.
type Session struct {
	host    *capi.Host
	session *capi.Session
}

// Session opens a session. The time that remains until ctx's deadline is used as the timeout of
// every later call on the session.
func (g *Group) Session(ctx context.Context) (*Session, error) {
	var pending *Pending[*Session]
	session, err := wait(ctx, g.host, func() *Pending[*Session] {
		pending = g.SessionAsync(ctx)
		return pending
	})
	if err != nil && pending != nil {
		g.group.AbandonSession(pending.call())
	}
	return session, err
}

// SessionAsync is [Group.Session] without waiting.
func (g *Group) SessionAsync(ctx context.Context) *Pending[*Session] {
	return newPending(g.group.OpenSession(ctx), func(answer *capi.Answer) (*Session, error) {
		return &Session{g.host, answer.Session}, nil
	})
}

// Propose is like [Group.Propose]. It also returns the command's sequence number in the session,
// which Repeat needs to resend the command.
func (s *Session) Propose(ctx context.Context, command []byte) (uint64, []byte, error) {
	var number uint64
	data, err := wait(ctx, s.host, func() (pending *Pending[[]byte]) {
		number, pending = s.ProposeAsync(ctx, command)
		return pending
	})
	return number, data, err
}

// ProposeAsync is [Session.Propose] without waiting.
func (s *Session) ProposeAsync(ctx context.Context, command []byte) (uint64, *Pending[[]byte]) {
	number, call := s.session.Propose(ctx, command)
	return number, withData(call)
}

// Repeat resends a command whose outcome was unknown. It must be the same command. After 100,000
// newer commands of the session, Repeat can no longer determine the outcome.
func (s *Session) Repeat(ctx context.Context, number uint64, command []byte) ([]byte, error) {
	return wait(ctx, s.host, func() *Pending[[]byte] { return s.RepeatAsync(ctx, number, command) })
}

// RepeatAsync is [Session.Repeat] without waiting.
func (s *Session) RepeatAsync(ctx context.Context, number uint64, command []byte) *Pending[[]byte] {
	return withData(s.session.Repeat(ctx, number, command))
}

// Close frees the session; later calls fail with [ErrMisuse]. Closing the host also frees it.
func (s *Session) Close() { s.session.Close() }
