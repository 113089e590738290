//! Calls that wait for a condition of the group: when they are refused, when they are over, and
//! what their error says at the timeout.

use std::time::Duration;

use raftcore::Index;

use super::invitations::cure_for_lost;
use super::replies::{Confirmation, Replies};
use super::view::GroupView;
use crate::engine::environment::Awaited;
use crate::engine::formats::FormatVersion;
use crate::engine::ids::{Caller, HostId, MemberId};
use crate::engine::peers::Peers;
use crate::engine::peers::directory::{Directory, Listing};
use crate::engine::snapshots::schedule::Schedule;
use crate::engine::state::members::Member;
use crate::types::error::{Answer, Error, ErrorKind, number_answer};
use crate::types::status::Health;

/// The cure when a host is a member on another machine than the operator has named.
pub(crate) const STOP_IT: &str =
    "correct the address, or stop the machine that is the member and add the host again";

/// A call that waits until the group satisfies a condition.
#[derive(Debug)]
pub(crate) struct Wait {
    pub(crate) caller: Caller,
    pub(crate) deadline: Duration,
    pub(crate) until: Until,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Until {
    /// Waits until the state machine is restored, which completes the opening of the group.
    Restored,
    /// Waits until this member has applied an entry of its current term. On a group's only voter,
    /// the member table is then up to date.
    CaughtUp,
    Leads(HostId),
    Votes(HostId),
    /// Waits until the host has the role that it was added with, and the machine at the listed
    /// address is that member. `at` is `None` for this host. The confirmation `wanted` shows that
    /// a learner has the state.
    HasRole {
        host: HostId,
        at: Option<Listing>,
        awaited: Awaited,
        wanted: Confirmation,
    },
    /// Waits until the removal of the given member is final, that is, until the member table stops
    /// listing it.
    Removed(MemberId),
    AnotherLeads,
    /// Waits until this member gains or loses leadership, or leads in a different term. The value
    /// is the term in which the caller last saw this member lead, or zero if it was not the leader.
    LeadershipChanges(u64),
    /// Waits until a majority of the voters has confirmed this much, not counting this member
    /// towards that majority.
    OthersHave(Confirmation),
    /// Waits until the stored snapshot covers the entry at the given index.
    Saved(Index),
}

/// The facts that decide whether a wait is over.
pub(crate) struct Facts<'a> {
    pub(crate) now: Duration,
    pub(crate) group: GroupView<'a>,
    pub(crate) directory: &'a Directory,
    pub(crate) confirmations: &'a Replies<Confirmation>,
    pub(crate) snapshots: &'a Schedule,
    /// Whether the writes that calls wait for are durable. Later entries need not be.
    pub(crate) is_synced: bool,
    pub(crate) leader: Option<HostId>,
    pub(crate) is_leader: bool,
    /// What `watch_leadership` returns: the term in which this member leads, or else zero.
    pub(crate) watched_term: u64,
    /// Whether this member has applied an entry of its current term.
    pub(crate) is_caught_up: bool,
    /// The cause and the cure, while a restored group waits for a majority of its hosts.
    pub(crate) awaits_hosts: Option<String>,
}

impl Wait {
    /// The call's result, or `None` if the call must keep waiting.
    pub(crate) fn outcome(&self, facts: &Facts<'_>) -> Option<Answer> {
        let Facts { group, snapshots, leader, watched_term, .. } = facts;
        let state = &group.applied.state;
        let done = |is_done: bool| is_done.then(|| Ok(Vec::new()));
        match self.until {
            Until::Restored => None,
            Until::CaughtUp => done(leader.is_some() && facts.is_caught_up),
            Until::Votes(_) | Until::HasRole { .. }
                if self.deadline <= facts.now
                    && let Some(reason) = &facts.awaits_hosts =>
            {
                Some(Err(Error::unknown(reason.clone())))
            }
            Until::AnotherLeads => done(leader.is_some() && !facts.is_leader),
            Until::Leads(host) => done(*leader == Some(host)),
            Until::LeadershipChanges(known) => {
                (known != *watched_term).then(|| number_answer(*watched_term))
            }
            Until::OthersHave(wanted) => done(group.is_majority(|it| {
                !it.is_own && facts.confirmations.confirms(it.route, wanted, facts.directory)
            })),
            Until::Saved(index) => (snapshots.has_intact(index) && facts.is_synced)
                .then(|| number_answer(snapshots.stored().last_command.unwrap_or(state.commands))),
            Until::Votes(host) => self.votes(host, facts),
            Until::HasRole { host, ref at, awaited, wanted } => {
                // Only a refusal is `NotAccepted`. The tool repeats the call then, as it may pass.
                let failed = |reason| Some(Err(Error::unknown(reason)));
                let Some(view) = group.staying(host) else {
                    return failed(format!("host {host} has been removed"));
                };
                if let Some(address) = at.as_ref().and_then(|at| at.1.as_ref()) {
                    let folder = match facts.directory.who_is_at(host, address)? {
                        Err(_) if awaited == Awaited::RoleDespiteRefusals => return None,
                        Err(refusal) => {
                            let reason = format!("at {address}: {refusal}");
                            return Some(Err(Error::not_accepted(reason)));
                        }
                        Ok(folder) => folder,
                    };
                    if folder != view.route.folder? && !view.member.may_be_replaced {
                        let cure = match view.health {
                            Health::Lost => cure_for_lost(state.version, view.member),
                            _ => STOP_IT,
                        };
                        return failed(format!(
                            "the machine at {address} is not the member on host {host}: {cure}"
                        ));
                    }
                }
                if facts.awaits_hosts.is_some() && awaited != Awaited::RoleOnly {
                    return done(view.route.folder.is_some());
                }
                let Member { never_votes, may_be_replaced, .. } = view.member;
                if *never_votes && !may_be_replaced {
                    let has_state = match view.is_own {
                        true => view.health.is_ready(),
                        false => facts.confirmations.confirms(view.route, wanted, facts.directory),
                    };
                    let is_member = view.member.is_in(&group.applied.configuration);
                    return done(is_member && (has_state || awaited != Awaited::RoleAndState));
                }
                self.votes(host, facts)
            }
            Until::Removed(id) => match state.members.get(id) {
                None => Some(number_answer(id.0)),
                Some(member) if member.leaving.is_some() => None,
                // The member still exists and is not leaving, so the leader has refused to remove
                // it. The leader's reason is in a log entry. This host cannot report that reason,
                // because it caught up from a snapshot and never saw the entry.
                Some(_) => {
                    Some(Err(Error::rejected(b"the leader has refused the removal".to_vec())))
                }
            },
        }
    }

    fn votes(&self, host: HostId, facts: &Facts<'_>) -> Option<Answer> {
        let version = facts.group.applied.state.version;
        let view = facts.group.staying(host).filter(|it| !it.member.may_be_replaced)?;
        if view.health != Health::Lost {
            let is_settled = view.member.is_settled_voter || version < FormatVersion::TWO;
            return (is_settled && view.is_voter).then(|| Ok(Vec::new()));
        }
        // Name the cause and the cure, in place of the generic error for a timeout.
        (self.deadline <= facts.now).then(|| {
            let cure = cure_for_lost(version, view.member);
            let reason =
                format!("host {host} is running, but no longer has the group's data: {cure}");
            Err(Error::unknown(reason))
        })
    }
}

impl Until {
    /// Returns why the group's current members rule this condition out, if they do. For example, a
    /// call waits for another member to lead, but this member is the only voter.
    pub(crate) fn refusal(&self, group: &GroupView<'_>) -> Option<String> {
        let voters = group.applied.configuration.voters().len();
        let others = group.members.iter().filter(|it| it.is_voter && !it.is_own).count();
        match *self {
            Self::Leads(host) => {
                let reason = match group.staying(host) {
                    None => "is not a member",
                    Some(it) if it.member.never_votes => {
                        // raft-cli/src/wording.rs matches the beginning of this message.
                        "is a learner: call add_member to make it a voter"
                    }
                    Some(it) if !it.is_voter => "does not vote yet",
                    Some(_) => return None,
                };
                Some(format!("host {host} {reason}"))
            }
            Self::AnotherLeads if others == 0 && voters > 0 => {
                Some("this member is the only voter".into())
            }
            Self::OthersHave(_) if others <= voters / 2 && voters > 0 => Some(
                "the other voters are too few to be a majority: add another voter first".into(),
            ),
            _ => None,
        }
    }

    /// Whether the call has no side effect on the group, so that it can be cancelled.
    pub(crate) const fn only_waits(&self) -> bool {
        matches!(self, Self::Votes(_) | Self::LeadershipChanges(_) | Self::OthersHave(_))
    }

    pub(crate) fn timeout(&self, peers: &Peers, silent: &[u64]) -> Error {
        let (kind, reason) = match self {
            Self::Restored => (
                ErrorKind::OutcomeUnknown,
                "the state machine was not restored before the timeout".to_owned(),
            ),
            Self::CaughtUp => (ErrorKind::NotAccepted, "no leader".to_owned()),
            Self::Leads(host) => (
                ErrorKind::NotAccepted,
                format!("host {host} did not take over leadership before the timeout"),
            ),
            Self::Votes(host) => (
                ErrorKind::OutcomeUnknown,
                format!(
                    "host {host} does not vote yet: check that it was added with add_member and \
                     is running, and look at its replication lag in the leader's status"
                ),
            ),
            Self::HasRole { host, .. } => (
                ErrorKind::OutcomeUnknown,
                format!(
                    "host {host} does not have its role at this address yet: check that it is \
                     running there, and look at its replication lag in the leader's status"
                ),
            ),
            Self::Removed(_) => (
                ErrorKind::OutcomeUnknown,
                "the removal is not final yet: keep the host running, and repeat the call"
                    .to_owned(),
            ),
            Self::AnotherLeads => (
                ErrorKind::NotAccepted,
                "no other member took over leadership before the timeout".to_owned(),
            ),
            Self::LeadershipChanges(_) => {
                (ErrorKind::NotAccepted, "leadership did not change before the timeout".to_owned())
            }
            Self::OthersHave(_) => (
                ErrorKind::NotAccepted,
                "this member cannot confirm that enough other voters are running and caught up, so \
                 its stop may leave no majority"
                    .to_owned(),
            ),
            Self::Saved(_) => (
                ErrorKind::OutcomeUnknown,
                "the snapshot was not stored before the timeout".to_owned(),
            ),
        };
        let to_blame = match *self {
            Self::Leads(host) | Self::Votes(host) | Self::HasRole { host, .. }
                if peers.directory.last_error(host).is_some() =>
            {
                vec![host.0]
            }
            Self::OthersHave(_) => silent.to_vec(),
            _ => Vec::new(),
        };
        peers.timeout_error(kind, &reason, to_blame)
    }
}
