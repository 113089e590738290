//! The intended differences in behaviour between earlier releases and the current code. Any other
//! difference fails the test.
//!
//! Each release has a file that lists its intended differences and their reasons. The test makes
//! every call on both the release and the current code. Each intended difference has a function
//! that removes the expected mismatch from the two results. After that, the results must be equal.
//! To detect a reverted fix, the test also fails if a difference never occurs, unless it is marked
//! as rare.

mod case;
mod field;
mod founders;
mod past;
mod v0_1_0;
mod v0_1_1;
mod v0_1_2;

pub use case::Case;
pub use past::Past;
pub use v0_1_0::OPTIONS as OPTIONS_OF_0_1_0;
pub use v0_1_2::substitute;

use crate::call::Call;
use crate::pair::Comparison;
use crate::versions::{StorageKind, Version};

/// One intended difference in behaviour between a release and the current code.
pub struct Known {
    pub name: &'static str,
    /// The ways in which this difference appears in call results. The list is empty if `substitute`
    /// cancels the difference out. That function gives the release an altered call, chosen to
    /// produce the current core's result.
    pub effects: &'static [Effect],
    /// Whether this difference is so rare that the test passes even if no seed triggers it.
    pub is_rare: bool,
}

/// A handler for one known difference between the old and the new version. The function looks for
/// the difference in the two versions' results, removes it, and returns whether it was found. If
/// so, `Then` specifies how the comparison continues.
pub type Effect = (fn(&mut Case<'_>) -> bool, Then);

/// How the test continues after it finds a known difference between the old and the new version.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Then {
    /// The call returned different results, but the old and the new node are still in the same
    /// state. The comparison continues.
    Continue,
    /// The old and the new version of the node are in different states. Both are restarted from
    /// their storages.
    StopNode,
    /// Stops both versions of a joining node, and writes the initial members to their storages
    /// before the restart. Without a stored list, each version derives the membership from the log
    /// in its own way. They would then disagree after every restart.
    GiveFounders,
    /// The storages of the old and the new version differ, so the comparison for this seed ends.
    EndSeed,
}

pub fn of(comparison: Comparison) -> impl Iterator<Item = &'static Known> {
    use v0_1_2::{IN_ALL, OF_PROPOSALS, OF_RECOVERY};
    let lists: &[&[Known]] = match (comparison.old, comparison.storage) {
        (Version::V0_1_0, _) => &[v0_1_0::KNOWN, IN_ALL],
        (Version::V0_1_1, StorageKind::Memory) => {
            &[OF_RECOVERY, v0_1_1::IN_CORE, v0_1_1::IN_MEMORY, IN_ALL]
        }
        (Version::V0_1_1, StorageKind::Durable) => {
            &[OF_RECOVERY, v0_1_1::IN_CORE, v0_1_1::IN_LOG, IN_ALL]
        }
        (Version::V0_1_2, _) => &[OF_RECOVERY, OF_PROPOSALS, IN_ALL],
        (Version::Today, _) => &[],
    };
    lists.iter().copied().flatten().chain(founders::KNOWN)
}

/// Rewrites a call's arguments for an old release, to compensate for known differences.
pub fn adapt(release: Version, call: &Call) -> Call {
    let mut call = v0_1_0::adapt(release, call);
    v0_1_2::step_down_by_default(&mut call);
    call
}

const fn known(name: &'static str, effects: &'static [Effect]) -> Known {
    Known { name, effects, is_rare: false }
}

const fn rare(name: &'static str, effects: &'static [Effect]) -> Known {
    Known { name, effects, is_rare: true }
}
