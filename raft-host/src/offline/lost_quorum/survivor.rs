//! Quorum recovery when the survivors are on different machines. Each machine can read only its own
//! data folder. It learns about the other survivors' data folders from text reports that summarise
//! them.

use std::path::Path;

use raftcore_log::Folder;

use super::changes::{Changes, carry_out, digest};
use super::decision::{Decision, Snapshot, Survey, TwoHistories, decide, is_chosen};
use super::plan::{RecoveryAction, RecoveryPlan, RecoveryStep, action, name};
use super::survey::{of_host, survey};
use super::{RandomAndTime, Recovered, open_survivor, random_and_time, report, warn};
use crate::engine::{HostRecords, LastRecovery, Unfinished};
use crate::types::error::{Error, ErrorDetail};

/// Returns a report on the data folder of a stopped host, to pass to [`recover_survivor`] on the
/// other survivors. The report is a few lines of ASCII text, and contains no application data. The
/// call reads all snapshots and the whole log, and the report lists the damaged groups.
///
/// # Errors
/// [`ErrorKind::CannotContinue`](crate::ErrorKind::CannotContinue) when the path holds no log, or
/// the log is damaged or in use.
pub fn inspect_survivor(folder: &Path) -> Result<String, Error> {
    inspect_survivor_on(&open_survivor(folder)?)
}

/// For the CLI: runs [`inspect_survivor`] on an open data folder. Writes nothing.
///
/// # Errors
/// Fails if the log cannot be read.
#[doc(hidden)]
pub fn inspect_survivor_on(folder: &Folder) -> Result<String, Error> {
    let now = survey(folder)?;
    let damaged = last_recovery(folder, &now)?.and_then(|(before, _)| with_damage(before, &now));
    Ok(report::write(&damaged.unwrap_or(now)))
}

/// Like [`recover_lost_quorum`](crate::recover_lost_quorum), but for survivors on several machines.
/// Returns the recovered groups whose only member is in this data folder.
///
/// 1. Stop all survivors, and call [`inspect_survivor`] on each.
/// 2. Call this function on each survivor, with the reports of all survivors. Each machine comes to
///    the same decision.
/// 3. Start the hosts. On the host that is a recovered group's only member, call
///    [`add_member`](crate::Group::add_member) to add the other hosts.
///
/// **A surviving host whose report is not in `reports` counts as lost.** The order of the reports
/// does not matter, one string may hold several reports, and a report may be given twice. This call
/// reads `folder` directly, so it needs the folder's own report only if `folder` is damaged. The
/// other machines know `folder` only from that report, and use it to choose which member continues.
/// So if that report is in `reports`, the call checks that it is still up to date.
///
/// After an interruption, retry the call with the same reports. If the first call had completed,
/// the retry changes nothing and returns the same result.
///
/// # Errors
/// Fails with [`ErrorKind::Misuse`](crate::ErrorKind::Misuse), and changes nothing, if a report is
/// truncated, modified or known to be outdated, or describes a different history of a group. After
/// a disk error, the call can be retried.
pub fn recover_survivor(folder: &Path, reports: &[&str]) -> Result<Vec<Recovered>, Error> {
    let plan = recover_survivor_on(&open_survivor(folder)?, reports, &[], None)?;
    warn(folder, &plan);
    let continued = plan.steps.iter().filter(|step| step.action == RecoveryAction::Continue);
    Ok(continued
        .map(|it| Recovered { group: it.group, folder: folder.into(), last: it.last })
        .collect())
}

/// For the CLI and the simulator: runs [`recover_survivor`] on an open data folder, and returns the
/// executed plan. Unless `chosen` is empty, it covers only those groups. A recovery needs a random
/// number for the group's new identity, and the time for its new term. Pass a function in `given`
/// to supply both, or `None` to get them from the operating system.
///
/// # Errors
/// Fails with the same errors as [`recover_survivor`].
#[doc(hidden)]
pub fn recover_survivor_on(
    folder: &Folder,
    reports: &[&str],
    chosen: &[u64],
    given: Option<RandomAndTime<'_>>,
) -> Result<RecoveryPlan, Error> {
    let situation = Situation::new(folder, reports, chosen)?;
    let (plan, changes) = situation.plan(folder)?;
    carry_out(changes.as_slice(), given.unwrap_or(&mut random_and_time))?;
    Ok(plan)
}

/// Returns what [`recover_survivor`] would do with each group of the folder, and changes nothing.
///
/// # Errors
/// Fails with the same errors as [`recover_survivor`].
pub fn plan_recovery(folder: &Path, reports: &[&str]) -> Result<Vec<RecoveryStep>, Error> {
    plan_recovery_on(&open_survivor(folder)?, reports)
}

/// For the simulator: runs [`plan_recovery`] on an open data folder. Writes nothing.
///
/// # Errors
/// Fails with the same errors as [`recover_survivor`].
#[doc(hidden)]
pub fn plan_recovery_on(folder: &Folder, reports: &[&str]) -> Result<Vec<RecoveryStep>, Error> {
    Ok(RecoveryPlan::of(folder, reports, &[])?.steps)
}

impl RecoveryPlan {
    /// Plans the quorum recovery of an open data folder. Writes nothing.
    ///
    /// # Errors
    /// Fails with the same errors as [`recover_survivor`].
    pub fn of(folder: &Folder, reports: &[&str], chosen: &[u64]) -> Result<Self, Error> {
        Ok(Situation::new(folder, reports, chosen)?.plan(folder)?.0)
    }
}

/// For the CLI: returns the sorted ids of the hosts that these survivor reports describe. An id is
/// `None` for a data folder from an early release, which did not store the host id.
///
/// # Errors
/// Fails with the same errors as [`recover_survivor`].
#[doc(hidden)]
pub fn reporting_hosts(reports: &[&str]) -> Result<Vec<Option<u64>>, Error> {
    Ok(read_reports(reports)?.iter().map(|survey| survey.host).collect())
}

/// For the CLI: what is wrong with the text of a report, such as "is cut short", and the cure.
#[doc(hidden)]
#[must_use]
pub fn report_defect(text: &str) -> Option<String> {
    report::read(text).err().map(|defect| defect.to_string())
}

/// The survivors' reports, which all machines share, and the recovery decisions made from them.
struct Situation {
    /// One summary per surviving folder, in the same order on every machine.
    surveys: Vec<Survey>,
    /// The position in `surveys` of the summary of this machine's data folder.
    own: usize,
    chosen: Vec<u64>,
    decisions: Vec<Decision>,
    /// `Some` if this data folder has already been recovered with the same reports. Holds the
    /// record that the earlier recovery stored.
    done: Option<LastRecovery>,
}

impl Situation {
    fn new(folder: &Folder, reports: &[&str], chosen: &[u64]) -> Result<Self, Error> {
        let chosen = &mut chosen.to_vec();
        chosen.sort_unstable();
        let mut surveys = read_reports(reports)?;
        let now = survey(folder)?;
        let given = surveys.iter().position(|survey| survey.folder == now.folder);
        let given = given.map(|place| surveys.remove(place));
        let last = last_recovery(folder, &now)?;
        if let Some((before, last)) = last.filter(|it| it.1.others == digest(surveys.iter())) {
            let is_repeated = is_repetition(folder, &before, &now, given.as_ref())?;
            let damaged = with_damage(before.clone(), &now).filter(|it| given.as_ref() == Some(it));
            if let Some(own) = damaged.or(is_repeated.then_some(before)) {
                // The last recovery had the same reports, but may have left other groups to do.
                let mut again = Self::decided(surveys.clone(), own.clone(), chosen)?;
                let is_to_do = |it: &Decision| {
                    let member = now.groups.get(&it.group);
                    let is_as_before = member.is_none_or(|member| {
                        own.groups
                            .get(&it.group)
                            .is_some_and(|old| old.member_identity == member.member_identity)
                    });
                    it.leaving.contains(&again.own) && member.is_some()
                        || action(it, again.own) == RecoveryAction::Continue && is_as_before
                };
                if !again.decisions.iter().any(is_to_do) {
                    return Ok(Self { done: Some(last), ..again });
                }
                if given.as_ref() == Some(&own) && !own.is_old_copy {
                    again.decisions.retain(is_to_do);
                    return again.checked(&now);
                }
            }
        }
        check_others(folder, &surveys)?;
        let own = own_survey(folder, &now, given, &surveys, chosen)?;
        Self::decided(surveys, own, chosen)?.checked(&now)
    }

    fn decided(mut surveys: Vec<Survey>, own: Survey, chosen: &[u64]) -> Result<Self, Error> {
        let place = surveys.partition_point(|survey| order(survey) < order(&own));
        surveys.insert(place, own);
        let is_unknown = |group: &&u64| surveys.iter().all(|it| !it.groups.contains_key(group));
        if let Some(group) = chosen.iter().find(is_unknown) {
            return Err(Error::misuse(format!("no survivor is a member of group {group}")));
        }
        let decisions = decide(&surveys, chosen).map_err(|TwoHistories { group, folders }| {
            let [one, other] = folders.map(|place| name(&surveys[place]));
            Error::misuse(format!(
                "{one} and {other} have different histories of group {group}: they belong to two \
                 clusters, or one was recovered already. Use the same reports everywhere, or \
                 join on a new folder and keep the old one"
            ))
            .with_detail(ErrorDetail::TwoHistories)
        })?;
        Ok(Self { surveys, own: place, chosen: chosen.to_vec(), decisions, done: None })
    }

    /// Fails if a snapshot in this data folder is in a worse condition than this host stated in its
    /// recovery report. The other surviving hosts base their decisions on that report, so they may
    /// be relying on the snapshot.
    fn checked(self, now: &Survey) -> Result<Self, Error> {
        let reported = &self.surveys[self.own].groups;
        let is_worse = |group: &u64| {
            let both = now.groups.get(group).zip(reported.get(group));
            both.is_some_and(|(now, reported)| now.snapshot < reported.snapshot)
        };
        let stays = |it: &&Decision| action(it, self.own) != RecoveryAction::Leave;
        match self.decisions.iter().filter(stays).map(|it| it.group).find(is_worse) {
            Some(group) => Err(Error::misuse(format!(
                "the snapshot of group {group} is damaged here, but this folder's report does \
                 not show that damage: inspect this folder again. Then recover every survivor, \
                 including this one, with the new report and the other survivors' old reports"
            ))),
            None => Ok(self),
        }
    }

    /// Plans the changes to this data folder. Returns no changes if the recovery was already
    /// executed.
    fn plan<'a>(
        &'a self,
        folder: &'a Folder,
    ) -> Result<(RecoveryPlan, Option<Changes<'a>>), Error> {
        let Self { surveys, own, chosen, decisions, done } = self;
        let mut plan = RecoveryPlan::new((folder, *own), surveys, decisions, chosen)?;
        if let Some(done) = done {
            plan.is_repetition = true;
            plan.set_aside = done.set_aside.clone();
            return Ok((plan, None));
        }
        let changes = Changes::new((folder, *own), surveys, decisions)?;
        plan.has_changes = !changes.is_empty();
        plan.set_aside = changes.set_aside.clone();
        Ok((plan, Some(changes)))
    }
}

/// Returns the data folder's `Survey` (summary) from before its last recovery, and the record of
/// that recovery. `None` if the host has been started since: it may have lost its quorum again.
fn last_recovery(folder: &Folder, now: &Survey) -> Result<Option<(Survey, LastRecovery)>, Error> {
    let last = of_host(folder, LastRecovery::read)?.filter(|last| last.starts == now.starts);
    Ok(last.and_then(|last| Some((report::read(&last.own_report).ok()?.pop()?, last))))
}

/// Whether the data folder is still as its last recovery left it, and `given` is its report.
fn is_repetition(
    folder: &Folder,
    before: &Survey,
    now: &Survey,
    given: Option<&Survey>,
) -> Result<bool, Error> {
    let needs_more = now.is_old_copy
        || is_repaired_or_lost(before, now)
        || of_host(folder, Unfinished::read)?.is_some();
    Ok(given.is_none_or(|given| given == before || given == now) && !needs_more)
}

/// If a group that a recovery has continued here was damaged before the host started, returns the
/// report from before that recovery, with this damage. With that report, the survivors that have
/// put their set-aside copies back can choose another member.
fn with_damage(before: Survey, now: &Survey) -> Option<Survey> {
    let mut report = before.clone();
    for (group, member) in &mut report.groups {
        let continued =
            now.groups.get(group).filter(|it| it.member_identity != member.member_identity);
        if let Some(damaged) = continued.filter(|it| !it.can_continue()) {
            member.snapshot = damaged.snapshot;
        }
    }
    (report != before && !before.is_old_copy).then_some(report)
}

/// Compares an earlier and a current summary of one data folder. Returns whether, in between, any
/// member's snapshot was repaired or any member's snapshot file was lost. Members that appear in
/// only one summary are ignored.
fn is_repaired_or_lost(before: &Survey, now: &Survey) -> bool {
    before.groups.iter().any(|(group, member)| {
        let now = now.groups.get(group).filter(|now| now.member_identity == member.member_identity);
        now.is_some_and(|now| {
            let before = member.snapshot;
            let now = now.snapshot;
            before < Snapshot::Superseded && now > before || now == Snapshot::Lost && now < before
        })
    })
}

/// Returns this data folder's `Survey` (summary) as it appears in the folder's report, which is
/// what the other survivors see. It does not include damage that happened after the report was
/// made.
fn own_survey(
    folder: &Folder,
    now: &Survey,
    given: Option<Survey>,
    others: &[Survey],
    chosen: &[u64],
) -> Result<Survey, Error> {
    let Some(given) = given else {
        let mut own = now.clone();
        if !others.is_empty() {
            own.groups.values_mut().for_each(|member| member.snapshot = Snapshot::Intact);
        }
        return Ok(own);
    };
    let essence = |survey: &Survey| {
        let groups = survey.groups.iter().filter(|(group, _)| is_chosen(chosen, **group));
        let groups = groups.map(|(group, member)| (*group, member.in_format_one()));
        Survey { groups: groups.collect(), ..*survey }
    };
    if essence(&given) == essence(now) {
        return Ok(given);
    }
    let last = of_host(folder, LastRecovery::read)?.filter(|last| last.starts == now.starts);
    let cause = match last.map(|last| last.set_aside) {
        Some(_) if is_repaired_or_lost(&given, now) => {
            format!("a snapshot file was restored or removed since the report, so {INSPECT_AGAIN}")
        }
        Some(Some(copy)) => format!(
            "this folder was recovered with other reports or groups. To use these, first replace \
             the folder with its subfolder {copy}"
        ),
        Some(None) => "this folder was recovered with other reports, and has lost no data. Start \
                       its host. If that recovery left out a survivor, keep the survivor's \
                       folder: it may have newer writes"
            .to_owned(),
        None => format!(
            "this folder has changed since the report was made. Unless the folder was recovered, \
             {INSPECT_AGAIN}"
        ),
    };
    Err(outdated(&given, &cause))
}

fn outdated(report: &Survey, cause: &str) -> Error {
    Error::misuse(format!("the report of {} is outdated: {cause}", name(report)))
}

const fn order(survey: &Survey) -> (Option<u64>, u128) {
    (survey.host, survey.folder)
}

const INSPECT_AGAIN: &str = "keep all survivors stopped, and inspect each of them again";

/// Parses the survivor reports. Returns a sorted list with one summary (`Survey`) per data folder.
fn read_reports(reports: &[&str]) -> Result<Vec<Survey>, Error> {
    let mut surveys: Vec<Survey> = Vec::new();
    for (number, text) in (1..).zip(reports) {
        let read = report::read(text);
        for survey in read.map_err(|defect| Error::misuse(format!("report {number} {defect}")))? {
            match surveys.iter().find(|known| known.folder == survey.folder) {
                None => surveys.push(survey),
                Some(known) if *known == survey => {}
                Some(_) => {
                    return Err(Error::misuse(format!(
                        "two reports of {} differ, so one is outdated or describes a copy of the \
                         folder: {INSPECT_AGAIN}",
                        name(&survey)
                    )));
                }
            }
        }
    }
    surveys.sort_by_key(order);
    Ok(surveys)
}

/// Fails if another host's report is outdated, because that host has been started again since it
/// made the report. The evidence is the start count that `folder` has recorded for that host.
fn check_others(folder: &Folder, reports: &[Survey]) -> Result<(), Error> {
    let known = of_host(folder, HostRecords::read)?.others;
    let has_run_since = |report: &&Survey| {
        let mut runs = known.values().flatten().filter(|run| run.folder.0 == report.folder);
        !report.is_old_copy && runs.any(|run| run.start > report.starts)
    };
    let Some(report) = reports.iter().find(has_run_since) else { return Ok(()) };
    let cause = format!(
        "that host has run since it made the report, so {INSPECT_AGAIN}. If its folder is an \
         older copy, leave the report out and move that folder away"
    );
    Err(outdated(report, &cause))
}
