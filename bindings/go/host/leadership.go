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
	// watchInterval is the least time between two watches that are not accepted.
	watchInterval = 10 * time.Millisecond
)

// Lead runs work that only the leader does. It starts task in a goroutine whenever this member
// leads with a current state, and cancels the task's context when that ends. A task starts once in
// a term at most, and only after the previous one has returned.
//
// A task that cannot go on here calls [runtime.Goexit]. The member then warns, and hands over or
// begins a new term, so that the task starts again. A panic ends the process, as in any goroutine.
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
		// Ask anew after each task: the leadership can change again while a task ends.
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

// nextLeadership repeats WatchLeadership until it has an answer, or ctx or the group ends.
func (g *Group) nextLeadership(ctx context.Context, knownTerm uint64) (uint64, error) {
	for {
		earliest := time.Now().Add(watchInterval)
		watchCtx, cancel := context.WithTimeout(ctx, watchTimeout)
		term, err := g.WatchLeadership(watchCtx, knownTerm)
		cancel()
		// A host that closes ends a watch with an unknown outcome, and refuses the next one.
		if !errors.Is(err, ErrNotAccepted) && !errors.Is(err, ErrOutcomeUnknown) {
			return term, err
		}
		if ctx.Err() != nil {
			return 0, ended(ErrNotAccepted, ctx.Err())
		}
		time.Sleep(time.Until(earliest))
	}
}

// WatchLeadership returns the term in which this member leads with a current state, or 0 if it does
// not, as soon as that differs from knownTerm. The error is [ErrNotAccepted] if nothing changed in
// time. [Group.Lead] is built on it.
func (g *Group) WatchLeadership(ctx context.Context, knownTerm uint64) (uint64, error) {
	return wait(ctx, g.host, func() *Pending[uint64] {
		return g.WatchLeadershipAsync(ctx, knownTerm)
	})
}

// WatchLeadershipAsync is [Group.WatchLeadership] without waiting.
func (g *Group) WatchLeadershipAsync(ctx context.Context, knownTerm uint64) *Pending[uint64] {
	return withNumber(g.group.WatchLeadership(ctx, knownTerm).ReadOnly())
}

// TransferLeadership lets a host lead the group, and returns when it does.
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
