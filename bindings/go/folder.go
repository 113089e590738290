package raft

import (
	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
)

// FolderOptions configures a data [Folder]. A size of zero selects the default.
type FolderOptions struct {
	// SegmentBytes is the size of a log file. Old entries are deleted a whole file at a time.
	// Default: 16 MiB.
	SegmentBytes uint64
	// ReserveBytes is the disk space reserved for writes that were accepted before the disk filled
	// up. It must be large enough for all entries, across all groups, that can be proposed but not
	// yet written. Default: 16 MiB.
	ReserveBytes uint64
	// MemoryBytes is how much memory recent entries may take. Older ones are read from the disk.
	// Default: 64 MiB.
	MemoryBytes uint64
	// Logger receives a message when an incomplete write is truncated after a crash, and when the
	// disk fills up. If nil, the logger set with SetLogger is used.
	Logger Logger
}

func (o *FolderOptions) toLibrary() capi.FolderOptions {
	if o == nil {
		o = &FolderOptions{}
	}
	logger := o.Logger
	if logger == nil {
		logger = getLogger()
	}
	return capi.FolderOptions{
		SegmentBytes: o.SegmentBytes, ReserveBytes: o.ReserveBytes, MemoryBytes: o.MemoryBytes,
		Log: logTo(logger),
	}
}

// Folder is a folder on disk with the logs of many groups. One process at a time can have it open.
//
// One Sync makes the Readies of many groups durable:
//
//  1. call [DurableStorage.Write] for the Ready of each group;
//  2. call [Folder.Sync] once, which makes all the written Readies durable;
//  3. send the messages of the Readies, and handle the rest of each Ready as usual.
//
// The methods of a Folder may be called from any goroutine.
type Folder struct{ folder *capi.Folder }

// FolderStatus has a folder's current state, and its counters since it was opened.
type FolderStatus struct {
	// Groups is the number of groups.
	Groups uint64
	// Syncs is the number of batches that were written and synced. BytesWritten is their total
	// size.
	Syncs, BytesWritten uint64
	// UnfinishedWrites is the number of writes that a crash had left unfinished, and that were cut
	// off when the folder was opened.
	UnfinishedWrites uint64
	// Segments is the number of log files in use.
	Segments uint64
	// BytesInMemory is the size of the recent entries in memory.
	BytesInMemory uint64
	// IsSpaceShort is true when the disk is full except for the space reserved by ReserveBytes. The
	// application should then accept no new proposals, and either take a snapshot and compact the
	// log, or free space elsewhere. Each sync checks the free space again.
	IsSpaceShort bool
}

// OpenFolder opens the folder at path, and creates it and its parents if they do not exist. Nil
// options select the defaults.
//
// OpenFolder may return ErrLocked, ErrForeignFolder, ErrNewerFormat, ErrMissingFile, ErrDamaged,
// ErrReadOnly or ErrDiskFull. Any other error comes from the operating system.
func OpenFolder(path string, options *FolderOptions) (*Folder, error) {
	folder, err := capi.OpenFolder(path, options.toLibrary())
	if err != nil {
		return nil, translateStored(err)
	}
	return &Folder{folder}, nil
}

// Close closes this handle. The folder's storages stay usable: the folder is synced and closed when
// the last of its handles, storages and nodes is closed. Without Close, the garbage collector
// closes the handle.
func (f *Folder) Close() error { return translateStored(f.folder.Close()) }

// CreateGroup creates a group and returns its storage. Pass nil for members if this node joins an
// existing group, or if the group is started with [StartNode]. The group is durable after the next
// sync.
func (f *Folder) CreateGroup(group uint64, members *pb.ConfState) (*DurableStorage, error) {
	return durable(f.folder.CreateGroup(group, members))
}

// OpenGroup returns the storage of a group, or ErrUnknownGroup.
func (f *Folder) OpenGroup(group uint64) (*DurableStorage, error) {
	return durable(f.folder.OpenGroup(group))
}

// DeleteGroup deletes a group, which must not be in use by a node. The deletion is durable after
// the next sync.
func (f *Folder) DeleteGroup(group uint64) error {
	return translateStored(f.folder.DeleteGroup(group))
}

// Groups returns the ids of all groups, sorted.
func (f *Folder) Groups() ([]uint64, error) {
	groups, err := f.folder.Groups()
	return groups, translateStored(err)
}

// Sync makes all earlier writes durable, in one write for all groups. Several goroutines may call
// it: callers that arrive during a running sync share the next one.
//
// If Sync returns ErrDiskFull, nothing is lost: free some space and call Sync again. After
// ErrStorageStopped the folder must be closed and opened again.
func (f *Folder) Sync() error { return translateStored(f.folder.Sync()) }

// Status returns the state of the folder. It does not use the disk.
func (f *Folder) Status() (FolderStatus, error) {
	s, err := f.folder.State()
	return FolderStatus(s), translateStored(err)
}
