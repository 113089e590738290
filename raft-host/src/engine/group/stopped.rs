//! A member whose state machine has failed on an entry. Its Raft node is gone, but it still
//! responds to queries and adopts other members' skipped commands, so that one skip call repairs
//! the whole group.

use raftcore_log::GroupStorage;

use super::skips::Skips;
use crate::engine::context::Context;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::report::{History, Report};
use crate::engine::ids::{Endpoint, GroupTag, MemberId, Route};
use crate::engine::peers::directory::Listing;
use crate::error::Error;

pub(super) struct Stopped {
    pub(super) tag: GroupTag,
    pub(super) own: MemberId,
    pub(super) storage: GroupStorage,
    /// The other members. The host keeps dialing them.
    pub(super) others: Vec<Listing>,
    /// The last entry and the last command that were applied.
    pub(super) applied: u64,
    pub(super) commands: u64,
    /// `None` if no single command has caused the failure.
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
        let (applied, history) = (self.applied, self.history());
        Report { nonce, machine_version, applied, is_stopped: true, digest: None, history }
    }

    /// Handles another member's list of skipped commands.
    pub(super) fn on_skips(
        &mut self,
        sender: Endpoint,
        (history, is_answer): (&History, bool),
        context: &mut Context,
    ) {
        if !self.others.iter().any(|listing| listing.0.leads_to(sender)) {
            return;
        }
        let own = self.history();
        self.skips.merge(&own, (sender.host, history), &self.storage, context);
        if self.skips.commands() != own.skipped {
            self.publish_skips(context);
        }
        if !is_answer {
            let answer = GroupFrame::Skips { history: self.history(), is_answer: true };
            context.peers.send_to_group(sender, self.tag, answer);
        }
    }

    pub(super) fn skip(&mut self, command: u64, context: &mut Context) -> Result<(), Error> {
        self.skips.add(&[command], &self.storage, context)?;
        context.warn(self.tag.group, format!("command {command} is skipped on request"));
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
