//! Turns the messages of `raftcore_log` into warning events.

use std::sync::{Arc, Mutex, Weak};

use raftcore_log::LogLine;

use super::Link;
use super::warnings::Warnings;
use crate::calls::lock;
use crate::event::Event;

/// Buffers the log's messages until the host starts, because the folder is opened first.
#[derive(Default)]
pub(crate) struct LogWarnings(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The host's shared state. The reference is weak, because that state can own the folder, which
    /// owns this value.
    link: Weak<Link>,
    waiting: Vec<String>,
    given: Warnings,
}

impl LogWarnings {
    /// The callback to put into the log's options.
    pub(crate) fn receiver(&self) -> LogLine {
        let state = Arc::clone(&self.0);
        Arc::new(move |line| {
            let mut state = lock(&state);
            state.waiting.push(format!("the log: {line}"));
            state.report();
        })
    }

    /// Reports the buffered messages, and all later ones, as events of this host.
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
