//! An append-only block of values that one writer fills while readers share the values written so
//! far.
//!
//! `bytes::BytesMut` allows appending to a buffer whose beginning is already shared. This crate
//! does the same for any type: a [`Writer`] appends values to a block of fixed capacity, and a
//! [`Shared`] is a reference-counted slice of the block. A block is one allocation.
//!
//! raftcore keeps its log entries in this crate's blocks, because an `Arc<[T]>` would cost an
//! allocation for each proposal. This is a separate crate so that the core has no unsafe code.
//!
//! ```
//! use raftcore_blocks::Writer;
//!
//! let mut writer = Writer::new(2);
//! assert_eq!(writer.push("one"), Ok(()));
//! let mut reader = writer.share(0);
//! assert_eq!(writer.push("two"), Ok(()));
//! assert_eq!(reader[..], ["one"]);
//! assert!(reader.join(&writer.share(1)));
//! assert_eq!(reader[..], ["one", "two"]);
//! assert_eq!(writer.push("three"), Err("three"));
//! ```

#![warn(missing_docs)]
#![deny(unsafe_op_in_unsafe_fn, clippy::undocumented_unsafe_blocks)]

use std::alloc::{Layout, alloc, dealloc, handle_alloc_error};
use std::any::TypeId;
use std::fmt;
use std::marker::PhantomData;
use std::mem::{MaybeUninit, offset_of};
use std::ops::Deref;
use std::process::abort;
use std::ptr::{self, NonNull, addr_of_mut};
use std::slice;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};

/// The reference count above which the process aborts, before leaked handles can overflow it.
const MAX_COUNT: usize = usize::MAX / 2;

/// The header of a block. `capacity` slots follow it in the same allocation.
///
/// Invariants: `count` is the number of handles, the writer included. A slot that a handle refers
/// to is initialised, and is not written again before the block is freed.
///
/// The code takes references only to individual fields of a `Block`, never to the whole struct,
/// because the struct's trailing padding may overlap the value slots.
#[repr(C)]
struct Block<T> {
    count: AtomicUsize,
    /// The number of initialised slots. The block's `Writer` sets this field when the `Writer` is
    /// dropped.
    len: AtomicU32,
    capacity: u32,
    /// If `Some`, a `Shared<T>` handle may append to the block's free slots, but only if `T` is
    /// exactly this type. `None` forbids such appends. The field is always `None` while the block
    /// has a `Writer`. The type check is needed because `Shared` is covariant: a handle's `T` may
    /// be a supertype of the values' type, even if both types are `'static`. Such a handle could
    /// append a supertype value, which another handle would later drop as the subtype.
    grows_by: Option<fn() -> TypeId>,
    slots: [MaybeUninit<T>; 0],
}

impl<T> Block<T> {
    fn layout(capacity: u32) -> Layout {
        Layout::array::<T>(capacity as usize)
            .and_then(|slots| Layout::new::<Self>().extend(slots))
            .map_or_else(|_| panic!("the block is too large"), |(block, _)| block.pad_to_align())
    }
}

/// A reference-counted slice of a block. An empty `Shared` refers to no block.
///
/// `Shared` is covariant in `T`, so the first example compiles. `Writer` is invariant, so the
/// second does not. A covariant `Writer` could push a short-lived value into a block whose readers
/// expect a longer lifetime.
///
/// ```
/// fn shorter<'a>(it: raftcore_blocks::Shared<&'static str>) -> raftcore_blocks::Shared<&'a str> {
///     it
/// }
/// ```
/// ```compile_fail
/// fn shorter<'a>(it: raftcore_blocks::Writer<&'static str>) -> raftcore_blocks::Writer<&'a str> {
///     it
/// }
/// ```
pub struct Shared<T> {
    first: NonNull<T>,
    /// The offset of the first value within the block.
    start: u32,
    len: u32,
    owns: PhantomData<T>,
}

/// The handle that fills a new block. It dereferences to all values that it wrote.
pub struct Writer<T> {
    block: NonNull<Block<T>>,
    len: u32,
    capacity: u32,
    /// Makes the writer invariant in `T`: see [`Shared`].
    invariant: PhantomData<*mut T>,
}

// SAFETY: handles share `&T` between threads, and the last handle drops the values, so `T` must be
// `Send + Sync`, as for `Arc`. All other shared state is atomic.
unsafe impl<T: Send + Sync> Send for Shared<T> {}
// SAFETY: `Sync` needs the same bounds on `T` as `Send` does, because a `&Shared` can be cloned
// into a `Shared`.
unsafe impl<T: Send + Sync> Sync for Shared<T> {}
// SAFETY: a `Writer` shares and drops values as a `Shared` does, so it needs the same bounds on
// `T`. A `Writer` also moves values into the block. These writes cannot race, because a block has
// only one `Writer`, and writing needs `&mut`.
unsafe impl<T: Send + Sync> Send for Writer<T> {}
// SAFETY: `&Writer` exposes only `&T` and integers.
unsafe impl<T: Send + Sync> Sync for Writer<T> {}

impl<T> Writer<T> {
    /// Allocates an empty block with room for `capacity` values.
    #[must_use]
    pub fn new(capacity: u32) -> Self {
        let layout = Block::<T>::layout(capacity);
        // SAFETY: the layout is not zero-sized, because it includes the reference count.
        let memory = unsafe { alloc(layout) }.cast::<Block<T>>();
        let Some(block) = NonNull::new(memory) else { handle_alloc_error(layout) };
        let (count, len) = (AtomicUsize::new(1), AtomicU32::new(0));
        // SAFETY: the memory was just allocated with a block's layout and is not shared yet.
        unsafe { block.write(Block { count, len, capacity, grows_by: None, slots: [] }) };
        Self { block, len: 0, capacity, invariant: PhantomData }
    }

    fn slots(&self) -> NonNull<T> {
        // SAFETY: this handle keeps the block alive.
        unsafe { self.block.byte_add(offset_of!(Block<T>, slots)) }.cast()
    }

    /// Appends a value.
    ///
    /// # Errors
    /// If the block is full, nothing is appended, and the caller gets `value` back in `Err`.
    pub fn push(&mut self, value: T) -> Result<(), T> {
        if self.len == self.capacity {
            return Err(value);
        }
        // SAFETY: the slot is within the allocation, because `len < capacity`. No other handle
        // refers to it, and `&mut self` is the only writer.
        unsafe { self.slots().add(self.len as usize).write(value) };
        self.len += 1;
        Ok(())
    }

    /// The number of free slots.
    #[must_use]
    pub const fn free(&self) -> u32 {
        self.capacity - self.len
    }

    /// Returns a handle to the values from offset `from` on.
    #[must_use]
    pub fn share(&self, from: u32) -> Shared<T> {
        if from >= self.len {
            return Shared::new();
        }
        // SAFETY: this handle keeps the block alive.
        unsafe { count_handle(self.block) };
        // SAFETY: the slot lies within the allocation.
        let first = unsafe { self.slots().add(from as usize) };
        Shared { first, start: from, len: self.len - from, owns: PhantomData }
    }
}

impl<T> Deref for Writer<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        // SAFETY: the first `len` slots are initialised, and writing further slots needs
        // `&mut self`.
        unsafe { slice::from_raw_parts(self.slots().as_ptr(), self.len as usize) }
    }
}

impl<T: fmt::Debug> fmt::Debug for Writer<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl<T> Drop for Writer<T> {
    fn drop(&mut self) {
        // SAFETY: this handle keeps the block alive. The write cannot race, because no other code
        // accesses the block's `len` field while the writer exists.
        unsafe { (*self.block.as_ptr()).len = AtomicU32::new(self.len) };
        // SAFETY: this handle is not used again.
        unsafe { drop_handle(self.block) };
    }
}

impl<T> Shared<T> {
    /// Creates an empty handle.
    #[must_use]
    pub const fn new() -> Self {
        Self { first: NonNull::dangling(), start: 0, len: 0, owns: PhantomData }
    }

    /// The number of values.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.len as usize
    }

    /// Whether the handle has no values.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The block of this handle. Valid only if the handle is not empty.
    fn block(&self) -> NonNull<Block<T>> {
        // SAFETY: `first` points to slot number `start` of the block. Going back `start` slots, and
        // then the header size, gives the block's address.
        unsafe { self.first.sub(self.start as usize).byte_sub(offset_of!(Block<T>, slots)).cast() }
    }

    /// Returns the range `[from, to)` of the values, clamped to the length.
    #[must_use]
    pub fn part(&self, from: usize, to: usize) -> Self {
        let to = to.min(self.len());
        if from >= to {
            return Self::new();
        }
        let mut part = self.clone();
        // SAFETY: the slot is within the allocation, because `from < len`.
        part.first = unsafe { self.first.add(from) };
        // The casts cannot truncate: `from` and `to - from` are at most `len`, which is a `u32`.
        part.start += from as u32;
        part.len = (to - from) as u32;
        part
    }

    /// Extends this handle to cover the values of `next`, if they directly follow this handle's
    /// values in the same block. Returns whether the handle was extended.
    pub fn join(&mut self, next: &Self) -> bool {
        // If `next` starts at the address where this handle ends, both handles use the same block.
        // Values in different blocks are never adjacent, because every block starts with a header.
        let end = self.first.as_ptr().wrapping_add(self.len as usize);
        let follows = end == next.first.as_ptr() && self.start + self.len == next.start;
        if follows {
            self.len += next.len;
        }
        follows
    }

    /// The offset of the first value within its block.
    #[must_use]
    pub const fn start(&self) -> usize {
        self.start as usize
    }
}

impl<T: Clone + 'static> Shared<T> {
    /// Appends clones of these values. Other handles are not affected.
    ///
    /// The handle appends in place if the slot after its last value is free. Otherwise it copies
    /// its values to a new block. It also copies them if a [`Writer`] created the block, even if
    /// that block has room. Each new block reserves spare room in proportion to the handle's
    /// length, as a `Vec` does. So repeated appends to one handle take amortised constant time per
    /// value.
    ///
    /// # Panics
    /// Panics if the handle would have 2^32 values or more.
    pub fn extend_from_slice(&mut self, mut values: &[T]) {
        while let Some((value, rest)) = values.split_first() {
            if self.push_in_place(value.clone()).is_err() {
                return self.move_to_larger_block(values);
            }
            values = rest;
        }
    }

    /// Writes a value to the slot after this handle's last value, if that slot is free.
    fn push_in_place(&mut self, value: T) -> Result<(), T> {
        if self.is_empty() {
            return Err(value);
        }
        let (block, end) = (self.block().as_ptr(), self.start + self.len);
        // SAFETY: this handle keeps the block alive. `grows_by` and `capacity` are not written once
        // the block is shared.
        let (grows_by, capacity) = unsafe { ((*block).grows_by, (*block).capacity) };
        if grows_by.is_none_or(|id| id() != TypeId::of::<T>()) || end == capacity {
            return Err(value);
        }
        // SAFETY: the block is alive and has no writer, so `len` is only accessed through shared
        // references.
        let len = unsafe { &(*block).len };
        // Relaxed ordering is enough, because the compare-exchange only reserves the slot and does
        // not publish its value. Another thread can read the value only through a handle that it
        // receives after the write below.
        if len.compare_exchange(end, end + 1, Ordering::Relaxed, Ordering::Relaxed).is_err() {
            return Err(value);
        }
        // SAFETY: the slot is within the allocation, because `end < capacity`. The compare-exchange
        // reserved the slot for this handle alone, and this handle keeps the block alive.
        unsafe { self.first.add(self.len as usize).write(value) };
        self.len += 1;
        Ok(())
    }

    fn move_to_larger_block(&mut self, values: &[T]) {
        let needed = u32::try_from(self.len().saturating_add(values.len()));
        let needed = needed.unwrap_or_else(|_| panic!("the block is too large"));
        let mut writer = Writer::new(needed.saturating_add(self.len / 2));
        self.iter().chain(values).for_each(|value| drop(writer.push(value.clone())));
        // SAFETY: only `writer` refers to the block so far, so this write cannot race. `writer` is
        // dropped before the new handle, `larger`, is used.
        unsafe { (*writer.block.as_ptr()).grows_by = Some(TypeId::of::<T>) };
        let larger = writer.share(0);
        drop(writer);
        *self = larger;
    }
}

impl<T> Default for Shared<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Deref for Shared<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        // SAFETY: these values are initialised and are never written while a handle exists.
        unsafe { slice::from_raw_parts(self.first.as_ptr(), self.len as usize) }
    }
}

impl<T> Clone for Shared<T> {
    fn clone(&self) -> Self {
        if self.len > 0 {
            // SAFETY: this handle keeps the block alive.
            unsafe { count_handle(self.block()) };
        }
        Self { owns: PhantomData, ..*self }
    }
}

impl<T> Drop for Shared<T> {
    fn drop(&mut self) {
        if self.len > 0 {
            // SAFETY: this handle is not used again.
            unsafe { drop_handle(self.block()) };
        }
    }
}

/// Increments the block's reference count.
///
/// # Safety
/// The caller must hold a handle to the block.
unsafe fn count_handle<T>(block: NonNull<Block<T>>) {
    // SAFETY: the caller's handle keeps the block alive, and `count` is only accessed through
    // shared references.
    let count = unsafe { &(*block.as_ptr()).count };
    // Relaxed is enough, as in `Arc`: a new handle is always created from an existing one.
    if count.fetch_add(1, Ordering::Relaxed) > MAX_COUNT {
        abort();
    }
}

/// Decrements the reference count, and frees the block if this was its last handle.
///
/// # Safety
/// The caller must not use the handle afterwards.
unsafe fn drop_handle<T>(block: NonNull<Block<T>>) {
    // SAFETY: the caller's handle keeps the block alive, and `count` is only accessed through
    // shared references.
    let count = unsafe { &(*block.as_ptr()).count };
    // Release ordering makes this thread's accesses happen before the block is freed.
    if count.fetch_sub(1, Ordering::Release) == 1 {
        // SAFETY: this was the last handle.
        unsafe { free(block) };
    }
}

/// # Safety
/// The caller must ensure that no handle to the block remains.
#[cold]
#[inline(never)]
unsafe fn free<T>(block: NonNull<Block<T>>) {
    let block = block.as_ptr();
    // SAFETY: the block is not freed yet. The acquire load makes other threads' accesses happen
    // before the free.
    unsafe { &(*block).count }.load(Ordering::Acquire);
    // SAFETY: no handle remains, the first `len` slots are initialised, and the memory came from
    // `alloc` with this layout.
    unsafe {
        let layout = Block::<T>::layout((*block).capacity);
        let len = (*block).len.load(Ordering::Relaxed) as usize;
        let slots = addr_of_mut!((*block).slots).cast::<T>();
        ptr::slice_from_raw_parts_mut(slots, len).drop_in_place();
        dealloc(block.cast(), layout);
    }
}

#[cfg(test)]
mod tests;
