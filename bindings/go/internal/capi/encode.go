//go:build cgo

package capi

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// The protobuf tags (field number and wire type) of raftpb.Message and raftpb.Entry.
const (
	keyType       = 1<<3 | varint
	keyTo         = 2<<3 | varint
	keyFrom       = 3<<3 | varint
	keyTerm       = 4<<3 | varint
	keyLogTerm    = 5<<3 | varint
	keyIndex      = 6<<3 | varint
	keyEntries    = 7<<3 | block
	keyCommit     = 8<<3 | varint
	keySnapshot   = 9<<3 | block
	keyReject     = 10<<3 | varint
	keyRejectHint = 11<<3 | varint
	keyContext    = 12<<3 | block
	keyVote       = 13<<3 | varint

	keyEntryType  = 1<<3 | varint
	keyEntryTerm  = 2<<3 | varint
	keyEntryIndex = 3<<3 | varint
	keyEntryData  = 4<<3 | block

	varint = 0
	block  = 2
)

var (
	errNilEntry   = errors.New("raft: an entry is nil")
	errNilMessage = errors.New("raft: the message is nil")
)

// fields has those fields of a message that members send. Encoding them is several times as fast as
// proto.Marshal, and needs no raftpb.Message.
type fields struct {
	kind                                                       pb.MessageType
	to, from, term, logTerm, index, commit, reject, hint, vote uint64
	entries                                                    []*pb.Entry
	snapshot                                                   *pb.Snapshot
	context                                                    []byte
}

func fieldsOf(m *pb.Message) fields {
	return fields{
		kind: m.GetType(), to: m.GetTo(), from: m.GetFrom(), term: m.GetTerm(),
		logTerm: m.GetLogTerm(), index: m.GetIndex(), commit: m.GetCommit(),
		reject: uint64(flag(m.GetReject())), hint: m.GetRejectHint(), vote: m.GetVote(),
		entries: m.Entries, snapshot: m.Snapshot, context: m.Context,
	}
}

// AppendMessage appends the protobuf encoding of a message to b. If m.To is zero, the node id self
// is encoded as the receiver. This is for compatibility: etcd's raft ignores To, and so accepts a
// message without a receiver.
func AppendMessage(b []byte, m *pb.Message, self uint64) ([]byte, error) {
	if m == nil {
		return b, errNilMessage
	}
	if slices.Contains(m.Entries, nil) {
		return b, errNilEntry
	}
	f := fieldsOf(m)
	f.to = cmp.Or(f.to, self)
	return f.appendTo(slices.Grow(b, f.size())), nil
}

// size returns the number of bytes that appendTo appends.
func (f *fields) size() int {
	size := numberSize(uint64(f.kind)) + numberSize(f.to) + numberSize(f.from) +
		numberSize(f.term) + numberSize(f.logTerm) + numberSize(f.index) + numberSize(f.commit) +
		numberSize(f.reject) + numberSize(f.hint) + numberSize(f.vote) + bytesSize(f.context)
	for _, e := range f.entries {
		size += blockSize(entrySize(e))
	}
	if f.snapshot != nil {
		size += blockSize(proto.Size(f.snapshot))
	}
	return size
}

func (f *fields) appendTo(b []byte) []byte {
	b = appendNumber(b, keyType, uint64(f.kind))
	b = appendNumber(b, keyTo, f.to)
	b = appendNumber(b, keyFrom, f.from)
	b = appendNumber(b, keyTerm, f.term)
	b = appendNumber(b, keyLogTerm, f.logTerm)
	b = appendNumber(b, keyIndex, f.index)
	for _, e := range f.entries {
		b = appendEntry(b, e)
	}
	b = appendNumber(b, keyCommit, f.commit)
	if f.snapshot != nil {
		b = binary.AppendUvarint(append(b, keySnapshot), uint64(proto.Size(f.snapshot)))
		// A snapshot has no required field and no string, so encoding it cannot fail.
		b, _ = proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(b, f.snapshot)
	}
	b = appendNumber(b, keyReject, f.reject)
	b = appendNumber(b, keyRejectHint, f.hint)
	b = appendBytes(b, keyContext, f.context)
	return appendNumber(b, keyVote, f.vote)
}

// appendNumber appends a field. A zero is left out: an absent field is zero.
func appendNumber(b []byte, key byte, value uint64) []byte {
	if value == 0 {
		return b
	}
	b = append(b, key)
	for value >= 0x80 {
		b = append(b, byte(value)|0x80)
		value >>= 7
	}
	return append(b, byte(value))
}

// appendBytes appends a field, unless it is empty.
func appendBytes(b []byte, key byte, value []byte) []byte {
	if len(value) == 0 {
		return b
	}
	return append(binary.AppendUvarint(append(b, key), uint64(len(value))), value...)
}

func appendEntry(b []byte, e *pb.Entry) []byte {
	b = binary.AppendUvarint(append(b, keyEntries), uint64(entrySize(e)))
	b = appendNumber(b, keyEntryType, uint64(e.GetType()))
	b = appendNumber(b, keyEntryTerm, e.GetTerm())
	b = appendNumber(b, keyEntryIndex, e.GetIndex())
	return appendBytes(b, keyEntryData, e.Data)
}

func entrySize(e *pb.Entry) int {
	return numberSize(uint64(e.GetType())) + numberSize(e.GetTerm()) + numberSize(e.GetIndex()) +
		bytesSize(e.Data)
}

func bytesSize(value []byte) int {
	if len(value) == 0 {
		return 0
	}
	return blockSize(len(value))
}

func blockSize(length int) int { return 1 + varintSize(uint64(length)) + length }

func numberSize(value uint64) int {
	if value == 0 {
		return 0
	}
	return 1 + varintSize(value)
}

func varintSize(value uint64) int { return (bits.Len64(value|1) + 6) / 7 }
