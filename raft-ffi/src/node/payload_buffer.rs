//! The buffer into which a node copies proposed payloads.

use bytes::{Bytes, BytesMut};

/// The number of proposal batches that one memory block of a `PayloadBuffer` is sized to hold.
const BATCHES: usize = 16;
/// The maximum size, in bytes, of a memory block that several proposal batches share.
const BLOCK_MAX: usize = 32 * 1024;

/// The size of a cache line.
const LINE: usize = 64;
/// The list of payloads is reused for the next batch only if its capacity is at most this.
const PIECES_MAX: usize = 1024;

/// A memory block that holds the payloads of several proposal batches. A separate block for each
/// batch would cost two allocations, of a size at which allocators are slow. However, a single live
/// entry keeps the whole block allocated. That would waste memory in a process with many groups
/// that mostly get one payload at a time. So a batch with only one payload does not use this block.
#[derive(Default)]
pub(crate) struct PayloadBuffer {
    block: BytesMut,
    /// The reusable payload list. It is empty between calls.
    pieces: Vec<Bytes>,
}

impl PayloadBuffer {
    /// Returns an empty, reusable list for the payloads of one proposal batch.
    pub(crate) fn pieces(&mut self) -> &mut Vec<Bytes> {
        if self.pieces.capacity() > PIECES_MAX {
            self.pieces = Vec::new();
        }
        &mut self.pieces
    }

    /// Returns an empty buffer for `payloads` payloads with a total of `bytes` bytes.
    pub(crate) fn take(&mut self, bytes: usize, payloads: usize) -> BytesMut {
        if payloads <= 1 {
            return BytesMut::with_capacity(bytes);
        }
        if self.block.capacity() < bytes {
            let several = bytes.saturating_mul(BATCHES).min(BLOCK_MAX);
            self.block = aligned(bytes.max(several));
        }
        let rest = self.block.split_off(bytes);
        std::mem::replace(&mut self.block, rest)
    }
}

/// Allocates a block that is aligned to a cache line. A payload whose length is a multiple of the
/// cache line size then spans the fewest possible cache lines.
fn aligned(bytes: usize) -> BytesMut {
    let mut block = BytesMut::with_capacity(bytes.saturating_add(LINE));
    let mut block = block.split_off(block.as_ptr().align_offset(LINE));
    drop(block.split_off(bytes));
    block
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_proposal_batches_are_contiguous_in_one_memory_block() {
        let mut room = PayloadBuffer::default();
        let mut at = std::ptr::null();
        for batch in 0..2 * BATCHES {
            let mut taken = room.take(100, 2);
            assert!(taken.is_empty() && taken.capacity() == 100);
            taken.extend_from_slice(&[7; 100]);
            assert_eq!(taken.as_ptr() == at, !batch.is_multiple_of(BATCHES), "batch {batch}");
            assert!(taken.as_ptr() == at || taken.as_ptr().addr().is_multiple_of(LINE));
            at = taken.as_ptr_range().end;
        }
    }

    #[test]
    fn oversized_payload_list_is_freed_instead_of_reused() {
        let mut room = PayloadBuffer::default();
        room.pieces().reserve(PIECES_MAX + 1);
        assert_eq!(room.pieces().capacity(), 0);
        room.pieces().reserve_exact(PIECES_MAX);
        assert!(room.pieces().capacity() > 0);
    }

    #[test]
    fn a_large_batch_of_payloads_gets_a_separate_allocation() {
        let mut room = PayloadBuffer::default();
        assert_eq!(room.take(BLOCK_MAX + 1, 2).capacity(), BLOCK_MAX + 1);
        assert_eq!(room.block.capacity(), 0);
        assert_eq!(room.take(0, 2).capacity(), 0);
    }

    #[test]
    fn a_single_payload_has_memory_of_its_own() {
        let mut room = PayloadBuffer::default();
        assert_eq!(room.take(100, 1).capacity(), 100);
        assert_eq!(room.block.capacity(), 0);
    }
}
