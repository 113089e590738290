//! The time that a call may take while nobody is unwell: a small multiple of its round trips, its
//! syncs, and the work that waits with it.

use raftcore_host::testing::parts::{MILLIS, SECONDS};

const MULTIPLE: u64 = 4;
/// Flow control follows the load with a delay, so work still counts for this long after its end.
const MEMORY: u64 = SECONDS;
/// The time between two records of the waiting work.
const STEP: u64 = 100 * MILLIS;

/// An ideal processor, which begins all work at once and in order. Times are in microseconds.
pub(crate) struct IdealQueue {
    /// The round trips, syncs and fixed costs of a call.
    overhead: u64,
    busy_until: u64,
    /// By step: the most work that has waited.
    peaks: Vec<u64>,
}

impl IdealQueue {
    pub(crate) const fn new(overhead: u64) -> Self {
        Self { overhead, busy_until: 0, peaks: Vec::new() }
    }

    pub(crate) fn add(&mut self, work: u64, now: u64) {
        let step = (now / STEP) as usize;
        while self.peaks.len() <= step {
            self.peaks.push(self.busy_until.saturating_sub(self.peaks.len() as u64 * STEP));
        }
        self.busy_until = self.busy_until.max(now) + work;
        self.peaks[step] = self.peaks[step].max(self.busy_until - now);
    }

    /// The longest that a call may have taken if it ends now.
    pub(crate) fn limit(&mut self, began: u64, now: u64) -> u64 {
        self.add(0, now);
        let first = (began.saturating_sub(MEMORY) / STEP) as usize;
        MULTIPLE * (self.overhead + self.peaks[first..].iter().max().unwrap_or(&0))
    }
}
