//! Makes the leader give up its term when the application's leader-only task has stopped. That task
//! stops if it fails, or if the host stalls.
//!
//! The application's leader-only task starts once per term, so restarting it needs a new term. The
//! leader offers leadership to the other voters one at a time, in order of member id, starting
//! after its own id. If the task keeps failing, leadership therefore rotates through all voters. If
//! no voter takes over, the leader starts a new term itself.

use std::time::Duration;

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::ids::MemberId;

/// The longest pause between a leader's resignation and its first attempt to end its term, in
/// election timeouts. The application's leader-only task may fail on every member. Without a pause,
/// leadership would then change hands constantly. So a member that resigns repeatedly stays the
/// Raft leader for a while first. The pause doubles each time, up to this limit.
const MAX_PAUSE_ELECTION_TIMEOUTS: u32 = 30;
/// A leader that resigns repeatedly waits longer each time before it ends its term. This backoff is
/// reset after this many election timeouts without a resignation.
const FORGET_ELECTION_TIMEOUTS: u32 = 300;
/// How long a resigning leader waits for each voter to take over leadership, in election timeouts.
const OFFER_ELECTION_TIMEOUTS: u32 = 2;

/// The state of this member's latest resignation as leader.
pub(super) struct Resignation {
    term: u64,
    pause: Duration,
    /// When the resigning leader next tries to end its term.
    next_attempt: Duration,
    /// The last voter that was offered leadership. Initially this member.
    offered: MemberId,
}

impl Running {
    /// Resigns as leader of `term`, if this member still leads in that term.
    pub(crate) fn resign(&mut self, term: u64, context: &mut Context) {
        if term == 0 || term != self.watched_term() {
            return;
        }
        let now = context.now();
        let timeout = context.election_timeout();
        let recent = self.resignation.take();
        let recent = recent.filter(|it| now < it.next_attempt + timeout * FORGET_ELECTION_TIMEOUTS);
        let pause = recent.map_or(Duration::ZERO, |recent| {
            (recent.pause * 2).max(timeout).min(timeout * MAX_PAUSE_ELECTION_TIMEOUTS)
        });
        let next_attempt = now + pause;
        self.resignation =
            Some(Box::new(Resignation { term, pause, next_attempt, offered: self.own }));
        self.wake(context);
        self.finish_waits(context);
    }

    /// Whether this member has asked to resign in the current term, but is still the leader.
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
            resignation.offered = next;
            resignation.next_attempt = context.after_timeouts(OFFER_ELECTION_TIMEOUTS);
        }
        Ok(())
    }
}
