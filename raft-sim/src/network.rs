//! The simulated network: what happens to a message between two nodes.
//!
//! This module only decides whether and when a message arrives; `cluster` queues the delivery
//! events. The random choices for a message depend only on the seed and on the number of earlier
//! messages on the same link. So omitting one fault changes little else in the simulation. The
//! minimiser of failing runs relies on this stability.

use crate::random::{Random, mix};

/// The maximum number of nodes.
pub(crate) const SLOTS: usize = 7;

/// The quality of the network. Probabilities are per mille, times in virtual units (see `swarm`).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Conditions {
    pub(crate) delay: u64,
    pub(crate) jitter: u64,
    pub(crate) drops: u64,
    pub(crate) duplicates: u64,
    /// The probability of a delay of several ticks, which reorders messages.
    pub(crate) spikes: u64,
    /// The probability that a message is delayed by many election timeouts.
    pub(crate) very_late: u64,
    pub(crate) late_by: u64,
    pub(crate) corrupts: u64,
}

/// The network's decision about one message: lost, delivered or duplicated.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Fate {
    /// The delay of each delivery of the message. A lost message has no delivery, and a duplicated
    /// message has two.
    pub(crate) copies: [Option<u64>; 2],
    pub(crate) corrupted: bool,
    pub(crate) dropped: bool,
    pub(crate) late: bool,
    /// A random number that seeds further decisions about the message, such as how to corrupt it.
    pub(crate) salt: u64,
}

/// The links between all pairs of nodes.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    seed: u64,
    /// Whether each link is cut, indexed by sender and then by receiver.
    cut: [[bool; SLOTS]; SLOTS],
    sent: [[u64; SLOTS]; SLOTS],
    pub(crate) conditions: Conditions,
}

impl Network {
    pub(crate) fn new(seed: u64, conditions: Conditions) -> Self {
        let seed = mix(seed, 0x6e65_7477);
        Self { seed, cut: Default::default(), sent: Default::default(), conditions }
    }

    /// Decides the loss, delay and duplication of the next message on the link from `from` to `to`.
    pub(crate) fn send(&mut self, from: usize, to: usize) -> Fate {
        let count = &mut self.sent[from][to];
        *count += 1;
        let mut random = Random::fork(self.seed, *count << 8 | (from * SLOTS + to) as u64);
        let conditions = self.conditions;
        let mut fate = Fate { salt: random.next(), ..Fate::default() };
        if self.cut[from][to] || random.chance(conditions.drops) {
            fate.dropped = true;
            return fate;
        }
        fate.corrupted = random.chance(conditions.corrupts);
        let mut delay = conditions.delay + random.below(conditions.jitter + 1);
        if random.chance(conditions.spikes) {
            delay += random.below(8 * crate::swarm::TICK);
        }
        if random.chance(conditions.very_late) {
            fate.late = true;
            delay += random.below(conditions.late_by + 1);
        }
        fate.copies[0] = Some(delay);
        if random.chance(conditions.duplicates) {
            let spread =
                if random.chance(200) { conditions.late_by } else { 4 * conditions.jitter };
            fate.copies[1] = Some(delay + random.below(spread + 1));
        }
        fate
    }

    /// Whether the link from `from` to `to` is cut. A cut also drops the messages that are in
    /// flight.
    pub(crate) const fn is_cut(&self, from: usize, to: usize) -> bool {
        self.cut[from][to]
    }

    pub(crate) fn heal(&mut self) {
        self.cut = Default::default();
    }

    /// Cuts the link in one direction.
    pub(crate) const fn cut(&mut self, from: usize, to: usize) {
        self.cut[from][to] = true;
    }

    /// Partitions the group into the nodes in `mask` and all other nodes.
    pub(crate) fn split(&mut self, mask: u64) {
        self.cut_where(|a, b| (mask >> a & 1) != (mask >> b & 1));
    }

    /// Partitions the group into two sides, except that the node at `bridge` reaches both.
    pub(crate) fn bridge(&mut self, mask: u64, bridge: usize) {
        self.cut_where(|a, b| a != bridge && b != bridge && (mask >> a & 1) != (mask >> b & 1));
    }

    /// Cuts links so that each of the first `size` nodes reaches only its two neighbours.
    pub(crate) fn ring(&mut self, size: usize) {
        self.cut_where(|a, b| {
            let distance = a.abs_diff(b);
            a < size && b < size && distance != 1 && distance + 1 != size
        });
    }

    fn cut_where(&mut self, is_cut: impl Fn(usize, usize) -> bool) {
        for (a, row) in self.cut.iter_mut().enumerate() {
            for (b, cut) in row.iter_mut().enumerate() {
                *cut |= is_cut(a, b);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quiet() -> Network {
        Network::new(1, Conditions { delay: 5, jitter: 3, ..Conditions::default() })
    }

    #[test]
    fn fault_free_network_delivers_each_message_once() {
        let mut network = quiet();
        for _ in 0..100 {
            let fate = network.send(0, 1);
            assert!(matches!(fate.copies, [Some(5..=8), None]) && !fate.dropped);
        }
    }

    #[test]
    fn bridge_node_reaches_both_sides_and_ring_nodes_reach_only_neighbours() {
        let mut network = quiet();
        network.bridge(0b00011, 4);
        assert!(network.is_cut(0, 2) && network.is_cut(3, 1));
        assert!(!network.is_cut(0, 4) && !network.is_cut(4, 2) && !network.is_cut(0, 1));
        network.heal();
        network.ring(5);
        assert!(network.is_cut(0, 2) && !network.is_cut(0, 4) && !network.is_cut(2, 3));
        network.heal();
        network.cut(1, 0);
        assert!(network.send(1, 0).dropped && !network.send(0, 1).dropped);
    }
}
