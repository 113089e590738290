//! The calls of a group that wait for a condition. `rules::waits` decides when each is over.

use crate::engine::ids::{Caller, MemberId};
use crate::engine::outbox::Outbox;
use crate::engine::rules::waits::{Until, Wait};
use crate::engine::state::members::Members;
use crate::types::error::Answer;

/// The waiting calls of a group, oldest first.
#[derive(Debug)]
pub(crate) struct Waits(Vec<Wait>);

impl Waits {
    pub(crate) const NONE: Self = Self(Vec::new());

    pub(crate) fn push(&mut self, wait: Wait) {
        self.0.push(wait);
    }

    pub(crate) fn iter(&self) -> std::slice::Iter<'_, Wait> {
        self.0.iter()
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn any(&self, is_wanted: impl Fn(&Until) -> bool) -> bool {
        self.iter().any(|wait| is_wanted(&wait.until))
    }

    /// Completes each call for which `answer` returns a result.
    pub(crate) fn finish(&mut self, out: &mut Outbox, answer: impl Fn(&Wait) -> Option<Answer>) {
        self.0.retain(|wait| {
            let Some(answer) = answer(wait) else { return true };
            out.answer(wait.caller, answer);
            false
        });
    }

    /// Completes the calls that wait for exactly this condition.
    pub(crate) fn answer(&mut self, until: Until, answer: &Answer, out: &mut Outbox) {
        self.finish(out, |wait| (wait.until == until).then(|| answer.clone()));
    }

    /// Removes and returns the caller that is waiting for the group to open, if there is one.
    pub(crate) fn take_opener(&mut self) -> Option<Caller> {
        let place = self.iter().position(|wait| wait.until == Until::Restored)?;
        Some(self.0.remove(place).caller)
    }

    /// The member that should lead, according to the latest call that asks for a transfer.
    pub(crate) fn wanted_leader(&self, members: &Members) -> Option<MemberId> {
        self.iter().rev().find_map(|wait| match wait.until {
            Until::Leads(host) => members.staying(host).map(|member| member.id),
            _ => None,
        })
    }

    pub(crate) fn shrink(&mut self) {
        self.0.shrink_to_fit();
    }
}
