//! Cancelling calls.

use std::sync::{Arc, mpsc};

use raftcore_host::engine::Ask;
use raftcore_host::{ErrorKind, Group};

use crate::engines::{Engines, TICK};
use crate::probe::{Member, commands, index_of, kind};
use crate::support::{Cluster, TIMEOUT, wait_for, without_timeout};

/// One more than the maximum number of pending `wait_for_newer` calls in a group.
const TOO_MANY: usize = 65_537;

#[test]
fn dropped_watches_do_not_count_towards_the_watch_limit() {
    let cluster = Cluster::founded_with(&[1], without_timeout);
    let Member { group, .. } = cluster.probe(1);
    let index = index_of(&group, "x");
    let watches: Vec<_> = (0..TOO_MANY).map(|_| group.wait_for_newer_async(index)).collect();
    assert_eq!(kind(group.wait_for_newer(index)), ErrorKind::NotAccepted);
    drop(watches);
    let watch = group.wait_for_newer_async(index);
    assert_eq!(Ok(index_of(&group, "y")), watch.wait());
}

#[test]
fn dropping_a_pending_local_read_drops_its_closure() {
    let (cluster, captured) = (Cluster::founded_with(&[1], without_timeout), Arc::new(()));
    let moved = Arc::clone(&captured);
    drop(cluster.group(1).local(u64::MAX).read_fn_async(move || drop(moved)));
    wait_for("the function to be dropped", || Arc::strong_count(&captured) == 1);
}

#[test]
fn a_write_or_linearizable_read_still_runs_after_its_future_is_dropped() {
    let mut cluster = Cluster::new(&[1, 2]);
    cluster.start(1);
    let (group, (sender, has_run)): (Group, _) = (cluster.group(1).clone(), mpsc::channel());
    drop(group.propose_async("x"));
    drop(group.read_fn_async(move || sender.send(())));
    cluster.start(2);
    has_run.recv_timeout(TIMEOUT).unwrap();
    wait_for("the write", || commands(&group) == "x");
}

#[test]
fn cancelled_reads_and_waits_fail_at_the_next_tick_and_other_calls_continue() {
    let mut engines = Engines::founded(3);
    [2, 3].into_iter().for_each(|host| engines.hold(1, host, true));
    let term = engines.status(1).term;
    let ending = [
        engines.ask(1, Ask::read(Vec::new())),
        engines.ask(1, Ask::WaitForNewer(9)),
        engines.ask(1, Ask::WatchLeadership(term)),
        engines.ask(1, Ask::WaitUntilVoter(4)),
        engines.ask(1, Ask::WaitUntilSafeToStop),
    ];
    let lasting = [engines.propose(1, "x"), engines.ask(1, Ask::Transfer(2))];
    for (host, call) in ending.into_iter().chain(lasting) {
        engines.ask(host, Ask::Cancel(call));
    }
    engines.run(TICK);
    for call in ending {
        assert_eq!(
            engines.answer(call).unwrap().clone().unwrap_err().reason,
            "the call was cancelled"
        );
    }
    assert_eq!(lasting.map(|call| engines.answer(call)), [None, None]);
}
