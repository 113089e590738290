//! Plans the leader's next step to bring the Raft configuration in line with the member table.
//!
//! Adding a member takes three steps: the member is assigned a data folder, becomes a learner, and
//! is promoted to voter when it is ready. Removing a member takes two steps. First the member
//! leaves the Raft configuration. Once that change is final, the member is dropped from the member
//! table. The leader plans a step only after it has applied the previous one.

use raftcore::{ConfChangeKind, Membership};

use crate::engine::formats::decision::Decision;
use crate::engine::formats::{FormatVersion, Protocol};
use crate::engine::ids::{FolderId, MemberId};
use crate::engine::state::members::{Member, Members};
use crate::types::status::Health;

/// The leader's view of a member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Facts {
    pub(crate) health: Health,
    /// Whether the member has recently proved that it is alive. It must be running, and must have
    /// stored the latest log entry about membership. That entry is either a request, such as an
    /// `add_member` call, or one of the changes that the leader makes to fulfil a request.
    pub(crate) has_last_step: bool,
    /// Whether the member's host is connected and still has the member's data. A member is tied to
    /// one data folder. This is false if the host has come back with a different folder, for
    /// example after losing its disk.
    pub(crate) is_connected: bool,
    /// The id of the member's data folder, and the protocol that its host has announced.
    /// The leader needs both to raise the group's format version, because that step also records
    /// any initial member's folder id that the member table still lacks.
    pub(crate) supports: Option<(FolderId, Protocol)>,
    /// The id of the data folder with which the member's host accepted an invitation to join.
    /// `None` if the host has not accepted one.
    pub(crate) invitee: Option<FolderId>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    /// Records the data folder id of each listed member. Messages for a member are sent only to the
    /// host that uses the recorded folder.
    Bind(Vec<(MemberId, FolderId)>),
    /// Raises the group's format version, and records the listed data folder ids in the member
    /// table. The list covers the initial members whose folder id is not recorded yet.
    RaiseVersion(FormatVersion, Vec<(MemberId, FolderId)>),
    Decide(Decision),
    Change(ConfChangeKind, MemberId),
    /// The leader itself must be removed. It transfers leadership, and the new leader performs the
    /// removal.
    HandOver,
}

/// A group as its leader sees it.
pub(crate) struct Situation<'a> {
    pub(crate) leader: MemberId,
    pub(crate) version: FormatVersion,
    /// The highest format version that the leader's state machine asks for.
    pub(crate) wanted_version: FormatVersion,
    pub(crate) members: &'a Members,
    pub(crate) configuration: &'a Membership,
    pub(crate) facts: &'a dyn Fn(&Member) -> Facts,
    /// Whether the oldest pending removal has timed out. A removal waits until a majority of the
    /// remaining voters is live.
    pub(crate) is_removal_overdue: bool,
    /// Whether the group was restored, and too few hosts have accepted their invitations. Until
    /// then no member is added to the Raft configuration.
    pub(crate) awaits_hosts: bool,
}

impl Situation<'_> {
    pub(crate) fn next_step(&self) -> Option<Step> {
        self.raise_version()
            .or_else(|| self.settle())
            .or_else(|| self.remove())
            .or_else(|| self.members.iter().find_map(|member| self.admit(member)))
    }

    /// Raises the format version to the highest wanted one that every member supports.
    pub(crate) fn raise_version(&self) -> Option<Step> {
        let mut version = self.wanted_version;
        if self.version >= version {
            return None;
        }
        let mut unbound = Vec::new();
        // The loop below requires every member's host to report which version it supports. Exempt
        // a new member until its host has accepted the invitation to join. Its address may be
        // wrong, and it would then block the new version forever.
        let has_begun =
            |member: &&Member| member.folder.is_some() || member.is_in(self.configuration);
        for member in self.members.iter().filter(has_begun) {
            let (folder, protocol) = (self.facts)(member).supports?;
            version = version.min(protocol.newest_format());
            unbound.extend(member.folder.is_none().then_some((member.id, folder)));
        }
        (version > self.version).then_some(Step::RaiseVersion(version, unbound))
    }

    /// Plans a `Decision::Settle`, which marks the latest change to the set of voters as final.
    /// Returns `None` if no such decision is needed. The next change cannot start until the latest
    /// one is final.
    fn settle(&self) -> Option<Step> {
        let is_due =
            self.version >= FormatVersion::TWO && !self.members.is_settled(self.configuration);
        is_due.then_some(Step::Decide(Decision::Settle))
    }

    /// Plans the next removal. Removals happen in request order, and only if a live majority
    /// remains.
    fn remove(&self) -> Option<Step> {
        // Remove any learner that is in the Raft configuration but not in the member table. This
        // can happen while the group uses format version 1, if a member is dropped from the table
        // while the leader is adding it as a learner.
        let mut learners = self.configuration.learners().iter().map(|node| MemberId::from(*node));
        if let Some(unknown) = learners.find(|id| self.members.get(*id).is_none()) {
            return Some(Step::Change(ConfChangeKind::Remove, unknown));
        }
        for member in self.members.leaving() {
            match self.check_majority_without(member) {
                Ok(()) if member.id == self.leader => return Some(Step::HandOver),
                Ok(()) => return Some(Step::Change(ConfChangeKind::Remove, member.id)),
                // This removal would leave no live majority. From format version 2 on, it holds up
                // later removals until it succeeds or is refused (see below). Version 1 has no way
                // to refuse it, and no order among removals. So leave it pending there, and try the
                // next one.
                Err(_) if self.version < FormatVersion::TWO => {}
                // A refusal would also cancel an `add_member` that has succeeded, so keep waiting.
                // This member is not live, so the group can commit only with a majority of the
                // others, and then the removal goes ahead. With a live one, the wait might not end.
                Err(_) if self.is_absent_and_added_again(member) => return None,
                Err(reason) => {
                    let refusal = Decision::RefuseRemoval { member: member.id, reason };
                    return self.is_removal_overdue.then_some(Step::Decide(refusal));
                }
            }
        }
        None
    }

    /// Whether `leaving` is not live, and a new member on its host waits to take its place.
    fn is_absent_and_added_again(&self, leaving: &Member) -> bool {
        !(self.facts)(leaving).has_last_step && self.members.staying(leaving.host).is_some()
    }

    /// Checks that a majority of the remaining voters would be live after `leaving` is removed.
    /// Normally a voter counts as live only if it is ready (caught up). That condition is waived if
    /// the removal is overdue and `leaving` itself is not ready. The error message goes to the
    /// caller that requested the removal.
    fn check_majority_without(&self, leaving: &Member) -> Result<(), String> {
        if !leaving.votes_in(self.configuration) {
            return Ok(());
        }
        let is_ready = |member: &Member| (self.facts)(member).health.is_ready();
        // The removal needs a live majority among the remaining voters. Normally a voter counts
        // towards it only if it is ready, meaning that it keeps up with the log. But the group
        // loses nothing by removing a voter that is not ready either. In that case, lagging voters
        // count too. A new leader may wrongly see the leaving voter as not ready. So allow this
        // exception only after the removal has waited its full time.
        let is_no_loss = self.is_removal_overdue && !is_ready(leaving);
        let is_live = |member: &&Member| {
            (self.facts)(member).has_last_step && (is_ready(member) || is_no_loss)
        };
        let others = self.members.iter().filter(|member| member.id != leaving.id);
        let (live, down): (Vec<_>, Vec<_>) =
            others.filter(|member| member.votes_in(self.configuration)).partition(is_live);
        if live.len() > down.len() {
            return Ok(());
        }
        let host = leaving.host;
        if down.is_empty() {
            return Err(format!(
                "host {host} is the only voter: wait until another host is a voter"
            ));
        }
        let down: Vec<u64> = down.iter().map(|member| member.host.0).collect();
        Err(format!(
            "removing host {host} would leave no majority of live voters, because hosts {down:?} \
             are down or behind: start or remove those hosts first"
        ))
    }

    /// The next step towards promoting or replacing a member.
    fn admit(&self, member: &Member) -> Option<Step> {
        // If this member's host still has an older member in the group, wait until the older one is
        // removed. A host can run only one member, so the configuration must never contain both.
        if member.leaving.is_some() || self.members.has_predecessor(member) {
            return None;
        }
        let facts = (self.facts)(member);
        if member.may_be_replaced && facts.has_last_step {
            return Some(Step::Decide(Decision::Keep(member.id)));
        }
        if member.may_be_replaced && !facts.is_connected && facts.invitee.is_some() {
            return Some(Step::Decide(Decision::Replace(member.id)));
        }
        if member.votes_in(self.configuration) {
            return None;
        }
        if member.folder.is_none() {
            return facts.invitee.map(|folder| Step::Bind(vec![(member.id, folder)]));
        }
        if !member.is_in(self.configuration) {
            let step = Step::Change(ConfChangeKind::AddLearner, member.id);
            return (!self.awaits_hosts).then_some(step);
        }
        (facts.health.is_ready() && facts.has_last_step && !member.never_votes)
            .then_some(Step::Change(ConfChangeKind::AddVoter, member.id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::ids::HostId;
    use crate::engine::state::members::voters;

    /// Returns the next membership step that member 1 plans as the leader of three voters.
    /// `removals` lists the hosts whose removal was requested, and `down` the hosts that are down.
    fn step(removals: &[u64], down: &[u64], is_removal_overdue: bool) -> Option<Step> {
        step_after_adding(removals, &[], down, &[], is_removal_overdue)
    }

    /// As `step`, with the hosts that are added after those requests, and the hosts that lag.
    fn step_after_adding(
        removals: &[u64],
        additions: &[u64],
        down: &[u64],
        behind: &[u64],
        is_removal_overdue: bool,
    ) -> Option<Step> {
        let version = FormatVersion::TWO;
        let mut members = Members::founded(3);
        let configuration = voters(1..=3);
        members.settle(&configuration);
        for host in removals {
            members.remove(version, HostId(*host)).unwrap();
        }
        for host in additions {
            members.add(version, HostId(*host), None);
        }
        let facts = |member: &Member| {
            let is_up = !down.contains(&member.host.0);
            let health = match is_up {
                true if behind.contains(&member.host.0) => Health::Behind,
                true => Health::Healthy,
                false => Health::Down,
            };
            Facts {
                health,
                has_last_step: is_up,
                is_connected: is_up,
                supports: None,
                invitee: None,
            }
        };
        let members = &members;
        let configuration = &configuration;
        let facts = &facts;
        Situation {
            leader: MemberId(1),
            version,
            wanted_version: version,
            members,
            configuration,
            facts,
            is_removal_overdue,
            awaits_hosts: false,
        }
        .next_step()
    }

    #[test]
    fn removals_follow_the_order_of_their_requests() {
        let remove = |id| Some(Step::Change(ConfChangeKind::Remove, MemberId(id)));
        assert_eq!(step(&[3, 2], &[], false), remove(3));
        assert_eq!(step(&[2, 3], &[], false), remove(2));
        assert_eq!(step(&[1, 2], &[], false), Some(Step::HandOver));
    }

    #[test]
    fn a_removal_that_leaves_no_live_majority_waits_and_is_then_refused() {
        assert_eq!(step(&[2, 3], &[3], false), None);
        let Some(Step::Decide(Decision::RefuseRemoval { member, reason })) = step(&[2], &[3], true)
        else {
            panic!("no refusal");
        };
        assert!(member == MemberId(2) && reason.contains("[3]"), "{reason}");
    }

    #[test]
    fn an_overdue_removal_keeps_waiting_only_if_its_member_is_down_and_was_added_again() {
        let is_refusal = |step| matches!(step, Some(Step::Decide(Decision::RefuseRemoval { .. })));
        assert_eq!(step_after_adding(&[3], &[3], &[2, 3], &[], true), None);
        assert_eq!(step_after_adding(&[3, 2], &[3], &[2, 3], &[], true), None, "in their order");
        assert!(is_refusal(step_after_adding(&[3], &[3], &[2], &[], true)));
        assert!(is_refusal(step_after_adding(&[3], &[3], &[2], &[3], true)));
        assert!(is_refusal(step(&[3], &[2, 3], true)));
    }
}
