//! Keeps the application's state machine alive until its frozen copies have been written or
//! dropped. A copy may be a view into the state machine's database, such as a snapshot of RocksDB,
//! and a group can close at any time.

use std::io::{self, Write};
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, Mutex};

use super::digest::freeze_digest;
use crate::types::lock;
use crate::types::state_machine::{Frozen, StateMachine};

/// Takes the state machine when the host is done with it. Its last holder drops the state machine.
type Keeper = Arc<Mutex<Option<Box<dyn StateMachine>>>>;

pub(super) struct Program {
    /// `None` only while this is dropped.
    machine: Option<Box<dyn StateMachine>>,
    keeper: Keeper,
}

/// The fields are dropped in this order.
struct FrozenCopy {
    write: Frozen,
    _keeper: Keeper,
}

impl FrozenCopy {
    fn write(self, out: &mut dyn Write) -> io::Result<()> {
        (self.write)(out)
    }
}

impl Program {
    pub(super) fn new(machine: Box<dyn StateMachine>) -> Self {
        Self { machine: Some(machine), keeper: Keeper::default() }
    }

    pub(super) fn frozen_copy(&self) -> Option<Frozen> {
        self.freeze().map(|write| self.kept_alive_by(write))
    }

    pub(super) fn frozen_digest(&self) -> Option<Frozen> {
        freeze_digest(&**self).map(|write| self.kept_alive_by(write))
    }

    fn kept_alive_by(&self, write: Frozen) -> Frozen {
        let copy = FrozenCopy { write, _keeper: Arc::clone(&self.keeper) };
        Box::new(move |out| copy.write(out))
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        *lock(&self.keeper) = self.machine.take();
    }
}

impl Deref for Program {
    type Target = dyn StateMachine;

    fn deref(&self) -> &Self::Target {
        self.machine.as_deref().expect("the state machine should be present until it is dropped")
    }
}

impl DerefMut for Program {
    fn deref_mut(&mut self) -> &mut Self::Target {
        let machine = self.machine.as_deref_mut();
        machine.expect("the state machine should be present until it is dropped")
    }
}
