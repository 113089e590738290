package raft

// This file has the behaviour that differs when this package replaces upstream's module. Its
// callers were then written for upstream and cannot be edited: they compare errors with ==, do not
// call RawNode.Err or Diagnostics, and rely on a panic to stop a member that cannot continue.

import (
	"errors"
	"slices"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const isReplacement = replaces != ""

// cannotStart returns the error of a node that cannot be created. As a replacement for upstream's
// module, it panics instead.
func cannotStart(err error) error {
	if isReplacement {
		panic(err)
	}
	return err
}

// cannotContinue panics on a fatal error when this package replaces upstream's module, so that the
// program's supervisor notices.
func (rn *RawNode) cannotContinue(err error) {
	if isReplacement && err != nil && err != ErrStopped {
		rn.logger.Panicf("member %x cannot continue: %v", rn.id, err)
	}
}

// translate returns the error of this package for an error of the node.
func (rn *RawNode) translate(err error) error {
	err = translate(err)
	if !isReplacement || err == nil {
		return err
	}
	switch e := err.(type) {
	case *DroppedError:
		rn.logger.Infof("member %x dropped a proposal: %v", rn.id, e.Reason)
		return ErrProposalDropped
	case *RefusedError:
		// The member has lost entries that it acknowledged, or its committed entries conflict with
		// its leader's.
		if e.Code == capi.RefusalCommitBeyondLog || e.Code == capi.RefusalConflict {
			rn.cannotContinue(err)
		}
	}
	if errors.Is(err, ErrFaulted) {
		rn.cannotContinue(err)
	}
	return err
}

// membershipIndex returns the index as of which the stored membership is valid, or nil if the
// library must determine it. Upstream's callers store the membership as of the applied index,
// without the changes that they have vetoed.
func (c *Config) membershipIndex() *uint64 {
	_, knowsIndex := c.Storage.(*DurableStorage)
	if isReplacement && c.MembershipIndex == nil && c.Applied != 0 && !knowsIndex {
		return ref(c.Applied)
	}
	return c.MembershipIndex
}

// firstEntries are the entries that upstream's Bootstrap writes. The library writes the same
// changes without the fields that are zero, and callers of 3.7 see those as nil pointers.
type firstEntries []*pb.Entry

func newFirstEntries(peers []Peer) (firstEntries, error) {
	entries := make(firstEntries, len(peers))
	for i, peer := range peers {
		change := &pb.ConfChange{
			Type: pb.ConfChangeAddNode.Enum(), NodeId: ref(peer.ID), Context: peer.Context,
		}
		if replaces == "3.6" { // 3.6 encodes zero fields too.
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

// putInto replaces the library's bootstrap entries in a Ready by these. Once they are stored, the
// node reads them from the storage.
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
