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

// CheckMayWait fails inside a callback of a host.
func CheckMayWait() error {
	if C.rh_is_inside() != 0 {
		return errInside
	}
	return nil
}

// CheckMayWait is the same before a call begins. A closed host has its own error in a callback too,
// so that a callback that repeats calls can end.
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

// start is the general path of calls. begin calls a function of C whose user_data is the slot.
// then is nil, or gets the answer of a call that has begun, before its caller does.
func (h *Host) start(ctx context.Context, then func(*Answer),
	begin func(*C.rh_slot) C.int32_t) *Call {
	if err := ctx.Err(); err != nil {
		return FailedCall(err)
	}
	// The slots are freed with the host.
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.isClosed {
		return FailedCall(ErrClosed)
	}
	call := unusedCalls.Get().(*Call)
	call.onAnswer = then
	h.slots.mu.Lock()
	h.submitLocked()
	number, slot := h.slots.take(call)
	h.slots.mu.Unlock()
	// The library keeps the whole text of an error, and the number of a call, for the thread.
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

// milliseconds returns the time until the deadline of a context, for C; 0: it has none.
func milliseconds(ctx context.Context) C.uint32_t {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	return until(deadline)
}

// until returns the milliseconds until a deadline, and at least one.
func until(deadline time.Time) C.uint32_t {
	return saturated(max(time.Until(deadline), time.Millisecond))
}
