package capi

/*
#cgo nocallback rh_is_inside
#include "shim.h"
*/
import "C"

import (
	"context"
	"runtime"
	"sync"
	"time"
	"unsafe"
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

// slots tell C where the answers of a host go. A slot serves one call after the other.
type slots struct {
	mu    sync.Mutex
	queue *C.rh_queue
	// The call that each slot serves, by the slot's number; nil while it is free.
	calls []*Call
	all   []*C.rh_slot
	free  []*C.rh_slot
}

func (s *slots) take(call *Call) *C.rh_slot {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := len(s.free) - 1; last >= 0 {
		slot := s.free[last]
		s.free = s.free[:last]
		s.calls[slot.number] = call
		return slot
	}
	slot := C.rh_slot_new(s.queue, C.uint64_t(len(s.all)))
	if slot == nil {
		panic("raftcore: out of memory")
	}
	s.all, s.calls = append(s.all, slot), append(s.calls, call)
	return slot
}

// release frees a slot and returns its call. It needs the lock.
func (s *slots) release(slot *C.rh_slot) *Call {
	call := s.calls[slot.number]
	s.calls[slot.number], s.free = nil, append(s.free, slot)
	return call
}

// start is the path of all calls. begin calls a function of C whose user_data is the slot. then
// is nil, or gets the answer of a call that has begun, before its caller does.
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
	slot := h.slots.take(call)
	// The library keeps the whole text of an error, and the number of a call, for the thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := failure(begin(slot), &slot.error); err != nil {
		h.slots.mu.Lock()
		defer h.slots.mu.Unlock()
		h.slots.release(slot)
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
	return saturated(max(time.Until(deadline), time.Millisecond))
}

// answered is a call with its answer, and the session that it has opened, if any.
type answered struct {
	call    *Call
	session *C.raftcore_session
}

// deliver passes answers on until the queue is closed and empty. It is the host's only goroutine.
func (h *Host) deliver() {
	var batch *C.uint8_t
	var found []answered
	for {
		length := C.rh_queue_take(h.slots.queue, &batch)
		if length == 0 {
			break
		}
		found = h.slots.read(unsafe.Pointer(batch), int(length), found[:0])
		for _, one := range found {
			if one.session != nil {
				h.adopt(one.call, one.session)
			}
			if one.call.onAnswer != nil {
				one.call.onAnswer(&one.call.answer)
			}
			one.call.finish()
		}
		clear(found)
	}
	C.rh_queue_free(h.slots.queue)
}

// read gives the calls their answers from a batch, frees their slots, and appends them to found.
func (s *slots) read(batch unsafe.Pointer, length int, found []answered) []answered {
	copier := copier{left: length}
	at := func(offset int) *C.uint8_t { return (*C.uint8_t)(unsafe.Add(batch, offset)) }
	s.mu.Lock()
	defer s.mu.Unlock()
	for offset := 0; offset < length; offset = (offset + 7) &^ 7 {
		head := (*C.rh_answer)(unsafe.Add(batch, offset))
		offset += int(unsafe.Sizeof(*head))
		data := copier.copy(at(offset), C.size_t(head.data_len))
		offset += int(head.data_len)
		message := C.GoStringN((*C.char)(unsafe.Add(batch, offset)), C.int(head.message_len))
		offset += int(head.message_len)
		var silent []uint64
		for range int(head.silent_count) {
			silent = append(silent, nativeEndian(copier.copy(at(offset), 8)))
			offset += 8
		}
		slot := s.all[head.slot]
		call := s.release(slot)
		switch head.status {
		case StatusOK:
			call.answer = Answer{Data: data, Number: uint64(slot.value), Silent: silent}
		case StatusRejected:
			call.answer.Err = &Error{Status: StatusRejected, Text: string(data)}
		default:
			call.answer.Err = &Error{
				Status: int32(head.status), Detail: int32(head.detail),
				Text: message, Silent: silent,
			}
		}
		found = append(found, answered{call, slot.session})
		slot.session = nil
	}
	return found
}
