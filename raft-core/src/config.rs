//! The configuration of a node, fixed when the node is created.
//!
//! The caller fills in a [`Config`]. [`Settings`] is the validated form.

use std::ops::Deref;

use crate::error::ConfigError;
use crate::ids::{Index, NodeId};
use crate::progress::Limits;

/// How read requests are confirmed (thesis, section 6.4).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
#[repr(i32)]
pub enum ReadOnly {
    /// A round of heartbeats confirms that the node is still the leader. Does not depend on clocks.
    #[default]
    Safe = 0,
    /// The leader serves reads without a heartbeat round while it holds a lease. It holds a lease
    /// if a quorum has acknowledged heartbeats that were sent less than an election timeout ago.
    /// After receiving a heartbeat, a member grants no vote for an election timeout, even if it
    /// restarts. Reads are linearizable as long as the tick lengths of any two members differ by at
    /// most 10%. A paused process breaks this condition, because its clock has in effect stopped.
    /// Without a lease, reads fall back to a heartbeat round. Once the leader has told a transfer
    /// target to campaign, reads use heartbeat rounds for the rest of the term. A lease needs an
    /// election timeout of at least four ticks.
    LeaseBased = 1,
    /// The lease reads of etcd's raft: a node skips the heartbeat round as long as it believes that
    /// it is the leader. It can believe so for up to two election timeouts after its last contact
    /// with a quorum. The other members can elect a new leader after only one timeout, so **reads
    /// can be stale even with perfect clocks**. This mode exists for groups that include etcd raft
    /// nodes with lease reads.
    LeaseUnverified = 2,
}

/// The configuration of a node. Start from [`Config::new`] and change what you need.
///
/// ```
/// let mut config = raftcore::Config::new(1, 42);
/// config.election_timeout_ticks = 20;
/// config.heartbeat_interval_ticks = 2;
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Config {
    /// This node's id. It must not be zero, one of the two highest `u64` values, or the id of an
    /// earlier member.
    pub id: u64,
    /// Seeds the randomized election timeouts. Give each node its own seed from the operating
    /// system's random source. A simulation uses fixed seeds to make runs repeatable.
    pub seed: u64,
    /// Ticks without a message from a leader after which a follower campaigns. The actual timeout
    /// is drawn from `[n, 2n)`. Ten heartbeat intervals are a good value. Default 10.
    pub election_timeout_ticks: u32,
    /// Ticks between a leader's heartbeats. Default 1.
    pub heartbeat_interval_ticks: u32,
    /// The index of the last entry that the application applied before a restart. Take it from the
    /// application's own stored state, or from the snapshot that the application restored. The node
    /// does not return entries up to this index to be applied again. These entries count as
    /// committed even if the stored hard state has a lower commit index. If `applied` is zero, the
    /// node returns every entry from index 1 on, and refuses to start on a compacted log.
    pub applied: Index,
    /// Tells a restarting node which membership changes the stored membership already covers. Set
    /// it to the log index of the last change that the application has applied or rejected. Store
    /// this index together with the membership. At startup, the node replays the later changes from
    /// the log, up to `applied`. With `None`, the node uses the snapshot's index if the stored
    /// membership came from a snapshot. Otherwise the stored membership must be the result of all
    /// changes in the log up to `applied`, or up to a later committed entry. If it is not, the node
    /// refuses to start. Changes that the snapshot covers do not count if the stored membership
    /// follows from the snapshot's. Default `None`.
    pub membership_index: Option<Index>,
    /// Whether the node sends its storage work as messages to the application's append thread and
    /// apply thread. If off, the application does that work for each Ready and then calls
    /// `advance`. Default off.
    pub async_storage_writes: bool,
    /// The maximum size in bytes of the entries in one append message. A message can always carry
    /// one entry, however large. Zero: one entry per message. Default 1 MiB.
    pub max_message_bytes: u64,
    /// The maximum total size in bytes of the committed entries that were returned for applying and
    /// are not yet acknowledged as applied. One entry is always allowed, however large. Zero: the
    /// same as `max_message_bytes`. Default 0.
    pub max_committed_bytes_per_ready: u64,
    /// The maximum total size in bytes of the payloads that a leader has appended and not yet
    /// applied. Proposals beyond this limit are dropped. Zero: no limit. Default 0.
    pub max_uncommitted_bytes: u64,
    /// The maximum number of unacknowledged append messages to one member. Default 256.
    pub max_inflight_messages: usize,
    /// The number of unacknowledged payload bytes to one member at which the leader stops sending
    /// it more entries. The last message sent can exceed this limit. Must be at least
    /// `max_message_bytes`. Zero: no limit. Default 0.
    pub max_inflight_bytes: u64,
    /// Whether a leader steps down after an election timeout without contact with a quorum, and
    /// members in contact with a leader ignore vote requests. Default on.
    pub check_quorum: bool,
    /// Whether a node runs a pre-vote before it raises its term, so that a member that was
    /// partitioned does not disrupt the group when it returns. Default on.
    pub pre_vote: bool,
    /// How reads are confirmed. Leases need `check_quorum`, and the same settings on all members.
    /// Default `Safe`.
    pub read_only: ReadOnly,
    /// The maximum number of unconfirmed reads on a leader, so that no peer can exhaust its memory.
    /// Default 65,536.
    pub max_pending_reads: usize,
    /// Whether a follower forwards proposals to the leader. Default on.
    pub forward_proposals: bool,
    /// Whether a leader validates a proposed membership change. When on, the leader replaces a
    /// badly timed change with an empty entry. Any change is badly timed while an earlier one may
    /// still be pending. In a joint configuration, every change is badly timed except a request to
    /// exit it. Outside a joint configuration, that request is badly timed. The leader rejects any
    /// other change that cannot be applied to the current configuration. Turn this option off only
    /// if the application makes these checks itself. Default on.
    pub validate_conf_changes: bool,
    /// Whether a leader that is removed or demoted steps down when it applies the change. Keep the
    /// node running until a remaining member has applied an entry that the next leader proposed
    /// after applying the change: the others may need its vote. When off, as in etcd's raft, a
    /// removed leader drops every proposal, and its heartbeats prevent an election until it
    /// transfers the leadership or stops. Default on.
    pub step_down_on_removal: bool,
    /// Whether vote requests are sent only after the candidate's term, vote and log are durable.
    /// When off, as in etcd's raft, a candidate can crash after sending the requests but before
    /// these writes. It can then campaign in the same term with a shorter log, and count a vote
    /// that was granted for the longer log. Default on.
    pub votes_wait_for_sync: bool,
    /// Whether messages are batched per Ready. When on, a leader builds its messages at the time
    /// the application takes the Ready. Each member gets one append, which covers all proposals,
    /// acknowledgements and commits since the last Ready. Each member also gets at most one
    /// heartbeat, which all new reads share. A follower sends no response if an append only commits
    /// entries that it has already acknowledged. When off, as in etcd's raft, every proposal,
    /// commit, read and heartbeat causes a separate message. Default on.
    pub coalesce_appends: bool,
    /// Whether a request with a stale term always gets a response with the current term (paper,
    /// figure 2: "Reply false if term < currentTerm"). When off, as in etcd's raft, a stale
    /// candidate gets no response, and a stale leader gets one only if `check_quorum` or `pre_vote`
    /// is on. If this option, `check_quorum` and `pre_vote` are all off, the group can stall. A
    /// leader, or the only candidate that can win, may then never learn the current term. When on,
    /// a candidate also counts a vote that follows the same voter's refusal, because the refusal
    /// may answer an older request. Default on.
    pub answer_stale_requests: bool,
    /// Ticks after which a leader resends a snapshot, if the application has not reported the
    /// transfer's outcome and the member still needs the snapshot. The timeout doubles with each
    /// attempt. During a transfer that takes longer than the timeout, call
    /// [`report_snapshot_sending`](crate::Node::report_snapshot_sending). Zero: the leader waits
    /// forever, as in etcd's raft. Default 500.
    pub snapshot_timeout_ticks: u32,
}

impl Config {
    /// The defaults for a node with this id and seed.
    #[must_use]
    pub const fn new(id: u64, seed: u64) -> Self {
        Self {
            id,
            seed,
            election_timeout_ticks: 10,
            heartbeat_interval_ticks: 1,
            applied: Index::ZERO,
            membership_index: None,
            async_storage_writes: false,
            max_message_bytes: 1 << 20,
            max_committed_bytes_per_ready: 0,
            max_uncommitted_bytes: 0,
            max_inflight_messages: 256,
            max_inflight_bytes: 0,
            check_quorum: true,
            pre_vote: true,
            read_only: ReadOnly::Safe,
            max_pending_reads: 65_536,
            forward_proposals: true,
            validate_conf_changes: true,
            step_down_on_removal: true,
            votes_wait_for_sync: true,
            coalesce_appends: true,
            answer_stale_requests: true,
            snapshot_timeout_ticks: 500,
        }
    }

    /// The maximum total size in bytes of the committed entries that were returned to the
    /// application but are not yet applied.
    pub(crate) fn max_applying_bytes(&self) -> u64 {
        match self.max_committed_bytes_per_ready {
            // Use at least 1, because `max_message_bytes` may be zero, and a limit of zero would
            // block all applying. A limit of one byte allows one entry at a time.
            0 => self.max_message_bytes.max(1),
            bytes => bytes,
        }
    }

    /// Validates all options that can be checked without the storage.
    pub(crate) fn settings(&self) -> Result<Settings, ConfigError> {
        let id = NodeId::new(self.id).ok_or(ConfigError::BadId(self.id))?;
        if self.heartbeat_interval_ticks == 0 {
            return Err(ConfigError::ZeroHeartbeat);
        }
        if self.election_timeout_ticks <= self.heartbeat_interval_ticks {
            return Err(ConfigError::ElectionTooShort {
                election: self.election_timeout_ticks,
                heartbeat: self.heartbeat_interval_ticks,
            });
        }
        if self.max_inflight_messages == 0 {
            return Err(ConfigError::ZeroInflight);
        }
        let max_inflight_bytes = or_unlimited(self.max_inflight_bytes);
        if max_inflight_bytes < self.max_message_bytes {
            return Err(ConfigError::InflightBelowMessage {
                inflight: self.max_inflight_bytes,
                message: self.max_message_bytes,
            });
        }
        if self.max_pending_reads == 0 {
            return Err(ConfigError::ZeroPendingReads);
        }
        if self.read_only != ReadOnly::Safe && !self.check_quorum {
            return Err(ConfigError::LeaseWithoutCheckQuorum);
        }
        let max_inflight_messages = self.max_inflight_messages;
        let config = Self {
            max_inflight_bytes,
            max_uncommitted_bytes: or_unlimited(self.max_uncommitted_bytes),
            ..self.clone()
        };
        let inflight = Limits { max_inflight_messages, max_inflight_bytes };
        Ok(Settings { id, inflight, config })
    }
}

/// Converts a limit of zero, which means "no limit", to the maximum value.
const fn or_unlimited(bytes: u64) -> u64 {
    if bytes == 0 { u64::MAX } else { bytes }
}

/// A validated configuration, in which "no limit" is `u64::MAX`.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) id: NodeId,
    pub(crate) inflight: Limits,
    config: Config,
}

impl Deref for Settings {
    type Target = Config;

    fn deref(&self) -> &Config {
        &self.config
    }
}

impl Settings {
    /// Whether this node promises, with each heartbeat response, not to vote while the leader's
    /// lease lasts. Lease-based reads rely on that promise.
    pub(crate) fn keeps_leases(&self) -> bool {
        self.read_only == ReadOnly::LeaseBased
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(change: impl FnOnce(&mut Config), expected: Result<(), ConfigError>) {
        let mut config = Config::new(1, 0);
        change(&mut config);
        assert_eq!(config.settings().map(|_| ()), expected);
    }

    #[test]
    fn each_invalid_config_has_a_distinct_error() {
        check(|_| (), Ok(()));
        check(|c| c.id = 0, Err(ConfigError::BadId(0)));
        check(|c| c.id = u64::MAX, Err(ConfigError::BadId(u64::MAX)));
        check(|c| c.heartbeat_interval_ticks = 0, Err(ConfigError::ZeroHeartbeat));
        check(
            |c| c.election_timeout_ticks = 1,
            Err(ConfigError::ElectionTooShort { election: 1, heartbeat: 1 }),
        );
        check(|c| c.max_inflight_messages = 0, Err(ConfigError::ZeroInflight));
        check(
            |c| c.max_inflight_bytes = 10,
            Err(ConfigError::InflightBelowMessage { inflight: 10, message: 1 << 20 }),
        );
        check(|c| c.max_pending_reads = 0, Err(ConfigError::ZeroPendingReads));
        check(
            |c| {
                c.read_only = ReadOnly::LeaseBased;
                c.check_quorum = false;
            },
            Err(ConfigError::LeaseWithoutCheckQuorum),
        );
        check(|c| c.max_message_bytes = 0, Ok(()));
    }

    #[test]
    fn size_limits_of_zero_still_let_one_entry_through() {
        let mut config = Config::new(1, 0);
        config.max_message_bytes = 0;
        config.max_committed_bytes_per_ready = 0;
        assert_eq!(config.max_applying_bytes(), 1);
    }
}
