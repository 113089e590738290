//! Tests with real threads on a simulated disk that hangs. They are unit tests because starting a
//! host on a simulated disk needs crate-private access.

use std::io::{self, Read, Write};
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Instant;

use raftcore_log::{Folder, SimDisk};

use super::*;
use crate::runtime::{Runtime, Setup};
use crate::{ApplyError, At, ErrorKind, FirstStart, Group, Host, Options, StateMachine};

/// How long a test waits for an expected state before it fails.
const PATIENCE: Duration = Duration::from_secs(120);

struct Empty;

impl StateMachine for Empty {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

/// Starts a group with one voter. Also returns a receiver for its event messages.
fn only_voter(disk: &SimDisk) -> (Host, Group, Receiver<String>) {
    let (sender, events) = channel();
    let mut options = Options::new(1, [(1, "127.0.0.1:0")]);
    options.election_timeout = Duration::from_millis(100);
    options.timeout = PATIENCE;
    options.first_start = FirstStart::Found;
    options.control = false;
    options.log.segment_bytes = 256 << 10;
    options.log.reserve_bytes = 256 << 10;
    options.on_event = Some(Arc::new(move |event| drop(sender.send(event.to_string()))));
    let folder = Folder::open_on(Arc::new(disk.clone()), &options.log).unwrap();
    let runtime = Runtime::start(folder, Path::new(""), Setup::check(&options, true).unwrap());
    let host = Host { runtime: Arc::new(runtime.unwrap()) };
    let group = host.group(1, Box::new(Empty)).unwrap();
    wait_until_ready(&group);
    (host, group, events)
}

fn wait_until_ready(group: &Group) {
    let began = Instant::now();
    while !group.status().is_ready {
        assert!(began.elapsed() < PATIENCE, "the group did not become ready before the timeout");
        thread::sleep(Duration::from_millis(5));
    }
}

fn wait_for_event(events: &Receiver<String>, text: &str) {
    while !events.recv_timeout(PATIENCE).unwrap().contains(text) {}
}

#[test]
fn a_host_whose_disk_hangs_is_neither_ready_nor_leader_until_it_recovers() {
    let disk = SimDisk::new(1);
    let (host, group, events) = only_voter(&disk);
    let term = group.watch_leadership(0).unwrap();
    disk.hang(true);
    drop(group.propose_async("x"));
    wait_for_event(&events, "its disk hangs");
    for status in [group.status(), host.metrics().groups.remove(0)] {
        assert_eq!((status.is_ready, status.leader, status.stopped), (false, None, None));
    }
    assert_eq!(group.watch_leadership(term), Ok(0));
    let impatient = group.with_timeout(Duration::from_millis(1));
    assert_eq!(impatient.watch_leadership(0).unwrap_err().kind, ErrorKind::NotAccepted);
    disk.hang(false);
    wait_for_event(&events, "works again");
    wait_until_ready(&group);
}

#[test]
fn a_leader_only_task_ends_while_the_disk_hangs_and_starts_again_in_a_later_term() {
    let disk = SimDisk::new(1);
    let (_host, group, _) = only_voter(&disk);
    let (sender, started) = channel();
    let leader = group.clone();
    thread::spawn(move || leader.lead(|leadership| drop(sender.send(leadership.clone()))));
    let first = started.recv_timeout(PATIENCE).unwrap();
    disk.hang(true);
    drop(group.propose_async("x"));
    assert!(first.wait_until_over(PATIENCE));
    disk.hang(false);
    assert!(started.recv_timeout(PATIENCE).unwrap().term() > first.term());
}

#[test]
fn a_stalled_event_loop_counts_as_recovered_only_after_advancing_twice_in_a_short_time() {
    let mut stall = Stall::new(Duration::from_secs(1));
    let seen = [1, 1, 1, 1, 1, 2, 2, 2, 2, 2, 3, 4].map(|turns| {
        stall.observe(turns);
        u8::from(stall.is_stalled)
    });
    assert_eq!(seen, [0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 0]);
}
