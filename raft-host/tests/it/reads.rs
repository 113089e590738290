//! The kinds of read: read functions, local reads, barriers, and `wait_for_newer`.

use std::sync::Arc;
use std::time::Duration;

use raftcore_host::ErrorKind;

use crate::operator::IN_VAIN;
use crate::probe::{assert_times_out, assert_waits, commands, index_of};
use crate::support::{Cluster, wait_for};

#[test]
fn read_fn_and_barrier_wait_for_writes_acknowledged_by_another_member() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    let (late, held) = (&probes[&3], probes[&3].controls.apply.hold());
    let index = index_of(&probes[&1].group, "x");
    let applied = Arc::clone(&late.controls.apply);
    let mut function = late.group.read_fn_async(move || applied.passed());
    let mut barrier = late.group.barrier_async();
    cluster.write(3, "b");
    assert_waits(&mut function);
    assert_waits(&mut barrier);
    drop(held);
    assert_eq!((function.wait(), barrier.wait()), (Ok(1), Ok(index)));
    assert_eq!(late.controls.read.passed(), 0);
}

#[test]
fn a_local_read_needs_no_quorum() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    [2, 3].into_iter().for_each(|host| cluster.stop(host));
    let group = cluster.group(1);
    assert_eq!(commands(&group.local(0)), "a");
    assert_eq!(group.local(group.index()).read_fn(|| 7), Ok(7));
    let hasty = group.with_timeout(IN_VAIN);
    let (function, barrier) = (hasty.read_fn_async(|| 7), hasty.barrier_async());
    let too_new = hasty.local(group.index() + 1).read_async("");
    assert_times_out(function.wait());
    assert_times_out(barrier.wait());
    assert_times_out(too_new.wait());
}

#[test]
fn a_local_read_and_a_watch_wait_until_the_requested_index_is_applied() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    let (writer, reader) = (&probes[&1].group, &probes[&2].group);
    let mut read = reader.local(2).read_async("");
    let mut newer = reader.wait_for_newer_async(1);
    index_of(writer, "x");
    assert_eq!(reader.wait_for_newer(0), Ok(1));
    assert_waits(&mut read);
    assert_waits(&mut newer);
    index_of(writer, "y");
    assert_eq!((read.wait(), newer.wait()), (Ok(b"x y".to_vec()), Ok(2)));
    let hasty = reader.with_timeout(Duration::from_millis(20));
    assert_times_out(hasty.wait_for_newer(2));
}

#[test]
fn index_and_status_include_a_command_as_soon_as_its_proposal_returns() {
    let cluster = Cluster::founded(&[1, 2]);
    let probes = cluster.probes();
    for probe in probes.values().cycle().take(50) {
        let index = index_of(&probe.group, "x");
        assert_eq!((probe.group.index(), probe.group.status().commands), (index, index));
    }
}

#[test]
fn one_watch_too_many_is_refused_and_the_earlier_watches_still_complete() {
    let cluster = Cluster::founded(&[1]);
    let group = cluster.group(1).with_timeout(Duration::from_secs(3600));
    let watches: Vec<_> = (0..65_536).map(|_| group.wait_for_newer_async(1)).collect();
    let error = group.wait_for_newer(1).unwrap_err();
    assert_eq!(error.kind, ErrorKind::NotAccepted);
    assert!(error.reason.replace(',', "").contains("65536"), "{error}");
    group.propose("b").unwrap();
    watches.into_iter().for_each(|watch| assert_eq!(watch.wait(), Ok(2)));
}

#[test]
fn a_panic_in_a_read_function_fails_only_its_call() {
    let cluster = Cluster::founded(&[1]);
    let error = cluster.group(1).read_fn::<()>(|| panic!("on purpose")).unwrap_err();
    assert!(error.kind == ErrorKind::Misuse && error.reason.contains("on purpose"), "{error}");
    cluster.write(1, "b");
}

#[test]
fn a_read_function_that_times_out_is_dropped() {
    let cluster = Cluster::founded(&[1]);
    let captured = Arc::new(());
    let own = Arc::clone(&captured);
    let hasty = cluster.group(1).local(9).with_timeout(Duration::from_millis(20));
    assert_times_out(hasty.read_fn(move || drop(own)));
    wait_for("the function to be dropped", || Arc::strong_count(&captured) == 1);
}
