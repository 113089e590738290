//! Tests restarts between random membership changes. However the application stores the membership,
//! a restarted node must either refuse to start or have the same members as a node that never
//! stopped.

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
    /// For each log index, whether the application rejected the membership change in that entry.
    rejected: Vec<bool>,
}

impl History {
    /// Generates a random history. If `rejects` is true, the application rejects some membership
    /// changes. If `skips` is true, the log also contains invalid changes, which every node skips.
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

    /// Returns a random membership change that a leader might propose while the membership is
    /// `now`, or `None`.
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

    /// Returns a membership change that cannot be applied to `now`. A leader would propose such a
    /// change only if it did not validate proposals.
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

    /// Creates a storage that is compacted up to index `base` and holds all later entries. Its
    /// stored membership is the one that the group had at index `members`, which may differ from
    /// `base`.
    fn storage(&self, base: usize, members: usize) -> MemoryStorage {
        let mut storage = MemoryStorage::with_conf_state(self.members[members].clone());
        if base > 0 {
            let position = Position { term: Term(1), index: Index(base as u64) };
            let conf_state = self.members[members].clone();
            storage.apply_snapshot(Snapshot { position, conf_state, data: "".into() }).unwrap();
        }
        storage.append(&self.log[base..].iter().cloned().collect()).unwrap();
        // Store `base` as the commit index, as if later commit indexes had never been synced to
        // disk.
        let commit = Index(base as u64);
        storage.set_hard_state(HardState { term: Term(1), vote: None, commit });
        storage
    }

    fn has_rejected(&self, after: usize, last: usize) -> bool {
        self.rejected[after + 1..=last].contains(&true)
    }

    /// Whether the membership as of index `stored` is ambiguous to a restarting node that is not
    /// told that index. Such a node may replay the log's membership changes on top of it, starting
    /// at any entry. Returns true if some replay skips a change because it would remove all voters,
    /// and then has a membership other than the stored one.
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
        assert_eq!(
            members(&node),
            self.members[commit],
            "{what}: wrong membership after applying all committed entries"
        );
        true
    }
}

#[test]
fn restarted_node_has_the_same_membership_as_a_node_that_never_stopped() {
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

        // Start the node with the membership as of index `applied`. Supply that membership in three
        // ways: (1) through `set_conf_state` alone, (2) in a snapshot, (3) through `set_conf_state`
        // together with `Config::membership_index`.
        let mut beside = history.storage(base, base);
        beside.set_conf_state(history.members[applied].clone());
        let is_known = history.check(&what("as of applied"), &config, beside.clone(), applied);
        assert!(is_known || history.has_rejected(base, applied), "seed {seed}: restart refused");
        let mut in_snapshot = history.storage(base, applied);
        if applied > base {
            let members = history.members[applied].clone();
            in_snapshot.create_snapshot(config.applied, Some(members), "").unwrap();
        }
        assert!(history.check(&what("snapshot at applied"), &config, in_snapshot, applied));
        config.membership_index = Some(config.applied);
        assert!(history.check(
            &what("membership as of the applied index, with membership_index set"),
            &config,
            beside,
            applied
        ));

        // Test a stored membership that is newer than `applied`. A crash can cause this state: the
        // application loses its recently applied entries, but the stored membership survives.
        let mut ahead = history.storage(base, base);
        ahead.set_conf_state(history.members[newer].clone());
        config.membership_index = Some(Index(newer as u64));
        assert!(history.check(&what("newer than applied"), &config, ahead, newer));

        // Next, restart from the membership as it was at the earlier index `older`. The node must
        // catch up by replaying the changes up to `applied`. Skip this case if the application
        // vetoed one of those changes: the log does not record vetoes, so the replay would apply
        // it. That is why an application must store its membership after a veto.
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
            assert!(is_known || base == 0, "seed {seed}: restart refused");
        }
    }
    assert!(started > 500 && refused > 500, "{started} started, {refused} refused");
}

#[test]
fn node_restarts_from_its_snapshot_whatever_entries_it_has_kept() {
    for seed in 1..=300 {
        let mut random = Rng::with_seed(seed);
        let history = History::new(&mut random, true, seed % 2 == 0);
        let at = random.usize(1..=history.log.len());
        let later = random.usize(at..=history.log.len());
        let base = random.usize(..=at);
        let mut storage = history.storage(base.min(at - 1), base.min(at - 1));
        storage.create_snapshot(Index(at as u64), Some(history.members[at].clone()), "").unwrap();
        if base == at {
            storage.compact(Index(at as u64)).unwrap();
        }
        // A veto after the snapshot needs `membership_index`, with or without kept entries.
        for applied in [at, later].into_iter().filter(|it| !history.has_rejected(at, *it)) {
            let mut beside = storage.clone();
            beside.set_conf_state(history.members[applied].clone());
            let mut again = storage.clone();
            again.set_conf_state(history.members[at].clone());
            let older = Some(random.usize(..=at));
            let cases = [
                (&storage, None),
                (&storage, older),
                (&again, older),
                (&beside, None),
                (&beside, Some(applied)),
            ];
            for (case, (storage, index)) in cases.into_iter().enumerate() {
                let mut config = plain_config(1);
                config.applied = Index(applied as u64);
                config.membership_index = index.map(|index| Index(index as u64));
                let what = format!("seed {seed}, case {case}");
                if !history.check(&what, &config, storage.clone(), at) {
                    // Skipped changes after the snapshot can leave a membership ambiguous.
                    let mut compacted = storage.clone();
                    compacted.compact(Index(at as u64)).ok();
                    let starts = history.check(&what, &config, compacted, at);
                    assert!(applied > at && !starts, "{what}: refused");
                }
            }
        }
    }
}

/// Restarts a node whose whole log is committed. Its applied index is `applied`, its stored
/// membership is the one at index `stored`, and `membership_index` is unset. Returns `None` if the
/// node refuses to start. Otherwise applies the remaining entries, and returns the final membership
/// and whether the node warned at startup.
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

/// Sets a new observer on the node, and returns the warnings that the observer receives
/// immediately.
fn warnings(node: &mut Node<MemoryStorage>) -> Vec<String> {
    let (send, events) = std::sync::mpsc::channel();
    node.set_observer(Some(Box::new(move |event| drop(send.send(event.clone())))));
    let warnings = events.try_iter().filter(|event| event.level() == Level::Warn);
    warnings.map(|event| event.to_string()).collect()
}

#[test]
fn stored_membership_newer_than_the_applied_index_is_accepted() {
    let (mut refused, mut wrong) = (0, Vec::new());
    for seed in 1..=1000 {
        let mut random = Rng::with_seed(seed);
        let history = History::new(&mut random, false, false);
        let applied = random.u64(1..=history.log.len() as u64) as usize;
        let newer = applied + random.u64(..=(history.log.len() - applied) as u64) as usize;
        let started = restart(&history, applied, newer);
        let Some((members, has_warned)) = started else {
            assert!(history.has_other_reading(newer), "seed {seed}: restart refused");
            refused += 1;
            continue;
        };
        // The stored membership may already include changes after the applied index. A node that
        // notices this warns, and must end with the right members. A node that does not notice
        // applies those changes again, and may end with the wrong ones. `wrong` collects the seeds
        // for which that happens, unless the final configuration is joint.
        let is_right = Some(&members) == history.members.last();
        if !is_right && (has_warned || members.voters_outgoing.is_empty()) {
            assert!(!has_warned && history.has_other_reading(newer), "seed {seed}: {members:?}");
            wrong.push(seed);
        }
    }
    assert_eq!(
        wrong,
        [538],
        "only seed 538, a known bug (see the ignored test below), may end with wrong members"
    );
    // About 13 of the 1000 random histories have an ambiguous stored membership, so the node
    // refuses to start.
    assert!(refused < 25, "{refused} were refused");
}

/// The group starts with nodes 1, 2 and 3. The log adds voter 4, demotes 1 and 2, removes 4 and 2,
/// promotes 1, and removes 3. The node restarts with the final membership, {1}, but mistakes it for
/// the initial one. In the replay node 3 is absent, so demoting node 1 makes node 4 the only voter.
/// The removal of 4 and 2 is therefore skipped.
#[test]
#[ignore = "known bug: node 4 stays a voter and node 2 a learner, and no warning is reported"]
fn replaying_old_changes_on_a_newer_membership_gives_correct_members_or_warns() {
    let changes = ["l1 l2 v4", "leave", "r4 r2", "leave", "v1", "r3"];
    let mut node = Node::new(&plain_config(1), stored(&[1], &changes, 6)).unwrap();
    let has_warned = !warnings(&mut node).is_empty();
    apply_committed(&mut node);
    let members = node.status().membership.to_conf_state();
    assert!(has_warned || members == voters(&[1]), "{members:?}");
}

#[test]
fn node_that_warns_at_restart_ends_with_the_right_members() {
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
    assert!(assumed > 450, "only {assumed} nodes started with a warning, expected more than 450");
}

/// Creates a storage whose voters are `members`. Its log has one membership change entry for each
/// item of `changes`, and is committed up to index `commit`.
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
fn membership_change_that_every_node_skipped_does_not_prevent_a_restart() {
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
            "assuming that the stored membership is current as of index {last}: to avoid this \
             guess, store the membership's log index with it and pass that index as \
             membership_index"
        );
        assert_eq!(warnings(&mut node), [expected]);
    }
}

#[test]
fn restart_refuses_a_membership_that_has_the_last_change_but_lacks_an_earlier_one() {
    let refused = start(stored(&[1, 2], &["r1", "v2"], 2), 2).unwrap_err();
    assert_eq!(refused, ConfigError::MembershipOutdated { applied: Index(2) }.into());
}

#[test]
fn restart_notices_an_outdated_membership_hidden_by_an_invalid_removal() {
    // The storage holds the initial membership, {1}. The log adds voter 2, removes 1, removes 2 and
    // adds 1. That seems to end in {1} again, so the stored membership looks current. But nodes
    // skip the removal of 2, because 2 is then the only voter. The true result is {1, 2}.
    let storage = stored(&[1], &["v2", "r1", "r2", "v1"], 4);
    for applied in 1..=3 {
        let refused = start(storage.clone(), applied).unwrap_err();
        assert_eq!(refused, ConfigError::MembershipOutdated { applied: Index(applied) }.into());
    }
    // With all four entries applied, the node starts but logs a warning. It does not refuse,
    // because earlier releases accept this stored state.
    assert_eq!(warnings(&mut start(storage, 4).unwrap()).len(), 1);
}

#[test]
fn restart_with_an_outdated_membership_is_refused_while_a_removal_is_uncommitted() {
    let refused = start(stored(&[1], &["v2", "r2"], 1), 1).unwrap_err();
    assert_eq!(refused, ConfigError::MembershipOutdated { applied: Index(1) }.into());
    assert!(start(stored(&[1], &["v2", "r2"], 2), 1).is_ok());
}

/// Creates a storage with the committed `changes`, and a snapshot of the voters 1 and 3 at index 2.
/// All entries are kept. The voters `members` are stored after the snapshot.
fn beside_snapshot(members: &[u64], changes: &[&str]) -> MemoryStorage {
    let mut storage = stored(&[1], changes, changes.len() as u64);
    storage.create_snapshot(Index(2), Some(voters(&[1, 3])), "").unwrap();
    storage.set_conf_state(voters(members));
    storage
}

#[test]
fn vetoed_or_skipped_change_before_the_snapshot_causes_no_warning() {
    for first in ["v2", "r1", "leave", "v2 v4"] {
        let mut node = start(beside_snapshot(&[1, 3], &[first, "v3", "r2"]), 2).unwrap();
        assert_eq!(node.status().membership.to_conf_state(), voters(&[1, 3]), "{first}");
        assert_eq!(warnings(&mut node), [""; 0], "{first}");
    }
}

#[test]
fn membership_stored_after_the_snapshot_is_accepted_despite_an_earlier_veto() {
    let changes = ["v2", "v3", "v4", "v5", "v6"];
    let mut node = start(beside_snapshot(&[1, 3, 4, 5], &changes), 2).unwrap();
    apply_committed(&mut node);
    assert_eq!(node.status().membership.to_conf_state(), voters(&[1, 3, 4, 5, 6]));
}

#[test]
fn kept_entries_still_show_that_a_membership_is_newer_than_the_snapshot() {
    let mut node = start(beside_snapshot(&[1], &["u1", "v3", "r3"]), 2).unwrap();
    assert!(warnings(&mut node)[0].contains("current as of index 3:"));
}

#[test]
fn snapshot_does_not_excuse_an_outdated_membership() {
    let cases: [(&[u64], u64); 3] = [(&[1], 2), (&[1, 4], 3), (&[1, 3], 3)];
    for (members, applied) in cases {
        let refused = start(beside_snapshot(members, &["v2", "v3", "v4"]), applied).unwrap_err();
        assert_eq!(refused, ConfigError::MembershipOutdated { applied: Index(applied) }.into());
    }
}

#[test]
fn snapshot_without_members_or_before_a_gap_says_nothing_about_the_membership() {
    let changes = ["v2", "v3", "v4", "v5"];
    let mut before_gap = beside_snapshot(&[1, 3], &changes);
    before_gap.compact(Index(3)).unwrap();
    let mut without_members = stored(&[], &changes, 4);
    without_members.create_snapshot(Index(2), Some(voters(&[])), "").unwrap();
    without_members.set_conf_state(voters(&[4, 5]));
    for storage in [before_gap, without_members] {
        let refused = start(storage, 4).unwrap_err();
        assert_eq!(refused, ConfigError::MembershipOutdated { applied: Index(4) }.into());
    }
}

#[test]
fn restart_warning_about_replayed_conf_changes_is_delivered_only_once() {
    let mut storage = stored(&[1], &["u1", "v2", "u2", "v3"], 4);
    storage.create_snapshot(Index(1), None, "").unwrap();
    let mut node = start(storage, 4).unwrap();
    node.set_observer(None);
    let expected = "took the membership changes at index 2, 4 from the log and starts with \
        voters=(1 2 3): if the application vetoed one of those changes, store the membership as of \
        the last applied entry, and pass that entry's index as membership_index";
    assert_eq!(warnings(&mut node), [expected]);
    assert_eq!(warnings(&mut node), [""; 0]);
}

#[test]
fn restart_from_an_up_to_date_membership_causes_no_warning() {
    let mut node = start(stored(&[1, 2], &["v2"], 1), 1).unwrap();
    assert_eq!(warnings(&mut node), [""; 0]);
}

fn snapshot_members(storage: &mut MemoryStorage, index: u64) -> ConfState {
    storage.create_snapshot(Index(index), None, "").unwrap().conf_state
}

/// Creates a node whose log holds `changes` as committed membership changes, and takes the Ready
/// that contains them. Then runs `steps`, a space-separated list. The step "set" stores the node's
/// current membership, and a number applies the change at that log index.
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

/// Creates a snapshot at `index`, and returns the snapshot's membership. Also returns whether the
/// node warned that this membership was derived by replaying membership changes from the log.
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
fn creating_a_snapshot_warns_only_if_it_replays_membership_changes_from_the_log() {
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
fn snapshot_includes_changes_that_the_stored_membership_lacks() {
    let mut loaded = stored(&[], &["v2"], 1);
    loaded.set_conf_state(voters(&[1]));
    assert_eq!(snapshot_members(&mut loaded, 1), voters(&[1, 2]));

    let mut node = handed_out(&["v2"], "1", true);
    node.storage_mut().set_conf_state(voters(&[1]));
    assert_eq!(snapshot_and_warning(&mut node, 1), (voters(&[1, 2]), true));
}

#[test]
fn snapshot_uses_the_stored_membership_and_so_omits_vetoed_changes() {
    for snapshots in [&[3][..], &[1, 2, 3]] {
        let mut node = handed_out(&["u1", "v2", "u1", "v3"], "set 4", true);
        for index in snapshots {
            assert_eq!(snapshot_members(node.storage_mut(), *index), voters(&[1]));
        }
        assert_eq!(snapshot_members(node.storage_mut(), 4), voters(&[1, 3]));
    }
}

#[test]
fn snapshot_omits_membership_changes_after_its_index_even_if_already_stored() {
    for names_index in [false, true] {
        let mut node = handed_out(&["v2", "r2"], "1 set 2 set", names_index);
        assert_eq!(snapshot_members(node.storage_mut(), 1), voters(&[1, 2]));
        assert_eq!(snapshot_members(node.storage_mut(), 2), voters(&[1]));
    }
}

#[test]
fn snapshot_includes_a_conf_change_that_overwrote_an_older_entry() {
    let mut node = start(stored(&[1], &["v2", "u1"], 0), 0).unwrap();
    let storage = node.storage_mut();
    storage.set_hard_state(HardState::default());
    storage.set_conf_state(voters(&[1]));
    storage.append(&conf_entry(2, 2, &many(Transition::Auto, "v3")).into()).unwrap();
    assert_eq!(snapshot_members(storage, 2), voters(&[1, 3]));
}

#[test]
fn snapshot_includes_membership_changes_logged_after_the_stored_membership() {
    // The application loads the log into the storage, and then sets a membership from an older
    // checkpoint.
    let mut storage = stored(&[], &["v2", "v3"], 2);
    storage.set_conf_state(voters(&[1, 2]));
    let mut node = start(storage, 1).unwrap();
    assert_eq!(snapshot_members(node.storage_mut(), 2), voters(&[1, 2, 3]));
}

#[test]
fn snapshot_omits_a_change_that_was_vetoed_before_the_restart() {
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
fn membership_index_may_be_a_compacted_index_if_the_snapshot_has_the_same_members() {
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
fn joiner_without_members_may_pass_a_compacted_membership_index() {
    let mut storage = stored(&[], &["u1", "v2"], 2);
    storage.create_snapshot(Index(2), Some(voters(&[])), "").unwrap();
    storage.compact(Index(2)).unwrap();
    storage.set_conf_state(voters(&[]));
    assert_eq!(start_with_index(storage, 2, 1), voters(&[]));
}

#[test]
fn snapshot_with_a_membership_newer_than_its_index_causes_a_warning() {
    for names_index in [false, true] {
        let mut node = handed_out(&["u1", "v2"], "2 set", names_index);
        let storage = node.storage_mut();
        assert_eq!(snapshot_members(storage, 1), voters(&[1, 2]));
        let expected = "the snapshot at index 1 uses the stored membership, which may contain the \
            later change at index 2: pass the membership when creating the snapshot";
        assert_eq!(storage.take_warning().unwrap().to_string(), expected);
    }
}

#[test]
fn restart_does_not_roll_the_membership_back_to_that_of_an_older_snapshot() {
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
