//! Snapshots of a group on this host: when one is made, what is in it, what the log may drop then,
//! and how a state is restored. Sending them is in `transfers`.
//!
//! A snapshot begins with the state that the host itself replicates. The program's state follows.

use std::collections::BTreeMap;
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;

use raftcore::progress::State as ProgressState;
use raftcore::{Body, Index, Message, Position, Snapshot, Storage, Term};
use raftcore_log::SnapshotReader;

use super::Common;
use super::apply::call;
use super::group::{Failure, Group};
use super::jobs::{Job, Source, Work};
use super::state::State;
use super::transfers::Outgoing;
use crate::codec::{Put, Take};
use crate::event::Event;
use crate::state_machine::StateMachine;

/// What an entry takes in the log besides its data.
const ENTRY_BYTES: u64 = 32;

/// The folder of a member and its number in the group.
type Member = (u64, u64);

/// What is known of a group's snapshots.
#[derive(Debug, Default)]
pub(crate) struct Snapshots {
    /// What was applied since the last one.
    entries: u64,
    bytes: u64,
    /// The size of the last one.
    last_bytes: u64,
    last: Index,
    is_saving: bool,
    /// A member needs one that is newer than the last.
    is_wanted: bool,
    retry_after: Duration,
    /// One that cannot be read is not replaced before this moment: the last one just was.
    replace_after: Duration,
    /// One that came from the leader and is stored: the state is to be restored from it.
    adopted: Option<Arc<Snapshot>>,
    /// Members that got a snapshot, and its last entry: what follows it stays in the log until they
    /// have caught up.
    held: BTreeMap<u64, Index>,
}

impl Snapshots {
    pub(super) fn count_applied(&mut self, bytes: usize) {
        self.entries += 1;
        self.bytes += bytes as u64 + ENTRY_BYTES;
    }

    pub(super) fn adopt(&mut self, snapshot: Arc<Snapshot>) {
        self.adopted = Some(snapshot);
    }
}

/// What a state machine with a durable state stores with it: whose it is, and how far it goes.
fn mark(member: Member, position: Position, state: &State) -> Vec<u8> {
    let mut mark = Vec::new();
    mark.put_u64(member.0);
    mark.put_u64(member.1);
    mark.put_u64(position.term.0);
    mark.put_u64(position.index.0);
    state.encode(&mut mark);
    mark
}

fn read_mark(mark: &[u8]) -> Option<(Member, Position, State)> {
    let mut from = Take(mark);
    let member = (from.u64()?, from.u64()?);
    let position = Position { term: Term(from.u64()?), index: Index(from.u64()?) };
    Some((member, position, State::decode(&mut from)?))
}

/// Reads the state of the host, which a snapshot begins with.
fn read_header(reader: &mut SnapshotReader) -> Result<State, Failure> {
    let mut len = [0; 4];
    reader.read_exact(&mut len).map_err(|error| error.to_string())?;
    let mut bytes = Vec::new();
    let mut header = reader.take(u64::from(u32::from_le_bytes(len)));
    header.read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    State::decode(&mut Take(&bytes)).ok_or_else(|| "a snapshot of an unknown form".to_owned())
}

impl Group {
    /// Begins with the state that was stored last: the program's own, or the snapshot's.
    pub(super) fn load_snapshot(&mut self, common: &mut Common) -> Result<(), Failure> {
        let snapshot = self.storage.snapshot().map_err(|error| error.to_string())?;
        self.snapshots.last = snapshot.index();
        let Some(machine) = &mut self.machine else { return Ok(()) };
        let stored = call(|| machine.persisted())?;
        if let Some(mark) = stored.map_err(|error| error.to_string())? {
            let (member, position, state) =
                read_mark(&mark).ok_or("the state machine returned another mark")?;
            if member != (common.life.folder as u64, self.number) {
                let reason = "the state machine has the state of another member: empty it first";
                return Err(reason.to_owned());
            }
            if position.index >= snapshot.index() {
                (self.applied, self.state) = (position, state);
                return Ok(());
            }
        }
        if snapshot.is_empty() {
            return Ok(());
        }
        self.restore(&snapshot, common)
    }

    /// Takes the state of a snapshot. The state machine does so in a job.
    fn restore(&mut self, snapshot: &Snapshot, common: &mut Common) -> Result<(), Failure> {
        let mut reader = self.storage.open_snapshot(snapshot).map_err(|e| e.to_string())?;
        self.snapshots.last_bytes = SnapshotReader::bytes(&reader);
        self.snapshots.last = snapshot.index();
        (self.snapshots.entries, self.snapshots.bytes) = (0, 0);
        self.state = read_header(&mut reader)?;
        self.applied = snapshot.position;
        self.conf_state = snapshot.conf_state.clone();
        common.have_members_changed = true;
        if let Some(machine) = self.machine.take() {
            let mark = mark((self.folder, self.number), self.applied, &self.state);
            common.jobs.push(Job(Work::Restore { group: self.id, reader, machine, mark }));
        }
        Ok(())
    }

    /// Restores the state from a snapshot that the leader has sent, once the state machine is here.
    pub(super) fn restore_adopted(&mut self, common: &mut Common) -> Result<(), Failure> {
        if self.machine.is_none() {
            return Ok(());
        }
        let Some(snapshot) = self.snapshots.adopted.take() else { return Ok(()) };
        self.proposals.on_snapshot(snapshot.term().0, &mut common.answers);
        // What is stored has a reference to the file of this folder.
        let stored = self.storage.snapshot().map_err(|error| error.to_string())?;
        self.restore(&stored, common)?;
        let what = format!("received, {} bytes", self.snapshots.last_bytes);
        common.events.push(Event::Snapshot { group: self.id, index: snapshot.index().0, what });
        Ok(())
    }

    /// Makes a snapshot when the log has grown enough since the last one.
    pub(super) fn save_if_due(&mut self, common: &mut Common) -> Result<(), Failure> {
        let options = &common.options;
        let Snapshots { entries, bytes, last_bytes, is_saving, is_wanted, retry_after, .. } =
            self.snapshots;
        let is_due = bytes >= options.snapshot_bytes.max(last_bytes)
            || entries >= options.snapshot_entries
            || (is_wanted || common.is_space_short) && entries > 0;
        if !is_due || is_saving || common.now < retry_after {
            return Ok(());
        }
        self.persist()?;
        let Some(machine) = &mut self.machine else { return Ok(()) };
        let frozen = call(|| machine.freeze())?;
        let source = match frozen {
            Some(frozen) => Source::Frozen(frozen),
            None => match self.machine.take() {
                Some(machine) => Source::Machine(machine),
                None => return Ok(()),
            },
        };
        let mut state = Vec::new();
        self.state.encode(&mut state);
        let mut header = Vec::with_capacity(state.len() + 4);
        header.put_bytes(&state);
        (self.snapshots.is_saving, self.snapshots.is_wanted) = (true, false);
        (self.snapshots.entries, self.snapshots.bytes) = (0, 0);
        common.jobs.push(Job(Work::Save {
            storage: self.storage.clone(),
            position: self.applied,
            conf_state: self.conf_state.clone(),
            header,
            source,
        }));
        Ok(())
    }

    /// Lets a state machine with a durable state store it.
    pub(super) fn persist(&mut self) -> Result<(), Failure> {
        let mark = mark((self.folder, self.number), self.applied, &self.state);
        let Some(machine) = &mut self.machine else { return Ok(()) };
        let persisted = call(|| machine.persist(&mark))?;
        if persisted.map_err(|error| format!("the state machine failed: {error}"))? {
            // A restart begins with the members after this entry.
            let stored = self.storage.set_conf_state(self.applied.index, self.conf_state.clone());
            stored.map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// A snapshot of the state is written, or could not be.
    pub(super) fn on_saved(
        &mut self,
        machine: Option<Box<dyn StateMachine>>,
        saved: Result<(Snapshot, u64), Failure>,
        common: &mut Common,
    ) {
        self.machine = self.machine.take().or(machine);
        self.snapshots.is_saving = false;
        let stored = saved.and_then(|(snapshot, bytes)| {
            let stored = self.storage.store_snapshot(&snapshot);
            stored.map(|()| (snapshot.index(), bytes)).map_err(|error| error.to_string())
        });
        let group = self.id;
        match stored {
            Ok((index, bytes)) => {
                let before = std::mem::replace(&mut self.snapshots.last, index);
                self.snapshots.last_bytes = bytes;
                self.compact(if common.is_space_short { index } else { before });
                let what = format!("made, {bytes} bytes");
                common.events.push(Event::Snapshot { group, index: index.0, what });
            }
            Err(error) => {
                self.snapshots.retry_after = common.now.saturating_add(common.options.timeout);
                self.snapshots.entries = common.options.snapshot_entries;
                common.warn(group, format!("no snapshot was made: {error}"));
            }
        }
    }

    /// Drops old entries: those before the last snapshot but one, so that a member that is a little
    /// behind needs no snapshot; and none that a member needs after its snapshot.
    fn compact(&mut self, index: Index) {
        let progress = self.node.as_ref().map(|node| node.status().progress).unwrap_or_default();
        let last = self.snapshots.last;
        self.snapshots.held.retain(|number, from| {
            let Some(peer) = progress.iter().find(|peer| peer.id.get() == *number) else {
                return false;
            };
            *from = peer.progress.match_index().max(*from);
            let is_loading = matches!(peer.progress.state(), ProgressState::Snapshot { .. });
            is_loading || *from < last && peer.progress.is_recent_active()
        });
        let index = self.snapshots.held.values().copied().fold(index, Index::min);
        // There may be nothing to drop.
        let _ = self.storage.compact(index);
    }

    /// The state machine is back from a job that restored it.
    pub(super) fn on_restored(
        &mut self,
        machine: Box<dyn StateMachine>,
        result: Result<bool, Failure>,
        common: &mut Common,
    ) -> Result<(), Failure> {
        self.machine = Some(machine);
        if result? {
            let stored = self.storage.set_conf_state(self.applied.index, self.conf_state.clone());
            stored.map_err(|error| error.to_string())?;
        }
        common.answers.extend(self.opening.take().map(|call| (call, Ok(Vec::new()))));
        Ok(())
    }

    /// The stored snapshot cannot be sent. The state is still here, so a new one replaces it.
    pub(super) fn on_unreadable_snapshot(&mut self, reason: &str, common: &mut Common) {
        if self.snapshots.is_saving || common.now < self.snapshots.replace_after {
            return;
        }
        self.snapshots.replace_after = common.now.saturating_add(common.options.timeout);
        self.snapshots.is_wanted = true;
        common.warn(self.id, format!("the snapshot cannot be read, and is made again: {reason}"));
        // A snapshot must have a later entry than the one that it replaces.
        self.propose_registration(common);
    }

    /// The node wants a snapshot sent: the message only refers to it.
    pub(super) fn send_snapshot(&mut self, host: u64, message: Message, common: &mut Common) {
        let Body::Snapshot(snapshot) = &message.body else { return };
        let (index, members) = (snapshot.index(), &snapshot.conf_state);
        let number = message.to.get();
        if !members.voters.contains(&number) && !members.learners.contains(&number) {
            // A new member takes a snapshot only if it is in it.
            self.snapshots.is_wanted = true;
            common.failed_snapshots.push((self.id, message.to));
            return;
        }
        match self.storage.open_snapshot(snapshot) {
            Ok(reader) => {
                self.snapshots.held.insert(number, index);
                let (group, identity) = (self.id, self.identity);
                common.outgoing.push(Outgoing::new(host, group, identity, message, reader));
            }
            Err(error) => {
                if index == self.snapshots.last {
                    self.on_unreadable_snapshot(&error.to_string(), common);
                }
                common.failed_snapshots.push((self.id, message.to));
            }
        }
    }
}
