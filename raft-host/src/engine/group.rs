//! One group on this host: its node, its state machine, and the order of work around a Ready.
//!
//! The parts of that work are in `apply`, `snapshots`, `members` and `founding`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use raftcore::{
    Body, ConfState, Config, Entry, Index, Message, Node, NodeId, Position, Ready, Reply, RoleKind,
    StorageApply, StorageError, Term,
};
use raftcore_log::GroupStorage;

use super::command::CommandKind;
use super::founding::Founding;
use super::frame::Frame;
use super::jobs::{Job, Work};
use super::log::NodeLog;
use super::members::CatchingUp;
use super::peers::Sender;
use super::proposals::{Proposals, Waiting};
use super::reads::Reads;
use super::snapshots::Snapshots;
use super::state::State;
use super::{Common, TICKS_PER_ELECTION};
use crate::error::{Error, ErrorKind};
use crate::event::Event;
use crate::state_machine::StateMachine;
use crate::status::{MemberStatus, Status};

/// A group on this host.
pub(crate) struct Group {
    pub(crate) id: u64,
    pub(crate) storage: GroupStorage,
    /// The founders of a group whose first start they have not all confirmed.
    pub(super) founding: Option<Founding>,
    /// `None` before the first start, and once this host has stopped here.
    pub(super) node: Option<Node<NodeLog>>,
    /// The lower half of the folder's random number.
    pub(super) folder: u64,
    /// The number of this host as a member; zero before it is one.
    pub(super) number: u64,
    /// A random number by which members know that they mean the same group.
    pub(super) identity: u64,
    /// The folder of each founder, as it was at the first start.
    pub(super) founders: BTreeMap<u64, u128>,
    /// `None` while a job has it.
    pub(super) machine: Option<Box<dyn StateMachine>>,
    /// The call that opens the group, while it waits for the state to be restored.
    pub(super) opening: Option<u64>,
    /// Since when committed entries wait because a job has it.
    waits_since: Option<Duration>,
    pub(super) state: State,
    /// The last entry that the state contains, and the membership after it.
    pub(super) applied: Position,
    pub(super) conf_state: ConfState,
    pub(super) to_apply: VecDeque<StorageApply>,
    /// What may be said after the next sync.
    replies: Vec<Reply>,
    /// Messages that only tell how far the log is committed. They wait for the next entries.
    commit_notices: Vec<Message>,
    /// Whether a job reads entries for a member that is far behind.
    is_fetching: bool,
    pub(super) proposals: Proposals,
    /// No command is proposed before this moment: the last one was not taken.
    propose_after: Duration,
    pub(super) reads: Reads,
    pub(super) snapshots: Snapshots,
    pub(super) catching_up: CatchingUp,
    /// Where members are whose addition is not applied here yet.
    routes: BTreeMap<u64, u64>,
    /// The leader and the term that were told last.
    told_leader: Option<(Option<u64>, u64)>,
    /// The voters and learners that were told last.
    pub(super) told_members: (Vec<u64>, Vec<u64>),
    /// The folders of strangers that were told.
    pub(super) warned: BTreeSet<u128>,
    /// Callers that wait until a host leads.
    pub(super) transfers: Vec<(u64, u64, Duration)>,
    pub(super) stopped: Option<String>,
}

/// Why a group cannot continue on this host.
pub(super) type Failure = String;

impl Group {
    pub(super) fn new(
        id: u64,
        storage: GroupStorage,
        machine: Box<dyn StateMachine>,
        origin: u64,
    ) -> Self {
        Self {
            id,
            folder: storage.folder().identity() as u64,
            storage,
            founding: None,
            node: None,
            number: 0,
            identity: 0,
            founders: BTreeMap::new(),
            machine: Some(machine),
            opening: None,
            waits_since: None,
            state: State::default(),
            applied: Position::default(),
            conf_state: ConfState::default(),
            to_apply: VecDeque::new(),
            replies: Vec::new(),
            commit_notices: Vec::new(),
            is_fetching: false,
            proposals: Proposals::new(origin),
            propose_after: Duration::ZERO,
            reads: Reads::new(origin),
            snapshots: Snapshots::default(),
            catching_up: CatchingUp::default(),
            routes: BTreeMap::new(),
            told_leader: None,
            told_members: Default::default(),
            warned: BTreeSet::new(),
            transfers: Vec::new(),
            stopped: None,
        }
    }

    /// Makes the node from what is stored.
    pub(super) fn start(&mut self, common: &mut Common) -> Result<(), Failure> {
        self.load_snapshot(common)?;
        let mut config = Config::new(self.number, common.random());
        config.election_timeout_ticks = TICKS_PER_ELECTION;
        config.applied = self.applied.index;
        let membership_index = self.storage.membership_index().map_err(|e| e.to_string())?;
        config.membership_index = Some(membership_index);
        config.async_storage_writes = true;
        config.max_inflight_bytes = 32 << 20;
        config.forward_proposals = false;
        // The outcome of every transfer is reported.
        config.snapshot_timeout_ticks = 0;
        let node = Node::new(&config, NodeLog::new(&self.storage)).map_err(|e| e.to_string())?;
        self.conf_state = node.status().membership.to_conf_state();
        self.node = Some(node);
        common.have_members_changed = true;
        self.bootstrap_if_new()
    }

    /// Whether there is something to do without waiting for anything.
    pub(super) fn has_work(&self) -> bool {
        let can_apply = self.machine.is_some() && !self.to_apply.is_empty();
        can_apply || self.node.as_ref().is_some_and(Node::has_ready)
    }

    pub(super) fn has_other_voters(&self) -> bool {
        self.conf_state.voters.iter().any(|number| *number != self.number)
    }

    pub(super) fn is_leader(&self) -> bool {
        self.node.as_ref().is_some_and(|node| node.soft_state().role == RoleKind::Leader)
    }

    pub(super) fn term(&self) -> u64 {
        self.node.as_ref().map_or(0, |node| node.hard_state().term.0)
    }

    /// The host that leads, as far as this one knows.
    pub(super) fn leader(&self) -> Option<u64> {
        self.host_of(self.node.as_ref()?.soft_state().leader?.get())
    }

    pub(super) fn host_of(&self, number: u64) -> Option<u64> {
        let member = self.state.members.get(&number).map(|member| member.host);
        let founder = || self.founders.contains_key(&number).then_some(number);
        member.or_else(|| self.routes.get(&number).copied()).or_else(founder)
    }

    /// A tick of the group's clock.
    pub(super) fn tick(&mut self, common: &mut Common) -> Result<(), Failure> {
        self.hand_over_if_stuck(common);
        if let Some(node) = &mut self.node {
            node.tick().map_err(|error| error.to_string())?;
            self.tick_members(common)?;
        } else {
            self.tick_founding(common)?;
        }
        let silent = self.silent_hosts(common);
        let founding = self.founding.as_ref().map(|founding| {
            founding.refusal.as_deref().unwrap_or("the group waits for its founders").to_owned()
        });
        let has_leader = self.leader().is_some();
        let explain = |kind| {
            let reason = match kind {
                _ if founding.is_some() => founding.as_deref().unwrap_or_default(),
                ErrorKind::OutcomeUnknown => "not confirmed in time",
                _ if has_leader => "the leader did not answer in time",
                _ => "no leader",
            };
            Error { silent: silent.clone(), ..Error::new(kind, reason) }
        };
        self.proposals.expire(common.now, &mut common.answers, explain);
        let retry = common.options.election_timeout / 2;
        self.reads.tick(common.now, retry, &mut common.answers, explain);
        let status = self.status(common);
        self.release_memory(&status);
        common.publish(status);
        Ok(())
    }

    /// Frees the entries that no member needs, and the buffers that a group at rest does not.
    fn release_memory(&mut self, status: &Status) {
        let lag = status.members.iter().filter_map(|member| member.lag).max().unwrap_or(0);
        self.storage.release_memory(Index(status.applied.min(status.last.saturating_sub(lag))));
        self.proposals.shrink();
        self.to_apply.shrink_to_fit();
        self.commit_notices.shrink_to_fit();
    }

    /// A leader whose state machine is busy with a snapshot for long lets another member lead.
    fn hand_over_if_stuck(&mut self, common: &Common) {
        if self.machine.is_some() || self.to_apply.is_empty() || !self.is_leader() {
            self.waits_since = None;
            return;
        }
        let since = *self.waits_since.get_or_insert(common.now);
        if common.now >= since + 2 * common.options.election_timeout {
            self.hand_over(common);
        }
    }

    /// The members that this host has not heard from for an election timeout.
    fn silent_hosts(&self, common: &Common) -> Vec<u64> {
        let since = common.now.saturating_sub(common.options.election_timeout);
        let is_silent = |host: &u64| {
            *host != common.host && common.peers.last_heard(*host).is_none_or(|last| last < since)
        };
        self.state.members.values().map(|member| member.host).filter(is_silent).collect()
    }

    /// A message of the core from another host.
    pub(super) fn on_raft(
        &mut self,
        sender: Sender,
        identity: u64,
        message: Message,
        common: &mut Common,
    ) -> Result<(), Failure> {
        if !self.is_for_this_member(identity, &message, common)? {
            return Ok(());
        }
        let from = message.from.get();
        // These are passed on in the name of others.
        let is_passed_on = matches!(message.body, Body::TransferLeader | Body::ReadIndex { .. });
        match self.state.members.get(&from) {
            // Hosts forward commands in a frame of their own, which is checked.
            _ if matches!(message.body, Body::Propose(_)) => return Ok(()),
            _ if is_passed_on => {}
            Some(member) => {
                let folder = if member.folder != 0 {
                    member.folder
                } else {
                    self.founders.get(&from).copied().unwrap_or(sender.folder)
                };
                if member.host != sender.host || folder != sender.folder {
                    self.refuse_stranger(sender, from, common);
                    return Ok(());
                }
            }
            None if from < self.state.next_member => {
                let (group, identity) = (self.id, self.identity);
                common.peers.send(sender.host, &Frame::Removed { group, identity });
                return Ok(());
            }
            None => drop(self.routes.insert(from, sender.host)),
        }
        if let Some(node) = &mut self.node {
            // What is refused is counted there, and needs no answer.
            match node.step(message) {
                Err(raftcore::Error::Faulted(fault)) => return Err(format!("{fault:?}")),
                _ => return Ok(()),
            }
        }
        Ok(())
    }

    /// Takes commands and reads to the leader, which may be this host.
    pub(super) fn propose(&mut self, common: &mut Common) -> Result<(), Failure> {
        self.proposals.forget_forwarded(self.is_leader().then(|| self.term()));
        if self.node.is_none() || common.now < self.propose_after {
            return Ok(());
        }
        if self.is_leader() {
            self.append_commands(common);
        } else if self.proposals.is_waiting()
            && let Some(leader) = self.leader()
            && common.peers.is_connected(leader)
        {
            let (group, identity, term) = (self.id, self.identity, self.term());
            while let Some(part) = self.proposals.next_to_forward(term, leader) {
                common.peers.send(leader, &Frame::Forward { group, identity, term, part });
            }
        }
        if self.reads.is_waiting()
            && let Some(node) = &mut self.node
            && node.read_index(self.reads.next_request()).is_ok()
        {
            self.reads.on_asked(common.now);
        }
        Ok(())
    }

    /// On the leader: appends what waits here and what others have forwarded.
    fn append_commands(&mut self, common: &mut Common) {
        let own = common.host;
        let refusal = if common.is_space_short { "the disk of the leader is full" } else { "" };
        while let Some(batch) = self.proposals.next_batch(common.time) {
            let Some(node) = &mut self.node else { return };
            let term = node.hard_state().term.0;
            let is_taken = refusal.is_empty() && node.propose(batch.entry.clone()).is_ok();
            if is_taken {
                self.proposals.on_appended(batch, term, own);
                continue;
            }
            let (group, identity) = (self.id, self.identity);
            for forwarded in self.proposals.on_not_appended(batch) {
                let (first, reason) = (forwarded.first, refusal.to_owned());
                let frame = Frame::NotProposed { group, identity, first, reason };
                common.peers.send(forwarded.host, &frame);
            }
            if refusal.is_empty() {
                self.propose_after = common.now + common.tick;
            } else {
                let error = Error::new(ErrorKind::NotAccepted, refusal);
                self.proposals.refuse_queue(&error, &mut common.answers);
            }
            return;
        }
    }

    /// Another host forwards commands for the leader of this term. If that is over, there is no
    /// answer: the part may have come before, by another connection, and be in the log.
    pub(super) fn on_forward(&mut self, sender: Sender, term: u64, part: bytes::Bytes) {
        if self.is_leader() && self.term() == term {
            self.proposals.on_forward(sender.host, term, part);
        }
    }

    /// The leader has not proposed what this host forwarded.
    pub(super) fn on_not_proposed(&mut self, first: u64, reason: &str, common: &mut Common) {
        self.proposals.on_not_proposed(first, reason, &mut common.answers);
        self.propose_after = common.now + common.tick;
    }

    /// Messages to a host leave by another connection than before.
    pub(super) fn on_connected(&mut self, host: u64, common: &mut Common) {
        if self.leader() == Some(host) {
            let (group, identity, term) = (self.id, self.identity, self.term());
            for part in self.proposals.to_send_again(term, host) {
                common.peers.send(host, &Frame::Forward { group, identity, term, part });
            }
        }
    }

    /// The connection to a host is gone.
    pub(super) fn on_disconnected(&mut self, host: u64) {
        let numbers = self.state.members.iter().filter(|(_, member)| member.host == host);
        for number in numbers.filter_map(|(&number, _)| NodeId::new(number)) {
            if let Some(node) = &mut self.node {
                // It can only fail on a node that has stopped, which the next call notices.
                let _ = node.report_unreachable(number);
            }
        }
    }

    /// Does what the node asks for: sends messages, and writes what is to be synced.
    pub(super) fn drain(&mut self, common: &mut Common) -> Result<(), Failure> {
        while let Some(mut ready) = self.next_ready()? {
            self.handle(&mut ready, common)?;
            if let Some(node) = &mut self.node {
                node.lend(ready);
            }
        }
        self.fetch_if_wanted(common);
        Ok(())
    }

    /// Tells the members how far the log is committed, unless new entries have said it since.
    pub(super) fn tell_commit(&mut self, common: &mut Common) {
        while let Some(notice) = self.commit_notices.pop() {
            self.send(notice, common);
        }
    }

    fn next_ready(&mut self) -> Result<Option<Ready>, Failure> {
        let Some(node) = self.node.as_mut().filter(|node| node.has_ready()) else {
            return Ok(None);
        };
        let mut ready = node.ready();
        if matches!(ready, Err(raftcore::Error::Storage(StorageError::TemporarilyUnavailable))) {
            // A new leader still applies what it found in the log at its start.
            node.storage().may_wait.set(true);
            ready = node.ready();
            node.storage().may_wait.set(false);
        }
        ready.map_err(|error| error.to_string())
    }

    /// Lets a job read what a member needs and the node could not have at once.
    fn fetch_if_wanted(&mut self, common: &mut Common) {
        let is_wanting = self.node.as_ref().is_some_and(|node| node.storage().is_wanting.take());
        if is_wanting && !self.is_fetching {
            self.is_fetching = true;
            common.jobs.push(Job(Work::Fetch { storage: self.storage.clone() }));
        }
    }

    /// A job has read it.
    pub(super) fn on_fetched(
        &mut self,
        result: Result<(), Failure>,
        common: &mut Common,
    ) -> Result<(), Failure> {
        self.is_fetching = false;
        if let Err(reason) = result {
            // The member asks again with its next heartbeat.
            common.warn(self.id, format!("entries for another member cannot be read: {reason}"));
            return Ok(());
        }
        let Some(node) = &mut self.node else { return Ok(()) };
        node.retry_appends().map_err(|error| error.to_string())
    }

    fn handle(&mut self, ready: &mut Ready, common: &mut Common) -> Result<(), Failure> {
        for message in ready.messages.drain(..) {
            if let Body::Append(append) = &message.body {
                self.commit_notices.retain(|notice| notice.to != message.to);
                if append.entries.is_empty() {
                    self.commit_notices.push(message);
                    continue;
                }
            }
            self.send(message, common);
        }
        for state in ready.read_states.drain(..) {
            self.reads.on_confirmed(&state);
        }
        if let Some(apply) = ready.apply.take() {
            // A member that forgets this commit restarts with the old members, which may be gone.
            common.needs_sync |= apply.entries.iter().any(Entry::is_conf_change);
            self.to_apply.push_back(apply);
        }
        if ready.soft_state.is_some() {
            if let Some(node) = &self.node {
                node.storage().may_wait.set(!self.is_leader());
            }
            self.tell_leader(common);
        }
        let Some(mut append) = ready.append.take() else { return Ok(()) };
        self.storage.write_append(&append).map_err(|error| error.to_string())?;
        if let Some(snapshot) = append.snapshot.take() {
            self.snapshots.adopt(snapshot);
        }
        common.needs_sync |= append.must_sync;
        self.replies.append(&mut append.replies);
        // What was written before may still wait for the disk.
        if common.needs_sync { Ok(()) } else { self.on_synced(common) }
    }

    /// Everything that was written is durable: says so to the node and to others.
    pub(super) fn on_synced(&mut self, common: &mut Common) -> Result<(), Failure> {
        for reply in std::mem::take(&mut self.replies) {
            match reply {
                Reply::Peer(message) => self.send(message, common),
                Reply::Local(response) => {
                    let Some(node) = &mut self.node else { return Ok(()) };
                    node.storage_response(response).map_err(|error| error.to_string())?;
                }
            }
        }
        Ok(())
    }

    fn send(&mut self, message: Message, common: &mut Common) {
        let Some(host) = self.host_of(message.to.get()) else { return };
        if let Body::Snapshot(_) = &message.body {
            self.send_snapshot(host, message, common);
        } else {
            common.peers.send_raft(host, self.id, self.identity, &message);
        }
    }

    /// Tells the program who leads: on the leader itself once its state is current.
    pub(super) fn tell_leader(&mut self, common: &mut Common) {
        let (host, term) = (self.leader(), self.term());
        if self.is_leader() && self.applied.term != Term(term) {
            return;
        }
        if self.told_leader != Some((host, term)) {
            self.told_leader = Some((host, term));
            common.events.push(Event::Leader { group: self.id, host, term });
        }
    }

    /// A command of the host itself, for which nobody waits.
    pub(super) fn propose_own(&mut self, kind: CommandKind, command: Vec<u8>, common: &Common) {
        let deadline = common.now.saturating_add(common.options.timeout);
        self.proposals.push(Waiting::new(0, kind, command, deadline));
    }

    /// This host cannot continue in the group.
    pub(super) fn stop(&mut self, reason: &str, common: &mut Common) {
        if self.stopped.is_some() {
            return;
        }
        self.stopped = Some(reason.to_owned());
        self.node = None;
        self.founding = None;
        self.to_apply.clear();
        self.replies.clear();
        self.commit_notices.clear();
        let error = Error::stopped(reason);
        self.proposals.fail(&error, &mut common.answers);
        self.reads.fail(&error, &mut common.answers);
        let calls = self.transfers.drain(..).map(|(call, ..)| call).chain(self.opening.take());
        common.answers.extend(calls.map(|call| (call, Err(error.clone()))));
        common.events.push(Event::Stopped { group: self.id, reason: reason.to_owned() });
        let status = self.status(common);
        common.publish(status);
    }

    /// A look at the group.
    pub(super) fn status(&self, common: &Common) -> Status {
        let node = self.node.as_ref().map(Node::status);
        let progress = |number: u64| {
            let progress = node.as_ref()?.progress.iter().find(|peer| peer.id.get() == number)?;
            Some(node.as_ref()?.last_index.since(progress.progress.match_index()))
        };
        let members = self.state.members.iter().map(|(&number, member)| MemberStatus {
            host: member.host,
            member: number,
            address: member.address.clone(),
            is_voter: self.conf_state.voters.contains(&number),
            lag: progress(number),
            last_contact: common.peers.last_heard(member.host).map(|last| common.now - last),
        });
        let last = node.as_ref().map_or(Index::ZERO, |node| node.last_index);
        Status {
            group: self.id,
            host: common.host,
            member: self.number,
            leader: self.leader(),
            term: self.term(),
            commit: node.as_ref().map_or(0, |node| node.hard_state.commit.0),
            applied: self.applied.index.0,
            last: last.0,
            commands: self.state.commands,
            members: members.collect(),
            waits_for: self.founding.as_ref().map(Founding::missing).unwrap_or_default(),
            stopped: self.stopped.clone().or_else(|| self.founding.as_ref()?.refusal.clone()),
        }
    }
}
