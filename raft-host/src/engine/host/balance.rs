//! The round in which a host gives away groups that it leads. It does one of two things:
//!
//! - It returns them, if it is not in its own `preferred_leaders`, and a host in that list is live.
//! - Otherwise it spreads leaders over the live hosts, if it has `balance_leaders`. Each host
//!   reports in its pings how many groups it leads, and transfers leadership of some groups to
//!   hosts that lead at least two groups fewer.
//!
//! A host that did both would be given back the groups that it has returned.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Engine;
use crate::engine::group::Reason;
use crate::engine::ids::{GroupId, HostId};

/// The interval between rounds, in election timeouts. It must be long enough for the hosts'
/// reported leader counts to reflect the previous round.
const ROUND_ELECTION_TIMEOUTS: u32 = 2;
/// One round examines at most `MAX_VISITED` groups, and transfers the leadership of at most
/// `MAX_GIVEN` groups to any one host.
const MAX_VISITED: usize = 8192;
const MAX_GIVEN: u64 = 1024;

#[derive(Default)]
pub(super) struct Balance {
    next_round: Duration,
    /// The id of the group at which the next round starts.
    next_group: u64,
}

/// A host that should receive leadership of some groups.
struct Recipient {
    leads: u64,
    quota: u64,
}

impl Engine {
    /// How many groups this host leads; `None` if it takes no part in leader balancing.
    pub(super) fn leads(&self) -> Option<u64> {
        let context = &self.context;
        let takes_part = context.settings.options.balance_leaders && !context.is_closing;
        (takes_part && !self.prefers_another_host()).then_some(context.led.len() as u64)
    }

    /// Whether `preferred_leaders` does not list this host, but does list a live one.
    fn prefers_another_host(&self) -> bool {
        let context = &self.context;
        let mut live = context.peers.directory.links().filter(|(_, link)| !link.is_silent);
        !context.prefers(context.host()) && live.any(|(it, _)| context.prefers(it.host))
    }

    /// Runs a round, if one is due.
    pub(super) fn move_leaders(&mut self) {
        if self.context.now() < self.balance.next_round {
            return;
        }
        match self.leads() {
            Some(own) => self.balance_leaders(own),
            None if self.prefers_another_host() => self.return_leaders(),
            None => return,
        }
        self.balance.next_round = self.context.after_timeouts(ROUND_ELECTION_TIMEOUTS);
    }

    /// The groups that this round examines.
    fn groups_to_visit(&self) -> impl Iterator<Item = GroupId> {
        let led = &self.context.led;
        let first = GroupId(self.balance.next_group);
        led.range(first..).chain(led.range(..first)).take(MAX_VISITED).copied()
    }

    fn offer_leadership(&mut self, id: GroupId, reason: Reason) {
        self.with_running(id, |group, context| {
            group.offer_leadership(reason, context);
            Ok(())
        });
    }

    fn return_leaders(&mut self) {
        let mut given = 0;
        for id in Vec::from_iter(self.groups_to_visit()) {
            self.balance.next_group = id.0.wrapping_add(1);
            if self.groups.running(id).is_some_and(|group| group.may_return(&self.context)) {
                self.offer_leadership(id, Reason::Return);
                given += 1;
            }
            if given == MAX_GIVEN {
                break;
            }
        }
    }

    fn balance_leaders(&mut self, mut own: u64) {
        let mut recipients = self.recipients(own);
        if recipients.is_empty() {
            return;
        }
        for id in Vec::from_iter(self.groups_to_visit()) {
            self.balance.next_group = id.0.wrapping_add(1);
            let group = self.groups.running(id);
            let successors = group.into_iter().flat_map(|group| group.successors(&self.context));
            let open = successors.filter_map(|member| {
                let recipient =
                    recipients.get(&member.host).filter(|it| it.quota > 0 && it.leads + 2 <= own);
                Some((recipient?.leads, member.host, member.id))
            });
            let Some((_, host, member)) = open.min() else { continue };
            recipients.entry(host).and_modify(|it| {
                it.leads += 1;
                it.quota -= 1;
            });
            own -= 1;
            self.offer_leadership(id, Reason::Balance(member));
        }
    }

    /// Returns the hosts that should take over leadership of some groups from this host. This host
    /// leads `own` groups, and each returned host leads at most `own - 2`. A host's quota of groups
    /// to take over is only a fraction of that gap, because other hosts may hand it groups at the
    /// same time.
    fn recipients(&self, own: u64) -> BTreeMap<HostId, Recipient> {
        let links = self.context.peers.directory.links().filter(|(_, link)| !link.is_silent);
        let counts: Vec<_> = links.filter_map(|(it, link)| Some((it.host, link.leads?))).collect();
        let hosts = counts.len() as u64 + 1;
        let behind = counts.into_iter().filter(|(_, leads)| own.saturating_sub(*leads) >= 2);
        let quota = |leads| u64::clamp((own - leads) / hosts, 1, MAX_GIVEN);
        behind.map(|(host, leads)| (host, Recipient { leads, quota: quota(leads) })).collect()
    }
}
