// Command dragonboat runs one member of a replicated counter, built on dragonboat and its log store
// Tan. Usage: dragonboat [-groups] ID FOLDER PORT. With -groups, it runs many groups, like
// benches/host/groups.rs.
package main

import (
	"flag"
	"fmt"
	"io"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/statemachine"

	"github.com/raftcore/raftcore/benches/host/load"
)

const timeout = 10 * time.Second

// counter is a concurrent state machine, which gets its entries in batches and needs no lock.
type counter struct{ *load.Counter }

func (c counter) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	for i := range entries {
		load.SleepIfAsked(entries[i].Cmd)
		entries[i].Result.Value = c.ApplyEntry(entries[i].Cmd)
	}
	return entries, nil
}
func (c counter) Lookup(query any) (any, error) {
	load.SleepIfAsked(query.([]byte))
	return c.Load(), nil
}
func (c counter) PrepareSnapshot() (any, error) { return c.Copy(), nil }
func (c counter) SaveSnapshot(
	prepared any, out io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{},
) error {
	return prepared.(*load.Counter).Save(out)
}
func (c counter) RecoverFromSnapshot(
	from io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{},
) error {
	return c.Restore(from)
}
func (c counter) Close() error { return nil }

type node struct {
	*dragonboat.NodeHost
	id, port uint64
	// hasMany is true if the node runs many groups.
	hasMany bool
	// first is the state of group 1, and session is the session for writes to that group.
	first   load.Counter
	session *client.Session
}

func (n *node) address(id uint64) string { return fmt.Sprintf("127.0.0.1:%d", n.port+id) }

func (n *node) start(folder string) (err error) {
	options := config.NodeHostConfig{
		NodeHostDir: folder, RTTMillisecond: 100, RaftAddress: n.address(n.id),
	}
	if n.hasMany {
		// The log store Tan allocates 64 MiB of disk for each group, so keep the default, Pebble.
		// With 1,000 groups on two cores, two workers and log shards measure as well as four, and
		// better than one or the default 16. With one, a slow Update would also stall all groups.
		options.Expert.Engine = config.EngineConfig{
			ExecShards: 2, CommitShards: 2, ApplyShards: 2, SnapshotShards: 1, CloseShards: 1,
		}
		options.Expert.LogDB = config.GetDefaultLogDBConfig()
		options.Expert.LogDB.Shards = 2
	} else {
		options.Expert.LogDBFactory = tan.Factory
		// One group needs only one worker of each kind.
		options.Expert.Engine = config.EngineConfig{
			ExecShards: 1, CommitShards: 1, ApplyShards: 1, SnapshotShards: 1, CloseShards: 1,
		}
	}
	if n.NodeHost, err = dragonboat.NewNodeHost(options); err != nil || n.hasMany {
		return err
	}
	return n.Open(1)
}

func (n *node) Open(group uint64) error {
	members := map[uint64]dragonboat.Target{1: n.address(1), 2: n.address(2), 3: n.address(3)}
	state := &load.Counter{}
	if group == 1 {
		state, n.session = &n.first, n.GetNoOPSession(group)
	}
	create := func(_, _ uint64) statemachine.IConcurrentStateMachine { return counter{state} }
	return n.StartConcurrentReplica(members, false, create, config.Config{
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

// finish waits for a request, calls `then` if it succeeded, and releases the request. Unlike
// SyncPropose and SyncRead, this needs no context with a timer for each call.
func finish(request *dragonboat.RequestState, err error, then func() error) error {
	if err != nil {
		return err
	}
	defer request.Release()
	if result := <-request.AppliedC(); !result.Completed() {
		return fmt.Errorf("the request did not complete: %+v", result)
	}
	return then()
}

func (n *node) startWrite(session *client.Session, command []byte) func() error {
	request, err := n.Propose(session, command, timeout)
	return func() error { return finish(request, err, func() error { return nil }) }
}

func (n *node) startQuery(group uint64, query []byte) func() error {
	request, err := n.ReadIndex(group, timeout)
	return func() error {
		return finish(request, err, func() error {
			_, err := n.ReadLocalNode(request, query)
			return err
		})
	}
}

func (n *node) WriteTo(group uint64, command []byte) error {
	return n.startWrite(n.GetNoOPSession(group), command)()
}

func (n *node) WriteDuringElection(command []byte) error {
	load.Retry(func() error { return n.Write(command) })
	return nil
}

func (n *node) ReadLocally() error {
	_, err := n.StaleRead(1, []byte(nil))
	return err
}

func (n *node) Query(group uint64, query []byte) error { return n.startQuery(group, query)() }
func (n *node) StartWrite(command []byte) func() error { return n.startWrite(n.session, command) }
func (n *node) StartRead() func() error                { return n.startQuery(1, nil) }
func (n *node) Write(command []byte) error             { return n.StartWrite(command)() }
func (n *node) Read() error                            { return n.Query(1, nil) }
func (n *node) Leads() bool                            { return n.Leader(1) == n.id }
func (n *node) Applied() uint64                        { return n.first.Load() }

func main() {
	for _, name := range []string{
		"raft", "rsm", "transport", "grpc", "dragonboat", "logdb", "raftpb", "config", "tan",
		"utils", "settings", "order",
	} {
		logger.GetLogger(name).SetLevel(logger.ERROR)
	}
	hasMany := flag.Bool("groups", false, "open groups on request")
	id, folder, port := load.Arguments()
	n := &node{id: id, port: port, hasMany: *hasMany}
	if err := n.start(folder); err != nil {
		panic(err)
	}
	load.PackedInFlight = 2 // measures better than one
	load.Serve(n)
}
