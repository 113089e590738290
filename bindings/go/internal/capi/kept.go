package capi

/*
#include "shim.h"
*/
import "C"

import (
	"errors"
	"slices"
	"unsafe"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

var errLost = errors.New("raft: the payload of an entry is missing")

// A node avoids copying entry payloads to C: they are "kept" in Go memory. The C library runs Raft
// with only the length of each payload. When the library returns an entry, Go finds the payload by
// the entry's index and term: among the unapplied entries, or else in the storage.

// kept holds a node's working state for the calls that leave payloads in Go memory. The payloads
// themselves are in the entryIndex.
type kept struct {
	// Whether the last proposal had to be forwarded to the leader, as the next one probably will.
	// Forwarding needs the payloads in C, so while this flag is set, proposals are copied to C
	// without first trying to pass only their lengths.
	elsewhere bool
	// Whether the node has stepped a message as bytes. Payloads that arrive that way are copied to
	// C, and the mirror leaves them out: a second copy would cost memory and garbage collection.
	stepsEncoded bool
	// A buffer for the terms and lengths of entries.
	words []uint64
}

// mayKeep reports whether new payloads may stay in Go memory. The library needs them for a storage
// on disk. With asynchronous writes it also needs them for a memory storage, and the node only
// reads the payloads that an earlier node has kept there.
func (n *Node) mayKeep() bool {
	return n.entries.own != nil || n.entries.stable != nil && !n.async
}

// buffer returns a scratch slice of count numbers. The slice is valid until the next call of
// buffer.
func (k *kept) buffer(count int) []uint64 {
	if 8*count > keptBuffer {
		return make([]uint64, count)
	}
	k.words = slices.Grow(k.words[:0], count)[:count]
	return k.words
}

// hasKept reports whether the payload of any of these entries is only in Go memory.
func hasKept(list *C.raftcore_entries) bool {
	for i := range int(list.count) {
		e := at[C.raftcore_entry](unsafe.Pointer(list.items), list.stride, i)
		if e.data.len > 0 && e.data.data == nil {
			return true
		}
	}
	return false
}

// headsOf describes a MsgApp's entries without their payloads, so that the payloads need not be
// copied to C. The result holds all entry terms, followed by all payload lengths. It is nil if m
// cannot be passed to C in this form; the caller must then encode the whole message.
func (n *Node) headsOf(m *pb.Message) []uint64 {
	count := len(m.Entries)
	if !n.mayKeep() || count == 0 || m.GetType() != pb.MsgApp ||
		!n.entries.log.fits(m.GetIndex()+1) {
		return nil
	}
	words, index := n.kept.buffer(2*count), m.GetIndex()
	for i, e := range m.Entries {
		index++
		if e == nil || e.GetIndex() != index || e.GetType() != pb.EntryNormal ||
			len(e.Data) > C.RAFTCORE_KEPT_MAX {
			return nil
		}
		words[i], words[count+i] = e.GetTerm(), uint64(len(e.Data))
	}
	return words
}

// largeEntry is the size from which copying an entry to C and back costs more than decoding it in
// Go.
const largeEntry = 128 << 10

// largeAppend decodes a message if its first entry is large and could stay in Go memory. Otherwise
// it returns nil.
func (n *Node) largeAppend(data []byte) *pb.Message {
	for rest := data; len(rest) >= largeEntry && n.mayKeep(); {
		_, _, size := protowire.ConsumeField(rest)
		if size >= 0 && rest[0] != keyEntries {
			rest = rest[size:]
			continue
		}
		// The size includes the entry's few other fields, so the upper limit needs some room.
		fits := size >= largeEntry && size <= C.RAFTCORE_KEPT_MAX+largeEntry
		if m := new(pb.Message); fits && proto.Unmarshal(data, m) == nil && m.GetTo() != 0 {
			return m
		}
		break
	}
	return nil
}

// stepKept steps a MsgApp, passing only the terms and payload lengths of its entries to C. The
// payloads stay in Go. If mustCopy is set, the node retains no memory of m.
func (n *Node) stepKept(m *pb.Message, heads []uint64, mustCopy bool) error {
	n.setHead(m)
	status := C.rc_step_kept(n.ref, numbers(heads), C.size_t(len(m.Entries)))
	if status != C.RAFTCORE_OK {
		return failure(status, &n.box.error)
	}
	if n.box.taken != 0 {
		n.entries.taken(m.Entries, mustCopy)
	}
	return nil
}

// taken adds the entries of an append message to Go's copy of the log, after the C library has
// appended them to its own log. It skips leading entries that are applied, or that Go's copy
// already has.
func (x *entryIndex) taken(entries []*pb.Entry, mustCopy bool) {
	for i, e := range entries {
		index, term := e.GetIndex(), e.GetTerm()
		if index > x.applied && x.log.at(index, term) == nil && x.stable.at(index, term) == nil {
			if entries = entries[i:]; mustCopy {
				entries = clones(entries)
			}
			x.log.put(index, entries)
			return
		}
	}
}

// proposeKept proposes payloads that stay in Go memory: it passes only their lengths to C. It
// returns false if that is not possible. The caller must then copy the payloads to C.
func (n *Node) proposeKept(payloads [][]byte) (Proposed, bool, error) {
	if !n.mayKeep() || n.kept.elsewhere || len(payloads) == 0 {
		return Proposed{}, false, nil
	}
	lengths := n.kept.buffer(len(payloads))
	for i, data := range payloads {
		if len(data) > C.RAFTCORE_KEPT_MAX {
			return Proposed{}, false, nil
		}
		lengths[i] = uint64(len(data))
	}
	status := C.rc_propose_kept(n.ref, numbers(lengths), C.size_t(len(lengths)))
	if status == C.RAFTCORE_ERR_DROPPED &&
		n.box.error.detail == C.RAFTCORE_DROP_FORWARDING_DISABLED {
		n.kept.elsewhere = true
		return Proposed{}, false, nil
	}
	proposed, err := n.proposed(status)
	if err == nil {
		n.entries.proposed(proposed, payloads)
	}
	return proposed, true, err
}

// proposed records the entries that the library created for these payloads.
func (x *entryIndex) proposed(p Proposed, payloads [][]byte) {
	slots, pointers := make([]entrySlot, len(payloads)), make([]*pb.Entry, len(payloads))
	for i, data := range payloads {
		pointers[i] = slots[i].set(p.Term, p.First+uint64(i), data)
	}
	if x.own != nil {
		detach(pointers)
	}
	x.log.put(p.First, pointers)
}
