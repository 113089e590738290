//! An event handler that forwards a host's events to the `tracing` crate.

use std::sync::Arc;

use tracing::{debug, error, info, warn};

use crate::types::event::Event;
use crate::types::options::Options;

const TARGET: &str = "raftcore";

impl Options {
    /// Sets [`on_event`](Self::on_event) to a receiver that passes events to `tracing`, with the
    /// target `raftcore` and the fields `host` and `group`. It needs the feature `tracing`.
    ///
    /// `Stopped` events are logged at the error level. Warnings, lost connections and waits for
    /// missing initial members are logged at the warn level. Snapshots are logged at the debug
    /// level, and all other events at the info level.
    pub fn trace_events(&mut self) {
        let host = self.id;
        self.on_event = Some(Arc::new(move |event| trace(host, event)));
    }
}

fn trace(host: u64, event: &Event) {
    let group = match event {
        Event::Leader { group, .. }
        | Event::Members { group, .. }
        | Event::Snapshot { group, .. }
        | Event::WaitsForFounders { group, .. }
        | Event::Warning { group, .. }
        | Event::Stopped { group, .. } => Some(*group).filter(|group| *group != 0),
        Event::Connection { .. } => None,
    };
    match event {
        Event::Stopped { .. } => error!(target: TARGET, host, group, "{event}"),
        Event::WaitsForFounders { hosts, .. } if hosts.is_empty() => {
            info!(target: TARGET, host, group, "{event}");
        }
        Event::Warning { .. }
        | Event::WaitsForFounders { .. }
        | Event::Connection { error: Some(_), .. } => warn!(target: TARGET, host, group, "{event}"),
        Event::Snapshot { .. } => debug!(target: TARGET, host, group, "{event}"),
        _ => info!(target: TARGET, host, group, "{event}"),
    }
}
