//! Connections between simulated hosts: bytes arrive late, in pieces, after a partition, or never.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// One end of a connection: a start of a host, and the number that it gave the connection.
pub(crate) type End = (usize, u64, u64);

#[derive(Debug, Default)]
pub(crate) struct Network {
    /// Each end and the other one.
    ends: BTreeMap<End, End>,
    /// When the last bytes in a direction arrive: the next ones do so later.
    arrivals: BTreeMap<End, u64>,
    /// What is on its way to each end. It keeps its order, however long a part is held up.
    in_transit: BTreeMap<End, VecDeque<Vec<u8>>>,
    /// Pairs of hosts that do not reach each other.
    pub(crate) blocked: BTreeSet<(usize, usize)>,
    /// How long bytes travel at most, by host, in microseconds.
    pub(crate) latency: Vec<u64>,
}

impl Network {
    pub(crate) fn connect(&mut self, one: End, other: End) {
        self.ends.insert(one, other);
        self.ends.insert(other, one);
    }

    pub(crate) fn other(&self, end: End) -> Option<End> {
        self.ends.get(&end).copied()
    }

    /// Forgets a connection. Returns the other end, which is to be told.
    pub(crate) fn disconnect(&mut self, end: End) -> Option<End> {
        let other = self.ends.remove(&end)?;
        self.ends.remove(&other);
        for end in [end, other] {
            self.arrivals.remove(&end);
            self.in_transit.remove(&end);
        }
        Some(other)
    }

    pub(crate) fn send(&mut self, to: End, bytes: Vec<u8>) {
        self.in_transit.entry(to).or_default().push_back(bytes);
    }

    pub(crate) fn receive(&mut self, at: End) -> Option<Vec<u8>> {
        self.in_transit.get_mut(&at)?.pop_front()
    }

    /// The connections of a host.
    pub(crate) fn of(&self, host: usize) -> Vec<End> {
        self.ends.keys().filter(|end| end.0 == host).copied().collect()
    }

    pub(crate) fn is_blocked(&self, one: usize, other: usize) -> bool {
        self.blocked.contains(&(one.min(other), one.max(other)))
    }

    /// When bytes arrive at this end that leave now.
    pub(crate) fn arrival(&mut self, at: End, now: u64, delay: u64) -> u64 {
        let last = self.arrivals.entry(at).or_default();
        *last = (now + delay).max(*last + 1);
        *last
    }
}
