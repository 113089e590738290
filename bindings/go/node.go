package raft

import (
	"context"
	"errors"
	"sync"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Diagnostics has the extra methods that this package's [Node] offers beyond those of etcd's raft.
// Reach them with a type assertion:
//
//	node := raft.StartNode(config, peers)
//	if err := node.(raft.Diagnostics).Err(); err != nil { … }
type Diagnostics interface {
	// Err returns the error that stopped the node: either the node was created from invalid input,
	// or its storage failed in the middle of an operation. etcd's raft panics in these cases. Err
	// returns nil while the node runs and after Stop.
	Err() error
	// ProposeConfChangeOutcome is like ProposeConfChange, but also reports whether the change was
	// appended, forwarded to the leader, or replaced with an empty entry.
	ProposeConfChangeOutcome(ctx context.Context, cc pb.ConfChangeI) (ConfChangeOutcome, error)
}

// StartNode creates a node that bootstraps a group with the given peers as members. If the storage
// is a [DurableStorage] that already holds a group, StartNode behaves like RestartNode. If the
// input is invalid, the returned node is already stopped, and its Err method (see [Diagnostics])
// returns the error.
func StartNode(c *Config, peers []Peer) Node {
	if len(peers) == 0 {
		return stoppedNode(cannotStart(errors.New("no peers given; use RestartNode instead")))
	}
	rn, err := NewRawNode(c)
	if err != nil {
		return stoppedNode(err)
	}
	err = rn.Bootstrap(peers)
	if code, ok := err.(*CodeError); ok && code.Code == capi.StatusBootstrapped &&
		rn.durable != nil {
		rn.logger.Info("raft.node: the group is already bootstrapped, restarting it")
	} else if err != nil {
		rn.logger.Warningf("error occurred during starting a new node: %v", err)
	}
	return run(rn)
}

// RestartNode creates a node from the contents of its storage. If the input is invalid, the
// returned node is already stopped, and its Err method (see [Diagnostics]) returns the error.
func RestartNode(c *Config) Node {
	rn, err := NewRawNode(c)
	if err != nil {
		return stoppedNode(err)
	}
	return run(rn)
}

// RecoverNode is like RestartNode, and makes the node the only member of its group, after the
// quorum was lost permanently: see [RawNode.RecoverLostQuorum].
func RecoverNode(c *Config) Node {
	rn, err := NewRawNode(c)
	if err != nil {
		return stoppedNode(err)
	}
	if err := rn.RecoverLostQuorum(); err != nil {
		rn.Close()
		return stoppedNode(err)
	}
	return run(rn)
}

// proposal is a message that waits until there is a leader.
type proposal struct {
	message *pb.Message
	outcome *ConfChangeOutcome
	result  chan error
}

// change is a request to apply a membership change.
type change struct {
	cc     pb.ConfChangeI
	result chan *pb.ConfState
}

// node drives a RawNode from one goroutine. Its channels block in the same way as those of the Node
// in etcd's raft.
type node struct {
	proposals chan proposal
	messages  chan *pb.Message
	changes   chan change
	readies   chan Ready
	advances  chan struct{}
	ticks     chan struct{}
	statuses  chan chan Status
	stop      chan struct{}
	done      chan struct{}

	raw *RawNode

	mu  sync.Mutex
	err error
}

// The maximum number of ticks that are buffered while the node is busy.
const waitingTicks = 128

func newNode(rn *RawNode) *node {
	return &node{
		proposals: make(chan proposal),
		messages:  make(chan *pb.Message),
		changes:   make(chan change),
		readies:   make(chan Ready),
		advances:  make(chan struct{}),
		ticks:     make(chan struct{}, waitingTicks),
		statuses:  make(chan chan Status),
		stop:      make(chan struct{}),
		done:      make(chan struct{}),
		raw:       rn,
	}
}

func run(rn *RawNode) Node {
	n := newNode(rn)
	go n.run()
	return n
}

// stoppedNode returns a Node that has already stopped with the error err.
func stoppedNode(err error) Node {
	n := newNode(nil)
	n.err = err
	close(n.done)
	return n
}

// loop is the state of the node's goroutine.
type loop struct {
	*node
	leader uint64
	// The channel of proposals. It is nil while there is no leader, and after this node was
	// removed.
	proposals chan proposal
	// ready is the Ready that the application has not received yet. readies is the channel to send
	// it on, or nil if there is no such Ready.
	ready   Ready
	readies chan Ready
	// The channel for Advance calls. It is set when the application receives a Ready, and is nil
	// again after the application calls Advance.
	advances chan struct{}
}

func (n *node) run() {
	defer close(n.done)
	defer n.raw.Close()
	l := loop{node: n}
	for {
		state, err := n.raw.node.State()
		if err != nil || state.Faulted {
			n.fail(err)
			return
		}
		if state.Leader != l.leader {
			l.watchLeader(&state)
		}
		if l.readies == nil && l.advances == nil && n.raw.HasReady() {
			// Process pending messages and proposals before taking the Ready, because their effects
			// cannot be added to it afterwards.
			if stopped, took := l.poll(); stopped {
				return
			} else if took {
				continue
			}
			l.ready, l.readies = n.raw.Ready(), n.readies
		}
		if l.wait() {
			return
		}
	}
}

// fail records the error that stops the node.
func (n *node) fail(err error) {
	if err == nil {
		if _, err = n.raw.node.Ready(new(capi.Ready)); err == nil {
			err = ErrFaulted
		}
	}
	n.mu.Lock()
	n.err = translate(err)
	n.mu.Unlock()
	n.raw.logger.Errorf("raft.node: stopped: %v", n.err)
	n.raw.cannotContinue(n.err)
}

// watchLeader handles a change of leader. It logs the change, and enables proposals only while
// there is a leader.
func (l *loop) watchLeader(state *capi.State) {
	log := l.raw.logger
	switch {
	case state.Leader == None:
		log.Infof("raft.node: %x lost leader %x at term %d", state.ID, l.leader, state.Term)
		l.proposals = nil
	case l.leader == None:
		log.Infof("raft.node: %x elected leader %x at term %d", state.ID, state.Leader, state.Term)
		l.proposals = l.node.proposals
	default:
		log.Infof("raft.node: %x changed leader from %x to %x at term %d", state.ID, l.leader,
			state.Leader, state.Term)
		l.proposals = l.node.proposals
	}
	l.leader = state.Leader
}

// poll processes one pending message or proposal, if there is one.
func (l *loop) poll() (stopped, took bool) {
	select {
	case p := <-l.proposals:
		l.propose(p)
	case m := <-l.messages:
		_ = l.raw.take(m)
	case <-l.stop:
		return true, false
	default:
		return false, false
	}
	return false, true
}

// wait processes the next event. It returns true when the node must stop.
func (l *loop) wait() bool {
	select {
	case p := <-l.proposals:
		l.propose(p)
	case m := <-l.messages:
		_ = l.raw.take(m)
	case c := <-l.changes:
		c.result <- l.applyConfChange(c.cc)
	case <-l.ticks:
		l.raw.Tick()
	case l.readies <- l.ready:
		l.ready, l.readies = Ready{}, nil
		if !l.raw.async {
			l.advances = l.node.advances
		}
	case <-l.advances:
		l.raw.Advance(Ready{})
		l.advances = nil
	case answer := <-l.statuses:
		answer <- l.raw.Status()
	case <-l.stop:
		return true
	}
	return false
}

func (l *loop) propose(p proposal) {
	var err error
	switch to := p.message.GetTo(); {
	case p.outcome != nil:
		e := p.message.GetEntries()[0]
		*p.outcome, err = l.raw.proposeConfChange(e.GetType(), e.GetData())
	case to == None || to == l.raw.id:
		// As in etcd's raft, a proposal received from a peer is forwarded to the leader with this
		// node as its sender.
		err = l.raw.proposeEntries(p.message.GetEntries())
	default:
		err = l.raw.step(p.message)
	}
	if p.result != nil {
		p.result <- err
	}
}

// applyConfChange applies a membership change. If the change removes this node, proposals are no
// longer accepted.
func (l *loop) applyConfChange(cc pb.ConfChangeI) *pb.ConfState {
	before, _, _ := l.raw.node.Details()
	after := l.raw.ApplyConfChange(cc)
	id := l.raw.BasicStatus().ID
	if isMember(before, id) && !isMember(after, id) {
		l.proposals = nil
	}
	return after
}

func isMember(cs *pb.ConfState, id uint64) bool {
	for _, ids := range [...][]uint64{
		cs.GetVoters(), cs.GetVotersOutgoing(), cs.GetLearners(), cs.GetLearnersNext(),
	} {
		for _, member := range ids {
			if member == id {
				return true
			}
		}
	}
	return false
}

// Err implements [Diagnostics].
func (n *node) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.err
}

// Stop stops the node and waits until it has stopped. It may be called again.
func (n *node) Stop() {
	select {
	case n.stop <- struct{}{}:
	case <-n.done:
		return
	}
	<-n.done
}

// Tick never blocks: ticks are dropped while the node is too busy.
func (n *node) Tick() {
	select {
	case n.ticks <- struct{}{}:
	case <-n.done:
	default:
		n.raw.logger.Warningf("raft.node: dropped a tick because the node is too busy")
	}
}

func (n *node) Campaign(ctx context.Context) error {
	return n.step(ctx, &pb.Message{Type: pb.MsgHup.Enum()})
}

// Propose waits until there is a leader and the proposal is accepted or dropped.
func (n *node) Propose(ctx context.Context, data []byte) error {
	return n.propose(ctx, proposal{
		message: &pb.Message{Type: pb.MsgProp.Enum(), Entries: []*pb.Entry{{Data: data}}},
		result:  make(chan error, 1),
	})
}

// ProposeConfChange waits until there is a leader, but does not wait to learn whether the change
// was accepted.
func (n *node) ProposeConfChange(ctx context.Context, cc pb.ConfChangeI) error {
	message, err := confChangeMessage(cc)
	if err != nil {
		return err
	}
	return n.propose(ctx, proposal{message: message})
}

// ProposeConfChangeOutcome implements [Diagnostics].
func (n *node) ProposeConfChangeOutcome(ctx context.Context,
	cc pb.ConfChangeI) (ConfChangeOutcome, error) {
	message, err := confChangeMessage(cc)
	if err != nil {
		return ConfChangeOutcome{}, err
	}
	outcome := new(ConfChangeOutcome)
	p := proposal{message: message, outcome: outcome, result: make(chan error, 1)}
	if err := n.propose(ctx, p); err != nil {
		return ConfChangeOutcome{}, err
	}
	return *outcome, nil
}

func confChangeMessage(cc pb.ConfChangeI) (*pb.Message, error) {
	kind, data, err := pb.MarshalConfChange(cc)
	if err != nil {
		return nil, err
	}
	return &pb.Message{
		Type: pb.MsgProp.Enum(), Entries: []*pb.Entry{{Type: kind.Enum(), Data: data}},
	}, nil
}

// Step passes the node a message from a peer or from a storage thread. Some message types, such as
// MsgHup, are local: they never travel between nodes. Step ignores a message of a local type unless
// it comes from a storage thread.
func (n *node) Step(ctx context.Context, m *pb.Message) error {
	switch {
	case m == nil:
		return ErrNilMessage
	case IsLocalMsg(m.GetType()) && !IsLocalMsgTarget(m.GetFrom()):
		return nil
	}
	return n.step(ctx, m)
}

func (n *node) step(ctx context.Context, m *pb.Message) error {
	if m.GetType() == pb.MsgProp {
		return n.propose(ctx, proposal{message: m})
	}
	select {
	case n.messages <- m:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-n.done:
		return ErrStopped
	}
}

func (n *node) propose(ctx context.Context, p proposal) error {
	select {
	case n.proposals <- p:
	case <-ctx.Done():
		return ctx.Err()
	case <-n.done:
		return ErrStopped
	}
	if p.result == nil {
		return nil
	}
	select {
	case err := <-p.result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-n.done:
		return ErrStopped
	}
}

// Ready returns the channel of Readies. It is never closed.
func (n *node) Ready() <-chan Ready { return n.readies }

// Advance reports that the last Ready is done.
func (n *node) Advance() {
	select {
	case n.advances <- struct{}{}:
	case <-n.done:
	}
}

// ApplyConfChange applies a committed membership change and returns the new membership; nil when
// the node is stopped.
func (n *node) ApplyConfChange(cc pb.ConfChangeI) *pb.ConfState {
	c := change{cc: cc, result: make(chan *pb.ConfState, 1)}
	select {
	case n.changes <- c:
	case <-n.done:
		return nil
	}
	return <-c.result
}

func (n *node) Status() Status {
	answer := make(chan Status, 1)
	select {
	case n.statuses <- answer:
		return <-answer
	case <-n.done:
		return Status{}
	}
}

// inform passes a locally generated message to the node's goroutine, which steps it.
func (n *node) inform(ctx context.Context, m *pb.Message) {
	select {
	case n.messages <- m:
	case <-ctx.Done():
	case <-n.done:
	}
}

func (n *node) ReportUnreachable(id uint64) {
	n.inform(context.Background(), &pb.Message{Type: pb.MsgUnreachable.Enum(), From: &id})
}

func (n *node) ReportSnapshot(id uint64, status SnapshotStatus) {
	n.inform(context.Background(), &pb.Message{
		Type: pb.MsgSnapStatus.Enum(), From: &id, Reject: ref(status == SnapshotFailure),
	})
}

func (n *node) TransferLeadership(ctx context.Context, lead, transferee uint64) {
	n.inform(ctx, &pb.Message{Type: pb.MsgTransferLeader.Enum(), From: &transferee, To: &lead})
}

func (n *node) ForgetLeader(ctx context.Context) error {
	return n.step(ctx, &pb.Message{Type: pb.MsgForgetLeader.Enum()})
}

func (n *node) ReadIndex(ctx context.Context, rctx []byte) error {
	return n.step(ctx, &pb.Message{Type: pb.MsgReadIndex.Enum(),
		Entries: []*pb.Entry{{Data: rctx}}})
}
