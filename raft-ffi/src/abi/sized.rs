//! Reads and writes extensible structs. Such a struct may be smaller or larger than the library's
//! own version, if the application was built with an older or newer header.

use crate::abi::failure::Failure;
use crate::abi::status::RAFTCORE_ERR_STRUCT_SIZE;

/// The largest accepted struct_size. No struct comes near this size, so a larger value means that
/// the field is uninitialised.
const SIZE_MAX: usize = 4096;

/// A struct that begins with its `struct_size`.
///
/// # Safety
/// The implementing type must be `repr(C)`, start with a `usize`, and be valid for any bytes in its
/// fields. It must have no padding after that `usize`, as the `layout` module asserts. With
/// padding, a field added in a later release could occupy bytes that older programs treat as
/// padding.
pub(crate) unsafe trait Growing: Copy {
    /// The struct's name in the C header.
    const NAME: &'static str;
    /// The struct's original size, in bytes. Once fields are added, set this to the offset
    /// of the first added field.
    const FIRST_SIZE: usize = size_of::<Self>();
}

/// Implements `Growing` for C structs that later releases may extend. If a struct has gained
/// fields, `since` names the first of the added fields.
macro_rules! sized {
    ($($name:ident $(since $field:ident)?),+ $(,)?) => {
        $(
            // SAFETY: the struct is `repr(C)`, begins with struct_size, holds only numbers and
            // pointers, and has no padding, as the `layout` module asserts.
            unsafe impl $crate::abi::sized::Growing for $name {
                const NAME: &'static str = stringify!($name);
                $(const FIRST_SIZE: usize = std::mem::offset_of!($name, $field);)?
            }
        )+
    };
}

/// Reads a struct that the application filled. If the struct comes from an older header, its
/// missing fields are taken from `defaults`. If it comes from a newer header, the fields unknown to
/// the library must be zero.
///
/// # Safety
/// `ptr` is NULL, or points to at least struct_size bytes.
pub(crate) unsafe fn read<T: Growing>(
    ptr: *const T,
    name: &str,
    defaults: T,
) -> Result<T, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let size = unsafe { check(ptr, name) }?;
    let known = size.min(size_of::<T>());
    for at in known..size {
        // SAFETY: `at` is below the struct_size that the caller guarantees.
        if unsafe { ptr.cast::<u8>().add(at).read() } != 0 {
            return Err(wrong_size::<T>(name, size));
        }
    }
    let mut value = defaults;
    // SAFETY: the source and the destination both have at least `known` bytes, and every byte
    // pattern is a valid `T`.
    unsafe { (&raw mut value).cast::<u8>().copy_from_nonoverlapping(ptr.cast(), known) };
    Ok(value)
}

/// Validates an output struct.
///
/// # Safety
/// `ptr` is NULL, or points to at least struct_size writable bytes.
#[inline(never)]
pub(crate) unsafe fn out<T: Growing>(ptr: *mut T, name: &str) -> Result<SizedOut<T>, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let size = unsafe { check(ptr, name) }?;
    Ok(SizedOut { ptr, size })
}

/// Validates an optional output struct. Unlike [`out`], accepts NULL, which means that the caller
/// does not want the result.
///
/// # Safety
/// `ptr` is NULL, or points to at least struct_size writable bytes.
#[inline]
pub(crate) unsafe fn optional_out<T: Growing>(
    ptr: *mut T,
    name: &str,
) -> Result<Option<SizedOut<T>>, Failure> {
    if ptr.is_null() {
        return Ok(None);
    }
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { out(ptr, name) }.map(Some)
}

/// A struct that the C caller provided to receive a result. Its struct_size has been validated.
pub(crate) struct SizedOut<T> {
    ptr: *mut T,
    size: usize,
}

impl<T: Growing> SizedOut<T> {
    /// Writes the fields that fit the caller's struct_size, and zeroes any bytes beyond the
    /// library's struct.
    pub(crate) fn write(self, value: T) {
        let first = size_of::<usize>();
        let known = self.size.min(size_of::<T>());
        // SAFETY: the caller of `out` guaranteed that the destination has `size` bytes, which
        // include the struct_size field. The source, `value`, has at least `known` bytes.
        unsafe {
            let from = (&raw const value).cast::<u8>().add(first);
            let to = self.ptr.cast::<u8>();
            to.add(first).copy_from_nonoverlapping(from, known.saturating_sub(first));
            to.add(known).write_bytes(0, self.size.saturating_sub(known));
        }
    }
}

/// Validates the struct_size of the caller's struct, and returns it.
///
/// # Safety
/// `ptr` is NULL, or points to at least struct_size bytes.
#[inline]
pub(crate) unsafe fn check<T: Growing>(ptr: *const T, name: &str) -> Result<usize, Failure> {
    if ptr.is_null() {
        return Err(Failure::null(name));
    }
    // SAFETY: the caller upholds this function's safety contract.
    let size = unsafe { ptr.cast::<usize>().read() };
    let is_whole = size.is_multiple_of(align_of::<T>());
    if !(T::FIRST_SIZE..=SIZE_MAX).contains(&size) || !is_whole {
        return Err(wrong_size::<T>(name, size));
    }
    Ok(size)
}

/// Converts a flag that must be 1 or 0.
pub(crate) fn switch(number: u32, name: &str) -> Result<bool, Failure> {
    match number {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(Failure::number(name, number)),
    }
}

/// Checks that a reserved field is zero, so that a later release can give it a meaning.
#[inline]
pub(crate) fn reserved(number: u32) -> Result<(), Failure> {
    if number == 0 { Ok(()) } else { Err(Failure::number("reserved", number)) }
}

/// Builds the error for an invalid struct_size.
pub(crate) fn wrong_size<T: Growing>(name: &str, size: usize) -> Failure {
    let (first, own) = (T::FIRST_SIZE, size_of::<T>());
    let what = if size < first || !size.is_multiple_of(align_of::<T>()) {
        format!("set it to sizeof({}), which is at least {first}", T::NAME)
    } else {
        format!("this library knows only the struct's first {own} bytes, so the rest must be zero")
    };
    Failure::new(RAFTCORE_ERR_STRUCT_SIZE, format!("{name}->struct_size is {size}; {what}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::abi::status::RAFTCORE_OK;

    /// A test struct with two fields, of which the second was added later.
    #[repr(C)]
    #[derive(Clone, Copy, PartialEq, Debug)]
    struct grown {
        struct_size: usize,
        old: u64,
        new: u64,
    }

    // SAFETY: `grown` is `repr(C)`, begins with struct_size, holds only numbers, and has no
    // padding.
    unsafe impl Growing for grown {
        const NAME: &'static str = "grown";
        const FIRST_SIZE: usize = std::mem::offset_of!(Self, new);
    }

    const SIZE: usize = size_of::<grown>();

    fn read_from(words: &[u64]) -> Result<grown, i32> {
        let defaults = grown { struct_size: SIZE, old: 7, new: 8 };
        // SAFETY: in each test case, either the buffer has struct_size bytes, or `read` rejects
        // that struct_size.
        unsafe { read(words.as_ptr().cast(), "it", defaults) }.map_err(|f| f.status())
    }

    #[test]
    fn structs_from_older_and_newer_headers_are_read_correctly() {
        let size = |words: usize| (words * 8) as u64;
        let old = read_from(&[size(2), 1]).unwrap();
        assert_eq!((old.old, old.new), (1, 8));
        let same = read_from(&[size(3), 1, 2]).unwrap();
        assert_eq!((same.old, same.new), (1, 2));
        let newer = read_from(&[size(4), 1, 2, 0]).unwrap();
        assert_eq!((newer.old, newer.new), (1, 2));
        assert_eq!(read_from(&[size(4), 1, 2, 3]), Err(RAFTCORE_ERR_STRUCT_SIZE));
        assert_eq!(read_from(&[size(1)]), Err(RAFTCORE_ERR_STRUCT_SIZE));
        assert_eq!(read_from(&[size(2) + 4, 1, 2]), Err(RAFTCORE_ERR_STRUCT_SIZE));
        assert_eq!(read_from(&[0xdead_beef_dead]), Err(RAFTCORE_ERR_STRUCT_SIZE));
        assert_ne!(RAFTCORE_ERR_STRUCT_SIZE, RAFTCORE_OK);
    }

    #[test]
    fn output_is_not_written_beyond_struct_size() {
        let value = grown { struct_size: 0, old: 1, new: 2 };
        for (size, expected) in [(16, [16, 1, 9, 9]), (24, [24, 1, 2, 9]), (32, [32, 1, 2, 0])] {
            let mut words = [size, 9, 9, 9u64];
            // SAFETY: the buffer `words` (four words) has at least `size` bytes.
            unsafe { out(words.as_mut_ptr().cast::<grown>(), "it") }.unwrap().write(value);
            assert_eq!(words, expected);
        }
    }
}
