//go:build cgo

package capi

// This file has the copies that a node makes in Go if the storage is the application's own. Such an
// application may reuse the memory that it has passed to the node, and so may its storage.

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// clones returns copies of normal entries, with copies of their payloads.
func clones(entries []*pb.Entry) []*pb.Entry {
	slots, pointers := make([]entrySlot, len(entries)), make([]*pb.Entry, len(entries))
	for i, e := range entries {
		pointers[i] = slots[i].set(e.GetTerm(), e.GetIndex(), e.Data)
	}
	detach(pointers)
	return pointers
}

// detach replaces the payloads of entries with copies, which share one allocation.
func detach(entries []*pb.Entry) {
	if len(entries) == 1 {
		// Unlike make, append does not zero the memory first.
		entries[0].Data = slices.Clip(append([]byte(nil), entries[0].Data...))
		return
	}
	size := 0
	for _, e := range entries {
		size += len(e.Data)
	}
	free := make([]byte, size)
	for _, e := range entries {
		length := copy(free, e.Data)
		if e.Data = nil; length > 0 {
			e.Data, free = free[:length:length], free[length:]
		}
	}
}

// storedPayloads reads kept payloads back from the application's own storage. A message needs that
// if the library has built it from entries that a Ready has already returned as committed.
type storedPayloads struct {
	// It is nil if the node has another kind of storage.
	storage *callbacks
	// The last index that may be read.
	last uint64
	// The result of the latest read.
	read run
}

// copyTo overwrites the payload of e with the stored one, and reports whether that was found. It
// copies, because the storage may reuse its memory. Call it with ascending indexes.
func (s *storedPayloads) copyTo(e *pb.Entry) bool {
	index := e.GetIndex()
	if s.storage == nil || index > s.last {
		return false
	}
	if index >= s.read.end() { // A storage may return fewer entries than were asked for.
		s.read = run{entries: s.storage.read(index, s.last+1), first: index}
	}
	found := s.read.at(index, e.GetTerm())
	if found.GetIndex() != index || len(found.GetData()) != len(e.Data) {
		return false
	}
	copy(e.Data, found.Data)
	return true
}
