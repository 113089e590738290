//! The simulator's invariant checks, for a group that is driven from outside the simulator. The
//! Python package's `raftcore.testing` uses these checks for its test clusters.
//!
//! The code that drives the group reports each call on a node, each Ready and each outgoing message
//! to the `Referee`. It also passes a node's disk contents after each change.

use raftcore::{
    ConfState, Config, Entry, Error, Index, Membership, MemoryStorage, Message, Node, NodeId,
    Position, Ready, Snapshot, Storage,
};

use crate::check::{Invariants, Verdict, Violation, contract, durability, ensure};
use crate::disk::Disk;
use crate::host::Host;
use crate::input::Input;
use crate::network::SLOTS;
use crate::observe::{Step, check_invariants, check_ready, check_release};
use crate::random::{Random, mix_bytes};

/// The invariant checks of one group. Member ids must be between 1 and [`Referee::MEMBERS`]. A node
/// that was never started is not checked.
pub struct Referee {
    invariants: Invariants,
    hosts: Vec<Host>,
    steps: u64,
}

impl Referee {
    /// The highest id that a member can have.
    pub const MEMBERS: u64 = SLOTS as u64;

    /// Creates the invariant checks for a group with an empty log, the initial members `members`,
    /// and the initial state machine state `state`.
    ///
    /// # Errors
    /// Fails if there are no members, or too many.
    pub fn new(members: &ConfState, state: &[u8]) -> Result<Self, Violation> {
        let refused = |detail: String| Violation { check: "members_can_be_checked", detail };
        let first = Membership::from_conf_state(members).map_err(|e| refused(e.to_string()))?;
        check_members(&first)?;
        let mut invariants = Invariants::default();
        invariants.log.found(Position::default(), digest(state));
        invariants.membership.found(0, first, 0);
        // The random seeds (0) do not matter: they only drive simulated faults, and the referee
        // injects none.
        let config = |slot: usize| Config::new(slot as u64 + 1, 0);
        let host = |slot: usize| Host::new(slot, config(slot), 0, Random::new(0));
        Ok(Self { invariants, hosts: (0..SLOTS).map(host).collect(), steps: 0 })
    }

    /// Checks a node that was created from this disk, with the log applied up to `applied`.
    ///
    /// # Errors
    /// Returns a `Violation` if the started node breaks an invariant.
    pub fn on_start<S: Storage>(
        &mut self,
        config: &Config,
        node: &Node<S>,
        disk: &MemoryStorage,
        applied: u64,
    ) -> Result<(), Violation> {
        let Some(slot) = self.slot(node.id()) else { return Err(stranger(node.id().get())) };
        let (id, status) = (node.id(), node.status());
        check_members(&status.membership)?;
        let host = &mut self.hosts[slot];
        // `known` is the last state of the node's disk that was reported before this start. The
        // checks below compare the restarted node with it, to detect lost data.
        let known = host.disk.replace(Disk::with_log(disk));
        host.config = config.clone();
        host.ticks = 0;
        let membership = status.membership.clone();
        host.status = Some(status);
        self.invariants.lease.on_restart(slot);
        self.invariants.acknowledgements.on_restart(slot);
        self.invariants.progress.on_restart(slot);
        let first = disk.first_index().unwrap_or_default();
        let entries = host.disk.as_ref().map(Disk::durable_entries).unwrap_or_default();
        self.invariants.log.on_restart(slot, first.0, &entries, applied)?;
        if let Some(known) = known {
            durability::on_restart(id, &known.durable_hard_state(), &node.hard_state())?;
            let (had, has) = (known.durable_last(), node.last_position().index.0);
            ensure(has >= had, "restart_keeps_the_log", || {
                format!(
                    "node {id} had stored entries up to {had}, but restarted with entries only \
                     up to {has}"
                )
            })?;
        }
        // A joining member has no configuration yet.
        if membership == Membership::default() && applied == 0 {
            return Ok(());
        }
        self.invariants.membership.on_state(id, applied, &membership)
    }

    /// Checks a call on a node.
    ///
    /// # Errors
    /// Returns a `Violation` if the call breaks an invariant.
    pub fn on_call<S: Storage>(
        &mut self,
        node: &Node<S>,
        input: &Input<'_>,
        error: Option<&Error>,
    ) -> Result<(), Violation> {
        let Some(slot) = self.slot(node.id()) else { return Ok(()) };
        contract::on_fault(node.id(), node.fault())?;
        let (after, last) = (node.status(), node.last_position());
        check_members(&after.membership)?;
        self.steps += 1;
        let host = &mut self.hosts[slot];
        match input {
            Input::Tick => host.ticks += 1,
            Input::ReadIndex(context) if error.is_none() => {
                self.invariants.reads.on_asked(slot, host.life, context);
            }
            _ => {}
        }
        let Some(before) = host.status.replace(after.clone()) else { return Ok(()) };
        let now = self.steps;
        let step = Step { slot, before: &before, after: &after, input, error, last, now };
        check_invariants(&mut self.invariants, &self.hosts, &step)
    }

    /// Checks a Ready that a node returned.
    ///
    /// # Errors
    /// Returns a `Violation` if the Ready breaks an invariant.
    pub fn on_ready(&mut self, id: NodeId, ready: &Ready) -> Result<(), Violation> {
        let Some(slot) = self.slot(id) else { return Ok(()) };
        let host = &self.hosts[slot];
        check_ready(&mut self.invariants, host, ready, self.steps)?;
        for read in &ready.read_states {
            let index = read.index.0;
            self.invariants.reads.on_released(slot, host.life, &read.context, index)?;
        }
        Ok(())
    }

    /// Checks and records the synced contents of a node's disk.
    ///
    /// # Errors
    /// Returns a `Violation` if the disk contents break an invariant.
    pub fn on_stored(&mut self, id: NodeId, disk: &MemoryStorage) -> Result<(), Violation> {
        let Some(slot) = self.slot(id) else { return Ok(()) };
        let before = self.hosts[slot].disk.replace(Disk::with_log(disk));
        let before = before.map(|disk| disk.durable_hard_state()).unwrap_or_default();
        durability::on_write(id, &before, &disk.hard_state())
    }

    /// Checks a message that this node sends.
    ///
    /// # Errors
    /// Returns a `Violation` if sending the message breaks an invariant.
    pub fn on_release(&mut self, id: NodeId, message: &Message) -> Result<(), Violation> {
        let Some(slot) = self.slot(id) else { return Ok(()) };
        check_release(&mut self.invariants, &self.hosts[slot], message, digest)
    }

    /// Checks an applied entry. `state` is the state machine's state afterwards.
    ///
    /// # Errors
    /// Returns a `Violation` if the entry or the resulting state breaks an invariant.
    pub fn on_applied(&mut self, id: NodeId, entry: &Entry, state: &[u8]) -> Result<(), Violation> {
        let Some(slot) = self.slot(id) else { return Ok(()) };
        self.invariants.log.on_apply(slot, entry, digest(state))?;
        self.invariants.membership.on_apply(entry)?;
        let disk = self.hosts[slot].disk();
        let has = disk.map(|disk| disk.durable_term(entry.index.0));
        has.map_or(Ok(()), |has| durability::on_apply(id, entry, has))
    }

    /// Checks a node's membership after the node has applied the entry at `index`.
    ///
    /// # Errors
    /// Returns a `Violation` if the membership breaks an invariant.
    pub fn on_members(
        &mut self,
        id: NodeId,
        index: Index,
        members: &ConfState,
    ) -> Result<(), Violation> {
        self.invariants.membership.on_applied_change(id, index.0, members)
    }

    /// Checks a restored snapshot. `state` is the state machine's state afterwards.
    ///
    /// # Errors
    /// Returns a `Violation` if the restored snapshot breaks an invariant.
    pub fn on_restored(
        &mut self,
        id: NodeId,
        snapshot: &Snapshot,
        state: &[u8],
    ) -> Result<(), Violation> {
        let Some(slot) = self.slot(id) else { return Ok(()) };
        let verdict = self.invariants.log.on_snapshot(id, snapshot, digest(state));
        self.invariants.log.on_restored(slot, snapshot.index().0);
        verdict
    }

    /// Records that a node has stopped. It keeps its disk.
    pub fn on_crash(&mut self, id: NodeId) {
        if let Some(slot) = self.slot(id) {
            self.hosts[slot].status = None;
            self.hosts[slot].life += 1;
        }
    }

    fn slot(&self, id: NodeId) -> Option<usize> {
        usize::try_from(id.get() - 1).ok().filter(|slot| *slot < self.hosts.len())
    }
}

/// Hashes a state machine's state. Equal states have equal digests.
fn digest(state: &[u8]) -> u64 {
    mix_bytes(0, state)
}

fn check_members(members: &Membership) -> Verdict {
    let state = members.to_conf_state();
    let lists = [&state.voters, &state.voters_outgoing, &state.learners, &state.learners_next];
    match lists.into_iter().flatten().find(|id| **id > Referee::MEMBERS) {
        Some(id) => Err(stranger(*id)),
        None => Ok(()),
    }
}

fn stranger(id: u64) -> Violation {
    let detail = format!(
        "member id {id} is too high; the highest id that can be checked is {}",
        Referee::MEMBERS
    );
    Violation { check: "members_can_be_checked", detail }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::assert_objects;
    use raftcore::{Body, HardState, Term, VoteResponse};

    fn id(n: u64) -> NodeId {
        NodeId::new(n).unwrap()
    }

    fn members(of: impl IntoIterator<Item = u64>) -> ConfState {
        ConfState::with_voters(of)
    }

    fn referee() -> Referee {
        Referee::new(&members([1, 2, 3]), b"").unwrap()
    }

    /// A disk with this term and vote, and this many entries of term 1.
    fn disk(term: u64, vote: Option<u64>, last: u64) -> MemoryStorage {
        let mut disk = MemoryStorage::with_conf_state(members([1, 2, 3]));
        let entry = |index| Entry { term: Term(1), index: Index(index), ..Entry::default() };
        disk.append(&(1..=last).map(entry).collect()).unwrap();
        let vote = vote.map(id);
        disk.set_hard_state(HardState { term: Term(term), vote, commit: Index(0) });
        disk
    }

    fn node(disk: &MemoryStorage) -> Node<MemoryStorage> {
        Node::new(&Config::new(1, 1), disk.clone()).unwrap()
    }

    fn start(referee: &mut Referee, disk: &MemoryStorage) -> Verdict {
        referee.on_start(&Config::new(1, 1), &node(disk), disk, 0)
    }

    fn vote(term: u64) -> Message {
        let body = Body::VoteResponse(VoteResponse::default());
        Message { to: id(2), from: id(1), term: Term(term), body }
    }

    #[test]
    fn data_loss_on_disk_is_detected_at_the_next_start() {
        let mut referee = referee();
        start(&mut referee, &disk(1, Some(2), 2)).unwrap();
        referee.on_stored(id(1), &disk(2, Some(2), 3)).unwrap();
        referee.on_crash(id(1));
        start(&mut referee, &disk(2, Some(2), 3)).unwrap();
        referee.on_crash(id(1));
        assert_objects(start(&mut referee, &disk(2, None, 3)), "restart_keeps_promises");
        referee.on_stored(id(1), &disk(2, Some(2), 3)).unwrap();
        assert_objects(start(&mut referee, &disk(2, Some(2), 2)), "restart_keeps_the_log");
        assert_objects(
            referee.on_stored(id(1), &disk(1, None, 2)),
            "stored_term_and_vote_are_kept",
        );
    }

    #[test]
    fn vote_sent_before_it_is_stored_is_detected() {
        let mut referee = referee();
        start(&mut referee, &disk(1, None, 0)).unwrap();
        assert_objects(referee.on_release(id(1), &vote(1)), "released_vote_is_durable");
        referee.on_stored(id(1), &disk(1, Some(2), 0)).unwrap();
        referee.on_release(id(1), &vote(1)).unwrap();
    }

    #[test]
    fn invalid_step_and_diverging_state_are_detected() {
        let mut referee = referee();
        let disk = disk(1, None, 1);
        start(&mut referee, &disk).unwrap();
        let mut one = node(&disk);
        one.tick().unwrap();
        referee.on_call(&one, &Input::Tick, None).unwrap();
        let mut other = node(&disk);
        other.campaign().unwrap();
        // A refused malformed message must not change the node's state. To fake such a change,
        // take the error from node `one`, but pass it to the checks with the node `other`, which
        // has started a campaign. The checks must report a violation.
        let error = one.step_encoded(&b"nonsense"[..]).unwrap_err();
        let verdict = referee.on_call(&other, &Input::Bytes(b"nonsense"), Some(&error));
        assert_objects(verdict, "refused_changes_nothing");
        let entry = Entry { term: Term(1), index: Index(1), ..Entry::default() };
        assert_objects(referee.on_applied(id(1), &entry, b"x"), "applied_equals_history");
    }

    #[test]
    fn member_ids_that_are_too_high_for_the_invariant_checks_are_refused() {
        let name = "members_can_be_checked";
        assert_objects(Referee::new(&members([1, 8]), b"").map(drop), name);
        let disk = MemoryStorage::with_conf_state(members([1, 9]));
        assert_objects(start(&mut referee(), &disk), name);
        let far = Node::new(&Config::new(8, 1), disk.clone()).unwrap();
        let verdict = referee().on_start(&Config::new(8, 1), &far, &disk, 0);
        assert_objects(verdict, name);
    }
}
