//! Opening typed groups.

use std::fmt;
use std::sync::{Arc, Mutex, Weak};

use super::group::Group;
use super::machine::{Adapter, StateMachine};
use crate::api::host::Host;
use crate::types::error::Error;

/// Describes a group with a typed state machine. Pass it to [`Host::typed_groups`] to open it.
pub struct NewGroup<S> {
    group: crate::NewGroup,
    state: Weak<Mutex<S>>,
}

impl<S: StateMachine> NewGroup<S> {
    /// Describes a group to open. `state` is the state machine's initial state, before the first
    /// command.
    pub fn new(id: u64, state: S) -> Self {
        let shared = Arc::new(Mutex::new(state));
        let state = Arc::downgrade(&shared);
        Self { group: crate::NewGroup::new(id, Box::new(Adapter(shared))), state }
    }

    /// Gives the group its own initial members. See [`crate::NewGroup::with_members`].
    #[must_use]
    pub fn with_members<A: Into<String>>(
        self,
        members: impl IntoIterator<Item = (u64, A)>,
    ) -> Self {
        Self { group: self.group.with_members(members), ..self }
    }
}

impl<S> fmt::Debug for NewGroup<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.group.fmt(f)
    }
}

impl Host {
    /// Opens a group like [`group`](Self::group), but with a typed state machine. `state` is the
    /// initial state, before the first command.
    ///
    /// # Errors
    /// Fails with the same errors as [`group`](Self::group).
    pub fn typed_group<S: StateMachine>(&self, id: u64, state: S) -> Result<Group<S>, Error> {
        Ok(self.typed_groups([NewGroup::new(id, state)])?.remove(0))
    }

    /// As [`group_async`](Self::group_async), for a typed state machine.
    pub fn typed_group_async<S: StateMachine>(
        &self,
        id: u64,
        state: S,
    ) -> impl Future<Output = Result<Group<S>, Error>> + Send + use<S> {
        let groups = self.typed_groups_async(vec![NewGroup::new(id, state)]);
        async { Ok(groups.await?.remove(0)) }
    }

    /// As [`groups`](Self::groups), for typed state machines.
    ///
    /// # Errors
    /// Fails with the same errors as [`groups`](Self::groups).
    pub fn typed_groups<S: StateMachine>(
        &self,
        groups: impl IntoIterator<Item = NewGroup<S>>,
    ) -> Result<Vec<Group<S>>, Error> {
        let (groups, states): (Vec<_>, _) =
            groups.into_iter().map(|new| (new.group, new.state)).unzip();
        Ok(join(self.groups(groups)?, states))
    }

    /// Like [`typed_groups`](Self::typed_groups), but returns a future. If the future is dropped,
    /// the groups are closed again as soon as they are open.
    pub fn typed_groups_async<S: StateMachine>(
        &self,
        groups: Vec<NewGroup<S>>,
    ) -> impl Future<Output = Result<Vec<Group<S>>, Error>> + Send + use<S> {
        let (groups, states): (Vec<_>, _) =
            groups.into_iter().map(|new| (new.group, new.state)).unzip();
        let groups = self.groups_async(groups);
        async { Ok(join(groups.await?, states)) }
    }
}

fn join<S: StateMachine>(groups: Vec<crate::Group>, states: Vec<Weak<Mutex<S>>>) -> Vec<Group<S>> {
    groups.into_iter().zip(states).map(|(group, state)| Group::new(group, state)).collect()
}
