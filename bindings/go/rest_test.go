package raft

import (
	"runtime"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// heapOfNodesAtRest returns the Go heap bytes per idle node, over many groups of three. Each group
// has committed large entries, compacted its log, and exchanged heartbeats.
func heapOfNodesAtRest(t *testing.T, lib library) uint64 {
	t.Helper()
	const groups = 100
	var all []*testGroup
	before := heapInUse()
	for range groups {
		c := newCrowd(t, lib, 3, false)
		for range 20 {
			check(t, c.nodes[0].Propose(make([]byte, 10_000)))
			c.settle(t)
		}
		for _, storage := range c.storages {
			last, err := storage.LastIndex()
			must(t, err)
			_, err = storage.CreateSnapshot(last, &pb.ConfState{Voters: []uint64{1, 2, 3}}, nil)
			must(t, err)
			must(t, storage.Compact(last))
		}
		for range 3 * 100 { // enough ticks for three heartbeats
			c.nodes[0].Tick()
			c.settle(t)
		}
		all = append(all, c)
	}
	after := heapInUse()
	runtime.KeepAlive(all)
	return (after - min(before, after)) / (3 * groups)
}

func heapInUse() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

// An idle node keeps no reference to earlier messages and entries.
func TestIdleNodeUsesNoMoreHeapThanEtcdRaft(t *testing.T) {
	bytes := map[string]uint64{}
	for _, lib := range libraries() {
		bytes[lib.name] = heapOfNodesAtRest(t, lib)
	}
	t.Logf("Go heap bytes per idle node: %v", bytes)
	if bytes["raftcore"] > bytes["upstream"] {
		t.Errorf("an idle node uses %d bytes of heap, more than the %d of etcd's raft",
			bytes["raftcore"], bytes["upstream"])
	}
}
