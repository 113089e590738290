package capi

/*
#include "shim.h"
*/
import "C"

import (
	"runtime"
	"runtime/cgo"
	"sync"
	"sync/atomic"
	"unsafe"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Config is a node's configuration. It mirrors the C struct raftcore_config.
type Config struct {
	ID, Seed, Applied                                   uint64
	MaxMessageBytes, MaxCommittedBytes                  uint64
	MaxUncommittedBytes, MaxInflightMessages            uint64
	MaxInflightBytes, MaxPendingReads                   uint64
	ElectionTicks, HeartbeatTicks, SnapshotTimeoutTicks uint32
	ReadOnly                                            int32
	CheckQuorum, PreVote, ForwardProposals              bool
	ValidateConfChanges, StepDownOnRemoval, AsyncWrites bool
	VotesWaitForSync, CoalesceAppends                   bool
	AnswerStaleRequests                                 bool
	MembershipIndex                                     *uint64
}

// Node wraps a raftcore_node. Its methods may be called from any goroutine; a lock serializes them.
type Node struct {
	mu sync.Mutex
	// box is the C memory to which calls write their results. It is freed when the Node is garbage
	// collected, not by Close, so that it can be read without the lock.
	box *C.rc_box
	// The address of box, as an argument for C calls; zero after Close.
	ref C.rc_node
	// The thread that is running one of this node's callbacks, if any. A call on the node from
	// inside a callback returns an error, because it would otherwise deadlock on mu.
	inside  *callbackThread
	cleanup runtime.Cleanup
	// Set if the storage is implemented in Go. The node must not hold the Storage itself: C keeps
	// the application's storage alive until the Storage is collected, and that may hold the node.
	callbacks *callbacks
	// Whether storage writes are asynchronous.
	async   bool
	entries entryIndex
	changes unappliedChanges
	// The entries, hard state and snapshot that the application must store for the outstanding
	// Ready.
	handed handed
	// durable reports whether the storage is on disk. unstored lists the Readies that have not been
	// stored yet, oldest first. It is used only for asynchronous writes to a storage on disk.
	durable  bool
	unstored []handed
	// This lock stops Close from freeing the node while a Ready is being written to disk. mu cannot
	// do that, because it is released during the write. Each write takes the shared lock (RLock),
	// and Close takes the exclusive lock.
	disk sync.RWMutex
	// A buffer for encoded arguments.
	scratch []byte
	kept    kept
}

// NewNode creates a node. The node keeps the C storage alive.
func NewNode(config Config, storage *Storage, logger LogFunc, level int32) (*Node, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	ref := C.rc_node_new()
	if ref == 0 {
		return nil, outOfMemory()
	}
	box := C.rc_box_of(ref)
	c, err := config.toC(&box.error)
	if err != nil {
		C.rc_node_free(ref)
		return nil, err
	}
	if err := storage.enter(); err != nil {
		C.rc_node_free(ref)
		return nil, err
	}
	status := C.rc_create(ref, c, storage.pointer)
	storage.mu.RUnlock()
	if status != C.RAFTCORE_OK {
		err := failure(status, &box.error)
		C.rc_node_free(ref)
		return nil, err
	}
	node := &Node{ref: ref, box: box, inside: storage.inside, async: config.AsyncWrites,
		durable: storage.durable, callbacks: storage.callbacks}
	node.entries.stable, node.entries.own = storage.kept, storage.callbacks
	if node.inside == nil {
		node.inside = new(callbackThread)
	}
	if logger != nil {
		handle := cgo.NewHandle(&logSink{write: logger, inside: node.inside})
		if status := C.rc_set_log(ref, C.int32_t(level),
			C.uint64_t(handle)); status != C.RAFTCORE_OK {
			handle.Delete()
			err := failure(status, &box.error)
			C.rc_node_free(ref)
			return nil, err
		}
	}
	count(1)
	node.cleanup = runtime.AddCleanup(node, free, ref)
	return node, nil
}

func (c *Config) toC(e *C.raftcore_error) (*C.raftcore_config, error) {
	config := new(C.raftcore_config)
	status := C.raftcore_config_init(config, C.size_t(unsafe.Sizeof(*config)), e)
	if err := failure(status, e); err != nil {
		return nil, err
	}
	config.id = C.uint64_t(c.ID)
	if c.Seed != 0 {
		config.seed = C.uint64_t(c.Seed)
	}
	config.applied = C.uint64_t(c.Applied)
	if c.MembershipIndex != nil {
		config.membership_index = C.uint64_t(*c.MembershipIndex)
	}
	config.max_message_bytes = C.uint64_t(c.MaxMessageBytes)
	config.max_committed_bytes_per_ready = C.uint64_t(c.MaxCommittedBytes)
	config.max_uncommitted_bytes = C.uint64_t(c.MaxUncommittedBytes)
	config.max_inflight_messages = C.uint64_t(c.MaxInflightMessages)
	config.max_inflight_bytes = C.uint64_t(c.MaxInflightBytes)
	config.max_pending_reads = C.uint64_t(c.MaxPendingReads)
	config.election_timeout_ticks = C.uint32_t(c.ElectionTicks)
	config.heartbeat_interval_ticks = C.uint32_t(c.HeartbeatTicks)
	config.snapshot_timeout_ticks = C.uint32_t(c.SnapshotTimeoutTicks)
	config.read_only = C.raftcore_read_only(c.ReadOnly)
	config.message_forms = C.RAFTCORE_FORM_FIELDS
	config.check_quorum = flag(c.CheckQuorum)
	config.pre_vote = flag(c.PreVote)
	config.forward_proposals = flag(c.ForwardProposals)
	config.validate_conf_changes = flag(c.ValidateConfChanges)
	config.step_down_on_removal = flag(c.StepDownOnRemoval)
	config.votes_wait_for_sync = flag(c.VotesWaitForSync)
	config.coalesce_appends = flag(c.CoalesceAppends)
	config.answer_stale_requests = flag(c.AnswerStaleRequests)
	config.async_storage_writes = flag(c.AsyncWrites)
	return config, nil
}

func flag(on bool) C.uint32_t {
	if on {
		return 1
	}
	return 0
}

func free(ref C.rc_node) {
	C.rc_free_later(nil, nil, ref)
	count(-1)
}

func freeBox(ref C.rc_node) { C.rc_node_free(ref) }

// Close frees the node. Later calls return ErrClosed.
func (n *Node) Close() {
	if n.enter() != nil {
		return
	}
	defer n.leave()
	n.disk.Lock()
	defer n.disk.Unlock()
	n.cleanup.Stop()
	C.rc_node_close(n.ref)
	count(-1)
	runtime.AddCleanup(n, freeBox, n.ref)
	n.ref, n.entries, n.handed, n.scratch, n.kept = 0, entryIndex{}, handed{}, nil, kept{}
	n.unstored, n.changes = nil, unappliedChanges{}
}

// enter locks the node until leave is called. It also pins the goroutine to its OS thread, because
// [failure] reads a thread-local error.
func (n *Node) enter() error {
	if n.inside.isCurrent() {
		return errReentry
	}
	n.mu.Lock()
	if n.ref == 0 {
		n.mu.Unlock()
		return ErrClosed
	}
	runtime.LockOSThread()
	return nil
}

func (n *Node) leave() {
	runtime.UnlockOSThread()
	n.mu.Unlock()
}

var errReentry = &Error{
	Status: StatusReentry,
	Text:   "a node was called while its storage or logger was being called",
}

// call calls a C function with the node locked. Unlocking the node afterwards also keeps it
// reachable, so it is not garbage collected during the call.
func (n *Node) call(act func(node C.rc_node) C.int32_t) error {
	if err := n.enter(); err != nil {
		return err
	}
	defer n.leave()
	return failure(act(n.ref), &n.box.error)
}

// Tick advances the node's clock by one tick.
func (n *Node) Tick() error {
	return n.call(func(node C.rc_node) C.int32_t { return C.rc_tick(node) })
}

// TickQuiesced advances the node's clock by one tick, without heartbeats or elections.
func (n *Node) TickQuiesced() error {
	return n.call(func(node C.rc_node) C.int32_t { return C.rc_tick_quiesced(node) })
}

// Campaign starts an election now.
func (n *Node) Campaign() error {
	return n.call(func(node C.rc_node) C.int32_t { return C.rc_campaign(node) })
}

// ForgetLeader makes a follower forget its current leader.
func (n *Node) ForgetLeader() error {
	return n.call(func(node C.rc_node) C.int32_t { return C.rc_forget_leader(node) })
}

// TransferLeader requests a transfer of leadership to the given member.
func (n *Node) TransferLeader(to uint64) error {
	return n.call(func(node C.rc_node) C.int32_t {
		return C.rc_transfer_leader(node, C.uint64_t(to))
	})
}

// ReportUnreachable reports that a message could not be sent.
func (n *Node) ReportUnreachable(peer uint64) error {
	return n.call(func(node C.rc_node) C.int32_t {
		return C.rc_report_unreachable(node, C.uint64_t(peer))
	})
}

// ReportSnapshot reports whether a snapshot was delivered.
func (n *Node) ReportSnapshot(peer uint64, status int32) error {
	return n.call(func(node C.rc_node) C.int32_t {
		return C.rc_report_snapshot(node, C.uint64_t(peer), C.int32_t(status))
	})
}

// ReadIndex requests a read index for a linearizable read.
func (n *Node) ReadIndex(context []byte) error {
	if err := n.enter(); err != nil {
		return err
	}
	defer n.leave()
	return failure(C.rc_read_index(n.ref, bytes(context), C.size_t(len(context))), &n.box.error)
}

// Bootstrap initialises a new group with the given members.
func (n *Node) Bootstrap(ids []uint64, contexts [][]byte) error {
	packed, lengths := pack(nil, contexts)
	return n.call(func(node C.rc_node) C.int32_t {
		return C.rc_bootstrap(node, numbers(ids), numbers(lengths), C.size_t(len(ids)),
			bytes(packed))
	})
}

// RecoverLostQuorum makes this node the only member of its group.
func (n *Node) RecoverLostQuorum() error {
	return n.call(func(node C.rc_node) C.int32_t { return C.rc_recover_lost_quorum(node) })
}

// Step takes a message from a peer. With a memory storage, the caller must not change the message's
// entries afterwards.
func (n *Node) Step(m *pb.Message) error {
	if err := n.enter(); err != nil {
		return err
	}
	defer n.leave()
	return n.step(m)
}

func (n *Node) step(m *pb.Message) (err error) {
	if isPlain(m) {
		return n.stepPlain(m)
	}
	if heads := n.headsOf(m); heads != nil {
		return n.stepKept(m, heads, n.entries.own != nil)
	}
	if n.scratch, err = AppendMessage(n.scratch[:0], m, uint64(n.box.id)); err != nil {
		return err
	}
	status := C.rc_step(n.ref, bytes(n.scratch), C.size_t(len(n.scratch)))
	n.shrink()
	n.entries.doubt(m.GetType())
	return failure(status, &n.box.error)
}

// isPlain reports whether a message has only numeric fields.
func isPlain(m *pb.Message) bool {
	return len(m.Entries) == 0 && m.Snapshot == nil && len(m.Context) == 0 &&
		m.GetType() != pb.MsgReadIndex && m.GetType() != pb.MsgReadIndexResp
}

// stepPlain steps a message that has only numeric fields, without encoding it.
func (n *Node) stepPlain(m *pb.Message) error {
	n.setHead(m)
	status := C.rc_step_plain(n.ref)
	n.entries.doubt(m.GetType())
	return failure(status, &n.box.error)
}

// setHead writes the numeric fields of a message to the node's C memory.
func (n *Node) setHead(m *pb.Message) {
	head := &n.box.head
	head.kind = C.raftcore_message_kind(m.GetType())
	head.to, head.from = C.uint64_t(n.receiver(m)), C.uint64_t(m.GetFrom())
	head.term, head.log_term = C.uint64_t(m.GetTerm()), C.uint64_t(m.GetLogTerm())
	head.index, head.commit = C.uint64_t(m.GetIndex()), C.uint64_t(m.GetCommit())
	head.reject, head.reject_hint = flag(m.GetReject()), C.uint64_t(m.GetRejectHint())
}

// receiver returns a message's To field, or this node's id if To is zero. etcd's raft ignores To,
// so callers may leave it unset.
func (n *Node) receiver(m *pb.Message) uint64 {
	if to := m.GetTo(); to != 0 {
		return to
	}
	return uint64(n.box.id)
}

// StepMany steps messages with as few C calls as possible. A message needs a C call of its own only
// if it is a MsgApp that is passed to C without its payloads (see headsOf). StepMany returns a
// slice with one error or nil per message, or a nil slice if no message failed.
func (n *Node) StepMany(messages []*pb.Message) ([]error, error) {
	if err := n.enter(); err != nil {
		return nil, err
	}
	defer n.leave()
	var results []error
	fail := func(i int, err error) {
		if err != nil && results == nil {
			results = make([]error, len(messages))
		}
		if err != nil {
			results[i] = err
		}
	}
	for at := 0; at < len(messages); {
		if heads := n.headsOf(messages[at]); heads != nil {
			fail(at, n.stepKept(messages[at], heads, n.entries.own != nil))
			at++
			continue
		}
		end := at + 1
		for end < len(messages) && messages[end].GetType() != pb.MsgApp {
			end++
		}
		if err := n.stepPacked(messages[at:end], at, fail); err != nil {
			return nil, err
		}
		at = end
	}
	return results, nil
}

// stepPacked steps several messages in one C call. If messages[i] fails, it calls
// fail(first+i, err).
func (n *Node) stepPacked(messages []*pb.Message, first int, fail func(int, error)) error {
	lengths := make([]uint64, len(messages))
	n.scratch = n.scratch[:0]
	for i, m := range messages {
		before := len(n.scratch)
		var err error
		if n.scratch, err = AppendMessage(n.scratch, m, uint64(n.box.id)); err != nil {
			return err
		}
		lengths[i] = uint64(len(n.scratch) - before)
	}
	statuses := make([]int32, len(messages))
	worst := C.rc_step_many(n.ref, bytes(n.scratch), C.size_t(len(n.scratch)), numbers(lengths),
		C.size_t(len(messages)), (*C.int32_t)(unsafe.Pointer(unsafe.SliceData(statuses))))
	n.shrink()
	for _, m := range messages {
		n.entries.doubt(m.GetType())
	}
	told := false
	for i, status := range statuses {
		switch {
		case status == C.RAFTCORE_OK:
		case status == int32(worst) && !told: // Only the first error has an error text.
			told = true
			fail(first+i, failure(worst, &n.box.error))
		default:
			fail(first+i, failure(C.int32_t(status), &C.raftcore_error{}))
		}
	}
	return nil
}

// The largest buffer that a node retains between calls, in bytes. It is small because a process may
// have thousands of nodes.
const keptBuffer = 4 << 10

// shrink drops a buffer that has grown for a large message.
func (n *Node) shrink() {
	if cap(n.scratch) > keptBuffer {
		n.scratch = nil
	}
}

// Proposed is the result of a proposal.
type Proposed struct {
	Outcome, ReplaceReason    int32
	Term, First, Last, Leader uint64
}

func (n *Node) proposed(status C.int32_t) (Proposed, error) {
	if status != C.RAFTCORE_OK {
		return Proposed{}, failure(status, &n.box.error)
	}
	p := &n.box.proposed
	n.kept.elsewhere = p.outcome == C.RAFTCORE_OUTCOME_FORWARDED
	return Proposed{
		Outcome: int32(p.outcome), ReplaceReason: int32(p.replace_reason),
		Term: uint64(p.term), First: uint64(p.first), Last: uint64(p.last),
		Leader: uint64(p.leader),
	}, nil
}

// Propose proposes one payload.
func (n *Node) Propose(data []byte) (Proposed, error) {
	if err := n.enter(); err != nil {
		return Proposed{}, err
	}
	defer n.leave()
	one := [1][]byte{data}
	if proposed, done, err := n.proposeKept(one[:]); done {
		return proposed, err
	}
	return n.proposed(C.rc_propose(n.ref, bytes(data), C.size_t(len(data))))
}

// ProposeMany proposes payloads. Either all of them become consecutive entries, or none.
func (n *Node) ProposeMany(payloads [][]byte) (Proposed, error) {
	if err := n.enter(); err != nil {
		return Proposed{}, err
	}
	defer n.leave()
	if proposed, done, err := n.proposeKept(payloads); done {
		return proposed, err
	}
	var lengths []uint64
	n.scratch, lengths = pack(n.scratch[:0], payloads)
	status := C.rc_propose_many(n.ref, bytes(n.scratch), C.size_t(len(n.scratch)), numbers(lengths),
		C.size_t(len(lengths)))
	n.shrink()
	return n.proposed(status)
}

func pack(buffer []byte, parts [][]byte) ([]byte, []uint64) {
	lengths := make([]uint64, len(parts))
	for i, part := range parts {
		buffer = append(buffer, part...)
		lengths[i] = uint64(len(part))
	}
	return buffer, lengths
}

// ProposeConfChange proposes a membership change, encoded as in an entry.
func (n *Node) ProposeConfChange(kind pb.EntryType, data []byte) (Proposed, error) {
	if err := n.enter(); err != nil {
		return Proposed{}, err
	}
	defer n.leave()
	status := C.rc_propose_conf_change(n.ref, C.int32_t(kind), bytes(data), C.size_t(len(data)))
	return n.proposed(status)
}

// ApplyConfChange applies a membership change. It returns the new membership, or nil if a snapshot
// already includes the change.
func (n *Node) ApplyConfChange(cc pb.ConfChangeI) (*pb.ConfState, error) {
	data, err := proto.Marshal(cc.AsV2())
	if err != nil {
		return nil, err
	}
	if err := n.enter(); err != nil {
		return nil, err
	}
	defer n.leave()
	if n.changes.take(changeOf(cc)) {
		return nil, nil
	}
	var state *C.raftcore_conf_state
	status := C.rc_apply_conf_change(n.ref, C.int32_t(pb.EntryConfChangeV2), bytes(data),
		C.size_t(len(data)), &state)
	return n.takeConfState(status, state)
}

// ApplyEntry applies the membership change in an entry, and returns the resulting membership. The
// returned membership is nil if a snapshot already contains the change.
func (n *Node) ApplyEntry(e *pb.Entry) (*pb.ConfState, error) {
	if err := n.enter(); err != nil {
		return nil, err
	}
	defer n.leave()
	var state *C.raftcore_conf_state
	status := C.rc_apply_entry(n.ref, C.uint64_t(e.GetTerm()), C.uint64_t(e.GetIndex()),
		C.int32_t(e.GetType()), bytes(e.GetData()), C.size_t(len(e.GetData())), &state)
	return n.takeConfState(status, state)
}

func (n *Node) takeConfState(status C.int32_t, c *C.raftcore_conf_state) (*pb.ConfState, error) {
	if err := failure(status, &n.box.error); err != nil || c == nil {
		return nil, err
	}
	defer C.raftcore_conf_state_destroy(c)
	return confState(c), nil
}

// State is the state of a node.
type State struct {
	ID, Term, Vote, Commit, Applied, Leader, TransferringTo uint64
	LastIndex                                               uint64
	Role                                                    int32
	HasReady, Faulted                                       bool
}

// State returns the node's state. Like Details, it calls no storage that is written in Go.
func (n *Node) State() (State, error) {
	if err := n.enter(); err != nil {
		return State{}, err
	}
	defer n.leave()
	C.rc_state(n.ref)
	s := &n.box.state
	return State{
		ID: uint64(s.id), Term: uint64(s.term), Vote: uint64(s.vote), Commit: uint64(s.commit),
		Applied: uint64(s.applied), Leader: uint64(s.leader),
		TransferringTo: uint64(s.transferring_to), LastIndex: uint64(s.last_index),
		Role: int32(s.role), HasReady: s.has_ready == 1, Faulted: s.faulted != 0,
	}, nil
}

// HasReady reports whether there is a Ready. It makes no C call and takes no lock.
func (n *Node) HasReady() bool {
	has := atomic.LoadInt32((*int32)(unsafe.Pointer(&n.box.has_ready)))
	runtime.KeepAlive(n)
	return has == 1
}

// Progress is the replication progress of one member, as tracked by the leader.
type Progress struct {
	ID, Match, Next, PendingSnapshot    uint64
	InflightMessages, InflightBytes     uint64
	State                               int32
	IsLearner, RecentActive, FlowPaused bool
}

// Details returns the current membership and the progress of each member.
func (n *Node) Details() (*pb.ConfState, []Progress, error) {
	if err := n.enter(); err != nil {
		return nil, nil, err
	}
	defer n.leave()
	var details *C.raftcore_details
	if err := failure(C.rc_details(n.ref, &details), &n.box.error); err != nil {
		return nil, nil, err
	}
	defer C.raftcore_details_destroy(details)
	all := make([]Progress, int(details.progress.count))
	for i := range all {
		p := at[C.raftcore_progress](unsafe.Pointer(details.progress.items),
			details.progress.stride, i)
		all[i] = Progress{
			ID: uint64(p.id), Match: uint64(p.match_index), Next: uint64(p.next_index),
			PendingSnapshot:  uint64(p.pending_snapshot),
			InflightMessages: uint64(p.inflight_messages),
			InflightBytes:    uint64(p.inflight_bytes),
			State:            int32(p.state), IsLearner: p.is_learner != 0,
			RecentActive: p.recent_active != 0, FlowPaused: p.flow_paused != 0,
		}
	}
	return confState(details.membership), all, nil
}

func confState(c *C.raftcore_conf_state) *pb.ConfState {
	autoLeave := c.auto_leave != 0
	return &pb.ConfState{
		Voters: ids(c.voters), Learners: ids(c.learners),
		VotersOutgoing: ids(c.voters_outgoing), LearnersNext: ids(c.learners_next),
		AutoLeave: &autoLeave,
	}
}

func ids(list C.raftcore_ids) []uint64 {
	if list.count == 0 {
		return nil
	}
	return append([]uint64(nil), unsafe.Slice((*uint64)(unsafe.Pointer(list.items)),
		int(list.count))...)
}

// StepEncoded steps an encoded message. It keeps no reference to data.
func (n *Node) StepEncoded(data []byte) error {
	if err := n.enter(); err != nil {
		return err
	}
	defer n.leave()
	if m := n.largeAppend(data); m != nil {
		if heads := n.headsOf(m); heads != nil {
			return n.stepKept(m, heads, false)
		}
	}
	n.entries.doubted, n.kept.stepsEncoded = true, true
	return failure(C.rc_step(n.ref, bytes(data), C.size_t(len(data))), &n.box.error)
}
