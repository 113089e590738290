//! A test group: members connected by a simulated network that may drop messages but never reorders
//! them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::{Index, IndexMut};

use raftcore::{Config, Error, Message, MessageKind, RoleKind};

use super::{Member, stored_terms, text};

/// A group of members and the messages between them.
pub(crate) struct Group {
    pub(crate) members: BTreeMap<u64, Member>,
    /// Messages in flight.
    pub(crate) wire: VecDeque<Message>,
    /// All messages that were sent.
    pub(crate) sent: Vec<Message>,
    cuts: BTreeSet<(u64, u64)>,
    muted: Vec<MessageKind>,
    /// The errors of nodes that refused a message, each with the node's id. Empty in a correct
    /// group.
    pub(crate) refused: Vec<(u64, Error)>,
}

impl Group {
    /// Creates a group of the voters `1..=n`.
    pub(crate) fn new(n: u64) -> Self {
        Self::with(n, |_| ())
    }

    /// Like [`new`](Self::new), but calls `change` to modify each member's `Config`.
    pub(crate) fn with(n: u64, change: impl Fn(&mut Config)) -> Self {
        let ids: Vec<u64> = (1..=n).collect();
        Self::of(ids.iter().map(|id| Member::with(*id, &ids, &change)))
    }

    pub(crate) fn of(members: impl IntoIterator<Item = Member>) -> Self {
        Self {
            members: members.into_iter().map(|m| (m.node.id().get(), m)).collect(),
            wire: VecDeque::new(),
            sent: Vec::new(),
            cuts: BTreeSet::new(),
            muted: Vec::new(),
            refused: Vec::new(),
        }
    }

    /// Connects a node to the test network. The node is either a member already or will be added
    /// later.
    pub(crate) fn join(&mut self, member: Member) {
        self.members.insert(member.node.id().get(), member);
    }

    /// Lets this member campaign and win.
    pub(crate) fn elect(&mut self, id: u64) {
        self[id].node.campaign().unwrap();
        self.settle();
        assert_eq!(self[id].role(), RoleKind::Leader, "{id} was to win");
    }

    /// Delivers messages until none are left in flight.
    pub(crate) fn settle(&mut self) {
        for _ in 0..100_000 {
            self.collect();
            let Some(message) = self.wire.pop_front() else { return };
            self.deliver(message);
        }
        panic!(
            "the group is still sending messages after 100000 deliveries; next message: {:?}",
            self.wire.front().map(text)
        );
    }

    /// Delivers messages until `goal` is true.
    pub(crate) fn settle_until(&mut self, goal: impl Fn(&Self) -> bool) {
        while !goal(self) {
            self.collect();
            let message = self
                .wire
                .pop_front()
                .expect("no messages are left to deliver, but the `goal` condition is still false");
            self.deliver(message);
        }
    }

    /// Makes all members handle their Readies, and queues the resulting messages without delivering
    /// them.
    pub(crate) fn collect(&mut self) {
        for member in self.members.values_mut() {
            let sent = member.drain();
            self.sent.extend(sent.iter().cloned());
            self.wire.extend(sent);
        }
    }

    /// Delivers one message, unless its link is cut.
    pub(crate) fn deliver(&mut self, message: Message) {
        let pair = (message.from.get(), message.to.get());
        let muted = self.muted.contains(&message.body.kind());
        if self.cuts.contains(&pair) || muted {
            return;
        }
        let Some(member) = self.members.get_mut(&pair.1) else { return };
        match member.node.step(message) {
            Ok(()) | Err(Error::Dropped(_)) => {}
            Err(error) => self.refused.push((pair.1, error)),
        }
    }

    /// Ticks all members this many times, and delivers all messages after each tick.
    pub(crate) fn run(&mut self, rounds: u32) {
        for _ in 0..rounds {
            for member in self.members.values_mut() {
                member.node.tick().unwrap();
            }
            self.settle();
        }
    }

    /// Ticks all members until a leader is elected. Split votes can make this take several election
    /// timeouts.
    pub(crate) fn run_to_leader(&mut self) {
        for _ in 0..100 {
            self.run(10);
            if self.leader().is_some() {
                return;
            }
        }
        panic!("no leader was elected in a hundred election timeouts");
    }

    /// Like [`run`](Self::run), but ticks only member `id`.
    pub(crate) fn tick(&mut self, id: u64, rounds: u32) {
        for _ in 0..rounds {
            self[id].node.tick().unwrap();
            self.settle();
        }
    }

    pub(crate) fn propose(&mut self, id: u64, data: &str) {
        self[id].node.propose(data.to_string()).unwrap();
        self.settle();
    }

    /// Cuts the links between these two members.
    pub(crate) fn cut(&mut self, a: u64, b: u64) {
        self.cuts.extend([(a, b), (b, a)]);
    }

    /// Cuts all links of this member.
    pub(crate) fn isolate(&mut self, id: u64) {
        let others: Vec<u64> = self.members.keys().copied().filter(|other| *other != id).collect();
        others.into_iter().for_each(|other| self.cut(id, other));
    }

    /// Repairs all links.
    pub(crate) fn heal(&mut self) {
        self.cuts.clear();
        self.muted.clear();
    }

    /// Drops all messages of this kind.
    pub(crate) fn mute(&mut self, kind: MessageKind) {
        self.muted.push(kind);
    }

    pub(crate) fn leader(&self) -> Option<u64> {
        let leads = |m: &&Member| m.role() == RoleKind::Leader;
        self.members.values().filter(leads).max_by_key(|m| m.term()).map(|m| m.node.id().get())
    }

    /// Asserts that all members have the same log, and have committed and applied all of it.
    #[track_caller]
    pub(crate) fn assert_agreement(&self) {
        assert!(self.refused.is_empty(), "{:?}", self.refused);
        let mut members = self.members.values();
        let first = members.next().unwrap();
        for other in members {
            let same = "all members agree";
            assert_eq!(other.last_index(), first.last_index(), "{same}");
            assert_eq!(other.commit(), first.commit(), "{same}");
            let (a, b) = (stored_terms(first), stored_terms(other));
            let common = a.len().min(b.len());
            assert_eq!(a[a.len() - common..], b[b.len() - common..], "{same}");
        }
        assert_eq!(first.commit(), first.last_index(), "everything is committed");
    }
}

impl Index<u64> for Group {
    type Output = Member;

    fn index(&self, id: u64) -> &Member {
        &self.members[&id]
    }
}

impl IndexMut<u64> for Group {
    fn index_mut(&mut self, id: u64) -> &mut Member {
        self.members.get_mut(&id).expect("the id must belong to a member of the test group")
    }
}
