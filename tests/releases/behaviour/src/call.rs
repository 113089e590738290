//! The calls that the test makes on every version of the library, and their results. All values use
//! the types of the current version.

use std::collections::BTreeMap;

use bytes::Bytes;
use raftcore::wire::schema;
use raftcore::{ConfState, Entry, HardState, Snapshot};

/// The result text for a call that needs a pending Ready or storage response when none exists.
pub const NOTHING_TO_DO: &str = "nothing to do";

/// The system under test: one node and its storage, built from one version of the library.
pub trait Subject {
    fn call(&mut self, call: &Call) -> Answer;
}

#[derive(Clone, Debug)]
pub enum Call {
    /// Creates a new storage with these initial members.
    NewStorage(ConfState),
    /// Creates the node. Options that are not listed keep their defaults, so the defaults are
    /// compared too.
    Start {
        id: u64,
        seed: u64,
        options: Vec<Setting>,
    },
    /// Drops the node. A durable storage is closed and opened again.
    Stop,
    Node(NodeCall),
    Storage(StorageCall),
}

#[derive(Clone, Debug)]
pub enum NodeCall {
    Bootstrap(Vec<u64>),
    Tick,
    TickQuiesced,
    Campaign,
    Step(Encoded),
    Propose(Bytes),
    ProposeMany(Vec<Bytes>),
    /// Decodes the membership change in the entry, and proposes it.
    ProposeChange(Entry),
    /// Proposes a membership change from the entry's bytes, without decoding them.
    ProposeEncodedChange(Entry),
    ApplyChange(Entry),
    ApplyChangeEntry(Entry),
    ReadIndex(Bytes),
    TransferLeader(u64),
    ForgetLeader,
    ReportUnreachable(u64),
    ReportSnapshot {
        to: u64,
        has_failed: bool,
    },
    Ready,
    /// Persists the last Ready or, with asynchronous writes, the oldest write queued for the append
    /// thread.
    Persist,
    /// Calls `advance` for the last Ready, even if that Ready was already advanced.
    Advance,
    /// Delivers the oldest response of the append thread to the node.
    Appended,
    /// Delivers the oldest response of the apply thread to the node.
    Applied,
    /// Delivers the last response of a storage thread a second time.
    RepeatResponse,
    Later(LaterCall),
}

/// The API calls that raftcore gained after release 0.1.0.
#[derive(Clone, Debug)]
pub enum LaterCall {
    RecoverLostQuorum,
    ReportSnapshotSending(u64),
    RetryAppends,
}

#[derive(Clone, Debug)]
pub enum StorageCall {
    Append(Vec<Entry>),
    ApplySnapshot(Snapshot),
    SetHardState(HardState),
    /// Stores a membership with its log index. Only the on-disk storage uses the index.
    SetConfState {
        index: u64,
        members: ConfState,
    },
    CreateSnapshot {
        index: u64,
        members: Option<ConfState>,
    },
    Compact(u64),
    Entries {
        low: u64,
        high: u64,
        max_bytes: u64,
    },
    Term(u64),
}

/// A field of `Config`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Setting {
    ElectionTimeoutTicks(u32),
    HeartbeatIntervalTicks(u32),
    Applied(u64),
    AsyncStorageWrites(bool),
    MaxMessageBytes(u64),
    MaxCommittedBytesPerReady(u64),
    MaxUncommittedBytes(u64),
    MaxInflightMessages(usize),
    MaxInflightBytes(u64),
    CheckQuorum(bool),
    PreVote(bool),
    LeaseBased,
    LeaseUnverified,
    MaxPendingReads(usize),
    ForwardProposals(bool),
    ValidateConfChanges(bool),
    StepDownOnRemoval(bool),
    VotesWaitForSync(bool),
    CoalesceAppends(bool),
    // This setting and the following ones do not exist in release 0.1.0.
    MembershipIndex(u64),
    AnswerStaleRequests(bool),
    SnapshotTimeoutTicks(u32),
}

/// The result of a call on a node, and all other effects of that call that an application can
/// observe.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Answer {
    pub result: String,
    /// The entries that the storage has returned.
    pub read: Vec<Entry>,
    pub events: Vec<String>,
    pub ready: Option<Ready>,
    /// The outgoing messages that the call has returned.
    pub sent: Vec<Sent>,
    /// The membership that the call has returned, if it applied a membership change.
    pub members: Option<ConfState>,
    /// The node's status, or `None` while no node runs.
    pub status: Option<Status>,
    /// The contents of the storage, after a call that writes to it.
    pub stored: Option<Stored>,
}

#[derive(Clone, PartialEq, Default, Debug)]
pub struct Ready {
    pub soft_state: Option<String>,
    pub hard_state: Option<HardState>,
    pub reads: Vec<(u64, Bytes)>,
    pub entries: Vec<Entry>,
    pub snapshot: Option<Snapshot>,
    pub committed: Vec<Entry>,
    pub must_sync: bool,
    pub has_append_work: bool,
    pub has_apply_work: bool,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Sent {
    pub message: Encoded,
    pub waits_for_sync: bool,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Status {
    pub has_ready: bool,
    pub hard_state: HardState,
    pub role: u8,
    pub leader: u64,
    pub applied: u64,
    pub first_index: u64,
    pub last_index: u64,
    pub members: ConfState,
    pub transferring_to: u64,
    pub progress: BTreeMap<u64, String>,
    pub pending_reads: usize,
    pub uncommitted_bytes: u64,
    /// The node's counters of campaigns, elections won, proposals and committed entries.
    pub metrics: [u64; 4],
}

#[derive(Clone, PartialEq, Default, Debug)]
pub struct Stored {
    pub hard_state: HardState,
    pub members: ConfState,
    pub first_index: u64,
    pub last_index: u64,
    /// The term of the entry just before the first stored entry.
    pub base_term: Option<u64>,
    pub entries: Vec<Entry>,
    pub snapshot: Snapshot,
}

/// A message as it is on the wire.
#[derive(Clone, PartialEq)]
pub struct Encoded(pub Bytes);

impl Encoded {
    pub fn decode(&self) -> Option<raftcore::Message> {
        raftcore::wire::decode(self.0.clone()).ok()
    }
}

impl std::fmt::Debug for Encoded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Some(message) = self.decode() else { return write!(f, "{:?}", self.0) };
        let flat = schema::Message::from(&message);
        let text = raftcore::describe::message(&flat).replace('\n', " ");
        write!(f, "{text} context {:?}, {} bytes", flat.context, self.0.len())
    }
}
