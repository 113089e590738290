//! Closing a group. The group transfers leadership, lets its state machine persist, drops the state
//! machine, and syncs the log. The group can be reopened only after that sync, because a new Raft
//! node assumes that the whole log is durable.

use std::time::Duration;

use super::{Group, Phase};
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::records::GroupRecords;
use crate::engine::ids::{Caller, GroupId};
use crate::engine::jobs::Work;
use crate::types::error::{Answer, Error};

/// How long a closing leader waits for a successor, in election timeouts.
const HAND_OVER_ELECTION_TIMEOUTS: u32 = 2;

pub(super) struct Closing {
    /// The pending close calls, each with its deadline and its eventual result.
    pub(super) waiters: Vec<(Caller, Duration, Answer)>,
    /// Whether the group's data must still be deleted as part of closing the group.
    deletes: bool,
    /// The time until which a closing leader waits for another member to take over leadership.
    hand_over_until: Duration,
}

impl Group {
    /// Starts closing the group. The caller gets the given result once the group is closed.
    pub(crate) fn close(
        &mut self,
        waiter: (Caller, Duration, Answer),
        deletes: bool,
        context: &mut Context,
    ) {
        let mut hand_over_until = Duration::ZERO;
        if let Phase::Running(running) = &mut self.phase
            && running.begin_closing(context)
        {
            hand_over_until = context.after_timeouts(HAND_OVER_ELECTION_TIMEOUTS);
        }
        let new = || Box::new(Closing { waiters: Vec::new(), deletes, hand_over_until });
        let closing = self.closing.get_or_insert_with(new);
        closing.waiters.push(waiter);
        closing.deletes |= deletes;
    }

    /// Whether the group is being closed, and closing can make progress without waiting.
    pub(super) fn can_continue_closing(&self, context: &Context) -> bool {
        self.closing.is_some()
            && match &self.phase {
                Phase::Running(running) => running.is_halted() && running.has_persisted(),
                Phase::Ended(ended) => !context.out.has_jobs(self.id) && !ended.is_closed,
                _ => true,
            }
    }

    /// If the group is being closed, runs the next stage of its shutdown.
    pub(super) fn continue_closing(&mut self, context: &mut Context) {
        let Some(closing) = &mut self.closing else { return };
        if let Phase::Running(running) = &mut self.phase {
            let has_handed_over = running.is_halted()
                || running.has_successor()
                || context.now() >= closing.hand_over_until;
            if !has_handed_over || !closing.deletes && !running.halt() {
                return;
            }
        }
        self.end(&Failure::Closed, context);
        let (Some(closing), Phase::Ended(ended)) = (&mut self.closing, &mut self.phase) else {
            return;
        };
        if let Some(machine) = ended.machine.take() {
            context.out.run(Work::Drop { group: self.id, machine });
        }
        if context.out.has_jobs(self.id) {
            return;
        }
        if std::mem::take(&mut closing.deletes)
            && let Err(error) = delete(self.id, context)
        {
            closing.waiters.iter_mut().for_each(|(.., answer)| *answer = Err(error.clone()));
        }
        if !std::mem::replace(&mut ended.is_closed, true) {
            context.disk.request_sync();
        }
    }

    /// If the group has finished closing, completes the pending close calls. Returns whether the
    /// group is closed.
    pub(crate) fn finish_closing(&mut self, is_host_stopped: bool, context: &mut Context) -> bool {
        let is_closed = matches!(&self.phase, Phase::Ended(ended) if ended.is_closed);
        let is_done = |closing: &mut Box<Closing>| {
            is_host_stopped || is_closed && !closing.deletes && !context.disk.must_block()
        };
        let Some(closing) = self.closing.take_if(is_done) else { return false };
        for (caller, _, answer) in closing.waiters {
            let unknown = || Error::unknown("this host has stopped");
            let answer =
                answer.and_then(|it| if is_host_stopped { Err(unknown()) } else { Ok(it) });
            context.out.answer(caller, answer);
        }
        !is_host_stopped
    }

    /// Fails the close calls whose deadline has passed. The group still closes.
    pub(super) fn tick_closing(&mut self, context: &mut Context) {
        let Some(closing) = &mut self.closing else { return };
        let now = context.now();
        for (caller, ..) in closing.waiters.extract_if(.., |(_, deadline, _)| *deadline <= now) {
            let reason = "the group is not closed yet: it is waiting for another member to take \
                          over leadership, for its state machine or for the disk";
            context.out.answer(caller, Err(Error::unknown(reason)));
        }
    }
}

/// Deletes what the folder stores of a group, which also ends a failure to open it.
fn delete(id: GroupId, context: &mut Context) -> Result<(), Error> {
    if context.disk.folder.group(id.0).is_ok() {
        context.peers.local.groups.remove(&id);
        context.disk.request_sync_for_promise();
        GroupRecords::leave(&context.disk.folder, id)?;
    }
    context.out.shared_status.set_failed_opening(id.0, None);
    Ok(())
}
