//! Configuration.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use raftcore::{Config, Index, ReadOnly};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::random::random;
use crate::abi::sized::{self, switch};
use crate::abi::status::raftcore_status;

/// How reads are confirmed.
pub type raftcore_read_only = i32;
/// The leader sends a round of heartbeats to confirm that it still leads. Safe with any clocks.
pub const RAFTCORE_READ_ONLY_SAFE: raftcore_read_only = 0;
/// The leader serves reads without heartbeats while it holds a lease. It holds a lease when a
/// quorum has answered heartbeats that it sent less than an election timeout ago. A member that
/// answered does not vote for that long. Reads are linearizable if the tick durations of any two
/// members differ by less than 10%; a paused process counts as a slow clock. Without a lease, reads
/// use heartbeats. Leases need an election timeout of at least four ticks.
pub const RAFTCORE_READ_ONLY_LEASE_BASED: raftcore_read_only = 1;
/// As in etcd's raft, a leader serves reads without heartbeats and without checking a lease. Reads
/// can be stale even with accurate clocks. This mode is for groups that include etcd raft nodes
/// using the same mode.
pub const RAFTCORE_READ_ONLY_LEASE_UNVERIFIED: raftcore_read_only = 2;

/// Flag for raftcore_config.message_forms: each message in a Ready includes its encoded bytes,
/// ready to send.
pub const RAFTCORE_FORM_ENCODED: u32 = 1;
/// Flag for raftcore_config.message_forms: each message in a Ready includes its context, entries
/// and snapshot. The numeric fields are set even without this flag.
pub const RAFTCORE_FORM_FIELDS: u32 = 2;

/// The configuration of a node. Fill it with raftcore_config_init, then set id and any other
/// fields. Flags are 1 or 0.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_config {
    /// sizeof(raftcore_config), set by raftcore_config_init.
    pub struct_size: usize,
    /// This node's id. It must not be zero, one of the two highest values, or an id that was used
    /// before. A node that lost its disk must rejoin under a new id. No default.
    pub id: u64,
    /// Seeds the randomized election timeouts. Default: from the operating system's randomness. A
    /// fixed seed makes a simulation repeatable.
    pub seed: u64,
    /// At a restart: the index of the last entry that the application has already applied, either
    /// in its own durable state or through the snapshot that it restored. Entries up to this index
    /// are not returned again, and count as committed even if the stored commit index is lower.
    /// Default 0: the application gets every entry from index 1 on, and a compacted log is refused
    /// with RAFTCORE_CONFIG_APPLIED. See also membership_index.
    pub applied: u64,
    /// The maximum size in bytes of the entries in one append message; at least one entry is always
    /// sent. Zero: one entry per message. Default 1 MiB.
    pub max_message_bytes: u64,
    /// The maximum total size, in bytes, of committed entries that Readies have handed out and the
    /// application has not yet reported as applied. At least one entry is always handed out.
    /// Default 0, which means the value of max_message_bytes.
    pub max_committed_bytes_per_ready: u64,
    /// The maximum total size, in bytes, of a leader's proposed but not yet applied payloads. Above
    /// this limit, proposals are dropped. Default 0: no limit.
    pub max_uncommitted_bytes: u64,
    /// The maximum number of append messages in flight to one member. Default 256.
    pub max_inflight_messages: u64,
    /// The maximum payload bytes in flight to one member; at least max_message_bytes. Default 0: no
    /// limit.
    pub max_inflight_bytes: u64,
    /// The maximum number of reads that a leader keeps waiting for confirmation. Default 65536.
    pub max_pending_reads: u64,
    /// The number of ticks, n, without a message from a leader after which a follower campaigns.
    /// The actual timeout is chosen at random from n to 2n - 1. Ten heartbeat intervals are a good
    /// value. Default 10.
    pub election_timeout_ticks: u32,
    /// Ticks between a leader's heartbeats. Default 1.
    pub heartbeat_interval_ticks: u32,
    /// How reads are confirmed: a RAFTCORE_READ_ONLY_ constant. Lease-based reads need
    /// check_quorum, and the same setting on all members. Default RAFTCORE_READ_ONLY_SAFE.
    pub read_only: raftcore_read_only,
    /// The forms of the messages in a Ready: RAFTCORE_FORM_ bits. With 0, messages have only their
    /// numeric fields, which is enough for raftcore_node_deliver between members in one process.
    /// Default: both forms.
    pub message_forms: u32,
    /// A leader that does not hear from a quorum within an election timeout steps down, and
    /// members that hear from a leader refuse votes. Default 1.
    pub check_quorum: u32,
    /// Ask whether an election could be won before raising the term, so that a member that was
    /// cut off does not disturb the group when it returns. Default 1.
    pub pre_vote: u32,
    /// Whether a follower passes proposals on to the leader. Default 1.
    pub forward_proposals: u32,
    /// Whether a leader replaces a membership change with an empty entry if the current
    /// configuration does not allow that change. Use 0 only if the application checks this itself.
    /// Default 1.
    pub validate_conf_changes: u32,
    /// Whether a leader that is removed or demoted steps down when it applies the change. Keep that
    /// node running until a remaining member has applied an entry that the next leader proposed
    /// after applying the change, because the others may need its vote. With 0, a removed leader
    /// drops every proposal, and prevents an election until it transfers the leadership or stops.
    /// Default 1.
    pub step_down_on_removal: u32,
    /// Whether a candidate sends its vote requests only after its term, its vote and its log are
    /// durable. 0 is the behaviour of etcd's raft, which has a risk. A candidate can send its
    /// requests, crash before its log is durable, and restart with a shorter log. It may then count
    /// a vote that was granted for the longer log. Default 1.
    pub votes_wait_for_sync: u32,
    /// Whether the application persists and applies entries in its own threads. If so, it reports
    /// finished work with storage responses instead of advancing each Ready: see "Asynchronous
    /// storage writes". Default 0.
    pub async_storage_writes: u32,
    /// Whether a leader delays building its append messages until the Ready is taken. Each member
    /// then gets one append, which covers everything proposed, acknowledged and committed since the
    /// last Ready. All reads requested since the last Ready share one round of heartbeats. A
    /// follower also does not respond to an append that only raises its commit index. 0 is the
    /// behaviour of etcd's raft: each proposal, commit and read creates its own message. Default 1.
    pub coalesce_appends: u32,
    /// Whether each Ready is written to the memory storage when it is taken, so that
    /// raftcore_node_persist need not be called. The memory storage is then ahead of the
    /// application's disk. This is harmless, because the memory storage is lost with the process,
    /// and nothing counts as durable before the Ready is advanced. With any other storage, this
    /// option fails with RAFTCORE_ERR_NOT_MEMORY. Default 0.
    pub auto_persist: u32,
    /// Reserved; always zero.
    pub reserved: u32,
    /// Tells the node how recent the stored membership is. Whenever you store the membership, also
    /// store the index of the last change that you applied or rejected. Pass that index here. At
    /// startup, the node replays the later changes from the log, up to raftcore_config.applied. The
    /// default is RAFTCORE_INDEX_UNKNOWN. With that default, the node uses the snapshot's index if
    /// the membership came from a memory storage's snapshot. Otherwise the node checks the
    /// membership against the log: it must equal the result of all changes up to the applied entry,
    /// or up to a later committed entry. The node refuses to start if this check fails.
    pub membership_index: u64,
    /// Whether the node always responds to a request from an earlier term, so that the sender
    /// learns the current term. 0 selects the behaviour of etcd's raft, which ignores some of these
    /// requests. If check_quorum and pre_vote are both off as well, a leader or candidate may never
    /// learn the current term, and the group can stall without a leader. With 1, a candidate also
    /// counts a vote that follows the same voter's refusal, because the refusal may answer an older
    /// request. Default 1.
    pub answer_stale_requests: u32,
    /// The number of ticks after which a leader assumes that a snapshot without a reported outcome
    /// is lost, and sends it again if the member still lacks it. The timeout doubles with each
    /// retry. During a longer transfer, report RAFTCORE_SNAPSHOT_SENDING. 0 waits forever, as
    /// etcd's raft does. Default 500.
    pub snapshot_timeout_ticks: u32,
}

/// The value of raftcore_config.membership_index for a program that has not stored the log index of
/// its last membership change.
pub const RAFTCORE_INDEX_UNKNOWN: u64 = u64::MAX;

/// Fills a configuration with the defaults and a fresh seed. struct_size is
/// sizeof(raftcore_config). Fails with RAFTCORE_ERR_OS when the operating system returns no
/// randomness.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_config_init(
    config: *mut raftcore_config,
    struct_size: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        if config.is_null() {
            return Err(Failure::null("config"));
        }
        // SAFETY: `config` is not NULL, and the caller guarantees that it points to `struct_size`
        // bytes. `sized::out` reads the size from the struct's first field and validates it. So
        // that field must be written first. The `if` ensures that the field fits.
        let out = unsafe {
            if struct_size >= size_of::<usize>() {
                config.cast::<usize>().write(struct_size);
                sized::out(config, "config")
            } else {
                Err(sized::wrong_size::<raftcore_config>("config", struct_size))
            }
        }?;
        out.write(raftcore_config { seed: random(), ..raftcore_config::defaults() });
        Ok(())
    })
}

sized!(raftcore_config since async_storage_writes);

impl raftcore_config {
    /// Returns the Raft core's default configuration, with id and seed set to zero.
    fn defaults() -> Self {
        let core = Config::new(0, 0);
        Self {
            struct_size: size_of::<Self>(),
            id: core.id,
            seed: core.seed,
            applied: core.applied.0,
            max_message_bytes: core.max_message_bytes,
            max_committed_bytes_per_ready: core.max_committed_bytes_per_ready,
            max_uncommitted_bytes: core.max_uncommitted_bytes,
            max_inflight_messages: core.max_inflight_messages as u64,
            max_inflight_bytes: core.max_inflight_bytes,
            max_pending_reads: core.max_pending_reads as u64,
            election_timeout_ticks: core.election_timeout_ticks,
            heartbeat_interval_ticks: core.heartbeat_interval_ticks,
            read_only: core.read_only as i32,
            message_forms: RAFTCORE_FORM_ENCODED | RAFTCORE_FORM_FIELDS,
            check_quorum: core.check_quorum.into(),
            pre_vote: core.pre_vote.into(),
            forward_proposals: core.forward_proposals.into(),
            validate_conf_changes: core.validate_conf_changes.into(),
            step_down_on_removal: core.step_down_on_removal.into(),
            votes_wait_for_sync: core.votes_wait_for_sync.into(),
            async_storage_writes: core.async_storage_writes.into(),
            coalesce_appends: core.coalesce_appends.into(),
            auto_persist: 0,
            reserved: 0,
            membership_index: RAFTCORE_INDEX_UNKNOWN,
            answer_stale_requests: core.answer_stale_requests.into(),
            snapshot_timeout_ticks: core.snapshot_timeout_ticks,
        }
    }

    /// Converts to the core's `Config`. This validates flags and enums; the core validates the
    /// rest.
    fn to_core(self) -> Result<Config, Failure> {
        let forms = RAFTCORE_FORM_ENCODED | RAFTCORE_FORM_FIELDS;
        if self.message_forms & !forms != 0 {
            return Err(Failure::number("message_forms", self.message_forms));
        }
        let mut core = Config::new(self.id, self.seed);
        core.applied = Index(self.applied);
        core.membership_index = (self.membership_index != RAFTCORE_INDEX_UNKNOWN)
            .then_some(Index(self.membership_index));
        core.max_message_bytes = self.max_message_bytes;
        core.max_committed_bytes_per_ready = self.max_committed_bytes_per_ready;
        core.max_uncommitted_bytes = self.max_uncommitted_bytes;
        core.max_inflight_messages = count(self.max_inflight_messages);
        core.max_inflight_bytes = self.max_inflight_bytes;
        core.max_pending_reads = count(self.max_pending_reads);
        core.election_timeout_ticks = self.election_timeout_ticks;
        core.heartbeat_interval_ticks = self.heartbeat_interval_ticks;
        core.read_only = match self.read_only {
            RAFTCORE_READ_ONLY_SAFE => ReadOnly::Safe,
            RAFTCORE_READ_ONLY_LEASE_BASED => ReadOnly::LeaseBased,
            RAFTCORE_READ_ONLY_LEASE_UNVERIFIED => ReadOnly::LeaseUnverified,
            other => return Err(Failure::number("read_only", other)),
        };
        core.check_quorum = switch(self.check_quorum, "check_quorum")?;
        core.pre_vote = switch(self.pre_vote, "pre_vote")?;
        core.forward_proposals = switch(self.forward_proposals, "forward_proposals")?;
        core.validate_conf_changes = switch(self.validate_conf_changes, "validate_conf_changes")?;
        core.step_down_on_removal = switch(self.step_down_on_removal, "step_down_on_removal")?;
        core.votes_wait_for_sync = switch(self.votes_wait_for_sync, "votes_wait_for_sync")?;
        core.async_storage_writes = switch(self.async_storage_writes, "async_storage_writes")?;
        core.coalesce_appends = switch(self.coalesce_appends, "coalesce_appends")?;
        core.answer_stale_requests = switch(self.answer_stale_requests, "answer_stale_requests")?;
        core.snapshot_timeout_ticks = self.snapshot_timeout_ticks;
        Ok(core)
    }
}

/// The node settings that are implemented by this crate rather than by the core.
#[derive(Clone, Copy)]
pub(crate) struct Manner {
    /// The `RAFTCORE_FORM_` flags, which select whether a Ready's messages include their encoded
    /// bytes, their decoded fields, or both.
    pub(crate) forms: u32,
    /// Whether `async_storage_writes` is on, so that several Readies may be outstanding.
    pub(crate) is_async: bool,
    /// Whether each Ready is written to the memory storage automatically when the application takes
    /// that Ready.
    pub(crate) auto_persist: bool,
}

/// Reads the caller's configuration. Returns the core's settings as a `Config`, and the settings
/// that only the C API uses as a `Manner`.
///
/// # Safety
/// `ptr` must be NULL or point to a configuration with a correct `struct_size`.
pub(crate) unsafe fn copy(ptr: *const raftcore_config) -> Result<(Config, Manner), Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let config = unsafe { sized::read(ptr, "config", raftcore_config::defaults()) }?;
    let manner = Manner {
        forms: config.message_forms,
        is_async: switch(config.async_storage_writes, "async_storage_writes")?,
        auto_persist: switch(config.auto_persist, "auto_persist")?,
    };
    sized::reserved(config.reserved)?;
    Ok((config.to_core()?, manner))
}

/// Converts a limit to `usize`, saturating: a count that exceeds the address space means no limit.
fn count(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}
