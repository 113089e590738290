package raft

import (
	"errors"
	"syscall"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
)

// Errors of a [Folder] and of the storages in it. Compare with [errors.Is], because a returned
// error may wrap one of these to add details, such as the file.
var (
	// ErrStorageClosed: the folder or the storage is closed.
	ErrStorageClosed = errors.New("raft: the folder or the storage is closed")
	// ErrStorageInUse: a node is still using the storage. Close the node first.
	ErrStorageInUse = errors.New("raft: a node uses the storage")
	// ErrStaleReady: the Ready is not an outstanding Ready of the node that uses this storage.
	ErrStaleReady = errors.New("raft: the Ready is not outstanding on this storage's node")
	// ErrStorageStopped: a write or a sync failed, so the state of the disk is unknown. Data that
	// was already durable is not lost. Fix the cause, close the data folder's nodes and storages,
	// and open the folder again.
	ErrStorageStopped = errors.New("raft: the folder has stopped after a failed write")
	// ErrDiskFull: nothing was written, and nothing is lost. Free some space and repeat the call.
	ErrDiskFull = errors.New("raft: the disk is full")
	// ErrDamaged: stored data is corrupt. Restore the data folder from a backup copy or, if the
	// group has other members, replace this member.
	ErrDamaged = errors.New("raft: stored data is damaged")
	// ErrMissingFile: a file of the folder is missing.
	ErrMissingFile = errors.New("raft: a file of the folder is missing")
	// ErrLocked: the folder is open already, in this process or in another.
	ErrLocked = errors.New("raft: the folder is open already")
	// ErrForeignFolder: the folder belongs to another program.
	ErrForeignFolder = errors.New("raft: the folder belongs to another program")
	// ErrNewerFormat: a newer raftcore release wrote the data folder in a format that this release
	// cannot read.
	ErrNewerFormat = errors.New("raft: the folder has a newer format")
	// ErrReadOnly: the folder or a file in it cannot be written.
	ErrReadOnly = errors.New("raft: the folder cannot be written")
	// ErrUnknownGroup: the data folder has no group with this id.
	ErrUnknownGroup = errors.New("raft: no such group")
	// ErrGroupExists: the data folder already has a group with this id.
	ErrGroupExists = errors.New("raft: the group already exists")
	// ErrUnknownSnapshot: a newer snapshot has replaced the requested one, or the requested one was
	// never in this storage.
	ErrUnknownSnapshot = errors.New("raft: no such snapshot")
)

// storageErrors maps the C library's status codes to this package's storage errors.
var storageErrors = map[int32]error{
	capi.StatusStorageInUse:    ErrStorageInUse,
	capi.StatusStaleReady:      ErrStaleReady,
	capi.StatusStopped:         ErrStorageStopped,
	capi.StatusDiskFull:        ErrDiskFull,
	capi.StatusDamaged:         ErrDamaged,
	capi.StatusMissingFile:     ErrMissingFile,
	capi.StatusLocked:          ErrLocked,
	capi.StatusForeignFolder:   ErrForeignFolder,
	capi.StatusNewerFormat:     ErrNewerFormat,
	capi.StatusReadOnly:        ErrReadOnly,
	capi.StatusUnknownGroup:    ErrUnknownGroup,
	capi.StatusGroupExists:     ErrGroupExists,
	capi.StatusUnknownSnapshot: ErrUnknownSnapshot,
}

// storageError converts an error of the C library to a sentinel error or a syscall.Errno. It
// returns nil if neither applies.
func storageError(e *capi.Error) error {
	if e.Status == capi.StatusOperatingSystem && e.Detail != 0 {
		return syscall.Errno(e.Detail)
	}
	return storageErrors[e.Status]
}

// translateStored converts a C library error from a call on a data folder or a storage to this
// package's error type.
func translateStored(err error) error {
	if err == capi.ErrClosed {
		return ErrStorageClosed
	}
	return translate(err)
}
