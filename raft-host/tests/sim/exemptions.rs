//! Every case in which the simulator skips, widens or forgives a check. What the simulated operator
//! never does is in `operator/limits.rs`.
//!
//! | module | an exemption belongs there if | its comment has |
//! |---|---|---|
//! | [`allowed`] | the guide allows the behaviour | the page and its sentence, which a test compares |
//! | [`margins`] | the simulator cannot tell what is right | what it cannot see |
//! | [`known_faults`] | the engine is at fault | its entry among the known faults, and a seed that fails without it |

/// Behaviour that the guide (`docs/src`) allows.
pub(crate) mod allowed {
    use raftcore_host::{Error, ErrorKind, Metrics, Status};
    use raftcore_log::{Disk, SimDisk};

    use crate::disks::MAX_HEALTHY_LATENCY;
    use crate::episodes::FailedCall;
    use crate::history::History;
    use crate::host::{HostState, SEGMENT_BYTES};
    use crate::operator::NEWEST_PROGRAM;
    use crate::plan::{Feature, Plan};
    use crate::progress::Progress;
    use crate::simulator::{GROUPS, HOSTS, Simulator};

    // ---- Progress

    /// A host with a full or slow disk or a slow state machine need not serve calls.
    ///
    /// > host-guarantees.md: A majority of healthy voters serves calls, whatever the other members
    /// > do.
    pub(crate) fn is_unwell(sim: &Simulator, host: usize) -> bool {
        sim.hosts[host].is_disk_limited
            || sim.applies_slowly(host)
            || sim.world.hosts[host].disk_latency > MAX_HEALTHY_LATENCY
    }

    /// A machine that takes this many percent of the majority's time may fall ever further behind,
    /// and so finish a snapshot late.
    ///
    /// > host-guarantees.md: A lagging member catches up only when it applies faster than commands
    /// > arrive.
    pub(crate) const fn is_too_slow_for_load(slowness: u64) -> bool {
        slowness > crate::harm::MAX_FIT_SLOWNESS
    }

    /// A member that is closed, has stopped, or runs on an old copy need not serve calls.
    ///
    /// > host-guarantees.md: the program has not opened the group | Not ready.
    /// > host-guarantees.md: An old copy of a folder is put back. | The host stops
    pub(crate) fn takes_no_part(sim: &Simulator, host: usize, group: usize) -> bool {
        !sim.runs(host, group) || sim.hosts[host].folder.copy.is_some()
    }

    /// A member that has fallen behind through slow calls need not serve calls.
    ///
    /// > host-guarantees.md: slow or hung state machine | Not ready after 1 s; its own calls may
    /// > time out.
    pub(crate) fn works_off_slow_calls(sim: &Simulator, host: usize, group: usize) -> bool {
        // About the number of entries that the clients write in two election timeouts.
        const MANY_ENTRIES: u64 = 25;
        // With small disks, the leader has no room to retain the entries that a slow member is
        // missing. The member's commit index can then be far behind the leader's. So measure the
        // member's lag against the leader's commit index.
        let holder = sim.leader(group).filter(|_| sim.plan.has(Feature::SmallVolume));
        let commit = sim.hosts[holder.unwrap_or(host)].status(group).map_or(0, |it| it.commit);
        let applied = sim.hosts[host].status(group).map_or(commit, |it| it.applied);
        let waiting = commit.saturating_sub(applied);
        sim.has_faults && sim.plan.has(Feature::SlowMachines) && waiting > MANY_ENTRIES
    }

    /// While the leader's disk is nearly full, a majority must serve calls, but not each member.
    ///
    /// > host-limits.md: A leader that is short of disk space keeps no entries for lagging
    /// > members, which may then receive snapshots repeatedly.
    pub(crate) fn leader_lacks_room(sim: &Simulator, group: usize) -> bool {
        sim.leader(group).is_some_and(|leader| sim.hosts[leader].is_disk_limited)
    }

    // ---- Episodes

    /// A leader may keep leading if each command or disk operation takes less than this time.
    ///
    /// > host-guarantees.md: A leader transfers leadership only to a clearly healthier voter
    pub(crate) const fn clearly_slow(plan: &Plan, feature: Feature) -> u64 {
        match feature {
            Feature::SlowApply => plan.timeout,
            Feature::SlowDisk => plan.timeout / 2,
            _ => u64::MAX,
        }
    }

    /// A slow leader may keep leading for this long after its first command. The fourth election
    /// timeout is for the ticks that notice the slowness, and for the election.
    ///
    /// > host-guarantees.md: Transfers leadership after 3 s.
    pub(crate) const fn time_to_hand_over(plan: &Plan) -> u64 {
        4 * plan.timeout
    }

    /// The time that the members get to catch up before an overload.
    ///
    /// > host-guarantees.md: A lagging member catches up only when it applies faster than commands
    /// > arrive.
    pub(crate) const fn pause_before_overload(plan: &Plan) -> u64 {
        plan.progress_bound() / 2
    }

    /// A host whose disk has been full for a while is behind, and is unwell during an overload.
    ///
    /// > host-guarantees.md: A lagging member catches up only when it applies faster than commands
    /// > arrive.
    pub(crate) const fn lags_in_overload(state: &HostState, plan: &Plan, now: u64) -> bool {
        state.had_space_at + plan.timeout < now
    }

    /// Calls may fail during an overload, and for this long after it.
    ///
    /// > host-guarantees.md: The rest queue, and fail with `NotAccepted` after three quarters of
    /// > their timeout.
    /// > host-guarantees.md: slow or hung state machine | Not ready after 1 s; its own calls may
    /// > time out.
    pub(crate) const fn recovery_from_overload(plan: &Plan) -> u64 {
        plan.call_timeout() + plan.timeout
    }

    /// A write that began while an overload's commands were queued may be refused.
    ///
    /// > host-guarantees.md: The rest queue, and fail with `NotAccepted` after three quarters of
    /// > their timeout.
    pub(crate) fn is_refused_in_queue(call: &FailedCall) -> bool {
        call.is_behind_overload && call.kind == ErrorKind::NotAccepted
    }

    /// A call may fail if the group changed its leader during the call.
    ///
    /// > troubleshooting.md: No leader | Calls fail with `NotAccepted` or `OutcomeUnknown`.
    /// > host-limits.md: A new leader must first apply its backlog.
    pub(crate) const fn spans_election(call: &FailedCall, progress: &Progress) -> bool {
        progress.leader_changed >= call.began
    }

    /// A call may fail if it needs a member that a slow job has set back, and that was not ready
    /// during the call. It needs its own `host`, and a majority. Seed 4000253 shows the latter.
    ///
    /// > host-guarantees.md: slow or hung state machine | Not ready after 1 s; its own calls may
    /// > time out.
    /// > host-limits.md: If the other voters are no majority without that follower, the calls
    /// > of all members wait for it, and may time out.
    pub(crate) fn needs_member_set_back(
        call: &FailedCall,
        host: usize,
        progress: &Progress,
    ) -> bool {
        let is_set_back =
            |host: usize| call.follows_slow_job[host] && progress.last_unready[host] >= call.began;
        is_set_back(host) || progress.is_in_each_majority(is_set_back)
    }

    /// A call may time out if one job of the leader's disk, such as reading the entries to send,
    /// has run for more than an election timeout of the call. Seed 6000323 shows that.
    ///
    /// > host-guarantees.md: All calls are slow, and may time out.
    pub(crate) fn waits_for_leaders_disk(sim: &Simulator, group: usize, call: &FailedCall) -> bool {
        let job = sim.leader(group).map(|leader| &sim.hosts[leader].slow_disk_job);
        matches!(call.kind, ErrorKind::NotAccepted | ErrorKind::OutcomeUnknown)
            && job.is_some_and(|job| {
                job.end.min(sim.world.now) > job.start.max(call.began) + sim.plan.timeout
            })
    }

    /// While one disk is full, a corrupted connection to another voter leaves no majority with
    /// space.
    ///
    /// > host-monitoring.md: While no majority has space, commands fail with `NotAccepted`.
    pub(crate) fn lacks_majority_with_space(sim: &Simulator, error: &Error) -> bool {
        error.kind == ErrorKind::NotAccepted
            && error.reason.contains("full")
            && sim.corrupted_at + sim.plan.call_timeout() > sim.world.now
    }

    // ---- Memory and disk space

    /// The log's memory is not checked while the disk is full.
    ///
    /// > log-format.md: If the reserve cannot hold a batch, the sync fails. Nothing is lost, and
    /// > the sync can be repeated.
    pub(crate) const fn keeps_unwritten_entries(metrics: &Metrics) -> bool {
        metrics.is_space_short
    }

    /// An idle host may delete spare files in several rounds, at most one for each of its files.
    /// The sync that ends a round can copy old entries, and so turn further files into spares.
    ///
    /// > log-format.md: One sync copies at most one file's worth
    /// > log-format.md: It deletes them first when space is short, and when its log has hardly
    /// > grown for ten election timeouts.
    pub(crate) fn rounds_to_delete_spare_files(sim: &Simulator, host: usize) -> u64 {
        sim.world.hosts[host].disk.used() / SEGMENT_BYTES
    }

    /// A disk may stay full while its host is unwell, or has a group that does not run.
    ///
    /// > deployment.md: A closed, stopped or hung group takes no snapshots: add its log to S.
    pub(crate) fn takes_no_snapshots(sim: &Simulator, host: usize) -> bool {
        !sim.is_healthy(host) || !(0..GROUPS).all(|group| sim.runs(host, group))
    }

    /// The disk space for a backlog, and for the entries that are kept for a lagging member.
    ///
    /// > deployment.md: maximum that the host uses, without backlogs
    /// > host-options.md: The leader keeps the entries after that snapshot until the member has
    /// > them
    pub(crate) const BACKLOG_BYTES: u64 = 4 * SEGMENT_BYTES;

    /// The disk space for the commands in flight, which come on top of a backlog. Each host may
    /// have a window of commands in flight, possibly all in one entry. The status counts only
    /// entries, so this assumes a window in each unapplied entry, for at most `HOSTS` entries. The
    /// log may take twice the space of its live data.
    ///
    /// > host-limits.md: After a start or a sudden slowdown, each host may append 128 commands
    /// > to a group, or eight times the number that it had in flight if that is more.
    pub(crate) fn bytes_in_flight(state: &HostState, plan: &Plan) -> u64 {
        // One of the two batches that make up the 128 commands.
        const WINDOW: u64 = 64;
        const UNPADDED_BYTES: u64 = 80;
        let waiting = |it: &Status| it.last.saturating_sub(it.applied).min(HOSTS as u64) * WINDOW;
        let entry_bytes = UNPADDED_BYTES + plan.command_filling() as u64;
        2 * entry_bytes * state.statuses.iter().map(waiting).sum::<u64>()
    }

    /// A disk may stay full after a drain, if it could not hold its last snapshot a second time,
    /// and the log has since taken the room for a snapshot of the `state`. The host counts neither
    /// the log's reserve nor the rest of its newest `file` as room.
    ///
    /// > log-format.md: If the last one could never fit, the log leaves no room for it, even if the
    /// > state has shrunk since.
    pub(crate) fn log_has_taken_the_room(disk: &SimDisk, state: u64, file: u64) -> bool {
        let Some(free) = disk.free_bytes() else { return false };
        let names = disk.list().unwrap().into_iter().filter(|name| name.ends_with(".snapshot"));
        let last = names.map(|name| disk.open(&name).unwrap().bytes().unwrap()).max().unwrap_or(0);
        free <= state + file && 2 * last + 2 * file > free + disk.used()
    }

    /// How long a group may refuse commands after its disks have got room again. The sixth election
    /// timeout is for the snapshot, and for the members' reports. Seed 5000088 needs this time.
    ///
    /// > host-monitoring.md: The host resumes an election timeout later, or up to five later if a
    /// > snapshot did not fit.
    pub(crate) const fn time_to_notice_room(election_timeout: u64) -> u64 {
        6 * election_timeout
    }

    /// A file of the copy that a recovery sets aside does not count as used space.
    ///
    /// > lost-quorum.md: The copy is never deleted automatically
    pub(crate) fn is_set_aside(name: &str) -> bool {
        name.contains('/')
    }

    // ---- Results

    /// `at.time` may differ from the true time, by `off`, after clocks were wrong.
    ///
    /// > host-limits.md: A majority of the voters must have correct clocks. Otherwise `at.time`
    /// > is merely monotonic. After a restart it may lag until such a majority is connected.
    pub(crate) const fn may_time_be_off(history: &History, off: i64) -> bool {
        !history.has_true_time || off < 0 && history.may_lag
    }

    /// A recovery may lose the commands and sessions of a group that has lost its majority.
    ///
    /// > lost-quorum.md: Acknowledged entries that the survivor lacks are lost.
    pub(crate) const fn may_lose_commands(has_majority: bool) -> bool {
        !has_majority
    }

    /// A recovery may leave out a group that has no intact voter with a log.
    ///
    /// > lost-quorum.md: If no survivor can continue a group, the recovery reports and skips that
    /// > group
    pub(crate) const fn may_stay_unrecovered(has_majority: bool, has_member: bool) -> bool {
        !has_majority && !has_member
    }

    /// Sessions may expire once the clients have opened too many.
    ///
    /// > host-options.md: sessions of a group | 10,000
    pub(crate) const fn may_sessions_expire(sim: &Simulator) -> bool {
        sim.clients.may_sessions_expire
    }

    /// A host on an old copy may act as a member whose data it lacks. It may serve calls only if no
    /// other host knows better.
    ///
    /// > host-limits.md: Only a host that has seen a later state of a folder detects an old
    /// > copy.
    pub(crate) const fn cannot_know_its_loss(state: &HostState) -> bool {
        state.folder.copy.is_some()
    }

    // ---- Stops

    /// A host with a failing disk may stop, fail to start, fail a backup, and forget a refusal.
    ///
    /// > host-monitoring.md: A write or sync fails. | It stops all groups and closes its
    /// > connections.
    /// > host-limits.md: A full or failing disk may not store the refusal
    pub(crate) const fn has_failing_disk(state: &HostState) -> bool {
        state.may_stop
    }

    /// A host with a full disk may forget that it was refused as an old copy.
    ///
    /// > host-limits.md: A full or failing disk may not store the refusal
    pub(crate) const fn cannot_record_refusal(state: &HostState) -> bool {
        state.is_disk_limited
    }

    /// A host on an old copy, or one that races with its clone, may fail to start.
    ///
    /// > host-guarantees.md: The host stops, also after a restart.
    /// > host-guarantees.md: The other stops; at worst both do.
    pub(crate) fn may_be_refused(sim: &Simulator, host: usize) -> bool {
        sim.hosts[host].folder.copy.is_some() || sim.operator.is_racing(host)
    }

    /// A group may stop on a host whose folder, database or `members` the operator has changed,
    /// until it next serves a call there. So may an empty founder of a restored or second cluster.
    ///
    /// > host-members.md: Its own status may say `stopped`
    /// > host-guarantees.md: An old copy of a folder is put back. | The host stops
    /// > host-guarantees.md: Founders have different `members`. | They warn, and the group does not
    /// > start.
    /// > host-durable.md: is ahead of the folder's log | The group does not start.
    pub(crate) fn is_stopped_by_operator(sim: &Simulator, host: usize, group: usize) -> bool {
        let may_refuse = &sim.hosts[host].folder.may_refuse;
        may_refuse[group] || sim.engine_stop(host).is_some() && may_refuse.contains(&true)
    }

    /// A removed member stops. So does one that is added again with its old database.
    ///
    /// > host-groups.md: A group that this host was removed from opens as stopped.
    /// > host-durable.md: belongs to another folder or member | The group does not start.
    pub(crate) fn is_removed(sim: &Simulator, host: usize, group: usize, reason: &str) -> bool {
        let has_database = sim.hosts[host].databases.is_some();
        host < HOSTS
            && sim.rosters[group].may_have_left(host)
            && (reason.contains("remov") || has_database && Simulator::is_about_database(reason))
    }

    /// A member stops if its program is too old, or at the command that fails on purpose.
    ///
    /// > troubleshooting.md: Program too old | Event `Stopped`, about the state machine's version.
    /// > host-repairs.md: A member stops when `apply` or `on_deadline` fails, and again after each
    /// > restart
    pub(crate) fn is_stopped_by_program(sim: &Simulator, host: usize, reason: &str) -> bool {
        Simulator::is_about_program(reason) && sim.hosts[host].program < NEWEST_PROGRAM
            || sim.plan.has(Feature::FailingCommand)
                && (reason.contains("on purpose") || reason.contains("is skipped now"))
    }

    /// This many processes in a row may end in a command before the host must blame it.
    ///
    /// > host-repairs.md: Start the host twice more, and kill it if it hangs.
    pub(crate) const CRASHES_WITHOUT_BLAME: u32 = 2;

    /// A second cluster need not answer calls if its founder at the borrowed address has stopped.
    /// One group is enough, because the order is then refused for all groups that still wait.
    ///
    /// > host-limits.md: a new founder does not start if an older cluster with the same host id
    /// > dials it: it assumes that it has lost its disk.
    pub(crate) fn is_mistaken_for_member(sim: &Simulator, founder: usize) -> bool {
        (0..GROUPS).any(|group| sim.stop_reason(founder, group).is_some())
    }
}

/// Cases in which the simulator cannot tell what is right: it samples the hosts, draws delays at
/// random, or runs the engine without the rest of a host.
pub(crate) mod margins {
    use raftcore_host::testing::parts::{MILLIS, SECONDS, SimHost};

    use crate::conditions::MAX_LATENESS;
    use crate::disks::MAX_HEALTHY_LATENCY;
    use crate::host::{HostState, MAX_SKEW, MEMORY_BYTES};
    use crate::plan::{Feature, Plan};
    use crate::simulator::{CLONE, Simulator};

    /// The time within which a call must succeed. The guide names no time for an election. On slow
    /// links about every second one ends in a split vote, so the time is doubled.
    pub(crate) fn patience(plan: &Plan) -> u64 {
        plan.progress_bound() * if plan.has(Feature::SlowLinks) { 2 } else { 1 }
    }

    /// A host counts as healthy only a whole sample after its last fault, and not while a turn that
    /// began on a slow disk still runs.
    pub(crate) fn is_recovering(sim: &Simulator, host: usize) -> bool {
        let state = &sim.hosts[host];
        let last_fault = state.disturbed_at.max(state.hangs_until).max(state.applies_until);
        last_fault + sim.sample_interval() > sim.world.now
            || sim.world.hosts[host].busy_until > sim.world.now + sim.plan.timeout
    }

    /// A member whose log ends before its leader's stub does not count as healthy while that leader
    /// may pause between two whole snapshots. The simulator sees the attempts, but not whom they
    /// were for. `HOST_SIM_OPERATOR=add,learners,on-demand HOST_SIM_SEED=34` needs this.
    pub(crate) fn may_wait_for_pause(sim: &Simulator, host: usize, group: usize) -> bool {
        let last = sim.hosts[host].status(group).map_or(0, |it| it.last);
        let leader = sim.leader(group).map(|it| &sim.hosts[it]).filter(|it| it.is_on_demand);
        leader.map(|it| &it.watches[group]).is_some_and(|it| {
            it.snapshots.is_stub() && last < it.snapshots.last && sim.world.now < it.pause_ends
        })
    }

    /// A member's calls in an episode are checked only if it was healthy for this long before the
    /// episode. It may still be catching up after an earlier fault.
    pub(crate) const fn time_to_settle(plan: &Plan) -> u64 {
        plan.progress_bound() / 2
    }

    /// The time that a majority gets to be ready, after an ideal processor has applied a burst. The
    /// simulator cannot see when the last member has. Round trips and saves delay that, and a
    /// member is ready only after a quick round.
    pub(crate) const fn time_to_be_ready(election_timeout: u64) -> u64 {
        4 * election_timeout
    }

    /// A host whose latency is too high for the election timeout counts as cut off.
    pub(crate) const fn has_slow_link(state: &HostState, plan: &Plan) -> bool {
        state.link_latency > plan.timeout / 20
    }

    /// The leader changes in an episode. Slow jobs and corrupted bytes still occur, and the
    /// simulator cannot tell which election they have caused.
    pub(crate) const MAX_LEADER_CHANGES: u32 = 4;

    /// A leader is not known to be slow if its group has answered fewer calls in an episode.
    pub(crate) const CALLS_THAT_SHOW_SLOWNESS: u32 = 10;

    /// A ready member must have applied what its leader had committed this many samples ago. That
    /// is eight election timeouts: enough for a partitioned member to notice.
    pub(crate) const READY_SAMPLES: usize = 16;

    /// A ready member may lack this many of those entries. It cannot learn that the last entries of
    /// a lost leader are committed until a new leader commits its first entry.
    pub(crate) const FEW_ENTRIES: u64 = 3;

    /// The status of a paused or slow event loop is stale. A real host corrects it from its watch
    /// thread, which the simulator does not run.
    pub(crate) const fn has_stale_status(host: &SimHost, now: u64) -> bool {
        host.busy_until > now + 100 * MILLIS || host.disk_latency > MAX_HEALTHY_LATENCY
    }

    /// How far `at.time` may lie outside the time between a command's proposal and its first
    /// `apply`. Correct clocks differ too, and clock readings arrive late.
    pub(crate) const TIME_TOLERANCE: u64 = MAX_SKEW + 20 * SECONDS;

    /// The memory that a log may use. The simulator's `memory_bytes` is far below the size of a
    /// page of entries, so the check finds only a growth without bound.
    pub(crate) const MAX_MEMORY_BYTES: u64 = 16 * MEMORY_BYTES;

    /// How much a state may have grown since its last snapshot, which is when its size is seen.
    pub(crate) fn unseen_growth(plan: &Plan) -> u64 {
        if plan.has(Feature::ExpireSessions) { 512 << 10 } else { 8 << 10 }
    }

    /// How long applied entries still count as in flight. They stay on disk until the next snapshot
    /// is stored.
    pub(crate) const fn time_to_snapshot(plan: &Plan) -> u64 {
        2 * plan.timeout
    }

    /// A membership change must keep the quorum only if a host was off for this long before the
    /// last write. Until then the leader may have had its late bytes, and thought it alive.
    pub(crate) const fn time_to_notice_loss(plan: &Plan) -> u64 {
        plan.call_timeout() + plan.timeout + MAX_LATENESS
    }

    /// Two removals need not return in order if one of their hosts is already being removed,
    /// because either request may complete the call.
    pub(crate) const fn is_removed_twice(sim: &Simulator, host: usize, group: usize) -> bool {
        sim.rosters[group].leaving[host] > 0
    }

    /// The address of an added host is not checked if another call or process may have changed it.
    pub(crate) fn may_address_change(sim: &Simulator, host: usize, group: usize) -> bool {
        sim.operator.last_wrong_address + 3 * sim.plan.call_timeout() >= sim.world.now
            || sim.plan.has(Feature::Move)
            || sim.world.hosts[CLONE].life > 0
            || sim.rosters[group].may_have_left(host)
    }
}

/// Faults of the engine, which no sentence of the guide should allow. `KNOWN_FAULTS.md` at the top
/// of the repository lists them for users. `HOST_SIM_STRICT` turns these exemptions off by name.
/// Delete each one with its fault.
///
/// A change of the engine or the simulator changes the seeds' runs. To find a seed again, put
/// `HOST_SIM_SECONDS` in the place of `HOST_SIM_SEED`.
pub(crate) mod known_faults {
    use std::collections::BTreeSet;

    use raftcore_host::{Error, ErrorKind};

    use crate::episodes::FailedCall;
    use crate::simulator::Simulator;

    fn is_forgiven(name: &str) -> bool {
        !std::env::var("HOST_SIM_STRICT").is_ok_and(|all| all.split(',').any(|it| it == name))
    }

    /// A founder's folder that has `missed` the founding of a later group takes that group for new.
    ///
    /// > KNOWN_FAULTS.md: The folder was absent when the group was founded
    ///
    /// `HOST_SIM_STRICT=missed-group HOST_SIM_OPERATOR=founding HOST_SIM_SEED=25`
    pub(crate) fn may_found_missed_group(missed: &BTreeSet<u64>, group: u64) -> bool {
        missed.contains(&group) && is_forgiven("missed-group")
    }

    /// A host may fail to start because its disk is full. The guide says only that such a host
    /// warns and is not ready.
    ///
    /// > KNOWN_FAULTS.md: A host whose disk is full can fail to start
    ///
    /// `HOST_SIM_STRICT=full-stop HOST_SIM_OPERATOR=wipe HOST_SIM_SEED=7`
    pub(crate) fn cannot_start_on_full_disk(reason: &str) -> bool {
        reason.contains("the disk is full") && is_forgiven("full-stop")
    }

    /// A write that waited behind an overload may time out on a member that is ready, but has
    /// applied `lag` entries fewer than the member that is furthest ahead.
    ///
    /// > KNOWN_FAULTS.md: can stay behind while the load lasts
    ///
    /// `HOST_SIM_STRICT=stays-behind HOST_SIM_OPERATOR=overload,slow-links HOST_SIM_SEED=6`
    pub(crate) fn is_sent_while_behind(call: &FailedCall, lag: u64) -> bool {
        // A member that keeps up is this many entries behind at most.
        const FEW_ENTRIES: u64 = 3;
        call.is_behind_overload
            && call.kind == ErrorKind::OutcomeUnknown
            && lag > FEW_ENTRIES
            && is_forgiven("stays-behind")
    }

    /// An overload may make a healthy member unready, even the leader. A write that waited behind
    /// the overload may then time out there.
    ///
    /// > KNOWN_FAULTS.md: can turn unready
    ///
    /// `HOST_SIM_STRICT=overload-unready HOST_SIM_OPERATOR=overload,slow-links HOST_SIM_SEED=10050`
    pub(crate) fn is_sent_while_unready(call: &FailedCall, last_unready: u64) -> bool {
        call.is_behind_overload
            && call.kind == ErrorKind::OutcomeUnknown
            && last_unready >= call.began
            && is_forgiven("overload-unready")
    }

    /// A write may be refused if its member still has the queue of an overload, and a connection
    /// was corrupted during the call.
    ///
    /// > KNOWN_FAULTS.md: can fail with `NotAccepted` long after the overload
    ///
    /// `HOST_SIM_STRICT=long-queue HOST_SIM_OPERATOR=overload,slow-links HOST_SIM_SEED=10166`
    pub(crate) fn is_interrupted_in_queue(sim: &Simulator, call: &FailedCall) -> bool {
        // About the number of calls that all clients make in an election timeout.
        const MANY_CALLS: usize = 13;
        call.follows_overload
            && call.kind == ErrorKind::NotAccepted
            && call.other_calls > MANY_CALLS
            && sim.corrupted_at > call.began
            && is_forgiven("long-queue")
    }

    /// During a burst, the majority may be unready and the leader may change. `slowness` is the
    /// time that the fastest caller's machine takes, in percent of the majority's. `one_of_each` is
    /// the longest time for one command of each caller.
    ///
    /// > KNOWN_FAULTS.md: A burst can leave members unready
    ///
    /// `HOST_SIM_STRICT=burst HOST_SIM_OPERATOR=harm HOST_SIM_SEED=4`
    pub(crate) fn burst_overruns(
        slowness: u64,
        one_of_each: u64,
        two_round_trips: u64,
        timeout: u64,
    ) -> bool {
        (slowness < 80 || two_round_trips / 2 + 2 * one_of_each > timeout / 4)
            && is_forgiven("burst")
    }

    /// A corrupted connection can leave the leader without a majority for a moment. A forwarded
    /// command that it turns back then may be refused, because a later one is taken first.
    ///
    /// > KNOWN_FAULTS.md: If its leader briefly cannot commit
    ///
    /// `HOST_SIM_STRICT=overtaken HOST_SIM_OPERATOR=slow-apply,slow-disk,slow-links
    /// HOST_SIM_SEED=15`
    pub(crate) fn is_overtaken_without_majority(sim: &Simulator, error: &Error) -> bool {
        error.kind == ErrorKind::NotAccepted
            && error.reason.contains("took a later one first")
            && sim.corrupted_at + sim.plan.call_timeout() > sim.world.now
            && is_forgiven("overtaken")
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    /// Returns the name and the comment of each exemption in a module of this file.
    fn exemptions_in(module: &str) -> Vec<(&'static str, Vec<&'static str>)> {
        let start = format!("pub(crate) mod {module} {{");
        let lines = include_str!("exemptions.rs").lines().skip_while(|line| *line != start).skip(1);
        let (mut all, mut comment) = (Vec::new(), Vec::new());
        for line in lines.take_while(|line| *line != "}").map(str::trim) {
            if let Some(text) = line.strip_prefix("///") {
                comment.push(text.trim());
            } else if line.starts_with("pub(crate) ") {
                all.push((line, std::mem::take(&mut comment)));
            }
        }
        all
    }

    /// Removes line breaks, emphasis and the targets of links from Markdown.
    fn plain(markdown: &str) -> String {
        let mut parts = markdown.split("](");
        let first = parts.next().into_iter();
        let rest = parts.map(|part| part.split_once(')').map_or(part, |(_, after)| after));
        let text = first.chain(rest).collect::<String>().replace(['[', '*'], "");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Returns the quotations in a comment, each with its page.
    fn quotations(comment: &[&str]) -> Vec<(String, String)> {
        let mut all: Vec<(String, String)> = Vec::new();
        for line in comment.iter().filter_map(|line| line.strip_prefix("> ")) {
            match line.split_once(".md: ") {
                Some((page, text)) => all.push((format!("{page}.md"), text.to_owned())),
                None => {
                    all.last_mut().expect("a quotation names its page").1 += &format!(" {line}");
                }
            }
        }
        all
    }

    /// Checks that each exemption in `module` quotes a page in `folder` of the repository.
    fn check_quotations(module: &str, folder: &str) {
        let package = Path::new(env!("CARGO_MANIFEST_DIR"));
        // Only the published crate has this file, and that crate has none of the pages.
        if package.join("Cargo.toml.orig").exists() {
            return;
        }
        let exemptions = exemptions_in(module);
        assert!(!exemptions.is_empty());
        for (name, comment) in exemptions {
            let quotations = quotations(&comment);
            assert!(!quotations.is_empty(), "`{name}` quotes no sentence");
            for (page, text) in quotations {
                let found = std::fs::read_to_string(package.join("..").join(folder).join(&page));
                let found = plain(&found.unwrap_or_else(|error| panic!("{page}: {error}")));
                assert!(found.contains(&text), "`{name}`: {page} does not say {text:?}");
            }
        }
    }

    #[test]
    fn each_allowed_exemption_quotes_the_guide() {
        check_quotations("allowed", "docs/src");
    }

    #[test]
    fn each_known_fault_has_a_seed_and_quotes_the_list() {
        check_quotations("known_faults", ".");
        for (function, comment) in exemptions_in("known_faults") {
            let comment = comment.join(" ");
            let (_, run) = comment.split_once("`HOST_SIM_STRICT=").unwrap_or_default();
            assert!(run.contains(" HOST_SIM_SEED="), "`{function}` names no seed");
        }
    }
}
