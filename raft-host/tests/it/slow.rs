//! Slow and hanging work of a program delays only what must wait for it.

use std::sync::{Arc, mpsc};
use std::thread::{self, sleep};
use std::time::Duration;

use raftcore_host::{ErrorKind, NewGroup};

use crate::operator::{IN_VAIN, for_each_case};
use crate::probe::{
    Controls, Gate, PROBES, Probe, assert_times_out, assert_waits, commands, in_some_attempt,
    index_of, kind,
};
use crate::support::{Cluster, TIMEOUT, wait_for};

/// Five election timeouts: a leader hands over after three.
const LONG: Duration = Duration::from_millis(1500);

/// Checks that host 1 leads, replicates, applies and reads in the cluster's own group.
fn assert_group_1_works(cluster: &Cluster) {
    cluster.group(1).transfer_leadership(1).unwrap();
    cluster.write(1, "b");
    cluster.write(2, "c");
    assert_eq!(cluster.list(1), "a b c");
}

#[derive(Debug)]
enum Work {
    Apply,
    Read,
    ReadFunction,
    Save,
    Persist,
    Callback,
}

#[test]
fn hanging_work_in_one_group_delays_no_other_group() {
    use Work::{Apply, Callback, Persist, Read, ReadFunction, Save};
    for_each_case([Apply, Read, ReadFunction, Save, Persist, Callback], |work| {
        let cluster = Cluster::founded(&[1, 2]);
        let (slow, _other) = (cluster.probe_with(1, Controls::durable()), cluster.probe(2));
        index_of(&slow.group, "first");
        let gate = match work {
            Apply => Arc::clone(&slow.controls.apply),
            Read => Arc::clone(&slow.controls.read),
            Save => Arc::clone(&slow.controls.save),
            Persist => Arc::clone(&slow.controls.persist),
            ReadFunction | Callback => Arc::default(),
        };
        let held = gate.hold();
        thread::scope(|scope| {
            let call = scope.spawn(|| match work {
                Apply => slow.group.propose("slow").map(drop),
                Read => slow.group.read("").map(drop),
                ReadFunction => slow.group.read_fn(move || gate.pass()),
                Save | Persist => slow.group.snapshot().map(drop),
                Callback => {
                    let (sender, answers) = mpsc::channel();
                    let callback = move |answer| {
                        gate.pass();
                        sender.send(answer).unwrap();
                    };
                    slow.group.read_with("", Box::new(callback));
                    answers.recv().unwrap().map(drop)
                }
            });
            held.wait_for_a_call();
            assert_group_1_works(&cluster);
            assert!(!call.is_finished());
            drop(held);
            assert_eq!(call.join().unwrap(), Ok(()));
        });
    });
}

#[test]
fn a_hanging_restore_delays_no_other_group_and_no_other_restore() {
    let cluster = Cluster::founded(&[1, 2]);
    let probes = cluster.probes();
    let third = [1, 2].map(|host| cluster.host(host).group(3, Probe::boxed(&Arc::default())));
    for group in [&probes[&1].group, third[0].as_ref().unwrap()] {
        index_of(group, "kept");
        group.snapshot().unwrap();
        group.close().unwrap();
    }
    let controls = Arc::<Controls>::default();
    let held = controls.restore.hold();
    let mut opening = cluster.host(1).groups_async(vec![NewGroup::new(2, Probe::boxed(&controls))]);
    held.wait_for_a_call();
    assert_group_1_works(&cluster);
    assert_eq!(commands(&cluster.host(1).group(3, Probe::boxed(&Arc::default())).unwrap()), "kept");
    assert_waits(&mut opening);
    drop(held);
    assert_eq!(commands(&opening.wait().unwrap()[0]), "kept");
}

#[test]
fn with_more_hanging_state_machines_than_threads_calls_still_time_out() {
    let (cluster, gate) = (Cluster::founded(&[1]), Arc::<Gate>::default());
    let new_group = |id| NewGroup::new(id, Probe::boxed(&Arc::default()));
    let groups = cluster.host(1).groups((2..70).map(new_group)).unwrap();
    let held = gate.hold();
    for group in &groups {
        let ((sender, answers), gate) = (mpsc::channel(), Arc::clone(&gate));
        let hasty = group.local(0).with_timeout(Duration::from_millis(10));
        hasty.read_fn_with(
            move || gate.pass(),
            Box::new(move |answer| sender.send(answer).unwrap()),
        );
        assert_times_out(answers.recv_timeout(TIMEOUT).unwrap());
    }
    assert!(gate.blocked() <= 60);
    drop(held);
    cluster.write(1, "b");
}

#[test]
fn a_hanging_receiver_of_events_delays_no_call_and_no_timeout() {
    let (mut cluster, gate) = (Cluster::new(&[1]), Arc::<Gate>::default());
    let mut options = cluster.founder_options(1);
    let held = gate.hold();
    options.on_event = Some(Arc::new(move |_| gate.pass()));
    cluster.start_with(1, &options);
    held.wait_for_a_call();
    cluster.write(1, "a");
    assert_eq!(cluster.list(1), "a");
    let hasty = cluster.group(1).with_timeout(Duration::from_millis(20));
    assert_times_out(hasty.wait_for_newer(9));
}

#[test]
fn a_hanging_callback_delays_only_the_later_callbacks_of_its_group() {
    let (cluster, gate) = (Cluster::founded(&[1]), Arc::<Gate>::default());
    let (group, held) = (cluster.probe(1).group, gate.hold());
    let (sender, order) = mpsc::channel();
    for number in 0..5 {
        let (gate, sender) = (Arc::clone(&gate), sender.clone());
        let callback = move |_| {
            gate.pass();
            sender.send(number).unwrap();
        };
        group.propose_with("x", Box::new(callback));
    }
    held.wait_for_a_call();
    assert_eq!(index_of(&group, "blocking"), 6);
    assert_eq!(group.propose_async("future").wait(), Ok(b"7".to_vec()));
    cluster.group(1).read_with("", Box::new(move |_| sender.send(9).unwrap()));
    assert_eq!(order.recv(), Ok(9));
    assert_eq!(gate.blocked(), 1);
    drop(held);
    assert_eq!(order.iter().collect::<Vec<_>>(), [0, 1, 2, 3, 4]);
}

#[test]
fn a_call_ends_at_its_timeout_while_its_own_function_runs_and_nothing_runs_beside_that() {
    let (cluster, gate) = (Cluster::founded(&[1]), Arc::<Gate>::default());
    let (probe, held) = (cluster.probe(1), gate.hold());
    in_some_attempt("the function to begin before the timeout", || {
        let own = Arc::clone(&gate);
        let answer = probe.group.with_timeout(IN_VAIN).read_fn(move || own.pass());
        assert!(matches!(kind(answer), ErrorKind::NotAccepted | ErrorKind::OutcomeUnknown));
        gate.blocked() == 1
    });
    let commit = probe.group.status().commit;
    let command = probe.group.propose_async("x");
    wait_for("the commit", || probe.group.status().commit > commit);
    cluster.write(1, "b");
    assert_eq!(probe.controls.apply.passed(), 0);
    drop(held);
    assert_eq!(command.wait(), Ok(b"1".to_vec()));
}

#[test]
fn a_follower_whose_apply_hangs_still_replicates() {
    let cluster = Cluster::founded(&[1, 2]);
    let probes = cluster.probes();
    let held = probes[&2].controls.apply.hold();
    // No command commits without the follower's log.
    assert_eq!(["x", "y", "z"].map(|command| index_of(&probes[&1].group, command)), [1, 2, 3]);
    held.wait_for_a_call();
    assert_eq!(probes[&2].group.index(), 0);
    drop(held);
    assert_eq!(commands(&probes[&2].group), "x y z");
}

#[test]
fn a_command_that_is_slow_on_every_member_causes_no_election() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    let terms = || probes.values().map(|probe| probe.group.status().term).collect::<Vec<_>>();
    in_some_attempt("a slow command without an election", || {
        probes.values().for_each(|probe| assert!(probe.group.barrier().is_ok()));
        let before = terms();
        let held: Vec<_> = probes.values().map(|probe| probe.controls.apply.hold()).collect();
        let command = probes[&1].group.propose_async("slow");
        held.iter().for_each(|held| held.wait_for_a_call());
        sleep(LONG);
        drop(held);
        command.wait().unwrap();
        terms() == before
    });
}

#[test]
fn a_leader_whose_apply_hangs_hands_over_and_reports_the_long_call() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    probes[&1].group.transfer_leadership(1).unwrap();
    let held = probes[&1].controls.apply.hold();
    index_of(&probes[&2].group, "x");
    wait_for("another leader", || matches!(probes[&2].group.status().leader, Some(2 | 3)));
    index_of(&probes[&3].group, "y");
    cluster.wait_until_told(
        1,
        &format!("group {PROBES}: the state machine's apply has been running for"),
    );
    drop(held);
    assert_eq!(commands(&probes[&1].group), "x y");
}
