package raft

// Conversions of messages and entries. Every proposal passes through them several times, so they
// allocate once per list, and not at all for arguments that the inner package only reads.

import (
	"sync"

	ipb "go.etcd.io/raft/v3/internal/v37/raftpb"
	pb "go.etcd.io/raft/v3/raftpb"
)

// entrySlot holds an inner entry and the values that its pointer fields point to.
type entrySlot struct {
	entry       ipb.Entry
	term, index uint64
	kind        ipb.EntryType
}

// entrySlots is the memory for a list of inner entries.
type entrySlots struct {
	slots []entrySlot
	// The address of each slot's entry.
	list []*ipb.Entry
	// The length of the last result.
	used int
}

// set converts entries. It overwrites its last result.
func (s *entrySlots) set(entries []pb.Entry) []*ipb.Entry {
	if len(entries) == 0 {
		return nil
	}
	if len(entries) > len(s.slots) {
		s.slots, s.list = make([]entrySlot, len(entries)), make([]*ipb.Entry, len(entries))
		for i := range s.slots {
			slot := &s.slots[i]
			slot.entry.Term, slot.entry.Index, slot.entry.Type = &slot.term, &slot.index, &slot.kind
			s.list[i] = &slot.entry
		}
	}
	for i := range entries {
		e, slot := &entries[i], &s.slots[i]
		slot.term, slot.index, slot.kind = e.Term, e.Index, ipb.EntryType(e.Type)
		slot.entry.Data = e.Data
	}
	s.used = len(entries)
	return s.list[:s.used]
}

func innerEntries(entries []pb.Entry) []*ipb.Entry { return new(entrySlots).set(entries) }

// messageSlot holds an inner message and the values that its pointer fields point to.
type messageSlot struct {
	message                                                  ipb.Message
	kind                                                     ipb.MessageType
	reject                                                   bool
	to, from, term, logTerm, index, commit, vote, rejectHint uint64
}

func newMessageSlot() *messageSlot {
	s := new(messageSlot)
	m := &s.message
	m.Type, m.To, m.From, m.Term, m.LogTerm = &s.kind, &s.to, &s.from, &s.term, &s.logTerm
	m.Index, m.Commit, m.Vote = &s.index, &s.commit, &s.vote
	m.Reject, m.RejectHint = &s.reject, &s.rejectHint
	return s
}

// set converts a message, whose entries are converted already. It overwrites its last result, and
// leaves out Responses: a node does not read them.
func (s *messageSlot) set(m *pb.Message, entries []*ipb.Entry) *ipb.Message {
	s.kind, s.to, s.from, s.term = ipb.MessageType(m.Type), m.To, m.From, m.Term
	s.logTerm, s.index, s.commit, s.vote = m.LogTerm, m.Index, m.Commit, m.Vote
	s.reject, s.rejectHint = m.Reject, m.RejectHint
	s.message.Entries, s.message.Context, s.message.Snapshot = entries, m.Context, nil
	// Members of version 3.5 send an empty snapshot with every message.
	if m.Snapshot != nil && (m.Type == pb.MsgSnap || !IsEmptySnap(*m.Snapshot)) {
		s.message.Snapshot = innerSnapshot(*m.Snapshot)
	}
	return &s.message
}

func innerMessage(m *pb.Message) *ipb.Message {
	return newMessageSlot().set(m, innerEntries(m.Entries))
}

// scratch is the memory for the arguments of one call that does not keep them.
type scratch struct {
	message *messageSlot
	entries entrySlots
}

var scratches = sync.Pool{New: func() any { return &scratch{message: newMessageSlot()} }}

// The most entries that a scratch in the pool has room for. A restart appends a whole log at once.
const scratchEntriesMax = 4096

// release clears the scratch and returns it to the pool. In a busy program the pool never drops a
// scratch, so an uncleared one would keep payloads alive.
func (s *scratch) release() {
	if len(s.entries.slots) > scratchEntriesMax {
		return
	}
	m := &s.message.message
	m.Entries, m.Context, m.Snapshot = nil, nil, nil
	for i := range s.entries.slots[:s.entries.used] {
		s.entries.slots[i].entry.Data = nil
	}
	s.entries.used = 0
	scratches.Put(s)
}

func outerEntries(entries []*ipb.Entry) []pb.Entry {
	if len(entries) == 0 {
		return nil
	}
	converted := make([]pb.Entry, len(entries))
	for i, e := range entries {
		to := &converted[i]
		to.Term, to.Index = e.GetTerm(), e.GetIndex()
		to.Type, to.Data = pb.EntryType(e.GetType()), e.GetData()
	}
	return converted
}

// entryLists converts the lists of entries of one Ready. A leader stores the same entries that it
// sends to each follower. They share one list, as in upstream.
type entryLists struct {
	last      []*ipb.Entry
	converted []pb.Entry
}

func (l *entryLists) outer(entries []*ipb.Entry) []pb.Entry {
	if len(entries) == 0 {
		return nil
	}
	if len(entries) != len(l.last) || &entries[0] != &l.last[0] {
		l.last, l.converted = entries, outerEntries(entries)
	}
	return l.converted
}

func outerMessages(messages []*ipb.Message, lists *entryLists) []pb.Message {
	if len(messages) == 0 {
		return nil
	}
	converted := make([]pb.Message, len(messages))
	for i, m := range messages {
		to := &converted[i]
		to.Type, to.To, to.From = pb.MessageType(m.GetType()), m.GetTo(), m.GetFrom()
		to.Term, to.LogTerm, to.Index = m.GetTerm(), m.GetLogTerm(), m.GetIndex()
		to.Commit, to.Vote = m.GetCommit(), m.GetVote()
		to.Reject, to.RejectHint = m.GetReject(), m.GetRejectHint()
		to.Entries, to.Context = lists.outer(m.Entries), m.Context
		to.Responses = outerMessages(m.Responses, lists)
		if m.Snapshot != nil {
			to.Snapshot = new(outerSnapshot(m.Snapshot))
		}
	}
	return converted
}
