//! The timestamps that a leader assigns to commands.
//!
//! Command timestamps never decrease. Wrong clocks on a minority of the voters can neither make the
//! timestamps jump ahead nor make them stand still. All times are in microseconds. An "offset" is a
//! Unix time minus the reading of this host's monotonic clock. Both clocks advance together, so an
//! offset stays constant as time passes.

use std::time::Duration;

use crate::engine::peers::{Clocks, offset_of};

/// Returns the largest clock offset that a majority of the voters match or exceed. An offset is a
/// voter's wall clock minus this host's monotonic clock. For example, three voters with offsets
/// 900, 11 and 10 give 11. Returns `None` if `offsets` does not cover a majority, because a
/// minority's clocks could all be wrong.
pub(crate) fn agreed_offset(mut offsets: Vec<i128>, voters: usize) -> Option<i128> {
    offsets.sort_unstable_by(|a, b| b.cmp(a));
    offsets.get(voters / 2).copied()
}

/// One member's view of the group's time, from which command timestamps are taken.
#[derive(Debug, Default)]
pub(crate) struct GroupClock {
    /// A lower bound for new timestamps. For each timestamp seen, subtract the monotonic clock at
    /// that moment. This field holds the largest result. For example, timestamp 5000 seen at
    /// monotonic time 0 gives a bound of 5030 at time 30. So timestamps keep advancing even when
    /// they are ahead of the hosts' wall clocks.
    floor: Option<i128>,
}

impl GroupClock {
    /// Records the timestamp of an entry that is being applied or appended, so that later entries
    /// do not get an earlier timestamp.
    pub(crate) fn observe(&mut self, time: u64, now: Duration) {
        self.floor = self.floor.max(Some(offset_of(time, now)));
    }

    /// Returns the timestamp for a new entry. `agreed` is the result of `agreed_offset`, and stands
    /// for the time that most voters' clocks have reached. The leader uses its own wall clock if
    /// that is within `tolerance` of this time. Otherwise it uses the voters' time. If `agreed` is
    /// `None`, `self.floor` takes its place.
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
    fn timestamps_follow_most_clocks_but_never_go_backwards() {
        let at = |now, time| Clocks { now: Duration::from_micros(now), time };
        let mut clock = GroupClock::default();
        clock.observe(5000, Duration::ZERO);
        assert_eq!(clock.next(at(30, 130), Some(100), 10), 5030);
        assert_eq!(clock.next(at(40, 9040), Some(9000), 10), 9040);
        assert_eq!(
            clock.next(at(50, 99_999), Some(9000), 10),
            9050,
            "a jump of only the leader's clock must not move the group's time"
        );
        assert_eq!(clock.next(at(60, 99_999), None, 10), 9060);
    }
}
