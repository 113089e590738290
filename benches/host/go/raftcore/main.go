// Command raftcore runs one member of a replicated counter, built on raftcore's Go host.
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"

	"github.com/raftcore/raftcore/bindings/go/host"

	"github.com/raftcore/raftcore/benches/host/load"
)

type counter struct{ load.Counter }

func (c *counter) Apply([]byte, host.At) ([]byte, error) {
	return binary.LittleEndian.AppendUint64(nil, c.Add(1)), nil
}
func (c *counter) Query([]byte) []byte { return binary.LittleEndian.AppendUint64(nil, c.Load()) }

type node struct {
	*host.Host
	group *host.Group
	state *counter
}

func (n node) Leads() bool {
	status, err := n.group.Status()
	return err == nil && status.Leader == status.Host
}

func (n node) Write(command []byte) error {
	_, err := n.group.Propose(context.Background(), command)
	return err
}

func (n node) StartWrite(command []byte) func() error {
	pending := n.group.ProposeAsync(context.Background(), command)
	return func() error {
		_, err := pending.Wait(context.Background())
		return err
	}
}

// WriteDuringElection needs no retry: the host keeps a write until there is a leader.
func (n node) WriteDuringElection(command []byte) error { return n.Write(command) }

func (n node) StartRead() func() error {
	pending := n.group.ReadAsync(context.Background(), nil)
	return func() error {
		_, err := pending.Wait(context.Background())
		return err
	}
}

func (n node) Read() error {
	_, err := n.group.Read(context.Background(), nil)
	return err
}

func (n node) Applied() uint64 { return n.state.Load() }
func (n node) Close()          { _ = n.Host.Close() }

func main() {
	id, folder, port := load.Arguments()
	options := host.Options{
		ID: id, Members: map[uint64]string{}, Logger: slog.New(slog.DiscardHandler),
	}
	for member := range uint64(3) {
		options.Members[member+1] = fmt.Sprintf("127.0.0.1:%d", port+member+1)
	}
	state := &counter{}
	h, group, err := host.Start(folder, options, state)
	if err != nil {
		panic(err)
	}
	load.Serve(node{h, group, state})
}
