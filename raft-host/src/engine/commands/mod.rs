//! Tracks one group's calls, such as proposals and reads, until they complete. The `clock` module
//! chooses the timestamp that the leader puts on each entry of commands.

pub(crate) mod clock;
pub(crate) mod proposals;
pub(crate) mod reads;
pub(crate) mod window;

use std::collections::BTreeSet;
use std::time::Duration;

use raftcore::Index;

use super::formats::command::Origin;
use super::ids::{CallId, Caller, HostId, MemberId};
use super::outbox::Outbox;
use super::peers::Peers;
use crate::types::error::{Answer, Error, ErrorKind};
use proposals::Proposals;
use reads::Reads;

/// The fixed number of bytes that each pending command or read counts against the memory limit, in
/// addition to the length of the command or query.
const CALL_BYTES: usize = 64;

/// A call that waits until the group satisfies a condition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wait {
    pub(crate) caller: Caller,
    pub(crate) deadline: Duration,
    pub(crate) until: Until,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Until {
    /// Waits until the state machine is restored, which completes the opening of the group.
    Restored,
    Leads(HostId),
    Votes(HostId),
    /// Waits until the removal of the given member is final, that is, until the member table stops
    /// listing it.
    Removed(MemberId),
    AnotherLeads,
    /// Waits until this member gains or loses leadership, or leads in a different term. The value
    /// is the term in which the caller last saw this member lead, or zero if it was not the leader.
    LeadershipChanges(u64),
    /// Waits until a majority of the voters has applied the entry at the given index, not counting
    /// this member towards that majority. A voter's confirmation counts only if it was requested at
    /// or after the given time.
    OthersHave(Index, Duration),
    /// Waits until the stored snapshot covers the entry at the given index.
    Saved(Index),
}

impl Until {
    /// Whether the call has no side effect on the group, so that it can be cancelled.
    const fn only_waits(self) -> bool {
        matches!(self, Self::Votes(_) | Self::LeadershipChanges(_) | Self::OthersHave(..))
    }

    fn timeout(self, peers: &Peers) -> Error {
        let (kind, reason) = match self {
            Self::Restored => (
                ErrorKind::OutcomeUnknown,
                "the state machine was not restored before the timeout".to_owned(),
            ),
            Self::Leads(host) => (
                ErrorKind::NotAccepted,
                format!("host {host} did not take over leadership before the timeout"),
            ),
            Self::Votes(host) => (
                ErrorKind::OutcomeUnknown,
                format!(
                    "host {host} does not vote yet: check that it was added with add_member and \
                     is running, and look at its replication lag in the leader's status"
                ),
            ),
            Self::Removed(_) => (
                ErrorKind::OutcomeUnknown,
                "the removal is not final yet: keep the host running, and repeat the call"
                    .to_owned(),
            ),
            Self::AnotherLeads => (
                ErrorKind::NotAccepted,
                "no other member took over leadership before the timeout".to_owned(),
            ),
            Self::LeadershipChanges(_) => {
                (ErrorKind::NotAccepted, "leadership did not change before the timeout".to_owned())
            }
            Self::OthersHave(..) => (
                ErrorKind::NotAccepted,
                "stopping this member would leave no majority of voters that are running and \
                 caught up"
                    .to_owned(),
            ),
            Self::Saved(_) => (
                ErrorKind::OutcomeUnknown,
                "the snapshot was not stored before the timeout".to_owned(),
            ),
        };
        let awaited = match self {
            Self::Leads(host) | Self::Votes(host) => Some(host),
            _ => None,
        };
        let silent = awaited.filter(|host| peers.directory.last_error(*host).is_some());
        peers.timeout_error(kind, &reason, silent.map(|host| host.0).into_iter().collect())
    }
}

/// All pending calls of a group.
#[derive(Debug)]
pub(crate) struct Calls {
    pub(crate) proposals: Proposals,
    pub(crate) reads: Reads,
    pub(crate) waits: Vec<Wait>,
    /// The cancelled calls that are still in `reads` or `waits`. Removing one call would need a
    /// scan of all calls. So cancelled calls are removed in batches: at a tick, or when a limit on
    /// pending calls is reached.
    cancelled: BTreeSet<CallId>,
}

impl Calls {
    pub(crate) const fn new(origin: Origin) -> Self {
        Self {
            proposals: Proposals::new(origin),
            reads: Reads::new(origin),
            waits: Vec::new(),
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
        let mut ends = |caller: Caller| {
            let ends = caller.is_some_and(|call| cancelled.contains(&call));
            if ends {
                out.answer(
                    caller,
                    Err(Error::new(ErrorKind::NotAccepted, "the call was cancelled")),
                );
            }
            ends
        };
        self.reads.remove(&mut ends);
        self.waits.retain(|wait| !(wait.until.only_waits() && ends(wait.caller)));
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
            || self.waits.iter().any(|wait| !matches!(wait.until, Until::LeadershipChanges(_)))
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

    /// Passes each waiting call's condition to `answer`, and completes the call if `answer` returns
    /// a result.
    pub(crate) fn finish_waits(
        &mut self,
        out: &mut Outbox,
        mut answer: impl FnMut(Until) -> Option<Answer>,
    ) {
        self.waits.retain(|wait| {
            answer(wait.until).map(|answer| out.answer(wait.caller, answer)).is_none()
        });
    }

    /// Fails the calls whose deadline has passed. `explain` builds the error for commands and
    /// reads.
    pub(crate) fn expire(
        &mut self,
        now: Duration,
        peers: &Peers,
        out: &mut Outbox,
        explain: impl Fn(ErrorKind) -> Error,
    ) {
        self.end_cancelled(out);
        self.proposals.expire(now, out, &explain);
        self.reads.expire(now, out, &explain);
        for wait in self.waits.extract_if(.., |wait| wait.deadline <= now) {
            out.answer(wait.caller, Err(wait.until.timeout(peers)));
        }
    }

    /// Fails all calls, because this host cannot continue.
    pub(crate) fn fail(&mut self, error: &Error, out: &mut Outbox) {
        self.proposals.fail(error, out);
        self.reads.fail(error, out);
        for Wait { caller, until, .. } in self.waits.drain(..) {
            let is_accepted = matches!(until, Until::Removed(_));
            let kind = if is_accepted { ErrorKind::OutcomeUnknown } else { error.kind };
            out.answer(caller, Err(Error { kind, ..error.clone() }));
        }
    }
}
