//! Recovery of groups that have permanently lost their quorum.
//!
//! The submodule `survey` summarises a surviving host's data folder, and `report` encodes that
//! summary for other machines. `decision` chooses the survivor that continues each group, `plan`
//! describes the result, and `changes` writes the result to disk.

mod changes;
mod decision;
mod members;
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
    recover_survivor_on, report_defect, reporting_hosts,
};
use crate::engine::{Continued, HostRecords, LastRecovery};
use crate::runtime::random;
use crate::types::error::Error;
use crate::types::{paths, stderr};
use changes::Changes;
use decision::{Outcome, TwoHistories, decide};
use survey::of_host;

/// Returns a random number, and the Unix time in microseconds.
type RandomAndTime<'a> = &'a mut dyn FnMut() -> (u64, u64);

/// A group that has been recovered from a lost quorum. It has a single member.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Recovered {
    /// The id of the group.
    pub group: u64,
    /// The data folder of the group's only member.
    pub folder: PathBuf,
    /// The index of the last log entry that the recovery keeps. Later entries are lost.
    pub last: u64,
}

/// Recovers groups that have permanently lost their quorum, from the data folders of the surviving
/// hosts. The surviving hosts must be stopped, and the lost hosts must never run again.
///
/// The recovery does not change a group that still has a quorum among the given data folders. In
/// every other group, the intact member with the newest log becomes the only member. **Entries
/// missing from that member's log are lost**, even if they were acknowledged. That member gets a
/// new group identity and a much higher term, so that no other host can continue the old group.
/// Each of the other data folders is first backed up to its subfolder `set-aside-1` (or the next
/// free number). The group is then deleted from those data folders. After the recovery, start the
/// hosts, add the dropped members with [`Group::add_member`](crate::Group::add_member), and then
/// delete the `set-aside` subfolders.
///
/// A member does not count towards a quorum if a damaged snapshot keeps it from starting, or if
/// another host has refused its data folder as an outdated copy. An outdated folder may still hold
/// the best surviving log. The recovery then uses that log, and lifts the refusal so that the host
/// can start. The recovery skips a group if every survivor has an empty log or an unusable
/// snapshot. It lists the skipped groups and the backup subfolders on standard error. For data
/// folders on several machines, see [`recover_survivor`].
///
/// The recovery cannot see databases. With
/// [`snapshots_on_demand`](crate::Options::snapshots_on_demand), leave out a host that cannot open
/// the group because its database is lost or too old. Keep the other databases until you have
/// checked that no data is missing.
///
/// # Errors
/// Fails before changing any group if the log of a data folder is missing or damaged, or if two
/// data folders have different histories of one group. After any other error or an interruption,
/// retry the call. Until a retry succeeds, a host refuses to start on a partly changed data folder.
pub fn recover_lost_quorum(folders: &[&Path]) -> Result<Vec<Recovered>, Error> {
    let opened = folders.iter().copied().map(open_survivor).collect::<Result<Vec<Folder>, _>>()?;
    let (recovered, plans) = recover_all(&opened, folders, &mut random_and_time)?;
    folders.iter().zip(&plans).for_each(|(path, plan)| warn(path, plan));
    Ok(recovered)
}

/// For the simulator: runs [`recover_lost_quorum`] on data folders that are already open. `folders`
/// holds the paths of the folders in `opened`. `random_and_time` supplies a random number and the
/// current time for each recovered group.
///
/// # Errors
/// Fails with the same errors as [`recover_lost_quorum`].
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
    let decisions = decide(&surveys, &[]).map_err(|TwoHistories { group, folders: places }| {
        let [one, other] = places.map(|place| folders[place].display());
        Error::misuse(format!(
            "{one} and {other} have different histories of group {group}: they belong to two \
             clusters, or one was recovered before. Leave one of the two folders out of the \
             recovery. To add that folder's host later, give the host a new folder. Keep its old \
             folder, which may have newer writes"
        ))
    })?;
    let mut plans = Vec::new();
    let mut all = Vec::new();
    for own in opened.iter().zip(0..) {
        plans.push(RecoveryPlan::new(own, &surveys, &decisions, &[])?);
        all.push(Changes::new(own, &surveys, &decisions)?);
    }
    changes::carry_out(&all, random_and_time)?;

    // If this call resumes an interrupted recovery, the result also lists the groups that were
    // recovered before the interruption.
    let is_resumed = all.iter().any(Changes::is_resumed);
    let starts =
        |folder| of_host(folder, HostRecords::read).map(|it| it.own.map_or(0, |it| it.start));
    let mut recovered = Vec::new();
    for decision in decisions.iter().filter(|it| is_resumed || it.outcome == Outcome::Recovered) {
        let group = decision.group;
        let folder = &opened[decision.best];
        if let Some(continued) = Continued::read(&folder.group(group)?)?
            && continued.starts == starts(folder)?
        {
            recovered.push(Recovered {
                group,
                folder: folders[decision.best].to_owned(),
                last: continued.kept.0,
            });
        }
    }
    for (plan, folder) in plans.iter_mut().zip(opened) {
        let last = of_host(folder, LastRecovery::read)?;
        let starts = starts(folder)?;
        plan.set_aside = last.filter(|last| last.starts == starts).and_then(|last| last.set_aside);
    }
    Ok((recovered, plans))
}

/// Writes the recovery's warnings to standard error, because the recovery's return value has no
/// field for them.
fn warn(folder: &Path, plan: &RecoveryPlan) {
    let copy = plan.set_aside.iter().map(|name| {
        format!(
            "The folder was set aside in {name}. Delete that subfolder when all hosts are \
             members again."
        )
    });
    for line in plan.remarks.iter().cloned().chain(copy) {
        stderr::write_line(&format!("{}: {line}", folder.display()));
    }
}

/// For the CLI: opens the data folder of a surviving host, even if a snapshot file is missing.
///
/// # Errors
/// Fails with the same errors as [`inspect_survivor`].
#[doc(hidden)]
pub fn open_survivor(path: &Path) -> Result<Folder, Error> {
    let path = paths::folder(path)?;
    // Reject a path without a log, which is probably mistyped. Opening it would create an empty
    // data folder, and the recovery would treat the intended host's data as lost.
    if !paths::has_log(&path) {
        let cause = match path.read_dir() {
            Err(error) if path.exists() => error.to_string(),
            _ => "no host has used this folder: pass the folder that the program opens".to_owned(),
        };
        return Err(Error::stopped(format!("{}: {cause}", path.display())));
    }
    let mut options = Options::default();
    options.allows_lost_snapshots = true;
    Folder::open(&path, &options).map_err(|error| match error.kind {
        _ if error.is_beyond_repair() => {
            Error::stopped(format!("{error}. Recover without this folder: it counts as lost"))
        }
        _ => needs_stopped_host(error),
    })
}

/// Converts an error from opening a data folder. If the folder is locked, the message advises
/// stopping the host that uses it.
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
