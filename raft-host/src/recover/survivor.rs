//! Recovery across machines: each has one folder, and the reports of the others.

use std::path::Path;

use raftcore_log::Folder;

use super::changes::{Changes, carry_out, digest};
use super::decision::{Decision, Snapshot, Survey, Survivor, TwoHistories, decide};
use super::plan::{RecoveryAction, RecoveryPlan, RecoveryStep, action, name};
use super::survey::{of_host, survey};
use super::{RandomAndTime, Recovered, open_survivor, random_and_time, report, warn};
use crate::engine::{HostRecords, LastRecovery, Unfinished};
use crate::error::Error;

/// Returns a report on the folder of a stopped host, for [`recover_survivor`] on the other
/// survivors. The report is a few lines of ASCII text, and contains no application data. The call
/// reads all snapshots and the whole log, and the report lists the damaged groups.
///
/// # Errors
/// [`ErrorKind::CannotContinue`](crate::ErrorKind::CannotContinue) when the path holds no log, or
/// the log is damaged or in use.
pub fn inspect_survivor(folder: &Path) -> Result<String, Error> {
    inspect_survivor_on(&open_survivor(folder)?)
}

/// For the CLI: [`inspect_survivor`] on an open folder. It writes nothing.
///
/// # Errors
/// Fails if the log cannot be read.
#[doc(hidden)]
pub fn inspect_survivor_on(folder: &Folder) -> Result<String, Error> {
    Ok(report::write(&survey(folder)?))
}

/// As [`recover_lost_quorum`](crate::recover_lost_quorum), for survivors on several machines.
/// Returns the groups that continue in this folder.
///
/// 1. Stop all survivors, and call [`inspect_survivor`] on each.
/// 2. Call this on each, with all the reports. Each machine comes to the same decision.
/// 3. Start the hosts. Where a group continues, [`add_member`](crate::Group::add_member) adds the
///    others.
///
/// **A survivor without a report counts as lost.** The order of the reports does not matter, a
/// string may hold several, and a report may be given twice. The folder's own report is optional,
/// and lets the call check that the other machines decide from the folder's current state. It is
/// required if the folder is damaged.
///
/// After an interruption, retry the call with the same reports. If the first call had completed,
/// the retry changes nothing and returns the same result.
///
/// # Errors
/// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) for a report that is truncated, modified, known
/// to be outdated, or from another history of a group. Nothing is changed then. After a disk error,
/// the call can be retried.
pub fn recover_survivor(folder: &Path, reports: &[&str]) -> Result<Vec<Recovered>, Error> {
    let plan = recover_survivor_on(&open_survivor(folder)?, reports, None)?;
    warn(folder, &plan);
    let continued = plan.steps.iter().filter(|step| step.action == RecoveryAction::Continue);
    Ok(continued
        .map(|it| Recovered { group: it.group, folder: folder.into(), last: it.last })
        .collect())
}

/// For the CLI and the simulator: [`recover_survivor`] on an open folder. Returns the executed
/// plan. Each recovered group takes a random number and the time from `given`, if that is set.
///
/// # Errors
/// As [`recover_survivor`].
#[doc(hidden)]
pub fn recover_survivor_on(
    folder: &Folder,
    reports: &[&str],
    given: Option<RandomAndTime<'_>>,
) -> Result<RecoveryPlan, Error> {
    let situation = Situation::new(folder, reports)?;
    let (plan, changes) = situation.plan(folder)?;
    carry_out(changes.as_slice(), given.unwrap_or(&mut random_and_time))?;
    Ok(plan)
}

/// Returns what [`recover_survivor`] would do with each group of the folder, and changes nothing.
///
/// # Errors
/// As [`recover_survivor`].
pub fn plan_recovery(folder: &Path, reports: &[&str]) -> Result<Vec<RecoveryStep>, Error> {
    plan_recovery_on(&open_survivor(folder)?, reports)
}

/// For the simulator: [`plan_recovery`] on an open folder. It writes nothing.
///
/// # Errors
/// As [`recover_survivor`].
#[doc(hidden)]
pub fn plan_recovery_on(folder: &Folder, reports: &[&str]) -> Result<Vec<RecoveryStep>, Error> {
    Ok(RecoveryPlan::of(folder, reports)?.steps)
}

impl RecoveryPlan {
    /// Plans the recovery of an open folder. It writes nothing.
    ///
    /// # Errors
    /// As [`recover_survivor`].
    pub fn of(folder: &Folder, reports: &[&str]) -> Result<Self, Error> {
        Ok(Situation::new(folder, reports)?.plan(folder)?.0)
    }
}

/// For the CLI: the hosts that these reports describe, sorted. A folder from an early release does
/// not record its host.
///
/// # Errors
/// As [`recover_survivor`].
#[doc(hidden)]
pub fn reporting_hosts(reports: &[&str]) -> Result<Vec<Option<u64>>, Error> {
    Ok(read_reports(reports)?.iter().map(|survey| survey.host).collect())
}

/// The survivors' reports, which all machines share, and the recovery decisions made from them.
struct Situation {
    /// One summary per surviving folder, in the same order on every machine.
    surveys: Vec<Survey>,
    /// The index of the opened folder in `surveys`.
    own: usize,
    decisions: Vec<Decision>,
    /// The record of this same recovery, if it was already executed in the folder.
    done: Option<LastRecovery>,
}

impl Situation {
    fn new(folder: &Folder, reports: &[&str]) -> Result<Self, Error> {
        let (mut surveys, now) = (read_reports(reports)?, survey(folder)?);
        let given = surveys.iter().position(|survey| survey.folder == now.folder);
        let given = given.map(|place| surveys.remove(place));
        let (own, done) = match repetition(folder, &now, given.as_ref(), &surveys)? {
            Some((before, done)) => (before, Some(done)),
            None => {
                check_others(folder, &surveys)?;
                (own_survey(folder, &now, given, &surveys)?, None)
            }
        };
        let place = surveys.partition_point(|survey| order(survey) < order(&own));
        surveys.insert(place, own);
        let decisions = decide(&surveys).map_err(|TwoHistories { group, folders }| {
            let [one, other] = folders.map(|place| name(&surveys[place]));
            Error::misuse(format!(
                "{one} and {other} have different histories of group {group}: they are of two \
                 clusters, or one was recovered already. Use the same reports everywhere, or join \
                 on a new folder and keep the old one"
            ))
        })?;
        let situation = Self { surveys, own: place, decisions, done };
        situation.check_damage(&now)?;
        Ok(situation)
    }

    /// Fails if a group in this folder is damaged, and the other machines may rely on this folder
    /// without knowing that.
    fn check_damage(&self, now: &Survey) -> Result<(), Error> {
        let reported = &self.surveys[self.own].groups;
        let is_worse = |group: &u64| {
            let both = now.groups.get(group).zip(reported.get(group));
            both.is_some_and(|(now, reported)| now.snapshot < reported.snapshot)
        };
        let stays = |it: &&Decision| action(it, self.own) != RecoveryAction::Leave;
        match self.decisions.iter().filter(stays).map(|it| it.group).find(is_worse) {
            Some(group) if self.done.is_none() => Err(Error::misuse(format!(
                "the snapshot of group {group} is damaged here, and no given report says so: \
                 inspect this folder again, and use its new report on all survivors, this one too, \
                 with the others' old reports"
            ))),
            _ => Ok(()),
        }
    }

    /// Plans the changes to this folder. There are none if the recovery was already executed.
    fn plan<'a>(
        &'a self,
        folder: &'a Folder,
    ) -> Result<(RecoveryPlan, Option<Changes<'a>>), Error> {
        let Self { surveys, own, decisions, done } = self;
        let mut plan = RecoveryPlan::new((folder, *own), surveys, decisions)?;
        if let Some(done) = done {
            (plan.is_repetition, plan.set_aside) = (true, done.set_aside.clone());
            return Ok((plan, None));
        }
        let changes = Changes::new((folder, *own), surveys, decisions)?;
        (plan.has_changes, plan.set_aside) = (!changes.is_empty(), changes.set_aside.clone());
        Ok((plan, Some(changes)))
    }
}

/// If these are the reports of the folder's last recovery, returns the folder's earlier survey and
/// that recovery's record.
fn repetition(
    folder: &Folder,
    now: &Survey,
    given: Option<&Survey>,
    others: &[Survey],
) -> Result<Option<(Survey, LastRecovery)>, Error> {
    let Some(last) = of_host(folder, LastRecovery::read)? else { return Ok(None) };
    let Some(before) = report::read(&last.own_report).ok().and_then(|mut it| it.pop()) else {
        return Ok(None);
    };
    // If the host has run since that recovery, this call may be for a later loss of quorum.
    let is_same = last.others == digest(others.iter())
        && given.is_none_or(|given| *given == before || given == now)
        && last.starts == now.starts;
    let needs_more = now.is_old_copy
        || is_repaired_or_lost(&before, now)
        || of_host(folder, Unfinished::read)?.is_some();
    Ok((is_same && !needs_more).then_some((before, last)))
}

/// Whether an unchanged member has since gained an intact snapshot, or lost its snapshot file.
fn is_repaired_or_lost(before: &Survey, now: &Survey) -> bool {
    before.groups.iter().any(|(group, member)| {
        let now = now.groups.get(group).filter(|now| now.member_identity == member.member_identity);
        now.is_some_and(|now| {
            let (before, now) = (member.snapshot, now.snapshot);
            before < Snapshot::Superseded && now > before || now == Snapshot::Lost && now < before
        })
    })
}

/// The summary of this folder as the other machines see it. They cannot know of damage that
/// happened after its report was made.
fn own_survey(
    folder: &Folder,
    now: &Survey,
    given: Option<Survey>,
    others: &[Survey],
) -> Result<Survey, Error> {
    let changed = |survey: &Survey, change: fn(&Survivor) -> Survivor| {
        let groups = survey.groups.iter().map(|(group, member)| (*group, change(member)));
        Survey { groups: groups.collect(), ..*survey }
    };
    let Some(given) = given else {
        let intact = |member: &Survivor| Survivor { snapshot: Snapshot::Intact, ..member.clone() };
        return Ok(if others.is_empty() { now.clone() } else { changed(now, intact) });
    };
    if changed(&given, Survivor::in_format_one) == changed(now, Survivor::in_format_one) {
        return Ok(given);
    }
    let last = of_host(folder, LastRecovery::read)?.filter(|last| last.starts == now.starts);
    let cause = match last.map(|last| last.set_aside) {
        Some(_) if is_repaired_or_lost(&given, now) => {
            format!("a snapshot file was restored or removed since the report, so {INSPECT_AGAIN}")
        }
        Some(Some(copy)) => format!(
            "this folder was recovered with other reports. To use these, first replace the folder \
             with its subfolder {copy}"
        ),
        Some(None) => "this folder was recovered with other reports, and has lost no data. Start \
                       its host. If a survivor was left out, keep its folder, which may have newer \
                       writes"
            .to_owned(),
        None => format!("this folder has changed since. Unless it was recovered, {INSPECT_AGAIN}"),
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

/// Parses the reports into folder summaries, sorted, and one for each folder.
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

/// Rejects reports of other folders that this folder knows to be outdated.
fn check_others(folder: &Folder, reports: &[Survey]) -> Result<(), Error> {
    let known = of_host(folder, HostRecords::read)?.others;
    let has_run_since = |report: &&Survey| {
        let mut runs = known.values().flatten().filter(|run| run.folder.0 == report.folder);
        !report.is_old_copy && runs.any(|run| run.start > report.starts)
    };
    let Some(report) = reports.iter().find(has_run_since) else { return Ok(()) };
    let cause = format!(
        "that host has run since, so {INSPECT_AGAIN}. If its folder is an older copy, leave the \
         report out and move that folder away"
    );
    Err(outdated(report, &cause))
}
