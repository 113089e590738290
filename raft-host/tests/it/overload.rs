//! Overload: more commands than a state machine or a connection can handle.

use std::time::Duration;

use raftcore_host::ErrorKind;
use raftcore_host::engine::{Ask, CommandKind};

use crate::engines::{CALL_TIMEOUT, Call, Engines, TICK};
use crate::health::fill_disks;
use crate::pair::ELECTION_TIMEOUT;

/// Returns a group of three members, each of which can apply only 200 commands per second.
fn slow_group() -> Engines {
    let mut engines = Engines::founded(3);
    (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_millis(5)));
    engines
}

/// Returns three counts: the calls that succeeded, the calls that were not accepted, and all
/// remaining calls (pending or with another error).
pub(crate) fn outcomes(engines: &Engines, calls: &[Call]) -> [usize; 3] {
    let mut counts = [0; 3];
    for call in calls {
        match engines.answer(*call) {
            Some(Ok(_)) => counts[0] += 1,
            Some(Err(error)) if error.kind == ErrorKind::NotAccepted => counts[1] += 1,
            _ => counts[2] += 1,
        }
    }
    counts
}

#[test]
fn excess_commands_in_an_overload_are_refused_before_their_timeout_and_reads_continue() {
    for caller in [1, 2] {
        let mut engines = slow_group();
        let (term, mut calls) = (engines.status(1).term, Vec::new());
        for _ in 0..100 {
            calls.extend(engines.propose_many(caller, "x", 100));
            engines.run(TICK);
        }
        let read = engines.ask(3, Ask::read(Vec::new()));
        assert!(engines.run_until(|engines| engines.answer(read).is_some()) <= ELECTION_TIMEOUT);

        engines.run(CALL_TIMEOUT * 3 / 4 + ELECTION_TIMEOUT / 2);
        let [applied, _, unknown] = outcomes(&engines, &calls);
        assert_eq!((applied as u64, unknown), (engines.status(1).commands, 0));
        assert!(
            applied >= 4900,
            "only {applied} commands were applied, of the 5,000 that fit into 25 s"
        );
        assert_eq!(
            engines.status(1).term,
            term,
            "the leader should not change when all members are equally slow"
        );
    }
}

#[test]
fn a_queued_command_that_is_refused_without_a_majority_names_the_silent_hosts() {
    let mut engines = slow_group();
    let last = *engines.propose_many(1, "x", 20_000).last().unwrap();
    // The leader has not yet stepped down when the queue is refused.
    engines.run(CALL_TIMEOUT * 3 / 4 - ELECTION_TIMEOUT - TICK);
    (2..=3).for_each(|host| engines.stop(host));
    let error = engines.wait(last).unwrap_err();
    assert_eq!((error.kind, &error.silent[..]), (ErrorKind::NotAccepted, &[2, 3][..]), "{error}");
    assert!(error.to_string().contains("no majority responds"), "{error}");
}

#[test]
fn members_stay_ready_while_all_hosts_are_overloaded() {
    let (mut engines, mut calls) = (slow_group(), Vec::new());
    for tick in 0..200 {
        (1..=3).for_each(|host| calls.extend(engines.propose_many(host, "x", 30)));
        engines.run(TICK);
        // Do not check the first 40 ticks. At first, the hosts let too many commands into the log,
        // because they have not yet measured how slow the state machines are.
        assert!(tick < 40 || (1..=3).all(|host| engines.status(host).is_ready), "tick {tick}");
    }
    engines.run(CALL_TIMEOUT);
    assert_eq!(outcomes(&engines, &calls)[2], 0);
}

#[test]
fn a_burst_of_commands_that_can_be_applied_within_three_quarters_of_the_timeout_succeeds() {
    let mut engines = slow_group();
    let calls = engines.propose_many(2, "x", 2950);
    engines.run(CALL_TIMEOUT);
    assert_eq!(outcomes(&engines, &calls), [2950, 0, 0]);
}

#[test]
fn a_burst_that_begins_with_slow_commands_succeeds() {
    let mut engines = slow_group();
    let calls = engines.propose_many(1, "x", 20_000);
    engines.run(CALL_TIMEOUT / 2);
    (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_micros(10)));
    engines.run(2 * ELECTION_TIMEOUT);
    assert_eq!(outcomes(&engines, &calls), [20_000, 0, 0]);
}

#[test]
fn only_a_few_commands_enter_the_log_while_the_state_machine_hangs() {
    let mut engines = Engines::founded(1);
    engines.hang(1, true);
    for _ in 0..5 {
        engines.propose_many(1, "x", 1000);
        engines.run(CALL_TIMEOUT + TICK);
    }
    engines.hang(1, false);
    assert_eq!(engines.status(1).commands, 64);
}

#[test]
fn commands_that_cannot_be_committed_do_not_pile_up_in_the_log() {
    let mut engines = Engines::founded_with(2, 1, |options| options.snapshot_bytes = 1000);
    engines.hang(2, true);
    engines.write(1, &"x".repeat(2000));
    engines.run(ELECTION_TIMEOUT);
    for _ in 0..5 {
        engines.propose_many(1, "x", 1000);
        engines.run(2 * CALL_TIMEOUT);
    }
    engines.hang(2, false);
    engines.run(ELECTION_TIMEOUT);
    assert_eq!(engines.status(1).commands, 1 + 64);
}

#[test]
fn timed_out_commands_fill_a_followers_window_while_they_are_uncommitted() {
    let mut engines = Engines::founded_with(4, 1, |options| options.snapshot_bytes = 1000);
    [3, 4].into_iter().for_each(|host| engines.hang(host, true));
    engines.write(1, &"x".repeat(2000));
    engines.run(ELECTION_TIMEOUT);
    let uncommitted = engines.propose_many(2, "x", 64);
    engines.run(2 * CALL_TIMEOUT);
    assert_eq!(outcomes(&engines, &uncommitted), [0, 0, 64]);

    // The leader would refuse this command, so only the traffic shows whether it was forwarded.
    let (command, before) = ("y".repeat(10_000), engines.bytes_sent);
    let call = engines.propose(2, &command);
    engines.run(TICK);
    assert!(engines.bytes_sent - before < command.len());

    [3, 4].into_iter().for_each(|host| engines.hang(host, false));
    engines.wait(call).unwrap();
}

#[test]
fn a_slow_follower_takes_no_more_entries_and_catches_up_from_a_snapshot() {
    let mut engines = Engines::founded_with(3, 1, |options| options.snapshot_bytes = 100_000);
    engines.hang(3, true);
    let command = "x".repeat(10_000);
    for _ in 0..200 {
        // The state machine rejects the command, so the log grows while the state stays small.
        let call =
            engines.ask(1, Ask::Propose(CommandKind::Plain, format!("reject{command}").into()));
        assert!(engines.wait(call).is_err());
        engines.run(TICK);
    }
    let files = |host| engines.sides[&host].outside.metrics.log.segments;
    assert!(
        files(3) <= files(2) + 1,
        "the slow follower has {} log files, but a healthy member has {}",
        files(3),
        files(2)
    );
    assert!(engines.warnings(3).contains("the state machine is too slow"));
    engines.hang(3, false);
    engines.run_until(|engines| engines.status(3).commands == 200);
    assert!(engines.controls[&3].apply.passed() < 50);
}

#[test]
fn the_backlog_of_a_hanging_leader_does_not_delay_the_other_members() {
    let mut engines = Engines::founded_with(3, 1, |options| options.snapshot_bytes = 100_000);
    engines.hang(1, true);
    for _ in 0..50 {
        let call = engines.propose(2, &format!("reject{}", "x".repeat(20_000)));
        let took = engines.run_until(|engines| engines.answer(call).is_some());
        assert!(took <= 2 * TICK, "{took:?}");
        engines.run(TICK);
    }
    assert_ne!(engines.status(2).leader, Some(1));
}

#[test]
fn a_state_machine_that_hangs_does_not_fill_a_small_disk() {
    for hanging in [&[3][..], &[1, 2, 3]] {
        let mut engines = Engines::founded(3);
        (1..=3).for_each(|host| engines.disks[&host].set_capacity(Some(2 << 20)));
        hanging.iter().for_each(|host| engines.hang(*host, true));
        for _ in 0..200 {
            engines.propose(2, &format!("reject{}", "x".repeat(20_000)));
            engines.run(TICK);
            assert!(!engines.sides[&3].outside.metrics.is_space_short, "{hanging:?}");
        }
        assert!(!engines.sides[&1].outside.metrics.is_space_short, "{hanging:?}");
    }
}

#[test]
fn the_leader_names_the_cause_when_the_state_machines_of_its_followers_hang() {
    let mut engines = Engines::founded_with(3, 1, |options| options.snapshot_bytes = 10_000);
    [2, 3].into_iter().for_each(|host| engines.hang(host, true));
    engines.write(1, &format!("set:1:{}", "x".repeat(20_000)));
    engines.run(2 * ELECTION_TIMEOUT);
    let call = engines.propose(1, "a");
    let reason = engines.wait(call).unwrap_err().reason;
    assert!(reason.contains("too few voters accept entries"), "{reason}");
    // Further commands stay out of the log.
    let call = engines.propose(1, "b");
    assert_eq!(engines.wait(call).unwrap_err().kind, ErrorKind::NotAccepted);
    // So do those of a follower, although its own window is empty.
    let call = engines.propose(2, "c");
    assert_eq!(engines.wait(call).unwrap_err().kind, ErrorKind::NotAccepted);
}

#[test]
fn commands_that_cannot_be_committed_do_not_fill_a_small_disk() {
    let mut engines = Engines::founded(2);
    (1..=2).for_each(|host| engines.disks[&host].set_capacity(Some(2 << 20)));
    engines.hang(2, true);
    for _ in 0..200 {
        engines.propose(1, &format!("reject{}", "x".repeat(20_000)));
        engines.run(TICK);
        assert!(!engines.sides[&1].outside.metrics.is_space_short);
    }
}

#[test]
fn forwarded_commands_wait_while_the_connection_is_full() {
    let mut engines = Engines::founded_with(2, 3, |options| options.log.segment_bytes = 8 << 20);
    engines.sides.get_mut(&2).unwrap().outside.is_congested = true;
    let command =
        || Ask::Propose(CommandKind::Plain, format!("reject{}", "x".repeat(1 << 20)).into());
    let calls: Vec<Call> = (0..90).map(|n| engines.ask_in(n % 3 + 1, 2, command())).collect();
    engines.run(TICK);
    engines.sides.get_mut(&2).unwrap().outside.is_congested = false;
    for call in calls {
        assert_eq!(engines.wait(call).unwrap_err().kind, ErrorKind::Rejected);
    }
}

#[test]
fn a_burst_of_commands_succeeds_despite_a_high_fixed_cost_per_batch() {
    // Single commands before the burst shrink the window, and do not show that their cost is fixed.
    for (millis, singles) in [(90, 3), (150, 3), (300, 0), (300, 3), (400, 0), (800, 0), (800, 3)] {
        let mut engines = Engines::founded(3);
        (1..=3).for_each(|host| engines.set_batch_time(host, Duration::from_millis(millis)));
        (0..singles).for_each(|_| engines.write(2, "x"));
        // The burst begins while the state machine applies a batch of one command.
        engines.propose(2, "x");
        engines.run(TICK / 2);
        let calls = engines.propose_many(2, "x", 10_000);
        engines.run(CALL_TIMEOUT);
        assert_eq!(outcomes(&engines, &calls), [10_000, 0, 0], "{millis} ms, {singles} singles");
    }
}

#[test]
fn busy_group_accepts_commands_after_the_leaders_disk_full_reply_was_lost() {
    let mut engines = Engines::founded(3);
    let term = engines.status(1).term;
    // A host's window in bytes is a part of its log and its free space.
    engines.write(1, &format!("forget:{}", "x".repeat(200_000)));
    fill_disks(&mut engines, &[1, 3]);
    engines.run(3 * TICK);
    engines.hold(1, 2, true);
    let lost = engines.propose_many(2, "x", 64);
    engines.part([1, 2]);
    // The leader would repeat its refusal, but it remembers only the last 1,024.
    for _ in 0..17 {
        engines.hold(1, 3, true);
        (0..64).for_each(|_| _ = engines.propose(3, "x"));
        engines.hold(1, 3, false);
        engines.run(TICK);
    }
    engines.parted.clear();
    [1, 3].into_iter().for_each(|host| engines.fill_disk(host, false));
    // Commands proposed on host 3 keep every state machine busy.
    (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_millis(20)));
    let run_busy = |engines: &mut Engines, ticks| {
        for _ in 0..ticks {
            engines.propose_many(3, "x", 6);
            engines.run(TICK);
        }
    };
    run_busy(&mut engines, 250);
    assert_eq!(outcomes(&engines, &lost), [0, 0, 64], "the commands should have been lost");
    let calls = engines.propose_many(2, "y", 10);
    run_busy(&mut engines, 50);
    assert_eq!((outcomes(&engines, &calls), engines.status(1).term), ([10, 0, 0], term));
}

#[test]
fn a_leader_repeats_its_refusal_of_a_command_after_the_connection_breaks() {
    let mut engines = Engines::founded(3);
    fill_disks(&mut engines, &[1, 3]);
    engines.run(3 * TICK);
    engines.hold(1, 2, true);
    let call = engines.propose(2, "a");
    engines.run(2 * TICK);
    engines.part([1, 2]);
    [1, 3].into_iter().for_each(|host| engines.fill_disk(host, false));
    engines.run(2 * ELECTION_TIMEOUT);
    engines.parted.clear();
    engines.wait(call).unwrap();
    assert_eq!(engines.commands(2).matches('a').count(), 1);
}

/// Keeps eight calls pending on `host` for this time. Returns how many have succeeded.
fn import(engines: &mut Engines, host: u64, time: Duration, check: impl Fn(&Engines)) -> usize {
    let end = engines.now + time;
    let mut calls = Vec::new();
    while engines.now < end {
        let pending = outcomes(engines, &calls)[2] as u64;
        (pending..8).for_each(|_| calls.push(engines.propose(host, "forget:")));
        engines.run(TICK / 4);
        check(engines);
    }
    let [succeeded, refused, _] = outcomes(engines, &calls);
    assert_eq!(refused, 0);
    succeeded
}

#[test]
fn a_fast_member_does_not_outrun_the_majority() {
    for (fast, millis) in [(1, 30), (2, 30), (1, 5)] {
        let mut engines = Engines::founded(3);
        (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_millis(50)));
        engines.set_apply_time(fast, Duration::from_millis(millis));
        import(&mut engines, fast, 8 * ELECTION_TIMEOUT, |_| {});
        let is_ready = |engines: &Engines| assert!(engines.status(3).is_ready, "{millis} ms");
        let count = import(&mut engines, fast, 20 * ELECTION_TIMEOUT, is_ready);
        assert!((300..=430).contains(&count), "{count} of 400 with {millis} ms on host {fast}");
    }
}

#[test]
fn one_slow_follower_does_not_slow_the_majority() {
    let mut engines = slow_group();
    engines.set_apply_time(3, Duration::from_millis(500));
    let count = import(&mut engines, 2, 10 * ELECTION_TIMEOUT, |_| {});
    assert!(count >= 1500, "{count}");
}

#[test]
fn only_a_few_bytes_enter_the_log_while_the_state_machine_hangs() {
    let mut engines = Engines::founded(1);
    engines.disks[&1].set_capacity(Some(4 << 20));
    engines.write(1, &format!("forget:{}", "x".repeat(200_000)));
    engines.hang(1, true);
    engines.propose_many(1, &format!("forget:{}", "x".repeat(50_000)), 60);
    engines.run(CALL_TIMEOUT + TICK);
    engines.hang(1, false);
    assert_eq!(engines.status(1).commands, 1 + 3, "a thirty-second of the disk");
}

#[test]
fn changing_members_and_opening_a_session_do_not_wait_behind_the_queue() {
    for caller in [1, 2] {
        let mut engines = Engines::founded_with(3, 1, |it| it.max_waiting_bytes = 256 << 10);
        (1..=3).for_each(|host| engines.set_apply_time(host, Duration::from_millis(5)));
        engines.propose_many(caller, "x", 10_000);
        engines.run(ELECTION_TIMEOUT);
        let calls = engines.propose_many(caller, "x", 1000);
        assert!(outcomes(&engines, &calls)[1] > 0, "the queue should be full");
        let began = engines.now;
        let session = engines.ask(caller, Ask::Propose(CommandKind::OpenSession, Vec::new()));
        engines.add_member(caller, 4);
        engines.wait(session).unwrap();
        assert!(engines.now - began <= ELECTION_TIMEOUT, "{:?}", engines.now - began);
    }
}

#[test]
fn the_commands_of_a_host_keep_their_order_when_the_leader_is_cut_off() {
    let mut engines = Engines::founded(3);
    let mut calls = Vec::new();
    for number in 0..50 {
        if number == 5 {
            [2, 3].into_iter().for_each(|host| engines.hold(1, host, true));
            [2, 3].into_iter().for_each(|host| engines.hold(host, 1, true));
        }
        calls.push(engines.propose(3, &number.to_string()));
        engines.run(TICK);
    }
    assert_eq!(outcomes(&engines, &calls), [50, 0, 0]);
    let in_order: Vec<_> = (0..50).map(|number| number.to_string()).collect();
    assert_eq!(engines.commands(3), in_order.join(" "));
}

#[test]
fn a_new_command_waits_for_one_that_the_old_leader_has_lost() {
    let mut engines = Engines::founded(3);
    // Host 2 learns of the new leader, but cannot yet see that its command is lost.
    engines.hang(2, true);
    engines.write(1, "a");
    engines.hold(2, 1, true);
    let lost = engines.propose(2, "b");
    engines.run(TICK);
    [2, 3].into_iter().for_each(|host| engines.part([1, host]));
    engines.run_until(|engines| engines.status(2).leader.is_some_and(|leader| leader != 1));
    let new = engines.propose(2, "c");
    engines.run(TICK);
    engines.hang(2, false);
    [lost, new].into_iter().for_each(|call| drop(engines.wait(call).unwrap()));
    assert_eq!(engines.commands(2), "a b c");
}
