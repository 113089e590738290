//! One group on this host, and the phases of its lifecycle.
//!
//! ```text
//! opening ──▶ founding ──▶ running ──▶ ended: stopped, removed or closed
//!         ──▶ joining  ──▶
//! ```

mod closing;
mod founder;
mod inquiries;
mod invariants;
mod opening;
mod pending_member;
mod running;
mod skipping;
mod stopped;

use std::time::Duration;

use raftcore::Message;
use raftcore_log::GroupStorage;

use super::backups::is_stored;
use super::commands::Calls;
use super::context::Context;
use super::failure::Failure;
use super::formats::founding::View;
use super::formats::frame::{Frame, GroupFrame};
use super::formats::records::{Founders, GroupRecords, MemberIdentity};
use super::ids::{Endpoint, GroupId, GroupIdentity, GroupTag};
use super::machine::{Machine, Output};
use super::membership::founding;
use super::peers::Sender;
use super::rules::inquiries::Inquiry;
use super::state::members::Members;
use crate::types::error::Error;
use crate::types::event::Event;
use crate::types::status::Status;
use closing::Closing;
use founder::Founder;
use opening::Opening;
use pending_member::{Admission, PendingMember};
pub(crate) use running::{Reason, Running};
use stopped::Stopped;

/// A group on this host.
pub(crate) struct Group {
    id: GroupId,
    phase: Phase,
    closing: Option<Box<Closing>>,
    inquiries: Vec<Inquiry>,
    /// The newest version that the group's state machine supports.
    machine_version: u32,
}

enum Phase {
    Opening(Box<Opening>),
    /// This host is a founder, and waits for the other founders to create the group. Meanwhile, the
    /// leader of an existing group can also invite it to join.
    Founding(Box<PendingMember>, Box<Founder>),
    /// This host waits for a leader's invitation to join the group.
    Joining(Box<PendingMember>),
    Running(Box<Running>),
    /// The group has stopped on this host, has removed this host, or is being closed.
    Ended(Box<Ended>),
}

/// The state that this host keeps for a group after the group has stopped here.
#[derive(Default)]
struct Ended {
    reason: String,
    /// The stopped group's state machine. It is not dropped yet, because the application may assume
    /// that the state machine exists until the application closes the group or the host.
    machine: Option<Machine>,
    /// Whether the group has been closed. A final disk sync may still be outstanding.
    is_closed: bool,
    /// Set if the state machine failed while applying an entry.
    stopped: Option<Stopped>,
}

impl Phase {
    fn calls(&mut self) -> Result<&mut Calls, Error> {
        match self {
            Self::Opening(opening) => Ok(&mut opening.calls),
            Self::Founding(pending_member, _) | Self::Joining(pending_member) => {
                Ok(&mut pending_member.calls)
            }
            Self::Running(running) => Ok(&mut running.calls),
            Self::Ended(ended) => Err(Error::stopped(&*ended.reason)),
        }
    }
}

impl Group {
    const fn new(id: GroupId, phase: Phase) -> Self {
        Self { id, phase, closing: None, inquiries: Vec::new(), machine_version: 1 }
    }

    fn take_phase(&mut self) -> Phase {
        std::mem::replace(&mut self.phase, Phase::Ended(Box::default()))
    }

    pub(crate) fn running(&self) -> Option<&Running> {
        match &self.phase {
            Phase::Running(running) => Some(running),
            _ => None,
        }
    }

    pub(crate) const fn has_ended(&self) -> bool {
        matches!(self.phase, Phase::Ended(_))
    }

    /// Calls the given closure if the group is running. If the closure returns an error, the group
    /// stops on this host.
    pub(crate) fn with_running(
        &mut self,
        context: &mut Context,
        act: impl FnOnce(&mut Running, &mut Context) -> Result<(), Failure>,
    ) {
        if let Phase::Running(running) = &mut self.phase
            && let Err(failure) = act(running, context)
        {
            self.end(&failure, context);
        }
    }

    /// The pending calls of this group.
    ///
    /// # Errors
    /// Returns an error with the reason if the group accepts no calls.
    pub(crate) fn calls(&mut self) -> Result<&mut Calls, Error> {
        match self.closing {
            Some(_) => Err(Error::misuse(format!("group {} is being closed", self.id))),
            None => self.phase.calls(),
        }
    }

    /// Advances each of these as far as possible: opening the group, the calls that query all
    /// members (upgrade, verify and skip a command), and closing the group.
    pub(crate) fn advance(&mut self, context: &mut Context) {
        if let Err(failure) = self.continue_opening(context) {
            self.end(&failure, context);
        }
        self.continue_inquiries(context);
        self.continue_closing(context);
    }

    /// Takes back the state machine from a background job that has finished, and handles the job's
    /// output. Returns whether the group is still in the `Opening` phase.
    pub(crate) fn on_called(
        &mut self,
        machine: Machine,
        output: Result<Output, Failure>,
        context: &mut Context,
    ) -> bool {
        match &mut self.phase {
            Phase::Opening(opening) => {
                self.machine_version = machine.supported;
                opening.machine = Some(machine);
                output.err().iter().for_each(|failure| self.end(failure, context));
            }
            Phase::Ended(ended) => ended.machine = Some(machine),
            _ => self
                .with_running(context, |group, context| group.on_called(machine, output, context)),
        }
        matches!(self.phase, Phase::Opening(_))
    }

    /// Whether the group has work that can run immediately.
    pub(crate) fn has_work(&self, context: &Context) -> bool {
        self.running().is_some_and(|it| it.has_work(context)) || self.can_continue_closing(context)
    }

    pub(crate) fn needs_ticks(&self) -> bool {
        self.closing.is_some()
            || !self.inquiries.is_empty()
            || match &self.phase {
                Phase::Founding(..) => true,
                Phase::Joining(pending_member) => !pending_member.calls.is_empty(),
                Phase::Running(running) => running.needs_ticks(),
                Phase::Opening(_) | Phase::Ended(_) => false,
            }
    }

    /// The next time at which the engine must run this group, apart from its regular ticks.
    /// `is_ticked` is whether the group gets ticks.
    pub(crate) fn alarm(&self, is_ticked: bool) -> Option<Duration> {
        self.running()?.alarm(is_ticked)
    }

    pub(crate) fn tick(&mut self, context: &mut Context) {
        self.tick_closing(context);
        let admission = match &mut self.phase {
            Phase::Founding(pending_member, founder) => founder.tick(pending_member, context),
            Phase::Joining(pending_member) => {
                pending_member.tick(context);
                None
            }
            _ => return self.with_running(context, Running::tick),
        };
        self.admit(Ok(admission), context);
        self.publish(context);
    }

    /// Publishes the status. A group that has stopped keeps its last status.
    pub(crate) fn publish(&self, context: &mut Context) {
        if let Some(status) = self.status(context) {
            context.publish(status);
        }
    }

    fn status(&self, context: &Context) -> Option<Status> {
        let empty = Status { group: self.id.0, host: context.host().0, ..Status::default() };
        match &self.phase {
            Phase::Founding(pending_member, founder) => Some(Status {
                waits_for: founder.missing(context),
                stopped: founder.final_objection(pending_member),
                awaits_order: founder.awaits_order(pending_member, context),
                ..empty
            }),
            Phase::Opening(_) | Phase::Joining(_) => Some(empty),
            Phase::Running(running) => Some(running.status(context)),
            Phase::Ended(_) => None,
        }
    }

    /// Handles a frame that another host has sent to this group.
    ///
    /// # Errors
    /// Returns an error with the reason if the connection to the sender must be closed.
    pub(crate) fn on_frame(
        &mut self,
        sender: Sender,
        tag: GroupTag,
        frame: GroupFrame,
        context: &mut Context,
    ) -> Result<(), String> {
        match (&mut self.phase, frame) {
            (
                Phase::Founding(pending_member, _) | Phase::Joining(pending_member),
                GroupFrame::Invite { member, hashes },
            ) => {
                let invitation = (member, hashes.as_deref());
                if let Err(failure) = pending_member.on_invite(sender, tag, invitation, context) {
                    self.end(&failure, context);
                }
            }
            (Phase::Ended(ended), GroupFrame::Invite { member, .. }) if self.closing.is_none() => {
                let refusal = Some(format!(
                    "it has stopped in this group and must be restarted ({})",
                    ended.reason
                ));
                let answer = GroupFrame::InviteAnswer { member, refusal };
                context.peers.send_to_group(sender.endpoint, tag, answer);
            }
            (Phase::Ended(ended), GroupFrame::Skips { history, is_answer }) => {
                let stopped = ended.stopped.as_mut().filter(|_| self.closing.is_none());
                if let Some(stopped) = stopped.filter(|stopped| stopped.tag == tag) {
                    stopped.on_skips(sender.endpoint, (&history, is_answer), context);
                }
            }
            (Phase::Joining(pending_member), GroupFrame::Skips { .. }) => {
                pending_member.on_skips(sender.endpoint, tag, context);
            }
            (_, GroupFrame::Inquiry { nonce }) => {
                self.on_inquiry(sender.endpoint, (tag, nonce), context);
            }
            (_, GroupFrame::Report(report)) => self.on_report(sender.endpoint, *report),
            (_, GroupFrame::Raft(message)) => {
                let message =
                    raftcore::wire::decode(message).map_err(|refusal| refusal.to_string())?;
                self.become_member_if_claimed(sender, tag, &message, context);
                if matches!(self.phase, Phase::Founding(..)) && !message.body.is_from_leader() {
                    // A candidate has started the group, and its notice of that was lost. It may
                    // need this host's vote, and this host may not found the group by itself.
                    context.peers.send(sender.endpoint, &Frame::FoundingQuery { group: self.id });
                }
                self.with_running(context, |running, context| {
                    running.on_message(sender, tag, message, context)
                });
            }
            (_, frame) => {
                self.with_running(context, |running, context| {
                    running.on_frame(sender, tag, frame, context)
                });
            }
        }
        Ok(())
    }

    /// Joins the group under the member id to which a leader's message is addressed, if this host
    /// has "claimed" that id by accepting an invitation to join.
    fn become_member_if_claimed(
        &mut self,
        sender: Sender,
        tag: GroupTag,
        message: &Message,
        context: &mut Context,
    ) {
        if let Phase::Running(running) = &self.phase
            && let Some(records) = running.records_to_rejoin(tag, message, context)
            && let Phase::Running(running) = self.take_phase()
        {
            self.phase = Phase::Joining(Box::new(running.into_pending_member(records, context)));
        }
        if let Phase::Founding(pending_member, _) | Phase::Joining(pending_member) = &self.phase {
            let admission = pending_member.on_message(sender, tag, message, context);
            self.admit(Ok(admission), context);
        }
    }

    /// Why an order to found this group is refused, if a host has objected.
    pub(crate) fn refusal_to_found(&self) -> Option<Error> {
        let Phase::Founding(pending_member, founder) = &self.phase else { return None };
        founder.refusal(pending_member)
    }

    /// Why this group is not founded yet. `None` unless this host waits as its founder.
    pub(crate) fn delay_of_founding(&self, context: &Context) -> Option<Error> {
        let Phase::Founding(pending_member, founder) = &self.phase else { return None };
        Some(founder.delay(pending_member, context))
    }

    pub(crate) fn confirm_again(&mut self, context: &mut Context) {
        if let Phase::Founding(pending_member, founder) = &mut self.phase {
            founder.confirm_again(pending_member, context);
        }
    }

    /// Responds to a `FoundingQuery`, in which a host that is not a member yet asks for this host's
    /// state in the group (for example founding, joining or started).
    pub(crate) fn on_founding_query(&mut self, sender: Endpoint, context: &mut Context) {
        let view = match &mut self.phase {
            Phase::Founding(pending_member, founder) => {
                founder.on_query(sender, pending_member, context)
            }
            Phase::Joining(_) => View::Joining,
            Phase::Running(running) => running.answer_founding_query(sender),
            Phase::Opening(_) | Phase::Ended(_) => {
                return answer_from_records(self.id, sender, context);
            }
        };
        context.send_after_sync(sender, Frame::FoundingAnswer { group: self.id, view });
    }

    pub(crate) fn on_founding_answer(
        &mut self,
        sender: Endpoint,
        view: View,
        context: &mut Context,
    ) {
        let admission = match &mut self.phase {
            Phase::Founding(pending_member, founder) => {
                pending_member.on_reference(sender, &view);
                match pending_member.on_started(&view, context.host()) {
                    Some(admission) => Ok(Some(admission)),
                    None => founder.on_answer(sender, view, pending_member, context),
                }
            }
            Phase::Joining(pending_member) => return pending_member.on_reference(sender, &view),
            _ => return,
        };
        self.admit(admission, context);
    }

    /// If `admission` holds an `Admission`, makes this host a running member of the group. If it
    /// holds an error, stops the group on this host.
    fn admit(&mut self, admission: Result<Option<Admission>, Failure>, context: &mut Context) {
        let (Phase::Founding(pending_member, _) | Phase::Joining(pending_member)) = &mut self.phase
        else {
            return;
        };
        let started = admission.and_then(|admission| {
            admission.map(|admission| pending_member.become_member(admission, context)).transpose()
        });
        match started {
            Ok(Some(running)) => {
                self.phase = Phase::Running(running);
                self.publish(context);
            }
            Ok(None) => {}
            Err(failure) => self.end(&failure, context),
        }
    }

    /// Stops the group on this host. If the cause is that this host was removed from the group,
    /// also deletes the group's data.
    pub(crate) fn end(&mut self, failure: &Failure, context: &mut Context) {
        let Some(mut status) = self.status(context) else { return };
        let mut reason = failure.to_string();
        let is_removed = matches!(failure, Failure::Removed);
        if is_removed {
            context.peers.local.groups.remove(&self.id);
            context.disk.request_sync_for_promise();
            if let Err(error) = GroupRecords::leave_after_removal(&context.disk.folder, self.id) {
                reason = error.to_string();
            }
            context
                .out
                .shared_status
                .set_stored(self.id.0, is_stored(&context.disk.folder, self.id.0));
        }
        let opener = self.take_opener();
        let stopped = match (&mut self.phase, failure) {
            (Phase::Running(running), Failure::InEntry(_, cause)) => {
                if let Failure::InCommand { command, .. } = **cause {
                    status.failed_command = Some(command);
                }
                Some(running.make_stopped(status.failed_command))
            }
            _ => None,
        };
        let (mut calls, machine) = match self.take_phase() {
            Phase::Opening(opening) => (opening.calls, opening.machine),
            Phase::Founding(pending_member, _) | Phase::Joining(pending_member) => {
                (pending_member.calls, pending_member.machine)
            }
            Phase::Running(running) => running.into_parts(is_removed, context),
            Phase::Ended(_) => return,
        };
        let error = Error::stopped(&*reason);
        calls.fail(&error, &mut context.out);
        status.forget_leader();
        status.waits_for = Vec::new();
        status.awaits_order = false;
        status.stopped = Some(reason.clone());
        status.is_resting = false;
        context.publish(status);
        context.return_permits(self.id);
        context.have_members_changed = true;
        let ended = Ended { reason: reason.clone(), machine, is_closed: false, stopped };
        self.phase = Phase::Ended(Box::new(ended));
        match opener {
            // The member was removed while its group was being opened. Report success to the caller
            // that is opening the group. Opening also succeeds if the removal notice arrives
            // slightly later, after the state is restored. An error here would therefore make the
            // outcome depend on timing.
            Some(opener) if is_removed => context.out.answer(opener, Ok(Vec::new())),
            // The group has failed while it was being opened. Close it, so that the application can
            // retry opening it.
            Some(opener) => {
                if !matches!(failure, Failure::Closed) {
                    context.out.shared_status.set_failed_opening(self.id.0, Some(reason));
                }
                return self.close((opener, Duration::MAX, Err(error)), false, context);
            }
            None => {}
        }
        if !matches!(failure, Failure::Closed) {
            context.out.event(Event::Stopped { group: self.id.0, reason });
        }
    }
}

/// Builds the response to a `FoundingQuery` for a group that already exists. A host sends a
/// `FoundingQuery` to learn the state of a group that it has not joined yet.
fn started_answer(
    identity: GroupIdentity,
    asker: Endpoint,
    members: &Members,
    founders: &Founders,
) -> View {
    let membership_state = founding::membership_state(asker, members, founders);
    View::Started { identity, founders: founders.clone(), membership_state }
}

/// Responds to a `FoundingQuery` for a group that is not running on this host. With that query, a
/// non-member requests the group's state. The response is built from the group's stored records.
pub(crate) fn answer_from_records(group: GroupId, sender: Endpoint, context: &mut Context) {
    let read = |storage: GroupStorage| GroupRecords::read(&storage);
    let records = context.disk.folder.group(group.0).and_then(read).unwrap_or_default();
    let Some(MemberIdentity { identity, .. }) = records.member_identity else {
        // This response relies on no write. It must not wait for a sync, which a full disk delays.
        return context.peers.send(sender, &Frame::FoundingAnswer { group, view: View::NotOpen });
    };
    let view = started_answer(identity, sender, &Members::default(), &records.founders);
    context.send_after_sync(sender, Frame::FoundingAnswer { group, view });
}
