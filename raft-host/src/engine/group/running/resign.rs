//! Ends a term in which the application's leader-only task has stopped, because the task failed or
//! the host stalled.
//!
//! A task starts once per term, so the group needs a new term. The leader offers leadership to the
//! other voters in round-robin order of member numbers, so that each is tried if the task fails on
//! several. If no voter takes over, the leader starts a new term itself.

use std::time::Duration;

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::ids::MemberId;

/// The delay before ending a term doubles with each resignation, up to this many election timeouts.
/// So leadership moves slowly if a task fails on every member.
const MAX_PAUSE_ELECTION_TIMEOUTS: u32 = 30;
/// The backoff is reset after this many election timeouts without a resignation.
const FORGET_ELECTION_TIMEOUTS: u32 = 300;
/// The time that each voter gets to take over, in election timeouts.
const OFFER_ELECTION_TIMEOUTS: u32 = 2;

/// The last term from which this member has resigned.
pub(super) struct Resignation {
    term: u64,
    pause: Duration,
    /// When the next attempt to end the term is due.
    next_attempt: Duration,
    /// The last voter that was offered leadership. Initially this member.
    offered: MemberId,
}

impl Running {
    /// Resigns from this term, if this member is still its leader.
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

    /// Whether this member still leads in a term from which it has resigned.
    pub(super) fn has_resigned(&self) -> bool {
        self.resignation.as_ref().is_some_and(|it| it.term == self.term() && self.is_leader())
    }

    /// The term that `watch_leadership` returns: zero unless this member leads and has not
    /// resigned.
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
            // Allow blocking disk reads: a candidate reads its unapplied entries, which may be only
            // on disk.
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
