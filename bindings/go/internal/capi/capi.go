// Package capi wraps the C API of the Raft core (the part of the library without the host).
//
// Results are copied into Go memory before a call returns. Copying a Ready takes a few allocations,
// however many entries it has. Arguments are passed as bytes that C reads only during the call. C
// refers to a Go value (a storage, a logger) by a cgo handle, and keeps no pointer into Go memory.
//
// A [Node], a [Storage] and a [Folder] own C memory. Close frees that memory. If Close is never
// called, a runtime cleanup frees it after garbage collection.
package capi

/*
#cgo nocallback rc_thread
#cgo noescape rc_step
#cgo noescape rc_step_kept
#cgo noescape rc_step_many
#cgo noescape rc_propose_kept
#cgo noescape rc_propose
#cgo noescape rc_propose_many
#cgo noescape rc_read_index
#cgo noescape rc_storage_append
#include "shim.h"
*/
import "C"

import (
	"errors"
	"runtime"
	"strings"
	"unsafe"
)

// Error is the error of a call into the library.
type Error struct {
	// Status is one of the library's RAFTCORE_ERR_ numbers.
	Status int32
	// Detail is a number whose meaning depends on Status.
	Detail int32
	// Text is a human-readable description of the error, suitable for logging.
	Text string
}

func (e *Error) Error() string { return "raft: " + e.Text }

// IsStorageFailure reports whether a call failed in the storage or the operating system. Such a
// call has not changed the node, and may be repeated.
func IsStorageFailure(err error) bool {
	e, ok := err.(*Error)
	return ok && (e.Status/100 == StatusStorage/100 || e.Status == StatusOperatingSystem)
}

// The codes of the C API that the Go API distinguishes.
const (
	StatusRefused           = C.RAFTCORE_ERR_REFUSED
	StatusDropped           = C.RAFTCORE_ERR_DROPPED
	StatusTooLarge          = C.RAFTCORE_ERR_TOO_LARGE
	StatusReentry           = C.RAFTCORE_ERR_REENTRY
	StatusStorage           = C.RAFTCORE_ERR_STORAGE
	StatusCompacted         = C.RAFTCORE_ERR_COMPACTED
	StatusUnavailable       = C.RAFTCORE_ERR_UNAVAILABLE
	StatusSnapshotTemporary = C.RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE
	StatusSnapshotOutOfDate = C.RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE
	StatusFaulted           = C.RAFTCORE_ERR_FAULTED
	StatusStorageInUse      = C.RAFTCORE_ERR_STORAGE_IN_USE
	StatusStaleReady        = C.RAFTCORE_ERR_STALE_READY
	StatusStopped           = C.RAFTCORE_ERR_STOPPED
	StatusDiskFull          = C.RAFTCORE_ERR_DISK_FULL
	StatusDamaged           = C.RAFTCORE_ERR_DAMAGED
	StatusMissingFile       = C.RAFTCORE_ERR_MISSING_FILE
	StatusLocked            = C.RAFTCORE_ERR_LOCKED
	StatusForeignFolder     = C.RAFTCORE_ERR_FOREIGN_FOLDER
	StatusNewerFormat       = C.RAFTCORE_ERR_NEWER_FORMAT
	StatusReadOnly          = C.RAFTCORE_ERR_READ_ONLY
	StatusUnknownGroup      = C.RAFTCORE_ERR_UNKNOWN_GROUP
	StatusGroupExists       = C.RAFTCORE_ERR_GROUP_EXISTS
	StatusUnknownSnapshot   = C.RAFTCORE_ERR_UNKNOWN_SNAPSHOT
	StatusOperatingSystem   = C.RAFTCORE_ERR_OS
	RefusalMalformed        = C.RAFTCORE_REFUSAL_MALFORMED
	RefusalLocalKind        = C.RAFTCORE_REFUSAL_LOCAL_KIND
	RefusalNotAMember       = C.RAFTCORE_REFUSAL_NOT_A_MEMBER
	RefusalMissingTerm      = C.RAFTCORE_REFUSAL_MISSING_TERM
	RefusalCommitBeyondLog  = C.RAFTCORE_REFUSAL_COMMIT_BEYOND_LOG
	RefusalConflict         = C.RAFTCORE_REFUSAL_CONFLICT_WITH_COMMITTED
	OutcomeReplaced         = C.RAFTCORE_OUTCOME_REPLACED
	OutcomeForwarded        = C.RAFTCORE_OUTCOME_FORWARDED
	ReadOnlySafe            = C.RAFTCORE_READ_ONLY_SAFE
	ReadOnlyLeaseBased      = C.RAFTCORE_READ_ONLY_LEASE_BASED
	ReadOnlyLeaseUnverified = C.RAFTCORE_READ_ONLY_LEASE_UNVERIFIED
	ProgressProbe           = C.RAFTCORE_PROGRESS_PROBE
	ProgressReplicate       = C.RAFTCORE_PROGRESS_REPLICATE
	ProgressSnapshot        = C.RAFTCORE_PROGRESS_SNAPSHOT
	LevelDebug              = C.RAFTCORE_LOG_DEBUG
	LevelInfo               = C.RAFTCORE_LOG_INFO
	LevelWarn               = C.RAFTCORE_LOG_WARN
	LevelError              = C.RAFTCORE_LOG_ERROR
	SnapshotFinished        = C.RAFTCORE_SNAPSHOT_FINISHED
	SnapshotFailed          = C.RAFTCORE_SNAPSHOT_FAILED
)

// ErrClosed is returned by calls on a closed node.
var ErrClosed = errors.New("raft: closed")

// Version returns the version of the linked library.
func Version() string { return C.GoString(C.raftcore_version()) }

// failure returns the error that a C call reported, or nil. The goroutine must have stayed locked
// to its OS thread since that call, because the full message may be thread-local.
func failure(status C.int32_t, e *C.raftcore_error) error {
	if status == C.RAFTCORE_OK {
		return nil
	}
	text := C.GoString(C.raftcore_status_text(status))
	var detail int32
	if e.status == status {
		detail = int32(e.detail)
		if e.message[0] != 0 {
			text = message(e)
		}
	}
	return &Error{Status: int32(status), Detail: detail, Text: text}
}

// message returns the full message of an error. If the struct has a truncated message, the full one
// comes from the library's thread-local last error.
func message(e *C.raftcore_error) string {
	text := C.GoString(&e.message[0])
	// This suffix comes from raft-ffi/src/abi/text.rs.
	if beginning, isCut := strings.CutSuffix(text, "[...]"); isCut {
		if whole := C.GoString(C.raftcore_last_error()); strings.HasPrefix(whole, beginning) {
			return whole
		}
	}
	return text
}

// do calls a C function with an error struct, and converts a failure to a Go error.
func do(act func(e *C.raftcore_error) C.int32_t) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var e C.raftcore_error
	e.struct_size = C.size_t(unsafe.Sizeof(e))
	return failure(act(&e), &e)
}

// bytes returns a C pointer to the first byte of data. C may use the pointer only during one call.
func bytes(data []byte) *C.uint8_t { return (*C.uint8_t)(unsafe.Pointer(unsafe.SliceData(data))) }

// numbers returns a C pointer to the first element of list. C may use the pointer only during one
// call.
func numbers(list []uint64) *C.uint64_t {
	return (*C.uint64_t)(unsafe.Pointer(unsafe.SliceData(list)))
}

// view returns a slice that aliases C memory, so that the caller can copy the bytes.
func view(data *C.uint8_t, length C.size_t) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(data)), int(length))
}

// at returns element i of a C array whose elements are stride bytes apart. The stride may exceed
// the size of T, because a newer library can add fields at the end of a struct.
func at[T any](items unsafe.Pointer, stride C.size_t, i int) *T {
	return (*T)(unsafe.Add(items, i*int(stride)))
}
