//! The window of unacknowledged appends to one member (thesis, section 10.2.1). This module only
//! counts the appends; `Progress` decides when a full window pauses replication.

use std::collections::VecDeque;

use super::Limits;
use crate::ids::Index;

/// One append in flight.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Sent {
    /// The index of the append's last entry.
    last: Index,
    /// The total size of the append's payloads.
    payload_bytes: u64,
}

/// The appends in flight to one member.
///
/// `Inflights` allocates no memory until the first append, because a leader of many idle groups has
/// one `Inflights` for every member of each group. The memory is then kept until the member leaves
/// the replicate state, so steady replication allocates nothing.
#[derive(Clone, Default, Debug)]
pub struct Inflights(Option<Box<Window>>);

#[derive(Clone, Default, Debug)]
struct Window {
    /// The appends in flight, oldest first. Invariant: their `last` indexes increase.
    sent: VecDeque<Sent>,
    /// The total payload size of the appends in `sent`.
    payload_bytes: u64,
}

impl Inflights {
    /// The number of appends in flight.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |window| window.sent.len())
    }

    /// Whether no append is in flight.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The total size of the payloads in flight, in bytes.
    #[must_use]
    pub fn payload_bytes(&self) -> u64 {
        self.0.as_ref().map_or(0, |window| window.payload_bytes)
    }

    /// Whether an in-flight limit is reached, so that no further append may be sent. The limit on
    /// bytes is soft: the last append may exceed it.
    #[must_use]
    pub fn is_full(&self, limits: &Limits) -> bool {
        // An empty in-flight window is never full, because the message limit and the byte limit are
        // both above zero.
        self.0.as_ref().is_some_and(|window| {
            window.sent.len() >= limits.max_inflight_messages
                || window.payload_bytes >= limits.max_inflight_bytes
        })
    }

    /// Records an append whose last entry is `last`.
    ///
    /// The caller should check [`is_full`](Self::is_full) first. An append that is added to a full
    /// in-flight window is still counted, beyond the limit, because it has already been sent.
    pub(super) fn add(&mut self, last: Index, payload_bytes: u64, limits: &Limits) {
        debug_assert!(
            !self.is_full(limits),
            "an append was sent despite a full window of in-flight appends"
        );
        let window = self.0.get_or_insert_default();
        debug_assert!(window.sent.back().is_none_or(|newest| newest.last < last));
        window.sent.push_back(Sent { last, payload_bytes });
        window.payload_bytes = window.payload_bytes.saturating_add(payload_bytes);
        window.debug_check();
    }

    fn sent(&self) -> impl Iterator<Item = &Sent> {
        self.0.iter().flat_map(|window| &window.sent)
    }

    /// Removes every append that ends at or before this acknowledged index. A partly acknowledged
    /// append stays.
    pub(super) fn free_up_to(&mut self, index: Index) {
        let Some(window) = &mut self.0 else { return };
        while let Some(oldest) = window.sent.front().filter(|oldest| oldest.last <= index) {
            window.payload_bytes = window.payload_bytes.saturating_sub(oldest.payload_bytes);
            window.sent.pop_front();
        }
        window.debug_check();
    }

    /// Removes all in-flight appends, but keeps the allocated memory.
    pub(super) fn reset(&mut self) {
        if let Some(window) = &mut self.0 {
            window.sent.clear();
            window.payload_bytes = 0;
        }
    }
}

/// Two `Inflights` are equal if they track the same appends, whether or not either has allocated
/// its buffer.
impl PartialEq for Inflights {
    fn eq(&self, other: &Self) -> bool {
        self.sent().eq(other.sent())
    }
}

impl Eq for Inflights {}

impl Window {
    /// Checks the invariants that are cheap enough to check on every call. Only the tests verify
    /// that `payload_bytes` is the exact sum over `sent`.
    fn debug_check(&self) {
        debug_assert!(!self.sent.is_empty() || self.payload_bytes == 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: Limits = Limits { max_inflight_messages: 4, max_inflight_bytes: 100 };

    fn window(sent: &[(u64, u64)]) -> Inflights {
        let mut window = Inflights::default();
        for (last, bytes) in sent {
            window.add(Index(*last), *bytes, &LIMITS);
        }
        window
    }

    fn capacity(window: &Inflights) -> usize {
        window.0.as_ref().unwrap().sent.capacity()
    }

    #[test]
    fn window_is_full_at_the_message_limit() {
        assert!(!window(&[(1, 0), (2, 0), (3, 0)]).is_full(&LIMITS));
        assert!(window(&[(1, 0), (2, 0), (3, 0), (4, 0)]).is_full(&LIMITS));
    }

    #[test]
    fn window_is_full_once_the_bytes_reach_the_limit() {
        assert!(!window(&[(1, 99)]).is_full(&LIMITS));
        assert!(window(&[(1, 99), (2, 1)]).is_full(&LIMITS));
        assert!(window(&[(1, 99), (2, 500)]).is_full(&LIMITS));
        let unlimited = Limits { max_inflight_bytes: u64::MAX, ..LIMITS };
        assert!(!window(&[(1, 99), (2, 500)]).is_full(&unlimited));
    }

    #[test]
    fn only_fully_acknowledged_appends_leave_the_window() {
        let sent = [(3, 10), (6, 20), (9, 30)];
        let check = |up_to: u64, left: usize, bytes: u64| {
            let mut window = window(&sent);
            window.free_up_to(Index(up_to));
            assert_eq!((window.len(), window.payload_bytes()), (left, bytes), "up to {up_to}");
        };
        check(0, 3, 60);
        check(2, 3, 60);
        check(3, 2, 50);
        check(8, 1, 30);
        check(9, 0, 0);
        check(1000, 0, 0);
    }

    #[test]
    fn ring_buffer_wraps_without_growing() {
        let mut window = window(&[(1, 1), (2, 1), (3, 1)]);
        let memory = capacity(&window);
        for last in 4..1000 {
            window.add(Index(last), last, &Limits { max_inflight_bytes: u64::MAX, ..LIMITS });
            window.free_up_to(Index(last - 3));
            assert_eq!(window.len(), 3);
            let sent = &window.0.as_ref().unwrap().sent;
            let sum: u64 = sent.iter().map(|sent| sent.payload_bytes).sum();
            assert_eq!(window.payload_bytes(), sum);
        }
        assert_eq!(capacity(&window), memory);
    }

    #[test]
    fn inflight_windows_with_the_same_appends_are_equal() {
        let mut used = window(&[(1, 5)]);
        assert_ne!(used, Inflights::default());
        assert_eq!(used, window(&[(1, 5)]));
        assert_ne!(used, window(&[(2, 5)]));
        used.reset();
        assert_eq!(used, Inflights::default());
    }

    #[test]
    fn window_allocates_on_first_use_and_keeps_memory_on_reset() {
        let mut window = Inflights::default();
        assert!(window.0.is_none());
        window.add(Index(1), 5, &LIMITS);
        let memory = capacity(&window);
        window.reset();
        assert!(window.is_empty() && window.payload_bytes() == 0);
        assert_eq!(capacity(&window), memory);
    }

    #[test]
    #[cfg_attr(debug_assertions, should_panic = "full window")]
    fn append_added_to_a_full_inflight_window_is_still_counted() {
        let mut window = window(&[(1, 0), (2, 0), (3, 0), (4, 0)]);
        window.add(Index(5), 7, &LIMITS);
        assert_eq!((window.len(), window.payload_bytes()), (5, 7));
    }
}
