//! A member remembers a removal that it has applied, so that the removed member can be stopped.

use raftcore::{Config, Entry, Index, Ready};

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

/// Follows "A member that leaves" of the guide, with a program that ignores `must_sync`.
#[test]
fn an_entry_after_the_removal_lets_any_program_stop_any_member() {
    for (size, removed) in (2..=4).flat_map(|size| [(size, 1), (size, 2)]) {
        for steps_down in [true, false] {
            let mut group = Group::with(size, |config| config.step_down_on_removal = steps_down);
            group.members.values_mut().for_each(|member| member.ignores_must_sync = true);
            group.elect(1);
            let remaining = 3 - removed;
            if !steps_down && removed == 1 {
                group[1].transfer_leader(id(remaining)).unwrap();
                group.settle();
            }
            group[remaining].propose_conf_change(&one(&format!("r{removed}"))).unwrap();
            group.settle();
            group.run_to_leader();
            group[remaining].propose("marker").unwrap();
            deliver_until_applied(&mut group, removed, |entry| entry.data == "marker");
            // Lose as many other members as the new membership tolerates.
            if size == 4 {
                group.members.remove(&4);
            }
            assert!(survives_without(group, removed), "{removed} of {size}, {steps_down}");
        }
    }
}
