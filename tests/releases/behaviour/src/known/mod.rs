//! The differences from the releases that are meant. Any other one fails.
//!
//! The file of each release lists them, each with its reason. An entry removes from the two answers
//! only what it explains, and the rest must still be equal. Each entry must also occur, so that the
//! test notices a fix that is lost.

mod case;
mod field;
mod founders;
mod past;
mod v0_1_0;
mod v0_1_2;
mod v0_1_1;

pub use case::Case;
pub use past::Past;
pub use v0_1_0::OPTIONS as OPTIONS_OF_0_1_0;
pub use v0_1_2::substitute;

use crate::call::Call;
use crate::pair::Comparison;
use crate::versions::{StorageKind, Version};

/// One reason for which answers differ.
pub struct Known {
    pub name: &'static str,
    /// None if the release gets another call instead: see `substitute`.
    pub effects: &'static [Effect],
    /// Whether so few seeds reach it that it need not occur.
    pub is_rare: bool,
}

/// The function removes a difference from the answers, and returns whether it was there.
pub type Effect = (fn(&mut Case<'_>) -> bool, Then);

/// What follows a known difference.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Then {
    /// Only the answers differ.
    Continue,
    /// The two nodes are in different states now. Both restart from their storages.
    StopNode,
    /// The same, for a node that has joined. Both storages get the founders' list, which is the
    /// cure, so that the node does not differ again after each restart.
    GiveFounders,
    /// The two storages differ.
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

/// The call as a release gets it.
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
