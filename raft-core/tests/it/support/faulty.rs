//! A storage that fails or returns wrong data on request.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::ops::RangeInclusive;

use fastrand::Rng;
use raftcore::{
    ConfState, Entries, Entry, HardState, Index, Membership, MemoryStorage, Snapshot, Storage,
    StorageError, Term,
};

/// The calls that a node makes on its storage.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Call {
    InitialState,
    Entries,
    Term,
    FirstIndex,
    LastIndex,
    Snapshot,
}

impl Call {
    pub(crate) const ALL: [Self; 6] = [
        Self::InitialState,
        Self::Entries,
        Self::Term,
        Self::FirstIndex,
        Self::LastIndex,
        Self::Snapshot,
    ];
}

/// A fault that the storage injects into a call's result.
#[derive(Clone)]
pub(crate) enum Lie {
    Fail(StorageError),
    /// Modifies the entries that the storage returns.
    Entries(fn(Vec<Entry>) -> Vec<Entry>),
    /// The storage returns this number in place of the correct term or index.
    Number(u64),
    Snapshot(fn(Snapshot) -> Snapshot),
}

struct Rule {
    call: Call,
    /// The number of calls to the storage method `call` that return a correct result before the
    /// fault is injected.
    after: usize,
    /// The number of calls to the storage method `call` that return the injected fault.
    times: usize,
    lie: Lie,
}

/// A [`MemoryStorage`] that returns wrong results on request.
#[derive(Default)]
pub(crate) struct FaultyStorage {
    pub(crate) inner: MemoryStorage,
    /// The number of calls that have read entries.
    pub(crate) reads: Cell<usize>,
    rules: RefCell<Vec<Rule>>,
    /// The percentage of storage calls that fail, and the random number generator that picks those
    /// calls.
    flaky: RefCell<Option<(u64, Rng)>>,
}

impl FaultyStorage {
    pub(crate) fn new(inner: MemoryStorage) -> Self {
        Self { inner, ..Self::default() }
    }

    /// Makes `percent` per cent of all later storage calls fail, chosen at random.
    pub(crate) fn make_flaky(&self, percent: u64, seed: u64) {
        self.flaky.replace(Some((percent, Rng::with_seed(seed))));
    }

    /// Makes every later call of this kind fail.
    pub(crate) fn break_down(&self, call: Call) {
        self.lie(call, 0, usize::MAX, Lie::Fail(failure()));
    }

    /// Schedules the fault `lie` for the storage method `call`. The method first succeeds `after`
    /// times. The fault then affects its next `times` calls.
    pub(crate) fn lie(&self, call: Call, after: usize, times: usize, lie: Lie) {
        self.rules.borrow_mut().push(Rule { call, after, times, lie });
    }

    /// Removes all injected faults, so that later storage calls return correct results.
    pub(crate) fn repair(&self) {
        self.rules.borrow_mut().clear();
        self.flaky.take();
    }

    fn order(&self, call: Call) -> Option<Lie> {
        if let Some((percent, random)) = &mut *self.flaky.borrow_mut()
            && random.u64(..100) < *percent
        {
            return Some(Lie::Fail(failure()));
        }
        let mut rules = self.rules.borrow_mut();
        let rule = rules.iter_mut().find(|rule| rule.call == call && rule.times > 0)?;
        if rule.after > 0 {
            rule.after -= 1;
            return None;
        }
        rule.times -= 1;
        Some(rule.lie.clone())
    }

    fn number(&self, call: Call, honest: Result<u64, StorageError>) -> Result<u64, StorageError> {
        match self.order(call) {
            Some(Lie::Fail(error)) => Err(error),
            Some(Lie::Number(number)) => Ok(number),
            _ => honest,
        }
    }
}

/// The error of a broken storage.
pub(crate) fn failure() -> StorageError {
    StorageError::failed("injected disk failure")
}

/// Omits the scheduled faults, which are not part of the log's state.
impl fmt::Debug for FaultyStorage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt(f)
    }
}

impl Storage for FaultyStorage {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        match self.order(Call::InitialState) {
            Some(Lie::Fail(error)) => Err(error),
            _ => self.inner.initial_state(),
        }
    }

    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        self.inner.membership_index()
    }

    fn before_start(&mut self, membership_index: Index) {
        self.inner.before_start(membership_index);
    }

    fn on_start(&mut self, membership_index: Index) {
        self.inner.on_start(membership_index);
    }

    fn on_membership(&mut self, membership: &Membership, cause: RangeInclusive<Index>) {
        self.inner.on_membership(membership, cause);
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        self.reads.set(self.reads.get() + 1);
        let honest = || self.inner.entries(low, high, max_bytes);
        match self.order(Call::Entries) {
            Some(Lie::Fail(error)) => Err(error),
            Some(Lie::Entries(change)) => {
                Ok(change(honest()?.iter().cloned().collect()).into_iter().collect())
            }
            _ => honest(),
        }
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        self.number(Call::Term, self.inner.term(index).map(|term| term.0)).map(Term)
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        self.number(Call::FirstIndex, self.inner.first_index().map(|index| index.0)).map(Index)
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        self.number(Call::LastIndex, self.inner.last_index().map(|index| index.0)).map(Index)
    }

    fn snapshot(&self) -> Result<Snapshot, StorageError> {
        match self.order(Call::Snapshot) {
            Some(Lie::Fail(error)) => Err(error),
            Some(Lie::Snapshot(change)) => self.inner.snapshot().map(change),
            _ => self.inner.snapshot(),
        }
    }
}
