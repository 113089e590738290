//! A group of members and the loop that moves messages between them until no message is left.

use std::ops::Range;

use crate::Member;
use crate::meter::LARGE;

/// The configuration of a group. Timeouts fire only if the workload calls `tick`.
#[derive(Clone, Copy)]
pub struct Setup {
    /// The number of members. Their ids start at 1, and all are voters.
    pub voters: u64,
    /// Ticks until a follower campaigns.
    pub election_ticks: u32,
    /// Ticks between heartbeats.
    pub heartbeat_ticks: u32,
    /// The maximum size of an append in bytes.
    pub max_message_bytes: u64,
    /// The maximum number of append messages in flight to one member.
    pub max_inflight: usize,
    /// Whether the leader serves reads from its lease, without a round of heartbeats.
    pub lease: bool,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            voters: 3,
            election_ticks: 1000,
            heartbeat_ticks: 100,
            max_message_bytes: 1 << 20,
            max_inflight: 512,
            lease: false,
        }
    }
}

/// A summary of the entries that a member has applied.
#[derive(Clone, Copy)]
pub struct Applied {
    /// The number of applied entries that have data.
    pub count: u64,
    /// A checksum of the applied entries.
    pub sum: u64,
    /// The index of the last applied entry.
    pub index: u64,
    /// The number of completed reads.
    pub reads: u64,
    /// The address of the last applied entry's data.
    pub(crate) data: *const u8,
}

impl Default for Applied {
    fn default() -> Self {
        Self { count: 0, sum: 0, index: 0, reads: 0, data: std::ptr::null() }
    }
}

impl Applied {
    /// Applies an entry.
    pub fn apply(&mut self, index: u64, data: &[u8]) {
        self.index = index;
        // Skip entries without data, such as a new leader's first entry.
        if let Some(first) = data.first() {
            self.count += 1;
            self.data = data.as_ptr();
            self.sum += index ^ u64::from(*first);
        }
    }
}

/// The in-memory network: an inbox for each member, which is drained all at once.
pub(crate) struct Network<M: Member> {
    plain: Vec<Vec<M::Message>>,
    encoded: Vec<Vec<M::Encoded>>,
    /// For each member, the memory range of the last large message that it received.
    received: Vec<Range<*const u8>>,
    /// Whether messages travel encoded.
    encodes: bool,
    /// The number of messages that are dropped out of every 65,536.
    loss: u64,
    random: u64,
    pub(crate) many_groups: bool,
    shared: M::Shared,
    pub(crate) messages: u64,
    pub(crate) wire_bytes: u64,
}

impl<M: Member> Network<M> {
    pub(crate) fn new(members: u64, encodes: bool) -> Self {
        let inboxes = members as usize;
        Self {
            plain: (0..inboxes).map(|_| Vec::new()).collect(),
            encoded: (0..inboxes).map(|_| Vec::new()).collect(),
            received: vec![std::ptr::null()..std::ptr::null(); inboxes],
            encodes,
            loss: 0,
            random: 0x9e37_79b9_7f4a_7c15,
            many_groups: false,
            shared: M::Shared::default(),
            messages: 0,
            wire_bytes: 0,
        }
    }

    pub(crate) fn lose(&mut self, percent: u64) {
        self.loss = percent * 65_536 / 100;
    }

    pub(crate) fn received(&self, at: usize) -> &Range<*const u8> {
        &self.received[at]
    }

    #[inline]
    fn send(&mut self, to: u64, message: M::Message) {
        if self.encodes { self.send_encoded(to, message) } else { self.send_plain(to, message) }
    }

    #[inline(never)]
    fn send_plain(&mut self, to: u64, message: M::Message) {
        if !self.arrives() {
            return;
        }
        let inbox = &mut self.plain[(to - 1) as usize];
        // Both branches push the message. The explicit test moves the rare case, where the inbox
        // must grow, into a separate cold function.
        if inbox.len() < inbox.capacity() {
            inbox.push(message);
        } else {
            push_growing(inbox, message);
        }
    }

    #[inline(never)]
    fn send_encoded(&mut self, to: u64, message: M::Message) {
        if !self.arrives() {
            return;
        }
        let bytes = M::encode(message);
        self.wire_bytes += bytes.as_ref().len() as u64;
        self.encoded[(to - 1) as usize].push(bytes);
    }

    /// Returns whether the next message is delivered, and counts it if so.
    #[inline(always)]
    fn arrives(&mut self) -> bool {
        let arrives = self.loss == 0 || !self.is_lost();
        self.messages += u64::from(arrives);
        arrives
    }

    /// Passes all messages in the member's inbox to the member. Returns whether there were any.
    fn deliver(&mut self, at: usize, member: &mut M) -> bool {
        if self.encodes {
            return self.deliver_encoded(at, member);
        }
        let inbox = &mut self.plain[at];
        if inbox.is_empty() {
            return false;
        }
        for message in inbox.drain(..) {
            member.step(message);
        }
        true
    }

    #[inline(never)]
    fn deliver_encoded(&mut self, at: usize, member: &mut M) -> bool {
        let inbox = &mut self.encoded[at];
        if inbox.is_empty() {
            return false;
        }
        for bytes in inbox.drain(..) {
            if bytes.as_ref().len() >= LARGE {
                self.received[at] = bytes.as_ref().as_ptr_range();
            }
            member.step_encoded(bytes);
        }
        true
    }

    /// Decides whether to drop the next message. It uses xorshift with a fixed seed, so that every
    /// benchmark run drops the same messages.
    #[cold]
    fn is_lost(&mut self) -> bool {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        self.random & 0xffff < self.loss
    }
}

#[cold]
fn push_growing<T>(inbox: &mut Vec<T>, message: T) {
    inbox.push(message);
}

/// Receives a member's messages, applied entries and read results.
pub struct Out<'a, M: Member> {
    network: &'a mut Network<M>,
    applied: &'a mut Applied,
}

impl<M: Member> Out<'_, M> {
    /// Whether the workload runs many Raft groups. All their members run in this thread.
    pub fn has_many_groups(&self) -> bool {
        self.network.many_groups
    }

    /// The state that all members in this thread share.
    pub fn shared(&mut self) -> &mut M::Shared {
        &mut self.network.shared
    }

    /// Sends a message.
    pub fn send(&mut self, to: u64, message: M::Message) {
        self.network.send(to, message);
    }

    /// Applies an entry.
    pub fn apply(&mut self, index: u64, data: &[u8]) {
        self.applied.apply(index, data);
    }

    /// Counts an answered read.
    pub fn answer_read(&mut self, index: u64) {
        assert!(index <= self.applied.index, "read index above the applied index");
        self.applied.reads += 1;
    }
}

/// A member and the summary of its applied entries.
pub(crate) struct Place<M> {
    pub(crate) member: M,
    pub(crate) applied: Applied,
}

/// The members of a group. Node 1 is the first.
pub(crate) struct Group<M> {
    pub(crate) places: Vec<Place<M>>,
}

impl<M: Member> Group<M> {
    pub(crate) fn new(setup: &Setup) -> Self {
        let place = |id| Place { member: M::new(id, setup), applied: Applied::default() };
        Self { places: (1..=setup.voters).map(place).collect() }
    }

    /// Creates a group and elects node 1.
    pub(crate) fn elected(setup: &Setup, network: &mut Network<M>) -> Self {
        let mut group = Self::new(setup);
        group.elect(network);
        group
    }

    pub(crate) fn elect(&mut self, network: &mut Network<M>) {
        self.leader().campaign();
        self.drive(network);
        assert!(self.leader().is_leader(), "node 1 was not elected");
    }

    pub(crate) fn leader(&mut self) -> &mut M {
        &mut self.places[0].member
    }

    /// Delivers messages and handles Readies until no member has work left.
    pub(crate) fn drive(&mut self, network: &mut Network<M>) {
        loop {
            let mut progress = false;
            for (at, Place { member, applied }) in self.places.iter_mut().enumerate() {
                progress |= network.deliver(at, member);
                while member.has_ready() {
                    member.handle_ready(&mut Out { network, applied });
                    progress = true;
                }
            }
            if !progress {
                return;
            }
        }
    }

    /// Compacts each member's log up to its applied index.
    pub(crate) fn compact(&mut self) {
        for Place { member, applied } in &mut self.places {
            member.compact(applied.index);
        }
    }

    /// Checks that all members have applied the same entries, and that each applied exactly
    /// `entries` of them.
    pub(crate) fn check(&self, entries: u64) -> u64 {
        let first = self.places[0].applied;
        for (at, Place { applied, .. }) in self.places.iter().enumerate() {
            assert_eq!(
                applied.count,
                entries,
                "member {} applied the wrong number of entries",
                at + 1
            );
            assert_eq!(applied.sum, first.sum, "what member {} applied", at + 1);
        }
        first.sum
    }
}
