//! A block of values that one writer fills while others read what it wrote before.
//!
//! `bytes::BytesMut` allows writing to a buffer whose beginning is shared already. This is the same
//! for any type: a [`Writer`] appends values to a block of fixed capacity, and a [`Shared`] is a
//! counted reference to some of its values, one after another. A block is one allocation.
//!
//! raftcore keeps its log in such blocks. An `Arc<[T]>` for each proposal would cost an allocation
//! and a block in each log. The core itself has no unsafe code, so the blocks are a crate of their
//! own.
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

/// From here on the count could overflow before long: a program leaks handles.
const MAX_COUNT: usize = usize::MAX / 2;

/// A block in memory, followed by as many slots as `capacity`.
///
/// Invariants: `count` is the number of handles, the writer included. A slot that a handle refers
/// to is initialised, and is not written again before the block is freed.
///
/// References are made to its fields only, never to the whole: it may end with padding that slots
/// use.
#[repr(C)]
struct Block<T> {
    count: AtomicUsize,
    /// How many slots are initialised: the writer says so when it is dropped.
    len: AtomicU32,
    capacity: u32,
    /// The type of the values, if the block has no writer and readers may fill its free slots.
    /// A reader of a supertype may not, or another reader could drop its value as the subtype.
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

/// A counted reference to consecutive values of a block, to which it dereferences. Without values
/// it refers to no block.
///
/// A value type with a longer lifetime can stand in for a shorter one here, but not in a writer,
/// which could then push a value that does not live long enough for the readers:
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
    /// How many slots of the block come before the first value.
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

// SAFETY: a handle gives `&T` to its thread while other threads have it too, and the last handle
// drops the values: `Arc` has the same bounds. All else is atomic.
unsafe impl<T: Send + Sync> Send for Shared<T> {}
// SAFETY: as above, since a reference to a handle can be cloned into a handle.
unsafe impl<T: Send + Sync> Sync for Shared<T> {}
// SAFETY: as above, and it moves values in. There is one writer, and it writes through `&mut`.
unsafe impl<T: Send + Sync> Send for Writer<T> {}
// SAFETY: a reference to a writer gives `&T` and numbers.
unsafe impl<T: Send + Sync> Sync for Writer<T> {}

impl<T> Writer<T> {
    /// An empty block for this many values.
    #[must_use]
    pub fn new(capacity: u32) -> Self {
        let layout = Block::<T>::layout(capacity);
        // SAFETY: the layout has a size, since a block has a count.
        let memory = unsafe { alloc(layout) }.cast::<Block<T>>();
        let Some(block) = NonNull::new(memory) else { handle_alloc_error(layout) };
        let (count, len) = (AtomicUsize::new(1), AtomicU32::new(0));
        // SAFETY: it was allocated with the layout of a block, and nobody else has it.
        unsafe { block.write(Block { count, len, capacity, grows_by: None, slots: [] }) };
        Self { block, len: 0, capacity, invariant: PhantomData }
    }

    fn slots(&self) -> NonNull<T> {
        // SAFETY: the block lives as long as a handle.
        unsafe { self.block.byte_add(offset_of!(Block<T>, slots)) }.cast()
    }

    /// Appends a value, or returns it when the block is full.
    ///
    /// # Errors
    /// The value, when the block is full.
    pub fn push(&mut self, value: T) -> Result<(), T> {
        if self.len == self.capacity {
            return Err(value);
        }
        // SAFETY: the slot lies within the allocation, for `len < capacity`. No other handle refers
        // to it, and `&mut self` is the only writer.
        unsafe { self.slots().add(self.len as usize).write(value) };
        self.len += 1;
        Ok(())
    }

    /// How many more values fit.
    #[must_use]
    pub const fn free(&self) -> u32 {
        self.capacity - self.len
    }

    /// Shares the values from this place on.
    #[must_use]
    pub fn share(&self, from: u32) -> Shared<T> {
        if from >= self.len {
            return Shared::new();
        }
        // SAFETY: the block has a handle, this one.
        unsafe { count_handle(self.block) };
        // SAFETY: the slot lies within the allocation.
        let first = unsafe { self.slots().add(from as usize) };
        Shared { first, start: from, len: self.len - from, owns: PhantomData }
    }
}

impl<T> Deref for Writer<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        // SAFETY: these slots are initialised, and only `&mut self` writes others.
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
        // SAFETY: the block is alive. Nobody else uses this field before the last handle is
        // dropped.
        unsafe { (*self.block.as_ptr()).len = AtomicU32::new(self.len) };
        // SAFETY: this handle is gone.
        unsafe { drop_handle(self.block) };
    }
}

impl<T> Shared<T> {
    /// No values.
    #[must_use]
    pub const fn new() -> Self {
        Self { first: NonNull::dangling(), start: 0, len: 0, owns: PhantomData }
    }

    /// How many values there are.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.len as usize
    }

    /// Whether there are none.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The block, which there is if there are values.
    fn block(&self) -> NonNull<Block<T>> {
        // SAFETY: so far before the first value the block begins.
        unsafe { self.first.sub(self.start as usize).byte_sub(offset_of!(Block<T>, slots)).cast() }
    }

    /// The values `[from, to)` of these, cut to what there is.
    #[must_use]
    pub fn part(&self, from: usize, to: usize) -> Self {
        let to = to.min(self.len());
        if from >= to {
            return Self::new();
        }
        let mut part = self.clone();
        // SAFETY: the slot lies within the allocation, for `from < len`.
        part.first = unsafe { self.first.add(from) };
        // Both fit: they are at most `len`.
        part.start += from as u32;
        part.len = (to - from) as u32;
        part
    }

    /// Adds the values of another handle, if they follow on these in the same block. Returns
    /// whether they do.
    pub fn join(&mut self, next: &Self) -> bool {
        // Before the slots of another block lies its count.
        let end = self.first.as_ptr().wrapping_add(self.len as usize);
        let follows = end == next.first.as_ptr() && self.start + self.len == next.start;
        if follows {
            self.len += next.len;
        }
        follows
    }

    /// How many values of the block come before these.
    #[must_use]
    pub const fn start(&self) -> usize {
        self.start as usize
    }
}

impl<T: Clone + 'static> Shared<T> {
    /// Appends clones of these values. Other handles keep the values that they have.
    ///
    /// Like a `Vec`, it moves to a larger block when it must, so that the amortised cost is that of
    /// the new values. It must when the block is full, or has other values after these.
    ///
    /// # Panics
    /// When there would be 2^32 values or more.
    pub fn extend_from_slice(&mut self, mut values: &[T]) {
        while let Some((value, rest)) = values.split_first() {
            if self.push_in_place(value.clone()).is_err() {
                return self.move_to_larger_block(values);
            }
            values = rest;
        }
    }

    /// Writes a value to the slot after these, if that is free.
    fn push_in_place(&mut self, value: T) -> Result<(), T> {
        if self.is_empty() {
            return Err(value);
        }
        let (block, end) = (self.block().as_ptr(), self.start + self.len);
        // SAFETY: the block lives as long as a handle. These fields are not written once it is
        // shared.
        let (grows_by, capacity) = unsafe { ((*block).grows_by, (*block).capacity) };
        if grows_by.is_none_or(|id| id() != TypeId::of::<T>()) || end == capacity {
            return Err(value);
        }
        // SAFETY: as above, and the block has no writer, so this field is only used by reference.
        let len = unsafe { &(*block).len };
        // Relaxed: it only decides who gets the slot. Others see the value through a new handle.
        if len.compare_exchange(end, end + 1, Ordering::Relaxed, Ordering::Relaxed).is_err() {
            return Err(value);
        }
        // SAFETY: the slot lies within the allocation, for `end < capacity`. The exchange gave it
        // to this handle alone, and the block is not freed before it is written.
        unsafe { self.first.add(self.len as usize).write(value) };
        self.len += 1;
        Ok(())
    }

    fn move_to_larger_block(&mut self, values: &[T]) {
        let needed = u32::try_from(self.len().saturating_add(values.len()));
        let needed = needed.unwrap_or_else(|_| panic!("the block is too large"));
        let mut writer = Writer::new(needed.saturating_add(self.len / 2));
        self.iter().chain(values).for_each(|value| drop(writer.push(value.clone())));
        // SAFETY: nobody else has the block. The writer is gone before the new handle is used.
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
        // SAFETY: these values are initialised, and nobody writes them while a handle lives.
        unsafe { slice::from_raw_parts(self.first.as_ptr(), self.len as usize) }
    }
}

impl<T> Clone for Shared<T> {
    fn clone(&self) -> Self {
        if self.len > 0 {
            // SAFETY: the block has a handle, this one.
            unsafe { count_handle(self.block()) };
        }
        Self { owns: PhantomData, ..*self }
    }
}

impl<T> Drop for Shared<T> {
    fn drop(&mut self) {
        if self.len > 0 {
            // SAFETY: this handle is gone.
            unsafe { drop_handle(self.block()) };
        }
    }
}

/// Counts a new handle.
///
/// # Safety
/// The block has a handle.
unsafe fn count_handle<T>(block: NonNull<Block<T>>) {
    // SAFETY: the block lives as long as a handle; this field is only used by reference.
    let count = unsafe { &(*block.as_ptr()).count };
    // Relaxed, since whoever gets the new handle gets it from one who has another.
    if count.fetch_add(1, Ordering::Relaxed) > MAX_COUNT {
        abort();
    }
}

/// Frees the block if this was its last handle.
///
/// # Safety
/// The handle is not used any more.
unsafe fn drop_handle<T>(block: NonNull<Block<T>>) {
    // SAFETY: the block lives as long as a handle; this field is only used by reference.
    let count = unsafe { &(*block.as_ptr()).count };
    // Release: what was done with the block comes before it is freed.
    if count.fetch_sub(1, Ordering::Release) == 1 {
        // SAFETY: this was the last handle.
        unsafe { free(block) };
    }
}

/// # Safety
/// There is no other handle any more.
#[cold]
#[inline(never)]
unsafe fn free<T>(block: NonNull<Block<T>>) {
    let block = block.as_ptr();
    // SAFETY: it is not freed yet. Acquire: what others did with the block comes before this.
    unsafe { &(*block).count }.load(Ordering::Acquire);
    // SAFETY: nobody else has the block, its first `len` slots are initialised, and the memory came
    // from `alloc` with this layout.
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
