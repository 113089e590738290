package raft

import (
	"math"

	upstream "go.etcd.io/raft/v3"
)

// The plain data types and interfaces are aliases of the types in etcd's raft. Their values can
// therefore be passed to any package that was written for etcd's raft, including the packages of
// etcd itself.
type (
	// Ready is what to persist, send and apply. See [upstream.Ready].
	Ready = upstream.Ready
	// SoftState is the leader and the role of this node. It is not stored.
	SoftState = upstream.SoftState
	// ReadState is the result of a ReadIndex.
	ReadState = upstream.ReadState
	// Peer is a member that a group is started with.
	Peer = upstream.Peer
	// Status is the state of a node, with membership and progress.
	Status = upstream.Status
	// BasicStatus is Status without progress and membership.
	BasicStatus = upstream.BasicStatus
	// StateType is a node's Raft role, such as follower, candidate or leader.
	StateType = upstream.StateType
	// SnapshotStatus reports whether a snapshot was delivered.
	SnapshotStatus = upstream.SnapshotStatus
	// ReadOnlyOption selects how the leader confirms a linearizable read: by a quorum or by its
	// lease.
	ReadOnlyOption = upstream.ReadOnlyOption
	// ProgressType distinguishes a voter's replication progress from a learner's.
	ProgressType = upstream.ProgressType
	// CampaignType is the kind of an election: pre-vote, normal, or leadership transfer.
	CampaignType = upstream.CampaignType
	// EntryFormatter formats the data of an entry as readable text.
	EntryFormatter = upstream.EntryFormatter
	// Storage is where a node reads its log from. See [MemoryStorage].
	Storage = upstream.Storage
	// Node is a member of a group, driven through channels. See [StartNode].
	Node = upstream.Node
	// Logger receives a node's diagnostic log messages.
	Logger = upstream.Logger
	// DefaultLogger writes to a [log.Logger].
	DefaultLogger = upstream.DefaultLogger
	// TraceLogger is the interface through which etcd's raft writes TLA+ traces. This package does
	// not write to it.
	TraceLogger = upstream.TraceLogger
	// TracingEvent is a TLA+ trace event of etcd's raft. This package does not use it.
	TracingEvent = upstream.TracingEvent
)

// Ids that no member can have.
const (
	None              = upstream.None
	LocalAppendThread = upstream.LocalAppendThread
	LocalApplyThread  = upstream.LocalApplyThread
)

// NoLimit means no limit in those fields of [Config] that count bytes.
const NoLimit uint64 = math.MaxUint64

// The Raft roles that a node can have.
const (
	StateFollower     = upstream.StateFollower
	StateCandidate    = upstream.StateCandidate
	StateLeader       = upstream.StateLeader
	StatePreCandidate = upstream.StatePreCandidate
)

// The outcomes of sending a snapshot.
const (
	SnapshotFinish  = upstream.SnapshotFinish
	SnapshotFailure = upstream.SnapshotFailure
)

// The ways to confirm a read index.
const (
	ReadOnlySafe       = upstream.ReadOnlySafe
	ReadOnlyLeaseBased = upstream.ReadOnlyLeaseBased
)

// The values of ProgressType, for a voter and for a learner.
const (
	ProgressTypePeer    = upstream.ProgressTypePeer
	ProgressTypeLearner = upstream.ProgressTypeLearner
)

// StateTraceDeployed reports whether etcd's raft was built with TLA+ tracing.
const StateTraceDeployed = upstream.StateTraceDeployed
