package host

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// watchTimeout is the timeout of each WatchLeadership call. It is long so that watching an idle
	// group costs nothing.
	watchTimeout = time.Minute
	// watchInterval is the minimum time between retries of a WatchLeadership call that was not
	// accepted.
	watchInterval = 10 * time.Millisecond
)

// Lead runs work that only the leader does. It starts task in a goroutine whenever this member is
// the leader and its state is up to date, and cancels the task's context when the leadership ends.
// A task starts at most once per term, and only after the previous task has returned.
//
// A task that cannot continue on this member should call [runtime.Goexit]. The member then logs a
// warning, and transfers leadership or begins a new term, so that the task starts again. A panic in
// a task ends the process, as in any goroutine.
//
// A deposed leader notices its loss of leadership only after a delay, so the tasks of two members
// can overlap. Pass term to external systems as a fencing token: a later leader has a higher term.
//
// Lead blocks until ctx is done or the group has ended, and then waits for the task to return. The
// returned error shows which of the two happened.
func (g *Group) Lead(ctx context.Context, task func(ctx context.Context, term uint64)) error {
	if task == nil {
		return misuse("the task is nil")
	}
	for {
		// Query the leadership afresh after each task, because it can change again while the task
		// is shutting down.
		term, err := g.nextLeadership(ctx, 0)
		if err != nil {
			return err
		}
		taskCtx, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		running.Go(func() {
			hasReturned := false
			defer func() {
				if !hasReturned {
					g.group.ReportFailedTask(term)
				}
			}()
			task(taskCtx, term)
			hasReturned = true
		})
		_, err = g.nextLeadership(ctx, term)
		cancel()
		running.Wait()
		if err != nil {
			return err
		}
	}
}

// nextLeadership retries WatchLeadership until it succeeds, ctx is done, or the group ends.
func (g *Group) nextLeadership(ctx context.Context, knownTerm uint64) (uint64, error) {
	for {
		earliest := time.Now().Add(watchInterval)
		watchCtx, cancel := context.WithTimeout(ctx, watchTimeout)
		term, err := g.WatchLeadership(watchCtx, knownTerm)
		cancel()
		// Retry after ErrNotAccepted and ErrOutcomeUnknown. This cannot loop endlessly on a closed
		// host: closing fails the pending watch with ErrOutcomeUnknown, but the retry then gets a
		// different error.
		if !errors.Is(err, ErrNotAccepted) && !errors.Is(err, ErrOutcomeUnknown) {
			return term, err
		}
		if ctx.Err() != nil {
			return 0, ended(ErrNotAccepted, ctx.Err())
		}
		time.Sleep(time.Until(earliest))
	}
}

// WatchLeadership waits until this member's leadership term differs from knownTerm, and returns the
// new leadership term. While this member is the leader and its state is up to date, the leadership
// term is the current Raft term. At all other times it is 0. The error is [ErrNotAccepted] if
// nothing changed before the timeout, or if ctx has ended. [Group.Lead] is built on it.
func (g *Group) WatchLeadership(ctx context.Context, knownTerm uint64) (uint64, error) {
	return wait(ctx, g.host, func() *Pending[uint64] {
		return g.WatchLeadershipAsync(ctx, knownTerm)
	})
}

// WatchLeadershipAsync is [Group.WatchLeadership] without waiting.
func (g *Group) WatchLeadershipAsync(ctx context.Context, knownTerm uint64) *Pending[uint64] {
	return withNumber(g.group.WatchLeadership(ctx, knownTerm).ReadOnly())
}

// TransferLeadership transfers leadership to a host, and returns when that host is the leader.
func (g *Group) TransferLeadership(ctx context.Context, host uint64) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] {
		return g.TransferLeadershipAsync(ctx, host)
	})
	return err
}

// TransferLeadershipAsync is [Group.TransferLeadership] without waiting.
func (g *Group) TransferLeadershipAsync(ctx context.Context, host uint64) *Pending[struct{}] {
	return withoutData(g.group.TransferLeadership(ctx, host))
}

// HandOver passes this member's leadership to a member that the host chooses, and returns when
// another member leads.
func (g *Group) HandOver(ctx context.Context) error {
	_, err := wait(ctx, g.host, func() *Pending[struct{}] { return g.HandOverAsync(ctx) })
	return err
}

// HandOverAsync is [Group.HandOver] without waiting.
func (g *Group) HandOverAsync(ctx context.Context) *Pending[struct{}] {
	return withoutData(g.group.HandOver(ctx))
}
