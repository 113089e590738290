//! Tests of disk failures. They run the engine's event loop one iteration at a time, on a simulated
//! disk.

use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use raftcore_host::engine::{Ask, CommandKind, Engine, Environment, Job, Request};
use raftcore_host::{Answer, ErrorKind, Event, Metrics, Options};
use raftcore_log::{Folder, SimDisk};

use crate::support::List;

/// The environment of a host without peers. Its clock advances by 100 ms per iteration of the
/// engine's event loop.
#[derive(Default)]
struct Alone {
    now: Duration,
    requests: Vec<Request>,
    answers: Vec<(u64, Answer)>,
    events: Vec<Event>,
    closed: Vec<u64>,
    jobs: Vec<Job>,
}

impl Environment for Alone {
    fn now(&mut self) -> Duration {
        self.now
    }
    fn time(&mut self) -> Duration {
        self.now
    }
    fn dial(&mut self, _: u64, _: u64, _: &str) {}
    fn send(&mut self, _: u64, _: &mut BytesMut) {}
    fn close(&mut self, connection: u64) {
        self.closed.push(connection);
    }
    fn take_requests(&mut self, requests: &mut Vec<Request>) {
        requests.append(&mut self.requests);
    }
    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>) {
        self.answers.append(answers);
    }
    fn run(&mut self, job: Job) {
        self.jobs.push(job);
    }
    fn event(&mut self, event: Event) {
        self.events.push(event);
    }
    fn publish(&mut self, _: &Metrics) {}
}

impl Alone {
    /// Makes a call in a group, and runs several iterations of the engine's event loop.
    fn ask(&mut self, engine: &mut Engine, group: u64, what: Ask) -> Option<Answer> {
        let deadline = self.now + Duration::from_secs(60);
        self.requests.push(Request { group, call: 1, deadline, what });
        for _ in 0..30 {
            self.now += Duration::from_millis(100);
            self.jobs.drain(..).for_each(|job| engine.on_done(job.run()));
            engine.turn(self);
        }
        self.answers.pop().map(|(_, answer)| answer)
    }
}

fn command() -> Ask {
    Ask::Propose(CommandKind::Plain, b"a".to_vec())
}

fn open(disk: &SimDisk, world: &mut Alone) -> Engine {
    let options = Options::new(1, [(1, "localhost:1")]);
    let folder = Folder::open_on(Arc::new(disk.clone()), &options.log).unwrap();
    let mut engine = Engine::new(&options, folder, "localhost:1", 1).unwrap();
    for group in [1, 2] {
        let opened = world.ask(&mut engine, group, Ask::open(Box::new(List::default())));
        assert_eq!(opened, Some(Ok(Vec::new())));
        assert_eq!(world.ask(&mut engine, group, command()), Some(Ok(b"0".to_vec())));
    }
    engine
}

#[test]
fn a_failed_sync_stops_the_host_in_all_groups() {
    let (disk, mut world) = (SimDisk::new(1), Alone::default());
    let mut engine = open(&disk, &mut world);
    // Make the next sync fail. Nothing else is being written, so that sync is the one for the
    // command proposed below.
    disk.fail_sync_at(disk.operations() + 1, std::io::ErrorKind::Other);
    let error = world.ask(&mut engine, 1, command()).unwrap().unwrap_err();
    assert_eq!(error.kind, ErrorKind::OutcomeUnknown, "{error}");
    assert!(engine.stopped().is_some());
    let is_told = |event: &Event| matches!(event, Event::Stopped { group: 0, .. });
    assert!(world.events.iter().any(is_told), "{:?}", world.events);
    let error = world.ask(&mut engine, 2, command()).unwrap().unwrap_err();
    assert_eq!(error.kind, ErrorKind::CannotContinue, "{error}");
}

#[test]
fn a_host_stopped_by_a_disk_error_closes_its_connections_and_does_not_spin() {
    let (disk, mut world) = (SimDisk::new(1), Alone::default());
    let mut engine = open(&disk, &mut world);
    let before = engine.on_accepted();
    disk.fail_sync_at(disk.operations() + 1, std::io::ErrorKind::Other);
    world.ask(&mut engine, 1, command()).unwrap().unwrap_err();
    let after = engine.on_accepted();
    engine.turn(&mut world);
    assert_eq!(world.closed, [before, after]);
    assert!(engine.next_turn() > world.now);
}

#[test]
fn a_full_disk_refuses_commands_until_there_is_space() {
    let (disk, mut world) = (SimDisk::new(1), Alone::default());
    let mut engine = open(&disk, &mut world);
    disk.set_capacity(Some(disk.used()));
    let large = || Ask::Propose(CommandKind::Plain, vec![b'x'; 1 << 20]);
    let refusal = (0..100).find_map(|_| world.ask(&mut engine, 1, large())?.err());
    let refusal = refusal.expect("a command should be refused once the disk is full");
    assert_eq!(refusal.kind, ErrorKind::NotAccepted, "{refusal}");
    assert!(refusal.reason.contains("full"), "{refusal}");
    disk.set_capacity(None);
    // The engine must run to notice that the disk has space again. Until then, it could refuse the
    // command below. So issue a read, which makes the engine run.
    world.ask(&mut engine, 1, Ask::read(Vec::new())).unwrap().unwrap();
    let answer = world.ask(&mut engine, 1, command());
    assert!(matches!(answer, Some(Ok(_))), "{answer:?} after {:#?}", world.events);
    assert_eq!(engine.stopped(), None);
    let told: Vec<String> = world.events.iter().map(Event::to_string).collect();
    let count = |text| told.iter().filter(|line| *line == text).count();
    assert!(count("the disk is full") > 0 && count("the disk has space again") > 0, "{told:#?}");
}
