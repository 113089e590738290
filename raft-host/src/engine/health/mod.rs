//! Classifies a member's health. The member and its leader both use these pure functions to do so.

mod lag;

use std::time::Duration;

use super::formats::health_report::HealthReport;
use crate::types::status::Health;
pub(crate) use lag::Lag;

/// A disk is slow if fewer than this many syncs fit into an election timeout.
const SYNCS_PER_ELECTION: u32 = 3;

/// The observations about a member that are used to rate its health.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Observation {
    /// Whether the member's host is running but has lost the member's data, for example because its
    /// data folder was replaced.
    pub(crate) is_lost: bool,
    /// Whether the member's host is connected, and has sent something within an election timeout.
    pub(crate) is_host_live: bool,
    /// Whether the member itself has responded within an election timeout.
    pub(crate) is_running: bool,
    /// How far the member's applied index lags behind the commit index.
    pub(crate) lag: Lag,
    /// The member's last health report. If its host has never connected, its match index counts as
    /// its applied index.
    pub(crate) health_report: HealthReport,
}

impl Observation {
    pub(crate) fn health(&self, election_timeout: Duration) -> Health {
        if self.is_lost {
            Health::Lost
        } else if !self.is_host_live {
            Health::Down
        } else if !self.is_running {
            Health::NotRunning
        } else if self.health_report.is_disk_full {
            Health::DiskFull
        } else if !self.lag.keeps_up() {
            Health::Behind
        } else if self.is_disk_slow(election_timeout) {
            Health::SlowDisk
        } else {
            Health::Healthy
        }
    }

    fn is_disk_slow(&self, election_timeout: Duration) -> bool {
        self.health_report.sync_time * SYNCS_PER_ELECTION > election_timeout
    }

    /// Whether this member is healthier than the leader by a clear margin. Without the margin,
    /// leadership would flap between two similar members whose health hovers around a threshold.
    pub(crate) fn is_better_than(&self, leader: &Self, election_timeout: Duration) -> bool {
        let health = self.health(election_timeout);
        // If the leader's disk is slow, a healthy member with a much faster disk would be a better
        // leader. A leader with a slow disk may also lag. Its health is then `Behind`, which hides
        // `SlowDisk`. So the match below uses this result in both cases.
        let has_quicker_disk = leader.is_disk_slow(election_timeout)
            && health == Health::Healthy
            && self.health_report.sync_time * 2 <= leader.health_report.sync_time;
        match leader.health(election_timeout) {
            Health::DiskFull => health.can_store(),
            Health::SlowDisk | Health::Behind if has_quicker_disk => true,
            Health::Behind => {
                health.is_ready()
                    && self.health_report.applied > leader.health_report.applied
                    && self.lag.delay() * 2 <= leader.lag.delay()
            }
            _ => false,
        }
    }
}

impl Health {
    /// Whether the member applies commands as they are committed, and so can serve calls.
    pub(crate) fn is_ready(self) -> bool {
        self <= Self::SlowDisk
    }

    /// Whether the member can add entries to its log.
    pub(crate) fn can_store(self) -> bool {
        self <= Self::Behind
    }

    pub(crate) fn is_running(self) -> bool {
        self <= Self::DiskFull
    }
}

#[cfg(test)]
mod tests {
    use raftcore::Index;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(1);

    /// Returns a running member whose disk syncs take `sync_millis`, and whose committed entries
    /// wait `wait_millis` to be applied.
    fn member(sync_millis: u64, wait_millis: u64) -> Observation {
        let mut lag = Lag::default();
        let wait = Duration::from_millis(wait_millis);
        for (latest, now) in [(0, Duration::ZERO), (9, Duration::ZERO), (9, wait)] {
            lag.update(Index(0), Index(latest), now, TIMEOUT);
        }
        let health_report = HealthReport {
            applied: Index(9999 - wait_millis),
            sync_time: Duration::from_millis(sync_millis),
            ..HealthReport::default()
        };
        Observation { is_lost: false, is_host_live: true, is_running: true, lag, health_report }
    }

    #[test]
    fn the_worst_fault_of_a_member_determines_its_health() {
        type Fault = fn(&mut Observation);
        let mut seen = member(0, 0);
        let faults: [(Fault, Health); 7] = [
            (|_| {}, Health::Healthy),
            (|it| *it = member(400, 0), Health::SlowDisk),
            (|it| *it = member(400, 1100), Health::Behind),
            (|it| it.health_report.is_disk_full = true, Health::DiskFull),
            (|it| it.is_running = false, Health::NotRunning),
            (|it| it.is_host_live = false, Health::Down),
            (|it| it.is_lost = true, Health::Lost),
        ];
        for (add_fault, health) in faults {
            add_fault(&mut seen);
            assert_eq!(seen.health(TIMEOUT), health);
        }
    }

    #[test]
    fn a_member_that_is_only_marginally_healthier_is_not_preferred_to_the_leader() {
        assert!(!member(300, 0).is_better_than(&member(400, 0), TIMEOUT));
        assert!(member(100, 0).is_better_than(&member(400, 0), TIMEOUT));
        assert!(!member(0, 900).is_better_than(&member(0, 1100), TIMEOUT));
        assert!(member(0, 300).is_better_than(&member(0, 1100), TIMEOUT));
    }

    #[test]
    fn a_member_with_a_faster_disk_beats_a_lagging_leader() {
        let mut follower = member(0, 0);
        let leader = member(400, 1100);
        follower.health_report.applied = leader.health_report.applied;
        assert!(follower.is_better_than(&leader, TIMEOUT));
    }
}
