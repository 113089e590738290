//! Digests that another thread computes, and the automatic checks of `verify_interval`.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::Ask;
use raftcore_host::{ApplyError, At, ErrorKind, Frozen, Host, Options, StateMachine, Verification};

use crate::engines::{Call, Engines};
use crate::operator::for_each_case;
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::Gate;
use crate::support::{Cluster, wait_for};
use crate::versions::open;

/// Starts `verify`, and lets all members reach its entry.
pub(crate) fn begin_verify(engines: &mut Engines, host: u64) -> Call {
    let call = engines.ask(host, Ask::Verify);
    engines.run(ELECTION_TIMEOUT);
    call
}

/// The index, the differing hosts and the silent ones.
pub(crate) fn result(engines: &mut Engines, call: Call) -> (u64, Vec<u64>, Vec<u64>) {
    let found = Verification::decode(&engines.wait(call).unwrap());
    (found.index, found.differing, found.silent)
}

#[test]
fn commands_go_on_during_digests_and_overlapping_calls_get_their_own_states() {
    let mut engines = Engines::founded(3);
    [1, 2].into_iter().for_each(|host| engines.hold_digests(host, true));
    let calls = [1, 2, 3].map(|host| {
        let call = begin_verify(&mut engines, 1);
        engines.write(host, "x");
        call
    });
    [1, 2].into_iter().for_each(|host| engines.hold_digests(host, false));
    let found = calls.map(|call| result(&mut engines, call));
    assert_eq!(found, [0, 1, 2].map(|index| (index, vec![], vec![])));
}

#[test]
fn verify_waits_for_the_pending_digest_of_a_member_that_has_applied_later_commands() {
    let mut engines = Engines::founded(3);
    engines.hold_digests(3, true);
    let call = begin_verify(&mut engines, 1);
    (0..3).for_each(|_| engines.write(3, "x"));
    engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!(engines.answer(call), None);
    engines.hold_digests(3, false);
    assert_eq!(result(&mut engines, call), (0, vec![], vec![]));
}

#[test]
fn a_long_frozen_digest_leaves_all_members_ready_for_writes_a_transfer_and_a_snapshot() {
    let mut engines = Engines::founded(3);
    (1..=3).for_each(|host| engines.hold_digests(host, true));
    begin_verify(&mut engines, 1);
    let end = engines.now + Duration::from_secs(30);
    let transfer = engines.ask(1, Ask::Transfer(2));
    engines.wait(transfer).unwrap();
    while engines.now < end {
        engines.write(3, "x");
        engines.run(ELECTION_TIMEOUT / 2);
        assert!((1..=3).all(|host| engines.status(host).is_ready), "at {:?}", engines.now);
    }
    let snapshot = engines.ask(2, Ask::Snapshot);
    engines.wait(snapshot).unwrap();
    assert_eq!((engines.status(3).leader, engines.controls[&2].digest.passed()), (Some(2), 0));
}

/// The reason of a `verify` on host 1 that times out.
fn reason_of_timeout(engines: &mut Engines) -> String {
    let call = engines.ask(1, Ask::Verify);
    let error = engines.wait(call).unwrap_err();
    assert_eq!(error.kind, ErrorKind::NotAccepted, "{error}");
    error.reason
}

#[test]
fn verify_that_times_out_during_a_digest_blames_it_even_without_a_leader() {
    for loses_leader in [false, true] {
        let mut engines = Engines::founded(3);
        engines.hold_digests(1, true);
        let call = begin_verify(&mut engines, 1);
        if loses_leader {
            [2, 3].into_iter().for_each(|host| engines.part([1, host]));
        }
        let error = engines.wait(call).unwrap_err();
        assert_eq!(error.kind, ErrorKind::NotAccepted, "{error}");
        assert!(error.reason.starts_with("this member did not finish the digest"), "{error}");
    }
}

#[test]
fn verify_that_times_out_behind_earlier_work_blames_that_work() {
    let mut engines = Engines::founded(3);
    engines.hang(1, true);
    for _ in ["the first call", "a call behind the first"] {
        let reason = reason_of_timeout(&mut engines);
        assert!(reason.starts_with("this member did not begin the digest"), "{reason}");
    }
}

#[test]
fn verify_without_a_leader_says_so_even_during_an_earlier_digest() {
    let mut engines = Engines::founded(3);
    engines.hold_digests(1, true);
    begin_verify(&mut engines, 1);
    [2, 3].into_iter().for_each(|host| engines.part([1, host]));
    let reason = reason_of_timeout(&mut engines);
    assert!(reason.starts_with("no leader"), "{reason}");
}

#[test]
fn a_restore_abandons_a_pending_digest_without_a_warning() {
    let mut engines = Engines::founded(3);
    engines.hold_digests(3, true);
    begin_verify(&mut engines, 1);
    [1, 2].into_iter().for_each(|host| engines.part([host, 3]));
    engines.run(5 * ELECTION_TIMEOUT);
    for _ in 0..3 {
        engines.write(1, "x");
        let snapshot = engines.ask(1, Ask::Snapshot);
        engines.wait(snapshot).unwrap();
    }
    let restores = engines.controls[&3].restore.passed();
    engines.parted.clear();
    engines.run_until(|engines| engines.controls[&3].restore.passed() > restores);
    engines.hold_digests(3, false);
    assert_eq!((engines.controls[&3].digest.passed(), engines.warnings(3)), (0, String::new()));
    let call = begin_verify(&mut engines, 1);
    assert_eq!(result(&mut engines, call), (3, vec![], vec![]));
}

/// A state machine whose digest, from a copy or else from `save`, ends only when a write fails.
#[derive(Clone, Default)]
struct Endless {
    has_copy: bool,
    began: Arc<Gate>,
}

impl StateMachine for Endless {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        self.began.pass();
        wait_for("the host to abandon the digest", || out.write_all(b"more").is_err());
        out.flush()
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }

    fn freeze_digest(&self) -> Option<Frozen> {
        let copy = Some(self.clone()).filter(|it| it.has_copy)?;
        Some(Box::new(move |out| copy.save(out)))
    }
}

#[test]
fn closing_a_group_or_a_host_abandons_a_check_without_a_warning() {
    let cases = [(false, false), (false, true), (true, false), (true, true)];
    for_each_case(cases, |(has_copy, closes_host)| {
        let endless = Endless { has_copy, ..Endless::default() };
        let mut cluster = Cluster::founded(&[1, 2, 3]);
        cluster.change = |options| options.verify_interval = Some(Duration::from_secs(3600));
        open(&mut cluster, 3, endless.clone()).unwrap();
        wait_for("the check after the start", || endless.began.passed() > 0);
        let (host, group) = &cluster.hosts[&3];
        if closes_host { host.try_close() } else { group.close() }.unwrap();
        assert!(!cluster.told().iter().any(|line| line.contains("could not be computed")));
    });
}

#[test]
fn the_warning_for_a_long_digest_names_both_cures() {
    let changes: [fn(&mut Options); 2] = [|_| {}, |options| options.single_thread = true];
    for_each_case(changes, |change| {
        let mut cluster = Cluster::new(&[1]);
        cluster.change = change;
        open(&mut cluster, 1, Endless::default()).unwrap();
        let _pending = cluster.group(1).verify_async();
        cluster.wait_for_event("Implement `freeze_digest`, or a faster `state_digest`");
    });
}

#[test]
fn an_interval_of_zero_is_refused() {
    let cluster = Cluster::new(&[1]);
    let mut options = cluster.options(1);
    options.verify_interval = Some(Duration::ZERO);
    let error = Host::open(cluster.path(1), &options).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Misuse);
    assert!(error.reason.contains("`verify_interval`"), "{error}");
}
