package capi

/*
#include "shim.h"
*/
import "C"

import (
	"unsafe"

	pb "go.etcd.io/raft/v3/raftpb"
)

// SnapshotWriter is a raftcore_snapshot_writer.
type SnapshotWriter struct {
	*owned[*C.raftcore_snapshot_writer]
}

// SnapshotReader is a raftcore_snapshot_reader.
type SnapshotReader struct {
	*owned[*C.raftcore_snapshot_reader]
}

// IsReference reports whether a snapshot's data is only a reference to contents stored on disk,
// rather than the contents themselves.
func IsReference(data []byte) bool {
	return C.rc_snapshot_is_reference(bytes(data), C.size_t(len(data))) == 1
}

// about returns a snapshot's metadata, as arguments for C.
func about(snap *pb.Snapshot) (C.rc_about, []uint64) {
	meta := snap.GetMetadata()
	conf, ids := members(meta.GetConfState())
	return C.rc_about{
		index: C.uint64_t(meta.GetIndex()), term: C.uint64_t(meta.GetTerm()), members: conf,
	}, ids
}

// WriteSnapshot returns a writer for the contents of a new snapshot with snap's metadata.
func (s *Storage) WriteSnapshot(snap *pb.Snapshot) (*SnapshotWriter, error) {
	var out *C.raftcore_snapshot_writer
	head, ids := about(snap)
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.rc_storage_write_snapshot(pointer, &head, numbers(ids), &out, e)
	})
	if err != nil {
		return nil, err
	}
	destroy := func(pointer *C.raftcore_snapshot_writer) {
		C.raftcore_snapshot_writer_destroy(pointer)
	}
	return &SnapshotWriter{own(out, destroy, destroy)}, nil
}

// Write writes the next chunk of the snapshot. Both Write and Read use the seemingly redundant
// expression data[:] when they pass the bytes to C. Without that expression, cgo would check the
// whole Go object that contains the bytes, and panic if that object has pointers.
func (w *SnapshotWriter) Write(data []byte) error {
	return w.call(func(pointer *C.raftcore_snapshot_writer, e *C.raftcore_error) C.int32_t {
		return C.raftcore_snapshot_writer_write(pointer,
			unsafe.Pointer(unsafe.SliceData(data[:])), C.size_t(len(data)), e)
	})
}

// Finish makes the contents durable, and returns a snapshot that refers to them.
func (w *SnapshotWriter) Finish() (*pb.Snapshot, error) {
	var out *C.raftcore_snapshot
	err := w.call(func(pointer *C.raftcore_snapshot_writer, e *C.raftcore_error) C.int32_t {
		return C.raftcore_snapshot_writer_finish(pointer, &out, e)
	})
	if err != nil {
		return nil, err
	}
	defer C.raftcore_snapshot_destroy(out)
	return snapshot(out), nil
}

// StoreSnapshot stores snap, a snapshot of the application's state, as the storage's latest
// snapshot.
func (s *Storage) StoreSnapshot(snap *pb.Snapshot) error {
	head, ids := about(snap)
	data := snap.GetData()
	return s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.rc_storage_store_snapshot(pointer, &head, numbers(ids), bytes(data),
			C.size_t(len(data)), e)
	})
}

// OpenSnapshot opens the contents of a snapshot.
func (s *Storage) OpenSnapshot(snap *pb.Snapshot) (*SnapshotReader, error) {
	var out *C.raftcore_snapshot_reader
	head, ids := about(snap)
	data := snap.GetData()
	err := s.call(func(pointer *C.raftcore_storage, e *C.raftcore_error) C.int32_t {
		return C.rc_storage_open_snapshot(pointer, &head, numbers(ids), bytes(data),
			C.size_t(len(data)), &out, e)
	})
	if err != nil {
		return nil, err
	}
	destroy := func(pointer *C.raftcore_snapshot_reader) {
		C.raftcore_snapshot_reader_destroy(pointer)
	}
	return &SnapshotReader{own(out, destroy, destroy)}, nil
}

// Read reads the next chunk. It returns 0 at the end.
func (r *SnapshotReader) Read(data []byte) (int, error) {
	var length C.size_t
	err := r.call(func(pointer *C.raftcore_snapshot_reader, e *C.raftcore_error) C.int32_t {
		return C.raftcore_snapshot_reader_read(pointer,
			unsafe.Pointer(unsafe.SliceData(data[:])), C.size_t(len(data)), &length, e)
	})
	return int(length), err
}

// Seek moves to an offset, and returns the total length of the contents.
func (r *SnapshotReader) Seek(offset uint64) (uint64, error) {
	var length C.uint64_t
	err := r.call(func(pointer *C.raftcore_snapshot_reader, e *C.raftcore_error) C.int32_t {
		return C.raftcore_snapshot_reader_seek(pointer, C.uint64_t(offset), &length, e)
	})
	return uint64(length), err
}
