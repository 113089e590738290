//! Checks that a copy from `freeze_digest` writes the digest of the state that it was taken from.

use std::io;
use std::sync::Mutex;

use super::referee::{Referee, Value};
use crate::engine::{freeze_digest, guarded};
use crate::types::lock;
use crate::types::state_machine::{Frozen, StateMachine};

pub(super) struct FrozenDigest {
    /// The index of the last command before the copy was taken.
    pub(super) index: u64,
    direct: io::Result<Vec<u8>>,
    write: Frozen,
}

impl FrozenDigest {
    /// Returns `None` if the state machine offers no copy.
    pub(super) fn take(machine: &dyn StateMachine, index: u64) -> Option<Self> {
        let write = freeze_digest(machine)?;
        let direct = machine.state_digest().transpose().unwrap_or_else(|| saved(machine));
        Some(Self { index, direct, write })
    }

    /// Runs the copy, and fails the simulation unless it writes the direct digest.
    pub(super) fn check(self, member: u64, referee: &Mutex<Referee>) {
        let Self { index, direct, write } = self;
        let mut frozen = Vec::new();
        let written = guarded(|| write(&mut frozen));
        let written = written.unwrap_or_else(|panic| Err(io::Error::other(panic.to_string())));
        let digests = written.and(direct).map(|direct| (Value::new(&direct), Value::new(&frozen)));
        lock(referee).on_frozen_digest((member, index), digests);
    }
}

/// Returns the bytes that `save` writes.
pub(super) fn saved(machine: &dyn StateMachine) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    machine.save(&mut bytes).map(|()| bytes)
}
