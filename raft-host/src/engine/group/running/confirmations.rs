//! Asks the other voters whether they are ready, that is, keep up with the log. Any member may need
//! to know that before it stops. A leader also asks hosts older than protocol version 3, which send
//! no health reports.

use std::time::Duration;

use raftcore::Index;

use super::Running;
use crate::engine::context::Context;
use crate::engine::formats::Version;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::{Endpoint, MemberId};
use crate::engine::state::members::Member;

/// The applied index that a ready member has reported in response to a query.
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

    /// Responds with the applied index, unless this member is shutting down or is not ready.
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

    /// Whether another member has reported, after the given time, that it has applied this entry. A
    /// host of protocol version 1 cannot report that, but goes silent when its state machine hangs.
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
