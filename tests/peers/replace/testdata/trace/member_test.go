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
	// The Ready that is persisted, but is not yet applied or advanced, and whose messages are not
	// sent.
	outstanding *raft.Ready
	// With asynchronous storage writes: the queues of the two storage threads.
	appends, applies []message
}

// ownStorage hides the type of a MemoryStorage, so that the node calls its methods.
type ownStorage struct{ raft.Storage }

func (m *member) show(call string, results ...any) {
	show(fmt.Sprint(m.id, " ", call), results...)
}

// start starts the member from its last snapshot.
func (m *member) start(peers []raft.Peer) {
	snap := must(m.storage.Snapshot())
	m.applied, m.members = number(snap, "Metadata", "Index"), membersOf(snap)
	m.outstanding, m.appends, m.applies = nil, nil, nil
	config := m.group.config
	config.ID, config.Applied = m.id, m.applied
	config.Storage = pick[raft.Storage](m.group.r, m.storage, m.storage, ownStorage{m.storage})
	m.driver = m.group.start(&config, peers)
	m.show("start", config.MaxCommittedSizePerReady, config.MaxInflightBytes,
		config.MaxUncommittedEntriesSize)
	m.settle()
}

// settle runs after each call on the member.
//
// Differs: raftcore's Node finalizes a Ready when it offers it, so receive it at once.
func (m *member) settle() {
	if _, isNode := m.driver.(node); isNode {
		for m.ready() {
		}
	}
}

// ready takes and stores the next Ready. It returns false if there is none.
func (m *member) ready() bool {
	if m.outstanding != nil {
		return false
	}
	rd, ok := m.take()
	if !ok {
		m.show("no Ready")
		return false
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

func (m *member) showReady(rd raft.Ready) {
	messages := rd.Messages
	// Differs: in raftcore, a snapshot sets MustSync.
	rd.Messages, rd.MustSync = nil, rd.MustSync || !raft.IsEmptySnap(rd.Snapshot)
	m.show("Ready", rd, rd.SoftState != nil)
	for _, sent := range messages {
		m.show("sends", shown(sent))
	}
}

// withoutCommitHints returns a copy of a message as etcd's raft would have made it.
//
// Differs: raftcore's vote requests and responses have the sender's commit index in their context.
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
// Differs: raftcore's heartbeat has the number of a read, as in 3.7, where 3.6 has the read's
// context.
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
		// Programs recognize a new leader's empty entry by its nil data.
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

// finish applies and advances the outstanding Ready, or does one piece of work of the apply thread.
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

// write does all work of the append thread.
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
		// Differs: etcd's raft returns ErrStepPeerNotFound for the storage responses of a member
		// that was removed.
		m.show("Step of a response", err == nil || err == raft.ErrStepPeerNotFound)
		m.settle()
	}
}

func (m *member) compact() {
	// Differs: raftcore drops an append whose entries are compacted before its Ready is taken.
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

// Differs: in raftcore, reads that wait for a leader's first commit end with its term, and wait on
// a single voter too.
func (m *member) mayRead() bool { return !m.group.shrinks && !m.isNewLeader() }

// mayPropose prepares the member for a proposal, and reports whether both libraries would treat a
// proposal alike now.
func (m *member) mayPropose() bool {
	// Differs: raftcore's Advance commits once, where upstream commits once for each proposal of
	// the Ready. That shows only if the leader's own write completes the quorum.
	if m.group.shrinks && !m.group.config.AsyncStorageWrites && m.leads() {
		m.drain()
	}
	// Differs: raftcore's limit on uncommitted entries also counts the entries of earlier leaders.
	return m.group.config.MaxUncommittedEntriesSize == 0 || !m.isNewLeader()
}

func (m *member) showStatus() {
	status := m.Status()
	status.Config.AutoLeave = false // Differs: upstream's Status always has false.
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
