//! Creates the work for the application's storage threads, and handles their responses.

use super::Node;
use crate::error::{Error, Misuse};
use crate::log::Storage;
use crate::ready::{LocalKind, LocalResponse, ReadyContents, Reply, StorageAppend, StorageApply};

impl<S: Storage> Node<S> {
    /// Handles a storage thread's response to completed work (asynchronous storage writes).
    ///
    /// # Errors
    /// [`Misuse::UnknownStorageResponse`] when the response is not from this node or was already
    /// delivered; [`Misuse::AsyncStorageWrites`] when `async_storage_writes` is off.
    pub fn storage_response(&mut self, response: LocalResponse) -> Result<(), Error> {
        self.check_fault()?;
        if !self.is_async() {
            return Err(Misuse::AsyncStorageWrites.into());
        }
        let place = self.awaited_responses.binary_search_by_key(&response.number, |it| it.0);
        let Some(place) = place.ok().filter(|_| response.node == self.id()) else {
            return Err(Misuse::UnknownStorageResponse.into());
        };
        self.awaited_responses.remove(place);
        let result = self.raft.on_local(response.kind);
        self.debug_check();
        result
    }

    /// Adds the work for the append and apply threads to the Ready. Messages that must wait for a
    /// disk sync move from `messages_after_sync` into the append thread's work.
    #[inline(never)]
    pub(super) fn attach_storage_work(&mut self, ready: &mut ReadyContents) {
        let node = self.id();
        let log = &self.raft.core.log;
        let written = log.has_unstable().then(|| log.last());
        let has_new_work = !ready.entries.is_empty()
            || ready.hard_state.is_some() && !ready.repeats_hard_state
            || ready.snapshot.is_some()
            || !ready.messages_after_sync.is_empty();
        if has_new_work || ready.repeats_hard_state {
            let messages = &mut ready.messages_after_sync;
            let mut replies = Vec::with_capacity(messages.len().saturating_add(1));
            for message in messages.drain(..) {
                replies.push(if message.to == node {
                    Reply::Local(self.attach(LocalKind::Own(message)))
                } else {
                    Reply::Peer(message)
                });
            }
            if has_new_work && (written.is_some() || ready.snapshot.is_some()) {
                let (term, snapshot) = (self.raft.core.term(), ready.snapshot.clone());
                let kind = LocalKind::Appended { term, last: written, snapshot };
                replies.push(Reply::Local(self.attach(kind)));
            }
            ready.append = Some(StorageAppend {
                node,
                hard_state: ready.hard_state,
                snapshot: ready.snapshot.clone(),
                entries: ready.entries.clone(),
                must_sync: ready.must_sync,
                replies,
            });
        }
        if !ready.committed.is_empty() {
            let entries = ready.committed.clone();
            let reply = self.attach(LocalKind::Applied { entries: entries.clone() });
            ready.apply = Some(StorageApply { node, entries, reply });
        }
    }

    /// Creates the response that a storage thread passes back to this node after its work. The
    /// response gets a sequence number, which is added to `awaited_responses` so that the node
    /// accepts the response exactly once.
    fn attach(&mut self, kind: LocalKind) -> LocalResponse {
        self.response_count = self.response_count.saturating_add(1);
        let changes = match &kind {
            LocalKind::Applied { entries } => self.new_changes(entries),
            _ => Vec::new(),
        };
        self.awaited_responses.push_back((self.response_count, changes));
        LocalResponse { node: self.id(), number: self.response_count, kind }
    }
}
