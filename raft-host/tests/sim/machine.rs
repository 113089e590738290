//! The simulation's state machine: it counts and hashes commands, and reports them to the history.

use std::io::{self, Read, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::testing::Subject;
use raftcore_host::testing::parts::Observed;
use raftcore_host::{ApplyError, At, Frozen, StateMachine};

use crate::failure::check;
use crate::history::{Applied, History, lock, mix};
use crate::operator::Process;
use crate::plan::{Feature, Plan};
use crate::simulator::GROUPS;

/// A command that makes `apply` fail on every member.
pub(crate) const FAILING_COMMAND: u64 = u64::MAX;
/// A command that ends the process of every member.
pub(crate) const CRASHING_COMMAND: u64 = u64::MAX - 1;

/// Whether the state machine rejects the command with this number.
pub(crate) const fn is_rejected(command: u64) -> bool {
    command % 16 == 7
}

/// The database of a durable state machine. It holds the last persisted state, and the metadata
/// that the host passed to `persist`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Database(Option<(u64, u64, At, u64, Vec<u8>)>);

impl Database {
    /// The index of the last entry that the persisted state includes, or zero.
    pub(crate) fn index(&self) -> u64 {
        // The mark begins with the command of `Observed`, the folder, the member and the term.
        let index = self.0.as_ref().and_then(|(.., mark)| mark[32..].first_chunk());
        index.map_or(0, |bytes| u64::from_le_bytes(*bytes))
    }
}

/// A power failure in the next call of `persist` on a host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PersistFault {
    BeforeWrite,
    AfterWrite,
    /// The power has failed, and the simulator has not stopped the host yet.
    Occurred,
}

/// The databases of a host, one for each group.
pub(crate) type Databases = [Arc<Mutex<Database>>; GROUPS];

pub(crate) fn new_databases() -> Databases {
    Databases::default()
}

pub(crate) fn copy_databases(databases: &Databases) -> Databases {
    let copy = |database: &Arc<Mutex<Database>>| lock(database).clone();
    databases.each_ref().map(|database| Arc::new(Mutex::new(copy(database))))
}

/// Returns the bytes of a snapshot: `state`, padded to at least `filling` bytes. The value of each
/// padding block is derived from `state` and from the block's offset.
fn snapshot(state: [u8; 16], filling: usize) -> Vec<u8> {
    let mut bytes = state.to_vec();
    while bytes.len() < filling {
        let byte = mix(read_state(&state).1, bytes.len() as u64) as u8;
        bytes.extend_from_slice(&[byte; 1000]);
    }
    bytes
}

/// Counts how often a host's state machines have saved, frozen and restored their state.
#[derive(Default)]
pub(crate) struct SnapshotCalls {
    pub(crate) saves: AtomicU64,
    pub(crate) freezes: AtomicU64,
    pub(crate) restores: AtomicU64,
}

pub(crate) struct Machine {
    /// The state machine's database. `None` if the state is in memory only.
    pub(crate) database: Option<Arc<Mutex<Database>>>,
    history: Arc<Mutex<History>>,
    /// Whether `freeze` and `freeze_digest` return a point-in-time copy.
    pub(crate) can_freeze: bool,
    /// Whether the run calls `verify`. Other runs are spared the cost of frozen digests.
    is_verified: bool,
    pub(crate) filling: usize,
    /// Counts the calls of `apply`, so that the simulator can add virtual time for each call.
    pub(crate) calls: Arc<AtomicU64>,
    pub(crate) snapshot_calls: Arc<SnapshotCalls>,
    pub(crate) process: Option<Arc<Process>>,
    pub(crate) persist_fault: Arc<Mutex<Option<PersistFault>>>,
    count: u64,
    hash: u64,
    last: At,
    /// `has_timers` is whether some commands set the state machine's timer. `deadline` is when that
    /// timer fires, in microseconds, or zero if it is not set.
    has_timers: bool,
    deadline: u64,
    /// `supported` is the newest state machine version that the application supports. `version` is
    /// the active version, which affects the state's hash.
    pub(crate) supported: u32,
    version: u32,
    /// Whether this state machine asks for format 3. The seed of that format affects the state's
    /// hash, so all members must get the same one at the same command.
    pub(crate) wants_seed: bool,
    seed: Option<u128>,
}

impl Machine {
    pub(crate) fn new(history: &Arc<Mutex<History>>, plan: &Plan) -> Self {
        Self {
            database: None,
            history: Arc::clone(history),
            can_freeze: false,
            is_verified: plan.has(Feature::Verify),
            filling: plan.snapshot_filling(),
            calls: Arc::default(),
            snapshot_calls: Arc::default(),
            process: None,
            persist_fault: Arc::default(),
            count: 0,
            hash: 0,
            last: At::default(),
            has_timers: plan.has(Feature::Service),
            deadline: 0,
            supported: 1,
            version: 1,
            wants_seed: false,
            seed: None,
        }
    }

    /// Wraps the state machine, so that the test kit's `Referee` compares it with the state
    /// machines of the other members.
    pub(crate) fn observed(self, member: u64) -> Observed {
        let referee = Arc::clone(&lock(&self.history).referee);
        Observed::new(Box::new(self), member, referee, true)
    }

    fn state(&self) -> [u8; 16] {
        let mut state = [0; 16];
        state[..8].copy_from_slice(&self.count.to_le_bytes());
        state[8..].copy_from_slice(&self.hash.to_le_bytes());
        state
    }
}

/// Decodes a serialized state into its number of writes and its hash.
pub(crate) fn read_state(state: &[u8]) -> (u64, u64) {
    let (count, hash) = state.split_at(8);
    let number = |bytes: &[u8]| u64::from_le_bytes(bytes.try_into().expect("eight bytes"));
    (number(count), number(hash))
}

impl Subject for Machine {
    fn machine(&self) -> &dyn StateMachine {
        self
    }

    fn machine_mut(&mut self) -> &mut dyn StateMachine {
        self
    }

    fn digest(&self) -> Option<io::Result<Vec<u8>>> {
        None
    }

    /// This state machine's `save` also works before `persist`.
    fn has_own_digest(&self) -> bool {
        true
    }
}

impl StateMachine for Machine {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        check!(at.index > self.last.index, "history", "{at:?} follows {:?}", self.last);
        check!(at.time >= self.last.time, "time", "{at:?} follows {:?}", self.last);
        self.last = at;
        self.calls.fetch_add(1, Ordering::Relaxed);
        let command = u64::from_le_bytes(command[..8].try_into().expect("eight bytes"));
        if command == FAILING_COMMAND {
            self.hash = !self.hash;
            return Err(ApplyError::Failed("on purpose".to_owned()));
        }
        if let Some(process) = self.process.as_ref().filter(|_| command == CRASHING_COMMAND) {
            process.die(at.index);
            return Err(ApplyError::Failed("the process has ended".to_owned()));
        }
        if is_rejected(command) {
            return Err(ApplyError::rejected(command));
        }
        let place = self.count;
        self.count += 1;
        let parts = [command, self.version.into(), at.index, at.time.as_micros() as u64];
        let seed = self.seed.into_iter().flat_map(|seed| [seed as u64, (seed >> 64) as u64]);
        self.hash = parts.into_iter().chain(seed).fold(self.hash, mix);
        let mut history = lock(&self.history);
        history.on_apply(place, Applied { command, hash: self.hash, at });
        if self.has_timers && command % 8 == 1 {
            self.deadline = at.time.as_micros() as u64 + command % 1000 * 1000;
            history.timer_indexes.0 = history.timer_indexes.0.max(at.index);
        }
        Ok(place.to_le_bytes().to_vec())
    }

    fn next_deadline(&self) -> Option<Duration> {
        (self.deadline > 0).then(|| Duration::from_micros(self.deadline))
    }

    /// Each call of this timer callback uses up a command index. If a member misses a call or makes
    /// it twice, its later commands get other indexes than on its peers, which the next write
    /// reveals.
    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let is_due = self.next_deadline().is_some_and(|deadline| deadline <= at.time);
        check!(
            is_due,
            "timer",
            "on_deadline was called at {at:?}, before the deadline {}",
            self.deadline
        );
        (self.last, self.deadline) = (at, 0);
        let mut history = lock(&self.history);
        history.timer_indexes.1 = history.timer_indexes.1.max(at.index);
        Ok(())
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.state().to_vec()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        self.snapshot_calls.saves.fetch_add(1, Ordering::Relaxed);
        out.write_all(&[self.version as u8])?;
        out.write_all(&self.deadline.to_le_bytes())?;
        out.write_all(&snapshot(self.state(), self.filling))
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.snapshot_calls.restores.fetch_add(1, Ordering::Relaxed);
        let (mut version, mut deadline, mut state) = ([0], [0; 8], [0; 16]);
        from.read_exact(&mut version)?;
        check!(
            version == [self.version as u8],
            "version",
            "a restored snapshot has the unexpected version {version:?}"
        );
        from.read_exact(&mut deadline)?;
        self.deadline = u64::from_le_bytes(deadline);
        from.read_exact(&mut state)?;
        if self.filling > 0 {
            let mut bytes = state.to_vec();
            from.read_to_end(&mut bytes)?;
            check!(
                bytes == snapshot(state, self.filling),
                "snapshot",
                "the padding of a restored snapshot is corrupt"
            );
        }
        (self.count, self.hash) = read_state(&state);
        self.last = At::default();
        lock(&self.history).check_state(self.count, self.hash);
        Ok(())
    }

    fn freeze(&self) -> Option<Frozen> {
        self.snapshot_calls.freezes.fetch_add(1, Ordering::Relaxed);
        let (deadline, state, filling) = (self.deadline, self.state(), self.filling);
        let version = self.version as u8;
        let calls = Arc::clone(&self.snapshot_calls);
        let write = move |out: &mut dyn Write| {
            calls.saves.fetch_add(1, Ordering::Relaxed);
            out.write_all(&[version])?;
            out.write_all(&deadline.to_le_bytes())?;
            out.write_all(&snapshot(state, filling))
        };
        self.can_freeze.then(|| Box::new(write) as Frozen)
    }

    /// Without a digest, the members' states are compared by calling `save` after each command.
    /// That is slow when the state is padded to a large size. So a padded state machine returns its
    /// unpadded state as a digest.
    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        Ok((self.filling > 0).then(|| self.state().to_vec()))
    }

    fn freeze_digest(&self) -> Option<Frozen> {
        if !(self.can_freeze && self.is_verified) {
            return None;
        }
        match self.state_digest().ok()? {
            Some(digest) => Some(Box::new(move |out| out.write_all(&digest))),
            None => self.freeze(),
        }
    }

    fn machine_version(&self) -> u32 {
        self.supported
    }

    fn on_version(&mut self, version: u32) -> io::Result<()> {
        let is_possible = (self.version..=self.supported).contains(&version);
        check!(is_possible, "version", "version {version} follows {}", self.version);
        self.version = version;
        Ok(())
    }

    fn wanted_format_version(&self) -> u32 {
        if self.wants_seed { 3 } else { 2 }
    }

    fn set_random_seed(&mut self, seed: [u8; 16]) -> io::Result<()> {
        let earlier = self.seed.replace(u128::from_le_bytes(seed));
        check!(earlier.is_none(), "version", "a state machine got a second seed");
        Ok(())
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let Some(database) = &self.database else { return Ok(false) };
        let state = (self.count, self.hash, self.last, self.deadline, mark.to_vec());
        let mut fault = lock(&self.persist_fault);
        if matches!(*fault, None | Some(PersistFault::AfterWrite)) {
            lock(database).0 = Some(state);
        }
        if fault.is_none() {
            return Ok(true);
        }
        *fault = Some(PersistFault::Occurred);
        Err(io::Error::other("the power has failed"))
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let Some(database) = &self.database else { return Ok(None) };
        let database = lock(database);
        let Some((count, hash, last, deadline, mark)) = &database.0 else { return Ok(None) };
        (self.count, self.hash, self.last, self.deadline) = (*count, *hash, *last, *deadline);
        lock(&self.history).check_state(*count, *hash);
        Ok(Some(mark.clone()))
    }
}
