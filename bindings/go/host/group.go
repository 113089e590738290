package host

import (
	"context"
	"fmt"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Group is a replicated state machine. Closing its host closes it too.
//
// Each call on a Group ends when its context is done. The [Error] then reports whether the command
// may have been applied. If the context ends by its deadline, the call waits a little longer, so
// that the host can report why it timed out. This extra wait is 10% of the call's timeout, and at
// most 200 ms. Each call also has an Async form, which copies its arguments and returns a [Pending]
// at once.
type Group struct {
	host     *capi.Host
	group    *capi.Group
	locality capi.Locality
	// noQuerier logs a warning when a query is sent to a state machine that does not implement
	// Querier. It is nil if the state machine implements Querier.
	noQuerier *queryWarning
}

// NewGroup describes a group to open. Pass it to [Host.Groups].
type NewGroup struct {
	// ID identifies the group. It must be above zero.
	ID      uint64
	Machine StateMachine
	// Members lists this group's initial members and their addresses. It must be the same on all
	// hosts of the group. Default: [Options.Members].
	Members map[uint64]string
}

// Group opens a group with its state machine. The id must be above zero. Group blocks until the
// state is restored, but does not wait for a leader.
//
// Pass a new state machine each time a group is opened, because the host applies the group's log to
// the state machine. A pointer or map that was passed to any group before, even to one that is now
// closed, is refused with [ErrMisuse], unless that opening failed before it changed the state.
func (h *Host) Group(id uint64, machine StateMachine) (*Group, error) {
	groups, err := h.Groups(NewGroup{ID: id, Machine: machine})
	if err != nil {
		return nil, err
	}
	return groups[0], nil
}

// Groups opens several groups and returns them in the order given. Either all are opened or none.
// The groups share their disk syncs, so this is much faster than calling [Host.Group] for each.
func (h *Host) Groups(groups ...NewGroup) (opened []*Group, err error) {
	var claimed []*usage
	defer func() {
		if opened == nil {
			for _, use := range claimed {
				use.release()
			}
		}
	}()
	list := make([]capi.NewGroup, len(groups))
	for i, group := range groups {
		if group.Machine == nil {
			return nil, misuse(fmt.Sprintf("the state machine is nil in group %d", group.ID))
		}
		machine, err := h.inspector.admit(group.ID, group.Machine)
		if err != nil {
			return nil, err
		}
		claimed = append(claimed, machine.usage)
		list[i] = capi.NewGroup{ID: group.ID, Machine: machine, Members: group.Members}
	}
	handles, err := h.host.Open(list)
	if err != nil {
		return nil, translate(err)
	}
	opened = make([]*Group, len(groups))
	for i, group := range groups {
		opened[i] = &Group{host: h.host, group: handles[i]}
		if _, ok := programOf(group.Machine).(Querier); !ok {
			opened[i].noQuerier = &queryWarning{logger: h.logger, group: group.ID}
		}
	}
	return opened, nil
}

// StoredGroups returns the sorted ids of the groups that the data folder stores, whether or not
// they are open. A group that this host has deleted or left is missing until it is added again.
func (h *Host) StoredGroups() ([]uint64, error) {
	ids, err := h.host.StoredGroups()
	return ids, translate(err)
}

// DeleteGroup is like [Group.Delete], for a group that is not open or has stopped. So it also
// deletes a group that fails to open. It returns [ErrMisuse] if the group runs, is being opened, or
// waits to be founded or added. It succeeds if there is nothing to delete.
//
// Delete a member only if the group is ready on other members, and never just because its opening
// has failed. An unmounted volume gives the same error on every host, and deleting on a majority
// loses commands.
func (h *Host) DeleteGroup(ctx context.Context, id uint64) error {
	_, err := wait(ctx, h.host, func() *Pending[struct{}] { return h.DeleteGroupAsync(ctx, id) })
	return err
}

// DeleteGroupAsync is [Host.DeleteGroup] without waiting.
func (h *Host) DeleteGroupAsync(ctx context.Context, id uint64) *Pending[struct{}] {
	return withoutData(h.host.DeleteGroup(ctx, id))
}

// Propose replicates a command, and returns the result of this member's state machine. The command
// is then durable on a quorum.
func (g *Group) Propose(ctx context.Context, command []byte) ([]byte, error) {
	return wait(ctx, g.host, func() *Pending[[]byte] { return g.ProposeAsync(ctx, command) })
}

// ProposeAsync is [Group.Propose] without waiting.
func (g *Group) ProposeAsync(ctx context.Context, command []byte) *Pending[[]byte] {
	return withData(g.group.Propose(ctx, command))
}

// ProposeOnce is like [Group.Propose], but takes a client-chosen request id of 1 to 128 bytes. The
// command is applied exactly once: within [Options.RequestWindow], a retry on any member returns
// the first result. So you can retry after [ErrOutcomeUnknown]. A paused process can propose an
// attempt after that time, so give the command a deadline: see "Request ids" in the guide.
//
// If the request id was used with a different command, the error matches both [ErrMisuse] and
// [ErrRequestIDReused]. A new id fails with [ErrNotAccepted] while the group's table of request ids
// is full ([Options.MaxRequestBytes]).
func (g *Group) ProposeOnce(ctx context.Context, id string, command []byte) ([]byte, error) {
	return wait(ctx, g.host, func() *Pending[[]byte] {
		return g.ProposeOnceAsync(ctx, id, command)
	})
}

// ProposeOnceAsync is [Group.ProposeOnce] without waiting.
func (g *Group) ProposeOnceAsync(ctx context.Context, id string, command []byte) *Pending[[]byte] {
	return withData(g.group.ProposeOnce(ctx, id, command))
}

// Snapshot stores a snapshot of this member's state, and returns the index of its last command.
func (g *Group) Snapshot(ctx context.Context) (uint64, error) {
	return wait(ctx, g.host, func() *Pending[uint64] { return g.SnapshotAsync(ctx) })
}

// SnapshotAsync is [Group.Snapshot] without waiting.
func (g *Group) SnapshotAsync(ctx context.Context) *Pending[uint64] {
	return withNumber(g.group.Snapshot(ctx))
}

// WaitUntilSafeToStop waits until the other voters form a live, up-to-date majority, so that
// stopping this member does not lose the quorum. If the deadline passes first, it returns
// [ErrNotAccepted].
func (g *Group) WaitUntilSafeToStop(ctx context.Context) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] {
		return g.WaitUntilSafeToStopAsync(ctx)
	})
	return err
}

// WaitUntilSafeToStopAsync starts [Group.WaitUntilSafeToStop] and returns at once. The returned
// [Pending] delivers the outcome.
func (g *Group) WaitUntilSafeToStopAsync(ctx context.Context) *Pending[struct{}] {
	return withoutData(g.group.WaitUntilSafeToStop(ctx).ReadOnly())
}

// Close closes the group on this host: it transfers leadership, persists its state, and releases
// the state machine. The host stays a member, and can open the group again. Pending calls fail, and
// later calls fail with [ErrCannotContinue], except [Group.Delete]. Once the group is open again,
// all calls on this handle fail with [ErrMisuse].
func (g *Group) Close(ctx context.Context) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] { return g.CloseAsync(ctx) })
	return err
}

// CloseAsync is [Group.Close] without waiting.
func (g *Group) CloseAsync(ctx context.Context) *Pending[struct{}] {
	return withoutData(g.group.Close(ctx))
}

// Delete is like [Group.Close], but also permanently deletes this host's data of the group. Remove
// the host from the group first, unless all members delete the group. This host will never
// bootstrap a group with this id again: if it opens the id later, it waits to be added as a member.
func (g *Group) Delete(ctx context.Context) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] { return g.DeleteAsync(ctx) })
	return err
}

// DeleteAsync is [Group.Delete] without waiting.
func (g *Group) DeleteAsync(ctx context.Context) *Pending[struct{}] {
	return withoutData(g.group.Delete(ctx))
}
