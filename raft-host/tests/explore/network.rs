//! The connections between the hosts, and the bytes in flight on them.

use std::fmt;

use crate::frames;

/// One end of a connection: a host, and that host's number for the connection.
pub(crate) type End = (u64, u64);

/// One direction of a connection.
pub(crate) struct Wire {
    pub(crate) from: End,
    pub(crate) to: End,
    pub(crate) bytes: Vec<u8>,
    /// Whether the receiver learns of the connection's end after `bytes`.
    pub(crate) is_closed: bool,
    /// The place of this wire in the default order of deliveries. It is `None` while the wire
    /// carries nothing but periodic frames.
    place: Option<u64>,
    /// The first tick at which bytes may arrive.
    pub(crate) delayed_until: u32,
}

#[derive(Default)]
pub(crate) struct Network {
    pub(crate) wires: Vec<Wire>,
    /// The host that can neither dial nor be dialed.
    pub(crate) isolated: Option<u64>,
    places: u64,
}

impl Network {
    pub(crate) fn may_connect(&self, one: u64, other: u64) -> bool {
        self.isolated != Some(one) && self.isolated != Some(other)
    }

    /// Whether the network lets two hosts talk without a delay.
    pub(crate) fn is_clear(&self, one: u64, other: u64, now: u32) -> bool {
        let is_delayed = |wire: &Wire| wire.joins(one, other) && wire.delayed_until > now;
        self.may_connect(one, other) && !self.wires.iter().any(is_delayed)
    }

    pub(crate) fn connect(&mut self, one: End, other: End) {
        for (from, to) in [(one, other), (other, one)] {
            let bytes = Vec::new();
            let wire = Wire { from, to, bytes, is_closed: false, place: None, delayed_until: 0 };
            self.wires.push(wire);
        }
    }

    pub(crate) fn send(&mut self, from: End, bytes: &[u8]) {
        let open = self.wires.iter_mut().find(|wire| wire.from == from && !wire.is_closed);
        let Some(wire) = open else { return };
        wire.bytes.extend_from_slice(bytes);
        if wire.place.is_none() && !frames::are_periodic(bytes) {
            wire.enqueue(&mut self.places);
        }
    }

    /// Closes these ends. The bytes that they have sent still arrive.
    pub(crate) fn close(&mut self, is_closed: impl Fn(End) -> bool) {
        self.wires.retain(|wire| !is_closed(wire.to));
        for wire in self.wires.iter_mut().filter(|wire| is_closed(wire.from)) {
            wire.is_closed = true;
            wire.enqueue(&mut self.places);
        }
    }

    /// Breaks the connections between two hosts. The bytes in flight are lost.
    pub(crate) fn cut(&mut self, one: u64, other: u64) {
        for wire in self.wires.iter_mut().filter(|wire| wire.joins(one, other)) {
            wire.bytes.clear();
            wire.is_closed = true;
            wire.enqueue(&mut self.places);
        }
    }

    /// The index of the wire whose bytes have waited longest, apart from periodic frames.
    pub(crate) fn oldest(&self, now: u32) -> Option<usize> {
        let due = self.wires.iter().enumerate().filter(|(_, wire)| wire.delayed_until <= now);
        due.filter_map(|(index, wire)| Some((wire.place?, index))).min().map(|(_, index)| index)
    }

    /// The wires that have only periodic frames to deliver now.
    pub(crate) fn periodic(&mut self, now: u32) -> impl Iterator<Item = &mut Wire> {
        let is_due = move |wire: &Wire| wire.delayed_until <= now && !wire.bytes.is_empty();
        self.wires.iter_mut().filter(move |wire| wire.place.is_none() && is_due(wire))
    }

    /// Takes a wire's bytes. Returns `None` if only the end of the connection was left.
    pub(crate) fn take(&mut self, index: usize) -> Option<Vec<u8>> {
        let wire = &mut self.wires[index];
        if wire.bytes.is_empty() {
            self.wires.remove(index);
            return None;
        }
        wire.place = wire.place.filter(|_| wire.is_closed);
        Some(std::mem::take(&mut wire.bytes))
    }
}

impl Wire {
    fn joins(&self, one: u64, other: u64) -> bool {
        [(one, other), (other, one)].contains(&(self.from.0, self.to.0))
    }

    fn enqueue(&mut self, places: &mut u64) {
        *places += 1;
        self.place.get_or_insert(*places);
    }
}

impl fmt::Display for Wire {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let frames = frames::describe(&self.bytes).join("; ");
        let news = if frames.is_empty() { "closed" } else { &frames };
        write!(f, "host {} to host {} (connection {}): {news}", self.from.0, self.to.0, self.to.1)
    }
}
