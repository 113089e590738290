package raft

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

func TestFolderCreatesListsAndDeletesGroups(t *testing.T) {
	path := t.TempDir()
	folder := openFolder(t, path)
	for _, id := range []uint64{7, 3, 5} {
		storage, err := folder.CreateGroup(id, &pb.ConfState{Voters: []uint64{id}})
		must(t, err)
		must(t, storage.Close())
	}
	if _, err := folder.CreateGroup(3, nil); !errors.Is(err, ErrGroupExists) {
		t.Errorf("created twice: %v", err)
	}
	if _, err := folder.OpenGroup(4); !errors.Is(err, ErrUnknownGroup) {
		t.Errorf("an unknown group: %v", err)
	}
	must(t, folder.DeleteGroup(5))
	must(t, folder.Sync())
	must(t, folder.Close())
	if _, err := folder.Groups(); !errors.Is(err, ErrStorageClosed) {
		t.Errorf("a closed folder: %v", err)
	}

	folder = openFolder(t, path)
	groups, err := folder.Groups()
	must(t, err)
	if !slices.Equal(groups, []uint64{3, 7}) {
		t.Errorf("groups %v", groups)
	}
	storage, err := folder.OpenGroup(7)
	must(t, err)
	_, conf, err := storage.InitialState()
	must(t, err)
	if !slices.Equal(conf.GetVoters(), []uint64{7}) {
		t.Errorf("%v", conf)
	}
	node, err := NewRawNode(testConfig(7, storage))
	must(t, err)
	if err := folder.DeleteGroup(7); !errors.Is(err, ErrStorageInUse) {
		t.Errorf("deleting a group that a node uses: got %v, want ErrStorageInUse", err)
	}
	node.Close()
	must(t, folder.DeleteGroup(7))
	must(t, storage.Close())
}

func TestOneSyncMakesTheReadiesOfManyGroupsDurable(t *testing.T) {
	const count = 50
	path := t.TempDir()
	folder := openFolder(t, path)
	var groups []*soleMember
	for id := range uint64(count) {
		storage, err := folder.CreateGroup(id, &pb.ConfState{Voters: []uint64{1}})
		must(t, err)
		groups = append(groups, newLoner(t, storage))
	}
	before, err := folder.Status()
	must(t, err)
	readies := make([]Ready, count)
	for i, l := range groups {
		must(t, l.Propose(fmt.Append(nil, i)))
		readies[i] = l.Ready()
		must(t, l.storage.Write(readies[i], Record{1, fmt.Append(nil, i)}))
	}
	must(t, folder.Sync())
	after, err := folder.Status()
	must(t, err)
	if after.Syncs != before.Syncs+1 || after.Groups != count || after.IsSpaceShort ||
		after.BytesWritten <= before.BytesWritten || after.Segments == 0 {
		t.Errorf("%+v, then %+v", before, after)
	}
	for i, l := range groups {
		l.Advance(readies[i])
		must(t, l.Err())
		l.close(t)
	}
	must(t, folder.Close())

	folder = openFolder(t, path)
	for id := range uint64(count) {
		storage, err := folder.OpenGroup(id)
		must(t, err)
		wantApplied(t, newLoner(t, storage), fmt.Sprint(id))
		value, err := storage.Record(1)
		must(t, err)
		if string(value) != fmt.Sprint(id) {
			t.Errorf("after reopening, group %d has the wrong record value %q", id, value)
		}
	}
}

func TestEachKindOfInvalidFolderHasADistinctError(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(t *testing.T, path string)
		want  error
	}{
		"foreign": {func(t *testing.T, path string) {
			must(t, os.RemoveAll(path))
			must(t, os.Mkdir(path, 0o700))
			must(t, os.WriteFile(filepath.Join(path, "data.db"), []byte("x"), 0o600))
		}, ErrForeignFolder},
		"missing file": {func(t *testing.T, path string) {
			must(t, os.Remove(filepath.Join(path, "raftcore-log")))
		}, ErrMissingFile},
		"damaged": {func(t *testing.T, path string) {
			file, err := os.OpenFile(filepath.Join(path, "0000000001.log"), os.O_RDWR, 0)
			must(t, err)
			_, err = file.WriteAt([]byte("damage"), 30)
			must(t, err)
			must(t, file.Close())
		}, ErrDamaged},
		"newer": {func(t *testing.T, path string) {
			text := "raftcore-log 999 identity "
			sum := crc32.Checksum([]byte(text), crc32.MakeTable(crc32.Castagnoli))
			must(t, os.WriteFile(filepath.Join(path, "raftcore-log"),
				fmt.Appendf(nil, "%s%08x\n", text, sum), 0o600))
		}, ErrNewerFormat},
		"a file": {func(t *testing.T, path string) {
			must(t, os.RemoveAll(path))
			must(t, os.WriteFile(path, nil, 0o600))
		}, syscall.ENOTDIR},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "log")
			l := newLoner(t, openStorage(t, path))
			l.propose(t, "one")
			l.close(t)
			c.spoil(t, path)
			_, err := OpenStorage(path, &FolderOptions{Logger: discard})
			if !errors.Is(err, c.want) || !strings.Contains(err.Error(), path) {
				t.Errorf("%v, expected %v", err, c.want)
			}
		})
	}
	if _, err := OpenFolder("a\x00b", nil); err == nil {
		t.Error("OpenFolder accepted a path that contains a zero byte")
	}
}

// lines is a logger that records warnings.
type lines struct {
	Logger
	mu  sync.Mutex
	all []string
}

func (l *lines) Warning(v ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, fmt.Sprint(v...))
}

func TestAWriteInterruptedByACrashIsReportedOnOpen(t *testing.T) {
	path := t.TempDir()
	l := newLoner(t, openStorage(t, path))
	l.propose(t, "one")
	log := filepath.Join(path, "0000000001.log")
	before, err := os.ReadFile(log)
	must(t, err)
	l.propose(t, strings.Repeat("x", 5000))
	l.close(t)
	after, err := os.ReadFile(log)
	must(t, err)
	// Keep only the first sector of the last write and zero the rest, as a power loss could.
	sector := 0
	for i := 0; i < len(after); i += 512 {
		if string(after[i:i+512]) != string(before[i:i+512]) {
			sector = i
			break
		}
	}
	copy(after[sector+512:], make([]byte, len(after)-sector-512))
	must(t, os.WriteFile(log, after, 0o600))

	logger := &lines{Logger: discard}
	storage, err := OpenStorage(path, &FolderOptions{Logger: logger})
	must(t, err)
	folder, err := storage.Folder()
	must(t, err)
	status, err := folder.Status()
	must(t, err)
	must(t, folder.Close())
	if status.UnfinishedWrites != 1 || len(logger.all) != 1 {
		t.Errorf("%d unfinished writes, lines %q", status.UnfinishedWrites, logger.all)
	}
	l = newLoner(t, storage)
	wantApplied(t, l, "one")
	l.close(t)
}
