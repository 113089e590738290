//! Calls that query all members before they complete or act: upgrade, verify and skip. The query is
//! repeated on each tick, and the latest report of each member is used.

use std::time::Duration;

use super::stopped::Stopped;
use super::{Group, Phase, Running};
use crate::calls::Answer;
use crate::engine::commands::proposals::{NEEDS_VERSION_TWO, Proposal};
use crate::engine::context::Context;
use crate::engine::formats::command::Kind;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::repairs::Repairs;
use crate::engine::formats::report::{Digest, Report};
use crate::engine::ids::{Caller, Endpoint, GroupTag, Route};
use crate::error::{Error, ErrorKind};
use crate::verification::Verification;

/// The maximum number of concurrent upgrade, verify and skip calls in a group.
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

/// The next step of an upgrade, verify or skip call, given the members' reports so far.
enum Next {
    Wait,
    Answer(Answer),
    /// A command was proposed, and its result will complete the call.
    Proposed,
}

fn not_accepted(reason: impl Into<String>) -> Next {
    Next::Answer(Err(Error::new(ErrorKind::NotAccepted, reason)))
}

impl Group {
    /// Begins an inquiry: an upgrade, verify or skip call, which first queries all members.
    ///
    /// # Errors
    /// Fails if the group accepts no such call in its current state.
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

    /// The bytes of the command at which this member has stopped.
    pub(crate) fn failed_command(&mut self) -> Answer {
        let none =
            || Error::new(ErrorKind::NotAccepted, "this member has not stopped at a command");
        let stopped = self.stopped().filter(|it| it.failed_command.is_some()).ok_or_else(none)?;
        Repairs::read(&stopped.storage)?.failed.ok_or_else(none)?.read_command(&stopped.storage)
    }

    /// Handles another member's request for this member's report.
    pub(super) fn on_inquiry(
        &mut self,
        sender: Endpoint,
        (tag, nonce): (GroupTag, u64),
        context: &mut Context,
    ) {
        let version = self.machine_version;
        let report = match &self.phase {
            Phase::Running(running) => Some((running.tag(), running.report(nonce, version))),
            // Respond as a non-member too: a leader may have assigned this folder to a member, and
            // stopped before this host joined.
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

    /// Fails all upgrade, verify and skip calls, because the host has stopped and no longer ticks.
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
                     has stopped at it. The skip then spreads to the other members",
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

    /// Queries the members, at most once per half tick.
    fn ask(&mut self, tag: GroupTag, routes: &[Route], context: &mut Context) {
        if context.now() >= self.ask_after {
            self.ask_after = context.now() + context.tick() / 2;
            for route in routes {
                context.peers.send_to_group(*route, tag, GroupFrame::Inquiry { nonce: self.nonce });
            }
        }
    }

    /// Keeps waiting for the reports of these members, or fails the call at its deadline.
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
        let reason = "not every member has confirmed that it supports the version: start or \
                      remove the silent members";
        self.wait_for(&routes, reason, context)
    }

    /// Appends an entry at which all members compute a digest, and collects the digests.
    fn verify(&mut self, running: &mut Running, context: &mut Context) -> Next {
        if running.has_old_release() {
            return not_accepted(NEEDS_VERSION_TWO);
        }
        let Some(own) = running.digest(self.nonce) else {
            // Propose a new verify entry if the earlier one was lost, or was covered by a snapshot.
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
                "no leader, or this member did not compute its digest in time",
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

    /// Records that the command is skipped, unless a member has applied it, and then notifies the
    /// members.
    fn skip(&mut self, command: u64, stopped: &mut Stopped, context: &mut Context) -> Next {
        let is_stored = stopped.skips.commands().contains(&command);
        if stopped.failed_command != Some(command) && !is_stored {
            return not_accepted(stopped.failed_command.map_or_else(
                || "no single command has stopped this member: correct the program".to_owned(),
                |failed| format!("this member has stopped at command {failed}, not at {command}"),
            ));
        }
        let mut routes = stopped.routes();
        let history = |route: Route| self.report_of(route).map(|report| &report.history);
        let has_applied =
            |route: &&Route| history(**route).is_some_and(|it| it.has_applied(command));
        if let Some(Route { host, .. }) = routes.iter().find(has_applied) {
            let cure = if is_stored {
                "it is skipped here, so replace the members in the minority"
            } else {
                "it is not skipped. Repair the cause on this host, and restart it"
            };
            let reason = format!("host {host} has applied command {command}: {cure}");
            return Next::Answer(Err(Error::rejected(reason.into_bytes())));
        }
        // A member without a folder or member identity has applied nothing, and stores no skip
        // list, so do not wait for it.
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
