//! A member remembers a removal that it has applied, so that the removed member can be stopped.

use raftcore::{Config, Entry, Index, Ready, Transition};

use crate::support::*;

const WRITE_MODES: [bool; 2] = [false, true];

/// A follower whose committed log has two entries, a removal, and two more entries. Each Ready
/// holds one committed entry.
fn follower_with_pages(is_async: bool) -> Member {
    let mut follower = Member::with(1, &[1, 2, 3], |config| {
        config.async_storage_writes = is_async;
        config.max_committed_bytes_per_ready = 1;
    });
    let mut log: Vec<Entry> = (1..=5).map(|index| entry(1, index)).collect();
    log[2] = conf_entry(1, 3, &one("r3"));
    for entry in log {
        let previous = entry.index.0 - 1;
        follower.step(append_one(2, 1, (previous.min(1), previous), entry, 0)).unwrap();
    }
    follower.drain();
    follower.step(heartbeat(2, 1, 1, 5)).unwrap();
    follower
}

fn readies(member: &mut Member) -> Vec<Ready> {
    let mut all = Vec::new();
    while let Some(ready) = member.ready().unwrap() {
        all.push(ready.clone());
        member.handle(ready);
    }
    all
}

#[test]
fn only_the_page_with_a_change_is_synced_and_it_repeats_the_hard_state() {
    for is_async in WRITE_MODES {
        let readies = readies(&mut follower_with_pages(is_async));
        let commit = |ready: &Ready| ready.hard_state.map(|state| state.commit);
        let writes: Vec<_> = readies.iter().map(|it| (commit(it), it.must_sync)).collect();
        let (none, five) = ((None, false), Some(Index(5)));
        assert_eq!(writes, [(five, false), none, (five, true), none, none]);
        assert!(readies[2].committed.iter().any(Entry::is_conf_change));
        let work = readies[2].append.as_ref().map(|it| (it.hard_state, it.must_sync));
        assert_eq!(work, is_async.then_some((readies[2].hard_state, true)));
    }
}

#[test]
fn the_text_of_a_ready_omits_the_sync_for_a_change_and_the_repeated_hard_state() {
    for is_async in WRITE_MODES {
        let text = readies(&mut follower_with_pages(is_async))[2].describe();
        assert!(text.starts_with("Ready MustSync=false:\nCommittedEntries:\n1/3 "), "{text}");
        assert!(!text.contains("MsgStorageAppend"), "{text}");
    }
}

#[test]
fn a_reused_ready_shows_its_own_sync_and_hard_state() {
    let mut follower = follower_with_pages(false);
    for _ in 0..3 {
        let ready = follower.take_ready();
        follower.handle(ready);
    }
    follower.step(append(2, 1, 2, (1, 5), &[(2, 6)], 5)).unwrap();
    let text = follower.take_ready().describe();
    assert!(text.contains("MustSync=true") && text.contains("HardState Term:2"), "{text}");
}

/// A group of two with the leader 1, in which the removal of `removed` has been proposed.
fn shrinking(removed: u64, change: impl Fn(&mut Config)) -> Group {
    let mut group = Group::with(2, change);
    group.elect(1);
    group[1].propose_conf_change(&one(&format!("r{removed}"))).unwrap();
    group
}

/// Delivers messages only until a member other than `removed` has applied a wanted entry.
fn deliver_until_applied(group: &mut Group, removed: u64, is_wanted: fn(&Entry) -> bool) {
    loop {
        group.collect();
        let mut others = group.members.iter().filter(|(id, _)| **id != removed);
        if others.any(|(_, member)| member.applied.iter().any(is_wanted)) {
            return;
        }
        let message = group.wire.pop_front().expect("a message");
        group.deliver(message);
    }
}

/// Stops `removed` for good, and kills and restarts the others. Returns whether they elect a
/// leader.
fn survives_without(mut group: Group, removed: u64) -> bool {
    group.members.remove(&removed);
    group.wire.clear();
    group.members.values_mut().for_each(Member::kill_and_restart);
    group.run(200);
    group.leader().is_some()
}

#[test]
fn a_survivor_that_has_applied_the_removal_leads_alone_after_a_kill() {
    for is_async in WRITE_MODES {
        for removed in [1, 2] {
            let mut group = shrinking(removed, |config| config.async_storage_writes = is_async);
            deliver_until_applied(&mut group, removed, Entry::is_conf_change);
            assert!(survives_without(group, removed), "{removed} removed, async: {is_async}");
        }
    }
}

#[test]
fn a_program_that_ignores_must_sync_can_forget_the_removal() {
    let mut group = shrinking(2, |_| ());
    group[1].ignores_must_sync = true;
    group.settle();
    assert!(group[1].applied.iter().any(Entry::is_conf_change));
    assert!(!survives_without(group, 2));
}

/// Takes the next step of "A member that leaves" in the guide, on the current leader.
fn follow_the_guide(group: &mut Group, removed: u64, transition: Transition) {
    let Some(leader) = group.leader() else { return };
    let node = &mut group[leader].node;
    let members = node.status().membership.to_conf_state();
    // A refused or lost request is repeated in a later step.
    if leader == removed {
        _ = node.transfer_leader(id(3 - removed));
    } else if members.voters.contains(&removed) {
        _ = node.propose_conf_change(&many(transition, &format!("r{removed}")));
    } else if members.voters_outgoing.is_empty() {
        _ = node.propose("marker");
    } else if transition == Transition::JointExplicit {
        _ = node.propose_conf_change(&many(Transition::Auto, ""));
    }
}

/// Removes member 1 or 2 under lost messages, elections and kills. Returns when the guide allows
/// stopping it.
fn remove_under_faults(group: &mut Group, removed: u64, transition: Transition, seed: u64) {
    let mut state = seed;
    let mut random = |bound: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) % bound
    };
    let has_marker = |member: &Member| member.applied.iter().any(|entry| entry.data == "marker");
    for _ in 0..100_000 {
        let some = 1 + random(group.members.len() as u64);
        match random(100) {
            0..2 => group[some].kill_and_restart(),
            2..4 => _ = group[some].campaign(),
            4..8 => group.wire.clear(),
            8..20 => group[some].tick_times(1),
            20..30 => follow_the_guide(group, removed, transition),
            _ => group.wire.pop_front().into_iter().for_each(|message| group.deliver(message)),
        }
        group.collect();
        if group.members.iter().any(|(id, member)| *id != removed && has_marker(member)) {
            return;
        }
    }
    panic!("seed {seed}: the steps do not end");
}

#[test]
fn the_guides_steps_let_a_program_that_ignores_must_sync_stop_any_member() {
    for seed in 0..720 {
        let (size, removed, steps_down) = (2 + seed % 3, 1 + seed / 3 % 2, seed / 6 % 2 == 0);
        let transitions = [Transition::Auto, Transition::JointImplicit, Transition::JointExplicit];
        let mut group = Group::with(size, |config| config.step_down_on_removal = steps_down);
        group.members.values_mut().for_each(|member| member.ignores_must_sync = true);
        group.elect(1);
        remove_under_faults(&mut group, removed, transitions[(seed / 12 % 3) as usize], seed);
        // The three remaining members of four tolerate the loss of one.
        group.members.remove(&4);
        assert!(survives_without(group, removed), "seed {seed}");
    }
}
