// raftcore is the benchmark program for raftcore's Go module. It differs from ../etcd37 in its
// batch call, and has a MemoryStorage unless it gets the argument storage=own.
package main

import (
	"math"
	"os"
	"slices"

	"github.com/raftcore/raftcore/benches/go/api37"
	"github.com/raftcore/raftcore/benches/go/harness"
	"github.com/raftcore/raftcore/bindings/go"
	pb "go.etcd.io/raft/v3/raftpb"
)

func newStorage(voters uint64) api37.Storage {
	if slices.Contains(os.Args, "storage=own") {
		return api37.OwnStorage(voters)
	}
	store, members := raft.NewMemoryStorage(), api37.Members(voters)
	// Set the group's initial members by applying a snapshot.
	snapshot := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{ConfState: members}}
	api37.Must(store.ApplySnapshot(snapshot))
	return store
}

func configure(id uint64, setup harness.Setup) (*raft.Config, api37.Storage) {
	store := newStorage(setup.Voters)
	config := &raft.Config{
		ID: id, ElectionTick: setup.ElectionTicks, HeartbeatTick: setup.HeartbeatTicks,
		Storage: store, MaxSizePerMsg: setup.MaxMessageBytes,
		MaxCommittedSizePerReady: math.MaxUint64, MaxInflightMsgs: setup.MaxInflight,
		CheckQuorum: setup.Lease, CoalesceAppends: slices.Contains(os.Args, "coalesce=1"),
		AsyncStorageWrites: setup.Async, Logger: api37.Quiet,
	}
	if setup.Lease {
		config.ReadOnlyOption = raft.ReadOnlyLeaseBased
	}
	return config, store
}

type member struct {
	api37.Member
	node *raft.RawNode
}

func start(id uint64, setup harness.Setup) *member {
	config, store := configure(id, setup)
	node, err := raft.NewRawNode(config)
	api37.Must(err)
	return &member{api37.Member{RawNode: node, ID: id, Store: store, Async: setup.Async}, node}
}

func (m *member) ProposeMany(payloads [][]byte) { api37.Must(m.node.ProposeMany(payloads)) }

func newMember(id uint64, setup harness.Setup) harness.Member[api37.Message] {
	return start(id, setup)
}

func newNode(id uint64, setup harness.Setup) harness.Node[api37.Message] {
	config, store := configure(id, setup)
	return api37.Node{Node: raft.RestartNode(config), Store: store}
}

func main() {
	if slices.Contains(os.Args, "form=bytes") {
		asIs := func(encoded []byte) []byte { return encoded }
		harness.Main(&harness.Library[[]byte]{New: newBytesMember, Encode: asIs})
		return
	}
	harness.Main(&harness.Library[api37.Message]{
		New: newMember, NewNode: newNode, Encode: api37.Encode,
	})
}
