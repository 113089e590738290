package capi

/*
#include "shim.h"
*/
import "C"

import (
	"runtime/cgo"
	"slices"
	"unsafe"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Storage is a raftcore_storage.
type Storage struct {
	*owned[*C.raftcore_storage]
	// The thread that is currently running a method of this storage, if the storage is implemented
	// in Go.
	inside *callbackThread
	// Set if the storage is implemented in Go.
	callbacks *callbacks
	// For a memory storage: the entries whose payloads stay in Go memory and are not copied to C.
	kept *mirror
	// Whether the storage is on disk, in a data folder.
	durable bool
}

// NewMemory makes an empty memory storage.
func NewMemory() (*Storage, error) {
	var pointer *C.raftcore_storage
	var e C.raftcore_error
	e.struct_size = C.size_t(unsafe.Sizeof(e))
	if err := failure(C.raftcore_storage_create_memory(nil, &pointer, &e), &e); err != nil {
		return nil, err
	}
	s := ownStorage(pointer, nil)
	s.kept = new(mirror)
	// Allow several nodes on this storage. etcd's raft has no Close, so an application may create a
	// new node before the storage's previous node is garbage collected.
	return s, s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_set_shared(pointer, 1, e)
	})
}

// NewCallbacks creates a C storage that calls back into a storage written in Go.
func NewCallbacks(storage raft.Storage) (*Storage, error) {
	table := &callbacks{storage: storage}
	handle := cgo.NewHandle(table)
	var pointer *C.raftcore_storage
	var e C.raftcore_error
	e.struct_size = C.size_t(unsafe.Sizeof(e))
	status := C.rc_storage_callbacks(C.uint64_t(handle), &pointer, &e)
	if err := failure(status, &e); err != nil {
		handle.Delete()
		return nil, err
	}
	s := ownStorage(pointer, &table.inside)
	s.callbacks = table
	return s, nil
}

// LastFailure returns the error of the last call of a storage that is written in Go, or nil.
func (s *Storage) LastFailure() error { return s.callbacks.lastFailure() }

// LastStorageFailure returns the LastFailure of the node's storage.
func (n *Node) LastStorageFailure() error { return n.callbacks.lastFailure() }

func ownStorage(pointer *C.raftcore_storage, inside *callbackThread) *Storage {
	return &Storage{inside: inside, owned: own(pointer,
		func(pointer *C.raftcore_storage) { C.raftcore_storage_destroy(pointer) }, freeStorage)}
}

func freeStorage(pointer *C.raftcore_storage) { C.rc_free_later(pointer, nil, 0) }

// Append appends entries.
func (s *Storage) Append(entries []*pb.Entry) error {
	packed, err := packEntries(nil, entries)
	if err != nil {
		return err
	}
	err = s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.rc_storage_append(pointer, bytes(packed), C.size_t(len(entries)), e)
	})
	if err != nil || len(entries) == 0 {
		return err
	}
	// The append may have overwritten entries, so drop them from the Go-side copy of the log. Skip
	// this if all appended entries are below the first index: such an append changes nothing.
	first, err := s.FirstIndex()
	if err == nil && entries[len(entries)-1].GetIndex() >= first {
		s.kept.change(func(m *mirror) { m.cut(entries[0].GetIndex()) })
	}
	return err
}

// packEntries serializes entries for C: it appends each entry's header (an rc_head) and data to b.
func packEntries(b []byte, entries []*pb.Entry) ([]byte, error) {
	size := 0
	for _, e := range entries {
		if e == nil {
			return b, errNilEntry
		}
		size += int(unsafe.Sizeof(C.rc_head{})) + len(e.Data)
	}
	b = slices.Grow(b, size)
	for _, e := range entries {
		head := C.rc_head{
			term: C.uint64_t(e.GetTerm()), index: C.uint64_t(e.GetIndex()),
			len: C.uint64_t(len(e.Data)), kind: C.int32_t(e.GetType()),
		}
		b = append(b, (*[unsafe.Sizeof(head)]byte)(unsafe.Pointer(&head))[:]...)
		b = append(b, e.Data...)
	}
	return b, nil
}

// SetHardState sets the hard state.
func (s *Storage) SetHardState(h *pb.HardState) error {
	c := C.raftcore_hard_state{
		term: C.uint64_t(h.GetTerm()), vote: C.uint64_t(h.GetVote()),
		commit: C.uint64_t(h.GetCommit()),
	}
	return s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_set_hard_state(pointer, &c, e)
	})
}

// members converts a ConfState to two arguments for C: a struct with the length of each id list,
// and all the lists concatenated.
func members(cs *pb.ConfState) (C.rc_members, []uint64) {
	var m C.rc_members
	if cs == nil {
		m.is_null = 1
		return m, nil
	}
	var all []uint64
	for i, list := range [...][]uint64{cs.Voters, cs.Learners, cs.VotersOutgoing, cs.LearnersNext} {
		m.counts[i] = C.uint64_t(len(list))
		all = append(all, list...)
	}
	m.auto_leave = flag(cs.GetAutoLeave())
	return m, all
}

// ApplySnapshot replaces the log by a snapshot.
func (s *Storage) ApplySnapshot(snap *pb.Snapshot) error {
	meta := snap.GetMetadata()
	conf, ids := members(meta.GetConfState())
	data := snap.GetData()
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.rc_storage_apply_snapshot(pointer, C.uint64_t(meta.GetIndex()),
			C.uint64_t(meta.GetTerm()), &conf, numbers(ids), bytes(data), C.size_t(len(data)), e)
	})
	if err == nil {
		s.kept.change(func(m *mirror) { m.cut(0) })
	}
	return err
}

// SetConfState sets the membership that a node starts with.
func (s *Storage) SetConfState(cs *pb.ConfState) error {
	conf, ids := members(cs)
	return s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.rc_storage_set_conf_state(pointer, &conf, numbers(ids), e)
	})
}

// CreateSnapshot creates a snapshot. If cs is nil, it uses the membership of the last snapshot.
func (s *Storage) CreateSnapshot(index uint64, cs *pb.ConfState, data []byte) (*pb.Snapshot,
	error) {
	conf, ids := members(cs)
	var out *C.raftcore_snapshot
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.rc_storage_create_snapshot(pointer, C.uint64_t(index), &conf, numbers(ids),
			bytes(data), C.size_t(len(data)), &out, e)
	})
	if err != nil {
		return nil, err
	}
	defer C.raftcore_snapshot_destroy(out)
	return snapshot(out), nil
}

// Compact removes the entries up to an index.
func (s *Storage) Compact(index uint64) error {
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_compact(pointer, C.uint64_t(index), e)
	})
	if err == nil {
		s.kept.change(func(m *mirror) { m.drop(index) })
	}
	return err
}

// FirstIndex returns the index of the first entry.
func (s *Storage) FirstIndex() (uint64, error) {
	var out C.uint64_t
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_first_index(pointer, &out, e)
	})
	return uint64(out), err
}

// LastIndex returns the index of the last entry.
func (s *Storage) LastIndex() (uint64, error) {
	var out C.uint64_t
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_last_index(pointer, &out, e)
	})
	return uint64(out), err
}

// Term returns the term of an entry.
func (s *Storage) Term(index uint64) (uint64, error) {
	var out C.uint64_t
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_term(pointer, C.uint64_t(index), &out, e)
	})
	return uint64(out), err
}

// Entries returns the log entries in the range [low, high), limited in size by maxBytes.
func (s *Storage) Entries(low, high, maxBytes uint64) ([]*pb.Entry, error) {
	var out *C.raftcore_entries
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_entries(pointer, C.uint64_t(low), C.uint64_t(high),
			C.uint64_t(maxBytes), &out, e)
	})
	if err != nil {
		return nil, err
	}
	defer C.raftcore_entries_destroy(out)
	index := entryIndex{stable: s.kept}
	entries := index.copyEntries(out)
	if index.lost {
		return nil, &Error{Status: StatusCompacted, Text: "compacted meanwhile"}
	}
	return entries, nil
}

// InitialState returns the stored hard state and membership.
func (s *Storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	var hard C.raftcore_hard_state
	var conf *C.raftcore_conf_state
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_initial_state(pointer, &hard, &conf, e)
	})
	if err != nil {
		return nil, nil, err
	}
	defer C.raftcore_conf_state_destroy(conf)
	return HardState(uint64(hard.term), uint64(hard.vote), uint64(hard.commit)), confState(conf),
		nil
}

// Snapshot returns the latest snapshot.
func (s *Storage) Snapshot() (*pb.Snapshot, error) {
	var out *C.raftcore_snapshot
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.raftcore_storage_snapshot(pointer, &out, e)
	})
	if err != nil {
		return nil, err
	}
	defer C.raftcore_snapshot_destroy(out)
	return snapshot(out), nil
}
