//! The memory that backs the Readies handed to C. Normally a node has one Ready at a time and
//! reuses one set of arrays, so it allocates nothing in the steady state. With asynchronous storage
//! writes, each outstanding Ready has its own set of arrays.
//!
//! Consecutive Readies alternate between two addresses for their `raftcore_ready` struct. If the
//! application passes a pointer to the previous Ready, the address therefore shows that the pointer
//! is stale.

use raftcore::{Message, Ready, Reply};

use crate::abi::failure::Failure;
use crate::abi::status::RAFTCORE_ERR_STALE_READY;
use crate::node::ready_arrays::{Arrays, Work};
use crate::node::ready_types::{raftcore_read_states, raftcore_ready, raftcore_soft_state};
use crate::node::storage_responses::Awaited;
use crate::values::config::{Manner, RAFTCORE_FORM_ENCODED};
use crate::values::entry::raftcore_hard_state;
use crate::values::message::{raftcore_message, raftcore_messages};
use crate::values::snapshot::SnapshotView;

/// The memory of one node's Readies.
pub(crate) struct ReadyMemory {
    pub(crate) manner: Manner,
    /// The slot that is used whenever it is free. The slots in `more` are needed only when several
    /// Readies are outstanding at the same time.
    first: Slot,
    more: Vec<Slot>,
}

/// The memory of one Ready.
pub(crate) struct Slot {
    /// Consecutive Readies alternate between these two `raftcore_ready` structs, so that a pointer
    /// to the previous Ready can be recognised as stale. `heads[0]` is the current one.
    heads: [Box<Head>; 2],
    outstanding: Option<Ready>,
    /// The parts of the Ready that are already written to the storage, as `RAFTCORE_PERSIST_` bits.
    pub(crate) persisted: u32,
    arrays: Arrays,
}

// SAFETY: the raw pointers point into this slot's own arrays and into the reference-counted
// payloads of `outstanding`. Both live as long as the slot.
unsafe impl Send for Slot {}

/// A `raftcore_ready`, with the soft state, hard state and snapshot that it points to.
struct Head {
    ready: raftcore_ready,
    soft_state: raftcore_soft_state,
    hard_state: raftcore_hard_state,
    snapshot: SnapshotView,
}

impl ReadyMemory {
    pub(crate) fn new(manner: Manner) -> Self {
        Self { manner, first: Slot::new(), more: Vec::new() }
    }

    /// Whether the application must advance its outstanding Ready before it can take another.
    /// Always false with asynchronous storage writes.
    pub(crate) fn is_full(&self) -> bool {
        !self.manner.is_async && self.first.outstanding.is_some()
    }

    /// Whether the Ready's messages are encoded.
    pub(crate) const fn encodes(&self) -> bool {
        self.manner.forms & RAFTCORE_FORM_ENCODED != 0
    }

    pub(crate) const fn is_async(&self) -> bool {
        self.manner.is_async
    }

    /// Returns the slot of the outstanding Ready with this address.
    #[inline]
    pub(crate) fn find(&mut self, address: *const raftcore_ready) -> Result<&mut Slot, Failure> {
        if address.is_null() {
            return Err(Failure::null("ready"));
        }
        if self.first.is_outstanding(address) {
            return Ok(&mut self.first);
        }
        let mut more = self.more.iter_mut();
        more.find(|slot| slot.is_outstanding(address)).ok_or_else(not_outstanding)
    }

    /// Returns a free slot for another Ready.
    #[inline]
    pub(crate) fn free_slot(&mut self) -> &mut Slot {
        if self.first.outstanding.is_none() { &mut self.first } else { self.another_slot() }
    }

    #[cold]
    fn another_slot(&mut self) -> &mut Slot {
        let free = self.more.iter().position(|slot| slot.outstanding.is_none());
        let at = free.unwrap_or_else(|| {
            self.more.push(Slot::new());
            self.more.len().saturating_sub(1)
        });
        &mut self.more[at]
    }
}

impl Slot {
    fn new() -> Self {
        Self {
            heads: [Box::new(Head::empty()), Box::new(Head::empty())],
            outstanding: None,
            persisted: 0,
            arrays: Arrays::default(),
        }
    }

    #[inline]
    fn is_outstanding(&self, address: *const raftcore_ready) -> bool {
        self.address() == address && self.outstanding.is_some()
    }

    /// Returns this slot's outstanding Ready.
    pub(crate) fn ready(&self) -> Result<&Ready, Failure> {
        let text = "no Ready is outstanding";
        self.outstanding.as_ref().ok_or_else(|| Failure::new(RAFTCORE_ERR_STALE_READY, text))
    }

    /// Returns the core's `Message` that corresponds to the C struct `view` in the outstanding
    /// Ready.
    pub(crate) fn message(&self, view: *const raftcore_message) -> Result<&Message, Failure> {
        let text = "the message is not an outgoing message of this Ready";
        let number = self.arrays.message_number(view);
        let found = number.and_then(|number| nth_message(self.outstanding.as_ref()?, number));
        found.ok_or_else(|| Failure::new(RAFTCORE_ERR_STALE_READY, text))
    }

    /// Returns the core's `Message` for each element of `views`, except for local storage
    /// responses. `views` must be one of the outstanding Ready's lists of outgoing messages.
    #[inline]
    pub(crate) fn travelling(
        &self,
        views: &raftcore_messages,
    ) -> Result<impl Iterator<Item = &Message>, Failure> {
        let (head, ready) = (&self.heads[0].ready, self.ready()?);
        let is = |list: &raftcore_messages| (list.items, list.count) == (views.items, views.count);
        let mut replies: &[Reply] = &[];
        let messages: &[Message] = if views.count == 0 {
            &[]
        } else if is(&head.messages) {
            &ready.messages
        } else if is(&head.messages_after_sync) {
            replies = ready.append.as_ref().map_or(replies, |append| &append.replies);
            &ready.messages_after_sync
        } else {
            let text = "the messages are not a list of outgoing messages of this Ready";
            return Err(Failure::new(RAFTCORE_ERR_STALE_READY, text));
        };
        let replies = replies.iter().filter_map(|reply| match reply {
            Reply::Peer(message) => Some(message),
            Reply::Local(_) => None,
        });
        Ok(messages.iter().chain(replies))
    }

    /// Removes the outstanding Ready from this slot, so that it can be advanced. The C structs that
    /// point into the Ready are unchanged.
    #[inline]
    pub(crate) const fn take(&mut self) -> Option<Ready> {
        self.outstanding.take()
    }

    /// Puts back a Ready that could not be advanced.
    pub(crate) fn put_back(&mut self, ready: Ready) {
        self.outstanding = Some(ready);
    }

    /// Describes the outstanding Ready as text.
    pub(crate) fn describe(&self) -> Result<String, Failure> {
        let ready = self.ready()?;
        Ok(match self.arrays.taken_from(ready) {
            None => ready.describe(),
            Some(entries) => {
                let mut whole = ready.clone();
                whole.entries = entries;
                whole.describe()
            }
        })
    }

    /// Builds the C structs for the entries that a new Ready asks to persist. After this call, the
    /// entries may be moved out of the Ready.
    #[inline]
    pub(crate) fn store(&mut self, ready: &Ready) {
        self.arrays.store(ready);
    }

    /// Persisting may move the entries out of `ready` and into the storage. If it did, this method
    /// puts the entries back into `ready`.
    #[cold]
    pub(crate) fn restore(&self, ready: &mut Ready) {
        if let Some(entries) = self.arrays.taken_from(ready) {
            ready.entries = entries;
        }
    }

    /// Clears a Ready that was advanced or released, so that a program that still reads it finds
    /// empty arrays instead of dangling pointers.
    pub(crate) fn blank(&mut self) {
        self.heads[0].ready.empty();
    }

    /// Makes `ready` the outstanding Ready, and returns the address of its C struct. `store` must
    /// already have built the C views of its entries.
    pub(crate) fn fill(
        &mut self,
        ready: Ready,
        persisted: u32,
        forms: u32,
        awaited: &mut Awaited,
    ) -> *const raftcore_ready {
        self.heads.swap(0, 1);
        self.persisted = persisted;
        let arrays = &mut self.arrays;
        let head = &mut *self.heads[0];
        // Fill the struct in place, starting from empty, because most fields of a Ready are empty.
        let view = &mut head.ready;
        view.number = ready.number();
        view.must_sync = ready.must_sync.into();
        view.entries.show(arrays.stored(ready.number()));
        if let Some(state) = ready.hard_state {
            head.hard_state = state.into();
            view.hard_state = &raw const head.hard_state;
        }
        if has_rare(&ready) {
            head.show_rare(&ready);
        }
        if has_much(&ready) {
            head.fill_all(arrays, &ready, forms, awaited);
        } else {
            head.ready.committed.show(arrays.only_entries(&ready.committed));
        }
        self.outstanding = Some(ready);
        self.address()
    }

    fn address(&self) -> *const raftcore_ready {
        &raw const self.heads[0].ready
    }
}

#[cold]
fn not_outstanding() -> Failure {
    Failure::new(
        RAFTCORE_ERR_STALE_READY,
        "the Ready is not outstanding: it was already advanced or released, or belongs to \
         another node",
    )
}

/// Returns the Ready's message with index `number`. Messages are numbered as in the C arrays: first
/// `messages`, then the messages that must wait for the sync.
fn nth_message(ready: &Ready, number: usize) -> Option<&Message> {
    let Some(number) = number.checked_sub(ready.messages.len()) else {
        return ready.messages.get(number);
    };
    match &ready.append {
        None => ready.messages_after_sync.get(number),
        Some(append) => match append.replies.get(number)? {
            Reply::Peer(message) => Some(message),
            Reply::Local(_) => None,
        },
    }
}

impl Head {
    const fn empty() -> Self {
        Self {
            ready: raftcore_ready::EMPTY,
            soft_state: raftcore_soft_state { leader: 0, role: 0, reserved: 0 },
            hard_state: raftcore_hard_state { term: 0, vote: 0, commit: 0 },
            snapshot: SnapshotView::empty(),
        }
    }

    /// Fills in the soft state and the snapshot, which a Ready seldom has.
    #[cold]
    fn show_rare(&mut self, ready: &Ready) {
        if let Some(state) = ready.soft_state {
            self.soft_state = state.into();
            self.ready.soft_state = &raw const self.soft_state;
        }
        if let Some(snapshot) = &ready.snapshot {
            self.snapshot = SnapshotView::of(snapshot);
            self.ready.snapshot = self.snapshot.address();
        }
    }

    /// Fills in the arrays of the C Ready. The caller must already have converted the entries to
    /// persist into their C structs.
    #[inline(never)]
    fn fill_all(&mut self, arrays: &mut Arrays, ready: &Ready, forms: u32, awaited: &mut Awaited) {
        let view = &mut self.ready;
        arrays.reserve(ready, forms);
        view.committed.show(arrays.add_entries(&ready.committed));
        view.messages.show(arrays.add_messages(&ready.messages));
        // With `async_storage_writes`, `ready.messages_after_sync` is empty, and `add_storage_work`
        // below fills `view.messages_after_sync` from `ready.append`.
        view.messages_after_sync.show(arrays.add_messages(&ready.messages_after_sync));
        if ready.append.is_some() || ready.apply.is_some() {
            let (snapshot, committed) = (view.snapshot, view.committed);
            let mut work = Work { awaited, snapshot, committed };
            (view.messages_after_sync, view.messages_after_apply) =
                arrays.add_storage_work(ready, &mut work);
        }
        if !ready.read_states.is_empty() {
            view.read_states = raftcore_read_states::of(arrays.add_read_states(ready));
        }
    }
}

/// Whether the Ready has a soft state or a snapshot. These are the rarely set fields that
/// `show_rare` fills in.
#[inline]
fn has_rare(ready: &Ready) -> bool {
    ready.soft_state.is_some() || ready.snapshot.is_some()
}

/// Whether the Ready has messages, read states or work for the storage threads. Messages that were
/// already delivered directly to other nodes in this process do not count.
#[inline]
fn has_much(ready: &Ready) -> bool {
    !(ready.messages.is_empty()
        && ready.messages_after_sync.is_empty()
        && ready.read_states.is_empty()
        && ready.append.is_none()
        && ready.apply.is_none())
}
