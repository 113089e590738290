//! The test support: a [`Member`] that handles the Readies of its node, a [`Group`] of them with a
//! network that can be cut, functions that make messages, and a storage that fails on request.
//!
//! Nothing here is random: a message is delivered in the order in which it was sent.

mod builders;
mod faulty;
mod group;
mod member;

pub(crate) use builders::*;
pub(crate) use faulty::{Call, FaultyStorage, Lie, failure};
pub(crate) use group::Group;
pub(crate) use member::{Member, plain_config};
