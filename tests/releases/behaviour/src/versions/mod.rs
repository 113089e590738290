//! The compared versions of the library. Each version's module compiles the files in `shared`
//! against that version's crates.
#![allow(clippy::duplicate_mod, reason = "the same source is compiled for each version")]

mod today;
mod v0_1_0;
mod v0_1_1;
mod v0_1_2;

use crate::call::Subject;

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Version {
    V0_1_0,
    V0_1_1,
    V0_1_2,
    Today,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum StorageKind {
    Memory,
    /// The durable log, on its simulated disk.
    Durable,
}

impl Version {
    pub fn name(self) -> &'static str {
        match self {
            Self::V0_1_0 => "0.1.0",
            Self::V0_1_1 => "0.1.1",
            Self::V0_1_2 => "0.1.2",
            Self::Today => "today",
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
            (Self::Today, StorageKind::Memory) => today::in_memory(),
            (Self::Today, StorageKind::Durable) => today::durable(),
        }
    }
}
