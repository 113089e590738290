//go:build cgo

package capi

/*
#include "shim.h"
*/
import "C"

import (
	"runtime"
	"sync"
)

// owned wraps a C object that Go must free, either in Close or in a cleanup after garbage
// collection.
type owned[P any] struct {
	// Held for reading during each call, so that Close waits for running calls.
	mu       sync.RWMutex
	pointer  P
	isClosed bool
	free     func(P)
	cleanup  runtime.Cleanup
}

// own wraps a C object. Close frees it by calling free. If Close is never called, the garbage
// collector calls freeLater.
func own[P any](pointer P, free, freeLater func(P)) *owned[P] {
	o := &owned[P]{pointer: pointer, free: free}
	count(1)
	o.cleanup = runtime.AddCleanup(o, func(pointer P) {
		freeLater(pointer)
		count(-1)
	}, pointer)
	return o
}

// Close frees the object. Later calls return ErrClosed.
func (o *owned[P]) Close() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.isClosed {
		return ErrClosed
	}
	o.isClosed = true
	o.cleanup.Stop()
	o.free(o.pointer)
	count(-1)
	return nil
}

// enter read-locks o.mu, so that the object cannot be closed while it is in use. It returns
// ErrClosed if the object is already closed. On success, the caller must call o.mu.RUnlock.
func (o *owned[P]) enter() error {
	o.mu.RLock()
	if o.isClosed {
		o.mu.RUnlock()
		return ErrClosed
	}
	return nil
}

func (o *owned[P]) call(act func(pointer P, e *C.raftcore_error) C.int32_t) error {
	if err := o.enter(); err != nil {
		return err
	}
	defer o.mu.RUnlock()
	return do(func(e *C.raftcore_error) C.int32_t { return act(o.pointer, e) })
}
