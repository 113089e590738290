//! Connections between two engines. The tests decide when bytes arrive.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use raftcore_host::engine::{Ask, CommandKind, Engine, Environment, Job, Request};
use raftcore_host::{Answer, Event, Metrics, Options};
use raftcore_log::{Folder, SimDisk};

use crate::support::List;

const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);
/// The numbers that an engine gives to its first two connections.
const DIALED: u64 = 1;
const ACCEPTED: u64 = 2;

/// What an engine sees of the world.
#[derive(Default)]
struct Outside {
    now: Duration,
    sent: BTreeMap<u64, Vec<u8>>,
    closed: Vec<u64>,
    requests: Vec<Request>,
    answers: BTreeMap<u64, Answer>,
    leader: Option<u64>,
}

impl Environment for Outside {
    fn now(&mut self) -> Duration {
        self.now
    }
    fn time(&mut self) -> Duration {
        self.now
    }
    fn dial(&mut self, connection: u64, _: u64, _: &str) {
        assert_eq!(connection, DIALED, "no test needs a further connection");
    }
    fn send(&mut self, connection: u64, bytes: &mut BytesMut) {
        self.sent.entry(connection).or_default().extend(bytes.split());
    }
    fn close(&mut self, connection: u64) {
        self.closed.push(connection);
    }
    fn take_requests(&mut self, requests: &mut Vec<Request>) {
        requests.append(&mut self.requests);
    }
    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>) {
        self.answers.extend(answers.drain(..));
    }
    fn run(&mut self, job: Job) {
        panic!("no test needs a job: {job:?}");
    }
    fn event(&mut self, _: Event) {}
    fn publish(&mut self, metrics: &Metrics) {
        self.leader = metrics.groups.first().and_then(|status| status.leader);
    }
}

/// An engine that has dialed the other one, and accepted a connection.
struct Side {
    engine: Engine,
    outside: Outside,
}

impl Side {
    fn new(id: u64) -> Self {
        let mut options = Options::new(id, [(1, "one"), (2, "two")]);
        options.election_timeout = ELECTION_TIMEOUT;
        (options.log.segment_bytes, options.log.reserve_bytes) = (32 << 10, 32 << 10);
        let folder = Folder::open_on(Arc::new(SimDisk::new(id)), &options.log).unwrap();
        let engine = Engine::new(&options, folder, &options.members[&id], id).unwrap();
        let mut side = Self { engine, outside: Outside::default() };
        side.ask(1, Ask::Open(Box::new(List::default())));
        side.engine.on_connected(DIALED);
        assert_eq!(side.engine.on_accepted(), ACCEPTED);
        side.receive(ACCEPTED, &[]);
        side
    }

    fn ask(&mut self, call: u64, what: Ask) {
        self.outside.requests.push(Request { group: 1, call, deadline: Duration::MAX, what });
        self.engine.turn(&mut self.outside);
    }

    fn receive(&mut self, connection: u64, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.engine.on_received(connection, bytes);
        }
        self.engine.turn(&mut self.outside);
    }
}

/// A sender, by its place in the pair, and its number of the connection.
type Direction = (usize, u64);

/// Delivers what was sent in one direction, and the end of the connection after that.
fn deliver(pair: &mut [Side; 2], (from, connection): Direction) {
    let other_end = DIALED + ACCEPTED - connection;
    let bytes = pair[from].outside.sent.remove(&connection).unwrap_or_default();
    if pair[from].outside.closed.contains(&connection) {
        pair[1 - from].engine.on_closed(other_end, "closed");
    }
    pair[1 - from].receive(other_end, &bytes);
}

fn run(pair: &mut [Side; 2], election_timeouts: u32) {
    for _ in 0..election_timeouts * 50 {
        pair.iter_mut().for_each(|side| side.outside.now += ELECTION_TIMEOUT / 50);
        for direction in [(0, DIALED), (1, ACCEPTED), (1, DIALED), (0, ACCEPTED)] {
            deliver(pair, direction);
        }
    }
}

/// Pairs that have dialed each other: one after the other in both orders, and at the same time.
fn pairs() -> [[Side; 2]; 3] {
    let [a, b] = [0, 1].map(|from| [(from, DIALED), (1 - from, ACCEPTED), (from, DIALED)]);
    [[a, b].concat(), [b, a].concat(), vec![a[0], b[0], a[1], b[1], a[2], b[2]]].map(|order| {
        let mut pair = [1, 2].map(Side::new);
        order.into_iter().for_each(|direction| deliver(&mut pair, direction));
        pair
    })
}

#[test]
fn hosts_that_dial_each_other_keep_one_connection() {
    for mut pair in pairs() {
        run(&mut pair, 20);
        assert_eq!(pair[0].outside.closed.len() + pair[1].outside.closed.len(), 1);
    }
}

#[test]
fn a_forwarded_command_is_sent_again_on_the_connection_that_is_left() {
    for mut pair in pairs() {
        run(&mut pair, 3);
        let place = usize::from(pair[0].outside.leader.unwrap() == 1);
        let follower = &mut pair[place];
        follower.ask(2, Ask::Propose(CommandKind::Plain, b"lost".to_vec()));
        let mut sent = follower.outside.sent.iter();
        let broken = *sent.find(|(_, bytes)| bytes.ends_with(b"lost")).unwrap().0;
        follower.outside.sent.remove(&broken);
        follower.outside.closed.push(broken);
        follower.engine.on_closed(broken, "broken");
        run(&mut pair, 1);
        assert_eq!(pair[place].outside.answers.get(&2), Some(&Ok(b"0".to_vec())));
    }
}

#[test]
fn a_frame_before_the_hello_only_closes_the_connection() {
    let (welcome, refusal_of_an_old_copy) = (&[2][..], &[3, 2, 0, 0, 0, 0][..]);
    for body in [refusal_of_an_old_copy, welcome] {
        let header = [body.len() as u32, crc32c::crc32c(body)].map(u32::to_le_bytes);
        let mut side = Side::new(1);
        side.receive(ACCEPTED, &[header.as_flattened(), body].concat());
        assert_eq!(side.engine.stopped(), None);
        assert_eq!(side.outside.closed, [ACCEPTED]);
    }
}
