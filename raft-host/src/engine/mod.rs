//! The host without sockets, threads and clock: a deterministic state machine for all groups of a
//! process. It writes and syncs through the [`Folder`](raftcore_log::Folder) that it is given.
//!
//! 1. Tell it what has happened: [`Engine::on_accepted`], [`Engine::on_connected`],
//!    [`Engine::on_received`], [`Engine::on_closed`], [`Engine::on_done`]. These only take note.
//! 2. Call [`Engine::turn`], which does all that follows, through an [`Environment`].
//! 3. Call it again when [`Engine::next_turn`] says so, or when something has happened.
//!
//! A turn sends what is new before it syncs, so that all members sync at the same time, and tells
//! others and callers what depends on the disk after that. It visits only the groups that have
//! something to do.

// Each module imports only those above it.

mod failure;
mod id_map;
mod ids;

mod formats;

pub(crate) mod buffers;
mod health;
mod pages;
mod shared_status;
mod space;
mod state;
mod turns;

mod disk;

mod backups;
mod machine;
mod replay;

mod jobs;

mod environment;
mod outbox;

mod peers;

mod commands;
mod membership;
mod snapshots;

mod context;

mod group;

mod host;

pub(crate) use self::backups::restore::Target;
#[doc(hidden)]
pub use self::backups::source::BackupSlot;
pub(crate) use self::backups::source::Source;
#[doc(hidden)]
pub use self::backups::stored_groups;
pub(crate) use self::backups::{Opened, Unread, raised_term};
pub(crate) use self::disk::open_group;
pub use self::environment::{Ask, Environment, Operation, OperationKind, Request};
#[doc(hidden)]
pub use self::failure::cure_if_undecodable;
pub(crate) use self::failure::{guarded, panic_text};
pub(crate) use self::formats::command::MAX_REQUEST_ID_BYTES;
pub use self::formats::command::{CommandKind, MAX_COMMAND_BYTES, add_member, session_command};
pub(crate) use self::formats::decision::Decision as LoggedDecision;
pub(crate) use self::formats::records::{GroupRecords, HOST_GROUP, HostRecords, MemberIdentity};
pub(crate) use self::formats::recovery::{Continued, LastRecovery, Unfinished};
pub(crate) use self::formats::repairs::{Failed, Repairs};
pub use self::host::Engine;
pub(crate) use self::host::check_host_id;
pub(crate) use self::ids::{Endpoint, FolderId, GroupId, GroupIdentity, HostId, MemberId};
pub use self::jobs::{Done, Job};
pub use self::machine::read::Reader;
pub(crate) use self::replay::Replay;
pub(crate) use self::shared_status::SharedStatus;
