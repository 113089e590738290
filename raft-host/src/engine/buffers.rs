//! Lists that are filled and emptied again and again.

/// How many items a list of the host keeps room for. A burst, such as opening all groups at once,
/// must not decide how much memory the host holds.
pub(crate) const KEPT_ITEMS: usize = 512;

/// Appends all items to another list. If that is empty, none is copied.
pub(crate) fn move_all<T>(from: &mut Vec<T>, to: &mut Vec<T>) {
    if to.is_empty() { std::mem::swap(from, to) } else { to.append(from) }
}
