// Command dragonboat runs one member of a replicated counter, built on dragonboat and its log store
// Tan. Usage: dragonboat ID FOLDER. With a third argument, PORT, it runs many groups, like
// benches/host/groups.rs.
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/statemachine"

	"github.com/raftcore/raftcore/benches/host/load"
)

const timeout = 10 * time.Second

type counter struct{ count uint64 }

func (c *counter) Update(entry statemachine.Entry) (statemachine.Result, error) {
	load.SleepIfAsked(entry.Cmd)
	c.count++
	return statemachine.Result{Value: c.count}, nil
}
func (c *counter) Lookup(query any) (any, error) {
	load.SleepIfAsked(query.([]byte))
	return c.count, nil
}
func (c *counter) SaveSnapshot(
	out io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{},
) error {
	return binary.Write(out, binary.LittleEndian, c.count)
}
func (c *counter) RecoverFromSnapshot(
	from io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{},
) error {
	return binary.Read(from, binary.LittleEndian, &c.count)
}
func (c *counter) Close() error { return nil }

type node struct {
	*dragonboat.NodeHost
	id, port uint64
	// hasMany is true if the node runs many groups.
	hasMany bool
}

func (n *node) address(id uint64) string { return fmt.Sprintf("127.0.0.1:%d", n.port+id) }

func (n *node) start(folder string) (err error) {
	options := config.NodeHostConfig{
		NodeHostDir: folder, RTTMillisecond: 100, RaftAddress: n.address(n.id),
	}
	// The log store Tan allocates 64 MiB of disk for each group. With many groups, keep
	// dragonboat's default store, Pebble.
	if !n.hasMany {
		options.Expert.LogDBFactory = tan.Factory
	}
	if n.NodeHost, err = dragonboat.NewNodeHost(options); err != nil || n.hasMany {
		return err
	}
	return n.Open(1)
}

func (n *node) Open(group uint64) error {
	members := map[uint64]dragonboat.Target{1: n.address(1), 2: n.address(2), 3: n.address(3)}
	create := func(_, _ uint64) statemachine.IStateMachine { return &counter{} }
	return n.StartReplica(members, false, create, config.Config{
		ReplicaID: n.id, ShardID: group, ElectionRTT: 10, HeartbeatRTT: 1, CheckQuorum: true,
		Quiesce: n.hasMany,
	})
}

func (n *node) ID() uint64 { return n.id }

func (n *node) Leader(group uint64) uint64 {
	if leader, _, isKnown, err := n.GetLeaderID(group); isKnown && err == nil {
		return leader
	}
	return 0
}

func (n *node) WriteTo(group uint64, command []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := n.SyncPropose(ctx, n.GetNoOPSession(group), command)
	return err
}

func (n *node) Query(group uint64, query []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := n.SyncRead(ctx, group, query)
	return err
}

func (n *node) Leads() bool                { return n.Leader(1) == n.id }
func (n *node) Write(command []byte) error { return n.WriteTo(1, command) }
func (n *node) Read() error                { return n.Query(1, nil) }

func main() {
	for _, name := range []string{
		"raft", "rsm", "transport", "grpc", "dragonboat", "logdb", "raftpb", "config", "tan",
		"utils", "settings", "order",
	} {
		logger.GetLogger(name).SetLevel(logger.ERROR)
	}
	n := &node{port: 21100, hasMany: len(os.Args) > 3}
	n.id, _ = strconv.ParseUint(os.Args[1], 10, 64)
	if n.hasMany {
		n.port, _ = strconv.ParseUint(os.Args[3], 10, 64)
	}
	if err := n.start(os.Args[2]); err != nil {
		panic(err)
	}
	load.Serve(n)
}
