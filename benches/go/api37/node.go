package api37

// This file has the member that is driven through channels.

import (
	"context"

	"go.etcd.io/raft/v3"
)

// ctx can be cancelled, as a service's contexts can. A library may have a shortcut for others.
var ctx, _ = context.WithCancel(context.Background())

// Node is a [harness.Node].
type Node struct {
	raft.Node
	Store Storage
}

func (n Node) Campaign()              { Must(n.Node.Campaign(ctx)) }
func (n Node) Propose(payload []byte) { Must(n.Node.Propose(ctx, payload)) }
func (n Node) Step(message Message)   { Must(n.Node.Step(ctx, message)) }
func (n Node) Compact(index uint64)   { Must(n.Store.Compact(index)) }

func (n Node) HandleReady(send func(uint64, Message), apply func(uint64, []byte)) {
	ready := <-n.Ready()
	Save(n.Store, ready.Entries, ready.HardState)
	for _, message := range ready.Messages {
		send(message.GetTo(), message)
	}
	for _, entry := range ready.CommittedEntries {
		apply(entry.GetIndex(), entry.GetData())
	}
	n.Advance()
}
