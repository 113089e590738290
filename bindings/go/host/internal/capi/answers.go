package capi

// This file passes answers from the threads of the host to their calls.

/*
#cgo nocallback rh_queue_take
#cgo noescape rh_queue_take
#include "shim.h"
*/
import "C"

import (
	"os"
	"sync"
	"unsafe"
)

// slots tell C where the answers of a host go. A slot serves one call after the other.
type slots struct {
	queue *C.rh_queue
	// The pipe that wakes the host's goroutine. If that waited in C, it would keep its processor
	// from the callers that it has just woken.
	reader, writer *os.File

	// mu guards the rest.
	mu sync.Mutex
	// The call that each slot serves, by the slot's number; nil while it is free.
	calls []*Call
	all   []*C.rh_slot
	free  []int
}

// open makes the queue and its pipe.
func (s *slots) open() (err error) {
	if s.reader, s.writer, err = os.Pipe(); err != nil {
		return &Error{Status: StatusCannotContinue, Text: "cannot open a pipe: " + err.Error()}
	}
	if s.queue = C.rh_queue_new(C.uintptr_t(s.writer.Fd())); s.queue == nil {
		panic("raftcore: out of memory")
	}
	return nil
}

// lastByte is written to the pipe after the last answer. C writes only zeros.
const lastByte = 1

// finish ends the host's goroutine, when no answer can come any more.
func (s *slots) finish() { _, _ = s.writer.Write([]byte{lastByte}) }

// wait sleeps until an answer has come, and says whether more can follow.
func (s *slots) wait() bool {
	var got [1]byte
	if _, err := s.reader.Read(got[:]); err != nil {
		panic("raftcore: the host's pipe was closed by the program: " + err.Error())
	}
	return got[0] != lastByte
}

// close frees the queue, its slots and its pipe.
func (s *slots) close() {
	C.rh_queue_free(s.queue)
	_, _ = s.reader.Close(), s.writer.Close()
}

// take returns a slot for a call, with its number. It needs the lock.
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

// release frees a slot and returns its call. It needs the lock.
func (s *slots) release(number int) *Call {
	call := s.calls[number]
	s.calls[number], s.free = nil, append(s.free, number)
	return call
}

// answered is a call with its answer, and the session that it has opened, if any.
type answered struct {
	call    *Call
	session *C.raftcore_session
}

// deliver passes answers on until the host is closed. It is the host's only goroutine.
func (h *Host) deliver() {
	defer h.slots.close()
	var found []answered
	sinceWait, isBatching := 0, false
	for {
		var batch *C.uint8_t
		length := C.rh_queue_take(h.slots.queue, C.int32_t(flag(!isBatching)), &batch)
		if length == 0 && !isBatching {
			if !h.slots.wait() {
				return
			}
			sinceWait = 0
			continue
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
