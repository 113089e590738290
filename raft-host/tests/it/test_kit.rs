//! The test kit: which state machine bugs it detects, and which state machines it accepts.

use std::collections::{BTreeSet, HashSet};
use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use raftcore_host::testing::{Failure, Setup, Simulation};
use raftcore_host::{ApplyError, At, ErrorKind, Group, StateMachine};

const LEASE: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Default)]
enum Mistake {
    #[default]
    None,
    ReadsTheClock,
    TakesFromASet,
    RestoreForgetsAField,
    SnapshotLacksAField,
    Panics,
}

/// A queue of workers that wait for a job. All leave 30 seconds after the last command.
#[derive(Default)]
struct Workers {
    mistake: Mistake,
    waiting: HashSet<u8>,
    /// How many workers have received a job.
    served: u8,
    expiry: u64,
}

impl Workers {
    fn digest(&self) -> Vec<u8> {
        format!("{:?}", (self.waiting.iter().collect::<BTreeSet<_>>(), self.expiry)).into()
    }
}

impl StateMachine for Workers {
    /// The command 0 gives a job to a worker. Any other byte adds a waiting worker.
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        let now = match self.mistake {
            Mistake::ReadsTheClock => SystemTime::UNIX_EPOCH.elapsed().unwrap() + at.time,
            Mistake::Panics => panic!("on purpose"),
            _ => at.time,
        };
        if command[0] != 0 {
            self.waiting.insert(command[0]);
            self.expiry = (now + LEASE).as_micros() as u64;
            return Ok(Vec::new());
        }
        let mut waiting = self.waiting.iter().copied();
        let next =
            if self.mistake == Mistake::TakesFromASet { waiting.next() } else { waiting.min() };
        let next = next.ok_or(ApplyError::rejected("nobody waits"))?;
        self.waiting.remove(&next);
        self.served += 1;
        Ok(vec![next, self.served])
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        vec![self.waiting.len() as u8]
    }

    fn next_deadline(&self) -> Option<Duration> {
        (self.expiry > 0).then(|| Duration::from_micros(self.expiry))
    }

    fn on_deadline(&mut self, _: At) -> io::Result<()> {
        (self.waiting, self.expiry) = Default::default();
        Ok(())
    }

    /// Equal states give different bytes, because the set has no order.
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        let served = if self.mistake == Mistake::SnapshotLacksAField { 0 } else { self.served };
        out.write_all(&self.expiry.to_le_bytes())?;
        out.write_all(&[served])?;
        out.write_all(&self.waiting.iter().copied().collect::<Vec<_>>())
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let mut bytes = Vec::new();
        from.read_to_end(&mut bytes)?;
        if self.mistake != Mistake::RestoreForgetsAField {
            self.expiry = u64::from_le_bytes(bytes[..8].try_into().unwrap());
        }
        (self.served, self.waiting) = (bytes[8], bytes[9..].iter().copied().collect());
        Ok(())
    }
}

fn simulate(seed: u64, mistake: Mistake) -> Simulation {
    let mut setup = Setup::new(seed);
    setup.digest = Some(Workers::digest);
    Simulation::new(&setup, move |_| Workers { mistake, ..Workers::default() }).unwrap()
}

fn client(group: &Group, number: u64) {
    let command = if number.is_multiple_of(3) { 0 } else { (number >> 8) as u8 };
    let _ = group.propose([command]);
}

fn failure_of(mistake: Mistake) -> Failure {
    simulate(1, mistake).run(100, client).unwrap_err()
}

#[test]
fn a_correct_state_machine_passes() -> Result<(), Box<dyn std::error::Error>> {
    // ANCHOR: run
    for seed in 0..3 {
        let mut setup = Setup::new(seed);
        setup.digest = Some(Workers::digest);
        let mut simulation = Simulation::new(&setup, |_member| Workers::default())?;
        simulation.run(100, |group, number| drop(group.propose([number as u8 % 4])))?;
    }
    // ANCHOR_END: run
    Ok(())
}

#[test]
fn a_correct_state_machine_passes_with_every_cluster_size() {
    for members in [1, 2, 5] {
        let mut setup = Setup::new(members);
        setup.members = members;
        setup.digest = Some(Workers::digest);
        Simulation::new(&setup, |_| Workers::default()).unwrap().run(40, client).unwrap();
    }
}

/// Counts commands, and also reads with the query "take". With `hides`, the read count is not
/// saved.
#[derive(Default)]
struct Counter {
    hides: bool,
    count: Arc<Mutex<u8>>,
}

impl StateMachine for Counter {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(self.read(b"take"))
    }

    fn read(&self, query: &[u8]) -> Vec<u8> {
        let mut count = self.count.lock().unwrap();
        *count += u8::from(query == b"take");
        vec![*count]
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        if self.hides { Ok(()) } else { out.write_all(&self.read(b"")) }
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

/// The report about a run in which member 2 answers a read between two commands.
fn report_after_read(hides: bool, read: impl FnOnce(&Group, Arc<Mutex<u8>>)) -> String {
    let counts: [Arc<Mutex<u8>>; 4] = Default::default();
    let count = Arc::clone(&counts[2]);
    let make = move |member| Counter { hides, count: Arc::clone(&counts[member as usize]) };
    let mut simulation = Simulation::new(&Setup::new(1), make).unwrap();
    simulation.group(1).unwrap().propose("a").unwrap();
    read(simulation.group(2).unwrap(), count);
    simulation.group(2).unwrap().propose("b").unwrap();
    simulation.check().unwrap_err().reason
}

#[test]
fn a_read_that_changes_the_state_is_reported() {
    let by_query = report_after_read(false, |group, _| drop(group.read("take")));
    let by_function = report_after_read(false, |group, count| {
        group.read_fn(move || *count.lock().unwrap() += 1).unwrap();
    });
    for (report, read) in [(by_query, "read: take"), (by_function, "read: a function")] {
        assert!(report.starts_with("a read has changed the state of member 2"), "{report}");
        assert!(report.contains(read) && !report.contains("`apply`"), "{report}");
    }
}

#[test]
fn a_read_that_changes_an_unsaved_field_is_reported_as_a_possible_cause() {
    let report = report_after_read(true, |group, _| drop(group.read("take")));
    assert!(report.contains("Member 2 has answered reads"), "{report}");
}

#[test]
fn reading_the_clock_is_found_at_the_first_command() {
    let mut simulation = simulate(1, Mistake::ReadsTheClock);
    simulation.group(1).unwrap().propose("a").unwrap();
    simulation.restart(1).unwrap();
    let failure = simulation.check().unwrap_err();
    assert_eq!(failure.index, Some(1), "{failure}");
    let start = "seed 1: the members differ after command 1\n  command: a\n  state on member";
    assert!(failure.to_string().starts_with(start), "{failure}");
}

#[test]
fn dependence_on_hash_set_order_is_detected() {
    let failure = failure_of(Mistake::TakesFromASet);
    assert!(failure.reason.contains("command: \\x00\n  result on member"), "{failure}");
}

#[test]
fn a_field_that_restore_forgets_is_found_at_the_restore() {
    let failure = failure_of(Mistake::RestoreForgetsAField);
    assert!(failure.reason.contains("differs after it has restored the snapshot"), "{failure}");
}

#[test]
fn a_field_missing_from_snapshot_and_digest_is_detected_through_a_result() {
    let failure = failure_of(Mistake::SnapshotLacksAField);
    assert!(failure.reason.contains("result on member"), "{failure}");
    assert!(failure.reason.contains("has restored the snapshot of command"), "{failure}");
}

#[test]
fn a_member_that_stops_is_reported_with_its_command() {
    let failure = failure_of(Mistake::Panics);
    assert!(failure.reason.contains("panicked: on purpose\n  command 1: "), "{failure}");
    assert_eq!(failure.index, None);
}

#[test]
fn equal_states_with_different_bytes_need_a_digest() {
    let mut simulation = Simulation::new(&Setup::new(1), |_| Workers::default()).unwrap();
    let failure = simulation.run(100, client).unwrap_err();
    assert!(failure.reason.contains("give the simulation a digest"), "{failure}");
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let trace = |seed| {
        let mut trace = Vec::new();
        let traced = |group: &Group, number: u64| {
            // A call whose future is dropped must not race with the next call.
            drop(group.propose_async([number as u8]));
            trace.push((group.propose([0]), group.status()));
        };
        simulate(seed, Mistake::None).run(40, traced).unwrap();
        trace
    };
    assert_eq!(trace(5), trace(5));
    assert_ne!(trace(5), trace(6));
}

/// Programs keep the seeds that found their bugs. Every delay and every fault draws from one
/// generator, so the last random number shows whether a run has changed.
#[test]
fn released_seeds_give_the_same_runs() {
    let last_step = |(seed, members)| {
        let mut setup = Setup::new(seed);
        setup.members = members;
        setup.digest = Some(Workers::digest);
        let mut simulation = Simulation::new(&setup, |_| Workers::default()).unwrap();
        simulation.run(60, client).unwrap();
        simulation.step().unwrap()
    };
    let expected = [(1, 7010702073337818600), (2, 17272403770237760910), (3, 3619976384091479075)];
    assert_eq!([(1, 1), (2, 3), (3, 5)].map(last_step), expected);
}

#[test]
fn a_timer_fires_in_virtual_time_after_the_leader_has_crashed() -> Result<(), raftcore_host::Error>
{
    let mut simulation = simulate(1, Mistake::None);
    let leader = simulation.leader().unwrap();
    let other = simulation.group(leader % 3 + 1)?.clone();
    other.propose("a")?;
    let watch = other.with_timeout(2 * LEASE).wait_for_newer_async(other.index());
    simulation.crash(leader)?;
    simulation.advance(LEASE - Duration::from_secs(1))?;
    assert_eq!(other.read("")?, [1]);
    simulation.advance(Duration::from_secs(2))?;
    assert_eq!((watch.wait()?, other.read("")?), (2, vec![0]));
    simulation.check().unwrap();
    Ok(())
}

#[test]
fn a_member_that_is_cut_off_cannot_write_until_it_is_healed() -> Result<(), raftcore_host::Error> {
    let mut simulation = simulate(1, Mistake::None);
    let leader = simulation.leader().unwrap();
    let group = simulation.group(leader)?.clone();
    simulation.cut(leader)?;
    assert_eq!(group.propose("a").unwrap_err().kind, ErrorKind::OutcomeUnknown);
    assert_ne!(simulation.leader().unwrap(), leader);
    simulation.heal()?;
    group.propose("b")?;
    assert_eq!(group.read("")?, [1]);
    Ok(())
}

#[test]
fn a_handle_stops_working_when_its_member_crashes() {
    let mut simulation = simulate(1, Mistake::None);
    let old = simulation.group(1).unwrap().clone();
    simulation.restart(1).unwrap();
    assert_eq!(old.propose("a").unwrap_err().kind, ErrorKind::CannotContinue);
    assert!(old.status().stopped.is_some());
    let new = simulation.group(1).unwrap().clone();
    new.propose("a").unwrap();
    drop(simulation);
    assert_eq!(new.propose("a").unwrap_err().kind, ErrorKind::CannotContinue);
}

#[test]
fn a_run_without_commands_and_an_unknown_member_are_refused() {
    let mut simulation = simulate(1, Mistake::None);
    assert_eq!(simulation.crash(4).unwrap_err().kind, ErrorKind::Misuse);
    assert!(simulation.run(3, |_, _| {}).unwrap_err().reason.contains("no command"));
}

/// Counts commands in a database that outlives it.
struct Durable {
    count: u8,
    database: Arc<Mutex<(u8, Option<Vec<u8>>)>>,
}

impl StateMachine for Durable {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        self.count += 1;
        Ok(vec![self.count])
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&[self.count])
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        from.read_exact(std::slice::from_mut(&mut self.count))
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        *self.database.lock().unwrap() = (self.count, Some(mark.to_vec()));
        Ok(true)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mark;
        (self.count, mark) = self.database.lock().unwrap().clone();
        Ok(mark)
    }
}

#[test]
fn a_durable_state_machine_continues_from_its_database() {
    let databases: [Arc<Mutex<_>>; 3] = Default::default();
    let make = move |id| Durable { count: 0, database: databases[id as usize - 1].clone() };
    Simulation::new(&Setup::new(1), make).unwrap().run(100, client).unwrap();
}

#[cfg(feature = "serde")]
mod typed {
    use raftcore_host::typed::{ApplyError, StateMachine};
    use serde::{Deserialize, Serialize};

    use super::{At, Setup, Simulation};

    #[derive(Debug, Serialize, Deserialize)]
    struct Deposit(u64);

    #[derive(Default, Serialize, Deserialize)]
    struct Account {
        balance: u64,
        #[serde(skip)]
        deposits: u64,
    }

    impl StateMachine for Account {
        type Command = Deposit;
        type Output = (u64, u64);
        type Rejection = ();

        fn apply(&mut self, deposit: Deposit, _: At) -> Result<(u64, u64), ApplyError<()>> {
            (self.balance, self.deposits) = (self.balance + deposit.0, self.deposits + 1);
            Ok((self.balance, self.deposits))
        }
    }

    #[test]
    fn a_report_shows_the_values_of_the_program() {
        let mut simulation = Simulation::typed(&Setup::new(1), |_| Account::default()).unwrap();
        assert_eq!(simulation.group(1).unwrap().propose(&Deposit(5)), Ok((5, 1)));
        simulation.group(2).unwrap().barrier().unwrap();
        simulation.group(2).unwrap().snapshot().unwrap();
        simulation.restart(2).unwrap();
        simulation.group(1).unwrap().propose(&Deposit(2)).unwrap();
        let report = simulation.check().unwrap_err().reason;
        for part in ["command 2\n  command: Deposit(2)", ": (7, 2)\n", "member 2: (7, 1)\n"] {
            assert!(report.contains(part), "{report}");
        }
    }

    #[test]
    fn results_can_be_left_out_of_the_comparison() {
        let mut setup = Setup::new(1);
        setup.compare_results = false;
        let mut simulation = Simulation::typed(&setup, |_| Account::default()).unwrap();
        simulation.run(50, |group, _| drop(group.propose(&Deposit(1)))).unwrap();
        let balance = simulation.group(3).unwrap().read(|account| account.balance).unwrap();
        assert!((25..=50).contains(&balance), "{balance}");
    }
}

/// Counts commands: in version 2 by tens. `save` adds the member's id, and the digest does not.
struct Tens {
    member: u8,
    count: u8,
    is_converted: bool,
    converts_again: bool,
}

impl StateMachine for Tens {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        self.count = self.count.wrapping_add(if self.is_converted { 10 } else { 1 });
        Ok(vec![self.count])
    }

    fn machine_version(&self) -> u32 {
        2
    }

    fn on_version(&mut self, _: u32) -> io::Result<()> {
        if !std::mem::replace(&mut self.is_converted, true) || self.converts_again {
            self.count = self.count.wrapping_mul(10);
        }
        Ok(())
    }

    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(Some(self.count.to_string().into()))
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&[self.count, self.member])
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        from.read_exact(std::slice::from_mut(&mut self.count))
    }
}

fn upgraded(converts_again: bool) -> Simulation {
    let make =
        move |member| Tens { member: member as u8, count: 0, is_converted: false, converts_again };
    let simulation = Simulation::new(&Setup::new(1), make).unwrap();
    assert_eq!(simulation.group(1).unwrap().propose([]).unwrap(), [1]);
    assert_eq!(simulation.group(1).unwrap().upgrade().unwrap(), 2);
    simulation
}

#[test]
fn a_state_that_an_upgrade_converts_is_accepted() -> Result<(), Failure> {
    let mut simulation = upgraded(false);
    simulation.check()?;
    assert_eq!(simulation.group(2).unwrap().propose([]).unwrap(), [20]);
    simulation.run(30, |group, _| drop(group.propose([])))
}

#[test]
fn a_state_that_is_converted_again_after_a_restore_is_found() {
    let failure = upgraded(true).check().unwrap_err();
    assert!(failure.reason.contains("differ in version 2 after command 1"), "{failure}");
}
