//! Builds a [`Ready`](crate::Ready) from the node's pending work, and checks that the application
//! has persisted it.

use super::{Node, ReadyState};
use crate::core::Core;
use crate::entry::Entry;
use crate::error::{Error, Misuse, StorageError};
use crate::ids::{Index, Position, Term};
use crate::log::Storage;
use crate::message::Message;
use crate::pending::Pending;
use crate::ready::{Ready, ReadyContents};

/// What the node remembers about the outstanding Ready: the writes to check and the state changes
/// to make when the application calls `advance`.
#[derive(Debug, Default)]
pub(super) struct Outstanding {
    /// The term in which the Ready was created.
    term: Term,
    /// The last entry that must be in the storage before `advance`; index zero if the whole log was
    /// already durable.
    written: Position,
    /// The snapshot that must be in the storage before `advance`. It is rare, so it is boxed to
    /// keep the node small.
    snapshot: Option<Box<Position>>,
    /// The number of bytes to subtract from the leader's `uncommitted_bytes` counter once this
    /// Ready's committed entries are applied.
    uncommitted_bytes: u64,
    /// This node's messages to itself, such as its own vote. They are handled when the Ready is
    /// advanced.
    own_messages: Vec<Message>,
    /// The Ready that the application passed to an `advance` call that failed. It is still
    /// outstanding, and the next `ready` call returns it.
    pub(super) returned: Option<Ready>,
}

impl<S: Storage> Node<S> {
    /// Whether a Ready would be non-empty, as far as is known without reading the storage.
    pub(super) fn has_pending(&self) -> bool {
        let Core { pending, log, .. } = &self.raft.core;
        *pending != Pending::NOTHING || log.has_next_unstable() || log.has_next_committed()
    }

    /// Checks that every state change has set its `Pending` flag.
    #[cfg(debug_assertions)]
    pub(super) fn check_pending(&self) {
        let pending = self.raft.core.pending;
        let (now, last) = (self.raft.core.hard_state(), self.last_hard_state);
        let has_voted = (now.term, now.vote) != (last.term, last.vote);
        assert_eq!(pending.has(Pending::VOTE), has_voted);
        assert_eq!(pending.has(Pending::COMMIT), now.commit != last.commit);
        assert!(pending.has(Pending::SOFT_STATE) || self.raft.soft_state() == self.last_soft_state);
    }

    /// Moves all pending work into an empty Ready. Returns whether there was any.
    pub(super) fn fill(&mut self, ready: &mut ReadyContents) -> Result<bool, Error> {
        if self.raft.core.log.has_next_committed() {
            // Reading the committed entries is the only step that can fail, so it comes first.
            ready.committed = self.raft.core.log.take_committed()?;
            self.outstanding.uncommitted_bytes = self.raft.uncommitted_bytes_of(&ready.committed);
            if self.raft.core.founding.joiner().is_some() {
                self.raft.on_handed_out_to_joiner(&ready.committed);
            }
        }
        if self.raft.core.log.has_next_unstable() {
            ready.entries = self.raft.core.log.take_unstable();
        }
        if self.raft.core.pending.has(Pending::COALESCED) {
            self.raft.send_pending();
        }
        let core = &mut self.raft.core;
        let pending = std::mem::take(&mut core.pending);
        if !core.messages.is_empty() {
            std::mem::swap(&mut ready.messages, &mut core.messages);
        }
        if !core.messages_after_sync.is_empty() {
            std::mem::swap(&mut ready.messages_after_sync, &mut core.messages_after_sync);
        }
        if pending.has(Pending::READS) {
            std::mem::swap(&mut ready.read_states, &mut core.read_states);
        }
        if pending.has(Pending::VOTE) || pending.has(Pending::COMMIT) {
            ready.hard_state = Some(core.hard_state());
            #[cfg(debug_assertions)]
            (self.last_hard_state = core.hard_state());
        }
        // Sync for new entries and for a changed term or vote. A changed commit index usually needs
        // no sync, because the node can relearn it from the leader after a crash.
        ready.must_sync = pending.has(Pending::VOTE) || !ready.entries.is_empty();
        if pending.has(Pending::SNAPSHOT) {
            ready.snapshot = core.log.unstable_snapshot().cloned();
            ready.add_sync();
        }
        // The commit index that covers a membership change is synced. The application may stop a
        // removed member, and a node that forgot the removal would wait for that member's vote for
        // ever. The hard state is repeated, because an earlier Ready may have had this commit
        // index, and many applications do not sync without a write.
        if ready.committed.iter().any(Entry::is_conf_change) {
            ready.repeats_hard_state = ready.hard_state.is_none();
            ready.hard_state = Some(core.hard_state());
            ready.add_sync();
        }
        if pending.has(Pending::SOFT_STATE) {
            let soft_state = self.raft.soft_state();
            ready.soft_state = (soft_state != self.last_soft_state).then_some(soft_state);
            self.last_soft_state = soft_state;
        }
        if ready.is_empty() && self.raft.core.own_messages.is_empty() {
            // The Ready turned out empty: a pending append could not be built, or the known leader
            // changed and then changed back.
            return Ok(false);
        }
        self.ready_count = self.ready_count.wrapping_add(1);
        ready.number = self.ready_count;
        if self.is_async() {
            self.attach_storage_work(ready);
        } else {
            self.await_advance(ready);
        }
        Ok(true)
    }

    /// Records the state changes to make when this Ready is advanced.
    fn await_advance(&mut self, ready: &ReadyContents) {
        let core = &mut self.raft.core;
        let outstanding = &mut self.outstanding;
        self.ready_state = ReadyState::Outstanding;
        if !core.own_messages.is_empty() {
            outstanding.own_messages = std::mem::take(&mut core.own_messages);
        }
        if core.log.has_unstable() {
            outstanding.term = core.term();
            outstanding.written = core.log.last();
        }
        if let Some(snapshot) = &ready.snapshot {
            outstanding.snapshot = Some(Box::new(snapshot.position));
        }
    }

    /// Steps the messages that this node has sent to itself. Then records that the outstanding
    /// Ready's snapshot and entries are written, and that its committed entries are applied.
    pub(super) fn finish_outstanding(&mut self) -> Result<(), Error> {
        if !self.outstanding.own_messages.is_empty() {
            let own_messages = std::mem::take(&mut self.outstanding.own_messages);
            own_messages.into_iter().try_for_each(|message| self.raft.step_own(message))?;
        }
        let outstanding = &mut self.outstanding;
        if outstanding.written.index != Index::ZERO {
            let written = std::mem::take(&mut outstanding.written);
            self.raft.on_written(outstanding.term, written);
        }
        if let Some(snapshot) = outstanding.snapshot.take() {
            self.raft.on_snapshot_written(snapshot.index);
        }
        // The application has now applied every entry that the node has handed to it, because no
        // other Ready can be outstanding.
        let applied = self.raft.core.log.applying();
        if applied > self.raft.core.log.applied() {
            self.raft.on_applied(applied, u64::MAX, outstanding.uncommitted_bytes);
        }
        Ok(())
    }

    /// Checks that the outstanding Ready is stored and synced, as far as the storage shows that.
    pub(super) fn check_persisted(&self, ready: &Ready) -> Result<(), Error> {
        self.check_written()?;
        if ready.must_sync && !self.storage().is_synced(ready.hard_state)? {
            return Err(Misuse::NotSynced.into());
        }
        Ok(())
    }

    /// Checks that the storage contains the outstanding Ready's entries and snapshot.
    fn check_written(&self) -> Result<(), Error> {
        let storage = self.storage();
        if let Some(&expected) = self.outstanding.snapshot.as_deref() {
            let first = storage.first_index()?;
            if first <= expected.index {
                return Err(Misuse::SnapshotNotPersisted { expected, first }.into());
            }
        }
        let expected = self.outstanding.written;
        if expected.index == Index::ZERO {
            return Ok(());
        }
        match storage.term(expected.index) {
            Ok(term) if term == expected.term => Ok(()),
            answer => self.check_missing(expected, answer),
        }
    }

    /// Called when the entry at `expected`, which the application should have persisted, was not
    /// found in the storage. `answer` is the storage's result for that entry's term: an error or a
    /// different term. Returns `Ok` only if the entry has already been compacted.
    #[cold]
    fn check_missing(
        &self,
        expected: Position,
        answer: Result<Term, StorageError>,
    ) -> Result<(), Error> {
        let last = self.storage().last_index()?;
        match answer {
            _ if last < expected.index => {}
            // Not an error: the entry was persisted, applied and compacted before `advance`.
            Err(StorageError::Compacted) => return Ok(()),
            Err(error) => return Err(error.into()),
            Ok(_) => {}
        }
        Err(Misuse::NotPersisted { expected, last }.into())
    }
}
