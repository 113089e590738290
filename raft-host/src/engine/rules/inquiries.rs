//! Calls that query all members before they complete or act: upgrading the state machine, verifying
//! the members' states, and skipping a failing command. The query is repeated on each tick, and the
//! latest report of each member is used.

use std::cmp::Reverse;
use std::time::Duration;

use super::digests::Digests;
use super::replies::Replies;
use super::skips::CURE;
use crate::engine::context::Context;
use crate::engine::failure::CURE_FOR_STOP;
use crate::engine::formats::command::NEEDS_VERSION_TWO;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::report::{Digest, History, Report};
use crate::engine::ids::{Caller, Route};
use crate::types::error::{Answer, Error, ErrorKind, number_answer};
use crate::types::verification::Verification;

/// A host that is not connected counts as unreachable after this many election timeouts.
const UNREACHABLE_ELECTION_TIMEOUTS: u32 = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Upgrade,
    CheckUpgrade,
    Verify,
    Skip(u64),
}

pub(crate) struct Inquiry {
    pub(crate) purpose: Purpose,
    pub(crate) caller: Caller,
    pub(crate) deadline: Duration,
    /// Identifies the reports that answer this call.
    pub(crate) nonce: u64,
    pub(crate) reports: Replies<Report>,
    /// The frames to send after the current step.
    pub(crate) frames: Vec<(Route, GroupFrame)>,
    began: Duration,
    ask_after: Duration,
    /// The result of a `verify` call's first entry, once the call has proposed a second one.
    first_result: Option<Verification>,
}

/// What `upgrade` and `verify` need to know about the running member.
pub(crate) struct Facts<'a> {
    pub(crate) others: Vec<Route>,
    pub(crate) is_caught_up: bool,
    /// The group's active state machine version.
    pub(crate) machine_version: u32,
    /// Whether the group stays in format version 1, which lacks these calls.
    pub(crate) stays_in_version_one: bool,
    pub(crate) has_proposed_verify: bool,
    /// Whether a leader is known, and committed entries wait for this member's state machine.
    pub(crate) waits_for_machine: bool,
    pub(crate) digests: &'a Digests,
}

/// The next step of a call, given the members' reports so far.
pub(crate) enum Next {
    Wait,
    Answer(Answer),
    /// Propose the new state machine version. The result of that command completes the call.
    ProposeUpgrade,
    /// Propose a `Verify` command with a new nonce, and wait.
    ProposeVerify,
    /// Store that this command is skipped, and call `Inquiry::skip` again.
    Skip(u64),
}

pub(crate) fn not_accepted(reason: impl Into<String>) -> Next {
    Next::Answer(Err(Error::not_accepted(reason)))
}

/// The reason for a `verify` call that has timed out without this member's own digest.
const fn why_no_digest(is_computing: bool, facts: &Facts<'_>) -> &'static str {
    if is_computing {
        "this member did not finish the digest of its state before the timeout: use a longer \
         timeout"
    } else if facts.waits_for_machine {
        "this member did not begin the digest of its state before the timeout, because its state \
         machine is busy with earlier commands, a snapshot or a digest: use a longer timeout"
    } else {
        "no leader, or this member did not compute the digest of its state before the timeout"
    }
}

impl Inquiry {
    pub(crate) const fn new(
        purpose: Purpose,
        caller: Caller,
        deadline: Duration,
        nonce: u64,
        began: Duration,
    ) -> Self {
        Self {
            purpose,
            caller,
            deadline,
            nonce,
            reports: Replies::NONE,
            frames: Vec::new(),
            began,
            ask_after: began,
            first_result: None,
        }
    }

    pub(crate) fn is_late(&self, context: &Context) -> bool {
        context.now() >= self.deadline
    }

    fn is_unreachable(&self, route: Route, context: &Context) -> bool {
        let patience = context.election_timeout() * UNREACHABLE_ELECTION_TIMEOUTS;
        context.now() >= self.began + patience && !context.peers.directory.is_connected(route)
    }

    /// Asks the members in `routes` to report their state, at most once per half tick.
    fn ask(&mut self, routes: &[Route], context: &Context) {
        if context.now() >= self.ask_after {
            self.ask_after = context.now() + context.tick() / 2;
            self.send(routes, &GroupFrame::Inquiry { nonce: self.nonce });
        }
    }

    fn send(&mut self, routes: &[Route], frame: &GroupFrame) {
        self.frames.extend(routes.iter().map(|route| (*route, frame.clone())));
    }

    /// Keeps waiting for the reports of the members in `awaited`. Once the call's deadline has
    /// passed, fails the call with `reason`.
    fn wait_for(&self, awaited: &[Route], reason: &str, context: &Context) -> Next {
        if !self.is_late(context) {
            return Next::Wait;
        }
        let silent = awaited.iter().map(|route| route.host.0).collect();
        Next::Answer(Err(context.peers.timeout_error(ErrorKind::NotAccepted, reason, silent)))
    }

    /// The next step of `upgrade`. The new version is proposed once every member has reported that
    /// it supports that version.
    pub(crate) fn upgrade(&mut self, version: u32, facts: Facts<'_>, context: &Context) -> Next {
        if !facts.is_caught_up {
            return self.wait_for(&[], "no leader, or this member has not caught up", context);
        }
        if facts.machine_version >= version {
            return Next::Answer(number_answer(u64::from(facts.machine_version)));
        }
        if facts.stays_in_version_one {
            return not_accepted(NEEDS_VERSION_TWO);
        }
        let mut routes = facts.others;
        for route in &routes {
            if let Some(report) = self.reports.of(*route).filter(|it| it.machine_version < version)
            {
                let host = route.host;
                let older = report.machine_version;
                return not_accepted(format!(
                    "host {host} supports only version {older} of the state machine, not \
                     {version}: restart it with the new program first"
                ));
            }
        }
        routes.retain(|route| self.reports.of(*route).is_none());
        if routes.is_empty() {
            let is_check = self.purpose == Purpose::CheckUpgrade;
            return if is_check { Next::Answer(Ok(Vec::new())) } else { Next::ProposeUpgrade };
        }
        self.ask(&routes, context);
        let reason = "not every member has confirmed that it supports the new state machine \
                      version: start or remove the members that do not respond";
        self.wait_for(&routes, reason, context)
    }

    /// The next step of `verify`. All members compute a digest of their state at one log entry, and
    /// the call compares the digests.
    pub(crate) fn verify(&mut self, facts: Facts<'_>, context: &Context) -> Next {
        if facts.stays_in_version_one {
            return not_accepted(NEEDS_VERSION_TWO);
        }
        let Some(own) = facts.digests.get(self.nonce) else {
            // This member has no digest of its state yet. Propose a new `Verify` entry, unless one
            // is pending or the digest is being computed. This also retries after a `Verify` entry
            // that produced no digest, because the entry was lost, or this member took it for an
            // old one or restored a snapshot instead of applying it.
            let is_computing = facts.digests.pending_entry(self.nonce).is_some();
            if !is_computing && !facts.has_proposed_verify && !self.is_late(context) {
                return Next::ProposeVerify;
            }
            if let Some(first) = self.first_result.as_ref().filter(|_| self.is_late(context)) {
                return Next::Answer(Ok(first.encode()));
            }
            return self.wait_for(&[], why_no_digest(is_computing, &facts), context);
        };
        let routes = facts.others;
        let has_finished = |route: &Route| match self.reports.of(*route) {
            Some(report) if report.is_stopped || report.applied >= own.entry => true,
            _ => self.is_unreachable(*route, context),
        };
        if !routes.iter().all(has_finished) && !self.is_late(context) {
            self.ask(&routes, context);
            return Next::Wait;
        }
        let value = |digest: Digest| digest.value.filter(|_| digest.entry == own.entry);
        let of = |route: &Route| self.reports.of(*route).and_then(|it| it.digest).and_then(value);
        let others = routes.iter().map(|route| (route.host.0, of(route)));
        let digests: Vec<_> = others.chain([(context.host().0, own.value)]).collect();
        let result = Verification::compare(own.commands, &digests);
        // Another member can miss the entry as this one can. A failed digest would only fail again.
        let has_missed =
            |it: &Report| !it.is_stopped && it.applied >= own.entry && it.digest.is_none();
        let is_missed = routes.iter().filter_map(|route| self.reports.of(*route)).any(has_missed);
        if is_missed && self.first_result.is_none() && !self.is_late(context) {
            self.first_result = Some(result);
            self.reports = Replies::NONE;
            return Next::ProposeVerify;
        }
        // The other entry's result must hide neither a difference nor a member's answer.
        let worth = |it: &Verification| (!it.differing.is_empty(), Reverse(it.silent.len()));
        let first = self.first_result.take().filter(|first| worth(first) > worth(&result));
        Next::Answer(Ok(first.unwrap_or(result).encode()))
    }

    /// The next step of `skip_command`. The skip is stored unless a member has applied the command,
    /// and the other members are then notified. `failed` is the command at which this member has
    /// stopped, and `own` is its history.
    pub(crate) fn skip(
        &mut self,
        command: u64,
        failed: Option<u64>,
        own: History,
        others: Vec<Route>,
        context: &Context,
    ) -> Next {
        let is_stored = own.skipped.contains(&command);
        if failed != Some(command) && !is_stored {
            return not_accepted(failed.map_or_else(
                || {
                    "this member's failure was not caused by a single command, so none can be \
                     skipped: correct the program"
                        .to_owned()
                },
                |failed| format!("this member has stopped at command {failed}, not at {command}"),
            ));
        }
        let mut routes = others.clone();
        let history = |route: Route| self.reports.of(route).map(|report| &report.history);
        let has_applied =
            |route: &&Route| history(**route).is_some_and(|it| it.has_applied(command));
        if let Some(Route { host, .. }) = routes.iter().find(has_applied) {
            let cure = if is_stored {
                format!("this member skips that command, so the members' states differ. {CURE}")
            } else {
                format!("the command is therefore not skipped, and {CURE_FOR_STOP}")
            };
            let reason = format!("host {host} has applied command {command}: {cure}");
            return Next::Answer(Err(Error::rejected(reason.into_bytes())));
        }
        // Keep in `routes` only the members that this host must still wait for. There is no need to
        // wait for a member that has no recorded data folder, or whose host reports that it has not
        // joined. Such a member has applied nothing, and stores no list of skipped commands.
        routes.retain(|route| match history(*route) {
            Some(history) if !history.is_member() => false,
            Some(history) if !is_stored => !history.is_idle,
            Some(history) => {
                !history.skipped.contains(&command) && !self.is_unreachable(*route, context)
            }
            None => route.folder.is_some() && !self.is_unreachable(*route, context),
        });
        if is_stored && (routes.is_empty() || self.is_late(context)) {
            return Next::Answer(Ok(Vec::new()));
        }
        if routes.is_empty() {
            self.ask_after = context.now();
            return Next::Skip(command);
        }
        if is_stored && context.now() >= self.ask_after {
            self.send(&routes, &GroupFrame::Skips { history: own, is_answer: false });
        }
        self.ask(&others, context);
        let reason = "a member has not reported whether it has applied the command: wait until it \
                      has started or caught up, or stop it";
        self.wait_for(&routes, reason, context)
    }
}
