//! A replicated service from a state machine, on [`raftcore`].
//!
//! A program gives a state machine, a folder, its id and the first members. The host does the rest:
//! the log on disk, the network, elections, snapshots, restarts.
//!
//! ```
//! use raftcore_host::{ApplyError, At, Host, Options, StateMachine};
//! use std::io::{self, Read, Write};
//!
//! #[derive(Default)]
//! struct Sum(u64);
//!
//! impl StateMachine for Sum {
//!     fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
//!         self.0 += command.len() as u64;
//!         Ok(self.0.to_string().into())
//!     }
//!     fn read(&self, _query: &[u8]) -> Vec<u8> {
//!         self.0.to_string().into()
//!     }
//!     fn save(&self, out: &mut dyn Write) -> io::Result<()> {
//!         out.write_all(&self.0.to_le_bytes())
//!     }
//!     fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
//!         let mut bytes = [0; 8];
//!         from.read_exact(&mut bytes)?;
//!         self.0 = u64::from_le_bytes(bytes);
//!         Ok(())
//!     }
//! }
//!
//! # let folder = std::env::temp_dir().join(format!("raftcore-host-doc-{}", std::process::id()));
//! // A group of one. With three members, each of three processes opens its own host.
//! let host = Host::open(&folder, &Options::new(1, [(1, "127.0.0.1:0")]))?;
//! let sum = host.group(1, Box::new(Sum::default()))?;
//! assert_eq!(sum.propose("four")?, b"4");
//! assert_eq!(sum.read("")?, b"4");
//! host.close();
//! # std::fs::remove_dir_all(&folder)?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Answers
//!
//! A result means that the command is durable on a quorum and applied on this member. An error has
//! an [`ErrorKind`], which says whether the command was not accepted, whether its outcome is
//! unknown, or whether this process cannot continue. The host repeats only what was certainly not
//! accepted, and what belongs to a [`Session`].
//!
//! # Parts
//!
//! * `engine` is the host without disk, sockets and clock: a deterministic state machine for all
//!   groups of a process. What happens (received bytes, calls, finished jobs) comes in by its
//!   methods, and [`engine::Engine::turn`] does what follows. It reaches the outside through two
//!   traits: the disk of [`raftcore_log`], and [`engine::Environment`] for network, clock and
//!   callers. The simulator runs whole hosts on its own versions of both.
//! * `runtime` is a thin layer around it: one thread that waits for sockets and calls, and runs the
//!   engine. It sends what is new before it syncs, so that all members sync at the same time.
//! * [`Host`], [`Group`] and [`Session`] are handles that pass calls on to that thread.
//!
//! Each host has five threads from [`Host::open`] on:
//!
//! * `raftcore-host` runs the engine and the state machines;
//! * `raftcore-states` saves and restores state machines;
//! * `raftcore-files` reads old entries, and the parts of snapshots that travel;
//! * `raftcore-names` resolves host names;
//! * `raftcore-watch` calls [`Options::on_event`], and answers calls whose time is over while the
//!   first thread hangs in the disk or in a state machine. A host whose disk hangs sends no
//!   heartbeats, so that another member takes over.
//!
//! A sixth, `raftcore-log`, runs while the log prepares a new file.
//!
//! # What is in a folder
//!
//! One log of [`raftcore_log`] for all groups. Group 0 of it belongs to the host itself: how often
//! it was started, and under which folder and start each other host was last seen. Each group has
//! its Raft log, its snapshot, and small records: its member number, its identity, and whether its
//! founders have confirmed this folder.
#![forbid(unsafe_code)]

mod calls;
mod codec;
pub mod engine;
mod error;
mod event;
mod group;
mod host;
mod metrics;
mod options;
mod pending;
mod recover;
mod runtime;
mod session;
mod state_machine;
mod status;

pub use crate::calls::{Answer, Callback};
pub use crate::error::{Error, ErrorKind};
pub use crate::event::Event;
pub use crate::group::Group;
pub use crate::host::Host;
pub use crate::metrics::Metrics;
pub use crate::options::{OnEvent, Options};
pub use crate::pending::Pending;
pub use crate::recover::{Recovered, recover_lost_quorum};
pub use crate::runtime::Tls;
pub use crate::session::Session;
pub use crate::state_machine::{ApplyError, At, Frozen, StateMachine};
pub use crate::status::{MemberStatus, Status};

/// The program in the README compiles.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
