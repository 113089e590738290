//! How a running member handles the operator's calls to upgrade the state machine, verify the state
//! and skip a failing command.

use raftcore::{Body, Index, Message};

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::Version;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::repairs::Failed;
use crate::engine::formats::report::{Digest, History, Report};
use crate::engine::group::stopped::Stopped;
use crate::engine::ids::{Endpoint, MemberId, Route};
use crate::engine::machine::apply::Application;
use crate::engine::state::applied::Applied;

/// How many state digests a member keeps for `verify` calls.
const KEPT_DIGESTS: usize = 16;

impl Running {
    pub(in crate::engine::group) const fn machine_version(&self) -> u32 {
        self.applied.state.machine_version
    }

    pub(in crate::engine::group) fn is_caught_up(&self) -> bool {
        self.health.keeps_up()
    }

    /// Whether any member runs a release that is too old for the `upgrade`, `verify` and `skip`
    /// calls.
    pub(in crate::engine::group) fn has_old_release(&self) -> bool {
        self.applied.state.version < Version::TWO && self.is_staying_in_version_one()
    }

    pub(in crate::engine::group) fn routes(&self) -> Vec<Route> {
        self.others().map(|(route, _)| route).collect()
    }

    fn history(&self) -> History {
        History {
            member: self.own,
            commands: self.applied.state.commands,
            is_idle: self.applied.position.index >= self.node.hard_state().commit,
            skipped: self.skips.commands().to_vec(),
        }
    }

    pub(in crate::engine::group) fn digest(&self, nonce: u64) -> Option<Digest> {
        self.digests.iter().find(|(known, _)| *known == nonce).map(|(_, digest)| *digest)
    }

    pub(in crate::engine::group) fn is_making_digest(&self, nonce: u64) -> bool {
        self.work.to_digest.contains(&nonce)
    }

    pub(in crate::engine::group) fn report(&self, nonce: u64, machine_version: u32) -> Report {
        let applied = self.applied.position.index.0 - u64::from(self.is_making_digest(nonce));
        let (digest, history) = (self.digest(nonce), self.history());
        Report { nonce, machine_version, applied, is_stopped: false, digest, history }
    }

    /// Stores the state digest that a job has computed, for the `verify` calls that requested it.
    pub(super) fn on_digested(&mut self, made: Result<u128, Failure>, context: &mut Context) {
        let warn = |failure: &Failure| {
            context.warn(
                self.tag.group,
                format!("the digest of the state could not be computed: {failure}"),
            );
        };
        let (entry, commands) = (self.applied.position.index.0, self.applied.state.commands);
        let digest = Digest { entry, commands, value: made.inspect_err(warn).ok() };
        for nonce in std::mem::take(&mut self.work.to_digest) {
            self.digests.truncate(KEPT_DIGESTS - 1);
            self.digests.insert(0, (nonce, digest));
        }
        // Verify the stored snapshot too, because a restart would load the state from it.
        self.check_snapshot(context);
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
            let (command, entry, place) = (*command, *entry, *place);
            Failed { command, entry, place, reason: cause.to_string() }.write(&self.storage)?;
            context.disk.request_sync();
        } else if self.failed.take_if(|command| *command <= self.applied.state.commands).is_some() {
            Failed::delete(&self.storage)?;
            context.disk.request_sync();
        }
        Ok(())
    }

    /// Removes obsolete numbers from the list of commands that the operator has told the group to
    /// skip. A quorum recovery can lose commands. New commands then reuse their numbers, and must
    /// not be skipped. The removal happens only when this member is the sole voter and has applied
    /// its whole log. At that point, any number above the last applied command belongs to a lost
    /// command.
    pub(super) fn drop_lost_skips(&mut self, context: &mut Context) -> Result<(), Failure> {
        let Applied { position, state, configuration, .. } = &self.applied;
        if self.skips.commands().last().is_some_and(|command| *command > state.commands)
            && configuration.voters_of_both().map(MemberId::from).eq([self.own])
            && position.index == self.node.basic_status().last_index
        {
            self.skips.drop_after(state.commands, &self.storage)?;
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
            applied: self.applied.position.index.0,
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
        if self.skips.commands().is_empty() {
            return true;
        }
        // A host with protocol version 1 cannot skip commands, so it would apply those that this
        // member skips. Check the version first, even if the two members have already agreed on
        // what to skip. The other host may have been downgraded since then.
        if context.peers.directory.link(route).is_some_and(|link| link.version < Version::TWO) {
            let reason = "runs a release that cannot skip commands, so it is excluded: upgrade it";
            context.warn(self.tag.group, format!("host {} {reason}", route.host));
            return false;
        }
        let is_agreed = self.skips.is_agreed_with(member);
        if !is_agreed {
            let question = GroupFrame::Skips { history: self.history(), is_answer: false };
            context.peers.send_to_group(route, self.tag, question);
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
        (history, is_answer): (&History, bool),
        context: &mut Context,
    ) {
        if self.is_muted(context) || !self.may_speak_for(sender, history.member, context) {
            return;
        }
        let own = self.history();
        self.skips.merge(&own, (sender.host, history), &self.storage, context);
        if !is_answer {
            let answer = GroupFrame::Skips { history: self.history(), is_answer: true };
            context.peers.send_to_group(sender, self.tag, answer);
        }
    }

    pub(super) fn has_disagreement(&self) -> bool {
        self.voters().any(|voter| self.skips.disagrees_with(voter.id))
    }
}
