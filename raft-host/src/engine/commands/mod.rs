//! Tracks one group's calls, such as proposals and reads, until they complete. The `clock` module
//! chooses the timestamp that the leader puts on each entry of commands.

pub(crate) mod apply_wait;
pub(crate) mod clock;
pub(crate) mod proposals;
pub(crate) mod reads;
mod waits;
mod window;

use std::collections::BTreeSet;
use std::time::Duration;

use super::formats::command::Origin;
use super::ids::{CallId, Caller};
use super::outbox::Outbox;
use super::peers::Peers;
use super::rules::waits::Until;
use crate::types::error::{Error, ErrorKind};
use proposals::Proposals;
use reads::Reads;
use waits::Waits;

/// The fixed number of bytes that each pending command or read counts against the memory limit, in
/// addition to the length of the command or query.
const CALL_BYTES: usize = 64;

/// All pending calls of a group.
#[derive(Debug)]
pub(crate) struct Calls {
    pub(crate) proposals: Proposals,
    pub(crate) reads: Reads,
    pub(crate) waits: Waits,
    /// The cancelled calls that are still in `reads` or `waits`. Removing one call would need a
    /// scan of all calls. So cancelled calls are removed in batches: at a tick, or when a limit on
    /// pending calls is reached.
    cancelled: BTreeSet<CallId>,
}

impl Calls {
    pub(crate) fn new(origin: Origin) -> Self {
        Self {
            proposals: Proposals::new(origin),
            reads: Reads::new(origin),
            waits: Waits::NONE,
            cancelled: BTreeSet::new(),
        }
    }

    /// Cancels a call if it is a read or only waits for a condition. Other calls are not affected.
    pub(crate) fn cancel(&mut self, call: CallId) {
        self.cancelled.insert(call);
    }

    fn end_cancelled(&mut self, out: &mut Outbox) {
        let cancelled = std::mem::take(&mut self.cancelled);
        if cancelled.is_empty() {
            return;
        }
        let error = |caller: Caller| {
            cancelled.contains(&caller?).then(|| Error::not_accepted("the call was cancelled"))
        };
        self.reads.cancel(out, error);
        self.waits
            .finish(out, |wait| error(wait.caller).filter(|_| wait.until.only_waits()).map(Err));
    }

    /// Returns whether there is no room for another call. The closure tests the limit. Cancelled
    /// calls may still take up room, so they are removed before the answer is `true`.
    pub(crate) fn is_full(&mut self, out: &mut Outbox, is_full: impl Fn(&Self) -> bool) -> bool {
        is_full(self) && {
            self.end_cancelled(out);
            is_full(self)
        }
    }

    /// The memory used by all pending commands and queries.
    pub(crate) const fn bytes(&self) -> usize {
        self.proposals.bytes() + self.reads.bytes()
    }

    /// Whether a pending call depends on other members.
    pub(crate) fn needs_leader(&self) -> bool {
        self.proposals.bytes() > 0 || self.reads.needs_leader()
    }

    /// Whether a pending call needs the group's periodic ticks. Local reads, and calls that watch
    /// for a change, only need a wake-up at their deadline.
    pub(crate) fn needs_ticks(&self) -> bool {
        self.needs_leader()
            || self.reads.needs_machine()
            || self.waits.any(|until| !matches!(until, Until::LeadershipChanges(_)))
    }

    /// The earliest deadline of the waiting calls and local reads. While the group gets no ticks,
    /// it must be woken at this time to fail the calls that have timed out.
    pub(crate) fn first_deadline(&self) -> Option<Duration> {
        self.waits.iter().map(|wait| wait.deadline).chain(self.reads.first_local_deadline()).min()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bytes() == 0
            && self.reads.watches() == 0
            && !self.needs_ticks()
            && self.waits.is_empty()
            && self.cancelled.is_empty()
    }

    /// Fails the calls whose deadline has passed. `explain` builds the error for commands and
    /// reads. `silent` lists the group's hosts that have sent nothing for an election timeout.
    pub(crate) fn expire(
        &mut self,
        now: Duration,
        peers: &Peers,
        silent: &[u64],
        out: &mut Outbox,
        explain: impl Fn(ErrorKind) -> Error,
    ) {
        self.end_cancelled(out);
        self.proposals.expire(now, out, &explain);
        self.reads.expire(now, out, &explain);
        self.waits.finish(out, |wait| {
            (wait.deadline <= now).then(|| Err(wait.until.timeout(peers, silent)))
        });
    }

    /// Fails all calls, because this host cannot continue.
    pub(crate) fn fail(&mut self, error: &Error, out: &mut Outbox) {
        self.proposals.fail(error, out);
        self.reads.fail(error, out);
        self.waits.finish(out, |wait| {
            let is_accepted = matches!(wait.until, Until::Removed(_));
            let kind = if is_accepted { ErrorKind::OutcomeUnknown } else { error.kind };
            Some(Err(Error { kind, ..error.clone() }))
        });
    }
}
