//! The second phase of a simulation run: fault injection ends, all nodes start, and the group must
//! reach the liveness goals, such as electing a leader.

use bytes::Bytes;
use raftcore::{ConfChangeV2, NodeId};

use crate::check::liveness::{Goal, Liveness};
use crate::cluster::{Event, World};
use crate::input::Input;
use crate::network::{Conditions, SLOTS};
use crate::swarm::TICK;

/// The state of the simulation's second phase, which checks liveness after fault injection has
/// ended.
#[derive(Debug, Default)]
pub(crate) struct Settle {
    begun: bool,
    done: bool,
    liveness: Liveness,
    /// The leader's slot and the log index of the latest probe entry. The liveness check proposes a
    /// probe entry to verify that all members apply it.
    probe: Option<(usize, u64)>,
    asked: u64,
    answered: [bool; SLOTS],
    transfer_to: Option<NodeId>,
    /// Whether all nodes that have a disk were started, including nodes that are not members.
    is_everybody_up: bool,
}

impl Settle {
    pub(crate) const fn has_begun(&self) -> bool {
        self.begun
    }

    pub(crate) const fn is_done(&self) -> bool {
        self.done
    }

    /// Called when the node at `slot` has answered a read. Records the answer only if the read came
    /// from the liveness check.
    pub(crate) fn on_read(&mut self, slot: usize, context: &[u8]) {
        if context.first() == Some(&0xfe) {
            self.answered[slot] = true;
        }
    }
}

impl World {
    /// Checks the group's progress towards the liveness goals. Runs twice per election timeout.
    pub(crate) fn on_settle(&mut self) {
        let election = self.plan.election_ticks * TICK;
        if !self.plan.is_checked {
            self.settle.done = true;
            return;
        }
        self.push(election / 2, Event::Settle);
        if !self.settle.begun {
            return self.heal_everything();
        }
        self.manage_members();
        if let Some(leader) = self.leader() {
            // Take a new snapshot on the leader, because a new member needs a snapshot whose
            // membership includes it.
            self.compact(leader, 1000);
        }
        let is_reached = match self.settle.liveness.goal {
            Goal::Leader => self.stable_leader().is_some(),
            Goal::LeaveJoint => self.has_left_joint(),
            Goal::Converge => self.has_converged(),
            Goal::Read => self.has_read(),
            Goal::Transfer => self.has_transferred(),
            Goal::Done => true,
        };
        let now = self.now;
        let mut liveness = std::mem::take(&mut self.settle.liveness);
        let verdict = liveness.on_poll(is_reached, now, election, || self.describe_all());
        self.settle.done = liveness.goal == Goal::Done;
        self.settle.liveness = liveness;
        if verdict.is_err() && !std::mem::replace(&mut self.settle.is_everybody_up, true) {
            // The group may be stuck waiting for a node that stopped after its removal, if no other
            // node knows that the removal is committed. So start all stopped nodes and try again
            // before reporting a liveness failure.
            if self.start_everybody() {
                return self.settle.liveness.begin(now);
            }
        }
        self.note(verdict);
    }

    /// Starts all nodes that have a disk, including non-members. Returns whether any of them was
    /// down.
    fn start_everybody(&mut self) -> bool {
        let down = |slot: &usize| !self.hosts[*slot].is_up() && self.hosts[*slot].disk().is_some();
        let slots: Vec<usize> = (0..SLOTS).filter(down).collect();
        slots.iter().for_each(|slot| self.boot(*slot));
        !slots.is_empty()
    }

    fn heal_everything(&mut self) {
        self.trace_line(|| "* faults end".into());
        self.settle.begun = true;
        self.settle.liveness.begin(self.now);
        // Minimise the simulated application's delays. With longer delays, one of its threads could
        // stay overloaded and never catch up.
        (self.plan.at_once, self.plan.pause) = (1000, 10);
        self.network.heal();
        self.network.conditions = Conditions { delay: 10, jitter: 20, ..Conditions::default() };
        self.drop_packets_after(2 * TICK);
        for slot in 0..SLOTS {
            if let Some(disk) = self.hosts[slot].disk_mut() {
                (disk.full_until, disk.stalled_until) = (0, 0);
            }
            self.repair_disk(slot);
            if self.hosts[slot].disk().is_some() {
                self.boot(slot);
            }
        }
    }

    /// Starts all members, and stops the nodes whose removal a leader has committed.
    fn manage_members(&mut self) {
        let newest = self.invariants.membership.newest().clone();
        let leader = self.leader().and_then(|slot| self.hosts[slot].status.clone());
        let settled = leader.as_ref().filter(|status| {
            let slot = status.id.get() as usize - 1;
            let at_commit = self.invariants.log.term_at(slot, status.hard_state.commit.0);
            at_commit == Some(status.hard_state.term.0)
        });
        let members = settled.map(|status| status.membership.clone());
        let everybody = self.settle.is_everybody_up;
        for slot in 0..SLOTS {
            let id = self.hosts[slot].id;
            let belongs = newest.contains(id) || members.as_ref().is_some_and(|m| m.contains(id));
            if belongs {
                self.boot(slot);
            } else if members.is_some() && self.hosts[slot].is_up() && !everybody {
                self.crash(slot);
            }
        }
    }

    /// Returns the leader's slot if all members follow that leader and it has committed an entry of
    /// its term.
    fn stable_leader(&self) -> Option<usize> {
        let slot = self.leader()?;
        let status = self.hosts[slot].status.as_ref()?;
        let term = status.hard_state.term;
        let committed =
            self.invariants.log.term_at(slot, status.hard_state.commit.0) == Some(term.0);
        let follows = |id: NodeId| {
            let host = self.hosts.get(id.get() as usize - 1);
            host.and_then(|host| host.status.as_ref()).is_some_and(|status| {
                let leader = status.soft_state.leader.map(|id| id.get() as usize - 1);
                status.hard_state.term == term && leader == Some(slot)
            })
        };
        (committed && status.membership.members().all(follows)).then_some(slot)
    }

    fn has_left_joint(&mut self) -> bool {
        let Some(slot) = self.stable_leader() else { return false };
        let Some(status) = &self.hosts[slot].status else { return false };
        if !status.membership.is_joint() {
            return true;
        }
        if !status.membership.auto_leave() && self.may_reconfigure(slot) {
            let change = ConfChangeV2::leave_joint().into();
            let input = Input::ProposeConfChange(&change);
            self.call(slot, input, |node| node.propose_conf_change(&change));
            self.wake(slot);
        }
        false
    }

    fn has_converged(&mut self) -> bool {
        let Some(slot) = self.stable_leader() else { return false };
        match self.settle.probe {
            Some((leader, index)) if leader == slot => {
                let Some(status) = &self.hosts[slot].status else { return false };
                let has = |id: NodeId| self.hosts[id.get() as usize - 1].applied >= index;
                status.membership.members().all(has)
            }
            _ => {
                let payload = Bytes::from_static(b"settle");
                let copy = payload.clone();
                let result = self.call(slot, Input::Propose(&payload), |node| node.propose(copy));
                if let Some(Ok(raftcore::Proposed::Appended { last, .. })) = result {
                    self.settle.probe = Some((slot, last.0));
                }
                self.wake(slot);
                false
            }
        }
    }

    fn has_read(&mut self) -> bool {
        let Some(leader) = self.stable_leader() else { return false };
        let Some(status) = &self.hosts[leader].status else { return false };
        let members = status.membership.members().map(|id| id.get() as usize - 1);
        let members: Vec<usize> = members.collect();
        if members.iter().all(|slot| self.settle.answered[*slot]) {
            return true;
        }
        for slot in members {
            if !self.settle.answered[slot] {
                self.settle.asked += 1;
                let mut context = vec![0xfe];
                context.extend_from_slice(&self.settle.asked.to_le_bytes());
                let context = Bytes::from(context);
                let (copy, life) = (context.clone(), self.hosts[slot].life);
                self.invariants.reads.on_asked(slot, life, &context);
                self.call(slot, Input::ReadIndex(&context), |node| node.read_index(copy));
                self.wake(slot);
            }
        }
        false
    }

    fn has_transferred(&mut self) -> bool {
        let Some(slot) = self.stable_leader() else { return false };
        let Some(status) = &self.hosts[slot].status else { return false };
        if let Some(to) = self.settle.transfer_to.filter(|to| status.membership.is_voter(*to)) {
            if to == status.id {
                return true;
            }
            self.call(slot, Input::Transfer(to), |node| node.transfer_leader(to));
            self.wake(slot);
            return false;
        }
        let own = status.id;
        let voters = status.membership.voters();
        let other = voters.iter().find(|id| **id != own);
        self.settle.transfer_to = other.copied();
        self.settle.transfer_to.is_none()
    }

    /// Describes all nodes, to help diagnose a lack of progress.
    fn describe_all(&self) -> String {
        let mut out = String::new();
        for host in &self.hosts {
            let Some(status) = &host.status else { continue };
            let state = raftcore::describe::hard_state(&status.hard_state);
            let soft = raftcore::describe::soft_state(&status.soft_state);
            let (last, applied) = (status.last_index, host.applied);
            let members = &status.membership;
            out.push_str(&format!(
                "\n  {}: {state} {soft} last={last} applied={applied} {members}",
                host.id
            ));
        }
        out
    }
}
