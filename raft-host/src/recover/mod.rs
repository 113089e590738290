//! Recovery of groups that have lost their quorum for good.

mod decision;
mod folder;
mod report;
mod survivor;

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use raftcore_log::{ErrorKind, Folder, Options, inspect};

pub use self::survivor::{
    RecoveryAction, RecoveryStep, inspect_survivor, inspect_survivor_on, plan_recovery,
    plan_recovery_on, recover_survivor, reporting_hosts,
};
use crate::engine::{GroupId, GroupRecords};
use crate::error::Error;
use crate::paths;
use crate::runtime::random;
use decision::{Decision, Survey, TwoHistories, decide};

/// A group that was recovered with one member.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Recovered {
    /// The group.
    pub group: u64,
    /// The folder of that member.
    pub folder: PathBuf,
    /// The last entry that is kept. What came later is lost.
    pub last: u64,
}

impl Recovered {
    /// Makes the newest survivor the only member, with the next sync of its folder.
    fn go_on(
        decision: &Decision,
        survey: &Survey,
        (opened, path): (&Folder, &Path),
        random_and_time: (u64, u64),
    ) -> Result<Self, Error> {
        let (group, survivor) = (decision.group, &survey.groups[&decision.group]);
        folder::go_on_alone(&opened.group(group)?, survivor.seat, decision.term, random_and_time)?;
        Ok(Self { group, folder: path.to_owned(), last: survivor.last.index.0 })
    }
}

/// Recovers groups that have lost their quorum for good, from the survivors in these folders. The
/// hosts must be stopped, and the lost hosts must never run again.
///
/// Each group that still has a quorum among the folders stays as it is. Of the others, the member
/// with the newest log becomes the only one, with a new identity and a much higher term: nobody
/// else can go on as the old group. **What only lost members had is lost**, even if it was
/// acknowledged. In the other folders the group is deleted. Start the hosts again, and add them by
/// [`Group::add_member`](crate::Group::add_member).
///
/// A folder that was refused as an old copy does not count towards a quorum, but its log can be
/// chosen. Afterwards its host can start again. For folders on several machines, see
/// [`recover_survivor`].
///
/// # Errors
/// A path that holds no log, and folders that have different histories of one group, are refused
/// before any group changes. After another error of a folder,
/// what was recovered before stays so, and the call can be repeated.
pub fn recover_lost_quorum(folders: &[&Path]) -> Result<Vec<Recovered>, Error> {
    let opened = folders.iter().copied().map(open_existing).collect::<Result<Vec<Folder>, _>>()?;
    recover_lost_quorum_on(&opened, folders, &mut random_and_time)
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
    let surveys = opened.iter().map(folder::survey).collect::<Result<Vec<Survey>, _>>()?;
    let decisions = decide(&surveys).map_err(|TwoHistories { group, folders: places }| {
        let [one, other] = places.map(|place| folders[place].display());
        Error::misuse(format!(
            "{one} and {other} have different histories of group {group}: they belong to two \
             clusters, or one was recovered before. Leave one out. To add its host later, empty \
             its folder"
        ))
    })?;
    let mut recovered = Vec::new();
    for decision in &decisions {
        // The others leave first, so that a repeated call finds one history.
        for &place in &decision.leaving {
            GroupRecords::leave(&opened[place], GroupId(decision.group))?;
            opened[place].sync()?;
        }
        if !decision.has_quorum {
            let place = decision.newest;
            let newest = (&opened[place], folders[place]);
            recovered.push(Recovered::go_on(decision, &surveys[place], newest, random_and_time())?);
            opened[place].sync()?;
        }
    }
    for (folder, _) in opened.iter().zip(&surveys).filter(|(_, survey)| survey.is_old_copy) {
        folder::lift_refusal(folder)?;
        folder.sync()?;
    }
    Ok(recovered)
}

/// A mistyped path must not become an empty folder: its host would count as lost.
pub(crate) fn open_existing(path: &Path) -> Result<Folder, Error> {
    let path = paths::folder(path)?;
    let opened = inspect(&path, false).and_then(|_| Folder::open(&path, &Options::default()));
    opened.map_err(|error| {
        let is_readable = !path.exists() || path.read_dir().is_ok();
        if is_readable && !paths::has_log(&path) {
            let cause = "no host has used this folder: give the one that the program opens";
            return Error::stopped(format!("{}: {cause}", path.display()));
        }
        needs_stopped_host(error)
    })
}

/// The error of a call that opens the folder of a stopped host.
pub(crate) fn needs_stopped_host(error: raftcore_log::Error) -> Error {
    match error.kind {
        ErrorKind::Locked => Error::stopped(format!("{error}: stop its host first")),
        _ => error.into(),
    }
}

fn random_and_time() -> (u64, u64) {
    (random(), unix_micros())
}

/// The wall clock, in microseconds since 1970.
pub(crate) fn unix_micros() -> u64 {
    let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    since.as_micros().try_into().unwrap_or(u64::MAX)
}
