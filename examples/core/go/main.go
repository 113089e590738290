// This example runs a single-member group that keeps its log in the directory "data". It proposes a
// greeting and prints all committed entries. After a restart, those include the greetings of
// earlier runs.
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
		// Propose blocks until there is a leader.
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
				log.Fatal(err) // Messages must not be sent after a failed write.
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

// send would deliver messages to the other members, which pass them to node.Step. This group has no
// other members, so send does nothing.
func send([]*raftpb.Message) {}
