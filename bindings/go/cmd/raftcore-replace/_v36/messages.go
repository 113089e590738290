package raft

// Conversions of messages and entries between versions 3.6 and 3.7 of etcd's raft API. Every
// proposal is converted several times, so allocations are kept to one per list. Converting an
// argument allocates nothing if the wrapped 3.7 package only reads that argument.

import (
	"sync"

	ipb "go.etcd.io/raft/v3/internal/v37/raftpb"
	pb "go.etcd.io/raft/v3/raftpb"
)

// entrySlot holds an entry of version 3.7 and the values that its pointer fields point to.
type entrySlot struct {
	entry       ipb.Entry
	term, index uint64
	kind        ipb.EntryType
}

// entrySlots is reusable memory for a list of version 3.7 entries.
type entrySlots struct {
	slots []entrySlot
	// list[i] points to slots[i].entry. Version 3.7 takes entries as a slice of pointers.
	list []*ipb.Entry
	// The number of entries that the last call of set returned.
	used int
}

// set converts entries to version 3.7. It reuses the memory of s, so it overwrites the result of
// the previous call.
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

// messageSlot holds a message in the type of etcd's raft 3.7, whose scalar fields are pointers. It
// also holds the values that those fields point to.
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

// set converts m to a message of etcd's raft 3.7. The parameter entries holds m's entries, already
// converted. The result is stored in s, so it overwrites the result of the previous call. The field
// Responses is not converted, because a node does not read it.
func (s *messageSlot) set(m *pb.Message, entries []*ipb.Entry) *ipb.Message {
	s.kind, s.to, s.from, s.term = ipb.MessageType(m.Type), m.To, m.From, m.Term
	s.logTerm, s.index, s.commit, s.vote = m.LogTerm, m.Index, m.Commit, m.Vote
	s.reject, s.rejectHint = m.Reject, m.RejectHint
	s.message.Entries, s.message.Context, s.message.Snapshot = entries, m.Context, nil
	// Ignore an empty snapshot unless the message is a MsgSnap: members that run etcd raft 3.5 send
	// one with every message.
	if m.Snapshot != nil && (m.Type == pb.MsgSnap || !IsEmptySnap(*m.Snapshot)) {
		s.message.Snapshot = innerSnapshot(*m.Snapshot)
	}
	return &s.message
}

func innerMessage(m *pb.Message) *ipb.Message {
	return newMessageSlot().set(m, innerEntries(m.Entries))
}

// scratch is pooled memory for the converted arguments of one call. It is used only for arguments
// that the callee does not retain.
type scratch struct {
	message *messageSlot
	entries entrySlots
}

var scratches = sync.Pool{New: func() any { return &scratch{message: newMessageSlot()} }}

// A scratch buffer with room for more entries than this is not returned to the pool. Such buffers
// arise when a restart appends a whole log at once.
const scratchEntriesMax = 4096

// release clears the scratch buffer and returns it to the pool. A busy program may keep the buffer
// in the pool indefinitely. If the buffer were not cleared, its payloads could not be garbage
// collected.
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

// entryLists converts the entry lists of one Ready, and caches the last conversion. A leader stores
// the same entries that it sends to each follower, so the Ready and its messages share one
// converted list, as in etcd's raft.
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
