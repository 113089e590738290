//! The timestamps that a leader assigns to commands.
//!
//! The time never decreases, and a minority of wrong clocks neither moves nor stops it. All times
//! are microseconds. An offset is a Unix time minus this host's monotonic clock, so it stays
//! constant while time passes.

use std::time::Duration;

use crate::engine::peers::Clocks;

/// The offset of the Unix time `time` from the monotonic clock reading `now`.
pub(crate) fn offset_of(time: u64, now: Duration) -> i128 {
    i128::from(time) - now.as_micros() as i128
}

/// The tolerated difference between clocks. A reading of another host's clock lags by the network
/// delay.
pub(crate) fn tolerance(election_timeout: Duration) -> i128 {
    (election_timeout + Duration::from_secs(1)).as_micros() as i128
}

/// The offset of the latest time that the clocks of a majority of voters have reached. `None` if
/// fewer than a majority of offsets are known: those may all be wrong.
pub(crate) fn agreed_offset(mut offsets: Vec<i128>, voters: usize) -> Option<i128> {
    offsets.sort_unstable_by(|a, b| b.cmp(a));
    offsets.get(voters / 2).copied()
}

/// The group's time on one member.
#[derive(Debug, Default)]
pub(crate) struct GroupClock {
    /// The largest offset (entry timestamp minus monotonic clock) of any entry so far. If the
    /// group's time is ahead of the wall clocks, it advances from this offset with the monotonic
    /// clock.
    floor: Option<i128>,
}

impl GroupClock {
    /// Records the timestamp of an entry that is being applied or appended.
    pub(crate) fn observe(&mut self, time: u64, now: Duration) {
        self.floor = self.floor.max(Some(offset_of(time, now)));
    }

    /// The timestamp for a new entry. The leader's own clock is used while it is close to the time
    /// that a majority of voters agrees on. Without such a time, the group's time advances with the
    /// monotonic clock.
    pub(crate) fn next(&mut self, clocks: Clocks, agreed: Option<i128>, tolerance: i128) -> u64 {
        let own = offset_of(clocks.time, clocks.now);
        let agreed = agreed.or(self.floor).unwrap_or(own);
        let offset = if (own - agreed).abs() <= tolerance { own } else { agreed };
        let offset = *self.floor.insert(self.floor.map_or(offset, |floor| floor.max(offset)));
        (offset + clocks.now.as_micros() as i128).clamp(0, u64::MAX.into()) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minority_of_wrong_clocks_does_not_move_the_groups_time_forward() {
        assert_eq!(agreed_offset(vec![900, 10, 11], 3), Some(11));
        assert_eq!(agreed_offset(vec![-900, 10, 11], 3), Some(10));
        assert_eq!(agreed_offset(vec![900, 10], 3), Some(10));
        assert_eq!(agreed_offset(vec![900, 900, 10], 5), Some(10));
        assert_eq!(agreed_offset(vec![900], 3), None);
    }

    #[test]
    fn group_time_keeps_advancing_if_ahead_of_the_wall_clocks_and_catches_up_if_behind() {
        let at = |now, time| Clocks { now: Duration::from_micros(now), time };
        let mut clock = GroupClock::default();
        clock.observe(5000, Duration::ZERO);
        assert_eq!(clock.next(at(30, 130), Some(100), 10), 5030);
        assert_eq!(clock.next(at(40, 9040), Some(9000), 10), 9040);
        assert_eq!(
            clock.next(at(50, 99_999), Some(9000), 10),
            9050,
            "only the leader's clock has jumped"
        );
        assert_eq!(clock.next(at(60, 99_999), None, 10), 9060);
    }
}
