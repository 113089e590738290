//! Connections between hosts, and what a peer can send on them.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::time::{Duration, Instant};

use raftcore_host::Event;
use raftcore_host::engine::{Ask, CommandKind, Request, add_member};
use raftcore_log::SimDisk;

use crate::engines::{Engines, TICK};
use crate::pair::{
    ACCEPTED, DIALED, ELECTION_TIMEOUT, HEADER, Outside, RAFT, Side, deliver, frame, run,
};
use crate::probe::{Controls, Probe};
use crate::support::{Cluster, List, TIMEOUT, wait_for, watched};

/// Returns three pairs of hosts that have dialed each other: with host 1 dialing first, with host 2
/// dialing first, and with both dialing at the same time.
fn pairs() -> [[Side; 2]; 3] {
    let [a, b] = [0, 1].map(|from| [(from, DIALED), (1 - from, ACCEPTED), (from, DIALED)]);
    [[a, b].concat(), [b, a].concat(), vec![a[0], b[0], a[1], b[1], a[2], b[2]]].map(|order| {
        let mut pair = [1, 2].map(Side::new::<List>);
        order.into_iter().for_each(|direction| deliver(&mut pair, direction));
        pair
    })
}

#[test]
fn hosts_that_dial_each_other_keep_one_connection() {
    for mut pair in pairs() {
        run(&mut pair, 200);
        assert_eq!(pair[0].outside.closed.len() + pair[1].outside.closed.len(), 1);
    }
}

#[test]
fn a_forwarded_command_lost_with_one_connection_is_resent_on_the_other() {
    for mut pair in pairs() {
        run(&mut pair, 30);
        let place = usize::from(pair[0].outside.metrics.groups[0].leader.unwrap() == 1);
        let follower = &mut pair[place];
        follower.ask(2, Ask::Propose(CommandKind::Plain, b"lost".to_vec()));
        let mut sent = follower.outside.sent.iter();
        let broken = *sent.find(|(_, bytes)| bytes.ends_with(b"lost")).unwrap().0;
        follower.outside.sent.remove(&broken);
        follower.outside.closed.push(broken);
        follower.engine.on_closed(broken, "broken");
        run(&mut pair, 10);
        assert_eq!(pair[place].outside.answers.get(&2), Some(&Ok(b"0".to_vec())));
    }
}

/// The timers begin no election during the first nine tenths of an election timeout.
#[test]
fn a_leader_whose_port_refuses_connections_is_replaced_before_any_timer_expires() {
    const LONG_TIMEOUT: Duration = Duration::from_secs(10);
    let mut cluster =
        Cluster::founded_with(&[1, 2, 3], |options| options.election_timeout = LONG_TIMEOUT);
    let leader = cluster.leader();
    let began = Instant::now();
    cluster.stop(leader);
    assert_eq!(cluster.group(leader % 3 + 1).propose("b"), Ok(b"1".to_vec()));
    assert!(began.elapsed() < LONG_TIMEOUT * 8 / 10);
}

#[test]
fn a_lost_connection_is_dialed_again_at_once_and_then_without_waiting_for_a_tick() {
    let [mut pair, ..] = pairs();
    run(&mut pair, 30);
    let Side { engine, outside } = &mut pair[0];
    engine.turn(outside);
    let (began, dials) = (outside.now, outside.dials.len());
    [DIALED, ACCEPTED].into_iter().for_each(|connection| engine.on_closed(connection, "broken"));
    engine.turn(outside);
    assert_eq!(outside.dials.len(), dials + 1);
    // A process that is ending has accepted that dial.
    engine.on_closed(outside.dials[dials].0, "reset");
    engine.turn(outside);
    assert_eq!(outside.dials.len(), dials + 1);
    outside.now = began + Duration::from_millis(50);
    assert!(engine.next_turn() <= outside.now);
    engine.turn(outside);
    assert_eq!(outside.dials.len(), dials + 2);
}

#[test]
fn a_frame_before_the_handshake_closes_the_connection_and_has_no_other_effect() {
    let (welcome, refusal_of_an_old_copy) = (&[2][..], &[3, 2, 0, 0, 0, 0][..]);
    for body in [refusal_of_an_old_copy, welcome] {
        let mut side = Side::new::<List>(1);
        side.receive(ACCEPTED, &frame(body));
        assert_eq!(side.engine.stopped(), None);
        assert_eq!(side.outside.closed, [ACCEPTED]);
    }
}

/// The handshake frame that the host with the id `host` would send to host 1.
pub(crate) fn hello(host: u64) -> Vec<u8> {
    hello_in(3, host)
}

/// The same frame from a host whose newest protocol is `protocol`. Protocol 1 has no time, cluster
/// name or groups.
fn hello_in(protocol: u32, host: u64) -> Vec<u8> {
    let (kind, versions, life) = (&[1][..], [protocol, 1].map(u32::to_le_bytes), [1; 41]);
    let hosts = [host, 1].map(u64::to_le_bytes);
    let rest = if protocol == 1 { &[][..] } else { &[0; 16] };
    frame(&[kind, b"raftcore", versions.as_flattened(), hosts.as_flattened(), &life, rest].concat())
}

#[test]
fn a_peer_below_protocol_3_is_refused_with_advice_whichever_host_dials() {
    for (protocol, connection) in [(1, DIALED), (1, ACCEPTED), (2, DIALED), (2, ACCEPTED)] {
        let mut side = Side::new::<List>(1);
        side.receive(connection, &hello_in(protocol, 2));
        let Outside { closed, events, sent, .. } = &side.outside;
        assert_eq!(*closed, [connection]);
        let advice = format!(
            "host 2 uses version {protocol} of the protocol, which is no longer supported: \
             upgrade it through raftcore 0.1.9"
        );
        let is_warned =
            |it: &Event| matches!(it, Event::Warning { reason, .. } if reason.contains(&advice));
        assert!(events.iter().any(is_warned), "{events:?}");
        assert!(String::from_utf8_lossy(&sent[&connection]).contains(&advice), "the peer is told");
        // A dialed peer sends its own hello only if ours admits its protocol.
        assert_eq!(sent[&DIALED][HEADER + 9..][..8], [4, 0, 0, 0, 1, 0, 0, 0]);
    }
}

fn is_accepted(side: &mut Side, host: u64) -> bool {
    let connection = side.engine.on_accepted();
    side.receive(connection, &hello(host));
    !side.outside.closed.contains(&connection)
}

#[test]
fn a_connection_that_is_accepted_after_a_pause_gets_its_whole_time_for_the_handshake() {
    let mut side = Side::new::<List>(1);
    side.outside.now += 60 * ELECTION_TIMEOUT;
    let connection = side.engine.on_accepted();
    let is_closed = [0, 3, 2].map(|timeouts| {
        side.outside.now += timeouts * ELECTION_TIMEOUT;
        side.turn();
        side.outside.closed.contains(&connection)
    });
    assert_eq!(is_closed, [false, false, true]);
}

#[test]
fn a_handshake_with_an_invalid_host_id_is_refused() {
    let mut side = Side::new::<List>(1);
    assert_eq!([0, 1 << 63, 3].map(|host| is_accepted(&mut side, host)), [false, false, true]);
}

#[test]
fn after_1024_unknown_hosts_have_connected_only_members_are_accepted() {
    let mut side = Side::new::<List>(1);
    assert_eq!((3..1100).filter(|host| is_accepted(&mut side, *host)).count(), 1024);
    assert!(is_accepted(&mut side, 2));
}

#[test]
fn a_raw_raft_proposal_from_a_peer_does_not_reach_the_log() {
    let [mut pair, ..] = pairs();
    run(&mut pair, 30);
    let place = usize::from(pair[0].outside.metrics.groups[0].leader.unwrap() == 2);
    let group = pair[place].group_and_identity();
    let (to, from) = (place as u8 + 1, 2 - place as u8);
    let proposal = [0x08, 2, 0x10, to, 0x18, from, 0x3a, 3, 0x22, 1, b'?'];
    pair[place].receive(ACCEPTED, &frame(&[&[RAFT][..], &group, &proposal].concat()));
    pair[place].ask(3, Ask::Propose(CommandKind::Plain, b"a".to_vec()));
    run(&mut pair, 5);
    assert_eq!(
        pair[place].outside.closed, [0u64; 0],
        "a well-formed frame should close no connection"
    );
    assert_eq!(pair[place].outside.answers.get(&3), Some(&Ok(b"0".to_vec())));
}

#[test]
fn calls_that_wait_for_a_slow_peer_take_limited_memory() {
    let asks: [fn(Vec<u8>) -> Ask; 2] = [|data| Ask::Propose(CommandKind::Plain, data), Ask::read];
    for (place, ask) in [0, 1].into_iter().flat_map(|place| asks.map(|ask| (place, ask))) {
        let [mut pair, ..] = pairs();
        run(&mut pair, 30);
        // The first three calls fill the limit of 10,000 bytes for pending calls, so the fourth is
        // refused.
        (10..14).for_each(|call| pair[place].ask(call, ask(vec![b'a'; 4000])));
        let refusal = pair[place].outside.answers[&13].clone().unwrap_err();
        assert_eq!(refusal.to_string(), "not accepted: too many calls wait on this host");
        run(&mut pair, 5);
        pair[place].ask(14, ask(vec![b'a'; 4000]));
        run(&mut pair, 5);
        assert!([10, 11, 12, 14].iter().all(|call| pair[place].outside.answers[call].is_ok()));
    }
}

#[test]
fn a_newer_snapshot_transfer_closes_the_connection_of_the_older_one() {
    let [mut pair, ..] = pairs();
    run(&mut pair, 30);
    let [side, _] = &mut pair;
    let group = side.group_and_identity();
    let [first, _] = [50, 60].map(|index| {
        let message = [0x08, 7, 0x10, 1, 0x18, 2, 0x20, 2, 0x4a, 6, 0x12, 4, 0x10, index, 0x18, 2];
        let snapshot = frame(&[&[11][..], &group, &100u64.to_le_bytes(), &message].concat());
        let connection = side.engine.on_accepted();
        side.receive(connection, &[hello(2), snapshot].concat());
        connection
    });
    assert_eq!(side.outside.closed, [first]);
}

#[test]
fn a_groups_creator_does_not_create_it_again_after_losing_its_disk() {
    let mut engines = Engines::founded(1);
    for host in [2, 3] {
        engines.start(host);
        engines.add_member(1, host);
    }
    engines.write(1, "a");
    engines.run(10 * ELECTION_TIMEOUT);
    [2, 3].into_iter().for_each(|host| engines.hold(1, host, true));
    engines.stop(1);
    engines.disks.insert(1, SimDisk::new(99));
    engines.controls.remove(&1);
    engines.start(1);
    engines.run(10 * ELECTION_TIMEOUT);
    assert_eq!(engines.status(1).member, 0);
    assert!(engines.warnings(1).contains("had another folder"), "{}", engines.warnings(1));
}

#[test]
fn a_connection_that_delivers_nothing_is_replaced_after_an_election_timeout() {
    let mut engines = Engines::founded(2);
    engines.hold(1, 2, true);
    engines.run(ELECTION_TIMEOUT + 3 * TICK);
    let leader = engines.status(2).members.iter().find(|member| member.host == 1).unwrap();
    assert!(leader.last_contact.unwrap() < ELECTION_TIMEOUT);
    engines.write(2, "a");
}

#[test]
fn connections_to_a_host_that_falls_silent_again_and_again_do_not_pile_up() {
    for (silent, other) in [(1, 2), (2, 1)] {
        let mut engines = Engines::founded(2);
        for _ in 0..30 {
            engines.hold(silent, other, true);
            engines.run(ELECTION_TIMEOUT + 3 * TICK);
            engines.hold(silent, other, false);
        }
        assert!(engines.connections() <= 6, "{} connections", engines.connections());
        engines.write(2, "a");
    }
}

#[test]
fn commands_are_forwarded_again_if_the_connection_changes_while_no_leader_is_known() {
    let mut engines = Engines::founded(3);
    // Wake host 2, so that its election timer expires before it closes the silent connection.
    engines.write(2, "a");
    engines.hold(1, 2, true);
    engines.hold(2, 1, true);
    engines.parted = vec![[1, 2]];
    engines.propose(2, "b");
    engines.run_until(|engines| engines.status(2).leader.is_none());
    assert_eq!(engines.connections(), 3, "the connection must outlast the known leader");
    engines.parted.clear();
    engines.cut([1, 2]);
    engines.write(2, "c");
    assert_eq!(engines.commands(2), "a b c");
}

#[test]
fn commands_are_forwarded_again_by_a_resting_follower_whose_connection_fell_silent() {
    let mut engines = Engines::founded(3);
    // The group is idle, so the leader sends no heartbeats until a member wakes it. Hold back host
    // 2's messages to the leader, and allow no new connection, so that host 2 cannot wake it.
    engines.hold(2, 1, true);
    engines.parted = vec![[1, 2]];
    engines.propose(2, "a");
    engines.run_until(|engines| engines.status(2).leader.is_none());
    engines.parted.clear();
    engines.cut([1, 2]);
    engines.write(2, "b");
    assert_eq!(engines.commands(2), "a b");
}

#[test]
fn initial_members_join_an_existing_group_whose_leader_they_have_never_dialed() {
    let mut engines = Engines::founded(3);
    engines.stop(1);
    engines.run(5 * ELECTION_TIMEOUT);
    engines.start(1);
    // Create group 2 on host 1 alone, as if host 1 had restored it from a backup.
    let machine = || Probe::boxed(&Controls::durable());
    let members = Some(Box::new([(1, "host-1:1".to_owned())].into()));
    let what = Ask::Open { machine: machine(), members };
    let open = Request { group: 2, call: 0, deadline: Duration::MAX, what };
    engines.sides.get_mut(&1).unwrap().outside.requests.push(open);
    engines.run(5 * ELECTION_TIMEOUT);
    for host in [2, 3] {
        let command = add_member(host, &format!("host-{host}:1"));
        let call = engines.ask_in(2, 1, Ask::Propose(CommandKind::AddMember, command));
        engines.wait(call).unwrap();
    }
    // The test needs hosts 2 and 3 to start creating the group, as its initial members, before they
    // learn that it exists. So delay host 1's messages, which invite them to join, until both have
    // started.
    [2, 3].into_iter().for_each(|host| engines.hold(1, host, true));
    [2, 3].into_iter().for_each(|host| _ = engines.ask_in(2, host, Ask::open(machine())));
    engines.run(2 * TICK);
    [2, 3].into_iter().for_each(|host| engines.hold(1, host, false));
    let is_ready = |side: &Side| side.outside.metrics.groups[1].is_ready;
    engines.run_until(|engines| engines.sides.values().all(is_ready));
}

#[test]
fn each_connection_error_of_a_member_is_reported_once() {
    let mut engines = Engines::founded(3);
    engines.sides.values_mut().for_each(|side| side.outside.events.clear());
    let before = engines.refused_dials;
    engines.stop(3);
    engines.run(10 * ELECTION_TIMEOUT);
    assert!(engines.refused_dials - before >= 10);
    for side in engines.sides.values() {
        let told: Vec<_> = side.outside.events.iter().map(Event::to_string).collect();
        assert_eq!(told, ["host 3: not connected: closed", "host 3: not connected: refused"]);
    }
}

#[test]
fn repeatedly_refused_dials_are_reported_as_one_event() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    // Nothing can count the refused dials of host 2. But the dials of host 3 have the same pauses,
    // because this listener closes each connection before the handshake.
    let third = TcpListener::bind(&cluster.addresses[&3]).unwrap();
    cluster.start(1);
    let refusals = || cluster.told().iter().filter(|line| line.contains("start that host")).count();
    wait_for("a refused dial", || refusals() > 0);
    // Wait for several more connection attempts. If the error message varied between attempts, each
    // attempt would be reported as a new event.
    let _open = watched(move || {
        third.incoming().take(10).for_each(|dial| drop(dial.unwrap()));
        third
    });
    assert_eq!(refusals(), 1, "{:#?}", cluster.told());
}

#[test]
fn garbage_on_a_connection_does_not_affect_the_group() {
    let cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    let mut random = fastrand::Rng::with_seed(1);
    for round in 0..40 {
        let mut stream = TcpStream::connect(&cluster.addresses[&(1 + round % 3)]).unwrap();
        let mut bytes = b"GET / HTTP/1.1\r\n\r\n".to_vec();
        if round > 3 {
            // A frame length, followed by arbitrary bytes.
            bytes = (round * round).to_le_bytes().to_vec();
            bytes.extend((0..2000).map(|_| random.u8(..)));
        }
        // Ignore write errors, because the host may close the connection before it has read all of
        // the garbage.
        let _ = stream.write_all(&bytes);
    }
    assert_eq!(cluster.group(2).propose("b"), Ok(b"1".to_vec()));
    assert_eq!(cluster.group(3).read(""), Ok(b"a b".to_vec()));
}

#[test]
fn eof_is_noticed_when_it_arrives_with_the_last_bytes() {
    let mut cluster = Cluster::new(&[1]);
    // Use a long election timeout, so that the host closes the connection because of the EOF, and
    // not because the connection is silent.
    cluster.change = |options| options.election_timeout = TIMEOUT;
    cluster.start(1);
    for _ in 0..50 {
        let mut stream = TcpStream::connect(&cluster.addresses[&1]).unwrap();
        stream.write_all(b"x").unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        assert_eq!(stream.read(&mut [0]).unwrap(), 0);
    }
}
