//! Tests that calls make progress on slow links, when data is delayed, and during leadership
//! transfers.

use std::time::Duration;

use raftcore_host::engine::Ask;

use crate::engines::{Engines, TICK};
use crate::network::Relays;
use crate::operator::for_each_case;
use crate::support::{Cluster, TIMEOUT};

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
fn commands_are_applied_during_a_leadership_transfer_to_a_dead_or_silent_host() {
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
        // Give the leadership transfer a longer timeout than any command, so that it stays pending
        // throughout.
        let _transfer =
            cluster.group(caller).with_timeout(10 * TIMEOUT).transfer_leadership_async(3);
        for command in ["b", "c", "d"] {
            cluster.write(caller, command);
        }
        assert_eq!(cluster.list(2), "a b c d");
    });
}

/// A host numbers the commands that it forwards to the leader, and reuses the numbers after a
/// restart. So the leader's late refusal of an old command can look like a refusal of a new one.
/// The host would then resend the new command, and the group could apply it twice. Either of two
/// rules prevents that. First, the leader closes the old connections of a host that has restarted.
/// Second, the restarted host ignores refusals of commands from before its restart.
#[test]
fn a_restarted_host_does_not_duplicate_a_command_because_of_a_stale_refusal() {
    let mut engines = Engines::founded(3);
    let restart = |engines: &mut Engines| {
        engines.stop(2);
        engines.start(2);
        assert_eq!(engines.commands(2), "");
    };
    restart(&mut engines);

    // Host 2 proposes "old", which is held in the network, and then restarts. Call numbers are
    // reused after a restart, so its next command, "pay", gets the same call number as "old".
    engines.hold(2, 1, true);
    engines.propose(2, "old");
    restart(&mut engines);
    [2, 3].into_iter().for_each(|host| engines.hold(1, host, true));
    let payment = engines.propose(2, "pay");

    // Try to provoke a refusal of "old", which host 2 could mistake for a refusal of "pay". A
    // leader refuses commands during a leadership transfer, so start one before releasing "old".
    engines.ask(1, Ask::Transfer(3));
    engines.hold(2, 1, false);
    [2, 3].into_iter().for_each(|host| engines.hold(1, host, false));
    assert_eq!(engines.wait(payment), Ok(b"1".to_vec()));
    engines.run(20 * TICK);
    assert_eq!(engines.commands(1), "pay");
}
