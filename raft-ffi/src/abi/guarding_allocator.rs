//! The allocator for test builds (`--features guarding-allocator`). It counts allocations, and
//! aborts when memory is freed with the wrong function. C's `free` rejects these allocations,
//! because `malloc` never returned their addresses. When the library frees memory, the allocator
//! checks that it made the allocation, that the size and alignment match, and that the trailing
//! guard bytes are intact. Valgrind does not make the last two checks.

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicUsize, Ordering};

struct Guarding;

#[global_allocator]
static ALLOCATOR: Guarding = Guarding;

/// The number of live allocations.
static LIVE: AtomicUsize = AtomicUsize::new(0);

/// Returns the number of live allocations. Only test builds export it, and it is not in the header.
#[unsafe(export_name = "raftcore_guarding_live")]
extern "C" fn live() -> usize {
    LIVE.load(Ordering::Relaxed)
}

/// The header in front of each allocation.
#[repr(C)]
struct Header {
    size: usize,
    align: usize,
    mark: u64,
    unused: u64,
}

const LIVING: u64 = 0x6c69_7669_6e67_2121;
const DEAD: u64 = 0x6465_6164_6465_6164;
const TAIL: usize = size_of::<u64>();

/// Each allocation lies inside a larger block, between a header and guard bytes. Returns the
/// allocation's offset in that block, and the block's layout.
fn around(layout: Layout) -> Option<(usize, Layout)> {
    let offset = size_of::<Header>().max(layout.align());
    let size = offset.checked_add(layout.size())?.checked_add(TAIL)?;
    let align = layout.align().max(align_of::<Header>());
    Some((offset, Layout::from_size_align(size, align).ok()?))
}

// SAFETY: each allocation is aligned and lies inside a block of the system allocator, after its
// header.
unsafe impl GlobalAlloc for Guarding {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let Some((offset, block)) = around(layout) else { return std::ptr::null_mut() };
        // SAFETY: `block` has a nonzero size, and the header and the trailing guard bytes lie
        // within it.
        unsafe {
            let start = System.alloc(block);
            if start.is_null() {
                return start;
            }
            let piece = start.add(offset);
            let (size, align) = (layout.size(), layout.align());
            piece.cast::<Header>().sub(1).write(Header { size, align, mark: LIVING, unused: 0 });
            piece.add(size).cast::<u64>().write_unaligned(LIVING);
            LIVE.fetch_add(1, Ordering::Relaxed);
            piece
        }
    }

    unsafe fn dealloc(&self, piece: *mut u8, layout: Layout) {
        let Some((offset, block)) = around(layout) else { std::process::abort() };
        // SAFETY: each allocation of this allocator is preceded by a header. If `piece` wrongly
        // comes from another allocator, it has no header. Even then the preceding bytes are almost
        // always mapped, so the read succeeds and the check below aborts the process.
        unsafe {
            let header = piece.cast::<Header>().sub(1);
            let Header { size, align, mark, .. } = header.read();
            let tail = piece.add(layout.size()).cast::<u64>();
            let is_ours = mark == LIVING && size == layout.size() && align == layout.align();
            if !is_ours || tail.read_unaligned() != LIVING {
                std::process::abort();
            }
            (*header).mark = DEAD;
            piece.write_bytes(0xdb, size);
            LIVE.fetch_sub(1, Ordering::Relaxed);
            System.dealloc(piece.sub(offset), block);
        }
    }
}
