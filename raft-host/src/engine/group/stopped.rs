//! A member that has stopped because its state machine failed on an entry. Its Raft node is shut
//! down, but the member still responds to queries and adopts other members' lists of skipped
//! commands. An operator therefore has to skip the failing command on only one member to repair the
//! whole group.

use raftcore_log::GroupStorage;

use super::skipping;
use crate::engine::context::Context;
use crate::engine::formats::report::{History, Report};
use crate::engine::ids::{Endpoint, GroupTag, MemberId, Route};
use crate::engine::peers::directory::Listing;
use crate::engine::rules::skips::Skips;
use crate::types::error::Error;

pub(super) struct Stopped {
    pub(super) tag: GroupTag,
    pub(super) own: MemberId,
    pub(super) storage: GroupStorage,
    /// The other members of the group. The host keeps dialing them although this member has
    /// stopped.
    pub(super) others: Vec<Listing>,
    /// `applied` is the log index of the last applied entry. `commands` is the number of the last
    /// applied command.
    pub(super) applied: u64,
    pub(super) commands: u64,
    /// The command on which the state machine failed. `None` if no single command caused the
    /// failure.
    pub(super) failed_command: Option<u64>,
    pub(super) skips: Skips,
}

impl Stopped {
    pub(super) fn routes(&self) -> Vec<Route> {
        self.others.iter().map(|listing| listing.0).collect()
    }

    pub(super) fn history(&self) -> History {
        let skipped = self.skips.commands().to_vec();
        History { member: self.own, commands: self.commands, is_idle: true, skipped }
    }

    pub(super) fn report(&self, nonce: u64, machine_version: u32) -> Report {
        Report {
            nonce,
            machine_version,
            applied: self.applied,
            is_stopped: true,
            digest: None,
            history: self.history(),
        }
    }

    /// Handles another member's list of the failing commands that an operator chose to skip.
    pub(super) fn on_skips(
        &mut self,
        sender: Endpoint,
        frame: (&History, bool),
        context: &mut Context,
    ) {
        if !self.others.iter().any(|listing| listing.0.leads_to(sender)) {
            return;
        }
        let own = self.history();
        let before = own.skipped.len();
        skipping::on_frame(&mut self.skips, own, (sender, self.tag), frame, &self.storage, context);
        if self.skips.commands().len() > before {
            self.publish_skips(context);
        }
    }

    pub(super) fn skip(&mut self, command: u64, context: &mut Context) -> Result<(), Error> {
        skipping::add(&mut self.skips, &[command], &self.storage, context)?;
        context.warn(
            self.tag.group,
            format!("command {command} is skipped, as requested by the operator"),
        );
        self.publish_skips(context);
        Ok(())
    }

    fn publish_skips(&self, context: &mut Context) {
        let Some(mut status) = context.out.shared_status.status(self.tag.group.0) else { return };
        status.skipped_commands = self.skips.commands().to_vec();
        if let Some(command) = self.failed_command.filter(|it| self.skips.commands().contains(it)) {
            status.stopped = Some(format!(
                "command {command} has failed, and is skipped now: restart this host, or close and \
                 open the group"
            ));
        }
        context.publish(status);
    }
}
