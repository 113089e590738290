//! Tests of the guarantees that an application has after it closes a host.

use std::io::{self, Read, Write};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use raftcore_host::{ApplyError, At, ErrorKind, Host, StateMachine};

use crate::probe::kind;
use crate::support::{Cluster, List, wait_for, watched, without_timeout};

/// A gate that blocks callbacks until the test opens it, and counts the callbacks that have reached
/// it.
#[derive(Default)]
struct Gate {
    entered: AtomicU32,
    is_open: AtomicBool,
}

impl Gate {
    fn pass(&self) {
        self.entered.fetch_add(1, SeqCst);
        wait_for("the gate", || self.is_open.load(SeqCst));
    }

    fn wait_for_a_callback(&self) {
        wait_for("a callback", || self.entered.load(SeqCst) > 0);
    }
}

/// A state machine that blocks in `save`, and when it applies the command "wait", until the test
/// opens the `Gate`.
struct Gated(Arc<Gate>);

impl StateMachine for Gated {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        if command == b"wait" {
            self.0.pass();
        }
        Ok(Vec::new())
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        Vec::new()
    }

    fn save(&self, _out: &mut dyn Write) -> io::Result<()> {
        self.0.pass();
        Ok(())
    }

    fn restore(&mut self, _from: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

fn open(cluster: &Cluster) -> Host {
    let mut options = cluster.options(1);
    options.snapshot_bytes = 5000;
    Host::open(cluster.path(1), &options).unwrap()
}

#[test]
fn queued_snapshot_saves_do_not_start_after_the_host_closes() {
    let (cluster, gate) = (Cluster::new(&[1]), Arc::<Gate>::default());
    let host = open(&cluster);
    let group = |id| host.group(id, Box::new(Gated(Arc::clone(&gate)))).unwrap();
    let groups: Vec<_> = (1..=40).map(group).collect();
    for group in &groups {
        group.propose(vec![b'x'; 6000]).unwrap();
    }
    gate.wait_for_a_callback();
    host.close();
    let entered = gate.entered.load(SeqCst);
    gate.is_open.store(true, SeqCst);
    wait_for("the state machines to be dropped", || Arc::strong_count(&gate) == 1);
    assert_eq!(gate.entered.load(SeqCst), entered);
    wait_for("the folder", || Host::open(cluster.path(1), &cluster.options(1)).is_ok());
}

/// Asserts that `try_close` fails while a callback is blocked, with an error that contains
/// `blocker`. Then unblocks the callback, and asserts that closing succeeds.
fn close_reports(blocker: &str, cluster: &Cluster, host: &Host, gate: &Arc<Gate>) {
    gate.wait_for_a_callback();
    let error = host.try_close().unwrap_err();
    assert_eq!(error.kind, ErrorKind::CannotContinue, "{error}");
    assert!(error.reason.contains(blocker), "{error}");
    assert!(
        !error.reason.contains("again"),
        "the error must not advise closing again, which C callers cannot do: {error}"
    );
    gate.is_open.store(true, SeqCst);
    wait_for("closing to succeed", || host.try_close().is_ok());
    assert_eq!(Arc::strong_count(gate), 1, "the closed host still holds a callback");
    drop(open(cluster));
}

#[test]
fn closing_reports_a_state_machine_that_hangs_applying_a_command_or_saving_a_snapshot() {
    let cases = [(b"wait".to_vec(), "a state machine, "), (vec![b'x'; 6000], "is saving")];
    thread::scope(|scope| {
        for (command, blocker) in cases {
            scope.spawn(move || {
                let (cluster, gate) = (Cluster::new(&[1]), Arc::<Gate>::default());
                let host = open(&cluster);
                drop(
                    host.group(1, Box::new(Gated(Arc::clone(&gate))))
                        .unwrap()
                        .propose_async(command),
                );
                close_reports(blocker, &cluster, &host, &gate);
            });
        }
    });
}

#[test]
fn close_reports_an_event_handler_that_hangs() {
    let (cluster, gate) = (Cluster::new(&[1]), Arc::<Gate>::default());
    let (mut options, inner) = (cluster.options(1), Arc::clone(&gate));
    options.on_event = Some(Arc::new(move |_| inner.pass()));
    let host = Host::open(cluster.path(1), &options).unwrap();
    drop(options);
    host.group(1, Box::new(List::default())).unwrap();
    close_reports("the event callback", &cluster, &host, &gate);
}

#[test]
fn a_slow_event_handler_gets_no_event_after_close() {
    let (cluster, received) = (Cluster::new(&[1]), Arc::new(()));
    let (mut options, held) = (cluster.options(1), Arc::clone(&received));
    options.on_event = Some(Arc::new(move |_| {
        let _ = &held;
        thread::sleep(Duration::from_millis(500));
    }));
    let host = Host::open(cluster.path(1), &options).unwrap();
    drop(options);
    // Open many groups: each emits an event when it has a leader.
    let groups: Vec<_> =
        (1..=60).map(|id| host.group(id, Box::new(List::default())).unwrap()).collect();
    for group in &groups {
        group.propose("a").unwrap();
    }
    host.close();
    assert_eq!(Arc::strong_count(&received), 1, "the closed host still holds the event handler");
}

#[test]
fn close_inside_a_callback_is_rejected_and_the_host_stays_open() {
    let cluster = Cluster::new(&[1]);
    let host = Arc::new(open(&cluster));
    let group = host.group(1, Box::new(List::default())).unwrap();
    let ((sender, results), inner) = (mpsc::channel(), Arc::clone(&host));
    group.propose_with("a", Box::new(move |_| sender.send(inner.try_close()).unwrap()));
    assert_eq!(results.recv().unwrap().unwrap_err().kind, ErrorKind::Misuse);
    assert_eq!(group.propose("b"), Ok(b"1".to_vec()));
}

#[test]
fn concurrent_close_calls_succeed_only_after_the_state_machine_is_dropped() {
    let cluster = Cluster::new(&[1]);
    let (host, gate) = (open(&cluster), Arc::<Gate>::default());
    host.group(1, Box::new(Gated(Arc::clone(&gate)))).unwrap();
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                wait_for("closing to succeed", || host.try_close().is_ok());
                assert_eq!(Arc::strong_count(&gate), 1);
            });
        }
    });
    drop(open(&cluster));
}

struct PanicsWhenDropped;

impl StateMachine for PanicsWhenDropped {
    fn apply(&mut self, _command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }

    fn save(&self, _out: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _from: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for PanicsWhenDropped {
    fn drop(&mut self) {
        panic!("on purpose");
    }
}

#[test]
fn a_destructor_that_panics_does_not_keep_the_host_open() {
    let cluster = Cluster::new(&[1]);
    let host = open(&cluster);
    let group = host.group(1, Box::new(PanicsWhenDropped)).unwrap();
    wait_for("closing to succeed", || host.try_close().is_ok());
    assert_eq!(group.propose("a").unwrap_err().kind, ErrorKind::CannotContinue);
    drop(open(&cluster));
}

#[test]
fn a_panic_that_ends_the_host_shows_in_an_event_and_in_the_status() {
    let cluster = Cluster::started(&[1]);
    cluster.leader();
    // Group 1 is already open, so the host drops this second state machine at once, and its
    // destructor panics.
    cluster.hosts[&1].0.group(1, Box::new(PanicsWhenDropped)).unwrap_err();
    cluster.wait_for_event("this host has stopped: a thread of the host panicked");
    let status = cluster.group(1).status();
    assert!(status.stopped.is_some() && status.leader.is_none(), "{status:?}");
}

#[test]
fn closing_a_host_leaves_no_call_pending() {
    let mut cluster = watched(|| Cluster::founded_with(&[1, 2, 3], without_timeout));
    let pending: Vec<_> = (0..100).map(|_| cluster.group(1).propose_async("b")).collect();
    let (host, group) = cluster.hosts.remove(&1).unwrap();
    watched(move || host.close());
    watched(move || pending.into_iter().for_each(|pending| drop(pending.wait())));
    assert_eq!(kind(watched(move || group.propose("c"))), ErrorKind::CannotContinue);
}
