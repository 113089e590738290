//! Whole clusters of raftcore nodes in one thread, for tests.
//!
//! [`scenario`] plays text files: commands to a cluster, each followed by the expected output. They
//! show that the core decides as etcd's raft does. The crate uses only raft-core's public API.
//!
//! [`run`] runs a seed: a group in virtual time, under faults of machines, disks and the network,
//! with every invariant checked after every step (`check`). `swarm` generates a seed's
//! configuration and faults, and `cluster` has the clock and the event queue. `host` and `app` are
//! a node with its application. `faults`, `noise` and `workload` inject faults, invalid input and
//! load, and `settle` is the fault-free phase in which the group must recover. [`Referee`] offers
//! only the invariant checks, for nodes that another program drives.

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
