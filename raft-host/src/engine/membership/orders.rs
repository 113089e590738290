//! Decides whether this host may take the lack of a group for that group's first start.
//!
//! No wait can tell a first start from the loss of all founders' folders. So on a network an
//! operator orders the founding, with `raftcore found`. An order holds only while its call is
//! pending, and is never stored: a later start on an empty folder must not find it.

use std::time::Duration;

use crate::engine::ids::Caller;
use crate::engine::outbox::Outbox;
use crate::types::error::Answer;

#[derive(Debug)]
pub(crate) struct Orders {
    /// Whether the host's options let it found groups without an order.
    are_waived: bool,
    /// Whether the folder is a founder of one of its groups.
    pub(crate) is_founder: bool,
    /// The pending orders, with their deadlines.
    pending: Vec<(Caller, Duration)>,
}

impl Orders {
    pub(crate) const fn new(are_waived: bool, is_founder: bool) -> Self {
        Self { are_waived, is_founder, pending: Vec::new() }
    }

    /// Whether a group that is opened now needs an order. A founder's folder needs none for later
    /// groups. But a group that `has_needed` one keeps needing it: an emptied folder can become a
    /// founder of a later group, and still lacks the earlier ones.
    pub(crate) const fn are_needed(&self, has_needed: bool) -> bool {
        !self.are_waived && (has_needed || !self.is_founder)
    }

    pub(crate) fn is_any_in_force(&self, now: Duration) -> bool {
        self.pending.iter().any(|(_, deadline)| now < *deadline)
    }

    pub(crate) fn add(&mut self, caller: Caller, deadline: Duration) {
        self.pending.push((caller, deadline));
    }

    pub(crate) fn callers(&self) -> impl ExactSizeIterator<Item = Caller> {
        self.pending.iter().map(|(caller, _)| *caller)
    }

    /// Ends the orders whose caller and deadline `is_ended` selects.
    pub(crate) fn end(
        &mut self,
        is_ended: impl Fn(Caller, Duration) -> bool,
        answer: impl Fn() -> Answer,
        out: &mut Outbox,
    ) {
        for (caller, _) in self.pending.extract_if(.., |it| is_ended(it.0, it.1)) {
            out.answer(caller, answer());
        }
    }

    pub(crate) fn end_all(&mut self, answer: impl Fn() -> Answer, out: &mut Outbox) {
        self.end(|_, _| true, answer, out);
    }
}
