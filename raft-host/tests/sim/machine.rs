//! The state machine of the simulation: it counts and hashes commands, and tells the referee.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::{ApplyError, At, Frozen, StateMachine};

use crate::failure::check;
use crate::history::{Applied, History, mix};
use crate::simulator::GROUPS;

/// The length of a big snapshot: three chunks of a transfer.
const BIG_SNAPSHOT_BYTES: usize = (2 << 20) + 4096;

/// This command fails on every member.
pub(crate) const FAILING_COMMAND: u64 = u64::MAX;

/// Commands with such a number are rejected.
pub(crate) const fn is_rejected(command: u64) -> bool {
    command % 16 == 7
}

/// The database of a state machine that is durable itself: its last transaction, with the mark.
#[derive(Clone, Default)]
pub(crate) struct Database(Option<(u64, u64, At, u64, Vec<u8>)>);

/// The databases of a host, one for each group.
pub(crate) type Databases = [Arc<Mutex<Database>>; GROUPS];

pub(crate) fn new_databases() -> Databases {
    Databases::default()
}

pub(crate) fn copy_databases(databases: &Databases) -> Databases {
    let copy = |database: &Arc<Mutex<Database>>| database.lock().expect("no panic before").clone();
    databases.each_ref().map(|database| Arc::new(Mutex::new(copy(database))))
}

/// A snapshot: the state, and in a big one a filling that depends on the state and the offset.
fn snapshot(state: [u8; 16], is_big: bool) -> Vec<u8> {
    let mut bytes = state.to_vec();
    while is_big && bytes.len() < BIG_SNAPSHOT_BYTES {
        let byte = mix(read_state(&state).1, bytes.len() as u64) as u8;
        bytes.extend_from_slice(&[byte; 1000]);
    }
    bytes
}

pub(crate) struct Machine {
    /// `None` if its state is in memory only.
    pub(crate) database: Option<Arc<Mutex<Database>>>,
    pub(crate) history: Arc<Mutex<History>>,
    /// Whether it takes pictures for its snapshots.
    pub(crate) can_freeze: bool,
    pub(crate) is_big: bool,
    pub(crate) count: u64,
    pub(crate) hash: u64,
    pub(crate) last: At,
    /// Whether some commands set a deadline, and the next one in microseconds, or zero.
    pub(crate) has_timers: bool,
    deadline: u64,
    /// The latest version of its program, and the one in force. The hash depends on the latter.
    pub(crate) supported: u32,
    version: u32,
}

impl Machine {
    pub(crate) fn new(
        history: Arc<Mutex<History>>,
        can_freeze: bool,
        is_big: bool,
        database: Option<Arc<Mutex<Database>>>,
    ) -> Self {
        Self {
            database,
            history,
            can_freeze,
            is_big,
            count: 0,
            hash: 0,
            last: At::default(),
            has_timers: false,
            deadline: 0,
            supported: 1,
            version: 1,
        }
    }

    fn state(&self) -> [u8; 16] {
        let mut state = [0; 16];
        state[..8].copy_from_slice(&self.count.to_le_bytes());
        state[8..].copy_from_slice(&self.hash.to_le_bytes());
        state
    }
}

/// The number of writes and the hash that a state shows.
pub(crate) fn read_state(state: &[u8]) -> (u64, u64) {
    let (count, hash) = state.split_at(8);
    let number = |bytes: &[u8]| u64::from_le_bytes(bytes.try_into().expect("eight bytes"));
    (number(count), number(hash))
}

impl StateMachine for Machine {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        check!(at.index > self.last.index, "history", "{at:?} follows {:?}", self.last);
        check!(at.time >= self.last.time, "time", "{at:?} follows {:?}", self.last);
        self.last = at;
        let command = u64::from_le_bytes(command[..8].try_into().expect("eight bytes"));
        if command == FAILING_COMMAND {
            self.hash = !self.hash;
            return Err(ApplyError::Failed("on purpose".to_owned()));
        }
        if is_rejected(command) {
            return Err(ApplyError::rejected(command));
        }
        let place = self.count;
        self.count += 1;
        self.hash = mix(self.hash, command ^ u64::from(self.version) << 48);
        let mut history = self.history.lock().expect("no panic before");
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

    /// It takes an index. So a member that misses it, or calls it twice, differs at the next write.
    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let is_due = self.next_deadline().is_some_and(|deadline| deadline <= at.time);
        check!(is_due, "timer", "{at:?} is before the deadline {}", self.deadline);
        (self.last, self.deadline) = (at, 0);
        let mut history = self.history.lock().expect("no panic before");
        history.timer_indexes.1 = history.timer_indexes.1.max(at.index);
        Ok(())
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.state().to_vec()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&[self.version as u8])?;
        out.write_all(&self.deadline.to_le_bytes())?;
        out.write_all(&snapshot(self.state(), self.is_big))
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let (mut version, mut deadline, mut state) = ([0], [0; 8], [0; 16]);
        from.read_exact(&mut version)?;
        check!(version == [self.version as u8], "version", "a snapshot has version {version:?}");
        from.read_exact(&mut deadline)?;
        self.deadline = u64::from_le_bytes(deadline);
        from.read_exact(&mut state)?;
        if self.is_big {
            let mut bytes = state.to_vec();
            from.read_to_end(&mut bytes)?;
            check!(bytes == snapshot(state, true), "snapshot", "its filling has changed");
        }
        (self.count, self.hash) = read_state(&state);
        self.last = At::default();
        self.history.lock().expect("no panic before").check_state(self.count, self.hash);
        Ok(())
    }

    fn freeze(&self) -> Option<Frozen> {
        let (deadline, state, is_big) = (self.deadline, self.state(), self.is_big);
        let version = self.version as u8;
        let write = move |out: &mut dyn Write| {
            out.write_all(&[version])?;
            out.write_all(&deadline.to_le_bytes())?;
            out.write_all(&snapshot(state, is_big))
        };
        self.can_freeze.then(|| Box::new(write) as Frozen)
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

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let Some(database) = &self.database else { return Ok(false) };
        let state = (self.count, self.hash, self.last, self.deadline, mark.to_vec());
        database.lock().expect("no panic before").0 = Some(state);
        Ok(true)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let Some(database) = &self.database else { return Ok(None) };
        let database = database.lock().expect("no panic before");
        let Some((count, hash, last, deadline, mark)) = &database.0 else { return Ok(None) };
        (self.count, self.hash, self.last, self.deadline) = (*count, *hash, *last, *deadline);
        self.history.lock().expect("no panic before").check_state(*count, *hash);
        Ok(Some(mark.clone()))
    }
}
