// Command hashicorp runs one member of a replicated counter, built on hashicorp/raft and raft-wal.
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"github.com/raftcore/raftcore/benches/host/load"
)

const timeout = 10 * time.Second

type counter struct{ count uint64 }

func (c *counter) Apply(*raft.Log) any {
	c.count++
	return c.count
}
func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return &counter{c.count}, nil }
func (c *counter) Restore(from io.ReadCloser) error {
	return errors.Join(binary.Read(from, binary.LittleEndian, &c.count), from.Close())
}
func (c *counter) Persist(sink raft.SnapshotSink) error {
	if err := binary.Write(sink, binary.LittleEndian, c.count); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}
func (c *counter) Release() {}

type node struct {
	*raft.Raft
	log *wal.WAL
}

func address(id int) string { return fmt.Sprintf("127.0.0.1:%d", 21200+id) }

func open(id int, folder string) (*node, error) {
	log, err := wal.Open(folder)
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStore(folder, 2, io.Discard)
	if err != nil {
		return nil, err
	}
	network, err := raft.NewTCPTransport(address(id), nil, 3, timeout, io.Discard)
	if err != nil {
		return nil, err
	}
	options := raft.DefaultConfig()
	options.LocalID = raft.ServerID(strconv.Itoa(id))
	options.LogOutput = io.Discard
	member, err := raft.NewRaft(options, &counter{}, log, log, snapshots, network)
	if err != nil {
		return nil, err
	}
	var members raft.Configuration
	for id := 1; id <= 3; id++ {
		members.Servers = append(members.Servers, raft.Server{
			ID: raft.ServerID(strconv.Itoa(id)), Address: raft.ServerAddress(address(id)),
		})
	}
	return &node{member, log}, member.BootstrapCluster(members).Error()
}

func (n *node) Leads() bool                { return n.State() == raft.Leader }
func (n *node) Write(command []byte) error { return n.Apply(command, timeout).Error() }

// Read only verifies that this member is still the leader. It reads no data, because hashicorp/raft
// has no call that reads the state machine.
func (n *node) Read() error { return n.VerifyLeader().Error() }
func (n *node) Close()      { _ = errors.Join(n.Shutdown().Error(), n.log.Close()) }

func main() {
	id, _ := strconv.Atoi(os.Args[1])
	n, err := open(id, os.Args[2])
	if err != nil {
		panic(err)
	}
	load.Serve(n)
}
