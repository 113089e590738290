package host

import (
	"context"
	"log/slog"
	"sync"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Read sends a query to this host's state machine, a [Querier]. The state machine has by then
// applied every command that was acknowledged anywhere before this call. A read can always be
// repeated.
//
// If the state machine is not a Querier, Read only waits for those commands and returns an empty
// result. The first non-empty query then logs a warning.
func (g *Group) Read(ctx context.Context, query []byte) ([]byte, error) {
	return wait(ctx, g.host, func() *Pending[[]byte] { return g.ReadAsync(ctx, query) })
}

// ReadAsync is [Group.Read] without waiting.
func (g *Group) ReadAsync(ctx context.Context, query []byte) *Pending[[]byte] {
	if g.noQuerier != nil && len(query) > 0 {
		g.noQuerier.log()
	}
	call := g.group.Read(ctx, g.locality, query)
	// For compatibility, a linearizable Read whose context ends returns ErrOutcomeUnknown.
	if g.locality.IsLocal {
		call.ReadOnly()
	}
	return withData(call)
}

// queryWarning logs the first query to a state machine that is not a Querier. Such a query is not
// an error, because programs use it as a barrier.
type queryWarning struct {
	once   sync.Once
	logger *slog.Logger
	group  uint64
}

func (w *queryWarning) log() {
	w.once.Do(func() {
		w.logger.Warn("Read ignores its query, because the state machine is not a host.Querier: "+
			"give it the method Query([]byte) []byte, and pass a pointer for a pointer receiver",
			"group", w.group)
	})
}

// ReadFunc is [Group.Read] with a function instead of a query, and returns the function's result.
// The function runs on a thread of the host while no method of the state machine runs, so it may
// read the state without a lock. It must not change the state. A panic in it becomes a [Rejection].
//
// The function may still run after the call has ended at its deadline. So it must return its
// result, and not assign to variables of its caller. The result must not share memory with the
// state: copy maps and slices.
func ReadFunc[T any](ctx context.Context, g *Group, read func() (T, error)) (T, error) {
	return wait(ctx, g.host, func() *Pending[T] { return ReadFuncAsync(ctx, g, read) })
}

// ReadFuncAsync is [ReadFunc] without waiting.
func ReadFuncAsync[T any](ctx context.Context, g *Group, read func() (T, error)) *Pending[T] {
	if read == nil {
		return refused[T]("the read function is nil")
	}
	// The caller reads this only after success, when the function has returned.
	var result struct {
		value T
		err   error
	}
	call := g.group.ReadFunc(ctx, g.locality, func() { result.value, result.err = read() })
	return newPending(call.ReadOnly(), func(*capi.Answer) (T, error) {
		return result.value, result.err
	})
}

// Local returns a handle of the same group whose reads need no quorum and no message. They see this
// member's state, which may be stale, as soon as the command minIndex is applied here; 0: at once.
// All other calls on the handle behave as on the group.
func (g *Group) Local(minIndex uint64) *Group {
	local := *g
	local.locality = capi.Locality{IsLocal: true, MinIndex: minIndex}
	return &local
}

// Index returns the [At.Index] of the last command that was applied here. It is at least the index
// of every command whose result this member has returned. A client can pass it to [Group.Local] on
// another member.
func (g *Group) Index() (uint64, error) {
	index, err := g.group.Index()
	return index, translate(err)
}

// Barrier waits until this member has applied every command that any member acknowledged before
// this call, and returns [Group.Index]. A program that reads its own database calls it first.
func (g *Group) Barrier(ctx context.Context) (uint64, error) {
	return wait(ctx, g.host, func() *Pending[uint64] { return g.BarrierAsync(ctx) })
}

// BarrierAsync is [Group.Barrier] without waiting.
func (g *Group) BarrierAsync(ctx context.Context) *Pending[uint64] {
	return withNumber(g.group.Barrier(ctx).ReadOnly())
}

// WaitForNewer waits until this member has applied a command above index, and returns
// [Group.Index]. The error is [ErrNotAccepted] if nothing newer came in time, or if 65,536 such
// calls wait in the group already. A cancelled call no longer counts towards that limit.
func (g *Group) WaitForNewer(ctx context.Context, index uint64) (uint64, error) {
	return wait(ctx, g.host, func() *Pending[uint64] { return g.WaitForNewerAsync(ctx, index) })
}

// WaitForNewerAsync is [Group.WaitForNewer] without waiting.
func (g *Group) WaitForNewerAsync(ctx context.Context, index uint64) *Pending[uint64] {
	return withNumber(g.group.WaitForNewer(ctx, index).ReadOnly())
}
