//! Recovery of groups that have permanently lost their quorum.
//!
//! `survey` reads a folder, `report` encodes the survey for other machines, `decision` chooses the
//! survivors, `plan` describes the result, and `changes` writes it.

mod changes;
mod decision;
mod plan;
mod report;
mod survey;
mod survivor;

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use raftcore_log::{ErrorKind, Folder, Options};

pub use self::plan::{RecoveryAction, RecoveryPlan, RecoveryStep, Rejoining};
pub use self::survivor::{
    inspect_survivor, inspect_survivor_on, plan_recovery, plan_recovery_on, recover_survivor,
    recover_survivor_on, reporting_hosts,
};
use crate::engine::{Continued, HostRecords, LastRecovery};
use crate::error::Error;
use crate::runtime::random;
use crate::{paths, stderr};
use changes::Changes;
use decision::{Outcome, TwoHistories, decide};
use survey::of_host;

/// Returns a random number, and the Unix time in microseconds.
type RandomAndTime<'a> = &'a mut dyn FnMut() -> (u64, u64);

/// A group that was recovered with one member.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Recovered {
    /// The id of the group.
    pub group: u64,
    /// The folder of the group's only member.
    pub folder: PathBuf,
    /// The last entry that is kept. Later entries are lost.
    pub last: u64,
}

/// Recovers groups that have permanently lost their quorum, from the survivors in these folders.
/// The hosts must be stopped, and the lost hosts must never run again.
///
/// Each group that still has a quorum among the folders is unchanged. In every other group, the
/// intact member with the newest log becomes the only member, with a new group identity and a much
/// higher term, so that no other host can continue the old group. **Entries that this member lacks
/// are lost**, even if they were acknowledged. The other folders drop the group, after each was
/// copied into its subfolder `set-aside-1`, or the next free number. Start the hosts again, add
/// them with [`Group::add_member`](crate::Group::add_member), and then delete those copies.
///
/// A member that cannot start from its damaged snapshot does not count towards a quorum. Nor does a
/// folder that was refused as an old copy, but its log can be chosen, and its host can start again.
/// A group that no survivor can continue is left out. Standard error names such groups, and the
/// copies. For folders on several machines, see [`recover_survivor`].
///
/// # Errors
/// A path whose log is missing or damaged, and folders that have different histories of one group,
/// are rejected before any group changes. After any other error or an interruption, retry the call:
/// until then no host starts on a partly changed folder.
pub fn recover_lost_quorum(folders: &[&Path]) -> Result<Vec<Recovered>, Error> {
    let opened = folders.iter().copied().map(open_survivor).collect::<Result<Vec<Folder>, _>>()?;
    let (recovered, plans) = recover_all(&opened, folders, &mut random_and_time)?;
    folders.iter().zip(&plans).for_each(|(path, plan)| warn(path, plan));
    Ok(recovered)
}

/// For the simulator: [`recover_lost_quorum`] on open folders, which have these paths. Each
/// recovered group takes a random number and the time from `random_and_time`.
///
/// # Errors
/// As [`recover_lost_quorum`].
#[doc(hidden)]
pub fn recover_lost_quorum_on(
    opened: &[Folder],
    folders: &[&Path],
    random_and_time: &mut dyn FnMut() -> (u64, u64),
) -> Result<Vec<Recovered>, Error> {
    Ok(recover_all(opened, folders, random_and_time)?.0)
}

fn recover_all(
    opened: &[Folder],
    folders: &[&Path],
    random_and_time: RandomAndTime<'_>,
) -> Result<(Vec<Recovered>, Vec<RecoveryPlan>), Error> {
    let surveys = opened.iter().map(survey::survey).collect::<Result<Vec<_>, _>>()?;
    let decisions = decide(&surveys).map_err(|TwoHistories { group, folders: places }| {
        let [one, other] = places.map(|place| folders[place].display());
        Error::misuse(format!(
            "{one} and {other} have different histories of group {group}: they belong to two \
             clusters, or one was recovered before. Leave one out. To add its host later, give \
             it a new folder and keep the old, which may have newer writes"
        ))
    })?;
    let (mut plans, mut all) = (Vec::new(), Vec::new());
    for own in opened.iter().zip(0..) {
        plans.push(RecoveryPlan::new(own, &surveys, &decisions)?);
        all.push(Changes::new(own, &surveys, &decisions)?);
    }
    changes::carry_out(&all, random_and_time)?;

    // The result also lists the groups that an interrupted earlier call has recovered.
    let is_resumed = all.iter().any(Changes::is_resumed);
    let starts =
        |folder| of_host(folder, HostRecords::read).map(|it| it.own.map_or(0, |it| it.start));
    let mut recovered = Vec::new();
    for decision in decisions.iter().filter(|it| is_resumed || it.outcome == Outcome::Recovered) {
        let (group, folder) = (decision.group, &opened[decision.best]);
        if let Some(continued) = Continued::read(&folder.group(group)?)?
            && continued.starts == starts(folder)?
        {
            let (folder, last) = (folders[decision.best].to_owned(), continued.kept.0);
            recovered.push(Recovered { group, folder, last });
        }
    }
    for (plan, folder) in plans.iter_mut().zip(opened) {
        let (last, starts) = (of_host(folder, LastRecovery::read)?, starts(folder)?);
        plan.set_aside = last.filter(|last| last.starts == starts).and_then(|last| last.set_aside);
    }
    Ok((recovered, plans))
}

/// Writes the warnings that the return value cannot express to standard error.
fn warn(folder: &Path, plan: &RecoveryPlan) {
    let copy = plan.set_aside.iter().map(|name| {
        format!(
            "It was set aside in {name}. Delete that subfolder when all hosts are members again."
        )
    });
    for line in plan.remarks.iter().cloned().chain(copy) {
        stderr::write_line(&format!("{}: {line}", folder.display()));
    }
}

/// For the CLI: opens the folder of a survivor, even if it has lost a snapshot.
///
/// # Errors
/// As [`inspect_survivor`].
#[doc(hidden)]
pub fn open_survivor(path: &Path) -> Result<Folder, Error> {
    let path = paths::folder(path)?;
    // Do not create an empty folder for a mistyped path: its host would count as lost.
    if !paths::has_log(&path) {
        let cause = match path.read_dir() {
            Err(error) if path.exists() => error.to_string(),
            _ => "no host has used this folder: give the one that the program opens".to_owned(),
        };
        return Err(Error::stopped(format!("{}: {cause}", path.display())));
    }
    let mut options = Options::default();
    options.allows_lost_snapshots = true;
    Folder::open(&path, &options).map_err(|error| match error.kind {
        ErrorKind::Damaged | ErrorKind::MissingFile => {
            Error::stopped(format!("{error}. Recover without this folder: it counts as lost"))
        }
        _ => needs_stopped_host(error),
    })
}

/// Converts an error from opening a folder whose host must be stopped.
pub(crate) fn needs_stopped_host(error: raftcore_log::Error) -> Error {
    match error.kind {
        ErrorKind::Locked => Error::stopped(format!("{error}: stop its host first")),
        _ => error.into(),
    }
}

fn random_and_time() -> (u64, u64) {
    (random(), unix_micros())
}

/// The wall clock, as Unix time in microseconds.
pub(crate) fn unix_micros() -> u64 {
    let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    since.as_micros().try_into().unwrap_or(u64::MAX)
}
