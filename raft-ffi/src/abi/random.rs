//! Randomness from the operating system.

use std::hash::{BuildHasher, RandomState};

/// Returns a random number. The process id is mixed in because a forked child inherits the keys of
/// `RandomState`, and would otherwise get the same numbers as its parent.
pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(std::process::id())
}
