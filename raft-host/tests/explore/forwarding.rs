//! Commands across a change of leader, a lost connection and a restart, each at most once in a run.
//! In the place of the change of leader, the followers' disks may fill up.
//!
//! No command is applied twice. A command that succeeded is applied, and one that failed with
//! `NotAccepted` is not. The commands have neither a session nor a request id.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use raftcore_host::ErrorKind;
use raftcore_host::engine::Ask;

use crate::cluster::{Call, Cluster, HOSTS};
use crate::frames::NOT_PROPOSED;
use crate::host::{ELECTION, first_options};
use crate::order::Order;
use crate::run::{Outcomes, ROUND, Scenario};

/// The timeouts of the two commands that a host proposes in a round. The first ends during an
/// election, and the second outlasts every fault.
const TIMEOUTS: [u32; 2] = [ELECTION / 2, 30 * ELECTION];

const RETRIED: &str = "a command was forwarded again in a new batch";
const RESENT: &str = "a leader received the same commands twice";
const REFUSED: &str = "a leader refused forwarded commands";
const NOT_ACCEPTED: &str = "a command failed with NotAccepted";
const UNKNOWN_APPLIED: &str = "a command with an unknown outcome was applied";
const UNKNOWN_LOST: &str = "a command with an unknown outcome was not applied";

#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    /// The leader hands over to this host.
    Transfer(u64),
    /// This host, the leader, is cut off until the faults end. The others elect a new leader.
    Isolate(u64),
    /// The connections between these hosts break. They may dial again.
    Cut(u64, u64),
    Restart(u64),
    /// The disks of all hosts but this one, the leader, are full until the faults end.
    FillDisks(u64),
}

#[derive(Default)]
pub(crate) struct Forwarding {
    has_changed_leader: bool,
    has_cut: bool,
    has_restarted: bool,
    has_filled_disks: bool,
}

/// The host that leads in the highest term.
fn leader(cluster: &Cluster) -> Option<u64> {
    let leaders = HOSTS.into_iter().filter(|&host| cluster.status(host).leader == Some(host));
    leaders.max_by_key(|&host| cluster.status(host).term)
}

fn run_until(cluster: &mut Cluster, is_done: impl Fn(&Cluster) -> bool) {
    let end = cluster.now + 2 * TIMEOUTS[1];
    cluster.deliver_all();
    while !is_done(cluster) {
        assert!(cluster.now < end, "the hosts make no progress");
        cluster.tick();
        cluster.deliver_all();
    }
}

impl Scenario for Forwarding {
    type Event = Event;

    const NAME: &str = "forwarding";
    const OUTCOMES: &[&str] =
        &[NOT_ACCEPTED, RETRIED, RESENT, REFUSED, UNKNOWN_APPLIED, UNKNOWN_LOST];

    fn start(cluster: &mut Cluster, _: &mut Order) -> Self {
        cluster.start_all(|host| first_options(host, &HOSTS));
        run_until(cluster, |cluster| HOSTS.iter().all(|&host| cluster.status(host).is_ready));
        cluster.forwarding.clear();
        Self::default()
    }

    fn events(&self, cluster: &Cluster) -> Vec<Event> {
        let mut events = Vec::new();
        if let Some(leader) = leader(cluster).filter(|_| !self.has_changed_leader) {
            events.extend(HOSTS.into_iter().filter(|&host| host != leader).map(Event::Transfer));
            events.push(Event::Isolate(leader));
            if !self.has_cut && !self.has_restarted {
                events.push(Event::FillDisks(leader));
            }
        }
        if !self.has_cut {
            events.extend([Event::Cut(1, 2), Event::Cut(1, 3), Event::Cut(2, 3)]);
        }
        if !self.has_restarted {
            events.extend(HOSTS.map(Event::Restart));
        }
        events
    }

    fn on_event(&mut self, event: Event, cluster: &mut Cluster) {
        match event {
            Event::Transfer(to) => {
                self.has_changed_leader = true;
                cluster.ask(leader(cluster).unwrap(), Ask::Transfer(to), ROUND);
            }
            Event::Isolate(host) => {
                self.has_changed_leader = true;
                cluster.isolate(host);
            }
            Event::Cut(one, other) => {
                self.has_cut = true;
                cluster.network.cut(one, other);
            }
            Event::Restart(host) => {
                self.has_restarted = true;
                cluster.restart(&first_options(host, &HOSTS), cluster.folder(host));
            }
            Event::FillDisks(leader) => {
                self.has_changed_leader = true;
                self.has_filled_disks = true;
                for (_, host) in cluster.hosts.iter().filter(|(id, _)| **id != leader) {
                    host.disk.set_capacity(Some(host.disk.used()));
                }
                // The followers notice within an election timeout, and tell the leader.
                let known = cluster.now + 2 * ELECTION;
                run_until(cluster, |cluster| cluster.now >= known);
            }
        }
    }

    fn propose(&mut self, cluster: &mut Cluster) {
        HOSTS.into_iter().for_each(|host| cluster.propose(host, &TIMEOUTS));
    }

    fn on_tick(&mut self, cluster: &Cluster) -> ControlFlow<()> {
        if cluster.has_pending_calls() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }

    fn finish(self, cluster: &mut Cluster) -> Outcomes {
        cluster.network.isolated = None;
        if self.has_filled_disks {
            cluster.hosts.values().for_each(|host| host.disk.set_capacity(None));
            let known = cluster.now + 5 * ELECTION;
            run_until(cluster, |cluster| cluster.now >= known);
        }
        run_until(cluster, |cluster| {
            let is_late = cluster.network.wires.iter().any(|it| it.delayed_until > cluster.now);
            !is_late && !cluster.has_pending_calls()
        });
        // Each host's last command follows all that the host may still send.
        HOSTS.into_iter().for_each(|host| cluster.propose(host, &TIMEOUTS[1..]));
        run_until(cluster, |cluster| !cluster.has_pending_calls());
        let last = cluster.calls.iter().rev().take(HOSTS.len());
        let histories = last.map(|call| call.history().expect("a command failed without a fault"));
        let history = histories.max_by_key(|history| history.len()).unwrap();
        let mut outcomes = outcomes_of_frames(cluster);
        outcomes.extend(cluster.calls.iter().filter_map(|call| check(call, history)));
        // The other outcomes must be reached without the help of full disks.
        outcomes.retain(|outcome| !self.has_filled_disks || *outcome == REFUSED);
        outcomes
    }
}

/// Checks the answer to a call against the group's whole history. Returns the outcome, if notable.
fn check(call: &Call, history: &[u8]) -> Option<&'static str> {
    let command = call.command?;
    let times = history.iter().filter(|applied| **applied == command).count();
    assert!(times <= 1, "command {command} was applied {times} times: {history:?}");
    match call.answer.as_ref()?.as_ref().map_err(|error| error.kind) {
        Ok(result) => {
            let is_kept = history.starts_with(result) && result.last() == Some(&command);
            assert!(is_kept, "command {command} returned {result:?}, but {history:?} was applied");
            None
        }
        Err(ErrorKind::NotAccepted) => {
            assert!(times == 0, "command {command} got NotAccepted, but was applied: {history:?}");
            Some(NOT_ACCEPTED)
        }
        Err(ErrorKind::OutcomeUnknown) if times == 0 => Some(UNKNOWN_LOST),
        Err(ErrorKind::OutcomeUnknown) => Some(UNKNOWN_APPLIED),
        Err(kind) => panic!("command {command} failed with {kind:?}"),
    }
}

fn outcomes_of_frames(cluster: &Cluster) -> Outcomes {
    // The last byte of a `Forward` frame is its last command.
    let mut batches = BTreeMap::new();
    let outcomes = cluster.forwarding.iter().filter_map(|(kind, body)| {
        if *kind == NOT_PROPOSED {
            return Some(REFUSED);
        }
        let earlier = batches.insert(body.last(), body)?;
        Some(if earlier == body { RESENT } else { RETRIED })
    });
    outcomes.collect()
}
