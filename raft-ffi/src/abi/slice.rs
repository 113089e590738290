//! Bytes.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::borrow::Cow;
use std::ffi::c_void;
use std::ptr;

use bytes::{Bytes, BytesMut};

use crate::abi::failure::Failure;
use crate::abi::status::{RAFTCORE_ERR_MISUSE, RAFTCORE_ERR_STRUCT_SIZE, RAFTCORE_ERR_TOO_LARGE};

/// Borrowed bytes. The pair (NULL, 0) is an empty slice.
/// This struct never grows: no fields will be added.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_slice {
    /// The first byte; may be NULL when len is 0.
    pub data: *const u8,
    /// The length in bytes.
    pub len: usize,
}

/// A borrowed array of member ids.
/// This struct never grows: no fields will be added.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_ids {
    /// The first id; may be NULL when count is 0.
    pub items: *const u64,
    /// The number of ids.
    pub count: usize,
}

/// Bytes that the library allocated. The caller owns them and frees them with raftcore_buffer_free.
/// They are followed by a NUL that len does not count, so text can be read as a C string.
/// This struct never grows: no fields will be added.
#[repr(C)]
pub struct raftcore_buffer {
    /// The first byte. Not NULL in a buffer that a call filled.
    pub data: *const u8,
    /// The length in bytes.
    pub len: usize,
    /// Private to the library.
    pub owner: *mut c_void,
}

/// Frees the contents of a buffer and resets it to empty. NULL and an empty buffer are allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_buffer_free(buffer: *mut raftcore_buffer) {
    guard!(else (), {
        if !buffer.is_null() {
            // SAFETY: the caller guarantees that `buffer` was filled by the library or is zeroed.
            unsafe {
                let owner = (*buffer).owner.cast::<Vec<u8>>();
                buffer.write(raftcore_buffer::EMPTY);
                if !owner.is_null() {
                    drop(Box::from_raw(owner));
                }
            }
        }
    });
}

impl raftcore_slice {
    pub(crate) const EMPTY: Self = Self { data: ptr::null(), len: 0 };

    /// Borrows `bytes`, which must outlive the result.
    pub(crate) const fn of(bytes: &[u8]) -> Self {
        if bytes.is_empty() { Self::EMPTY } else { Self { data: bytes.as_ptr(), len: bytes.len() } }
    }
}

impl raftcore_ids {
    /// Borrows `ids`, which must outlive the result.
    pub(crate) const fn of(ids: &[u64]) -> Self {
        Self { items: if ids.is_empty() { ptr::null() } else { ids.as_ptr() }, count: ids.len() }
    }
}

impl raftcore_buffer {
    const EMPTY: Self = Self { data: ptr::null(), len: 0, owner: ptr::null_mut() };

    /// Returns a buffer that owns these bytes, followed by a NUL.
    pub(crate) fn owning(bytes: impl Into<Vec<u8>>) -> Self {
        let mut bytes: Vec<u8> = bytes.into();
        let len = bytes.len();
        bytes.push(0);
        let bytes = Box::new(bytes);
        Self { data: bytes.as_ptr(), len, owner: Box::into_raw(bytes).cast() }
    }
}

/// The size in bytes above which a copy first checks that enough memory is available, because a
/// failed allocation aborts the process.
const LARGE: usize = 1 << 30;

/// Checks that `bytes` bytes can be allocated.
#[cold]
fn find_room(bytes: usize, name: &str) -> Result<(), Failure> {
    let no_room = |_| {
        let text = format!("{name}: cannot allocate {bytes} bytes");
        Failure::new(RAFTCORE_ERR_TOO_LARGE, text)
    };
    Vec::<u8>::new().try_reserve_exact(bytes).map_err(no_room)
}

/// Borrows the caller's array as a slice.
///
/// # Safety
/// Either `items` is NULL and `count` is 0, or `items` points to `count` valid elements that are
/// not modified during `'a`.
pub(crate) unsafe fn array<'a, T>(
    items: *const T,
    count: usize,
    name: &str,
) -> Result<&'a [T], Failure> {
    if count == 0 {
        return Ok(&[]);
    }
    if items.is_null() {
        return Err(Failure::null(name));
    }
    if count > LARGE / size_of::<T>().max(1) {
        find_room(count.saturating_mul(size_of::<T>()), name)?;
    }
    // SAFETY: `items` is not NULL and the array's size fits in the address space, as checked above.
    // The caller guarantees `count` valid elements.
    Ok(unsafe { std::slice::from_raw_parts(items, count) })
}

/// Borrows the caller's output array, which may be uninitialised.
///
/// # Safety
/// `items` and `count` meet the safety requirements of [`array`], and no other code accesses the
/// array during `'a`.
pub(crate) unsafe fn array_mut<'a, T: Copy>(
    items: *mut T,
    count: usize,
    name: &str,
) -> Result<&'a mut [T], Failure> {
    if count == 0 {
        return Ok(&mut []);
    }
    if items.is_null() {
        return Err(Failure::null(name));
    }
    if count > LARGE / size_of::<T>().max(1) {
        find_room(count.saturating_mul(size_of::<T>()), name)?;
    }
    // SAFETY: `items` is not NULL and the array's size fits in the address space, as checked above.
    // The caller guarantees `count` writable elements.
    unsafe {
        items.write_bytes(0, count);
        Ok(std::slice::from_raw_parts_mut(items, count))
    }
}

/// An element of a C array that carries its stride (the distance between elements in bytes). Later
/// releases may append fields to the element type.
///
/// # Safety
/// The implementing type must be `repr(C)`, and valid for any bytes in its fields.
pub(crate) unsafe trait Element: Copy {
    /// The element type's name in the C header.
    const NAME: &'static str;
    /// Default values for the fields that are missing if the application was built with an older
    /// header.
    const EMPTY: Self;
    /// The element's original size, in bytes. Once fields are added, set this to the offset
    /// of the first added field.
    const FIRST_SIZE: usize = size_of::<Self>();
}

/// Reads an array from the caller. The caller's element struct may be smaller or larger than this
/// library's `T`, so `stride` gives its size in bytes.
///
/// # Safety
/// Either `items` is NULL and `count` is 0, or `items` points to `count` valid elements, `stride`
/// bytes apart, that are not modified during `'a`.
pub(crate) unsafe fn strided<'a, T: Element>(
    items: *const T,
    count: usize,
    stride: usize,
    name: &str,
) -> Result<Cow<'a, [T]>, Failure> {
    if count == 0 {
        return Ok(Cow::Borrowed(&[]));
    }
    if stride < T::FIRST_SIZE || !stride.is_multiple_of(align_of::<T>()) {
        let text = format!("{name}->stride is {stride}: set it to sizeof({})", T::NAME);
        return Err(Failure::new(RAFTCORE_ERR_STRUCT_SIZE, text));
    }
    if stride == size_of::<T>() {
        // SAFETY: the caller upholds this function's safety contract.
        return unsafe { array(items, count, name) }.map(Cow::Borrowed);
    }
    // SAFETY: the caller upholds this function's safety contract; the bytes are not read here.
    let bytes = unsafe { array(items.cast::<u8>(), count.saturating_mul(stride), name) }?;
    let known = stride.min(size_of::<T>());
    let element = |at: usize| {
        let mut element = T::EMPTY;
        // SAFETY: `at` is below `count`, and the source and destination elements both have at least
        // `known` bytes.
        unsafe {
            let from = bytes.as_ptr().add(at.saturating_mul(stride));
            (&raw mut element).cast::<u8>().copy_from_nonoverlapping(from, known);
        }
        element
    };
    Ok((0..count).map(element).collect())
}

/// Copies the caller's bytes.
///
/// # Safety
/// `data` and `len` meet the safety requirements of [`array`].
pub(crate) unsafe fn copy(data: *const c_void, len: usize, name: &str) -> Result<Bytes, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { array(data.cast::<u8>(), len, name) }.map(Bytes::copy_from_slice)
}

/// Copies the bytes of the caller's slice.
///
/// # Safety
/// `slice.data` and `slice.len` meet the safety requirements of [`array`].
pub(crate) unsafe fn copy_slice(slice: raftcore_slice, name: &str) -> Result<Bytes, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { copy(slice.data.cast(), slice.len, name) }
}

/// Copies the caller's slices into one shared allocation.
///
/// # Safety
/// The array `slices`, and each slice in it, meet the safety requirements of [`array`].
pub(crate) unsafe fn copy_many(
    slices: *const raftcore_slice,
    count: usize,
    name: &str,
) -> Result<Vec<Bytes>, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let (slices, mut block) = unsafe {
        let slices = array(slices, count, name)?;
        (slices, gather(slices.iter().copied(), name)?)
    };
    Ok(cut(&mut block, slices.iter().map(|slice| slice.len)).collect())
}

/// Lazily splits `block` into chunks of the given `lengths`, which must add up to the block's
/// length. `block` is a `&mut BytesMut` for speed. A `Bytes` would have to be cloned, which costs
/// an indirect call. Passing a `BytesMut` by value would copy fields that were just written, which
/// stalls the CPU until those writes complete.
#[inline]
pub(crate) fn cut(
    block: &mut BytesMut,
    lengths: impl ExactSizeIterator<Item = usize>,
) -> impl ExactSizeIterator<Item = Bytes> {
    lengths.map(|length| block.split_to(length).freeze())
}

/// Concatenates the caller's slices into one allocation.
///
/// # Safety
/// Each of the `slices` meets the safety requirements of [`array`].
pub(crate) unsafe fn gather(
    slices: impl Iterator<Item = raftcore_slice> + Clone,
    name: &str,
) -> Result<BytesMut, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { gather_into(slices, name, BytesMut::with_capacity) }
}

/// Concatenates the caller's slices like [`gather`], but into memory from `take`, which returns an
/// empty buffer with the requested capacity.
///
/// # Safety
/// Each of the `slices` meets the safety requirements of [`array`].
#[inline]
pub(crate) unsafe fn gather_into(
    slices: impl Iterator<Item = raftcore_slice> + Clone,
    name: &str,
    take: impl FnOnce(usize) -> BytesMut,
) -> Result<BytesMut, Failure> {
    let mut total = 0usize;
    for slice in slices.clone() {
        if slice.data.is_null() || slice.len > isize::MAX as usize {
            check(slice, name)?;
        }
        // The addition cannot overflow, because `total` and `slice.len` are each at most
        // `isize::MAX`.
        total += slice.len;
        if total > LARGE {
            find_room(total, name)?;
        }
    }
    let mut block = take(total);
    let mut end = block.as_mut_ptr();
    for slice in slices.filter(|slice| slice.len > 0) {
        // SAFETY: the slices were checked above, and the block has capacity for all of them.
        unsafe {
            end.copy_from_nonoverlapping(slice.data, slice.len);
            end = end.add(slice.len);
        }
    }
    // SAFETY: exactly `total` bytes were copied.
    unsafe { block.set_len(total) };
    Ok(block)
}

/// Validates a slice whose pointer is NULL or whose length is above `isize::MAX`. This is the slow
/// path.
#[cold]
fn check(slice: raftcore_slice, name: &str) -> Result<(), Failure> {
    // SAFETY: the result of `array` is dropped, so the slice's bytes are never read.
    unsafe { array(slice.data, slice.len, name) }.map(drop)
}

/// The caller's payloads, stored back to back in one buffer.
pub(crate) struct Packed<'a> {
    bytes: &'a [u8],
    lengths: &'a [u64],
}

impl Packed<'_> {
    /// Calls `take` with the total size of the payloads to get an empty buffer, copies the payloads
    /// into that buffer, and returns it.
    pub(crate) fn gather_into(&self, take: impl FnOnce(usize) -> BytesMut) -> BytesMut {
        let mut block = take(self.bytes.len());
        block.extend_from_slice(self.bytes);
        block
    }

    /// Returns the length of each payload.
    pub(crate) fn lengths(&self) -> impl ExactSizeIterator<Item = usize> {
        self.lengths.iter().map(|length| *length as usize)
    }

    /// Copies the payloads into one shared allocation.
    pub(crate) fn copy(&self) -> Vec<Bytes> {
        cut(&mut self.gather_into(BytesMut::with_capacity), self.lengths()).collect()
    }
}

/// # Safety
/// Both arrays, `bytes` and `lengths`, meet the safety requirements of [`array`].
pub(crate) unsafe fn packed<'a>(
    bytes: *const c_void,
    len: usize,
    lengths: *const u64,
    count: usize,
) -> Result<Packed<'a>, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let (lengths, bytes): (_, &[u8]) =
        unsafe { (array(lengths, count, "lengths")?, array(bytes.cast(), len, "bytes")?) };
    let total = lengths.iter().try_fold(0u64, |sum, length| sum.checked_add(*length));
    if total != Some(len as u64) {
        let text = format!("the sum of lengths must equal len, which is {len}");
        return Err(Failure::new(RAFTCORE_ERR_MISUSE, text));
    }
    Ok(Packed { bytes, lengths })
}

/// Copies the caller's ids.
///
/// # Safety
/// `ids.items` and `ids.count` meet the safety requirements of [`array`].
pub(crate) unsafe fn copy_ids(ids: raftcore_ids, name: &str) -> Result<Vec<u64>, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { array(ids.items, ids.count, name) }.map(<[u64]>::to_vec)
}

/// A pointer that the C caller provided to receive a result.
pub(crate) struct Out<T>(*mut T);

impl<T> Out<T> {
    /// # Safety
    /// `ptr` is NULL or can be written to.
    pub(crate) unsafe fn required(ptr: *mut T, name: &str) -> Result<Self, Failure> {
        if ptr.is_null() { Err(Failure::null(name)) } else { Ok(Self(ptr)) }
    }

    /// # Safety
    /// `ptr` is NULL or can be written to.
    pub(crate) const unsafe fn optional(ptr: *mut T) -> Self {
        Self(ptr)
    }

    pub(crate) const fn is_wanted(&self) -> bool {
        !self.0.is_null()
    }

    /// Writes the result, unless the pointer is NULL.
    pub(crate) fn write(self, value: T) {
        if self.is_wanted() {
            // SAFETY: the constructor's caller guaranteed that the pointer is writable.
            unsafe { self.0.write(value) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn null_array_is_accepted_only_with_length_zero() {
        // SAFETY: neither pointer is read.
        unsafe {
            assert!(array::<u8>(ptr::null(), 0, "it").is_ok_and(<[u8]>::is_empty));
            assert!(array::<u8>(ptr::null(), 1, "it").is_err());
            assert!(array::<u64>(ptr::dangling(), usize::MAX / 8, "it").is_err());
        }
    }

    #[test]
    fn packed_lengths_must_add_up_to_the_buffer_length() {
        let cut = |lengths: &[u64]| {
            let bytes = b"abc";
            // SAFETY: the pointers and lengths are those of constants.
            unsafe { packed(bytes.as_ptr().cast(), 3, lengths.as_ptr(), lengths.len()) }
                .map(|packed| packed.copy())
        };
        assert_eq!(cut(&[2, 0, 1]).unwrap(), ["ab", "", "c"]);
        for wrong in [&[2][..], &[2, 2], &[], &[u64::MAX, 4]] {
            assert_eq!(cut(wrong).unwrap_err().status(), RAFTCORE_ERR_MISUSE);
        }
    }

    #[test]
    fn copy_many_copies_all_slices_into_one_allocation() {
        let slices = [raftcore_slice::of(b"ab"), raftcore_slice::EMPTY, raftcore_slice::of(b"c")];
        // SAFETY: the slices are constants.
        let copies = unsafe { copy_many(slices.as_ptr(), 3, "it") }.unwrap();
        assert_eq!(copies, ["ab", "", "c"]);
        let huge = [raftcore_slice { data: ptr::dangling(), len: usize::MAX }; 2];
        // SAFETY: the slices are rejected for their length before they are read.
        assert!(unsafe { copy_many(huge.as_ptr(), 2, "it") }.is_err());
    }

    /// A test array element with two fields, of which the second was added later.
    #[repr(C)]
    #[derive(Clone, Copy, PartialEq, Debug)]
    struct grown {
        old: u64,
        new: u64,
    }

    // SAFETY: `grown` is `repr(C)` and holds only integers.
    unsafe impl Element for grown {
        const NAME: &'static str = "grown";
        const EMPTY: Self = Self { old: 7, new: 8 };
        const FIRST_SIZE: usize = std::mem::offset_of!(Self, new);
    }

    #[test]
    fn arrays_with_element_sizes_of_older_and_newer_headers_are_read_correctly() {
        let words = [1u64, 2, 3, 4, 5, 6];
        let read = |count, stride| {
            // SAFETY: in each case the buffer has count * stride bytes, or the stride is rejected.
            let list = unsafe { strided::<grown>(words.as_ptr().cast(), count, stride, "it") };
            list.map(|list| list.iter().map(|one| (one.old, one.new)).collect::<Vec<_>>())
        };
        assert_eq!(read(3, 8).unwrap(), [(1, 8), (2, 8), (3, 8)]);
        assert_eq!(read(3, 16).unwrap(), [(1, 2), (3, 4), (5, 6)]);
        assert_eq!(read(2, 24).unwrap(), [(1, 2), (4, 5)]);
        for stride in [0, 4, 12] {
            let failure = read(2, stride).unwrap_err();
            assert_eq!(failure.status(), RAFTCORE_ERR_STRUCT_SIZE);
            assert!(failure.into_text().contains("sizeof(grown)"));
        }
    }
}
