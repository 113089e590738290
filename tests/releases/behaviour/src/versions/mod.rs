//! The compared versions of the library. Each version's module compiles the files in `shared`
//! against that version's crates.
#![allow(clippy::duplicate_mod, reason = "the same source is compiled for each version")]

mod today;
mod v0_1_0;

use crate::call::Subject;

/// Declares the module of a release that has a core and a durable log. `$encoded` is the file in
/// `shared` with which that release proposes an encoded membership change.
macro_rules! release {
    ($name:ident, $core:ident, $log:ident, $encoded:literal) => {
        #[path = "shared"]
        mod $name {
            mod durable;
            #[path = $encoded]
            mod encoded;
            mod later;
            mod store;
            mod subject;
            mod values;

            use $core as library;
            use $log as log;

            pub use durable::durable;
            pub use store::in_memory;
        }
    };
}

release!(v0_1_1, core_0_1_1, log_0_1_1, "decoded.rs");
release!(v0_1_2, core_0_1_2, log_0_1_2, "encoded.rs");
release!(v0_1_3, core_0_1_3, log_0_1_3, "encoded.rs");
release!(v0_1_4, core_0_1_4, log_0_1_4, "encoded.rs");

/// A version of the library. An older version compares as less.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
pub enum Version {
    V0_1_0,
    V0_1_1,
    V0_1_2,
    V0_1_3,
    V0_1_4,
    Today,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum StorageKind {
    Memory,
    /// The durable log, on its simulated disk.
    Durable,
}

impl Version {
    pub const RELEASES: &[Self] =
        &[Self::V0_1_0, Self::V0_1_1, Self::V0_1_2, Self::V0_1_3, Self::V0_1_4];

    pub fn name(self) -> &'static str {
        match self {
            Self::V0_1_0 => "0.1.0",
            Self::V0_1_1 => "0.1.1",
            Self::V0_1_2 => "0.1.2",
            Self::V0_1_3 => "0.1.3",
            Self::V0_1_4 => "0.1.4",
            Self::Today => "today",
        }
    }

    pub fn storages(self) -> &'static [StorageKind] {
        match self {
            Self::V0_1_0 => &[StorageKind::Memory],
            _ => &[StorageKind::Memory, StorageKind::Durable],
        }
    }

    pub fn subject(self, storage: StorageKind) -> Box<dyn Subject> {
        match (self, storage) {
            (Self::V0_1_0, StorageKind::Memory) => v0_1_0::in_memory(),
            (Self::V0_1_0, StorageKind::Durable) => panic!("0.1.0 has no durable log"),
            (Self::V0_1_1, StorageKind::Memory) => v0_1_1::in_memory(),
            (Self::V0_1_1, StorageKind::Durable) => v0_1_1::durable(),
            (Self::V0_1_2, StorageKind::Memory) => v0_1_2::in_memory(),
            (Self::V0_1_2, StorageKind::Durable) => v0_1_2::durable(),
            (Self::V0_1_3, StorageKind::Memory) => v0_1_3::in_memory(),
            (Self::V0_1_3, StorageKind::Durable) => v0_1_3::durable(),
            (Self::V0_1_4, StorageKind::Memory) => v0_1_4::in_memory(),
            (Self::V0_1_4, StorageKind::Durable) => v0_1_4::durable(),
            (Self::Today, StorageKind::Memory) => today::in_memory(),
            (Self::Today, StorageKind::Durable) => today::durable(),
        }
    }
}
