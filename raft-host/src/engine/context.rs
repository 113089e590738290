//! The state that all groups of a host share. Each field has its own module, and functions borrow
//! only the fields that they need.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use raftcore::Ready;

use super::disk::Disk;
use super::formats::RandomSeed;
use super::formats::cluster_hashes::ClusterHashes;
use super::formats::frame::Frame;
use super::ids::{Endpoint, GroupId, HostId, mix};
use super::membership::orders::Orders;
use super::outbox::Outbox;
use super::peers::{Clocks, Peers};
use super::queues::pages::Pages;
use super::queues::permits::{Deliveries, Permits};
use super::snapshots::outgoing::Outgoing;
use crate::engine::replay_file::ReplayFile;
use crate::types::options::Options;
use crate::types::status::Status;

/// The number of ticks in one election timeout.
pub(crate) const TICKS_PER_ELECTION: u32 = 10;

/// The settings, which are constant while the host runs.
#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) options: Options,
    /// The address that this host advertises. With `None`, the groups keep the address that they
    /// have stored for this host.
    pub(crate) address: Option<String>,
    pub(crate) hashes: Arc<ClusterHashes>,
    /// Until this time, this host does not found (create) a new group, because members of an
    /// existing group may still connect to it.
    pub(crate) founding_wait_ends: Option<Duration>,
}

#[derive(Debug)]
pub(crate) struct Context {
    pub(crate) settings: Settings,
    pub(crate) clocks: Clocks,
    /// The file that records the commands being applied, for crash diagnosis; `None` in a
    /// simulation. This field precedes `disk` so that it is dropped first, while the data folder is
    /// still locked.
    pub(crate) replay: Option<Arc<ReplayFile>>,
    pub(crate) disk: Disk,
    pub(crate) peers: Peers,
    pub(crate) orders: Orders,
    pub(crate) snapshots: Outgoing,
    /// Only a limited number of groups may save a snapshot at the same time; the others wait.
    /// The next field does the same for restoring a snapshot.
    pub(crate) saves: Permits,
    pub(crate) restores: Permits,
    pub(crate) deliveries: Deliveries,
    /// Accounts for the memory of the committed entries that the groups have loaded to apply.
    pub(crate) pages: Pages,
    /// The groups that this host leads.
    pub(crate) led: BTreeSet<GroupId>,
    /// Whether the host is being closed. A closing host transfers leadership in all groups that it
    /// leads.
    pub(crate) is_closing: bool,
    /// The total size of the entries that are stored but not applied, over all groups.
    pub(crate) backlog_bytes: u64,
    /// When the host last resumed after a pause of more than an election timeout.
    pub(crate) resumed: Option<Duration>,
    pub(crate) out: Outbox,
    /// One set of Ready buffers that all nodes reuse, so that it stays in the CPU cache.
    pub(crate) spare_ready: Option<Ready>,
    /// Network frames that may be sent only after the next disk sync.
    pub(crate) after_sync: Vec<(Endpoint, Frame)>,
    /// Whether a group's members have changed, so that the table of other hosts' addresses must be
    /// rebuilt.
    pub(crate) have_members_changed: bool,
    pub(crate) seed: u64,
    /// `None` in a simulation, which derives everything from `seed`.
    pub(crate) system_random: Option<fn() -> io::Result<u128>>,
}

impl Context {
    pub(crate) const fn now(&self) -> Duration {
        self.clocks.now
    }

    pub(crate) const fn election_timeout(&self) -> Duration {
        self.settings.options.election_timeout
    }

    /// The time after this many election timeouts from now.
    pub(crate) fn after_timeouts(&self, count: u32) -> Duration {
        self.now() + self.election_timeout() * count
    }

    pub(crate) fn tick(&self) -> Duration {
        self.election_timeout() / TICKS_PER_ELECTION
    }

    /// The longest that committed entries should wait to be applied. It leaves room for a
    /// second batch, a long command and a `save` before a member is behind, or a call is late.
    pub(crate) fn target_wait(&self) -> Duration {
        let target = (self.election_timeout() / 5).min(self.settings.options.timeout / 10);
        target.max(Duration::from_millis(1))
    }

    pub(crate) fn has_just_resumed(&self) -> bool {
        self.resumed.is_some_and(|at| self.now() < at + self.election_timeout())
    }

    pub(crate) const fn host(&self) -> HostId {
        self.peers.local.host
    }

    pub(crate) const fn endpoint(&self) -> Endpoint {
        Endpoint { host: self.host(), folder: self.disk.id() }
    }

    /// The other hosts in the `members` option.
    pub(crate) fn named_hosts(&self) -> impl Iterator<Item = HostId> + '_ {
        let hosts = self.settings.options.members.keys().copied().map(HostId);
        hosts.filter(|host| *host != self.host())
    }

    /// Whether the option `preferred_leaders` lists `host`.
    pub(crate) fn prefers(&self, host: HostId) -> bool {
        self.settings.options.preferred_leaders.contains(&host.0)
    }

    /// Other hosts can compute these numbers from earlier ones.
    pub(crate) const fn random(&mut self) -> u64 {
        self.seed = self.seed.wrapping_add(1);
        mix(self.seed)
    }

    pub(crate) fn new_random_seed(&mut self) -> io::Result<RandomSeed> {
        let number = match self.system_random {
            Some(random) => random()?,
            None => u128::from(self.random()) << 64 | u128::from(self.random()),
        };
        Ok(RandomSeed::new(number))
    }

    pub(crate) fn warn(&mut self, group: GroupId, reason: impl Into<String>) {
        self.out.warn(self.now(), Some(group), reason.into());
    }

    /// Returns the permits of a group that does not run, unless one of its jobs still does. Such a
    /// job may be writing or restoring a snapshot.
    pub(crate) fn return_permits(&mut self, group: GroupId) {
        self.deliveries.end(group, |_| true);
        if !self.out.has_jobs(group) {
            self.saves.end(group);
            self.restores.end(group);
        }
    }

    pub(crate) fn publish(&mut self, status: Status) {
        self.out.publish(status, self.now());
    }

    /// Sends a frame once everything that was written so far is durable.
    pub(crate) fn send_after_sync(&mut self, to: Endpoint, frame: Frame) {
        if !self.disk.needs_sync() {
            self.peers.send(to, &frame);
        } else if !self.after_sync.iter().rev().take(16).any(|old| (old.0, &old.1) == (to, &frame))
        {
            self.disk.request_sync();
            self.after_sync.push((to, frame));
        }
    }
}
