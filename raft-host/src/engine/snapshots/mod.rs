//! Snapshots: when one is made, what it begins with, and how it travels.

pub(crate) mod budget;
pub(crate) mod header;
pub(crate) mod incoming;
pub(crate) mod outgoing;
pub(crate) mod schedule;
