//! The status of a group and of its members.

use std::time::Duration;

use crate::json;

/// The state of a group on this host, a tick old at most.
#[derive(Clone, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Status {
    /// The group.
    pub group: u64,
    /// This host.
    pub host: u64,
    /// The number of this host as a member of the group; zero before it is one.
    pub member: u64,
    /// The host that leads.
    pub leader: Option<u64>,
    /// The term.
    pub term: u64,
    /// The last committed entry.
    pub commit: u64,
    /// The last entry that the state machine has applied.
    pub applied: u64,
    /// The last entry of the log.
    pub last: u64,
    /// How many commands were applied since the group exists.
    pub commands: u64,
    /// The members, by their number.
    pub members: Vec<MemberStatus>,
    /// Before the first start: the founders that have not answered yet.
    pub waits_for: Vec<u64>,
    /// Why this host has stopped in this group, if it has.
    pub stopped: Option<String>,
    /// Whether this member sees a leader, applies what that commits within an election timeout, and
    /// has room on its disk. This is the answer to a readiness probe.
    pub is_ready: bool,
    /// Whether the group rests here: it sends and writes nothing until there is work.
    pub is_resting: bool,
    /// The version of the state machine that is in force; zero before this host is a member.
    pub machine_version: u32,
    /// The [`At::index`](crate::At::index) of the command at which this member has stopped.
    pub failed_command: Option<u64>,
    /// The indexes of the commands that an operator has skipped.
    pub skipped_commands: Vec<u64>,
}

impl Status {
    /// The status as a JSON object with the names of the fields. `last_contact` is in seconds.
    /// `metadata` is a string, in which bytes that are not UTF-8 are replaced by U+FFFD.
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
    /// Its host.
    pub host: u64,
    /// Its number in the group, which is never used again.
    pub member: u64,
    /// Its replicated address.
    pub address: String,
    /// Whether it votes; others are learners.
    pub is_voter: bool,
    /// Whether its host runs on another folder than this member's: it has lost its disk. It casts
    /// no vote until it is added again, even if `is_voter` is set.
    pub is_lost: bool,
    /// On the leader: how many entries it is behind. `None` for a member that is lost.
    pub lag: Option<u64>,
    /// How long ago this host last heard from it; `None` if it never did, and for itself.
    pub last_contact: Option<Duration>,
    /// Whether it was added as a learner, and stays one.
    pub never_votes: bool,
    /// The [`metadata`](crate::Options::metadata) of its host.
    pub metadata: Vec<u8>,
    /// On the leader: how the member is.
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

/// How a member is, from the best state to the worst. The worst one that applies counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Health {
    /// It applies what is committed within an election timeout.
    Healthy,
    /// It does so too, but a sync takes more than a third of an election timeout.
    SlowDisk,
    /// It lacks entries, or they wait for its state machine.
    Behind,
    /// Only the reserve and the room for a snapshot are left of its disk.
    DiskFull,
    /// Its host is connected, but has not opened the group, or has stopped in it.
    NotRunning,
    /// Its host is not connected, or is silent.
    Down,
    /// Its host runs without its data: see [`MemberStatus::is_lost`].
    Lost,
}

impl Health {
    /// The name in JSON and in metrics, such as `disk_full`.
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
