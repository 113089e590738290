//! Carries out what a turn asks for, and moves bytes between engines through the network.

use crate::environment::Effect;
use crate::network::End;
use crate::plan::Feature;
use crate::simulator::{Event, MILLIS, SECONDS, Simulator};

/// Bytes arrive at most so long after their sender has ended.
pub(crate) const MAX_LATENESS: u64 = 5 * SECONDS;

impl Simulator {
    pub(crate) fn carry_out(&mut self, host: usize, at: u64, effect: Effect) {
        let life = self.hosts[host].life;
        match effect {
            Effect::Dial { connection, address } => {
                let delay = self.plan.base_latency + self.random.between(50, 1000);
                let from = (host, life, connection);
                self.add_at(at + delay, Event::Accept { from, address });
            }
            Effect::Send { connection, bytes } => {
                let Some(other) = self.network.other((host, life, connection)) else { return };
                let delay = self.delay(host, other.0);
                let arrival = self.network.arrival(other, at, delay);
                self.network.send(other, bytes);
                self.add_at(arrival, Event::Arrive { at: other });
            }
            Effect::Close { connection } => {
                // What was sent before still arrives.
                let Some(other) = self.network.other((host, life, connection)) else { return };
                let arrival = self.network.arrival(other, at, 1000);
                self.add_at(arrival, Event::Closed { at: other });
            }
            Effect::Run(job) => {
                let state = &mut self.hosts[host];
                let hangs_until = if job.is_for_state_machine() { state.hangs_until } else { 0 };
                let number = state.add_job(job);
                let is_slow = self.has_faults && self.random.percent(3);
                let longest = if is_slow { 4 * self.plan.timeout } else { 200 * MILLIS };
                let delay = self.random.between(100, longest);
                self.add_at((at + delay).max(hangs_until), Event::Job { host, life, number });
            }
        }
    }

    pub(crate) fn accept(&mut self, from: End, address: Option<u64>) {
        let mut hosts = self.hosts.iter();
        let to = hosts.position(|host| Some(host.address) == address && host.engine.is_some());
        let to = to.filter(|&to| self.network.can_dial(from.0, to) && self.may_meet(from.0, to));
        // The system does not complete a connection for a process that has ended.
        let is_gone = self.hosts[from.0].life != from.1;
        let Some(to) = to.filter(|_| !is_gone) else {
            self.add(10 * MILLIS, Event::Closed { at: from });
            return;
        };
        let mut number = 0;
        self.with_engine(to, |engine| number = engine.on_accepted());
        let other = (to, self.hosts[to].life, number);
        self.network.connect(from, other);
        let delay = self.delay(from.0, to);
        self.add(delay, Event::Connected { at: from });
    }

    pub(crate) fn arrive(&mut self, at: End) {
        let Some(other) = self.network.other(at) else { return };
        let held = self.network.held_until(at).saturating_sub(self.now);
        if held > 0 || self.network.is_cut(other.0, at.0) {
            // The system sends it again.
            let arrival = self.network.arrival(at, self.now, held.max(self.plan.timeout / 10));
            self.add_at(arrival, Event::Arrive { at });
            return;
        }
        let Some(mut bytes) = self.network.receive(at) else { return };
        // The checksum of TCP lets some damage pass.
        if self.has_faults && self.random.next().is_multiple_of(5000) {
            let place = self.random.index(bytes.len());
            bytes[place] ^= 1 << (self.random.next() % 8);
        }
        self.with_engine(at.0, |engine| engine.on_received(at.2, &bytes));
    }

    fn delay(&mut self, one: usize, other: usize) -> u64 {
        let most = self.network.latency[one].max(self.network.latency[other]);
        self.plan.base_latency + self.random.between(50, 51 + most)
    }

    /// Ends the connections of a host that has ended. The other sides learn of it later.
    pub(crate) fn drop_connections(&mut self, host: usize) {
        for end in self.network.of(host) {
            if self.plan.has(Feature::LateBytes) {
                let after = self.random.between(100, MAX_LATENESS);
                self.add(after, Event::Reset { end });
            } else if let Some(at) = self.network.disconnect(end) {
                let after = self.random.between(100, 2 * SECONDS);
                self.add(after, Event::Closed { at });
            }
        }
    }

    /// Drops a connection with the bytes on it, and tells both sides.
    pub(crate) fn reset(&mut self, end: End) {
        if let Some(other) = self.network.disconnect(end) {
            self.add(1, Event::Closed { at: end });
            self.add(1, Event::Closed { at: other });
        }
    }
}
