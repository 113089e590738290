//! The C representations of Raft values, and their conversion to and from the core's Rust types.

pub mod config;
pub mod entry;
pub(crate) mod kept_payload;
pub mod membership;
pub mod message;
mod message_kind;
pub mod snapshot;
