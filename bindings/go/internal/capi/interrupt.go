//go:build cgo

package capi

// This file lets a call on a node return although the application's storage hangs. The library
// takes such a read as temporarily unavailable, and a leader repeats it after its next heartbeat.

import (
	"errors"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

var errInterrupted = errors.New("the call's context ended while it waited for the storage")

// interruptible is a storage whose reads run in goroutines of their own.
type interruptible struct {
	raft.Storage
	// Closing interrupt ends the wait for a read.
	interrupt <-chan struct{}
	// It is nil until a wait is interrupted, and is closed when that read returns.
	abandoned chan struct{}
}

// BeginInterruptible makes the node's calls stop waiting for the application's storage once
// interrupt is closed. Only the caller may use the node until EndInterruptible.
func (n *Node) BeginInterruptible(interrupt <-chan struct{}) {
	if c := n.callbacks; c != nil && interrupt != nil {
		c.interruptible = interruptible{Storage: c.storage, interrupt: interrupt}
		c.storage = &c.interruptible
	}
}

// EndInterruptible returns nil if no read was interrupted. Otherwise the node must not be used
// until the returned channel is closed.
func (n *Node) EndInterruptible() <-chan struct{} {
	c := n.callbacks
	if c == nil || c.interruptible.Storage == nil {
		return nil
	}
	abandoned := c.interruptible.abandoned
	c.storage, c.interruptible = c.interruptible.Storage, interruptible{}
	return abandoned
}

func await[T any](s *interruptible, read func(raft.Storage) (T, error)) (none T, _ error) {
	if s.abandoned != nil {
		return none, errInterrupted
	}
	var result T
	var err error
	storage, done := s.Storage, make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				err = panicError(p)
			}
		}()
		result, err = read(storage)
	}()
	select {
	case <-done:
		return result, err
	case <-s.interrupt:
		s.abandoned = done
		return none, errInterrupted
	}
}

func (s *interruptible) FirstIndex() (uint64, error) { return await(s, raft.Storage.FirstIndex) }
func (s *interruptible) LastIndex() (uint64, error)  { return await(s, raft.Storage.LastIndex) }

func (s *interruptible) Snapshot() (*pb.Snapshot, error) { return await(s, raft.Storage.Snapshot) }

func (s *interruptible) Term(index uint64) (uint64, error) {
	return await(s, func(storage raft.Storage) (uint64, error) { return storage.Term(index) })
}

func (s *interruptible) Entries(low, high, maxSize uint64) ([]*pb.Entry, error) {
	return await(s, func(storage raft.Storage) ([]*pb.Entry, error) {
		return storage.Entries(low, high, maxSize)
	})
}
