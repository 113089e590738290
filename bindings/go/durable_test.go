package raft

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

func openStorage(t testing.TB, path string) *DurableStorage {
	t.Helper()
	storage, err := OpenStorage(path, &FolderOptions{Logger: discard, SegmentBytes: 1 << 20,
		ReserveBytes: 1 << 20})
	must(t, err)
	t.Cleanup(func() { _ = storage.Close() })
	return storage
}

func openFolder(t testing.TB, path string) *Folder {
	t.Helper()
	folder, err := OpenFolder(path, &FolderOptions{Logger: discard, SegmentBytes: 1 << 20,
		ReserveBytes: 1 << 20})
	must(t, err)
	t.Cleanup(func() { _ = folder.Close() })
	return folder
}

// soleMember is the node of a single-member group, with its storage.
type soleMember struct {
	*RawNode
	storage *DurableStorage
	applied []string
}

func newLoner(t testing.TB, storage *DurableStorage) *soleMember {
	t.Helper()
	if _, conf, err := storage.InitialState(); err != nil {
		t.Fatal(err)
	} else if len(conf.GetVoters()) == 0 {
		must(t, storage.ApplySnapshot(membership(1)))
	}
	node, err := NewRawNode(testConfig(1, storage))
	must(t, err)
	t.Cleanup(node.Close)
	l := &soleMember{RawNode: node, storage: storage}
	must(t, node.Campaign())
	l.settle(t)
	return l
}

func (l *soleMember) settle(t testing.TB) {
	t.Helper()
	for l.HasReady() {
		rd := l.Ready()
		must(t, l.storage.Persist(rd))
		l.apply(rd.CommittedEntries)
		l.Advance(rd)
		must(t, l.Err())
	}
}

func (l *soleMember) apply(entries []*pb.Entry) {
	for _, e := range entries {
		if e.GetType() != pb.EntryNormal {
			l.ApplyConfChange(decoded(e))
		} else if len(e.GetData()) > 0 {
			l.applied = append(l.applied, string(e.Data))
		}
	}
}

func (l *soleMember) propose(t testing.TB, payloads ...string) {
	t.Helper()
	for _, payload := range payloads {
		must(t, l.Propose([]byte(payload)))
		l.settle(t)
	}
}

// close closes node and storage.
func (l *soleMember) close(t testing.TB) {
	t.Helper()
	l.Close()
	must(t, l.storage.Close())
}

func wantApplied(t testing.TB, l *soleMember, want ...string) {
	t.Helper()
	if !slices.Equal(l.applied, want) {
		t.Errorf("applied %q, expected %q", l.applied, want)
	}
}

func TestDurableStorageHasEveryMethodOfAMemoryStorage(t *testing.T) {
	ours, theirs := reflect.TypeFor[*DurableStorage](), reflect.TypeFor[*MemoryStorage]()
	for i := range theirs.NumMethod() {
		method := theirs.Method(i)
		same, found := ours.MethodByName(method.Name)
		if !found || same.Type.NumIn() != method.Type.NumIn() {
			t.Errorf("DurableStorage has no method %s, or its parameters differ from "+
				"MemoryStorage's", method.Name)
		}
	}
}

func TestPersistedReadiesSurviveARestart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a", "b")
	l := newLoner(t, openStorage(t, path))
	if l.storage.storage.Kept() {
		t.Error("a durable storage must not keep entry payloads in Go memory only")
	}
	l.propose(t, "one", "two")
	before := l.BasicStatus()
	l.close(t)

	l = newLoner(t, openStorage(t, path))
	l.propose(t, "three")
	wantApplied(t, l, "one", "two", "three")
	if after := l.BasicStatus(); after.GetTerm() != before.GetTerm()+1 {
		t.Errorf("term %d after %d", after.GetTerm(), before.GetTerm())
	}
}

// A program written for MemoryStorage stores the parts of a Ready with separate calls.
func TestSeparatelyStoredPartsOfAReadyAreDurable(t *testing.T) {
	path := t.TempDir()
	l := newLoner(t, openStorage(t, path))
	for i := range 3 {
		must(t, l.Propose(fmt.Appendf(nil, "%d", i)))
		for l.HasReady() {
			rd := l.Ready()
			must(t, l.storage.Append(rd.Entries))
			if !IsEmptyHardState(rd.HardState) {
				must(t, l.storage.SetHardState(rd.HardState))
			}
			l.Advance(rd)
			must(t, l.Err())
		}
	}
	l.close(t)
	l = newLoner(t, openStorage(t, path))
	wantApplied(t, l, "0", "1", "2")
}

// A crash between Append and SetHardState leaves entries of a later term than the hard state.
func TestNodeRestartsWithEntriesButNoHardState(t *testing.T) {
	path := t.TempDir()
	storage := openStorage(t, path)
	must(t, storage.ApplySnapshot(membership(1)))
	must(t, storage.Append([]*pb.Entry{{Index: ref(uint64(1)), Term: ref(uint64(3)),
		Data: []byte("one")}}))
	must(t, storage.Close())
	l := newLoner(t, openStorage(t, path))
	wantApplied(t, l, "one")
}

// A crash between ApplySnapshot and SetHardState leaves a snapshot beyond the commit index.
func TestNodeRestartsWithASnapshotButNoHardState(t *testing.T) {
	path := t.TempDir()
	storage := openStorage(t, path)
	snap := membership(1)
	snap.Metadata.Index, snap.Metadata.Term = ref(uint64(7)), ref(uint64(2))
	snap.Data = []byte("state")
	must(t, storage.ApplySnapshot(snap))
	must(t, storage.Close())
	l := newLoner(t, openStorage(t, path))
	l.propose(t, "after")
	wantApplied(t, l, "after")
	stored, err := l.storage.Snapshot()
	must(t, err)
	if string(stored.GetData()) != "state" || stored.GetMetadata().GetIndex() != 7 {
		t.Errorf("%v", stored)
	}
}

func TestPersistSyncsOnce(t *testing.T) {
	l := newLoner(t, openStorage(t, t.TempDir()))
	folder, err := l.storage.Folder()
	must(t, err)
	defer func() { must(t, folder.Close()) }()
	before, err := folder.Status()
	must(t, err)
	must(t, l.Propose([]byte("one")))
	rd := l.Ready()
	must(t, l.storage.Persist(rd))
	l.Advance(rd)
	rd = l.Ready() // This Ready changes only the commit index.
	must(t, l.storage.Persist(rd))
	l.Advance(rd)
	after, err := folder.Status()
	must(t, err)
	if rd.MustSync || after.Syncs != before.Syncs+1 {
		t.Errorf("%d syncs", after.Syncs-before.Syncs)
	}
}

func TestPersistRejectsAStaleReady(t *testing.T) {
	storage := openStorage(t, t.TempDir())
	entries := []*pb.Entry{{Index: ref(uint64(1)), Term: ref(uint64(1))}}
	if err := storage.Persist(Ready{Entries: entries}); !errors.Is(err, ErrStaleReady) {
		t.Errorf("without a node: %v", err)
	}
	l := newLoner(t, storage)
	must(t, l.Propose([]byte("one")))
	rd := l.Ready()
	must(t, storage.Persist(rd))
	must(t, storage.Persist(rd))
	l.Advance(rd)
	if err := storage.Persist(rd); !errors.Is(err, ErrStaleReady) {
		t.Errorf("after Advance: %v", err)
	}
	must(t, storage.Persist(Ready{}))
}

func TestTheLogCanBeCompactedOnlyAfterASnapshot(t *testing.T) {
	path := t.TempDir()
	l := newLoner(t, openStorage(t, path))
	for i := range 20 {
		l.propose(t, fmt.Sprint(i))
	}
	s := l.storage
	applied := l.BasicStatus().Applied
	if err := s.Compact(2); err == nil || !strings.Contains(err.Error(), "needs a newer snapshot") {
		t.Errorf("without a snapshot: %v", err)
	}
	_, err := s.CreateSnapshot(applied, nil, []byte("state"))
	must(t, err)
	must(t, s.Compact(applied-2))
	first, err := s.FirstIndex()
	must(t, err)
	last, err := s.LastIndex()
	must(t, err)
	if first != applied-1 || last != applied {
		t.Errorf("entries %d to %d, applied %d", first, last, applied)
	}
	entries, err := s.Entries(first, last+1, NoLimit)
	must(t, err)
	if len(entries) != 2 || string(entries[1].GetData()) != "19" {
		t.Errorf("%v", entries)
	}
	term, err := s.Term(last)
	must(t, err)
	if term != 1 {
		t.Errorf("term %d", term)
	}
	if _, err := s.Entries(1, 2, NoLimit); !errors.Is(err, ErrCompacted) {
		t.Errorf("a compacted entry: %v", err)
	}
	if _, err := s.Entries(last, last+2, NoLimit); !errors.Is(err, ErrUnavailable) {
		t.Errorf("reading an entry beyond the log: got %v, want ErrUnavailable", err)
	}
	l.propose(t, "after")
	l.close(t)

	s = openStorage(t, path)
	snap, err := s.Snapshot()
	must(t, err)
	if string(snap.GetData()) != "state" || snap.GetMetadata().GetIndex() != applied {
		t.Errorf("%v", snap)
	}
	c := testConfig(1, s)
	c.Applied = applied
	node, err := NewRawNode(c)
	must(t, err)
	defer node.Close()
	l = &soleMember{RawNode: node, storage: s}
	must(t, node.Campaign())
	l.settle(t)
	wantApplied(t, l, "after")
}

func TestRecordsWrittenWithAReadySurviveAReopen(t *testing.T) {
	path := t.TempDir()
	l := newLoner(t, openStorage(t, path))
	must(t, l.Propose([]byte("one")))
	rd := l.Ready()
	must(t, l.storage.Write(rd, Record{1, []byte("a")}, Record{2, []byte("b")}))
	folder, err := l.storage.Folder()
	must(t, err)
	must(t, folder.Sync())
	l.Advance(rd)
	l.settle(t)
	must(t, l.storage.Write(Ready{}, Record{Key: 1}, Record{3, []byte("c")}))
	must(t, l.storage.WriteMembership(l.BasicStatus().Applied, &pb.ConfState{
		Voters: []uint64{1}, Learners: []uint64{9}}))
	must(t, folder.Sync())
	must(t, folder.Close())
	l.close(t)

	storage := openStorage(t, path)
	for key, want := range map[uint64]string{1: "", 2: "b", 3: "c"} {
		value, err := storage.Record(key)
		must(t, err)
		if string(value) != want {
			t.Errorf("record %d is %q, expected %q", key, value, want)
		}
	}
	_, conf, err := storage.InitialState()
	must(t, err)
	if !slices.Equal(conf.GetLearners(), []uint64{9}) {
		t.Errorf("%v", conf)
	}
}

func TestOnlyOneNodeAtATimeCanUseAStorage(t *testing.T) {
	l := newLoner(t, openStorage(t, t.TempDir()))
	if _, err := NewRawNode(testConfig(1, l.storage)); !errors.Is(err, ErrStorageInUse) {
		t.Errorf("a second node: %v", err)
	}
	l.propose(t, "one")
	l.Close()
	l = newLoner(t, l.storage)
	wantApplied(t, l, "one")
}

func TestNodeKeepsRunningAfterItsStorageHandleIsClosed(t *testing.T) {
	path := t.TempDir()
	l := newLoner(t, openStorage(t, path))
	must(t, l.storage.Close())
	if err := l.storage.Close(); !errors.Is(err, ErrStorageClosed) {
		t.Errorf("closed twice: %v", err)
	}
	if _, err := l.storage.LastIndex(); !errors.Is(err, ErrStorageClosed) {
		t.Errorf("a closed storage: %v", err)
	}
	if _, err := NewRawNode(testConfig(1, l.storage)); !errors.Is(err, ErrStorageClosed) {
		t.Errorf("creating a node on a closed storage: got %v, want ErrStorageClosed", err)
	}
	l.propose(t, "one")
	if _, err := OpenStorage(path, nil); !errors.Is(err, ErrLocked) {
		t.Errorf("opening a folder that a node still uses: got %v, want ErrLocked", err)
	}
	l.Close()
	wantApplied(t, newLoner(t, openStorage(t, path)), "one")
}

// The application's goroutine persists each Ready while the Node's goroutine keeps running.
func TestNodeOnADurableStorageKeepsItsEntriesAcrossARestart(t *testing.T) {
	path := t.TempDir()
	for run := range 2 {
		storage := openStorage(t, path)
		node := StartNode(testConfig(1, storage), []Peer{{ID: 1}})
		want := []string{"0", "1"}[:run+1]
		var applied []string
		deadline := time.After(20 * time.Second)
		ticks := time.NewTicker(time.Millisecond)
		go func() { _ = node.Propose(t.Context(), fmt.Append(nil, run)) }()
		for len(applied) < len(want) {
			select {
			case <-ticks.C:
				node.Tick()
			case rd := <-node.Ready():
				must(t, storage.Persist(rd))
				for _, e := range rd.CommittedEntries {
					if e.GetType() != pb.EntryNormal {
						node.ApplyConfChange(decoded(e))
					} else if len(e.GetData()) > 0 {
						applied = append(applied, string(e.Data))
					}
				}
				node.Advance()
			case <-deadline:
				t.Fatalf("applied %q, expected %q", applied, want)
			}
		}
		if !slices.Equal(applied, want) {
			t.Errorf("applied %q, expected %q", applied, want)
		}
		ticks.Stop()
		node.Stop()
		must(t, storage.Close())
	}
}

// The append thread may either pass the whole Ready to Persist, or store the contents of its append
// message separately. The test covers both ways.
func TestAsyncStorageWritesOnADurableStorageSurviveARestart(t *testing.T) {
	for name, store := range map[string]func(*DurableStorage, Ready, *pb.Message) error{
		"whole": func(s *DurableStorage, rd Ready, _ *pb.Message) error { return s.Persist(rd) },
		"parts": func(s *DurableStorage, _ Ready, m *pb.Message) error {
			if err := s.Append(m.Entries); err != nil || m.Term == nil {
				return err
			}
			return s.SetHardState(&pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit})
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := t.TempDir()
			storage := openStorage(t, path)
			must(t, storage.ApplySnapshot(membership(1)))
			c := testConfig(1, storage)
			c.AsyncStorageWrites = true
			node, err := NewRawNode(c)
			must(t, err)
			defer node.Close()
			l := &soleMember{RawNode: node, storage: storage}
			must(t, node.Campaign())
			for i := range 10 {
				l.settleAsync(t, store)
				must(t, node.Propose(fmt.Append(nil, i)))
				must(t, node.Propose([]byte("x")))
			}
			l.settleAsync(t, store)
			if len(l.applied) != 20 || node.node.Unstored() > 1 {
				t.Errorf("applied %q with %d unstored Readies; "+
					"want 20 entries and at most 1 Ready", l.applied, node.node.Unstored())
			}
			l.close(t)
			again := newLoner(t, openStorage(t, path))
			wantApplied(t, again, l.applied...)
		})
	}
}

// settleAsync collects all Readies first, and then does the work of the storage threads.
func (l *soleMember) settleAsync(t *testing.T,
	store func(*DurableStorage, Ready, *pb.Message) error) {
	t.Helper()
	for l.HasReady() {
		var readies []Ready
		for l.HasReady() {
			readies = append(readies, l.Ready())
		}
		for _, rd := range readies {
			for _, m := range rd.Messages {
				switch m.GetTo() {
				case LocalAppendThread:
					must(t, store(l.storage, rd, m))
				case LocalApplyThread:
					l.apply(m.Entries)
				}
				for _, response := range m.Responses {
					if response.GetTo() == 1 {
						must(t, l.Step(response))
					}
				}
			}
		}
	}
}

func TestClosingAllStoragesReleasesTheirDataFolder(t *testing.T) {
	path := t.TempDir()
	must(t, openStorage(t, path).Close())
	must(t, openStorage(t, path).Close())
	if _, err := os.Stat(filepath.Join(path, "raftcore-log")); err != nil {
		t.Error(err)
	}
}
