// A group of one member that keeps its log in the folder data. It proposes a greeting and prints
// what is committed: after a restart, also what it proposed before.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

func main() {
	storage, err := raft.OpenStorage("data", nil)
	if err != nil {
		log.Fatal(err)
	}
	node := raft.StartNode(&raft.Config{
		ID:              1,
		ElectionTick:    10,
		HeartbeatTick:   1,
		Storage:         storage,
		MaxSizePerMsg:   1 << 20,
		MaxInflightMsgs: 256,
	}, []raft.Peer{{ID: 1}})
	go func() {
		// Waits until there is a leader.
		if err := node.Propose(context.Background(), []byte("hello")); err != nil {
			log.Fatal(err)
		}
	}()
	for ticks := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-ticks:
			node.Tick()
		case rd := <-node.Ready():
			if err := storage.Persist(rd); err != nil {
				log.Fatal(err) // No message of this Ready may be sent.
			}
			send(rd.Messages)
			for _, entry := range rd.CommittedEntries {
				if entry.GetType() == raftpb.EntryConfChange {
					var change raftpb.ConfChange
					if proto.Unmarshal(entry.GetData(), &change) == nil {
						node.ApplyConfChange(&change)
					}
				} else if len(entry.GetData()) > 0 {
					fmt.Printf("%s\n", entry.GetData())
				}
			}
			node.Advance()
		}
	}
}

// send passes messages to other members, whose programs call node.Step with them. This group has
// none.
func send([]*raftpb.Message) {}
