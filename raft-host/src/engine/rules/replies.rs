//! The replies of the other members to a question, which the asker repeats on each tick.
//!
//! There are two questions. An `Inquiry` frame asks for a member's `Report`: see `inquiries`. An
//! `AppliedQuery` frame asks how far a member has applied the log, and the reply is a
//! `Confirmation`. `wait_until_safe_to_stop` and the wait for a learner ask that.

use std::collections::BTreeMap;
use std::time::Duration;

use raftcore::Index;

use crate::engine::ids::{Endpoint, Route};
use crate::engine::peers::directory::Directory;

/// The latest reply of each host.
pub(crate) struct Replies<T>(BTreeMap<Endpoint, T>);

impl<T> Replies<T> {
    pub(crate) const NONE: Self = Self(BTreeMap::new());

    pub(crate) fn on_reply(&mut self, sender: Endpoint, reply: T) {
        self.0.insert(sender, reply);
    }

    pub(super) fn of(&self, route: Route) -> Option<&T> {
        self.0.iter().find(|(sender, _)| route.leads_to(**sender)).map(|(_, reply)| reply)
    }
}

/// A member's applied index, and when this member asked for it. Only a member that keeps up with
/// the log replies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Confirmation {
    pub(crate) applied: Index,
    pub(crate) asked: Duration,
}

impl Replies<Confirmation> {
    /// Whether the member at `route` has confirmed at least `wanted`: as high an index, in reply to
    /// as recent a question.
    pub(crate) fn confirms(
        &self,
        route: Route,
        wanted: Confirmation,
        directory: &Directory,
    ) -> bool {
        let says_so = |it: &Confirmation| it.asked >= wanted.asked && it.applied >= wanted.applied;
        directory.is_live(route) && self.of(route).is_some_and(says_so)
    }
}
