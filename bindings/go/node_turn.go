package raft

// This file has what a caller of a Node, or the node's goroutine, does while it has the turn.

import (
	"cmp"
	"context"
	"errors"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
)

// guarded is the state that the turn protects.
type guarded struct {
	// The leader and the term when observe last ran.
	leader, term uint64
	// resumed is nil while the node takes proposals, and is closed when it takes them again. It
	// takes none without a leader, and after it was removed.
	resumed chan struct{}
	// Whether a Ready is offered, or waits for Advance.
	isOutstanding bool
	// The text of the last error that warn has logged.
	warning string
	// Once failure is set, no call runs, and the node's goroutine ends with it. If panicked is set
	// too, that goroutine panics with it.
	failure  error
	panicked any
}

// call takes the turn and runs act, which returns whether it was routine: it has not failed, and
// cannot have changed the leader. The end of ctx ends both the wait for the turn, and the wait for
// the application's storage.
//
// A panic in act moves to the node's goroutine. The caller might recover from it, as net/http does,
// but the replacement of etcd's raft panics in order to end the process.
func (n *node) call(ctx context.Context, act func() (isRoutine bool)) (err error) {
	if err := n.enter(ctx); err != nil {
		return err
	}
	hasReturned := false
	defer func() {
		if !hasReturned {
			n.failure, n.panicked, err = ErrStopped, recover(), ErrStopped
		}
		reading := n.raw.node.EndInterruptible()
		if reading == nil {
			n.leave()
			return
		}
		err = cmp.Or(err, ctx.Err())
		go func() { // The storage gets one call at a time, and none after Stop.
			<-reading
			n.leave()
		}()
	}()
	n.raw.node.BeginInterruptible(ctx.Done())
	if !act() {
		n.observe()
	}
	hasReturned = true
	return nil
}

// enter takes the turn for a caller. The goroutine of a stopped node has kept it.
func (n *node) enter(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	select {
	case n.turn <- struct{}{}: // This is much cheaper than the select below.
	default:
		select {
		case n.turn <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		case <-n.done:
			return ErrStopped
		}
	}
	if n.failure == nil {
		return nil
	}
	<-n.turn
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-n.done: // Err now has the cause.
		return ErrStopped
	}
}

// leave gives up a caller's turn, and wakes the node's goroutine if that has work.
func (n *node) leave() {
	hasWork := n.failure != nil || !n.isOutstanding && n.raw.HasReady()
	<-n.turn
	if hasWork {
		n.wakeUp()
	}
}

func (n *node) wakeUp() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// isRoutine reports whether a message belongs to the replication under the current leader.
func (n *node) isRoutine(m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgHeartbeat:
		return m.GetTerm() == n.term && m.GetFrom() == n.leader
	case pb.MsgAppResp, pb.MsgHeartbeatResp:
		return m.GetTerm() == n.term
	case pb.MsgStorageAppendResp, pb.MsgStorageApplyResp:
		return true
	}
	return false
}

// observe reads the node's state after an event that may have changed the leader, or faulted the
// node.
func (n *node) observe() {
	state, err := n.raw.node.State()
	switch {
	case err != nil:
		n.failure = translate(err)
	case state.Faulted:
		// The state does not have the cause, but the error of each call does.
		err := translate(n.raw.node.Tick())
		n.failure = cmp.Or(withCause(err, n.raw.node.LastStorageFailure()), ErrFaulted)
	case state.Leader != n.leader:
		n.logLeader(&state)
		n.takeProposals(state.Leader != None)
	}
	n.leader, n.term = state.Leader, state.Term
}

func (n *node) logLeader(state *capi.State) {
	log := n.raw.logger
	switch {
	case state.Leader == None:
		log.Infof("raft.node: %d lost leader %d at term %d", state.ID, n.leader, state.Term)
	case n.leader == None:
		log.Infof("raft.node: %d elected leader %d at term %d", state.ID, state.Leader, state.Term)
	default:
		log.Infof("raft.node: %d changed leader from %d to %d at term %d", state.ID, n.leader,
			state.Leader, state.Term)
	}
}

// takeProposals lets proposals proceed, or makes them wait.
func (n *node) takeProposals(takes bool) {
	switch {
	case takes && n.resumed != nil:
		close(n.resumed)
		n.resumed = nil
	case !takes && n.resumed == nil:
		n.resumed = make(chan struct{})
	}
}

// warn logs an error that leaves the node able to work and that no caller receives, unless it
// repeats the last one. The library itself logs dropped proposals, and the refusal of a message
// that it could decode.
func (n *node) warn(err error) {
	if err == nil {
		return
	}
	refused, isRefused := err.(*RefusedError)
	isLogged := isRefused && refused.Code != capi.RefusalMalformed || err == ErrStepLocalMsg ||
		err == ErrStepPeerNotFound || errors.Is(err, ErrProposalDropped)
	// A fault is logged when it stops the node.
	if !isLogged && !errors.Is(err, ErrFaulted) && err.Error() != n.warning {
		n.warning = err.Error()
		n.raw.logger.Warningf("raft.node: %d continues after an error: %v", n.raw.id, err)
	}
}
