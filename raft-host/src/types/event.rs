//! The events that a host reports to the application. `Display` formats an event as one log line.

use std::fmt::{self, Write};

/// An event that an operator should know about.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Event {
    /// The group's leader or term has changed. On the new leader, this event is reported only once
    /// that member has caught up.
    Leader {
        /// The id of the group.
        group: u64,
        /// The host that leads; `None` while there is no leader.
        host: Option<u64>,
        /// The group's current Raft term.
        term: u64,
    },
    /// The members of a group have changed.
    Members {
        /// The id of the group.
        group: u64,
        /// The hosts that vote.
        voters: Vec<u64>,
        /// The hosts that are catching up.
        learners: Vec<u64>,
    },
    /// A snapshot was made, sent or received.
    Snapshot {
        /// The id of the group.
        group: u64,
        /// The index of the last entry in the snapshot.
        index: u64,
        /// A description of what happened, with sizes and hosts.
        what: String,
    },
    /// A new group cannot start yet, because it is waiting for some of its initial members.
    WaitsForFounders {
        /// The id of the group.
        group: u64,
        /// The ids of the hosts that the new group waits for. They are initial members, or other
        /// connected hosts that do not respond.
        hosts: Vec<u64>,
    },
    /// The connection to a host was lost or established.
    Connection {
        /// The id of the other host.
        host: u64,
        /// Why the host is unreachable; `None` when it is connected.
        error: Option<String>,
    },
    /// Something went wrong, but the host keeps running.
    Warning {
        /// The id of the affected group, or zero if all groups are affected.
        group: u64,
        /// What went wrong.
        reason: String,
    },
    /// This host has stopped taking part in a group, because it cannot continue.
    Stopped {
        /// The id of the group that has stopped, or zero if all groups have.
        group: u64,
        /// Why the group has stopped on this host.
        reason: String,
    },
}

/// Identifies the piece of state that an event reports, such as one group's leader or the
/// connection to one host.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    Leader(u64),
    Members(u64),
    Founders(u64),
    Stop(u64),
    Connection(u64),
}

impl Event {
    /// The piece of state that this event reports, such as one group's leader or the connection to
    /// one host. If the receiver is slow, it gets only the latest event for each subject. `None`
    /// for snapshot and warning events.
    pub(crate) const fn subject(&self) -> Option<Subject> {
        Some(match *self {
            Self::Leader { group, .. } => Subject::Leader(group),
            Self::Members { group, .. } => Subject::Members(group),
            Self::WaitsForFounders { group, .. } => Subject::Founders(group),
            Self::Stopped { group, .. } => Subject::Stop(group),
            Self::Connection { host, .. } => Subject::Connection(host),
            Self::Snapshot { .. } | Self::Warning { .. } => return None,
        })
    }
}

/// Escapes control characters. Addresses and error messages come from other hosts, and must not be
/// able to forge log lines or control a terminal.
struct OneLine<W>(W);

impl<W: Write> Write for OneLine<W> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        text.chars().try_for_each(|character| {
            if character.is_control() {
                write!(self.0, "{}", character.escape_debug())
            } else {
                self.0.write_char(character)
            }
        })
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut f = OneLine(f);
        match self {
            Self::Leader { group, host: Some(host), term } => {
                write!(f, "group {group}: host {host} leads in term {term}")
            }
            Self::Leader { group, host: None, term } => {
                write!(f, "group {group}: no leader in term {term}")
            }
            Self::Members { group, voters, learners } => {
                write!(f, "group {group}: voters {voters:?}, learners {learners:?}")
            }
            Self::Snapshot { group, index, what } => {
                write!(f, "group {group}: snapshot at entry {index}: {what}")
            }
            Self::WaitsForFounders { group, hosts } => {
                write!(f, "group {group}: the first start waits for hosts {hosts:?}")
            }
            Self::Connection { host, error: None } => write!(f, "host {host}: connected"),
            Self::Connection { host, error: Some(error) } => write!(f, "host {host}: {error}"),
            Self::Warning { group: 0, reason } => f.write_str(reason),
            Self::Warning { group, reason } => write!(f, "group {group}: {reason}"),
            Self::Stopped { group: 0, reason } => write!(f, "this host has stopped: {reason}"),
            Self::Stopped { group, reason } => {
                write!(f, "group {group} has stopped here: {reason}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_text_is_one_line_without_control_characters() {
        let text = || "a\r\nb\u{1b}[2J\0\u{9b} \"é\" C:\\".to_owned();
        let events = [
            Event::Warning { group: 0, reason: text() },
            Event::Stopped { group: 1, reason: text() },
            Event::Connection { host: 2, error: Some(text()) },
        ];
        for line in events.map(|event| event.to_string()) {
            assert!(line.ends_with(r#"a\r\nb\u{1b}[2J\0\u{9b} "é" C:\"#), "{line}");
        }
    }
}
