package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func ref[T any](value T) *T { return &value }

// smallFiles makes log files small, so that tests copy less.
func smallFiles(t *testing.T, size int64) {
	before := wal.SegmentSizeBytes
	wal.SegmentSizeBytes = size
	t.Cleanup(func() { wal.SegmentSizeBytes = before })
}

// ready returns a Ready with entries of the given term, starting at index first, and a hard state
// that commits them.
func ready(term, first uint64, data ...string) *raft.Ready {
	rd := &raft.Ready{}
	for i, text := range data {
		rd.Entries = append(rd.Entries, &raftpb.Entry{
			Term: ref(term), Index: ref(first + uint64(i)), Data: []byte(text),
		})
	}
	last := first + uint64(len(data)) - 1
	rd.HardState = &raftpb.HardState{Term: ref(term), Vote: ref(uint64(1)), Commit: ref(last)}
	return rd
}

func open(t *testing.T, folder string) (*store, *stored, error) {
	t.Helper()
	return openStore(&options{id: 1, clusterID: "kv", data: folder})
}

// written creates a store, saves the given Readies in it, closes it, and returns its data folder.
func written(t *testing.T, all ...*raft.Ready) string {
	t.Helper()
	folder := filepath.Join(t.TempDir(), "data")
	s, _, err := open(t, folder)
	must(t, err)
	for _, rd := range all {
		must(t, s.save(rd))
	}
	must(t, s.close())
	return folder
}

func texts(entries []*raftpb.Entry) []string {
	var all []string
	for _, e := range entries {
		all = append(all, string(e.Data))
	}
	return all
}

func newestLog(t *testing.T, folder string) string {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(folder, "wal", "*.wal"))
	must(t, err)
	return slices.Max(logs)
}

// offsets returns where the records of the newest log file begin, and where the last record ends.
func offsets(t *testing.T, path string) []int64 {
	t.Helper()
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	decoder := wal.NewDecoder(fileutil.NewFileReader(file))
	all := []int64{0}
	for record := new(walpb.Record); decoder.Decode(record) == nil; {
		if record.GetType() == wal.CrcType {
			decoder.UpdateCRC(record.GetCrc())
		}
		all = append(all, decoder.LastOffset())
	}
	return all
}

// A Ready that commits a membership change has MustSync, also if only its commit index is new.
func TestCommitIndexWithMustSyncSurvivesAKill(t *testing.T) {
	smallFiles(t, 1<<14)
	folder, killed := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "data")
	s, _, err := open(t, folder)
	must(t, err)
	appended := ready(1, 1, "a", "removal")
	appended.HardState.Commit = ref(uint64(1))
	must(t, s.save(appended))
	must(t, s.save(&raft.Ready{HardState: ready(1, 2, "removal").HardState, MustSync: true}))
	// Copy the files before closing the log, which would write its buffer.
	must(t, os.CopyFS(killed, os.DirFS(folder)))
	must(t, s.close())
	s, found, err := open(t, killed)
	must(t, err)
	must(t, s.close())
	if commit := found.hard.GetCommit(); commit != 2 {
		t.Errorf("the commit index is %d", commit)
	}
}

// A flipped bit anywhere in the log is detected or harmless: synced entries are never truncated.
func TestFlippedBitLosesNoEntry(t *testing.T) {
	smallFiles(t, 1<<14)
	// a payload of zeros, which on disk looks like sectors that were never written
	zeros := string(make([]byte, 2000))
	last := ready(1, 4, "last")
	// This node does not know that entry 4 is committed, but must not lose it: the leader already
	// counts this copy towards its quorum.
	last.HardState.Commit = ref(uint64(3))
	folder := written(t, ready(1, 1, "a"), ready(1, 2, "b", zeros), last)
	path := newestLog(t, folder)
	whole, err := os.ReadFile(path)
	must(t, err)
	starts := offsets(t, path)
	var bits []int64
	for _, start := range starts[:len(starts)-1] {
		for bit := range int64(64) { // test a flip of each bit in the record's length prefix
			bits = append(bits, 8*start+bit)
		}
	}
	for at := int64(0); at < starts[len(starts)-1]; at += 7 {
		bits = append(bits, 8*at+at%8)
	}
	want := []string{"a", "b", zeros, "last"}
	refused := 0
	for _, bit := range bits {
		damaged := bytes.Clone(whole)
		damaged[bit/8] ^= 1 << (bit % 8)
		must(t, os.WriteFile(path, damaged, 0o600))
		s, found, err := open(t, folder)
		if err != nil {
			refused++
			continue
		}
		must(t, s.close())
		if !slices.Equal(texts(found.entries), want) || found.hard.GetTerm() != 1 {
			t.Fatalf("bit %d: %d entries, term %d", bit, len(found.entries), found.hard.GetTerm())
		}
	}
	if refused < len(bits)/2 {
		t.Errorf("only %d of %d damaged logs were refused", refused, len(bits))
	}
	must(t, os.WriteFile(path, whole, 0o600))
	s, _, err := open(t, folder)
	must(t, err)
	must(t, s.close())
}

// A partly written record was never synced, so it is truncated and does not count as damage.
func TestTornLastRecordIsTruncatedOnOpen(t *testing.T) {
	smallFiles(t, 1<<14)
	folder := written(t, ready(1, 1, "a", "b"))
	path := newestLog(t, folder)
	whole, err := os.ReadFile(path)
	must(t, err)
	s, _, err := open(t, folder)
	must(t, err)
	before, err := os.ReadFile(filepath.Join(folder, "lock"))
	must(t, err)
	end := offsets(t, path)
	must(t, s.save(ready(1, 3, string(bytes.Repeat([]byte("c"), 3000)))))
	must(t, s.close())
	longer, err := os.ReadFile(path)
	must(t, err)
	// Tear the record at each sector boundary, because a disk writes whole sectors.
	at := end[len(end)-1]
	for sectors := range int64(6) {
		length := 512*(at/512+1+sectors) - at
		torn := bytes.Clone(whole)
		copy(torn[at:], longer[at:at+length])
		must(t, os.WriteFile(path, torn, 0o600))
		must(t, os.WriteFile(filepath.Join(folder, "lock"), before, 0o600))
		s, found, err := open(t, folder)
		if err != nil {
			t.Fatalf("opening a log whose last record was torn after %d bytes: %v", length, err)
		}
		if !slices.Equal(texts(found.entries), []string{"a", "b"}) {
			t.Errorf("with the last record torn after %d bytes, the entries are %q; want a and b",
				length, texts(found.entries))
		}
		must(t, s.close())
	}
}

func TestOverwrittenEntriesDoNotCountAsDamage(t *testing.T) {
	first := ready(1, 1, "a", "b", "c")
	first.HardState.Commit = ref(uint64(1))
	folder := written(t, first, ready(2, 2, "B"))
	s, found, err := open(t, folder)
	must(t, err)
	if !slices.Equal(texts(found.entries), []string{"a", "B"}) {
		t.Error(texts(found.entries))
	}
	must(t, s.close())
}

// Older releases wrote no sync mark (the record of the last sync). Their data directories must
// still open.
func TestStoreOpensALogThatHasNoRecordOfTheLastSync(t *testing.T) {
	folder := written(t, ready(1, 1, "a"))
	must(t, os.Remove(filepath.Join(folder, "lock")))
	s, found, err := open(t, folder)
	must(t, err)
	if !slices.Equal(texts(found.entries), []string{"a"}) {
		t.Error(texts(found.entries))
	}
	must(t, s.close())
}

// The store records its last sync in a mark file, but does not sync that file each time. After a
// power loss, the mark file can therefore hold any of its recent earlier values.
func TestLogOpensWithAnOutdatedRecordOfTheLastSync(t *testing.T) {
	smallFiles(t, 1<<14)
	noVote := &raft.Ready{HardState: &raftpb.HardState{Term: ref(uint64(2))}}
	shorter := ready(3, 2, "B")
	shorter.HardState.Commit = ref(uint64(1))
	received := &raft.Ready{Snapshot: snapshotAt(9, 4, nil), HardState: ready(4, 9, "").HardState}
	all := []*raft.Ready{ready(1, 1, "a", "b", "c"), noVote, ready(2, 4, "d"), shorter, received}
	folder := written(t)
	path := filepath.Join(folder, "lock")
	s, _, err := open(t, folder)
	must(t, err)
	var marks [][]byte
	for _, rd := range all {
		before, err := os.ReadFile(path)
		must(t, err)
		marks = append(marks, before)
		must(t, s.save(rd))
		// A power loss could bring back any older version of the mark file. `marks` collects those
		// versions, and the loop below opens the store with each one. But the store syncs the mark
		// file when a Ready overwrites entries or has a snapshot. The older versions cannot come
		// back after that, so forget them.
		if len(rd.Entries) > 0 && rd.Entries[0].GetIndex() == 2 || rd.Snapshot != nil {
			marks = nil
		}
		must(t, s.close())
		newest, err := os.ReadFile(path)
		must(t, err)
		for _, older := range append(marks, newest) {
			must(t, os.WriteFile(path, older, 0o600))
			s, _, err = open(t, folder)
			must(t, err)
			must(t, s.close())
		}
		s, _, err = open(t, folder)
		must(t, err)
	}
	must(t, s.close())
}

// After a failed save, the kernel may drop the write without putting it on disk, although reads
// still return the data. So the store must write the Ready again.
func TestAReadyIsWrittenAgainAfterItsSaveFailed(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "new", "data")
	s, _, err := open(t, folder)
	must(t, err)
	defer s.close()
	memory := raft.NewMemoryStorage()
	first, second := ready(1, 1, "a", "b"), ready(1, 3, "c")
	must(t, s.save(first))
	must(t, memory.Append(first.Entries))
	must(t, memory.SetHardState(first.HardState))
	end := slices.Max(offsets(t, newestLog(t, folder)))
	must(t, s.write(second)) // simulates a save whose final sync failed
	s.isBroken = true
	must(t, s.reopen(memory, second))
	if now := slices.Max(offsets(t, newestLog(t, folder))); now != end || s.isBroken {
		t.Errorf("the log ends at %d, not %d", now, end)
	}
	must(t, s.save(second))
	must(t, s.close())
	s, found, err := open(t, folder)
	must(t, err)
	if !slices.Equal(texts(found.entries), []string{"a", "b", "c"}) {
		t.Error(texts(found.entries))
	}
	must(t, s.close())
}

func snapshotAt(index, term uint64, data []byte) *raftpb.Snapshot {
	return &raftpb.Snapshot{Data: data, Metadata: &raftpb.SnapshotMetadata{
		Index: &index, Term: &term, ConfState: &raftpb.ConfState{Voters: []uint64{1}},
	}}
}

// Disk usage stays a small multiple of the state's size, however much was written.
func TestPurgeDeletesOldSnapshotsAndLogFiles(t *testing.T) {
	smallFiles(t, 1<<16)
	folder := written(t)
	s, _, err := open(t, folder)
	must(t, err)
	value := string(make([]byte, 10_000))
	for i := range uint64(200) {
		must(t, s.save(ready(1, i+1, value)))
		if i%20 == 19 {
			snapshot := snapshotAt(i+1, 1, []byte(fmt.Sprint("state at ", i+1)))
			must(t, s.writeSnapshot(snapshot))
			must(t, s.recordSnapshot(snapshot.Metadata))
			must(t, s.purge())
		}
	}
	must(t, s.close())
	var size int64
	must(t, filepath.Walk(folder, func(_ string, info os.FileInfo, err error) error {
		size += info.Size()
		return err
	}))
	if size > 600_000 {
		t.Errorf("%d bytes stay of 2,000,000", size)
	}
	// The older of two snapshots is used when the newer one is damaged.
	for _, want := range []uint64{200, 180} {
		s, found, err := open(t, folder)
		must(t, err)
		index := found.snapshot.GetMetadata().GetIndex()
		if index != want || index+uint64(len(found.entries)) != 200 {
			t.Errorf("got snapshot index %d and %d entries; want snapshot index %d and a log "+
				"ending at 200", index, len(found.entries), want)
		}
		must(t, s.close())
		snaps, err := filepath.Glob(filepath.Join(folder, "snap", "*.snap"))
		must(t, err)
		must(t, os.WriteFile(slices.Max(snaps), []byte("damaged"), 0o600))
	}
}

// Entries that a snapshot replaced do not reappear after a restart.
func TestEntriesReplacedByASnapshotDoNotReappearAfterRestart(t *testing.T) {
	rd := &raft.Ready{Snapshot: snapshotAt(2, 5, nil), HardState: &raftpb.HardState{
		Term: ref(uint64(5)), Vote: ref(uint64(1)), Commit: ref(uint64(2)),
	}}
	folder := written(t, ready(1, 1, "a", "b", "c", "d"), rd)
	s, found, err := open(t, folder)
	must(t, err)
	if found.snapshot.GetMetadata().GetIndex() != 2 || len(found.entries) > 0 {
		t.Errorf("%q follow the snapshot", texts(found.entries))
	}
	must(t, s.close())
}

func TestSecondOpenOfADirectoryFails(t *testing.T) {
	folder := written(t)
	s, _, err := open(t, folder)
	must(t, err)
	defer s.close()
	if _, _, err := open(t, folder); err != errInUse {
		t.Error(err)
	}
}
