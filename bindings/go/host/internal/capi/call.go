package capi

import "sync"

// Answer is the result of a call.
type Answer struct {
	Data []byte
	// Number is an index, a term, or the number of a member that was added.
	Number uint64
	// Silent lists the hosts that returned no digest for a comparison of states.
	Silent []uint64
	// Session is the session that the call has opened.
	Session *Session
	Err     error
}

// Call is a call on a group or a session, from its start to its result. It exports no field,
// because the public Pending is defined as a Call, so that a call needs only one allocation.
type Call struct {
	answer Answer
	// Only the caller uses these four fields, except that submitting a queued read sets its number.
	converter  any
	isReadOnly bool
	// group is nil unless the call can be cancelled. number is the library's id for the call.
	group  *Group
	number uint64
	// The session that the call opened, and whether the caller has stopped waiting for it. The
	// host's lock guards both fields. The answer has no lock, and must not be read before the call
	// is done.
	session     *Session
	isAbandoned bool
	// onAnswer, if any, runs before the call is done.
	onAnswer func(*Answer)

	// mu guards the fields below.
	mu     sync.Mutex
	isDone bool
	// done is created on demand, and closed by finish.
	done chan struct{}
	// wake signals the call's only owner, if hasWaiter is set. Unlike done it is reusable, so a
	// blocking call allocates no channel.
	wake      chan struct{}
	hasWaiter bool
}

var unusedCalls = sync.Pool{New: func() any { return &Call{} }}

// FailedCall returns a call that could not begin.
func FailedCall(err error) *Call { return &Call{answer: Answer{Err: err}, isDone: true} }

// Answer returns the answer of a call that is done.
func (c *Call) Answer() *Answer { return &c.answer }

// SetConverter stores the function that makes a result from the answer.
func (c *Call) SetConverter(converter any) { c.converter = converter }

// Converter returns what SetConverter has stored.
func (c *Call) Converter() any { return c.converter }

// ReadOnly marks the call as one that changes no state, and returns the call.
func (c *Call) ReadOnly() *Call {
	c.isReadOnly = true
	return c
}

// IsReadOnly reports whether ReadOnly was called.
func (c *Call) IsReadOnly() bool { return c.isReadOnly }

func (c *Call) finish() {
	c.mu.Lock()
	c.isDone = true
	if c.done != nil {
		close(c.done)
	}
	hasWaiter := c.hasWaiter
	c.mu.Unlock()
	// If the owner is not waiting, it may already have recycled the call.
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

// WaitAsOwner waits for the result or for cancel, and reports whether the result arrived. Only the
// sole owner of a call may use it, once.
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

// Recycle lets a later call use this one's memory, after WaitAsOwner has returned true.
func (c *Call) Recycle() {
	c.answer, c.converter, c.isReadOnly, c.onAnswer = Answer{}, nil, false, nil
	c.isDone, c.hasWaiter, c.group, c.session = false, false, nil, nil
	unusedCalls.Put(c)
}
