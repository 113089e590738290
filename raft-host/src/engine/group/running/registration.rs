//! Keeps this member's own row in the member table up to date.

use super::Running;
use crate::engine::commands::proposals::Proposal;
use crate::engine::context::Context;
use crate::engine::formats::FormatVersion;
use crate::engine::formats::command::{CommandKind, register};

impl Running {
    /// A host normally registers on a tick. With `single_thread`, the first command arrives before
    /// the first tick, so the host registers at once. The status then shows its address after
    /// that command, as it does without the option.
    pub(super) fn register_before_first_tick(&mut self, context: &Context) {
        if context.settings.options.single_thread && !self.timers.is_registered {
            self.register(context);
        }
    }

    /// Registers this member's data folder id, address and metadata in the member table, if the
    /// table has different values.
    pub(super) fn register(&mut self, context: &Context) {
        let Some(own) = self.members().get(self.own) else { return };
        let address = &context.settings.address;
        let has_metadata = self.applied.state.version < FormatVersion::TWO
            || *own.metadata == *context.settings.options.metadata;
        let is_known =
            own.folder.is_some() && (address.is_none() || own.address == *address) && has_metadata;
        self.timers.is_registered = is_known;
        if is_known
            || self.leader().is_none()
            || context.now() < self.timers.register_after
            || self.calls.proposals.has(CommandKind::Register)
        {
            return;
        }
        self.timers.register_after = context.after_timeouts(1);
        self.propose_registration(context);
    }

    /// Proposes the command that records this member's data folder id, address and metadata in the
    /// member table. The command is idempotent.
    pub(super) fn propose_registration(&mut self, context: &Context) {
        let address = context.settings.address.as_deref();
        let options = &context.settings.options;
        let command = register(self.own, context.disk.id(), address, Some(&options.metadata));
        let deadline = context.now().saturating_add(context.settings.options.timeout);
        self.calls.proposals.push(Proposal::new(
            None,
            CommandKind::Register,
            command,
            context.now(),
            deadline,
        ));
    }
}
