package trace

// Tests the errors that make a member panic.

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// supervisor is a logger whose Panicf signals the test and then ends only the calling goroutine.
type supervisor struct {
	raft.Logger
	noticed chan struct{}
}

func (s supervisor) Panicf(string, ...any) {
	close(s.noticed)
	runtime.Goexit()
}

// callsPanicf runs act with the Config of a member with empty storage, and reports whether the
// logger's Panicf is called.
func callsPanicf(act func(c *raft.Config)) bool {
	s, c := supervisor{quiet, make(chan struct{})}, emptyMember()
	c.Logger = s
	go act(c)
	select {
	case <-s.noticed:
		return true
	case <-time.After(20 * time.Second):
		return false
	}
}

func panics(act func()) (did bool) {
	defer func() { did = recover() != nil }()
	act()
	return false
}

func emptyMember() *raft.Config {
	return &raft.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1, MaxInflightMsgs: 8,
		Storage: raft.NewMemoryStorage(), Logger: quiet}
}

type unreadable struct{ raft.Storage }

func (unreadable) LastIndex() (uint64, error) { return 0, errors.New("the disk has failed") }

type compacted struct{ raft.Storage }

func (compacted) Entries(_, _, _ uint64) ([]entry, error) { return nil, raft.ErrCompacted }

func TestPanics(t *testing.T) {
	trace(func(*rand.Rand) {
		// This heartbeat has commit index 9, which implies that the member once acknowledged nine
		// entries. The member's log is empty, as after a disk loss.
		heartbeat := func() message { return newMessage(pb.MsgHeartbeat, 2, 1, 3, 9) }
		show("a RawNode has lost its disk", callsPanicf(func(c *raft.Config) {
			_ = must(raft.NewRawNode(c)).Step(heartbeat())
		}))
		show("a Node has lost its disk", callsPanicf(func(c *raft.Config) {
			_ = raft.RestartNode(c).Step(context.Background(), heartbeat())
		}))
		show("Advance with asynchronous writes", callsPanicf(func(c *raft.Config) {
			c.AsyncStorageWrites = true
			must(raft.NewRawNode(c)).Advance(raft.Ready{})
		}))
		show("a Node cannot read its committed entries", callsPanicf(func(c *raft.Config) {
			storage := raft.NewMemoryStorage()
			check(storage.Append([]entry{newEntry(1, 1, pb.EntryNormal, nil)}))
			check(storage.SetHardState(newHardState(1, 0, 1)))
			c.Storage = compacted{storage}
			raft.RestartNode(c)
		}))
		for index := range uint64(4) {
			panicsAt := func(act func(s *raft.MemoryStorage)) bool {
				s := raft.NewMemoryStorage()
				check(s.Append([]entry{newEntry(1, 1, pb.EntryNormal, nil)}))
				return panics(func() { act(s) })
			}
			next := []entry{newEntry(index, 1, pb.EntryNormal, nil)}
			show("Append at", index, panicsAt(func(s *raft.MemoryStorage) { _ = s.Append(next) }))
			show("Compact", index, panicsAt(func(s *raft.MemoryStorage) { _ = s.Compact(index) }))
			show("CreateSnapshot", index,
				panicsAt(func(s *raft.MemoryStorage) { _, _ = s.CreateSnapshot(index, nil, nil) }))
			show("Entries before", index+1,
				panicsAt(func(s *raft.MemoryStorage) { _, _ = s.Entries(1, index+1, 0) }))
		}
		show("no peers", panics(func() { raft.StartNode(emptyMember(), nil) }))
		show("a bad configuration", panics(func() { _, _ = raft.NewRawNode(&raft.Config{}) }),
			panics(func() { raft.RestartNode(&raft.Config{ID: 1}) }))
		show("an unreadable storage", panics(func() {
			c := emptyMember()
			c.Storage = unreadable{c.Storage}
			raft.RestartNode(c)
		}))
	})
}
