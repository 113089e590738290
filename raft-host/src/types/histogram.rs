//! A histogram of durations with fixed buckets. It does not allocate.

use std::time::Duration;

/// The upper bounds of the buckets, in microseconds. They range from the duration of a quick
/// `apply` call to that of a hung disk write.
const BOUNDS: [u64; 17] = [
    10, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_500_000, 10_000_000,
];

/// A histogram of durations, collected since the host was opened.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Histogram {
    /// The count of each bucket, not cumulative. The last bucket has no upper bound.
    counts: [u64; BOUNDS.len() + 1],
    sum: Duration,
}

impl Histogram {
    /// The number of observations.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// The sum of the observed times.
    #[must_use]
    pub const fn sum(&self) -> Duration {
        self.sum
    }

    /// The upper bounds in increasing order, each with the cumulative number of observations up to
    /// it.
    pub fn buckets(&self) -> impl Iterator<Item = (Duration, u64)> {
        BOUNDS.into_iter().zip(self.counts).scan(0, |total, (bound, count)| {
            *total += count;
            Some((Duration::from_micros(bound), *total))
        })
    }

    pub(crate) fn observe(&mut self, time: Duration) {
        self.counts[BOUNDS.partition_point(|bound| Duration::from_micros(*bound) < time)] += 1;
        self.sum = self.sum.saturating_add(time);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buckets_are_cumulative_and_include_their_upper_bound() {
        let mut histogram = Histogram::default();
        for nanos in [0, 10_000, 10_001, 11_000_000_000] {
            histogram.observe(Duration::from_nanos(nanos));
        }
        let counts: Vec<u64> = histogram.buckets().map(|(_, count)| count).collect();
        assert_eq!((counts[0], &counts[1..]), (2, &[3; 16][..]));
        assert_eq!((histogram.count(), histogram.sum().as_nanos()), (4, 11_000_020_001));
    }
}
