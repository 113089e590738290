package raft

// This file has the behaviour that differs when this package stands in for the module
// go.etcd.io/raft/v3. The callers are then written for etcd's raft and cannot be edited. They
// compare errors with ==, never call RawNode.Err or Diagnostics, and rely on a panic to stop a
// member that cannot continue.

import (
	"errors"
	"slices"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const isReplacement = replaces != ""

// cannotStart handles a failure to create a node. It returns err, or panics if this package stands
// in for the module go.etcd.io/raft/v3.
func cannotStart(err error) error {
	if isReplacement {
		panic(err)
	}
	return err
}

// cannotContinue handles a fatal error. If this package replaces the module go.etcd.io/raft/v3, it
// panics, so that the process supervisor notices the failure.
func (rn *RawNode) cannotContinue(err error) {
	if isReplacement && err != nil && err != ErrStopped {
		rn.logger.Panicf("member %d cannot continue: %v", rn.id, err)
	}
}

// failedUpTo translates the error of a call that needs the log up to index. If the log ends
// earlier, the replacement panics as etcd's raft does, because its callers may ignore the error.
func (ms *MemoryStorage) failedUpTo(index uint64, err error) error {
	err = translate(err)
	if isReplacement && err != nil && err != ErrCompacted {
		if last, failed := ms.LastIndex(); failed == nil && index > last {
			getLogger().Panicf("the log ends at index %d, but the call needs entry %d: %v", last,
				index, err)
		}
	}
	return err
}

// translate converts an error from the C library's node to this package's error type.
func (rn *RawNode) translate(err error) error {
	err = withCause(translate(err), rn.node.LastStorageFailure())
	if !isReplacement || err == nil {
		return err
	}
	switch e := err.(type) {
	case *DroppedError:
		rn.logger.Infof("member %d dropped a proposal: %v", rn.id, e.Reason)
		return ErrProposalDropped
	case *RefusedError:
		// These two reasons for refusing a message are fatal: the member has lost entries that it
		// acknowledged, or its committed entries conflict with the leader's.
		if e.Code == capi.RefusalCommitBeyondLog || e.Code == capi.RefusalConflict {
			rn.cannotContinue(err)
		}
	}
	if errors.Is(err, ErrFaulted) {
		rn.cannotContinue(err)
	}
	return err
}

// membershipIndex returns the log index up to which the stored membership is current. A nil result
// leaves the library to work it out, by replaying the membership changes in the log. That replay
// would include changes that the application vetoed. Applications written for etcd's raft store a
// membership that is already current at the applied index. So when this package replaces etcd's
// raft, the index defaults to c.Applied.
func (c *Config) membershipIndex() *uint64 {
	_, knowsIndex := c.Storage.(*DurableStorage)
	if isReplacement && c.MembershipIndex == nil && c.Applied != 0 && !knowsIndex {
		return ref(c.Applied)
	}
	return c.MembershipIndex
}

// firstEntries are the bootstrap entries exactly as etcd's raft writes them. The C library encodes
// the same membership changes, but omits fields whose value is zero. An application written for
// etcd's raft 3.7 would decode the omitted fields as nil pointers.
type firstEntries []*pb.Entry

func newFirstEntries(peers []Peer) (firstEntries, error) {
	entries := make(firstEntries, len(peers))
	for i, peer := range peers {
		change := &pb.ConfChange{
			Type: pb.ConfChangeAddNode.Enum(), NodeId: ref(peer.ID), Context: peer.Context,
		}
		if replaces == "3.6" { // etcd's raft 3.6 encodes the Id field even when it is zero.
			change.Id = ref(uint64(0))
		}
		data, err := proto.Marshal(change)
		if err != nil {
			return nil, err
		}
		entries[i] = &pb.Entry{
			Type: pb.EntryConfChange.Enum(), Term: ref(uint64(1)), Index: ref(uint64(i + 1)),
			Data: data,
		}
	}
	return entries, nil
}

// putInto makes the bootstrap entries in rd look exactly as etcd's raft would encode them. It swaps
// each one for its counterpart in f, which keeps the zero-valued fields that the C library omits.
// This is needed only until the application has stored them. After that, the node reads the swapped
// entries from the storage.
func (f firstEntries) putInto(rd *Ready) {
	if len(f) == 0 {
		return
	}
	rd.Entries, rd.CommittedEntries = f.exchange(rd.Entries), f.exchange(rd.CommittedEntries)
	for _, m := range rd.Messages {
		m.Entries = f.exchange(m.Entries)
		for _, response := range m.Responses {
			response.Entries = f.exchange(response.Entries)
		}
	}
}

func (f firstEntries) exchange(entries []*pb.Entry) []*pb.Entry {
	if len(entries) == 0 || entries[0].GetIndex() > uint64(len(f)) {
		return entries
	}
	entries = slices.Clone(entries)
	for i, e := range entries {
		if at := e.GetIndex() - 1; at < uint64(len(f)) && e.GetTerm() == 1 {
			entries[i] = f[at]
		}
	}
	return entries
}
