//! The linearizability check. A group's history is checked whenever a command is applied, a result
//! is returned or a read completes. Separately, the test kit's `Referee` checks that all members
//! have the same results and states.
//!
//! The order in which members apply commands is the linearization order. Each write has its
//! position in that order, and a read that saw `n` writes comes after the n-th write. If call A
//! completed before call B started, B must not come before A.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raftcore_host::At;
use raftcore_host::testing::parts::{FIRST_DATE, Referee, SECONDS};

use crate::exemptions::{allowed, margins};
use crate::failure::{check, report};
use crate::simulator::{FOREIGN_HOSTS, GROUPS};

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

/// The history of each group, indexed by cluster and then by group. All state machines of a group
/// share its history.
pub(crate) struct Histories([[Arc<Mutex<History>>; GROUPS]; 2]);

impl Histories {
    pub(crate) fn new(seed: u64) -> Self {
        Self([[(); GROUPS]; 2].map(|all| all.map(|()| Arc::new(Mutex::new(History::new(seed))))))
    }

    /// Returns the history of `group` in the cluster that `host` belongs to. The hosts in
    /// `FOREIGN_HOSTS` form a second cluster with its own histories.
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
    /// For each proposed command: the value of `self.floor` and the virtual time when it was
    /// proposed. To be linearizable, the command must be ordered after that `floor` position.
    begun: BTreeMap<u64, (u64, u64)>,
    applied: BTreeSet<u64>,
    /// The commands whose callers were told that the command was not accepted.
    refused: BTreeSet<u64>,
    /// The highest position, in the linearization order, of any completed call. A call that starts
    /// now must not be ordered before this position.
    floor: u64,
    /// The first command index that a quorum recovery may have lost. After a recovery, new commands
    /// may replace the recorded history from this index on. The first such replacement resets this
    /// field to `None`.
    may_lose_from: Option<u64>,
    /// The index of the last command that set the state machine's timer, and the index of the last
    /// `on_deadline` call.
    pub(crate) timer_indexes: (u64, u64),
    pub(crate) answers: u64,
    /// The simulation's current virtual time.
    pub(crate) now: u64,
    /// Whether the hosts with a wrong clock have always been a minority of the voters.
    pub(crate) has_true_time: bool,
    /// Whether the checks allow command timestamps to be earlier than the true time. This is set
    /// when a host's clock is put back. The leader needs the clocks of other voters to recognise a
    /// wrong clock. With only a bare majority connected, it cannot tell which of two clocks is
    /// wrong. The timestamps may then fall behind.
    pub(crate) may_lag: bool,
}

/// The starting point of a restored group: a prefix of the original group's `History`.
pub(crate) struct Start {
    writes: Vec<Applied>,
    has_true_time: bool,
    may_lag: bool,
}

/// Returns the hash of the state that results from applying `command` to a state with the hash
/// `hash`.
pub(crate) const fn mix(hash: u64, command: u64) -> u64 {
    let x = (hash.rotate_left(23) ^ command).wrapping_mul(0x9fb2_1c65_1e98_df25);
    x ^ (x >> 29)
}

impl History {
    pub(crate) fn new(seed: u64) -> Self {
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

    /// The earliest position in the linearization order that a call can have if it starts now. The
    /// call must be ordered after all calls that have already completed.
    pub(crate) const fn floor(&self) -> u64 {
        self.floor
    }

    pub(crate) fn begin_write(&mut self, command: u64, now: u64) {
        self.begun.insert(command, (self.floor, now));
    }

    /// Checks and records that a member applies a command at position `place` of the history.
    pub(crate) fn on_apply(&mut self, place: u64, applied: Applied) {
        let command = applied.command;
        let begun = self.begun.get(&command).copied();
        check!(
            begun.is_some(),
            "clusters-mixed",
            "command {command} was applied in a group in which it was never proposed"
        );
        if let Some(&first) = self.writes.get(place as usize) {
            if first == applied {
                return;
            }
            let may_be_lost = self.may_lose_from.take().is_some_and(|from| first.at.index >= from);
            check!(may_be_lost, "history", "both {first:?} and {applied:?} are write {place}");
            for lost in self.writes.drain(place as usize..) {
                self.applied.remove(&lost.command);
            }
        }
        check!(
            self.len() == place,
            "history",
            "a member applied a command beyond the end of the history, leaving a gap"
        );
        let last = self.writes.last().map_or_else(At::default, |last| last.at);
        check!(applied.at.time >= last.time, "time", "{:?} follows {last:?}", applied.at);
        self.writes.push(applied);
        check!(self.applied.insert(command), "applied-twice", "command {command}");
        check!(!self.refused.contains(&command), "applied-refused", "command {command}");
        let (floor, begun) = begun.unwrap_or_default();
        // Check linearizability by giving every call a position in one order. A read that saw `n`
        // writes has position `2 * n`. The write at index `place` of the history has position
        // `2 * place + 1`. This command must come after `floor`, the highest position of any call
        // that completed before the command was proposed.
        check!(
            2 * place + 1 > floor,
            "history",
            "command {command} was proposed after another call had completed, but is ordered \
             before that call"
        );
        let time = self.last_time();
        let off = time - time.clamp(begun as i64, self.now.max(begun) as i64);
        let is_near =
            off.unsigned_abs() <= margins::TIME_TOLERANCE || allowed::may_time_be_off(self, off);
        check!(is_near, "time", "at.time is off by {} s", off / SECONDS as i64);
    }

    /// Checks that a state from a snapshot or a read is one that the group really had: `hash` must
    /// match the history after `count` writes.
    pub(crate) fn check_state(&self, count: u64, hash: u64) {
        let last = count.checked_sub(1);
        let expected = last.map_or(Some(0), |last| Some(self.writes.get(last as usize)?.hash));
        check!(Some(hash) == expected, "history", "the state after {count} commands is wrong");
    }

    /// Checks a completed write. Its result, `place`, is its position in the history.
    pub(crate) fn on_written(&mut self, command: u64, place: u64) {
        self.answers += 1;
        let found = self.writes.get(place as usize).map(|applied| applied.command);
        check!(found == Some(command), "answer", "write {place} is {found:?}, not {command}");
        self.floor = self.floor.max(2 * place + 1);
    }

    /// Checks that a completed read is linearizable. The read saw `count` writes and a state with
    /// this `hash`. `floor` is the value of `self.floor` when the read began.
    pub(crate) fn on_read(&mut self, floor: u64, count: u64, hash: u64) {
        self.answers += 1;
        self.check_state(count, hash);
        let least = floor.div_ceil(2);
        check!(
            count >= least,
            "stale-read",
            "a read saw {count} writes, but had to see at least {least}"
        );
        self.floor = self.floor.max(2 * count);
    }

    /// Records that a command was not accepted, so that it must never be applied.
    pub(crate) fn on_refused(&mut self, command: u64) {
        check!(!self.applied.contains(&command), "applied-refused", "command {command}");
        self.refused.insert(command);
    }

    /// Records a quorum recovery. The recovered group keeps its first `commands` commands, and may
    /// lose the later ones.
    pub(crate) fn on_recovery(&mut self, commands: u64) {
        lock(&self.referee).forget_after(commands);
        self.may_lose_from = Some(commands + 1);
        (self.floor, self.timer_indexes) = (0, (0, 0));
        self.begun.values_mut().for_each(|(floor, _)| *floor = 0);
    }

    /// Returns the first `count` writes of the history, which is what a backup made at that point
    /// contains.
    pub(crate) fn up_to(&self, count: u64) -> Start {
        let Self { has_true_time, may_lag, .. } = *self;
        Start { writes: self.writes[..count as usize].to_vec(), has_true_time, may_lag }
    }

    /// Initialises the history of a group that is restored from a backup.
    pub(crate) fn restore(&mut self, start: Start) {
        Start { writes: self.writes, has_true_time: self.has_true_time, may_lag: self.may_lag } =
            start;
        self.applied = self.writes.iter().map(|applied| applied.command).collect();
        self.floor = 2 * self.len();
    }

    /// Whether the last writes of the history may have been lost in a quorum recovery. This stays
    /// true until a new write takes the place of the lost ones.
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

    /// The timestamp of the last command, converted to the simulation's virtual time.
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
