package host

import (
	"context"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Group is a replicated state machine. It is closed with its host.
//
// Each call ends with its context. An [Error] then says whether the command may be applied.
type Group struct{ group *capi.Group }

// Group opens a group with its state machine; id is above zero. The state is restored first, so
// this takes as long as that does; whether the group has a leader is another matter.
func (h *Host) Group(id uint64, machine StateMachine) (*Group, error) {
	group, err := h.host.Open(id, adapter{machine})
	if err != nil {
		return nil, translate(err)
	}
	return &Group{group}, nil
}

// Propose replicates a command, and returns what the state machine answered here. It is durable on
// a quorum then.
func (g *Group) Propose(ctx context.Context, command []byte) ([]byte, error) {
	return answer(g.group.Propose(ctx, command))
}

// Read lets the state machine of this host, a [Querier], answer a query. It has applied everything
// by then that was acknowledged anywhere before this call. A read can always be repeated.
func (g *Group) Read(ctx context.Context, query []byte) ([]byte, error) {
	return answer(g.group.Read(ctx, query))
}

// AddMember adds a host. It receives the state and votes as soon as it has caught up; until then it
// is in nobody's way. Its program must be running, or be started, with Members that do not name it.
// Returns its member number.
func (g *Group) AddMember(ctx context.Context, host uint64, address string) (uint64, error) {
	number, err := g.group.AddMember(ctx, host, address)
	return number, translate(err)
}

// RemoveMember removes a host, also one that is gone for good.
func (g *Group) RemoveMember(ctx context.Context, host uint64) error {
	return translate(g.group.RemoveMember(ctx, host))
}

// TransferLeadership lets a host lead the group, and returns when it does.
func (g *Group) TransferLeadership(ctx context.Context, host uint64) error {
	return translate(g.group.TransferLeadership(ctx, host))
}

// Member is the state of a member.
type Member struct {
	Host uint64
	// Number is its number in the group, which is never used again.
	Number  uint64
	Address string
	// IsVoter is false while it is catching up.
	IsVoter bool
	// Lag is how many entries it is behind, as the leader knows; -1 elsewhere.
	Lag int64
	// LastContact is how long ago this host last heard from it; negative: never.
	LastContact time.Duration
}

// Status is the state of a group as this host sees it, a tick old at most.
type Status struct {
	Group, Host uint64
	// Number is that of this host as a member of the group; zero before it is one.
	Number uint64
	// Leader is the host that leads, or zero.
	Leader, Term uint64
	// Commit, Applied and Last are the last entries that are committed, applied here, and in the
	// log.
	Commit, Applied, Last uint64
	// Commands is how many were applied since the group exists.
	Commands uint64
	Members  []Member
	// WaitsFor has the founders that have not answered yet, before the first start.
	WaitsFor []uint64
	// Stopped says why this host has stopped in this group; empty: it has not.
	Stopped string
}

// Status returns the state of the group.
func (g *Group) Status() (Status, error) {
	s, err := g.group.Status()
	status := Status{
		Group: s.Group, Host: s.Host, Number: s.Number, Leader: s.Leader, Term: s.Term,
		Commit: s.Commit, Applied: s.Applied, Last: s.Last, Commands: s.Commands,
		WaitsFor: s.WaitsFor, Stopped: s.Stopped,
	}
	for _, member := range s.Members {
		status.Members = append(status.Members, Member(member))
	}
	return status, translate(err)
}

// Session applies a command once, however often it is sent. The group forgets a session that was
// not used for about a million entries; its commands then fail with [ErrOutcomeUnknown], and are
// not applied.
type Session struct{ session *capi.Session }

// Session opens a session. The deadline of its context is the time that each call of the session
// has at most.
func (g *Group) Session(ctx context.Context) (*Session, error) {
	session, err := g.group.OpenSession(ctx)
	if err != nil {
		return nil, translate(err)
	}
	return &Session{session}, nil
}

// Propose is as [Group.Propose]. It also returns the number of the command, for Repeat.
func (s *Session) Propose(ctx context.Context, command []byte) (uint64, []byte, error) {
	number, got, err := s.session.Propose(ctx, command)
	data, err := answer(got, err)
	return number, data, err
}

// Repeat sends a command again whose outcome was unknown. It must be the same command. After
// 100,000 new commands of the session it is too late: the outcome stays unknown.
func (s *Session) Repeat(ctx context.Context, number uint64, command []byte) ([]byte, error) {
	return answer(s.session.Repeat(ctx, number, command))
}

// Close frees the session. It is also freed with its host.
func (s *Session) Close() { s.session.Close() }
