//! Kept payloads: entry payloads that stay in the application's memory and are never copied into
//! the library.
//!
//! A binding whose language already holds each payload in its own memory can keep the payload
//! there. The binding passes only the payload's length, so nothing is copied. The library counts
//! that length against its limits as if it had the bytes. In a Ready or a storage, an entry with a
//! kept payload has a NULL data.data and a nonzero data.len; the binding finds the payload by index
//! and term. Only non-empty payloads of RAFTCORE_ENTRY_NORMAL entries can be kept. Without the
//! bytes, the library cannot encode the entry or write it to disk. A node therefore rejects kept
//! payloads with RAFTCORE_ERR_MISUSE if its message_forms include RAFTCORE_FORM_ENCODED or its
//! storage is in a data folder. Such a node also rejects kept payloads that come from another node
//! or from a memory storage.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use raftcore::{Append, Body, Entries, Entry, EntryKind, Index, Message, Position, RoleKind, Term};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::sized;
use crate::abi::slice::{self, Out};
use crate::abi::status::{
    RAFTCORE_DROP_FORWARDING_DISABLED, RAFTCORE_ERR_DROPPED, RAFTCORE_ERR_MISUSE,
    RAFTCORE_ERR_TOO_LARGE, raftcore_status,
};
use crate::node::locked_node::raftcore_node;
use crate::node::locked_node::{self, State};
use crate::node::propose::{self, raftcore_proposed};
use crate::node::ready_memory::ReadyMemory;
use crate::storage::backend::Backend;
use crate::values::entry;
use crate::values::kept_payload::{is_kept, payload};
use crate::values::message::{RAFTCORE_MESSAGE_APPEND, raftcore_message};

/// The maximum length of a kept payload. The application keeps the bytes of such a payload, and
/// tells the library only the length. Propose a longer payload with raftcore_node_propose, which
/// copies the bytes.
pub const RAFTCORE_KEPT_MAX: u64 = 4194304;

fn check_lengths(lengths: &[u64]) -> Result<(), Failure> {
    let Some(len) = lengths.iter().find(|len| **len > RAFTCORE_KEPT_MAX) else { return Ok(()) };
    let text = format!("a kept payload has {len} bytes, but the limit is {RAFTCORE_KEPT_MAX}");
    Err(Failure::new(RAFTCORE_ERR_TOO_LARGE, text))
}

impl State {
    /// Whether this node needs the bytes of each payload, to encode or store them. Such a node
    /// cannot accept kept payloads, which are only lengths: their bytes stay in the application's
    /// memory.
    fn needs_payloads(&self) -> bool {
        self.ready.encodes() || self.stores_payloads
    }

    fn refuse_kept(&self) -> Result<(), Failure> {
        if self.needs_payloads() { Err(bytes_needed()) } else { Ok(()) }
    }

    /// Handles a message from another node in this process. The message may contain kept payloads:
    /// their bytes stay in the application's memory, and the library knows only their lengths.
    #[inline]
    pub(crate) fn step_shared(&mut self, message: Message) -> Result<(), Failure> {
        if self.needs_payloads() {
            refuse_kept(&message)?;
        }
        Ok(self.core.step(message)?)
    }
}

/// Returns an error if `message` has a kept payload, that is, one whose bytes stay in the
/// application's memory.
#[inline(never)]
fn refuse_kept(message: &Message) -> Result<(), Failure> {
    let Body::Append(append) = &message.body else { return Ok(()) };
    let mut entries = append.entries.iter();
    if entries.any(|entry| is_kept(&entry.data)) { Err(bytes_needed()) } else { Ok(()) }
}

/// Returns an error if the node is configured to encode its messages and its memory storage
/// contains kept payloads. The bytes of a kept payload stay in the application's memory. The
/// library knows only its length, and so cannot encode it.
pub(crate) fn check_storage(storage: &Backend, ready: &ReadyMemory) -> Result<(), Failure> {
    if !ready.encodes() || !storage.is_memory() {
        return Ok(());
    }
    let stored = storage.read(|log| match (log.first_index()?, log.last_index()?) {
        (first, last) if first > last => Ok(Entries::new()),
        (first, last) => log.entries(first, Index(last.0.saturating_add(1)), u64::MAX),
    })?;
    if stored.iter().any(|entry| is_kept(&entry.data)) {
        return Err(bytes_needed());
    }
    Ok(())
}

fn bytes_needed() -> Failure {
    let text = "kept payloads (which stay in the application's memory) cannot be used with \
         RAFTCORE_FORM_ENCODED or a storage in a folder";
    Failure::new(RAFTCORE_ERR_MISUSE, text)
}

/// For bindings only. As raftcore_node_propose_many, but the payloads stay in the application's
/// memory: lengths is an array of count payload lengths. Such proposals cannot be forwarded, so
/// only a leader accepts them. Any other node fails with RAFTCORE_ERR_DROPPED and the detail
/// RAFTCORE_DROP_FORWARDING_DISABLED. out may be NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_propose_kept(
    node: *mut raftcore_node,
    lengths: *const u64,
    count: usize,
    out: *mut raftcore_proposed,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out, lengths) = unsafe {
            let lengths = slice::array(lengths, count, "lengths")?;
            (locked_node::of(node)?, sized::optional_out(out, "out")?, lengths)
        };
        let proposed = node.call(|state| {
            state.refuse_kept()?;
            if state.core.soft_state().role != RoleKind::Leader {
                let text = "this node is not the leader, and kept payloads cannot be forwarded \
                     because their bytes stay in the application's memory";
                return Err(Failure::new(RAFTCORE_ERR_DROPPED, text)
                    .with_detail(RAFTCORE_DROP_FORWARDING_DISABLED));
            }
            check_lengths(lengths)?;
            if let [length] = lengths {
                return Ok(state.core.propose(payload(*length))?);
            }
            let payloads = lengths.iter().map(|length| payload(*length)).collect();
            Ok(state.core.propose_many(payloads)?)
        })?;
        propose::write(out, proposed);
        Ok(())
    })
}

/// For bindings only. Passes a peer's append message to the node, without copying the entries'
/// payloads out of the application's memory. The argument `head` is the message without its
/// entries, and has the kind RAFTCORE_MESSAGE_APPEND. The arrays `terms` and `lengths` have `count`
/// elements: the term and payload length of each entry after head->index. After the call, `taken`
/// is 1 if the log ends with the message's last entry, and 0 otherwise. A value of 1 implies that
/// the log contains all of the message's entries. In all other respects this function behaves as
/// raftcore_node_step.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_step_kept(
    node: *mut raftcore_node,
    head: *const raftcore_message,
    terms: *const u64,
    lengths: *const u64,
    count: usize,
    taken: *mut i32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, message, out) = unsafe {
            let lists =
                (slice::array(terms, count, "terms")?, slice::array(lengths, count, "lengths")?);
            (locked_node::of(node)?, append(head, lists)?, Out::required(taken, "taken")?)
        };
        let last = match &message.body {
            Body::Append(append) => append.entries.last().map(Entry::position),
            _ => None,
        };
        let ends = node.call(|state| {
            state.refuse_kept()?;
            state.core.step(message)?;
            Ok(Some(state.core.last_position()) == last)
        })?;
        out.write(i32::from(ends));
        Ok(())
    })
}

/// # Safety
/// `head` is NULL or points to a message.
unsafe fn append(
    head: *const raftcore_message,
    (terms, lengths): (&[u64], &[u64]),
) -> Result<Message, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let Some(head) = (unsafe { head.as_ref() }) else { return Err(Failure::null("head")) };
    if head.kind != RAFTCORE_MESSAGE_APPEND {
        return Err(Failure::number("head->kind", head.kind));
    }
    if head.entries.count != 0 {
        return Err(Failure::number("head->entries.count", head.entries.count));
    }
    check_lengths(lengths)?;
    let mut index = head.index;
    let mut entries = terms.iter().zip(lengths).map(|(term, len)| {
        index = index.saturating_add(1);
        let (term, index, kind) = (Term(*term), Index(index), EntryKind::Normal);
        Entry { term, index, kind, data: payload(*len) }
    });
    // Special-case a single entry, which `Entries` can hold without allocating an array.
    let entries = match entries.len() {
        1 => entries.next().map(Entries::from).unwrap_or_default(),
        _ => entries.collect(),
    };
    Ok(Message {
        to: entry::member(head.to)?,
        from: entry::member(head.from)?,
        term: Term(head.term),
        body: Body::Append(Append {
            prev: Position { term: Term(head.log_term), index: Index(head.index) },
            entries,
            commit: Index(head.commit),
        }),
    })
}
