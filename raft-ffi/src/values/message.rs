//! Messages.
//!
//! A node addresses its messages by member id; the application delivers them. The network may lose,
//! repeat, delay and reorder them. Usually the application sends the encoded bytes (raftpb.Message,
//! the format of etcd's raft) as they are, and passes what arrives to raftcore_node_step. The field
//! `to` gives the message's receiver, and `kind` gives its type.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;

use std::ptr;

use bytes::Bytes;
use raftcore::wire::{self, schema};
use raftcore::{
    Append, AppendResponse, Body, Entries, Index, Message, MessageKind, NodeId, Position,
    Rejection, Term, describe,
};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{self, Out, raftcore_buffer, raftcore_slice};
use crate::abi::status::raftcore_status;
use crate::abi::{owned, sized};
use crate::values::entry::{self, raftcore_entries, raftcore_entry};
use crate::values::message_kind;
use crate::values::snapshot::{self, SnapshotView, raftcore_snapshot};

/// The kind of a message. The values are the same as in the wire format. The two STORAGE_ kinds are
/// responses from a node's own storage threads, and are never sent to another node.
pub type raftcore_message_kind = i32;
/// A proposal that a follower forwards to the leader.
pub const RAFTCORE_MESSAGE_PROPOSE: raftcore_message_kind = 2;
/// Entries from the leader.
pub const RAFTCORE_MESSAGE_APPEND: raftcore_message_kind = 3;
/// The response to an append or a snapshot.
pub const RAFTCORE_MESSAGE_APPEND_RESPONSE: raftcore_message_kind = 4;
/// A request for a vote.
pub const RAFTCORE_MESSAGE_VOTE: raftcore_message_kind = 5;
/// The response to a vote request.
pub const RAFTCORE_MESSAGE_VOTE_RESPONSE: raftcore_message_kind = 6;
/// A snapshot for a member that is behind the leader's log. It can be large: send it on a separate
/// connection, and report the result with raftcore_node_report_snapshot.
pub const RAFTCORE_MESSAGE_SNAPSHOT: raftcore_message_kind = 7;
/// A heartbeat from the leader.
pub const RAFTCORE_MESSAGE_HEARTBEAT: raftcore_message_kind = 8;
/// The response to a heartbeat.
pub const RAFTCORE_MESSAGE_HEARTBEAT_RESPONSE: raftcore_message_kind = 9;
/// A request to transfer leadership to the member whose id is in the message's `from` field.
pub const RAFTCORE_MESSAGE_TRANSFER_LEADER: raftcore_message_kind = 13;
/// Tells the receiver to start an election immediately.
pub const RAFTCORE_MESSAGE_TIMEOUT_NOW: raftcore_message_kind = 14;
/// A request for a read index, passed on to the leader.
pub const RAFTCORE_MESSAGE_READ_INDEX: raftcore_message_kind = 15;
/// The leader's response to a read index request.
pub const RAFTCORE_MESSAGE_READ_INDEX_RESPONSE: raftcore_message_kind = 16;
/// Asks whether the receiver would vote for the sender.
pub const RAFTCORE_MESSAGE_PRE_VOTE: raftcore_message_kind = 17;
/// The response to a pre-vote request.
pub const RAFTCORE_MESSAGE_PRE_VOTE_RESPONSE: raftcore_message_kind = 18;
/// Reports from the append thread to its own node that entries or a snapshot are durable. Used only
/// with asynchronous storage writes.
pub const RAFTCORE_MESSAGE_STORAGE_APPEND_RESPONSE: raftcore_message_kind = 20;
/// Reports from the apply thread to its own node that entries are applied. Used only with
/// asynchronous storage writes.
pub const RAFTCORE_MESSAGE_STORAGE_APPLY_RESPONSE: raftcore_message_kind = 22;

/// A message from one member to another. Fields that the message's kind does not use are zero or
/// empty. Later releases may append fields to this struct. So step through an array by
/// raftcore_messages.stride, not by sizeof. The stride also tells the library which fields the
/// caller's messages have. A single message carries no size, so functions that take one will ignore
/// the new fields.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_message {
    /// The receiver.
    pub to: u64,
    /// The sender's id. In a leadership transfer request, this field holds the transfer's target.
    /// In a forwarded proposal or read, it holds the member where the request started.
    pub from: u64,
    /// The sender's term. In a pre-vote it is the term that the election would have. Zero in
    /// proposals and reads.
    pub term: u64,
    /// The term of the entry at index. In a rejection it is the follower's term at reject_hint.
    pub log_term: u64,
    /// In an append: the index before its entries. In a vote request: the candidate's last index.
    /// In an append response: the acknowledged or rejected index. In a read response: the read
    /// index.
    pub index: u64,
    /// The sender's commit index, in appends and heartbeats.
    pub commit: u64,
    /// Unused. It is part of the wire format.
    pub vote: u64,
    /// In a rejection: the highest index at which the logs could match.
    pub reject_hint: u64,
    /// The kind of the message: a RAFTCORE_MESSAGE_ constant.
    pub kind: raftcore_message_kind,
    /// 1 in a rejection; otherwise 0.
    pub reject: u32,
    /// The whole encoded message, ready to send. Empty unless the configuration's message_forms
    /// includes RAFTCORE_FORM_ENCODED.
    pub encoded: raftcore_slice,
    /// In a heartbeat or a read: bytes that the response returns unchanged. In a vote request:
    /// marks an election that a leadership transfer started. Empty unless the configuration's
    /// message_forms includes RAFTCORE_FORM_FIELDS.
    pub context: raftcore_slice,
    /// The entries that a proposal or an append carries. Empty without RAFTCORE_FORM_FIELDS.
    pub entries: raftcore_entries,
    /// The snapshot that the message carries, or NULL. Always NULL without RAFTCORE_FORM_FIELDS.
    pub snapshot: *const raftcore_snapshot,
    /// Nonzero if the message is a storage response, which occurs only with asynchronous storage
    /// writes. Do not send a storage response: pass this number to raftcore_node_storage_response
    /// on the node that produced the message.
    pub response_number: u64,
}

/// An array of messages in the order in which they must be sent. Index it with raftcore_message_at.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_messages {
    /// The first element; may be NULL when count is 0.
    pub items: *const raftcore_message,
    /// The number of elements.
    pub count: usize,
    /// The distance between consecutive elements in bytes.
    pub stride: usize,
}

/// Writes the kind of an encoded message to kind. It is for servers that accept only some kinds, or
/// use separate connections for some. It does not decode or copy the message, so it can succeed for
/// bytes that raftcore_node_step refuses. Fails with RAFTCORE_ERR_REFUSED when the bytes have no
/// valid kind.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_message_kind_of(
    data: *const c_void,
    len: usize,
    kind: *mut raftcore_message_kind,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `kind` and (data, len) are valid or NULL.
        let (out, data) =
            unsafe { (Out::required(kind, "kind")?, slice::array(data.cast(), len, "data")?) };
        out.write(message_kind::kind_of(data).map_err(raftcore::Error::from)? as i32);
        Ok(())
    })
}

/// Decodes a message, for a program that wants to see its fields before it steps it. The caller
/// owns it and frees it with raftcore_message_destroy. Fails with RAFTCORE_ERR_REFUSED when the
/// bytes cannot be decoded.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_message_decode(
    data: *const c_void,
    len: usize,
    out: *mut *mut raftcore_message,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `out` and (data, len) are valid or NULL.
        let (out, data) = unsafe { (Out::required(out, "out")?, slice::copy(data, len, "data")?) };
        let message = wire::decode(data.clone()).map_err(raftcore::Error::from)?;
        out.write(owned::give(Backing::new(message, data), Backing::view));
        Ok(())
    })
}

/// Encodes a message from its fields, for a program that changed or created one. The function
/// ignores any bytes already in message->encoded. The caller owns the buffer and frees it with
/// raftcore_buffer_free. Fails with RAFTCORE_ERR_REFUSED when the fields do not form a valid
/// message.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_message_encode(
    message: *const raftcore_message,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (flat, out) = unsafe { (copy(message, "message")?, Out::required(out, "out")?) };
        let message = Message::try_from(flat).map_err(raftcore::Error::from)?;
        out.write(raftcore_buffer::owning(wire::encode(&message)));
        Ok(())
    })
}

/// Frees a message that a call returned for the caller to own. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_message_destroy(message: *mut raftcore_message) {
    // SAFETY: `message` is NULL or came from `raftcore_message_decode`.
    guard!(else (), { unsafe { owned::take_back::<_, Backing>(message) } });
}

/// Describes an encoded message in one line, for a log. The wording may change. The caller owns the
/// buffer and frees it with raftcore_buffer_free. Fails with RAFTCORE_ERR_REFUSED when the bytes
/// cannot be decoded.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_message_describe(
    data: *const c_void,
    len: usize,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `out` and (data, len) are valid or NULL.
        let (out, data) = unsafe { (Out::required(out, "out")?, slice::copy(data, len, "data")?) };
        let message = wire::decode(data).map_err(raftcore::Error::from)?;
        out.write(raftcore_buffer::owning(describe::message(&(&message).into())));
        Ok(())
    })
}

impl raftcore_messages {
    /// Makes this array point to `items`, unless `items` is empty. `items` must outlive the array.
    #[inline]
    pub(crate) const fn show(&mut self, items: &[raftcore_message]) {
        if !items.is_empty() {
            self.items = items.as_ptr();
            self.count = items.len();
        }
    }

    /// Returns a C view of messages. The borrowed data must outlive the view.
    pub(crate) const fn of(items: &[raftcore_message]) -> Self {
        let first = if items.is_empty() { ptr::null() } else { items.as_ptr() };
        Self { items: first, count: items.len(), stride: size_of::<raftcore_message>() }
    }
}

// SAFETY: the struct is `repr(C)` and contains only integers and pointers.
unsafe impl slice::Element for raftcore_message {
    const NAME: &'static str = "raftcore_message";
    const EMPTY: Self = Self::EMPTY;
    const FIRST_SIZE: usize = std::mem::offset_of!(Self, response_number);
}

impl raftcore_message {
    /// An empty message.
    pub(crate) const EMPTY: Self = Self {
        to: 0,
        from: 0,
        term: 0,
        log_term: 0,
        index: 0,
        commit: 0,
        vote: 0,
        reject_hint: 0,
        kind: 0,
        reject: 0,
        encoded: raftcore_slice::EMPTY,
        context: raftcore_slice::EMPTY,
        entries: raftcore_entries::EMPTY,
        snapshot: ptr::null(),
        response_number: 0,
    };

    /// Appends an empty message to `list`. The message is built in place, by zeroing it and then
    /// setting `entries.stride`. Copying `EMPTY` would be slower, because it compiles to a function
    /// call.
    #[inline]
    pub(crate) fn add_empty(list: &mut Vec<Self>) -> Option<&mut Self> {
        list.reserve(1);
        let place = list.spare_capacity_mut().first_mut()?;
        // SAFETY: all zeros is a valid message, which has only integers and pointers. `place` is
        // the first element of the list's spare capacity.
        unsafe {
            place.as_mut_ptr().write_bytes(0, 1);
            list.set_len(list.len() + 1);
        }
        let view = list.last_mut()?;
        view.entries.stride = Self::EMPTY.entries.stride;
        Some(view)
    }

    /// Copies the numeric fields of `message` into this C struct, which must be empty.
    #[inline]
    pub(crate) fn show(&mut self, message: &Message) {
        (self.to, self.from) = (message.to.get(), message.from.get());
        self.term = message.term.0;
        self.kind = message.body.kind() as i32;
        match &message.body {
            Body::Append(append) => {
                (self.log_term, self.index) = (append.prev.term.0, append.prev.index.0);
                self.commit = append.commit.0;
            }
            Body::AppendResponse(response) => {
                self.index = response.index.0;
                if let Some(rejection) = response.rejection {
                    self.reject = 1;
                    (self.log_term, self.reject_hint) = (rejection.hint_term.0, rejection.hint.0);
                }
            }
            Body::Vote(vote) | Body::PreVote(vote) => {
                (self.log_term, self.index) = (vote.last.term.0, vote.last.index.0);
            }
            Body::VoteResponse(vote) | Body::PreVoteResponse(vote) => {
                self.reject = vote.rejected.into();
            }
            Body::Heartbeat(heartbeat) => self.commit = heartbeat.commit.0,
            Body::ReadIndexResponse { index, .. } => self.index = index.0,
            Body::Propose(_)
            | Body::Snapshot(_)
            | Body::HeartbeatResponse { .. }
            | Body::TransferLeader
            | Body::TimeoutNow
            | Body::ReadIndex { .. } => (),
        }
    }

    /// Returns a C view with the numeric fields of `flat`, a message in its wire layout. All other
    /// fields of the view are empty.
    pub(crate) const fn of_flat(flat: &schema::Message) -> Self {
        Self {
            to: flat.to,
            from: flat.from,
            term: flat.term,
            log_term: flat.log_term,
            index: flat.index,
            commit: flat.commit,
            vote: flat.vote,
            reject_hint: flat.reject_hint,
            kind: flat.kind,
            reject: flat.reject as u32,
            ..Self::EMPTY
        }
    }

    /// The entries of a message.
    pub(crate) const fn entries_of(message: &Message) -> Option<&Entries> {
        match &message.body {
            Body::Propose(entries) => Some(entries),
            Body::Append(append) => Some(&append.entries),
            _ => None,
        }
    }

    /// The context of a message.
    pub(crate) fn context_of(message: &Message) -> raftcore_slice {
        match &message.body {
            Body::Heartbeat(heartbeat) => raftcore_slice::of(&heartbeat.context),
            Body::HeartbeatResponse { context }
            | Body::ReadIndex { context }
            | Body::ReadIndexResponse { context, .. } => raftcore_slice::of(context),
            Body::Vote(vote) | Body::PreVote(vote) => raftcore_slice::of(vote.context()),
            Body::VoteResponse(vote) | Body::PreVoteResponse(vote) => {
                raftcore_slice::of(vote.committed.as_bytes())
            }
            _ => raftcore_slice::EMPTY,
        }
    }
}

/// The data that a caller-owned `raftcore_message` points into.
struct Backing {
    entries: Vec<raftcore_entry>,
    snapshot: SnapshotView,
    message: Message,
    encoded: Bytes,
}

impl Backing {
    fn new(message: Message, encoded: Bytes) -> Self {
        let entries = raftcore_message::entries_of(&message).into_iter().flat_map(Entries::iter);
        let entries = entries.map(raftcore_entry::of).collect();
        let snapshot = match &message.body {
            Body::Snapshot(snapshot) => SnapshotView::of(snapshot),
            _ => SnapshotView::empty(),
        };
        Self { entries, snapshot, message, encoded }
    }

    fn view(&self) -> raftcore_message {
        let mut view = raftcore_message::EMPTY;
        view.show(&self.message);
        view.encoded = raftcore_slice::of(&self.encoded);
        view.context = raftcore_message::context_of(&self.message);
        view.entries = raftcore_entries::of(&self.entries);
        if let Body::Snapshot(_) = &self.message.body {
            view.snapshot = self.snapshot.address();
        }
        view
    }
}

/// Copies the caller's messages.
///
/// # Safety
/// `ptr` is NULL or points to an array whose messages, and all that they point to, are valid.
pub(crate) unsafe fn copy_all(
    ptr: *const raftcore_messages,
    name: &str,
) -> Result<Vec<schema::Message>, Failure> {
    if ptr.is_null() {
        return Err(Failure::null(name));
    }
    // SAFETY: the caller upholds this function's safety contract.
    unsafe {
        let array = ptr.read();
        let (items, count, stride) = (array.items, array.count, array.stride);
        let views = slice::strided(items, count, stride, name)?;
        views.iter().map(|view| copy(view, name)).collect()
    }
}

/// Copies the caller's message.
///
/// # Safety
/// `ptr` is NULL, or points to a valid message in which every pointer is valid.
pub(crate) unsafe fn copy(
    ptr: *const raftcore_message,
    name: &str,
) -> Result<schema::Message, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let Some(view) = (unsafe { ptr.as_ref() }) else { return Err(Failure::null(name)) };
    if view.response_number != 0 {
        return Err(Failure::number("response_number", view.response_number));
    }
    // SAFETY: the caller upholds this function's safety contract.
    let (context, entries, snapshot) = unsafe {
        let context = slice::copy_slice(view.context, "context")?;
        (context, copy_entries(view)?, copy_snapshot(view.snapshot)?)
    };
    let mut flat = schema::Message {
        kind: view.kind,
        to: view.to,
        from: view.from,
        term: view.term,
        log_term: view.log_term,
        index: view.index,
        entries,
        commit: view.commit,
        snapshot,
        reject: sized::switch(view.reject, "reject")?,
        reject_hint: view.reject_hint,
        context,
        vote: view.vote,
        responses: Vec::new(),
    };
    if [MessageKind::ReadIndex as i32, MessageKind::ReadIndexResponse as i32].contains(&flat.kind) {
        // The wire format carries the context of a read as the data of an entry.
        let data = std::mem::take(&mut flat.context);
        flat.entries = vec![schema::Entry { data, ..schema::Entry::default() }];
    }
    Ok(flat)
}

/// Fast path for the most frequent messages: converts an append or append response that has no
/// entries, context or snapshot. Returns `None` for any other message.
#[inline]
pub(crate) fn plain(view: &raftcore_message) -> Option<Message> {
    let points_nowhere =
        view.entries.count == 0 && view.context.len == 0 && view.snapshot.is_null();
    if !points_nowhere || view.response_number != 0 || view.reject > 1 {
        return None;
    }
    let (index, log_term) = (Index(view.index), Term(view.log_term));
    let body = match view.kind {
        RAFTCORE_MESSAGE_APPEND_RESPONSE => {
            let rejection = Rejection { hint: Index(view.reject_hint), hint_term: log_term };
            let rejection = (view.reject == 1).then_some(rejection);
            Body::AppendResponse(AppendResponse { index, rejection })
        }
        RAFTCORE_MESSAGE_APPEND => Body::Append(Append {
            prev: Position { term: log_term, index },
            entries: Entries::new(),
            commit: Index(view.commit),
        }),
        _ => return None,
    };
    let (to, from) = (NodeId::new(view.to)?, NodeId::new(view.from)?);
    Some(Message { to, from, term: Term(view.term), body })
}

/// # Safety
/// `view.entries` and the entries' payloads must be valid, as [`copy`] requires.
unsafe fn copy_entries(view: &raftcore_message) -> Result<Vec<schema::Entry>, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let (views, mut block) = unsafe {
        let views = entry::elements(view.entries, "entries")?;
        let block = slice::gather(views.iter().map(|view| view.data), "entries")?;
        (views, block)
    };
    let flat = |view: &raftcore_entry| schema::Entry {
        kind: view.kind,
        term: view.term,
        index: view.index,
        data: block.split_to(view.data.len).freeze(),
    };
    Ok(views.iter().map(flat).collect())
}

/// # Safety
/// `ptr` must be NULL or point to a valid snapshot, as [`copy`] requires.
unsafe fn copy_snapshot(
    ptr: *const raftcore_snapshot,
) -> Result<Option<schema::Snapshot>, Failure> {
    if ptr.is_null() {
        return Ok(None);
    }
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { snapshot::copy(ptr, "snapshot") }.map(|snapshot| Some((&snapshot).into()))
}
