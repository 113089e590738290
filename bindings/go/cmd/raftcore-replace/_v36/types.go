// Package raft has the API of go.etcd.io/raft/v3, version 3.6, and is implemented by raftcore.
//
// Raftcore's own Go package has the API of version 3.7, which passes messages by pointer. This
// package wraps it, and converts between the types of 3.6 and 3.7. It compiles only in the module
// that raftcore-replace generates.
package raft

import (
	upstream "go.etcd.io/raft/v3/internal/upstream"
	inner "go.etcd.io/raft/v3/internal/v37"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Plain data types and interfaces are aliases of those in etcd's raft 3.6.
type (
	BasicStatus    = upstream.BasicStatus
	CampaignType   = upstream.CampaignType
	Config         = upstream.Config
	EntryFormatter = upstream.EntryFormatter
	Logger         = upstream.Logger
	Node           = upstream.Node
	Peer           = upstream.Peer
	ProgressType   = upstream.ProgressType
	ReadOnlyOption = upstream.ReadOnlyOption
	ReadState      = upstream.ReadState
	Ready          = upstream.Ready
	SnapshotStatus = upstream.SnapshotStatus
	SoftState      = upstream.SoftState
	StateType      = upstream.StateType
	Status         = upstream.Status
	Storage        = upstream.Storage
	TraceLogger    = upstream.TraceLogger
	TracingEvent   = upstream.TracingEvent
)

// DefaultLogger is an alias of the type in the wrapped 3.7 package, not a separate type. That
// package checks for this exact type, and skips formatting debug lines when it is used.
type DefaultLogger = inner.DefaultLogger

// The constants of version 3.6.
const (
	None                = upstream.None
	LocalAppendThread   = upstream.LocalAppendThread
	LocalApplyThread    = upstream.LocalApplyThread
	ProgressTypeLearner = upstream.ProgressTypeLearner
	ProgressTypePeer    = upstream.ProgressTypePeer
	ReadOnlyLeaseBased  = upstream.ReadOnlyLeaseBased
	ReadOnlySafe        = upstream.ReadOnlySafe
	SnapshotFailure     = upstream.SnapshotFailure
	SnapshotFinish      = upstream.SnapshotFinish
	StateCandidate      = upstream.StateCandidate
	StateFollower       = upstream.StateFollower
	StateLeader         = upstream.StateLeader
	StatePreCandidate   = upstream.StatePreCandidate
	StateTraceDeployed  = upstream.StateTraceDeployed
)

// These errors are the same values as in the wrapped 3.7 package, so they need no conversion in
// either direction.
var (
	ErrCompacted                      = inner.ErrCompacted
	ErrProposalDropped                = inner.ErrProposalDropped
	ErrSnapOutOfDate                  = inner.ErrSnapOutOfDate
	ErrSnapshotTemporarilyUnavailable = inner.ErrSnapshotTemporarilyUnavailable
	ErrStepLocalMsg                   = inner.ErrStepLocalMsg
	ErrStepPeerNotFound               = inner.ErrStepPeerNotFound
	ErrStopped                        = inner.ErrStopped
	ErrUnavailable                    = inner.ErrUnavailable
)

func SetLogger(l Logger)  { inner.SetLogger(l) }
func ResetDefaultLogger() { inner.ResetDefaultLogger() }

func DescribeConfState(cs pb.ConfState) string { return upstream.DescribeConfState(cs) }
func DescribeHardState(hs pb.HardState) string { return upstream.DescribeHardState(hs) }
func DescribeSnapshot(s pb.Snapshot) string    { return upstream.DescribeSnapshot(s) }
func DescribeSoftState(ss SoftState) string    { return upstream.DescribeSoftState(ss) }
func IsEmptyHardState(hs pb.HardState) bool    { return upstream.IsEmptyHardState(hs) }
func IsEmptySnap(s pb.Snapshot) bool           { return upstream.IsEmptySnap(s) }
func IsLocalMsg(t pb.MessageType) bool         { return upstream.IsLocalMsg(t) }
func IsLocalMsgTarget(id uint64) bool          { return upstream.IsLocalMsgTarget(id) }
func IsResponseMsg(t pb.MessageType) bool      { return upstream.IsResponseMsg(t) }

func DescribeEntry(e pb.Entry, f EntryFormatter) string { return upstream.DescribeEntry(e, f) }
func DescribeReady(rd Ready, f EntryFormatter) string   { return upstream.DescribeReady(rd, f) }

func DescribeEntries(entries []pb.Entry, f EntryFormatter) string {
	return upstream.DescribeEntries(entries, f)
}

func DescribeMessage(m pb.Message, f EntryFormatter) string {
	return upstream.DescribeMessage(m, f)
}

func MustSync(state, previous pb.HardState, entries int) bool {
	return upstream.MustSync(state, previous, entries)
}
