//! The versions of the library. Each compiles the files of `shared` against its own crates.
#![allow(clippy::duplicate_mod, reason = "the same source is compiled for each version")]

mod today;
mod v9301902;
mod va6b41e6;
mod vd8f9060;

use crate::call::Subject;

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Version {
    V9301902,
    Vd8f9060,
    Va6b41e6,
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
            Self::V9301902 => "9301902",
            Self::Vd8f9060 => "d8f9060",
            Self::Va6b41e6 => "a6b41e6",
            Self::Today => "today",
        }
    }

    pub fn subject(self, storage: StorageKind) -> Box<dyn Subject> {
        match (self, storage) {
            (Self::V9301902, StorageKind::Memory) => v9301902::in_memory(),
            (Self::V9301902, StorageKind::Durable) => panic!("9301902 has no durable log"),
            (Self::Vd8f9060, StorageKind::Memory) => vd8f9060::in_memory(),
            (Self::Vd8f9060, StorageKind::Durable) => vd8f9060::durable(),
            (Self::Va6b41e6, StorageKind::Memory) => va6b41e6::in_memory(),
            (Self::Va6b41e6, StorageKind::Durable) => va6b41e6::durable(),
            (Self::Today, StorageKind::Memory) => today::in_memory(),
            (Self::Today, StorageKind::Durable) => today::durable(),
        }
    }
}
