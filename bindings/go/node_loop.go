package raft

// This file has the goroutine of a Node.

import (
	"fmt"
	"time"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
)

// loop is the state of the node's goroutine, which has the turn except while it waits for an event.
type loop struct {
	*node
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
	for l.observe(); l.failure == nil; {
		if !l.isOutstanding && l.raw.HasReady() {
			if err := l.withRetries(func() error { return l.raw.ready(&l.ready) }); err != nil {
				return fmt.Errorf("cannot build a Ready: %w", err)
			}
			l.readies, l.isOutstanding = l.node.readies, true
			if l.ready.SoftState != nil { // Advance may have elected this node.
				l.observe()
				continue
			}
		}
		if l.readies != nil && l.encodedReadies == nil && l.wantsEncoded.Load() {
			l.encoded.set(&l.ready)
			l.encodedReadies = l.node.encodedReadies
		}
		if err := l.process(l.wait()); err != nil {
			return err
		}
	}
	return l.failure
}

// event is what ends a wait of the node's goroutine.
type event int

const (
	onWake event = iota
	onTick
	// The application has received a Ready that needs no Advance.
	onAsyncReady
	onAdvance
	onStop
)

// wait gives up the turn until the next event.
func (l *loop) wait() event {
	<-l.turn
	defer func() { l.turn <- struct{}{} }()
	for {
		select {
		case l.readies <- l.ready.Ready:
		case l.encodedReadies <- l.encoded:
		case <-l.wake:
			return onWake
		case <-l.ticks:
			return onTick
		case <-l.advances:
			return onAdvance
		case <-l.stop:
			return onStop
		}
		l.ready, l.readies, l.encoded, l.encodedReadies = capi.Ready{}, nil, EncodedReady{}, nil
		if l.raw.async {
			return onAsyncReady
		}
		l.advances = l.node.advances
	}
}

// process handles an event. It returns an error when the node must stop.
func (l *loop) process(e event) error {
	if e == onAdvance {
		l.advancing <- struct{}{}
	}
	switch {
	case l.panicked != nil:
		panic(l.panicked)
	case l.failure != nil:
		return l.failure
	case e == onStop:
		return ErrStopped
	case e == onTick:
		l.warn(l.raw.tick())
		l.observe()
	case e == onAsyncReady:
		l.isOutstanding = false
	case e == onAdvance:
		if err := l.withRetries(l.raw.advance); err != nil {
			return fmt.Errorf("cannot advance: %w", err)
		}
		l.advances, l.isOutstanding = nil, false
	}
	return nil
}

// withRetries makes a call without which the node cannot go on. It repeats the call for about a
// second while the storage fails, so that a brief shortage, as of file descriptors, stops no node.
func (n *node) withRetries(call func() error) error {
	var last error
	err := call()
	for pause := time.Millisecond; capi.IsStorageFailure(err) && pause < time.Second; pause *= 2 {
		time.Sleep(pause)
		last, err = err, call()
	}
	if err == nil {
		n.warn(translate(last))
	}
	return withCause(translate(err), n.raw.node.LastStorageFailure())
}
