//! The latest warnings and the connections that are down, for `raftcore status`.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::types::control::{ConnectionError, Warning};
use crate::types::event::Event;

const MAX_WARNINGS: usize = 8;
/// The maximum number of remote hosts for which a connection error is stored. Above the limit, the
/// oldest error is dropped.
const MAX_HOSTS: usize = 64;
/// Messages with more characters than this are truncated.
const MAX_CHARACTERS: usize = 1000;

#[derive(Default)]
pub(in crate::runtime) struct Problems {
    /// The warnings with their group ids, oldest first.
    warnings: VecDeque<(u64, Problem)>,
    /// The connection errors, by host id.
    connections: BTreeMap<u64, Problem>,
}

struct Problem {
    text: String,
    at: Duration,
}

impl Problem {
    fn new(text: &str, at: Duration) -> Self {
        Self { text: text.chars().take(MAX_CHARACTERS).collect(), at }
    }
}

impl Problems {
    pub(in crate::runtime) fn note(&mut self, event: &Event, now: Duration) {
        match event {
            Event::Warning { group, reason } => {
                let new = Problem::new(reason, now);
                self.warnings.retain(|(other, old)| other != group || old.text != new.text);
                if self.warnings.len() == MAX_WARNINGS {
                    self.warnings.pop_front();
                }
                self.warnings.push_back((*group, new));
            }
            Event::Connection { host, error: Some(error) } => {
                self.connections.insert(*host, Problem::new(error, now));
                if self.connections.len() > MAX_HOSTS
                    && let Some((&oldest, _)) = self.connections.iter().min_by_key(|(_, it)| it.at)
                {
                    self.connections.remove(&oldest);
                }
            }
            Event::Connection { host, error: None } => drop(self.connections.remove(host)),
            _ => {}
        }
    }

    /// The warnings with their ages, oldest first.
    pub(super) fn warnings(&self, now: Duration) -> impl Iterator<Item = Warning> {
        self.warnings.iter().map(move |(group, Problem { text, at })| Warning {
            group: *group,
            seconds_ago: now.saturating_sub(*at).as_secs(),
            text: text.clone(),
        })
    }

    /// The connection errors with their ages, sorted by host id.
    pub(super) fn connections(&self, now: Duration) -> impl Iterator<Item = ConnectionError> {
        self.connections.iter().map(move |(host, Problem { text, at })| ConnectionError {
            host: *host,
            seconds_ago: now.saturating_sub(*at).as_secs(),
            text: text.clone(),
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn stored_problems_are_bounded_and_reconnecting_clears_a_connection_error() {
        let mut problems = Problems::default();
        let at = Duration::from_secs;
        for id in 1..=100 {
            problems.note(&Event::Warning { group: id, reason: "é".repeat(5000) }, at(id));
            problems.note(&Event::Connection { host: id, error: Some("a\n".into()) }, at(id));
        }
        assert_eq!(problems.warnings[0].1.text.chars().count(), MAX_CHARACTERS);
        for now in [100, 101] {
            problems.note(&Event::Warning { group: 0, reason: "b".into() }, at(now));
        }
        problems.note(&Event::Connection { host: 99, error: None }, at(101));
        let counts = (problems.warnings.len(), problems.connections.len());
        assert_eq!(counts, (MAX_WARNINGS, MAX_HOSTS - 1));
        let warnings = Vec::from_iter(problems.warnings(at(103)).filter(|it| it.group == 0));
        assert_eq!(json!(warnings), json!([{ "group": 0, "seconds_ago": 2, "text": "b" }]));
        let errors = Vec::from_iter(problems.connections(at(103)).filter(|it| it.host >= 99));
        assert_eq!(json!(errors), json!([{ "host": 100, "seconds_ago": 3, "text": "a\n" }]));
    }
}
