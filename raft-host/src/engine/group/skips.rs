//! Commands that an operator has skipped, because they fail on every member.
//!
//! The log cannot carry a skip, because no member is running when it is needed. So each member
//! stores the list in its folder. A member with a non-empty list exchanges Raft messages only with
//! members that have sent it the same list. So no member learns of a commit before it knows which
//! commands to skip.
//!
//! A member adopts the skips of other members, unless it has applied one of those commands. In that
//! case the two states differ permanently, and the members ignore each other.

use raftcore_log::GroupStorage;

use crate::engine::context::Context;
use crate::engine::formats::repairs::Repairs;
use crate::engine::formats::report::History;
use crate::engine::ids::{GroupId, HostId, MemberId};
use crate::error::Error;

#[derive(Default)]
pub(super) struct Skips {
    /// The skipped commands, sorted. The list is durable before it is sent, and only a recovery
    /// shortens it.
    commands: Vec<u64>,
    /// The members that have sent their lists, and whether each list matches ours.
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

    /// Adds commands to the skip list, durably.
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

    /// Removes the commands after the given one from the skip list. The next sync makes that
    /// durable.
    pub(super) fn drop_after(
        &mut self,
        last: u64,
        storage: &GroupStorage,
    ) -> Result<(), raftcore_log::Error> {
        self.commands.retain(|command| *command <= last);
        self.compared.clear();
        Repairs::write_skipped(storage, &self.commands)
    }

    /// Compares the commands that this member has applied and skipped with another member's, and
    /// adopts the other's additional skips.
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
                 so their states differ and they ignore each other. Replace the members in the \
                 minority: empty their folders, and add them again"
            ))
        };
        let (ours, theirs) = ((here, own), (host, other));
        if let Some(reason) = conflict(ours, theirs).or_else(|| conflict(theirs, ours)) {
            self.note(other.member, false);
            return context.warn(group, reason);
        }
        // Adopt new skips only while this member is idle. A busy member may be replaying its log
        // after a restart, and the replay will show whether it has applied the command before.
        let is_new = |command: &u64| !self.commands.contains(command);
        let new: Vec<u64> = other.skipped.iter().copied().filter(is_new).collect();
        if !new.is_empty() && own.is_idle {
            if let Err(error) = self.add(&new, storage, context) {
                let reason = format!("the skips of host {host} were not stored: {}", error.reason);
                return context.warn(group, reason);
            }
            context.warn(group, format!("commands {new:?} are skipped, as on host {host}"));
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
