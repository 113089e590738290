// Command hashicorp runs one member of a replicated counter, built on hashicorp/raft and raft-wal.
// Usage: hashicorp ID FOLDER PORT.
package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"github.com/raftcore/raftcore/benches/host/load"
)

const (
	timeout = 10 * time.Second
	// cachedEntries is the size of the LogCache, which saves the leader from reading back the
	// entries that it sends and applies.
	cachedEntries = 4096
)

type counter struct{ *load.Counter }

func (c *counter) Apply(entry *raft.Log) any { return c.ApplyEntry(entry.Data) }

// ApplyBatch makes the counter a [raft.BatchingFSM].
func (c *counter) ApplyBatch(entries []*raft.Log) []any {
	results := make([]any, len(entries))
	for i, entry := range entries {
		if entry.Type == raft.LogCommand {
			results[i] = c.Apply(entry)
		}
	}
	return results
}
func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return &counter{c.Copy()}, nil }
func (c *counter) Restore(from io.ReadCloser) error {
	return errors.Join(c.Counter.Restore(from), from.Close())
}
func (c *counter) Persist(sink raft.SnapshotSink) error {
	if err := c.Save(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}
func (c *counter) Release() {}

type node struct {
	*raft.Raft
	log   *wal.WAL
	state *counter
}

func open(id uint64, folder string, port uint64) (*node, error) {
	address := func(id uint64) string { return fmt.Sprintf("127.0.0.1:%d", port+id) }
	log, err := wal.Open(folder)
	if err != nil {
		return nil, err
	}
	cache, err := raft.NewLogCache(cachedEntries, log)
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStore(folder, 2, io.Discard)
	if err != nil {
		return nil, err
	}
	// Without pipelining the batches are larger, and a write costs less.
	network, err := raft.NewTCPTransportWithConfig(address(id), nil, &raft.NetworkTransportConfig{
		MaxPool: 3, Timeout: timeout, MaxRPCsInFlight: 1,
	})
	if err != nil {
		return nil, err
	}
	options := raft.DefaultConfig()
	options.LocalID = raft.ServerID(fmt.Sprint(id))
	options.LogOutput = io.Discard
	options.BatchApplyCh = true
	options.MaxAppendEntries = 1024 // the largest value allowed
	state := &counter{&load.Counter{}}
	member, err := raft.NewRaft(options, state, cache, log, snapshots, network)
	if err != nil {
		return nil, err
	}
	var members raft.Configuration
	for id := uint64(1); id <= 3; id++ {
		members.Servers = append(members.Servers, raft.Server{
			ID: raft.ServerID(fmt.Sprint(id)), Address: raft.ServerAddress(address(id)),
		})
	}
	return &node{member, log, state}, member.BootstrapCluster(members).Error()
}

// StartWrite passes no timeout, which would cost a timer and only limit the wait for the queue.
func (n *node) StartWrite(command []byte) func() error { return n.Apply(command, 0).Error }

// StartRead only verifies that this member is still the leader. It reads no data, because
// hashicorp/raft has no call that reads the state machine.
func (n *node) StartRead() func() error { return n.VerifyLeader().Error }

// ReadThroughLog shares a sync with the writes. The leader's loop takes calls of VerifyLeader one
// at a time between its syncs. On a slow disk they pile up, until the member loses its leadership.
func (n *node) ReadThroughLog() error { return n.Barrier(0).Error() }

func (n *node) WriteDuringElection(command []byte) error {
	load.Retry(func() error { return n.Write(command) })
	return nil
}

func (n *node) Write(command []byte) error { return n.Apply(command, 0).Error() }
func (n *node) Read() error                { return n.VerifyLeader().Error() }
func (n *node) Leads() bool                { return n.State() == raft.Leader }
func (n *node) Applied() uint64            { return n.state.Load() }
func (n *node) Close()                     { _ = errors.Join(n.Shutdown().Error(), n.log.Close()) }

func main() {
	n, err := open(load.Arguments())
	if err != nil {
		panic(err)
	}
	load.Serve(n)
}
