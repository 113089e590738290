// etcd37 is the benchmark program for go.etcd.io/raft/v3, version 3.7.
package main

import (
	"math"

	"github.com/raftcore/raftcore/benches/go/api37"
	"github.com/raftcore/raftcore/benches/go/harness"
	"go.etcd.io/raft/v3"
)

func configure(id uint64, setup harness.Setup) (*raft.Config, api37.Storage) {
	store := api37.OwnStorage(setup.Voters)
	config := &raft.Config{
		ID: id, ElectionTick: setup.ElectionTicks, HeartbeatTick: setup.HeartbeatTicks,
		Storage: store, MaxSizePerMsg: setup.MaxMessageBytes,
		MaxCommittedSizePerReady: math.MaxUint64, MaxInflightMsgs: setup.MaxInflight,
		CheckQuorum: setup.Lease, AsyncStorageWrites: setup.Async, Logger: api37.Quiet,
	}
	if setup.Lease {
		config.ReadOnlyOption = raft.ReadOnlyLeaseBased
	}
	return config, store
}

func newMember(id uint64, setup harness.Setup) harness.Member[api37.Message] {
	config, store := configure(id, setup)
	node, err := raft.NewRawNode(config)
	api37.Must(err)
	return &api37.Member{RawNode: node, ID: id, Store: store, Async: setup.Async}
}

func newNode(id uint64, setup harness.Setup) harness.Node[api37.Message] {
	config, store := configure(id, setup)
	return api37.Node{Node: raft.RestartNode(config), Store: store}
}

func main() {
	harness.Main(&harness.Library[api37.Message]{
		New: newMember, NewNode: newNode, Encode: api37.Encode,
	})
}
