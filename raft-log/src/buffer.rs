//! Aligned buffers for direct I/O.

use std::io;

use memmap2::MmapMut;

use crate::platform;

/// The size of a huge page on most systems.
const HUGE_PAGE: usize = 2 << 20;

/// A buffer that is aligned for direct I/O. It uses huge pages if the system has them, so that a
/// write reaches the disk as one contiguous request. A large batch then becomes durable sooner.
pub(crate) struct AlignedBytes {
    bytes: Option<MmapMut>,
}

impl AlignedBytes {
    pub(crate) const fn new() -> Self {
        Self { bytes: None }
    }

    /// Returns a slice of `len` bytes from the buffer. The bytes are not zeroed.
    pub(crate) fn get(&mut self, len: usize) -> io::Result<&mut [u8]> {
        let needed = len.next_multiple_of(HUGE_PAGE) + HUGE_PAGE;
        let bytes = match self.bytes.take().filter(|bytes| bytes.len() >= needed) {
            Some(bytes) => bytes,
            None => platform::map_memory(needed)?,
        };
        let bytes = self.bytes.insert(bytes);
        let start = bytes.as_ptr().align_offset(HUGE_PAGE).min(HUGE_PAGE);
        Ok(&mut bytes[start..start + len])
    }

    /// Returns a slice of `len` zero bytes.
    pub(crate) fn zeros(&mut self, len: usize) -> io::Result<&mut [u8]> {
        let bytes = self.get(len)?;
        bytes.fill(0);
        Ok(bytes)
    }
}
