//go:build cgo

package capi

import "sync"

// Answer is the result of a call.
type Answer struct {
	Data []byte
	// Number depends on the call: a command index, a term, or the member number (Raft node id) of
	// an added member.
	Number uint64
	// Silent lists the hosts that returned no digest when the members' states were compared.
	Silent []uint64
	// Session is the session that the call has opened.
	Session *Session
	Err     error
}

// Call tracks one operation on a group or a session, from its start to its result. The public type
// Pending has Call as its underlying type, so that an operation needs only one allocation. Call
// exports no fields, because they would become public fields of Pending.
type Call struct {
	answer Answer
	// The goroutine that makes the call sets converter, isReadOnly, group and number. These fields
	// have no lock of their own. For a read that is queued for batching, number is instead set by
	// the goroutine that submits the batch.
	converter  any
	isReadOnly bool
	// group is the call's group if the call can be cancelled, and nil otherwise. number is the C
	// library's id for the call.
	group  *Group
	number uint64
	// session is the session that the call opened. isAbandoned is set once the caller has stopped
	// waiting for the call. Both are guarded by the host's lock. The field Call.answer has no lock:
	// read it only after the call is done.
	session     *Session
	isAbandoned bool
	// onAnswer, if not nil, receives the answer before the call is marked as done.
	onAnswer func(*Answer)

	// mu guards the fields below.
	mu     sync.Mutex
	isDone bool
	// done is created on demand, and closed by finish.
	done chan struct{}
	// wake signals the goroutine in WaitAsOwner, if hasWaiter is set. Unlike the channel done, wake
	// is reusable, so a blocking call allocates no channel.
	wake      chan struct{}
	hasWaiter bool
}

// FailedCall returns a Call that is already done and has the error err. It stands for a call that
// could not be started.
func FailedCall(err error) *Call { return &Call{answer: Answer{Err: err}, isDone: true} }

// Answer returns the answer of a call that is done.
func (c *Call) Answer() *Answer { return &c.answer }

// SetConverter stores the function that converts the call's raw Answer to the result that the
// application gets.
func (c *Call) SetConverter(converter any) { c.converter = converter }

// Converter returns the function that converts the call's raw Answer to the application's result.
func (c *Call) Converter() any { return c.converter }

// ReadOnly marks the call as one that changes no state, and returns the call.
func (c *Call) ReadOnly() *Call {
	c.isReadOnly = true
	return c
}

// IsReadOnly reports whether the call is marked as one that changes no state.
func (c *Call) IsReadOnly() bool { return c.isReadOnly }

func (c *Call) finish() {
	c.mu.Lock()
	c.isDone = true
	if c.done != nil {
		close(c.done)
	}
	hasWaiter := c.hasWaiter
	c.mu.Unlock()
	// Once the lock is released, the goroutine that owns the call may see isDone and recycle c. So
	// touch c again only if hasWaiter is set: the owner then stays blocked in WaitAsOwner until it
	// receives this signal.
	if hasWaiter {
		c.wake <- struct{}{}
	}
}

// IsDone reports whether the call has completed.
func (c *Call) IsDone() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isDone
}

// Done returns a channel that is closed when the call has completed.
func (c *Call) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.done == nil {
		c.done = make(chan struct{})
		if c.isDone {
			close(c.done)
		}
	}
	return c.done
}

// WaitAsOwner waits until the result arrives or cancel is closed, and reports whether the result
// arrived. It may be called only once, and only if no other goroutine uses this Call.
func (c *Call) WaitAsOwner(cancel <-chan struct{}) bool {
	c.mu.Lock()
	if c.isDone {
		c.mu.Unlock()
		return true
	}
	if c.wake == nil {
		c.wake = make(chan struct{}, 1)
	}
	c.hasWaiter = true
	c.mu.Unlock()
	if cancel == nil {
		<-c.wake
		return true
	}
	select {
	case <-c.wake:
		return true
	case <-cancel:
		if !c.IsDone() {
			return false
		}
		<-c.wake
		return true
	}
}

// Recycle returns c to the host's pool, so that a later call can reuse its memory. It may be called
// only after WaitAsOwner has returned true.
func (h *Host) Recycle(c *Call) {
	c.answer, c.converter, c.isReadOnly, c.onAnswer = Answer{}, nil, false, nil
	c.isDone, c.hasWaiter, c.group, c.session = false, false, nil, nil
	h.unusedCalls.Put(c)
}
