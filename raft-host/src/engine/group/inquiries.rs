//! The operator's calls to upgrade the state machine, verify the state and skip a failing command,
//! in any phase of a group. `rules::inquiries` decides each step.

use std::time::Duration;

use super::founder::why_not_founded;
use super::stopped::Stopped;
use super::{Group, Phase, Running};
use crate::engine::commands::proposals::Proposal;
use crate::engine::context::Context;
use crate::engine::formats::command::CommandKind;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::repairs::Repairs;
use crate::engine::formats::report::Report;
use crate::engine::ids::{CallId, Caller, Endpoint, GroupTag};
use crate::engine::rules::inquiries::{Inquiry, Next, Purpose, not_accepted};
use crate::types::error::{Answer, Error};

/// The maximum number of pending inquiries per group. An inquiry is a call that queries all
/// members, in order to upgrade the state machine, verify the members' states or skip a failing
/// command.
const MAX_INQUIRIES: usize = 16;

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
        caller: Caller,
        deadline: Duration,
        context: &mut Context,
    ) -> Result<(), Error> {
        if self.inquiries.len() >= MAX_INQUIRIES {
            let reason = format!(
                "{MAX_INQUIRIES} upgrade, verify or skip calls are already pending in this group: \
                 retry later"
            );
            return Err(Error::not_accepted(reason));
        }
        self.inquiries.push(Inquiry::new(
            purpose,
            caller,
            deadline,
            context.random(),
            context.now(),
        ));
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
        let none = || Error::not_accepted("this member has not stopped at a command");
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
            inquiry.reports.on_reply(sender, report);
        }
    }

    /// Fails all pending inquiries (`upgrade`, `verify` and skip-command calls). Called when the
    /// host has stopped, because the inquiries cannot complete without ticks.
    pub(crate) fn fail_inquiries(&mut self, reason: &str, context: &mut Context) {
        for inquiry in self.inquiries.drain(..) {
            context.out.answer(inquiry.caller, Err(Error::stopped(reason)));
        }
    }

    /// Ends a call, unless its command is already proposed.
    pub(crate) fn withdraw(&mut self, call: CallId, Context { out, .. }: &mut Context) {
        let withdrawn = || Error::not_accepted("the call was withdrawn");
        for inquiry in self.inquiries.extract_if(.., |it| it.caller == Some(call)) {
            out.answer(inquiry.caller, Err(withdrawn()));
        }
        let error = |caller| (caller == Some(call)).then(withdrawn);
        if let Ok(calls) = self.phase.calls() {
            calls.proposals.refuse_queued(out, |it| error(it.caller));
            calls.waits.finish(out, |it| error(it.caller).map(Err));
        }
    }

    pub(super) fn continue_inquiries(&mut self, context: &mut Context) {
        for inquiry in std::mem::take(&mut self.inquiries) {
            self.continue_inquiry(inquiry, context);
        }
    }

    fn continue_inquiry(&mut self, mut inquiry: Inquiry, context: &mut Context) {
        let next = self.next_step(&mut inquiry, context);
        if let Some(tag) = self.running().map(Running::tag).or(self.stopped().map(|it| it.tag)) {
            for (route, frame) in inquiry.frames.drain(..) {
                context.peers.send_to_group(route, tag, frame);
            }
        }
        match (next, &mut self.phase) {
            (Next::Answer(answer), _) => context.out.answer(inquiry.caller, answer),
            (Next::ProposeUpgrade, Phase::Running(running)) => {
                let command = self.machine_version.to_le_bytes().to_vec();
                let upgrade = Proposal::new(
                    inquiry.caller,
                    CommandKind::Upgrade,
                    command,
                    context.now(),
                    inquiry.deadline,
                );
                running.calls.proposals.push(upgrade);
            }
            (Next::ProposeVerify, Phase::Running(running)) => {
                inquiry.nonce = context.random();
                let command = inquiry.nonce.to_le_bytes().to_vec();
                let verify = Proposal::new(
                    None,
                    CommandKind::Verify,
                    command,
                    context.now(),
                    inquiry.deadline,
                );
                running.calls.proposals.push(verify);
                self.inquiries.push(inquiry);
            }
            (Next::Skip(command), _) => match self.stopped().map(|it| it.skip(command, context)) {
                Some(Err(error)) => context.out.answer(inquiry.caller, Err(error)),
                _ => self.continue_inquiry(inquiry, context),
            },
            _ => self.inquiries.push(inquiry),
        }
    }

    fn next_step(&mut self, inquiry: &mut Inquiry, context: &Context) -> Next {
        let is_open = self.closing.is_none();
        if let Purpose::Skip(command) = inquiry.purpose {
            return match self.stopped().filter(|_| is_open) {
                Some(it) => {
                    inquiry.skip(command, it.failed_command, it.history(), it.routes(), context)
                }
                None => not_accepted(
                    "this member has not stopped at a command: skip the command on a member that \
                     has stopped at it. The other members then skip it too",
                ),
            };
        }
        if let Err(error) = self.calls() {
            return Next::Answer(Err(error));
        }
        match self.running().map(Running::inquiry_facts) {
            Some(facts) if inquiry.purpose == Purpose::Verify => inquiry.verify(facts, context),
            Some(facts) => inquiry.upgrade(self.machine_version, facts, context),
            None if inquiry.is_late(context) => match &self.phase {
                Phase::Founding(member, founder) if founder.awaits_order(member, context) => {
                    not_accepted(why_not_founded(context))
                }
                _ => not_accepted("no leader: this host is not a member yet"),
            },
            None => Next::Wait,
        }
    }
}
