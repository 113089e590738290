//! A running member's part in the operator's repairs: it reports its state, stores the command that
//! has failed, and talks only to members that skip the same commands.

use std::time::Duration;

use raftcore::{Body, Index, Message};

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::FormatVersion;
use crate::engine::formats::command::CommandKind;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::repairs::{Failed, Repairs};
use crate::engine::formats::report::{History, Report};
use crate::engine::group::skipping;
use crate::engine::group::stopped::Stopped;
use crate::engine::ids::{Endpoint, MemberId, Route};
use crate::engine::machine::apply::Application;
use crate::engine::machine::digest::Digested;
use crate::engine::rules::inquiries::Facts;
use crate::engine::rules::skips::Skips;

impl Running {
    pub(crate) fn inquiry_facts(&self) -> Facts<'_> {
        let state = &self.applied.state;
        Facts {
            others: self.others().map(|(route, _)| route).collect(),
            is_caught_up: self.health.keeps_up(),
            machine_version: state.machine_version,
            stays_in_version_one: state.version < FormatVersion::TWO
                && self.is_staying_in_version_one(),
            has_proposed_verify: self.calls.proposals.has(CommandKind::Verify),
            waits_for_machine: self.leader().is_some() && self.backlog.is_late,
            digests: &self.digests,
        }
    }

    fn history(&self) -> History {
        History {
            member: self.own,
            commands: self.applied.state.commands,
            is_idle: self.applied_index() >= self.commit(),
            skipped: self.skips.commands().to_vec(),
        }
    }

    pub(crate) fn report(&self, nonce: u64, machine_version: u32) -> Report {
        let pending = self.digests.pending_entry(nonce);
        let applied = pending.map_or(self.applied_index().0, |entry| entry - 1);
        let digest = self.digests.get(nonce);
        Report {
            nonce,
            machine_version,
            applied,
            is_stopped: false,
            digest,
            history: self.history(),
        }
    }

    /// Stores the state digest that a job has computed, for the `verify` calls that requested it.
    pub(crate) fn on_digested(&mut self, made: &Digested, context: &mut Context) {
        if !self.digests.on_made(made.entry, made.value.as_ref().ok().copied()) {
            return;
        }
        if let Err(failure) = &made.value {
            self.warn(context, format!("the digest of the state could not be computed: {failure}"));
        }
        // Verify the stored snapshot too, because a restart would load the state from it.
        let interval = context.settings.options.verify_interval;
        let has_automatic_checks = interval.is_some_and(|it| it < Duration::MAX);
        if !has_automatic_checks || self.snapshots.may_check_for_verify(context.now()) {
            self.check_snapshot(context);
        }
    }

    /// If the state machine has failed on a command, stores a `Failed` record for that command on
    /// disk. If there is no such failure, deletes the existing `Failed` record once the member has
    /// applied or skipped the command that it names.
    pub(super) fn note_failure(
        &mut self,
        application: &Application,
        context: &mut Context,
    ) -> Result<(), Failure> {
        if let Some((entry, Failure::InCommand { command, place, cause })) = &application.failure {
            let command = *command;
            let entry = *entry;
            let place = *place;
            Failed { command, entry, place, reason: cause.to_string() }.write(&self.storage)?;
            context.disk.request_sync();
        } else if self.failed.take_if(|command| *command <= self.applied.state.commands).is_some() {
            Failed::delete(&self.storage)?;
            context.disk.request_sync();
        }
        Ok(())
    }

    /// Stops skipping the commands that a quorum recovery has lost.
    pub(super) fn drop_lost_skips(&mut self, context: &mut Context) -> Result<(), Failure> {
        let last = self.last_index();
        if let Some(kept) = self.skips.without_lost(&self.applied, self.own, last) {
            Repairs::write_skipped(&self.storage, &kept)?;
            self.skips = Skips::new(kept);
            context.disk.request_sync();
        }
        Ok(())
    }

    /// Called after the state machine has failed on an entry. Builds the `Stopped` state that
    /// replaces this member's `Running` state.
    pub(in crate::engine::group) fn make_stopped(
        &mut self,
        failed_command: Option<u64>,
    ) -> Stopped {
        Stopped {
            tag: self.tag,
            own: self.own,
            storage: self.storage.clone(),
            others: self.routes.listed.clone(),
            applied: self.applied_index().0,
            commands: self.applied.state.commands,
            failed_command,
            skips: std::mem::take(&mut self.skips),
        }
    }

    /// Whether `member` is known to agree with this member on which failing commands to skip. If
    /// not, this function also asks `member` which commands it skips.
    pub(super) fn agrees_on_skips(
        &self,
        member: MemberId,
        route: Route,
        context: &mut Context,
    ) -> bool {
        let is_agreed = self.skips.is_agreed_with(member);
        if !is_agreed {
            let question = GroupFrame::Skips { history: self.history(), is_answer: false };
            self.send_frame(context, route, question);
        }
        is_agreed
    }

    /// Checks that every other voter has the same list of skipped commands (commands that an
    /// operator chose not to apply). A member with a non-empty list sends vote requests only to
    /// voters whose list is known to match. So the lists are compared in advance, before an
    /// election is needed.
    pub(super) fn compare_skips(&mut self, context: &mut Context) {
        if !self.skips.commands().is_empty() && !self.is_muted(context) {
            for voter in self.voters().filter(|voter| voter.id != self.own) {
                self.agrees_on_skips(voter.id, self.route_of(voter), context);
            }
        }
    }

    pub(super) fn may_send(&self, message: &Message, route: Route, context: &mut Context) -> bool {
        // A message is normally sent only if the receiver has reported the same list of skipped
        // commands as this member. A new learner cannot report its list until its first heartbeat
        // has admitted it to the group. So that heartbeat is sent without the check.
        let is_first_heartbeat = || {
            matches!(&message.body, Body::Heartbeat(heartbeat) if heartbeat.commit == Index::ZERO)
                && self.applied.configuration.is_learner(message.to)
        };
        self.agrees_on_skips(message.to.into(), route, context) || is_first_heartbeat()
    }

    /// Handles another member's list of the failing commands that an operator chose to skip.
    pub(super) fn on_skips(
        &mut self,
        sender: Endpoint,
        frame: (&History, bool),
        context: &mut Context,
    ) {
        if !self.is_muted(context) && self.may_speak_for(sender, frame.0.member, context) {
            let own = self.history();
            let from = (sender, self.tag);
            skipping::on_frame(&mut self.skips, own, from, frame, &self.storage, context);
        }
    }
}
