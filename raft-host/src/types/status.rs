//! The status of a group and of its members.

use std::time::Duration;

use crate::types::json;

/// The state of a group on this host, at most one tick old.
#[derive(Clone, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Status {
    /// The id of the group.
    pub group: u64,
    /// The id of this host.
    pub host: u64,
    /// This host's member number (Raft node id) in the group; zero until the host is a member.
    pub member: u64,
    /// The id of the leader's host, if a leader is known.
    pub leader: Option<u64>,
    /// The current Raft term.
    pub term: u64,
    /// The index of the last committed entry.
    pub commit: u64,
    /// The index of the last entry that the state machine has applied.
    pub applied: u64,
    /// The index of the last entry in the log.
    pub last: u64,
    /// How many commands have been applied since the group was created.
    pub commands: u64,
    /// The group's members, sorted by member number (Raft node id).
    pub members: Vec<MemberStatus>,
    /// The hosts that a new group is still waiting to hear from before it can start for the first
    /// time.
    pub waits_for: Vec<u64>,
    /// The reason why the group has stopped running on this host, or `None` if it has not stopped.
    pub stopped: Option<String>,
    /// Whether this member has a leader, applies committed entries within an election timeout, and
    /// has disk space. Use it for readiness probes.
    pub is_ready: bool,
    /// Whether the group is resting (idle) on this host. A resting group sends no messages and
    /// writes nothing until it has work.
    pub is_resting: bool,
    /// The active state machine version; zero until this host is a member.
    pub machine_version: u32,
    /// The [`At::index`](crate::At::index) of the failed command that has stopped this member, if
    /// any.
    pub failed_command: Option<u64>,
    /// The indexes of the commands that an operator has skipped.
    pub skipped_commands: Vec<u64>,
    /// The size of the table of request ids, as a fraction of this host's `max_request_bytes`.
    pub(crate) request_ids_ratio: f64,
}

impl Status {
    /// Removes what only a member with a working engine can know.
    pub(crate) fn forget_leader(&mut self) {
        self.leader = None;
        self.is_ready = false;
        for member in &mut self.members {
            member.lag = None;
            member.health = None;
        }
    }

    /// The status as a JSON object, whose keys are this struct's field names. `last_contact` is in
    /// seconds. `metadata` is a string, in which bytes that are not UTF-8 are replaced by U+FFFD.
    #[must_use]
    pub fn to_json(&self) -> String {
        let members: Vec<String> = self.members.iter().map(MemberStatus::to_json).collect();
        json::object(&[
            ("group", &self.group),
            ("host", &self.host),
            ("member", &self.member),
            ("leader", &json::optional(self.leader)),
            ("term", &self.term),
            ("commit", &self.commit),
            ("applied", &self.applied),
            ("last", &self.last),
            ("commands", &self.commands),
            ("members", &json::array(&members)),
            ("waits_for", &json::array(&self.waits_for)),
            ("stopped", &json::optional(self.stopped.as_deref().map(json::string))),
            ("is_ready", &self.is_ready),
            ("is_resting", &self.is_resting),
            ("machine_version", &self.machine_version),
            ("failed_command", &json::optional(self.failed_command)),
            ("skipped_commands", &json::array(&self.skipped_commands)),
        ])
    }
}

/// The state of a member.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct MemberStatus {
    /// The id of the member's host.
    pub host: u64,
    /// The member number (Raft node id). The group never reuses a number.
    pub member: u64,
    /// The member's address, as stored in the group's replicated state.
    pub address: String,
    /// Whether the member is a voter. Otherwise it is a learner.
    pub is_voter: bool,
    /// Whether the member's host is running, but has lost the member's data, for example with its
    /// disk. Such a member does not vote until it is added again, even if `is_voter` is set.
    pub is_lost: bool,
    /// On the leader: how many entries the member is behind. `None` for a member that has lost its
    /// data.
    pub lag: Option<u64>,
    /// The time since the last contact with the member; `None` if there was none, and for this host
    /// itself.
    pub last_contact: Option<Duration>,
    /// Whether the member was added as a permanent learner.
    pub never_votes: bool,
    /// The [`metadata`](crate::Options::metadata) of the member's host.
    pub metadata: Vec<u8>,
    /// On the leader: the member's health.
    pub health: Option<Health>,
}

impl MemberStatus {
    fn to_json(&self) -> String {
        json::object(&[
            ("host", &self.host),
            ("member", &self.member),
            ("address", &json::string(&self.address)),
            ("is_voter", &self.is_voter),
            ("is_lost", &self.is_lost),
            ("lag", &json::optional(self.lag)),
            ("last_contact", &json::optional(self.last_contact.map(|ago| ago.as_secs_f64()))),
            ("never_votes", &self.never_votes),
            ("metadata", &json::string(&String::from_utf8_lossy(&self.metadata))),
            ("health", &json::optional(self.health.map(|health| json::string(health.name())))),
        ])
    }
}

/// The health of a member, ordered from best to worst. The worst state that applies is reported.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Health {
    /// The member applies committed entries within an election timeout.
    Healthy,
    /// The member keeps up, but a sync takes more than a third of an election timeout.
    SlowDisk,
    /// The member is missing log entries, or its state machine has a backlog.
    Behind,
    /// The member's disk is nearly full: only the reserved space and the room for a snapshot are
    /// left.
    DiskFull,
    /// The member's host is connected, but the group is not open on that host, or has stopped
    /// there.
    NotRunning,
    /// The member's host is not connected, or does not respond.
    Down,
    /// The member's host is running, but has lost the member's data: see
    /// [`MemberStatus::is_lost`].
    Lost,
}

impl Health {
    /// Returns the name of this health state in JSON and in metrics, such as `disk_full`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::SlowDisk => "slow_disk",
            Self::Behind => "behind",
            Self::DiskFull => "disk_full",
            Self::NotRunning => "not_running",
            Self::Down => "down",
            Self::Lost => "lost",
        }
    }
}
