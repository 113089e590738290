package raft

// This file has the goroutine of a Node.

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
)

// loop is the state of the node's goroutine.
type loop struct {
	*node
	leader uint64
	// The channel of proposals. It is nil while there is no leader, and after this node was
	// removed.
	proposals chan proposal
	// ready is the Ready that the application has not received yet. readies is the channel to send
	// it on, or nil if there is no such Ready.
	ready   capi.Ready
	readies chan Ready
	// The same Ready with encoded messages, and its channel. They are set only if the application
	// has asked for that form.
	encoded        EncodedReady
	encodedReadies chan EncodedReady
	// The channel for Advance calls. It is set when the application receives a Ready, and is nil
	// again after the application calls Advance.
	advances chan struct{}
	// The text of the last error that warn has logged.
	warning string
	// The number of events that were taken before the next Ready.
	polled int
	// The node's term, and whether it and the leader are known to be current.
	term      uint64
	isCurrent bool
}

func (n *node) run() {
	defer close(n.done)
	defer n.raw.Close()
	l := loop{node: n}
	if err := l.serve(); err != ErrStopped {
		n.mu.Lock()
		n.err = err
		n.mu.Unlock()
		n.raw.logger.Errorf("raft.node: %d stopped: %v; remove the cause, then call RestartNode",
			n.raw.id, err)
		n.raw.cannotContinue(err)
	}
}

// serve processes events until Stop is called, and then returns ErrStopped. It returns any other
// error if the node cannot work: it is faulted, or cannot build or finish a Ready.
func (l *loop) serve() error {
	for {
		if err := l.observe(); err != nil {
			return err
		}
		if l.readies == nil && l.advances == nil && l.raw.HasReady() {
			// Process pending messages and proposals before taking the Ready, because their effects
			// cannot be added to it afterwards.
			if stopped, took := l.poll(); stopped {
				return ErrStopped
			} else if took {
				continue
			}
			l.polled = 0
			if err := l.withRetries(func() error { return l.raw.ready(&l.ready) }); err != nil {
				return fmt.Errorf("cannot build a Ready: %w", err)
			}
			l.readies = l.node.readies
			if l.ready.SoftState != nil { // Advance may have changed the leader.
				l.isCurrent = false
				continue
			}
		}
		if l.readies != nil && l.encodedReadies == nil && l.wantsEncoded.Load() {
			l.encoded.set(&l.ready)
			l.encodedReadies = l.node.encodedReadies
		}
		if err := l.wait(); err != nil {
			return err
		}
	}
}

// observe reads the node's state, unless the events since the last call cannot have changed the
// leader or faulted the node. It returns an error if the node is faulted.
func (l *loop) observe() error {
	if l.isCurrent {
		return nil
	}
	state, err := l.raw.node.State()
	if err != nil {
		return translate(err)
	}
	if state.Faulted {
		// The state does not have the cause, but the error of each call does.
		err := translate(l.raw.node.Tick())
		return cmp.Or(withCause(err, l.raw.node.LastStorageFailure()), ErrFaulted)
	}
	if state.Leader != l.leader {
		l.watchLeader(&state)
	}
	l.term, l.isCurrent = state.Term, state.Leader != None
	return nil
}

// isRoutine reports whether a message belongs to the replication under the current leader.
func (l *loop) isRoutine(m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgHeartbeat:
		return m.GetTerm() == l.term && m.GetFrom() == l.leader
	case pb.MsgAppResp, pb.MsgHeartbeatResp:
		return m.GetTerm() == l.term
	case pb.MsgStorageAppendResp, pb.MsgStorageApplyResp:
		return true
	}
	return false
}

// withRetries makes a call without which the node cannot go on. It repeats the call for about a
// second while the storage fails, so that a brief shortage, as of file descriptors, stops no node.
func (l *loop) withRetries(call func() error) error {
	var last error
	err := call()
	for pause := time.Millisecond; capi.IsStorageFailure(err) && pause < time.Second; pause *= 2 {
		time.Sleep(pause)
		last, err = err, call()
	}
	if err == nil {
		l.warn(translate(last))
	}
	return withCause(translate(err), l.raw.node.LastStorageFailure())
}

// warn logs an error that leaves the node able to work and that no caller receives, unless it
// repeats the last one. The library itself logs dropped proposals, and the refusal of a message
// that it could decode.
func (l *loop) warn(err error) {
	if err == nil {
		return
	}
	refused, isRefused := err.(*RefusedError)
	isLogged := isRefused && refused.Code != capi.RefusalMalformed || err == ErrStepLocalMsg ||
		err == ErrStepPeerNotFound || errors.Is(err, ErrProposalDropped)
	// A fault is logged when it stops the node.
	if !isLogged && !errors.Is(err, ErrFaulted) && err.Error() != l.warning {
		l.warning = err.Error()
		l.raw.logger.Warningf("raft.node: %d continues after an error: %v", l.raw.id, err)
	}
}

// watchLeader handles a change of leader. It logs the change, and enables proposals only while
// there is a leader.
func (l *loop) watchLeader(state *capi.State) {
	log := l.raw.logger
	switch {
	case state.Leader == None:
		log.Infof("raft.node: %d lost leader %d at term %d", state.ID, l.leader, state.Term)
		l.proposals = nil
	case l.leader == None:
		log.Infof("raft.node: %d elected leader %d at term %d", state.ID, state.Leader, state.Term)
		l.proposals = l.node.proposals
	default:
		log.Infof("raft.node: %d changed leader from %d to %d at term %d", state.ID, l.leader,
			state.Leader, state.Term)
		l.proposals = l.node.proposals
	}
	l.leader = state.Leader
}

// maxPolled keeps busy callers from delaying a Ready and the ticks for ever.
const maxPolled = 1024

// poll processes one pending message, proposal or call, if there is one.
func (l *loop) poll() (stopped, took bool) {
	if l.polled++; l.polled > maxPolled {
		return false, false
	}
	select {
	case p := <-l.proposals:
		l.propose(p)
	case m := <-l.messages:
		l.take(m)
	case call := <-l.calls:
		call(l)
	case <-l.stop:
		return true, false
	default:
		return false, false
	}
	return false, true
}

// wait processes the next event. It returns an error when the node must stop.
func (l *loop) wait() error {
	select {
	case p := <-l.proposals:
		l.propose(p)
	case m := <-l.messages:
		l.take(m)
	case call := <-l.calls:
		call(l)
	case <-l.ticks:
		l.isCurrent = false
		l.warn(l.raw.tick())
	case l.readies <- l.ready.Ready:
		l.onReceived()
	case l.encodedReadies <- l.encoded:
		l.onReceived()
	case <-l.advances:
		if err := l.withRetries(l.raw.advance); err != nil {
			return fmt.Errorf("cannot advance: %w", err)
		}
		l.advances = nil
	case <-l.stop:
		return ErrStopped
	}
	return nil
}

// onReceived records that the application has received the Ready, in either form.
func (l *loop) onReceived() {
	l.ready, l.readies, l.encoded, l.encodedReadies = capi.Ready{}, nil, EncodedReady{}, nil
	if !l.raw.async {
		l.advances = l.node.advances
	}
}

func (l *loop) take(m *pb.Message) {
	err := l.raw.take(m)
	l.isCurrent = l.isCurrent && err == nil && l.isRoutine(m)
	l.warn(err)
}

func (l *loop) propose(p proposal) {
	var err error
	switch to := p.message.GetTo(); {
	case p.outcome != nil:
		e := p.message.GetEntries()[0]
		*p.outcome, err = l.raw.proposeConfChange(e.GetType(), e.GetData())
	case to == None || to == l.raw.id:
		// As in etcd's raft, a proposal received from a peer is forwarded to the leader with this
		// node as its sender.
		err = l.raw.proposeEntries(p.message.GetEntries())
	default:
		err = l.raw.step(p.message)
	}
	l.isCurrent = l.isCurrent && err == nil && p.message.GetTerm() == 0
	if p.result != nil {
		p.result <- err
	} else {
		l.warn(err)
	}
}

// applyConfChange applies a membership change. If the change removes this node, proposals are no
// longer accepted.
func (l *loop) applyConfChange(cc pb.ConfChangeI) *pb.ConfState {
	before, _, _ := l.raw.node.Details()
	after, err := l.raw.applyConfChange(cc)
	l.warn(err)
	id := l.raw.BasicStatus().ID
	if isMember(before, id) && !isMember(after, id) {
		l.proposals = nil
	}
	return after
}

func isMember(cs *pb.ConfState, id uint64) bool {
	for _, ids := range [...][]uint64{
		cs.GetVoters(), cs.GetVotersOutgoing(), cs.GetLearners(), cs.GetLearnersNext(),
	} {
		for _, member := range ids {
			if member == id {
				return true
			}
		}
	}
	return false
}
