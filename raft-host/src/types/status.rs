//! The status of a group and of its members.

use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The state of a group on this host, at most one tick old.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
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
    /// time. For a restored group that lacks a majority, the hosts that have not joined.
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
    /// How many snapshots this member has begun to save since the group opened, with `freeze` or
    /// `save`. A stub does not count.
    #[serde(default)]
    pub saves: u64,
    /// How many snapshots the state machine has restored since the group opened.
    #[serde(default)]
    pub restores: u64,
    /// How many calls of `persist` have stored the state since the group opened.
    #[serde(default)]
    pub persists: u64,
    /// The size of the table of request ids, as a fraction of this host's `max_request_bytes`.
    #[serde(skip)]
    pub(crate) request_ids_ratio: f64,
    /// Whether this host is a founder that waits for `raftcore found`.
    #[serde(skip)]
    pub(crate) awaits_order: bool,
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
        serde_json::to_string(self).expect("a status has no value that JSON lacks")
    }
}

/// The state of a member.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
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
    #[serde(serialize_with = "to_seconds", deserialize_with = "from_seconds")]
    pub last_contact: Option<Duration>,
    /// Whether the member was added as a permanent learner.
    pub never_votes: bool,
    /// The [`metadata`](crate::Options::metadata) of the member's host.
    #[serde(serialize_with = "to_text", deserialize_with = "from_text")]
    pub metadata: Vec<u8>,
    /// On the leader: the member's health.
    #[serde(deserialize_with = "known_health")]
    pub health: Option<Health>,
    /// How many bytes of the snapshot that this host is sending have reached the member.
    #[serde(default)]
    pub snapshot_sent_bytes: u64,
    /// The size of the snapshot that this host is sending to the member; zero if it sends none.
    #[serde(default)]
    pub snapshot_total_bytes: u64,
}

fn to_seconds<S: Serializer>(time: &Option<Duration>, out: S) -> Result<S::Ok, S::Error> {
    time.map(|time| time.as_secs_f64()).serialize(out)
}

fn from_seconds<'a, D: Deserializer<'a>>(from: D) -> Result<Option<Duration>, D::Error> {
    Ok(Option::deserialize(from)?.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()))
}

fn to_text<S: Serializer>(bytes: &[u8], out: S) -> Result<S::Ok, S::Error> {
    String::from_utf8_lossy(bytes).serialize(out)
}

fn from_text<'a, D: Deserializer<'a>>(from: D) -> Result<Vec<u8>, D::Error> {
    String::deserialize(from).map(String::into_bytes)
}

/// Reads an unknown state as `None`, because `members keep` can outlive an upgrade of its host.
fn known_health<'a, D: Deserializer<'a>>(from: D) -> Result<Option<Health>, D::Error> {
    Ok(Health::deserialize(serde_json::Value::deserialize(from)?).ok())
}

/// The health of a member, ordered from best to worst. The worst state that applies is reported.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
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

#[cfg(test)]
mod tests {
    use super::*;

    /// What a host of 0.1.9 sends to the tool, and what programs read from `to_json`.
    const JSON: &str = concat!(
        r#"{"group":1,"host":2,"member":3,"leader":null,"term":4,"commit":5,"applied":6,"last":7,"#,
        r#""commands":8,"members":[{"host":2,"member":3,"address":"a:1","is_voter":true,"#,
        r#""is_lost":false,"lag":0,"last_contact":0.012345678,"never_votes":false,"#,
        r#""metadata":"é\u001b","health":"disk_full"}],"waits_for":[9],"stopped":"\"no\"","#,
        r#""is_ready":false,"is_resting":true,"machine_version":1,"failed_command":10,"#,
        r#""skipped_commands":[11]}"#
    );

    #[test]
    fn a_status_keeps_the_keys_and_values_of_its_json() {
        let mut status: Status = serde_json::from_str(JSON).unwrap();
        assert_eq!(status.members[0].last_contact, Some(Duration::from_nanos(12_345_678)));
        assert_eq!(status.members[0].health, Some(Health::DiskFull));
        let transfer = r#""disk_full","snapshot_sent_bytes":0,"snapshot_total_bytes":0"#;
        let counts = r#"[11],"saves":0,"restores":0,"persists":0"#;
        let extended = JSON.replace(r#""disk_full""#, transfer).replace("[11]", counts);
        assert_eq!(status.to_json(), extended);
        status.members[0].metadata = b"a\xff".into();
        assert!(status.to_json().contains("\"metadata\":\"a\u{fffd}\""));
    }
}
