//! Snapshots.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::cell::UnsafeCell;
use std::ffi::c_void;

use raftcore::{Index, Position, Snapshot, Term, wire};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::owned;
use crate::abi::sized;
use crate::abi::slice::{self, Out, raftcore_buffer, raftcore_slice};
use crate::abi::status::raftcore_status;
use crate::values::membership::{self, raftcore_conf_state};

/// The application's state at a log index, which replaces the log up to that index.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_snapshot {
    /// sizeof(raftcore_snapshot), set by the code that fills the struct.
    pub struct_size: usize,
    /// The index of the last entry that the snapshot covers.
    pub index: u64,
    /// The term of the last entry that the snapshot covers.
    pub term: u64,
    /// The membership as of the last entry that the snapshot covers. Never NULL. A storage
    /// callback's NULL shows only in the node's log: see raftcore_snapshot_fn.
    pub conf_state: *const raftcore_conf_state,
    /// The application's state, in the application's own format.
    pub data: raftcore_slice,
    /// Explicit padding on 32-bit ARM, so that fields added later always increase the struct's
    /// size.
    #[cfg(target_arch = "arm")]
    pub unused: u32,
}

/// Encodes a snapshot as raftpb.Snapshot. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_encode(
    snapshot: *const raftcore_snapshot,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (snapshot, out) = unsafe { (copy(snapshot, "snapshot")?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(wire::encode_snapshot(&snapshot)));
        Ok(())
    })
}

/// Decodes a snapshot. The caller owns it and frees it with raftcore_snapshot_destroy. Fails with
/// RAFTCORE_ERR_REFUSED when the bytes cannot be decoded.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_decode(
    data: *const c_void,
    len: usize,
    out: *mut *mut raftcore_snapshot,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `out` and (data, len) are valid or NULL.
        let (out, data) = unsafe { (Out::required(out, "out")?, slice::copy(data, len, "data")?) };
        out.write(give(wire::decode_snapshot(data)?));
        Ok(())
    })
}

/// Frees a snapshot that a call returned for the caller to own. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_destroy(snapshot: *mut raftcore_snapshot) {
    // SAFETY: `snapshot` is NULL or came from `give`.
    guard!(else (), { unsafe { owned::take_back::<_, Backing>(snapshot) } });
}

sized!(raftcore_snapshot);

/// The data that a caller-owned `raftcore_snapshot` points into.
struct Backing {
    conf_state: raftcore_conf_state,
    snapshot: Snapshot,
}

/// Returns the snapshot as an object that the caller owns.
pub(crate) fn give(snapshot: Snapshot) -> *mut raftcore_snapshot {
    let conf_state = raftcore_conf_state::of(&snapshot.conf_state);
    owned::give(Backing { conf_state, snapshot }, |backing| {
        raftcore_snapshot::of(&backing.snapshot, &raw const backing.conf_state)
    })
}

/// A C snapshot struct, together with the membership struct that it points to. Moving this value
/// invalidates the pointer that `address` returns, so call `address` only after the last move.
pub(crate) struct SnapshotView {
    conf_state: raftcore_conf_state,
    snapshot: UnsafeCell<raftcore_snapshot>,
}

impl SnapshotView {
    /// Returns an empty C view of a snapshot.
    pub(crate) const fn empty() -> Self {
        Self {
            conf_state: raftcore_conf_state::EMPTY,
            snapshot: UnsafeCell::new(raftcore_snapshot::EMPTY),
        }
    }

    pub(crate) fn of(snapshot: &Snapshot) -> Self {
        let conf_state = raftcore_conf_state::of(&snapshot.conf_state);
        let snapshot = UnsafeCell::new(raftcore_snapshot::of(snapshot, std::ptr::null()));
        Self { conf_state, snapshot }
    }

    /// Returns the address of the C snapshot, which is valid as long as `self` does not move.
    pub(crate) fn address(&self) -> *const raftcore_snapshot {
        let snapshot = self.snapshot.get();
        // SAFETY: we own the cell, and no reference into it exists.
        unsafe { (*snapshot).conf_state = &raw const self.conf_state };
        snapshot
    }
}

impl raftcore_snapshot {
    /// An empty snapshot. It supplies defaults for the fields that are missing when the caller was
    /// built with an older header.
    pub(crate) const EMPTY: Self = Self {
        struct_size: size_of::<Self>(),
        index: 0,
        term: 0,
        conf_state: std::ptr::null(),
        data: raftcore_slice::EMPTY,
        #[cfg(target_arch = "arm")]
        unused: 0,
    };

    /// Returns a C view of a snapshot. The borrowed data must outlive the view.
    pub(crate) fn of(snapshot: &Snapshot, conf_state: *const raftcore_conf_state) -> Self {
        Self {
            index: snapshot.index().0,
            term: snapshot.term().0,
            conf_state,
            data: raftcore_slice::of(&snapshot.data),
            ..Self::EMPTY
        }
    }
}

/// Copies the caller's snapshot.
///
/// # Safety
/// `ptr` must be NULL or point to a snapshot with a correct `struct_size`, and a valid membership
/// and data.
pub(crate) unsafe fn copy(ptr: *const raftcore_snapshot, name: &str) -> Result<Snapshot, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    unsafe {
        let snapshot = sized::read(ptr, name, raftcore_snapshot::EMPTY)?;
        Ok(Snapshot {
            position: Position { term: Term(snapshot.term), index: Index(snapshot.index) },
            conf_state: membership::copy_state(snapshot.conf_state, "snapshot->conf_state")?,
            data: slice::copy_slice(snapshot.data, "snapshot->data")?,
        })
    }
}
