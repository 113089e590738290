package host

import (
	"context"
	"log/slog"
	"sync"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Read sends a query to this host's state machine, which should be a [Querier]. Before the query
// runs, the state machine has applied every command that any member acknowledged before this call.
// A read can always be repeated.
//
// If the state machine is not a Querier, Read only waits until all acknowledged commands are
// applied, and returns an empty result. The query is then ignored, and the first Read with a
// non-empty query logs a warning.
func (g *Group) Read(ctx context.Context, query []byte) ([]byte, error) {
	return wait(ctx, g.host, func() *Pending[[]byte] { return g.ReadAsync(ctx, query) })
}

// ReadAsync is [Group.Read] without waiting.
func (g *Group) ReadAsync(ctx context.Context, query []byte) *Pending[[]byte] {
	if g.noQuerier != nil && len(query) > 0 {
		g.noQuerier.log()
	}
	return withData(g.group.Read(ctx, g.locality, query).ReadOnly())
}

// queryWarning logs a warning the first time that Read passes a query to a state machine that is
// not a Querier. Such a Read does not fail, because applications also use Read just to wait until
// earlier commands are applied.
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
// The read function may still run after ReadFunc has returned at its deadline. So the function must
// pass its result only by returning it, and must not assign to the caller's variables. The result
// must not share memory with the state: copy maps and slices.
func ReadFunc[T any](ctx context.Context, g *Group, read func() (T, error)) (T, error) {
	return wait(ctx, g.host, func() *Pending[T] { return ReadFuncAsync(ctx, g, read) })
}

// ReadFuncAsync is [ReadFunc] without waiting.
func ReadFuncAsync[T any](ctx context.Context, g *Group, read func() (T, error)) *Pending[T] {
	if read == nil {
		return refused[T]("the read function is nil")
	}
	// The variable `result` needs no lock. It is read only after the call has succeeded, and by
	// then the read function has finished writing it.
	var result struct {
		value T
		err   error
	}
	call := g.group.ReadFunc(ctx, g.locality, func() { result.value, result.err = read() })
	return newPending(call.ReadOnly(), func(*capi.Answer) (T, error) {
		return result.value, result.err
	})
}

// Local returns a handle of the same group whose reads need no quorum and send no message. These
// reads see this member's state, which may be stale. They first wait until this member has applied
// the command with index minIndex; with 0 they do not wait. [Group.Backup] on the handle is local
// too. All other calls are unaffected.
func (g *Group) Local(minIndex uint64) *Group {
	local := *g
	local.locality = capi.Locality{IsLocal: true, MinIndex: minIndex}
	return &local
}

// Index returns the [At.Index] of the last command that this member has applied. It is at least the
// index of every command whose result this member has returned. A client can pass it to
// [Group.Local] on another member.
func (g *Group) Index() (uint64, error) {
	index, err := g.group.Index()
	return index, translate(err)
}

// Barrier waits until this member has applied every command that any member acknowledged before
// this call, and returns [Group.Index]. A second connection to the state machine's database does
// not see those commands until they are persisted: use [ReadTyped] or [Group.Read] instead.
func (g *Group) Barrier(ctx context.Context) (uint64, error) {
	return wait(ctx, g.host, func() *Pending[uint64] { return g.BarrierAsync(ctx) })
}

// BarrierAsync is [Group.Barrier] without waiting.
func (g *Group) BarrierAsync(ctx context.Context) *Pending[uint64] {
	return withNumber(g.group.Barrier(ctx).ReadOnly())
}

// WaitForNewer waits until this member has applied a command with an index above the given one, and
// returns [Group.Index]. The error is [ErrNotAccepted] if no such command is applied before the
// timeout, or if 65,536 such calls are already waiting in the group. A cancelled call does not
// count towards that limit. It fails with ErrNotAccepted too, so check ctx.Err() before a retry.
func (g *Group) WaitForNewer(ctx context.Context, index uint64) (uint64, error) {
	return wait(ctx, g.host, func() *Pending[uint64] { return g.WaitForNewerAsync(ctx, index) })
}

// WaitForNewerAsync starts [Group.WaitForNewer] and returns at once. The returned [Pending]
// delivers the index.
func (g *Group) WaitForNewerAsync(ctx context.Context, index uint64) *Pending[uint64] {
	return withNumber(g.group.WaitForNewer(ctx, index).ReadOnly())
}
