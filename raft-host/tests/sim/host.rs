//! The application on a simulated host: its options, its startup and its shutdown.

use std::fmt;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::engine::{Ask, Engine};
use raftcore_host::testing::parts::{MILLIS, Random, SECONDS, SimHost, address_text};
use raftcore_host::{Event as HostEvent, FirstStart, Options, Status};
use raftcore_log::PowerLoss;

use crate::clients::Call;
use crate::disks::cloud_latency;
use crate::exemptions::{allowed, known_faults};
use crate::failure::{self, check};
use crate::history::lock;
use crate::machine::{Databases, Machine, PersistFault, new_databases};
use crate::operator::{FolderState, Moment, Process};
use crate::plan::{Feature, Plan};
use crate::simulator::{CLONE, Event, FOREIGN_HOSTS, GROUPS, HOSTS, Simulator, trace};
use crate::stubs::{Report, Watch};

/// The bound on normal clock skew. A wall clock without an injected fault is ahead of true time by
/// less than `MAX_SKEW`.
pub(crate) const MAX_SKEW: u64 = 10 * SECONDS;
/// The maximum latency of a link without a fault.
pub(crate) const LINK_LATENCY: u64 = 500;
/// The size in bytes of one log file, and of the disk space that the log reserves.
pub(crate) const SEGMENT_BYTES: u64 = 32 << 10;
/// The number of bytes of the log that stay in memory.
pub(crate) const MEMORY_BYTES: u64 = 16 << 10;

/// The options of the host at index `host` in a separate run that empties no folder. All `hosts`
/// found their groups without an order.
pub(crate) fn founder_options(host: usize, hosts: usize) -> Options {
    let members = (1..=hosts as u64).map(|id| (id, address_text(id)));
    let mut options = Options::new(host as u64 + 1, members);
    options.first_start = FirstStart::Found;
    options
}

/// The simulator's state for a host. The host's disk, address and process are kept separately, in
/// `Simulator::world`.
pub(crate) struct HostState {
    place: usize,
    pub(crate) id: u64,
    /// The host ids and addresses in this host's `members` option, if they differ from the
    /// cluster's initial members.
    pub(crate) list: Option<Vec<(u64, u64)>>,
    /// The option `preferred_leaders` for the host's next start.
    pub(crate) preferred: Vec<u64>,
    /// The option `snapshots_on_demand`. The operator restarts the host when it changes that.
    pub(crate) is_on_demand: bool,
    pub(crate) watches: [Watch; GROUPS],
    /// The power failures that are planned in the next `persist`, and at the next stub.
    pub(crate) persist_fault: Arc<Mutex<Option<PersistFault>>>,
    pub(crate) power_cut: Option<Moment>,
    pub(crate) folder: FolderState,
    /// `None` if the host keeps no replay file.
    pub(crate) process: Option<Arc<Process>>,
    /// The databases of the host's state machines. `None` if the state machines are in memory only.
    pub(crate) databases: Option<Databases>,
    /// The newest state machine version that the host's application supports.
    pub(crate) program: u32,
    /// Whether the operator has switched the host off. Such a host is not restarted.
    pub(crate) is_off: bool,
    /// When the host was last switched off.
    pub(crate) off_since: u64,
    /// When the host's latest disturbance, such as a start or a pause, ended or will end.
    pub(crate) disturbed_at: u64,
    pub(crate) statuses: Vec<Status>,
    /// By group: why the group failed to open since the host last started.
    pub(crate) open_errors: [Option<String>; GROUPS],
    /// The offset that the operator has added to the host's wall clock.
    pub(crate) clock_error: i64,
    /// The maximum latency to and from the host.
    pub(crate) link_latency: u64,
    /// The time of a disk operation after a repair.
    pub(crate) healthy_disk_latency: u64,
    pub(crate) is_disk_limited: bool,
    /// The number of the disk operation at which the power will fail, if a power failure is
    /// scheduled.
    pub(crate) power_fails_at: Option<u64>,
    turns_in_a_row: u32,
    /// Whether the host may stop by itself, because a disk fault was injected.
    pub(crate) may_stop: bool,
    /// The host's state machines hang until this time.
    pub(crate) hangs_until: u64,
    /// When the last job ends that took longer than an election timeout.
    pub(crate) slow_job_ends: u64,
    /// When the last such job runs that only uses the disk.
    pub(crate) slow_disk_job: std::ops::Range<u64>,
    /// How long the host's state machines take to apply each command.
    pub(crate) apply_time: u64,
    /// The number of commands that the host's state machines applied in their last background job.
    pub(crate) apply_calls: Arc<AtomicU64>,
    /// When the host's state machines finish the work that they started while `apply` was slowed
    /// down. The host counts as unhealthy until this time.
    pub(crate) applies_until: u64,
    /// By group: whether the host's application has closed the group, or has not opened it yet.
    pub(crate) is_closed: [bool; GROUPS],
    /// The group that the host's application will open late at its next start, and the delay.
    pub(crate) late_group: Option<(usize, u64)>,
    /// When the host last reported enough disk space.
    pub(crate) had_space_at: u64,
    /// The recent peak size in bytes of the host's unapplied entries, and the time of that peak.
    pub(crate) waited: (u64, u64),
    /// The memory that the host's log used at the time `had_space_at`, in bytes.
    pub(crate) bytes_in_memory: u64,
}

impl HostState {
    /// Creates the simulator's state for a host, and sets that host's clock and disk latency.
    pub(crate) fn new(place: usize, host: &mut SimHost, plan: &Plan, random: &mut Random) -> Self {
        host.drift = random.between(0, 2000);
        host.date_error = random.between(0, MAX_SKEW) as i64;
        // Only the syncs of a cloud disk run in the background, and only odd seeds have those.
        let cloud_latency = cloud_latency(plan.seed | plan.has(Feature::DiskTails) as u64, place);
        host.disk_latency = cloud_latency.unwrap_or(random.between(50, 500));
        // With `SlowDisk`, a leader would soon be deposed if every disk operation were slow. So on
        // most hosts, at most one disk operation between two reads of the clock takes virtual time.
        if plan.has(Feature::SlowDisk) && random.percent(70) {
            host.timed_operations = 1;
        }
        Self {
            place,
            id: place as u64 + 1,
            list: None,
            preferred: Vec::new(),
            is_on_demand: false,
            watches: Default::default(),
            persist_fault: Arc::default(),
            power_cut: None,
            folder: FolderState::default(),
            process: plan.has(Feature::CrashingCommand).then(Process::new),
            databases: random.percent(40).then(new_databases),
            program: if plan.has(Feature::OldJoiner) { 2 } else { 1 },
            is_off: place >= HOSTS,
            off_since: 0,
            disturbed_at: 0,
            statuses: Vec::new(),
            open_errors: Default::default(),
            clock_error: 0,
            link_latency: LINK_LATENCY,
            healthy_disk_latency: cloud_latency.unwrap_or(100),
            is_disk_limited: false,
            power_fails_at: None,
            turns_in_a_row: 0,
            may_stop: false,
            hangs_until: 0,
            slow_job_ends: 0,
            slow_disk_job: 0..0,
            apply_time: 0,
            apply_calls: Arc::default(),
            applies_until: 0,
            is_closed: [false; GROUPS],
            late_group: None,
            had_space_at: 0,
            waited: (0, 0),
            bytes_in_memory: 0,
        }
    }

    pub(crate) fn status(&self, group: usize) -> Option<&Status> {
        self.statuses.iter().find(|status| status.group == group as u64 + 1)
    }

    /// Empties the databases of the host's state machines, if the host has any.
    pub(crate) fn empty_databases(&mut self) {
        self.databases = self.databases.is_some().then(new_databases);
    }
}

impl fmt::Display for HostState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = match self.place {
            ..HOSTS => "host",
            CLONE => "clone",
            _ => "stranger",
        };
        write!(f, "{role} {}", self.id)
    }
}

impl Simulator {
    /// The ids and the present addresses of these hosts.
    pub(crate) fn list_of(&self, hosts: impl Iterator<Item = usize>) -> Vec<(u64, u64)> {
        hosts.map(|host| (self.hosts[host].id, self.world.hosts[host].address)).collect()
    }

    pub(crate) fn options(&self, host: usize) -> Options {
        let state = &self.hosts[host];
        let list = state.list.clone().unwrap_or_else(|| self.list_of(0..self.plan.founders));
        let members = list.into_iter().map(|(id, address)| (id, address_text(address)));
        let mut options = Options::new(state.id, members);
        options.election_timeout = Duration::from_micros(self.plan.timeout);
        if self.plan.has(Feature::ClusterNames) {
            let name = if FOREIGN_HOSTS.contains(&host) { "second" } else { "first" };
            options.cluster = Some(name.to_owned());
        }
        options.timeout = 20 * options.election_timeout;
        options.snapshot_entries = self.plan.snapshot_entries();
        options.snapshot_bytes = self.plan.snapshot_bytes().unwrap_or(options.snapshot_bytes);
        if self.plan.has(Feature::Balance) {
            options.balance_leaders = true;
            options.persist_interval = Some(options.election_timeout * host as u32);
        }
        options.preferred_leaders.clone_from(&state.preferred);
        options.snapshots_on_demand = state.is_on_demand;
        // Never expire request ids. With a time limit, a host with a wrong clock could expire them
        // too early.
        options.request_window = Duration::MAX;
        options.log.segment_bytes = SEGMENT_BYTES;
        options.log.reserve_bytes = SEGMENT_BYTES;
        options.log.memory_bytes = MEMORY_BYTES;
        options
    }

    pub(crate) fn start(&mut self, host: usize) {
        if self.world.is_up(host) || self.hosts[host].is_off {
            return;
        }
        self.watch_stubs(host);
        let options = self.options(host);
        let state = &mut self.hosts[host];
        if !state.is_disk_limited {
            self.world.hosts[host].disk.set_capacity(self.sizes.volume(&self.plan));
        }
        let started = self.world.start(host, &options).map(|engine| {
            if let Some(process) = &state.process {
                engine.keep_replay_file(process.mount(&state.folder.remains));
            }
        });
        if let Err(error) = started {
            trace!(self, "{state} does not start: {error}");
            let state = &self.hosts[host];
            let is_disk = allowed::has_failing_disk(state)
                || known_faults::cannot_start_on_full_disk(&error.reason);
            let is_copy = allowed::may_be_refused(self, host);
            check!(is_disk || is_copy, "stopped", "{state} does not start: {error}");
            self.crash(host, Some(PowerLoss::WholeSectors));
            return;
        }
        trace!(self, "{state} starts");
        check!(
            !state.folder.was_refused,
            "old-copy",
            "{state} started on a data folder that had been refused as an old copy"
        );
        state.statuses.clear();
        (state.disturbed_at, state.folder.was_opened) = (self.world.now, true);
        self.open_groups(host);
        self.look_after(host);
    }

    pub(crate) fn open_group(&mut self, host: usize, group: usize) {
        self.foresee_stop(host, group);
        let state = &self.hosts[host];
        let mut machine = Machine::new(self.histories.share(host, group), &self.plan);
        machine.database = state.databases.as_ref().map(|all| Arc::clone(&all[group]));
        (machine.can_freeze, machine.supported) = (self.random.percent(50), state.program);
        machine.wants_seed = self.plan.has(Feature::RaiseFormat) && self.random.percent(30);
        machine.process.clone_from(&state.process);
        machine.persist_fault = Arc::clone(&state.persist_fault);
        machine.calls = Arc::clone(&state.apply_calls);
        self.ask(host, group, Call::OpenGroup, Ask::open(Box::new(machine.observed(state.id))));
    }

    /// Kills the process of a host. If `loss` is set, the power fails as well, and the disk loses
    /// unsynced writes.
    pub(crate) fn crash(&mut self, host: usize, loss: Option<PowerLoss>) {
        self.keep_remains(host);
        let state = &mut self.hosts[host];
        if self.world.stop(host, loss).is_some() {
            trace!(self, "{state} {}", if loss.is_some() { "loses power" } else { "ends" });
        }
        (state.hangs_until, state.applies_until, state.is_closed, state.open_errors) =
            Default::default();
        if loss.is_some() {
            (state.power_fails_at, state.may_stop) = (None, false);
        }
        self.clients.on_crash(host);
        self.drop_connections(host);
        self.world.add(self.random.between(10 * MILLIS, 4 * SECONDS), Event::Start { host });
    }

    /// Returns why the host's engine, which runs all its groups, has stopped. Returns `None` if the
    /// engine is running or the process is down.
    pub(crate) fn engine_stop(&self, host: usize) -> Option<&str> {
        self.world.hosts[host].engine()?.stopped()
    }

    /// Checks a host after an iteration of its event loop, and crashes the host if its power has
    /// failed or a command has ended its process.
    pub(crate) fn look_after(&mut self, host: usize) {
        (0..GROUPS).for_each(|group| self.histories.of(host, group).check_agreement());
        failure::resume();
        let operations = || self.world.hosts[host].disk.operations();
        if self.hosts[host].power_fails_at.is_some_and(|at| operations() >= at) {
            self.fail_power(host);
        } else if lock(&self.hosts[host].persist_fault)
            .take_if(|it| *it == PersistFault::Occurred)
            .is_some()
        {
            self.crash(host, Some(PowerLoss::WholeSectors));
        } else if self.hosts[host].process.as_ref().is_some_and(|it| it.has_died()) {
            self.bury(host);
        } else {
            self.observe(host);
        }
    }

    pub(crate) fn take_event(&mut self, host: usize, event: &HostEvent) {
        use HostEvent::{Connection, Members, Snapshot};
        let is_frequent = matches!(event, Connection { .. } | Snapshot { .. } | Members { .. });
        if self.trace_level > u64::from(is_frequent) {
            trace!(self, "{}: {event}", self.hosts[host]);
        }
        if let HostEvent::Leader { group, host: leader, .. } = *event {
            let state = &mut self.hosts[host];
            state.watches[group as usize - 1].on_leader(leader.is_none_or(|it| it == state.id));
        }
        if let HostEvent::Warning { group: group @ 1.., reason } = event
            && reason.starts_with("no snapshot was made")
        {
            self.hosts[host].watches[*group as usize - 1].on_attempt(self.world.now, &self.plan);
        }
        if let Snapshot { group, index, what } = event {
            let (group, report) = (*group as usize - 1, Report::of(what));
            self.sizes.on_snapshot(group, what);
            self.check_snapshot(host, group, report, *index);
            if report == Report::Stub {
                self.cut_power_at(host, Moment::Stored);
            }
        }
        // Sometimes crash the host after it has stored a received snapshot, but before it has
        // restored the state from that snapshot.
        if matches!(event, Snapshot { what, .. } if what.contains("received"))
            && self.has_faults
            && self.world.now >= self.quiet_until
            && self.random.percent(10)
        {
            self.world.add(0, Event::Restart { host });
        }
    }

    /// Detects a busy loop: fails if a host's engine still has work after each of many consecutive
    /// iterations.
    pub(crate) fn check_spinning(&mut self, host: usize) {
        let next = self.world.hosts[host].engine().map(Engine::next_turn);
        let has_work = next.is_some_and(|next| next <= self.world.clock(host));
        let state = &mut self.hosts[host];
        state.turns_in_a_row = if has_work { state.turns_in_a_row + 1 } else { 0 };
        check!(state.turns_in_a_row <= 1000, "spinning", "the engine of {state} is in a busy loop");
    }
}
