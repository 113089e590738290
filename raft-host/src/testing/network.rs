//! Connections between simulated hosts: bytes arrive late, in pieces, after a partition, or never.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// One end of a connection, as (host index, process, connection number on that host). The process
/// is identified by `SimHost::life`, the number of times that the host has stopped.
pub type End = (usize, u64, u64);

#[derive(Debug, Default)]
pub struct Network {
    /// Maps each end of a connection to the other end.
    ends: BTreeMap<End, End>,
    /// For each connection end, the arrival time of the bytes most recently sent to it. Bytes sent
    /// later arrive after that time.
    arrivals: BTreeMap<End, u64>,
    /// The bytes in transit to each end. They keep their order, however long a chunk is delayed.
    in_transit: BTreeMap<End, VecDeque<Vec<u8>>>,
    /// Maps each connection end at which delivery is paused to the time when the pause ends.
    holds: BTreeMap<End, u64>,
    /// The one-way network partitions, as `(from, to)` pairs of hosts. No bytes pass from `from` to
    /// `to`.
    pub cuts: BTreeSet<(usize, usize)>,
    /// The host behind a simulated firewall, if any. It can open connections, but receives no
    /// incoming ones.
    pub firewalled: Option<usize>,
}

/// Formats a simulated address, which is a number, as a string for the engine.
pub fn address_text(address: u64) -> String {
    format!("a{address}:7")
}

pub(super) fn parse_address(text: &str) -> Option<u64> {
    text.strip_prefix('a')?.strip_suffix(":7")?.parse().ok()
}

impl Network {
    pub(super) fn connect(&mut self, one: End, other: End) {
        self.ends.insert(one, other);
        self.ends.insert(other, one);
    }

    pub(super) fn other(&self, end: End) -> Option<End> {
        self.ends.get(&end).copied()
    }

    /// Removes a connection. Returns the other end, which must be notified.
    pub fn disconnect(&mut self, end: End) -> Option<End> {
        let other = self.ends.remove(&end)?;
        self.ends.remove(&other);
        for end in [end, other] {
            self.arrivals.remove(&end);
            self.in_transit.remove(&end);
            self.holds.remove(&end);
        }
        Some(other)
    }

    pub(super) fn send(&mut self, to: End, bytes: Vec<u8>) {
        self.in_transit.entry(to).or_default().push_back(bytes);
    }

    pub(super) fn receive(&mut self, at: End) -> Option<Vec<u8>> {
        self.in_transit.get_mut(&at)?.pop_front()
    }

    /// The connections of a host.
    pub fn of(&self, host: usize) -> Vec<End> {
        self.ends.keys().filter(|end| end.0 == host).copied().collect()
    }

    /// Partitions two hosts from each other.
    pub fn cut(&mut self, one: usize, other: usize) {
        self.cuts.extend([(one, other), (other, one)]);
    }

    pub fn is_cut(&self, from: usize, to: usize) -> bool {
        self.cuts.contains(&(from, to))
    }

    pub fn can_dial(&self, from: usize, to: usize) -> bool {
        !self.is_cut(from, to) && !self.is_cut(to, from) && self.firewalled != Some(to)
    }

    /// Holds back the bytes that a host sends on its existing connections until the time `until`.
    /// Connections that are opened later are not affected.
    pub fn hold(&mut self, host: usize, until: u64) {
        let others = self.ends.iter().filter(|(end, _)| end.0 == host);
        self.holds.extend(others.map(|(_, &other)| (other, until)));
    }

    pub(super) fn held_until(&self, at: End) -> u64 {
        self.holds.get(&at).copied().unwrap_or(0)
    }

    /// The time at which bytes that are sent now arrive at this end of a connection.
    pub(super) fn arrival(&mut self, at: End, now: u64, delay: u64) -> u64 {
        let last = self.arrivals.entry(at).or_default();
        *last = (now + delay).max(*last + 1);
        *last
    }
}
