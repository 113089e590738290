// A user's program: the only member of a group elects itself, and prints its role.
package main

import (
	"fmt"
	"log"

	raft "github.com/raftcore/raftcore/bindings/go"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	storage := raft.NewMemoryStorage()
	node, err := raft.NewRawNode(&raft.Config{
		ID: 1, ElectionTick: 10, HeartbeatTick: 1, Storage: storage,
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
	})
	must(err)
	must(node.Bootstrap([]raft.Peer{{ID: 1}}))
	for range 50 {
		node.Tick()
		for node.HasReady() {
			ready := node.Ready()
			must(storage.Append(ready.Entries))
			node.Advance(ready)
		}
	}
	fmt.Println(node.BasicStatus().RaftState)
}
