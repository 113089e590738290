package host

import "context"

// AddMember adds a host to the group, and returns its member number (an id that the group never
// reuses). The host receives the state and becomes a voter once it has caught up; until then it
// does not count towards the quorum. The application must be running on that host, or be started
// there later.
//
// If the host is already a member, AddMember updates its address. If that host has lost its disk
// and runs on an empty data folder, the group replaces the member and assigns a new member number.
func (g *Group) AddMember(ctx context.Context, host uint64, address string) (uint64, error) {
	return wait(ctx, g.host, func() *Pending[uint64] {
		return g.AddMemberAsync(ctx, host, address)
	})
}

// AddMemberAsync is [Group.AddMember] without waiting.
func (g *Group) AddMemberAsync(ctx context.Context, host uint64, address string) *Pending[uint64] {
	return withNumber(g.group.AddMember(ctx, host, address))
}

// AddLearner is like [Group.AddMember], but adds a member that receives every command and never
// votes, such as a replica for reads. AddMember makes it a voter later.
func (g *Group) AddLearner(ctx context.Context, host uint64, address string) (uint64, error) {
	return wait(ctx, g.host, func() *Pending[uint64] {
		return g.AddLearnerAsync(ctx, host, address)
	})
}

// AddLearnerAsync is [Group.AddLearner] without waiting.
func (g *Group) AddLearnerAsync(ctx context.Context, host uint64, address string) *Pending[uint64] {
	return withNumber(g.group.AddLearner(ctx, host, address))
}

// RemoveMember removes a host, even one that is permanently down. Afterwards the host may be
// switched off. The error is a [Rejection] if the host is not a member, or if the live voters would
// not be a majority after the removal.
func (g *Group) RemoveMember(ctx context.Context, host uint64) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] { return g.RemoveMemberAsync(ctx, host) })
	return err
}

// RemoveMemberAsync is [Group.RemoveMember] without waiting.
func (g *Group) RemoveMemberAsync(ctx context.Context, host uint64) *Pending[struct{}] {
	return withoutData(g.group.RemoveMember(ctx, host))
}

// WaitUntilVoter waits until a newly added host has become a voter. After [ErrOutcomeUnknown] the
// call can be repeated.
func (g *Group) WaitUntilVoter(ctx context.Context, host uint64) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] {
		return g.WaitUntilVoterAsync(ctx, host)
	})
	return err
}

// WaitUntilVoterAsync is like [Group.WaitUntilVoter], but returns a [Pending] instead of blocking.
func (g *Group) WaitUntilVoterAsync(ctx context.Context, host uint64) *Pending[struct{}] {
	return withoutData(g.group.WaitUntilVoter(ctx, host))
}

// ReplaceMember adds newHost, waits until it is a voter, and removes oldHost. If newHost takes over
// the address of oldHost, the removal comes first. To replace a lost disk, pass the same id for
// both oldHost and newHost. The deadline covers all steps, so allow time to transfer a large state.
// After [ErrOutcomeUnknown] the call can be repeated; it resumes at the step that it had reached.
func (g *Group) ReplaceMember(ctx context.Context, oldHost, newHost uint64, address string) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] {
		return g.ReplaceMemberAsync(ctx, oldHost, newHost, address)
	})
	return err
}

// ReplaceMemberAsync is [Group.ReplaceMember] without waiting.
func (g *Group) ReplaceMemberAsync(ctx context.Context, oldHost, newHost uint64,
	address string) *Pending[struct{}] {
	return withoutData(g.group.ReplaceMember(ctx, oldHost, newHost, address))
}
