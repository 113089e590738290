//! The linearizability check: a group's calls and writes are checked at every command, result and
//! read. The test kit's referee checks that all members have the same results and states.
//!
//! The order in which members apply commands is the linearization. A write has its position in that
//! order, and a read that saw `n` writes comes after the n-th. No call may come before a call that
//! completed before it started.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raftcore_host::At;
use raftcore_host::testing::parts::{FIRST_DATE, Referee, SECONDS};

use crate::failure::{check, report};
use crate::host::MAX_SKEW;
use crate::simulator::{FOREIGN_HOSTS, GROUPS};

/// How far the time of a command may be from the span between its call and its first `apply`.
const TIME_TOLERANCE: u64 = MAX_SKEW + 20 * SECONDS;

/// A command in the history, with the hash of the state after it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Applied {
    pub(crate) command: u64,
    pub(crate) hash: u64,
    pub(crate) at: At,
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The histories of the groups: by cluster, and then by group. State machines share them.
pub(crate) struct Histories([[Arc<Mutex<History>>; GROUPS]; 2]);

impl Histories {
    pub(crate) fn new(seed: u64) -> Self {
        Self([[(); GROUPS]; 2].map(|all| all.map(|()| Arc::new(Mutex::new(History::new(seed))))))
    }

    /// The history of a group in the cluster of this host.
    pub(crate) fn of(&self, host: usize, group: usize) -> MutexGuard<'_, History> {
        lock(self.share(host, group))
    }

    pub(crate) fn share(&self, host: usize, group: usize) -> &Arc<Mutex<History>> {
        &self.0[usize::from(FOREIGN_HOSTS.contains(&host))][group]
    }
}

/// The calls and the applied history of one group.
pub(crate) struct History {
    pub(crate) referee: Arc<Mutex<Referee>>,
    writes: Vec<Applied>,
    /// For each proposed command: its earliest possible position, and when it was proposed.
    begun: BTreeMap<u64, (u64, u64)>,
    applied: BTreeSet<u64>,
    /// The commands whose callers got `NotAccepted`.
    refused: BTreeSet<u64>,
    /// The earliest position in the linearization order that a call starting now may have.
    floor: u64,
    /// After a quorum recovery, the history may be truncated once, at this index or later.
    may_lose_from: Option<u64>,
    /// The index of the last command that set a deadline, and of the last `on_deadline` call.
    pub(crate) timer_indexes: (u64, u64),
    pub(crate) answers: u64,
    /// The simulation's current virtual time.
    pub(crate) now: u64,
    /// Whether wrong clocks have always been a minority.
    pub(crate) has_true_time: bool,
    /// Whether a clock was set back. While only a bare majority is connected, a leader cannot
    /// distinguish that from a clock that is ahead, so the group's time may lag.
    pub(crate) may_lag: bool,
}

/// A prefix of a history, from which a restored group continues.
pub(crate) struct Start {
    writes: Vec<Applied>,
    has_true_time: bool,
    may_lag: bool,
}

/// The hash of a state after one more command.
pub(crate) const fn mix(hash: u64, command: u64) -> u64 {
    let x = (hash.rotate_left(23) ^ command).wrapping_mul(0x9fb2_1c65_1e98_df25);
    x ^ (x >> 29)
}

impl History {
    fn new(seed: u64) -> Self {
        Self {
            referee: Arc::new(Mutex::new(Referee::new(seed))),
            writes: Vec::new(),
            begun: BTreeMap::new(),
            applied: BTreeSet::new(),
            refused: BTreeSet::new(),
            floor: 0,
            may_lose_from: None,
            timer_indexes: (0, 0),
            answers: 0,
            now: 0,
            has_true_time: true,
            may_lag: false,
        }
    }

    pub(crate) fn check_agreement(&self) {
        let verdict = lock(&self.referee).verdict();
        verdict.unwrap_or_else(|failure| report("agreement", failure.reason));
    }

    /// The earliest position in the linearization order that a call starting now may have.
    pub(crate) const fn floor(&self) -> u64 {
        self.floor
    }

    pub(crate) fn begin_write(&mut self, command: u64, now: u64) {
        self.begun.insert(command, (self.floor, now));
    }

    /// Checks and records that a member applies a command at this position.
    pub(crate) fn on_apply(&mut self, place: u64, applied: Applied) {
        let command = applied.command;
        let begun = self.begun.get(&command).copied();
        check!(begun.is_some(), "clusters-mixed", "command {command} is of another group");
        if let Some(&first) = self.writes.get(place as usize) {
            if first == applied {
                return;
            }
            let may_be_lost = self.may_lose_from.take().is_some_and(|from| first.at.index >= from);
            check!(may_be_lost, "history", "place {place} has {first:?} and {applied:?}");
            for lost in self.writes.drain(place as usize..) {
                self.applied.remove(&lost.command);
            }
        }
        check!(self.len() == place, "history", "a member is ahead of the history");
        let last = self.writes.last().map_or_else(At::default, |last| last.at);
        check!(applied.at.time >= last.time, "time", "{:?} follows {last:?}", applied.at);
        self.writes.push(applied);
        check!(self.applied.insert(command), "applied-twice", "command {command}");
        check!(!self.refused.contains(&command), "applied-refused", "command {command}");
        let (floor, begun) = begun.unwrap_or_default();
        // Reads have even positions, and writes the odd positions between them.
        check!(2 * place + 1 > floor, "history", "command {command} stands before its time");
        let time = self.last_time();
        let off = time - time.clamp(begun as i64, self.now.max(begun) as i64);
        let is_near =
            off.unsigned_abs() <= TIME_TOLERANCE || off < 0 && self.may_lag || !self.has_true_time;
        check!(is_near, "time", "at.time is off by {} s", off / SECONDS as i64);
    }

    /// A state that is restored or read must be one that the group had.
    pub(crate) fn check_state(&self, count: u64, hash: u64) {
        let last = count.checked_sub(1);
        let expected = last.map_or(Some(0), |last| Some(self.writes.get(last as usize)?.hash));
        check!(Some(hash) == expected, "history", "the state after {count} commands is wrong");
    }

    /// Checks a completed write, whose result is its position.
    pub(crate) fn on_written(&mut self, command: u64, place: u64) {
        self.answers += 1;
        let found = self.writes.get(place as usize).map(|applied| applied.command);
        check!(found == Some(command), "answer", "place {place} has {found:?}, not {command}");
        self.floor = self.floor.max(2 * place + 1);
    }

    /// Checks a completed read, whose result is the number of writes that it saw.
    pub(crate) fn on_read(&mut self, floor: u64, count: u64, hash: u64) {
        self.answers += 1;
        self.check_state(count, hash);
        let least = floor.div_ceil(2);
        check!(count >= least, "stale-read", "a read saw {count} of {least} writes");
        self.floor = self.floor.max(2 * count);
    }

    /// Records that a command was not accepted, so that it must never be applied.
    pub(crate) fn on_refused(&mut self, command: u64) {
        check!(!self.applied.contains(&command), "applied-refused", "command {command}");
        self.refused.insert(command);
    }

    /// Records a quorum recovery from a member that had applied this many commands.
    pub(crate) fn on_recovery(&mut self, commands: u64) {
        lock(&self.referee).forget_after(commands);
        self.may_lose_from = Some(commands + 1);
        (self.floor, self.timer_indexes) = (0, (0, 0));
        self.begun.values_mut().for_each(|(floor, _)| *floor = 0);
    }

    /// The first `count` writes, as contained in a backup.
    pub(crate) fn up_to(&self, count: u64) -> Start {
        let Self { has_true_time, may_lag, .. } = *self;
        Start { writes: self.writes[..count as usize].to_vec(), has_true_time, may_lag }
    }

    /// Initializes the history of a group that is restored from a backup.
    pub(crate) fn restore(&mut self, start: Start) {
        Start { writes: self.writes, has_true_time: self.has_true_time, may_lag: self.may_lag } =
            start;
        self.applied = self.writes.iter().map(|applied| applied.command).collect();
        self.floor = 2 * self.len();
    }

    /// Whether the end of the history may be lost, and no new write has replaced it yet.
    pub(crate) const fn is_cut(&self) -> bool {
        self.may_lose_from.is_some()
    }

    pub(crate) const fn is_timer_open(&self) -> bool {
        self.timer_indexes.0 > self.timer_indexes.1
    }

    /// The index of the last command in the history, and the number of writes up to it.
    pub(crate) fn last_index(&self) -> (u64, u64) {
        (self.writes.last().map_or(0, |last| last.at.index), self.len())
    }

    /// The time of the last command, on the scale of the world's clock.
    pub(crate) fn last_time(&self) -> i64 {
        self.writes.last().map_or(0, |last| last.at.time.as_micros() as i64 - FIRST_DATE as i64)
    }

    pub(crate) fn len(&self) -> u64 {
        self.writes.len() as u64
    }

    pub(crate) fn hash(&self) -> u64 {
        self.writes.last().map_or(0, |last| mix(last.hash, self.answers))
    }
}
