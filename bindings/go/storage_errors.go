package raft

import (
	"errors"
	"syscall"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
)

// Errors of a [Folder] and of the storages in it. Compare with [errors.Is], because a returned
// error wraps one of these and adds details, such as the file.
var (
	// ErrStorageClosed: the folder or the storage is closed.
	ErrStorageClosed = errors.New("raft: the folder or the storage is closed")
	// ErrStorageInUse: a node uses the storage. Close it first.
	ErrStorageInUse = errors.New("raft: a node uses the storage")
	// ErrStaleReady: the Ready is not an outstanding Ready of the node that uses this storage.
	ErrStaleReady = errors.New("raft: the Ready is not outstanding on this storage's node")
	// ErrStorageStopped: a write or a sync failed, so what the disk holds is unknown. Nothing that
	// was durable is lost. Fix the cause, close the folder's nodes and storages, and open it again.
	ErrStorageStopped = errors.New("raft: the folder has stopped after a failed write")
	// ErrDiskFull: nothing was written, and nothing is lost. Free some space and repeat the call.
	ErrDiskFull = errors.New("raft: the disk is full")
	// ErrDamaged: stored data is corrupt. Restore the folder from a copy or, in a group with other
	// members, replace this member.
	ErrDamaged = errors.New("raft: stored data is damaged")
	// ErrMissingFile: a file of the folder is missing.
	ErrMissingFile = errors.New("raft: a file of the folder is missing")
	// ErrLocked: the folder is open already, in this process or in another.
	ErrLocked = errors.New("raft: the folder is open already")
	// ErrForeignFolder: the folder belongs to another program.
	ErrForeignFolder = errors.New("raft: the folder belongs to another program")
	// ErrNewerFormat: a newer release wrote the folder in a format that this one does not know.
	ErrNewerFormat = errors.New("raft: the folder has a newer format")
	// ErrReadOnly: the folder or a file in it cannot be written.
	ErrReadOnly = errors.New("raft: the folder cannot be written")
	// ErrUnknownGroup: the folder has no such group.
	ErrUnknownGroup = errors.New("raft: no such group")
	// ErrGroupExists: the folder has such a group already.
	ErrGroupExists = errors.New("raft: the group already exists")
	// ErrUnknownSnapshot: a newer snapshot has replaced this snapshot, or it was never stored here.
	ErrUnknownSnapshot = errors.New("raft: no such snapshot")
)

// storageErrors maps the library's codes to the errors above.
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

// storageError returns the sentinel error for an error of the library, or nil.
func storageError(e *capi.Error) error {
	if e.Status == capi.StatusOperatingSystem && e.Detail != 0 {
		return syscall.Errno(e.Detail)
	}
	return storageErrors[e.Status]
}

// translateStored is like translate, for calls on folders and storages.
func translateStored(err error) error {
	if err == capi.ErrClosed {
		return ErrStorageClosed
	}
	return translate(err)
}
