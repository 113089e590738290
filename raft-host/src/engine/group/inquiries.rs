//! Calls that query all members before they complete or act: upgrading the state machine, verifying
//! the members' states, and skipping a failing command. The query is repeated on each tick, and the
//! latest report of each member is used.

use std::time::Duration;

use super::stopped::Stopped;
use super::{Group, Phase, Running};
use crate::engine::commands::proposals::{NEEDS_VERSION_TWO, Proposal};
use crate::engine::context::Context;
use crate::engine::formats::command::Kind;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::repairs::Repairs;
use crate::engine::formats::report::{Digest, Report};
use crate::engine::ids::{Caller, Endpoint, GroupTag, Route};
use crate::types::error::{Answer, Error, ErrorKind};
use crate::types::verification::Verification;

/// The maximum number of pending inquiries per group. An inquiry is a call that queries all
/// members, in order to upgrade the state machine, verify the members' states or skip a failing
/// command.
const MAX_INQUIRIES: usize = 16;
/// A host that is not connected counts as unreachable after this many election timeouts.
const UNREACHABLE_ELECTION_TIMEOUTS: u32 = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Upgrade,
    Verify,
    Skip(u64),
}

pub(super) struct Inquiry {
    purpose: Purpose,
    caller: Caller,
    began: Duration,
    deadline: Duration,
    nonce: u64,
    ask_after: Duration,
    reports: Vec<(Endpoint, Report)>,
}

/// The next step of a call that queries all members (upgrade, verify or skip), given the members'
/// reports so far.
enum Next {
    Wait,
    Answer(Answer),
    /// The call has proposed a command. The result of that command will complete the call.
    Proposed,
}

fn not_accepted(reason: impl Into<String>) -> Next {
    Next::Answer(Err(Error::new(ErrorKind::NotAccepted, reason)))
}

impl Group {
    /// Begins a call that first queries all members: upgrading the state machine, verifying the
    /// members' states, or skipping a failing command.
    ///
    /// # Errors
    /// Returns an error if `MAX_INQUIRIES` upgrade, verify or skip calls are already pending in the
    /// group.
    pub(crate) fn inquire(
        &mut self,
        purpose: Purpose,
        (caller, deadline): (Caller, Duration),
        context: &mut Context,
    ) -> Result<(), Error> {
        if self.inquiries.len() >= MAX_INQUIRIES {
            let reason = format!(
                "{MAX_INQUIRIES} upgrade, verify or skip calls are already pending in this group: \
                 retry later"
            );
            return Err(Error::new(ErrorKind::NotAccepted, reason));
        }
        let (began, nonce, reports) = (context.now(), context.random(), Vec::new());
        let inquiry =
            Inquiry { purpose, caller, began, deadline, nonce, ask_after: began, reports };
        self.inquiries.push(inquiry);
        Ok(())
    }

    pub(super) fn stopped(&mut self) -> Option<&mut Stopped> {
        match &mut self.phase {
            Phase::Ended(ended) => ended.stopped.as_mut(),
            _ => None,
        }
    }

    /// Returns the bytes of the command on which the state machine failed, stopping this member.
    pub(crate) fn failed_command(&mut self) -> Answer {
        let none =
            || Error::new(ErrorKind::NotAccepted, "this member has not stopped at a command");
        let stopped = self.stopped().filter(|it| it.failed_command.is_some()).ok_or_else(none)?;
        Repairs::read(&stopped.storage)?.failed.ok_or_else(none)?.read_command(&stopped.storage)
    }

    /// Handles an `Inquiry` frame, in which another member requests this member's `Report`.
    pub(super) fn on_inquiry(
        &mut self,
        sender: Endpoint,
        (tag, nonce): (GroupTag, u64),
        context: &mut Context,
    ) {
        let version = self.machine_version;
        let report = match &self.phase {
            Phase::Running(running) => Some((running.tag(), running.report(nonce, version))),
            // Respond although this host has not joined yet. A leader may have added this host, and
            // then stopped before the host could join. The sender then already counts this host as
            // a member. It waits for a report from every member, including this host.
            Phase::Founding(..) | Phase::Joining(_) => {
                Some((tag, Report::of_non_member(nonce, version)))
            }
            _ => self.stopped().map(|stopped| (stopped.tag, stopped.report(nonce, version))),
        };
        if let Some((_, report)) = report.filter(|(own, _)| *own == tag) {
            context.peers.send_to_group(sender, tag, GroupFrame::Report(Box::new(report)));
        }
    }

    pub(super) fn on_report(&mut self, sender: Endpoint, report: Report) {
        if let Some(inquiry) = self.inquiries.iter_mut().find(|it| it.nonce == report.nonce) {
            inquiry.reports.retain(|(known, _)| *known != sender);
            inquiry.reports.push((sender, report));
        }
    }

    /// Fails all pending inquiries (`upgrade`, `verify` and skip-command calls). Called when the
    /// host has stopped, because the inquiries cannot complete without ticks.
    pub(crate) fn fail_inquiries(&mut self, reason: &str, context: &mut Context) {
        for inquiry in self.inquiries.drain(..) {
            context.out.answer(inquiry.caller, Err(Error::stopped(reason)));
        }
    }

    pub(super) fn continue_inquiries(&mut self, context: &mut Context) {
        for mut inquiry in std::mem::take(&mut self.inquiries) {
            match self.next_step(&mut inquiry, context) {
                Next::Wait => self.inquiries.push(inquiry),
                Next::Answer(answer) => context.out.answer(inquiry.caller, answer),
                Next::Proposed => {}
            }
        }
    }

    fn next_step(&mut self, inquiry: &mut Inquiry, context: &mut Context) -> Next {
        let (version, is_open) = (self.machine_version, self.closing.is_none());
        if let Purpose::Skip(command) = inquiry.purpose {
            return match self.stopped().filter(|_| is_open) {
                Some(stopped) => inquiry.skip(command, stopped, context),
                None => not_accepted(
                    "this member has not stopped at a command: skip the command on a member that \
                     has stopped at it. The other members then skip it too",
                ),
            };
        }
        if let Err(error) = self.calls() {
            return Next::Answer(Err(error));
        }
        match &mut self.phase {
            Phase::Running(running) if inquiry.purpose == Purpose::Upgrade => {
                inquiry.upgrade(version, running, context)
            }
            Phase::Running(running) => inquiry.verify(running, context),
            _ if inquiry.is_late(context) => {
                not_accepted("no leader: this host is not a member yet")
            }
            _ => Next::Wait,
        }
    }
}

impl Inquiry {
    fn is_late(&self, context: &Context) -> bool {
        context.now() >= self.deadline
    }

    fn report_of(&self, route: Route) -> Option<&Report> {
        self.reports.iter().find(|(sender, _)| route.leads_to(*sender)).map(|(_, report)| report)
    }

    fn is_unreachable(&self, route: Route, context: &Context) -> bool {
        let patience = context.election_timeout() * UNREACHABLE_ELECTION_TIMEOUTS;
        context.now() >= self.began + patience && !context.peers.directory.is_connected(route)
    }

    /// Asks the members in `routes` to report their state, at most once per half tick.
    fn ask(&mut self, tag: GroupTag, routes: &[Route], context: &mut Context) {
        if context.now() >= self.ask_after {
            self.ask_after = context.now() + context.tick() / 2;
            for route in routes {
                context.peers.send_to_group(*route, tag, GroupFrame::Inquiry { nonce: self.nonce });
            }
        }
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

    /// Proposes the new state machine version once every member has reported that it supports that
    /// version.
    fn upgrade(&mut self, version: u32, running: &mut Running, context: &mut Context) -> Next {
        if !running.is_caught_up() {
            return self.wait_for(&[], "no leader, or this member has not caught up", context);
        }
        if running.machine_version() >= version {
            return Next::Answer(Ok(u64::from(running.machine_version()).to_le_bytes().to_vec()));
        }
        if running.has_old_release() {
            return not_accepted(NEEDS_VERSION_TWO);
        }
        let mut routes = running.routes();
        for route in &routes {
            if let Some(report) = self.report_of(*route).filter(|it| it.machine_version < version) {
                let (host, older) = (route.host, report.machine_version);
                return not_accepted(format!(
                    "host {host} supports only version {older} of the state machine, not \
                     {version}: restart it with the new program first"
                ));
            }
        }
        routes.retain(|route| self.report_of(*route).is_none());
        if routes.is_empty() {
            let command = version.to_le_bytes().to_vec();
            let proposal = Proposal::new(self.caller, Kind::Upgrade, command, self.deadline);
            running.calls.proposals.push(proposal);
            return Next::Proposed;
        }
        self.ask(running.tag(), &routes, context);
        let reason = "not every member has confirmed that it supports the new state machine \
                      version: start or remove the members that do not respond";
        self.wait_for(&routes, reason, context)
    }

    /// Appends a log entry at which all members compute a digest of their state, and collects the
    /// digests.
    fn verify(&mut self, running: &mut Running, context: &mut Context) -> Next {
        if running.has_old_release() {
            return not_accepted(NEEDS_VERSION_TWO);
        }
        let Some(own) = running.digest(self.nonce) else {
            // This member has no digest of its state yet. Propose a new `Verify` entry, unless one
            // is pending or the digest is being computed. This also retries after a `Verify` entry
            // that produced no digest, because the entry was lost or this member restored a
            // snapshot instead of applying it.
            let is_under_way =
                running.calls.proposals.has(Kind::Verify) || running.is_making_digest(self.nonce);
            if !is_under_way && !self.is_late(context) {
                self.nonce = context.random();
                let command = self.nonce.to_le_bytes().to_vec();
                let proposal = Proposal::new(None, Kind::Verify, command, self.deadline);
                running.calls.proposals.push(proposal);
            }
            return self.wait_for(
                &[],
                "no leader, or this member did not compute the digest of its state before the \
                 timeout",
                context,
            );
        };
        let routes = running.routes();
        let has_finished = |route: &Route| match self.report_of(*route) {
            Some(report) if report.is_stopped || report.applied >= own.entry => true,
            _ => self.is_unreachable(*route, context),
        };
        if !routes.iter().all(has_finished) && !self.is_late(context) {
            self.ask(running.tag(), &routes, context);
            return Next::Wait;
        }
        let value = |digest: Digest| digest.value.filter(|_| digest.entry == own.entry);
        let of = |route: &Route| self.report_of(*route).and_then(|it| it.digest).and_then(value);
        let others = routes.iter().map(|route| (route.host.0, of(route)));
        let digests: Vec<_> = others.chain([(context.host().0, own.value)]).collect();
        Next::Answer(Ok(Verification::compare(own.commands, &digests).encode()))
    }

    /// Durably records that the failing command must be skipped, and then notifies the other
    /// members. Refuses if any member has already applied the command.
    fn skip(&mut self, command: u64, stopped: &mut Stopped, context: &mut Context) -> Next {
        let is_stored = stopped.skips.commands().contains(&command);
        if stopped.failed_command != Some(command) && !is_stored {
            return not_accepted(stopped.failed_command.map_or_else(
                || {
                    "this member's failure was not caused by a single command, so none can be \
                     skipped: correct the program"
                        .to_owned()
                },
                |failed| format!("this member has stopped at command {failed}, not at {command}"),
            ));
        }
        let mut routes = stopped.routes();
        let history = |route: Route| self.report_of(route).map(|report| &report.history);
        let has_applied =
            |route: &&Route| history(**route).is_some_and(|it| it.has_applied(command));
        if let Some(Route { host, .. }) = routes.iter().find(has_applied) {
            let cure = if is_stored {
                "this member skips that command, so the members' states differ: replace the \
                 members whose state is in the minority"
            } else {
                "the command is therefore not skipped. Repair the cause of the failure on this \
                 host, and restart the host"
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
            return match stopped.skip(command, context) {
                Ok(()) => self.skip(command, stopped, context),
                Err(error) => Next::Answer(Err(error)),
            };
        }
        if is_stored && context.now() >= self.ask_after {
            let frame = GroupFrame::Skips { history: stopped.history(), is_answer: false };
            routes
                .iter()
                .for_each(|to| context.peers.send_to_group(*to, stopped.tag, frame.clone()));
        }
        self.ask(stopped.tag, &stopped.routes(), context);
        let reason = "a member has not reported whether it has applied the command: wait until it \
                      has started or caught up, or stop it";
        self.wait_for(&routes, reason, context)
    }
}
