//! With the option `single_thread`, one thread runs all state machines and callbacks.

use std::collections::{BTreeSet, HashSet};
use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};
use std::thread::{self, ThreadId};
use std::time::Duration;

use raftcore_host::{ApplyError, At, Callback, ErrorKind, Frozen, StateMachine};

use crate::probe::{assert_times_out, assert_waits, index_of, kind};
use crate::support::{Cluster, wait_for};

/// Records which method has run on which thread.
#[derive(Clone, Default)]
struct Seen(Arc<Mutex<Vec<(&'static str, ThreadId)>>>);

impl Seen {
    fn note(&self, name: &'static str) {
        self.0.lock().unwrap().push((name, thread::current().id()));
    }

    fn names(&self) -> BTreeSet<&'static str> {
        self.0.lock().unwrap().iter().map(|(name, _)| *name).collect()
    }

    fn threads(&self) -> HashSet<ThreadId> {
        self.0.lock().unwrap().iter().map(|(_, thread)| *thread).collect()
    }

    fn machine(&self) -> Box<Noting> {
        Box::new(Noting { seen: self.clone(), deadline: None, frozen: None })
    }

    fn callback<T>(&self, name: &'static str) -> Callback<T> {
        let seen = self.clone();
        Box::new(move |_| seen.note(name))
    }

    fn wait_for(&self, name: &str) {
        wait_for(name, || self.names().contains(name));
    }
}

/// A state machine that records the calls to its methods. Each command starts its timer.
struct Noting {
    seen: Seen,
    deadline: Option<Duration>,
    /// Records the calls on the copies of the state that `freeze` makes for snapshots. If `None`,
    /// `freeze` makes no copy.
    frozen: Option<Seen>,
}

impl StateMachine for Noting {
    fn apply(&mut self, _: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        self.seen.note("apply");
        self.deadline = Some(at.time);
        Ok(Vec::new())
    }

    fn read(&self, _: &[u8]) -> Vec<u8> {
        self.seen.note("read");
        Vec::new()
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        self.seen.note("save");
        Ok(())
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        self.seen.note("restore");
        Ok(())
    }

    fn freeze(&self) -> Option<Frozen> {
        let seen = self.frozen.clone()?;
        Some(Box::new(move |_| {
            seen.note("frozen");
            Ok(())
        }))
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.deadline
    }

    fn on_deadline(&mut self, _: At) -> io::Result<()> {
        self.seen.note("on_deadline");
        self.deadline = None;
        Ok(())
    }
}

impl Drop for Noting {
    fn drop(&mut self) {
        self.seen.note("drop");
    }
}

fn cluster(hosts: &[u64]) -> Cluster {
    Cluster::founded_with(hosts, |options| options.single_thread = true)
}

#[test]
fn every_method_and_callback_of_all_groups_runs_on_one_thread() {
    let (mut cluster, seen) = (cluster(&[1]), Seen::default());
    for id in [2, 3, 2] {
        let group = cluster.host(1).group(id, seen.machine()).unwrap();
        group.propose_with("a", seen.callback("callback"));
        group.read("").unwrap();
        seen.wait_for("on_deadline");
        group.snapshot().unwrap();
        group.backup_with(Box::new(io::sink()), seen.callback("backup"));
        seen.wait_for("backup");
        let reading = seen.clone();
        group.read_fn(move || reading.note("function")).unwrap();
        group.close().unwrap();
    }
    let left_open = cluster.host(1).group(4, seen.machine()).unwrap();
    left_open.wait_for_newer_with(100, seen.callback("last callback"));
    cluster.stop(1);
    let methods = ["apply", "read", "function", "save", "restore", "on_deadline", "drop"];
    let all = methods.into_iter().chain(["callback", "backup", "last callback"]);
    assert_eq!(seen.names(), all.collect());
    assert_eq!(seen.threads().len(), 1);
    assert_eq!(Arc::strong_count(&seen.0), 1);
}

#[test]
fn arguments_of_refused_calls_are_dropped_on_the_single_thread() {
    let (cluster, seen) = (cluster(&[1]), Seen::default());
    let group = cluster.host(1).group(2, seen.machine()).unwrap();
    assert_eq!(kind(cluster.host(1).group(2, seen.machine())), ErrorKind::Misuse);
    assert_eq!(seen.names(), ["drop"].into());
    let (never, captured) = (group.local(100), seen.machine());
    assert_times_out(never.with_timeout(Duration::from_millis(1)).read_fn(|| drop(captured)));
    group.propose("a").unwrap();
    cluster.host(1).try_close().unwrap();
    assert_eq!(seen.threads().len(), 1);
}

#[test]
fn a_frozen_copy_of_the_state_is_saved_on_another_thread() {
    let (cluster, seen, frozen) = (cluster(&[1]), Seen::default(), Seen::default());
    let mut machine = seen.machine();
    machine.frozen = Some(frozen.clone());
    let group = cluster.host(1).group(2, machine).unwrap();
    group.propose("a").unwrap();
    group.snapshot().unwrap();
    assert_eq!(frozen.names(), ["frozen"].into());
    assert!(frozen.threads().is_disjoint(&seen.threads()));
}

#[test]
fn a_hanging_state_machine_delays_other_groups_but_not_replication() {
    let cluster = cluster(&[1, 2]);
    let probes = cluster.probes();
    let held = probes[&1].controls.apply.hold();
    index_of(&probes[&2].group, "slow");
    held.wait_for_a_call();
    let mut delayed = cluster.group(1).read_async("");
    // This write on host 2 needs host 1 to vote and append to its log, although a state machine on
    // host 1 hangs.
    cluster.write(2, "b");
    assert_times_out(cluster.group(1).with_timeout(Duration::from_millis(50)).read(""));
    cluster.wait_for_event("all groups wait for it");
    assert_waits(&mut delayed);
    drop(held);
    assert_eq!(cluster.list(1), "a b");
}

#[test]
fn the_status_lists_the_hosts_own_address_once_the_group_is_running() {
    let cluster = cluster(&[1]);
    let group = cluster.probe(1).group;
    group.propose("a").unwrap();
    assert_eq!(group.status().members[0].address, cluster.addresses[&1]);
}
