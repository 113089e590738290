// Detects corrupted data on the disk. Each record of etcd's log has a checksum over itself and all
// earlier records, so damage in the middle is detected. The last record may be torn by a power loss
// or a failed write, and is then truncated. A damaged record can look the same, so a separate file,
// the sync mark, records what the log must contain.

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

// mark is the sync mark: what the last sync made durable, in a file of its own. It is written after
// the sync and is not synced itself: after a power loss it may be older than the log, but not
// newer. Its file is locked while the process runs.
type mark struct {
	file                *fileutil.LockedFile
	term, vote          uint64
	lastIndex, lastTerm uint64 // of the last log entry; 0: unknown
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

// prepare must be called before a Ready is saved. If the Ready replaces a part of the log, the sync
// mark must not name a deleted entry.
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

// set records in the sync mark that a Ready was synced. An error is ignored: an older mark is valid
// too.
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

// isKeptBy reports whether a log, read from a snapshot on, contains the state that the mark
// records.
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

// reopen reopens the log after a Ready could not be saved. It removes the partly written Ready, and
// checks that the log still has everything in the memory storage. It fails while the disk is full.
func (s *store) reopen(ms *raft.MemoryStorage, failed *raft.Ready) error {
	// Closing the log flushes its buffered data to the file. cutTail then removes that data.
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
		return errors.Join(err, errors.New("the reopened log has lost entries"))
	}
	s.isBroken = false
	return nil
}

// cutTail truncates the newest log file after the last whole record that does not belong to the
// failed Ready. Whole records of the Ready are removed too: after a failed sync the kernel may
// drop the data although it can still be read, and the next sync reports no error.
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
	var end int64 // of the last record that stays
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

// isPartOf reports whether a record was written for this Ready.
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
		// The failed write may be this snapshot record. Without it, a restart uses the previous
		// snapshot.
		return true
	}
	return false
}
