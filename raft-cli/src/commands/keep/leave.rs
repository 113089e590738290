//! The option `--leave-if-unlisted`, with which a host that the list lacks removes itself while it
//! still runs. The leader refuses a removal that would leave no ready majority.

use std::path::Path;
use std::time::Instant;

use raftcore_host::control::{Call, is_same_address};

use super::PAUSE;
use super::list::{self, List};
use super::status::{self, Group};
use crate::arguments::Arguments;
use crate::running::Running;
use crate::target::Target;
use crate::terminal::{Progress, tell};

/// Returns the groups that the host has left now, and prints why it stays in the others. The wait
/// for the listed hosts gets half of the timeout, and the removal half of what remains.
pub(crate) fn leave_if_unlisted(
    running: &mut Running,
    arguments: &Arguments<'_>,
    path: &Path,
    began: Instant,
) -> Vec<u64> {
    if running.staying().is_empty() {
        return Vec::new();
    }
    let host = match wait_for_listed_hosts(running, arguments, path, began) {
        Ok(host) => host,
        Err(cause) => {
            tell(&format!("This host does not leave: {}: {cause}.", path.display()));
            return Vec::new();
        }
    };
    running.timeout = arguments.timeout().saturating_sub(began.elapsed()) / 2;
    let results = running.call("leaving", &Call::RemoveMember(host), &running.staying());
    if let Some(failure) = results.failure() {
        tell(&format!("This host is not listed, but its removal has failed: {}", failure.message));
    }
    results.done.iter().map(|(group, _)| *group).collect()
}

/// Keeps `running` up to date until the host may leave. Returns the host's id.
fn wait_for_listed_hosts(
    running: &mut Running,
    arguments: &Arguments<'_>,
    path: &Path,
    began: Instant,
) -> Result<u64, String> {
    let host = status::parse(running.groups())?[0].host;
    let patience = arguments.timeout() / 2;
    let pause = PAUSE.min(patience / 2);
    let mut list = read_without(host, path)?;
    let _progress = Progress::start("waiting for the listed hosts", 0);
    loop {
        std::thread::sleep(pause);
        *running = Target::running_within(arguments, patience / 2).map_err(|it| it.message)?;
        let before = std::mem::replace(&mut list, read_without(host, path)?);
        let staying = running.staying();
        let mut groups = status::parse(running.groups())?;
        groups.retain(|group| staying.contains(&group.id));
        // A list that has changed may be half written.
        let checked = match before == list {
            true => groups.iter().try_for_each(|group| check_listed_hosts(group, &list)),
            false => Err("the list is changing".to_owned()),
        };
        if checked.is_ok() || began.elapsed() + pause > patience {
            return checked.map(|()| host);
        }
    }
}

fn read_without(host: u64, path: &Path) -> Result<List, String> {
    match list::read(path)? {
        list if list.is_empty() => Err("the list is empty".to_owned()),
        list if list.contains_key(&host) => Err(format!("host {host} is listed")),
        list => Ok(list),
    }
}

/// Fails unless the listed hosts can take the group over. So it fails for another cluster's list.
pub(super) fn check_listed_hosts(group: &Group, list: &List) -> Result<(), String> {
    let id = group.id;
    for (host, listed) in list {
        // The last entry is the newer one, while a new member replaces the host's old one.
        let cause = match group.members.iter().rfind(|member| member.host == *host) {
            None => "is not a member".to_owned(),
            Some(it) if !is_same_address(&it.address, listed) => {
                format!("is listed at {listed}, but has the address {:?}", it.address)
            }
            Some(it) if it.is_lost => "has lost its disk".to_owned(),
            Some(it) if !it.is_voter && !it.never_votes => "does not vote yet".to_owned(),
            Some(_) => continue,
        };
        return Err(format!("in group {id}, host {host} {cause}"));
    }
    let has_voter = group.members.iter().any(|it| it.is_voter && list.contains_key(&it.host));
    has_voter.then_some(()).ok_or_else(|| format!("in group {id}, no listed host is a voter"))
}
