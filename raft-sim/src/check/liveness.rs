//! Checks liveness. After fault injection ends, the group must elect a leader within a bounded
//! number of election timeouts. It must also leave joint configurations, commit proposals, answer
//! reads and finish leadership transfers.

use super::{Verdict, Violation};

/// The liveness goals, in the order in which the group must reach them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) enum Goal {
    #[default]
    Leader,
    LeaveJoint,
    Converge,
    Read,
    Transfer,
    Done,
}

impl Goal {
    /// The check name that is reported if this liveness goal is not reached.
    const fn check(self) -> &'static str {
        match self {
            Self::Leader => "healed_majority_elects_a_leader",
            Self::LeaveJoint => "joint_configuration_is_left",
            Self::Converge => "proposals_commit_and_logs_converge",
            Self::Read => "reads_finish",
            Self::Transfer => "transfers_finish",
            Self::Done => "",
        }
    }

    const fn next(self) -> Self {
        match self {
            Self::Leader => Self::LeaveJoint,
            Self::LeaveJoint => Self::Converge,
            Self::Converge => Self::Read,
            Self::Read => Self::Transfer,
            Self::Transfer | Self::Done => Self::Done,
        }
    }
}

/// The time limit for each liveness goal, in election timeouts. It is generous because, without
/// pre-vote and check-quorum, removed members disrupt the group and several elections can fail in a
/// row.
pub(crate) const PATIENCE: u64 = 60;

/// The group's progress through the liveness goals.
#[derive(Debug, Default)]
pub(crate) struct Liveness {
    pub(crate) goal: Goal,
    since: u64,
}

impl Liveness {
    /// Starts the liveness checks, after the faults have ended.
    pub(crate) const fn begin(&mut self, now: u64) {
        self.since = now;
    }

    /// Moves on to the next liveness goal if the current one is reached. Fails if the current goal
    /// has exceeded its time limit.
    pub(crate) fn on_poll(
        &mut self,
        is_reached: bool,
        now: u64,
        election: u64,
        state: impl FnOnce() -> String,
    ) -> Verdict {
        if is_reached {
            (self.goal, self.since) = (self.goal.next(), now);
            return Ok(());
        }
        if now - self.since <= PATIENCE * election {
            return Ok(());
        }
        let detail = format!("goal not reached within {PATIENCE} election timeouts: {}", state());
        Err(Violation { check: self.goal.check(), detail })
    }
}

#[cfg(test)]
mod tests {
    use super::super::assert_objects;
    use super::*;

    #[test]
    fn goal_not_reached_in_time_is_detected() {
        let mut liveness = Liveness::default();
        liveness.begin(1000);
        liveness.on_poll(true, 1500, 10, String::new).unwrap();
        assert_eq!(liveness.goal, Goal::LeaveJoint);
        liveness.on_poll(false, 2100, 10, String::new).unwrap();
        let late = liveness.on_poll(false, 2101, 10, String::new);
        assert_objects(late, "joint_configuration_is_left");
    }

    #[test]
    fn each_missed_liveness_goal_is_reported_by_its_name() {
        let names = [
            "healed_majority_elects_a_leader",
            "joint_configuration_is_left",
            "proposals_commit_and_logs_converge",
            "reads_finish",
            "transfers_finish",
        ];
        let mut liveness = Liveness::default();
        for name in names {
            assert_objects(liveness.on_poll(false, 2000, 10, String::new), name);
            liveness.on_poll(true, 0, 10, String::new).unwrap();
        }
        assert_eq!(liveness.goal, Goal::Done);
    }
}
