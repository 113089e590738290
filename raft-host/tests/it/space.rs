//! Tests of disk space, in virtual time and with one volume per host. They check that hosts free
//! disk space, and that the minimum disk size in the user guide is enough.

use std::sync::Arc;

use raftcore_host::engine::{Ask, CommandKind, Job, Reader};
use raftcore_host::{Answer, ErrorKind, Health, Options};
use raftcore_log::{Disk, SimDisk};

use crate::engines::{Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::Probe;

const KIB: u64 = 1024;
const FILE: u64 = 32 * KIB;
const ROW: u64 = 4 * KIB;
/// The total size of the state of all groups, in bytes.
const STATE: u64 = 100 * ROW;
/// The minimum disk size according to the user guide, in bytes.
const VOLUME: u64 = 3 * STATE + FILE + 6 * FILE;

fn small_files(options: &mut Options) {
    (options.log.segment_bytes, options.log.reserve_bytes) = (FILE, FILE);
}

fn frequent_snapshots(options: &mut Options) {
    small_files(options);
    options.snapshot_bytes = 128 * KIB;
}

/// A cluster with a write load that overwrites the rows of some groups in rotation, so that the
/// size of the state stays constant.
struct Load {
    engines: Engines,
    groups: u64,
    writes: u64,
    /// The peak disk usage of host 1.
    peak: u64,
}

impl Load {
    fn new(hosts: u64, groups: u64, change: fn(&mut Options)) -> Self {
        Self { engines: Engines::founded_with(hosts, groups, change), groups, writes: 0, peak: 0 }
    }

    fn disk(&self, host: u64) -> &SimDisk {
        &self.engines.disks[&host]
    }

    fn try_write(&mut self) -> Answer {
        let row = self.writes % (STATE / ROW);
        self.try_set(1 + row % self.groups, row)
    }

    fn try_set(&mut self, group: u64, row: u64) -> Answer {
        self.writes += 1;
        let command = format!("set:{row}:{}", "x".repeat(ROW as usize - 8));
        let ask = Ask::Propose(CommandKind::Plain, command.into());
        let call = self.engines.ask_in(group, 1, ask);
        let answer = self.engines.wait(call);
        self.peak = self.peak.max(self.disk(1).used());
        self.engines.run(TICK / 10);
        answer
    }

    /// Overwrites the whole state `times` times. Panics if a command fails.
    #[track_caller]
    fn write(&mut self, times: u64) {
        for _ in 0..times * STATE / ROW {
            if let Err(error) = self.try_write() {
                panic!("write {}: {error}\n{:#?}", self.writes, self.warnings(1));
            }
        }
    }

    /// Fills group 1 with `STATE` bytes of rows, and stores that state in a snapshot.
    fn fill_first_group(&mut self) {
        (0..STATE / ROW).for_each(|row| drop(self.try_set(1, row).unwrap()));
        let snapshot = self.engines.ask(1, Ask::Snapshot);
        self.engines.wait(snapshot).unwrap();
    }

    /// Repeatedly overwrites one row of group 2, until `bytes` bytes have been written to the log.
    /// Panics if a command is refused.
    fn write_to_second_group(&mut self, bytes: u64) {
        (0..bytes / ROW).for_each(|_| drop(self.try_set(2, 0).unwrap()));
    }

    /// Returns, without running it, the first background job of `host` whose name contains `name`.
    /// Runs the earlier jobs in order. The caller must have paused the host's jobs with
    /// `Engines::hang`; this function resumes them.
    fn take_job(&mut self, host: u64, name: &str) -> Job {
        let job = loop {
            let side = self.engines.sides.get_mut(&host).unwrap();
            match side.outside.jobs.remove(0) {
                job if format!("{job:?}").contains(name) => break job,
                job => side.engine.on_done(job.run()),
            }
            self.engines.run(TICK);
        };
        self.engines.hang(host, false);
        job
    }

    fn warnings(&self, host: u64) -> Vec<String> {
        let events = self.engines.sides[&host].outside.events.iter();
        let warnings = events.filter(|it| matches!(it, raftcore_host::Event::Warning { .. }));
        warnings.map(ToString::to_string).collect()
    }

    fn count_warnings(&self, host: u64, text: &str) -> usize {
        self.warnings(host).iter().filter(|line| line.contains(text)).count()
    }

    fn snapshot_files(&self, host: u64) -> usize {
        self.disk(host).list().unwrap().iter().filter(|name| name.ends_with(".snapshot")).count()
    }

    #[track_caller]
    fn wait_until_current(&mut self, host: u64) {
        let applied = |engines: &Engines, host| {
            let groups = engines.sides[&host].outside.metrics.groups.iter();
            groups.map(|status| status.applied).collect::<Vec<_>>()
        };
        self.engines.run(TICK);
        self.engines.run_until(|engines| applied(engines, host) == applied(engines, 1));
    }

    /// Simulates another program that leaves only `bytes` free on the disk of host 1.
    fn leave_free(&mut self, bytes: u64) {
        // The second round takes what the compaction after the first one has freed.
        for _ in 0..2 {
            self.disk(1).set_capacity(Some(self.disk(1).used() + bytes));
            self.engines.run(ELECTION_TIMEOUT);
        }
    }

    /// Simulates another program filling the disk of host 1, and writes until the host refuses
    /// commands.
    fn fill_from_outside(&mut self) {
        self.disk(1).set_capacity(Some(self.disk(1).used()));
        let refusal = (0..1000)
            .find_map(|_| self.try_write().err())
            .expect("a write should be refused, because the disk is full");
        assert_eq!(refusal.kind, ErrorKind::NotAccepted, "{refusal}");
    }
}

#[test]
fn a_disk_of_the_documented_minimum_size_accepts_every_command() {
    for groups in [1, 2, 10] {
        // `small_files` keeps the default snapshot interval. That is the harder case, because the
        // log written during one full interval would not fit on the disk.
        for change in [small_files, frequent_snapshots] {
            let mut load = Load::new(3, groups, change);
            (1..=3).for_each(|host| load.disk(host).set_capacity(Some(VOLUME)));
            load.write(8);
            for host in 1..=3 {
                load.wait_until_current(host);
                assert_eq!(load.count_warnings(host, "disk"), 0, "{:#?}", load.warnings(host));
            }
        }
    }
}

#[test]
fn a_follower_on_a_small_volume_catches_up_from_a_log_larger_than_that_volume() {
    for groups in [1, 10] {
        let mut load = Load::new(3, groups, small_files);
        load.disk(3).set_capacity(Some(VOLUME));
        load.engines.stop(3);
        load.write(6);
        load.engines.start(3);
        load.wait_until_current(3);
    }
}

#[test]
fn a_follower_on_a_small_volume_catches_up_from_snapshots() {
    for groups in [1, 10] {
        let mut load = Load::new(3, groups, frequent_snapshots);
        load.disk(3).set_capacity(Some(VOLUME));
        load.write(3);
        load.engines.stop(3);
        load.write(5);
        load.engines.start(3);
        load.wait_until_current(3);
        load.engines.run(ELECTION_TIMEOUT);
        assert_eq!(load.snapshot_files(3), groups as usize);
    }
}

#[test]
fn a_follower_with_the_documented_extra_disk_space_catches_up_under_load() {
    // `written` is how many times the whole state is overwritten while host 3 restores its
    // snapshot. The load overwrites the state once per election timeout.
    for written in [1, 3] {
        let mut load = Load::new(3, 1, frequent_snapshots);
        (1..=3).for_each(|host| load.disk(host).set_capacity(Some(VOLUME + 8 * written * STATE)));
        load.engines.stop(3);
        load.write(4);
        load.engines.start(3);
        load.engines.set_restore_time(3, ELECTION_TIMEOUT * written as u32);
        load.write(written + 4);
        assert!(load.engines.status(3).is_ready, "{written}: {:#?}", load.warnings(3));
        assert_eq!(load.engines.controls[&3].restore.passed(), 1);
        assert_eq!(load.count_warnings(3, "disk"), 0, "{:#?}", load.warnings(3));
    }
}

#[test]
fn a_follower_still_has_room_for_a_snapshot_after_its_state_machine_hung() {
    let mut load = Load::new(3, 1, small_files);
    load.disk(3).set_capacity(Some(VOLUME));
    load.write(2);
    load.engines.hang(3, true);
    load.write(5);
    load.engines.hang(3, false);
    load.wait_until_current(3);
    assert_eq!(load.count_warnings(3, "no snapshot was made"), 0, "{:#?}", load.warnings(3));
}

/// Returns a cluster in which the leader is sending host 3 a snapshot, and host 3 accepts none of
/// the chunks.
fn loading_member() -> Load {
    let mut load = Load::new(3, 1, frequent_snapshots);
    load.engines.stop(3);
    load.write(4);
    load.engines.start(3);
    load.engines.hang(3, true);
    load.engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!(load.snapshot_files(3), 1);
    load
}

#[test]
fn leaders_disk_does_not_fill_up_while_a_member_is_loading_a_snapshot() {
    let mut load = loading_member();
    load.disk(1).set_capacity(Some(VOLUME.max(load.disk(1).used())));
    load.write(8);
    assert_eq!(load.count_warnings(1, "disk"), 0, "{:#?}", load.warnings(1));
    load.engines.hang(3, false);
    load.wait_until_current(3);
    load.engines.run(ELECTION_TIMEOUT);
    assert_eq!(load.snapshot_files(3), 1);
}

#[test]
fn a_leader_with_a_full_disk_aborts_the_transfer_of_an_outdated_snapshot() {
    let mut load = loading_member();
    load.write(3);
    load.engines.fill_disk(1, true);
    load.engines.propose(1, &"x".repeat(3 * FILE as usize));
    load.engines.run(3 * TICK);
    let warning = "a snapshot did not reach host 3: the disk of this host is full";
    assert!(load.count_warnings(1, warning) > 0, "{:#?}", load.warnings(1));
}

#[test]
fn a_host_with_a_full_disk_deletes_a_partial_snapshot_whose_sender_is_down() {
    let mut load = Load::new(3, 2, |options| {
        frequent_snapshots(options);
        // Throttle the snapshot transfer, so that only the first of its two chunks arrives.
        options.snapshot_bytes_per_second = KIB;
    });
    load.engines.stop(3);
    let rows = 3 * STATE / ROW;
    (0..4 * rows).for_each(|row| drop(load.try_set(1, row % rows).unwrap()));
    load.engines.start(3);
    load.engines.run(5 * ELECTION_TIMEOUT);
    load.engines.ask(2, Ask::CloseGroup { deletes: false });
    load.engines.stop(1);
    load.engines.run(3 * ELECTION_TIMEOUT);
    let before = load.disk(3).used();
    assert!(
        before > 2 * STATE,
        "the partial snapshot should be kept, because its sender may return"
    );
    load.engines.fill_disk(3, true);
    let command = vec![b'x'; 3 * FILE as usize];
    load.engines.ask_in(2, 3, Ask::Propose(CommandKind::Plain, command));
    load.engines.run(3 * TICK);
    assert!(load.disk(3).used() < STATE, "{} of {before} bytes", load.disk(3).used());
}

#[test]
fn a_disk_of_the_documented_size_is_enough_even_with_the_log_of_a_closed_group() {
    for logged in [STATE / 4, STATE, 2 * STATE] {
        let mut load = Load::new(1, 2, small_files);
        // Alternate between the groups, so that their entries share the log files.
        for row in 0..logged / ROW {
            load.try_set(2, 0).unwrap();
            load.try_set(1, row % (STATE / ROW)).unwrap();
        }
        let close = load.engines.ask(1, Ask::CloseGroup { deletes: false });
        load.engines.wait(close).unwrap();
        load.disk(1).set_capacity(Some(VOLUME + 3 * logged));
        (0..10 * STATE / ROW).for_each(|row| drop(load.try_set(2, row % (STATE / ROW)).unwrap()));
        assert_eq!(load.count_warnings(1, "disk"), 0, "{:#?}", load.warnings(1));
    }
}

#[test]
fn a_closed_group_drops_the_log_that_its_snapshot_covers() {
    let mut load = Load::new(1, 2, small_files);
    (0..4 * STATE / ROW).for_each(|_| drop(load.try_set(1, 0).unwrap()));
    for kind in [Ask::Snapshot, Ask::CloseGroup { deletes: false }] {
        let call = load.engines.ask(1, kind);
        load.engines.wait(call).unwrap();
    }
    assert!(load.disk(1).used() > 4 * STATE);
    load.engines.fill_disk(1, true);
    load.write_to_second_group(STATE);
    assert!(load.disk(1).used() < 2 * STATE, "{} bytes", load.disk(1).used());
}

#[test]
fn the_leader_stops_keeping_entries_for_a_member_that_stalls_after_a_snapshot() {
    let mut load = loading_member();
    load.engines.hang(3, false);
    load.wait_until_current(3);
    // Stall host 3 by filling its disk. Its lack of progress alone must make the leader stop
    // keeping log entries for it. A hanging state machine would test a different rule: the leader
    // also stops keeping entries for a member that reports a backlog of unapplied entries.
    load.engines.fill_disk(3, true);
    load.write(15);
    assert!(load.disk(1).used() < 5 * STATE, "{} bytes", load.disk(1).used());
}

#[test]
fn a_local_snapshot_superseded_by_the_leaders_snapshot_is_deleted() {
    let mut load = Load::new(3, 1, frequent_snapshots);
    load.engines.hang(3, true);
    load.write(1);
    let save = load.take_job(3, "save");
    load.engines.hold(1, 3, true);
    load.write(4);
    load.engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!(load.snapshot_files(3), 1, "the leader's snapshot should have arrived");
    load.engines.sides.get_mut(&3).unwrap().engine.on_done(save.run());
    load.wait_until_current(3);
    assert_eq!(load.snapshot_files(3), 1);
}

#[test]
fn a_snapshot_transfer_aborted_during_its_last_chunk_leaves_no_file() {
    let mut load = loading_member();
    let last_chunk = load.take_job(3, "WriteChunk");
    (1..=2).for_each(|host| load.engines.stop(host));
    load.engines.run(15 * ELECTION_TIMEOUT);
    load.engines.sides.get_mut(&3).unwrap().engine.on_done(last_chunk.run());
    load.engines.run(TICK);
    assert_eq!(load.snapshot_files(3), 0);
}

#[test]
fn a_state_that_is_too_large_for_another_snapshot_does_not_stop_other_groups() {
    let mut load = Load::new(1, 2, frequent_snapshots);
    load.fill_first_group();
    // A snapshot compacts the log only up to the previous snapshot. So write one more command and
    // take a second snapshot, to drop the entries that group 1's first snapshot covers.
    load.engines.write(1, "x");
    load.engines.ask(1, Ask::Snapshot);
    load.write_to_second_group(FILE);
    load.disk(1).set_capacity(Some(2 * STATE - FILE));
    load.write_to_second_group(3 * STATE);
}

#[test]
fn a_snapshot_that_can_never_fit_does_not_force_snapshots_of_other_groups() {
    let mut load = Load::new(3, 2, frequent_snapshots);
    load.engines.stop(3);
    (0..4).for_each(|_| load.fill_first_group());
    load.disk(3).set_capacity(Some(load.disk(3).used() + STATE / 2));
    load.engines.start(3);
    for _ in 0..10 {
        load.write_to_second_group(ROW);
        load.engines.run(ELECTION_TIMEOUT / 2);
    }
    assert!(load.count_warnings(3, "no room for a snapshot") > 0);
    let groups = &load.engines.sides[&1].outside.metrics.groups;
    let health = [0, 1].map(|group| groups[group].members[2].health.unwrap());
    assert_eq!(health, [Health::DiskFull, Health::Healthy]);
    let events = &load.engines.sides[&3].outside.events;
    let made = events.iter().filter(|event| event.to_string().contains("made,")).count();
    assert!(
        made <= 2,
        "too many snapshots ({made}) were made for a log of little more than one file"
    );
    load.disk(3).set_capacity(None);
    load.wait_until_current(3);
}

#[test]
fn a_hanging_snapshot_save_does_not_keep_another_group_from_freeing_disk_space() {
    let mut load = Load::new(1, 2, |options| {
        (options.log.segment_bytes, options.log.reserve_bytes) = (FILE, 4 * FILE);
    });
    load.disk(1).set_capacity(Some(VOLUME + 3 * FILE));
    load.fill_first_group();
    load.engines.write(1, "x");
    load.engines.run(ELECTION_TIMEOUT);
    load.engines.hang(1, true);
    load.engines.ask(1, Ask::Snapshot);
    load.engines.run(2 * TICK);
    let _never_returns = load.take_job(1, "save");
    load.write_to_second_group(6 * STATE);
}

#[test]
fn a_host_with_a_full_disk_drops_the_log_that_its_snapshot_covers() {
    let mut load = Load::new(1, 1, |options| {
        small_files(options);
        options.snapshot_bytes = 2 * STATE;
    });
    load.write(5);
    load.disk(1).set_capacity(Some(load.disk(1).used()));
    load.write(5);
}

#[test]
fn a_restart_on_a_full_disk_drops_the_log_that_its_snapshot_covers() {
    let mut load = Load::new(1, 1, |options| {
        small_files(options);
        options.snapshot_bytes = 2 * STATE;
    });
    load.write(5);
    load.engines.stop(1);
    load.disk(1).set_capacity(Some(load.disk(1).used()));
    load.engines.start(1);
    load.engines.run(5 * ELECTION_TIMEOUT);
    load.write(5);
}

#[test]
fn a_disk_that_stays_full_causes_no_false_reports_of_free_space_or_stuck_timers() {
    let mut load = Load::new(1, 1, frequent_snapshots);
    load.engines.write(1, "timer:3000");
    load.fill_from_outside();
    load.engines.run(30 * ELECTION_TIMEOUT);
    assert_eq!(load.count_warnings(1, "has space again"), 0, "{:#?}", load.warnings(1));
    assert_eq!(load.count_warnings(1, "deadline"), 0, "{:#?}", load.warnings(1));
    load.disk(1).set_capacity(None);
    load.engines.run(4 * ELECTION_TIMEOUT);
    assert!(load.engines.commands(1).contains("fired"));
}

#[test]
fn a_disk_that_has_space_only_for_a_moment_still_counts_as_full() {
    // The log looks for space once in an election timeout, so try each tick of that period.
    for ticks in 0..10 {
        let mut load = Load::new(1, 1, small_files);
        load.fill_from_outside();
        load.engines.run(ticks * TICK);
        load.disk(1).set_capacity(None);
        load.engines.run(TICK + ELECTION_TIMEOUT / 2);
        assert_eq!(load.count_warnings(1, "has space again"), 0);
        load.engines.run(if ticks == 0 { ELECTION_TIMEOUT } else { ELECTION_TIMEOUT * 3 / 2 });
        assert_eq!(load.count_warnings(1, "has space again"), 1);
    }
}

#[test]
fn a_failed_snapshot_is_retried_soon_after_the_disk_has_space_again() {
    let mut load = Load::new(1, 1, |options| {
        small_files(options);
        options.timeout = 100 * ELECTION_TIMEOUT;
    });
    load.fill_from_outside();
    load.engines.run(5 * ELECTION_TIMEOUT);
    assert!(load.count_warnings(1, "no snapshot was made") > 0);
    assert_eq!(load.snapshot_files(1), 0);
    load.disk(1).set_capacity(None);
    load.engines.run(6 * ELECTION_TIMEOUT);
    assert_eq!(load.snapshot_files(1), 1);
}

#[test]
fn a_command_larger_than_the_reserved_space_makes_the_host_report_a_full_disk() {
    let mut load = Load::new(1, 1, small_files);
    load.disk(1).set_capacity(Some(load.disk(1).used()));
    let call = load.engines.propose(1, &"x".repeat(3 * FILE as usize));
    load.engines.run(3 * TICK);
    assert!(load.engines.sides[&1].outside.metrics.is_space_short);
    load.disk(1).set_capacity(None);
    load.engines.wait(call).unwrap();
}

#[test]
fn the_log_size_of_many_groups_is_bounded_by_their_state_size() {
    let mut load = Load::new(1, 50, |options| {
        small_files(options);
        options.snapshot_bytes = STATE;
    });
    load.write(30);
    assert!(load.peak < 8 * STATE, "{} bytes", load.peak);
}

#[test]
fn disk_usage_stays_bounded_when_many_groups_are_busy_one_after_another() {
    let mut load = Load::new(1, 30, frequent_snapshots);
    let command = format!("set:0:{}", "x".repeat(ROW as usize));
    for group in (1..=30).flat_map(|group| [group; 34]) {
        let ask = Ask::Propose(CommandKind::Plain, command.clone().into());
        let call = load.engines.ask_in(group, 1, ask);
        load.engines.wait(call).unwrap();
    }
    assert!(load.disk(1).used() < 8 * 128 * KIB, "{} bytes", load.disk(1).used());
}

#[test]
fn other_groups_progress_while_hung_state_machines_hold_the_whole_memory_budget() {
    let mut engines = Engines::founded_with(2, 4, |options| options.log.memory_bytes = 16 * KIB);
    let large = || Ask::Propose(CommandKind::Plain, vec![b'x'; 20_000]);
    engines.hang(2, true);
    for group in 2..=4 {
        let call = engines.ask_in(group, 1, large());
        engines.wait(call).unwrap();
    }
    // Take away host 2's queued background jobs, to simulate state machine calls that never return.
    let hung = std::mem::take(&mut engines.sides.get_mut(&2).unwrap().outside.jobs);
    assert_eq!(
        hung.len(),
        2,
        "expected two hung jobs: one uses up the memory budget, and one more is allowed to \
         exceed it"
    );
    engines.hang(2, false);
    for _ in 0..3 {
        let call = engines.ask(2, large());
        engines.wait(call).unwrap();
    }
}

#[test]
fn continuous_reads_do_not_keep_a_group_from_loading_committed_entries() {
    let mut engines = Engines::founded_with(1, 2, |options| options.log.memory_bytes = 16 * KIB);
    let large = || Ask::Propose(CommandKind::Plain, vec![b'x'; 20_000]);
    engines.hang(1, true);
    engines.ask_in(2, 1, large());
    let outside = &mut engines.sides.get_mut(&1).unwrap().outside;
    let _never_returns = outside.jobs.remove(0);
    outside.hangs = false;
    outside.call_time = Some(Box::new(|| TICK / 2));
    let read = |engines: &mut Engines| {
        let reader = Reader::Query(Vec::new());
        engines.ask(1, Ask::Read { reader, min_index: Some(0) });
        engines.run(TICK / 4);
    };
    read(&mut engines);
    let write = engines.ask(1, large());
    (0..100).for_each(|_| read(&mut engines));
    assert!(engines.answer(write).is_some_and(Result::is_ok));
}

#[test]
fn a_host_reuses_its_log_files_and_deletes_them_only_when_disk_space_is_short() {
    let mut load = Load::new(1, 1, frequent_snapshots);
    // Returns the number of log files after each write.
    let write = |load: &mut Load, bytes: u64| -> Vec<usize> {
        let write_one = |_| {
            load.try_set(1, 0).unwrap();
            load.disk(1).list().unwrap().iter().filter(|name| name.ends_with(".log")).count()
        };
        (0..bytes / ROW).map(write_one).collect()
    };
    load.disk(1).set_capacity(Some(100 * VOLUME));
    let with_room = write(&mut load, 100 * FILE);
    assert!(
        with_room.is_sorted(),
        "a log file was deleted despite free space; file counts: {with_room:?}"
    );
    assert!(with_room.last() <= Some(&13), "{with_room:?}");

    load.disk(1).set_capacity(Some(load.disk(1).used()));
    let without_room = write(&mut load, 20 * FILE);
    assert!(without_room.last() < with_room.last(), "{without_room:?}");
    assert_eq!(load.warnings(1), [""; 0]);
}

#[test]
fn an_idle_host_deletes_its_spare_log_files() {
    let mut load = Load::new(1, 1, frequent_snapshots);
    load.disk(1).set_capacity(Some(100 * VOLUME));
    (0..20 * FILE / ROW).for_each(|_| drop(load.try_set(1, 0).unwrap()));
    for _ in 0..2 {
        load.try_set(1, 0).unwrap();
        let snapshot = load.engines.ask(1, Ask::Snapshot);
        load.engines.wait(snapshot).unwrap();
    }
    assert!(load.disk(1).used() > 8 * FILE);
    load.engines.run(11 * ELECTION_TIMEOUT);
    assert!(load.disk(1).used() < 4 * FILE, "{} bytes", load.disk(1).used());
}

#[test]
fn entries_that_no_member_needs_are_freed_from_memory_without_waiting_for_a_tick() {
    let mut engines = Engines::founded(3);
    let write_and_measure = |engines: &mut Engines| {
        // The test reads the log's memory use from the metrics, and only a tick updates those. A
        // tick also frees entries from memory, but only after it has updated the metrics. So if the
        // metrics show little memory in use, the entries were freed before the tick.
        (0..50).for_each(|_| engines.write(1, &"x".repeat(1000)));
        engines.run(TICK);
        [1, 2].map(|host| engines.sides[&host].outside.metrics.log.bytes_in_memory / 1000)
    };
    let [leader, follower] = write_and_measure(&mut engines);
    assert!(leader <= 2 && follower <= 2, "{leader} and {follower} kB");
    engines.hold(1, 3, true);
    let [leader, follower] = write_and_measure(&mut engines);
    assert!(leader >= 50 && follower <= 2, "{leader} and {follower} kB");
}

/// Grows a host's log, and then compacts it with two snapshots. This leaves spare log files, which
/// the host keeps for reuse.
fn make_spare_files(load: &mut Load, host: u64) {
    (0..40 * FILE / ROW).for_each(|_| drop(load.try_set(1, 0).unwrap()));
    for _ in 0..2 {
        load.try_set(1, 0).unwrap();
        let snapshot = load.engines.ask(host, Ask::Snapshot);
        load.engines.wait(snapshot).unwrap();
    }
}

/// Returns a cluster in which host 3 has spare log files (kept for reuse) and needs a snapshot. The
/// snapshot fits on its disk only if those files are deleted.
fn follower_that_needs_the_space_of_its_spare_files() -> Load {
    let mut load = Load::new(3, 1, frequent_snapshots);
    load.disk(3).set_capacity(Some(18 * FILE));
    make_spare_files(&mut load, 3);
    assert!(load.disk(3).free_bytes() < Some(STATE));
    [[1, 3], [2, 3]].into_iter().for_each(|hosts| load.engines.part(hosts));
    load.write(3);
    load
}

/// Reconnects host 3, and waits until it has restored a snapshot.
#[track_caller]
fn reconnect_and_restore(load: &mut Load) {
    let before = load.engines.status(3).applied;
    load.engines.parted.clear();
    load.engines.run_until(|engines| engines.status(3).applied > before + STATE / ROW);
}

#[test]
fn a_follower_deletes_its_spare_log_files_to_receive_a_snapshot() {
    let mut load = follower_that_needs_the_space_of_its_spare_files();
    reconnect_and_restore(&mut load);
}

#[test]
fn an_idle_follower_notices_the_space_freed_by_deleting_spare_files() {
    let mut load = follower_that_needs_the_space_of_its_spare_files();
    load.engines.run(11 * ELECTION_TIMEOUT);
    reconnect_and_restore(&mut load);
    assert_eq!(load.count_warnings(3, "no room for a snapshot"), 0, "{:#?}", load.warnings(3));
}

#[test]
fn a_host_deletes_spare_log_files_after_a_snapshot_fails_on_a_full_disk() {
    let mut load = Load::new(1, 1, frequent_snapshots);
    load.disk(1).set_capacity(Some(100 * VOLUME));
    load.fill_first_group();
    make_spare_files(&mut load, 1);
    // Simulate another program filling the disk, leaving room for only two snapshots and seven log
    // files.
    load.disk(1).set_capacity(Some(2 * STATE + 7 * FILE));
    load.engines.write(1, "x");
    let [first, second] = [(); 2].map(|()| {
        let snapshot = load.engines.ask(1, Ask::Snapshot);
        load.engines.wait(snapshot)
    });
    assert!(first.unwrap_err().reason.contains("the disk is full"));
    second.unwrap();
}

#[test]
fn a_failed_sync_after_deleting_spare_files_stops_the_host() {
    let mut load = Load::new(1, 1, frequent_snapshots);
    load.disk(1).set_capacity(Some(100 * VOLUME));
    make_spare_files(&mut load, 1);
    load.engines.run(5 * ELECTION_TIMEOUT);
    // Make the directory sync fail: the next disk operation removes a spare log file, and the one
    // after it syncs the data folder.
    load.disk(1).fail_sync_at(load.disk(1).operations() + 2, std::io::ErrorKind::Other);
    load.engines.run(50 * ELECTION_TIMEOUT);
    let is_ready = load.engines.status(1).is_ready;
    let write = load.try_set(1, 0);
    assert!(write.is_err(), "a write should fail, because the log has stopped");
    assert!(
        !is_ready,
        "the member reports itself ready although its log has stopped; the next write returned \
         {write:?}"
    );
}

/// Lets host 1 append large entries while host 2, the only other voter, is down. Then starts host 2
/// on a disk of this size.
fn return_to_uncommitted_entries(load: &mut Load, entries: u64, volume: u64) {
    load.engines.stop(2);
    let command = format!("forget:{}", "x".repeat(FILE as usize / 2));
    (0..entries).for_each(|_| _ = load.engines.propose(1, &command));
    load.engines.run(3 * ELECTION_TIMEOUT);
    assert!(load.engines.status(1).last >= load.engines.status(1).commit + entries);
    load.disk(2).set_capacity(Some(volume));
    load.engines.start(2);
    load.engines.run_until(|it| it.status(1).commit == it.status(1).last);
}

#[test]
fn no_room_is_kept_for_a_snapshot_of_uncommitted_entries() {
    let mut load = Load::new(2, 1, small_files);
    return_to_uncommitted_entries(&mut load, 20, 16 * FILE);
    assert!(!load.warnings(2).iter().any(|it| it == "the disk is full"), "{:#?}", load.warnings(2));
    load.engines.write(1, "x");
}

#[test]
fn entries_that_a_commit_needs_may_take_the_room_for_the_next_snapshot() {
    let mut load = Load::new(2, 1, small_files);
    load.fill_first_group();
    for _ in 0..2 {
        load.engines.write(1, "x");
        let snapshot = load.engines.ask(2, Ask::Snapshot);
        load.engines.wait(snapshot).unwrap();
    }
    let volume = load.disk(2).used() + STATE + FILE;
    return_to_uncommitted_entries(&mut load, 16, volume);
}

#[test]
fn a_full_host_writes_no_bookkeeping_and_blocks_no_group_of_other_hosts() {
    let mut load = Load::new(3, 1, small_files);
    load.engines.fill_disk(3, true);
    load.write(1);
    load.engines.run(10 * ELECTION_TIMEOUT);
    let syncs = |load: &Load| load.engines.sides[&3].outside.metrics.log.syncs;
    let before = syncs(&load);
    for _ in 0..20 {
        load.engines.write(1, "forget:");
        load.engines.run(ELECTION_TIMEOUT);
    }
    assert_eq!(syncs(&load), before);

    let pair = [1, 2].map(|host| (host, format!("host-{host}:1")));
    for host in [1, 2] {
        let (machine, members) =
            (Probe::boxed(&Arc::default()), Some(Box::new(pair.clone().into())));
        load.engines.ask_in(2, host, Ask::Open { machine, members });
    }
    load.try_set(2, 0).unwrap();
}

#[test]
fn a_new_group_names_a_connected_host_that_does_not_respond() {
    let mut engines = Engines::founded(2);
    let (machine, members) = (Probe::boxed(&Arc::default()), [(1, "host-1:1".to_owned())].into());
    engines.during_one_turn(2, |engines| {
        engines.ask_in(2, 1, Ask::Open { machine, members: Some(Box::new(members)) });
        engines.run(2 * ELECTION_TIMEOUT);
        assert_eq!(engines.sides[&1].outside.metrics.groups[1].waits_for, [2]);
    });
}

#[test]
fn the_disk_is_full_only_for_a_group_whose_snapshot_does_not_fit() {
    let mut load = Load::new(1, 2, small_files);
    load.fill_first_group();
    let ready = |load: &Load| {
        let groups = &load.engines.sides[&1].outside.metrics.groups;
        [groups[0].is_ready, groups[1].is_ready]
    };
    let is_space_short = |load: &Load| load.engines.sides[&1].outside.metrics.is_space_short;
    load.engines.write(1, "x");
    load.leave_free(STATE - 4 * FILE);
    assert_eq!((ready(&load), is_space_short(&load)), ([true, true], false));
    let snapshot = load.engines.ask(1, Ask::Snapshot);
    load.engines.wait(snapshot).unwrap_err();
    // The host keeps trying, so the state lasts while the group is idle.
    for _ in 0..3 {
        load.engines.run(7 * ELECTION_TIMEOUT);
        assert_eq!((ready(&load), is_space_short(&load)), ([false, true], true));
    }
    load.write_to_second_group(4 * STATE);
    load.disk(1).set_capacity(None);
    load.engines.run(6 * ELECTION_TIMEOUT);
    assert_eq!((ready(&load), is_space_short(&load)), ([true, true], false));
}

#[test]
fn a_drained_group_accepts_commands_although_its_last_snapshot_would_not_fit() {
    let mut load = Load::new(1, 1, small_files);
    load.fill_first_group();
    (0..STATE / ROW).for_each(|row| load.engines.write(1, &format!("set:{row}:")));
    load.leave_free(STATE - 4 * FILE);
    load.engines.write(1, "x");
    assert!(load.engines.status(1).is_ready);
}
