//! On a network, founders on empty folders wait for an operator's order. These tests run in virtual
//! time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Reader};
use raftcore_host::{Answer, ErrorKind, FirstStart, Options, Status};
use raftcore_log::SimDisk;

use crate::engines::{CALL_TIMEOUT, Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::Probe;

/// Longer than any wait of a founder.
const LONG: Duration = ELECTION_TIMEOUT.saturating_mul(10);
const ADVICE: &str = "run `raftcore found FOLDER` once";

/// Hosts with the default `first_start` that have not started yet.
fn cluster(founders: u64, groups: u64) -> Engines {
    let mut options = Options::new(1, (1..=founders).map(|id| (id, format!("host-{id}:1"))));
    (options.log.segment_bytes, options.log.reserve_bytes) = (256 << 10, 256 << 10);
    Engines::on_disks(options, groups, BTreeMap::new())
}

/// Founders that have waited for long.
fn waiting(founders: u64, groups: u64) -> Engines {
    let mut engines = cluster(founders, groups);
    (1..=founders).for_each(|host| engines.start(host));
    engines.run(LONG);
    engines
}

fn found(engines: &mut Engines, host: u64) -> Answer {
    let order = engines.ask_in(0, host, Ask::Found);
    engines.wait(order)
}

fn statuses(engines: &Engines) -> impl Iterator<Item = &Status> {
    engines.sides.values().flat_map(|side| &side.outside.metrics.groups)
}

fn has_any_member(engines: &Engines) -> bool {
    statuses(engines).any(|status| status.member != 0)
}

/// Stops hosts, and gives each an empty disk. Returns their old disks.
fn empty(engines: &mut Engines, hosts: &[u64]) -> BTreeMap<u64, SimDisk> {
    let mut old = BTreeMap::new();
    for &host in hosts {
        engines.stop(host);
        engines.controls.remove(&host);
        old.insert(host, engines.disks.insert(host, SimDisk::new(100 + host)).unwrap());
    }
    old
}

/// A stopped cluster that has grown from three hosts to five in group 1, and whose founders have
/// then lost their disks.
fn with_emptied_founders(groups: u64) -> Engines {
    let mut engines = waiting(3, groups);
    found(&mut engines, 1).unwrap();
    for host in [4, 5] {
        engines.start(host);
        engines.add_member(1, host);
    }
    engines.write(5, "a");
    engines.run(LONG);
    [4, 5].into_iter().for_each(|host| engines.stop(host));
    empty(&mut engines, &[1, 2, 3]);
    engines
}

fn open_later_group(engines: &mut Engines, host: u64, founders: &[u64]) {
    let members = founders.iter().map(|id| (*id, format!("host-{id}:1"))).collect();
    let (machine, members) = (Probe::boxed(&Arc::default()), Some(Box::new(members)));
    let call = engines.ask_in(2, host, Ask::Open { machine, members });
    engines.wait(call).unwrap();
}

fn write_in_later_group(engines: &mut Engines, host: u64) -> Answer {
    let call = engines.ask_in(2, host, Ask::Propose(CommandKind::Plain, b"later".into()));
    engines.wait(call)
}

#[test]
fn founders_wait_and_say_why_until_one_order_founds_all_their_groups() {
    let mut engines = waiting(3, 300);
    assert!(statuses(&engines).all(|it| it.member == 0 && it.stopped.is_none()));
    assert_eq!(engines.warnings(2).lines().filter(|it| it.contains(ADVICE)).count(), 1);
    let early = engines.propose(3, "early");
    found(&mut engines, 2).unwrap();
    assert!(engines.sides[&2].outside.metrics.groups.iter().all(|it| it.member != 0));
    engines.wait(early).unwrap();
    engines.run_until(|engines| statuses(engines).all(|it| it.is_ready));
    found(&mut engines, 3).unwrap();
}

#[test]
fn a_call_that_times_out_before_the_order_names_the_cure() {
    for (control, cure) in [(cfg!(unix), ADVICE), (false, "once with `first_start` set to found")] {
        let mut engines = cluster(2, 1);
        engines.options.control = control;
        [1, 2].into_iter().for_each(|host| engines.start(host));
        let call = engines.propose(1, "a");
        let error = engines.wait(call).unwrap_err();
        assert_eq!(error.kind, ErrorKind::NotAccepted);
        assert!(error.reason.contains(cure) || !cfg!(unix), "{error}");
        assert!(error.to_string().len() < 256, "a C program would not see all of: {error}");
        assert!(engines.warnings(1).contains(&error.reason));

        engines.stop(1);
        engines.options.first_start = FirstStart::Found;
        engines.start(1);
        engines.write(2, "a");
    }
}

#[test]
fn emptied_founders_found_nothing_and_go_on_when_their_disks_return() {
    for hosts in [&[1][..], &[1, 2, 3]] {
        let mut engines = waiting(hosts.len() as u64, 1);
        found(&mut engines, 1).unwrap();
        engines.write(1, "a");
        let old = empty(&mut engines, hosts);
        hosts.iter().for_each(|host| engines.start(*host));
        engines.run(10 * LONG);
        assert!(!has_any_member(&engines));

        empty(&mut engines, hosts);
        engines.disks.extend(old);
        hosts.iter().for_each(|host| engines.start(*host));
        assert_eq!(engines.commands(1), "a");
    }
}

#[test]
fn a_founding_that_was_confirmed_survives_a_power_cut() {
    let mut engines = waiting(3, 1);
    found(&mut engines, 1).unwrap();
    engines.stop_all();
    (1..=3).for_each(|host| engines.start(host));
    engines.write(3, "a");
}

#[test]
fn an_order_lapses_at_its_deadline_when_it_is_withdrawn_and_at_a_restart() {
    for end in ["deadline", "withdrawal", "restart"] {
        let mut engines = waiting(3, 1);
        // Host 3 has confirmed the founding, but an order needs a new confirmation.
        engines.stop(3);
        let order = engines.ask_in(0, 1, Ask::Found);
        engines.run(CALL_TIMEOUT / 2);
        assert_eq!(engines.status(1).waits_for, [3]);
        match end {
            "deadline" => assert_eq!(engines.wait(order).unwrap_err().silent, [3]),
            "withdrawal" => {
                engines.ask_in(0, 1, Ask::Withdraw(order.1));
                assert!(engines.answer(order).unwrap().is_err());
            }
            _ => {
                engines.stop(1);
                engines.start(1);
            }
        }
        engines.start(3);
        engines.run(LONG);
        assert!(!has_any_member(&engines), "{end}");
    }
}

#[test]
fn an_order_waits_for_a_founder_that_starts_late() {
    let mut engines = cluster(2, 1);
    engines.start(1);
    let order = engines.ask_in(0, 1, Ask::Found);
    engines.run(LONG);
    engines.start(2);
    engines.wait(order).unwrap();
    engines.write(2, "a");
}

#[test]
fn an_order_founds_no_group_if_a_connected_host_knows_one_of_them() {
    let mut engines = with_emptied_founders(2);
    [1, 2, 3, 4].into_iter().for_each(|host| engines.start(host));
    engines.run(LONG);
    let error = found(&mut engines, 1).unwrap_err();
    assert!(error.reason.starts_with("group 1 cannot be founded: host 1 had another"), "{error}");
    engines.run(LONG);
    assert_eq!(statuses(&engines).filter(|it| it.member != 0).count(), 1);
}

#[test]
fn an_emptied_founder_beside_running_members_does_not_advise_an_order() {
    let mut engines = waiting(3, 1);
    found(&mut engines, 1).unwrap();
    engines.write(3, "a");
    empty(&mut engines, &[3]);
    engines.start(3);
    engines.run(LONG);
    assert!(!engines.warnings(3).contains(ADVICE), "{}", engines.warnings(3));
    engines.add_member(1, 3);
    assert_eq!(engines.commands(3), "a");
}

#[test]
fn an_order_ends_when_a_host_connects_that_knows_a_group() {
    let mut engines = with_emptied_founders(2);
    [1, 2].into_iter().for_each(|host| engines.start(host));
    let order = engines.ask_in(0, 1, Ask::Found);
    engines.start(4);
    engines.run(2 * ELECTION_TIMEOUT);
    assert!(engines.answer(order).unwrap().is_err());
    engines.start(3);
    engines.run(LONG);
    assert_eq!(statuses(&engines).filter(|it| it.member != 0).count(), 1);
}

#[test]
fn a_founder_that_was_told_of_its_group_keeps_the_others_waiting() {
    // Hosts 2 and 3 start either after host 1 is told, or before, so that they have its
    // confirmation.
    for have_confirmed in [false, true] {
        let mut engines = with_emptied_founders(1);
        engines.options.first_start = FirstStart::Found;
        engines.parted = vec![[2, 4], [3, 4]];
        let (early, late): (&[u64], &[u64]) =
            if have_confirmed { (&[1, 2, 3], &[]) } else { (&[1], &[2, 3]) };
        early.iter().for_each(|host| engines.start(*host));
        engines.run(ELECTION_TIMEOUT);
        engines.start(4);
        engines.run_until(|engines| engines.status(1).stopped.is_some());
        engines.stop(4);
        late.iter().for_each(|host| engines.start(*host));
        engines.run(LONG);
        assert!(!has_any_member(&engines), "{have_confirmed}");
        assert_eq!(
            (&engines.status(2).waits_for[..], &engines.status(2).stopped),
            (&[1][..], &None)
        );
        let error = found(&mut engines, 2).unwrap_err();
        assert!(error.reason.contains("host 1 does not found the group"), "{error}");
    }
}

#[test]
fn founders_that_miss_the_notice_of_the_founding_learn_of_it_from_a_vote_request() {
    let mut engines = waiting(3, 1);
    engines.hold_all();
    engines.ask_in(0, 1, Ask::Found);
    while engines.status(1).member == 0 {
        engines.pass_one_round();
    }
    [[1, 2], [1, 3]].into_iter().for_each(|hosts| engines.cut(hosts));
    assert_eq!([2, 3].map(|host| engines.status(host).member), [0, 0]);
    (0..LONG.div_duration_f64(TICK) as u32).for_each(|_| engines.pass_one_round());
    assert!(statuses(&engines).all(|it| it.is_ready));
}

#[test]
fn founders_that_wait_for_an_order_send_only_pings() {
    let bytes = |groups| {
        let mut engines = waiting(3, groups);
        let before = engines.bytes_sent;
        engines.run(LONG);
        engines.bytes_sent - before
    };
    assert_eq!(bytes(20), bytes(1));
}

#[test]
fn a_later_group_needs_no_order_if_one_of_its_founders_has_founded_before() {
    for is_restarted in [false, true] {
        let mut engines = waiting(2, 1);
        found(&mut engines, 1).unwrap();
        engines.write(2, "a");
        if is_restarted {
            engines.stop(2);
            engines.start(2);
        }
        open_later_group(&mut engines, 2, &[2]);
        write_in_later_group(&mut engines, 2).unwrap();
    }
}

#[test]
fn a_later_group_on_an_added_host_needs_an_order_or_the_option() {
    for has_option in [false, true] {
        let mut engines = waiting(1, 1);
        found(&mut engines, 1).unwrap();
        if has_option {
            engines.options.first_start = FirstStart::Found;
        }
        engines.start(2);
        engines.add_member(1, 2);
        engines.write(2, "a");
        open_later_group(&mut engines, 2, &[2]);
        assert_eq!(write_in_later_group(&mut engines, 2).is_ok(), has_option);
        found(&mut engines, 2).unwrap();
        write_in_later_group(&mut engines, 2).unwrap();
    }
}

#[test]
fn an_emptied_founder_of_a_later_group_still_needs_an_order_for_an_earlier_one() {
    let mut engines = waiting(2, 1);
    found(&mut engines, 1).unwrap();
    engines.write(2, "a");
    empty(&mut engines, &[1]);
    engines.start(1);
    [1, 2].into_iter().for_each(|host| open_later_group(&mut engines, host, &[1, 2]));
    write_in_later_group(&mut engines, 1).unwrap();

    engines.stop(1);
    empty(&mut engines, &[2]);
    [1, 2].into_iter().for_each(|host| engines.start(host));
    engines.run(LONG);
    assert_eq!([1, 2].map(|host| engines.status(host).member), [0, 0]);
}

#[test]
fn waits_and_inquiries_that_time_out_before_the_order_name_the_cure_too() {
    let mut engines = waiting(1, 1);
    for ask in [Ask::WaitUntilVoter(1), Ask::Snapshot, Ask::Upgrade] {
        let call = engines.ask(1, ask);
        let error = engines.wait(call).unwrap_err();
        assert!(error.reason.starts_with("not founded"), "{error}");
    }
}

#[test]
fn local_reads_and_watches_that_time_out_before_the_order_name_the_cure_too() {
    let mut engines = waiting(1, 1);
    let read = |index| Ask::Read { reader: Reader::Index, min_index: Some(index) };
    for ask in [Ask::WaitForNewer(0), read(0), read(1)] {
        let call = engines.ask(1, ask);
        let error = engines.wait(call).unwrap_err();
        assert_eq!(error.kind, ErrorKind::NotAccepted);
        assert!(error.reason.contains(ADVICE), "{error}");
    }
}

#[test]
fn a_founder_may_get_another_folder_while_the_group_waits_for_an_order() {
    for ordered in 1..=3 {
        let mut engines = waiting(3, 1);
        empty(&mut engines, &[3]);
        engines.start(3);
        engines.run(LONG);
        assert!(statuses(&engines).all(|it| it.stopped.is_none() && it.waits_for.is_empty()));
        found(&mut engines, ordered).unwrap();
        (1..=3).for_each(|host| engines.write(host, "a"));
    }
}

#[test]
fn a_founding_that_a_changed_folder_has_blocked_succeeds_after_the_advised_deletion() {
    let mut engines = cluster(2, 1);
    engines.options.first_start = FirstStart::Found;
    [1, 2].into_iter().for_each(|host| engines.start(host));
    engines.run(ELECTION_TIMEOUT);
    engines.stop(1);
    empty(&mut engines, &[2]);
    [1, 2].into_iter().for_each(|host| engines.start(host));
    engines.run(LONG);
    let reason = engines.status(2).stopped.clone().unwrap();
    assert!(reason.contains("delete it on all founders, and then open it again"), "{reason}");
    for host in [1, 2] {
        let deletion = engines.ask(host, Ask::CloseGroup { deletes: true });
        engines.wait(deletion).unwrap();
    }
    [1, 2].into_iter().for_each(|host| engines.open_groups(host));
    engines.write(2, "a");
}

#[test]
fn waiting_founders_learn_of_their_group_when_another_founders_disk_returns() {
    let mut engines = waiting(3, 1);
    found(&mut engines, 1).unwrap();
    engines.write(3, "a");
    let old = empty(&mut engines, &[1, 2, 3]);
    (1..=3).for_each(|host| engines.start(host));
    engines.run(LONG);
    engines.stop(1);
    engines.disks.insert(1, old[&1].clone());
    engines.start(1);
    engines.run_until(|engines| engines.warnings(2).contains("host 2 had another folder"));
}

#[test]
fn an_added_host_whose_member_number_is_its_id_is_no_founder() {
    let mut engines = waiting(2, 1);
    found(&mut engines, 1).unwrap();
    engines.add_member(1, 3);
    engines.options.members.insert(3, "host-3:1".to_owned());
    engines.start_without_groups(3);
    engines.run(LONG);
    engines.hold_all();
    engines.open_groups(3);
    let last = engines.status(1).last;
    while engines.status(1).last == last || engines.status(2).last == last {
        engines.pass_one_round();
    }
    // Host 3 has accepted, and restarts before the leader's first message. It cannot reach the
    // leader, so it learns of its membership from the answer of host 2.
    engines.stop_all();
    engines.parted = vec![[1, 3]];
    [1, 2].into_iter().for_each(|host| engines.start(host));
    engines.run(LONG);
    let transfer = engines.ask(1, Ask::Transfer(1));
    engines.wait(transfer).unwrap();
    engines.start(3);
    engines.run_until(|engines| engines.status(3).member == 3);
    open_later_group(&mut engines, 3, &[3]);
    assert!(write_in_later_group(&mut engines, 3).is_err());
}
