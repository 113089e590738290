package raft

import (
	"errors"
	"math"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
)

// Config is the configuration of a node. The fields up to TraceLogger are the same as in etcd's
// raft. The later fields are raftcore's additions; their zero values give etcd's behaviour, except
// where that could lose a committed entry (see VotesWaitForSync).
type Config struct {
	// ID is this node's id. It must not be None, LocalAppendThread or LocalApplyThread, and it must
	// never be reused.
	ID uint64
	// ElectionTick is the election timeout in ticks. The actual timeout is random, from
	// ElectionTick to 2*ElectionTick-1 ticks. Ten times HeartbeatTick is a good value.
	ElectionTick int
	// HeartbeatTick is the number of ticks between a leader's heartbeats.
	HeartbeatTick int
	// Storage is where the node reads its log.
	Storage Storage
	// Applied is the index of the last entry that the application has applied. Set it when
	// restarting a node. As in etcd's raft, zero means the index before the storage's first entry:
	// the node then hands out all committed entries that the log still has, but no snapshot.
	Applied uint64
	// AsyncStorageWrites makes the node send its storage work as messages to the application's
	// append and apply threads. Their responses take the place of Advance.
	AsyncStorageWrites bool
	// MaxSizePerMsg is the maximum size in bytes of the entries in an append message. Zero: one
	// entry per message.
	MaxSizePerMsg uint64
	// MaxCommittedSizePerReady is the maximum size in bytes of the committed entries in a Ready. If
	// zero, MaxSizePerMsg is used.
	MaxCommittedSizePerReady uint64
	// MaxUncommittedEntriesSize is the maximum size in bytes of a leader's uncommitted entries.
	// Proposals that would exceed it are dropped. Zero: no limit.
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
	// Logger receives the node's log messages. If nil, the logger set with SetLogger is used.
	Logger Logger
	// DisableProposalForwarding makes a follower drop proposals instead of forwarding them to the
	// leader.
	DisableProposalForwarding bool
	// DisableConfChangeValidation makes a leader append proposed membership changes without
	// validating them.
	DisableConfChangeValidation bool
	// StepDownOnRemoval makes a leader step down when it is removed or demoted.
	StepDownOnRemoval bool
	// TraceLogger is not used.
	TraceLogger TraceLogger

	// Seed is the seed of the random election timeouts. Zero: a random seed. With the same seed a
	// simulation repeats the same run.
	Seed uint64
	// MembershipIndex tells a restarting node which membership changes the stored membership
	// already covers. Set it to the log index of the last change that the application applied or
	// rejected. Store this index together with the membership. On start, the node replays the later
	// changes from the log, up to Applied. If MembershipIndex is nil, the node takes the index from
	// the storage. A MemoryStorage supplies the index of its snapshot, and a DurableStorage
	// supplies the index that it has stored. If the storage has no such index, the node checks the
	// stored membership against the log. The membership must reflect all of the log's changes up to
	// Applied, or up to a later committed entry. Otherwise the node refuses to start.
	MembershipIndex *uint64
	// VotesWaitForSync makes a candidate request votes only after its log is synced. Otherwise it
	// could lose entries in a crash, and still count the votes that were granted because of them.
	// With AsyncStorageWrites the option is always on, unlike in etcd's raft: vote requests are
	// among the Responses of the append thread. Without AsyncStorageWrites it changes only the
	// order of a Ready's messages: a candidate sends them after the sync anyway, and an
	// [EncodedReady] always has vote requests in OutgoingAfterSync.
	VotesWaitForSync bool
	// CoalesceAppends makes a leader send each member a single append message per Ready, covering
	// everything proposed and committed since the last one. Without this option, as in etcd's raft,
	// each proposal and each commit causes a message.
	CoalesceAppends bool
	// AnswerStaleRequests makes a node respond with its current term to each request from an
	// earlier term. Without this option, as in etcd's raft, a leader without CheckQuorum and
	// PreVote can wait forever for a member that is in a later term.
	AnswerStaleRequests bool
	// SnapshotTimeoutTick is the number of ticks after which a leader resends a snapshot for which
	// ReportSnapshot was not called. The timeout doubles with each resend. Choose a value longer
	// than a snapshot transfer takes. If zero, the leader waits forever, as in etcd's raft.
	SnapshotTimeoutTick int
	// VerifiedLease makes ReadOnlyLeaseBased reads linearizable as long as the tick intervals of
	// any two members differ by at most 10%. Without this option, as in etcd's raft, such reads can
	// be stale even with perfect clocks.
	VerifiedLease bool
	// MaxPendingReads is the maximum number of waiting reads on a leader. Zero: no limit.
	MaxPendingReads int
}

// validate checks the configuration and fills in defaults, with the same errors and defaults as
// etcd's raft.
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

// appliedIn returns the applied index for the library, which refuses zero on a compacted log. In
// etcd's raft, zero means the index before the first entry.
func (c *Config) appliedIn(storage *capi.Storage) (uint64, error) {
	if c.Applied != 0 {
		return c.Applied, nil
	}
	first, err := storage.FirstIndex()
	return max(first, 1) - 1, err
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
		ID:              c.ID, Seed: c.Seed, AsyncWrites: c.AsyncStorageWrites,
		MaxMessageBytes: c.MaxSizePerMsg, MaxCommittedBytes: c.MaxCommittedSizePerReady,
		MaxUncommittedBytes: c.MaxUncommittedEntriesSize,
		MaxInflightMessages: uint64(c.MaxInflightMsgs), MaxInflightBytes: c.MaxInflightBytes,
		MaxPendingReads: reads, ElectionTicks: uint32(c.ElectionTick),
		HeartbeatTicks: uint32(c.HeartbeatTick), ReadOnly: readOnly, CheckQuorum: c.CheckQuorum,
		PreVote: c.PreVote, ForwardProposals: !c.DisableProposalForwarding,
		ValidateConfChanges: !c.DisableConfChangeValidation,
		StepDownOnRemoval:   c.StepDownOnRemoval,
		VotesWaitForSync:    c.VotesWaitForSync || c.AsyncStorageWrites,
		CoalesceAppends:     c.CoalesceAppends, AnswerStaleRequests: c.AnswerStaleRequests,
		SnapshotTimeoutTicks: uint32(c.SnapshotTimeoutTick),
	}
}
