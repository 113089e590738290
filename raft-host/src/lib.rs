//! Turns a state machine into a replicated service, built on [`raftcore`].
//!
//! The application provides a state machine, a data folder, a host id and the initial members. The
//! host does the rest: the log on disk, the network, elections, snapshots, restarts.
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
//! With the feature `serde`, the module `typed` lets the application use its own types for
//! commands, results and the state. The feature `tracing` adds `Options::trace_events`.
//!
//! Blocking calls also have a form that returns a future, such as [`Group::propose_async`]. These
//! futures work with tokio and any other executor. The host itself runs on its own threads.
//!
//! # Results and errors
//!
//! A successful result means that the command is durable on a quorum and applied on this member. An
//! error's [`ErrorKind`] shows whether the command was not accepted, its outcome is unknown, or
//! this process cannot continue. The host retries a command only if it was certainly not accepted,
//! or if it belongs to a [`Session`].
//!
//! # Parts
//!
//! * The engine holds the logic for all groups of a process. It is deterministic, and has no
//!   sockets, threads or clock. It takes inputs (received bytes, finished jobs), and processes them
//!   in an event loop. It writes and syncs the log itself, through a [`raftcore_log::Folder`]. It
//!   sends new entries before it syncs, so that all members sync in parallel. The simulator runs
//!   the same engine on a simulated disk and network.
//! * The runtime connects the engine to real threads, sockets, TLS and name resolution.
//! * [`testing`] runs the application's state machine on simulated hosts.
//! * [`Host`], [`Group`] and [`Session`] are handles that queue calls for the engine.
//!
//! [`Host::open`] starts these threads for each host:
//!
//! * `raftcore-host` is a pool of 1 to 64 threads. One thread waits for sockets and calls, runs the
//!   engine and syncs the log. That thread also calls state machines and callbacks; if such a call
//!   takes more than a few milliseconds, another thread takes over the engine. Snapshots are saved
//!   and restored on other threads of the pool. A thread ends after ten seconds without work;
//! * `raftcore-single` exists only with [`Options::single_thread`], and then calls all state
//!   machines and callbacks instead of the thread pool;
//! * `raftcore-watch` is the watchdog. It moves the engine to another thread when a state machine
//!   or callback is slow. If the engine hangs on the disk, the watchdog fails calls that time out,
//!   ends the tasks started by [`Group::lead`], and reports the host as not ready. A hung host
//!   sends no heartbeats, so another member takes over leadership;
//! * `raftcore-files` reads old entries, and reads and writes the chunks of snapshot transfers;
//! * `raftcore-sync` starts once syncs take 0.7 ms, and then runs most of them;
//! * `raftcore-events` calls [`Options::on_event`];
//! * `raftcore-control` sleeps until the `raftcore` command-line tool connects, unless
//!   [`Options::control`] is off. Each command of the tool then runs on a thread named
//!   `raftcore-tool`.
//!
//! Some threads are temporary: `raftcore-names` runs for each host name that is being resolved,
//! `raftcore-log` while the log prepares a new file, and `raftcore-backup` for each asynchronous
//! backup.
//!
//! # What is in a folder
//!
//! One [`raftcore_log`] log holds all groups. Group 0 holds the records of the host itself: its id,
//! its incarnation (data folder id, start count and sync count), and the last known incarnations of
//! the other hosts. Group 0 also records whether another host has refused this data folder as an
//! outdated copy. Every other group has its Raft log, its snapshot, and a few small records. These
//! records hold this host's member id, the group's identity, the progress of creating the group,
//! and the failed and skipped commands. They also list the member ids that this host has used
//! before, or has agreed to use next.
#![forbid(unsafe_code)]

// Each module below imports only the modules that are declared before it.

mod types;

#[doc(hidden)]
pub mod engine;

mod runtime;

mod offline;

mod api;

pub mod testing;

#[cfg(feature = "serde")]
pub mod typed;

#[doc(hidden)]
pub use crate::api::binding;
pub use crate::api::group::Group;
pub use crate::api::host::Host;
pub use crate::api::leader_task::Leadership;
pub use crate::api::opening::NewGroup;
pub use crate::api::session::Session;
pub use crate::offline::backup_files::{BackupInfo, check_backup};
#[doc(hidden)]
pub use crate::offline::backup_files::{backup_members, backup_stored_snapshot, has_snapshot};
#[doc(hidden)]
pub use crate::offline::failed_commands as repair;
pub use crate::offline::from_backup::{Restored, restore_backup};
#[doc(hidden)]
pub use crate::offline::from_backup::{
    check_restored_members, restore_backup_on, restore_backups, restore_backups_on,
};
pub use crate::offline::lost_quorum::{
    Recovered, RecoveryAction, RecoveryStep, inspect_survivor, plan_recovery, recover_lost_quorum,
    recover_survivor,
};
#[doc(hidden)]
pub use crate::offline::lost_quorum::{
    RecoveryPlan, Rejoining, inspect_survivor_on, open_survivor, plan_recovery_on,
    recover_lost_quorum_on, recover_survivor_on, report_defect, reporting_hosts,
};
pub use crate::runtime::calls::Callback;
pub use crate::runtime::pending::Pending;
pub use crate::types::error::{Answer, Error, ErrorDetail, ErrorKind};
pub use crate::types::event::Event;
pub use crate::types::histogram::Histogram;
pub use crate::types::metrics::Metrics;
pub use crate::types::options::{FirstStart, OnEvent, Options};
pub use crate::types::state_machine::{ApplyError, At, Frozen, StateMachine};
pub use crate::types::status::{Health, MemberStatus, Status};
pub use crate::types::tls::Tls;
pub use crate::types::verification::Verification;
#[doc(hidden)]
pub use crate::types::{control, paths};

/// Compiles the program in the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
