//! Reads and writes extensible structs, whose size in an older or newer program differs from the
//! library's.

use crate::abi::failure::Failure;
use crate::abi::status::RAFTCORE_ERR_STRUCT_SIZE;

/// No struct comes near this size, so a larger struct_size must be uninitialised.
const SIZE_MAX: usize = 4096;

/// A struct that begins with its `struct_size`.
///
/// # Safety
/// The type is `repr(C)`, starts with a `usize`, is valid for any bytes in its fields, and has no
/// padding after that field (`layout` asserts this). So a new field never occupies former padding.
pub(crate) unsafe trait Growing: Copy {
    /// The name in the header.
    const NAME: &'static str;
    /// The size in the first release. When a field is added, this becomes the offset of the first
    /// field that is new.
    const FIRST_SIZE: usize = size_of::<Self>();
}

/// Declares extensible structs. `since` names the first field added after the first release.
macro_rules! sized {
    ($($name:ident $(since $field:ident)?),+ $(,)?) => {
        $(
            // SAFETY: `repr(C)`, begins with struct_size, has numbers and pointers only, and no
            // padding, as `layout` asserts.
            unsafe impl $crate::abi::sized::Growing for $name {
                const NAME: &'static str = stringify!($name);
                $(const FIRST_SIZE: usize = std::mem::offset_of!($name, $field);)?
            }
        )+
    };
}

/// Reads a struct that the program filled. Fields that an older program lacks come from `defaults`.
/// Fields that only a newer program has must be zero.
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
    // SAFETY: both sides have `known` bytes, and every pattern of bytes is a `T`.
    unsafe { (&raw mut value).cast::<u8>().copy_from_nonoverlapping(ptr.cast(), known) };
    Ok(value)
}

/// Validates an output struct.
///
/// # Safety
/// As for [`read`], and the bytes may be written.
#[inline(never)]
pub(crate) unsafe fn out<T: Growing>(ptr: *mut T, name: &str) -> Result<SizedOut<T>, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let size = unsafe { check(ptr, name) }?;
    Ok(SizedOut { ptr, size })
}

/// As [`out`], but NULL is allowed and means that the caller does not want the result.
///
/// # Safety
/// As for [`out`].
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

/// A validated output struct of the caller.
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
        // SAFETY: the caller of `out` guaranteed `size` bytes, which cover the struct_size field,
        // and the source has `known` bytes.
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
        format!("bytes beyond the {own} that this library knows must be zero")
    };
    Failure::new(RAFTCORE_ERR_STRUCT_SIZE, format!("{name}->struct_size is {size}; {what}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::abi::status::RAFTCORE_OK;

    /// A struct of two fields that had one in the first release.
    #[repr(C)]
    #[derive(Clone, Copy, PartialEq, Debug)]
    struct grown {
        struct_size: usize,
        old: u64,
        new: u64,
    }

    // SAFETY: the struct meets the conditions that `sized!` lists.
    unsafe impl Growing for grown {
        const NAME: &'static str = "grown";
        const FIRST_SIZE: usize = std::mem::offset_of!(Self, new);
    }

    const SIZE: usize = size_of::<grown>();

    fn read_from(words: &[u64]) -> Result<grown, i32> {
        let defaults = grown { struct_size: SIZE, old: 7, new: 8 };
        // SAFETY: in each case the buffer has struct_size bytes, or that size is rejected.
        unsafe { read(words.as_ptr().cast(), "it", defaults) }.map_err(|f| f.status())
    }

    #[test]
    fn shorter_and_longer_structs_are_read_correctly() {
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
            // SAFETY: four words are at least `size` bytes.
            unsafe { out(words.as_mut_ptr().cast::<grown>(), "it") }.unwrap().write(value);
            assert_eq!(words, expected);
        }
    }
}
