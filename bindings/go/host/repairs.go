package host

// This file has the calls that involve the state machines of all members.

import (
	"context"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Upgrade raises the group's version to this program's [Versioned.MachineVersion], at one position
// in the log, and returns the version in force. No member can go back to an older program
// afterwards.
//
// [ErrNotAccepted] names a member that supports only an older version, or does not answer. The call
// can always be repeated.
func (g *Group) Upgrade(ctx context.Context) (uint32, error) {
	return wait(ctx, g.host, func() *Pending[uint32] { return g.UpgradeAsync(ctx) })
}

// UpgradeAsync is [Group.Upgrade] without waiting.
func (g *Group) UpgradeAsync(ctx context.Context) *Pending[uint32] {
	return newPending(g.group.Upgrade(ctx), func(answer *capi.Answer) (uint32, error) {
		return uint32(answer.Number), nil
	})
}

// Verification is the result of [Group.Verify]. All states are equal if both lists are empty.
type Verification struct {
	// Index is the index of the last command in the states that were compared.
	Index uint64
	// Differing lists the hosts whose digest is not the most common one. In a tie, it lists all
	// hosts that returned a digest.
	Differing []uint64
	// Silent lists the hosts that returned no digest: they are down, stopped or behind, or their
	// state machine failed to compute it.
	Silent []uint64
}

// Verify compares the members' states at one position in the log: see [Digester]. Commands wait
// while a member computes its digest. A member counts as silent if it has returned no digest after
// three quarters of the time until the deadline or, without a deadline, after [Options.Timeout].
func (g *Group) Verify(ctx context.Context) (Verification, error) {
	return wait(ctx, g.host, func() *Pending[Verification] { return g.VerifyAsync(ctx) })
}

// VerifyAsync is [Group.Verify] without waiting.
func (g *Group) VerifyAsync(ctx context.Context) *Pending[Verification] {
	call := g.group.Verify(ctx).ReadOnly()
	return newPending(call, func(answer *capi.Answer) (Verification, error) {
		return Verification(answer.Verification()), nil
	})
}

// FailedCommand returns the bytes of the command at which this member has stopped, also in a
// [TypedGroup]. Its index is [Status.FailedCommand]. They are empty if OnDeadline has failed. The
// error is [ErrNotAccepted] if there is no such command.
func (g *Group) FailedCommand(ctx context.Context) ([]byte, error) {
	return wait(ctx, g.host, func() *Pending[[]byte] { return g.FailedCommandAsync(ctx) })
}

// FailedCommandAsync is [Group.FailedCommand] without waiting.
func (g *Group) FailedCommandAsync(ctx context.Context) *Pending[[]byte] {
	return withData(g.group.FailedCommand(ctx).ReadOnly())
}

// SkipCommand skips the command at which this member has stopped, permanently and on all members.
// The command keeps its index, and its result is a [Rejection] that reports the skip. Afterwards
// restart the members that have stopped, or close their groups and open them with new state
// machines. Unreachable members learn of the skip when they reconnect.
//
// The error is a Rejection if another member has applied the command, and [ErrNotAccepted] if this
// member has not stopped at it, or a connected member has not answered.
func (g *Group) SkipCommand(ctx context.Context, index uint64) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] { return g.SkipCommandAsync(ctx, index) })
	return err
}

// SkipCommandAsync is [Group.SkipCommand] without waiting.
func (g *Group) SkipCommandAsync(ctx context.Context, index uint64) *Pending[struct{}] {
	return withoutData(g.group.SkipCommand(ctx, index))
}
