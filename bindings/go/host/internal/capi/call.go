package capi

import "sync"

// Answer is what a call has returned.
type Answer struct {
	Data []byte
	// Number is an index, a term, or the number of a member that was added.
	Number uint64
	// Silent has the hosts that gave no digest for a comparison.
	Silent []uint64
	// Session is the session that the call has opened.
	Session *Session
	Err     error
}

// Call is a call on a group or a session, from its start to its answer. It exports no field,
// because the public Pending is defined as a Call: so a call needs one allocation.
type Call struct {
	answer Answer
	// These four belong to the caller, except that a queued read gets its number when it is
	// submitted.
	converter  any
	isReadOnly bool
	// group is nil unless the call can be cancelled. number is the library's name for the call.
	group  *Group
	number uint64
	// The session that the call has opened, and whether nobody will take it. The host's lock guards
	// them, unlike the answer, which nobody may read before the call is done.
	session     *Session
	isAbandoned bool
	// onAnswer, if any, runs before the call is done.
	onAnswer func(*Answer)

	// mu guards the rest.
	mu     sync.Mutex
	isDone bool
	// done is made on demand, and closed by finish.
	done chan struct{}
	// wake tells the only owner of a call, if hasWaiter. Unlike done it can be used again, so a
	// call that waits allocates no channel.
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

// ReadOnly notes that the call changes nothing, and returns it.
func (c *Call) ReadOnly() *Call {
	c.isReadOnly = true
	return c
}

// IsReadOnly says whether ReadOnly was called.
func (c *Call) IsReadOnly() bool { return c.isReadOnly }

func (c *Call) finish() {
	c.mu.Lock()
	c.isDone = true
	if c.done != nil {
		close(c.done)
	}
	hasWaiter := c.hasWaiter
	c.mu.Unlock()
	// An owner that does not wait may have recycled the call by now.
	if hasWaiter {
		c.wake <- struct{}{}
	}
}

// IsDone says whether the answer is there.
func (c *Call) IsDone() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isDone
}

// Done returns a channel that is closed when the answer is there.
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

// WaitAsOwner waits for the answer or for cancel, and says whether the answer came. Only the sole
// owner of a call may use it, once.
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
