//! Skipping a command that fails on every member.

use std::io::{self, Read, Write};

use raftcore_host::engine::Ask;
use raftcore_host::{ApplyError, At, ErrorKind, StateMachine, recover_lost_quorum, repair};
use raftcore_log::Folder;

use crate::engines::{CALL_TIMEOUT, Engines, TICK};
use crate::operator::{IN_VAIN, for_each_case};
use crate::support::{Cluster, wait_for};
use crate::versions::open;

/// A state machine that stores each command with its index. On a failing command, it modifies its
/// state before it fails.
#[derive(Default)]
struct Fragile {
    commands: String,
    is_corrected: bool,
}

fn corrected() -> Fragile {
    Fragile { is_corrected: true, ..Fragile::default() }
}

impl StateMachine for Fragile {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        self.commands += &format!("{}{} ", String::from_utf8_lossy(command), at.index);
        match command {
            b"fail" if !self.is_corrected => Err(ApplyError::Failed("on purpose".to_owned())),
            b"panic" => panic!("on purpose"),
            _ => Ok(Vec::new()),
        }
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.commands.trim_end().into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(self.commands.as_bytes())
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.commands = io::read_to_string(from)?;
        Ok(())
    }
}

/// Starts a cluster of hosts 1 to `N` with these state machines, and applies the command "a".
fn founded<const N: usize>(machines: [Fragile; N]) -> Cluster {
    let mut cluster = Cluster::new(&(1..=N as u64).collect::<Vec<_>>());
    (1..).zip(machines).for_each(|(host, machine)| open(&mut cluster, host, machine).unwrap());
    cluster.write(1, "a");
    (1..=N as u64).for_each(|host| drop(cluster.list(host)));
    cluster
}

/// Proposes "fail" as the group's second command, and returns a host that has stopped because it
/// could not apply that command.
fn fail(cluster: &Cluster, at: u64) -> u64 {
    drop(cluster.group(at).propose_once_async("id", "fail"));
    let has_failed = |host: &u64| cluster.group(*host).status().failed_command == Some(2);
    wait_for("the failure", || cluster.hosts.keys().any(has_failed));
    cluster.hosts.keys().copied().find(has_failed).unwrap()
}

/// Restarts a host with a corrected state machine, which can apply the command "fail". If an
/// operator has skipped that command, the host must not apply it even after the correction.
fn restart_corrected(cluster: &mut Cluster, host: u64) {
    open(cluster, host, corrected()).unwrap();
}

#[test]
fn calling_skip_command_once_takes_effect_on_all_current_and_future_members() {
    let mut cluster = founded::<3>(Default::default());
    let stopped = fail(&cluster, 1);
    let group = cluster.group(stopped);
    assert!(cluster.wait_for_stop(stopped).contains("command 2 cannot be applied"));
    assert_eq!((group.status().commands, group.failed_command()), (1, Ok(b"fail".to_vec())));
    assert!(group.skip_command(1).unwrap_err().reason.contains("at command 2, not at 1"));
    group.skip_command(2).unwrap();
    assert!(cluster.wait_for_stop(stopped).contains("restart this host"));
    for host in 1..=3 {
        wait_for("the skip", || cluster.group(host).status().skipped_commands == [2]);
    }
    (1..=3).for_each(|host| restart_corrected(&mut cluster, host));
    cluster.write(2, "b");
    let repeated = cluster.group(3).propose_once("id", "fail").unwrap_err();
    assert_eq!(repeated.kind, ErrorKind::Rejected, "{repeated}");

    cluster.add_address(4);
    open(&mut cluster, 4, corrected()).unwrap();
    cluster.add(1, 4);
    for host in 1..=4 {
        assert_eq!(cluster.list(host), "a1 b3");
    }
}

#[test]
fn a_member_that_was_down_learns_that_a_command_is_skipped_before_applying_it() {
    let mut cluster = founded::<3>(Default::default());
    cluster.stop(3);
    let stopped = fail(&cluster, 1);
    cluster.group(stopped).skip_command(2).unwrap();
    wait_for("the skip", || cluster.group(3 - stopped).status().skipped_commands == [2]);
    (1..=3).for_each(|host| restart_corrected(&mut cluster, host));
    cluster.write(3, "b");
    assert_eq!(cluster.list(3), "a1 b3");
}

#[test]
fn a_failure_in_a_batch_reports_the_failing_command_and_the_others_are_applied() {
    for_each_case(["fail", "panic"], |command| {
        let mut cluster = founded([Fragile::default()]);
        cluster.group(1).snapshot().unwrap();
        // Propose the three commands from a callback, so that they share one log entry. The
        // callback runs between two stages of the host's event loop, so the next stage normally
        // finds all three in its queue.
        let group = cluster.group(1).clone();
        let propose = move |_| ["b", command, "c"].map(|it| group.propose_async(it));
        cluster.group(1).barrier_with(Box::new(move |answer| drop(propose(answer))));
        cluster.wait_for_stop(1);
        assert_eq!(cluster.group(1).status().failed_command, Some(3));
        assert_eq!(cluster.group(1).failed_command(), Ok(command.into()));
        cluster.group(1).skip_command(3).unwrap();
        open(&mut cluster, 1, Fragile::default()).unwrap();
        cluster.write(1, "d");
        // Accept the list with or without the command "c". On a busy machine, "c" may be proposed
        // too late to share a log entry with the failing command, and may then never be applied.
        let list = cluster.list(1);
        assert!(["a1 b2 c4 d5", "a1 b2 d4"].contains(&&*list), "{list}");
    });
}

#[test]
fn a_command_that_another_member_has_applied_is_not_skipped() {
    let cluster = founded([Fragile::default(), corrected(), corrected()]);
    assert_eq!(fail(&cluster, 2), 1);
    assert_eq!(cluster.list(2), "a1 fail2");
    let error = cluster.group(1).skip_command(2).unwrap_err();
    assert!(error.reason.contains("has applied command 2"), "{error}");
    for reason in [error.reason, cluster.wait_for_stop(1)] {
        let words = ["states may differ", "\"A member stops at a command\""];
        assert!(words.iter().all(|it| reason.contains(it)), "{reason}");
    }
    assert!(cluster.group(1).status().skipped_commands.is_empty());
    let error = cluster.group(2).skip_command(2).unwrap_err();
    assert!(error.reason.contains("has not stopped at a command"), "{error}");
}

#[test]
fn a_member_that_skipped_a_command_the_others_applied_must_be_replaced() {
    let mut cluster = founded([Fragile::default(), corrected(), corrected()]);
    assert_eq!(fail(&cluster, 2), 1);
    cluster.write(2, "b");
    assert_eq!(cluster.list(3), "a1 fail2 b3");
    cluster.hosts.remove(&1).unwrap().0.close();
    let folder = Folder::open(cluster.path(1), &cluster.options(1).log).unwrap();
    let failed = repair::failed_command(&folder, 1).unwrap().unwrap();
    assert_eq!((failed.index, failed.command), (2, b"fail".to_vec()));
    assert!(repair::skip_command(&folder, 1, 3).is_err());
    repair::skip_command(&folder, 1, 2).unwrap();
    drop(folder);

    // The operator has skipped the command only on host 1. Hosts 2 and 3 learn of the skip after
    // they restart, while they are still replaying their logs.
    (1..=3).for_each(|host| restart_corrected(&mut cluster, host));
    cluster.wait_until_told(1, "has skipped command 2, which host");
    cluster.write(2, "c");
    assert_eq!(cluster.list(3), "a1 fail2 b3 c4");
    assert!(cluster.group(1).with_timeout(IN_VAIN).read("").is_err());

    cluster.wipe(1);
    let opened = raftcore_host::Host::open(cluster.path(1), &cluster.options(1)).unwrap();
    let group = opened.group(1, Box::new(corrected())).unwrap();
    cluster.hosts.insert(1, (opened, group));
    cluster.add(2, 1);
    assert_eq!(cluster.list(1), "a1 fail2 b3 c4");
}

#[test]
fn a_failed_command_cannot_be_skipped_once_a_corrected_state_machine_applies_it() {
    let mut cluster = founded([Fragile::default()]);
    fail(&cluster, 1);
    restart_corrected(&mut cluster, 1);
    assert_eq!(cluster.list(1), "a1 fail2");
    cluster.hosts.remove(&1).unwrap().0.close();
    let folder = Folder::open(cluster.path(1), &cluster.options(1).log).unwrap();
    assert_eq!(repair::failed_command(&folder, 1), Ok(None));
    assert!(repair::skip_command(&folder, 1, 2).is_err());
}

#[test]
fn skip_is_forgotten_if_a_recovery_loses_the_command_to_be_skipped() {
    let mut cluster = founded::<3>(Default::default());
    cluster.stop(3);
    let stopped = fail(&cluster, 1);
    cluster.stop(3 - stopped);
    // Host 3 will learn that the operator has skipped command 2. It never receives the command
    // itself, because the group has no leader to replicate it.
    restart_corrected(&mut cluster, 3);
    wait_for("the skip", || {
        cluster.group(stopped).skip_command(2).unwrap();
        cluster.group(3).status().skipped_commands == [2]
    });
    cluster.hosts.clear();
    recover_lost_quorum(&[&cluster.path(3)]).unwrap();
    restart_corrected(&mut cluster, 3);
    cluster.write(3, "b");
    restart_corrected(&mut cluster, 3);
    assert_eq!(cluster.list(3), "a1 b2");
    assert!(cluster.group(3).status().skipped_commands.is_empty());
}

#[test]
fn a_host_that_deleted_a_group_with_a_skipped_command_can_be_added_again() {
    let mut cluster = founded::<3>(Default::default());
    cluster.stop(3);
    let stopped = fail(&cluster, 1);
    cluster.group(stopped).skip_command(2).unwrap();
    wait_for("the skip", || cluster.group(3 - stopped).status().skipped_commands == [2]);
    cluster.hosts.clear();
    restart_corrected(&mut cluster, 3);
    cluster.group(3).delete().unwrap();
    for host in [3, 1, 2] {
        restart_corrected(&mut cluster, host);
    }
    cluster.wait_for_event("host 3 no longer has the group's data");
    cluster.add(1, 3);
    cluster.write(3, "b");
    assert_eq!(cluster.list(3), "a1 b3");
}

#[test]
fn skip_command_does_not_wait_for_a_joining_host_that_was_never_admitted() {
    let mut engines = Engines::founded(1);
    engines.start(2);
    engines.add_member(1, 2);
    // The leader invites host 2 to join. Stop delivering messages as soon as the leader has
    // recorded the id of host 2's data folder, so that host 2 never completes its join.
    engines.run_until(|engines| engines.connections() > 0);
    let last = engines.status(1).applied;
    while engines.status(1).applied == last {
        engines.hold(2, 1, true);
        engines.hold(1, 2, false);
        engines.run(TICK);
        engines.hold(1, 2, true);
        engines.hold(2, 1, false);
        engines.run(TICK);
    }
    engines.propose(1, "fail");
    engines.run_until(|engines| engines.status(1).failed_command == Some(1));
    engines.cut([1, 2]);
    let skip = engines.ask(1, Ask::SkipCommand(1));
    let took = engines.run_until(|engines| engines.answer(skip).is_some());
    assert_eq!((engines.wait(skip), engines.status(2).member), (Ok(Vec::new()), 0));
    assert!(took < CALL_TIMEOUT / 4, "{took:?}");
}
