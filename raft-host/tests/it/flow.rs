//! Flow control must not hurt a healthy group: neither distance, nor a slow command in the past,
//! nor a leader that accepts nothing for a while.

use std::time::Duration;

use raftcore_host::ErrorKind;
use raftcore_host::engine::Ask;

use crate::engines::{CALL_TIMEOUT, Engines, TICK};
use crate::health::fill_disks;
use crate::overload::outcomes;
use crate::pair::ELECTION_TIMEOUT;

/// The time that bytes take between the hosts of `distant_group`.
const DELAY: Duration = TICK.saturating_mul(2);

/// Returns a group that applies 50 commands a second, and whose bytes move only in `pass_delay`.
fn distant_group() -> Engines {
    let mut engines = Engines::founded(3);
    (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_millis(20)));
    engines.write(2, "forget:");
    engines.hold_all();
    engines
}

fn pass_delay(engines: &mut Engines) {
    engines.pass_one_round();
    engines.run(DELAY - TICK);
}

#[test]
fn a_distant_follower_answers_a_load_that_its_state_machine_can_apply() {
    let (mut engines, mut calls) = (distant_group(), Vec::new());
    for _ in 0..200 {
        calls.extend(engines.propose_many(2, "forget:", 8));
        pass_delay(&mut engines);
    }
    (0..10).for_each(|_| pass_delay(&mut engines));
    assert_eq!(outcomes(&engines, &calls), [1600, 0, 0]);
}

#[test]
fn a_burst_on_a_distant_follower_keeps_the_state_machine_busy() {
    let mut engines = distant_group();
    // Ten seconds of work, and three for the first round trips and the last.
    let calls = engines.propose_many(2, "forget:", 500);
    (0..65).for_each(|_| pass_delay(&mut engines));
    assert_eq!(outcomes(&engines, &calls), [500, 0, 0]);
}

#[test]
fn a_distant_follower_replicates_a_slow_command_while_it_applies_the_last_one() {
    for millis in [213, 311, 407, 613] {
        let mut engines = distant_group();
        (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_millis(millis)));
        // Ten seconds of work. What still waits after fifteen is refused.
        let calls = engines.propose_many(2, "forget:", 10_000 / millis);
        (0..200).for_each(|_| engines.pass_one_round());
        assert_eq!(outcomes(&engines, &calls), [calls.len(), 0, 0], "{millis} ms");
    }
}

/// Keeps `callers` commands that take `millis` pending on each of `hosts` in a distant group, and
/// one read. Returns how many commands succeed in 30 s, and the longest wait of a read in the
/// second half of that time.
fn call_in_a_loop(hosts: &[u64], callers: usize, millis: u64) -> (usize, Duration) {
    let mut engines = distant_group();
    (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_millis(millis)));
    let mut calls = vec![Vec::new(); hosts.len()];
    let mut read = engines.ask(2, Ask::read(Vec::new()));
    let (mut asked, mut read_time) = (engines.now, Duration::ZERO);
    for round in 0..300 {
        for (host, calls) in hosts.iter().zip(&mut calls) {
            let pending = outcomes(&engines, calls)[2];
            (pending..callers).for_each(|_| calls.push(engines.propose(*host, "forget:")));
        }
        engines.pass_one_round();
        if round >= 150 {
            read_time = read_time.max(engines.now - asked);
        }
        if let Some(answer) = engines.answer(read) {
            assert!(answer.is_ok(), "{answer:?}");
            (read, asked) = (engines.ask(2, Ask::read(Vec::new())), engines.now);
        }
    }
    (outcomes(&engines, &calls.concat())[0], read_time)
}

#[test]
fn two_callers_keep_a_distant_state_machine_busy_with_slow_commands() {
    // The state machine has time for 73.
    let (succeeded, _) = call_in_a_loop(&[2], 2, 407);
    assert!(succeeded >= 66, "{succeeded}");
}

#[test]
fn a_read_waits_for_one_slow_command_of_each_distant_host() {
    for hosts in [&[2][..], &[2, 3], &[1, 2, 3]] {
        let (succeeded, read_time) = call_in_a_loop(hosts, 2, 907);
        assert!(succeeded >= 24, "{hosts:?}: {succeeded}");
        let commands = Duration::from_millis(907) * hosts.len() as u32;
        assert!(read_time < commands + 4 * TICK, "{hosts:?}: {read_time:?}");
    }
}

#[test]
fn a_distant_member_that_is_faster_than_the_majority_keeps_it_ready() {
    for millis in [21, 53, 103] {
        let (mut engines, mut calls) = (distant_group(), Vec::new());
        // With more, the ticks would drift to the end of a round, and be on time from there on.
        engines.lateness = Duration::from_micros(50);
        let time = Duration::from_millis(millis);
        (1..=3)
            .for_each(|host| engines.set_apply_time(host, if host == 2 { time / 3 } else { time }));
        for round in 0..300 {
            let pending = outcomes(&engines, &calls)[2] as u64;
            if pending < 60 {
                calls.extend(engines.propose_many(2, "forget:", 60 - pending));
            }
            engines.pass_one_round();
            assert!(round < 100 || engines.status(3).is_ready, "{millis} ms, round {round}");
        }
        let [succeeded, refused, _] = outcomes(&engines, &calls);
        assert!(refused == 0 && succeeded as u64 * millis > 24_000, "{millis} ms: {succeeded}");
    }
}

#[test]
fn the_fastest_member_is_not_throttled_once_a_slow_command_has_passed() {
    let mut engines = Engines::founded(3);
    for time in [ELECTION_TIMEOUT / 2, Duration::from_millis(8)] {
        (2..=3).for_each(|host| engines.set_apply_time(host, time));
        engines.write(1, "forget:");
        engines.run(ELECTION_TIMEOUT);
    }
    for _ in 0..3 {
        engines.write(1, "forget:");
        engines.run(3 * TICK);
        let began = engines.now;
        (0..10).for_each(|_| engines.write(1, "forget:"));
        assert_eq!(engines.now, began);
        engines.run(3 * TICK);
    }
}

#[test]
fn a_burst_on_the_fastest_member_succeeds_if_the_majority_has_a_high_fixed_cost() {
    for millis in [150, 300, 450] {
        let mut engines = Engines::founded(3);
        (2..=3).for_each(|host| engines.set_batch_time(host, Duration::from_millis(millis)));
        for _ in 0..20 {
            engines.write(1, "forget:");
            engines.run(Duration::from_millis(millis));
        }
        let calls = engines.propose_many(1, "forget:", 2000);
        engines.run(CALL_TIMEOUT);
        assert_eq!(outcomes(&engines, &calls), [2000, 0, 0], "{millis} ms");
    }
}

/// Makes two calls on host 2: one while the leader accepts nothing, and one just after that, before
/// host 2 has heard from the leader again. Both must succeed, and in order.
fn call_around_the_end_of(obstacle: impl Fn(&mut Engines)) {
    // The obstacle lasts about an election timeout. One of these spans covers its end.
    for ticks in 4..12 {
        let mut engines = Engines::founded(3);
        obstacle(&mut engines);
        engines.run(TICK * ticks);
        engines.hold(1, 2, true);
        let first = engines.propose(2, "a");
        engines.run(4 * TICK);
        let second = engines.propose(2, "b");
        engines.hold(1, 2, false);
        for call in [first, second] {
            engines.wait(call).unwrap();
        }
        assert!(engines.commands(2).ends_with("a b"), "after {ticks} ticks");
    }
}

#[test]
fn forwarded_commands_succeed_in_order_when_a_transfer_is_given_up() {
    call_around_the_end_of(|engines| {
        engines.write(1, "x");
        engines.hold(1, 3, true);
        engines.ask(1, Ask::Transfer(3));
    });
}

#[test]
fn forwarded_commands_succeed_in_order_when_the_leaders_disk_has_space_again() {
    call_around_the_end_of(|engines| {
        fill_disks(engines, &[1]);
        engines.fill_disk(1, false);
    });
}

/// Returns the reason why the last command of a burst on host 1 is refused. `meanwhile` runs after
/// the calls are made.
fn refusal_of_burst(millis: u64, count: u64, meanwhile: impl Fn(&mut Engines)) -> String {
    let mut engines = Engines::founded(3);
    (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_millis(millis)));
    let calls = engines.propose_many(1, "forget:", count);
    meanwhile(&mut engines);
    let error = engines.wait(*calls.last().unwrap()).unwrap_err();
    assert_eq!(error.kind, ErrorKind::NotAccepted);
    error.reason
}

#[test]
fn an_error_names_an_overload_if_there_is_one() {
    for millis in [10, 30, 60] {
        let reason = refusal_of_burst(millis, 2000, |_| {});
        assert!(reason.contains("commands arrive faster"), "{millis} ms: {reason}");
    }
}

#[test]
fn an_error_does_not_blame_the_load_for_a_time_without_a_leader() {
    // The group could apply these commands in a quarter of their timeout.
    let reason = refusal_of_burst(20, 250, |engines| {
        (2..=3).for_each(|host| engines.part([1, host]));
        engines.run(CALL_TIMEOUT * 3 / 5);
        engines.parted.clear();
    });
    assert!(reason.contains("for a leader or for earlier commands"), "{reason}");
}

#[test]
fn an_error_does_not_blame_the_load_for_a_transfer() {
    let mut engines = Engines::founded(3);
    engines.write(1, "x");
    engines.hold(1, 3, true);
    engines.ask(1, Ask::Transfer(3));
    let calls = engines.propose_within(ELECTION_TIMEOUT, 1, "x", 100);
    let reason = engines.wait(calls[0]).unwrap_err().reason;
    assert!(reason.contains("for a leader or for earlier commands"), "{reason}");
}

#[test]
fn one_late_commit_in_the_past_lets_no_more_commands_into_the_log() {
    let mut engines = Engines::founded(3);
    engines.write(2, "forget:");
    engines.hold(2, 1, true);
    let late = engines.propose(2, "forget:");
    engines.run(9 * TICK);
    engines.hold(2, 1, false);
    engines.wait(late).unwrap();
    engines.run(2 * TICK);
    engines.hang(2, true);
    engines.propose_many(2, "forget:", 2000);
    engines.run(CALL_TIMEOUT);
    assert_eq!(engines.status(1).commands, 2 + 64);
}

#[test]
fn a_stalled_link_does_not_count_twice_against_a_queued_command() {
    let mut engines = Engines::founded(3);
    (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_millis(1)));
    engines.hold(2, 1, true);
    let calls = engines.propose_within(2 * ELECTION_TIMEOUT, 2, "forget:", 300);
    engines.run(9 * TICK);
    engines.hold(2, 1, false);
    engines.run(2 * ELECTION_TIMEOUT);
    assert_eq!(outcomes(&engines, &calls), [300, 0, 0]);
}
