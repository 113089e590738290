//! Recovery of groups that have lost their quorum for good.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use raftcore::{Config, Node, Position, Storage};
use raftcore_log::{Folder, GroupStorage, Options, inspect};

use crate::engine::{GroupId, GroupIdentity, GroupRecords, HOST_GROUP, HostRecords, Seat};
use crate::error::Error;
use crate::paths;
use crate::runtime::random;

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

/// A member of a group in one of the given folders.
struct Survivor {
    folder: usize,
    storage: GroupStorage,
    seat: Seat,
    last: Position,
    /// The numbers of the members that vote.
    voters: Vec<u64>,
}

/// Recovers groups that have lost their quorum for good, from the survivors in these folders. The
/// hosts must be stopped, and the lost hosts must never run again.
///
/// Each group that still has a quorum among the folders stays as it is. Of the others, the member
/// with the newest log becomes the only one, with a new identity: nobody else can go on as the old
/// group. **What only lost members had is lost**, even if it was acknowledged. In the other folders
/// the group is deleted. Start the hosts again, and add them to the group by
/// [`Group::add_member`](crate::Group::add_member).
///
/// A folder that was refused as an old copy does not count towards a quorum, but its log can be
/// chosen. Afterwards its host can start again.
///
/// # Errors
/// A path that holds no log, and folders that have different histories of one group, are refused
/// before any group changes. After another error of a folder,
/// what was recovered before stays so, and the call can be repeated.
pub fn recover_lost_quorum(folders: &[&Path]) -> Result<Vec<Recovered>, Error> {
    let opened = folders.iter().copied().map(open_existing).collect::<Result<Vec<Folder>, _>>()?;
    let is_refused = opened.iter().map(is_refused).collect::<Result<Vec<bool>, _>>()?;
    let mut groups: BTreeMap<(u64, GroupIdentity), Vec<Survivor>> = BTreeMap::new();
    for (place, folder) in opened.iter().enumerate() {
        for group in folder.groups().into_iter().filter(|group| *group != HOST_GROUP.0) {
            if let Some(survivor) = Survivor::find(place, folder.group(group)?)? {
                let identity = survivor.seat.identity;
                groups.entry((group, identity)).or_default().push(survivor);
            }
        }
    }
    check_one_history(&groups, folders)?;
    let mut recovered = Vec::new();
    for ((group, _), mut survivors) in groups {
        survivors.sort_by_key(|survivor| survivor.last);
        let Some(newest) = survivors.pop() else { continue };
        let has = |number: &u64| {
            let mut all = survivors.iter().chain([&newest]);
            all.any(|survivor| survivor.seat.member.0 == *number && !is_refused[survivor.folder])
        };
        if newest.voters.iter().filter(|number| has(number)).count() > newest.voters.len() / 2 {
            // An old copy of this group must not run again, but its folder may.
            for old in survivors.iter().chain([&newest]).filter(|it| is_refused[it.folder]) {
                GroupRecords::leave(&opened[old.folder], GroupId(group))?;
            }
            continue;
        }
        for other in &survivors {
            GroupRecords::leave(&opened[other.folder], GroupId(group))?;
            opened[other.folder].sync()?;
        }
        let folder = folders[newest.folder].to_owned();
        recovered.push(Recovered { group, folder, last: newest.last.index.0 });
        newest.go_on_alone()?;
    }
    for (folder, _) in opened.iter().zip(is_refused).filter(|(_, is_refused)| *is_refused) {
        HostRecords::lift_refusal(&folder.group(HOST_GROUP.0)?)?;
        folder.sync()?;
    }
    Ok(recovered)
}

/// Refuses folders that have one group under two identities. Each would continue by itself.
fn check_one_history(
    groups: &BTreeMap<(u64, GroupIdentity), Vec<Survivor>>,
    folders: &[&Path],
) -> Result<(), Error> {
    let mut neighbours = groups.iter().zip(groups.iter().skip(1));
    let Some((((group, _), one), (_, other))) = neighbours.find(|(a, b)| a.0.0 == b.0.0) else {
        return Ok(());
    };
    let [one, other] = [one, other].map(|survivors| folders[survivors[0].folder].display());
    Err(Error::misuse(format!(
        "{one} and {other} have different histories of group {group}: they belong to two clusters, \
         or one was recovered before. Leave one out. To add its host later, empty its folder"
    )))
}

/// Whether another host has refused the folder as an old copy.
fn is_refused(folder: &Folder) -> Result<bool, Error> {
    let Ok(storage) = folder.group(HOST_GROUP.0) else { return Ok(false) };
    Ok(HostRecords::read(&storage)?.refusal.is_some())
}

/// A mistyped path must not become an empty folder: its host would count as lost.
fn open_existing(path: &Path) -> Result<Folder, Error> {
    let path = paths::folder(path)?;
    let opened = inspect(&path, false).and_then(|_| Folder::open(&path, &Options::default()));
    Ok(opened?)
}

fn failed(error: &raftcore::Error) -> Error {
    Error::stopped(error.to_string())
}

impl Survivor {
    /// Reads what a folder has of a group. `None` if its host is no member.
    fn find(folder: usize, storage: GroupStorage) -> Result<Option<Self>, Error> {
        let Some(seat) = GroupRecords::read(&storage)?.seat else { return Ok(None) };
        let node = Self::node(&storage, seat)?;
        let status = node.status();
        let voters = status.membership.voters_of_both().map(|voter| voter.get()).collect();
        let last = status.last_index;
        let term = node.storage().term(last).map_err(|error| Error::stopped(error.to_string()))?;
        let last = Position { term, index: last };
        Ok(Some(Self { folder, storage, seat, last, voters }))
    }

    fn node(storage: &GroupStorage, seat: Seat) -> Result<Node<GroupStorage>, Error> {
        let mut config = Config::new(seat.member.0, 1);
        let index = storage.membership_index()?;
        let (stored, _) = storage.initial_state().map_err(|e| Error::stopped(e.to_string()))?;
        // The members are those after the last entry that is known to be committed.
        (config.applied, config.membership_index) = (index.max(stored.commit), Some(index));
        Node::new(&config, storage.clone()).map_err(|error| failed(&error))
    }

    /// Makes this the only member. It is one write: all of it happens, or nothing.
    fn go_on_alone(&self) -> Result<(), Error> {
        let mut node = Self::node(&self.storage, self.seat)?;
        node.recover_lost_quorum().map_err(|error| failed(&error))?;
        let Some(ready) = node.ready().map_err(|error| failed(&error))? else { return Ok(()) };
        // Another survivor, or a copy of this one, may have the same log and be recovered as well.
        let seat = Seat { identity: GroupIdentity(random().max(1)), ..self.seat };
        seat.write_with(&self.storage, &ready)?;
        Ok(self.storage.folder().sync()?)
    }
}
