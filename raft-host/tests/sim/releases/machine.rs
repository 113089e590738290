//! The state machine of this run. It keeps the numbers of the commands that it has accepted.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};

use raftcore_host::{ApplyError, At, StateMachine};

use crate::history::lock;

/// A release of `apply`. It rejects the commands whose number is a multiple of its own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Program(pub(super) u64);

/// Every program accepts the commands from this number on.
pub(super) const UNDISPUTED: u64 = 1 << 32;

pub(super) type Accepted = BTreeSet<u64>;

/// What a host's state machine shows to the checks, and what it has persisted.
#[derive(Default)]
pub(super) struct Store {
    pub(super) accepted: Accepted,
    pub(super) is_durable: bool,
    database: Option<(Vec<u8>, Accepted)>,
}

pub(super) struct Machine {
    program: Program,
    store: Arc<Mutex<Store>>,
}

impl Machine {
    pub(super) fn new(program: Program, store: &Arc<Mutex<Store>>) -> Self {
        lock(store).accepted.clear();
        Self { program, store: Arc::clone(store) }
    }
}

impl StateMachine for Machine {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        let number = u64::from_le_bytes(*command.first_chunk().unwrap());
        if number < UNDISPUTED && number.is_multiple_of(self.program.0) {
            return Err(ApplyError::rejected(number));
        }
        lock(&self.store).accepted.insert(number);
        // Results may differ between programs.
        Ok(self.program.0.to_le_bytes().into())
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        lock(&self.store).accepted.iter().try_for_each(|it| out.write_all(&it.to_le_bytes()))
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let mut bytes = Vec::new();
        from.read_to_end(&mut bytes)?;
        let numbers = bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes);
        lock(&self.store).accepted = numbers.collect();
        Ok(())
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let mut store = lock(&self.store);
        store.database = store.is_durable.then(|| (mark.to_vec(), store.accepted.clone()));
        Ok(store.is_durable)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut store = lock(&self.store);
        let (mark, accepted) = store.database.clone().unzip();
        store.accepted = accepted.unwrap_or_default();
        Ok(mark)
    }
}
