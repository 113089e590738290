//! Tests that the engine schedules no more wake-ups than it needs. They drive the engine in virtual
//! time.

use std::time::Duration;

use bytes::BytesMut;
use raftcore_host::engine::{Ask, Engine, Environment, Job, Request};
use raftcore_host::{Answer, ErrorKind, Event, FirstStart, Metrics};
use raftcore_log::Folder;

use crate::support::{Cluster, List};

/// The environment of a host that has no peers and makes no snapshots.
#[derive(Default)]
struct Alone {
    now: Duration,
    requests: Vec<Request>,
    answers: Vec<(u64, Answer)>,
    is_resting: bool,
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

    fn close(&mut self, _: u64) {}

    fn take_requests(&mut self, requests: &mut Vec<Request>) {
        requests.append(&mut self.requests);
    }

    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>) {
        self.answers.append(answers);
    }

    fn run(&mut self, job: Job) {
        panic!("an unexpected job: {job:?}");
    }

    fn event(&mut self, _: Event) {}

    fn publish(&mut self, metrics: &Metrics) {
        self.is_resting = metrics.groups.iter().any(|status| status.is_resting);
    }
}

#[test]
fn waiting_for_a_new_command_in_an_idle_group_times_out_on_time_without_a_busy_loop() {
    let cluster = Cluster::new(&[1]);
    let mut options = cluster.options(1);
    options.first_start = FirstStart::Found;
    let folder = Folder::open(cluster.path(1), &options.log).unwrap();
    let mut engine = Engine::new(&options, folder, &cluster.addresses[&1], 1).unwrap();
    let what = Ask::open(Box::new(List::default()));
    let open = Request { group: 1, call: 0, deadline: Duration::MAX, what };
    // Choose a deadline that falls between two ticks.
    let deadline = Duration::from_millis(3001);
    let watch = Request { group: 1, call: 1, deadline, what: Ask::WaitForNewer(0) };
    let mut alone = Alone { requests: vec![open, watch], ..Alone::default() };
    // The deadline is 100 ticks away. Each iteration advances virtual time only to the wake-up time
    // that the engine requests. If the engine kept requesting an immediate wake-up, the loop would
    // end before the deadline and the test would fail.
    for _ in 0..200 {
        engine.turn(&mut alone);
        if !alone.answers.is_empty() {
            break;
        }
        alone.now = alone.now.max(engine.next_turn());
    }
    let kinds: Vec<_> = alone.answers.into_iter().map(|(_, it)| it.unwrap_err().kind).collect();
    assert_eq!(kinds, [ErrorKind::NotAccepted]);
    assert!(alone.is_resting);
    assert!((deadline..=deadline + options.election_timeout / 10).contains(&alone.now));
}
