//! Counters and sizes, and the text form of them that Prometheus reads.

use std::fmt::{self, Display, Write};

use crate::status::Status;

/// The counters of a host since it was opened, and the status of its groups, a tick old at most.
#[derive(Clone, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Metrics {
    /// The state of each group, sorted by their ids.
    pub groups: Vec<Status>,
    /// What the log has counted.
    pub log: raftcore_log::Metrics,
    /// Whether only the reserve is left of the disk, so that writes are refused.
    pub is_space_short: bool,
    /// Calls that were answered with a result.
    pub answered: u64,
    /// Calls that were not accepted.
    pub not_accepted: u64,
    /// Calls that ended with an unknown outcome.
    pub unknown: u64,
    /// Commands that state machines have rejected.
    pub rejected: u64,
    /// Other hosts that are connected.
    pub connections: u64,
}

/// Writes a metric: its type and one line for each of its values.
fn put<T: Display>(
    f: &mut fmt::Formatter<'_>,
    name: &str,
    kind: &str,
    values: impl IntoIterator<Item = (String, T)>,
) -> fmt::Result {
    writeln!(f, "# TYPE raftcore_host_{name} {kind}")?;
    for (labels, value) in values {
        let labels = if labels.is_empty() { labels } else { format!("{{{labels}}}") };
        writeln!(f, "raftcore_host_{name}{labels} {value}")?;
    }
    Ok(())
}

impl Metrics {
    fn put_groups(
        &self,
        f: &mut fmt::Formatter<'_>,
        name: &str,
        value: impl Fn(&Status) -> u64,
    ) -> fmt::Result {
        let group = |status: &Status| (format!("group=\"{}\"", status.group), value(status));
        put(f, name, "gauge", self.groups.iter().map(group))
    }
}

/// The text format of Prometheus, version 0.0.4.
impl Display for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.put_groups(f, "term", |status| status.term)?;
        self.put_groups(f, "is_leader", |s| u64::from(s.leader == Some(s.host)))?;
        self.put_groups(f, "has_leader", |status| u64::from(status.leader.is_some()))?;
        self.put_groups(f, "has_stopped", |status| u64::from(status.stopped.is_some()))?;
        self.put_groups(f, "commit_index", |status| status.commit)?;
        self.put_groups(f, "applied_index", |status| status.applied)?;
        self.put_groups(f, "last_index", |status| status.last)?;
        self.put_groups(f, "commands", |status| status.commands)?;
        let members = self.groups.iter().flat_map(|status| {
            status.members.iter().map(|member| {
                let mut labels = String::new();
                // Writing to a string cannot fail.
                let _ = write!(labels, "group=\"{}\",host=\"{}\"", status.group, member.host);
                (labels, member)
            })
        });
        let lags = members.clone().filter_map(|(labels, member)| Some((labels, member.lag?)));
        put(f, "member_lag_entries", "gauge", lags)?;
        let contacts = members.filter_map(|(labels, member)| Some((labels, member.last_contact?)));
        let seconds = contacts.map(|(labels, contact)| (labels, contact.as_secs_f64()));
        put(f, "member_last_contact_seconds", "gauge", seconds)?;
        let counters = [
            ("answered_total", self.answered),
            ("not_accepted_total", self.not_accepted),
            ("unknown_total", self.unknown),
            ("rejected_total", self.rejected),
            ("log_syncs_total", self.log.syncs),
            ("log_written_bytes_total", self.log.bytes_written),
        ];
        for (name, value) in counters {
            put(f, name, "counter", [(String::new(), value)])?;
        }
        let gauges = [
            ("log_files", self.log.segments),
            ("log_memory_bytes", self.log.bytes_in_memory),
            ("is_space_short", u64::from(self.is_space_short)),
            ("connections", self.connections),
        ];
        for (name, value) in gauges {
            put(f, name, "gauge", [(String::new(), value)])?;
        }
        Ok(())
    }
}
