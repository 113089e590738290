//! Who belongs to a group. What is wanted is replicated, and the leader brings the membership of
//! the consensus core in line with it, one change at a time. So any leader can go on with it.
//!
//! A new member is a learner first. It votes when it has caught up and its folder is known.

use std::collections::BTreeMap;
use std::time::Duration;

use raftcore::{AnyConfChange, ConfChange, ConfChangeKind, ConfChangeOutcome, Index, NodeId};

use super::Common;
use super::command::{CommandKind, register};
use super::group::{Failure, Group};
use crate::error::{Error, ErrorKind};

/// How fast learners receive entries (thesis, section 4.2.1).
#[derive(Debug, Default)]
pub(crate) struct CatchingUp {
    /// For each learner: the last entry when the round began, and when that was.
    rounds: BTreeMap<u64, (Index, Duration)>,
    /// The last change that this leader has proposed.
    proposed: Option<(u64, Index)>,
    next_register: Duration,
}

impl Group {
    /// Says where this host is, if the group does not know; on the leader, looks for the next
    /// change of the membership.
    pub(super) fn tick_members(&mut self, common: &mut Common) -> Result<(), Failure> {
        // A number that was given and is no member's was removed.
        if self.number < self.state.next_member && !self.state.members.contains_key(&self.number) {
            return self.leave(common);
        }
        self.register_self(common);
        self.tick_transfers(common);
        if self.is_leader() && self.applied.term.0 == self.term() {
            self.manage_members(common)?;
        } else {
            self.catching_up.rounds.clear();
        }
        Ok(())
    }

    fn register_self(&mut self, common: &Common) {
        let Some(own) = self.state.members.get(&self.number) else { return };
        let has_address = common.address.is_empty() || own.address == common.address;
        let is_known = has_address && own.folder == common.life.folder;
        if is_known
            || self.leader().is_none()
            || common.now < self.catching_up.next_register
            || self.proposals.has(CommandKind::Register)
        {
            return;
        }
        self.catching_up.next_register = common.now + common.options.election_timeout;
        self.propose_registration(common);
    }

    /// Tells the group this host's address and folder. It does no harm to repeat that.
    pub(super) fn propose_registration(&mut self, common: &Common) {
        let command = register(self.number, common.life.folder, &common.address);
        self.propose_own(CommandKind::Register, command, common);
    }

    fn manage_members(&mut self, common: &mut Common) -> Result<(), Failure> {
        let term = self.term();
        let is_pending = self
            .catching_up
            .proposed
            .is_some_and(|(at, index)| at == term && index > self.applied.index);
        if is_pending || !self.conf_state.voters_outgoing.is_empty() {
            return Ok(());
        }
        let Some((kind, number)) = self.next_change(common) else {
            // The next leader removes this one. That comes last, as a successor must vote first.
            if self.state.members.get(&self.number).is_some_and(|own| own.is_leaving) {
                self.hand_over(common);
            }
            return Ok(());
        };
        let change = AnyConfChange::One(ConfChange { kind, node: number, ..ConfChange::default() });
        let Some(node) = &mut self.node else { return Ok(()) };
        let index = match node.propose_conf_change(&change) {
            Ok(ConfChangeOutcome::Appended(position)) => position.index,
            Ok(ConfChangeOutcome::Replaced { position, .. }) => position.index,
            // Not now: the next tick tries again.
            _ => return Ok(()),
        };
        self.catching_up.proposed = Some((term, index));
        Ok(())
    }

    /// The next difference between what is wanted and what is, other than this host's removal.
    fn next_change(&mut self, common: &Common) -> Option<(ConfChangeKind, u64)> {
        let progress = self.node.as_ref()?.status();
        let conf = &self.conf_state;
        let mut learners = Vec::new();
        for (&number, member) in &self.state.members {
            let is_learner = conf.learners.contains(&number);
            let is_present = is_learner || conf.voters.contains(&number);
            if member.is_leaving && is_present && number != self.number {
                return Some((ConfChangeKind::Remove, number));
            }
            if !member.is_leaving && !is_present {
                return Some((ConfChangeKind::AddLearner, number));
            }
            if is_learner && member.folder != 0 {
                learners.push(number);
            }
        }
        self.catching_up.rounds.retain(|number, _| learners.contains(number));
        for number in learners {
            let peer = progress.progress.iter().find(|peer| peer.id.get() == number)?;
            let start = || (progress.last_index, common.now);
            let (target, began) = *self.catching_up.rounds.entry(number).or_insert_with(start);
            if peer.progress.match_index() < target || !peer.progress.is_recent_active() {
                continue;
            }
            if common.now - began < common.options.election_timeout {
                return Some((ConfChangeKind::AddVoter, number));
            }
            self.catching_up.rounds.insert(number, start());
        }
        None
    }

    /// On the leader: hands leadership over to the voter that has most of the log. Returns whether
    /// there is one.
    pub(super) fn hand_over(&mut self, common: &Common) -> bool {
        let Some(node) = self.node.as_mut().filter(|_| !self.conf_state.voters.is_empty()) else {
            return false;
        };
        let status = node.status();
        let is_candidate = |number: u64| {
            let member = self.state.members.get(&number);
            let is_there = |host: u64| common.peers.is_connected(host);
            member.is_some_and(|member| !member.is_leaving && is_there(member.host))
        };
        let voters = status.progress.iter().filter(|peer| {
            let number = peer.id.get();
            number != self.number && !peer.is_learner && is_candidate(number)
        });
        let best = voters.max_by_key(|peer| peer.progress.match_index());
        let Some(best) = best.map(|peer| peer.id) else { return false };
        status.transferring_to == Some(best) || node.transfer_leader(best).is_ok()
    }

    /// Asks that a host lead. The caller gets an answer when it does.
    pub(super) fn transfer_to(
        &mut self,
        host: u64,
        call: u64,
        deadline: Duration,
    ) -> Result<(), String> {
        let number = self.state.number_of(host);
        let number = number.ok_or_else(|| format!("host {host} is no member"))?;
        if !self.conf_state.voters.contains(&number) {
            return Err(format!("host {host} does not vote yet"));
        }
        self.transfers.push((call, host, deadline));
        self.ask_for_transfers();
        Ok(())
    }

    /// A leader gives up after an election timeout, and may not be known yet: so this is repeated.
    fn ask_for_transfers(&mut self) {
        for (_, host, _) in &self.transfers {
            let number = self.state.number_of(*host).and_then(NodeId::new);
            if let Some((number, node)) = number.zip(self.node.as_mut()) {
                // Without a leader, the next tick asks again.
                let _ = node.transfer_leader(number);
            }
        }
    }

    fn tick_transfers(&mut self, common: &mut Common) {
        let leader = self.leader();
        self.transfers.retain(|&(call, host, deadline)| {
            if leader == Some(host) {
                common.answers.push((call, Ok(Vec::new())));
            } else if common.now >= deadline {
                let reason = format!("host {host} did not take over in time");
                common.answers.push((call, Err(Error::new(ErrorKind::NotAccepted, reason))));
            } else {
                return true;
            }
            false
        });
        self.ask_for_transfers();
    }
}
