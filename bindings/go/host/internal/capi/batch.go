package capi

// This file submits many commands and queries with one call into C.
//
// Goroutines that receive their results at the same time tend to make their next calls at the same
// time. If each goroutine called C itself, they would contend for the library's locks on all
// processors. So after a burst of results, new commands and queries are queued for a short time.
// The goroutine that delivers results then submits the whole queue at once. Any call that bypasses
// the queue flushes it first, so all calls reach the library in the order in which they were made.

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
	// minBatchAnswers is the number of results in one burst that turns batching on. The goroutines
	// that receive these results will probably all make new calls at once. Those calls are queued,
	// and the goroutine that delivers results submits them together after it has yielded the
	// processor.
	minBatchAnswers = 16
	// maxQueuedBytes is the size of the largest request that is queued. Queueing costs an extra
	// copy, and the queue retains the memory.
	maxQueuedBytes = 2 << 10
	// maxBatchCalls limits the queue's length. A call that finds the queue full submits all queued
	// calls.
	maxBatchCalls = 256
	// Before it submits the queued calls, the submitting goroutine yields the processor. On a busy
	// machine that takes long, which delays those calls. A yield of slowYield or longer therefore
	// pauses batching, for pauseFactor times the duration of that yield.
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

// batcher collects requests so that they are submitted to the library together. It accepts requests
// only while isOpen is set. The goroutine that sets isOpen must keep submitting the queued requests
// until isOpen is cleared.
type batcher struct {
	// mu guards queued and pausedUntil, and is held for changes of isOpen.
	mu          sync.Mutex
	isOpen      atomic.Bool
	queued      batch
	pausedUntil time.Time
	// The fields below are guarded by the host's slots.mu, not by mu. They are scratch buffers,
	// which are kept only so that the next submission can reuse their memory.
	taken batch
	forC  []C.rh_request
}

// enqueue queues a request for batching and returns its call. It returns nil if the request cannot
// be queued; the caller must then use Host.start, which also reports any error.
func (g *Group) enqueue(ctx context.Context, data []byte, isRead bool) *Call {
	b := &g.host.batcher
	if !b.isOpen.Load() || len(data) > maxQueuedBytes || ctx.Err() != nil {
		return nil
	}
	one := request{group: g, length: int32(len(data)), isRead: isRead}
	one.deadline, one.hasDeadline = ctx.Deadline()
	one.call = g.host.unusedCalls.Get().(*Call)
	if isRead {
		one.call.group = g
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.isOpen.Load() || g.isClosed || len(b.queued.requests) == maxBatchCalls {
		g.host.Recycle(one.call)
		return nil
	}
	one.offset = int32(len(b.queued.data))
	b.queued.requests = append(b.queued.requests, one)
	b.queued.data = append(b.queued.data, data...)
	return one.call
}

// markClosed sets the isClosed flag of a host or group, and submits the requests that were already
// queued. The caller must hold h.mu for writing.
func (h *Host) markClosed(isClosed *bool) {
	h.batcher.mu.Lock()
	*isClosed = true
	h.batcher.isOpen.Store(false)
	h.batcher.mu.Unlock()
	h.submit()
}

// yield gives up the processor, so that the goroutines that just received results can queue their
// next calls. If getting the processor back takes long, other goroutines are keeping all processors
// busy. Batching would then delay every queued call, so yield turns batching off for a while.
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

// openBatcher tries to turn batching on, so that new commands and queries are queued. It reports
// whether batching is now on. Real time and goroutine scheduling decide which calls share a batch.
// A simulation must be repeatable, so it never uses batching.
func (h *Host) openBatcher() bool {
	h.batcher.mu.Lock()
	defer h.batcher.mu.Unlock()
	mayOpen := !h.isClosed && h.pointer != nil && time.Now().After(h.batcher.pausedUntil)
	h.batcher.isOpen.Store(mayOpen)
	return mayOpen
}

// submitOrCloseBatcher submits the queued requests and returns true. If none are queued, it closes
// the batcher and returns false.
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

// submitLocked passes the queued requests to the library. The caller must hold both the host's lock
// and h.slots.mu. Holding h.slots.mu keeps later calls from starting, so they cannot overtake these
// requests. It also blocks the delivery of results, so a read cannot finish before its id from the
// library is stored in call.number.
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
