//! Three nodes on three disks that lose power: applied entries are never lost, and all members
//! apply the same entries.

use std::sync::Arc;

use fastrand::Rng;
use raftcore::{
    ConfState, Config, Entries, Message, Node, Reply, RoleKind, StorageAppend, StorageApply,
};
use raftcore_log::{Folder, GroupStorage, Options, PowerLoss, SimDisk};

use crate::support::small_options;

const MEMBERS: u64 = 3;

struct Member {
    disk: SimDisk,
    /// `None` while the member has no power.
    node: Option<Node<GroupStorage>>,
}

struct Cluster {
    members: Vec<Member>,
    messages: Vec<Message>,
    /// For each log index, the entry data seen by the member that applied that index first.
    applied: Vec<Vec<u8>>,
    random: Rng,
}

fn options(seed: u64) -> Options {
    let mut options = small_options();
    options.blocking_reads = seed.is_multiple_of(2);
    options
}

const fn is_async(seed: u64) -> bool {
    seed.is_multiple_of(3)
}

impl Cluster {
    fn new(seed: u64) -> Self {
        let disk = |id| SimDisk::new(seed * 10 + id);
        let member = |id| Member { disk: disk(id), node: None };
        let members = (1..=MEMBERS).map(member).collect();
        Self { members, messages: Vec::new(), applied: Vec::new(), random: Rng::with_seed(seed) }
    }

    fn start(&mut self, place: usize, seed: u64) -> Option<()> {
        let folder = Folder::open_on(Arc::new(self.members[place].disk.clone()), &options(seed));
        let folder = folder.ok()?;
        let storage = match folder.group(1) {
            Ok(storage) => storage,
            Err(_) => {
                let members = ConfState::with_voters(1..=MEMBERS);
                let storage = folder.create_group(1, members).ok()?;
                folder.sync().ok()?;
                storage
            }
        };
        let id = place as u64 + 1;
        let mut config = Config::new(id, self.random.u64(..));
        config.async_storage_writes = is_async(seed);
        self.members[place].node = Some(Node::new(&config, storage).unwrap());
        Some(())
    }

    /// Handles a node's Readies. Returns `None` if its disk lost power meanwhile.
    fn handle(&mut self, place: usize, is_async: bool) -> Option<()> {
        loop {
            let node = self.members[place].node.as_mut()?;
            let storage = node.storage().clone();
            let mut ready = match node.ready() {
                Ok(Some(ready)) => ready,
                Ok(None) => return Some(()),
                // The committed entries are not cached and must be fetched from disk.
                Err(_) => {
                    storage.folder().fetch().ok()?;
                    node.ready().ok()??
                }
            };
            self.messages.append(&mut ready.messages);
            if is_async {
                self.work(place, &storage, ready.append.take(), ready.apply.take())?;
                continue;
            }
            storage.persist(&ready).ok()?;
            self.messages.append(&mut ready.messages_after_sync);
            self.apply(&ready.committed);
            self.members[place].node.as_mut()?.advance(ready).unwrap();
        }
    }

    /// Does the work of a node's append thread and apply thread.
    fn work(
        &mut self,
        place: usize,
        storage: &GroupStorage,
        append: Option<StorageAppend>,
        apply: Option<StorageApply>,
    ) -> Option<()> {
        let mut replies = Vec::new();
        if let Some(append) = append {
            storage.write_append(&append).ok()?;
            storage.folder().sync().ok()?;
            replies = append.replies;
        }
        if let Some(apply) = apply {
            self.apply(&apply.entries);
            replies.push(Reply::Local(apply.reply));
        }
        let node = self.members[place].node.as_mut()?;
        for reply in replies {
            match reply {
                Reply::Peer(message) => self.messages.push(message),
                Reply::Local(response) => node.storage_response(response).unwrap(),
            }
        }
        Some(())
    }

    fn apply(&mut self, committed: &Entries) {
        for entry in committed.iter() {
            let place = entry.index.0 as usize - 1;
            match self.applied.get(place) {
                Some(data) => assert_eq!(data, &entry.data, "entry {}", entry.index),
                None => {
                    assert_eq!(
                        self.applied.len(),
                        place,
                        "a committed entry was skipped during apply"
                    );
                    self.applied.push(entry.data.to_vec());
                }
            }
        }
    }

    fn step(&mut self, seed: u64) {
        let place = self.random.u64(..MEMBERS) as usize;
        if self.members[place].node.is_none() {
            if self.random.u64(..10) == 0 {
                let disk = self.members[place].disk.restart(PowerLoss::WholeSectors);
                self.members[place].disk = disk;
                self.start(place, seed).expect("there is power");
            }
            return;
        }
        if self.random.u64(..150) == 0 {
            let disk = &self.members[place].disk;
            disk.fail_power_at(disk.operations() + 1 + seed % 3);
        }
        let is_received = self.random.u64(..4) > 0 && !self.messages.is_empty();
        let propose = self.random.u64(..10) == 0;
        let message = is_received.then(|| {
            let at = self.random.u64(..self.messages.len() as u64) as usize;
            self.messages.swap_remove(at)
        });
        let place = message.as_ref().map_or(place, |message| message.to.get() as usize - 1);
        let number = self.random.u64(..1 << 30);
        let Some(node) = &mut self.members[place].node else { return };
        // Ignore rejected messages: this test checks only what is stored.
        match message {
            Some(message) => drop(node.step(message)),
            None if propose && node.soft_state().role == RoleKind::Leader => {
                drop(node.propose(number.to_string().repeat(20)));
            }
            None => drop(node.tick()),
        }
        if self.handle(place, is_async(seed)).is_none() {
            self.members[place].node = None;
        }
    }
}

#[test]
fn applied_entries_survive_power_losses_of_the_members() {
    let (mut applied, mut restarts) = (0, 0);
    for seed in 0..12 {
        let mut cluster = Cluster::new(seed);
        for place in 0..MEMBERS as usize {
            cluster.start(place, seed).unwrap();
        }
        for _ in 0..4000 {
            let before = cluster.members.iter().filter(|member| member.node.is_none()).count();
            cluster.step(seed);
            let after = cluster.members.iter().filter(|member| member.node.is_none()).count();
            restarts += usize::from(after < before);
        }
        applied += cluster.applied.len();
    }
    assert!(applied > 400 && restarts > 20, "{applied} applied, {restarts} restarts");
}
