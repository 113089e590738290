package capi

/*
#include <stdlib.h>
#include <string.h>
#include "shim.h"
*/
import "C"

import (
	"errors"
	"fmt"
	"math"
	"runtime/cgo"
	"strings"
	"sync/atomic"
	"unsafe"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// callbacks lets the library call a storage that is written in Go, one method at a time.
type callbacks struct {
	storage raft.Storage
	inside  callbackThread
	// C memory that holds the result of the last storage callback. It must stay valid until the
	// next callback.
	memory unsafe.Pointer
	// The error of the last callback, if it has failed. The library passes on only its text.
	failure atomic.Pointer[error]
}

// lastFailure returns the error of the last callback, or nil. c may be nil.
func (c *callbacks) lastFailure() error {
	if c != nil {
		if err := c.failure.Load(); err != nil {
			return *err
		}
	}
	return nil
}

// read returns stored entries from low on and below high, or nil if the storage fails or panics.
// The caller's goroutine must be locked to its thread.
func (c *callbacks) read(low, high uint64) []*pb.Entry {
	defer c.inside.enter()()
	defer func() { _ = recover() }()
	entries, err := c.storage.Entries(low, high, math.MaxUint64)
	if err != nil {
		return nil
	}
	return entries
}

// callbackThread holds the id of the OS thread that is running a callback into Go, or zero. A
// callback's goroutine is locked to its thread, so any call from that thread comes from inside the
// callback.
type callbackThread struct{ thread atomic.Uintptr }

// enter records that a callback is running, until leave is called.
func (i *callbackThread) enter() (leave func()) {
	before := i.thread.Swap(uintptr(C.rc_thread()))
	return func() { i.thread.Store(before) }
}

// isCurrent reports whether it is called from inside the running callback.
func (i *callbackThread) isCurrent() bool {
	thread := i.thread.Load()
	return thread != 0 && thread == uintptr(C.rc_thread())
}

// release frees the C memory that holds the result of the last storage callback.
func (c *callbacks) release() {
	C.free(c.memory)
	c.memory = nil
}

// allocate returns zeroed C memory that is valid until the next call.
func (c *callbacks) allocate(size int) unsafe.Pointer {
	c.release()
	c.memory = C.calloc(1, C.size_t(size)+1)
	return c.memory
}

// callStorage calls a method of a Go storage on behalf of C. If the method fails or panics,
// callStorage returns an error status and writes the message to e.
func callStorage(handle C.uint64_t, e *C.raftcore_error,
	act func(c *callbacks) error) (status C.int32_t) {
	table := cgo.Handle(handle).Value().(*callbacks)
	defer table.inside.enter()()
	defer func() {
		if p := recover(); p != nil {
			status = describe(e, fmt.Errorf("the storage panicked: %v", p))
		}
	}()
	table.failure.Store(nil)
	if err := act(table); err != nil {
		cause := err // Only a failure allocates.
		table.failure.Store(&cause)
		return describe(e, err)
	}
	return C.RAFTCORE_OK
}

// describe writes an error's text to e and returns the status for the error.
func describe(e *C.raftcore_error, err error) C.int32_t {
	if e != nil {
		text := C.CString(strings.ReplaceAll(err.Error(), "\x00", `\x00`))
		defer C.free(unsafe.Pointer(text))
		C.raftcore_error_set_message(e, text)
	}
	switch {
	case errors.Is(err, raft.ErrCompacted):
		return C.RAFTCORE_ERR_COMPACTED
	case errors.Is(err, raft.ErrUnavailable):
		return C.RAFTCORE_ERR_UNAVAILABLE
	case errors.Is(err, raft.ErrSnapshotTemporarilyUnavailable):
		return C.RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE
	case errors.Is(err, raft.ErrSnapOutOfDate):
		return C.RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE
	}
	return C.RAFTCORE_ERR_STORAGE
}

//export raftcoreGoInitialState
func raftcoreGoInitialState(handle C.uint64_t, hard *C.raftcore_hard_state,
	conf *C.raftcore_conf_state, e *C.raftcore_error) C.int32_t {
	return callStorage(handle, e, func(c *callbacks) error {
		h, cs, err := c.storage.InitialState()
		if err != nil {
			return err
		}
		hard.term, hard.vote = C.uint64_t(h.GetTerm()), C.uint64_t(h.GetVote())
		hard.commit = C.uint64_t(h.GetCommit())
		numbers := unsafe.Slice((*C.uint64_t)(c.allocate(8*countIDs(cs))), countIDs(cs))
		fillConfState(conf, cs, numbers)
		return nil
	})
}

func countIDs(cs *pb.ConfState) int {
	return len(cs.GetVoters()) + len(cs.GetLearners()) + len(cs.GetVotersOutgoing()) +
		len(cs.GetLearnersNext())
}

// fillConfState fills conf from cs. It stores the member ids in `numbers`, a slice of C memory.
func fillConfState(conf *C.raftcore_conf_state, cs *pb.ConfState, numbers []C.uint64_t) {
	put := func(list *C.raftcore_ids, ids []uint64) {
		if len(ids) == 0 {
			return
		}
		for i, id := range ids {
			numbers[i] = C.uint64_t(id)
		}
		list.items, list.count = &numbers[0], C.size_t(len(ids))
		numbers = numbers[len(ids):]
	}
	conf.struct_size = C.size_t(unsafe.Sizeof(*conf))
	put(&conf.voters, cs.GetVoters())
	put(&conf.learners, cs.GetLearners())
	put(&conf.voters_outgoing, cs.GetVotersOutgoing())
	put(&conf.learners_next, cs.GetLearnersNext())
	conf.auto_leave = flag(cs.GetAutoLeave())
}

//export raftcoreGoEntries
func raftcoreGoEntries(handle, low, high, maxBytes C.uint64_t, out *C.raftcore_entries,
	e *C.raftcore_error) C.int32_t {
	return callStorage(handle, e, func(c *callbacks) error {
		entries, err := c.storage.Entries(uint64(low), uint64(high), uint64(maxBytes))
		if err != nil {
			return err
		}
		one := int(unsafe.Sizeof(C.raftcore_entry{}))
		size := one * len(entries)
		for _, entry := range entries {
			size += len(entry.GetData())
		}
		memory := c.allocate(size)
		data := unsafe.Add(memory, one*len(entries))
		for i, entry := range entries {
			to := at[C.raftcore_entry](memory, C.size_t(one), i)
			to.term, to.index = C.uint64_t(entry.GetTerm()), C.uint64_t(entry.GetIndex())
			to.kind = C.raftcore_entry_kind(entry.GetType())
			if payload := entry.GetData(); len(payload) > 0 {
				copy(unsafe.Slice((*byte)(data), len(payload)), payload)
				to.data.data, to.data.len = (*C.uint8_t)(data), C.size_t(len(payload))
				data = unsafe.Add(data, len(payload))
			}
		}
		out.items, out.count, out.stride = (*C.raftcore_entry)(memory), C.size_t(len(entries)),
			C.size_t(one)
		return nil
	})
}

//export raftcoreGoTerm
func raftcoreGoTerm(handle, index C.uint64_t, out *C.uint64_t, e *C.raftcore_error) C.int32_t {
	return callStorage(handle, e, func(c *callbacks) error {
		term, err := c.storage.Term(uint64(index))
		*out = C.uint64_t(term)
		return err
	})
}

//export raftcoreGoFirstIndex
func raftcoreGoFirstIndex(handle C.uint64_t, out *C.uint64_t, e *C.raftcore_error) C.int32_t {
	return callStorage(handle, e, func(c *callbacks) error {
		index, err := c.storage.FirstIndex()
		*out = C.uint64_t(index)
		return err
	})
}

//export raftcoreGoLastIndex
func raftcoreGoLastIndex(handle C.uint64_t, out *C.uint64_t, e *C.raftcore_error) C.int32_t {
	return callStorage(handle, e, func(c *callbacks) error {
		index, err := c.storage.LastIndex()
		*out = C.uint64_t(index)
		return err
	})
}

//export raftcoreGoSnapshot
func raftcoreGoSnapshot(handle C.uint64_t, out *C.raftcore_snapshot,
	e *C.raftcore_error) C.int32_t {
	return callStorage(handle, e, func(c *callbacks) error {
		snap, err := c.storage.Snapshot()
		if err != nil {
			return err
		}
		meta := snap.GetMetadata()
		cs := meta.GetConfState()
		head := int(unsafe.Sizeof(C.raftcore_conf_state{}))
		memory := c.allocate(head + 8*countIDs(cs) + len(snap.GetData()))
		conf := (*C.raftcore_conf_state)(memory)
		numbers := unsafe.Slice((*C.uint64_t)(unsafe.Add(memory, head)), countIDs(cs))
		fillConfState(conf, cs, numbers)
		out.struct_size = C.size_t(unsafe.Sizeof(*out))
		out.index, out.term = C.uint64_t(meta.GetIndex()), C.uint64_t(meta.GetTerm())
		out.conf_state = conf
		if payload := snap.GetData(); len(payload) > 0 {
			data := unsafe.Add(memory, head+8*countIDs(cs))
			copy(unsafe.Slice((*byte)(data), len(payload)), payload)
			out.data.data, out.data.len = (*C.uint8_t)(data), C.size_t(len(payload))
		}
		return nil
	})
}

// LogFunc receives one line of a node's diagnostic log.
type LogFunc func(level int32, text string)

type logSink struct {
	write  LogFunc
	inside *callbackThread
}

//export raftcoreGoLog
func raftcoreGoLog(handle C.uint64_t, level C.int32_t, text *C.char, length C.size_t) {
	sink := cgo.Handle(handle).Value().(*logSink)
	defer sink.inside.enter()()
	// A logger that panics must not unwind through C.
	defer func() { _ = recover() }()
	sink.write(int32(level), C.GoStringN(text, C.int(length)))
}

//export raftcoreGoRelease
func raftcoreGoRelease(handle C.uint64_t) {
	h := cgo.Handle(handle)
	if table, ok := h.Value().(*callbacks); ok {
		table.release()
	}
	h.Delete()
}
