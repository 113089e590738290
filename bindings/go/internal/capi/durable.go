package capi

/*
#include "shim.h"
*/
import "C"

import (
	"slices"
	"unsafe"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Operations that only durable storages support.

// Folder returns the data folder that holds this durable storage.
func (s *Storage) Folder() (*Folder, error) {
	var out *C.raftcore_folder
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_folder(pointer, &out, e)
	})
	if err != nil {
		return nil, err
	}
	return ownFolder(out), nil
}

// packRecords flattens records into two slices for a C call. The first slice holds all the keys and
// then the length of each value. The second holds the bytes of all the values.
func packRecords(keys []uint64, values [][]byte) ([]uint64, []byte) {
	packed, lengths := pack(nil, values)
	return append(slices.Clone(keys), lengths...), packed
}

// WriteRecords writes small key-value records of the application to the storage.
func (s *Storage) WriteRecords(keys []uint64, values [][]byte) error {
	words, packed := packRecords(keys, values)
	return s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.rc_storage_write_records(pointer, numbers(words), bytes(packed),
			C.size_t(len(keys)), e)
	})
}

// Record returns the value that WriteRecords stored under key, or nil.
func (s *Storage) Record(key uint64) ([]byte, error) {
	var out C.raftcore_buffer
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_record(pointer, C.uint64_t(key), &out, e)
	})
	if err != nil {
		return nil, err
	}
	defer C.raftcore_buffer_free(&out)
	if out.len == 0 {
		return nil, nil
	}
	return slices.Clone(view(out.data, out.len)), nil
}

// WriteMembership stores the membership that is in effect after the entry at index.
func (s *Storage) WriteMembership(index uint64, cs *pb.ConfState) error {
	conf, ids := members(cs)
	return s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.rc_storage_write_membership(pointer, C.uint64_t(index), &conf, numbers(ids), e)
	})
}

// These bit flags select which parts of a Ready to store.
const (
	PartSnapshot  = C.RAFTCORE_PERSIST_SNAPSHOT
	PartEntries   = C.RAFTCORE_PERSIST_ENTRIES
	PartHardState = C.RAFTCORE_PERSIST_HARD_STATE
	PartsAll      = PartSnapshot | PartEntries | PartHardState
)

// Work is the part of a Ready that must be stored. When the application stores a Work, the node
// identifies the Work's Ready by comparing pointers, not payloads (see isOf).
type Work struct {
	Entries   []*pb.Entry
	HardState *pb.HardState
	Snapshot  *pb.Snapshot
}

// isOf reports whether w comes from h, a Ready that was returned to the application.
func (w *Work) isOf(h *handed) bool {
	switch {
	case len(w.Entries) > 0:
		return len(h.entries) == len(w.Entries) && &h.entries[0] == &w.Entries[0]
	case w.Snapshot != nil:
		return h.snapshot == w.Snapshot
	case w.HardState != nil && h.hardState != nil:
		// Term is a pointer, and its address identifies the hard state. The address of the
		// HardState itself would not: with asynchronous writes, the application builds a new
		// HardState, but reuses the pointers from the message.
		return h.hardState.Term == w.HardState.Term
	}
	return false
}

func (h *handed) isEmpty() bool {
	return len(h.entries) == 0 && h.hardState == nil && h.snapshot == nil
}

// PersistParts writes the selected parts of a Ready to the data folder, and syncs if necessary. w
// identifies the Ready. The node is not locked during the write. PersistParts returns false if the
// node has no Ready that matches w.
func (n *Node) PersistParts(w Work, parts uint32) (bool, error) {
	return n.toDisk(w, parts == PartsAll, func(ref C.rc_node, ready *C.raftcore_ready,
		e *C.raftcore_error) C.int32_t {
		return C.rc_persist_parts(ref, ready, C.uint32_t(parts), e)
	})
}

// Write adds a Ready and the given key-value records to the data folder's next write batch. w
// identifies the Ready. Write returns false if the node has no Ready that matches w.
func (n *Node) Write(w Work, keys []uint64, values [][]byte) (bool, error) {
	words, packed := packRecords(keys, values)
	return n.toDisk(w, true, func(ref C.rc_node, ready *C.raftcore_ready,
		e *C.raftcore_error) C.int32_t {
		return C.rc_write(ref, ready, numbers(words), bytes(packed), C.size_t(len(keys)), e)
	})
}

// toDisk finds the Ready that w belongs to, and calls act to write that Ready. Set isWhole if act
// writes all of the Ready: after a successful write, the Ready then counts as stored.
func (n *Node) toDisk(w Work, isWhole bool, act func(ref C.rc_node, ready *C.raftcore_ready,
	e *C.raftcore_error) C.int32_t) (bool, error) {
	if err := n.enter(); err != nil {
		return false, err
	}
	ready := n.find(&w)
	if ready == nil {
		n.leave()
		return false, nil
	}
	ref := n.ref
	n.disk.RLock() // Keeps Close from freeing the node during act.
	n.leave()
	err := do(func(e *C.raftcore_error) C.int32_t { return act(ref, ready, e) })
	n.disk.RUnlock()
	if err == nil && n.async && isWhole && n.enter() == nil {
		defer n.leave()
		n.release(func(h *handed) bool { return h.ready == ready })
	}
	return true, err
}

// find returns the C library's Ready that matches w, or nil if there is none.
func (n *Node) find(w *Work) *C.raftcore_ready {
	if !n.async {
		if n.box.ready != nil && w.isOf(&n.handed) {
			return n.box.ready
		}
		return nil
	}
	for i := range n.unstored {
		if w.isOf(&n.unstored[i]) {
			return n.unstored[i].ready
		}
	}
	return nil
}

// keepUnstored retains the Ready that was just fetched from the library, until the application has
// stored it.
func (n *Node) keepUnstored(h handed) {
	h.ready = n.box.ready
	list := &h.ready.messages_after_sync
	for i := range int(list.count) {
		m := at[C.raftcore_message](unsafe.Pointer(list.items), list.stride, i)
		h.response = max(h.response, uint64(m.response_number))
	}
	n.unstored = append(n.unstored, h)
}

// releaseAnswered releases Readies that the application has stored by itself, without calling
// PersistParts or Write. number identifies the append thread's response that confirms a Ready as
// stored. That Ready and all earlier ones in n.unstored are released.
func (n *Node) releaseAnswered(number uint64) {
	last := slices.IndexFunc(n.unstored, func(h handed) bool { return h.response == number })
	for range last + 1 {
		first := n.unstored[0].ready
		n.release(func(h *handed) bool { return h.ready == first })
	}
}

// release removes the Readies that match the predicate from n.unstored, and hands them back to the
// C library. It is used only with asynchronous storage writes.
func (n *Node) release(is func(h *handed) bool) {
	n.unstored = slices.DeleteFunc(n.unstored, func(h handed) bool {
		if !is(&h) {
			return false
		}
		C.rc_release(n.ref, h.ready)
		return true
	})
}

// Kept reports whether the storage keeps entry payloads in Go memory only, without copying them to
// C. It is for tests.
func (s *Storage) Kept() bool { return s.kept != nil }

// Unstored returns the number of Readies that are not stored yet, for tests.
func (n *Node) Unstored() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.unstored)
}
