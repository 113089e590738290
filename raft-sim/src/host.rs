//! One node with its application: the state that a crash loses, and how the node restarts.

use std::collections::VecDeque;

use raftcore::{
    ConfChange, ConfState, Config, Entries, Index, Node, NodeId, Peer, Position, Ready, Snapshot,
    Status, Storage, StorageAppend, StorageApply, Term,
};

use crate::check::Verdict;
use crate::check::{contract, durability};
use crate::client::Machine;
use crate::cluster::World;
use crate::disk::Disk;
use crate::random::Random;
use crate::sabotage::Sabotage;
use crate::swarm::{Changes, Founding};

/// The next step of the application's loop. A crash can come between any two steps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Stage {
    #[default]
    Idle,
    Send,
    Write,
    Sync,
    SendAfterSync,
    Apply,
    Advance,
}

/// The append thread's next step on its oldest pending write.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum AppendStage {
    #[default]
    Write,
    Sync,
    Reply(usize),
}

/// One simulated machine: a member's node, which may be running or down, and its disk.
pub(crate) struct Host {
    pub(crate) slot: usize,
    pub(crate) id: NodeId,
    pub(crate) config: Config,
    pub(crate) period: u64,
    pub(crate) random: Random,
    /// How many times the node has crashed. It distinguishes the node's events from those before a
    /// restart.
    pub(crate) life: u32,
    pub(crate) node: Option<Node<Disk>>,
    /// The disk while the node is down. `None` before its first start.
    pub(crate) disk: Option<Disk>,
    /// Whether the node is one of the group's initial members.
    pub(crate) founds: bool,
    pub(crate) paused_until: u64,
    /// The time of the latest proposal to add this node to the group again after a removal.
    pub(crate) back_since: u64,
    /// The number of ticks since the node's last start.
    pub(crate) ticks: u64,
    /// The node's status after the latest call on it.
    pub(crate) status: Option<Status>,
    pub(crate) machine: Machine,
    pub(crate) applied: u64,
    pub(crate) conf_state: ConfState,
    pub(crate) last_snapshot: u64,
    /// Whether `conf_state` is out of date until the application restores a received snapshot. The
    /// node can receive a snapshot while an older membership change still waits to be applied.
    /// Applying that change then returns the snapshot's membership. So the application does not
    /// know the membership at the change's index, and must not save its state until the restore.
    pub(crate) overtaken: bool,
    pub(crate) stage: Stage,
    pub(crate) ready: Option<Ready>,
    /// How many entries of the current batch are applied.
    pub(crate) apply_at: usize,
    pub(crate) loop_queued: bool,
    pub(crate) append_work: VecDeque<StorageAppend>,
    pub(crate) append_stage: AppendStage,
    pub(crate) append_queued: bool,
    pub(crate) apply_work: VecDeque<StorageApply>,
    pub(crate) apply_queued: bool,
    /// The reads that wait for this node to apply their read index, as (read index, client, request
    /// number).
    pub(crate) waiting_reads: Vec<(u64, usize, u32)>,
}

impl Host {
    pub(crate) fn new(slot: usize, config: Config, period: u64, random: Random) -> Self {
        let id = NodeId::new(slot as u64 + 1).unwrap_or(raftcore_first_id());
        Self {
            slot,
            id,
            config,
            period,
            random,
            life: 0,
            node: None,
            disk: None,
            founds: false,
            paused_until: 0,
            back_since: 0,
            ticks: 0,
            status: None,
            machine: Machine::default(),
            applied: 0,
            conf_state: ConfState::default(),
            last_snapshot: 0,
            overtaken: false,
            stage: Stage::Idle,
            ready: None,
            apply_at: 0,
            loop_queued: false,
            append_work: VecDeque::new(),
            append_stage: AppendStage::Write,
            append_queued: false,
            apply_work: VecDeque::new(),
            apply_queued: false,
            waiting_reads: Vec::new(),
        }
    }

    /// The node's disk, whether the node is running or not.
    pub(crate) fn disk(&self) -> Option<&Disk> {
        self.node.as_ref().map(Node::storage).or(self.disk.as_ref())
    }

    pub(crate) fn disk_mut(&mut self) -> Option<&mut Disk> {
        match &mut self.node {
            Some(node) => Some(node.storage_mut()),
            None => self.disk.as_mut(),
        }
    }

    pub(crate) fn is_up(&self) -> bool {
        self.node.is_some()
    }

    pub(crate) fn leads(&self) -> bool {
        self.status.as_ref().is_some_and(|s| s.soft_state.role == raftcore::RoleKind::Leader)
    }

    /// Names the work that a crash would interrupt now, such as "crash_before_sync". The Ready
    /// loop, the append thread and the apply thread each give at most one name. The simulation
    /// counts these names, to show which crash points it has exercised.
    fn interrupted(&self) -> impl Iterator<Item = &'static str> + use<> {
        let in_loop = match self.stage {
            Stage::Idle => None,
            Stage::Send => Some("crash_before_send"),
            Stage::Write => Some("crash_before_write"),
            Stage::Sync => Some("crash_before_sync"),
            Stage::SendAfterSync => Some("crash_before_send_after_sync"),
            Stage::Apply if self.apply_at > 0 => Some("crash_inside_apply"),
            Stage::Apply => Some("crash_before_apply"),
            Stage::Advance => Some("crash_before_advance"),
        };
        let in_thread = match self.append_stage {
            _ if self.append_work.is_empty() => None,
            AppendStage::Write => Some("crash_before_append_thread_writes"),
            AppendStage::Sync => Some("crash_before_append_thread_syncs"),
            AppendStage::Reply(_) => Some("crash_before_append_thread_replies"),
        };
        let applies = (!self.apply_work.is_empty()).then_some("crash_before_apply_thread_replies");
        in_loop.into_iter().chain(in_thread).chain(applies)
    }

    /// Discards all in-memory state, as a crash does.
    fn forget(&mut self) {
        self.status = None;
        self.overtaken = false;
        (self.stage, self.ready, self.apply_at) = (Stage::Idle, None, 0);
        self.append_work.clear();
        self.apply_work.clear();
        self.append_stage = AppendStage::Write;
        (self.loop_queued, self.append_queued, self.apply_queued) = (false, false, false);
        self.waiting_reads.clear();
        self.paused_until = 0;
        self.ticks = 0;
        self.life += 1;
    }
}

/// Returns node id 1.
fn raftcore_first_id() -> NodeId {
    NodeId::new(1).unwrap_or_else(|| unreachable!("1 is a valid node id"))
}

impl World {
    /// Crashes the node. Its disk may lose unsynced data.
    pub(crate) fn crash(&mut self, slot: usize) {
        let sabotage = self.plan.sabotage;
        let host = &mut self.hosts[slot];
        let Some(mut node) = host.node.take() else { return };
        let mut disk = std::mem::take(node.storage_mut());
        let verdict = disk.crash(&mut host.random);
        if sabotage == Sabotage::ForgetVote {
            disk.forget_vote();
        }
        for branch in host.interrupted() {
            self.summary.count(branch);
        }
        if let Ok(lost) = verdict
            && lost.batches > 0
        {
            self.summary.count("crash_lost_writes");
        }
        host.disk = Some(disk);
        host.forget();
        self.trace(slot, || "crashes".into());
        self.summary.count("crashes");
    }

    /// Starts the node from its disk.
    pub(crate) fn boot(&mut self, slot: usize) {
        if self.hosts[slot].is_up() {
            return;
        }
        let verdict = self.try_boot(slot);
        self.note(verdict);
        self.wake(slot);
    }

    fn try_boot(&mut self, slot: usize) -> Verdict {
        let keeps_state = self.plan.keeps_state;
        let (first_disk, founder_list) = (self.first_disk(slot), self.founder_list());
        let host = &mut self.hosts[slot];
        let mut disk = host.disk.take().unwrap_or(first_disk);
        (disk.full_until, disk.stalled_until) = (0, 0);
        disk.keeps_tails = self.plan.sabotage == Sabotage::KeepTails;
        if self.plan.uses_log {
            disk.use_log(self.plan.seed);
        }
        let (applied, machine, mut conf_state) = disk.recover(keeps_state);
        let applies_list =
            self.plan.founding == Founding::AppliedList && host.founds && applied == 0;
        if applies_list {
            conf_state = founder_list;
        }
        host.config.applied = Index(applied);
        host.config.seed = host.random.next();
        // If `membership_index` is not set, the node derives it by comparing the stored membership
        // with the membership changes in the log. That works only if every such change took effect.
        // So set `membership_index` whenever a change may have been rejected or skipped.
        let all_took_effect = self.plan.changes == Changes::ByCore && !self.plan.hostile;
        let names_index = !all_took_effect || host.config.seed.is_multiple_of(2);
        host.config.membership_index = names_index.then_some(Index(applied));
        let stored = disk.durable_hard_state();
        let (first, entries) = (disk.first_index().unwrap_or_default(), disk.durable_entries());
        let snapshot = disk.durable_snapshot().position;
        if host.random.chance(100) {
            // Simulate a read error at startup: creating the node fails, and the program tries
            // again.
            let broken = disk.clone();
            broken.reads_fail.set(true);
            contract::on_start_unread(host.id, &Node::new(&host.config, broken))?;
        }
        let is_new = host.founds && entries.is_empty() && stored.is_empty() && first.0 == 1;
        self.recorder.on_boot(&host.config, &disk, &conf_state);
        let made = Node::new(&host.config, disk);
        contract::on_start(host.id, &made)?;
        let Ok(mut node) = made else { return Ok(()) };
        let peers = match self.plan.founding {
            Founding::Bootstrap if is_new => &self.founders[..],
            Founding::StoredListAndBootstrap if is_new => &self.founders[..1],
            _ => &[],
        };
        if !peers.is_empty() {
            self.recorder.on_bootstrap(slot, peers);
            contract::on_bootstrap(host.id, &node.bootstrap(peers))?;
        }
        for founder in conf_state.voters.iter().filter(|_| applies_list) {
            let change = ConfChange { node: *founder, ..ConfChange::default() }.into();
            contract::on_bootstrap(host.id, &node.apply_conf_change(&change).map(drop))?;
        }
        let status = node.status();
        (host.machine, host.applied, host.conf_state) = (machine, applied, conf_state);
        host.last_snapshot = snapshot.index.0;
        let (loaded, membership) = (node.hard_state(), status.membership.clone());
        host.status = Some(status);
        host.node = Some(node);
        let (id, life, delay) = (host.id, host.life, host.random.below(host.period));
        self.trace(slot, || format!("starts at {applied}, log {first}.."));
        self.push(delay, crate::cluster::Event::Tick { slot, life });
        self.summary.count("starts");
        self.invariants.lease.on_restart(slot);
        self.invariants.acknowledgements.on_restart(slot);
        self.invariants.progress.on_restart(slot);
        self.invariants.log.on_restart(slot, first.0, &entries, applied)?;
        if is_new {
            return Ok(());
        }
        durability::on_restart(id, &stored, &loaded)?;
        self.invariants.membership.on_state(id, applied, &membership)
    }

    /// Creates the disk for a node's first start. Depending on the plan, the disk is empty, or has
    /// the group's initial snapshot or the list of initial members.
    fn first_disk(&self, slot: usize) -> Disk {
        let founds = self.hosts[slot].founds;
        match self.plan.founding {
            Founding::Snapshot(index) if founds => Disk::with_snapshot(&self.first_snapshot(index)),
            Founding::StoredList | Founding::StoredListAndBootstrap if founds => {
                Disk::with_conf_state(self.founder_list())
            }
            Founding::StoredListEverywhere => Disk::with_conf_state(self.founder_list()),
            _ => Disk::default(),
        }
    }

    pub(crate) fn founder_list(&self) -> ConfState {
        ConfState::with_voters(self.founders.iter().map(|peer| peer.id.get()))
    }

    pub(crate) fn first_snapshot(&self, index: u64) -> Snapshot {
        Snapshot {
            position: Position { term: Term(1), index: Index(index) },
            conf_state: self.founder_list(),
            data: Machine::default().encode(),
        }
    }
}

/// Returns the list of the group's initial members. Every initial member uses the same list.
pub(crate) fn founders(count: usize) -> Vec<Peer> {
    let id = |slot: usize| NodeId::new(slot as u64 + 1);
    (0..count).filter_map(id).map(|id| Peer { id, context: bytes::Bytes::new() }).collect()
}

/// Formats the index range of the entries, for a trace.
pub(crate) fn range_of(entries: &Entries) -> String {
    match (entries.first(), entries.last()) {
        (Some(first), Some(last)) => format!("{}..{}", first.position(), last.position()),
        _ => "nothing".into(),
    }
}
