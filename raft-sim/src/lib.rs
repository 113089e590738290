//! Whole clusters of raftcore nodes in one thread, for tests.
//!
//! [`scenario`] runs text files that contain commands to a cluster, each followed by the expected
//! output. These scenarios show that the core makes the same decisions as etcd's raft. The crate
//! uses only raft-core's public API.
//!
//! [`run`] simulates a group for one random seed, in virtual time and under machine, disk and
//! network faults. The module `check` checks every invariant after every step. The module `swarm`
//! generates a seed's configuration and faults, and `cluster` contains the clock and the event
//! queue. The modules `host` and `app` simulate a node with its application. The module `faults`
//! injects faults, `noise` sends invalid input, and `workload` generates client load. The module
//! `settle` runs the final fault-free phase, in which the group must recover. To apply only the
//! invariant checks to nodes that another program drives, use [`Referee`].

mod app;
mod check;
mod client;
mod cluster;
mod disk;
mod durable_log;
mod explore;
mod faults;
mod forge;
mod host;
mod input;
mod network;
mod noise;
mod observe;
mod random;
mod referee;
mod regressions;
mod run;
mod sabotage;
pub mod scenario;
mod schedule;
mod settle;
mod summary;
mod swarm;
mod threads;
mod workload;

pub use check::Violation;
pub use explore::{Found, Scope, explore};
pub use input::Input;
pub use referee::Referee;
pub use regressions::REGRESSIONS;
pub use run::{Options, Outcome, catch_panics, minimise, run};
pub use sabotage::Sabotage;
pub use schedule::{Replayed, replay, sample, write_sample};
pub use summary::Summary;
pub use swarm::Overrides;
