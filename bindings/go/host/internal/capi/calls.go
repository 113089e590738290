package capi

/*
#cgo nocallback rh_is_inside
#include "shim.h"
*/
import "C"

import (
	"context"
	"runtime"
	"time"
)

// CheckMayWait returns an error inside a callback of a host, where waiting would deadlock.
func CheckMayWait() error {
	if C.rh_is_inside() != 0 {
		return errInside
	}
	return nil
}

// CheckMayWait returns an error if it is called inside a host's callback, where waiting would
// deadlock. If the host is closed, that error is ErrClosed, so that a callback that retries calls
// can stop.
func (h *Host) CheckMayWait() error {
	err := CheckMayWait()
	if err != nil {
		h.mu.RLock()
		defer h.mu.RUnlock()
		if h.isClosed {
			return ErrClosed
		}
	}
	return err
}

// start starts a call without batching. The function begin must call the C API, passing its slot
// argument as user_data. The callback `then` may be nil. If the call starts successfully, `then`
// receives the result before the caller does.
func (h *Host) start(ctx context.Context, then func(*Answer),
	begin func(*C.rh_slot) C.int32_t) *Call {
	if err := ctx.Err(); err != nil {
		return FailedCall(err)
	}
	// Hold the host's lock, because closing the host frees the slots.
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.isClosed {
		return FailedCall(ErrClosed)
	}
	call := h.unusedCalls.Get().(*Call)
	call.onAnswer = then
	h.slots.mu.Lock()
	h.submitLocked()
	number, slot := h.slots.take(call)
	h.slots.mu.Unlock()
	// Stay on one OS thread. The C library returns the full error message and the id of the new
	// call in thread-local storage, so they must be read on the thread that made the call.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := failure(begin(slot), &slot.error); err != nil {
		h.slots.mu.Lock()
		defer h.slots.mu.Unlock()
		h.slots.release(number)
		return FailedCall(err)
	}
	return call
}

// milliseconds returns the time until a context's deadline, or 0 if it has no deadline.
func milliseconds(ctx context.Context) C.uint32_t {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	return until(deadline)
}

// until returns the number of milliseconds until a deadline. The result is at least 1.
func until(deadline time.Time) C.uint32_t {
	return saturated(max(time.Until(deadline), time.Millisecond))
}
