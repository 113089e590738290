//! Tests a state machine on simulated hosts: the real engine with a simulated disk and network, in
//! virtual time.
//!
//! ```
//! # use raftcore_host::{ApplyError, At, StateMachine};
//! # use std::io::{self, Read, Write};
//! # #[derive(Default)]
//! # struct Log(Vec<u8>);
//! # impl StateMachine for Log {
//! #     fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
//! #         self.0.extend(command);
//! #         Ok(Vec::new())
//! #     }
//! #     fn save(&self, out: &mut dyn Write) -> io::Result<()> {
//! #         out.write_all(&self.0)
//! #     }
//! #     fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
//! #         self.0.clear();
//! #         from.read_to_end(&mut self.0).map(drop)
//! #     }
//! # }
//! use raftcore_host::testing::{Setup, Simulation};
//!
//! let mut simulation = Simulation::new(&Setup::new(7), |_member| Log::default())?;
//! simulation.run(50, |group, number| drop(group.propose(number.to_string())))?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! After a member applies a command or restores a snapshot, the simulation checks that the member
//! has not diverged. The reference is the first member that applied the same command. The two must
//! have the same command result, state and next timer deadline.
//!
//! # Time
//!
//! Virtual time passes only in the methods of [`Simulation`], and in calls on its groups. Each call
//! runs to completion before the next one starts, even if its caller does not wait. So the same
//! seed and the same calls always reproduce the same behaviour.
//!
//! Unlike other calls, `wait_for_newer` and `watch_leadership` do not advance virtual time. They
//! complete only when a later call advances the time. So in a simulation, use their non-blocking
//! forms, or call them on another thread.

// General modules that any host simulation builds on. The module `parts` re-exports their types,
// and is hidden from the documentation.
mod environment;
mod frozen_digest;
#[doc(hidden)]
mod harness;
#[doc(hidden)]
mod network;
mod observed;
#[doc(hidden)]
mod random;
mod referee;
#[doc(hidden)]
mod world;

// The modules behind `Simulation`, the API for testing applications. They build on the general
// simulation modules, such as `world` and `harness`.
mod cluster;
mod driver;
mod faults;
mod simulation;

pub use self::observed::Subject;
pub use self::referee::Failure;
pub use self::simulation::{Setup, Simulation, Start};

/// Internals exported for this crate's simulator in `tests/sim`. They are not a stable API.
#[doc(hidden)]
pub mod parts {
    pub use super::harness::{Conditions, Harness};
    pub use super::network::{End, Network, address_text};
    pub use super::observed::Observed;
    pub use super::random::Random;
    pub use super::referee::Referee;
    pub use super::world::{FIRST_DATE, MILLIS, SECONDS, SimHost, World};
    pub use crate::runtime::syncs::is_slow_sync;
}
