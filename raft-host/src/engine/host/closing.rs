//! Closes the host in two phases: other hosts take over leadership of its groups, then its state
//! machines persist their state.

use std::time::Duration;

use super::Engine;
use crate::engine::environment::Environment;
use crate::engine::group::Running;
use crate::engine::ids::{Caller, GroupId};

/// A closing host first hands over leadership, until a deadline. Its state machines then get this
/// much extra time, beyond that deadline, to persist their state.
const PERSIST_GRACE: Duration = Duration::from_millis(500);

/// The application's pending calls to close the host.
pub(super) struct Closing {
    pub(super) callers: Vec<Caller>,
    deadline: Duration,
    /// The groups that the host waits for before it closes. In the first phase, it waits for each
    /// group that it led to get a new leader. In the second phase (`is_persisting`), it waits for
    /// the groups to persist their state.
    awaited: Vec<GroupId>,
    is_persisting: bool,
}

impl Engine {
    pub(super) fn begin_closing(&mut self, caller: Caller, deadline: Duration) {
        let awaited: Vec<GroupId> = self.context.led.iter().copied().collect();
        awaited.iter().for_each(|id| _ = self.groups.touch(*id));
        let mut callers = self.closing.take().map_or_else(Vec::new, |earlier| earlier.callers);
        callers.push(caller);
        self.closing = Some(Closing { callers, deadline, awaited, is_persisting: false });
        self.context.is_closing = true;
        self.deadlines.tick = self.context.now();
    }

    /// Runs the next step of closing the host, and completes the pending close calls after the last
    /// step.
    pub(super) fn continue_closing(&mut self, env: &mut dyn Environment) {
        let Some(mut closing) = self.closing.take() else { return };
        // Keep the host open until each group's new leader is known, because the election may need
        // this host's vote.
        let is_done =
            if closing.is_persisting { Running::has_persisted } else { Running::has_successor };
        let running = |id: &GroupId| self.groups.running(*id);
        while closing.awaited.pop_if(|id| running(id).is_none_or(is_done)).is_some() {}
        let now = self.context.now();
        if !closing.awaited.is_empty() && now < closing.deadline {
            self.closing = Some(closing);
        } else if closing.is_persisting {
            self.finish_closing(closing.callers, env);
        } else {
            let awaited = self.groups.ids();
            let deadline = closing.deadline.max(now + PERSIST_GRACE);
            for id in &awaited {
                self.with_running(*id, |group, context| {
                    group.request_last_persist();
                    group.use_machine(context)
                });
            }
            self.closing = Some(Closing { deadline, awaited, is_persisting: true, ..closing });
            self.deadlines.tick = now;
        }
    }

    fn finish_closing(&mut self, callers: Vec<Caller>, env: &mut dyn Environment) {
        // Write what this host knows about the other hosts' data folders, then sync the log. The
        // sync also covers the log's record of the last snapshot, which may not be durable yet.
        self.store_known();
        self.context.disk.request_sync();
        self.sync(env);
        for id in self.groups.ticked_ids() {
            self.groups.get(id).iter().for_each(|group| group.publish(&mut self.context));
        }
        self.context.is_closing = false;
        for caller in callers {
            self.context.out.answer(caller, Ok(Vec::new()));
        }
    }
}
