//! Test helpers: [`Member`] handles the Readies of one node, and [`Group`] connects members through
//! a network that can be partitioned. There are also message builders and a storage that fails on
//! request.
//!
//! The test network is deterministic: it delivers messages in the order in which they were sent.

mod builders;
mod faulty;
mod group;
mod member;

pub(crate) use builders::*;
pub(crate) use faulty::{Call, FaultyStorage, Lie, failure};
pub(crate) use group::Group;
pub(crate) use member::{Member, plain_config};
