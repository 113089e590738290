package raft

import (
	"context"
	"sync"

	inner "go.etcd.io/raft/v3/internal/v37"
	pb "go.etcd.io/raft/v3/raftpb"
)

// node adapts a Node of version 3.7 to the API of 3.6. Methods whose types are the same in both
// versions come from the embedded Node. The remaining methods convert their arguments and results.
type node struct {
	inner.Node
	limits  limits
	readies chan Ready
	// `stop` is closed by Stop. `done` is closed when the goroutine that forwards Readies exits.
	stop, done chan struct{}
	once       sync.Once
}

func StartNode(c *Config, peers []Peer) Node {
	return start(c, func(config *inner.Config) inner.Node {
		return inner.StartNode(config, each(peers, innerPeer))
	})
}

func RestartNode(c *Config) Node { return start(c, inner.RestartNode) }

func start(c *Config, newInner func(*inner.Config) inner.Node) Node {
	config := innerConfig(c)
	n := &node{
		Node: newInner(config), readies: make(chan Ready),
		stop: make(chan struct{}), done: make(chan struct{}),
	}
	keepDefaults(c, config)
	n.limits = limits{c.MaxInflightMsgs, c.MaxInflightBytes}
	go n.forward()
	return n
}

// forward converts each Ready of the wrapped 3.7 node to version 3.6, and sends it on this node's
// Ready channel.
func (n *node) forward() {
	defer close(n.done)
	for {
		select {
		case rd := <-n.Node.Ready():
			select {
			case n.readies <- outerReady(rd):
			case <-n.stop:
				return
			}
		case <-n.stop:
			return
		}
	}
}

func (n *node) Stop() {
	n.once.Do(func() { close(n.stop) })
	<-n.done
	n.Node.Stop()
}

func (n *node) Ready() <-chan Ready { return n.readies }
func (n *node) Status() Status      { return n.limits.outerStatus(n.Node.Status()) }

func (n *node) Step(ctx context.Context, m pb.Message) error {
	return n.Node.Step(ctx, innerMessage(&m))
}

func (n *node) ProposeConfChange(ctx context.Context, cc pb.ConfChangeI) error {
	proposal, err := innerProposal(cc)
	if err != nil {
		return err
	}
	return n.Node.Step(ctx, proposal)
}

func (n *node) ApplyConfChange(cc pb.ConfChangeI) *pb.ConfState {
	return outerConfState(n.Node.ApplyConfChange(innerConfChange(cc)))
}

func (n *node) ReportSnapshot(id uint64, status SnapshotStatus) {
	n.Node.ReportSnapshot(id, inner.SnapshotStatus(status))
}
