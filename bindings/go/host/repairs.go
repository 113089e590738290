package host

// This file has the calls that upgrade and verify the members' state machines, and those that
// inspect and skip a failed command.

import (
	"context"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Upgrade raises the group's state machine version to this application's
// [Versioned.MachineVersion], and returns the version in effect. All members switch at the same
// position in the log. Afterwards no member can be downgraded to an older application version.
//
// Upgrade fails with [ErrNotAccepted] if a member supports only an older version or does not
// respond. The error names that member. The call can always be repeated.
func (g *Group) Upgrade(ctx context.Context) (uint32, error) {
	return wait(ctx, g.host, func() *Pending[uint32] { return g.UpgradeAsync(ctx) })
}

// UpgradeAsync is [Group.Upgrade] without waiting.
func (g *Group) UpgradeAsync(ctx context.Context) *Pending[uint32] {
	return newPending(g.group.Upgrade(ctx), func(answer *capi.Answer) (uint32, error) {
		return uint32(answer.Number), nil
	})
}

// Verification is the result of [Group.Verify]. The states of all members are equal if Differing
// and Silent are both empty.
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

// Verify compares digests of the members' states at one position in the log: see [Digester]. A
// member applies no commands while it computes its digest, unless its state machine is a
// [DigestFreezer]. Verify waits for the digests for three quarters of the time until ctx's
// deadline. If ctx has no deadline, it waits for [Options.Timeout]. A member that has returned no
// digest by then is listed in [Verification.Silent].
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

// FailedCommand returns the command that failed and stopped this member. It returns the encoded
// bytes, even in a [TypedGroup], and no bytes if the failure was in OnDeadline. The command's index
// is [Status.FailedCommand]. The error is [ErrNotAccepted] if there is no such command.
func (g *Group) FailedCommand(ctx context.Context) ([]byte, error) {
	return wait(ctx, g.host, func() *Pending[[]byte] { return g.FailedCommandAsync(ctx) })
}

// FailedCommandAsync is [Group.FailedCommand] without waiting.
func (g *Group) FailedCommandAsync(ctx context.Context) *Pending[[]byte] {
	return withData(g.group.FailedCommand(ctx).ReadOnly())
}

// SkipCommand makes all members permanently skip a failed command: the one at which this member has
// stopped. The command keeps its index, and its result is a [Rejection] saying that it was skipped.
// Afterwards restart the stopped members, or close their groups and open them with new state
// machines. Unreachable members learn of the skipped command when they reconnect.
//
// SkipCommand fails with a Rejection if another member has applied the command. It fails with
// [ErrNotAccepted] if this member has not stopped at that command, or if a connected member has not
// responded.
func (g *Group) SkipCommand(ctx context.Context, index uint64) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] { return g.SkipCommandAsync(ctx, index) })
	return err
}

// SkipCommandAsync is [Group.SkipCommand] without waiting.
func (g *Group) SkipCommandAsync(ctx context.Context, index uint64) *Pending[struct{}] {
	return withoutData(g.group.SkipCommand(ctx, index))
}
