//! What a member knows about the members of its group. Most rules decide on these facts.

use std::time::Duration;

use raftcore::Index;

use crate::engine::ids::{HostId, Route};
use crate::engine::state::applied::Applied;
use crate::engine::state::members::Member;
use crate::types::status::Health;

pub(crate) struct GroupView<'a> {
    pub(crate) applied: &'a Applied,
    /// One for each member in the member table.
    pub(crate) members: Vec<MemberView<'a>>,
}

pub(crate) struct MemberView<'a> {
    pub(crate) member: &'a Member,
    pub(crate) route: Route,
    /// Whether this is the member that runs on this host.
    pub(crate) is_own: bool,
    pub(crate) is_voter: bool,
    /// A follower can tell only whether another member is `Lost` or `Down`.
    pub(crate) health: Health,
    /// On the leader: when the member last responded, and the applied index that it last reported.
    pub(crate) answered: Option<Duration>,
    pub(crate) applied: Index,
}

impl GroupView<'_> {
    /// The member that runs on `host` and has no pending removal, if any.
    pub(crate) fn staying(&self, host: HostId) -> Option<&MemberView<'_>> {
        self.members.iter().find(|it| it.member.host == host && it.member.leaving.is_none())
    }

    /// Whether the voters that satisfy `counts` are a majority.
    pub(crate) fn is_majority(&self, counts: impl Fn(&MemberView<'_>) -> bool) -> bool {
        let voters = self.members.iter().filter(|it| it.is_voter && counts(it));
        voters.count() > self.applied.configuration.voters().len() / 2
    }
}
