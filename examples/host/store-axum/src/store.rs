//! The replicated state: a map from keys to strings. Keys may expire.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use raftcore_host::At;
use raftcore_host::typed::{ApplyError, StateMachine};
use serde::{Deserialize, Serialize};

// ANCHOR: types
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Store {
    entries: BTreeMap<String, Entry>,
    /// The keys that expire, the earliest first.
    expiries: BTreeSet<(Duration, String)>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) enum Command {
    Put { key: String, value: String, time_to_live: Option<Duration> },
    Delete { key: String },
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct NoSuchKey;
// ANCHOR_END: types

#[derive(Serialize, Deserialize)]
struct Entry {
    value: String,
    expires: Option<Duration>,
}

impl Store {
    pub(crate) fn get(&self, key: &str) -> Option<String> {
        self.entries.get(key).map(|entry| entry.value.clone())
    }

    fn remove(&mut self, key: String) -> Option<Entry> {
        let entry = self.entries.remove(&key)?;
        if let Some(time) = entry.expires {
            self.expiries.remove(&(time, key));
        }
        Some(entry)
    }
}

// ANCHOR: machine
impl StateMachine for Store {
    type Command = Command;
    /// The index of the command that made the change.
    type Output = u64;
    type Rejection = NoSuchKey;

    fn apply(&mut self, command: Command, at: At) -> Result<u64, ApplyError<NoSuchKey>> {
        match command {
            Command::Put { key, value, time_to_live } => {
                self.remove(key.clone());
                let expires = time_to_live.map(|time| at.time.saturating_add(time));
                self.expiries.extend(expires.map(|time| (time, key.clone())));
                self.entries.insert(key, Entry { value, expires });
            }
            Command::Delete { key } => {
                self.remove(key).ok_or(ApplyError::Rejected(NoSuchKey))?;
            }
        }
        Ok(at.index)
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.expiries.first().map(|(time, _)| *time)
    }

    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        while let Some((_, key)) = self.expiries.first().filter(|(time, _)| *time <= at.time) {
            self.remove(key.clone());
        }
        Ok(())
    }
}
// ANCHOR_END: machine
