package raft

import (
	"errors"
	"io"
	"math"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
)

// IsSnapshotReference reports whether a snapshot's data is only a reference to contents stored in
// the local data folder. Another member cannot resolve such a reference. Read the contents with
// [DurableStorage.OpenSnapshot], and send them alongside the snapshot message.
func IsSnapshotReference(snap *pb.Snapshot) bool { return capi.IsReference(snap.GetData()) }

// SnapshotWriter writes the contents of a snapshot to the disk. Its methods may be called from any
// goroutine.
type SnapshotWriter struct{ writer *capi.SnapshotWriter }

var _ io.WriteCloser = (*SnapshotWriter)(nil)

// WriteSnapshot returns a writer for a new snapshot, whose contents need not fit into memory. The
// snapshot's metadata is taken from about.Metadata, and about.Data is ignored.
//
// To save the application's own state, only the index in about.Metadata is required, and that index
// must already be applied. If the term is 0, the term of the entry at that index is used. If
// ConfState is nil, the membership is computed from the stored membership and the later changes in
// the log. Pass the result of Finish to StoreSnapshot.
//
// To receive a snapshot from another member, pass the snapshot from that member's message to
// WriteSnapshot. Replace the message's snapshot with the result of Finish before you call Step.
func (ds *DurableStorage) WriteSnapshot(about *pb.Snapshot) (*SnapshotWriter, error) {
	writer, err := ds.storage.WriteSnapshot(about)
	if err != nil {
		return nil, translateStored(err)
	}
	return &SnapshotWriter{writer}, nil
}

// Write writes the next chunk of the contents.
func (w *SnapshotWriter) Write(p []byte) (int, error) {
	if err := w.writer.Write(p); err != nil {
		return 0, translateStored(err)
	}
	return len(p), nil
}

// Finish makes the written contents durable and returns a snapshot whose data refers to them. A
// restart deletes the contents unless that snapshot was stored first, by StoreSnapshot or as part
// of a Ready.
func (w *SnapshotWriter) Finish() (*pb.Snapshot, error) {
	snap, err := w.writer.Finish()
	return snap, translateStored(err)
}

// Close frees the writer. It removes what was written, unless Finish has returned a snapshot.
func (w *SnapshotWriter) Close() error { return translateStored(w.writer.Close()) }

// StoreSnapshot stores snap, a snapshot of the application's own state, as the latest snapshot. The
// latest snapshot is sent to members that are far behind. It is durable after the next sync. The
// log is unchanged until you call Compact.
func (ds *DurableStorage) StoreSnapshot(snap *pb.Snapshot) error {
	return translateStored(ds.storage.StoreSnapshot(snap))
}

// SnapshotReader reads the contents of a stored snapshot. Its methods must not be called
// concurrently.
type SnapshotReader struct {
	reader *capi.SnapshotReader
	offset int64
}

var _ io.ReadSeekCloser = (*SnapshotReader)(nil)

// OpenSnapshot opens the on-disk contents that a snapshot's data refers to. Once open, the contents
// can be read to the end, even if a newer snapshot replaces them. If they were already replaced,
// OpenSnapshot returns ErrUnknownSnapshot; call ReportSnapshot with SnapshotFailure in that case.
func (ds *DurableStorage) OpenSnapshot(snap *pb.Snapshot) (*SnapshotReader, error) {
	reader, err := ds.storage.OpenSnapshot(snap)
	if err != nil {
		return nil, translateStored(err)
	}
	return &SnapshotReader{reader: reader}, nil
}

// Read implements [io.Reader]. It returns ErrDamaged if the contents are corrupt.
func (r *SnapshotReader) Read(p []byte) (int, error) {
	n, err := r.reader.Read(p)
	if err != nil {
		return 0, translateStored(err)
	}
	if n == 0 && len(p) > 0 {
		return 0, io.EOF
	}
	r.offset += int64(n)
	return n, nil
}

// Seek implements [io.Seeker], for example to resume after a broken connection. An offset beyond
// the end seeks to the end.
func (r *SnapshotReader) Seek(offset int64, whence int) (int64, error) {
	length, err := r.reader.Seek(uint64(r.offset))
	if err != nil {
		return 0, translateStored(err)
	}
	end := int64(min(length, math.MaxInt64))
	switch whence {
	case io.SeekStart:
	case io.SeekCurrent:
		offset += r.offset
	case io.SeekEnd:
		offset += end
	default:
		return 0, errors.New("raft: seek with an invalid whence")
	}
	if offset < 0 {
		return 0, errors.New("raft: seek to a negative offset")
	}
	offset = min(offset, end)
	if _, err := r.reader.Seek(uint64(offset)); err != nil {
		return 0, translateStored(err)
	}
	r.offset = offset
	return offset, nil
}

// Close frees the reader.
func (r *SnapshotReader) Close() error { return translateStored(r.reader.Close()) }
