//! Helpers for vectors that are reused as buffers.

/// The capacity, in items, that a reused buffer keeps when it is shrunk. A burst, such as opening
/// all groups at once, must not raise the host's memory use permanently.
pub(crate) const KEPT_ITEMS: usize = 512;

/// Moves all items to the end of `to`. If `to` is empty, no item is copied.
pub(crate) fn move_all<T>(from: &mut Vec<T>, to: &mut Vec<T>) {
    if to.is_empty() { std::mem::swap(from, to) } else { to.append(from) }
}
