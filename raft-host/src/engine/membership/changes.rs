//! Plans the leader's next step to bring the Raft configuration in line with the member table.
//!
//! A new member is bound to a folder, becomes a learner, and is promoted when it is ready. A
//! leaving member is removed from the configuration, and from the table once that change is
//! settled. The leader plans the next step after it has applied the previous one.

use raftcore::{ConfChangeKind, Membership};

use crate::engine::formats::Version;
use crate::engine::formats::decision::Decision;
use crate::engine::ids::{FolderId, MemberId};
use crate::engine::state::members::{Member, Members};
use crate::status::Health;

/// The leader's view of a member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Facts {
    pub(crate) health: Health,
    /// Whether the member is running and has the entry of the last membership request or change,
    /// which shows that it was alive after that entry.
    pub(crate) has_last_step: bool,
    /// Whether the member's host is connected, and runs on the member's folder.
    pub(crate) is_connected: bool,
    /// The member's folder id, from the member table or from the founding, and the format version
    /// that its host supports.
    pub(crate) supports: Option<(FolderId, Version)>,
    /// A folder of the member's host that has accepted an invitation.
    pub(crate) invitee: Option<FolderId>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    /// Assigns a folder to each of these members. A member's messages are only ever sent to the
    /// host that runs on its folder.
    Bind(Vec<(MemberId, FolderId)>),
    /// Records the folders of the founders that have not registered yet, and raises the group's
    /// format version.
    RaiseVersion(Vec<(MemberId, FolderId)>),
    Decide(Decision),
    Change(ConfChangeKind, MemberId),
    /// The leader itself must be removed. It hands over, and its successor removes it.
    HandOver,
}

/// A group as its leader sees it.
pub(crate) struct Situation<'a> {
    pub(crate) leader: MemberId,
    pub(crate) version: Version,
    pub(crate) members: &'a Members,
    pub(crate) configuration: &'a Membership,
    pub(crate) facts: &'a dyn Fn(&Member) -> Facts,
    /// Whether the oldest pending removal has waited long enough for a majority of live voters.
    pub(crate) is_removal_overdue: bool,
}

impl Situation<'_> {
    pub(crate) fn next_step(&self) -> Option<Step> {
        self.raise_version()
            .or_else(|| self.settle())
            .or_else(|| self.remove())
            .or_else(|| self.members.iter().find_map(|member| self.admit(member)))
    }

    /// Raises the format version once every member supports the latest one.
    pub(crate) fn raise_version(&self) -> Option<Step> {
        if self.version >= Version::LATEST_REPLICATED {
            return None;
        }
        let mut unbound = Vec::new();
        // Ignore a member for which no folder has responded yet: its address may be wrong.
        let has_begun =
            |member: &&Member| member.folder.is_some() || member.is_in(self.configuration);
        for member in self.members.iter().filter(has_begun) {
            let supports = (self.facts)(member).supports;
            let (folder, _) =
                supports.filter(|(_, version)| *version >= Version::LATEST_REPLICATED)?;
            unbound.extend(member.folder.is_none().then_some((member.id, folder)));
        }
        Some(Step::RaiseVersion(unbound))
    }

    /// Marks the last change of the voters as final (settled), which must happen before the next
    /// change starts.
    fn settle(&self) -> Option<Step> {
        let is_due = self.version >= Version::TWO && !self.members.is_settled(self.configuration);
        is_due.then_some(Step::Decide(Decision::Settle))
    }

    /// Plans the next removal. Removals happen in request order, and only if a live majority
    /// remains.
    fn remove(&self) -> Option<Step> {
        // Format version 1 could drop a member from the table while the leader was adding it as a
        // learner.
        let mut learners = self.configuration.learners().iter().map(|node| MemberId::from(*node));
        if let Some(unknown) = learners.find(|id| self.members.get(*id).is_none()) {
            return Some(Step::Change(ConfChangeKind::Remove, unknown));
        }
        for member in self.members.leaving() {
            match self.check_majority_without(member) {
                Ok(()) if member.id == self.leader => return Some(Step::HandOver),
                Ok(()) => return Some(Step::Change(ConfChangeKind::Remove, member.id)),
                // Format version 1 can neither order nor refuse removals, so this removal waits.
                Err(_) if self.version < Version::TWO => {}
                Err(reason) => {
                    let refusal = Decision::RefuseRemoval { member: member.id, reason };
                    return self.is_removal_overdue.then_some(Step::Decide(refusal));
                }
            }
        }
        None
    }

    /// Checks that a majority of the other voters is live, and also ready if the leaving voter is
    /// ready. The error message is for the caller.
    fn check_majority_without(&self, leaving: &Member) -> Result<(), String> {
        if !leaving.votes_in(self.configuration) {
            return Ok(());
        }
        let is_ready = |member: &Member| (self.facts)(member).health.is_ready();
        // A new leader does not know yet which members are ready, so trust "not ready" only once
        // the removal is overdue.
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
            return Err(format!("host {host} is the only voter: wait until another host votes"));
        }
        let down: Vec<u64> = down.iter().map(|member| member.host.0).collect();
        Err(format!(
            "removing host {host} would leave no majority of live voters, because hosts {down:?} \
             are down or behind: start or remove those hosts first"
        ))
    }

    /// The next step towards promoting or replacing a member.
    fn admit(&self, member: &Member) -> Option<Step> {
        // The configuration never has two members of one host, because a host can run only one.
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
            return Some(Step::Change(ConfChangeKind::AddLearner, member.id));
        }
        (facts.health.is_ready() && facts.has_last_step && !member.never_votes)
            .then_some(Step::Change(ConfChangeKind::AddVoter, member.id))
    }

    /// Whether the leader must invite the member's host to provide a folder for this member.
    pub(crate) fn needs_invitee(&self, member: &Member) -> bool {
        let is_unbound = member.folder.is_none() && !member.votes_in(self.configuration);
        (is_unbound || member.may_be_replaced && !(self.facts)(member).is_connected)
            && member.leaving.is_none()
            && !self.members.has_predecessor(member)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::ids::HostId;
    use crate::engine::state::members::voters;

    /// The next membership step that member 1 plans as the leader of three, after these removal
    /// requests.
    fn step(removals: &[u64], down: &[u64], is_removal_overdue: bool) -> Option<Step> {
        let (version, mut members, configuration) =
            (Version::TWO, Members::founded(3), voters(1..=3));
        members.settle(&configuration);
        for host in removals {
            members.remove(version, HostId(*host)).unwrap();
        }
        let facts = |member: &Member| {
            let is_up = !down.contains(&member.host.0);
            let health = if is_up { Health::Healthy } else { Health::Down };
            Facts {
                health,
                has_last_step: is_up,
                is_connected: is_up,
                supports: None,
                invitee: None,
            }
        };
        let (members, configuration, facts) = (&members, &configuration, &facts);
        Situation {
            leader: MemberId(1),
            version,
            members,
            configuration,
            facts,
            is_removal_overdue,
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
}
