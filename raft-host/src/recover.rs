//! Recovery of groups that have lost their quorum for good.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use raftcore::{Config, Node, Position, Storage};
use raftcore_log::{Folder, GroupStorage, Options, inspect};

use crate::engine::{HOST_GROUP, Membership};
use crate::error::Error;
use crate::runtime::random;

/// A group that goes on with one member.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Recovered {
    /// The group.
    pub group: u64,
    /// The folder of the host that it goes on with.
    pub folder: PathBuf,
    /// The last entry that is kept. What came later is lost.
    pub last: u64,
}

/// A member of a group whose folder is at hand.
struct Survivor {
    folder: usize,
    storage: GroupStorage,
    membership: Membership,
    last: Position,
    /// The numbers of the members that vote.
    voters: Vec<u64>,
}

/// Lets groups go on that have lost more members than they can, with the survivors in these
/// folders. The hosts must be stopped, and those that are lost must never run again.
///
/// Each group that still has a quorum among the folders stays as it is. Of the others, the member
/// with the newest log becomes the only one, with a new identity: nobody else can go on as the old
/// group. **What only lost members had is lost**, even if it was acknowledged. In the other folders
/// the group is deleted. Start the hosts again, and add them to the group by
/// [`Group::add_member`](crate::Group::add_member).
///
/// # Errors
/// A path that holds no log is refused before any group changes. After another error of a folder,
/// what was recovered before stays so, and the call can be repeated.
pub fn recover_lost_quorum(folders: &[&Path]) -> Result<Vec<Recovered>, Error> {
    let opened = folders.iter().copied().map(open_existing).collect::<Result<Vec<Folder>, _>>()?;
    let mut groups: BTreeMap<(u64, u64), Vec<Survivor>> = BTreeMap::new();
    for (place, folder) in opened.iter().enumerate() {
        for group in folder.groups().into_iter().filter(|group| *group != HOST_GROUP) {
            if let Some(survivor) = Survivor::find(place, folder.group(group)?)? {
                let identity = survivor.membership.identity;
                groups.entry((group, identity)).or_default().push(survivor);
            }
        }
    }
    let mut recovered = Vec::new();
    for ((group, _), mut survivors) in groups {
        survivors.sort_by_key(|survivor| survivor.last);
        let Some(newest) = survivors.pop() else { continue };
        let has = |number: &u64| {
            let mut all = survivors.iter().chain([&newest]);
            all.any(|survivor| survivor.membership.number == *number)
        };
        if newest.voters.iter().filter(|number| has(number)).count() > newest.voters.len() / 2 {
            continue;
        }
        for other in &survivors {
            Membership::leave(&opened[other.folder], group)?;
        }
        let folder = folders[newest.folder].to_owned();
        recovered.push(Recovered { group, folder, last: newest.last.index.0 });
        newest.go_on_alone()?;
    }
    Ok(recovered)
}

/// A mistyped path must not become an empty folder: its host would count as lost.
fn open_existing(path: &Path) -> Result<Folder, Error> {
    let opened = inspect(path, false).and_then(|_| Folder::open(path, &Options::default()));
    opened.map_err(|error| Error::stopped(format!("{}: {error}", path.display())))
}

fn failed(error: &raftcore::Error) -> Error {
    Error::stopped(error.to_string())
}

impl Survivor {
    /// Reads what a folder has of a group. `None` if its host is no member.
    fn find(folder: usize, storage: GroupStorage) -> Result<Option<Self>, Error> {
        let Some(membership) = Membership::read(&storage)? else { return Ok(None) };
        let node = Self::node(&storage, membership)?;
        let status = node.status();
        let voters = status.membership.voters_of_both().map(|voter| voter.get()).collect();
        let last = status.last_index;
        let term = node.storage().term(last).map_err(|error| Error::stopped(error.to_string()))?;
        let last = Position { term, index: last };
        Ok(Some(Self { folder, storage, membership, last, voters }))
    }

    fn node(storage: &GroupStorage, membership: Membership) -> Result<Node<GroupStorage>, Error> {
        let mut config = Config::new(membership.number, 1);
        let index = storage.membership_index()?;
        let (stored, _) = storage.initial_state().map_err(|e| Error::stopped(e.to_string()))?;
        // The members are those after the last entry that is known to be committed.
        (config.applied, config.membership_index) = (index.max(stored.commit), Some(index));
        Node::new(&config, storage.clone()).map_err(|error| failed(&error))
    }

    /// Makes this the only member. It is one write: all of it happens, or nothing.
    fn go_on_alone(&self) -> Result<(), Error> {
        let mut node = Self::node(&self.storage, self.membership)?;
        node.recover_lost_quorum().map_err(|error| failed(&error))?;
        let Some(ready) = node.ready().map_err(|error| failed(&error))? else { return Ok(()) };
        // Another survivor, or a copy of this one, may have the same log and be recovered as well.
        let membership = Membership { identity: random().max(1), ..self.membership };
        membership.write_with(&self.storage, &ready)?;
        Ok(self.storage.folder().sync()?)
    }
}
