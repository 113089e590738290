//! Checks that a lagging or stopped member does not report itself ready, and is not promoted to
//! voter.

use std::collections::{BTreeMap, VecDeque};

use raftcore_host::Status;

use crate::exemptions::margins::{FEW_ENTRIES, READY_SAMPLES, has_stale_status};
use crate::failure::check;
use crate::roster::place;
use crate::simulator::{HOSTS, Simulator, seconds};

#[derive(Debug, Default)]
pub(crate) struct Health {
    /// The commit index of each host at each of the most recent periodic samples, oldest first.
    commits: VecDeque<[u64; HOSTS]>,
    /// By member id: true for a member that must not be promoted to voter. Such a member was a
    /// learner when the simulator first saw it, and has been unable to apply commands ever since.
    is_unable: BTreeMap<u64, bool>,
    /// For each host: when its event loop was last paused or slow, so that its status was stale.
    stalled_at: [u64; HOSTS],
}

impl Simulator {
    pub(crate) fn sample_health(&mut self, group: usize) {
        let health = &mut self.health[group];
        let commit = |host: usize| self.hosts[host].status(group).map_or(0, |it| it.commit);
        if health.commits.len() > READY_SAMPLES {
            health.commits.pop_front();
        }
        health.commits.push_back(std::array::from_fn(commit));
        for (at, host) in health.stalled_at.iter_mut().zip(&self.world.hosts) {
            if has_stale_status(host, self.world.now) {
                *at = host.busy_until.max(self.world.now);
            }
        }
        self.check_promotions(group, self.rosters[group].machine_version);
    }

    /// Checks that a member that reports itself ready is running, and is not far behind its leader.
    pub(crate) fn check_readiness(&self, host: usize) {
        if host >= HOSTS {
            return;
        }
        let state = &self.hosts[host];
        for status in state.statuses.iter().filter(|status| status.is_ready) {
            let Status { group, applied, leader, stopped, .. } = status;
            check!(
                stopped.is_none(),
                "ready",
                "{state} reports itself ready in group {group}, but has stopped: {stopped:?}"
            );
            let health = &self.health[*group as usize - 1];
            let span = READY_SAMPLES as u64 * self.sample_interval();
            let oldest = health.commits.front().zip(*leader);
            let commit = oldest.map_or(0, |(commits, leader)| commits[leader as usize - 1]);
            check!(
                applied + FEW_ENTRIES >= commit || health.stalled_at[host] + span > self.world.now,
                "ready",
                "{state} reports itself ready in group {group} at applied index {applied}, but \
                 {} ago its leader had already committed index {commit}",
                seconds(span)
            );
        }
    }

    /// Checks that a learner is promoted only if it was able to apply commands at some point after
    /// it was added. A learner cannot apply commands while its state machine hangs, or while its
    /// application supports only state machine versions below `version`.
    pub(crate) fn check_promotions(&mut self, group: usize, version: u32) {
        for member in self.rosters[group].members() {
            let state = &self.hosts[place(member)];
            let is_unable = self.health[group].is_unable.entry(member.member);
            let is_unable = is_unable.or_insert(!member.is_voter);
            *is_unable &= state.program < version || state.hangs_until > self.world.now;
            check!(
                !(*is_unable && member.is_voter),
                "promotion",
                "{state} votes in group {}, but has applied nothing since it was added",
                group + 1
            );
        }
    }
}
