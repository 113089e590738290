//! Recovery across machines: each has one folder, and the reports of the others.

use std::path::Path;

use raftcore_log::Folder;

use super::decision::{Decision, Survey, TwoHistories, decide};
use super::{Recovered, folder, open_existing, random_and_time, report};
use crate::engine::{GroupId, GroupRecords};
use crate::error::Error;

/// What [`recover_survivor`] would do with a group of the folder.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RecoveryStep {
    /// The group.
    pub group: u64,
    /// What happens in this folder.
    pub action: RecoveryAction,
    /// The host with the newest log. `None` if its folder is of an early release and does not say.
    pub newest_host: Option<u64>,
    /// The last entry of that log. If the group is recovered, what came later is lost.
    pub last: u64,
    /// The last entry in this folder.
    pub own_last: u64,
    /// How many voters the group has.
    pub voters: usize,
    /// How many of them are among the survivors.
    pub surviving_voters: usize,
}

/// What a recovery does with a group in one folder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RecoveryAction {
    /// Nothing: the survivors are a quorum.
    Keep,
    /// This folder becomes the only member.
    Continue,
    /// The group is deleted here: another survivor continues, or this folder is an old copy. The
    /// host must be added again.
    Leave,
}

/// Returns a report on the folder of a stopped host, for [`recover_survivor`] on the other
/// survivors. It is a few lines of ASCII text, and has nothing of the state.
///
/// # Errors
/// [`ErrorKind::CannotContinue`](crate::ErrorKind::CannotContinue) when the path holds no log, or
/// the folder is damaged or in use.
pub fn inspect_survivor(folder: &Path) -> Result<String, Error> {
    inspect_survivor_on(&open_existing(folder)?)
}

/// For the tool: [`inspect_survivor`] on an open folder. It writes nothing.
///
/// # Errors
/// Those of the log.
#[doc(hidden)]
pub fn inspect_survivor_on(folder: &Folder) -> Result<String, Error> {
    Ok(report::write(&folder::survey(folder)?))
}

/// As [`recover_lost_quorum`](crate::recover_lost_quorum), for survivors on several machines.
/// Returns the groups that continue in this folder.
///
/// 1. Stop all survivors, and call [`inspect_survivor`] on each.
/// 2. Call this on each, with all the reports. Each machine comes to the same decision.
/// 3. Start the hosts. Where a group continues, [`add_member`](crate::Group::add_member) adds the
///    others.
///
/// **A survivor without a report counts as lost.** The order of the reports does not matter, a text
/// may hold several, and one may be given twice. The folder's own report is optional, and shows
/// that the others decide by what the folder has now.
///
/// # Errors
/// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) for a report that is cut, changed, known to be
/// outdated, or of another history of a group. Nothing is changed then. After an error of the
/// folder, the call can be repeated.
pub fn recover_survivor(folder: &Path, reports: &[&str]) -> Result<Vec<Recovered>, Error> {
    let opened = open_existing(folder)?;
    let Plan { surveys, own, decisions } = Plan::new(&opened, reports)?;
    let mut recovered = Vec::new();
    for decision in &decisions {
        match action(decision, own) {
            RecoveryAction::Keep => {}
            RecoveryAction::Leave => GroupRecords::leave(&opened, GroupId(decision.group))?,
            RecoveryAction::Continue => {
                let (survey, place) = (&surveys[own], (&opened, folder));
                recovered.push(Recovered::go_on(decision, survey, place, random_and_time())?);
            }
        }
    }
    if surveys[own].is_old_copy {
        folder::lift_refusal(&opened)?;
    }
    // With one sync, a crash leaves no folder that agrees with the reports only in some groups.
    opened.sync()?;
    Ok(recovered)
}

/// Says what [`recover_survivor`] would do with each group of the folder, and changes nothing.
///
/// # Errors
/// As [`recover_survivor`].
pub fn plan_recovery(folder: &Path, reports: &[&str]) -> Result<Vec<RecoveryStep>, Error> {
    plan_recovery_on(&open_existing(folder)?, reports)
}

/// For the tool: [`plan_recovery`] on an open folder. It writes nothing.
///
/// # Errors
/// As [`recover_survivor`].
#[doc(hidden)]
pub fn plan_recovery_on(folder: &Folder, reports: &[&str]) -> Result<Vec<RecoveryStep>, Error> {
    let Plan { surveys, own, decisions } = Plan::new(folder, reports)?;
    let step = |decision: &Decision| {
        let (group, newest) = (decision.group, &surveys[decision.newest]);
        let chosen = newest.groups.get(&group)?;
        Some(RecoveryStep {
            group,
            action: action(decision, own),
            newest_host: newest.host,
            last: chosen.last.index.0,
            own_last: surveys[own].groups.get(&group)?.last.index.0,
            voters: chosen.voters.len(),
            surviving_voters: decision.surviving_voters,
        })
    };
    Ok(decisions.iter().filter_map(step).collect())
}

/// For the tool: the hosts that these reports are of, sorted. A folder of an early release does not
/// name its host.
///
/// # Errors
/// As [`recover_survivor`].
#[doc(hidden)]
pub fn reporting_hosts(reports: &[&str]) -> Result<Vec<Option<u64>>, Error> {
    Ok(read_reports(reports)?.iter().map(|survey| survey.host).collect())
}

fn action(decision: &Decision, folder: usize) -> RecoveryAction {
    if decision.leaving.contains(&folder) {
        RecoveryAction::Leave
    } else if decision.newest == folder && !decision.has_quorum {
        RecoveryAction::Continue
    } else {
        RecoveryAction::Keep
    }
}

struct Plan {
    /// One for each folder, in the same order on every machine.
    surveys: Vec<Survey>,
    /// The place of the opened folder among them.
    own: usize,
    decisions: Vec<Decision>,
}

impl Plan {
    fn new(opened: &Folder, reports: &[&str]) -> Result<Self, Error> {
        let mut surveys = read_reports(reports)?;
        let own = folder::survey(opened)?;
        check_current(&surveys, &own, opened)?;
        surveys.retain(|survey| survey.folder != own.folder);
        let place = surveys.partition_point(|survey| order(survey) < order(&own));
        surveys.insert(place, own);
        let decisions = decide(&surveys).map_err(|TwoHistories { group, folders }| {
            let [one, other] = folders.map(|place| name(&surveys[place]));
            Error::misuse(format!(
                "{one} and {other} have different histories of group {group}: they belong to two \
                 clusters, or one was recovered already. Use the same reports everywhere, from \
                 before the recovery, or join with an empty folder"
            ))
        })?;
        Ok(Self { surveys, own: place, decisions })
    }
}

const fn order(survey: &Survey) -> (Option<u64>, u128) {
    (survey.host, survey.folder)
}

fn name(survey: &Survey) -> String {
    let folder = format!("folder {:08x}", survey.folder >> 96);
    survey.host.map_or_else(|| folder.clone(), |host| format!("host {host} ({folder})"))
}

const INSPECT_AGAIN: &str = "keep all survivors stopped, and inspect each of them again";

/// Returns the surveys in the reports, sorted, and one for each folder.
fn read_reports(reports: &[&str]) -> Result<Vec<Survey>, Error> {
    let mut surveys: Vec<Survey> = Vec::new();
    for (number, text) in (1..).zip(reports) {
        let read = report::read(text);
        for survey in read.map_err(|flaw| Error::misuse(format!("report {number} {flaw}")))? {
            match surveys.iter().find(|known| known.folder == survey.folder) {
                None => surveys.push(survey),
                Some(known) if *known == survey => {}
                Some(_) => {
                    return Err(Error::misuse(format!(
                        "two reports of {} differ, so one is outdated or of a copy: \
                         {INSPECT_AGAIN}",
                        name(&survey)
                    )));
                }
            }
        }
    }
    surveys.sort_by_key(order);
    Ok(surveys)
}

/// Refuses the reports that this folder knows to be outdated.
fn check_current(reports: &[Survey], own: &Survey, opened: &Folder) -> Result<(), Error> {
    let known = folder::host_records(opened)?.others;
    for report in reports {
        let has_run_since = known.values().flatten().any(|run| {
            run.folder.0 == report.folder && run.start > report.starts && !report.is_old_copy
        });
        let cause = if report.folder == own.folder && report != own {
            "this folder has changed since, and may be recovered already. If it was recovered, \
             nothing is left to do here: use the same reports on the others. If none was, inspect \
             all again"
                .to_owned()
        } else if report.folder != own.folder && has_run_since {
            format!(
                "that host has run since, so {INSPECT_AGAIN}. If its folder is an older copy, \
                 leave the report out and empty that folder"
            )
        } else {
            continue;
        };
        return Err(Error::misuse(format!("the report of {} is outdated: {cause}", name(report))));
    }
    Ok(())
}
