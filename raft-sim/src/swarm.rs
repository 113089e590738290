//! The simulation plan that a seed generates: the group, its configuration, the network's quality
//! and the list of faults.
//!
//! The simulator uses swarm testing: each seed enables a random subset of the features with random
//! weights, so that no feature masks the effects of another. All actions (faults and operator
//! requests) are generated before the simulation starts, so that a failing run can be minimised by
//! omitting some of them.

use std::fmt;

use raftcore::{Config, ReadOnly};

use crate::network::{Conditions, SLOTS};
use crate::noise::Noise;
use crate::random::Random;
use crate::sabotage::Sabotage;

/// The number of virtual time units in one tick of a clock that runs at normal speed.
pub(crate) const TICK: u64 = 1000;

/// The id of the random stream that chooses how the group gets its initial membership. The value
/// was picked so that the seeds in `REGRESSIONS` still generate the plans that reproduce their
/// bugs.
const FOUNDING_STREAM: u64 = 3705;
/// The id of the random stream for noise (invalid messages and spurious calls). Do not change it:
/// the seeds in `REGRESSIONS` reproduce their bugs with this value.
const NOISE_STREAM: u64 = 11;

/// Selects the node that a fault or operator request targets. The actual node is determined when
/// the action is executed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Who {
    Leader,
    /// Selects one of the running nodes. Its index among them is this number modulo their count.
    Running(u64),
}

/// A fault, or a request of an operator.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Action {
    Crash { who: Who, down_for: u64 },
    CrashAll { down_for: u64 },
    Pause { who: Who, length: u64 },
    Split { mask: u64 },
    Isolate { who: Who },
    Bridge { mask: u64, bridge: u64 },
    Ring,
    CutOneWay { from: u64, to: u64 },
    Heal,
    Stall { who: Who, length: u64 },
    Full { who: Who, length: u64 },
    FailReads { who: Who, length: u64 },
    SnapshotBusy { who: Who, length: u64 },
    Campaign { who: Who },
    Transfer { who: Who, to: u64 },
    ForgetLeader { who: Who },
    Unreachable { who: Who, member: u64 },
    Compact { who: Who, keep: u64 },
    Burst { who: Who, count: u64, bytes: u64 },
    Reconfigure { who: Who, how: u64 },
}

impl Action {
    /// The action's name in the coverage counters.
    pub(crate) const fn name(&self) -> &'static str {
        match self {
            Self::Crash { .. } => "crash",
            Self::CrashAll { .. } => "crash_all",
            Self::Pause { .. } => "pause",
            Self::Split { .. } => "split",
            Self::Isolate { .. } => "isolate",
            Self::Bridge { .. } => "bridge",
            Self::Ring => "ring",
            Self::CutOneWay { .. } => "cut_one_way",
            Self::Heal => "heal",
            Self::Stall { .. } => "disk_stalled",
            Self::Full { .. } => "disk_full",
            Self::FailReads { .. } => "read_error",
            Self::SnapshotBusy { .. } => "snapshot_busy",
            Self::Campaign { .. } => "campaign",
            Self::Transfer { .. } => "transfer",
            Self::ForgetLeader { .. } => "forget_leader",
            Self::Unreachable { .. } => "unreachable",
            Self::Compact { .. } => "compact",
            Self::Burst { .. } => "burst",
            Self::Reconfigure { .. } => "reconfigure",
        }
    }
}

/// How the group gets its initial membership.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Founding {
    Bootstrap,
    /// The initial membership comes from a snapshot at this index.
    Snapshot(u64),
    /// Each founder starts with the initial membership already in its storage.
    StoredList,
    /// Every node starts with the initial membership in its storage, including nodes that join
    /// later.
    StoredListEverywhere,
    /// Each founder starts with the initial membership in its storage, and also calls `bootstrap`
    /// with only the first founder as a peer.
    StoredListAndBootstrap,
    /// At startup, each founder builds the initial membership by applying a list of membership
    /// changes, one for each founder.
    AppliedList,
}

/// Which component ensures that only one membership change is in progress (Raft paper, section 6).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Changes {
    /// The core validates membership changes.
    ByCore,
    /// The application validates membership changes, because some nodes have raftcore's own
    /// validation turned off. The application proposes a change only on a leader that has applied
    /// its whole log.
    ByApplication,
    /// Membership changes are not validated. A term can then have two leaders, and most of the
    /// simulator's invariants can be violated as a result.
    Unchecked,
}

/// All parameters of a simulation run, derived from its seed.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) seed: u64,
    pub(crate) voters: usize,
    pub(crate) founding: Founding,
    pub(crate) configs: Vec<Config>,
    /// Each node's tick interval, in units of virtual time.
    pub(crate) periods: [u64; SLOTS],
    pub(crate) election_ticks: u64,
    /// Whether the application stores its state separately from the log.
    pub(crate) keeps_state: bool,
    pub(crate) conditions: Conditions,
    /// The probability, per mille, that the application runs the next step of its loop without
    /// delay. Otherwise the step is delayed by at most `pause`.
    pub(crate) at_once: u64,
    pub(crate) pause: u64,
    pub(crate) clients: usize,
    pub(crate) think: u64,
    pub(crate) padding: u64,
    pub(crate) stops_removed: bool,
    pub(crate) compacts_every: u64,
    pub(crate) leases: bool,
    pub(crate) changes: Changes,
    /// Whether peers may send arbitrary bytes.
    pub(crate) hostile: bool,
    pub(crate) noise: Noise,
    /// Whether Raft's invariants are checked. They cannot hold with hostile peers or unchecked
    /// membership changes; only basic checks apply then, such as that every node can restart.
    pub(crate) is_checked: bool,
    pub(crate) actions: Vec<(u64, Action)>,
    pub(crate) safety_ends: u64,
    pub(crate) sabotage: Sabotage,
    /// Whether each node's storage is a real `raftcore-log`, rather than only the simulated disk.
    pub(crate) uses_log: bool,
    /// Whether the application calls `report_snapshot` after sending a snapshot.
    pub(crate) reports_snapshots: bool,
}

/// Simulation settings that the caller fixes. Without an override, the seed determines a setting.
#[derive(Clone, Copy, Debug, Default)]
pub struct Overrides {
    /// Use lease reads, with clock rates that differ by at most this percentage.
    pub leases: Option<u64>,
    /// The length of the simulation's fault phase, in election timeouts.
    pub length: Option<u64>,
    /// If `leases` is set, use `ReadOnly::LeaseUnverified`: the lease reads of etcd's raft, which
    /// can be stale.
    pub unverified: bool,
    /// Turn off the validation of membership changes, but still check all invariants.
    pub unchecked: bool,
    /// Inject invalid messages and spurious calls between the real messages.
    pub noisy: bool,
    /// Let peers forge messages. Only basic checks apply then, such as that every node can restart.
    pub hostile: bool,
    /// The bug to inject into the simulated application.
    pub sabotage: Sabotage,
    /// Whether the nodes run on the library's durable log.
    pub uses_log: bool,
}

/// Formats the overrides as command-line options.
impl fmt::Display for Overrides {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(percent) = self.leases {
            write!(f, " --lease {percent}")?;
        }
        if self.unverified {
            write!(f, " --unverified")?;
        }
        if let Some(length) = self.length {
            write!(f, " --length {length}")?;
        }
        if self.unchecked {
            write!(f, " --unchecked")?;
        }
        if self.noisy {
            write!(f, " --noisy")?;
        }
        if self.hostile {
            write!(f, " --hostile")?;
        }
        if self.uses_log {
            write!(f, " --log")?;
        }
        match self.sabotage {
            Sabotage::None => Ok(()),
            sabotage => write!(f, " --sabotage {}", sabotage.name()),
        }
    }
}

impl Plan {
    /// Generates the simulation plan for a seed.
    pub(crate) fn of(seed: u64, overrides: &Overrides) -> Self {
        let r = &mut Random::fork(seed, 1);
        let voters = r.pick(&[1, 2, 3, 3, 3, 3, 4, 5, 5, 7]);
        let election_ticks = r.pick(&[4, 6, 10, 10, 10, 20]);
        let election = election_ticks * TICK;
        let spread = overrides.leases.unwrap_or_else(|| r.pick(&[0, 1, 5, 20, 60]));
        // Unless an override forces lease reads, enable them at random, and only if clock rates
        // differ by at most 5%. That is within the 10% that leases tolerate, so lease reads must be
        // linearizable like all other reads.
        let leases = overrides.leases.is_some() || spread <= 5 && r.chance(150);
        let drawn = r.pick(&[40, 80, 80, 160]);
        let length = overrides.length.unwrap_or(drawn);
        let hostile = !leases && r.chance(40) || overrides.hostile;
        // With read leases, give each node either the fastest or the slowest clock rate. That
        // produces the worst case for a lease: a leader with a slow clock and followers with fast
        // clocks.
        let percent = |r: &mut Random| match leases {
            true => 100 + r.pick(&[0, 0, 0, spread]),
            false => 100 + r.below(spread + 1),
        };
        let mut plan = Self {
            seed,
            voters,
            founding: if r.chance(500) { Founding::Bootstrap } else { Founding::Snapshot(10) },
            configs: configs(r, election_ticks, leases),
            periods: std::array::from_fn(|_| TICK * percent(r) / 100),
            election_ticks,
            keeps_state: r.chance(500),
            conditions: conditions(r, election),
            at_once: r.pick(&[0, 300, 700, 900, 1000, 1000]),
            pause: r.pick(&[10, 100, 500, TICK]),
            clients: r.pick(&[0, 2, 4, 6]),
            think: r.pick(&[200, TICK, 4 * TICK]),
            padding: r.pick(&[0, 0, 20, 200]),
            stops_removed: r.chance(700),
            compacts_every: r.pick(&[0, 1, 5, 20, 100]),
            leases,
            changes: Changes::ByCore,
            hostile,
            noise: Noise::default(),
            is_checked: !hostile,
            actions: Vec::new(),
            safety_ends: length * election,
            sabotage: overrides.sabotage,
            uses_log: overrides.uses_log,
            reports_snapshots: true,
        };
        if leases {
            // Use very busy clients, so that a stale read is likely to be observed.
            (plan.clients, plan.think, plan.voters) = (6, 200, plan.voters.clamp(3, 5));
            if overrides.unverified {
                let configs = plan.configs.iter_mut();
                configs.for_each(|config| config.read_only = ReadOnly::LeaseUnverified);
            }
        }
        if overrides.sabotage == Sabotage::HastyVotes {
            plan.configs.iter_mut().for_each(|config| config.votes_wait_for_sync = false);
        }
        plan.vary(&mut Random::fork(seed, 3), overrides);
        plan.actions = actions(r, &plan);
        let r = &mut Random::fork(seed, 4);
        plan.hang_disks(r);
        if r.chance(200) {
            plan.reports_snapshots = false;
            let configs = plan.configs.iter_mut();
            configs.for_each(|config| config.snapshot_timeout_ticks = election_ticks as u32);
        }
        plan.found_from_list(&mut Random::fork(seed, FOUNDING_STREAM));
        plan.add_noise(&mut Random::fork(seed, NOISE_STREAM), overrides);
        plan
    }

    fn add_noise(&mut self, r: &mut Random, overrides: &Overrides) {
        if r.chance(100) || overrides.noisy {
            self.noise.invalid = r.pick(&[20, 200, 400]);
            self.noise.stray_calls = r.pick(&[5, 20, 100]);
        }
        if self.hostile && (r.chance(750) || overrides.hostile) {
            self.noise.forged = r.pick(&[10, 100, 500]);
        }
    }

    /// For some seeds, changes the plan so that the initial membership is a list kept outside the
    /// log. Each initial member finds that list in its storage, or builds it by applying membership
    /// changes at startup. Either way, the log does not name all initial members.
    fn found_from_list(&mut self, r: &mut Random) {
        use Founding::{AppliedList, StoredList, StoredListAndBootstrap, StoredListEverywhere};
        if r.chance(300) {
            let ways =
                [StoredList, StoredList, StoredListEverywhere, StoredListAndBootstrap, AppliedList];
            self.founding = r.pick(&ways);
            // Often disable compaction, so that new members catch up from the log instead of a
            // snapshot.
            self.compacts_every = r.pick(&[0, 0, 100, self.compacts_every]);
        }
    }

    /// Lengthens some disk stalls, so that a leader with a stalled disk must step down before the
    /// stall ends.
    fn hang_disks(&mut self, r: &mut Random) {
        if r.chance(300) {
            for (_, action) in &mut self.actions {
                if let Action::Stall { length, .. } = action
                    && r.chance(300)
                {
                    *length *= 8;
                }
            }
        }
    }

    /// Randomises further settings of the plan. These settings use a separate random stream.
    /// Otherwise they would shift the other random choices, and the seeds in `REGRESSIONS` would
    /// produce different plans.
    fn vary(&mut self, r: &mut Random, overrides: &Overrides) {
        if self.voters == 7 && !self.leases && r.chance(400) {
            self.voters = 6;
        }
        let per_mille = r.below(1000);
        if overrides.unchecked || per_mille < 20 {
            self.changes = Changes::Unchecked;
            self.is_checked = overrides.unchecked && !self.hostile;
        } else if per_mille < 120 {
            self.changes = Changes::ByApplication;
        }
        let few_reads = r.chance(50);
        let coalesces = switched(r);
        for config in &mut self.configs {
            config.validate_conf_changes = match self.changes {
                Changes::ByCore => true,
                Changes::ByApplication => r.chance(300),
                Changes::Unchecked => false,
            };
            if few_reads {
                config.max_pending_reads = 1;
            }
            config.coalesce_appends = coalesces(r);
        }
    }
}

fn conditions(r: &mut Random, election: u64) -> Conditions {
    let delay = r.pick(&[10, 50, 200, 800]);
    Conditions {
        delay,
        jitter: r.pick(&[0, delay, 4 * delay]),
        drops: r.pick(&[0, 0, 10, 50, 200]),
        duplicates: r.pick(&[0, 0, 10, 100]),
        spikes: r.pick(&[0, 0, 20, 100]),
        very_late: r.pick(&[0, 0, 5, 20]),
        late_by: election * r.pick(&[1, 5, 20]),
        corrupts: r.pick(&[0, 0, 5, 20]),
    }
}

/// Returns a generator that enables an option on all nodes, on none, or on a random subset.
fn switched(r: &mut Random) -> impl Fn(&mut Random) -> bool + use<> {
    let per_mille = r.pick(&[0, 1000, 1000, 500]);
    move |r| r.chance(per_mille)
}

fn configs(r: &mut Random, election_ticks: u64, leases: bool) -> Vec<Config> {
    let (check_quorum, pre_vote, is_async) = (switched(r), switched(r), switched(r));
    let heartbeat = r.pick(&[1, 1, 1, 2]).min(election_ticks / 3).max(1) as u32;
    let max_message_bytes = r.pick(&[0, 40, 300, 1 << 20, 1 << 20]);
    // Allow fewer in-flight appends when the message size limit is small. Reordered appends are
    // rejected, and each rejection makes the leader resend all appends in flight. With 256 small
    // appends in flight, these resends would keep the simulation from ever ending.
    let widest = if max_message_bytes < 1 << 20 { 16 } else { 256 };
    let inflight = r.pick(&[1, 2, 8, 256]).min(widest);
    let inflight_bytes = r.pick(&[0, 0, max_message_bytes.max(1), 2 * max_message_bytes + 100]);
    let committed_bytes = r.pick(&[0, 1, 60, 1 << 20]);
    let uncommitted_bytes = r.pick(&[0, 0, 0, 100]);
    let forwards = switched(r);
    let steps_down = r.chance(800);
    let member = |slot: usize| {
        let mut config = Config::new(slot as u64 + 1, r.next());
        config.election_timeout_ticks = election_ticks as u32;
        config.heartbeat_interval_ticks = heartbeat;
        config.async_storage_writes = is_async(r);
        config.max_message_bytes = max_message_bytes;
        config.max_inflight_messages = inflight;
        config.max_inflight_bytes = inflight_bytes;
        config.max_committed_bytes_per_ready = committed_bytes;
        config.max_uncommitted_bytes = uncommitted_bytes;
        config.check_quorum = check_quorum(r) || leases;
        config.pre_vote = pre_vote(r);
        config.forward_proposals = forwards(r);
        config.step_down_on_removal = steps_down;
        if leases {
            config.read_only = ReadOnly::LeaseBased;
        }
        config
    };
    (0..SLOTS).map(member).collect()
}

/// A function that generates a random action.
type Draw = fn(&mut Random, u64) -> Action;

fn who(r: &mut Random) -> Who {
    if r.chance(400) { Who::Leader } else { Who::Running(r.next()) }
}

/// A random duration from a tenth of an election timeout to three election timeouts.
fn some_time(r: &mut Random, election: u64) -> u64 {
    r.between(election / 10, 3 * election)
}

const NETWORK_AND_NODES: &[Draw] = &[
    |r, e| Action::Crash { who: who(r), down_for: some_time(r, e) },
    |r, e| Action::Crash { who: who(r), down_for: r.below(e / 4) },
    |r, e| Action::CrashAll { down_for: r.below(e) },
    |r, e| Action::Pause { who: who(r), length: some_time(r, e) },
    |r, _| Action::Split { mask: r.next() },
    |r, _| Action::Isolate { who: who(r) },
    |r, _| Action::Bridge { mask: r.next(), bridge: r.next() },
    |_, _| Action::Ring,
    |r, _| Action::CutOneWay { from: r.next(), to: r.next() },
];

const DISKS: &[Draw] = &[
    |r, e| Action::Stall { who: who(r), length: some_time(r, e) },
    |r, e| Action::Full { who: who(r), length: some_time(r, e) },
    |r, e| Action::FailReads { who: who(r), length: some_time(r, e) },
    |r, e| Action::SnapshotBusy { who: who(r), length: some_time(r, e) },
];

const REQUESTS: &[Draw] = &[
    |r, _| Action::Campaign { who: who(r) },
    |r, _| Action::Transfer { who: who(r), to: r.next() },
    |r, _| Action::ForgetLeader { who: who(r) },
    |r, _| Action::Unreachable { who: who(r), member: r.next() },
    |r, _| Action::Compact { who: who(r), keep: r.pick(&[0, 0, 1, 5]) },
    |r, _| Action::Burst { who: who(r), count: r.between(1, 40), bytes: r.pick(&[0, 10, 200]) },
];

/// Generates the plan's actions, sorted by time.
fn actions(r: &mut Random, plan: &Plan) -> Vec<(u64, Action)> {
    let election = plan.election_ticks * TICK;
    let mut menu: Vec<(u64, Draw)> = Vec::new();
    for draw in [NETWORK_AND_NODES, DISKS, REQUESTS].into_iter().flatten() {
        if r.chance(500) {
            menu.push((r.between(1, 10), *draw));
        }
    }
    if plan.leases {
        // Leases rely on the nodes' clocks, and pausing a process stops its clock. So remove the
        // pause action when leases are used.
        let mut probe = r.clone();
        menu.retain(|(_, draw)| !matches!(draw(&mut probe, election), Action::Pause { .. }));
    }
    if r.chance(600) && !plan.leases {
        let weight = r.between(1, 30);
        menu.push((weight, |r, _| Action::Reconfigure { who: who(r), how: r.next() }));
    }
    if plan.leases {
        menu.push((20, |r, _| Action::Isolate {
            who: {
                let _ = r;
                Who::Leader
            },
        }));
    }
    let total: u64 = menu.iter().map(|(weight, _)| weight).sum();
    // Add actions that heal the network, so that partitions end.
    let heals = r.between(total / 8 + 1, total / 2 + 2);
    let gap = r.pick(&[election / 4, election / 2, election, 2 * election]);
    let mut actions = Vec::new();
    let mut now = 3 * election;
    while now < plan.safety_ends {
        let mut at = r.below(total + heals);
        let found = menu.iter().find(|(weight, _)| {
            let hit = at < *weight;
            at = at.saturating_sub(*weight);
            hit
        });
        let action = found.map_or(Action::Heal, |(_, draw)| draw(r, election));
        actions.push((now, action));
        now += r.between(1, 2 * gap);
    }
    actions
}
