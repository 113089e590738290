//! Commands that an operator has skipped, because they fail on every member.
//!
//! The decision to skip a failing command cannot be replicated through the log, because that
//! command has stopped every member. So each member stores the list of skipped commands in its data
//! folder. A member with a non-empty list exchanges Raft messages only with members that have sent
//! it the same list. As a result, no member learns of a commit before it knows which commands to
//! skip.
//!
//! When a member receives another member's list of skipped commands, it skips those commands too.
//! If it has already applied one of those commands, the two members' states differ permanently. The
//! two members then ignore each other's Raft messages.

use raftcore_log::GroupStorage;

use crate::engine::context::Context;
use crate::engine::formats::repairs::Repairs;
use crate::engine::formats::report::History;
use crate::engine::ids::{GroupId, HostId, MemberId};
use crate::types::error::Error;

#[derive(Default)]
pub(super) struct Skips {
    /// The numbers of the commands that an operator has skipped, sorted. The list is made durable
    /// before it is sent to other members. Numbers are removed from it only after recovery from a
    /// lost quorum.
    commands: Vec<u64>,
    /// The members that have sent their lists of skipped commands, and whether each list matches
    /// this member's list.
    compared: Vec<(MemberId, bool)>,
}

impl Skips {
    pub(super) const fn new(commands: Vec<u64>) -> Self {
        Self { commands, compared: Vec::new() }
    }

    pub(super) fn commands(&self) -> &[u64] {
        &self.commands
    }

    pub(super) fn is_agreed_with(&self, member: MemberId) -> bool {
        self.commands.is_empty() || self.compared.contains(&(member, true))
    }

    pub(super) fn disagrees_with(&self, member: MemberId) -> bool {
        self.compared.contains(&(member, false))
    }

    /// Durably adds command indexes to the list of failing commands that an operator chose to skip.
    pub(super) fn add(
        &mut self,
        more: &[u64],
        storage: &GroupStorage,
        context: &mut Context,
    ) -> Result<(), Error> {
        let all = Repairs::add_skipped(storage, &self.commands, more)?;
        context.disk.request_sync_for_promise();
        *self = Self::new(all);
        Ok(())
    }

    /// Removes every command index above `last` from the list of commands that an operator has
    /// skipped. The next sync makes the change durable.
    pub(super) fn drop_after(
        &mut self,
        last: u64,
        storage: &GroupStorage,
    ) -> Result<(), raftcore_log::Error> {
        self.commands.retain(|command| *command <= last);
        self.compared.clear();
        Repairs::write_skipped(storage, &self.commands)
    }

    /// Adopts another member's list of the commands that an operator has skipped, so that this
    /// member skips them too. There is a conflict if one of the two members has already applied a
    /// command that the other has skipped. In that case, emits a warning and adopts nothing.
    pub(super) fn merge(
        &mut self,
        own: &History,
        (host, other): (HostId, &History),
        storage: &GroupStorage,
        context: &mut Context,
    ) {
        let (group, here) = (GroupId(storage.id()), context.host());
        let conflict = |(skipper, skipping): (HostId, &History),
                        (applier, applying): (_, &History)| {
            let command =
                skipping.skipped.iter().find(|command| applying.has_applied(**command))?;
            Some(format!(
                "host {skipper} has skipped command {command}, which host {applier} has applied, \
                 so their states differ and the two hosts ignore each other. Replace the members \
                 whose state is in the minority: empty their data folders, and add them again"
            ))
        };
        let (ours, theirs) = ((here, own), (host, other));
        if let Some(reason) = conflict(ours, theirs).or_else(|| conflict(theirs, ours)) {
            self.note(other.member, false);
            return context.warn(group, reason);
        }
        // An operator can order that a command is skipped instead of applied. Members copy such
        // orders from each other. But a member must not skip a command that it has applied before:
        // its state may contain the effect. While it replays its log after a restart, it cannot
        // tell whether it did. So copy the orders only once this member has applied all committed
        // entries.
        let is_new = |command: &u64| !self.commands.contains(command);
        let new: Vec<u64> = other.skipped.iter().copied().filter(is_new).collect();
        if !new.is_empty() && own.is_idle {
            if let Err(error) = self.add(&new, storage, context) {
                let reason = format!(
                    "the list of skipped commands from host {host} could not be stored: {}",
                    error.reason
                );
                return context.warn(group, reason);
            }
            context.warn(
                group,
                format!("this member also skips commands {new:?}, because host {host} skips them"),
            );
        }
        if self.commands == other.skipped {
            self.note(other.member, true);
        }
    }

    fn note(&mut self, member: MemberId, agrees: bool) {
        self.compared.retain(|(known, _)| *known != member);
        self.compared.push((member, agrees));
    }
}
