package raft

import (
	"sync"

	inner "go.etcd.io/raft/v3/internal/v37"
	ipb "go.etcd.io/raft/v3/internal/v37/raftpb"
	pb "go.etcd.io/raft/v3/raftpb"
)

// MemoryStorage is a Storage in memory. Its methods do not lock the embedded mutex, which exists
// only for applications that lock it themselves.
type MemoryStorage struct {
	sync.Mutex
	inner inner.MemoryStorage
}

func NewMemoryStorage() *MemoryStorage { return new(MemoryStorage) }

func (ms *MemoryStorage) Compact(index uint64) error    { return ms.inner.Compact(index) }
func (ms *MemoryStorage) FirstIndex() (uint64, error)   { return ms.inner.FirstIndex() }
func (ms *MemoryStorage) LastIndex() (uint64, error)    { return ms.inner.LastIndex() }
func (ms *MemoryStorage) Term(i uint64) (uint64, error) { return ms.inner.Term(i) }

func (ms *MemoryStorage) InitialState() (pb.HardState, pb.ConfState, error) {
	hard, conf, err := ms.inner.InitialState()
	return outerHardState(hard), *outerConfState(conf), err
}

func (ms *MemoryStorage) SetHardState(h pb.HardState) error {
	return ms.inner.SetHardState(innerHardState(h))
}

func (ms *MemoryStorage) Entries(lo, hi, maxSize uint64) ([]pb.Entry, error) {
	found, err := ms.inner.Entries(lo, hi, maxSize)
	entries := outerEntries(found)
	// Apply maxSize again: an entry's 3.6 encoding is larger than the size that raftcore counts, so
	// fewer entries may fit.
	var size uint64
	for i := range entries {
		if size += uint64(entries[i].Size()); size > maxSize && i > 0 {
			return entries[:i:i], err
		}
	}
	return entries, err
}

func (ms *MemoryStorage) Append(entries []pb.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	// It is safe to reuse the scratch memory afterwards, because ms.inner.Append keeps no pointer
	// to it. If the entries match the node's outstanding Ready, Append stores that Ready's own
	// entries. Otherwise it makes a copy.
	s := scratches.Get().(*scratch)
	defer s.release()
	return ms.inner.Append(s.entries.set(entries))
}

func (ms *MemoryStorage) Snapshot() (pb.Snapshot, error) {
	snap, err := ms.inner.Snapshot()
	return outerSnapshot(snap), err
}

func (ms *MemoryStorage) ApplySnapshot(snap pb.Snapshot) error {
	// Version 3.7 accepts an empty snapshot as a way to set the membership. Version 3.6 refuses it.
	if IsEmptySnap(snap) {
		return ErrSnapOutOfDate
	}
	return ms.inner.ApplySnapshot(innerSnapshot(snap))
}

func (ms *MemoryStorage) CreateSnapshot(i uint64, cs *pb.ConfState,
	data []byte) (pb.Snapshot, error) {
	snap, err := ms.inner.CreateSnapshot(i, innerConfState(cs), data)
	return outerSnapshot(snap), err
}

func innerStorage(storage Storage) inner.Storage {
	switch s := storage.(type) {
	case nil:
		return nil
	case *MemoryStorage:
		return &s.inner
	}
	return ownStorage{storage}
}

// ownStorage adapts the application's own Storage of version 3.6 to the Storage interface of 3.7.
type ownStorage struct{ Storage }

func (s ownStorage) InitialState() (*ipb.HardState, *ipb.ConfState, error) {
	hard, conf, err := s.Storage.InitialState()
	return innerHardState(hard), innerConfState(&conf), err
}

func (s ownStorage) Entries(lo, hi, maxSize uint64) ([]*ipb.Entry, error) {
	entries, err := s.Storage.Entries(lo, hi, maxSize)
	return innerEntries(entries), err
}

func (s ownStorage) Snapshot() (*ipb.Snapshot, error) {
	snap, err := s.Storage.Snapshot()
	return innerSnapshot(snap), err
}
