//! The host's metrics, and their Prometheus text format.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use crate::types::histogram::Histogram;
use crate::types::status::{MemberStatus, Status};

const SECONDS_PER_DAY: f64 = 86_400.0;

/// A host's counters, which start when it is opened, and the status of its groups. The values are
/// at most one tick old.
#[derive(Clone, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Metrics {
    /// The status of each group, sorted by group id.
    pub groups: Vec<Status>,
    /// The metrics of the on-disk log, which all groups share.
    pub log: raftcore_log::Metrics,
    /// Whether the disk counts as full for any member of this host: the log is down to its
    /// emergency reserve, or a snapshot did not fit.
    pub is_space_short: bool,
    /// Calls that succeeded.
    pub answered: u64,
    /// Calls that were not accepted.
    pub not_accepted: u64,
    /// Calls that ended with an unknown outcome.
    pub unknown: u64,
    /// Commands that state machines have rejected.
    pub rejected: u64,
    /// Other hosts that are connected.
    pub connections: u64,
    /// For each batch of commands proposed on this host: how long it took until the batch was
    /// committed and applied here.
    pub commit_times: Histogram,
    /// For each sync of the log: how long the write and the sync took.
    pub sync_times: Histogram,
    /// For each batch of committed entries: how long a state machine took to apply it.
    pub apply_times: Histogram,
    /// Days until the certificate in use or an intermediate certificate expires; negative
    /// afterwards. `None` without TLS.
    pub certificate_days: Option<f64>,
    /// Days until the earliest expiry of a certificate in the certificate authority (CA) file;
    /// negative afterwards. `None` without TLS.
    pub authority_days: Option<f64>,
    /// What the automatic checks have found, by group id.
    pub(crate) checks: BTreeMap<u64, Checks>,
}

/// The results of this host's automatic checks of one group.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(crate) struct Checks {
    /// The number of members that differ.
    pub(crate) differing: usize,
    /// The number of checks that every member has answered.
    pub(crate) answered: u64,
}

/// The text format of Prometheus, version 0.0.4.
impl Display for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.put_groups(f)?;
        self.put_copies(f)?;
        self.put_members(f)?;
        self.put_host(f)?;
        let help =
            "Time from proposing a batch of commands on this host until this host applies it.";
        put_histogram(f, "commit_seconds", help, &self.commit_times)?;
        let help = "Time to write and sync the log.";
        put_histogram(f, "sync_seconds", help, &self.sync_times)?;
        let help = "Time that a state machine takes to apply a batch of entries.";
        put_histogram(f, "apply_seconds", help, &self.apply_times)?;
        // Export the certificate lifetimes in seconds, because Prometheus expects base units:
        // promtool rejects a metric name with "days".
        let files = [("certificate", self.certificate_days), ("authority", self.authority_days)];
        let left = files.into_iter().filter_map(|(file, days)| {
            Some((format!("{{file=\"{file}\"}}"), (days? * SECONDS_PER_DAY).floor()))
        });
        let help =
            "For each TLS file in use, the time until the first of its certificates expires.";
        put(f, "certificate_remaining_seconds", "gauge", help, left)
    }
}

impl Metrics {
    fn put_groups(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut gauge = |name, help, value: fn(&Status) -> u64| {
            let line = |status: &Status| (format!("{{group=\"{}\"}}", status.group), value(status));
            put(f, name, "gauge", help, self.groups.iter().map(line))
        };
        gauge("term", "The current term.", |it| it.term)?;
        gauge("is_leader", "1 if this host leads the group.", |it| {
            (it.leader == Some(it.host)).into()
        })?;
        gauge("has_leader", "1 if this host knows a leader.", |it| it.leader.is_some().into())?;
        gauge(
            "is_ready",
            "1 if this member has a leader and keeps up with the committed entries.",
            |it| it.is_ready.into(),
        )?;
        gauge("has_stopped", "1 if the group has stopped on this host.", |it| {
            it.stopped.is_some().into()
        })?;
        gauge("commit_index", "Index of the last committed entry.", |it| it.commit)?;
        gauge("applied_index", "Index of the last applied entry.", |it| it.applied)?;
        gauge("last_index", "Index of the last entry in the log.", |it| it.last)?;
        gauge("commands", "Commands applied since the group was created.", |it| it.commands)?;
        gauge("lost_members", "Members that have lost their disk.", |it| {
            it.members.iter().filter(|member| member.is_lost).count() as u64
        })?;
        let help = "Members whose state differed in a check of this host, and was not equal since.";
        let checks = |it: &Status| self.checks.get(&it.group).copied().unwrap_or_default();
        let line = |it: &Status| (format!("{{group=\"{}\"}}", it.group), checks(it).differing);
        put(f, "differing_members", "gauge", help, self.groups.iter().map(line))?;
        let help = "Automatic checks of this host that every member has answered.";
        let line = |it: &Status| (format!("{{group=\"{}\"}}", it.group), checks(it).answered);
        put(f, "answered_checks_total", "counter", help, self.groups.iter().map(line))?;
        let help = "Size of the table of request ids, as a fraction of max_request_bytes.";
        let line = |it: &Status| (format!("{{group=\"{}\"}}", it.group), it.request_ids_ratio);
        put(f, "request_ids_ratio", "gauge", help, self.groups.iter().map(line))
    }

    fn put_copies(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut counter = |name, help, value: fn(&Status) -> u64| {
            let line = |status: &Status| (format!("{{group=\"{}\"}}", status.group), value(status));
            put(f, name, "counter", help, self.groups.iter().map(line))
        };
        counter("saves_total", "Snapshots begun with freeze or save.", |it| it.saves)?;
        counter("restores_total", "Snapshots restored.", |it| it.restores)?;
        counter("persists_total", "Calls of persist that stored the state.", |it| it.persists)?;
        let sent =
            self.of_members(|it| (it.snapshot_total_bytes > 0).then_some(it.snapshot_sent_bytes));
        let help = "Bytes that have reached a member, of the snapshot that this host is sending.";
        put(f, "member_snapshot_sent_bytes", "gauge", help, sent)?;
        let total = self.of_members(|it| Some(it.snapshot_total_bytes).filter(|bytes| *bytes > 0));
        let help = "Size of the snapshot that this host is sending to a member.";
        put(f, "member_snapshot_total_bytes", "gauge", help, total)
    }

    fn put_members(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let help = "Entries by which a member lags behind. Only the leader reports it.";
        put(f, "member_lag_entries", "gauge", help, self.of_members(|member| member.lag))?;
        let states = self.groups.iter().flat_map(|status| {
            status.members.iter().filter_map(|member| {
                let group = status.group;
                let host = member.host;
                let state = member.health?.name();
                Some((format!("{{group=\"{group}\",host=\"{host}\",state=\"{state}\"}}"), 1))
            })
        });
        let help = "1 for the current health state of each member. Only the leader reports it.";
        put(f, "member_health", "gauge", help, states)?;
        let seconds = self.of_members(|member| Some(member.last_contact?.as_secs_f64()));
        let help = "Time since this host last heard from a member.";
        put(f, "member_last_contact_seconds", "gauge", help, seconds)
    }

    /// Returns a metric's samples: the labels and the value of each member for which the metric has
    /// a value.
    fn of_members<T>(
        &self,
        value: fn(&MemberStatus) -> Option<T>,
    ) -> impl Iterator<Item = (String, T)> {
        self.groups.iter().flat_map(move |status| {
            status.members.iter().filter_map(move |member| {
                let labels = format!("{{group=\"{}\",host=\"{}\"}}", status.group, member.host);
                Some((labels, value(member)?))
            })
        })
    }

    fn put_host(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut counter = |name, help, value| put(f, name, "counter", help, [("", value)]);
        counter("answered_total", "Calls that succeeded.", self.answered)?;
        counter("not_accepted_total", "Calls that were not accepted.", self.not_accepted)?;
        counter("unknown_total", "Calls that ended with an unknown outcome.", self.unknown)?;
        counter("rejected_total", "Calls that were rejected.", self.rejected)?;
        counter("log_syncs_total", "Syncs of the log.", self.log.syncs)?;
        counter("log_written_bytes_total", "Bytes written to the log.", self.log.bytes_written)?;
        let mut gauge = |name, help, value| put(f, name, "gauge", help, [("", value)]);
        gauge("log_files", "Number of log files.", self.log.segments)?;
        gauge("log_memory_bytes", "Size of the entries in memory.", self.log.bytes_in_memory)?;
        gauge(
            "is_space_short",
            "1 if the disk counts as full for any member of this host.",
            self.is_space_short.into(),
        )?;
        gauge("connections", "Other hosts that are connected.", self.connections)
    }
}

/// Writes a metric: its help, its type, and one line per sample, with the labels after the name.
fn put(
    f: &mut fmt::Formatter<'_>,
    name: &str,
    kind: &str,
    help: &str,
    values: impl IntoIterator<Item = (impl Display, impl Display)>,
) -> fmt::Result {
    writeln!(f, "# HELP raftcore_host_{name} {help}")?;
    writeln!(f, "# TYPE raftcore_host_{name} {kind}")?;
    for (labels, value) in values {
        writeln!(f, "raftcore_host_{name}{labels} {value}")?;
    }
    Ok(())
}

fn put_histogram(
    f: &mut fmt::Formatter<'_>,
    name: &str,
    help: &str,
    times: &Histogram,
) -> fmt::Result {
    let buckets = times.buckets().map(|(bound, count)| (bound.as_secs_f64().to_string(), count));
    let buckets = buckets.chain([("+Inf".to_owned(), times.count())]);
    let lines = buckets.map(|(bound, count)| (format!("_bucket{{le=\"{bound}\"}}"), count));
    put(f, name, "histogram", help, lines)?;
    writeln!(f, "raftcore_host_{name}_sum {}", times.sum().as_secs_f64())?;
    writeln!(f, "raftcore_host_{name}_count {}", times.count())
}
