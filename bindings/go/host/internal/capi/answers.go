package capi

// This file delivers results from the host's threads to the waiting calls.

/*
#cgo nocallback rh_queue_take
#cgo noescape rh_queue_take
#include "shim.h"
*/
import "C"

import (
	"sync"
	"unsafe"
)

// slots holds the host's result slots. Each pending call has a slot, which tells the C code where
// to deliver the result. Slots are reused, by one call at a time.
type slots struct {
	queue *C.rh_queue

	// mu guards the fields below.
	mu sync.Mutex
	// The call that occupies each slot, indexed by slot number; nil for a free slot.
	calls []*Call
	all   []*C.rh_slot
	free  []int
}

// take reserves a slot for a call's result, and returns the slot and its number. The caller holds
// s.mu.
func (s *slots) take(call *Call) (int, *C.rh_slot) {
	if last := len(s.free) - 1; last >= 0 {
		number := s.free[last]
		s.free, s.calls[number] = s.free[:last], call
		return number, s.all[number]
	}
	slot := C.rh_slot_new(s.queue, C.uint64_t(len(s.all)))
	if slot == nil {
		panic("raftcore: out of memory")
	}
	s.all, s.calls = append(s.all, slot), append(s.calls, call)
	return len(s.all) - 1, slot
}

// release frees a result slot, and returns the call that occupied it. The caller holds s.mu.
func (s *slots) release(number int) *Call {
	call := s.calls[number]
	s.calls[number], s.free = nil, append(s.free, number)
	return call
}

// answered is a completed call, with the session that it opened, if any.
type answered struct {
	call    *Call
	session *C.raftcore_session
}

// deliver passes results to their calls until the result queue is closed and empty. Each host
// starts just one goroutine, which runs deliver. That goroutine waits for results in a blocking C
// call. Waiting on a pipe would be slower, because a busy Go program polls its file descriptors
// only every 10 ms.
func (h *Host) deliver() {
	defer C.rh_queue_free(h.slots.queue)
	var found []answered
	sinceWait, isBatching := 0, false
	for {
		var batch *C.uint8_t
		length := C.rh_queue_take(h.slots.queue, 0, &batch)
		if length == 0 && !isBatching {
			if length = C.rh_queue_take(h.slots.queue, 1, &batch); length == 0 {
				return
			}
			sinceWait = 0
		}
		found = h.slots.read(unsafe.Pointer(batch), int(length), found[:0])
		sinceWait += len(found)
		if sinceWait >= minBatchAnswers && !isBatching {
			isBatching = h.openBatcher()
		}
		for _, one := range found {
			h.finishCall(one)
		}
		clear(found)
		if isBatching {
			h.batcher.yield()
			isBatching = h.submitOrCloseBatcher()
		}
	}
}

func (h *Host) finishCall(one answered) {
	if one.session != nil {
		h.adopt(one.call, one.session)
	}
	if one.call.onAnswer != nil {
		one.call.onAnswer(&one.call.answer)
	}
	one.call.finish()
}

// read decodes a batch of results from C. For each result, it stores the result in the call that it
// belongs to, frees that call's slot, and appends the call to found.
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
		call := s.release(int(head.slot))
		switch head.status {
		case StatusOK:
			answer := &call.answer
			answer.Data, answer.Number, answer.Silent = data, uint64(head.value), silent
		case StatusRejected:
			call.answer.Err = &Error{Status: StatusRejected, Text: string(data)}
		default:
			call.answer.Err = &Error{
				Status: int32(head.status), Detail: int32(head.detail),
				Text: message, Silent: silent,
			}
		}
		found = append(found, answered{call, head.session})
	}
	return found
}
