//! The beginning of a host's part in a group, and its end.
//!
//! A founder with an empty folder may be new, or may have lost its disk and with it its votes and
//! acknowledgements. So it does not take part before every other founder has answered that it knows
//! this host under no other folder. Each writes down the folder before it answers.
//!
//! A host that is no founder takes part when a leader sends it the log.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raftcore::{Body, ConfState, Message, NodeId, Peer, Ready, Storage};
use raftcore_log::{ErrorKind, Folder, GroupStorage};

use super::Common;
use super::frame::Frame;
use super::group::{Failure, Group};
use super::peers::Sender;
use crate::codec::{Put, Take};
use crate::event::Event;
use crate::state_machine::StateMachine;

/// The small records of a group in the log.
const MEMBER: u64 = 1;
const FOUNDERS: u64 = 2;

/// Which member of a group a host is: a small record beside the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Membership {
    pub(crate) number: u64,
    pub(crate) identity: u64,
}

impl Membership {
    fn encode(self) -> Vec<u8> {
        let mut record = Vec::new();
        record.put_u64(self.number);
        record.put_u64(self.identity);
        record
    }

    pub(crate) fn read(storage: &GroupStorage) -> Result<Option<Self>, raftcore_log::Error> {
        let records = storage.records()?;
        let record = records.iter().find(|(key, _)| *key == MEMBER);
        let mut from = Take(record.map_or(&[][..], |(_, record)| &record[..]));
        Ok(from.u64().zip(from.u64()).map(|(number, identity)| Self { number, identity }))
    }

    /// Writes it in one piece with a Ready.
    pub(crate) fn write_with(
        self,
        storage: &GroupStorage,
        ready: &Ready,
    ) -> Result<(), raftcore_log::Error> {
        storage.write_with(ready, &[(MEMBER, &self.encode())])
    }

    /// Deletes what a host has of a group, so that it can join it again.
    pub(crate) fn leave(folder: &Folder, group: u64) -> Result<(), raftcore_log::Error> {
        folder.delete_group(group)?;
        let storage = folder.create_group(group, ConfState::default())?;
        storage.write_records(&[(FOUNDERS, &[])])?;
        folder.sync()
    }
}

/// A first start that is not confirmed.
#[derive(Debug)]
pub(crate) struct Founding {
    /// The other founders that have not answered.
    missing: BTreeSet<u64>,
    next_request: Duration,
    told: usize,
    /// Why this folder cannot be a founder's. The host can still be added as a new member.
    pub(super) refusal: Option<String>,
}

impl Founding {
    pub(crate) fn missing(&self) -> Vec<u64> {
        self.missing.iter().copied().collect()
    }
}

fn encode_founders(founders: &BTreeMap<u64, u128>) -> Vec<u8> {
    let mut record = Vec::new();
    for (&host, &folder) in founders {
        record.put_u64(host);
        record.put_u128(folder);
    }
    record
}

fn decode_founders(record: &[u8]) -> BTreeMap<u64, u128> {
    let mut from = Take(record);
    std::iter::from_fn(|| Some((from.u64()?, from.u128()?))).collect()
}

fn another_folder(host: u64, group: u64) -> String {
    format!(
        "host {host} had another folder in group {group}. If its disk was lost, remove it from the \
         group and add it again"
    )
}

/// The identity of a group: founders that know each other under the same folders agree on it.
fn identity_of(founders: &BTreeMap<u64, u128>) -> u64 {
    let mut identity = 0u64;
    for (&host, &folder) in founders {
        for part in [host, folder as u64, (folder >> 64) as u64] {
            identity = super::mix(identity ^ part);
        }
    }
    identity.max(1)
}

impl Group {
    /// Opens a group that is stored, or creates it.
    pub(super) fn open(
        id: u64,
        machine: Box<dyn StateMachine>,
        common: &mut Common,
    ) -> Result<Self, Failure> {
        let text = |error: raftcore_log::Error| error.to_string();
        let storage = match common.folder.group(id) {
            Err(error) if error.kind == ErrorKind::UnknownGroup => {
                let storage = common.folder.create_group(id, ConfState::default());
                let storage = storage.map_err(text)?;
                let founders = common.options.members.keys();
                let mut founders: BTreeMap<u64, u128> = founders.map(|&host| (host, 0)).collect();
                match founders.get_mut(&common.host) {
                    Some(own) => *own = common.life.folder,
                    // It joins later.
                    None => founders.clear(),
                }
                let record = encode_founders(&founders);
                storage.write_records(&[(FOUNDERS, &record)]).map_err(text)?;
                common.folder.sync().map_err(text)?;
                storage
            }
            storage => storage.map_err(text)?,
        };
        let records: BTreeMap<_, _> = storage.records().map_err(text)?.into_iter().collect();
        let mut group = Self::new(id, storage, machine, common.random());
        if let Some(record) = records.get(&FOUNDERS) {
            group.founders = decode_founders(record);
        }
        if let Some(member) = Membership::read(&group.storage).map_err(text)? {
            (group.number, group.identity) = (member.number, member.identity);
            group.start(common)?;
        } else if !group.founders.is_empty() {
            let others = group.founders.keys().filter(|host| **host != common.host);
            let missing = others.copied().collect();
            let next_request = Duration::ZERO;
            group.founding = Some(Founding { missing, next_request, told: 0, refusal: None });
            group.found_if_confirmed(common)?;
        }
        Ok(group)
    }

    /// Writes down which member this host is, and starts. Returns whether there was space for it.
    fn begin(&mut self, number: u64, identity: u64, common: &mut Common) -> Result<bool, Failure> {
        let record = Membership { number, identity }.encode();
        let founders = encode_founders(&self.founders);
        let written = self.storage.write_records(&[(MEMBER, &record), (FOUNDERS, &founders)]);
        written.map_err(|error| error.to_string())?;
        if !common.sync_now()? {
            return Ok(false);
        }
        self.founding = None;
        (self.number, self.identity) = (number, identity);
        self.start(common)?;
        Ok(true)
    }

    fn found_if_confirmed(&mut self, common: &mut Common) -> Result<(), Failure> {
        if self.founding.as_ref().is_none_or(|founding| !founding.missing.is_empty()) {
            return Ok(());
        }
        self.begin(common.host, identity_of(&self.founders), common).map(drop)
    }

    /// The log of a new group begins with its founders.
    pub(super) fn bootstrap_if_new(&mut self) -> Result<(), Failure> {
        let Some(node) = &mut self.node else { return Ok(()) };
        let last = node.storage().last_index().map_err(|error| error.to_string())?;
        if last.0 > 0 || self.founders.is_empty() {
            return Ok(());
        }
        let founders = self.founders.keys().filter_map(|&host| NodeId::new(host));
        let peers: Vec<Peer> =
            founders.map(|id| Peer { id, context: bytes::Bytes::new() }).collect();
        node.bootstrap(&peers).map_err(|error| error.to_string())
    }

    /// Asks the founders that have not answered.
    pub(super) fn tick_founding(&mut self, common: &mut Common) -> Result<(), Failure> {
        self.found_if_confirmed(common)?;
        let Some(founding) = &mut self.founding else { return Ok(()) };
        if common.now < founding.next_request {
            return Ok(());
        }
        founding.next_request = common.now + common.options.election_timeout / 4;
        for &host in &founding.missing {
            common.peers.send(host, &Frame::Found { group: self.id });
        }
        if founding.told != founding.missing.len() {
            founding.told = founding.missing.len();
            let hosts = founding.missing();
            common.events.push(Event::WaitsForFounders { group: self.id, hosts });
        }
        Ok(())
    }

    /// Writes down the folder of a founder, unless it is known under another one: then it says so.
    fn record_founder(&mut self, sender: Sender) -> Result<String, Failure> {
        let Some(known) = self.founders.get_mut(&sender.host) else {
            return Ok(format!("host {} is no founder of group {}", sender.host, self.id));
        };
        if *known != 0 && *known != sender.folder {
            return Ok(another_folder(sender.host, self.id));
        }
        if *known == 0 {
            *known = sender.folder;
            let record = encode_founders(&self.founders);
            let written = self.storage.write_records(&[(FOUNDERS, &record)]);
            written.map_err(|error| error.to_string())?;
        }
        Ok(String::new())
    }

    /// Another founder asks whether this host knows it under another folder.
    pub(super) fn on_found(&mut self, sender: Sender, common: &mut Common) -> Result<(), Failure> {
        let member = self.state.members.get(&sender.host);
        let is_same = |folder: u128| folder == 0 || folder == sender.folder;
        let refusal = if self.applied.index.0 == 0 || member.is_some_and(|m| is_same(m.folder)) {
            self.record_founder(sender)?
        } else {
            another_folder(sender.host, self.id)
        };
        // Nothing is said before it is durable. The other one asks again.
        if common.sync_now()? {
            common.peers.send(sender.host, &Frame::Founded { group: self.id, refusal });
        }
        Ok(())
    }

    /// Another founder has answered.
    pub(super) fn on_founded(
        &mut self,
        sender: Sender,
        refusal: String,
        common: &mut Common,
    ) -> Result<(), Failure> {
        let Some(founding) = &mut self.founding else { return Ok(()) };
        if !refusal.is_empty() {
            if founding.refusal.as_ref() != Some(&refusal) {
                common.warn(self.id, refusal.clone());
                founding.refusal = Some(refusal);
            }
            return Ok(());
        }
        let reason = self.record_founder(sender)?;
        if !reason.is_empty() {
            // The other one has lost its disk since.
            common.warn(self.id, reason);
            return Ok(());
        }
        if let Some(founding) = &mut self.founding {
            founding.missing.remove(&sender.host);
        }
        self.found_if_confirmed(common)
    }

    /// Whether a message is for this host as it is a member now. The first message from a leader
    /// makes a host that is no founder a member.
    pub(super) fn is_for_this_member(
        &mut self,
        identity: u64,
        message: &Message,
        common: &mut Common,
    ) -> Result<bool, Failure> {
        let to = message.to.get();
        if self.number == to && self.identity == identity {
            return Ok(true);
        }
        let is_from_leader =
            matches!(message.body, Body::Append(_) | Body::Heartbeat(_) | Body::Snapshot(_));
        if !is_from_leader {
            return Ok(false);
        }
        if let Some(founding) = &self.founding {
            // What this host was as a founder is lost. As a new member it has another number.
            if founding.refusal.is_none() || to == common.host {
                return Ok(false);
            }
            self.founders.clear();
        }
        if self.number == 0 {
            return self.begin(to, identity, common);
        }
        if self.identity == identity && to > self.number {
            self.leave(common)?;
        }
        Ok(false)
    }

    /// A host sends in the name of a member that it is not.
    pub(super) fn refuse_stranger(&mut self, sender: Sender, member: u64, common: &mut Common) {
        let reason = format!(
            "host {} speaks as member {member} with a folder that is not its own. If its disk was \
             lost, remove it from the group and add it again",
            sender.host
        );
        if self.warned.insert(sender.folder) {
            common.warn(self.id, reason);
        }
    }

    /// This host was removed: what it has of the group is deleted, so that it can be added again.
    pub(super) fn leave(&mut self, common: &mut Common) -> Result<(), Failure> {
        match Membership::leave(&common.folder, self.id) {
            Ok(()) => {}
            // It becomes durable when there is space. If not, the next start is told again.
            Err(error) if error.kind == ErrorKind::Full => common.needs_sync = true,
            Err(error) => return Err(error.to_string()),
        }
        Err("this host was removed from the group. To join it again, add it and restart it".into())
    }
}
