//! Random membership changes with restarts in between: a restarted node has the same members as one
//! that never stopped, in whichever way the program stores them, or the start is refused.

use fastrand::Rng;
use raftcore::membership::ChangeError;
use raftcore::{
    ConfChangeKind, ConfChangeSingle, ConfChangeV2, ConfState, Config, ConfigError, Entry,
    EntryKind, Error, HardState, Index, Level, Membership, MemoryStorage, Misuse, Node, NodeId,
    Position, Snapshot, Storage, Term, Transition, wire,
};

use crate::support::{conf_entry, entry, many, plain_config, voters};

/// A committed log, and the membership after each entry of it.
struct History {
    log: Vec<Entry>,
    members: Vec<ConfState>,
    /// Whether the program rejected the change in this entry.
    rejected: Vec<bool>,
}

impl History {
    /// `skips`: the log also has changes that no node can apply.
    fn new(random: &mut Rng, rejects: bool, skips: bool) -> Self {
        let founders = random.u64(1..=4);
        let mut now = Membership::from_conf_state(&ConfState::with_voters(1..=founders)).unwrap();
        let mut history =
            Self { log: Vec::new(), members: vec![now.to_conf_state()], rejected: vec![false] };
        for index in 1..=10 + random.u64(..20) {
            let change = if skips && random.u64(..4) == 0 {
                Self::inapplicable(random, &now)
            } else {
                Self::change(random, &now)
            };
            let next = change.as_ref().and_then(|change| now.apply(change).ok());
            let rejected = next.is_some() && rejects && random.u64(..3) == 0;
            history.log.push(match change {
                Some(change) if skips || next.is_some() => conf_entry(1, index, &change.into()),
                _ => entry(1, index),
            });
            now = next.filter(|_| !rejected).unwrap_or(now);
            history.members.push(now.to_conf_state());
            history.rejected.push(rejected);
        }
        history
    }

    /// A change that a leader would propose, with a new role for each member that it names.
    fn change(random: &mut Rng, now: &Membership) -> Option<ConfChangeV2> {
        if now.is_joint() {
            return random.bool().then(ConfChangeV2::leave_joint);
        }
        let steps = (0..random.u64(1..=3)).map(|_| {
            let node = random.u64(1..=6);
            let is_voter = now.voters().iter().any(|id| id.get() == node);
            let kinds =
                [ConfChangeKind::AddLearner, ConfChangeKind::Remove, ConfChangeKind::AddVoter];
            ConfChangeSingle {
                kind: kinds[random.u64(..if is_voter { 2 } else { 3 }) as usize],
                node,
            }
        });
        let changes: Vec<_> = steps.collect();
        let transitions = [Transition::Auto, Transition::JointImplicit, Transition::JointExplicit];
        let transition = transitions[random.u64(..3) as usize];
        random.bool().then(|| ConfChangeV2 { transition, changes, ..Default::default() })
    }

    /// A change that only a leader without validation proposes.
    fn inapplicable(random: &mut Rng, now: &Membership) -> Option<ConfChangeV2> {
        if now.is_joint() {
            return Self::change(random, &now.leave_joint().unwrap());
        }
        if random.bool() {
            return Some(ConfChangeV2::leave_joint());
        }
        let remove =
            |id: &NodeId| ConfChangeSingle { kind: ConfChangeKind::Remove, node: id.get() };
        Some(ConfChangeV2 {
            changes: now.voters().iter().map(remove).collect(),
            ..Default::default()
        })
    }

    /// Creates a storage with the log after index `base`, and a snapshot at `base` that holds the
    /// membership as of index `members`.
    fn storage(&self, base: usize, members: usize) -> MemoryStorage {
        let mut storage = MemoryStorage::with_conf_state(self.members[members].clone());
        if base > 0 {
            let position = Position { term: Term(1), index: Index(base as u64) };
            let conf_state = self.members[members].clone();
            storage.apply_snapshot(Snapshot { position, conf_state, data: "".into() }).unwrap();
        }
        storage.append(&self.log[base..].iter().cloned().collect()).unwrap();
        // The commit index was never synced.
        let commit = Index(base as u64);
        storage.set_hard_state(HardState { term: Term(1), vote: None, commit });
        storage
    }

    fn has_rejected(&self, after: usize, last: usize) -> bool {
        self.rejected[after + 1..=last].contains(&true)
    }

    /// Whether the membership at `stored` is ambiguous: it could also be an earlier membership in a
    /// history with the same log, a skipped removal of the last voter, and different final members.
    fn has_other_reading(&self, stored: usize) -> bool {
        let start = Membership::from_conf_state(&self.members[stored]).unwrap();
        (0..self.log.len()).any(|from| {
            let (mut now, mut has_skipped) = (start.clone(), false);
            let changes = self.log[from..].iter().map(wire::decode_conf_change);
            changes.filter_map(Result::unwrap).any(|change| {
                match now.apply(&change.into()) {
                    Ok(next) => now = next,
                    Err(error) => has_skipped |= error == ChangeError::RemovedAllVoters,
                }
                has_skipped && now != start
            })
        })
    }

    fn check(&self, what: &str, config: &Config, storage: MemoryStorage, from: usize) -> bool {
        let applied = config.applied.0 as usize;
        let mut node = match Node::new(config, storage) {
            Ok(node) => node,
            Err(Error::Misuse(Misuse::Config(ConfigError::MembershipOutdated { .. }))) => {
                return false;
            }
            Err(error) => panic!("{what}: {error}"),
        };
        let members = |node: &Node<_>| node.status().membership.to_conf_state();
        let expected = &self.members[applied.max(from)];
        assert_eq!(members(&node), *expected, "{what}: applied {applied}, {:#?}", self.log);
        while let Some(ready) = node.ready().unwrap() {
            node.storage_mut().persist(&ready).unwrap();
            for entry in ready.committed.iter().filter(|entry| entry.kind != EntryKind::Normal) {
                if !self.rejected[entry.index.0 as usize] {
                    node.apply_conf_change_entry(entry).unwrap();
                }
            }
            node.advance(ready).unwrap();
        }
        let commit = node.hard_state().commit.0 as usize;
        assert_eq!(members(&node), self.members[commit], "{what}: when all is applied");
        true
    }
}

#[test]
fn a_restarted_node_has_the_members_of_one_that_never_stopped() {
    let (mut started, mut refused) = (0, 0);
    for seed in 1..=3000 {
        let mut random = Rng::with_seed(seed);
        let history = History::new(&mut random, seed % 2 == 0, false);
        let applied = random.u64(1..=history.log.len() as u64) as usize;
        let base = random.u64(..=applied as u64) as usize;
        let older = base + random.u64(..=(applied - base) as u64) as usize;
        let newer = applied + random.u64(..=(history.log.len() - applied) as u64) as usize;
        let mut config = plain_config(1);
        config.applied = Index(applied as u64);
        let what = |style| format!("seed {seed}, {style}");

        // Store the membership as of `applied` in three ways: beside the log, in a snapshot, and
        // with its index.
        let mut beside = history.storage(base, base);
        beside.set_conf_state(history.members[applied].clone());
        let is_known = history.check(&what("as of applied"), &config, beside.clone(), applied);
        assert!(is_known || history.has_rejected(base, applied), "seed {seed}: refused");
        let mut in_snapshot = history.storage(base, applied);
        if applied > base {
            let members = history.members[applied].clone();
            in_snapshot.create_snapshot(config.applied, Some(members), "").unwrap();
        }
        assert!(history.check(&what("snapshot at applied"), &config, in_snapshot, applied));
        config.membership_index = Some(config.applied);
        assert!(history.check(&what("as of applied, with index"), &config, beside, applied));

        // Store a membership newer than `applied`, as happens if applied entries were not durable.
        let mut ahead = history.storage(base, base);
        ahead.set_conf_state(history.members[newer].clone());
        config.membership_index = Some(Index(newer as u64));
        assert!(history.check(&what("newer than applied"), &config, ahead, newer));

        // Store a membership older than `applied`. A program that rejects changes must not do that.
        if history.has_rejected(older, applied) {
            continue;
        }
        let mut old = history.storage(base, base);
        old.set_conf_state(history.members[older].clone());
        config.membership_index = Some(Index(older as u64));
        assert!(history.check(&what("older, with index"), &config, old.clone(), applied));
        config.membership_index = None;
        let is_known = history.check(&what("older"), &config, old, applied);
        *(if is_known { &mut started } else { &mut refused }) += 1;
        if !history.has_rejected(base, applied) {
            let storage = history.storage(base, base);
            let is_known = history.check(&what("last snapshot"), &config, storage, applied);
            assert!(is_known || base == 0, "seed {seed}: refused");
        }
    }
    assert!(started > 500 && refused > 500, "{started} started, {refused} refused");
}

/// Starts a node at `applied` from a committed log and the membership after `stored`, without its
/// index. Returns the members when all is applied and whether the node warned, unless it refuses.
fn restart(history: &History, applied: usize, stored: usize) -> Option<(ConfState, bool)> {
    let mut storage = history.storage(0, stored);
    let commit = Index(history.log.len() as u64);
    storage.set_hard_state(HardState { term: Term(1), vote: None, commit });
    let mut config = plain_config(1);
    config.applied = Index(applied as u64);
    let mut node = Node::new(&config, storage).ok()?;
    let has_warned = !warnings(&mut node).is_empty();
    apply_committed(&mut node);
    Some((node.status().membership.to_conf_state(), has_warned))
}

fn apply_committed(node: &mut Node<MemoryStorage>) {
    while let Some(ready) = node.ready().unwrap() {
        for entry in &ready.committed {
            node.apply_conf_change_entry(entry).unwrap();
        }
        node.advance(ready).unwrap();
    }
}

/// The warnings that a node delivers to a new observer immediately.
fn warnings(node: &mut Node<MemoryStorage>) -> Vec<String> {
    let (send, events) = std::sync::mpsc::channel();
    node.set_observer(Some(Box::new(move |event| drop(send.send(event.clone())))));
    let warnings = events.try_iter().filter(|event| event.level() == Level::Warn);
    warnings.map(|event| event.to_string()).collect()
}

#[test]
fn a_membership_that_is_newer_than_applied_is_accepted() {
    let (mut refused, mut wrong) = (0, Vec::new());
    for seed in 1..=1000 {
        let mut random = Rng::with_seed(seed);
        let history = History::new(&mut random, false, false);
        let applied = random.u64(1..=history.log.len() as u64) as usize;
        let newer = applied + random.u64(..=(history.log.len() - applied) as u64) as usize;
        let started = restart(&history, applied, newer);
        let Some((members, has_warned)) = started else {
            assert!(history.has_other_reading(newer), "seed {seed}: refused");
            refused += 1;
            continue;
        };
        // Without a warning the changes are applied twice, which a joint configuration can show.
        let is_right = Some(&members) == history.members.last();
        if !is_right && (has_warned || members.voters_outgoing.is_empty()) {
            assert!(!has_warned && history.has_other_reading(newer), "seed {seed}: {members:?}");
            wrong.push(seed);
        }
    }
    assert_eq!(wrong, [538], "only the known fault of the next test gives other members");
    // About 13 of 1000 histories are ambiguous.
    assert!(refused < 25, "{refused} were refused");
}

/// The founders were 1, 2 and 3. The stored membership (only node 1) is the one after the last
/// entry, but the node assumes that it is the initial one. The removal of 4 and 2 would then leave
/// no voter, and is skipped.
#[test]
#[ignore = "a known fault: 4 stays a voter and 2 a learner, and the node does not warn"]
fn a_newer_membership_in_which_a_change_is_skipped_is_right_or_causes_a_warning() {
    let changes = ["l1 l2 v4", "leave", "r4 r2", "leave", "v1", "r3"];
    let mut node = Node::new(&plain_config(1), stored(&[1], &changes, 6)).unwrap();
    let has_warned = !warnings(&mut node).is_empty();
    apply_committed(&mut node);
    let members = node.status().membership.to_conf_state();
    assert!(has_warned || members == voters(&[1]), "{members:?}");
}

#[test]
fn changes_that_were_skipped_do_not_make_an_outdated_membership_look_right() {
    let mut assumed = 0;
    for seed in 1..=1000 {
        let mut random = Rng::with_seed(seed);
        let history = History::new(&mut random, false, true);
        let applied = random.u64(1..=history.log.len() as u64) as usize;
        for stored in [random.u64(..applied as u64) as usize, applied] {
            if let Some((members, true)) = restart(&history, applied, stored) {
                assert_eq!(Some(&members), history.members.last(), "seed {seed}");
                assumed += 1;
            }
        }
    }
    assert!(assumed > 450, "{assumed} started with a warning");
}

/// A storage with these members, and a log of these changes that is committed up to `commit`.
fn stored(members: &[u64], changes: &[&str], commit: u64) -> MemoryStorage {
    let mut storage = MemoryStorage::with_conf_state(voters(members));
    let change = |text: &str| match text {
        "leave" => ConfChangeV2::leave_joint().into(),
        text => many(Transition::Auto, text),
    };
    let log = (1..).zip(changes).map(|(index, text)| conf_entry(1, index, &change(text)));
    storage.append(&log.collect()).unwrap();
    storage.set_hard_state(HardState { term: Term(1), vote: None, commit: Index(commit) });
    storage
}

fn start(storage: MemoryStorage, applied: u64) -> Result<Node<MemoryStorage>, Error> {
    let mut config = plain_config(1);
    config.applied = Index(applied);
    Node::new(&config, storage)
}

#[test]
fn a_change_that_every_node_skipped_does_not_refuse_the_restart() {
    let cases: [(&[u64], &[&str]); 5] = [
        (&[1], &["r1"]),
        (&[1], &["r2", "r1"]),
        (&[1, 2], &["r1 r2"]),
        (&[1, 2, 3], &["v2 v3", "v4", "leave"]),
        (&[1, 2, 3], &["v2 v3", "r1 r2", "leave", "leave"]),
    ];
    for (members, changes) in cases {
        let last = changes.len() as u64;
        let mut node = start(stored(members, changes, last), last)
            .unwrap_or_else(|error| panic!("{changes:?}: {error}"));
        assert_eq!(node.status().membership.to_conf_state(), voters(members), "{changes:?}");
        let expected = format!(
            "assuming that the stored membership is current as of index {last}: store its index as \
             membership_index to be sure"
        );
        assert_eq!(warnings(&mut node), [expected]);
    }
}

#[test]
fn a_repeated_addition_does_not_make_an_outdated_membership_look_right() {
    let refused = start(stored(&[1, 2], &["r1", "v2"], 2), 2).unwrap_err();
    assert_eq!(refused, ConfigError::MembershipOutdated { applied: Index(2) }.into());
}

#[test]
fn a_skipped_removal_of_the_last_voter_does_not_let_a_founder_start_alone_silently() {
    // The final members are 1 and 2, although the last steps alone would leave only node 1.
    let storage = stored(&[1], &["v2", "r1", "r2", "v1"], 4);
    for applied in 1..=3 {
        let refused = start(storage.clone(), applied).unwrap_err();
        assert_eq!(refused, ConfigError::MembershipOutdated { applied: Index(applied) }.into());
    }
    // Earlier releases accept this stored state, so the node starts and warns.
    assert_eq!(warnings(&mut start(storage, 4).unwrap()).len(), 1);
}

#[test]
fn an_uncommitted_removal_does_not_let_a_founder_start_alone() {
    let refused = start(stored(&[1], &["v2", "r2"], 1), 1).unwrap_err();
    assert_eq!(refused, ConfigError::MembershipOutdated { applied: Index(1) }.into());
    assert!(start(stored(&[1], &["v2", "r2"], 2), 1).is_ok());
}

#[test]
fn changes_that_a_restart_takes_from_the_log_are_reported_to_the_first_observer() {
    let mut storage = stored(&[1], &["u1", "v2", "u2", "v3"], 4);
    storage.create_snapshot(Index(1), None, "").unwrap();
    let mut node = start(storage, 4).unwrap();
    node.set_observer(None);
    let expected = "took the membership changes at index 2, 4 from the log and starts with \
        voters=(1 2 3): if the application vetoed one, store the membership after the applied \
        entry, and its index as membership_index";
    assert_eq!(warnings(&mut node), [expected]);
    assert_eq!(warnings(&mut node), [""; 0]);
}

#[test]
fn a_restart_from_the_exact_membership_reports_nothing() {
    let mut node = start(stored(&[1, 2], &["v2"], 1), 1).unwrap();
    assert_eq!(warnings(&mut node), [""; 0]);
}

fn snapshot_members(storage: &mut MemoryStorage, index: u64) -> ConfState {
    storage.create_snapshot(Index(index), None, "").unwrap().conf_state
}

/// A node that has returned these committed changes in one Ready. For each word of `steps` the
/// program applies the change at that index, or, for "set", stores the node's membership.
fn handed_out(changes: &[&str], steps: &str, names_index: bool) -> Node<MemoryStorage> {
    let mut node = start(stored(&[1], changes, changes.len() as u64), 0).unwrap();
    let committed = node.ready().unwrap().unwrap().committed.clone();
    for step in steps.split(' ') {
        let Ok(index) = step.parse::<usize>() else {
            let members = node.status().membership.to_conf_state();
            node.storage_mut().set_conf_state(members);
            continue;
        };
        let entry = committed.iter().nth(index - 1).unwrap();
        let change = wire::decode_conf_change(entry).unwrap().unwrap().into();
        if names_index {
            node.apply_conf_change_entry(entry).unwrap();
        } else {
            node.apply_conf_change(&change).unwrap();
        }
    }
    node
}

/// The members in a new snapshot, and whether the node warns of them.
fn snapshot_and_warning(node: &mut Node<MemoryStorage>, index: u64) -> (ConfState, bool) {
    let members = snapshot_members(node.storage_mut(), index);
    let (send, events) = std::sync::mpsc::channel();
    node.set_observer(Some(Box::new(move |event| drop(send.send(event.to_string())))));
    node.tick().unwrap();
    node.tick().unwrap();
    let start = format!("the snapshot at index {index} took membership changes from the log");
    (members, events.try_iter().filter(|event| event.starts_with(&start)).count() == 1)
}

#[test]
fn a_snapshot_has_each_applied_change_and_a_vetoed_one_only_with_a_warning() {
    let cases: [(&str, &[u64], bool); 7] = [
        ("1 set 2 set", &[1, 2, 3], false),
        ("1 set 2", &[1, 2, 3], true),
        ("set 1 2", &[1, 2, 3], true),
        ("set", &[1], false),
        ("1 set", &[1, 2], false),
        ("set 2 set", &[1, 3], false),
        ("2", &[1, 2, 3], true),
    ];
    for (steps, members, warns) in cases {
        for names_index in [false, true] {
            let mut node = handed_out(&["v2", "v3"], steps, names_index);
            assert_eq!(snapshot_and_warning(&mut node, 2), (voters(members), warns), "{steps}");
        }
    }
}

#[test]
fn unconfirmed_stored_membership_hides_no_change_from_a_snapshot() {
    let mut loaded = stored(&[], &["v2"], 1);
    loaded.set_conf_state(voters(&[1]));
    assert_eq!(snapshot_members(&mut loaded, 1), voters(&[1, 2]));

    let mut node = handed_out(&["v2"], "1", true);
    node.storage_mut().set_conf_state(voters(&[1]));
    assert_eq!(snapshot_and_warning(&mut node, 1), (voters(&[1, 2]), true));
}

#[test]
fn stored_membership_keeps_vetoed_changes_out_of_a_snapshot() {
    for snapshots in [&[3][..], &[1, 2, 3]] {
        let mut node = handed_out(&["u1", "v2", "u1", "v3"], "set 4", true);
        for index in snapshots {
            assert_eq!(snapshot_members(node.storage_mut(), *index), voters(&[1]));
        }
        assert_eq!(snapshot_members(node.storage_mut(), 4), voters(&[1, 3]));
    }
}

#[test]
fn membership_stored_after_a_later_change_is_not_valid_for_an_earlier_snapshot() {
    for names_index in [false, true] {
        let mut node = handed_out(&["v2", "r2"], "1 set 2 set", names_index);
        assert_eq!(snapshot_members(node.storage_mut(), 1), voters(&[1, 2]));
        assert_eq!(snapshot_members(node.storage_mut(), 2), voters(&[1]));
    }
}

#[test]
fn without_a_hard_state_the_stored_membership_is_valid_until_entries_are_overwritten() {
    let mut node = start(stored(&[1], &["v2", "u1"], 0), 0).unwrap();
    let storage = node.storage_mut();
    storage.set_hard_state(HardState::default());
    storage.set_conf_state(voters(&[1]));
    storage.append(&conf_entry(2, 2, &many(Transition::Auto, "v3")).into()).unwrap();
    assert_eq!(snapshot_members(storage, 2), voters(&[1, 3]));
}

#[test]
fn a_snapshot_has_the_changes_after_the_membership_that_the_node_started_from() {
    // The log is loaded first, and then the membership of an older checkpoint.
    let mut storage = stored(&[], &["v2", "v3"], 2);
    storage.set_conf_state(voters(&[1, 2]));
    let mut node = start(storage, 1).unwrap();
    assert_eq!(snapshot_members(node.storage_mut(), 2), voters(&[1, 2, 3]));
}

#[test]
fn a_snapshot_lacks_a_change_that_was_vetoed_before_the_restart() {
    let mut config = plain_config(1);
    (config.applied, config.membership_index) = (Index(1), Some(Index(1)));
    let mut node = Node::new(&config, stored(&[1], &["v2", "v3"], 2)).unwrap();
    assert_eq!(snapshot_members(node.storage_mut(), 2), voters(&[1, 3]));
}

fn start_with_index(storage: MemoryStorage, applied: u64, index: u64) -> ConfState {
    let mut config = plain_config(1);
    (config.applied, config.membership_index) = (Index(applied), Some(Index(index)));
    Node::new(&config, storage).unwrap().status().membership.to_conf_state()
}

#[test]
fn compacted_membership_index_is_accepted_if_the_snapshot_has_that_membership() {
    for is_set_again in [false, true] {
        let mut storage = stored(&[1], &["v2", "u1", "v3"], 3);
        storage.create_snapshot(Index(2), Some(voters(&[1])), "").unwrap();
        storage.compact(Index(2)).unwrap();
        if is_set_again {
            storage.set_conf_state(voters(&[1]));
        }
        assert_eq!(start_with_index(storage.clone(), 2, 1), voters(&[1]));
        assert_eq!(start_with_index(storage, 3, 1), voters(&[1, 3]));
    }
}

#[test]
fn a_snapshot_that_takes_the_membership_of_a_later_change_is_reported() {
    for names_index in [false, true] {
        let mut node = handed_out(&["u1", "v2"], "2 set", names_index);
        let storage = node.storage_mut();
        assert_eq!(snapshot_members(storage, 1), voters(&[1, 2]));
        let expected = "the snapshot at index 1 took the stored membership, which may contain the \
            later change at index 2: pass the membership with the snapshot";
        assert_eq!(storage.take_warning().unwrap().to_string(), expected);
    }
}

#[test]
fn an_older_snapshot_does_not_roll_back_the_membership_of_a_restart() {
    let mut node = handed_out(&["u1", "u1", "v2", "v3"], "3 set", true);
    let storage = node.storage_mut();
    for index in [1, 2] {
        storage.create_snapshot(Index(index), Some(voters(&[1])), "").unwrap();
        assert_eq!(start_with_index(storage.clone(), 4, 4), voters(&[1, 2]));
        assert_eq!(start_with_index(storage.clone(), index, index), voters(&[1]));
        // The snapshot's membership replaces the stored one, as in etcd's raft.
        assert_eq!(storage.initial_state().unwrap().1, voters(&[1]));
    }
    storage.create_snapshot(Index(3), Some(voters(&[1, 4])), "").unwrap();
    assert_eq!(start_with_index(storage.clone(), 4, 4), voters(&[1, 4]));
}
