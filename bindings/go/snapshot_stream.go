package raft

import (
	"errors"
	"io"
	"math"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
)

// IsSnapshotReference reports whether the data of a snapshot is a reference to contents that are
// stored in a folder. The receiver of a message cannot use it: send the contents beside the
// message, from [DurableStorage.OpenSnapshot].
func IsSnapshotReference(snap *pb.Snapshot) bool { return capi.IsReference(snap.GetData()) }

// SnapshotWriter writes the contents of a snapshot to the disk. Its methods may be called from any
// goroutine.
type SnapshotWriter struct{ writer *capi.SnapshotWriter }

var _ io.WriteCloser = (*SnapshotWriter)(nil)

// WriteSnapshot begins a snapshot that need not fit into memory. about supplies the metadata; its
// data is ignored.
//
// For the application's own state, about needs only the index, which must be applied. A term of 0
// selects the entry's term, and a missing ConfState selects the stored membership plus the later
// changes in the log. Pass the result of Finish to StoreSnapshot.
//
// For a snapshot that another member sends, about is the message's snapshot. Put the result of
// Finish into the message before you call Step.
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

// Finish makes the contents durable and returns a snapshot whose data refers to them. A restart
// removes them, unless the snapshot was stored, by StoreSnapshot or with a Ready.
func (w *SnapshotWriter) Finish() (*pb.Snapshot, error) {
	snap, err := w.writer.Finish()
	return snap, translateStored(err)
}

// Close frees the writer. It removes what was written, unless Finish has returned a snapshot.
func (w *SnapshotWriter) Close() error { return translateStored(w.writer.Close()) }

// StoreSnapshot makes a snapshot of the application's own state the latest snapshot, which is sent
// to members that are far behind. It is durable after the next sync. The log is unchanged until you
// call Compact.
func (ds *DurableStorage) StoreSnapshot(snap *pb.Snapshot) error {
	return translateStored(ds.storage.StoreSnapshot(snap))
}

// SnapshotReader reads the contents of a stored snapshot. Its methods may not be called at the same
// time.
type SnapshotReader struct {
	reader *capi.SnapshotReader
	offset int64
}

var _ io.ReadSeekCloser = (*SnapshotReader)(nil)

// OpenSnapshot opens the contents of a snapshot whose data is a reference. They can be read to the
// end, even if a newer snapshot replaces them meanwhile. It returns ErrUnknownSnapshot if they were
// already replaced: then call ReportSnapshot with SnapshotFailure.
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
		return 0, errors.New("raft: an unknown whence")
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
