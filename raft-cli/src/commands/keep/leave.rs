//! The option `--leave-if-unlisted`, with which a host that the list lacks removes itself while it
//! still runs. The leader refuses a removal that would leave no ready majority.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Instant;

use raftcore_host::control::{Call, is_same_address};
use raftcore_host::{Health, Status};

use super::PAUSE;
use super::list::{self, List};
use crate::arguments::Arguments;
use crate::running::Running;
use crate::target::Target;

/// Tries to leave for half of the timeout, and keeps `running` up to date meanwhile. Adds each
/// group that the host leaves to `left`. The error says why it stays in the others.
pub(crate) fn leave_if_unlisted(
    running: &mut Running,
    arguments: &Arguments<'_>,
    path: &Path,
    began: Instant,
    left: &mut BTreeSet<u64>,
) -> Result<(), String> {
    let host = running.status.host;
    let patience = arguments.timeout() / 2;
    let pause = PAUSE.min(patience / 2);
    let mut list = read_without(host, path)?;
    loop {
        std::thread::sleep(pause);
        *running = Target::running_within(arguments, patience / 2).map_err(|it| it.message)?;
        // A call must leave time for the check of the quorum.
        running.timeout = arguments.timeout().saturating_sub(began.elapsed()) / 2;
        let before = std::mem::replace(&mut list, read_without(host, path)?);
        // A list that has changed may be half written.
        let tried = match before == list {
            true => try_to_leave(running, host, &list, left),
            false => Err("the list is changing".to_owned()),
        };
        if tried.is_ok() || began.elapsed() + pause > patience {
            return tried;
        }
    }
}

fn try_to_leave(
    running: &Running,
    host: u64,
    list: &List,
    left: &mut BTreeSet<u64>,
) -> Result<(), String> {
    let staying = running.staying();
    let mut groups = running.groups().to_vec();
    groups.retain(|it| staying.binary_search(&it.group).is_ok());
    let checked = groups.iter().try_for_each(|group| check_listed_hosts(group, list));
    checked.inspect_err(|_| hand_over(running, &groups, list))?;
    let results = running.call("leaving", &Call::RemoveMember(host), &staying);
    left.extend(results.done.iter().map(|(group, _)| group));
    results.failure().map_or(Ok(()), |failure| Err(failure.message))
}

/// Lets a listed voter lead in place of this host, because `members keep` adds and heals hosts only
/// beside a listed leader. The next attempt repeats a transfer that has failed.
fn hand_over(running: &Running, groups: &[Status], list: &List) {
    let led = || groups.iter().filter(|group| group.leader == Some(group.host));
    let successor = led().flat_map(|group| &group.members).find(|it| {
        let is_listed = list.get(&it.host).is_some_and(|at| is_same_address(at, &it.address));
        is_listed && it.is_voter && it.health == Some(Health::Healthy)
    });
    if let Some(successor) = successor {
        let ids: Vec<u64> = led().map(|it| it.group).collect();
        running.call("handing over", &Call::TransferLeadership(successor.host), &ids);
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
pub(super) fn check_listed_hosts(group: &Status, list: &List) -> Result<(), String> {
    let id = group.group;
    if group.member == 0 {
        return Err(format!("this host does not run a member of group {id}"));
    }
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
