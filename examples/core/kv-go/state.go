// The applied state (members, remembered request ids and keys), and snapshots of that state.
// kv-go keeps the state in memory.

package main

import (
	"maps"
	"slices"
)

// state is the replicated state as of a log index.
type state struct {
	index   uint64
	members map[uint64]member
	keys    *table
	// The remembered request ids and the log indexes at which they were applied. `requests` looks
	// them up by id, and `order` lists them oldest first.
	requests map[string]uint64
	order    []requestID
}

// member is a current or removed cluster member. Member ids are never reused.
type member struct {
	url       string
	isRemoved bool
}

type requestID struct {
	index uint64
	id    string
}

// A request id is remembered for this many log entries.
const requestIDWindow = 65_536

func newState() *state {
	return &state{members: map[uint64]member{}, keys: newTable(), requests: map[string]uint64{}}
}

// table holds the keys and their values. While a snapshot is being written, another goroutine may
// read the `all` map, so writes go to the `changes` map instead.
type table struct {
	all map[string][]byte
	// This map exists only while a snapshot is being written. A deleted key has the value nil.
	changes map[string][]byte
	count   int
}

func newTable() *table { return &table{all: map[string][]byte{}} }

func (t *table) get(key string) (value []byte, found bool) {
	if value, found = t.changes[key]; found {
		return value, value != nil
	}
	value, found = t.all[key]
	return value, found
}

// set sets a value. A nil value deletes the key.
func (t *table) set(key string, value []byte) {
	_, exists := t.get(key)
	switch {
	case exists && value == nil:
		t.count--
	case !exists && value != nil:
		t.count++
	}
	switch {
	case t.changes != nil:
		t.changes[key] = value
	case value == nil:
		delete(t.all, key)
	default:
		t.all[key] = value
	}
}

// freeze returns the current keys and values for a snapshot. The returned map does not change until
// thaw is called.
func (t *table) freeze() map[string][]byte {
	t.changes = map[string][]byte{}
	return t.all
}

// thaw merges the changes that were made since freeze. Its cost depends on the number of changes,
// not on the number of keys.
func (t *table) thaw() {
	changes := t.changes
	t.changes = nil
	for key, value := range changes {
		if value == nil {
			delete(t.all, key)
		} else {
			t.all[key] = value
		}
	}
}

// ---- reading

func (s *state) memberIDs() []uint64 { return slices.Sorted(maps.Keys(s.members)) }

func (s *state) get(key string) (value []byte, found bool) { return s.keys.get(key) }

func (s *state) count() int { return s.keys.count }

// frozen is the point-in-time view of the state that freeze returns for a snapshot. Any goroutine
// may read it until thaw is called.
type frozen struct {
	members  map[uint64]member
	requests []requestID
	keys     map[string][]byte
}

func (s *state) freeze() *frozen {
	s.forget(s.index)
	return &frozen{members: maps.Clone(s.members), requests: s.order, keys: s.keys.freeze()}
}

func (s *state) thaw() { s.keys.thaw() }

// dump encodes the state as snapshot data. Equal states produce identical bytes.
func (f *frozen) dump() []byte {
	size := snapshotOverhead
	for _, m := range f.members {
		size += memberOverhead + len(m.url)
	}
	for _, r := range f.requests {
		size += requestOverhead + len(r.id)
	}
	for key, value := range f.keys {
		size += pairOverhead + len(key) + len(value)
	}
	b := beginSnapshot(size)
	b = putU32(b, len(f.members))
	for _, id := range slices.Sorted(maps.Keys(f.members)) {
		b = putMember(b, id, f.members[id])
	}
	b = putU32(b, len(f.requests))
	for _, r := range f.requests {
		b = putRequest(b, r.index, r.id)
	}
	b = putU64(b, len(f.keys))
	for _, key := range slices.Sorted(maps.Keys(f.keys)) {
		b = putPair(b, key, f.keys[key])
	}
	return endSnapshot(b)
}

// ---- changing

// put stores a copy of the value, so that the state does not keep the whole log entry in memory.
// The copy is never nil.
func (s *state) put(key string, value []byte) { s.keys.set(key, append([]byte{}, value...)) }

func (s *state) delete(key string) { s.keys.set(key, nil) }

// remember records a request id. A snapshot that is being written shares the slice s.order, so
// remember must only append to the slice and never change its elements.
func (s *state) remember(id string, index uint64) {
	s.requests[id] = index
	s.order = append(s.order, requestID{index, id})
}

// forget removes the request ids that have expired as of the given log index.
func (s *state) forget(index uint64) {
	gone := 0
	for _, r := range s.order {
		if r.index+requestIDWindow > index {
			break
		}
		delete(s.requests, r.id)
		gone++
	}
	s.order = s.order[gone:]
}

// seenBefore reports whether a write with this request id was already applied, and if so at which
// index. It looks back only requestIDWindow log entries from index. If the id is new, seenBefore
// records it for later calls.
func (s *state) seenBefore(id string, index uint64) (at uint64, seen bool) {
	if id == "" {
		return index, false
	}
	s.forget(index)
	if at, seen := s.requests[id]; seen {
		return at, true
	}
	s.remember(id, index)
	return index, false
}

// restore replaces the state by the data of a snapshot. It changes nothing if it returns an error.
func (s *state) restore(index uint64, data []byte) error {
	r, err := readSnapshot(data)
	if err != nil {
		return err
	}
	fresh := newState()
	fresh.index = index
	for range r.u32() {
		id, m := r.takeMember()
		if r.failed {
			return errForm
		}
		fresh.members[id] = m
	}
	for range r.u32() {
		at, id := r.takeRequest()
		if r.failed {
			return errForm
		}
		fresh.remember(id, at)
	}
	for range r.u64() {
		key, value := r.takePair()
		if r.failed {
			return errForm
		}
		fresh.put(key, value)
	}
	if r.failed || len(r.data) > 0 {
		return errForm
	}
	*s = *fresh
	return nil
}
