package trace

import (
	"context"
	"fmt"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// driver is the interface of the methods that RawNode and Node have in common.
type driver interface {
	Tick()
	Campaign() error
	Propose(data []byte) error
	ProposeConfChange(cc pb.ConfChangeI) error
	ApplyConfChange(cc pb.ConfChangeI) *pb.ConfState
	Step(m message) error
	ReadIndex(context []byte)
	TransferLeader(to uint64)
	ForgetLeader() error
	ReportUnreachable(id uint64)
	ReportSnapshot(id uint64, status raft.SnapshotStatus)
	Advance(rd raft.Ready)
	Status() raft.Status
	// take returns the next Ready, if there is one.
	take() (raft.Ready, bool)
	stop()
}

// starter creates a member. With peers, the member bootstraps a group; without peers, it restarts
// or joins an existing group.
type starter func(c *raft.Config, peers []raft.Peer) driver

type rawNode struct{ *raft.RawNode }

func startRawNode(c *raft.Config, peers []raft.Peer) driver {
	rn := must(raft.NewRawNode(c))
	if peers != nil {
		check(rn.Bootstrap(peers))
	}
	return rawNode{rn}
}

func (rn rawNode) take() (raft.Ready, bool) {
	if !rn.HasReady() {
		return raft.Ready{}, false
	}
	return rn.Ready(), true
}

func (rawNode) stop() {}

func (rn rawNode) showProgress() {
	status := rn.BasicStatus()
	show("BasicStatus", status)
	rn.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		if status.RaftState != raft.StateLeader {
			// Differs from raftcore: on a non-leader, etcd's raft reports stale progress values,
			// which date from the node's last change of term or role. So compare only State and
			// IsLearner.
			p = tracker.Progress{State: p.State, IsLearner: p.IsLearner}
		}
		show(fmt.Sprint("WithProgress ", id), kind, p)
	})
}

type node struct{ raft.Node }

func startNode(c *raft.Config, peers []raft.Peer) driver {
	if peers != nil {
		return node{raft.StartNode(c, peers)}
	}
	return node{raft.RestartNode(c)}
}

// call runs act with a timeout in virtual time. The timeout ends Node methods that would block,
// such as Propose while there is no leader.
func call(act func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	defer synctest.Wait()
	return act(ctx)
}

func (n node) Campaign() error     { return call(n.Node.Campaign) }
func (n node) ForgetLeader() error { return call(n.Node.ForgetLeader) }
func (n node) Advance(raft.Ready)  { n.Node.Advance() }

func (n node) Tick() {
	n.Node.Tick()
	synctest.Wait()
}

func (n node) Propose(data []byte) error {
	return call(func(ctx context.Context) error { return n.Node.Propose(ctx, data) })
}

func (n node) ProposeConfChange(cc pb.ConfChangeI) error {
	return call(func(ctx context.Context) error { return n.Node.ProposeConfChange(ctx, cc) })
}

func (n node) Step(m message) error {
	return call(func(ctx context.Context) error { return n.Node.Step(ctx, m) })
}

func (n node) ReadIndex(request []byte) {
	check(call(func(ctx context.Context) error { return n.Node.ReadIndex(ctx, request) }))
}

func (n node) TransferLeader(to uint64) {
	n.TransferLeadership(context.Background(), n.Status().Lead, to)
}

func (n node) take() (raft.Ready, bool) {
	synctest.Wait()
	select {
	case rd := <-n.Ready():
		synctest.Wait()
		return rd, true
	default:
		return raft.Ready{}, false
	}
}

func (n node) stop() {
	n.Stop()
	n.Stop()
	n.Tick()
	_, hasReady := n.take()
	show("after Stop", n.Propose(nil), n.Campaign(), n.Status().ID, hasReady,
		n.ApplyConfChange(newChangeV2(0)) == nil)
}
