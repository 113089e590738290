package raft

import (
	"errors"
	"math"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
)

// Config is the configuration of a node. The fields up to TraceLogger are upstream's. The fields
// after it are new; their zero values give upstream's behaviour.
type Config struct {
	// ID is this node's id. It must not be None or the id of a storage thread, and never be reused.
	ID uint64
	// ElectionTick is the election timeout in ticks. The actual timeout is random, from n to 2n-1
	// ticks. Ten times HeartbeatTick is a good value.
	ElectionTick int
	// HeartbeatTick is the number of ticks between a leader's heartbeats.
	HeartbeatTick int
	// Storage is where the node reads its log.
	Storage Storage
	// Applied is the last index that the application has applied, when it restarts.
	Applied uint64
	// AsyncStorageWrites replaces Advance by messages to two storage threads of the application.
	AsyncStorageWrites bool
	// MaxSizePerMsg is the maximum size in bytes of the entries in an append message. Zero: one
	// entry per message.
	MaxSizePerMsg uint64
	// MaxCommittedSizePerReady is the maximum size in bytes of the committed entries in a Ready.
	// Zero: as MaxSizePerMsg.
	MaxCommittedSizePerReady uint64
	// MaxUncommittedEntriesSize is the maximum size in bytes of a leader's uncommitted entries.
	// Proposals above it are dropped. Zero: no limit.
	MaxUncommittedEntriesSize uint64
	// MaxInflightMsgs is the maximum number of append messages in flight to one member.
	MaxInflightMsgs int
	// MaxInflightBytes is the maximum number of bytes in flight to one member. Zero: no limit.
	MaxInflightBytes uint64
	// CheckQuorum makes a leader step down if a quorum does not respond.
	CheckQuorum bool
	// PreVote makes a node check that it can win before it starts an election.
	PreVote bool
	// ReadOnlyOption says how reads are confirmed. ReadOnlyLeaseBased needs CheckQuorum.
	ReadOnlyOption ReadOnlyOption
	// Logger receives the node's log. Nil: the logger of SetLogger.
	Logger Logger
	// DisableProposalForwarding makes a follower drop proposals.
	DisableProposalForwarding bool
	// DisableConfChangeValidation makes a leader append any membership change.
	DisableConfChangeValidation bool
	// StepDownOnRemoval makes a leader step down when it is removed or demoted.
	StepDownOnRemoval bool
	// TraceLogger is not used.
	TraceLogger TraceLogger

	// Seed is the seed of the random election timeouts. Zero: a random seed. With the same seed a
	// simulation repeats the same run.
	Seed uint64
	// MembershipIndex is the index as of which the stored membership is valid: the last entry whose
	// membership change it contains, or whose change the application rejected. Store it together
	// with the membership. The node replays later changes up to Applied from the log. Nil: the
	// index of the MemoryStorage's snapshot, or the index that a DurableStorage has stored. If
	// there is no such index, the node starts only if the membership is the result of the changes
	// up to Applied or up to a later committed entry.
	MembershipIndex *uint64
	// VotesWaitForSync makes a candidate request votes only after its log is synced. Without it,
	// as in upstream, a candidate that crashes before that can count votes for entries that it has
	// lost.
	VotesWaitForSync bool
	// CoalesceAppends makes a leader send one append per member and Ready, with everything that was
	// proposed and committed since the last append. Without it, as in upstream, each proposal and
	// each commit causes a message.
	CoalesceAppends bool
	// AnswerStaleRequests makes a node respond with its current term to each request from an
	// earlier term. Without it, as in upstream, a leader without CheckQuorum and PreVote can wait
	// forever for a member that is in a later term.
	AnswerStaleRequests bool
	// SnapshotTimeoutTick is the number of ticks after which a leader sends a snapshot again if
	// ReportSnapshot was not called for it. Each repetition doubles it. Choose it longer than a
	// transfer takes. Zero, as in upstream: the leader waits forever.
	SnapshotTimeoutTick int
	// VerifiedLease makes ReadOnlyLeaseBased reads linearizable as long as the tick intervals of
	// any two members differ by at most 10%. Without it, as in upstream, such reads can be stale
	// even with perfect clocks.
	VerifiedLease bool
	// MaxPendingReads is the maximum number of waiting reads on a leader. Zero: no limit.
	MaxPendingReads int
}

// validate returns upstream's errors and sets upstream's defaults.
func (c *Config) validate() error {
	if c == nil {
		return errors.New("config cannot be nil")
	}
	switch {
	case c.ID == None:
		return errors.New("cannot use none as id")
	case IsLocalMsgTarget(c.ID):
		return errors.New("cannot use local target as id")
	case c.HeartbeatTick <= 0:
		return errors.New("heartbeat tick must be greater than 0")
	case c.ElectionTick <= c.HeartbeatTick:
		return errors.New("election tick must be greater than heartbeat tick")
	case c.ElectionTick > math.MaxInt32:
		return errors.New("election tick must be less than 2^31")
	case isNil(c.Storage):
		return errors.New("storage cannot be nil")
	case c.MaxInflightMsgs <= 0:
		return errors.New("max inflight messages must be greater than 0")
	case c.MaxInflightBytes != 0 && c.MaxInflightBytes < c.MaxSizePerMsg:
		return errors.New("max inflight bytes must be >= max message size")
	case c.ReadOnlyOption != ReadOnlySafe && c.ReadOnlyOption != ReadOnlyLeaseBased:
		return errors.New("unknown ReadOnlyOption")
	case c.ReadOnlyOption == ReadOnlyLeaseBased && !c.CheckQuorum:
		return errors.New("CheckQuorum must be enabled when ReadOnlyOption is ReadOnlyLeaseBased")
	case c.SnapshotTimeoutTick < 0 || c.SnapshotTimeoutTick > math.MaxInt32:
		return errors.New("snapshot timeout tick must be between 0 and 2^31-1")
	case c.MaxPendingReads < 0:
		return errors.New("max pending reads must not be negative")
	}
	if c.MaxUncommittedEntriesSize == 0 {
		c.MaxUncommittedEntriesSize = NoLimit
	}
	if c.MaxCommittedSizePerReady == 0 {
		c.MaxCommittedSizePerReady = c.MaxSizePerMsg
	}
	if c.MaxInflightBytes == 0 {
		c.MaxInflightBytes = NoLimit
	}
	if c.Logger == nil {
		c.Logger = getLogger()
	}
	return nil
}

func (c *Config) toLibrary() capi.Config {
	reads := uint64(c.MaxPendingReads)
	if reads == 0 {
		reads = math.MaxInt64
	}
	readOnly := int32(capi.ReadOnlySafe)
	if c.ReadOnlyOption == ReadOnlyLeaseBased {
		readOnly = capi.ReadOnlyLeaseUnverified
		if c.VerifiedLease {
			readOnly = capi.ReadOnlyLeaseBased
		}
	}
	return capi.Config{
		MembershipIndex: c.membershipIndex(),
		ID:              c.ID, Seed: c.Seed, Applied: c.Applied, AsyncWrites: c.AsyncStorageWrites,
		MaxMessageBytes: c.MaxSizePerMsg, MaxCommittedBytes: c.MaxCommittedSizePerReady,
		MaxUncommittedBytes: c.MaxUncommittedEntriesSize,
		MaxInflightMessages: uint64(c.MaxInflightMsgs), MaxInflightBytes: c.MaxInflightBytes,
		MaxPendingReads: reads, ElectionTicks: uint32(c.ElectionTick),
		HeartbeatTicks: uint32(c.HeartbeatTick), ReadOnly: readOnly, CheckQuorum: c.CheckQuorum,
		PreVote: c.PreVote, ForwardProposals: !c.DisableProposalForwarding,
		ValidateConfChanges: !c.DisableConfChangeValidation,
		StepDownOnRemoval:   c.StepDownOnRemoval, VotesWaitForSync: c.VotesWaitForSync,
		CoalesceAppends: c.CoalesceAppends, AnswerStaleRequests: c.AnswerStaleRequests,
		SnapshotTimeoutTicks: uint32(c.SnapshotTimeoutTick),
	}
}
