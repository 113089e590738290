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
// Its methods may be called from any goroutine. The embedded mutex exists because upstream has it.
// Only the application uses it: neither the methods nor a node lock it.
type MemoryStorage struct {
	sync.Mutex

	once   sync.Once
	memory *capi.Storage
	failed error
	// The node of this storage while it has an outstanding Ready. The library has the contents of
	// that Ready already, so the node can store them without copying.
	node atomic.Pointer[capi.Node]

	// Held while the snapshot is read or changed.
	snapshotMu sync.Mutex
	// The membership of the snapshot as it was given, or nil. The library sorts the ids.
	members *pb.ConfState
}

var _ Storage = (*MemoryStorage)(nil)

// NewMemoryStorage creates an empty MemoryStorage.
func NewMemoryStorage() *MemoryStorage {
	ms := new(MemoryStorage)
	_, _ = ms.library()
	return ms
}

// library returns the library's storage. The first call creates it.
func (ms *MemoryStorage) library() (*capi.Storage, error) {
	if ms == nil {
		return nil, errors.New("raft: a nil MemoryStorage")
	}
	ms.once.Do(func() { ms.memory, ms.failed = capi.NewMemory() })
	return ms.memory, translate(ms.failed)
}

// settled flushes the node's postponed writes, and returns the library's storage.
func (ms *MemoryStorage) settled() (*capi.Storage, error) {
	s, err := ms.library()
	if err != nil {
		return nil, err
	}
	if node := ms.node.Load(); node != nil {
		err = node.Flush()
	}
	if err == capi.ErrClosed {
		err = nil // It flushed when it was closed.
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

// asGiven returns a copy of the snapshot's membership in the application's order, or else the
// library's sorted one.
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

// Entries implements [Storage]. It returns ErrUnavailable for a range that ends beyond the log, and
// for any range that is not compacted if the log is empty.
func (ms *MemoryStorage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	s, err := ms.settled()
	if err != nil {
		return nil, err
	}
	entries, err := s.Entries(lo, hi, maxSize)
	if err != nil || len(entries) > 0 {
		return entries, translate(err)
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

// ApplySnapshot replaces the log by a snapshot. A snapshot without an index sets the membership of
// an empty storage.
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

// CreateSnapshot creates a snapshot of the application's state as of index i. If cs is nil, it uses
// the membership of the last snapshot plus the later changes in the log, and the node logs a
// warning about those changes. An application that vetoes changes must pass cs. An index beyond the
// log is ErrUnavailable.
func (ms *MemoryStorage) CreateSnapshot(i uint64, cs *pb.ConfState, data []byte) (*pb.Snapshot,
	error) {
	s, err := ms.settled()
	if err != nil {
		return nil, err
	}
	ms.snapshotMu.Lock()
	defer ms.snapshotMu.Unlock()
	if cs == nil && isReplacement { // Upstream takes no changes from the log.
		cs = ms.members
	}
	snap, err := s.CreateSnapshot(i, cs, data)
	if err != nil {
		return nil, translate(err)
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

// Compact removes the entries up to compactIndex. An index beyond the log is ErrUnavailable.
func (ms *MemoryStorage) Compact(compactIndex uint64) error {
	s, err := ms.settled()
	if err != nil {
		return err
	}
	return translate(s.Compact(compactIndex))
}

// Append appends consecutive entries. They replace the log from their first index on. It returns an
// error if there would be a gap.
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
	return translate(s.Append(entries))
}

// handing returns the node if it has an outstanding Ready, or nil.
func (ms *MemoryStorage) handing() *capi.Node {
	if ms == nil {
		return nil
	}
	return ms.node.Load()
}

// open returns the library's storage for a MemoryStorage or a DurableStorage. For any other type,
// even one that embeds these, it creates a storage that calls the type's methods.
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
