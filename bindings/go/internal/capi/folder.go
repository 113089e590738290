package capi

/*
#include <stdlib.h>
#include "shim.h"
*/
import "C"

import (
	"runtime/cgo"
	"strings"
	"unsafe"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Folder is a raftcore_folder.
type Folder struct{ *owned[*C.raftcore_folder] }

// FolderOptions configures a data folder. It mirrors the C struct raftcore_folder_options.
type FolderOptions struct {
	SegmentBytes, ReserveBytes, MemoryBytes uint64
	Log                                     LogFunc
}

// openWith converts path and options to their C forms, and calls open with them.
func openWith(path string, options FolderOptions,
	open func(path *C.char, options *C.rc_options, e *C.raftcore_error) C.int32_t) error {
	if strings.IndexByte(path, 0) >= 0 {
		return &Error{Status: C.RAFTCORE_ERR_MISUSE, Text: "the path contains a zero byte"}
	}
	name := C.CString(path)
	defer C.free(unsafe.Pointer(name))
	handle := cgo.NewHandle(&logSink{write: options.Log, inside: new(callbackThread)})
	c := C.rc_options{
		segment_bytes: C.uint64_t(options.SegmentBytes),
		reserve_bytes: C.uint64_t(options.ReserveBytes),
		memory_bytes:  C.uint64_t(options.MemoryBytes), log: C.uint64_t(handle),
	}
	err := do(func(e *C.raftcore_error) C.int32_t { return open(name, &c, e) })
	if err != nil {
		handle.Delete()
	}
	return err
}

// OpenFolder opens the data folder at path.
func OpenFolder(path string, options FolderOptions) (*Folder, error) {
	var out *C.raftcore_folder
	err := openWith(path, options, func(path *C.char, options *C.rc_options,
		e *C.raftcore_error) C.int32_t {
		return C.rc_folder_open(path, options, &out, e)
	})
	if err != nil {
		return nil, err
	}
	return ownFolder(out), nil
}

// OpenStorage opens the storage of the only group in a folder.
func OpenStorage(path string, options FolderOptions) (*Storage, error) {
	var out *C.raftcore_storage
	err := openWith(path, options, func(path *C.char, options *C.rc_options,
		e *C.raftcore_error) C.int32_t {
		return C.rc_storage_open(path, options, &out, e)
	})
	if err != nil {
		return nil, err
	}
	return ownDurable(out), nil
}

func ownFolder(pointer *C.raftcore_folder) *Folder {
	return &Folder{own(pointer,
		func(pointer *C.raftcore_folder) { C.raftcore_folder_destroy(pointer) },
		func(pointer *C.raftcore_folder) { C.rc_free_later(nil, pointer, 0) })}
}

func ownDurable(pointer *C.raftcore_storage) *Storage {
	s := ownStorage(pointer, nil)
	s.durable = true
	return s
}

// CreateGroup creates a group. If cs is nil, the group has no membership yet.
func (f *Folder) CreateGroup(group uint64, cs *pb.ConfState) (*Storage, error) {
	var out *C.raftcore_storage
	conf, ids := members(cs)
	err := f.call(func(pointer *C.raftcore_folder, e *C.raftcore_error) C.int32_t {
		return C.rc_folder_create_group(pointer, C.uint64_t(group), &conf, numbers(ids), &out, e)
	})
	if err != nil {
		return nil, err
	}
	return ownDurable(out), nil
}

// OpenGroup returns a storage of an existing group.
func (f *Folder) OpenGroup(group uint64) (*Storage, error) {
	var out *C.raftcore_storage
	err := f.call(func(pointer *C.raftcore_folder, e *C.raftcore_error) C.int32_t {
		return C.raftcore_folder_open_group(pointer, C.uint64_t(group), &out, e)
	})
	if err != nil {
		return nil, err
	}
	return ownDurable(out), nil
}

// DeleteGroup deletes a group.
func (f *Folder) DeleteGroup(group uint64) error {
	return f.call(func(pointer *C.raftcore_folder, e *C.raftcore_error) C.int32_t {
		return C.raftcore_folder_delete_group(pointer, C.uint64_t(group), e)
	})
}

// Groups returns the ids of all groups, sorted.
func (f *Folder) Groups() ([]uint64, error) {
	var out *C.raftcore_ids
	err := f.call(func(pointer *C.raftcore_folder, e *C.raftcore_error) C.int32_t {
		return C.raftcore_folder_groups(pointer, &out, e)
	})
	if err != nil {
		return nil, err
	}
	defer C.raftcore_ids_destroy(out)
	return ids(*out), nil
}

// Sync makes all earlier writes to the data folder durable.
func (f *Folder) Sync() error {
	return f.call(func(pointer *C.raftcore_folder, e *C.raftcore_error) C.int32_t {
		return C.raftcore_folder_sync(pointer, e)
	})
}

// FolderState holds a data folder's statistics. It mirrors the C struct raftcore_folder_state.
type FolderState struct {
	Groups, Syncs, BytesWritten, UnfinishedWrites, Segments, BytesInMemory uint64
	IsSpaceShort                                                           bool
}

// State returns the folder's state.
func (f *Folder) State() (FolderState, error) {
	var c C.raftcore_folder_state
	c.struct_size = C.size_t(unsafe.Sizeof(c))
	err := f.call(func(pointer *C.raftcore_folder, e *C.raftcore_error) C.int32_t {
		return C.raftcore_folder_status(pointer, &c, e)
	})
	return FolderState{
		Groups: uint64(c.groups), Syncs: uint64(c.syncs), BytesWritten: uint64(c.bytes_written),
		UnfinishedWrites: uint64(c.unfinished_writes), Segments: uint64(c.segments),
		BytesInMemory: uint64(c.bytes_in_memory), IsSpaceShort: c.is_space_short != 0,
	}, err
}
