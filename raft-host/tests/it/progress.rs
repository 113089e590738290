//! Calls on slow links, with bytes that arrive late, and during transfers of leadership.

use std::thread::sleep;
use std::time::Duration;

use raftcore_host::ErrorKind;

use crate::network::Relays;
use crate::operator::for_each_case;
use crate::support::{Cluster, TIMEOUT, wait_for};

#[test]
fn all_members_answer_reads_at_a_round_trip_of_340_ms() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    cluster.change = |options| options.election_timeout = Duration::from_secs(1);
    let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2, 3]);
    cluster.found();
    network.delay(Duration::from_millis(170));
    for read in [1, 2, 3].map(|host| cluster.group(host).read_async("")) {
        assert_eq!(read.wait(), Ok(b"a".to_vec()));
    }
}

#[test]
fn commands_are_applied_while_a_transfer_to_a_dead_or_silent_host_waits() {
    for_each_case([(1, true), (2, true), (1, false)], |(caller, is_dead)| {
        let mut cluster = Cluster::new(&[1, 2, 3]);
        let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2, 3]);
        cluster.found();
        cluster.group(1).transfer_leadership(1).unwrap();
        if is_dead {
            cluster.stop(3);
        } else {
            network.isolate(3, &[1, 2]);
        }
        // The request outlasts every command.
        let _transfer =
            cluster.group(caller).with_timeout(10 * TIMEOUT).transfer_leadership_async(3);
        for command in ["b", "c", "d"] {
            cluster.write(caller, command);
        }
        assert_eq!(cluster.list(2), "a b c d");
    });
}

/// The pauses only make the critical order likely. The result is the same in any order.
#[test]
fn a_refusal_for_an_earlier_start_does_not_apply_a_command_twice() {
    let pause = || sleep(Duration::from_millis(100));
    let mut cluster = Cluster::new(&[1, 2, 3]);
    cluster.change = |options| options.election_timeout = Duration::from_secs(1);
    let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2, 3]);
    cluster.found();
    cluster.group(1).transfer_leadership(1).unwrap();
    cluster.restart(2);
    assert_eq!(cluster.list(2), "a");

    // The first command of one start is held up. The first of the next start has the same number.
    network.hold_existing(2, 1);
    let hasty = cluster.group(2).with_timeout(Duration::from_millis(100));
    let old = hasty.propose("old");
    cluster.restart(2);
    assert_eq!(cluster.list(2).replace(" old", ""), "a");
    [2, 3].into_iter().for_each(|host| network.hold(1, host));
    let payment = cluster.group(2).propose_async("pay");
    pause();

    // The old command arrives during a transfer, so the leader refuses it.
    let transfer = cluster.group(1).with_timeout(Duration::from_millis(300));
    let transfer = transfer.transfer_leadership_async(3);
    pause();
    network.release(2, 1);
    pause();
    [2, 3].into_iter().for_each(|host| network.release(1, host));
    let (payment, _) = (payment.wait(), transfer.wait());
    wait_for("a last command", || cluster.group(2).propose("end").is_ok());
    let list = cluster.list(1);
    for (command, answer) in [("old", old), ("pay", payment)] {
        let allowed = match answer.as_ref().map_err(|error| error.kind) {
            Ok(_) => 1..=1,
            Err(ErrorKind::OutcomeUnknown) => 0..=1,
            Err(_) => 0..=0,
        };
        assert!(allowed.contains(&list.matches(command).count()), "{command}: {answer:?}; {list}");
    }
}
