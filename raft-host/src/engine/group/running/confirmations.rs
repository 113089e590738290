//! Asks the other voters how far they have applied the log. A voter responds only if it applies
//! committed entries without falling behind. The query has two uses. First,
//! `wait_until_safe_to_stop` uses it to check that the group can continue without this member.
//! Second, a leader uses it when it chooses a successor. Hosts with a protocol version below 3 send
//! no health reports, so the leader must ask them.

use std::time::Duration;

use raftcore::Index;

use super::Running;
use crate::engine::context::Context;
use crate::engine::formats::Version;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::{Endpoint, MemberId};
use crate::engine::state::members::Member;

/// The applied index that another member has reported in response to an `AppliedQuery`. Only
/// members that keep up with the log respond.
pub(super) struct Confirmation {
    member: MemberId,
    asked: Duration,
    applied: Index,
}

impl Running {
    pub(super) fn ask_for_confirmation(&self, voter: &Member, context: &mut Context) {
        let query = GroupFrame::AppliedQuery { asked: context.now().as_nanos() as u64 };
        context.peers.send_to_group(self.route_of(voter), self.tag, query);
    }

    /// Responds to an `AppliedQuery` with this member's applied index. Does not respond if this
    /// member is shutting down or is not ready, for example because it lags or its disk is full.
    pub(super) fn on_applied_query(&self, sender: Endpoint, asked: u64, context: &mut Context) {
        if !self.is_closing && !context.is_closing && self.own_health(context).is_ready() {
            let index = self.applied.position.index.0;
            context.peers.send_to_group(sender, self.tag, GroupFrame::Applied { asked, index });
        }
    }

    pub(super) fn on_confirmation(&mut self, sender: Endpoint, asked: u64, index: u64) {
        let Some(member) = self.member_at(sender) else { return };
        let members = &self.applied.state.members;
        self.confirmations.retain(|old| old.member != member && members.get(old.member).is_some());
        let (asked, applied) = (Duration::from_nanos(asked), Index(index));
        self.confirmations.push(Confirmation { member, asked, applied });
    }

    /// Whether `member` has confirmed that it has applied the entry at `index`. A confirmation is a
    /// response to an `AppliedQuery`. It counts only if this member sent that query at or after
    /// `since`. A host with protocol version 1 cannot answer the query, so a live connection to it
    /// counts instead. That is weaker evidence. It shows only that the host's state machine does
    /// not hang, because such a host would go silent.
    pub(super) fn has_confirmed(
        &self,
        member: &Member,
        (index, since): (Index, Duration),
        context: &Context,
    ) -> bool {
        let (route, directory) = (self.route_of(member), &context.peers.directory);
        let is_version_one = directory.link(route).is_some_and(|link| link.version < Version::TWO);
        let says_so =
            |it: &Confirmation| it.member == member.id && it.asked >= since && it.applied >= index;
        member.id != self.own
            && directory.is_live(route)
            && (is_version_one || self.confirmations.iter().any(says_so))
    }
}
