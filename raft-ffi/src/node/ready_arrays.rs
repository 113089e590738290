//! The C arrays of a Ready: entries, messages and snapshots. They are refilled for each Ready.
//!
//! Each array reserves its full capacity before any pointer into it is taken, so that no
//! reallocation invalidates a pointer.
//!
//! The C view (`raftcore_entry`) of an entry is built once, for the Ready that asks the application
//! to persist the entry. The view is reused for messages that carry the entry, and for the later
//! Ready that returns the entry as committed.

use std::ops::Range;
use std::ptr;

use bytes::BytesMut;
use raftcore::wire::{self, schema};
use raftcore::{Body, Entries, Entry, LocalResponse, Message, Ready, Reply};

use crate::abi::slice::raftcore_slice;
use crate::node::ready_types::raftcore_read_state;
use crate::node::storage_responses::Awaited;
use crate::values::config::{RAFTCORE_FORM_ENCODED, RAFTCORE_FORM_FIELDS};
use crate::values::entry::{raftcore_entries, raftcore_entry};
use crate::values::message::{raftcore_message, raftcore_messages};
use crate::values::snapshot::{SnapshotView, raftcore_snapshot};

/// The arrays of one Ready.
#[derive(Default)]
pub(crate) struct Arrays {
    /// The `RAFTCORE_FORM_` bits, which select whether messages are returned as encoded bytes, as
    /// struct fields, or both.
    forms: u32,
    /// C views of the entries that were most recently handed to the application for persisting, by
    /// the current Ready or by an earlier one.
    stored: Vec<raftcore_entry>,
    /// The entries that the views in `stored` point to. Holding them here keeps the views valid
    /// after the Ready that contained the entries is advanced or released.
    kept: Entries,
    /// The sequence number of the Ready that handed out the entries in `stored`.
    brought: u64,
    /// C views of the current Ready's remaining entries: those that `stored` does not cover.
    others: Views,
    read_states: Vec<raftcore_read_state>,
    messages: Vec<raftcore_message>,
    /// The snapshots in messages.
    snapshots: Vec<SnapshotView>,
    /// The messages that tell the node that asynchronous storage work is done. They are kept
    /// because the C structs in `messages` point to their `context` fields.
    flats: Vec<schema::Message>,
    /// The encoded messages, one after the other.
    encoded: BytesMut,
    encoded_ends: Vec<usize>,
}

/// The C views (`raftcore_entry` structs) of log entries.
#[derive(Default)]
struct Views {
    items: Vec<raftcore_entry>,
    /// The ranges of entries that are already converted to C structs in `items`. A leader often
    /// sends the same range to several followers, and those messages then share the converted
    /// entries.
    known: Vec<Known>,
}

/// A slice of the core's entries whose C views (`raftcore_entry`) are already built. The views
/// begin at `Views::items[start]`.
struct Known {
    run: *const [Entry],
    start: usize,
}

/// The inputs for building a Ready's storage responses: the messages that tell the node that
/// asynchronous storage work is done.
pub(crate) struct Work<'a> {
    pub(crate) awaited: &'a mut Awaited,
    /// The snapshot to persist.
    pub(crate) snapshot: *const raftcore_snapshot,
    /// The entries to apply.
    pub(crate) committed: raftcore_entries,
}

impl Arrays {
    /// Clears the arrays and reserves their full capacity, so that no reallocation invalidates a
    /// pointer.
    pub(crate) fn reserve(&mut self, ready: &Ready, forms: u32) {
        self.forms = forms;
        let messages = ready.messages.len() + ready.messages_after_sync.len();
        let mut counts = Counts { messages, ..Counts::default() };
        if forms & RAFTCORE_FORM_FIELDS != 0 {
            ready.messages.iter().for_each(|message| counts.add(message));
            ready.messages_after_sync.iter().for_each(|message| counts.add(message));
        }
        if ready.append.is_some() || ready.apply.is_some() {
            counts.add_storage_work(ready);
        }
        self.others.clear_for(ready.committed.len() + counts.entries);
        clear_for(&mut self.messages, counts.messages);
        clear_for(&mut self.snapshots, counts.snapshots);
        clear_for(&mut self.read_states, ready.read_states.len());
        self.flats.clear();
        if forms & RAFTCORE_FORM_ENCODED != 0 {
            self.encode(ready);
        }
    }

    fn encode(&mut self, ready: &Ready) {
        self.encoded.clear();
        self.encoded_ends.clear();
        let replies = ready.append.as_ref().map_or(&[][..], |append| &append.replies);
        let replies = replies.iter().map(|reply| match reply {
            Reply::Peer(message) => Some(message),
            Reply::Local(_) => None,
        });
        let travelling = ready.messages.iter().chain(&ready.messages_after_sync).map(Some);
        for message in travelling.chain(replies) {
            if let Some(message) = message {
                wire::encode_into(message, &mut self.encoded);
            }
            self.encoded_ends.push(self.encoded.len());
        }
    }

    /// Builds the C views of the entries that `ready` asks to persist, and keeps a clone of those
    /// entries. The views therefore stay valid if the storage later moves the entries out of the
    /// Ready.
    #[inline]
    pub(crate) fn store(&mut self, ready: &Ready) {
        if ready.entries.is_empty() {
            return;
        }
        self.brought = ready.number();
        clear_for(&mut self.stored, ready.entries.len());
        for run in ready.entries.slices() {
            raftcore_entry::add_all(&mut self.stored, run);
        }
        self.kept = ready.entries.clone();
    }

    /// Returns the C views (`raftcore_entry` structs) of the entries to persist in the Ready with
    /// this number. Returns an empty slice if the cached views belong to another Ready.
    #[inline]
    pub(crate) fn stored(&self, number: u64) -> &[raftcore_entry] {
        if self.brought == number { &self.stored } else { &[] }
    }

    /// Returns a clone of the entries of `ready` if they have been moved to `self.kept`, and `None`
    /// otherwise.
    pub(crate) fn taken_from(&self, ready: &Ready) -> Option<Entries> {
        let is_taken = ready.entries.is_empty() && self.brought == ready.number();
        is_taken.then(|| self.kept.clone())
    }

    /// Returns the range of `self.stored` that already holds the C views (`raftcore_entry` structs)
    /// of `entries`, if there is one.
    #[inline]
    fn find_stored(&self, entries: &Entries) -> Option<Range<usize>> {
        let known = Known { run: one_run(&self.kept)?, start: 0 };
        let first = known.start_of(one_run(entries)?)?;
        Some(first..first + entries.len())
    }

    /// Returns C views of these entries. Reuses existing views if there are any, and builds new
    /// ones otherwise.
    pub(crate) fn add_entries(&mut self, entries: &Entries) -> &[raftcore_entry] {
        if entries.is_empty() {
            return &[];
        }
        if let Some(found) = self.find_stored(entries) {
            return &self.stored[found];
        }
        if let Some(run) = one_run(entries)
            && let Some(found) = self.others.find(run)
        {
            return &self.others.items[found..found + run.len()];
        }
        self.others.add(entries)
    }

    /// Returns the entries as C structs, for a Ready that contains only committed entries. If the
    /// structs that were built for persisting these entries still exist, they are reused. Otherwise
    /// new structs overwrite `self.others`.
    #[inline]
    pub(crate) fn only_entries(&mut self, entries: &Entries) -> &[raftcore_entry] {
        if entries.is_empty() {
            return &[];
        }
        if let Some(found) = self.find_stored(entries) {
            return &self.stored[found];
        }
        self.others.clear_for(entries.len());
        self.others.add(entries)
    }

    #[inline]
    pub(crate) fn add_messages(&mut self, messages: &[Message]) -> &[raftcore_message] {
        let start = self.messages.len();
        for message in messages {
            self.add_message(message);
        }
        &self.messages[start..]
    }

    /// Builds C views of the replies to this Ready's storage work, in `self.messages`. Returns two
    /// lists. The append thread delivers the first list after it has written to the log. The apply
    /// thread delivers the second list after it has applied the entries.
    pub(crate) fn add_storage_work(
        &mut self,
        ready: &Ready,
        work: &mut Work<'_>,
    ) -> (raftcore_messages, raftcore_messages) {
        let start = self.messages.len();
        for reply in ready.append.iter().flat_map(|append| &append.replies) {
            match reply {
                Reply::Peer(message) => self.add_message(message),
                Reply::Local(response) => self.add_response(response, work),
            }
        }
        let end = self.messages.len();
        if let Some(apply) = &ready.apply {
            self.add_response(&apply.reply, work);
        }
        let (append, apply) = self.messages[start..].split_at(end - start);
        (raftcore_messages::of(append), raftcore_messages::of(apply))
    }

    /// Returns the position of `view` in `self.messages`, or `None` if it does not point to an
    /// element of that array.
    pub(crate) fn message_number(&self, view: *const raftcore_message) -> Option<usize> {
        let offset = view.addr().checked_sub(self.messages.as_ptr().addr())?;
        let size = size_of::<raftcore_message>();
        let number = offset / size;
        (offset % size == 0 && number < self.messages.len()).then_some(number)
    }

    fn add_message(&mut self, message: &Message) {
        let number = self.messages.len();
        let has_fields = self.forms & RAFTCORE_FORM_FIELDS != 0;
        let mut entries: *const [raftcore_entry] = &[];
        if let (true, Some(carried)) = (has_fields, raftcore_message::entries_of(message)) {
            entries = self.add_entries(carried);
        }
        // Fill the C message struct in place, because it is large and a move would be costly.
        let Some(view) = raftcore_message::add_empty(&mut self.messages) else { return };
        view.show(message);
        if let Some(end) = self.encoded_ends.get(number) {
            let before = number.checked_sub(1).map_or(0, |last| self.encoded_ends[last]);
            view.encoded = raftcore_slice::of(&self.encoded[before..*end]);
        }
        if has_fields {
            // SAFETY: `entries` points into one of our arrays, which this function no longer
            // modifies.
            view.entries.show(unsafe { &*entries });
            view.context = raftcore_message::context_of(message);
        }
        if let (true, Body::Snapshot(snapshot)) = (has_fields, &message.body) {
            self.snapshots.push(SnapshotView::of(snapshot));
            view.snapshot = self.snapshots.last().map_or(ptr::null(), SnapshotView::address);
        }
    }

    /// Adds the C view of a storage response. The application passes this response back to the node
    /// when the storage work is done.
    fn add_response(&mut self, response: &LocalResponse, work: &mut Work<'_>) {
        let mut flat = response.to_flat();
        let mut view = raftcore_message::of_flat(&flat);
        view.response_number = work.awaited.add(response.clone());
        if self.forms & RAFTCORE_FORM_FIELDS != 0 {
            view.context = raftcore_slice::of(&flat.context);
            if flat.snapshot.take().is_some() {
                view.snapshot = work.snapshot;
            }
            if response.applied().is_some() {
                view.entries = work.committed;
            }
        }
        // `view.context` stays valid, because moving `flat` does not move the bytes of
        // `flat.context`.
        self.flats.push(flat);
        self.messages.push(view);
    }

    pub(crate) fn add_read_states(&mut self, ready: &Ready) -> &[raftcore_read_state] {
        self.read_states.extend(ready.read_states.iter().map(|state| raftcore_read_state {
            index: state.index.0,
            context: raftcore_slice::of(&state.context),
        }));
        &self.read_states
    }
}

impl Views {
    #[inline]
    fn clear_for(&mut self, count: usize) {
        clear_for(&mut self.items, count);
        self.known.clear();
    }

    fn add(&mut self, entries: &Entries) -> &[raftcore_entry] {
        let start = self.items.len();
        for run in entries.slices() {
            self.known.push(Known { run, start: self.items.len() });
            raftcore_entry::add_all(&mut self.items, run);
        }
        &self.items[start..]
    }

    /// If the entries in `run` were already converted to `raftcore_entry` structs, returns the
    /// position of the first of those structs in `items`.
    #[inline]
    fn find(&self, run: &[Entry]) -> Option<usize> {
        self.known.iter().find_map(|known| known.start_of(run))
    }
}

impl Known {
    /// Returns the position in `Views::items` at which the C views of the entries in `run` start.
    /// These views exist only if `run` is a subslice of `self.run`. Returns `None` otherwise.
    #[inline]
    fn start_of(&self, run: &[Entry]) -> Option<usize> {
        let first = self.run.cast::<Entry>().addr();
        let from = run.as_ptr().addr().checked_sub(first)? / size_of::<Entry>();
        (from + run.len() <= self.run.len()).then_some(self.start + from)
    }
}

/// The numbers of messages in a Ready, and of entries and snapshots in those messages. Used to
/// reserve array capacity.
#[derive(Default)]
struct Counts {
    messages: usize,
    entries: usize,
    snapshots: usize,
}

impl Counts {
    #[inline]
    fn add(&mut self, message: &Message) {
        self.entries += raftcore_message::entries_of(message).map_or(0, Entries::len);
        self.snapshots += usize::from(matches!(message.body, Body::Snapshot(_)));
    }

    fn add_storage_work(&mut self, ready: &Ready) {
        self.messages += usize::from(ready.apply.is_some());
        for reply in ready.append.iter().flat_map(|append| &append.replies) {
            self.messages += 1;
            if let Reply::Peer(message) = reply {
                self.add(message);
            }
        }
    }
}

/// Returns the entries as one slice, if they are contiguous in memory.
#[inline]
fn one_run(entries: &Entries) -> Option<&[Entry]> {
    let mut runs = entries.slices();
    runs.next().filter(|_| runs.next().is_none())
}

#[inline]
fn clear_for<T>(array: &mut Vec<T>, count: usize) {
    array.clear();
    array.reserve(count);
}
