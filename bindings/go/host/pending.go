package host

import (
	"context"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Pending is an asynchronous call that has been started. It occupies no goroutine, and waiting for
// it is optional. Any number of goroutines may use it.
//
// A pending call times out at the deadline of the context that started it, or after
// [Options.Timeout] if that context has no deadline. Cancelling the context after the start does
// not end the call.
type Pending[T any] capi.Call

// newPending wraps a call, with the function that converts its result on success.
func newPending[T any](call *capi.Call, convert func(*capi.Answer) (T, error)) *Pending[T] {
	call.SetConverter(convert)
	return (*Pending[T])(call)
}

// refused returns a Pending that has already failed with [ErrMisuse], without starting any call.
func refused[T any](text string) *Pending[T] {
	return (*Pending[T])(capi.FailedCall(&capi.Error{Status: capi.StatusMisuse, Text: text}))
}

func (p *Pending[T]) call() *capi.Call { return (*capi.Call)(p) }

// Done returns a channel that is closed when the call has completed, so that Wait does not block.
func (p *Pending[T]) Done() <-chan struct{} { return p.call().Done() }

// Wait returns what the blocking form of the call returns. If ctx ends first, the error wraps ctx's
// error; the call continues, and Wait can be called again. Inside a state machine or
// [Options.OnEvent] it fails with [ErrMisuse] unless the call has completed.
func (p *Pending[T]) Wait(ctx context.Context) (result T, err error) {
	if p.call().IsDone() {
		return p.result(ctx, true)
	}
	if err := capi.CheckMayWait(); err != nil {
		return result, translate(err)
	}
	select {
	case <-p.Done():
	case <-ctx.Done():
	}
	return p.result(ctx, p.call().IsDone())
}

// result returns the call's result, or an error if ctx ended before the call completed.
func (p *Pending[T]) result(ctx context.Context, isDone bool) (result T, err error) {
	call := p.call()
	switch {
	case !isDone && call.IsReadOnly():
		return result, ended(ErrNotAccepted, ctx.Err())
	case !isDone:
		return result, ended(ErrOutcomeUnknown, ctx.Err())
	case call.Answer().Err != nil:
		return result, translate(call.Answer().Err)
	}
	return call.Converter().(func(*capi.Answer) (T, error))(call.Answer())
}

// maxGrace is the longest that a call keeps waiting after its context's deadline. The host notices
// the deadline only at its next tick, so the host's timeout error arrives slightly late. That error
// is worth waiting for: it is the only error that says why the call failed, and whether the host
// had accepted the call.
const maxGrace = 200 * time.Millisecond

// wait implements the blocking methods: it calls start and waits for the result. If the caller must
// not block, wait fails without calling start. After a successful call, wait recycles the Pending
// from start, so no other code may use that Pending afterwards.
func wait[T any](ctx context.Context, h *capi.Host, start func() *Pending[T]) (T, error) {
	if err := h.CheckMayWait(); err != nil {
		var none T
		return none, translate(err)
	}
	deadline, hasDeadline := ctx.Deadline()
	var grace time.Duration
	if hasDeadline {
		grace = min(time.Until(deadline)/10, maxGrace)
	}
	pending := start()
	isInTime := pending.call().WaitAsOwner(ctx.Done())
	isOverdue := hasDeadline && !time.Now().Before(deadline)
	if !isInTime && isOverdue {
		select {
		case <-pending.Done():
		case <-time.After(grace):
		}
	}
	result, err := pending.result(ctx, isInTime || pending.call().IsDone())
	if isInTime && err == nil {
		h.Recycle(pending.call())
	}
	// Cancel the call only if ctx was cancelled before the deadline. After the deadline the host
	// ends the call itself, and counts it as a timeout.
	if !isInTime && !isOverdue {
		pending.call().Cancel()
	}
	if isOverdue {
		blameDeadline(err)
	}
	return result, err
}

// withData wraps a call that returns the state machine's result.
func withData(call *capi.Call) *Pending[[]byte] {
	return newPending(call, func(answer *capi.Answer) ([]byte, error) { return answer.Data, nil })
}

// withNumber wraps a call that returns an index, a term or a member number.
func withNumber(call *capi.Call) *Pending[uint64] {
	return newPending(call, func(answer *capi.Answer) (uint64, error) { return answer.Number, nil })
}

// withoutData wraps a call that returns only an error.
func withoutData(call *capi.Call) *Pending[struct{}] {
	return newPending(call, func(*capi.Answer) (struct{}, error) { return struct{}{}, nil })
}
