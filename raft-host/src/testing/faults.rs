//! The random faults of a simulation, chosen by its seed. A majority of the members stays up and
//! connected, so that calls succeed.

use super::cluster::{Cluster, Crash};
use super::world::{MILLIS, SECONDS};

/// What remains for the test's own thread to do in one round of random fault injection. These
/// actions cannot run on the simulation's thread, because only the test's thread can create state
/// machines.
pub(super) struct Step {
    /// The member that should take a snapshot before the members in `restarts` are restarted.
    pub(super) snapshot: Option<u64>,
    pub(super) restarts: Vec<u64>,
    /// How much virtual time passes after the step's actions.
    pub(super) pause: u64,
    /// The member to which the test sends its next calls. It is guaranteed to be running once the
    /// test has restarted the members in `restarts`.
    pub(super) client: u64,
    pub(super) number: u64,
}

impl Cluster {
    /// Injects the next fault, if any.
    pub(super) fn disturb(&mut self) -> Step {
        self.crash_if_planned();
        let all: Vec<u64> = (1..=self.size()).collect();
        let is_healthy = |member: &u64| self.is_up(*member) && !self.is_cut(*member);
        let mut healthy: Vec<u64> = all.iter().copied().filter(is_healthy).collect();
        let is_spare = healthy.len() > all.len() / 2 + 1;
        let leader = self.leader().filter(|_| self.world.random.percent(50));
        let victim = leader.unwrap_or_else(|| self.world.random.pick(&all));
        let mut snapshot = None;
        let mut restarts = Vec::new();
        let mut is_doomed = false;
        let is_stuck = healthy.len() <= all.len() / 2;
        match if is_stuck { 0 } else { self.world.random.between(0, 100) } {
            0..12 => {
                self.heal();
                restarts.extend(all.iter().filter(|member| !self.is_up(**member)));
                healthy.clone_from(&all);
            }
            12..20 if is_spare => self.cut(victim),
            20..28 if is_spare => is_doomed = true,
            28..38 => {
                snapshot = Some(victim);
                restarts = vec![victim];
            }
            38..42 => restarts.push(victim),
            42..44 => {
                all.iter().for_each(|member| self.crash(*member));
                restarts.clone_from(&all);
            }
            _ => {}
        }
        healthy.retain(|member| !(self.is_cut(*member) || is_doomed && *member == victim));
        let longest = if self.world.random.percent(10) { 5 * SECONDS } else { 100 * MILLIS };
        let pause = self.world.random.between(0, longest);
        if is_doomed {
            // The test first idles for `pause`, and then makes its calls. Schedule the crash just
            // after `pause`, so that it happens during those calls.
            let after = pause + self.world.random.between(1, 2 * MILLIS);
            self.world.add(after, Crash(victim));
        }
        let client = self.world.random.pick(&healthy);
        let number = self.world.random.next();
        Step { snapshot, restarts, pause, client, number }
    }
}
