//! The `Host` methods that open groups.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::api::group::{Group, converting};
use crate::api::host::Host;
use crate::engine::Ask;
use crate::runtime::calls::Callback;
use crate::runtime::check_members;
use crate::runtime::pending::{Pending, blocking};
use crate::runtime::verifier::schedule::Wish;
use crate::types::error::{Answer, Error, ErrorKind};
use crate::types::lock;
use crate::types::state_machine::StateMachine;

/// Opening a group has no timeout, because `restore` may take arbitrarily long for a large state.
const OPEN_TIMEOUT: Duration = Duration::MAX;

/// A group to open with [`Host::groups`].
pub struct NewGroup {
    id: u64,
    machine: Box<dyn StateMachine>,
    members: Option<BTreeMap<u64, String>>,
    pub(super) wish: Option<Arc<Wish>>,
}

impl NewGroup {
    /// Describes a group to open. Its initial members are
    /// [`Options::members`](crate::Options::members).
    #[must_use]
    pub fn new(id: u64, machine: Box<dyn StateMachine>) -> Self {
        Self { id, machine, members: None, wish: None }
    }

    /// Gives the group its own initial members, with their addresses. The list must be the same on
    /// all listed hosts. A host that is not listed waits until a member adds it. So to move a
    /// group to a host, open it there with a list that lacks that host.
    #[must_use]
    pub fn with_members<A: Into<String>>(
        mut self,
        members: impl IntoIterator<Item = (u64, A)>,
    ) -> Self {
        let trimmed = |(host, address): (u64, A)| (host, address.into().trim().to_owned());
        self.members = Some(members.into_iter().map(trimmed).collect());
        self
    }

    fn check(&self, own: u64, is_network_allowed: bool) -> Result<(), Error> {
        let Some(members) = &self.members else { return Ok(()) };
        check_members(members, own, is_network_allowed)
            .map_err(|cause| Error::misuse(format!("the members of group {}: {cause}", self.id)))
    }
}

impl std::fmt::Debug for NewGroup {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NewGroup")
            .field("id", &self.id)
            .field("members", &self.members)
            .finish_non_exhaustive()
    }
}

impl Host {
    /// Opens a group with its state machine. The call waits until the state is restored, but does
    /// not wait for a leader. A group can be opened even if this host was removed from it: its
    /// [`status`](Group::status) then shows that it has stopped.
    ///
    /// # Errors
    /// [`ErrorKind::CannotContinue`](crate::ErrorKind::CannotContinue) when the stored data cannot
    /// be used, [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) when the group is already open or
    /// its id is zero.
    pub fn group(&self, id: u64, machine: Box<dyn StateMachine>) -> Result<Group, Error> {
        blocking(|| self.group_async(id, machine))
    }

    /// As [`group`](Self::group), without waiting. If the future is dropped, the group is closed
    /// again as soon as it is open.
    pub fn group_async(&self, id: u64, machine: Box<dyn StateMachine>) -> Pending<Group> {
        Pending::of(|callback| self.group_with(id, machine, callback)).undone_by(abandon)
    }

    /// As [`group`](Self::group), with a callback for the result.
    pub fn group_with(&self, id: u64, machine: Box<dyn StateMachine>, callback: Callback<Group>) {
        self.open_group(NewGroup::new(id, machine), callback);
    }

    /// Opens many groups at once, so that they share disk syncs. Returns the groups in the order
    /// given.
    ///
    /// # Errors
    /// Returns the error of the first group that fails to open, as for [`group`](Self::group). The
    /// other groups are then closed again.
    pub fn groups(&self, groups: impl IntoIterator<Item = NewGroup>) -> Result<Vec<Group>, Error> {
        blocking(|| self.groups_async(groups))
    }

    /// As [`groups`](Self::groups), without waiting. If the future is dropped, the groups are
    /// closed again as soon as they are open.
    pub fn groups_async(&self, groups: impl IntoIterator<Item = NewGroup>) -> Pending<Vec<Group>> {
        Pending::of(|callback| self.groups_with(groups, callback))
            .undone_by(|groups| groups.into_iter().for_each(abandon))
    }

    /// As [`groups`](Self::groups), with a callback for the result.
    pub fn groups_with(
        &self,
        groups: impl IntoIterator<Item = NewGroup>,
        callback: Callback<Vec<Group>>,
    ) {
        let groups: Vec<NewGroup> = groups.into_iter().collect();
        let link = self.link();
        let mut ids: Vec<u64> = groups.iter().map(|group| group.id).collect();
        let checked = groups.iter().try_for_each(|it| it.check(link.host, link.is_network_allowed));
        if let Err(error) = checked.and_then(|()| check_ids(&mut ids)) {
            drop(groups);
            return callback(Err(error));
        }
        let ids: Vec<u64> = groups.iter().map(|group| group.id).collect();
        let open = |group, callback| self.open_group(group, callback);
        start_all(groups, open, move |answers| {
            let failed = answers.iter().zip(ids).find_map(|(answer, id)| {
                let error = answer.as_ref().err()?;
                // An error about the id itself names the group already.
                let is_named = error.kind == ErrorKind::Misuse;
                let name = if is_named { String::new() } else { format!("group {id}: ") };
                Some(Error { reason: name + &error.reason, ..error.clone() })
            });
            let opened: Vec<Group> = answers.into_iter().flatten().collect();
            let Some(error) = failed else { return callback(Ok(opened)) };
            let close = |group: Group, done| group.with_timeout(OPEN_TIMEOUT).close_with(done);
            start_all(opened, close, |_| callback(Err(error)));
        });
    }

    fn open_group(&self, new: NewGroup, callback: Callback<Group>) {
        let NewGroup { id, machine, members, wish } = new;
        let link = self.link();
        let group = Group::new(id, Arc::clone(link), link.timeout);
        let members = members.map(Box::new);
        let open = Ask::Open { machine: link.confine_machine(machine), members };
        // If opening fails, the state machine must be dropped before the callback runs. With the
        // option `single_thread`, the state machine is dropped on a dedicated thread. Queue the
        // callback on the same thread, so that it runs after the drop.
        let callback = link.on_single_thread(callback);
        let on_opened = |_| {
            group.link.on_opened(group.id, Arc::clone(&group.is_outdated), wish);
            group
        };
        link.start(id, OPEN_TIMEOUT, open, converting(callback, on_opened));
    }
}

/// Closes a group whose handle never reached the application, so that the group can be opened
/// again.
fn abandon(group: Group) {
    drop(group.close_async());
}

fn check_ids(ids: &mut [u64]) -> Result<(), Error> {
    ids.sort_unstable();
    let twice = ids.windows(2).find(|pair| pair[0] == pair[1]);
    twice.map_or(Ok(()), |pair| Err(Error::misuse(format!("group {} is given twice", pair[0]))))
}

/// Starts an asynchronous operation for each item. When all have finished, `done` gets their
/// results, in the order of the items.
fn start_all<I, T: Send + 'static>(
    items: Vec<I>,
    start: impl Fn(I, Callback<T>),
    done: impl FnOnce(Vec<Answer<T>>) + Send + 'static,
) {
    let count = items.len();
    if count == 0 {
        return done(Vec::new());
    }
    let shared = Arc::new(Mutex::new((BTreeMap::new(), Some(done))));
    for (place, item) in items.into_iter().enumerate() {
        let shared = Arc::clone(&shared);
        let on_answer = move |answer| {
            let mut guard = lock(&shared);
            let (answers, done) = &mut *guard;
            answers.insert(place, answer);
            if let Some(done) = done.take_if(|_| answers.len() == count) {
                let answers = std::mem::take(answers);
                drop(guard);
                done(answers.into_values().collect());
            }
        };
        start(item, Box::new(on_answer));
    }
}
