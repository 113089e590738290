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
    /// The leader skips the heartbeat round while it holds a lease: a quorum has acknowledged
    /// heartbeats that were sent less than an election timeout ago, and each of those members
    /// grants no vote for that long, even after a restart. Reads are linearizable as long as the
    /// tick lengths of any two members differ by at most 10 %; a paused process counts as a stopped
    /// clock. Reads fall back to a heartbeat round when there is no lease, and for the rest of the
    /// term once the leader has told a transfer target to campaign. A lease needs an election
    /// timeout of at least four ticks.
    LeaseBased = 1,
    /// The lease reads of etcd's raft: no heartbeat round as long as the node believes that it is
    /// the leader. That can last up to two election timeouts after its last contact with a quorum,
    /// while the other members can elect a new leader after one: **reads can be stale even with
    /// perfect clocks**. For groups that include etcd raft nodes with this setting.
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
    /// This node's id. It must not be zero, one of the two highest numbers, or an id that was used
    /// before.
    pub id: u64,
    /// Seeds the randomized election timeouts. Give each node its own seed from the operating
    /// system's random source. A simulation uses fixed seeds to make runs repeatable.
    pub seed: u64,
    /// Ticks without a message from a leader after which a follower campaigns. The actual timeout
    /// is drawn from `[n, 2n)`. Ten heartbeat intervals are a good value. Default 10.
    pub election_timeout_ticks: u32,
    /// Ticks between a leader's heartbeats. Default 1.
    pub heartbeat_interval_ticks: u32,
    /// The index of the last entry that the application has applied before a restart, according to
    /// its own stored state or the snapshot that it restored. Entries up to this index are not
    /// returned for applying again, and count as committed even if the stored hard state has a
    /// lower commit index. Zero: the node returns every entry that is still in the log, including
    /// those that the stored snapshot covers.
    pub applied: Index,
    /// The index up to which the stored membership is current: the last entry whose membership
    /// change it contains, or whose change the application rejected. Store this index together with
    /// the membership. The node replays later changes up to `applied` from the log. `None` means
    /// the index of the snapshot that the membership comes from. Without such a snapshot, the node
    /// refuses to start unless the membership is the result of the changes up to `applied`, or up
    /// to a later committed entry. Default `None`.
    pub membership_index: Option<Index>,
    /// Whether writes go as messages to an append thread and an apply thread, instead of through
    /// Ready and advance. Default off.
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
    /// The maximum number of unacknowledged payload bytes to one member; at least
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
    /// Whether a leader replaces a membership change with an empty entry if another change is
    /// pending, or if the change does not fit the joint state. Turn it off only if the application
    /// checks this itself. Default on.
    pub validate_conf_changes: bool,
    /// Whether a leader that is removed or demoted steps down when it applies the change. Keep the
    /// node running until the other members have elected a leader: they may need its vote. When
    /// off, as in etcd's raft, a removed leader drops every proposal, and its heartbeats prevent an
    /// election until the program stops it. Default on.
    pub step_down_on_removal: bool,
    /// Whether vote requests are sent only after the candidate's term, vote and log are durable.
    /// When off, as in etcd's raft, a candidate that crashes before its write can restart in the
    /// same term with a shorter log, and count a vote that was granted for the longer log. Default
    /// on.
    pub votes_wait_for_sync: bool,
    /// Whether a leader builds its appends when the Ready is taken: one per member, with everything
    /// that was proposed, acknowledged and committed since the last Ready. It also sends only one
    /// heartbeat per member, which all new reads share. A follower does not acknowledge an append
    /// that only raises the commit index over entries that it has acknowledged before. When off, as
    /// in etcd's raft, every proposal, commit, read and heartbeat causes a separate message.
    /// Default on.
    pub coalesce_appends: bool,
    /// Whether a request with a stale term always gets a response with the current term (paper,
    /// figure 2: "Reply false if term < currentTerm"). When off, as in etcd's raft, a stale leader
    /// gets a response only with `check_quorum` or `pre_vote`, and a stale candidate never. Without
    /// both options, a leader, or the only candidate that can win, may never learn the current
    /// term, and the group makes no progress. Default on.
    pub answer_stale_requests: bool,
    /// Ticks after which a leader resends a snapshot if the outcome was not reported and the member
    /// still lacks the snapshot. The timeout doubles with each attempt. While a transfer takes
    /// longer, call [`report_snapshot_sending`](crate::Node::report_snapshot_sending). Zero: the
    /// leader waits forever, as in etcd's raft. Default 500.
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

    /// The maximum size of the committed entries that may be outstanding for applying.
    pub(crate) fn max_applying_bytes(&self) -> u64 {
        match self.max_committed_bytes_per_ready {
            // A limit of zero would block all applying. A limit of one byte allows one entry.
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
    /// Whether a heartbeat response from this node is a binding promise not to vote, as lease reads
    /// require.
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
