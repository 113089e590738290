//! Defines `Engine`: all groups of a host, and the inputs that wait for the next iteration of the
//! event loop.

mod balance;
mod closing;
mod founding;
mod groups;
mod inputs;
mod invariants;
mod requests;
mod space;
mod syncs;
mod turn;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use raftcore_log::Folder;

use super::backups::stored_groups;
use super::context::{Context, Settings};
use super::disk::Disk;
use super::environment::Request;
use super::failure::Failure;
use super::formats::cluster_hashes::ClusterHashes;
use super::formats::command::MAX_METADATA_BYTES;
use super::group::Running;
use super::ids::{ConnectionId, GroupId, HostId, mix};
use super::jobs::Done;
use super::membership::orders::Orders;
use super::peers::directory::Directory;
use super::peers::handshake::Local;
use super::peers::known::Known;
use super::peers::{Clocks, Peers};
use super::queues::pages::Pages;
use super::shared_status::SharedStatus;
use super::snapshots::incoming::Incoming;
use crate::engine::replay_file::ReplayFile;
use crate::types::error::Error;
use crate::types::event::Event;
use crate::types::options::{FirstStart, Options};
use balance::Balance;
use closing::Closing;
use groups::Groups;

/// The longest name of a cluster, in bytes.
const MAX_CLUSTER_BYTES: usize = 255;
/// The largest allowed `max_request_bytes`. That option limits the table of request ids, which
/// deduplicates commands and is stored in the snapshot header.
const MAX_REQUEST_BYTES: u64 = 1 << 30;
/// The shortest founding wait on a network. TCP repeats a lost SYN only after a second, however
/// short the election timeout is.
const MIN_FOUNDING_WAIT: Duration = Duration::from_millis(2500);

/// The logic of a host, without sockets, threads or a clock.
pub struct Engine {
    context: Context,
    groups: Groups,
    /// The groups that are queued to be opened.
    to_open: VecDeque<GroupId>,
    balance: Balance,
    incoming: Incoming,
    inputs: Inputs,
    deadlines: Deadlines,
    /// The hosts whose wall clock differs from this host's, each with the time when the difference
    /// was first seen.
    skewed: BTreeMap<HostId, Duration>,
    closing: Option<Closing>,
    /// Why the whole host has stopped, if it has.
    stopped: Option<String>,
}

/// The inputs that have arrived since the last iteration of the event loop.
#[derive(Default)]
struct Inputs {
    /// Connections that were accepted, or have received bytes.
    received: Vec<ConnectionId>,
    closed: Vec<(ConnectionId, String)>,
    /// Those of `closed` that are dials to an address at which nothing listens.
    refused: Vec<ConnectionId>,
    done: Vec<Done>,
    /// Whether a job's result has been handled since the last event loop iteration ended. The
    /// result may have created more work, so another iteration is needed.
    has_late_results: bool,
    /// How many calls with a caller the engine has taken so far. Only the invariants need this.
    calls: u64,
    requests: Vec<Request>,
}

#[derive(Default)]
struct Deadlines {
    tick: Duration,
    /// The next time to write the other hosts' epochs to disk. An epoch counts the disk syncs of a
    /// data folder. A host that restarts with a lower epoch than the stored one runs on an old
    /// copy.
    store_epochs: Duration,
    next_chunk: Option<Duration>,
    /// When to dial again after a connection has closed. A failover waits for that dial, and often
    /// for a second one: a process that is ending may still accept the first.
    dial: Option<Duration>,
    /// The earliest time to retry a sync that failed for lack of space.
    retry_sync: Duration,
    /// The disk counts as full until this time.
    space_is_back: Duration,
    /// When to delete the old log files that are kept for reuse. Every measurement of disk usage
    /// postpones this deadline. A growing log keeps triggering measurements, so the deadline passes
    /// only once the log is idle.
    free_spare_files: Option<Duration>,
    /// How long an initial member waits before it creates a group. If the group already exists, its
    /// members can connect during the wait. The event loop converts this duration to the deadline
    /// `founding_wait_ends` when it first reads the clock.
    founding_wait: Option<Duration>,
}

pub(crate) fn check_host_id(id: u64) -> Result<(), Error> {
    if HostId(id).is_valid() {
        Ok(())
    } else {
        Err(Error::misuse("a host's id must be above zero and below 2^63"))
    }
}

fn check_options(options: &Options) -> Result<(), Error> {
    options.members.keys().chain([&options.id]).try_for_each(|id| check_host_id(*id))?;
    if let Some(id) = options.preferred_leaders.iter().find(|id| !HostId(**id).is_valid()) {
        return Err(Error::misuse(format!(
            "`preferred_leaders` lists {id}, but a host's id must be above zero and below 2^63"
        )));
    }
    if options.election_timeout < Duration::from_millis(10) {
        return Err(Error::misuse("the election timeout is below 10 ms, the minimum"));
    }
    if options.election_timeout > Duration::from_millis(u32::MAX.into()) {
        return Err(Error::misuse("the election timeout is above 49 days, the maximum"));
    }
    if options.metadata.len() > MAX_METADATA_BYTES {
        let len = options.metadata.len();
        return Err(Error::misuse(format!(
            "`metadata` has {len} bytes; {MAX_METADATA_BYTES} is the limit"
        )));
    }
    if !(1..=MAX_REQUEST_BYTES).contains(&options.max_request_bytes) {
        return Err(Error::misuse("`max_request_bytes` must be above zero and at most 1 GiB"));
    }
    if options.request_window.is_zero() {
        return Err(Error::misuse("`request_window` must be above zero"));
    }
    if options.verify_interval == Some(Duration::ZERO) {
        return Err(Error::misuse("`verify_interval` must be above zero"));
    }
    if options
        .cluster
        .as_ref()
        .is_some_and(|name| name.is_empty() || name.len() > MAX_CLUSTER_BYTES)
    {
        return Err(Error::misuse(format!(
            "the name of a cluster must have 1 to {MAX_CLUSTER_BYTES} bytes"
        )));
    }
    Ok(())
}

/// How long an initial member waits before it creates a new group. The group may already exist, and
/// the wait gives its members time to connect. Returns `None` if the options show that no member
/// of an existing group can know this host's address, or say that a cluster on one machine is new.
///
/// An initial member with an empty disk cannot tell whether this is its first start or it has lost
/// its disk. So it waits in case an existing group contacts it. The wait is long enough for the
/// other members to redial and complete a handshake. All groups share one wait, which begins when
/// the host starts. `address` is the address that the host advertises.
fn founding_wait(options: &Options, address: &str) -> Option<Duration> {
    let listen = options.listen_address();
    let is_port_random =
        options.address.is_none() && listen.is_some_and(|address| address.trim().ends_with(":0"));
    let is_on_loopback = options.is_on_loopback(address);
    if is_port_random || options.first_start == FirstStart::Found && is_on_loopback {
        return None;
    }
    let wait = options.election_timeout * 5 / 2;
    Some(if is_on_loopback { wait } else { wait.max(MIN_FOUNDING_WAIT) })
}

impl Engine {
    /// Starts a host on a data folder. `address` is the address that this host advertises to its
    /// peers. If it is empty, each group keeps the address that it has stored for this host. `seed`
    /// is a random number that must differ for each start.
    ///
    /// # Errors
    /// Fails if the log returns an error or the options are invalid. Also fails if the data folder
    /// belongs to another host, or another host has refused it as an old copy.
    pub fn new(options: &Options, folder: Folder, address: &str, seed: u64) -> Result<Self, Error> {
        check_options(options)?;
        let host = HostId(options.id);
        let (disk, stored) = Disk::open(folder, options, address, mix(seed))
            .map_err(|failure| Error::from(&failure))?;
        let founding_wait = founding_wait(options, address);
        let given = options.members.iter().filter(|(id, _)| **id != options.id);
        let directory = Directory::new(given.map(|(id, address)| (HostId(*id), address.clone())));
        let cluster = options.cluster.clone();
        let local =
            Local { host, incarnation: disk.incarnation(), cluster, groups: stored.identities };
        let mut peers =
            Peers::new(local, directory, Known::new(stored.others), options.election_timeout);
        peers.is_joining = peers.local.groups.is_empty() && !options.founds(&options.members);
        let is_waived = options.first_start != FirstStart::Auto || options.is_on_loopback(address);
        let address = Some(address.to_owned()).filter(|address| !address.is_empty());
        let context = Context {
            settings: Settings {
                options: options.clone(),
                address,
                hashes: Arc::new(ClusterHashes::of(options)),
                founding_wait_ends: None,
            },
            clocks: Clocks::default(),
            replay: None,
            disk,
            peers,
            orders: Orders::new(is_waived, stored.is_founder),
            snapshots: Default::default(),
            saves: Default::default(),
            restores: Default::default(),
            deliveries: Default::default(),
            pages: Pages::new(options),
            led: BTreeSet::new(),
            is_closing: false,
            backlog_bytes: 0,
            resumed: None,
            out: Default::default(),
            spare_ready: None,
            after_sync: Vec::new(),
            have_members_changed: false,
            seed,
            system_random: None,
        };
        for group in stored_groups(&context.disk.folder) {
            context.out.shared_status.set_stored(group, true);
        }
        Ok(Self {
            context,
            groups: Groups::default(),
            to_open: VecDeque::new(),
            balance: Balance::default(),
            incoming: Incoming::default(),
            inputs: Inputs::default(),
            deadlines: Deadlines { founding_wait, ..Deadlines::default() },
            skewed: BTreeMap::new(),
            closing: None,
            stopped: None,
        })
    }

    /// Keeps a replay file in `folder`. After a crash, that file identifies the command that
    /// crashed the process. Call this method before any group is opened.
    #[doc(hidden)]
    pub fn keep_replay_file(&mut self, folder: &Path) {
        let start = self.context.disk.incarnation().start;
        self.context.replay = ReplayFile::open(folder, start).map(Arc::new);
    }

    /// Takes the groups' secrets from `random`, instead of deriving them from the engine's seed.
    pub(crate) fn use_system_random(&mut self, random: fn() -> std::io::Result<u128>) {
        self.context.system_random = Some(random);
    }

    /// Reports an accepted connection to the engine. Returns the id that the engine assigns to the
    /// connection.
    pub fn on_accepted(&mut self) -> u64 {
        let connection = self.context.peers.on_accepted(self.context.now());
        // The clock is that of the last turn, which a pause may have left far behind. So let the
        // next turn count the connection as heard, or it could close it as silent at once.
        self.inputs.received.push(connection);
        connection.0
    }

    /// Reports that a dialed connection is established.
    pub fn on_connected(&mut self, connection: u64) {
        self.context.peers.on_connected(ConnectionId(connection), self.context.clocks);
    }

    /// Reports bytes received on a connection.
    pub fn on_received(&mut self, connection: u64, bytes: &[u8]) {
        let connection = ConnectionId(connection);
        self.context.peers.on_received(connection, bytes);
        if self.inputs.received.last() != Some(&connection) {
            self.inputs.received.push(connection);
        }
    }

    /// Reports that a connection was closed, or could not be established.
    pub fn on_closed(&mut self, connection: u64, reason: &str) {
        self.inputs.closed.push((ConnectionId(connection), reason.to_owned()));
    }

    /// Reports that nothing listens at the address of a dial. Call `on_closed` as well.
    pub(crate) fn on_refused(&mut self, connection: u64) {
        self.inputs.refused.push(ConnectionId(connection));
    }

    /// Reports the result of a job that the engine gave its `Environment` to run.
    pub fn on_done(&mut self, done: Done) {
        self.inputs.done.push(done);
    }

    /// The reason why the whole host has stopped, or `None` if it has not.
    #[must_use]
    pub fn stopped(&self) -> Option<&str> {
        self.stopped.as_deref()
    }

    /// A shared handle to the group statuses and counters, for an `Environment` that reads them
    /// directly instead of receiving copies.
    pub(crate) fn shared_status(&self) -> SharedStatus {
        self.context.out.shared_status.clone()
    }

    /// Calls `act` for each running group that is active in this iteration of the event loop.
    fn each_active(&mut self, act: impl Fn(&mut Running, &mut Context) -> Result<(), Failure>) {
        self.groups.each_active(|group| group.with_running(&mut self.context, &act));
    }

    /// Calls the given closure for a group if the group is running. If the closure fails, the group
    /// stops on this host.
    fn with_running(
        &mut self,
        id: GroupId,
        act: impl FnOnce(&mut Running, &mut Context) -> Result<(), Failure>,
    ) {
        if let Some(group) = self.groups.touch(id) {
            group.with_running(&mut self.context, act);
        }
    }

    /// Stops the whole host, with all its groups.
    fn stop(&mut self, failure: &Failure) {
        if self.stopped.is_none() {
            let reason = self.stopped.insert(failure.to_string()).clone();
            self.context.out.shared_status.set_failure(&reason);
            self.context.orders.end_all(|| Err(Error::stopped(&*reason)), &mut self.context.out);
            self.context.out.event(Event::Stopped { group: 0, reason });
            for id in self.groups.ids() {
                let Some(group) = self.groups.touch(id) else { continue };
                group.end(failure, &mut self.context);
                group.fail_inquiries(&failure.to_string(), &mut self.context);
                group.finish_closing(true, &mut self.context);
            }
        }
    }
}

impl std::fmt::Debug for Engine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Engine")
            .field("host", &self.context.host())
            .field("groups", &self.groups.ids())
            .field("stopped", &self.stopped)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use raftcore_log::SimDisk;

    use super::*;

    impl Context {
        /// The context of a host with the default timeouts, on a simulated disk.
        pub(crate) fn simulated() -> Self {
            let mut options = Options::new(1, [(1, "127.0.0.1:0")]);
            (options.log.segment_bytes, options.log.reserve_bytes) = (32 << 10, 32 << 10);
            let folder = Folder::open_on(Arc::new(SimDisk::new(1)), &options.log).unwrap();
            Engine::new(&options, folder, "", 1).unwrap().context
        }
    }

    #[test]
    fn the_founding_wait_is_short_only_if_all_addresses_are_loopback() {
        for (own, other, millis) in [
            ("127.0.0.1:1", "127.0.0.2:1", 750),
            ("LocalHost:1", "[::1]:2", 750),
            ("127.0.0.1:1", "10.0.0.2:1", 2500),
            ("127.0.0.1:1", "db.localhost:1", 2500),
            ("10.0.0.1:1", "127.0.0.2:1", 2500),
            // The host listens on all interfaces, and advertises no address.
            ("", "127.0.0.2:1", 2500),
        ] {
            let mut options = Options::new(1, [(1, "127.0.0.1:1"), (2, other)]);
            options.election_timeout = Duration::from_millis(300);
            let expected = Some(Duration::from_millis(millis));
            assert_eq!(founding_wait(&options, own), expected, "{own:?} and {other:?}");
        }
    }
}
