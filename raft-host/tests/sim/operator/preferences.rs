//! The operator changes the option `preferred_leaders`, one host at a time. So the hosts' lists
//! differ for long periods, and may name each other. At the end all hosts get the same list, and
//! the leaders must return to it and stay.

use raftcore_host::testing::parts::Harness;

use crate::failure::check;
use crate::simulator::{GROUPS, HOSTS, Simulator, trace};

/// A leader is back this many election timeouts after a preferred voter has become healthy.
const RETURN_TIMEOUTS: u64 = 10;
/// The id of a host that does not exist.
const UNKNOWN_HOST: u64 = 99;

impl Simulator {
    /// Returns a list with one or two of the hosts, and perhaps an unknown id.
    fn choose_preferred(&mut self) -> Vec<u64> {
        let count = self.random.pick(&[1, 2]);
        let mut list: Vec<u64> = (0..count).map(|_| self.random.index(HOSTS) as u64 + 1).collect();
        list.extend(self.random.percent(30).then_some(UNKNOWN_HOST));
        list
    }

    /// Gives all hosts one list. Each of them reads it at its next start.
    pub(super) fn prefer_same_hosts(&mut self) {
        let list = self.choose_preferred();
        trace!(self, "operator: all hosts prefer {list:?}");
        self.hosts.iter_mut().for_each(|state| state.preferred.clone_from(&list));
    }

    /// Restarts a host with a new list, with that of another host, or without the option.
    pub(super) fn change_preferred(&mut self, host: usize) {
        let list = match self.random.index(4) {
            0 => Vec::new(),
            1 => self.choose_preferred(),
            _ => self.hosts[self.random.index(HOSTS)].preferred.clone(),
        };
        trace!(self, "operator: host {} prefers {list:?}", host + 1);
        self.hosts[host].preferred = list;
        self.restart(host);
    }

    /// Checks that preferred hosts lead all groups, also after a transfer to another host, and
    /// that no election follows.
    pub(super) fn check_returns(&mut self) {
        let list = self.hosts[0].preferred.clone();
        let is_preferred = |host: usize| list.contains(&(host as u64 + 1));
        let others: Vec<usize> = (0..HOSTS).filter(|host| !is_preferred(*host)).collect();
        for is_moved in [false, true] {
            for group in (0..GROUPS).filter(|_| is_moved) {
                let host = self.random.pick(&others);
                self.transfer(group, host);
            }
            self.run_for(RETURN_TIMEOUTS * self.plan.timeout);
            for group in 0..GROUPS {
                let leader = self.leader(group);
                let text = format!("{:?} leads group {}", leader.map(|it| it + 1), group + 1);
                check!(leader.is_some_and(is_preferred), "return", "{text}, not one of {list:?}");
            }
        }
        // The preferred hosts may still balance their groups.
        self.run_for(RETURN_TIMEOUTS * self.plan.timeout);
        let before = self.terms();
        self.run_for(3 * RETURN_TIMEOUTS * self.plan.timeout);
        let after = self.terms();
        check!(after == before, "return", "the terms {before:?} have become {after:?}");
    }

    fn terms(&self) -> [Option<u64>; GROUPS] {
        std::array::from_fn(|group| self.hosts[0].status(group).map(|status| status.term))
    }
}
