// Command raftcore runs one member of a replicated counter, built on raftcore's Go host.
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"

	"github.com/raftcore/raftcore/bindings/go/host"

	"github.com/raftcore/raftcore/benches/host/load"
)

type counter struct{ count uint64 }

func (c *counter) Apply([]byte, host.At) ([]byte, error) {
	c.count++
	return c.Query(nil), nil
}
func (c *counter) Query([]byte) []byte { return binary.LittleEndian.AppendUint64(nil, c.count) }
func (c *counter) Save(out io.Writer) error {
	return binary.Write(out, binary.LittleEndian, c.count)
}
func (c *counter) Restore(from io.Reader) error {
	return binary.Read(from, binary.LittleEndian, &c.count)
}

type node struct {
	*host.Host
	group *host.Group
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

func (n node) Read() error {
	_, err := n.group.Read(context.Background(), nil)
	return err
}

func (n node) Close() { _ = n.Host.Close() }

func main() {
	id, _ := strconv.ParseUint(os.Args[1], 10, 64)
	options := host.Options{
		ID: id, Members: map[uint64]string{}, Logger: slog.New(slog.DiscardHandler),
	}
	for member := range uint64(3) {
		options.Members[member+1] = fmt.Sprintf("127.0.0.1:%d", 7401+member)
	}
	h, group, err := host.Start(os.Args[2], options, &counter{})
	if err != nil {
		panic(err)
	}
	load.Serve(node{h, group})
}
