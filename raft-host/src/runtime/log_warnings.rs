//! Turns the messages of `raftcore_log` into warning events.

use std::sync::{Arc, Mutex, Weak};

use raftcore_log::LogLine;

use super::Link;
use super::warnings::Warnings;
use crate::types::event::Event;
use crate::types::lock;

/// Buffers the messages of `raftcore_log` until the host has started. Messages can arrive earlier
/// because the data folder is opened before the host starts.
#[derive(Default)]
pub(crate) struct LogWarnings(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The host's shared state. The reference is weak to avoid a cycle: the shared state can own
    /// the data folder, which owns this struct.
    link: Weak<Link>,
    waiting: Vec<String>,
    given: Warnings,
}

impl LogWarnings {
    /// Returns the callback that receives the messages of `raftcore_log`. It is passed in the
    /// options for opening the data folder.
    pub(crate) fn receiver(&self) -> LogLine {
        let state = Arc::clone(&self.0);
        Arc::new(move |line| {
            let mut state = lock(&state);
            state.waiting.push(format!("the log: {line}"));
            state.report();
        })
    }

    /// Reports the buffered messages, and all later ones, as warning events of the host that `link`
    /// belongs to.
    pub(crate) fn connect(self, link: &Arc<Link>) {
        let mut state = lock(&self.0);
        state.link = Arc::downgrade(link);
        state.report();
    }
}

impl State {
    fn report(&mut self) {
        let Some(link) = self.link.upgrade() else { return };
        for reason in self.waiting.drain(..) {
            if self.given.is_due(&reason, link.now()) {
                link.report(Event::Warning { group: 0, reason });
            }
        }
    }
}
