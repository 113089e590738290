// Detects corrupted data on the disk. Each record of the write-ahead log (etcd's wal package) has a
// checksum over itself and all earlier records, so damage in the middle is detected. A power loss
// or a failed write may leave the last record incomplete, and such a record is truncated. But a
// record that was synced and later damaged can look the same, and must not be truncated. To
// distinguish the two cases, a separate file (the sync mark) records what the log must contain.

package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// mark is the sync mark: a separate file that records the term, vote and last entry as of the last
// log sync. The mark is written after that sync and is not synced itself. After a power loss it may
// therefore be older than the log, but never newer. The file is locked while the process runs.
type mark struct {
	file                *fileutil.LockedFile
	term, vote          uint64
	lastIndex, lastTerm uint64 // index and term of the last log entry; 0 if unknown
}

const markBytes = 4*8 + 4

func openMark(path string) (*mark, error) {
	file, err := fileutil.TryLockFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, fileutil.ErrLocked) {
		err = errInUse
	}
	if err != nil {
		return nil, err
	}
	m := &mark{file: file}
	b := make([]byte, markBytes)
	// A directory from an older release has no sync mark (the record of the last sync).
	if _, err := io.ReadFull(file, b); err == nil {
		r := &reader{data: b}
		found := mark{file, r.u64(), r.u64(), r.u64(), r.u64()}
		if r.u32() == crc32.ChecksumIEEE(b[:markBytes-4]) {
			*m = found
		}
	}
	return m, nil
}

func (m *mark) write() error {
	b := make([]byte, 0, markBytes)
	for _, number := range []uint64{m.term, m.vote, m.lastIndex, m.lastTerm} {
		b = binary.BigEndian.AppendUint64(b, number)
	}
	_, err := m.file.WriteAt(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)), 0)
	return err
}

// prepare must be called before a Ready is saved. The sync mark records the last synced log entry,
// and must never refer to a deleted entry. So if the Ready overwrites entries or has a snapshot,
// prepare clears the entry's index and term in the mark.
func (m *mark) prepare(rd *raft.Ready) error {
	isReplaced := !raft.IsEmptySnap(rd.Snapshot) ||
		len(rd.Entries) > 0 && rd.Entries[0].GetIndex() <= m.lastIndex
	if !isReplaced {
		return nil
	}
	m.lastIndex, m.lastTerm = 0, 0
	if err := m.write(); err != nil {
		return err
	}
	return m.file.Sync()
}

// set updates the sync mark (the record of the last sync) after a Ready was synced. A write error
// is ignored, because an outdated mark is still valid.
func (m *mark) set(rd *raft.Ready) {
	before := *m
	if s := rd.Snapshot; !raft.IsEmptySnap(s) {
		m.lastIndex, m.lastTerm = s.GetMetadata().GetIndex(), s.GetMetadata().GetTerm()
	}
	if last := len(rd.Entries) - 1; last >= 0 {
		m.lastIndex, m.lastTerm = rd.Entries[last].GetIndex(), rd.Entries[last].GetTerm()
	}
	if !raft.IsEmptyHardState(rd.HardState) {
		m.term, m.vote = rd.HardState.GetTerm(), rd.HardState.GetVote()
	}
	if *m != before {
		_ = m.write()
	}
}

// isKeptBy reports whether the storage still holds all data that was synced. The mark m records the
// term, vote and last entry as of the last log sync. The stored hard state and log must still cover
// them. The entries in `log` follow the snapshot `from`.
func (m *mark) isKeptBy(hard *raftpb.HardState, from *walpb.Snapshot, log []*raftpb.Entry) bool {
	hasVote := hard.GetTerm() > m.term ||
		hard.GetTerm() == m.term && (m.vote == raft.None || m.vote == hard.GetVote())
	if m.lastIndex <= from.GetIndex() {
		return hasVote
	}
	place := m.lastIndex - from.GetIndex() - 1
	return hasVote && place < uint64(len(log)) && log[place].GetTerm() == m.lastTerm
}

// repair truncates a partly written record at the end of the write-ahead log.
func (s *store) repair() error {
	if err := s.closeLog(); err != nil {
		return err
	}
	if !wal.Repair(silent, s.logs) {
		return errors.New("the log cannot be repaired")
	}
	return nil
}

// reopen reopens the log after a Ready could not be saved. It removes the partly written Ready from
// the log. It then checks that the log on disk still contains everything that the memory storage ms
// holds. It fails while the disk is full.
func (s *store) reopen(ms *raft.MemoryStorage, failed *raft.Ready) error {
	// Close the log before calling cutTail. Closing flushes any buffered part of the failed Ready
	// to the file, and cutTail must remove that part too.
	if err := s.closeLog(); err != nil {
		return err
	}
	if err := cutTail(s.logs, failed); err != nil {
		return err
	}
	_, from, err := s.readSnapshot()
	if err != nil {
		return err
	}
	_, hard, entries, err := s.readLog(from)
	if err != nil {
		return err
	}
	known, _, err := ms.InitialState()
	if err != nil {
		return err
	}
	end := from.GetIndex()
	if len(entries) > 0 {
		end = entries[len(entries)-1].GetIndex()
	}
	last, err := ms.LastIndex()
	if err != nil || end < last || hard.GetTerm() < known.GetTerm() {
		return errors.Join(err, errors.New("the reopened log has lost entries or its term"))
	}
	s.isBroken = false
	return nil
}

// cutTail truncates the newest log file to remove the records of a Ready whose write failed. The
// file then ends with the last complete record before that Ready. Even records that look complete
// must be removed: after a failed sync, data may be readable without ever reaching the disk, and
// the next sync would not report an error.
func cutTail(logs string, failed *raft.Ready) error {
	files, err := filepath.Glob(filepath.Join(logs, "*.wal"))
	if err != nil || len(files) == 0 {
		return fmt.Errorf("no log in %s: %w", logs, err)
	}
	file, err := os.OpenFile(slices.Max(files), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	decoder := wal.NewDecoder(fileutil.NewFileReader(file))
	record := new(walpb.Record)
	var end int64 // end offset of the last record to keep
	for {
		err := decoder.Decode(record)
		if err != nil {
			return errors.Join(file.Truncate(end), file.Sync())
		}
		if record.GetType() == wal.CrcType {
			decoder.UpdateCRC(record.GetCrc())
		}
		if !isPartOf(record, failed) {
			end = decoder.LastOffset()
		}
	}
}

// isPartOf reports whether a record of the write-ahead log was written while saving the Ready rd.
func isPartOf(record *walpb.Record, rd *raft.Ready) bool {
	switch record.GetType() {
	case wal.EntryType:
		e := wal.MustUnmarshalEntry(record.GetData())
		if len(rd.Entries) == 0 || e.GetIndex() < rd.Entries[0].GetIndex() {
			return false
		}
		place := e.GetIndex() - rd.Entries[0].GetIndex()
		return place < uint64(len(rd.Entries)) && rd.Entries[place].GetTerm() == e.GetTerm()
	case wal.StateType:
		return proto.Equal(wal.MustUnmarshalState(record.GetData()), rd.HardState)
	case wal.SnapshotType:
		// The failed write may have been a snapshot record, so let cutTail remove any such record.
		// cutTail only shortens the file, so a snapshot record stays if a later record stays.
		// Removing one is safe, because a restart then uses the previous snapshot.
		return true
	}
	return false
}
