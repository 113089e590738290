package raft

import (
	"errors"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// MemoryStorage is a [Storage] in memory. It is implemented in the library, so that a node reads it
// without calling Go. The zero value is an empty storage.
//
// The methods of a MemoryStorage may be called from any goroutine. The embedded mutex exists only
// for compatibility with etcd's raft. It is for the application's own use: neither the storage's
// methods nor a node lock it.
type MemoryStorage struct {
	sync.Mutex

	once   sync.Once
	memory *capi.Storage
	failed error
	// The node that uses this storage, set only while that node has an outstanding Ready. The C
	// library already holds the contents of that Ready. Storing them through the node therefore
	// avoids copying them from Go back to C.
	node atomic.Pointer[capi.Node]

	// Held while the snapshot is read or changed.
	snapshotMu sync.Mutex
	// The snapshot's membership exactly as the application passed it, or nil. It is kept here
	// because the C library sorts the member ids.
	members *pb.ConfState
}

var _ Storage = (*MemoryStorage)(nil)

// NewMemoryStorage creates an empty MemoryStorage.
func NewMemoryStorage() *MemoryStorage {
	ms := new(MemoryStorage)
	_, _ = ms.library()
	return ms
}

// library returns the underlying storage in the C library, and creates it on the first call.
func (ms *MemoryStorage) library() (*capi.Storage, error) {
	if ms == nil {
		return nil, errors.New("raft: a nil MemoryStorage")
	}
	ms.once.Do(func() { ms.memory, ms.failed = capi.NewMemory() })
	return ms.memory, translate(ms.failed)
}

// settled returns the underlying C storage, after flushing any writes to it that the node has
// postponed.
func (ms *MemoryStorage) settled() (*capi.Storage, error) {
	s, err := ms.library()
	if err != nil {
		return nil, err
	}
	if node := ms.node.Load(); node != nil {
		err = node.Flush()
	}
	if err == capi.ErrClosed {
		err = nil // Not an error: closing the node has already flushed its writes.
	}
	return s, translate(err)
}

// InitialState implements [Storage].
func (ms *MemoryStorage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	s, err := ms.settled()
	if err != nil {
		return nil, nil, err
	}
	ms.snapshotMu.Lock()
	defer ms.snapshotMu.Unlock()
	hard, conf, err := s.InitialState()
	if err != nil {
		return nil, nil, translate(err)
	}
	if isReplacement && IsEmptyHardState(hard) {
		hard = nil
	}
	return hard, ms.asGiven(conf), nil
}

// asGiven returns a copy of the snapshot's membership with the ids in the order that the
// application gave. If that order was not saved, it returns its argument: the same membership from
// the C library, which sorts the ids.
func (ms *MemoryStorage) asGiven(sorted *pb.ConfState) *pb.ConfState {
	if ms.members == nil {
		return sorted
	}
	return proto.CloneOf(ms.members)
}

// SetHardState saves the hard state.
func (ms *MemoryStorage) SetHardState(st *pb.HardState) error {
	if node := ms.handing(); node != nil && node.StoreHardState(st) {
		return nil
	}
	s, err := ms.settled()
	if err != nil {
		return err
	}
	return translate(s.SetHardState(st))
}

// Entries implements [Storage]. It returns ErrUnavailable if the range ends beyond the log. If the
// log is empty, it returns ErrUnavailable for every range except a compacted one.
func (ms *MemoryStorage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	s, err := ms.settled()
	if err != nil {
		return nil, err
	}
	entries, err := s.Entries(lo, hi, maxSize)
	if err != nil || len(entries) > 0 {
		return entries, ms.failedUpTo(max(hi, 1)-1, err)
	}
	first, err := s.FirstIndex()
	if err != nil {
		return nil, translate(err)
	}
	last, err := s.LastIndex()
	switch {
	case err != nil:
		return nil, translate(err)
	case lo < first:
		return nil, ErrCompacted
	case last < first:
		return nil, ErrUnavailable
	}
	return nil, nil
}

// Term implements [Storage].
func (ms *MemoryStorage) Term(i uint64) (uint64, error) {
	s, err := ms.settled()
	if err != nil {
		return 0, err
	}
	term, err := s.Term(i)
	return term, translate(err)
}

// LastIndex implements [Storage].
func (ms *MemoryStorage) LastIndex() (uint64, error) {
	s, err := ms.settled()
	if err != nil {
		return 0, err
	}
	index, err := s.LastIndex()
	return index, translate(err)
}

// FirstIndex implements [Storage].
func (ms *MemoryStorage) FirstIndex() (uint64, error) {
	s, err := ms.settled()
	if err != nil {
		return 0, err
	}
	index, err := s.FirstIndex()
	return index, translate(err)
}

// Snapshot implements [Storage].
func (ms *MemoryStorage) Snapshot() (*pb.Snapshot, error) {
	s, err := ms.settled()
	if err != nil {
		return nil, err
	}
	ms.snapshotMu.Lock()
	defer ms.snapshotMu.Unlock()
	snap, err := s.Snapshot()
	if err != nil {
		return nil, translate(err)
	}
	snap.Metadata.ConfState = ms.asGiven(snap.Metadata.ConfState)
	return snap, nil
}

// ApplySnapshot replaces the log with a snapshot. If the snapshot's index is zero and the storage
// is empty, the call sets the storage's membership.
func (ms *MemoryStorage) ApplySnapshot(snap *pb.Snapshot) error {
	if _, err := ms.library(); err != nil {
		return err
	}
	ms.snapshotMu.Lock()
	defer ms.snapshotMu.Unlock()
	if err := ms.applySnapshot(snap); err != nil {
		return err
	}
	ms.members = pb.EnsureConfState(proto.CloneOf(snap.GetMetadata().GetConfState()))
	return nil
}

func (ms *MemoryStorage) applySnapshot(snap *pb.Snapshot) error {
	if node := ms.handing(); node != nil && node.StoreSnapshot(snap) {
		return nil
	}
	s, err := ms.settled()
	if err != nil {
		return err
	}
	if !IsEmptySnap(snap) {
		return translate(s.ApplySnapshot(snap))
	}
	if last, err := s.LastIndex(); err != nil || last != 0 {
		return errors.Join(ErrSnapOutOfDate, translate(err))
	}
	cs := snap.GetMetadata().GetConfState()
	if cs == nil {
		cs = &pb.ConfState{}
	}
	return translate(s.SetConfState(cs))
}

// CreateSnapshot creates a snapshot of the application's state as of index i. cs is the membership
// at that index. If cs is nil, the storage starts from the last snapshot's membership. It then
// applies the membership changes in the log between that snapshot and i. If there are such changes,
// the node that uses this storage logs a warning, because the application may have vetoed some of
// them. An application that vetoes membership changes must pass cs. If i is beyond the log, the
// error is ErrUnavailable.
func (ms *MemoryStorage) CreateSnapshot(i uint64, cs *pb.ConfState, data []byte) (*pb.Snapshot,
	error) {
	s, err := ms.settled()
	if err != nil {
		return nil, err
	}
	ms.snapshotMu.Lock()
	defer ms.snapshotMu.Unlock()
	// Given no membership, etcd's raft reuses the previous one rather than deriving it from the
	// log. Do the same when this package replaces etcd's raft.
	if cs == nil && isReplacement {
		cs = ms.members
	}
	snap, err := s.CreateSnapshot(i, cs, data)
	if err != nil {
		return nil, ms.failedUpTo(i, err)
	}
	if cs == nil && ms.members != nil && ms.members.Equivalent(snap.Metadata.ConfState) == nil {
		cs = ms.members
	}
	ms.members = nil
	if cs != nil {
		snap.Metadata.ConfState = proto.CloneOf(cs)
		ms.members = pb.EnsureConfState(proto.CloneOf(cs))
	}
	return snap, nil
}

// Compact removes the entries up to compactIndex. If compactIndex is beyond the log, the error is
// ErrUnavailable.
func (ms *MemoryStorage) Compact(compactIndex uint64) error {
	s, err := ms.settled()
	if err != nil {
		return err
	}
	return ms.failedUpTo(compactIndex, s.Compact(compactIndex))
}

// Append appends consecutive entries, replacing any existing entries at or after the first new
// index. It returns an error if that would leave a gap in the log.
func (ms *MemoryStorage) Append(entries []*pb.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	if node := ms.handing(); node != nil && node.StoreEntries(entries) {
		return nil
	}
	s, err := ms.settled()
	if err != nil {
		return err
	}
	return ms.failedUpTo(max(entries[0].GetIndex(), 1)-1, s.Append(entries))
}

// handing returns the node that uses this storage if that node has an outstanding Ready, and nil
// otherwise.
func (ms *MemoryStorage) handing() *capi.Node {
	if ms == nil {
		return nil
	}
	return ms.node.Load()
}

// open returns the C storage for a Go storage. A MemoryStorage or a DurableStorage already has one.
// For any other type, open creates a C storage that calls back into the type's methods. This
// includes a type that embeds a MemoryStorage or a DurableStorage.
func open(storage Storage) (*capi.Storage, error) {
	switch s := storage.(type) {
	case *MemoryStorage:
		return s.settled()
	case *DurableStorage:
		return s.storage, nil
	}
	s, err := capi.NewCallbacks(storage)
	return s, translate(err)
}

// isNil reports whether an interface is nil or holds a nil pointer.
func isNil(storage Storage) bool {
	if storage == nil {
		return true
	}
	v := reflect.ValueOf(storage)
	return v.Kind() == reflect.Pointer && v.IsNil()
}
