//! The consensus core of a replicated system: Raft as a deterministic state machine, without I/O,
//! clock or threads, wire-compatible with etcd's raft.
//!
//! The application provides the storage and the network. It creates a [`Node`], feeds it ticks and
//! messages, and handles each [`Ready`]:
//!
//! ```
//! use raftcore::{ConfState, Config, MemoryStorage, Node};
//!
//! // A group of one, so that the example needs no network.
//! let storage = MemoryStorage::with_conf_state(ConfState::with_voters([1]));
//! let mut node = Node::new(&Config::new(1, 42), storage)?;
//! node.campaign()?;
//! let mut applied = Vec::new();
//! let mut proposed = false;
//! while let Some(ready) = node.ready()? {
//!     // 1. Send `ready.messages`: they need not wait for the disk.
//!     // 2. Write the snapshot, entries and hard state to disk (here: to memory).
//!     node.storage_mut().persist(&ready)?;
//!     // 3. Send `ready.messages_after_sync`.
//!     // 4. Apply the committed entries.
//!     for entry in ready.committed.iter() {
//!         if entry.is_conf_change() {
//!             node.apply_conf_change_entry(entry)?;
//!         } else if !entry.data.is_empty() {
//!             applied.push(entry.data.clone());
//!         }
//!     }
//!     // 5. Tell the node that the Ready is done.
//!     node.advance(ready)?;
//!     if !proposed && node.soft_state().leader == Some(node.id()) {
//!         node.propose("hello")?;
//!         proposed = true;
//!     }
//! }
//! assert_eq!(applied, ["hello"]);
//! # Ok::<(), raftcore::Error>(())
//! ```
//!
//! **The contract**: do all the work of a Ready, in the documented order, before you advance it,
//! and never send `messages_after_sync` before the writes are durable. Any other misuse, and any
//! invalid input, returns an [`Error`] whose variant identifies the cause, such as a peer, the
//! caller or the storage.
//!
//! # The modules
//!
//! An incoming message passes through the modules `wire` and `step`. It is then handled in
//! `election`, `replication`, `snapshot`, `proposal`, `reconfiguration`, `read_index` or
//! `transfer`, and the output leaves through [`Ready`]. The modules [`quorum`], [`membership`] and
//! [`progress`] are pure computations that do not depend on the node.
#![forbid(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(
        clippy::panic,
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::indexing_slicing,
        clippy::arithmetic_side_effects
    )
)]
#![cfg_attr(
    test,
    allow(clippy::too_many_lines, reason = "a test is easier to read as one function")
)]

mod config;
mod context;
mod core;
pub mod describe;
mod election;
mod entry;
mod error;
mod event;
mod founding;
mod ids;
mod invariants;
mod log;
pub mod membership;
mod message;
mod metrics;
mod node;
mod pending;
pub mod progress;
mod proposal;
pub mod quorum;
mod read_index;
mod ready;
mod reconfiguration;
mod replication;
mod role;
mod snapshot;
mod state;
mod status;
mod step;
mod transfer;
pub mod wire;

pub use crate::config::{Config, ReadOnly};
pub use crate::context::Context;
pub use crate::core::Observer;
pub use crate::entry::{Entries, Entry, EntryKind};
pub use crate::error::{
    BadConfChange, ConfigError, DecodeError, DropReason, Error, Fault, Misuse, Refusal,
    RefusalKind, ReplaceReason, StorageError,
};
pub use crate::event::{Event, Level, RepeatFilter};
pub use crate::ids::{Index, NodeId, Position, Term};
pub use crate::log::{Coverage, MemoryStorage, Storage, members_known_from};
pub use crate::membership::{
    AnyConfChange, ConfChange, ConfChangeKind, ConfChangeSingle, ConfChangeV2, Membership,
    Transition,
};
pub use crate::message::{
    Append, AppendResponse, Body, CommitPoint, Heartbeat, Message, MessageKind, Rejection,
    VoteRequest, VoteResponse,
};
pub use crate::metrics::{Metrics, RareMetrics};
pub use crate::node::Node;
pub use crate::progress::{Limits, Progress};
pub use crate::proposal::{ConfChangeOutcome, Proposed};
pub use crate::ready::{LocalResponse, Ready, ReadyContents, Reply, StorageAppend, StorageApply};
pub use crate::reconfiguration::AppliedConfChange;
pub use crate::snapshot::SnapshotStatus;
pub use crate::state::{ConfState, HardState, Peer, ReadState, RoleKind, Snapshot, SoftState};
pub use crate::status::{BasicStatus, PeerStatus, Status};
