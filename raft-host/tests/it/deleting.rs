//! `Host::delete_group`: which groups it refuses, and what a deleted group leaves behind.

use std::time::Duration;

use raftcore_host::ErrorKind;
use raftcore_host::engine::{Ask, Request};

use crate::engines::Engines;
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::{Controls, Probe, kind};

fn delete(engines: &mut Engines, host: u64) -> Result<(), raftcore_host::Error> {
    let call = engines.ask(host, Ask::DeleteGroup);
    engines.wait(call).map(drop)
}

/// Deletes the group and its database, cuts the power, and opens the group again.
fn delete_and_open(engines: &mut Engines, host: u64) {
    engines.stop(host);
    engines.start_without_groups(host);
    delete(engines, host).unwrap();
    engines.stop(host);
    engines.controls.remove(&host);
    engines.start(host);
}

#[test]
fn a_group_that_opens_or_runs_is_not_deleted() {
    let mut engines = Engines::founded(1);
    engines.write(1, "a");
    assert_eq!(kind(delete(&mut engines, 1)), ErrorKind::Misuse);
    engines.stop(1);
    engines.start_without_groups(1);
    engines.hang(1, true);
    engines.open_groups(1);
    assert_eq!(kind(delete(&mut engines, 1)), ErrorKind::Misuse);
    engines.hang(1, false);
    assert_eq!(engines.commands(1), "a");
}

#[test]
fn a_group_that_waits_to_be_founded_or_added_is_deleted_only_after_it_is_closed() {
    let options = Engines::founded(2).options;
    for host in [1, 3] {
        let mut engines = Engines::on_disks(options.clone(), 1, [].into());
        engines.start(host);
        engines.run(5 * ELECTION_TIMEOUT);
        assert_eq!(kind(delete(&mut engines, host)), ErrorKind::Misuse);
        let close = engines.ask(host, Ask::CloseGroup { deletes: false });
        engines.wait(close).unwrap();
        delete(&mut engines, host).unwrap();
    }
}

#[test]
fn an_opening_that_follows_a_deletion_in_the_same_turn_is_refused() {
    let mut engines = Engines::founded(1);
    engines.stop(1);
    engines.start_without_groups(1);
    let deletion = Request { group: 1, call: 0, deadline: Duration::MAX, what: Ask::DeleteGroup };
    engines.sides.get_mut(&1).unwrap().outside.requests.push(deletion);
    let opening = engines.ask(1, Ask::open(Probe::boxed(&Controls::durable())));
    assert_eq!(kind(engines.wait(opening)), ErrorKind::Misuse);
}

#[test]
fn founders_that_have_all_deleted_a_group_do_not_found_it_again() {
    let mut engines = Engines::founded(3);
    (1..=3).for_each(|host| delete_and_open(&mut engines, host));
    engines.run(20 * ELECTION_TIMEOUT);
    assert_eq!([1, 2, 3].map(|host| engines.status(host).member), [0; 3]);
}

#[test]
fn a_founder_that_has_deleted_a_group_elects_no_member_that_lacks_a_command() {
    let mut engines = Engines::founded(3);
    engines.stop(2);
    engines.write(1, "a");
    engines.stop(1);
    delete_and_open(&mut engines, 3);
    engines.start(2);
    engines.run(20 * ELECTION_TIMEOUT);
    assert_eq!((engines.status(2).leader, engines.status(3).member), (None, 0));

    engines.start(1);
    engines.run_until(|engines| engines.status(1).is_ready);
    engines.add_member(1, 3);
    assert_eq!(engines.commands(3), "a");
}
