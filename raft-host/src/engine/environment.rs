//! The engine's interface to everything but the disk: the `Environment` trait and the request
//! types.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::BytesMut;

use super::backups::source::BackupSlot;
use super::formats::command::CommandKind;
use super::jobs::{Done, Job};
use super::machine::read::Reader;
use super::sync_job::SyncJob;
use crate::types::error::Answer;
use crate::types::event::Event;
use crate::types::metrics::Metrics;
use crate::types::state_machine::StateMachine;

/// A peer's certificate. The engine keeps it, because the peer's host can get an address later.
pub trait Certificate: std::fmt::Debug + Send {
    /// Whether the certificate is valid for the name or IP address in `address`.
    fn covers(&self, address: &str) -> bool;
}

/// The services that the engine needs besides the disk: network, clocks, callers, and a worker for
/// slow jobs.
pub trait Environment {
    /// The monotonic time since the host was opened.
    fn now(&mut self) -> Duration;

    /// The wall clock, as Unix time. It may jump.
    fn time(&mut self) -> Duration;

    /// Connects to a host. The result is reported through
    /// [`on_connected`](super::Engine::on_connected) or [`on_closed`](super::Engine::on_closed).
    fn dial(&mut self, connection: u64, host: u64, address: &str);

    /// Sends bytes, and removes them from the buffer. Bytes that cannot be sent now stay in the
    /// buffer.
    fn send(&mut self, connection: u64, bytes: &mut BytesMut);

    /// Checks that the peer of a connection has authenticated as the host with these addresses. The
    /// default accepts every peer.
    ///
    /// # Errors
    /// Returns an error message that names the expected and the actual peer if the check fails.
    fn check_identity(&mut self, connection: u64, addresses: &[&str]) -> Result<(), String> {
        let _ = (connection, addresses);
        Ok(())
    }

    /// The certificate of a connection's peer. The default is `None`: peers are not authenticated.
    fn certificate(&mut self, connection: u64) -> Option<Box<dyn Certificate>> {
        let _ = connection;
        None
    }

    /// Reports that the peer of a connection is a raftcore host: its handshake frame has passed all
    /// checks.
    fn on_identified(&mut self, connection: u64) {
        let _ = connection;
    }

    /// Closes a connection once the bytes that `send` has accepted are transmitted. The engine is
    /// not notified when the connection has closed.
    fn close(&mut self, connection: u64);

    /// Moves the application's new calls into `requests`, which is empty.
    fn take_requests(&mut self, requests: &mut Vec<Request>);

    /// Delivers the results of calls, and empties the list. Callers may make new calls immediately.
    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>);

    /// Runs a slow job. File jobs run in the order of submission; state machine jobs may run in
    /// parallel with them. Each result must be passed to [`on_done`](super::Engine::on_done).
    fn run(&mut self, job: Job);

    /// Runs a state machine call that is usually quick: `apply`, `read` or `persist`. The default
    /// implementation runs the call at once. If this method returns `None`, the result must be
    /// passed to [`on_done`](super::Engine::on_done) later.
    fn run_now(&mut self, job: Job) -> Option<Done> {
        Some(job.run())
    }

    /// Whether another thread should run a sync that will take about this long. By default, the
    /// engine runs all syncs itself.
    #[doc(hidden)]
    fn takes_sync(&mut self, _expected: Duration) -> bool {
        false
    }

    /// Starts a sync that `takes_sync` has accepted. It must not wait behind other jobs. Its result
    /// must be passed to [`on_done`](super::Engine::on_done).
    #[doc(hidden)]
    fn run_sync(&mut self, _job: SyncJob) {}

    /// Delivers an event to the application.
    fn event(&mut self, event: Event);

    /// Publishes the status of the groups, and the host's metrics counters.
    fn publish(&mut self, metrics: &Metrics);
}

/// A call that the application makes on the host, such as a proposal or a read.
pub struct Request {
    /// The id of the group.
    pub group: u64,
    /// The number that identifies the call's result; zero if no caller waits for it.
    pub call: u64,
    /// The deadline of the call.
    pub deadline: Duration,
    /// The requested action.
    pub what: Ask,
}

/// The action that a call requests. The variants are documented at the corresponding methods of
/// [`Group`](crate::Group). Every write and read is moved as an `Ask`, so rare variants box what
/// would make it larger.
#[expect(missing_docs)]
pub enum Ask {
    /// Open a group. `members` overrides the initial members in the host's options.
    Open {
        machine: Box<dyn StateMachine>,
        members: Option<Box<BTreeMap<u64, String>>>,
    },
    CloseGroup {
        deletes: bool,
    },
    /// Delete a group unless it runs or waits: see `Host::delete_group`.
    DeleteGroup,
    /// Transfer leadership away from this host in all groups. The call completes when the transfers
    /// are done.
    CloseHost,
    /// An operator's order to found all groups that wait on this host. Its group id is 0. The call
    /// completes when they exist, and the order lapses when the call ends.
    Found,
    Propose(CommandKind, Vec<u8>),
    ProposeOnce {
        id: Box<[u8]>,
        command: Box<[u8]>,
    },
    /// Read from the state machine. The read is linearizable if `min_index` is `None`.
    Read {
        reader: Reader,
        min_index: Option<u64>,
    },
    /// Waits until the member table has every change that was acknowledged before the call.
    CatchUpWithMembers,
    WaitForNewer(u64),
    WatchLeadership(u64),
    /// Give up leadership in this term. The application's leader-only task has ended, because it
    /// failed or because the host stalled.
    Resign {
        term: u64,
        has_failed: bool,
    },
    /// Transfer leadership to the host with this id.
    Transfer(u64),
    WaitUntilVoter(u64),
    WaitUntilAt {
        host: u64,
        address: Box<str>,
        awaited: Awaited,
    },
    WaitUntilSafeToStop,
    HandOver,
    Snapshot,
    Upgrade,
    /// Fails as `Upgrade` would, but proposes nothing.
    CheckUpgrade,
    Verify,
    FailedCommand,
    SkipCommand(u64),
    /// Cancel the call with this number.
    Cancel(u64),
    /// End the call with this number, of whatever kind, unless its command is already proposed.
    Withdraw(u64),
    /// As `Snapshot`, and let no stub replace that snapshot while the slot exists and is empty.
    SnapshotFor(BackupSlot),
    /// Open the stored snapshot, as the last step of a backup.
    OpenSnapshot(BackupSlot),
    /// Verify the stored snapshot, because a backup could not read it.
    CheckSnapshot,
}

const _: () = assert!(size_of::<Ask>() <= 40);

impl Ask {
    /// Opens a group whose initial members are those in the host's options.
    #[must_use]
    pub fn open(machine: Box<dyn StateMachine>) -> Self {
        Self::Open { machine, members: None }
    }

    /// A linearizable read with this query.
    #[must_use]
    pub const fn read(query: Vec<u8>) -> Self {
        Self::Read { reader: Reader::Query(query), min_index: None }
    }
}

/// What `Ask::WaitUntilAt` waits for. While a restored group waits for its hosts, none of them gets
/// its role. It is then enough that the host has accepted, so that a replacement can go on.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Awaited {
    /// The host has its role. A refusal at its address ends the wait.
    Role,
    /// The host has its role. Until then, the host that it replaces may refuse at its address.
    RoleDespiteRefusals,
    /// Like `Role`, but a learner must have the state too. A voter always has it.
    RoleAndState,
    /// Like `Role`, but an acceptance is never enough.
    RoleOnly,
}

impl std::fmt::Debug for Request {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Request")
            .field("group", &self.group)
            .field("call", &self.call)
            .finish_non_exhaustive()
    }
}
