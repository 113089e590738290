//! When a leader may return its group, which means to hand it over to a host in the option
//! `preferred_leaders`.
//!
//! Returns must not flap. A preferred host may be slow only while it leads, or crash in a loop, and
//! two hosts may name each other. So each member limits its own returns.

use std::time::Duration;

use crate::engine::context::Context;

/// How long a member leads before it returns the group, in election timeouts.
const LEAD_ELECTION_TIMEOUTS: u32 = 3;
/// After this many returns, a member begins no more until it has forgotten them.
const MAX_RETURNS: u32 = 4;
/// A member forgets its returns this long after the last one.
const FORGET_AFTER: Duration = Duration::from_secs(600);

/// The returns that a member has begun. The count outlasts the term.
#[derive(Default)]
pub(crate) struct Returns {
    count: u32,
    last: Duration,
}

impl Returns {
    /// Whether a member that has been the leader from the time `since` on may begin a return.
    pub(crate) fn may_begin(&self, since: Duration, context: &Context) -> bool {
        context.now() >= since + context.election_timeout() * LEAD_ELECTION_TIMEOUTS
            && self.count(context) < MAX_RETURNS
    }

    /// Counts a return whose transfer has begun. Returns a warning if it has reached the limit.
    pub(crate) fn on_begun(&mut self, context: &Context) -> Option<&'static str> {
        *self = Self { count: self.count(context) + 1, last: context.now() };
        (self.count == MAX_RETURNS).then_some(
            "this member has handed over to a preferred host four times, and will not do so again \
             for ten minutes: check that the preferred hosts stay healthy, and that all hosts have \
             the same `preferred_leaders`",
        )
    }

    fn count(&self, context: &Context) -> u32 {
        if context.now() < self.last + FORGET_AFTER { self.count } else { 0 }
    }
}
