//! Ending a term whose leader task has ended: it has failed, or the host has stalled.
//!
//! A task starts once in a term, so the group needs a new term. The leader offers its place to the
//! other voters in the order of their numbers, beginning after its own, so that each gets its turn
//! if the task fails on several. If none takes it, the leader begins a new term itself.

use std::time::Duration;

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::ids::MemberId;

/// The pause before a term is ended doubles with each resignation, up to this many election
/// timeouts. So leadership moves slowly if a task fails on every member.
const MAX_PAUSE_ELECTION_TIMEOUTS: u32 = 30;
/// A resignation has no pause if there was none for this many election timeouts.
const FORGET_ELECTION_TIMEOUTS: u32 = 300;
/// The time that each voter gets to take over, in election timeouts.
const OFFER_ELECTION_TIMEOUTS: u32 = 2;

/// The last term that this member has given up.
pub(super) struct Resignation {
    term: u64,
    pause: Duration,
    /// When the next attempt to end the term is due.
    next_attempt: Duration,
    /// The last voter that has had an offer. At first it is this member.
    offered: MemberId,
}

impl Running {
    /// Gives up this term, if this member still leads in it.
    pub(crate) fn resign(&mut self, term: u64, context: &mut Context) {
        if term == 0 || term != self.watched_term() {
            return;
        }
        let (now, timeout) = (context.now(), context.election_timeout());
        let recent = self.resignation.take();
        let recent = recent.filter(|it| now < it.next_attempt + timeout * FORGET_ELECTION_TIMEOUTS);
        let pause = recent.map_or(Duration::ZERO, |recent| {
            (recent.pause * 2).max(timeout).min(timeout * MAX_PAUSE_ELECTION_TIMEOUTS)
        });
        let (next_attempt, offered) = (now + pause, self.own);
        self.resignation = Some(Box::new(Resignation { term, pause, next_attempt, offered }));
        self.wake(context);
        self.finish_waits(context);
    }

    /// Whether this member leads in a term that it has given up.
    pub(super) fn has_resigned(&self) -> bool {
        self.resignation.as_ref().is_some_and(|it| it.term == self.term() && self.is_leader())
    }

    /// The answer to a watch of the leadership.
    pub(super) fn watched_term(&self) -> u64 {
        if self.has_resigned() { 0 } else { self.leading_term() }
    }

    pub(super) fn tick_resignation(&mut self, context: &Context) -> Result<(), Failure> {
        let due = self.resignation.as_ref().filter(|it| context.now() >= it.next_attempt);
        let Some(offered) = due.filter(|_| self.has_resigned()).map(|it| it.offered) else {
            return Ok(());
        };
        let place = |member: MemberId| member.0.wrapping_sub(self.own.0);
        let later = self.voters().filter(|voter| {
            place(voter.id) > place(offered)
                && voter.leaving.is_none()
                && self.health_of(voter, context).is_running()
        });
        let Some(next) = later.map(|voter| voter.id).min_by_key(|id| place(*id)) else {
            // A candidate reads the entries that wait to be applied, which may be on the disk only.
            self.node.storage().may_wait.set(true);
            return Ok(self.node.renew_term()?);
        };
        self.offer_leadership(next, context);
        if let Some(resignation) = &mut self.resignation {
            let patience = context.election_timeout() * OFFER_ELECTION_TIMEOUTS;
            (resignation.offered, resignation.next_attempt) = (next, context.now() + patience);
        }
        Ok(())
    }
}
