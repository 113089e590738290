//! The monitoring classes: the status of a group, metrics and events.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyTuple, PyType};
use raftcore_host::Event;

use crate::common::value::Many;

value! {
    /// The state of a member of a group.
    MemberStatus (
        host, member, address, is_voter, lag=None, last_contact=None, is_lost=false,
        never_votes=false, metadata=Vec::new(), health=None, snapshot_sent_bytes=0,
        snapshot_total_bytes=0
    ) {
        /// The id of the member's host.
        host: u64,
        /// The member's Raft id in this group. The group never reuses a member number.
        member: u64,
        /// The member's address, as stored in the replicated membership.
        address: String,
        /// Whether the member is a voter. Otherwise it is a learner.
        is_voter: bool,
        /// How many entries the member is behind the leader. Set only in the leader's status.
        lag: Option<u64>,
        /// The time since this host last received a message from the member. None if it has
        /// received none, or if the member is this host.
        last_contact: Option<Duration>,
        /// Whether the member's host has lost its disk. Such a member does not count towards a
        /// quorum until it is added again.
        is_lost: bool,
        /// Whether the member was added with `add_learner`, and so is not promoted automatically.
        never_votes: bool,
        /// The option `metadata` of the member's host.
        metadata: Vec<u8>,
        /// The member's health: "healthy", "slow_disk", "behind", "disk_full", "not_running",
        /// "down" or "lost". Set only in the leader's status.
        health: Option<String>,
        /// How many bytes of the snapshot that this host is sending have reached the member.
        snapshot_sent_bytes: u64,
        /// The size of the snapshot that this host is sending to the member; zero if it sends none.
        snapshot_total_bytes: u64,
    }
}
value! {
    /// One host's view of a group. The view is at most one tick old.
    GroupStatus (
        group, host, member, leader, term, commit, applied, last, commands, members,
        waits_for=Many::default(), stopped=None, is_ready=false, is_resting=false,
        machine_version=0, failed_command=None, skipped_commands=Many::default(), saves=0,
        restores=0, persists=0
    ) {
        /// The id of the group.
        group: u64,
        /// The id of this host.
        host: u64,
        /// This host's member number (Raft id) in the group, or zero until the host is a member.
        member: u64,
        /// The id of the leader's host, or None if it is unknown.
        leader: Option<u64>,
        /// The current term.
        term: u64,
        /// The index of the last committed entry.
        commit: u64,
        /// The index of the last entry that the state machine has applied.
        applied: u64,
        /// The index of the last entry in the log.
        last: u64,
        /// The number of commands applied since the group was created.
        commands: u64,
        /// The members, sorted by member number.
        members: Many<MemberStatus>,
        /// The hosts whose response a new group is still waiting for before it first starts.
        /// For a restored group that lacks a majority, the hosts that have not joined.
        waits_for: Many<u64>,
        /// The reason why this host has stopped running the group, or None if it has not stopped.
        stopped: Option<String>,
        /// Whether this member knows a leader and has caught up. Use it for a readiness probe.
        is_ready: bool,
        /// Whether the group is resting (idle) on this host. A resting group sends and writes
        /// nothing until there is work.
        is_resting: bool,
        /// The group's current state machine version, or zero before this host is a member.
        machine_version: u32,
        /// The sequence number (`at.index`) of the command whose failure stopped this member, or
        /// None.
        failed_command: Option<u64>,
        /// The indexes of the commands that an operator has skipped.
        skipped_commands: Many<u64>,
        /// The number of snapshots that this member has begun to save since the group opened. A
        /// stub does not count.
        saves: u64,
        /// The number of snapshots that the state machine has restored since the group opened.
        restores: u64,
        /// The number of calls of `persist` that have stored the state since the group opened.
        persists: u64,
    }
    #[getter]
    /// Whether this host is the leader.
    fn is_leader(&self) -> bool {
        self.leader == Some(self.host)
    }
    /// Returns the status as a JSON object, which has the same format in all languages.
    fn to_json(&self) -> String {
        raftcore_host::Status::from(self.clone()).to_json()
    }
}
value! {
    /// The result of `Group.verify`. All members have the same state if `differing` and `silent`
    /// are empty.
    Verification (index, differing, silent) {
        /// The sequence number (`at.index`) of the last command applied to the states that were
        /// compared.
        index: u64,
        /// The hosts whose state digest differs from the most common digest. If there is a tie for
        /// the most common, all hosts that returned a digest are listed.
        differing: Many<u64>,
        /// The hosts that returned no digest. Such a host is down, has stopped, lags behind, or
        /// failed to compute the digest.
        silent: Many<u64>,
    }
}
value! {
    /// An event for operators. `str(event)` is a log line.
    HostEvent (
        kind, text, group=None, host=None, term=None, voters=Many::default(),
        learners=Many::default()
    ) {
        /// One of "leader", "members", "snapshot", "waits", "connected", "disconnected", "warning"
        /// and "stopped".
        kind: String,
        /// A description of the event.
        text: String,
        /// The id of the group, or None for an event of the whole host.
        group: Option<u64>,
        /// The id of the new leader's host, or of the host that connected or disconnected.
        host: Option<u64>,
        /// The term of the leader.
        term: Option<u64>,
        /// The hosts that are voters. In a "waits" event, this field instead lists the hosts
        /// that have not responded yet.
        voters: Many<u64>,
        /// The hosts that are learners.
        learners: Many<u64>,
    }
    fn __str__(&self) -> &str {
        &self.text
    }
}
value! {
    /// A host's counters since it was opened, and its current gauges, at most one tick old.
    MetricValues (
        answered, not_accepted, unknown, rejected, connections, log_syncs, log_bytes_written,
        log_unfinished_writes, log_segments, log_bytes_in_memory, is_space_short,
        certificate_days=None, authority_days=None
    ) {
        /// The number of calls to the host that returned a result.
        answered: u64,
        /// The number of calls to the host that failed with NotAccepted.
        not_accepted: u64,
        /// The number of calls to the host that failed with OutcomeUnknown.
        unknown: u64,
        /// The number of commands that state machines have rejected.
        rejected: u64,
        /// The number of other hosts that this host is connected to.
        connections: u64,
        /// The number of batches that the log has written and synced to disk.
        log_syncs: u64,
        /// Bytes written to the log.
        log_bytes_written: u64,
        /// The number of incomplete log writes that were truncated when the data folder was opened.
        log_unfinished_writes: u64,
        /// How many log files are in use.
        log_segments: u64,
        /// The size of the cache of recent entries, in bytes.
        log_bytes_in_memory: u64,
        /// Whether the disk counts as full for any member of this host: only the reserved space is
        /// left, or a snapshot did not fit.
        is_space_short: bool,
        /// Days until this host's certificate expires, negative once it has expired. None without
        /// TLS.
        certificate_days: Option<Days>,
        /// Days until the earliest expiry among the CA certificates, negative once one has expired.
        /// None without TLS.
        authority_days: Option<Days>,
    }
}

/// A number of days. It wraps `f64` to implement `Eq` and `Hash`, which every field of the
/// immutable Python value classes needs.
#[derive(Clone, Copy, Debug, FromPyObject, IntoPyObject, IntoPyObjectRef)]
pub(crate) struct Days(f64);

impl PartialEq for Days {
    fn eq(&self, other: &Self) -> bool {
        self.0.to_bits() == other.0.to_bits()
    }
}

impl Eq for Days {}

impl Hash for Days {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.to_bits().hash(hasher);
    }
}

impl From<raftcore_host::Metrics> for MetricValues {
    fn from(metrics: raftcore_host::Metrics) -> Self {
        Self {
            answered: metrics.answered,
            not_accepted: metrics.not_accepted,
            unknown: metrics.unknown,
            rejected: metrics.rejected,
            connections: metrics.connections,
            log_syncs: metrics.log.syncs,
            log_bytes_written: metrics.log.bytes_written,
            log_unfinished_writes: metrics.log.unfinished_writes,
            log_segments: metrics.log.segments,
            log_bytes_in_memory: metrics.log.bytes_in_memory,
            is_space_short: metrics.is_space_short,
            certificate_days: metrics.certificate_days.map(Days),
            authority_days: metrics.authority_days.map(Days),
        }
    }
}

impl From<raftcore_host::Verification> for Verification {
    fn from(found: raftcore_host::Verification) -> Self {
        Self { index: found.index, differing: Many(found.differing), silent: Many(found.silent) }
    }
}

impl From<raftcore_host::Status> for GroupStatus {
    fn from(status: raftcore_host::Status) -> Self {
        let member = |member: raftcore_host::MemberStatus| MemberStatus {
            host: member.host,
            member: member.member,
            address: member.address,
            is_voter: member.is_voter,
            lag: member.lag,
            last_contact: member.last_contact,
            is_lost: member.is_lost,
            never_votes: member.never_votes,
            metadata: member.metadata,
            health: member.health.map(|health| health.name().to_owned()),
            snapshot_sent_bytes: member.snapshot_sent_bytes,
            snapshot_total_bytes: member.snapshot_total_bytes,
        };
        Self {
            group: status.group,
            host: status.host,
            member: status.member,
            leader: status.leader,
            term: status.term,
            commit: status.commit,
            applied: status.applied,
            last: status.last,
            commands: status.commands,
            members: Many(status.members.into_iter().map(member).collect()),
            waits_for: Many(status.waits_for),
            stopped: status.stopped,
            is_ready: status.is_ready,
            is_resting: status.is_resting,
            machine_version: status.machine_version,
            failed_command: status.failed_command,
            skipped_commands: Many(status.skipped_commands),
            saves: status.saves,
            restores: status.restores,
            persists: status.persists,
        }
    }
}

/// Copies fields into a `#[non_exhaustive]` struct of the host, which cannot be built with a
/// literal.
macro_rules! copied {
    ($from:ident: $($field:ident),*) => {{
        let mut to = Self::default();
        $(to.$field = $from.$field;)*
        to
    }};
}

impl From<MemberStatus> for raftcore_host::MemberStatus {
    fn from(ours: MemberStatus) -> Self {
        use raftcore_host::Health::{Behind, DiskFull, Down, Healthy, Lost, NotRunning, SlowDisk};
        let mut all = [Healthy, SlowDisk, Behind, DiskFull, NotRunning, Down, Lost].into_iter();
        let health = all.find(|health| Some(health.name()) == ours.health.as_deref());
        let mut status = copied!(ours: host, member, address, is_voter, lag, last_contact, is_lost,
            never_votes, metadata, snapshot_sent_bytes, snapshot_total_bytes);
        status.health = health;
        status
    }
}

impl From<GroupStatus> for raftcore_host::Status {
    fn from(ours: GroupStatus) -> Self {
        let mut status = copied!(ours: group, host, member, leader, term, commit, applied, last,
            commands, stopped, is_ready, is_resting, machine_version, failed_command, saves,
            restores, persists);
        status.members = ours.members.0.into_iter().map(Into::into).collect();
        status.waits_for = ours.waits_for.0;
        status.skipped_commands = ours.skipped_commands.0;
        status
    }
}

impl From<&Event> for HostEvent {
    fn from(event: &Event) -> Self {
        let text = event.to_string();
        let none = || Self {
            kind: String::new(),
            text: String::new(),
            group: None,
            host: None,
            term: None,
            voters: Many::default(),
            learners: Many::default(),
        };
        let (kind, event) = match event {
            Event::Leader { group, host, term } => {
                ("leader", Self { group: Some(*group), host: *host, term: Some(*term), ..none() })
            }
            Event::Members { group, voters, learners } => {
                let (voters, learners) = (Many(voters.clone()), Many(learners.clone()));
                ("members", Self { group: Some(*group), voters, learners, ..none() })
            }
            Event::Snapshot { group, .. } => ("snapshot", Self { group: Some(*group), ..none() }),
            Event::WaitsForFounders { group, hosts } => {
                let voters = Many(hosts.clone());
                ("waits", Self { group: Some(*group), voters, ..none() })
            }
            Event::Connection { host, error: None } => {
                ("connected", Self { host: Some(*host), ..none() })
            }
            Event::Connection { host, error: Some(_) } => {
                ("disconnected", Self { host: Some(*host), ..none() })
            }
            Event::Stopped { group, .. } => {
                ("stopped", Self { group: (*group > 0).then_some(*group), ..none() })
            }
            Event::Warning { group, .. } => {
                ("warning", Self { group: (*group > 0).then_some(*group), ..none() })
            }
            _ => ("warning", none()),
        };
        Self { kind: kind.to_owned(), text, ..event }
    }
}
