// Package interop tests that nodes of raftcore and nodes of go.etcd.io/raft/v3 can form one group.
//
// The package contains everything that does not depend on the version of etcd's raft: a simulated
// network and disk, the cluster, the checks, and the test cases. [Member] is the interface to nodes
// of both libraries, which exchange encoded messages. The modules go36 and go37 each add a node for
// one version of etcd's raft, and run the cases.
package interop

import "fmt"

// The message types that the tests use, by their number on the wire.
const (
	MsgProp          = 2
	MsgApp           = 3
	MsgAppResp       = 4
	MsgVote          = 5
	MsgVoteResp      = 6
	MsgSnap          = 7
	MsgHeartbeat     = 8
	MsgHeartbeatResp = 9
	MsgTransfer      = 13
	MsgTimeoutNow    = 14
	MsgReadIndex     = 15
	MsgReadIndexResp = 16
	MsgPreVote       = 17
	MsgPreVoteResp   = 18
)

var kindNames = map[int]string{
	MsgProp: "MsgProp", MsgApp: "MsgApp", MsgAppResp: "MsgAppResp", MsgVote: "MsgVote",
	MsgVoteResp: "MsgVoteResp", MsgSnap: "MsgSnap", MsgHeartbeat: "MsgHeartbeat",
	MsgHeartbeatResp: "MsgHeartbeatResp", MsgTransfer: "MsgTransferLeader",
	MsgTimeoutNow: "MsgTimeoutNow", MsgReadIndex: "MsgReadIndex",
	MsgReadIndexResp: "MsgReadIndexResp", MsgPreVote: "MsgPreVote",
	MsgPreVoteResp: "MsgPreVoteResp",
}

// Role is the role of a member.
type Role int

// The Raft roles, numbered as in etcd's raft.
const (
	Follower Role = iota
	Candidate
	Leader
	PreCandidate
)

// Config is the configuration of a member. The options that only raftcore has are set to match the
// behaviour of etcd's raft.
type Config struct {
	ID   uint64
	Seed uint64

	PreVote, CheckQuorum, LeaseBasedReads, NoForwarding, StepDownOnRemoval, Async bool
	// VerifiedLeases makes raftcore's nodes read under a leader lease. Nodes of etcd's raft use
	// quorum reads instead.
	VerifiedLeases bool

	MaxMessageBytes, MaxCommittedBytes, MaxUncommittedBytes uint64
	MaxInflightMessages                                     int
	MaxInflightBytes                                        uint64
}

// The timeouts of all members, in ticks.
const (
	ElectionTicks  = 10
	HeartbeatTicks = 1
)

// Entry is a log entry in two forms: decoded, and encoded as on its node's disk.
type Entry struct {
	Term, Index uint64
	Type        int
	Data        []byte
	Encoded     []byte
}

// The types of entry.
const (
	EntryNormal       = 0
	EntryConfChange   = 1
	EntryConfChangeV2 = 2
)

// Snapshot is a snapshot in two forms: decoded, and encoded as on its node's disk.
type Snapshot struct {
	Term, Index uint64
	Data        []byte
	ConfState   ConfState
	Encoded     []byte
}

// ConfState is a membership.
type ConfState struct {
	Voters, Learners, VotersOutgoing, LearnersNext []uint64
	AutoLeave                                      bool
}

// The kinds of [Change].
const (
	AddVoter   = 0
	Remove     = 1
	Update     = 2
	AddLearner = 3
)

// Change is the part of a [ConfChange] that affects one member.
type Change struct {
	Type int
	Node uint64
}

// The ways in which a [ConfChange] enters and leaves a joint membership.
const (
	Auto          = 0
	JointImplicit = 1
	JointExplicit = 2
)

// ConfChange is a membership change. V1 selects the older form, for one member.
type ConfChange struct {
	V1         bool
	Transition int
	Changes    []Change
	Context    []byte
}

func (c ConfChange) String() string {
	text := ""
	for _, change := range c.Changes {
		text += fmt.Sprintf(" %c%d", "vrul"[change.Type&3], change.Node)
	}
	return fmt.Sprintf("[%s%s]", [...]string{"auto", "implicit", "explicit"}[c.Transition], text)
}

// Packet is an encoded message with the fields that the network needs.
type Packet struct {
	From, To, Term uint64
	Kind           int
	Bytes          []byte
}

// State is the state of a member at one moment.
type State struct {
	Term, Vote, Commit uint64
	Role               Role
	Leader             uint64
}

// ReadState is the answer to a read index request.
type ReadState struct {
	Index   uint64
	Context []byte
}

// Write holds the data that must be made durable, and the messages that may be sent afterwards.
type Write struct {
	HardState []byte
	Snapshot  *Snapshot
	Entries   []Entry
	// Packets to send after the write.
	After []Packet
}

// Ready is a library-independent form of a node's Ready: what to persist, send and apply.
type Ready struct {
	Number uint64
	State  State
	// Before holds the packets to send at once, without waiting for the write.
	Before []Packet
	Write
	// HasWrite reports, with asynchronous storage writes, that there is work for the append thread.
	HasWrite  bool
	Committed []Entry
	Reads     []ReadState
}

// Reason is the kind of a member's error.
type Reason int

// The kinds of member error. In a correct group, only UnknownPeer and Dropped occur.
const (
	// UnknownPeer: a response from a node that is not a member.
	UnknownPeer Reason = iota + 1
	// Dropped: a proposal was dropped.
	Dropped
	// Refused: the node refused an invalid message. When etcd's raft detects such a message, it
	// panics.
	Refused
	// Broken: any other error.
	Broken
)

// MemberError is an error that a member reported.
type MemberError struct {
	Reason Reason
	Call   string
	Text   string
}

func (o *MemberError) Error() string { return o.Call + ": " + o.Text }

// Member is a node of raftcore or of etcd's raft. A call without a return value may be queued, and
// run only at the next call that has a return value. Errors returns the errors of those deferred
// calls.
type Member interface {
	Tick()
	Step(p Packet)
	Propose(data []byte) error
	ProposeConfChange(c ConfChange) error
	Campaign()
	Transfer(to uint64) error
	ReadIndex(context []byte) error
	ForgetLeader()
	ReportUnreachable(id uint64)
	ReportSnapshot(id uint64, arrived bool)
	HasReady() bool
	Ready() *Ready
	// Advance must be called after a Ready has been handled. With asynchronous storage writes, call
	// AppendDone and ApplyDone instead, for each Ready in order. Advance and ApplyDone apply the
	// committed membership changes.
	Advance(r *Ready)
	AppendDone(r *Ready)
	ApplyDone(r *Ready)
	// Snapshot stores a snapshot at an applied index and compacts the log before it.
	Snapshot(index uint64, data []byte, kept uint64) *Snapshot
	ConfState() ConfState
	State() State
	Log() []Entry
	Errors() []*MemberError
	Close()
}

// Kind is a factory for members that use one Raft implementation.
type Kind interface {
	Name() string
	// New starts a member from its disk. If peers is not empty, the member bootstraps a group with
	// these peers.
	New(c Config, d *Disk, peers []uint64) Member
}

// Upstream is one version of etcd's raft. It is also the reference that decides whether an encoding
// is correct.
type Upstream interface {
	Kind
	EncodeConfChange(c ConfChange) (entryType int, data []byte)
	DecodeConfChange(entryType int, data []byte) (ConfChange, error)
	DecodeEntry(encoded []byte) (Entry, error)
	DecodeSnapshot(encoded []byte) (*Snapshot, error)
	// Fields decodes an encoded value and lists its fields as text. The list is the same whether or
	// not fields with a zero value were encoded.
	Fields(form Form, encoded []byte) (string, error)
	// Reencode decodes bytes and encodes them again.
	Reencode(form Form, encoded []byte) ([]byte, error)
}

// Form says what encoded bytes contain, such as a message or an entry. The numbers match those in
// ../host/src/reencode.rs.
type Form byte

// The types of encoded value.
const (
	FormMessage Form = iota
	FormEntry
	FormConfChange
	FormConfChangeV2
	FormSnapshot
	FormHardState
	FormConfState
)
