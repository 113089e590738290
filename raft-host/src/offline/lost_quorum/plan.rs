//! Describes the quorum recovery of one data folder for the operator: a step for each group,
//! remarks on lost or skipped data, and the hosts to add afterwards.

use raftcore_log::Folder;

use super::decision::{Decision, Outcome, Snapshot, Survey, is_chosen};
use super::members::StoredMembers;
use super::report;
use super::survey::stored_groups;
use crate::types::error::Error;

/// What [`recover_survivor`](crate::recover_survivor) would do with one of the groups in a data
/// folder.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RecoveryStep {
    /// The id of the group.
    pub group: u64,
    /// What the recovery does with the group in this folder.
    pub action: RecoveryAction,
    /// The host with the newest log among the intact survivors. `None` if the recovery skips the
    /// group, or if that host's data folder does not store the host id.
    pub newest_host: Option<u64>,
    /// The last entry in the log of `newest_host`. If the group is recovered, later entries are
    /// lost.
    pub last: u64,
    /// The index of the last entry of the group's log in the data folder that this plan is for.
    pub own_last: u64,
    /// How many voters the group has.
    pub voters: usize,
    /// The number of surviving voters that can still vote without being added to the group again.
    pub surviving_voters: usize,
}

/// What a quorum recovery does with a group in one host's data folder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RecoveryAction {
    /// Nothing changes, because the group's surviving voters still form a quorum.
    Keep,
    /// The member in this data folder becomes the only member of the group.
    Continue,
    /// The recovery saves a copy of the group in a subfolder, and then removes the group from this
    /// data folder. This action is chosen if the group is recovered on another surviving host, or
    /// if this folder's data is outdated or damaged. Afterwards, the host that uses this folder
    /// must be added to the group again.
    Leave,
    /// The recovery skips the group: this data folder holds no member of the group, or no survivor
    /// has a usable log.
    LeaveOut,
}

/// For the CLI: all the information that the CLI prints about the quorum recovery of one data
/// folder.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RecoveryPlan {
    /// The recovery step for each group, sorted by group id.
    pub steps: Vec<RecoveryStep>,
    /// Messages for the operator about the data that is lost, damaged or skipped by the recovery.
    pub remarks: Vec<String>,
    /// The groups that are not recovered because they are damaged on all survivors.
    pub damaged: Vec<u64>,
    /// The hosts that must be added to this folder's groups again after the recovery.
    pub rejoining: Vec<Rejoining>,
    /// The text summary of this data folder, as `inspect_survivor` returns it.
    pub own_report: String,
    /// The name of the subfolder that holds a copy of the data folder from before the recovery.
    pub set_aside: Option<String>,
    /// Whether the recovery still has changes to write to the data folder.
    pub has_changes: bool,
    /// Whether an earlier call has already carried out the same recovery on the data folder.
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
    /// Whether the host is one of the voters that [`RecoveryStep::voters`] counts.
    pub is_voter: bool,
    /// Whether the group continues without the host's data, of which there is no report.
    pub is_given_up: bool,
}

impl RecoveryPlan {
    /// Builds the recovery plan for one data folder. `place` is the index of that folder's summary
    /// in `surveys`.
    pub(super) fn new(
        (folder, place): (&Folder, usize),
        surveys: &[Survey],
        decisions: &[Decision],
        chosen: &[u64],
    ) -> Result<Self, Error> {
        let own = &surveys[place];
        let mut plan = Self { own_report: report::write(own), ..Self::default() };
        let are_hosts_lost = decisions.iter().any(|it| it.outcome == Outcome::Recovered);
        for decision in decisions.iter().filter(|it| own.groups.contains_key(&it.group)) {
            let group = decision.group;
            let step = step(decision, surveys, place);
            if step.action != RecoveryAction::LeaveOut {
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
            plan.remarks.extend(promotion(decision, surveys));
            plan.steps.push(step);
        }
        for (group, records) in stored_groups(folder)? {
            if !is_chosen(chosen, group) {
                if own.is_old_copy && own.groups.contains_key(&group) {
                    plan.remarks.push(format!(
                        "This folder is an old copy, so it also drops group {group}. If that \
                         group has lost its quorum too, name it in --group."
                    ));
                }
                continue;
            }
            // The data folder may have records of a group without being a member of that group.
            // Leave such a group out of the recovery, and explain why in the plan's remarks. No
            // remark is needed if the host has permanently left the group.
            if !own.groups.contains_key(&group)
                && records.member_identity.is_none()
                && !records.is_gone()
            {
                let cause = if records.is_restoring {
                    "its restore was interrupted. Restore the backup again"
                } else {
                    "this host has not joined the group yet"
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
        Self {
            group,
            action: RecoveryAction::LeaveOut,
            newest_host: None,
            last: 0,
            own_last: 0,
            voters: 0,
            surviving_voters: 0,
        }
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
    let best = (decision.outcome != Outcome::LeftOut).then_some(decision.best);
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

/// Returns the explanation for the operator if a group is damaged, or is left out of the recovery.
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
             Put an intact copy of that file back and recover again, with new reports. Or move \
             the file away, recover again in that way, and restore a backup."
        ),
        Outcome::Recovered if newest.last > best.last => format!(
            "Group {group} continues with the log up to entry {}. The log of {} goes up to entry \
             {}, but its snapshot is damaged: the entries that only that log has are lost.",
            best.last.index,
            name(&surveys[decision.newest]),
            newest.last.index
        ),
        Outcome::Recovered if best.snapshot != Snapshot::Intact => format!(
            "No survivor has an intact snapshot of group {group}. The group continues from the \
             database of {}: keep that database.",
            name(&surveys[decision.best])
        ),
        Outcome::Kept if own.snapshot == Snapshot::Superseded && stays => format!(
            "The snapshot of group {group} is damaged here. This copy of the group still counts \
             towards the quorum, because the state machine's database is newer than the \
             snapshot: keep that database. If the database is lost, move the snapshot's file \
             away and recover again."
        ),
        _ if own.snapshot != Snapshot::Intact => {
            format!(
                "The snapshot of group {group} is damaged here, so this copy of the group does \
                 not count towards a quorum."
            )
        }
        _ => return None,
    })
}

/// Tells the operator if the group continues on a learner.
fn promotion(decision: &Decision, surveys: &[Survey]) -> Option<String> {
    let group = decision.group;
    let survey = &surveys[decision.best];
    let best = &survey.groups[&group];
    let is_learner = !best.voters.contains(&best.member_identity.member.0);
    (is_learner && decision.outcome == Outcome::Recovered)
        .then(|| format!("In group {group}, {} was a learner, and becomes a voter.", name(survey)))
}

/// Returns the hosts that must be added to a group again after the recovery. The list has the
/// surviving hosts that drop their copy of the group. If `are_hosts_lost` is set, it also has the
/// members that did not survive.
fn rejoining(
    decision: &Decision,
    surveys: &[Survey],
    (folder, place): (&Folder, usize),
    are_hosts_lost: bool,
) -> Vec<Rejoining> {
    let group = decision.group;
    let own = &surveys[place];
    if !are_hosts_lost && decision.leaving.is_empty() {
        return Vec::new();
    }
    // Read the members' addresses from the group's member table. If the table is unreadable, the
    // operator has to fill in the addresses.
    let last = own.groups[&group].last.index;
    let stored =
        folder.group(group).ok().and_then(|storage| StoredMembers::up_to(&storage, last).ok());
    let members = stored.map(|stored| stored.table().clone()).unwrap_or_default();
    let stays = |id| {
        let mut survivors = surveys.iter().filter_map(|survey| survey.groups.get(&group));
        decision.outcome == Outcome::Kept && survivors.any(|it| it.member_identity.member == id)
    };
    let lost = members.iter().filter(|it| are_hosts_lost && it.leaving.is_none() && !stays(it.id));
    let leaving = decision.leaving.iter().filter_map(|place| surveys[*place].host);
    let mut hosts: Vec<u64> = lost.map(|member| member.host.0).chain(leaving).collect();
    // A data folder in format version 1 may not store its host id. In that case, take the id from
    // the group's member table.
    let listed = members.get(own.groups[&group].member_identity.member).map(|member| member.host.0);
    hosts.retain(|host| Some(*host) != own.host.or(listed));
    hosts.sort_unstable();
    hosts.dedup();
    let voters = &surveys[decision.newest].groups[&group].voters;
    let of_host = |host: u64| {
        let member = members.iter().rfind(|member| member.host.0 == host);
        let address = member.and_then(|member| member.address.clone());
        let is_learner = member.is_some_and(|it| it.never_votes);
        let is_given_up = decision.outcome == Outcome::Recovered
            && surveys.iter().all(|survey| survey.host != Some(host));
        let is_voter = members.iter().any(|it| it.host.0 == host && voters.contains(&it.id.0));
        Rejoining { group, host, address, is_learner, is_voter, is_given_up }
    };
    hosts.into_iter().map(of_host).collect()
}
