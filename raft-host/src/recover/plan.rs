//! Describes a recovery of one folder for the operator: a step for each group, remarks on lost or
//! skipped data, and the hosts to add afterwards.

use raftcore_log::Folder;

use super::decision::{Decision, Outcome, Snapshot, Survey};
use super::report;
use super::survey::stored_groups;
use crate::engine::Replay;
use crate::error::Error;

/// What [`recover_survivor`](crate::recover_survivor) would do with a group of the folder.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RecoveryStep {
    /// The id of the group.
    pub group: u64,
    /// What the recovery does with the group in this folder.
    pub action: RecoveryAction,
    /// The host with the newest log among the intact survivors. `None` if the group is left out, or
    /// if that host's folder is from an early release and does not record its host.
    pub newest_host: Option<u64>,
    /// The last entry in the log of `newest_host`. If the group is recovered, later entries are
    /// lost.
    pub last: u64,
    /// The last entry of the group's log in this folder.
    pub own_last: u64,
    /// How many voters the group has.
    pub voters: usize,
    /// How many voters are among the survivors, and can still run under their old member
    /// identities.
    pub surviving_voters: usize,
}

/// What a recovery does with a group in one folder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RecoveryAction {
    /// Nothing changes, because the survivors are a quorum.
    Keep,
    /// This folder becomes the only member.
    Continue,
    /// This folder's copy of the group is set aside: another survivor continues, or this copy is
    /// old or damaged. The host must be added again.
    Leave,
    /// The recovery skips the group: this folder is not a member, or no survivor has a usable log.
    LeaveOut,
}

/// For the CLI: everything that it prints about the recovery of one folder.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RecoveryPlan {
    /// Sorted by group.
    pub steps: Vec<RecoveryStep>,
    /// Sentences that name what is lost, damaged or left out.
    pub remarks: Vec<String>,
    /// The groups that are not recovered because they are damaged on all survivors.
    pub damaged: Vec<u64>,
    /// The hosts that must be added afterwards, to groups that this folder is then a member of.
    pub rejoining: Vec<Rejoining>,
    /// This folder's own survivor report.
    pub own_report: String,
    /// The subfolder with a copy of the folder from before the recovery.
    pub set_aside: Option<String>,
    /// Whether the folder still needs to be changed.
    pub has_changes: bool,
    /// Whether this same recovery has already changed the folder.
    pub is_repetition: bool,
}

/// For the CLI: a host that must be added to a group again.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Rejoining {
    /// The id of the group.
    pub group: u64,
    /// The id of the host.
    pub host: u64,
    /// The host's address, if the group knows it.
    pub address: Option<String>,
    /// Whether the host was added as a permanent learner.
    pub is_learner: bool,
}

impl RecoveryPlan {
    /// Describes the recovery decisions for the folder with this index in the list of folder
    /// summaries.
    pub(super) fn new(
        (folder, place): (&Folder, usize),
        surveys: &[Survey],
        decisions: &[Decision],
    ) -> Result<Self, Error> {
        let own = &surveys[place];
        let mut plan = Self { own_report: report::write(own), ..Self::default() };
        let are_hosts_lost = decisions.iter().any(|it| it.outcome == Outcome::Recovered);
        for decision in decisions.iter().filter(|it| own.groups.contains_key(&it.group)) {
            let (group, step) = (decision.group, step(decision, surveys, place));
            if matches!(step.action, RecoveryAction::Continue | RecoveryAction::Keep) {
                plan.rejoining.extend(rejoining(
                    decision,
                    surveys,
                    (folder, place),
                    are_hosts_lost,
                ));
            }
            let is_left_out = decision.outcome == Outcome::LeftOut;
            if is_left_out && !surveys[decision.newest].groups[&group].is_empty() {
                plan.damaged.push(group);
            }
            plan.remarks.extend(remark(decision, surveys, place));
            plan.steps.push(step);
        }
        for (group, records) in stored_groups(folder)? {
            // The operator needs no remark about a group that the folder has permanently left.
            if !own.groups.contains_key(&group)
                && records.member_identity.is_none()
                && !records.is_gone()
            {
                let cause = if records.is_restoring {
                    "its restore was interrupted. Restore the backup again"
                } else {
                    "this folder is not a member of it yet"
                };
                plan.remarks.push(format!("Group {group} is left out here: {cause}."));
                plan.steps.push(RecoveryStep::left_out(group));
            }
        }
        plan.steps.sort_by_key(|step| step.group);
        Ok(plan)
    }
}

impl RecoveryStep {
    const fn left_out(group: u64) -> Self {
        let (action, newest_host) = (RecoveryAction::LeaveOut, None);
        Self { group, action, newest_host, last: 0, own_last: 0, voters: 0, surviving_voters: 0 }
    }
}

pub(super) fn action(decision: &Decision, place: usize) -> RecoveryAction {
    match decision.outcome {
        Outcome::LeftOut => RecoveryAction::LeaveOut,
        _ if decision.leaving.contains(&place) => RecoveryAction::Leave,
        Outcome::Recovered => RecoveryAction::Continue,
        Outcome::Kept => RecoveryAction::Keep,
    }
}

fn step(decision: &Decision, surveys: &[Survey], place: usize) -> RecoveryStep {
    let member = |place: usize| &surveys[place].groups[&decision.group];
    let best = Some(decision.best).filter(|_| decision.outcome != Outcome::LeftOut);
    RecoveryStep {
        group: decision.group,
        action: action(decision, place),
        newest_host: best.and_then(|best| surveys[best].host),
        last: best.map_or(0, |best| member(best).last.index.0),
        own_last: member(place).last.index.0,
        voters: member(decision.newest).voters.len(),
        surviving_voters: decision.surviving_voters,
    }
}

pub(super) fn name(survey: &Survey) -> String {
    let folder = format!("folder {:08x}", survey.folder >> 96);
    survey.host.map_or_else(|| folder.clone(), |host| format!("host {host} ({folder})"))
}

/// The remark for the operator about a group that is damaged or left out.
fn remark(decision: &Decision, surveys: &[Survey], place: usize) -> Option<String> {
    let group = decision.group;
    let [best, newest, own] =
        [decision.best, decision.newest, place].map(|place| &surveys[place].groups[&group]);
    let stays = !decision.leaving.contains(&place);
    Some(match decision.outcome {
        Outcome::LeftOut if newest.is_empty() => format!(
            "Group {group} is left out: no survivor has received any of its log. Restore a backup \
             of it."
        ),
        Outcome::LeftOut => format!(
            "Group {group} is left out: every survivor that has its log has a damaged snapshot. \
             Put an intact copy of that file back and recover again. Or move the file away, \
             recover again, and restore a backup."
        ),
        Outcome::Recovered if newest.last > best.last => format!(
            "Group {group} continues with the log up to entry {}. The log of {} goes up to entry \
             {}, but its snapshot is damaged: what only that log has is lost.",
            best.last.index,
            name(&surveys[decision.newest]),
            newest.last.index
        ),
        Outcome::Recovered if best.snapshot != Snapshot::Intact => format!(
            "No survivor has an intact snapshot of group {group}. It continues from the database \
             of {}: keep that.",
            name(&surveys[decision.best])
        ),
        Outcome::Kept if own.snapshot == Snapshot::Superseded && stays => format!(
            "The snapshot of group {group} is damaged here. This copy counts, because its database \
             is newer: keep that. If it is lost, move the snapshot's file away and recover again."
        ),
        _ if own.snapshot != Snapshot::Intact => {
            format!("The snapshot of group {group} is damaged here, so this copy does not count.")
        }
        _ => return None,
    })
}

/// The hosts to add again: the survivors that drop a group and, if `are_hosts_lost`, its members
/// that have not survived.
fn rejoining(
    decision: &Decision,
    surveys: &[Survey],
    (folder, place): (&Folder, usize),
    are_hosts_lost: bool,
) -> Vec<Rejoining> {
    let (group, own) = (decision.group, &surveys[place]);
    if !are_hosts_lost && decision.leaving.is_empty() {
        return Vec::new();
    }
    // If the member table is unreadable, the operator has to fill in the addresses.
    let last = own.groups[&group].last.index;
    let replay = folder.group(group).ok().and_then(|storage| Replay::up_to(&storage, last).ok());
    let members = replay.map(|replay| replay.members).unwrap_or_default();
    let stays = |id| {
        let mut survivors = surveys.iter().filter_map(|survey| survey.groups.get(&group));
        decision.outcome == Outcome::Kept && survivors.any(|it| it.member_identity.member == id)
    };
    let lost = members.iter().filter(|it| are_hosts_lost && it.leaving.is_none() && !stays(it.id));
    let leaving = decision.leaving.iter().filter_map(|place| surveys[*place].host);
    let mut hosts: Vec<u64> = lost.map(|member| member.host.0).chain(leaving).collect();
    // A folder in format version 1 may not record its host.
    let listed = members.get(own.groups[&group].member_identity.member).map(|member| member.host.0);
    hosts.retain(|host| Some(*host) != own.host.or(listed));
    hosts.sort_unstable();
    hosts.dedup();
    let of_host = |host: u64| {
        let member = members.iter().rfind(|member| member.host.0 == host);
        let address = member.and_then(|member| member.address.clone());
        Rejoining { group, host, address, is_learner: member.is_some_and(|it| it.never_votes) }
    };
    hosts.into_iter().map(of_host).collect()
}
