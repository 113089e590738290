//! Snapshots: their schedule, their header, and their transfer between hosts.

pub(crate) mod header;
pub(crate) mod holds;
pub(crate) mod incoming;
pub(crate) mod next;
pub(crate) mod outgoing;
pub(crate) mod schedule;
mod stagger;
