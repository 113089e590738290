//! Invariant checks: what must hold after every step of the simulation, one topic per file.
//!
//! A check uses only the externally visible behaviour of a node: the calls on it, their results,
//! and the content of its disk. Each check keeps its own history, so it only has to examine what a
//! step has changed. The unit tests show that each check detects a violation.

pub(crate) mod acknowledgements;
pub(crate) mod contract;
pub(crate) mod durability;
pub(crate) mod election;
pub(crate) mod history;
pub(crate) mod lease;
pub(crate) mod liveness;
pub(crate) mod log;
pub(crate) mod membership;
pub(crate) mod progress;
pub(crate) mod reads;
pub(crate) mod storage;

use std::fmt;

/// A violated invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The name of the check.
    pub check: &'static str,
    /// The expected and the actual state.
    pub detail: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.check, self.detail)
    }
}

/// The result of a check.
pub(crate) type Verdict = Result<(), Violation>;

/// Returns a violation unless `holds` is true.
#[inline]
pub(crate) fn ensure(holds: bool, check: &'static str, detail: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err(Violation { check, detail: detail() }) }
}

/// The state of all invariant checks in one simulation run.
#[derive(Debug, Default)]
pub(crate) struct Invariants {
    pub(crate) acknowledgements: acknowledgements::Acknowledgements,
    pub(crate) election: election::Election,
    pub(crate) lease: lease::Lease,
    pub(crate) log: log::Logs,
    pub(crate) membership: membership::Fold,
    pub(crate) progress: progress::Flow,
    pub(crate) reads: reads::Reads,
    pub(crate) storage: storage::HungStorage,
    pub(crate) history: history::History,
}

/// Asserts that the check with this name has failed.
#[cfg(test)]
pub(crate) fn assert_objects(verdict: Verdict, check: &str) {
    match verdict {
        Err(violation) => assert_eq!(violation.check, check, "{violation}"),
        Ok(()) => panic!("nobody objected: {check}"),
    }
}
