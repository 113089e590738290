package capi

// This file submits many commands and queries with one call into C.
//
// Callers that get their results together tend to make their next calls together. If each called C
// itself, they would contend for the library's locks from all processors. So for a moment after
// many results their calls are queued, and the host's goroutine submits them. Every other call
// submits the queue first, so calls reach the library in the order in which they were made.

/*
#cgo nocallback rh_submit
#cgo noescape rh_submit
#include "shim.h"
*/
import "C"

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

const (
	// minBatchAnswers is the number of results in one delivery from which calls are queued.
	minBatchAnswers = 16
	// maxQueuedBytes limits the size of a queued request, which costs an extra copy and memory that
	// the queue keeps.
	maxQueuedBytes = 2 << 10
	// maxBatchCalls limits the queue's length. A call that finds the queue full submits it.
	maxBatchCalls = 256
	// After a yield of slowYield or more, nothing is queued for pauseFactor times as long.
	slowYield   = 5 * time.Millisecond
	pauseFactor = 20
)

// request is a command or a linearizable query that is not yet submitted to the library.
type request struct {
	call     *Call
	group    *Group
	deadline time.Time
	// offset and length locate the request's data in the bytes of the batch.
	offset, length      int32
	isRead, hasDeadline bool
}

// batch holds requests and their concatenated data.
type batch struct {
	requests []request
	data     []byte
}

// batcher queues requests while it is open. The goroutine that opens it must keep submitting the
// queue until the batcher is closed.
type batcher struct {
	// mu guards queued and pausedUntil, and is held for changes of isOpen.
	mu          sync.Mutex
	isOpen      atomic.Bool
	queued      batch
	pausedUntil time.Time
	// The lock of the slots guards the fields below, which are kept to reuse their memory.
	taken batch
	forC  []C.rh_request
}

// enqueue queues a request and returns its call, or nil if the caller must take the general path.
// Only the general path returns errors.
func (g *Group) enqueue(ctx context.Context, data []byte, isRead bool) *Call {
	b := &g.host.batcher
	if !b.isOpen.Load() || len(data) > maxQueuedBytes || ctx.Err() != nil {
		return nil
	}
	one := request{group: g, length: int32(len(data)), isRead: isRead}
	one.deadline, one.hasDeadline = ctx.Deadline()
	one.call = unusedCalls.Get().(*Call)
	if isRead {
		one.call.group = g
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.isOpen.Load() || g.isClosed || len(b.queued.requests) == maxBatchCalls {
		one.call.Recycle()
		return nil
	}
	one.offset = int32(len(b.queued.data))
	b.queued.requests = append(b.queued.requests, one)
	b.queued.data = append(b.queued.data, data...)
	return one.call
}

// markClosed sets the flag of a closed host or group, and submits what was queued before. It needs
// the host's lock for writing.
func (h *Host) markClosed(isClosed *bool) {
	h.batcher.mu.Lock()
	*isClosed = true
	h.batcher.isOpen.Store(false)
	h.batcher.mu.Unlock()
	h.submit()
}

// yield lets the callers that just got their results run, so that they queue their next calls. A
// slow yield pauses batching: other goroutines keep the processors busy, and queued calls would
// wait behind them each time.
func (b *batcher) yield() {
	began := time.Now()
	runtime.Gosched()
	if took := time.Since(began); took >= slowYield {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.pausedUntil = began.Add(pauseFactor * took)
		b.isOpen.Store(false)
	}
}

// openBatcher opens the batcher and reports whether it succeeded. It always fails in a simulation,
// which must not depend on timing.
func (h *Host) openBatcher() bool {
	h.batcher.mu.Lock()
	defer h.batcher.mu.Unlock()
	mayOpen := !h.isClosed && h.pointer != nil && time.Now().After(h.batcher.pausedUntil)
	h.batcher.isOpen.Store(mayOpen)
	return mayOpen
}

// submitOrCloseBatcher submits the queued requests and returns true, or closes an empty batcher.
func (h *Host) submitOrCloseBatcher() bool {
	h.batcher.mu.Lock()
	if len(h.batcher.queued.requests) == 0 {
		h.batcher.isOpen.Store(false)
		h.batcher.mu.Unlock()
		return false
	}
	h.batcher.mu.Unlock()
	h.mu.RLock()
	defer h.mu.RUnlock()
	h.submit()
	return true
}

// submit passes the queued requests to the library. The caller holds the host's lock.
func (h *Host) submit() {
	h.slots.mu.Lock()
	defer h.slots.mu.Unlock()
	h.submitLocked()
}

// submitLocked is submit for a caller that also holds the lock of the slots. That lock orders later
// calls after these, and delays their results until their call numbers are stored.
func (h *Host) submitLocked() {
	b := &h.batcher
	b.mu.Lock()
	b.queued, b.taken = b.taken, b.queued
	b.mu.Unlock()
	requests := b.taken.requests
	if len(requests) == 0 {
		return
	}
	b.forC = slices.Grow(b.forC[:0], len(requests))[:len(requests)]
	for i := range requests {
		one, forC := &requests[i], &b.forC[i]
		_, slot := h.slots.take(one.call)
		forC.slot = C.uintptr_t(uintptr(unsafe.Pointer(slot)))
		forC.group = C.uintptr_t(uintptr(unsafe.Pointer(one.group.pointer)))
		forC.offset, forC.len = C.size_t(one.offset), C.size_t(one.length)
		forC.is_read, forC.timeout_ms = flag(one.isRead), 0
		if one.hasDeadline {
			forC.timeout_ms = until(one.deadline)
		}
	}
	C.rh_submit(unsafe.SliceData(b.forC), C.size_t(len(b.forC)), bytes(b.taken.data))
	for i := range requests {
		if one := &requests[i]; one.isRead {
			one.call.number = uint64(b.forC[i].number)
		}
	}
	clear(requests)
	b.taken = batch{requests[:0], b.taken.data[:0]}
}
