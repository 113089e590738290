//! A Raft group of three members in one process: the smallest complete program that uses this
//! crate.
//!
//! Run this example with `cargo run -p raftcore --example cluster`, and copy what you need. A real
//! application differs in two ways. First, it uses sockets instead of a queue, so messages may be
//! lost, duplicated and reordered. Second, it persists its state, as the example `durable` of the
//! crate `raftcore-log` shows.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher, Hasher, RandomState};

use bytes::Bytes;
use raftcore::{
    ConfState, Config, Error, MemoryStorage, Message, Node, NodeId, Peer, ReadState, Ready,
    RoleKind, wire,
};

fn main() -> Result<(), Error> {
    let mut cluster = Cluster::found(&[1, 2, 3])?;
    let first = cluster.elect()?;
    println!("{first} leads in term {}", cluster.member(first).node.hard_state().term);

    // Any member accepts a write: a follower forwards it to the leader.
    let follower = cluster.others(first)[0];
    cluster.member(follower).node.propose("colour=green")?;
    cluster.run()?;
    println!("{follower} proposed colour=green");

    // Any member can serve a read. The result includes every write that completed before the read
    // started.
    for id in [1, 2, 3].map(id) {
        println!("{id} reads colour={}", cluster.read(id, "colour")?);
    }

    // Stop the leader. The other members stop receiving heartbeats and elect a new leader. No
    // committed entry is lost.
    cluster.stop(first);
    let second = cluster.elect()?;
    println!("{first} is gone, {second} leads");
    cluster.member(second).node.propose("shape=round")?;
    cluster.run()?;
    assert_eq!(cluster.read(second, "colour")?, "green");
    assert_eq!(cluster.read(second, "shape")?, "round");

    // The old leader restarts from its storage and receives the entries that it missed.
    cluster.restart(first)?;
    cluster.tick()?;
    assert_eq!(cluster.read(first, "shape")?, "round");
    println!("{first} has restarted and reads shape=round");
    Ok(())
}

/// One member of the group: its Raft node and its replicated state, which in this example is a map
/// of strings.
pub struct Member {
    /// The Raft node.
    pub node: Node<MemoryStorage>,
    /// The key-value state that results from the entries applied so far.
    pub store: BTreeMap<String, String>,
    /// The membership that results from the entries applied so far. A snapshot must include this
    /// membership.
    pub conf_state: ConfState,
    /// The index of the last entry that was applied.
    pub applied: raftcore::Index,
    /// Reads that may be answered once `applied` reaches their index.
    reads: Vec<ReadState>,
    next_read: u64,
}

impl Member {
    /// Starts a member from this storage, which is empty at the first start.
    pub fn start(id: NodeId, storage: MemoryStorage) -> Result<Self, Error> {
        // The seed makes the members' election timeouts differ. A real program takes a random seed
        // from the operating system; a fixed seed makes each run of this example the same.
        let mut config = Config::new(id.get(), id.get());
        // The application's state comes from the stored snapshot. After a restart, the node returns
        // the entries that follow the snapshot, and the application applies them again.
        let snapshot = raftcore::Storage::snapshot(&storage)?;
        config.applied = snapshot.index();
        let mut member = Self {
            node: Node::new(&config, storage)?,
            store: BTreeMap::new(),
            conf_state: ConfState::default(),
            applied: raftcore::Index::ZERO,
            reads: Vec::new(),
            // The standard library has no random number API, so use the hasher's random key.
            next_read: RandomState::new().build_hasher().finish(),
        };
        if !snapshot.is_empty() {
            member.restore(&snapshot);
        }
        Ok(member)
    }

    /// Handles one Ready, if there is one. Returns the messages to send.
    pub fn turn(&mut self) -> Result<Option<Vec<Message>>, Error> {
        let Some(mut ready) = self.node.ready()? else { return Ok(None) };

        // 1. Send `messages`. They need not wait for the disk.
        let mut sent = std::mem::take(&mut ready.messages);

        // 2. Write the snapshot, the entries and the hard state to disk, and sync if `must_sync` is
        //    set. Then add them to the node's storage. This example has no disk, so it only updates
        //    the in-memory storage.
        self.node.storage_mut().persist(&ready)?;

        // 3. Send `messages_after_sync`. These messages tell peers that the Ready's entries and
        //    hard state are durable.
        sent.append(&mut ready.messages_after_sync);

        // 4. If the Ready has a snapshot, restore the application's state from it. Then apply the
        //    committed entries.
        if let Some(snapshot) = &ready.snapshot {
            self.restore(snapshot);
        }
        self.apply(&ready)?;

        // 5. Answer the reads whose index is applied.
        self.reads.append(&mut ready.read_states);

        // 6. Tell the node that the whole Ready has been handled.
        self.node.advance(ready)?;
        Ok(Some(sent))
    }

    fn apply(&mut self, ready: &Ready) -> Result<(), Error> {
        for entry in &ready.committed {
            if entry.is_conf_change() {
                self.conf_state = self.node.apply_conf_change_entry(entry)?.conf_state;
            } else {
                self.write(&entry.data);
            }
            self.applied = entry.index;
        }
        Ok(())
    }

    /// Applies the lines `key=value` of an entry or a snapshot. The empty entry that a new leader
    /// appends changes nothing.
    fn write(&mut self, data: &[u8]) {
        let text = String::from_utf8_lossy(data);
        for (key, value) in text.split('\n').filter_map(|line| line.split_once('=')) {
            self.store.insert(key.to_owned(), value.to_owned());
        }
    }

    /// Handles a message from the network. Invalid bytes cannot harm the node.
    pub fn receive(&mut self, bytes: Bytes) -> Result<(), Error> {
        match self.node.step_encoded(bytes) {
            // A peer or the network caused this error, so log the error and continue.
            Err(Error::Refused(why)) => {
                eprintln!("{} refused a message: {why}", self.node.id());
                Ok(())
            }
            // A proposal was forwarded to this node, which is not the leader any more.
            Err(Error::Dropped(_)) => Ok(()),
            // Any other error is a fault of this program or of the storage.
            result => result,
        }
    }

    /// Requests a read index for a linearizable read, and returns the context that identifies the
    /// request. A context must never be reused: a response to an earlier request may arrive late,
    /// even after a restart, and its index would be stale. Therefore the context counter begins at
    /// a random number on each start.
    pub fn ask(&mut self) -> Result<Bytes, Error> {
        self.next_read = self.next_read.wrapping_add(1);
        let context = Bytes::from(format!("{}-{}", self.node.id(), self.next_read));
        self.node.read_index(context.clone())?;
        Ok(context)
    }

    /// Whether the read request identified by `context` has received its read index, and the
    /// entries up to that index are applied.
    fn may_read(&mut self, context: &Bytes) -> bool {
        let before = self.reads.len();
        self.reads.retain(|read| read.context != *context || read.index > self.applied);
        self.reads.len() < before
    }

    /// Saves the state in a snapshot and drops the log entries that the snapshot covers.
    pub fn compact(&mut self) -> Result<(), Error> {
        let lines = self.store.iter().map(|(key, value)| format!("{key}={value}\n"));
        let (data, members) = (lines.collect::<String>(), self.conf_state.clone());
        let storage = self.node.storage_mut();
        storage.create_snapshot(self.applied, Some(members), data)?;
        storage.compact(self.applied)?;
        Ok(())
    }

    /// Replaces the application's whole state with the contents of `snapshot`.
    fn restore(&mut self, snapshot: &raftcore::Snapshot) {
        self.store.clear();
        self.write(&snapshot.data);
        self.conf_state = snapshot.conf_state.clone();
        self.applied = snapshot.index();
    }
}

/// The running members, the storage of the stopped ones, and the network.
#[derive(Default)]
pub struct Cluster {
    members: BTreeMap<NodeId, Member>,
    disks: BTreeMap<NodeId, MemoryStorage>,
    network: VecDeque<(NodeId, NodeId, Bytes)>,
}

impl Cluster {
    /// Creates a group. Every member is bootstrapped with the same list.
    pub fn found(ids: &[u64]) -> Result<Self, Error> {
        let mut cluster = Self::default();
        let peers: Vec<Peer> =
            ids.iter().map(|n| Peer { id: id(*n), context: Bytes::new() }).collect();
        for peer in &peers {
            let mut member = Member::start(peer.id, MemoryStorage::new())?;
            member.node.bootstrap(&peers)?;
            cluster.members.insert(peer.id, member);
        }
        cluster.run()?;
        Ok(cluster)
    }

    /// Starts a member that joins the group, without bootstrap and with an empty storage.
    pub fn join(&mut self, newcomer: NodeId) -> Result<(), Error> {
        self.members.insert(newcomer, Member::start(newcomer, MemoryStorage::new())?);
        Ok(())
    }

    /// A running member.
    pub fn member(&mut self, id: NodeId) -> &mut Member {
        self.members.get_mut(&id).expect("the member runs")
    }

    /// Returns the ids of all running members except `one`.
    pub fn others(&self, one: NodeId) -> Vec<NodeId> {
        self.members.keys().copied().filter(|id| *id != one).collect()
    }

    /// Ticks every member once. A real program ticks on a timer, every 100 ms or so.
    pub fn tick(&mut self) -> Result<(), Error> {
        for member in self.members.values_mut() {
            member.node.tick()?;
        }
        self.run()
    }

    /// Handles Readys and delivers messages until no member has a Ready and no message is queued.
    pub fn run(&mut self) -> Result<(), Error> {
        loop {
            let mut idle = true;
            for (from, member) in &mut self.members {
                while let Some(messages) = member.turn()? {
                    let encoded = messages.iter().map(|m| (*from, m.to, wire::encode(m)));
                    self.network.extend(encoded);
                    idle = false;
                }
            }
            while let Some((from, to, bytes)) = self.network.pop_front() {
                self.deliver(from, to, bytes)?;
                idle = false;
            }
            if idle {
                return Ok(());
            }
        }
    }

    /// Delivers one message. A failed delivery must be reported to the sender, and so must the
    /// outcome of sending a snapshot. Until the snapshot's outcome is reported, the leader sends no
    /// entries to the receiver.
    fn deliver(&mut self, from: NodeId, to: NodeId, bytes: Bytes) -> Result<(), Error> {
        let is_snapshot = wire::decode(bytes.clone())
            .is_ok_and(|m| matches!(m.body, raftcore::Body::Snapshot(_)));
        let delivered = match self.members.get_mut(&to) {
            Some(member) => member.receive(bytes).map(|()| true)?,
            None => false,
        };
        if let Some(sender) = self.members.get_mut(&from) {
            if !delivered {
                sender.node.report_unreachable(to)?;
            }
            if is_snapshot {
                use raftcore::SnapshotStatus::{Failed, Finished};
                sender.node.report_snapshot(to, if delivered { Finished } else { Failed })?;
            }
        }
        Ok(())
    }

    /// Advances the clock until a leader is elected, and returns the leader's id.
    pub fn elect(&mut self) -> Result<NodeId, Error> {
        for _ in 0..1_000 {
            let leads = |m: &&Member| m.node.soft_state().role == RoleKind::Leader;
            if let Some(leader) = self.members.values().find(leads) {
                return Ok(leader.node.id());
            }
            self.tick()?;
        }
        panic!(
            "no leader was elected, although a running majority should elect one within a few \
             timeouts"
        );
    }

    /// Performs a linearizable read of `key` on `member`. If no response arrives, the request or
    /// the response was lost, so the request is repeated with a new context.
    pub fn read(&mut self, member: NodeId, key: &str) -> Result<String, Error> {
        for _ in 0..1_000 {
            if let Ok(context) = self.member(member).ask() {
                self.run()?;
                if self.member(member).may_read(&context) {
                    let value = self.member(member).store.get(key);
                    return Ok(value.cloned().unwrap_or_default());
                }
            }
            self.tick()?;
        }
        panic!("the read got no response, although a running majority should confirm it");
    }

    /// Stops a member. Its storage is kept; messages to it are lost.
    pub fn stop(&mut self, id: NodeId) {
        if let Some(member) = self.members.remove(&id) {
            self.disks.insert(id, member.node.storage().clone());
        }
    }

    /// Starts a member from its storage. A restart differs from a first start only in that there is
    /// no bootstrap.
    pub fn restart(&mut self, id: NodeId) -> Result<(), Error> {
        let storage = self.disks.remove(&id).unwrap_or_default();
        self.members.insert(id, Member::start(id, storage)?);
        Ok(())
    }
}

/// Converts a number to a node id. Zero, which means "none", and the two highest `u64` values are
/// not valid ids.
pub fn id(number: u64) -> NodeId {
    NodeId::new(number).expect("a valid node id")
}
