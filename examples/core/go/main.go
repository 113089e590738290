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
			if !raft.IsEmptySnap(rd.Snapshot) {
				log.Fatal("this program never compacts its log, and cannot restore a snapshot")
			}
			if err := storage.Persist(rd); err != nil {
				log.Fatal(err) // Messages must not be sent after a failed write.
			}
			send(rd.Messages)
			for _, entry := range rd.CommittedEntries {
				apply(node, entry)
			}
			node.Advance()
		}
	}
}

func apply(node raft.Node, entry *raftpb.Entry) {
	switch data := entry.GetData(); {
	case entry.GetType() == raftpb.EntryConfChange:
		node.ApplyConfChange(decode(data, &raftpb.ConfChange{}))
	case entry.GetType() == raftpb.EntryConfChangeV2: // An empty one leaves a joint configuration.
		node.ApplyConfChange(decode(data, &raftpb.ConfChangeV2{}))
	case len(data) > 0: // A new leader's first entry is empty.
		fmt.Printf("%s\n", data)
	}
}

func decode[M proto.Message](data []byte, message M) M {
	if err := proto.Unmarshal(data, message); err != nil {
		log.Fatal(err)
	}
	return message
}

// send would deliver messages to the other members, which pass them to node.Step. This group has no
// other members, so send does nothing.
func send([]*raftpb.Message) {}
