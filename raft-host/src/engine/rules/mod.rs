//! Rules of a running member. Each rule is a type with its own state. It gets the facts that it
//! needs, and returns what to do; the module `group` collects the facts and does it.
//!
//! A rule cannot reach a member's Raft node or storage, and can only read the host's `Context`.

pub(crate) mod digests;
pub(crate) mod failover;
pub(crate) mod inquiries;
pub(crate) mod invitations;
pub(crate) mod replies;
pub(crate) mod rest;
pub(crate) mod returns;
pub(crate) mod skips;
pub(crate) mod view;
pub(crate) mod waits;
