//! The Python classes of the Raft core: `RawNode`, its value types and its storages. This module
//! does not depend on the host.

pub(crate) mod conf_change;
pub(crate) mod config;
pub(crate) mod durable;
pub(crate) mod entry;
pub(crate) mod folder;
pub(crate) mod invariants;
mod log;
mod memberships;
pub(crate) mod message;
pub(crate) mod node;
pub(crate) mod ready;
pub(crate) mod snapshot;
pub(crate) mod snapshot_file;
pub(crate) mod status;
pub(crate) mod storage;
pub(crate) mod values;
mod watch;
mod write_order;
