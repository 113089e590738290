package raft

import (
	"bytes"
	"errors"
	"io"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// stream writes contents as a snapshot.
func stream(t *testing.T, s *DurableStorage, about *pb.Snapshot, contents io.Reader) *pb.Snapshot {
	t.Helper()
	writer, err := s.WriteSnapshot(about)
	must(t, err)
	defer func() { must(t, writer.Close()) }()
	_, err = io.Copy(writer, contents)
	must(t, err)
	snap, err := writer.Finish()
	must(t, err)
	if !IsSnapshotReference(snap) {
		t.Error("the snapshot's data holds the contents, want a reference to the snapshot file")
	}
	return snap
}

func contentsOf(t *testing.T, s *DurableStorage, snap *pb.Snapshot) []byte {
	t.Helper()
	reader, err := s.OpenSnapshot(snap)
	must(t, err)
	defer func() { must(t, reader.Close()) }()
	contents, err := io.ReadAll(reader)
	must(t, err)
	return contents
}

// The leader streams its application state into a snapshot. A lagging member must receive that
// snapshot.
func TestSnapshotIsStreamedToAMemberThatIsBehind(t *testing.T) {
	state := bytes.Repeat([]byte("state "), 100_000)
	leader := newLoner(t, openStorage(t, t.TempDir()))
	leader.propose(t, "one", "two")
	must(t, leader.ProposeConfChange(&pb.ConfChange{
		Type: pb.ConfChangeAddLearnerNode.Enum(), NodeId: ref(uint64(2))}))
	leader.settle(t)
	applied := leader.BasicStatus().Applied
	about := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &applied}}
	must(t, leader.storage.StoreSnapshot(stream(t, leader.storage, about, bytes.NewReader(state))))
	must(t, leader.storage.Compact(applied))

	path := t.TempDir()
	follower := openStorage(t, path)
	node, err := NewRawNode(testConfig(2, follower))
	must(t, err)
	defer node.Close()
	received := false
	for range 100 {
		leader.Tick()
		for leader.HasReady() {
			rd := leader.Ready()
			must(t, leader.storage.Persist(rd))
			for _, m := range rd.Messages {
				if m.GetType() == pb.MsgSnap {
					contents := contentsOf(t, leader.storage, m.Snapshot)
					m.Snapshot = stream(t, follower, m.Snapshot, bytes.NewReader(contents))
				}
				must(t, node.Step(m))
			}
			leader.Advance(rd)
		}
		for node.HasReady() {
			rd := node.Ready()
			must(t, follower.Persist(rd))
			if rd.Snapshot != nil {
				received = bytes.Equal(contentsOf(t, follower, rd.Snapshot), state)
			}
			for _, m := range rd.Messages {
				must(t, leader.Step(m))
			}
			node.Advance(rd)
			must(t, node.Err())
		}
	}
	if !received {
		t.Fatal("the snapshot did not arrive whole")
	}
	if s := node.BasicStatus(); s.GetCommit() < applied {
		t.Errorf("the member's commit index is %d, want at least the snapshot's index %d",
			s.GetCommit(), applied)
	}
	node.Close()
	must(t, follower.Close())
	follower = openStorage(t, path)
	snap, err := follower.Snapshot()
	must(t, err)
	if !bytes.Equal(contentsOf(t, follower, snap), state) {
		t.Error("after a restart the snapshot is different")
	}
}

func TestSeekInASnapshotMovesToTheRequestedOffset(t *testing.T) {
	l := newLoner(t, openStorage(t, t.TempDir()))
	about := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: ref(l.BasicStatus().Applied)}}
	snap := stream(t, l.storage, about, bytes.NewReader([]byte("0123456789")))
	reader, err := l.storage.OpenSnapshot(snap)
	must(t, err)
	for _, c := range []struct {
		offset int64
		whence int
		at     int64
		rest   string
	}{
		{7, io.SeekStart, 7, "789"},
		{-2, io.SeekCurrent, 8, "89"},
		{-4, io.SeekEnd, 6, "6789"},
		{99, io.SeekStart, 10, ""},
	} {
		at, err := reader.Seek(c.offset, c.whence)
		must(t, err)
		rest, err := io.ReadAll(reader)
		must(t, err)
		if at != c.at || string(rest) != c.rest {
			t.Errorf("%+v: %q at %d", c, rest, at)
		}
	}
	if _, err := reader.Seek(-1, io.SeekStart); err == nil {
		t.Error("Seek to a negative offset succeeded, want an error")
	}
	must(t, reader.Close())
	if _, err := reader.Read(make([]byte, 1)); !errors.Is(err, ErrStorageClosed) {
		t.Errorf("Read on a closed reader returned %v, want ErrStorageClosed", err)
	}
}

func TestReplacedSnapshotCannotBeOpenedOrStoredAgain(t *testing.T) {
	l := newLoner(t, openStorage(t, t.TempDir()))
	var old *pb.Snapshot
	for _, text := range []string{"old", "new"} {
		l.propose(t, text)
		about := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: ref(l.BasicStatus().Applied)}}
		snap := stream(t, l.storage, about, bytes.NewReader([]byte(text)))
		must(t, l.storage.StoreSnapshot(snap))
		must(t, l.storage.sync())
		if old == nil {
			old = snap
		}
	}
	if _, err := l.storage.OpenSnapshot(old); !errors.Is(err, ErrUnknownSnapshot) {
		t.Errorf("a replaced snapshot: %v", err)
	}
	if err := l.storage.StoreSnapshot(old); err == nil {
		t.Error("StoreSnapshot accepted a snapshot that a newer one has replaced")
	}
	if IsSnapshotReference(&pb.Snapshot{Data: []byte("state")}) {
		t.Error("IsSnapshotReference is true for ordinary snapshot data")
	}
}

func TestSnapshotBufferMayBePartOfAStructWithPointers(t *testing.T) {
	holder := &struct {
		other  *int
		buffer [5]byte
	}{new(int), [5]byte([]byte("state"))}
	leader := newLoner(t, openStorage(t, t.TempDir()))
	leader.propose(t, "one")
	about := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: ref(leader.BasicStatus().Applied)}}
	// A bytes.Reader passes its own slice to Write without copying it. So the C library gets a
	// pointer into holder, a struct that also contains a Go pointer.
	snap := stream(t, leader.storage, about, bytes.NewReader(holder.buffer[:]))
	must(t, leader.storage.StoreSnapshot(snap))
	reader, err := leader.storage.OpenSnapshot(snap)
	must(t, err)
	defer reader.Close()
	_, err = io.ReadFull(reader, holder.buffer[:])
	must(t, err)
}
