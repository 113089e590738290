//! The differences from the releases that are meant. Any other one fails.
//!
//! The file of each release lists them, each with its reason. An entry removes from the two answers
//! only what it explains, and the rest must still be equal. Each entry must also occur, so that the
//! test notices a fix that is lost.

mod case;
mod v9301902;
mod vd8f9060;

pub use case::Case;
pub use v9301902::{OPTIONS as OPTIONS_OF_9301902, adapt};

use crate::pair::Comparison;
use crate::versions::{StorageKind, Version};

/// One reason for which answers differ.
pub struct Known {
    pub name: &'static str,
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
    /// The two storages differ.
    EndSeed,
}

pub fn of(comparison: Comparison) -> impl Iterator<Item = &'static Known> {
    let lists = match (comparison.old, comparison.storage) {
        (Version::V9301902, _) => [v9301902::KNOWN, &[]],
        (Version::Vd8f9060, StorageKind::Memory) => [vd8f9060::IN_CORE, vd8f9060::IN_MEMORY],
        (Version::Vd8f9060, StorageKind::Durable) => [vd8f9060::IN_CORE, vd8f9060::IN_LOG],
        (Version::Today, _) => [&[][..], &[]],
    };
    lists.into_iter().flatten()
}

const fn known(name: &'static str, effects: &'static [Effect]) -> Known {
    Known { name, effects, is_rare: false }
}

const fn rare(name: &'static str, effects: &'static [Effect]) -> Known {
    Known { name, effects, is_rare: true }
}
