//! Resources that the groups of a host share, and wait for in a queue.

pub(crate) mod pages;
pub(crate) mod permits;
