//! One run: its rounds, and the points at which the search has a choice.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::ops::ControlFlow;

use crate::cluster::{Cluster, trace};
use crate::host::ELECTION;
use crate::order::Order;

/// The length of a round, in ticks. It is enough for an election, or for a founder's wait.
pub(crate) const ROUND: u32 = 3 * ELECTION;

/// What has happened in a run, for the statistics.
pub(crate) type Outcomes = BTreeSet<&'static str>;

/// The events and checks of one search. A check that fails panics.
pub(crate) trait Scenario {
    type Event: Copy + Debug;

    const NAME: &str;
    /// Some run must reach each of these outcomes. An unoptimised build expects only the first.
    const OUTCOMES: &[&str];

    /// Starts the hosts.
    fn start(cluster: &mut Cluster, order: &mut Order) -> Self;
    /// The events that can happen now.
    fn events(&self, cluster: &Cluster) -> Vec<Self::Event>;
    fn on_event(&mut self, event: Self::Event, cluster: &mut Cluster);
    /// Proposes the commands of a new round.
    fn propose(&mut self, cluster: &mut Cluster);
    /// Called at the end of each tick. May end the round early.
    fn on_tick(&mut self, cluster: &Cluster) -> ControlFlow<()>;
    /// Lets the hosts finish their work without further faults, and checks the results.
    fn finish(self, cluster: &mut Cluster) -> Outcomes;
}

/// What the search can do when bytes are about to arrive.
#[derive(Clone, Copy)]
enum Step<E> {
    Deliver,
    /// Holds up this direction of the connection for a number of ticks.
    Delay(u32),
    Event(E),
}

struct Run<'a, S> {
    scenario: S,
    cluster: &'a mut Cluster,
    order: &'a mut Order,
    events_left: u32,
    deviations_left: u32,
}

pub(crate) fn run<S: Scenario>(
    cluster: &mut Cluster,
    order: &mut Order,
    (events_left, deviations_left): (u32, u32),
) -> Outcomes {
    let scenario = S::start(cluster, order);
    let mut run = Run { scenario, cluster, order, events_left, deviations_left };
    while let Some(event) = run.round() {
        trace!(run.cluster, "EVENT {event:?}");
        run.events_left -= 1;
        run.scenario.on_event(event, run.cluster);
    }
    trace!(run.cluster, "NO MORE FAULTS");
    run.scenario.finish(run.cluster)
}

impl<S: Scenario> Run<'_, S> {
    /// Plays a round. Returns the event that starts the next round, or `None` after the last one.
    fn round(&mut self) -> Option<S::Event> {
        self.scenario.propose(self.cluster);
        for _ in 0..ROUND {
            while let Some(wire) = self.cluster.next_delivery() {
                match self.choose_step() {
                    Step::Deliver => self.cluster.deliver(wire),
                    Step::Delay(ticks) => self.cluster.delay(wire, ticks),
                    Step::Event(event) => return Some(event),
                }
            }
            if self.scenario.on_tick(self.cluster).is_break() {
                break;
            }
            self.cluster.tick();
        }
        let mut alternatives = vec![None];
        alternatives.extend(self.events().into_iter().map(Some));
        self.order.choose(&alternatives)
    }

    fn choose_step(&mut self) -> Step<S::Event> {
        if self.deviations_left == 0 {
            return Step::Deliver;
        }
        let mut alternatives = vec![Step::Deliver, Step::Delay(1), Step::Delay(ROUND)];
        alternatives.extend(self.events().into_iter().map(Step::Event));
        let step = self.order.choose(&alternatives);
        self.deviations_left -= u32::from(!matches!(step, Step::Deliver));
        step
    }

    fn events(&self) -> Vec<S::Event> {
        if self.events_left == 0 { Vec::new() } else { self.scenario.events(self.cluster) }
    }
}
