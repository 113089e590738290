//! The C API of the host, which turns a state machine into a replicated service.

pub mod answer;
pub mod backups;
pub mod binding;
pub mod event;
pub mod failures;
pub mod group;
pub mod group_status;
mod last_call;
pub mod leadership;
pub mod lifecycle;
pub mod machine;
pub mod maintenance;
pub mod many_groups;
pub mod members;
pub mod options;
pub mod reads;
pub mod repairs;
pub mod session;
pub mod simulation;
pub mod streams;
pub mod survivors;
mod threads;
pub mod upgrades;
