//! The intended differences from the releases. Any other difference fails the test.
//!
//! Each release's file lists the differences with their reasons. A listed difference removes from
//! the two results only the part that it explains, and the rest must still be equal. Each listed
//! difference must also occur, so that the test notices a lost fix.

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

/// One intended difference between a release and this tree.
pub struct Known {
    pub name: &'static str,
    /// How the difference shows in the results. Empty if the release receives a different call
    /// instead: see `substitute`.
    pub effects: &'static [Effect],
    /// Whether the difference is so rare that a run need not reach it.
    pub is_rare: bool,
}

/// A function that removes a difference from the two results and returns whether it was there, and
/// how the comparison continues afterwards.
pub type Effect = (fn(&mut Case<'_>) -> bool, Then);

/// How the comparison continues after a known difference.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Then {
    /// Only the results differ, and not the nodes' states, so the run continues.
    Continue,
    /// The two nodes are in different states now. Both restart from their storages.
    StopNode,
    /// Like `StopNode`, for a node that has joined. Both storages also get the list of initial
    /// members, so that the node does not differ again after each restart.
    GiveFounders,
    /// The two storages differ, so the run of this seed ends.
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

/// Adapts a call to what the release expects.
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
