package trace

// The application's handling of a member's Readies.

import (
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

type member struct {
	driver
	group   *group
	id      uint64
	storage *raft.MemoryStorage
	applied uint64
	members *pb.ConfState
	// The latest hard state: from the storage at the start, then from the Readies.
	hard hardState
	// The Ready in progress: it is persisted, but its entries are not applied, its messages are not
	// sent, and Advance has not been called.
	outstanding *raft.Ready
	// With asynchronous storage writes: the queues of the two storage threads.
	appends, applies []message
}

// ownStorage wraps a MemoryStorage to hide its type, so that the node accesses it through the
// Storage interface like a custom storage.
type ownStorage struct{ raft.Storage }

func (m *member) show(call string, results ...any) {
	show(fmt.Sprint(m.id, " ", call), results...)
}

// start starts the member from its last snapshot.
func (m *member) start(peers []raft.Peer) {
	snap := must(m.storage.Snapshot())
	m.applied, m.members = number(snap, "Metadata", "Index"), membersOf(snap)
	m.outstanding, m.appends, m.applies = nil, nil, nil
	m.hard, _, _ = m.storage.InitialState()
	config := m.group.config
	config.ID, config.Applied = m.id, m.applied
	config.Storage = pick[raft.Storage](m.group.r, m.storage, m.storage, ownStorage{m.storage})
	m.driver = m.group.start(&config, peers)
	m.show("start", config.MaxCommittedSizePerReady, config.MaxInflightBytes,
		config.MaxUncommittedEntriesSize)
	m.settle()
}

// settle takes the pending Readies of a member that uses the Node API. It runs after each call on
// the member.
//
// Differs: raftcore's Node freezes the contents of a Ready when it offers the Ready on the channel.
// etcd's Node can add to a Ready until it is received. The test receives each Ready immediately, so
// that both libraries produce the same Readies.
func (m *member) settle() {
	if _, isNode := m.driver.(node); isNode {
		for m.ready() {
		}
	}
}

// ready takes and persists the next Ready. It returns false if there is none.
func (m *member) ready() bool {
	if m.outstanding != nil {
		return false
	}
	rd, ok := m.take()
	if !ok {
		m.show("no Ready")
		return false
	}
	if m.group.config.AsyncStorageWrites {
		rd.Messages = withVotesHeld(rd.Messages)
	}
	if !raft.IsEmptyHardState(rd.HardState) {
		m.hard = rd.HardState
	}
	if *syncsChanges {
		m.syncChange(&rd)
	}
	m.showReady(rd)
	for _, state := range rd.ReadStates {
		if m.group.isLastRead(state.RequestCtx) {
			m.group.readTerm = 0
		}
	}
	if !m.group.config.AsyncStorageWrites {
		m.store(rd.Snapshot, rd.Entries, rd.HardState)
		m.outstanding = &rd
	}
	for _, sent := range rd.Messages {
		switch number(sent, "To") {
		case raft.LocalAppendThread:
			m.appends = append(m.appends, sent)
		case raft.LocalApplyThread:
			m.applies = append(m.applies, sent)
		default:
			if m.outstanding == nil {
				m.group.send(sent)
			}
		}
	}
	return true
}

// withVotesHeld returns the messages of a Ready with its vote requests as the first responses of
// the append thread.
//
// Differs: with asynchronous storage writes, etcd's raft sends vote requests at once, and raftcore
// after the write. Only the build with etcd's raft gets the flag that moves the requests, so the
// comparison fails if raftcore sends one early.
func withVotesHeld(messages []message) (result []message) {
	var votes []message
	isVote := func(m message) bool { return number(m, "Type") == uint64(pb.MsgVote) }
	for _, sent := range messages {
		if isVote(sent) && *holdsVotes {
			votes = append(votes, sent)
			continue
		}
		if number(sent, "To") == raft.LocalAppendThread {
			var others []message
			for _, response := range sent.Responses {
				if isVote(response) {
					votes = append(votes, response)
				} else {
					others = append(others, response)
				}
			}
			sent.Responses = slices.Concat(votes, others)
		}
		result = append(result, sent)
	}
	return result
}

// syncChange makes a Ready with a committed membership change ask for a sync of the hard state.
//
// Differs: raftcore sets MustSync in such a Ready, and repeats an unchanged hard state. With
// asynchronous storage writes, it does so in a MsgStorageAppend. Only the build with etcd's raft
// gets the flag that adds these, so the comparison fails if raftcore omits one.
func (m *member) syncChange(rd *raft.Ready) {
	isChange := func(e entry) bool { return number(e, "Type") != uint64(pb.EntryNormal) }
	if !slices.ContainsFunc(rd.CommittedEntries, isChange) {
		return
	}
	rd.MustSync, rd.HardState = true, m.hard
	if !m.group.config.AsyncStorageWrites {
		return
	}
	messageTo := func(id uint64) int {
		return slices.IndexFunc(rd.Messages, func(m message) bool { return number(m, "To") == id })
	}
	if messageTo(raft.LocalAppendThread) < 0 {
		work := newMessage(pb.MsgStorageAppend, m.id, raft.LocalAppendThread, 0, 0)
		rd.Messages = slices.Insert(rd.Messages, messageTo(raft.LocalApplyThread), work)
	}
	work := &rd.Messages[messageTo(raft.LocalAppendThread)]
	(*work).Term, (*work).Vote, (*work).Commit = m.hard.Term, m.hard.Vote, m.hard.Commit
}

func (m *member) showReady(rd raft.Ready) {
	messages := rd.Messages
	// Differs: unlike etcd's raft, raftcore sets MustSync in a Ready that has a snapshot.
	rd.Messages, rd.MustSync = nil, rd.MustSync || !raft.IsEmptySnap(rd.Snapshot)
	m.show("Ready", rd, rd.SoftState != nil)
	for _, sent := range messages {
		m.show("sends", shown(sent))
	}
}

// withoutCommitHints returns a copy of a message as etcd's raft would have made it.
//
// Differs: unlike etcd's raft, raftcore puts the sender's commit index into the Context field of
// vote requests and responses.
func withoutCommitHints(m message) message {
	m = overTheWire(m)
	switch pb.MessageType(number(m, "Type")) {
	case pb.MsgVote, pb.MsgVoteResp, pb.MsgPreVote, pb.MsgPreVoteResp:
		if string(m.Context) != "CampaignTransfer" {
			m.Context = nil
		}
	}
	for i, response := range m.Responses {
		m.Responses[i] = withoutCommitHints(response)
	}
	return m
}

// shown returns the parts of a message that are compared between the two libraries.
//
// Differs: while a read is pending, raftcore and etcd's raft 3.7 put a sequence number in a
// heartbeat's context. etcd's raft 3.6 puts the read request's context there. So a comparison with
// 3.6 ignores the context of heartbeats and their responses.
func shown(m message) message {
	m = withoutCommitHints(m)
	kind := pb.MessageType(number(m, "Type"))
	if is36 && (kind == pb.MsgHeartbeat || kind == pb.MsgHeartbeatResp) {
		m.Context = nil
	}
	return m
}

func (m *member) store(snap snapshot, entries []entry, hard hardState) {
	if !raft.IsEmptySnap(snap) {
		check(m.storage.ApplySnapshot(snap))
		m.applied, m.members = number(snap, "Metadata", "Index"), membersOf(snap)
	}
	check(m.storage.Append(entries))
	if !raft.IsEmptyHardState(hard) {
		check(m.storage.SetHardState(hard))
	}
}

func (m *member) apply(entries []entry) {
	for _, e := range entries {
		m.applied = number(e, "Index")
		// Compare whether Data is nil, because applications use that to recognise a new leader's
		// empty entry.
		m.show("applies", m.applied, e.Data == nil)
		var change pb.ConfChangeI
		switch pb.EntryType(number(e, "Type")) {
		case pb.EntryConfChange:
			one := new(pb.ConfChange)
			decode(e.Data, one)
			change = one
		case pb.EntryConfChangeV2:
			many := new(pb.ConfChangeV2)
			decode(e.Data, many)
			change = many
		default:
			continue
		}
		m.members = m.ApplyConfChange(change)
		m.show("ApplyConfChange", m.members)
		m.settle()
	}
}

// finish applies and advances the outstanding Ready. If there is none, it handles one message from
// the apply thread's queue.
func (m *member) finish() {
	if rd := m.outstanding; rd != nil {
		m.apply(rd.CommittedEntries)
		m.Advance(*rd)
		m.outstanding = nil
		m.show("Advance")
		for _, sent := range rd.Messages {
			m.group.send(sent)
		}
	} else if len(m.applies) > 0 {
		work := m.applies[0]
		m.applies = m.applies[1:]
		m.apply(work.Entries)
		m.respond(work)
	}
}

// drain handles Readies until there is none.
func (m *member) drain() {
	for m.finish(); m.ready() || m.outstanding != nil; {
		m.finish()
	}
}

// write handles all messages in the append thread's queue.
func (m *member) write() {
	for len(m.appends) > 0 {
		m.writeOne()
	}
}

func (m *member) writeOne() {
	if len(m.appends) == 0 {
		return
	}
	work := m.appends[0]
	m.appends = m.appends[1:]
	m.store(snapshotOf(work), work.Entries,
		newHardState(number(work, "Term"), number(work, "Vote"), number(work, "Commit")))
	m.respond(work)
}

func (m *member) respond(work message) {
	for _, response := range work.Responses {
		if number(response, "To") != m.id {
			m.group.send(response)
			continue
		}
		err := m.Step(pick(m.group.r, response, overTheWire(response)))
		// Differs from etcd's raft: a removed member may still pass a storage response to Step.
		// raftcore returns nil, but etcd's raft returns ErrStepPeerNotFound. Count both as success.
		m.show("Step of a storage response", err == nil || err == raft.ErrStepPeerNotFound)
		m.settle()
	}
}

func (m *member) compact() {
	// Differs: unlike etcd's raft, raftcore drops a pending append message if its entries are
	// compacted before the application takes the Ready. So take all Readies before compacting.
	m.drain()
	hard, _, _ := m.storage.InitialState()
	if m.applied == 0 || m.applied > number(hard, "Commit") || len(m.appends) > 0 ||
		m.outstanding != nil {
		return
	}
	snap, err := m.storage.CreateSnapshot(m.applied, m.members, payload(m.group.r))
	m.show("CreateSnapshot", snap, err)
	m.show("Compact", m.storage.Compact(m.applied-m.group.r.Uint64N(min(m.applied, 3))))
}

func (m *member) leads() bool { return m.Status().RaftState == raft.StateLeader }

// isNewLeader reports whether the member leads and has applied no entry of its term.
func (m *member) isNewLeader() bool {
	status := m.Status()
	term, _ := m.storage.Term(status.Applied)
	return status.RaftState == raft.StateLeader && term != number(status.HardState, "Term")
}

// mayRead reports whether raftcore and etcd's raft would handle a read on this member identically.
// In both, a new leader holds reads back until its first commit. Differs from etcd's raft: raftcore
// drops those reads if the term ends first. raftcore also holds them back when the leader is the
// sole voter. A group that removes voters can shrink to one voter. So the test never reads in such
// a group, or on a new leader.
func (m *member) mayRead() bool { return !m.group.shrinks && !m.isNewLeader() }

// mayPropose reports whether raftcore and etcd's raft would handle a proposal on this member
// identically. As a side effect, it may process the member's pending Readies.
func (m *member) mayPropose() bool {
	// Differs from etcd's raft: one Ready can hold several proposals. raftcore's Advance then
	// raises the commit index once, but etcd's raft raises it per proposal. This shows only if the
	// leader's own write completes the quorum, as with a sole voter. A group that removes voters
	// can reach that state. So handle the pending Readies first, to keep each proposal in a
	// separate Ready.
	if m.group.shrinks && !m.group.config.AsyncStorageWrites && m.leads() {
		m.drain()
	}
	// Differs: unlike etcd's raft, raftcore also counts the entries of earlier leaders towards
	// MaxUncommittedEntriesSize. So if that limit is set, do not propose on a new leader.
	return m.group.config.MaxUncommittedEntriesSize == 0 || !m.isNewLeader()
}

func (m *member) showStatus() {
	status := m.Status()
	// Hide a known difference: etcd's raft always reports AutoLeave as false.
	status.Config.AutoLeave = false
	m.show("Status", status.BasicStatus, status.Config.String(), status.Progress == nil)
	for _, id := range slices.Sorted(maps.Keys(status.Progress)) {
		p := status.Progress[id]
		m.show(fmt.Sprint("Progress ", id), p, p.Inflights.Count(), p.Inflights.Full(),
			p.IsPaused())
	}
	if rn, ok := m.driver.(rawNode); ok {
		rn.showProgress()
	}
}
