//! Simulates a Raft group in one thread. Its nodes either all run raftcore or all run raft-rs.
//! Messages are delivered in the order in which they were sent.

use std::collections::{BTreeMap, VecDeque};

/// The configuration of all nodes of a group.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    pub pre_vote: bool,
    pub check_quorum: bool,
    /// The maximum size of the entries in one append message, in bytes. Zero means one entry per
    /// message.
    pub message_bytes: u64,
}

/// The base election timeout in ticks. A node's randomised timeout is between one and two times
/// this value.
pub const ELECTION_TICKS: u32 = 10;

/// The part of a membership change that affects one node.
#[derive(Clone, Copy, Debug)]
pub enum Part {
    Voter(u64),
    Learner(u64),
    Removed(u64),
}

/// A change of the members.
#[derive(Clone, Debug)]
pub struct Change {
    pub parts: Vec<Part>,
    /// Whether the change uses joint consensus. 0: only if necessary. 1: always; the joint phase
    /// ends automatically. 2: always; a second change must end the joint phase.
    pub transition: u8,
}

/// The membership as one node sees it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Members {
    pub voters: Vec<u64>,
    pub outgoing: Vec<u64>,
    pub learners: Vec<u64>,
    pub learners_next: Vec<u64>,
    pub auto_leave: bool,
}

/// An entry: its term, its kind, and its payload. The payload of a membership change is left out,
/// because the libraries may encode it differently.
pub type Seen = (u64, u8, Vec<u8>);

/// The part of a node's state that is compared between the two libraries.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Look {
    pub term: u64,
    pub vote: u64,
    pub leader: u64,
    pub leads: bool,
    pub commit: u64,
    pub applied: u64,
    pub members: Members,
    pub last: u64,
    /// The entries that are not compacted, by index.
    pub log: BTreeMap<u64, Seen>,
}

/// A Raft node (raftcore or raft-rs), with the code that handles its Readies.
pub trait Member {
    type Message;

    /// Creates a node of a group whose initial voters are `founders`.
    fn new(id: u64, founders: &[u64], setup: &Setup) -> Self;
    fn tick(&mut self);
    fn campaign(&mut self);
    fn propose(&mut self, data: &[u8]);
    fn change(&mut self, change: &Change);
    fn transfer(&mut self, to: u64);
    fn step(&mut self, message: Self::Message);
    /// Compacts the log up to the applied index, but keeps the last `keep` applied entries.
    fn compact(&mut self, keep: u64);
    /// Handles one Ready. Returns whether there was one.
    fn work(&mut self, out: &mut VecDeque<(u64, Self::Message)>) -> bool;
    fn look(&self) -> Look;
}

/// An operation on a group.
#[derive(Clone, Debug)]
pub enum Op {
    Campaign(u64),
    /// Ticks a node, without delivering messages, until it campaigns.
    Timeout(u64),
    TickAll(u32),
    Propose(u64, Vec<u8>),
    Change(u64, Change),
    Transfer(u64, u64),
    Compact(u64, u64),
    /// Starts a node that will become a member.
    Begin(u64),
    /// Delivers the messages that are in flight, but not the responses that they cause. There is no
    /// operation for a single message, because the libraries send different numbers of messages.
    Deliver,
    /// Delivers messages, and the responses to them, until none is left.
    Settle,
}

pub struct Group<M: Member> {
    founders: Vec<u64>,
    setup: Setup,
    pub members: BTreeMap<u64, M>,
    in_flight: VecDeque<(u64, M::Message)>,
}

impl<M: Member> Group<M> {
    pub fn new(founders: &[u64], setup: &Setup) -> Self {
        let begin = |id: &u64| (*id, M::new(*id, founders, setup));
        let members = founders.iter().map(begin).collect();
        Self { founders: founders.to_vec(), setup: *setup, members, in_flight: VecDeque::new() }
    }

    pub fn act(&mut self, op: &Op) {
        match op {
            Op::Campaign(id) => self.on(*id, M::campaign),
            Op::Timeout(id) => self.on(*id, |member| {
                // Tick often enough for one randomised election timeout to expire, but not two.
                for _ in 1..2 * ELECTION_TICKS {
                    member.tick();
                }
            }),
            Op::TickAll(times) => {
                for _ in 0..*times {
                    let ids: Vec<u64> = self.members.keys().copied().collect();
                    ids.iter().for_each(|id| self.on(*id, M::tick));
                    self.deliver(usize::MAX);
                }
            }
            Op::Propose(id, data) => self.on(*id, |member| member.propose(data)),
            Op::Change(id, change) => self.on(*id, |member| member.change(change)),
            Op::Transfer(id, to) => self.on(*id, |member| member.transfer(*to)),
            Op::Compact(id, keep) => self.on(*id, |member| member.compact(*keep)),
            Op::Begin(id) => {
                let member = M::new(*id, &self.founders, &self.setup);
                self.members.insert(*id, member);
            }
            Op::Deliver => self.deliver(self.in_flight.len()),
            Op::Settle => self.deliver(usize::MAX),
        }
    }

    pub fn looks(&self) -> BTreeMap<u64, Look> {
        self.members.iter().map(|(id, member)| (*id, member.look())).collect()
    }

    fn on(&mut self, id: u64, act: impl FnOnce(&mut M)) {
        if let Some(member) = self.members.get_mut(&id) {
            act(member);
            while member.work(&mut self.in_flight) {}
        }
    }

    fn deliver(&mut self, count: usize) {
        for delivered in 0..count {
            let Some((to, message)) = self.in_flight.pop_front() else { return };
            assert!(
                delivered < 100_000,
                "the group is still sending messages after 100,000 deliveries"
            );
            self.on(to, |member| member.step(message));
        }
    }
}
