package capi

// This file encodes the messages of a Ready for the network. The library could do that too, but
// not for payloads that are kept in Go memory, and only for all Readies of a node or for none.

/*
#include "shim.h"
*/
import "C"

import (
	"slices"
	"unsafe"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Encoded is an encoded message. It has the fields of the public type EncodedMessage.
type Encoded struct {
	To         uint64
	Data       []byte
	IsSnapshot bool
}

// Outgoing is a Ready's messages to other members.
type Outgoing struct {
	All []Encoded
	// The number of messages at the start of All that may be sent before the sync.
	Leave int
}

// Encode returns the messages to other members, encoded, and those to the storage threads.
func (rd *Ready) Encode() (Outgoing, []*pb.Message) {
	if len(rd.Messages) == 0 {
		return rd.outgoing, nil
	}
	list := make([]fields, 0, usualMessages)
	for _, m := range rd.Messages {
		if raft.IsLocalMsgTarget(m.GetTo()) {
			break
		}
		list = append(list, fieldsOf(m))
	}
	return encodeAll(list, rd.Leave), rd.Messages[len(list):]
}

// usualMessages is the capacity of a list of messages that needs no allocation.
const usualMessages = 4

// encodeMessages gives the result of copyMessages and Encode, without making raftpb.Messages.
func (x *entryIndex) encodeMessages(first, then *C.raftcore_messages) Outgoing {
	list := x.appendFields(make([]fields, 0, usualMessages), first)
	return encodeAll(x.appendFields(list, then), len(list))
}

func (x *entryIndex) appendFields(out []fields, list *C.raftcore_messages) []fields {
	for i := range int(list.count) {
		c := at[C.raftcore_message](unsafe.Pointer(list.items), list.stride, i)
		if c.context.len != 0 || c.snapshot != nil || isRead(c) { // These are rare.
			out = append(out, fieldsOf(x.message(new(messageSlot), c)))
		} else {
			out = append(out, fields{})
			f := &out[len(out)-1]
			f.kind, f.to, f.from = pb.MessageType(c.kind), uint64(c.to), uint64(c.from)
			f.term, f.logTerm, f.index = uint64(c.term), uint64(c.log_term), uint64(c.index)
			f.commit, f.reject, f.hint = uint64(c.commit), uint64(c.reject), uint64(c.reject_hint)
			f.entries = x.copyEntries(&c.entries)
		}
		if x.lost {
			x.lost, out = false, out[:len(out)-1]
		}
	}
	return out
}

// encodeAll encodes messages into one allocation. The library lets the first `leave` of them go
// before the sync.
func encodeAll(list []fields, leave int) Outgoing {
	if len(list) == 0 {
		return Outgoing{}
	}
	size := 0
	for i := range list {
		size += list[i].size()
	}
	all, free := make([]Encoded, len(list)), make([]byte, 0, size)
	for i := range list {
		f := &list[i]
		// Without VotesWaitForSync, the library relies on the rule of etcd's raft that a candidate
		// sends nothing before the sync. A user of the two lists does not follow that rule.
		if f.kind == pb.MsgVote {
			leave = min(leave, i)
		}
		data := f.appendTo(free)
		all[i] = Encoded{To: f.to, Data: slices.Clip(data), IsSnapshot: f.kind == pb.MsgSnap}
		free = data[len(data):]
	}
	return Outgoing{all, leave}
}
