//! A state machine for tests. A test can block its methods, and count how often they are called.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use raftcore_host::{ApplyError, At, ErrorKind, Frozen, Group, Host, Pending, StateMachine};

use crate::support::{Cluster, wait_for};

/// A gate in a state machine method. It counts the calls that pass, and blocks them while a test
/// holds the gate closed.
#[derive(Default)]
pub(crate) struct Gate {
    state: Mutex<GateState>,
    released: Condvar,
}

#[derive(Default)]
struct GateState {
    is_held: bool,
    blocked: u32,
    passed: u32,
}

/// A guard that keeps a `Gate` closed. Dropping the guard opens the gate, even when the test fails.
pub(crate) struct Held(Arc<Gate>);

impl Gate {
    pub(crate) fn pass(&self) {
        let mut state = self.state.lock().unwrap();
        state.blocked += 1;
        state = self.released.wait_while(state, |state| state.is_held).unwrap();
        state.blocked -= 1;
        state.passed += 1;
    }

    pub(crate) fn hold(self: &Arc<Self>) -> Held {
        self.state.lock().unwrap().is_held = true;
        Held(Arc::clone(self))
    }

    pub(crate) fn passed(&self) -> u32 {
        self.state.lock().unwrap().passed
    }

    pub(crate) fn blocked(&self) -> u32 {
        self.state.lock().unwrap().blocked
    }
}

impl Held {
    pub(crate) fn wait_for_a_call(&self) {
        wait_for("a state machine call to block at the gate", || self.0.blocked() > 0);
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.0.state.lock().unwrap().is_held = false;
        self.0.released.notify_all();
    }
}

/// The state that a test shares with a [`Probe`]. It outlives the probe, as a database does.
#[derive(Default)]
pub(crate) struct Controls {
    pub(crate) apply: Arc<Gate>,
    pub(crate) deadlines: Arc<Gate>,
    pub(crate) read: Arc<Gate>,
    pub(crate) save: Arc<Gate>,
    pub(crate) restore: Arc<Gate>,
    pub(crate) persist: Arc<Gate>,
    pub(crate) freeze: Arc<Gate>,
    /// Counts the digests that were computed to their end.
    pub(crate) digest: Arc<Gate>,
    /// Makes the digests differ from those of other members.
    pub(crate) differs: AtomicBool,
    /// Makes `freeze` return a copy, which also passes the gate `save`.
    pub(crate) freezes: AtomicBool,
    /// Makes `apply` reject commands that begin with "long", and fail at "fail if strict". Only
    /// then does it accept "if strict".
    pub(crate) is_strict: AtomicBool,
    /// Makes results a hundred bytes long.
    pub(crate) pads_results: AtomicBool,
    /// Makes the state machine ask for format 3.
    pub(crate) wants_seed: AtomicBool,
    /// The seed that the host has passed since the last start.
    pub(crate) seed: Mutex<Option<[u8; 16]>>,
    is_durable: bool,
    /// The host's metadata (the `mark`) and the state, as the last `persist` call stored them.
    database: Mutex<Option<(Vec<u8>, State)>>,
}

impl Controls {
    pub(crate) fn durable() -> Arc<Self> {
        Arc::new(Self { is_durable: true, ..Self::default() })
    }

    /// A copy of the database as it is now, such as a backup of its files.
    pub(crate) fn copy(&self) -> Arc<Self> {
        let database = Mutex::new(self.database.lock().unwrap().clone());
        Arc::new(Self { is_durable: true, database, ..Self::default() })
    }

    /// The mark that the last `persist` has stored.
    pub(crate) fn mark(&self) -> Vec<u8> {
        self.database.lock().unwrap().as_ref().unwrap().0.clone()
    }

    /// Makes the stored mark one of 0.1.9, which ended before the verdicts.
    pub(crate) fn drop_verdicts(&self) {
        let mut database = self.database.lock().unwrap();
        let (mark, _) = database.as_mut().unwrap();
        mark.truncate(mark.len() - 3 * size_of::<u64>());
    }

    /// The commands that the last `persist` has stored.
    pub(crate) fn stored(&self) -> Option<String> {
        self.database.lock().unwrap().as_ref().map(|(_, state)| state.commands.join(" "))
    }
}

#[derive(Clone, Default)]
struct State {
    commands: Vec<String>,
    deadline: Option<Duration>,
}

/// A test state machine that stores every command, and returns the command's index.
/// Some commands are special. "timer:MILLISECONDS" starts a timer, which stores "fired@INDEX" when
/// it fires. "set:ROW:…" replaces the earlier command for that row. "forget:…" is not stored.
/// "fail" makes `apply` fail. "persist" asks the host for a call of `persist`.
pub(crate) struct Probe {
    state: State,
    requests_persist: bool,
    controls: Arc<Controls>,
}

impl Probe {
    pub(crate) fn boxed(controls: &Arc<Controls>) -> Box<Self> {
        Box::new(Self {
            state: State::default(),
            requests_persist: false,
            controls: Arc::clone(controls),
        })
    }
}

impl StateMachine for Probe {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        self.controls.apply.pass();
        let command = String::from_utf8_lossy(command).into_owned();
        let is_strict = self.controls.is_strict.load(Ordering::Relaxed);
        let is_disputed = command.starts_with(if is_strict { "long" } else { "if strict" });
        if command.starts_with("reject") || is_disputed {
            return Err(ApplyError::rejected(at.index));
        }
        if command == "fail" || is_strict && command == "fail if strict" {
            return Err(ApplyError::Failed("on purpose".to_owned()));
        }
        self.requests_persist |= command == "persist";
        if let Some(delay) = command.strip_prefix("timer:") {
            self.state.deadline = Some(at.time + Duration::from_millis(delay.parse().unwrap()));
        }
        if let Some((row, _)) = command.strip_prefix("set:").and_then(|it| it.split_once(':')) {
            let row = format!("set:{row}:");
            self.state.commands.retain(|old| !old.starts_with(&row));
        }
        if !command.starts_with("forget:") {
            self.state.commands.push(command);
        }
        let width = if self.controls.pads_results.load(Ordering::Relaxed) { 100 } else { 0 };
        Ok(format!("{:width$}", at.index).into())
    }

    fn freeze_digest(&self) -> Option<Frozen> {
        assert!(!self.state.commands.iter().any(|it| it == "panic in freeze_digest"), "on purpose");
        let commands = format!("{:?} {:?}", self.state.commands, self.controls.differs);
        let gate = Arc::clone(&self.controls.digest);
        Some(Box::new(move |out| out.write_all(commands.as_bytes()).map(|()| gate.pass())))
    }

    fn take_persist_request(&mut self, _is_replay: bool) -> bool {
        std::mem::take(&mut self.requests_persist)
    }

    fn wanted_format_version(&self) -> u32 {
        if self.controls.wants_seed.load(Ordering::Relaxed) { 3 } else { 2 }
    }

    fn set_random_seed(&mut self, seed: [u8; 16]) -> io::Result<()> {
        *self.controls.seed.lock().unwrap() = Some(seed);
        Ok(())
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.state.deadline
    }

    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        self.controls.deadlines.pass();
        if self.state.commands.iter().any(|command| command == "keep the deadline") {
            return Ok(());
        }
        if self.state.deadline.take().is_none_or(|deadline| at.time < deadline) {
            return Err(io::Error::other("no deadline is due"));
        }
        if self.state.commands.iter().any(|command| command == "break") {
            return Err(io::Error::other("the timer is broken"));
        }
        self.state.commands.push(format!("fired@{}", at.index));
        Ok(())
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.controls.read.pass();
        self.state.commands.join(" ").into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        self.controls.save.pass();
        let deadline = self.state.deadline.map(|time| time.as_micros().to_string());
        write!(out, "{}\n{}", deadline.unwrap_or_default(), self.state.commands.join("\n"))
    }

    fn freeze(&self) -> Option<Frozen> {
        self.controls.freeze.pass();
        self.controls.freezes.load(Ordering::Relaxed).then(|| -> Frozen {
            let copy = Self { state: self.state.clone(), ..*Self::boxed(&self.controls) };
            Box::new(move |out| copy.save(out))
        })
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.controls.restore.pass();
        let text = io::read_to_string(from)?;
        let mut lines = text.lines();
        let deadline = lines.next().unwrap().parse().ok().map(Duration::from_micros);
        self.state = State { deadline, commands: lines.map(str::to_owned).collect() };
        Ok(())
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        if self.controls.is_durable {
            self.controls.persist.pass();
            *self.controls.database.lock().unwrap() = Some((mark.to_vec(), self.state.clone()));
        }
        Ok(self.controls.is_durable)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        *self.controls.seed.lock().unwrap() = None;
        let (mark, state) = self.controls.database.lock().unwrap().clone().unzip();
        self.state = state.unwrap_or_default();
        Ok(mark)
    }
}

/// One host's member of the group whose state machines are `Probe`s.
pub(crate) struct Member {
    pub(crate) group: Group,
    pub(crate) controls: Arc<Controls>,
}

/// The id of the group whose state machines are `Probe`s. Group 1 has the cluster's `List` state
/// machine.
pub(crate) const PROBES: u64 = 2;

impl Cluster {
    pub(crate) fn host(&self, host: u64) -> &Host {
        &self.hosts[&host].0
    }

    pub(crate) fn probe_with(&self, host: u64, controls: Arc<Controls>) -> Member {
        Member { group: self.host(host).group(PROBES, Probe::boxed(&controls)).unwrap(), controls }
    }

    pub(crate) fn probe(&self, host: u64) -> Member {
        self.probe_with(host, Arc::default())
    }

    /// Opens the group `PROBES` on all running hosts, and waits until the group has started on each
    /// host.
    pub(crate) fn probes(&self) -> BTreeMap<u64, Member> {
        let probes: BTreeMap<_, _> = self.hosts.keys().map(|&id| (id, self.probe(id))).collect();
        probes.values().for_each(|probe| assert_eq!(probe.group.barrier(), Ok(0)));
        probes
    }
}

/// Returns the commands that the group's state machine, a `Probe` or a `List`, has stored.
pub(crate) fn commands(group: &Group) -> String {
    String::from_utf8(group.read("").unwrap()).unwrap()
}

/// Proposes a command to a group of `Probe` state machines, and returns the command's index.
pub(crate) fn index_of(group: &Group, command: &str) -> u64 {
    String::from_utf8(group.propose(command).unwrap()).unwrap().parse().unwrap()
}

pub(crate) fn kind<T: std::fmt::Debug>(answer: Result<T, raftcore_host::Error>) -> ErrorKind {
    answer.unwrap_err().kind
}

/// Asserts that a call timed out with `NotAccepted`. Also allows an unknown outcome, which the host
/// reports if its engine has stalled for a second, as can happen on a busy machine.
pub(crate) fn assert_times_out<T: std::fmt::Debug>(answer: Result<T, raftcore_host::Error>) {
    let error = answer.unwrap_err();
    let has_stalled = error.reason.contains("the disk of this host hangs");
    assert!(error.kind == ErrorKind::NotAccepted || has_stalled, "{error}");
}

/// Asserts that a call is still pending.
pub(crate) fn assert_waits<T: std::fmt::Debug>(pending: &mut Pending<T>) {
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    let answer = std::pin::Pin::new(pending).poll(&mut context);
    assert!(answer.is_pending(), "{answer:?}");
}
