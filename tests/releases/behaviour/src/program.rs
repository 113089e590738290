//! A simulated application around one node: it handles Readies, saves its applied index, takes
//! snapshots, and restarts the node.
//!
//! The simulated application handles each Ready in the documented order. The module `plan` decides
//! when the application takes a step, and adds out-of-order calls.

use std::collections::VecDeque;

use fastrand::Rng;
use raftcore::{ConfChangeV2, ConfState, Entry, wire};

use crate::arguments::{self, VETO};
use crate::call::{
    Answer, Call, Encoded, NOTHING_TO_DO, NodeCall, Setting, Status, StorageCall, Stored,
};
use crate::pair::{End, Pair};
use crate::random::Choices;
use crate::versions::Version;

/// The state that all simulated applications share while one seed is tested.
pub struct World<'a> {
    pub pair: Pair<'a>,
    pub random: Rng,
    pub options: Vec<Setting>,
    /// Whether the application proposes membership changes as bytes that it has encoded itself. The
    /// log entry of such a change does not record the previous membership.
    pub encodes_changes: bool,
    /// The messages in flight, each with the id of its sender.
    pub network: VecDeque<(u64, Encoded)>,
}

/// When a simulated application writes its membership to the storage.
#[derive(Clone, Copy, PartialEq)]
enum StoresMembers {
    Never,
    AtEachChange,
    AtCheckpoints,
}

/// The next step in the handling of a Ready.
#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Take,
    Persist,
    Apply,
    Finish,
}

pub struct Program {
    pub id: u64,
    /// The node's status, or `None` while the node is stopped.
    pub status: Option<Status>,
    pub stored: Stored,
    stores_members: StoresMembers,
    applies_by_entry: bool,
    /// Whether the application passes no membership to `create_snapshot`, so that the storage
    /// derives it.
    omits_members: bool,
    /// The last applied index, and the membership after it.
    applied: (u64, ConfState),
    /// The applied index that survives a restart.
    checkpoint: u64,
    /// The log index that the application passed when it last stored its membership.
    members_index: Option<u64>,
    stage: Stage,
    unwritten: usize,
    waiting_for_sync: Vec<Encoded>,
    committed: VecDeque<Entry>,
}

impl Program {
    pub fn new(world: &mut World<'_>, id: u64, members: ConfState) -> Result<Self, End> {
        use StoresMembers::*;
        let mut program = Self {
            id,
            status: None,
            stored: Stored::default(),
            stores_members: world.random.pick(&[Never, AtEachChange, AtCheckpoints]),
            applies_by_entry: world.random.one_in(2),
            omits_members: world.random.one_in(5),
            applied: (0, members.clone()),
            checkpoint: 0,
            members_index: None,
            stage: Stage::Take,
            unwritten: 0,
            waiting_for_sync: Vec::new(),
            committed: VecDeque::new(),
        };
        program.call(world, Call::NewStorage(members))?;
        Ok(program)
    }

    pub fn leads(&self) -> bool {
        self.status.as_ref().is_some_and(|status| status.leader == self.id)
    }

    /// Makes a call on the node, and queues the follow-up work from the result, such as messages to
    /// send.
    pub fn call(&mut self, world: &mut World<'_>, call: Call) -> Result<Answer, End> {
        let is_persist = matches!(call, Call::Node(NodeCall::Persist));
        let mut answer = world.pair.call(self.id, call)?;
        self.status = answer.status.take();
        if let Some(stored) = answer.stored.take() {
            self.stored = stored;
        }
        for sent in answer.sent.drain(..) {
            if sent.waits_for_sync {
                self.waiting_for_sync.push(sent.message);
            } else {
                world.network.push_back((self.id, sent.message));
            }
        }
        if let Some(ready) = answer.ready.take() {
            self.stage = Stage::Persist;
            self.unwritten += usize::from(ready.has_append_work || !is_async(world));
            if let Some(snapshot) = ready.snapshot {
                world.pair.count("snapshots restored");
                self.applied = (snapshot.index().0, snapshot.conf_state);
                self.members_index = None;
            }
            self.committed.extend(ready.committed);
        }
        if is_persist {
            self.unwritten = self.unwritten.saturating_sub(1);
            world.network.extend(self.waiting_for_sync.drain(..).map(|sent| (self.id, sent)));
        }
        Ok(answer)
    }

    pub fn on_node(&mut self, world: &mut World<'_>, call: NodeCall) -> Result<Answer, End> {
        if self.status.is_none() {
            return Ok(Answer { result: NOTHING_TO_DO.into(), ..Answer::default() });
        }
        self.call(world, Call::Node(call))
    }

    pub fn on_storage(&mut self, world: &mut World<'_>, call: StorageCall) -> Result<bool, End> {
        Ok(!self.call(world, Call::Storage(call))?.result.starts_with("Err"))
    }

    pub fn start(&mut self, world: &mut World<'_>) -> Result<(), End> {
        let random = &mut world.random;
        let mut options = world.options.clone();
        let marks = arguments::marks(&self.stored);
        let applied = match random.u64(..8) {
            0 => 0,
            1 => random.near(&marks),
            _ => self.checkpoint.max(self.stored.snapshot.index().0),
        };
        options.push(Setting::Applied(applied));
        if world.pair.comparison.old != Version::V0_1_0 && random.one_in(3) {
            let index =
                if random.one_in(5) { Some(random.near(&marks)) } else { self.members_index };
            options.extend(index.map(Setting::MembershipIndex));
        }
        if random.one_in(30) {
            options.push(arguments::extreme_option(random));
        }
        let id = if random.one_in(60) { random.pick(&[0, u64::MAX - 1]) } else { self.id };
        (self.stage, self.unwritten) = (Stage::Take, 0);
        self.waiting_for_sync.clear();
        self.committed.clear();
        let seed = random.u64(..1000);
        self.call(world, Call::Start { id, seed, options })?;
        if let Some(status) = &self.status {
            self.applied = (status.applied, status.members.clone());
            if applied > self.stored.snapshot.index().0 {
                world.pair.count("restarts with applied");
            }
        }
        Ok(())
    }

    /// Runs the next `Stage` of handling a Ready, such as taking or persisting it.
    pub fn work(&mut self, world: &mut World<'_>) -> Result<(), End> {
        match self.stage {
            Stage::Take => drop(self.on_node(world, NodeCall::Ready)?),
            Stage::Persist => {
                for _ in 0..self.unwritten {
                    self.on_node(world, NodeCall::Persist)?;
                }
                self.stage = Stage::Apply;
            }
            Stage::Apply => {
                while let Some(entry) = self.committed.pop_front() {
                    self.apply(world, entry)?;
                }
                self.stage = Stage::Finish;
            }
            Stage::Finish => {
                self.stage = Stage::Take;
                if !is_async(world) {
                    return self.on_node(world, NodeCall::Advance).map(drop);
                }
                for call in [NodeCall::Appended, NodeCall::Applied] {
                    while self.on_node(world, call.clone())?.result != NOTHING_TO_DO {}
                }
            }
        }
        Ok(())
    }

    /// Handles Readies until none is left. The loop is bounded, because a node with a misused
    /// storage may produce Readies endlessly.
    pub fn drain(&mut self, world: &mut World<'_>) -> Result<(), End> {
        for _ in 0..24 {
            match &self.status {
                Some(status) if status.has_ready || self.stage != Stage::Take => {
                    self.work(world)?
                }
                _ => break,
            }
        }
        Ok(())
    }

    fn apply(&mut self, world: &mut World<'_>, entry: Entry) -> Result<(), End> {
        let index = entry.index.0;
        if index <= self.applied.0 {
            return Ok(());
        }
        self.applied.0 = index;
        if !entry.is_conf_change() {
            return Ok(());
        }
        let change = wire::decode_conf_change(&entry).ok().flatten().map(ConfChangeV2::from);
        if change.as_ref().is_some_and(|change| change.context == VETO) {
            world.pair.count("vetoes");
        } else {
            let call = if self.applies_by_entry || change.is_none() {
                NodeCall::ApplyChangeEntry(entry)
            } else {
                NodeCall::ApplyChange(entry)
            };
            let has_led = self.leads();
            let Some(members) = self.on_node(world, call)?.members else { return Ok(()) };
            let is_chosen = |option: &Setting| matches!(option, Setting::StepDownOnRemoval(_));
            if has_led && !self.leads() && !world.options.iter().any(is_chosen) {
                world.pair.count("removed leaders that step down by default");
            }
            world.pair.count("membership changes");
            self.applied.1 = members;
        }
        if self.stores_members == StoresMembers::AtEachChange {
            self.store_members(world)?;
        }
        Ok(())
    }

    fn store_members(&mut self, world: &mut World<'_>) -> Result<(), End> {
        let (index, members) = self.applied.clone();
        self.members_index = Some(index);
        self.on_storage(world, StorageCall::SetConfState { index, members }).map(drop)
    }

    pub fn make_checkpoint(&mut self, world: &mut World<'_>) -> Result<(), End> {
        if self.stage != Stage::Take {
            return Ok(());
        }
        self.checkpoint = self.applied.0;
        if self.stores_members == StoresMembers::AtCheckpoints {
            self.store_members(world)?;
        }
        Ok(())
    }

    /// Creates a snapshot at the applied index, and usually compacts the entries that it covers.
    pub fn compact(&mut self, world: &mut World<'_>) -> Result<(), End> {
        if self.stage != Stage::Take {
            return Ok(());
        }
        let (index, members) = self.applied.clone();
        let members = (!self.omits_members).then_some(members);
        if self.on_storage(world, StorageCall::CreateSnapshot { index, members })? {
            self.members_index = None;
        }
        let kept = world.random.pick(&[0, 0, 0, 1, 3, u64::MAX]);
        if self.on_storage(world, StorageCall::Compact(index.saturating_sub(kept)))? {
            world.pair.count("compactions");
        }
        Ok(())
    }
}

fn is_async(world: &World<'_>) -> bool {
    world.options.contains(&Setting::AsyncStorageWrites(true))
}
