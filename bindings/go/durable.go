package raft

import (
	"sync"
	"sync/atomic"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
)

// DurableStorage is a [Storage] on disk, in a [Folder]. It is implemented in libraftcore, so that a
// node reads it without calling back into Go.
//
// DurableStorage has all the methods of a [MemoryStorage]. Append, SetHardState and ApplySnapshot
// sync before they return, except for the hard state of a Ready without MustSync. Persist stores a
// whole Ready with one write and one sync.
//
// Only one node at a time can use a group's storage. Close the node first (Stop, or
// [RawNode.Close]), then the storage. The storage's methods may be called from any goroutine.
type DurableStorage struct {
	// MemoryStorage embeds a mutex, so DurableStorage embeds one for compatibility. The application
	// may lock it, but this package never does.
	sync.Mutex

	storage *capi.Storage
	// The node that uses this storage. To persist a Ready, the storage asks the node to write the
	// data that the node already holds, which avoids a copy.
	node atomic.Pointer[capi.Node]
}

var _ Storage = (*DurableStorage)(nil)

// OpenStorage opens the storage of an application that has a single group. The storage is group 1
// of the data folder at path, which is created if it does not exist. Nil options select the
// defaults. The errors are those of [OpenFolder].
//
// After a restart, restore the application's state from the storage's Snapshot, set
// [Config].Applied to the snapshot's index, and create the node. The node then returns the entries
// after that index. If the application's own state is durable, set Applied to the index of its last
// applied entry instead: see WriteMembership.
func OpenStorage(path string, options *FolderOptions) (*DurableStorage, error) {
	return durable(capi.OpenStorage(path, options.toLibrary()))
}

func durable(storage *capi.Storage, err error) (*DurableStorage, error) {
	if err != nil {
		return nil, translateStored(err)
	}
	return &DurableStorage{storage: storage}, nil
}

// Close closes the storage. The folder is synced and closed when the last of its handles, storages
// and nodes is closed. Without Close, the garbage collector closes the storage.
func (ds *DurableStorage) Close() error { return translateStored(ds.storage.Close()) }

// Folder returns a handle to the storage's data folder, on which to call Status and Sync. The
// caller must close the handle.
func (ds *DurableStorage) Folder() (*Folder, error) {
	folder, err := ds.storage.Folder()
	if err != nil {
		return nil, translateStored(err)
	}
	return &Folder{folder}, nil
}

// Persist stores the snapshot, entries and hard state of a Ready from the node that uses this
// storage. If MustSync is set, they are durable when it returns. The node is not blocked meanwhile.
// Call it before you send the Ready's messages.
//
// With [Config].AsyncStorageWrites, the append thread calls Persist with the Ready, and then sends
// the responses of the append message.
//
// After ErrDiskFull nothing is lost: free some space and call Persist again. After
// ErrStorageStopped the Ready is not durable: send none of its messages, close the node and the
// storage, and reopen them.
func (ds *DurableStorage) Persist(rd Ready) error {
	if !hasWork(&rd) {
		return nil
	}
	node, err := ds.user()
	if err != nil {
		return err
	}
	found, err := node.PersistParts(workOf(&rd), capi.PartsAll)
	return persisted(found, err)
}

// Record is a key-value pair that the application stores alongside a group's log. Records are also
// kept in memory, so keep them small.
type Record struct {
	// Key identifies the record.
	Key uint64
	// Value replaces the value stored under Key. An empty value deletes the record.
	Value []byte
}

// Write is like Persist, but the Ready is durable only after the next [Folder.Sync], which other
// groups can share. It stores the records atomically with the Ready: both survive a crash, or
// neither.
func (ds *DurableStorage) Write(rd Ready, records ...Record) error {
	if !hasWork(&rd) {
		return ds.WriteRecords(records...)
	}
	node, err := ds.user()
	if err != nil {
		return err
	}
	keys, values := split(records)
	found, err := node.Write(workOf(&rd), keys, values)
	return persisted(found, err)
}

// WriteRecords writes records atomically. They are durable after the next sync.
func (ds *DurableStorage) WriteRecords(records ...Record) error {
	if len(records) == 0 {
		return nil
	}
	keys, values := split(records)
	return translateStored(ds.storage.WriteRecords(keys, values))
}

// Record returns the value of the record with this key, or nil if there is none.
func (ds *DurableStorage) Record(key uint64) ([]byte, error) {
	value, err := ds.storage.Record(key)
	return value, translateStored(err)
}

// WriteMembership stores the membership as of the entry at index. A restarted node begins with that
// membership. Use this method if the application's own state is durable and the application sets
// [Config].Applied. Call it whenever a membership change is applied or rejected. The write is
// durable after the next sync.
func (ds *DurableStorage) WriteMembership(index uint64, members *pb.ConfState) error {
	return translateStored(ds.storage.WriteMembership(index, members))
}

func split(records []Record) (keys []uint64, values [][]byte) {
	for _, r := range records {
		keys, values = append(keys, r.Key), append(values, r.Value)
	}
	return keys, values
}

func hasWork(rd *Ready) bool {
	return len(rd.Entries) > 0 || rd.HardState != nil || rd.Snapshot != nil
}

func workOf(rd *Ready) capi.Work {
	return capi.Work{Entries: rd.Entries, HardState: rd.HardState, Snapshot: rd.Snapshot}
}

func persisted(found bool, err error) error {
	if err == nil && !found {
		return ErrStaleReady
	}
	return translateStored(err)
}

// user returns the node that uses the storage.
func (ds *DurableStorage) user() (*capi.Node, error) {
	if node := ds.node.Load(); node != nil {
		return node, nil
	}
	return nil, ErrStaleReady
}

// persistPart stores one part (snapshot, entries or hard state) of a Ready. w holds that part, and
// identifies the Ready. The result is false if the node has no matching outstanding Ready.
func (ds *DurableStorage) persistPart(w capi.Work, part uint32) (bool, error) {
	node := ds.node.Load()
	if node == nil {
		return false, nil
	}
	found, err := node.PersistParts(w, part)
	if err == capi.ErrClosed {
		return false, nil
	}
	return found, translateStored(err)
}

// InitialState implements [Storage].
func (ds *DurableStorage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	hard, conf, err := ds.storage.InitialState()
	return hard, conf, translateStored(err)
}

// Entries implements [Storage]. It returns ErrUnavailable if the range ends beyond the log.
func (ds *DurableStorage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	entries, err := ds.storage.Entries(lo, hi, maxSize)
	return entries, translateStored(err)
}

// Term implements [Storage].
func (ds *DurableStorage) Term(i uint64) (uint64, error) {
	term, err := ds.storage.Term(i)
	return term, translateStored(err)
}

// LastIndex implements [Storage].
func (ds *DurableStorage) LastIndex() (uint64, error) {
	index, err := ds.storage.LastIndex()
	return index, translateStored(err)
}

// FirstIndex implements [Storage].
func (ds *DurableStorage) FirstIndex() (uint64, error) {
	index, err := ds.storage.FirstIndex()
	return index, translateStored(err)
}

// Snapshot implements [Storage]. For a snapshot that was written as a stream, Data holds only a
// reference to the snapshot's contents: see [IsSnapshotReference].
func (ds *DurableStorage) Snapshot() (*pb.Snapshot, error) {
	snap, err := ds.storage.Snapshot()
	return snap, translateStored(err)
}

// SetHardState saves the hard state.
func (ds *DurableStorage) SetHardState(st *pb.HardState) error {
	if st != nil {
		w := capi.Work{HardState: st}
		if done, err := ds.persistPart(w, capi.PartHardState); done || err != nil {
			return err
		}
	}
	return translateStored(ds.storage.SetHardState(st))
}

// Append appends consecutive entries, replacing any existing entries from the first new index
// onwards. It returns an error if that would leave a gap in the log.
func (ds *DurableStorage) Append(entries []*pb.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	w := capi.Work{Entries: entries}
	if done, err := ds.persistPart(w, capi.PartEntries); done || err != nil {
		return err
	}
	return translateStored(ds.storage.Append(entries))
}

// ApplySnapshot replaces the log with a snapshot. A snapshot with index zero only sets the
// membership of an empty storage.
func (ds *DurableStorage) ApplySnapshot(snap *pb.Snapshot) error {
	if !IsEmptySnap(snap) {
		w := capi.Work{Snapshot: snap}
		if done, err := ds.persistPart(w, capi.PartSnapshot); done || err != nil {
			return err
		}
		return translateStored(ds.storage.ApplySnapshot(snap))
	}
	last, err := ds.LastIndex()
	if err != nil {
		return err
	}
	if last != 0 {
		return ErrSnapOutOfDate
	}
	if err := ds.WriteMembership(0, snap.GetMetadata().GetConfState()); err != nil {
		return err
	}
	return ds.sync()
}

// CreateSnapshot creates a snapshot of the application's state as of index i. If cs is nil, it uses
// the stored membership plus the later changes in the log. It returns ErrUnavailable if i is beyond
// the log. The snapshot is durable after the next sync. For a state that does not fit into memory,
// see WriteSnapshot.
func (ds *DurableStorage) CreateSnapshot(i uint64, cs *pb.ConfState, data []byte) (*pb.Snapshot,
	error) {
	snap, err := ds.storage.CreateSnapshot(i, cs, data)
	return snap, translateStored(err)
}

// Compact removes the entries up to compactIndex at the next sync. It returns ErrUnavailable if
// compactIndex is beyond the log. The stored snapshot, or the membership stored by WriteMembership,
// must be at compactIndex or later. Otherwise Compact fails, because a restart would need the
// removed entries.
func (ds *DurableStorage) Compact(compactIndex uint64) error {
	return translateStored(ds.storage.Compact(compactIndex))
}

func (ds *DurableStorage) sync() error {
	folder, err := ds.Folder()
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	return folder.Sync()
}
