//! The invariants of a group in any phase.

use super::{Group, Phase};
use crate::engine::commands::Calls;
use crate::engine::context::Context;
use crate::engine::ids::Caller;

impl Group {
    const fn pending_calls(&self) -> Option<&Calls> {
        match &self.phase {
            Phase::Opening(opening) => Some(&opening.calls),
            Phase::Founding(member, _) | Phase::Joining(member) => Some(&member.calls),
            Phase::Running(running) => Some(&running.calls),
            Phase::Ended(_) => None,
        }
    }

    /// The callers in all the places where a call can wait in this group.
    pub(crate) fn callers(&self) -> impl Iterator<Item = Caller> {
        let calls = self.pending_calls().into_iter().flat_map(|calls| {
            let waits = calls.waits.iter().map(|wait| wait.caller);
            calls.proposals.callers().chain(calls.reads.callers()).chain(waits)
        });
        let closers = self.closing.iter().flat_map(|it| &it.waiters).map(|(caller, ..)| *caller);
        calls.chain(closers).chain(self.inquiries.iter().map(|inquiry| inquiry.caller))
    }

    pub(crate) fn check(&self, context: &Context) {
        let id = self.id;
        if let Some(calls) = self.pending_calls() {
            calls.proposals.check();
            calls.reads.check();
        }
        // Only a job's result returns a permit, so a permit without a job would be lost for good.
        let has_permit = context.saves.is_running(id) || context.restores.is_running(id);
        assert!(!has_permit || context.out.has_jobs(id), "group {id} has a permit, but no job");
        let delivers = context.deliveries.hosts(id).next().is_some();
        assert!(!delivers || matches!(self.phase, Phase::Running(_)), "group {id} keeps a permit");
        match &self.phase {
            Phase::Running(running) => running.check(context),
            _ => assert!(!context.led.contains(&id), "group {id} counts as led, but does not run"),
        }
    }
}
