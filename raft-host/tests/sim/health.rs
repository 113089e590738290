//! Checks that a member that is behind or has stopped does not report itself ready, and is not
//! promoted.

use std::collections::{BTreeMap, VecDeque};

use raftcore_host::Status;
use raftcore_host::testing::parts::MILLIS;

use crate::failure::check;
use crate::roster::place;
use crate::simulator::{HOSTS, Simulator, seconds};

/// A ready member must have applied its leader's commit index from this many samples ago. That is
/// eight election timeouts, in which a member also notices a partition.
const READY_SAMPLES: usize = 16;
/// A ready member may lag behind that earlier commit index by this many entries, which can wait
/// long for a new leader's first entry.
const FEW_ENTRIES: u64 = 3;

#[derive(Debug, Default)]
pub(crate) struct Health {
    /// The commit index of each host at the last samples, the oldest first.
    commits: VecDeque<[u64; HOSTS]>,
    /// By member number: whether the member has been unable to apply ever since it was first seen.
    is_unable: BTreeMap<u64, bool>,
    /// By host: when its engine was last paused or slow, so that its status was stale.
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
            if host.busy_until > self.world.now + 100 * MILLIS || host.disk_latency > MILLIS {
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
            check!(stopped.is_none(), "ready", "{state} is ready in group {group}: {stopped:?}");
            let health = &self.health[*group as usize - 1];
            let span = READY_SAMPLES as u64 * self.sample_interval();
            let oldest = health.commits.front().zip(*leader);
            let commit = oldest.map_or(0, |(commits, leader)| commits[leader as usize - 1]);
            check!(
                applied + FEW_ENTRIES >= commit || health.stalled_at[host] + span > self.world.now,
                "ready",
                "{state} is ready in group {group} at entry {applied}, but its leader was at \
                 {commit} already {} ago",
                seconds(span)
            );
        }
    }

    /// Checks that a learner is not promoted if its state machine has hung, or been older than this
    /// version, ever since it was added.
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
