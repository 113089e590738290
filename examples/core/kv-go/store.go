// Persistent storage: the log, Raft's hard state, and the applied state. The files use etcd's
// formats for the write-ahead log and snapshots. The applied state is restored from the last
// snapshot and the log after it.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// The size of a log file. The current and the next file are preallocated.
const logFileBytes = 8 << 20

func init() { wal.SegmentSizeBytes = logFileBytes }

// store is the log and the snapshots of a node.
type store struct {
	wal            *wal.WAL
	snaps          *snap.Snapshotter
	logs, snapsDir string
	mark           *mark
	// Whether a write failed. If so, the log must be reopened before the next write.
	isBroken bool
}

// stored is what the store contains when it is opened.
type stored struct {
	snapshot *raftpb.Snapshot
	hard     *raftpb.HardState
	entries  []*raftpb.Entry
}

func (s *stored) isNew() bool {
	return s.snapshot == nil && len(s.entries) == 0 && raft.IsEmptyHardState(s.hard)
}

// identity is the metadata of the write-ahead log. It names the node and cluster that own a data
// directory.
type identity struct {
	ID      uint64 `json:"id"`
	Cluster string `json:"cluster"`
}

// refusedData is the reason why this node may not use its data directory.
type refusedData string

func (e refusedData) Error() string { return string(e) }

const errInUse = refusedData("the data directory is in use by another process")

var silent = zap.NewNop()

func belongsTo(metadata []byte, o *options) error {
	var whose identity
	switch {
	case json.Unmarshal(metadata, &whose) != nil:
		return errors.New("the log's metadata does not identify its node")
	case whose.ID != o.id:
		return refusedData(fmt.Sprintf("the data directory belongs to node %d, this is node %d",
			whose.ID, o.id))
	case whose.Cluster != o.clusterID:
		return refusedData(fmt.Sprintf("the data directory belongs to cluster '%s', this is"+
			" cluster '%s'", whose.Cluster, o.clusterID))
	}
	return nil
}

// openStore opens or creates a store, and reads its contents.
func openStore(o *options) (*store, *stored, error) {
	s := &store{logs: filepath.Join(o.data, "wal"), snapsDir: filepath.Join(o.data, "snap")}
	s.snaps = snap.New(silent, s.snapsDir)
	err := makeFolder(s.snapsDir)
	if err != nil {
		return nil, nil, err
	}
	if s.mark, err = openMark(filepath.Join(o.data, "lock")); err != nil {
		return nil, nil, err
	}
	found, err := s.read(o)
	if err != nil {
		return nil, nil, errors.Join(err, s.close())
	}
	return s, found, nil
}

func (s *store) read(o *options) (*stored, error) {
	if !wal.Exist(s.logs) {
		self, err := json.Marshal(identity{o.id, o.clusterID})
		if err == nil {
			s.wal, err = wal.Create(silent, s.logs, self)
		}
		return new(stored), err
	}
	snapshot, from, err := s.readSnapshot()
	if err != nil {
		return nil, err
	}
	metadata, hard, entries, err := s.readLog(from)
	if err != nil {
		return nil, err
	}
	return &stored{snapshot, hard, entries}, belongsTo(metadata, o)
}

// makeFolder makes a folder and its missing parents, and syncs the parent of each new folder.
// Without that a folder can disappear in a power loss.
func makeFolder(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	above := filepath.Dir(path)
	if err := makeFolder(above); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncFolder(above)
}

func syncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	defer folder.Close()
	return folder.Sync()
}

// close closes the store and unlocks its data directory.
func (s *store) close() error { return errors.Join(s.closeLog(), s.mark.file.Close()) }

// closeLog closes the log. If it returns an error the log is still open.
func (s *store) closeLog() error {
	if s.wal == nil {
		return nil
	}
	if err := s.wal.Close(); err != nil {
		return err
	}
	s.wal = nil
	return nil
}

// ---- reading

// readSnapshot returns the snapshot to start from and its position in the log. The snapshot is nil
// if there is none.
func (s *store) readSnapshot() (*raftpb.Snapshot, *walpb.Snapshot, error) {
	start := &walpb.Snapshot{Index: new(uint64), Term: new(uint64)}
	known, err := wal.ValidSnapshotEntries(silent, s.logs)
	if err != nil {
		return nil, nil, err
	}
	snapshot, err := s.snaps.LoadNewestAvailable(known)
	if errors.Is(err, snap.ErrNoSnapshot) {
		return nil, start, nil
	}
	if err != nil {
		return nil, nil, err
	}
	start.Index, start.Term = snapshot.Metadata.Index, snapshot.Metadata.Term
	return snapshot, start, nil
}

// readLog reads the log, and truncates a torn record at its end. First it checks that no synced
// data is missing, because opening the log for writing destroys everything after the last complete
// record.
func (s *store) readLog(from *walpb.Snapshot) (
	metadata []byte, hard *raftpb.HardState, entries []*raftpb.Entry, err error,
) {
	reader, err := wal.OpenForRead(silent, s.logs, from)
	if err != nil {
		return nil, nil, nil, err
	}
	if _, hard, entries, err = reader.ReadAll(); err != nil {
		return nil, nil, nil, err
	}
	if !s.mark.isKeptBy(hard, from, entries) {
		return nil, nil, nil, errors.New("the log is damaged: synced data is missing")
	}
	for isRepaired := false; ; isRepaired = true {
		if s.wal, err = wal.Open(silent, s.logs, from); errors.Is(err, fileutil.ErrLocked) {
			err = errInUse
		}
		if err != nil {
			return nil, nil, nil, err
		}
		metadata, hard, entries, err = s.wal.ReadAll()
		if err == nil || isRepaired || !errors.Is(err, io.ErrUnexpectedEOF) {
			return metadata, hard, withoutReplaced(from, entries), err
		}
		if err := s.repair(); err != nil {
			return nil, nil, nil, err
		}
	}
}

// withoutReplaced drops stale entries. When a snapshot replaces the log, the old entries stay in
// the log file. They can be recognised by their terms, which are lower than the term of the
// snapshot `from`.
func withoutReplaced(from *walpb.Snapshot, entries []*raftpb.Entry) []*raftpb.Entry {
	for i, e := range entries {
		if e.GetTerm() < from.GetTerm() {
			return entries[:i]
		}
	}
	return entries
}

// ---- changing

// save writes and syncs the contents of a Ready.
func (s *store) save(rd *raft.Ready) error {
	if err := s.mark.prepare(rd); err != nil {
		return err
	}
	if err := s.write(rd); err != nil {
		s.isBroken = true
		return err
	}
	s.mark.set(rd)
	return nil
}

func (s *store) write(rd *raft.Ready) error {
	if !raft.IsEmptySnap(rd.Snapshot) {
		if err := s.writeSnapshot(rd.Snapshot); err != nil {
			return err
		}
		if err := s.recordSnapshot(rd.Snapshot.Metadata); err != nil {
			return err
		}
	}
	hard := rd.HardState
	if hard == nil {
		hard = &raftpb.HardState{}
	}
	if err := s.wal.Save(hard, rd.Entries); err != nil {
		return err
	}
	// Save syncs for entries, but not for a new commit index. MustSync is also set if that index
	// commits a membership change, which a restart must not forget.
	if !raft.IsEmptySnap(rd.Snapshot) || rd.MustSync && len(rd.Entries) == 0 {
		return s.wal.Sync()
	}
	return nil
}

// writeSnapshot writes a snapshot's file. Any goroutine may call it. A restart ignores the file
// until recordSnapshot was called.
func (s *store) writeSnapshot(snapshot *raftpb.Snapshot) error {
	if err := s.snaps.SaveSnap(snapshot); err != nil {
		return err
	}
	return syncFolder(s.snapsDir)
}

// recordSnapshot notes in the log that a snapshot was written.
func (s *store) recordSnapshot(meta *raftpb.SnapshotMetadata) error {
	record := &walpb.Snapshot{Index: meta.Index, Term: meta.Term, ConfState: meta.ConfState}
	if err := s.wal.SaveSnapshot(record); err != nil {
		s.isBroken = true
		return err
	}
	return nil
}

// loadSnapshot reads a snapshot's file. Any goroutine may call it.
func (s *store) loadSnapshot(meta *raftpb.SnapshotMetadata) (*raftpb.Snapshot, error) {
	name := fmt.Sprintf("%016x-%016x.snap", meta.GetTerm(), meta.GetIndex())
	return snap.Read(silent, filepath.Join(s.snapsDir, name))
}

// purge deletes all but the two newest snapshots, and the log files that end before both. The older
// of the two is a fallback in case the newer one is damaged.
func (s *store) purge() error {
	snaps, err := filepath.Glob(filepath.Join(s.snapsDir, "*.snap")) // sorted by term and index
	if err != nil || len(snaps) < 2 {
		return err
	}
	var term, first uint64
	old, oldest := slices.Clip(snaps[:len(snaps)-2]), filepath.Base(snaps[len(snaps)-2])
	if _, err := fmt.Sscanf(oldest, "%x-%x.snap", &term, &first); err != nil {
		return err
	}
	if err := s.wal.ReleaseLockTo(first); err != nil {
		return err
	}
	logs, err := filepath.Glob(filepath.Join(s.logs, "*.wal")) // sorted by number
	if err != nil {
		return err
	}
	for i := 0; i+1 < len(logs); i++ {
		var number, next uint64 // the next file's first index
		_, err := fmt.Sscanf(filepath.Base(logs[i+1]), "%x-%x.wal", &number, &next)
		if err != nil || next > first {
			break
		}
		old = append(old, logs[i])
	}
	// Also delete the *.broken files left by repairs.
	for _, pattern := range []string{s.logs, s.snapsDir} {
		broken, _ := filepath.Glob(filepath.Join(pattern, "*.broken"))
		old = append(old, broken...)
	}
	for _, path := range old {
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	return nil
}

// isTemporary reports whether a write failed because the disk is full. After any other error the
// contents of the disk are unknown, and the node stops.
func isTemporary(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EFBIG) ||
		errors.Is(err, syscall.EDQUOT)
}
