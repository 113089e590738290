//! The logic of a host, without sockets, threads or a clock: a deterministic state machine for all
//! groups of a process. It writes and syncs through the [`Folder`](raftcore_log::Folder) that it is
//! given.
//!
//! 1. Report inputs: [`Engine::on_accepted`], [`Engine::on_connected`], [`Engine::on_received`],
//!    [`Engine::on_closed`], [`Engine::on_done`]. These methods only queue the input.
//! 2. Call [`Engine::turn`], which processes the inputs and acts through an [`Environment`].
//! 3. Call [`Engine::turn`] again at the time that [`Engine::next_turn`] returns, or when there is
//!    new input.
//!
//! Each turn (event loop iteration) sends new entries before it syncs the log, so that all members
//! sync in parallel. Responses and results that depend on the disk are sent after the sync. A turn
//! visits only the groups that have work.

// Each module below imports only the modules that are declared before it.

pub(crate) mod failure;
mod id_map;
pub(crate) mod ids;

pub(crate) mod formats;

pub(crate) mod buffers;
mod health;
mod queues;
pub(crate) mod replay_file;
mod shared_status;
mod space;
pub(crate) mod state;
mod sync_job;

pub(crate) mod disk;

mod backups;
mod machine;

mod jobs;

mod environment;
mod outbox;

mod peers;

mod membership;
mod snapshots;

mod context;

mod rules;

mod commands;

mod group;

mod host;

#[doc(hidden)]
pub use self::backups::source::BackupSlot;
pub(crate) use self::backups::source::Source;
#[doc(hidden)]
pub use self::backups::stored_groups;
pub(crate) use self::backups::{Opened, Unread, raised_term};
pub(crate) use self::disk::open_group;
pub use self::environment::{Ask, Awaited, Certificate, Environment, Request};
pub(crate) use self::failure::{guarded, panic_text};
pub(crate) use self::formats::command::MAX_REQUEST_ID_BYTES;
pub use self::formats::command::{CommandKind, MAX_COMMAND_BYTES, add_member, session_command};
pub(crate) use self::formats::decision::Decision as LoggedDecision;
pub(crate) use self::formats::records::{GroupRecords, HOST_GROUP, HostRecords, MemberIdentity};
pub(crate) use self::formats::recovery::{Continued, LastRecovery, Unfinished};
pub(crate) use self::formats::repairs::{Failed, Repairs};
pub(crate) use self::formats::verdicts::VerdictRecord;
pub use self::host::Engine;
pub(crate) use self::host::check_host_id;
pub(crate) use self::ids::{Endpoint, FolderId, GroupId, GroupIdentity, HostId, MemberId};
pub use self::jobs::{Done, Job};
pub(crate) use self::machine::Method;
pub(crate) use self::machine::digest::freeze_digest;
#[doc(hidden)]
pub use self::machine::digest::is_digest_abandoned;
pub use self::machine::read::Reader;
pub(crate) use self::shared_status::SharedStatus;
pub(crate) use self::snapshots::header::read as read_snapshot_header;
pub use self::sync_job::SyncJob;
