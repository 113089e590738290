//! Log entries and hard state.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::borrow::Cow;
use std::ffi::c_void;
use std::ptr;

use raftcore::{Entries, Entry, EntryKind, HardState, Index, NodeId, Term, wire};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::owned;
use crate::abi::sized;
use crate::abi::slice::{self, Out, raftcore_buffer, raftcore_slice};
use crate::abi::status::{RAFTCORE_ERR_ID, raftcore_status};
use crate::values::kept_payload;

/// The kind of an entry, which determines the format of its data.
pub type raftcore_entry_kind = i32;
/// The application's own bytes; empty in a new leader's first entry.
pub const RAFTCORE_ENTRY_NORMAL: raftcore_entry_kind = 0;
/// A membership change of one member. Pass it to raftcore_node_apply_conf_change_entry.
pub const RAFTCORE_ENTRY_CONF_CHANGE: raftcore_entry_kind = 1;
/// A membership change in its general form (etcd's ConfChangeV2). An entry with empty data means:
/// leave the joint configuration. Pass the entry to raftcore_node_apply_conf_change_entry.
pub const RAFTCORE_ENTRY_CONF_CHANGE_V2: raftcore_entry_kind = 2;

/// One entry of the log. Later releases may add fields at the end of this struct. So step through
/// an array of entries by the array's stride field, not by sizeof. The library reads such added
/// fields only from entries in an array; a function that takes a single entry ignores them.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_entry {
    /// The term of the leader that created the entry.
    pub term: u64,
    /// The entry's log index, counted from 1.
    pub index: u64,
    /// The payload. A NULL pointer with a nonzero length means that the payload stays in the
    /// application's memory: see raftcore_node_propose_kept and raftcore_node_step_kept.
    pub data: raftcore_slice,
    /// The kind of the entry: a RAFTCORE_ENTRY_ constant.
    pub kind: raftcore_entry_kind,
    /// Reserved; always zero.
    pub reserved: u32,
}

/// An array of entries in log order. Index it with raftcore_entry_at. When you pass one in, set
/// stride to sizeof(raftcore_entry). A storage callback's zero stride may show only in the node's
/// log: see raftcore_entries_fn.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_entries {
    /// The first element; may be NULL when count is 0.
    pub items: *const raftcore_entry,
    /// The number of elements.
    pub count: usize,
    /// The distance between consecutive elements in bytes.
    pub stride: usize,
}

/// The state that must be durable before a message that depends on it is sent.
/// This struct never grows: no fields will be added.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_hard_state {
    /// The latest term this node has seen.
    pub term: u64,
    /// The id of the member that this node voted for in its latest term, or zero.
    pub vote: u64,
    /// The highest index known to be committed.
    pub commit: u64,
}

/// Encodes an entry as raftpb.Entry, for a log on disk. The caller owns the buffer and frees it
/// with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_entry_encode(
    entry: *const raftcore_entry,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (entry, out) = unsafe { (copy(entry, "entry")?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(wire::encode_entry(&entry)));
        Ok(())
    })
}

/// Decodes count encoded entries, for an application that reads its own log at startup and passes
/// the entries to raftcore_storage_append. The caller owns the entries and frees them with
/// raftcore_entries_destroy. Fails with RAFTCORE_ERR_REFUSED when any entry cannot be decoded.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_entries_decode(
    encoded: *const raftcore_slice,
    count: usize,
    out: *mut *mut raftcore_entries,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (encoded, out) =
            unsafe { (slice::copy_many(encoded, count, "encoded")?, Out::required(out, "out")?) };
        let entries = encoded.into_iter().map(wire::decode_entry).collect::<Result<Vec<_>, _>>()?;
        out.write(give(entries.into()));
        Ok(())
    })
}

/// Encodes a hard state as raftpb.HardState. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_hard_state_encode(
    hard_state: *const raftcore_hard_state,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (state, out) = unsafe { (copy_hard_state(hard_state)?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(wire::encode_hard_state(&state)));
        Ok(())
    })
}

/// Decodes a hard state. Fails with RAFTCORE_ERR_REFUSED when the bytes cannot be decoded.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_hard_state_decode(
    data: *const c_void,
    len: usize,
    out: *mut raftcore_hard_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `out` and (data, len) are valid or NULL.
        let (out, data) = unsafe { (Out::required(out, "out")?, slice::copy(data, len, "data")?) };
        out.write(wire::decode_hard_state(data)?.into());
        Ok(())
    })
}

/// Frees entries that a call returned for the caller to own. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_entries_destroy(entries: *mut raftcore_entries) {
    // SAFETY: `entries` is NULL or came from `give` below.
    guard!(else (), { unsafe { owned::take_back::<_, EntriesBacking>(entries) } });
}

/// The data that a caller-owned `raftcore_entries` points into.
struct EntriesBacking {
    items: Vec<raftcore_entry>,
    /// Keeps the payloads alive.
    _entries: Entries,
}

/// Returns the entries as an object that the caller owns.
pub(crate) fn give(entries: Entries) -> *mut raftcore_entries {
    let items = entries.iter().map(raftcore_entry::of).collect();
    owned::give(EntriesBacking { items, _entries: entries }, |backing| {
        raftcore_entries::of(&backing.items)
    })
}

impl raftcore_entry {
    /// Returns a C view of an entry. The borrowed data must outlive the view.
    pub(crate) fn of(entry: &Entry) -> Self {
        let mut view = Self::of_bytes(entry);
        if kept_payload::is_kept(&entry.data) {
            view.data.data = ptr::null();
        }
        view
    }

    /// Returns a C view of an entry whose `data` is the actual payload. The `data` of an entry can
    /// also be a placeholder for a payload that the application keeps in its own memory. `of`
    /// checks for that case; this function does not.
    #[inline]
    fn of_bytes(entry: &Entry) -> Self {
        let (term, index, kind) = (entry.term.0, entry.index.0, entry.kind as i32);
        Self { term, index, data: raftcore_slice::of(&entry.data), kind, reserved: 0 }
    }

    /// Appends views of `entries`, which must outlive the views.
    pub(crate) fn add_all(views: &mut Vec<Self>, entries: &[Entry]) {
        if kept_payload::may_be() {
            return Self::add_any(views, entries);
        }
        views.extend(entries.iter().map(Self::of_bytes));
    }

    #[cold]
    fn add_any(views: &mut Vec<Self>, entries: &[Entry]) {
        views.extend(entries.iter().map(Self::of));
    }
}

// SAFETY: the struct is `repr(C)` and contains only integers and a pointer.
unsafe impl slice::Element for raftcore_entry {
    const NAME: &'static str = "raftcore_entry";
    const EMPTY: Self =
        Self { term: 0, index: 0, data: raftcore_slice::EMPTY, kind: 0, reserved: 0 };
}

impl raftcore_entries {
    pub(crate) const EMPTY: Self =
        Self { items: ptr::null(), count: 0, stride: size_of::<raftcore_entry>() };

    /// Points this array at `items`, unless `items` is empty. `items` must outlive the array. The
    /// method updates `self` instead of returning a new struct, because that is faster. A returned
    /// struct would be copied right after its fields were written, which stalls the CPU.
    #[inline]
    pub(crate) const fn show(&mut self, items: &[raftcore_entry]) {
        if !items.is_empty() {
            self.items = items.as_ptr();
            self.count = items.len();
        }
    }

    /// Returns a C view of entries. The borrowed data must outlive the view.
    pub(crate) const fn of(items: &[raftcore_entry]) -> Self {
        if items.is_empty() {
            return Self::EMPTY;
        }
        Self { items: items.as_ptr(), count: items.len(), ..Self::EMPTY }
    }
}

/// Converts a `RAFTCORE_ENTRY_` constant to the core's entry kind.
pub(crate) fn kind(number: raftcore_entry_kind) -> Result<EntryKind, Failure> {
    Ok(match number {
        RAFTCORE_ENTRY_NORMAL => EntryKind::Normal,
        RAFTCORE_ENTRY_CONF_CHANGE => EntryKind::ConfChange,
        RAFTCORE_ENTRY_CONF_CHANGE_V2 => EntryKind::ConfChangeV2,
        _ => return Err(Failure::number("entry kind", number)),
    })
}

/// Copies the caller's entry and its payload. Reads only the struct's original fields, because the
/// caller may have been built with an older header.
///
/// # Safety
/// `ptr` is NULL or points to an entry whose data is valid.
pub(crate) unsafe fn copy(ptr: *const raftcore_entry, name: &str) -> Result<Entry, Failure> {
    if ptr.is_null() {
        return Err(Failure::null(name));
    }
    // SAFETY: the caller upholds this function's safety contract.
    unsafe {
        sized::reserved((&raw const (*ptr).reserved).read())?;
        Ok(Entry {
            term: Term((&raw const (*ptr).term).read()),
            index: Index((&raw const (*ptr).index).read()),
            kind: kind((&raw const (*ptr).kind).read())?,
            data: slice::copy_slice((&raw const (*ptr).data).read(), name)?,
        })
    }
}

/// Copies the caller's entries, with all payloads in one shared allocation.
///
/// # Safety
/// `ptr` is NULL or points to an array whose entries are valid.
pub(crate) unsafe fn copy_all(
    ptr: *const raftcore_entries,
    name: &str,
) -> Result<Entries, Failure> {
    if ptr.is_null() {
        return Err(Failure::null(name));
    }
    // SAFETY: the caller upholds this function's safety contract.
    let (views, mut block) = unsafe {
        let views = elements(ptr.read(), name)?;
        let block = slice::gather(views.iter().map(|view| view.data), name)?;
        (views, block)
    };
    let entries = views.iter().map(|view| {
        let (term, index) = (Term(view.term), Index(view.index));
        Ok(Entry {
            term,
            index,
            kind: kind(view.kind)?,
            data: block.split_to(view.data.len).freeze(),
        })
    });
    entries.collect::<Result<Vec<_>, _>>().map(Entries::from)
}

/// Returns the elements of the caller's array of entries. The caller's struct may be larger than
/// this library's, so only the fields that this library knows are read.
///
/// # Safety
/// `array` must have `count` elements, and must not be modified during `'a`.
pub(crate) unsafe fn elements<'a>(
    array: raftcore_entries,
    name: &str,
) -> Result<Cow<'a, [raftcore_entry]>, Failure> {
    let (items, count, stride) = (array.items, array.count, array.stride);
    // SAFETY: the caller upholds this function's safety contract.
    let views = unsafe { slice::strided(items, count, stride, name) }?;
    views.iter().try_for_each(|view| sized::reserved(view.reserved))?;
    Ok(views)
}

impl From<HardState> for raftcore_hard_state {
    fn from(state: HardState) -> Self {
        Self { term: state.term.0, vote: NodeId::or_zero(state.vote), commit: state.commit.0 }
    }
}

/// Copies the caller's hard state.
///
/// # Safety
/// `ptr` is NULL or points to a hard state.
pub(crate) unsafe fn copy_hard_state(
    ptr: *const raftcore_hard_state,
) -> Result<HardState, Failure> {
    if ptr.is_null() {
        return Err(Failure::null("hard_state"));
    }
    // SAFETY: the caller upholds this function's safety contract.
    hard_state(unsafe { ptr.read() })
}

/// Validates and converts the caller's hard state.
pub(crate) fn hard_state(state: raftcore_hard_state) -> Result<HardState, Failure> {
    let vote = if state.vote == 0 { None } else { Some(member(state.vote)?) };
    Ok(HardState { term: Term(state.term), vote, commit: Index(state.commit) })
}

/// Validates a member id.
pub(crate) fn member(id: u64) -> Result<NodeId, Failure> {
    NodeId::new(id)
        .ok_or_else(|| Failure::new(RAFTCORE_ERR_ID, format!("member id {id} is reserved")))
}
