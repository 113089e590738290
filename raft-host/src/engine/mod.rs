//! The host without disk, sockets and clock: a deterministic state machine for all groups of a
//! process.
//!
//! 1. Tell it what has happened: [`Engine::on_accepted`], [`Engine::on_connected`],
//!    [`Engine::on_received`], [`Engine::on_closed`], [`Engine::on_done`]. These only take note.
//! 2. Call [`Engine::turn`], which does all that follows, through an [`Environment`].
//! 3. Call it again when [`Engine::next_turn`] says so, or when something has happened.
//!
//! A turn sends what is new before it syncs, so that all members sync at the same time, and tells
//! others and callers what depends on the disk after that.

mod apply;
mod command;
mod founding;
mod frame;
mod group;
mod inputs;
mod jobs;
mod log;
mod members;
mod peers;
mod proposals;
mod reads;
mod requests;
mod sessions;
mod snapshots;
mod state;
mod transfers;
mod turn;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::BytesMut;
use raftcore::{ConfState, NodeId};
use raftcore_log::{ErrorKind, Folder, GroupStorage};

pub use self::command::{CommandKind, MAX_COMMAND_BYTES, add_member, session_command};
pub use self::jobs::{Done, Job};
use crate::calls::Answer;
use crate::codec::Take;
use crate::error::Error;
use crate::event::Event;
use crate::metrics::Metrics;
use crate::options::Options;
use crate::state_machine::StateMachine;
use crate::status::Status;
pub(crate) use founding::Membership;
use frame::Life;
use group::Group;
use peers::Peers;
use transfers::{Outgoing, Transfers};

/// Ticks in an election timeout.
const TICKS_PER_ELECTION: u32 = 10;
/// Election timeouts after which a copy of the folder is known to be old.
const EPOCH: u32 = 10;
const REPEAT_WARNING_AFTER: Duration = Duration::from_secs(60);
/// The records of the host itself: its own start, and by their id the starts of the others.
pub(crate) const HOST_GROUP: u64 = 0;
const OWN_START: u64 = 0;

/// What the engine needs from outside, besides the disk: network, clock, callers and somebody who
/// does long work.
pub trait Environment {
    /// The time since the host was opened, by a clock that never goes back.
    fn now(&mut self) -> Duration;

    /// The time since 1970.
    fn time(&mut self) -> Duration;

    /// Connects to a host. The answer is [`Engine::on_connected`] or [`Engine::on_closed`].
    fn dial(&mut self, connection: u64, host: u64, address: &str);

    /// Takes bytes to be sent, and removes them from the buffer; what does not fit stays.
    fn send(&mut self, connection: u64, bytes: &mut BytesMut);

    /// Whether the other side of a connection has shown that it is the host with these addresses.
    /// The default believes everybody.
    ///
    /// # Errors
    /// Who was expected, and who it is.
    fn check_identity(&mut self, connection: u64, addresses: &[&str]) -> Result<(), String> {
        let _ = (connection, addresses);
        Ok(())
    }

    /// Closes a connection, after what it took is sent. No answer comes.
    fn close(&mut self, connection: u64);

    /// Takes the calls that have come since, into an empty list.
    fn take_requests(&mut self, requests: &mut Vec<Request>);

    /// Gives calls their answers, and empties the list. Callers may ask for more at once.
    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>);

    /// Does long work, one after the other. The answer is [`Engine::on_done`].
    fn run(&mut self, job: Job);

    /// Tells the program something.
    fn event(&mut self, event: Event);

    /// Keeps the state of the groups and the counters, for whoever asks.
    fn publish(&mut self, metrics: &Metrics);
}

/// A call on the host.
pub struct Request {
    /// The group.
    pub group: u64,
    /// The number under which the answer is given; zero if nobody waits.
    pub call: u64,
    /// When it is answered in any case.
    pub deadline: Duration,
    /// What is asked for.
    pub what: Ask,
}

/// What a call asks for.
pub enum Ask {
    /// To open the group with this state machine.
    Open(Box<dyn StateMachine>),
    /// To replicate a command.
    Propose(CommandKind, Vec<u8>),
    /// To answer a query.
    Read(Vec<u8>),
    /// That this host lead.
    Transfer(u64),
    /// To hand over leadership in all groups, and to answer when that is done.
    Close,
}

/// What the groups of a host share.
pub(crate) struct Common {
    host: u64,
    life: Life,
    address: String,
    options: Options,
    folder: Folder,
    peers: Peers,
    /// The length of a tick.
    tick: Duration,
    now: Duration,
    /// Microseconds since 1970.
    time: u64,
    random: u64,
    /// Whether something was written that others or callers wait for.
    needs_sync: bool,
    is_space_short: bool,
    have_members_changed: bool,
    answers: Vec<(u64, Answer)>,
    events: Vec<Event>,
    last_warning: Option<(Event, Duration)>,
    metrics: Metrics,
    /// Whether the metrics have changed.
    is_news: bool,
    jobs: Vec<Job>,
    outgoing: Vec<Outgoing>,
    failed_snapshots: Vec<(u64, NodeId)>,
}

/// A call that waits until other hosts lead.
struct Closing {
    call: u64,
    deadline: Duration,
    /// The groups that this host has led.
    led: BTreeSet<u64>,
}

/// The host without disk, sockets and clock.
pub struct Engine {
    common: Common,
    /// They are boxed, because a map has much unused space.
    groups: BTreeMap<u64, Box<Group>>,
    transfers: Transfers,
    /// The log's records of the host itself.
    records: GroupStorage,
    next_tick: Duration,
    next_epoch: Duration,
    next_part: Option<Duration>,
    /// The disk is full: no sync before this moment.
    sync_after: Duration,
    /// Connections that have brought something.
    received: Vec<u64>,
    closed: Vec<(u64, String)>,
    done: Vec<Done>,
    requests: Vec<Request>,
    closing: Option<Closing>,
    /// Why the whole host has stopped, if it has.
    stopped: Option<String>,
}

/// A number that depends on all bits of another one (splitmix64).
const fn mix(x: u64) -> u64 {
    let x = x.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}

pub(crate) fn check_host_id(id: u64) -> Result<(), Error> {
    if id == 0 || id > u64::MAX >> 1 {
        return Err(Error::misuse("a host's id is above zero and below 2^63"));
    }
    Ok(())
}

impl Common {
    fn random(&mut self) -> u64 {
        self.random = self.random.wrapping_add(1);
        mix(self.random)
    }

    /// Makes everything durable at once, for what happens rarely. Returns whether there was space:
    /// if not, the same is tried again later.
    fn sync_now(&mut self) -> Result<bool, String> {
        match self.folder.sync() {
            Ok(()) => Ok(true),
            Err(error) if error.kind == ErrorKind::Full => {
                self.warn(0, error.to_string());
                Ok(false)
            }
            Err(error) => {
                // The sync of the turn fails as well, and stops the other groups.
                self.needs_sync = true;
                Err(error.to_string())
            }
        }
    }

    /// Keeps the state of a group.
    fn publish(&mut self, status: Status) {
        self.is_news = true;
        let groups = &mut self.metrics.groups;
        match groups.binary_search_by_key(&status.group, |old| old.group) {
            Ok(place) => groups[place] = status,
            Err(place) => groups.insert(place, status),
        }
    }

    /// A fault that lasts is not reported with every tick.
    fn warn(&mut self, group: u64, reason: String) {
        let warning = Event::Warning { group, reason };
        let is_repeated = |(last, at): &(Event, Duration)| {
            *last == warning && self.now < *at + REPEAT_WARNING_AFTER
        };
        if !self.last_warning.as_ref().is_some_and(is_repeated) {
            self.last_warning = Some((warning.clone(), self.now));
            self.events.push(warning);
        }
    }
}

impl Engine {
    /// Starts a host on a folder. `address` is where others reach it, or empty if its groups know
    /// that better. `seed` is a random number that no other start has.
    ///
    /// # Errors
    /// Those of the log, and options that make no sense.
    pub fn new(options: &Options, folder: Folder, address: &str, seed: u64) -> Result<Self, Error> {
        options.members.keys().chain([&options.id]).try_for_each(|id| check_host_id(*id))?;
        if options.election_timeout < Duration::from_millis(10) {
            return Err(Error::misuse("the election timeout is below 10 ms"));
        }
        if options.election_timeout > Duration::from_millis(u32::MAX.into()) {
            return Err(Error::misuse("the election timeout is above 49 days"));
        }
        let records = match folder.group(HOST_GROUP) {
            Err(error) if error.kind == ErrorKind::UnknownGroup => {
                folder.create_group(HOST_GROUP, ConfState::default())?
            }
            records => records?,
        };
        let mut known: BTreeMap<u64, Life> = BTreeMap::new();
        for (host, record) in records.records()? {
            if let Some(life) = Life::take(&mut Take(&record)) {
                known.insert(host, life);
            }
        }
        let last = known.remove(&OWN_START).unwrap_or_default();
        let (start, epoch) = (last.start + 1, last.epoch);
        let life = Life { folder: folder.identity(), start, nonce: mix(seed), epoch };
        let host = options.id;
        let mut common = Common {
            host,
            life,
            address: address.to_owned(),
            peers: Peers::new(host, life, known, &options.members, options.election_timeout),
            options: options.clone(),
            folder,
            tick: options.election_timeout / TICKS_PER_ELECTION,
            now: Duration::ZERO,
            time: 0,
            random: seed,
            needs_sync: false,
            is_space_short: false,
            have_members_changed: false,
            answers: Vec::new(),
            events: Vec::new(),
            last_warning: None,
            metrics: Metrics::default(),
            is_news: false,
            jobs: Vec::new(),
            outgoing: Vec::new(),
            failed_snapshots: Vec::new(),
        };
        record(&records, &mut common, OWN_START, life)?;
        Ok(Self {
            common,
            groups: BTreeMap::new(),
            transfers: Transfers::default(),
            records,
            next_tick: Duration::ZERO,
            next_epoch: Duration::ZERO,
            next_part: None,
            sync_after: Duration::ZERO,
            received: Vec::new(),
            closed: Vec::new(),
            done: Vec::new(),
            requests: Vec::new(),
            closing: None,
            stopped: None,
        })
    }

    /// A connection came in. Returns its number.
    pub fn on_accepted(&mut self) -> u64 {
        self.common.peers.on_accepted(self.common.now)
    }

    /// A connection that was dialed is there.
    pub fn on_connected(&mut self, connection: u64) {
        self.common.peers.on_connected(connection, self.common.now);
    }

    /// A connection has brought bytes.
    pub fn on_received(&mut self, connection: u64, bytes: &[u8]) {
        self.common.peers.on_received(connection, bytes, self.common.now);
        if self.received.last() != Some(&connection) {
            self.received.push(connection);
        }
    }

    /// A connection is gone, or did not come about.
    pub fn on_closed(&mut self, connection: u64, reason: &str) {
        self.closed.push((connection, reason.to_owned()));
    }

    /// A job is done.
    pub fn on_done(&mut self, done: Done) {
        self.done.push(done);
    }

    /// Why this host has stopped in all its groups, if it has.
    #[must_use]
    pub fn stopped(&self) -> Option<&str> {
        self.stopped.as_deref()
    }
}

/// Writes down a start of a host, durably.
fn record(
    records: &GroupStorage,
    common: &mut Common,
    host: u64,
    life: Life,
) -> Result<(), raftcore_log::Error> {
    let mut bytes = Vec::new();
    life.put(&mut bytes);
    records.write_records(&[(host, &bytes)])?;
    common.folder.sync()
}

impl std::fmt::Debug for Engine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Engine")
            .field("host", &self.common.host)
            .field("groups", &self.groups.keys())
            .field("stopped", &self.stopped)
            .finish_non_exhaustive()
    }
}

impl std::fmt::Debug for Request {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Request")
            .field("group", &self.group)
            .field("call", &self.call)
            .finish_non_exhaustive()
    }
}
