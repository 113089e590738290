// The raft node: startup from storage, ticks, and calls from clients and peers.

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"maps"
	"slices"
	"time"

	"github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3/raftpb"
)

const (
	electionTicks  = 10
	heartbeatTicks = 1
	maxID          = 1<<63 - 1
)

// node is a member of the cluster: a RawNode, the replicated state, and the waiting requests. One
// goroutine owns the node. Other goroutines pass functions to that goroutine through the methods
// `do` and `now`.
type node struct {
	options *options
	ownURL  string
	raw     *raft.RawNode
	memory  *raft.MemoryStorage // the log, from which the library reads
	store   *store
	state   *state
	conf    *raftpb.ConfState
	peers   *peers

	requests *requests
	calls    chan func()
	stopped  chan struct{}
	started  time.Time
	leaving  <-chan time.Time // fires when this removed node should stop; nil unless it was removed

	// The node's state as of the last Ready.
	term          uint64
	leader        uint64
	role          raft.StateType
	appliedTerm   uint64
	snapshotIndex uint64
	elections     []election // oldest first

	promotion promotion

	// ready is a Ready that could not be stored yet because the disk is full. isSent is whether
	// that Ready's messages were already sent. stalled is the text of the error from storing it.
	ready         *raft.Ready
	isSent        bool
	stalled       string
	storageErrors int
	storageError  *string // the most recent storage error

	snapshotsMade, snapshotsInstalled, snapshotInstalledIndex uint64
	// snapshotBytes is the size of the last snapshot. bytesApplied is the size of the entry data
	// applied since that snapshot began, and membersChanged is whether the membership has changed
	// since then.
	snapshotBytes, bytesApplied uint64
	membersChanged              bool
	isWritingSnapshot           bool
	noSnapshotBefore            time.Time
	// A fatal error from a function that was queued on the `calls` channel. The error stops the
	// node.
	fatal error
}

// refusal is the reason why a request is refused, as an HTTP status and a text.
type refusal struct {
	status int
	why    string
}

func refuse(status int, format string, args ...any) *refusal {
	return &refusal{status, fmt.Sprintf(format, args...)}
}

// loadLog loads the stored log into memory, and restores the key-value state from the snapshot.
func (n *node) loadLog(stored *stored) error {
	if stored.snapshot != nil {
		if err := n.restore(stored.snapshot); err != nil {
			return err
		}
	}
	if stored.hard != nil {
		if err := n.memory.SetHardState(stored.hard); err != nil {
			return err
		}
		n.term = stored.hard.GetTerm()
	}
	return n.memory.Append(stored.entries)
}

// bootstrap starts a new cluster. It adds the initial members in order of id, so that all of them
// create the same log entries.
func (n *node) bootstrap() error {
	var founders []raft.Peer
	for _, id := range slices.Sorted(maps.Keys(n.options.cluster)) {
		context := (&change{url: n.options.cluster[id]}).encode()
		founders = append(founders, raft.Peer{ID: id, Context: context})
	}
	return n.raw.Bootstrap(founders)
}

// findOwnURL finds this node's URL in the stored membership and in the log's membership changes. A
// new node takes its URL from --cluster.
func (n *node) findOwnURL(stored *stored) error {
	id := n.options.id
	known, given := n.state.members[id], n.options.cluster[id]
	for _, e := range stored.entries {
		context, change := changeOf(e)
		for _, step := range change.GetChanges() {
			if step.GetNodeId() == id && step.GetType() != raftpb.ConfChangeRemoveNode {
				known.url = decodeChange(context).url
			}
		}
	}
	switch {
	case known.isRemoved:
		return refusedData(fmt.Sprintf("node %d was removed from the cluster; an id is never used"+
			" again", id))
	case known.url != "" && given != "" && known.url != given:
		return refusedData(fmt.Sprintf("--cluster says that this node is at %s, the cluster knows"+
			" it at %s", given, known.url))
	case known.url == "" && given == "":
		return refusedData(fmt.Sprintf("--cluster must contain this node, %d", id))
	}
	n.ownURL = cmp.Or(known.url, given)
	return nil
}

func (n *node) tick() error {
	n.raw.Tick()
	n.peers.tick()
	n.requests.tick(time.Now())
	n.promoteLearner()
	if n.ready != nil {
		return n.commitAndFinish()
	}
	return nil
}

func (n *node) makeRaft() (err error) {
	out := io.Discard
	if n.options.verbose {
		out = log.Writer()
	}
	n.raw, err = raft.NewRawNode(&raft.Config{
		ID: n.options.id, ElectionTick: electionTicks, HeartbeatTick: heartbeatTicks,
		Storage: n.memory, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
		MaxUncommittedEntriesSize: 64 << 20, PreVote: true, CheckQuorum: true,
		VotesWaitForSync: true,
		Logger: &raft.DefaultLogger{
			Logger: log.New(out, log.Prefix()+"raft: ", log.Flags()),
		},
	})
	return err
}

// startNode makes a node from the stored data.
func startNode(o *options) (*node, error) {
	n := &node{
		options: o, memory: raft.NewMemoryStorage(), state: newState(), conf: &raftpb.ConfState{},
		calls: make(chan func(), 256), stopped: make(chan struct{}), started: time.Now(),
		elections: []election{},
	}
	n.requests = newRequests(n)
	n.peers = newPeers(n)
	var stored *stored
	var err error
	if n.store, stored, err = openStore(o); err != nil {
		return nil, fmt.Errorf("%s: %w", o.data, err)
	}
	if err := n.loadLog(stored); err != nil {
		return nil, fmt.Errorf("%s: %w", o.data, err)
	}
	if err := n.findOwnURL(stored); err != nil {
		return nil, err
	}
	if err := n.makeRaft(); err != nil {
		return nil, err
	}
	if o.forceNewCluster {
		if err := n.forceNewCluster(stored); err != nil {
			return nil, fmt.Errorf("%s: %w", o.data, err)
		}
	}
	if !stored.isNew() {
		last, err := n.memory.LastIndex()
		log.Printf("starts at term %d, snapshot index %d, last log index %d",
			n.term, n.snapshotIndex, last)
		return n, err
	}
	log.Printf("starts new")
	if !o.join {
		return n, n.bootstrap()
	}
	return n, nil
}

// run is the event loop. It ends when the node is stopped, was removed, or cannot continue.
func (n *node) run(ctx context.Context) (err error) {
	defer n.close()
	ticker := time.NewTicker(n.options.tick())
	defer ticker.Stop()
	n.peers.follow()
	for {
		for err == nil && n.ready == nil && n.raw.HasReady() {
			err = n.onReady(n.raw.Ready())
		}
		if err = cmp.Or(err, n.fatal, n.raw.Err()); err != nil {
			return err
		}
		select {
		case f := <-n.calls:
			f()
			// Run all pending calls first, so that they share the next disk write.
			for range len(n.calls) {
				(<-n.calls)()
			}
		case <-ticker.C:
			err = n.tick()
		case <-n.leaving:
			return nil
		case <-ctx.Done():
			log.Printf("asked to stop")
			return nil
		}
	}
}

// close answers the waiting requests and frees everything.
func (n *node) close() {
	n.requests.answerAll(stopping)
	close(n.stopped)
	n.raw.Close()
	_ = n.store.close()
}

// do queues f to run in the node's goroutine. It returns false if the node has stopped.
func (n *node) do(f func()) bool {
	select {
	case n.calls <- f:
		return true
	case <-n.stopped:
		return false
	}
}

// now runs f in the node's goroutine, like the method `do`, but waits until f has returned.
func (n *node) now(f func()) bool {
	done := make(chan struct{})
	if !n.do(func() { f(); close(done) }) {
		return false
	}
	select {
	case <-done:
		return true
	case <-n.stopped:
		return false
	}
}

// ---- requests of clients and peers

const stopping = "this node is stopping"

func (n *node) whyNotTaken() *refusal {
	if n.leader == raft.None {
		return refuse(503, "no leader is known")
	}
	return refuse(503, "the leader accepts no proposals now")
}

func (n *node) propose(entry []byte) *refusal {
	if n.raw.Propose(entry) != nil {
		return n.whyNotTaken()
	}
	return nil
}

// proposeChange proposes to add a member, or to remove it if url is empty. A new member starts as a
// learner, so that a node that never responds does not count towards the quorum.
func (n *node) proposeChange(id uint64, url string, serial uint64) *refusal {
	if wrong := n.checkChange(id, url); wrong != nil {
		return wrong
	}
	kind := raftpb.ConfChangeAddLearnerNode
	switch {
	case url == "":
		kind = raftpb.ConfChangeRemoveNode
	case isVoter(n.conf, id):
		kind = raftpb.ConfChangeAddNode // Adding an existing voter again changes nothing.
	}
	return n.proposeStep(kind, id, url, serial)
}

func (n *node) proposeStep(kind raftpb.ConfChangeType, id uint64, url string,
	serial uint64) *refusal {
	outcome, err := n.raw.ProposeConfChangeOutcome(&raftpb.ConfChange{
		Type: kind.Enum(), NodeId: &id, Context: (&change{n.options.id, serial, url}).encode(),
	})
	if err != nil {
		return n.whyNotTaken()
	}
	if outcome.Replaced {
		return refuse(409, "another change of members is under way")
	}
	return nil
}

// transfer asks the leader to transfer its leadership.
func (n *node) transfer(id uint64) *refusal {
	if m, known := n.state.members[id]; !known || m.isRemoved {
		return refuse(404, "no member has the id %d", id)
	}
	if n.leader == raft.None {
		return n.whyNotTaken()
	}
	if !isVoter(n.conf, id) {
		return refuse(503, "node %d has not caught up yet", id)
	}
	n.raw.TransferLeader(id)
	return nil
}

func (n *node) readIndex(context []byte) { n.raw.ReadIndex(context) }

func (n *node) reportUnreachable(peer uint64) { n.raw.ReportUnreachable(peer) }

func (n *node) reportSnapshot(peer uint64, hasArrived bool) {
	status := raft.SnapshotFailure
	if hasArrived {
		status = raft.SnapshotFinish
	}
	n.raw.ReportSnapshot(peer, status)
}

// leave stops this node after its removal from the cluster. The stop is delayed so that the node
// can send its last messages.
func (n *node) leave(source string) {
	if n.leaving == nil {
		log.Printf("removed from the cluster, according to %s: stopping", source)
		n.leaving = time.After(electionTicks * n.options.tick())
	}
}
