//! One node with its log in memory, and its pending work.

use std::collections::BTreeMap;

use raftcore::{
    ConfState, Config, Entries, EntryKind, HardState, Index, MemoryStorage, Message, Node, NodeId,
    Peer, ReadOnly, Ready, Reply, SnapshotStatus, Storage, StorageAppend, StorageApply,
    StorageError, Term, wire,
};

use crate::frame::{Failure, Input, Output};
use crate::reencode::conf_change;

/// The opcodes of the commands that address one node.
mod op {
    pub(crate) const TICK: u8 = 10;
    pub(crate) const STEP: u8 = 11;
    pub(crate) const PROPOSE: u8 = 12;
    pub(crate) const PROPOSE_CONF_CHANGE: u8 = 13;
    pub(crate) const CAMPAIGN: u8 = 14;
    pub(crate) const TRANSFER: u8 = 15;
    pub(crate) const READ_INDEX: u8 = 16;
    pub(crate) const REPORT_UNREACHABLE: u8 = 17;
    pub(crate) const REPORT_SNAPSHOT: u8 = 18;
    pub(crate) const FORGET_LEADER: u8 = 19;
    pub(crate) const READY: u8 = 20;
    pub(crate) const ADVANCE: u8 = 21;
    pub(crate) const APPEND_DONE: u8 = 22;
    pub(crate) const APPLY_DONE: u8 = 23;
    pub(crate) const SNAPSHOT: u8 = 24;
    pub(crate) const STATUS: u8 = 25;
    pub(crate) const LOG: u8 = 26;
}

/// The bit flags that select the options of a new node.
mod flag {
    pub(crate) const PRE_VOTE: u32 = 1;
    pub(crate) const CHECK_QUORUM: u32 = 2;
    pub(crate) const LEASE_BASED_READS: u32 = 4;
    pub(crate) const NO_FORWARDING: u32 = 8;
    pub(crate) const NO_VALIDATION: u32 = 16;
    pub(crate) const STEP_DOWN_ON_REMOVAL: u32 = 32;
    pub(crate) const ASYNC_STORAGE_WRITES: u32 = 64;
    /// Serve reads under a verified leader lease. etcd's raft does not have this option.
    pub(crate) const VERIFIED_LEASES: u32 = 128;
}

/// A `MemoryStorage` whose initial membership can be overridden, so that a node can start with a
/// membership that is newer than the snapshot's.
struct Disk {
    memory: MemoryStorage,
    /// The membership with which the node starts, if it differs from the snapshot's membership.
    conf_state: Option<ConfState>,
}

impl Storage for Disk {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        let (hard_state, conf_state) = self.memory.initial_state()?;
        Ok((hard_state, self.conf_state.clone().unwrap_or(conf_state)))
    }

    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        if self.conf_state.is_some() { Ok(None) } else { self.memory.membership_index() }
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        self.memory.entries(low, high, max_bytes)
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        self.memory.term(index)
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        self.memory.first_index()
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        self.memory.last_index()
    }

    fn snapshot(&self) -> Result<raftcore::Snapshot, StorageError> {
        self.memory.snapshot()
    }
}

/// A node and its pending work.
pub(crate) struct Member {
    node: Node<Disk>,
    /// The membership after the last applied entry.
    conf_state: ConfState,
    is_async: bool,
    /// The Ready that was sent to the test driver and has not been advanced yet.
    outstanding: Option<Ready>,
    /// Pending work of the storage threads, keyed by Ready number. The test driver simulates these
    /// threads.
    appends: BTreeMap<u64, StorageAppend>,
    applies: BTreeMap<u64, StorageApply>,
}

impl Member {
    /// Creates a node from the configuration and disk contents in `input`. If `input` also lists
    /// peers, the node bootstraps a group with them.
    pub(crate) fn create(input: &mut Input) -> Result<Self, Failure> {
        let mut config = config(input)?;
        let has_conf_state = input.u8()? != 0;
        if has_conf_state && config.applied > Index::ZERO {
            config.membership_index = Some(config.applied);
        }
        let conf_state = input.conf_state()?;
        let hard_state = wire::decode_hard_state(input.bytes()?)?;
        let snapshot = wire::decode_snapshot(input.bytes()?)?;
        let entries = input.list(|input| Ok(wire::decode_entry(input.bytes()?)?))?;
        let peers = input.list(|input| {
            let id = node_id(input.u64()?)?;
            Ok(Peer { id, context: input.bytes()? })
        })?;
        // The driver restores the snapshot, and passes an applied index only for a newer state.
        if config.applied == Index::ZERO {
            config.applied = snapshot.index();
        }
        let mut memory = MemoryStorage::new();
        if !snapshot.is_empty() {
            memory.apply_snapshot(snapshot)?;
        }
        memory.append(&Entries::from(entries))?;
        memory.set_hard_state(hard_state);
        let disk = Disk { memory, conf_state: has_conf_state.then_some(conf_state) };
        let (_, conf_state) = disk.initial_state()?;
        let mut node = Node::new(&config, disk)?;
        if !peers.is_empty() {
            node.bootstrap(&peers)?;
        }
        let (appends, applies) = Default::default();
        let is_async = config.async_storage_writes;
        Ok(Self { node, conf_state, is_async, outstanding: None, appends, applies })
    }

    pub(crate) fn has_ready(&self) -> bool {
        self.node.has_ready()
    }

    /// Runs one command of the test driver on this node.
    pub(crate) fn run(
        &mut self,
        code: u8,
        input: &mut Input,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let node = &mut self.node;
        match code {
            op::TICK => node.tick()?,
            op::STEP => node.step_encoded(input.bytes()?)?,
            op::PROPOSE => {
                node.propose(input.bytes()?)?;
            }
            op::PROPOSE_CONF_CHANGE => self.propose_conf_change(input)?,
            op::CAMPAIGN => node.campaign()?,
            op::TRANSFER => node.transfer_leader(node_id(input.u64()?)?)?,
            op::READ_INDEX => node.read_index(input.bytes()?)?,
            op::REPORT_UNREACHABLE => node.report_unreachable(node_id(input.u64()?)?)?,
            op::REPORT_SNAPSHOT => {
                let member = node_id(input.u64()?)?;
                let arrived = input.u8()? != 0;
                let status =
                    if arrived { SnapshotStatus::Finished } else { SnapshotStatus::Failed };
                node.report_snapshot(member, status)?;
            }
            op::FORGET_LEADER => node.forget_leader()?,
            op::READY => self.ready(output)?,
            op::ADVANCE => self.advance(output)?,
            op::APPEND_DONE => self.append_done(input.u64()?, output)?,
            op::APPLY_DONE => self.apply_done(input.u64()?, output)?,
            op::SNAPSHOT => self.snapshot(input, output)?,
            op::STATUS => self.status(output),
            op::LOG => self.log(output)?,
            _ => return Err(Failure::NoSuchCommand(code)),
        }
        Ok(())
    }

    /// Proposes a membership change, which is given as entry data in the encoding of etcd's raft.
    fn propose_conf_change(&mut self, input: &mut Input) -> Result<(), Failure> {
        let kind = match input.u8()? {
            1 => EntryKind::ConfChange,
            2 => EntryKind::ConfChangeV2,
            _ => return Err(Failure::Impossible("unknown entry kind")),
        };
        let change = conf_change(kind, input.bytes()?)?;
        self.node.propose_conf_change(&change)?;
        Ok(())
    }

    /// Writes the node's Ready to the response, with some node state that the test driver needs.
    fn ready(&mut self, output: &mut Output) -> Result<(), Failure> {
        let Some(mut ready) = self.node.ready()? else {
            output.u8(0);
            return Ok(());
        };
        output.u8(1);
        self.status(output);
        write_ready(&ready, output);
        if !self.is_async {
            self.outstanding = Some(ready);
            return Ok(());
        }
        let number = ready.number();
        if let Some(append) = ready.append.take() {
            self.appends.insert(number, append);
        }
        if let Some(apply) = ready.apply.take() {
            self.applies.insert(number, apply);
        }
        Ok(())
    }

    /// Advances the outstanding Ready.
    fn advance(&mut self, output: &mut Output) -> Result<(), Failure> {
        let ready =
            self.outstanding.take().ok_or(Failure::Impossible("no Ready is outstanding"))?;
        self.node.storage_mut().memory.persist(&ready)?;
        if let Some(snapshot) = &ready.snapshot {
            self.conf_state = snapshot.conf_state.clone();
        }
        self.apply(&ready.committed)?;
        self.node.advance(ready)?;
        output.conf_state(&self.conf_state);
        Ok(())
    }

    /// Tells the node that the append thread has written the Ready with this number. The test
    /// driver sends the resulting responses to peers.
    fn append_done(&mut self, number: u64, output: &mut Output) -> Result<(), Failure> {
        let work = self.appends.remove(&number).ok_or(Failure::Impossible("no such append"))?;
        let memory = &mut self.node.storage_mut().memory;
        if let Some(snapshot) = work.snapshot {
            self.conf_state = snapshot.conf_state.clone();
            memory.apply_snapshot(raftcore::Snapshot::clone(&snapshot))?;
        }
        memory.append(&work.entries)?;
        if let Some(hard_state) = work.hard_state {
            memory.set_hard_state(hard_state);
        }
        for reply in work.replies {
            if let Reply::Local(response) = reply {
                self.node.storage_response(response)?;
            }
        }
        output.conf_state(&self.conf_state);
        Ok(())
    }

    /// Tells the node that the apply thread has applied the entries of the Ready with this number.
    fn apply_done(&mut self, number: u64, output: &mut Output) -> Result<(), Failure> {
        let work = self.applies.remove(&number).ok_or(Failure::Impossible("no such apply"))?;
        self.apply(&work.entries)?;
        self.node.storage_response(work.reply)?;
        output.conf_state(&self.conf_state);
        Ok(())
    }

    fn apply(&mut self, entries: &Entries) -> Result<(), Failure> {
        for entry in entries.iter().filter(|entry| entry.is_conf_change()) {
            let applied = self.node.apply_conf_change_entry(entry)?;
            if applied.skipped.is_some() {
                return Err(Failure::Impossible(
                    "the node skipped a committed membership change instead of applying it",
                ));
            }
            self.conf_state = applied.conf_state;
        }
        Ok(())
    }

    /// Stores a snapshot at an applied index and compacts the log, but keeps a given number of
    /// entries before that index.
    fn snapshot(&mut self, input: &mut Input, output: &mut Output) -> Result<(), Failure> {
        let (index, data, kept) = (Index(input.u64()?), input.bytes()?, input.u64()?);
        let conf_state = self.conf_state.clone();
        let memory = &mut self.node.storage_mut().memory;
        let snapshot = memory.create_snapshot(index, Some(conf_state), data)?;
        let last_dropped = Index(index.0.saturating_sub(kept));
        if last_dropped >= memory.first_index()? {
            memory.compact(last_dropped)?;
        }
        write_snapshot(output, &snapshot);
        Ok(())
    }

    fn status(&self, output: &mut Output) {
        let hard_state = self.node.hard_state();
        let soft_state = self.node.soft_state();
        output.u64(hard_state.term.0);
        output.u64(NodeId::or_zero(hard_state.vote));
        output.u64(hard_state.commit.0);
        output.u8(soft_state.role as u8);
        output.u64(NodeId::or_zero(soft_state.leader));
    }

    /// Writes the node's stored log to the response.
    fn log(&self, output: &mut Output) -> Result<(), Failure> {
        let memory = &self.node.storage().memory;
        let (first, last) = (memory.first_index()?, memory.last_index()?);
        let entries = if first > last {
            Entries::new()
        } else {
            memory.entries(first, last.next(), u64::MAX)?
        };
        output.list(entries.iter(), Output::entry);
        Ok(())
    }
}

/// Decodes a node's configuration. The options that etcd's raft does not have keep their defaults.
fn config(input: &mut Input) -> Result<Config, Failure> {
    let mut config = Config::new(input.u64()?, input.u64()?);
    config.election_timeout_ticks = input.u32()?;
    config.heartbeat_interval_ticks = input.u32()?;
    let flags = input.u32()?;
    let is_set = |flag| flags & flag != 0;
    config.pre_vote = is_set(flag::PRE_VOTE);
    config.check_quorum = is_set(flag::CHECK_QUORUM);
    if is_set(flag::LEASE_BASED_READS) {
        config.read_only = ReadOnly::LeaseUnverified;
    }
    if is_set(flag::VERIFIED_LEASES) {
        config.read_only = ReadOnly::LeaseBased;
    }
    config.forward_proposals = !is_set(flag::NO_FORWARDING);
    config.validate_conf_changes = !is_set(flag::NO_VALIDATION);
    config.step_down_on_removal = is_set(flag::STEP_DOWN_ON_REMOVAL);
    config.async_storage_writes = is_set(flag::ASYNC_STORAGE_WRITES);
    config.max_message_bytes = input.u64()?;
    config.max_committed_bytes_per_ready = input.u64()?;
    config.max_uncommitted_bytes = input.u64()?;
    config.max_inflight_messages = input.u32()? as usize;
    config.max_inflight_bytes = input.u64()?;
    config.applied = Index(input.u64()?);
    Ok(config)
}

fn node_id(number: u64) -> Result<NodeId, Failure> {
    NodeId::new(number).ok_or(Failure::Impossible("invalid member id"))
}

fn write_message(out: &mut Output, message: &Message) {
    out.u64(message.from.get());
    out.u64(message.to.get());
    out.u64(message.term.0);
    out.u8(message.body.kind() as u8);
    out.bytes(&wire::encode(message));
}

/// Adds a snapshot to the response in two forms: as separate fields, and encoded as for storage.
fn write_snapshot(out: &mut Output, snapshot: &raftcore::Snapshot) {
    out.u64(snapshot.term().0);
    out.u64(snapshot.index().0);
    out.bytes(&snapshot.data);
    out.conf_state(&snapshot.conf_state);
    out.bytes(&wire::encode_snapshot(snapshot));
}

fn write_ready(ready: &Ready, out: &mut Output) {
    out.u64(ready.number());
    out.list(&ready.messages, write_message);
    out.list(&ready.messages_after_sync, write_message);
    out.list(&ready.read_states, |out, read| {
        out.u64(read.index.0);
        out.bytes(&read.context);
    });
    out.u8(ready.append.is_some().into());
    match &ready.append {
        Some(append) => write_work(append, out),
        None => {
            write_hard_state(ready.hard_state, out);
            out.option(ready.snapshot.as_deref(), write_snapshot);
            out.list(ready.entries.iter(), Output::entry);
            out.list([], write_message);
        }
    }
    out.list(ready.committed.iter(), Output::entry);
}

/// Encodes the work for the append thread, with the messages to send to peers afterwards.
fn write_work(append: &StorageAppend, out: &mut Output) {
    write_hard_state(append.hard_state, out);
    out.option(append.snapshot.as_deref(), write_snapshot);
    out.list(append.entries.iter(), Output::entry);
    let to_peers = append.replies.iter().filter_map(|reply| match reply {
        Reply::Peer(message) => Some(message),
        Reply::Local(_) => None,
    });
    out.list(to_peers, write_message);
}

/// Writes a hard state, or empty bytes for `None`. This is unambiguous, because the encoding of a
/// changed hard state is never empty.
fn write_hard_state(state: Option<HardState>, out: &mut Output) {
    out.bytes(&state.map(|state| wire::encode_hard_state(&state)).unwrap_or_default());
}
