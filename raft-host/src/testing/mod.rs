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
//! After each command and each `restore`, the simulation compares the result, the state and the
//! next deadline with those of the member that applied the command first.
//!
//! # Time
//!
//! Time passes only in the methods of [`Simulation`], and in calls on its groups. Each call runs to
//! completion before the next one starts, even if its caller does not wait. So the same seed with
//! the same calls gives the same run.
//!
//! The exceptions are `wait_for_newer` and `watch_leadership`: they do not advance time, and
//! complete during a later call. Use their non-blocking forms.

// The building blocks of any host simulation. Their exports in `parts` are hidden from the
// documentation.
mod environment;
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

// The test kit for applications, which is built on the modules above.
mod cluster;
mod driver;
mod faults;
mod simulation;

pub(crate) use self::driver::Port;
pub use self::observed::Subject;
pub use self::referee::Failure;
pub use self::simulation::{Setup, Simulation, Start};

/// For the host's own simulator in `tests/sim`. These parts are unstable.
#[doc(hidden)]
pub mod parts {
    pub use super::harness::{Conditions, Harness};
    pub use super::network::{End, Network, address_text};
    pub use super::observed::Observed;
    pub use super::random::Random;
    pub use super::referee::Referee;
    pub use super::world::{FIRST_DATE, MILLIS, SECONDS, SimHost, World};
}
