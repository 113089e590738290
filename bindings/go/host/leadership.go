package host

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// watchTimeout is long so that a group at rest costs nothing.
	watchTimeout = time.Minute
	// watchInterval is the minimum time between retries of a watch that was not accepted.
	watchInterval = 10 * time.Millisecond
)

// Lead runs work that only the leader does. It starts task in a goroutine whenever this member is
// the leader and its state is up to date, and cancels the task's context when the leadership ends.
// A task starts at most once per term, and only after the previous task has returned.
//
// A task that cannot continue on this member calls [runtime.Goexit]. The member then logs a
// warning, and transfers leadership or begins a new term, so that the task starts again. A panic
// ends the process, as in any goroutine.
//
// A member learns late that it no longer leads, so tasks of two members can overlap. Pass term to
// other systems as a fencing token: a later leader has a higher one.
//
// Lead blocks until ctx or the group ends and the task has returned. The error says which ended.
func (g *Group) Lead(ctx context.Context, task func(ctx context.Context, term uint64)) error {
	if task == nil {
		return misuse("the task is nil")
	}
	for {
		// Query again after each task: the leadership can change again while a task is ending.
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

// nextLeadership retries WatchLeadership until it succeeds, or ctx or the group ends.
func (g *Group) nextLeadership(ctx context.Context, knownTerm uint64) (uint64, error) {
	for {
		earliest := time.Now().Add(watchInterval)
		watchCtx, cancel := context.WithTimeout(ctx, watchTimeout)
		term, err := g.WatchLeadership(watchCtx, knownTerm)
		cancel()
		// A closing host fails a pending watch with an unknown outcome, and rejects the next watch.
		if !errors.Is(err, ErrNotAccepted) && !errors.Is(err, ErrOutcomeUnknown) {
			return term, err
		}
		if ctx.Err() != nil {
			return 0, ended(ErrNotAccepted, ctx.Err())
		}
		time.Sleep(time.Until(earliest))
	}
}

// WatchLeadership returns the term in which this member is the leader with an up-to-date state, or
// 0 if it is not, as soon as that value differs from knownTerm. The error is [ErrNotAccepted] if
// nothing changed in time. [Group.Lead] is built on it.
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
