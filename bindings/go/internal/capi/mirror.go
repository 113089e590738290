//go:build cgo

package capi

import (
	"slices"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Entry payloads stay in Go memory, and the C library knows only their lengths. When the library
// returns an entry, the binding finds the payload by the entry's index and term. That pair
// identifies an entry uniquely (the Log Matching Property). The binding searches the unapplied
// entries first, and then the storage.

// run is a range of log entries with consecutive indexes, starting at the index first. A nil
// element stands for an entry whose payload is held by the C library.
//
// Code may append to the entries slice, but must never overwrite its elements, because callers hold
// subslices of it.
type run struct {
	entries []*pb.Entry
	first   uint64
	// Whether entries may contain nil elements.
	holes bool
}

const (
	// gapMax is the largest gap, in log indexes, that put accepts between the end of a [run] and a
	// new entry. put fills the gap with nil.
	gapMax = 1 << 16
	// The minimum number of elements to allocate.
	runChunk = 16
)

// end returns the index after the last entry.
func (r *run) end() uint64 { return r.first + uint64(len(r.entries)) }

// fits reports whether an entry with this index can be added without leaving a gap of more than
// gapMax indexes.
func (r *run) fits(index uint64) bool {
	return len(r.entries) == 0 || index <= r.end() || index-r.end() <= gapMax
}

// at returns the entry with this index and term, or nil.
func (r *run) at(index, term uint64) *pb.Entry {
	if place := index - r.first; place < uint64(len(r.entries)) {
		if e := r.entries[place]; e != nil && e.GetTerm() == term {
			return e
		}
	}
	return nil
}

// cut removes the entry at index and all later entries.
func (r *run) cut(index uint64) {
	switch {
	case len(r.entries) == 0:
	case index <= r.first:
		*r = run{}
	case index < r.end():
		kept := index - r.first
		r.entries = r.entries[:kept:kept]
	}
}

// put replaces the entry at index and all later ones with the given entries. It may retain the
// caller's slice.
func (r *run) put(index uint64, entries []*pb.Entry) {
	r.cut(index)
	if len(r.entries) == 0 {
		*r = run{slices.Clip(entries), index, false}
		return
	}
	r.append(index, entries)
}

// append replaces the entry at index and all later ones with the given entries. Unlike put, it
// never retains the caller's slice.
func (r *run) append(index uint64, entries []*pb.Entry) {
	r.cut(index)
	if len(r.entries) == 0 {
		r.first, r.holes = index, false
	}
	gap := int(index - r.end())
	r.holes = r.holes || gap > 0
	if more := gap + len(entries); more > cap(r.entries)-len(r.entries) {
		r.entries = slices.Grow(r.entries, max(more, len(r.entries), runChunk))
	}
	for range gap {
		r.entries = append(r.entries, nil)
	}
	r.entries = append(r.entries, entries...)
}

// list returns the entries in the index range s, or nil if some are missing. It checks the term of
// the last entry only, because logs that share an entry also share all earlier entries.
func (r *run) list(s span) []*pb.Entry {
	from, to := s.first-r.first, s.last-r.first
	if r.holes || s.first < r.first || r.at(s.last, s.term) == nil {
		return nil
	}
	return r.entries[from : to+1 : to+1]
}

// drop removes the entries up to an index.
func (r *run) drop(index uint64) {
	switch {
	case len(r.entries) == 0 || index < r.first:
	case index >= r.end()-1:
		*r = run{}
	default:
		r.entries = r.entries[index-r.first+1:]
		r.first = index + 1
	}
}

// mirror is the Go-side part of a memory storage. It holds the entries whose payloads are kept in
// Go memory and not copied to C. Callers get copies of its slices.
type mirror struct {
	mu sync.Mutex
	run
}

// drop removes the entries up to an index. It copies the remaining entries, so that the removed
// ones can be garbage collected.
func (m *mirror) drop(index uint64) {
	if len(m.entries) == 0 || index < m.first {
		return
	}
	if index >= m.end()-1 {
		m.run = run{}
		return
	}
	gone := index - m.first + 1
	m.entries, m.first = slices.Clone(m.entries[gone:]), index+1
}

// at returns the entry with this index and term. It returns nil if there is no such entry, or if
// the mirror is nil.
func (m *mirror) at(index, term uint64) *pb.Entry {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.run.at(index, term)
}

// change locks the mirror and calls act. It does nothing if the mirror is nil.
func (m *mirror) change(act func(m *mirror)) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	act(m)
}
