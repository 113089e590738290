//! State machines and event callbacks that fail.

use std::io::{self, Read, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::{ApplyError, At, ErrorKind, Frozen, Host, StateMachine};

use crate::operator::for_each_case;
use crate::probe::kind;
use crate::support::{Cluster, List, wait_for, watched};

/// A state machine that applies commands, and fails in every other method.
struct Broken;

impl StateMachine for Broken {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }
    fn read(&self, _: &[u8]) -> Vec<u8> {
        panic!("cannot read")
    }
    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Err(io::Error::other("cannot save"))
    }
    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Err(io::Error::other("cannot restore"))
    }
    fn freeze(&self) -> Option<Frozen> {
        Some(Box::new(|_| panic!("cannot write")))
    }
}

fn with_small_snapshots() -> Cluster {
    let mut cluster = Cluster::new(&[1]);
    cluster.change = |options| options.snapshot_entries = 10;
    cluster.start(1);
    cluster
}

fn make_snapshot(cluster: &Cluster) {
    for _ in 0..10 {
        cluster.group(1).propose("a").unwrap();
    }
    cluster.wait_for_event("group 1: snapshot at");
    // Propose one more command. Writing that command syncs the log, which also makes the snapshot
    // durable.
    cluster.group(1).propose("a").unwrap();
}

#[test]
fn a_panic_in_a_read_stops_only_its_group() {
    let cluster = Cluster::started(&[1]);
    let broken = cluster.hosts[&1].0.group(2, Box::new(Broken)).unwrap();
    let error = broken.read("").unwrap_err();
    assert_eq!(error.kind, ErrorKind::CannotContinue);
    assert!(error.reason.contains("cannot read"), "{error}");
    assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn snapshots_continue_after_a_panic_while_saving_a_copy_of_the_state() {
    let cluster = with_small_snapshots();
    let broken = cluster.hosts[&1].0.group(2, Box::new(Broken)).unwrap();
    for _ in 0..10 {
        broken.propose("a").unwrap();
    }
    cluster.wait_for_event("no snapshot was made: the state machine panicked: cannot write");
    make_snapshot(&cluster);
}

#[test]
fn opening_a_group_fails_if_its_state_machine_cannot_restore_the_snapshot() {
    let mut cluster = with_small_snapshots();
    make_snapshot(&cluster);
    cluster.stop(1);
    let host = Host::open(cluster.path(1), &cluster.options(1)).unwrap();
    let error = host.group(1, Box::new(Broken)).unwrap_err();
    assert_eq!(error.kind, ErrorKind::CannotContinue);
    assert!(error.reason.contains("cannot restore"), "{error}");
    let group = host.group(1, Box::new(List::default())).unwrap();
    assert_eq!(group.propose("b"), Ok(b"11".to_vec()));
}

#[test]
fn a_snapshot_is_kept_if_the_host_closes_right_after_reporting_it() {
    let mut cluster = with_small_snapshots();
    let applied = |cluster: &Cluster| cluster.group(1).status().applied;
    // Propose one command at a time, so that the command that triggers the snapshot is the last
    // one.
    while applied(&cluster) < 10 {
        let before = applied(&cluster);
        cluster.group(1).propose("a").unwrap();
        wait_for("the status", || applied(&cluster) > before);
    }
    cluster.wait_for_event("group 1: snapshot at");
    cluster.hosts.remove(&1).unwrap().0.close();
    let host = Host::open(cluster.path(1), &cluster.options(1)).unwrap();
    let error = host.group(1, Box::new(Broken)).unwrap_err();
    assert!(error.reason.contains("cannot restore"), "{error}");
}

#[test]
fn events_continue_after_a_panic_in_their_callback() {
    static HAS_PANICKED: AtomicBool = AtomicBool::new(false);
    let mut cluster = Cluster::new(&[1]);
    let mut options = cluster.options(1);
    let record = options.on_event.take().unwrap();
    options.on_event = Some(Arc::new(move |event| {
        assert!(HAS_PANICKED.swap(true, Ordering::Relaxed), "on purpose");
        record(event);
    }));
    cluster.start_with(1, &options);
    wait_for("the panic", || HAS_PANICKED.load(Ordering::Relaxed));
    cluster.group(1).propose("fail").unwrap_err();
    cluster.wait_for_event("group 1 has stopped here");
}

/// A state machine that returns one extra result before the results of its commands.
struct Miscounting;

impl StateMachine for Miscounting {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(command.to_vec())
    }

    fn apply_many(&mut self, commands: &[(&[u8], At)], all: &mut Vec<Result<Vec<u8>, ApplyError>>) {
        all.push(Ok(b"surplus".to_vec()));
        all.extend(commands.iter().map(|(command, at)| self.apply(command, *at)));
    }

    fn save(&self, _out: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _from: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn callers_get_no_result_if_the_state_machine_returns_more_results_than_commands() {
    let cluster = Cluster::new(&[1]);
    let host = Host::open(cluster.path(1), &cluster.options(1)).unwrap();
    let error = host.group(1, Box::new(Miscounting)).unwrap().propose("a").unwrap_err();
    assert_eq!(error.kind, ErrorKind::OutcomeUnknown, "{error}");
}

/// Records when its frozen copy is written and dropped, and when it is dropped itself.
struct Database(Recorder);

struct Recorder {
    steps: Arc<Mutex<Vec<&'static str>>>,
    last_step: &'static str,
}

impl Drop for Recorder {
    fn drop(&mut self) {
        self.steps.lock().unwrap().push(self.last_step);
    }
}

impl StateMachine for Database {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }
    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }
    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
    fn freeze(&self) -> Option<Frozen> {
        let copy = Recorder { steps: Arc::clone(&self.0.steps), last_step: "copy dropped" };
        Some(Box::new(move |_| {
            copy.steps.lock().unwrap().push("writing");
            std::thread::sleep(Duration::from_secs(1));
            drop(copy);
            Ok(())
        }))
    }
}

#[test]
fn a_state_machine_outlives_its_frozen_copy() {
    let cases = [(false, false), (false, true), (true, false), (true, true)];
    for_each_case(cases, |(closes_host, single_thread)| {
        let cluster = Cluster::new(&[1]);
        let mut options = cluster.options(1);
        options.single_thread = single_thread;
        let host = Host::open(cluster.path(1), &options).unwrap();
        let steps = Arc::default();
        let machine = Database(Recorder { steps: Arc::clone(&steps), last_step: "dropped" });
        let group = host.group(1, Box::new(machine)).unwrap();
        group.propose("a").unwrap();
        let _snapshot = group.snapshot_async();
        wait_for("the copy", || !steps.lock().unwrap().is_empty());
        if closes_host { host.try_close() } else { group.close() }.unwrap();
        assert_eq!(*steps.lock().unwrap(), ["writing", "copy dropped", "dropped"]);
    });
}

#[test]
fn a_frozen_copy_whose_file_cannot_be_created_is_dropped_without_a_call() {
    let cluster = Cluster::new(&[1]);
    let host = Host::open(cluster.path(1), &cluster.options(1)).unwrap();
    let steps = Arc::default();
    let machine = Database(Recorder { steps: Arc::clone(&steps), last_step: "dropped" });
    let group = host.group(1, Box::new(machine)).unwrap();
    group.propose("a").unwrap();
    std::fs::create_dir(cluster.path(1).join("0000000001.snapshot")).unwrap();
    assert_eq!(kind(group.snapshot()), ErrorKind::NotAccepted);
    assert_eq!(steps.lock().unwrap().first(), Some(&"copy dropped"));
}

#[test]
fn a_state_machine_can_reject_a_command_but_its_panic_stops_the_member() {
    let cluster = Cluster::started(&[1]);
    let group = cluster.group(1);
    let error = group.propose("reject").unwrap_err();
    assert_eq!((error.kind, &error.rejection[..]), (ErrorKind::Rejected, &b"not this one"[..]));
    assert_eq!(group.propose("a"), Ok(b"0".to_vec()));
    let patient = group.with_timeout(Duration::MAX);
    assert_eq!(kind(watched(move || patient.propose("panic"))), ErrorKind::OutcomeUnknown);
    let error = group.propose("a").unwrap_err();
    assert_eq!(error.kind, ErrorKind::CannotContinue);
    assert!(error.reason.contains("on purpose"), "{error}");
}
