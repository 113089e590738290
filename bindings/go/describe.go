package raft

import (
	upstream "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// The functions in this file delegate to etcd's raft, because their arguments and results are all
// etcd's own types.

// DescribeHardState describes a hard state in one line.
func DescribeHardState(hs *pb.HardState) string { return upstream.DescribeHardState(hs) }

// DescribeSoftState describes a soft state in one line.
func DescribeSoftState(ss SoftState) string { return upstream.DescribeSoftState(ss) }

// DescribeConfState describes a membership in one line.
func DescribeConfState(state *pb.ConfState) string {
	if state == nil {
		state = &pb.ConfState{}
	}
	return upstream.DescribeConfState(state)
}

// DescribeSnapshot describes a snapshot in one line.
func DescribeSnapshot(snap *pb.Snapshot) string {
	if snap.GetMetadata().GetConfState() == nil {
		meta := snap.GetMetadata()
		snap = &pb.Snapshot{Metadata: &pb.SnapshotMetadata{
			ConfState: &pb.ConfState{}, Index: ref(meta.GetIndex()), Term: ref(meta.GetTerm()),
		}}
	}
	return upstream.DescribeSnapshot(snap)
}

// DescribeReady describes a Ready, with one line for each item in it.
func DescribeReady(rd Ready, f EntryFormatter) string { return upstream.DescribeReady(rd, f) }

// DescribeMessage describes a message in one line, followed by one line for each of its entries.
func DescribeMessage(m *pb.Message, f EntryFormatter) string {
	return upstream.DescribeMessage(m, f)
}

// DescribeEntry describes an entry in one line.
func DescribeEntry(e *pb.Entry, f EntryFormatter) string { return upstream.DescribeEntry(e, f) }

// DescribeEntries describes entries, one per line.
func DescribeEntries(ents []*pb.Entry, f EntryFormatter) string {
	return upstream.DescribeEntries(ents, f)
}

// DescribeConfChange describes a membership change in one line.
func DescribeConfChange(cc pb.ConfChangeI) string { return upstream.DescribeConfChange(cc) }

// IsEmptyHardState reports whether a hard state is nil or zero.
func IsEmptyHardState(st *pb.HardState) bool { return upstream.IsEmptyHardState(st) }

// IsEmptySnap reports whether a snapshot is nil or has index zero.
func IsEmptySnap(sp *pb.Snapshot) bool { return upstream.IsEmptySnap(sp) }

// MustSync reports whether a write must be synced before messages that depend on it are sent.
// Prefer the field of the Ready, which is also set for a snapshot and for a committed membership
// change.
func MustSync(st, prevst *pb.HardState, entsnum int) bool {
	return upstream.MustSync(st, prevst, entsnum)
}

// IsLocalMsg reports whether messages of this type are local to a node, and never sent over the
// network.
func IsLocalMsg(msgt pb.MessageType) bool { return msgt >= 0 && upstream.IsLocalMsg(msgt) }

// IsResponseMsg reports whether messages of this type are responses.
func IsResponseMsg(msgt pb.MessageType) bool { return msgt >= 0 && upstream.IsResponseMsg(msgt) }

// IsLocalMsgTarget reports whether an id is LocalAppendThread or LocalApplyThread.
func IsLocalMsgTarget(id uint64) bool { return upstream.IsLocalMsgTarget(id) }

func ref[T any](value T) *T { return &value }
