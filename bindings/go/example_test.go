package raft_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

var quiet = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}

// server holds a Raft node and the application state that belongs to it.
type server struct {
	node    raft.Node
	storage *raft.DurableStorage
	ticker  *time.Ticker
	applied chan string
}

func (s *server) run(ctx context.Context) {
	for {
		select {
		case <-s.ticker.C:
			s.node.Tick()
		case rd := <-s.node.Ready():
			if !raft.IsEmptySnap(rd.Snapshot) {
				log.Fatal("this server never compacts its log, and cannot restore a snapshot")
			}
			if err := s.storage.Persist(rd); err != nil {
				log.Fatal(err) // The Ready is not durable, so none of its messages may be sent.
			}
			s.send(rd.Messages)
			for _, entry := range rd.CommittedEntries {
				s.process(entry)
			}
			s.node.Advance()
		case <-ctx.Done():
			return
		}
	}
}

func (s *server) send([]*raftpb.Message) {}

func (s *server) process(entry *raftpb.Entry) {
	switch data := entry.GetData(); {
	case entry.GetType() == raftpb.EntryConfChange:
		s.node.ApplyConfChange(decode(data, &raftpb.ConfChange{}))
	case entry.GetType() == raftpb.EntryConfChangeV2: // An empty one leaves a joint configuration.
		s.node.ApplyConfChange(decode(data, &raftpb.ConfChangeV2{}))
	case len(data) > 0:
		s.applied <- string(data)
	}
}

func decode[M proto.Message](data []byte, message M) M {
	if err := proto.Unmarshal(data, message); err != nil {
		log.Fatal(err)
	}
	return message
}

func Example() {
	path, err := os.MkdirTemp("", "raft")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(path)
	storage, err := raft.OpenStorage(path, nil)
	if err != nil {
		log.Fatal(err)
	}
	defer storage.Close()
	node := raft.StartNode(&raft.Config{
		ID:              1,
		ElectionTick:    10,
		HeartbeatTick:   1,
		Storage:         storage,
		MaxSizePerMsg:   4096,
		MaxInflightMsgs: 256,
		Logger:          &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}, []raft.Peer{{ID: 1}})
	defer node.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	s := &server{node, storage, time.NewTicker(time.Millisecond), make(chan string)}
	go s.run(ctx)

	// Propose blocks until there is a leader.
	if err := node.Propose(ctx, []byte("hello")); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-s.applied)
	// Output: hello
}

// ANCHOR: diagnostics
func ExampleDiagnostics() {
	node := raft.StartNode(&raft.Config{ID: 1}, []raft.Peer{{ID: 1}})
	if err := node.(raft.Diagnostics).Err(); err != nil {
		fmt.Println("the node did not start:", err)
	}
	// Output: the node did not start: heartbeat tick must be greater than 0
}

// ANCHOR_END: diagnostics

// ANCHOR: groups
// persistAll makes the Readies of many groups durable with one write and one sync.
func persistAll(folder *raft.Folder, storages []*raft.DurableStorage, readies []raft.Ready) error {
	for i, rd := range readies {
		if err := storages[i].Write(rd); err != nil {
			return err
		}
	}
	return folder.Sync()
}

// ANCHOR_END: groups

func ExampleFolder() {
	path, err := os.MkdirTemp("", "raft")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(path)
	folder, err := raft.OpenFolder(path, nil)
	if err != nil {
		log.Fatal(err)
	}
	defer folder.Close()
	var storages []*raft.DurableStorage
	var readies []raft.Ready
	for group := range uint64(3) {
		storage, err := folder.CreateGroup(group, &raftpb.ConfState{Voters: []uint64{1}})
		if err != nil {
			log.Fatal(err)
		}
		defer storage.Close()
		node, err := raft.NewRawNode(&raft.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
			Storage: storage, MaxInflightMsgs: 256, Logger: quiet})
		if err != nil {
			log.Fatal(err)
		}
		defer node.Close()
		if err := node.Campaign(); err != nil {
			log.Fatal(err)
		}
		storages, readies = append(storages, storage), append(readies, node.Ready())
	}
	before, _ := folder.Status()
	if err := persistAll(folder, storages, readies); err != nil {
		log.Fatal(err)
	}
	after, _ := folder.Status()
	fmt.Println(after.Groups, "groups,", after.Syncs-before.Syncs, "sync")
	// Output: 3 groups, 1 sync
}

// ownLog is a Raft log that the application stores itself, for example in a table of its database.
type ownLog struct {
	memory *raft.MemoryStorage
	write  func(raft.Ready) error
}

// save writes a Ready to the application's own log first, and then to the MemoryStorage that the
// node reads.
func (l *ownLog) save(rd raft.Ready) error {
	if err := l.write(rd); err != nil { // Write in one transaction, and sync if rd.MustSync is set.
		return err
	}
	if !raft.IsEmptySnap(rd.Snapshot) {
		if err := l.memory.ApplySnapshot(rd.Snapshot); err != nil {
			return err
		}
	}
	if !raft.IsEmptyHardState(rd.HardState) {
		if err := l.memory.SetHardState(rd.HardState); err != nil {
			return err
		}
	}
	return l.memory.Append(rd.Entries)
}

func ExampleMemoryStorage() {
	own := ownLog{raft.NewMemoryStorage(), func(rd raft.Ready) error {
		fmt.Println("written:", len(rd.Entries), "entries")
		return nil
	}}
	node, err := raft.NewRawNode(&raft.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
		Storage: own.memory, MaxInflightMsgs: 256, Logger: quiet})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	if err := node.Bootstrap([]raft.Peer{{ID: 1}, {ID: 2}}); err != nil {
		log.Fatal(err)
	}
	rd := node.Ready()
	if err := own.save(rd); err != nil {
		log.Fatal(err)
	}
	node.Advance(rd)
	// Output: written: 2 entries
}
