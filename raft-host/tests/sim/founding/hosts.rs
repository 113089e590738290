//! The hosts of this run: their processes, folders and connections.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::{Ask, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, World, address_text};
use raftcore_host::{Answer, Event as HostEvent, Metrics, Options, Status, inspect_survivor_on};
use raftcore_log::{PowerLoss, SimDisk};

use super::checks::{Folder, Member};
use super::{Founding, PATIENCE};
use crate::disks::MAX_HEALTHY_LATENCY;
use crate::failover::Nothing;
use crate::failure::{self, check};
use crate::host::SEGMENT_BYTES;
use crate::simulator::trace;

pub(crate) enum Event {
    Start { host: usize },
    Open { host: usize },
}

/// A kind of frame that is lost together with its connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Loss {
    /// The notice, or the answer, that a group has started.
    Notice,
    /// The answer of a founder that has been told that its group exists.
    Withdrawal,
    /// One in twenty of all frames.
    Any,
}

#[derive(Default)]
pub(super) struct Host {
    pub(super) folder: Folder,
    /// The host's first folder, while it runs on another.
    pub(super) first_folder: Option<(SimDisk, Folder)>,
    /// The process has opened the groups up to this one.
    opened: u64,
    statuses: Vec<Status>,
    /// By group: since when the process is a member, or has been told that the group exists.
    pub(super) knows_since: BTreeMap<u64, u64>,
    /// By other host: since when the connection has lasted without a fault.
    pub(super) connected_since: BTreeMap<usize, u64>,
    /// The number of the disk operation at which the power will fail.
    pub(super) power_fails_at: Option<u64>,
    /// The number of disk operations when `folder` was last compared with the disk.
    read_at: u64,
}

impl Host {
    pub(super) fn status(&self, group: u64) -> Option<&Status> {
        self.statuses.iter().find(|status| status.group == group)
    }
}

/// Which loss a frame's kind and body stand for, apart from `Any`. See `host-protocol.md`.
fn loss_of(frame: &[u8]) -> Option<Loss> {
    const FOUNDING_ANSWER: u8 = 9;
    // The kind, the group and an empty text come before the view.
    const VIEW: usize = 13;
    const FOUNDING: u8 = 3;
    const STARTED: u8 = 4;
    match frame.get(VIEW..).filter(|_| frame[0] == FOUNDING_ANSWER)? {
        [STARTED, ..] => Some(Loss::Notice),
        [FOUNDING, .., 1] => Some(Loss::Withdrawal),
        _ => None,
    }
}

impl Founding {
    fn options(&self, host: usize) -> Options {
        let members = (1..=self.founders as u64).map(|id| (id, address_text(id)));
        let mut options = Options::new(host as u64 + 1, members);
        (options.log.segment_bytes, options.log.reserve_bytes) = (SEGMENT_BYTES, SEGMENT_BYTES);
        options
    }

    pub(super) fn start(&mut self, host: usize) {
        if self.world.is_up(host) {
            return;
        }
        trace!(self, "host {} starts", host + 1);
        let longest = self.random.pick(&[500, MAX_HEALTHY_LATENCY]);
        self.world.hosts[host].disk_latency = self.random.between(50, longest);
        let error = self.world.start(host, &self.options(host)).err();
        check!(error.is_none(), "stopped", "host {} does not start: {error:?}", host + 1);
        self.open_groups(host);
    }

    pub(super) fn start_later(&mut self, host: usize) {
        let delay = self.delay();
        self.world.add(delay, Event::Start { host });
    }

    fn open_groups(&mut self, host: usize) {
        if self.world.is_up(host) {
            for group in std::mem::replace(&mut self.hosts[host].opened, self.groups)..self.groups {
                self.ask(host, group + 1, PATIENCE, Ask::open(Box::new(Nothing)));
            }
        }
    }

    /// Makes a call, unless the host is down. Returns its number.
    pub(super) fn ask(&mut self, host: usize, group: u64, time: u64, what: Ask) -> Option<u64> {
        self.world.is_up(host).then(|| {
            self.last_call += 1;
            let deadline = self.world.clock(host) + Duration::from_micros(time);
            self.world.request(host, Request { group, call: self.last_call, deadline, what });
            self.last_call
        })
    }

    /// Kills a host or cuts its power. It starts again after any delay.
    pub(super) fn restart(&mut self, host: usize) {
        if !self.world.is_up(host) {
            return;
        }
        let loses_power = self.hosts[host].power_fails_at.is_some() || self.random.percent(50);
        trace!(self, "host {} {}", host + 1, if loses_power { "loses power" } else { "ends" });
        self.reset_connections(host);
        self.world.stop(host, loses_power.then_some(PowerLoss::WholeSectors));
        if self.hosts[host].power_fails_at.is_some() {
            self.read_folder(host);
        }
        self.foundings.on_stop(host);
        let Host { folder, first_folder, .. } = std::mem::take(&mut self.hosts[host]);
        self.hosts[host] = Host { folder, first_folder, ..Host::default() };
        self.start_later(host);
    }

    pub(super) fn plan_power_cut(&mut self, host: usize) {
        if self.world.is_up(host) && self.hosts[host].power_fails_at.is_none() {
            let disk = &self.world.hosts[host].disk;
            let at = disk.operations() + self.random.between(1, 12);
            disk.fail_power_at(at);
            self.hosts[host].power_fails_at = Some(at);
        }
    }

    /// Restarts a host on an empty folder, as if its volume were not mounted.
    pub(super) fn empty(&mut self, host: usize) {
        self.restart(host);
        trace!(self, "operator: host {} gets an empty folder", host + 1);
        let empty = SimDisk::new(self.random.next());
        let disk = std::mem::replace(&mut self.world.hosts[host].disk, empty);
        let state = &mut self.hosts[host];
        let folder = std::mem::take(&mut state.folder);
        state.first_folder.get_or_insert((disk, folder));
    }

    pub(super) fn put_back(&mut self, host: usize) {
        if let Some((disk, folder)) = self.hosts[host].first_folder.take() {
            self.restart(host);
            trace!(self, "operator: host {} gets its first folder back", host + 1);
            (self.world.hosts[host].disk, self.hosts[host].folder) = (disk, folder);
        }
    }

    /// Drops the connections of a host, and the bytes in transit.
    pub(super) fn reset_connections(&mut self, host: usize) {
        trace!(self, "fault: the connections of host {} break", host + 1);
        for end in self.world.network.of(host) {
            if let Some(other) = self.world.network.disconnect(end) {
                self.world.report_closed(end, 1);
                self.world.report_closed(other, self.random.between(1, 200 * MILLIS));
            }
        }
        (0..self.hosts.len()).for_each(|other| self.forget_connection(host, other));
    }

    pub(super) fn cut(&mut self, host: usize, other: usize) {
        trace!(self, "fault: host {} is partitioned from host {}", host + 1, other + 1);
        self.world.network.cut(host, other);
        self.forget_connection(host, other);
    }

    pub(super) fn end_cuts(&mut self) {
        for (host, other) in std::mem::take(&mut self.world.network.cuts) {
            trace!(self, "repair: host {} reaches host {}", host + 1, other + 1);
            self.forget_connection(host, other);
        }
    }

    fn forget_connection(&mut self, host: usize, other: usize) {
        self.hosts[host].connected_since.remove(&other);
        self.hosts[other].connected_since.remove(&host);
    }

    /// The memberships that `disk`, a copy of a host's disk, has stored, by group.
    pub(super) fn members_on(&self, host: usize, disk: SimDisk) -> BTreeMap<u64, Member> {
        let folder = raftcore_log::Folder::open_on(Arc::new(disk), &self.options(host).log);
        let report = inspect_survivor_on(&folder.unwrap()).unwrap();
        let member = |line: &str| match line.split(' ').collect::<Vec<_>>()[..] {
            ["group", group, "identity", identity, "member", number, ..] => {
                let identity = u64::from_str_radix(identity, 16).unwrap();
                let is_founder = number.parse() == Ok(host + 1);
                Some((group.parse().unwrap(), Member { identity, is_founder }))
            }
            _ => None,
        };
        report.lines().filter_map(member).collect()
    }

    fn read_folder(&mut self, host: usize) {
        let disk = &self.world.hosts[host].disk;
        self.hosts[host].read_at = disk.operations();
        let members = self.members_on(host, disk.copy());
        self.check_members(host, members);
    }

    fn look_after(&mut self, host: usize) {
        let (state, operations) = (&self.hosts[host], self.world.hosts[host].disk.operations());
        if state.power_fails_at.is_some_and(|at| operations >= at) {
            return self.restart(host);
        }
        let is_new = |it: &Status| it.member != 0 && !state.folder.members.contains_key(&it.group);
        if state.read_at != operations && state.statuses.iter().any(is_new) {
            self.read_folder(host);
        }
        let reason = self.world.hosts[host].engine().and_then(|engine| engine.stopped());
        check!(reason.is_none(), "stopped", "host {} has stopped: {reason:?}", host + 1);
    }
}

impl Conditions for Founding {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        let longest = if self.world.random.percent(5) { 50 * MILLIS } else { 500 };
        self.world.random.between(50, longest)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + self.world.random.between(50, 5 * MILLIS)
    }

    /// Spoils the checksum of a frame that is to be lost. Its receiver then closes the connection.
    fn damage(&mut self, mut bytes: &mut [u8]) {
        const HEADER: usize = 12;
        while let Some(&len) = bytes.first_chunk().filter(|_| self.loss.1 > 0) {
            let (frame, rest) = bytes.split_at_mut(HEADER + u32::from_le_bytes(len) as usize);
            let is_lost = match self.loss.0 {
                Loss::Any => self.world.random.percent(5),
                kind => loss_of(&frame[HEADER..]) == Some(kind),
            };
            if is_lost {
                trace!(self, "fault: a connection breaks at a frame: {:?}", self.loss.0);
                frame[HEADER - 1] ^= 1;
                self.loss.1 -= 1;
                return;
            }
            bytes = rest;
        }
    }

    fn is_refused(&mut self) -> bool {
        self.world.random.percent(70)
    }
}

impl Harness for Founding {
    type Event = Event;

    fn world(&mut self) -> &mut World<Event> {
        &mut self.world
    }

    fn on_due(&mut self, event: Event) {
        match event {
            Event::Start { host } => self.start(host),
            Event::Open { host } => self.open_groups(host),
        }
    }

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, host: usize, call: u64, answer: Answer) {
        self.check_answer(host, call, &answer);
    }

    fn on_event(&mut self, host: usize, event: HostEvent) {
        if self.trace_level > u64::from(matches!(event, HostEvent::Connection { .. })) {
            trace!(self, "host {}: {event}", host + 1);
        }
        if let HostEvent::Connection { host: other, error } = event {
            let (all, other) = (&mut self.hosts[host].connected_since, other as usize - 1);
            all.remove(&other);
            all.extend(error.is_none().then_some((other, self.world.now)));
        }
    }

    fn on_publish(&mut self, host: usize, metrics: &Metrics) {
        let state = &mut self.hosts[host];
        state.statuses.clone_from(&metrics.groups);
        for Status { group, member, stopped, .. } in &metrics.groups {
            let is_told = stopped.as_ref().is_some_and(|it| it.contains("according to host"));
            if is_told || *member != 0 && stopped.is_none() {
                state.knows_since.entry(*group).or_insert(self.world.now);
            } else {
                state.knows_since.remove(group);
            }
        }
    }

    fn after_turn(&mut self, host: usize) {
        self.world.hosts[host].engine().inspect(|engine| engine.check_invariants());
        self.look_after(host);
    }

    fn after_job(&mut self, host: usize) {
        self.look_after(host);
    }

    fn after_step(&mut self) {
        failure::resume();
        self.events += 1;
        check!(self.events < 1_000_000, "spinning", "livelock: too many events");
    }
}
