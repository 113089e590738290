//! A node with an application that handles each Ready in the documented order.

use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};

use raftcore::{
    BadConfChange, Body, ConfState, Config, Entries, Entry, HardState, Index, LocalResponse,
    MemoryStorage, Message, Node, ReadState, Ready, Reply, RoleKind, Snapshot, Storage,
    StorageAppend, StorageApply, Term, wire,
};

use super::builders::{id, pre_vote_response, vote_response, voters};
use super::{FaultyStorage, builders};

/// A node, its storage and its application. Dereferences to the node.
pub(crate) struct Member {
    pub(crate) node: Node<FaultyStorage>,
    pub(crate) config: Config,
    /// The entries that the application has applied, including empty ones.
    pub(crate) applied: Vec<Entry>,
    /// The snapshots that the application has restored.
    pub(crate) restored: Vec<Snapshot>,
    /// The reads that were answered.
    pub(crate) reads: Vec<ReadState>,
    /// Committed membership changes that the node skipped.
    pub(crate) skipped: Vec<BadConfChange>,
    /// Whether the application rejects every membership change.
    pub(crate) veto: bool,
    /// Whether the application decodes each committed membership change itself and passes the
    /// result to the node, as Go programs do. If false, it passes the log entry.
    pub(crate) decodes: bool,
    /// If set, the simulated append and apply threads do their work only when the test calls
    /// [`run_append`](Self::run_append) or [`run_apply`](Self::run_apply).
    pub(crate) manual: bool,
    /// Whether the application decides by itself when to sync, as etcd does: for entries, a
    /// snapshot, a new term or a new vote.
    pub(crate) ignores_must_sync: bool,
    /// The hard state at the last sync.
    synced: HardState,
    pub(crate) appends: VecDeque<StorageAppend>,
    pub(crate) applies: VecDeque<StorageApply>,
}

/// The configuration of most tests: the defaults without pre-vote and check-quorum, which have
/// tests of their own.
pub(crate) fn plain_config(id: u64) -> Config {
    let mut config = Config::new(id, id);
    config.pre_vote = false;
    config.check_quorum = false;
    config.answer_stale_requests = false;
    config
}

impl Member {
    /// Creates a member of a group of these voters, with an empty log.
    pub(crate) fn new(id: u64, members: &[u64]) -> Self {
        Self::with(id, members, |_| ())
    }

    /// As [`new`](Self::new), with changes to the configuration.
    pub(crate) fn with(id: u64, members: &[u64], change: impl FnOnce(&mut Config)) -> Self {
        Self::of(id, voters(members), change)
    }

    /// Creates a member with any membership and an empty log.
    pub(crate) fn of(id: u64, members: ConfState, change: impl FnOnce(&mut Config)) -> Self {
        Self::on(id, MemoryStorage::with_conf_state(members), change)
    }

    /// Creates a member whose stored log has one entry for each term in `terms`, starting at
    /// index 1. The hard state has the last entry's term.
    pub(crate) fn with_log(id: u64, members: &[u64], terms: &[u64], commit: u64) -> Self {
        Self::with_log_and(id, members, terms, commit, |_| ())
    }

    pub(crate) fn with_log_and(
        id: u64,
        members: &[u64],
        terms: &[u64],
        commit: u64,
        change: impl FnOnce(&mut Config),
    ) -> Self {
        Self::on(id, Self::storage_with(members, terms, commit), change)
    }

    /// Creates a storage whose log has one entry for each term in `terms`, starting at index 1. The
    /// hard state has the last entry's term.
    pub(crate) fn storage_with(members: &[u64], terms: &[u64], commit: u64) -> MemoryStorage {
        let mut storage = MemoryStorage::with_conf_state(voters(members));
        let log: Entries = (1..).zip(terms).map(|(i, term)| builders::entry(*term, i)).collect();
        storage.append(&log).unwrap();
        let term = Term(terms.last().copied().unwrap_or_default());
        storage.set_hard_state(HardState { term, vote: None, commit: Index(commit) });
        storage
    }

    pub(crate) fn on(id: u64, storage: MemoryStorage, change: impl FnOnce(&mut Config)) -> Self {
        let mut config = plain_config(id);
        change(&mut config);
        let (synced, _) = storage.initial_state().expect("a hard state");
        // Unless the test names an applied index, the state contains the compacted entries.
        let mut start = config.clone();
        if start.applied == Index::ZERO {
            start.applied = storage.first_index().expect("a first index").prev();
        }
        let node = Node::new(&start, FaultyStorage::new(storage)).expect("a good configuration");
        Self {
            node,
            config,
            applied: Vec::new(),
            restored: Vec::new(),
            reads: Vec::new(),
            skipped: Vec::new(),
            veto: false,
            decodes: false,
            manual: false,
            ignores_must_sync: false,
            synced,
            appends: VecDeque::new(),
            applies: VecDeque::new(),
        }
    }

    /// Simulates a crash and restarts the node from its storage. The application's state is reset
    /// to empty.
    pub(crate) fn restart(&mut self) {
        let storage = self.node.storage().inner.clone();
        let config = self.config.clone();
        let Self { decodes, ignores_must_sync, .. } = *self;
        *self =
            Self { decodes, ignores_must_sync, ..Self::on(config.id, storage, |c| *c = config) };
    }

    /// Like [`restart`](Self::restart), but loses a hard state that was written without a sync.
    pub(crate) fn kill_and_restart(&mut self) {
        self.node.storage_mut().inner.set_hard_state(self.synced);
        self.restart();
    }

    /// Called after a write. `has_log` says whether it had entries or a snapshot.
    fn sync_if_needed(&mut self, must_sync: bool, has_log: bool) {
        let (stored, _) = self.node.storage().inner.initial_state().expect("a hard state");
        let has_vote = (stored.term, stored.vote) != (self.synced.term, self.synced.vote);
        let syncs = if self.ignores_must_sync { has_log || has_vote } else { must_sync };
        if syncs {
            self.synced = stored;
        }
    }

    /// Handles all Readies, and returns the messages in the order in which they are sent.
    pub(crate) fn drain(&mut self) -> Vec<Message> {
        let mut sent = Vec::new();
        while let Some(ready) = self.node.ready().expect("a Ready") {
            sent.extend(self.handle(ready));
        }
        sent
    }

    /// Takes the node's next Ready. Panics if there is none.
    pub(crate) fn take_ready(&mut self) -> Ready {
        self.node.ready().expect("no error").expect("a Ready")
    }

    /// Handles a Ready.
    pub(crate) fn handle(&mut self, mut ready: Ready) -> Vec<Message> {
        let mut sent = std::mem::take(&mut ready.messages);
        self.reads.append(&mut ready.read_states);
        if self.config.async_storage_writes {
            self.appends.extend(ready.append.take());
            self.applies.extend(ready.apply.take());
            if !self.manual {
                sent.extend(self.run_storage());
            }
            return sent;
        }
        self.node.storage_mut().inner.persist(&ready).expect("the storage accepts the Ready");
        let has_log = !ready.entries.is_empty() || ready.snapshot.is_some();
        self.sync_if_needed(ready.must_sync, has_log);
        sent.append(&mut ready.messages_after_sync);
        self.restored.extend(ready.snapshot.as_deref().cloned());
        self.apply(&ready.committed);
        self.node.advance(ready).expect("advance succeeds");
        sent
    }

    /// Applies committed entries as an application does, without advancing the Ready.
    pub(crate) fn apply(&mut self, committed: &Entries) {
        for entry in committed.iter() {
            if entry.is_conf_change() && !self.veto {
                let applied = match wire::decode_conf_change(entry) {
                    Ok(Some(change)) if self.decodes => self.node.apply_conf_change(&change.into()),
                    _ => self.node.apply_conf_change_entry(entry),
                };
                self.skipped.extend(applied.expect("no fault").skipped);
            }
            self.applied.push(entry.clone());
        }
    }

    /// Runs all queued work of the simulated append and apply threads, and returns the messages for
    /// peers.
    pub(crate) fn run_storage(&mut self) -> Vec<Message> {
        let mut sent = Vec::new();
        while !self.appends.is_empty() {
            sent.extend(self.run_append());
        }
        while !self.applies.is_empty() {
            self.run_apply();
        }
        sent
    }

    /// Runs the oldest queued write of the simulated append thread, passes the storage responses to
    /// the node, and returns the messages for peers.
    pub(crate) fn run_append(&mut self) -> Vec<Message> {
        let (sent, local) = self.write_append();
        for response in local {
            self.node.storage_response(response).expect("the node accepts the storage response");
        }
        sent
    }

    /// Runs the oldest queued write of the simulated append thread. Returns the messages for peers
    /// and the storage responses, without passing the responses to the node.
    pub(crate) fn write_append(&mut self) -> (Vec<Message>, Vec<LocalResponse>) {
        let work = self.appends.pop_front().expect("the append thread must have a queued write");
        let storage = &mut self.node.storage_mut().inner;
        if let Some(snapshot) = &work.snapshot {
            storage.apply_snapshot(Snapshot::clone(snapshot)).expect("a newer snapshot");
            self.restored.push(Snapshot::clone(snapshot));
        }
        let storage = &mut self.node.storage_mut().inner;
        storage.append(&work.entries).expect("no gap");
        if let Some(state) = work.hard_state {
            storage.set_hard_state(state);
        }
        self.sync_if_needed(work.must_sync, !work.entries.is_empty() || work.snapshot.is_some());
        let (mut sent, mut local) = (Vec::new(), Vec::new());
        for reply in work.replies {
            match reply {
                Reply::Peer(message) => sent.push(message),
                Reply::Local(response) => local.push(response),
            }
        }
        (sent, local)
    }

    /// Applies the oldest queued batch of the simulated apply thread, and passes the storage
    /// response to the node.
    pub(crate) fn run_apply(&mut self) {
        let work = self.applies.pop_front().expect("the apply thread must have a queued batch");
        self.apply(&work.entries);
        self.node.storage_response(work.reply).expect("the node accepts the storage response");
    }

    /// Makes the node campaign, and grants all its vote and pre-vote requests. The messages that
    /// the node sends are dropped.
    pub(crate) fn become_leader(&mut self) {
        self.node.campaign().unwrap();
        loop {
            let own = self.node.id();
            let requests = self.drain();
            let mut asked = false;
            for request in requests {
                let (from, term) = (request.to.get(), request.term.0);
                let grant = match request.body {
                    Body::Vote(_) => vote_response(from, own.get(), term, true),
                    Body::PreVote(_) => pre_vote_response(from, own.get(), term, true),
                    _ => continue,
                };
                asked = true;
                self.node.step(grant).unwrap();
            }
            if !asked {
                break;
            }
        }
        self.drain();
        assert_eq!(self.role(), RoleKind::Leader);
    }

    /// Calls [`become_leader`](Self::become_leader), and then makes all other members acknowledge
    /// the new leader's whole log.
    pub(crate) fn lead_all(&mut self) {
        self.become_leader();
        let members: Vec<u64> =
            self.node.status().membership.members().map(|member| member.get()).collect();
        for from in members {
            if from != self.node.id().get() {
                self.acknowledge(from);
            }
        }
        self.drain();
    }

    /// Makes member `from` acknowledge the leader's whole log.
    pub(crate) fn acknowledge(&mut self, from: u64) {
        let (own, last) = (self.node.id().get(), self.last_index());
        let term = self.term();
        self.node.step(builders::accepted(from, own, term, last)).unwrap();
    }

    pub(crate) fn tick_times(&mut self, times: u32) {
        for _ in 0..times {
            self.node.tick().unwrap();
        }
    }

    pub(crate) fn role(&self) -> RoleKind {
        self.node.soft_state().role
    }

    pub(crate) fn leader(&self) -> Option<u64> {
        self.node.soft_state().leader.map(|leader| leader.get())
    }

    pub(crate) fn term(&self) -> u64 {
        self.node.hard_state().term.0
    }

    pub(crate) fn vote(&self) -> Option<u64> {
        self.node.hard_state().vote.map(|vote| vote.get())
    }

    pub(crate) fn commit(&self) -> u64 {
        self.node.hard_state().commit.0
    }

    pub(crate) fn last_index(&self) -> u64 {
        self.node.status().last_index.0
    }

    /// The membership as text.
    pub(crate) fn members(&self) -> String {
        self.node.status().membership.to_string()
    }

    /// The leader's progress for a member, as text.
    pub(crate) fn progress_of(&self, member: u64) -> String {
        let status = self.node.status();
        let peer = status.progress.iter().find(|peer| peer.id == id(member));
        peer.map_or_else(|| "unknown".to_string(), |peer| peer.describe())
    }

    pub(crate) fn match_of(&self, member: u64) -> u64 {
        let status = self.node.status();
        let peer = status.progress.iter().find(|peer| peer.id == id(member));
        peer.expect("a member").progress.match_index().0
    }

    pub(crate) fn next_of(&self, member: u64) -> u64 {
        let status = self.node.status();
        let peer = status.progress.iter().find(|peer| peer.id == id(member));
        peer.expect("a member").progress.next_index().0
    }

    /// The payloads that the application has applied, without empty ones and membership changes.
    pub(crate) fn payloads(&self) -> Vec<String> {
        let normal = self.applied.iter().filter(|e| !e.is_conf_change() && !e.data.is_empty());
        normal.map(|entry| String::from_utf8_lossy(&entry.data).into_owned()).collect()
    }

    /// Creates a snapshot at the applied index and compacts the log up to that index.
    pub(crate) fn compact(&mut self) -> Snapshot {
        let index = self.node.status().applied;
        let members = self.node.status().membership.to_conf_state();
        let storage = &mut self.node.storage_mut().inner;
        let made = storage.create_snapshot(index, Some(members), "state").expect("something new");
        storage.compact(index).expect("something to drop");
        made
    }
}

impl Deref for Member {
    type Target = Node<FaultyStorage>;

    fn deref(&self) -> &Self::Target {
        &self.node
    }
}

impl DerefMut for Member {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.node
    }
}
