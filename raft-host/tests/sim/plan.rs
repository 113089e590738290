//! The features (kinds of fault and operator action) that each seed enables. A seed enables only a
//! subset, because small subsets reach states that all features together do not (swarm testing).

use std::fmt;

use raftcore_host::testing::parts::{MILLIS, Random, SECONDS};

use crate::host::SEGMENT_BYTES;

/// Declares each feature with its name, and the percentage of seeds that enable it.
macro_rules! features {
    ($($(#[$doc:meta])* $feature:ident = ($name:literal, $percent:literal),)+) => {
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub(crate) enum Feature {
            $($(#[$doc])* $feature,)+
        }

        const FEATURES: &[(Feature, &str, u64)] = &[$((Feature::$feature, $name, $percent),)+];
    };
}

features! {
    /// Empties a host's data folder, or replaces a disk whose log is damaged.
    Wipe = ("wipe", 35),
    /// Rolls a host back to an old copy of its data folder. The rollback is detectable, because
    /// another host has seen a later state of that folder.
    OldCopy = ("old-copy", 25),
    /// Rolls a host back to a copy of its data folder. The copy is so recent that other hosts
    /// cannot distinguish it from the current folder.
    YoungCopy = ("young-copy", 12),
    /// Starts a second process on an old copy of a host's data folder, while the original host
    /// keeps running.
    Clone = ("clone", 15),
    /// Copies a running host's data folder, and at once starts a second host on the copy. The peers
    /// may refuse either of the two hosts.
    LiveClone = ("live-clone", 10),
    /// Starts two hosts with each other's data folders.
    Swap = ("swap", 10),
    EmptyDatabase = ("empty-database", 20),
    Add = ("add", 50),
    /// Removes a member. The member's host may be switched off as soon as the removal call has
    /// returned.
    Remove = ("remove", 35),
    /// Removes a member and adds it again.
    Readd = ("readd", 25),
    /// Adds a host and removes another.
    Replace = ("replace", 25),
    /// Grows a group to five members or shrinks it to one. The group may start with 1, 2, 3 or 5
    /// members.
    Resize = ("resize", 35),
    Transfer = ("transfer", 35),
    /// Adds a host with a wrong address, and corrects it later.
    WrongAddress = ("wrong-address", 15),
    /// Restarts a host at a new address.
    Move = ("move", 15),
    /// Restarts a host with a wrong `members` option. The option lists the initial members, the
    /// restarted host itself even if it joined later, and one random host.
    WrongList = ("wrong-list", 15),
    /// At its first start, one initial member has a different `members` option from the others.
    FounderList = ("founder-list", 6),
    /// Runs a second cluster whose hosts have the same ids as those of the first cluster. One host
    /// of the second cluster takes over the network address of the first cluster's host with the
    /// same id.
    SecondCluster = ("second-cluster", 12),
    Clock = ("clock", 15),
    Close = ("close", 25),
    /// Keeps a host switched off for a long time.
    SwitchOff = ("switch-off", 30),
    /// Destroys some data folders and damages others. Then runs a quorum recovery on the surviving
    /// folders, whatever their state.
    Recover = ("recover", 30),
    /// Between a host and one or all of its peers, bytes pass in one direction only.
    OneWay = ("one-way", 30),
    /// A host can open connections, but incoming connections are blocked.
    Firewall = ("firewall", 15),
    /// The network is slow: a round trip takes a third of the election timeout, which is 1 or 3
    /// seconds.
    SlowLinks = ("slow-links", 15),
    /// A host is paused for minutes.
    LongPause = ("long-pause", 10),
    /// Bytes arrive after their sender has restarted.
    LateBytes = ("late-bytes", 30),
    /// Snapshots have several chunks.
    BigSnapshots = ("big-snapshots", 6),
    /// Snapshots are made every few entries, so lagging members often need a snapshot to catch up.
    ShortLog = ("short-log", 15),
    /// Clients open so many sessions that the older ones expire.
    ExpireSessions = ("expire-sessions", 1),
    /// All hosts lose power right after a change of the voters, and the leader stays off.
    Outage = ("outage", 25),
    /// A member is removed while a leader is paused. When the paused leader resumes, it can reach
    /// only the removed member's host.
    StaleLeader = ("stale-leader", 10),
    /// Each cluster is configured with a cluster name.
    ClusterNames = ("cluster-names", 50),
    /// The clients pause for long enough that the groups rest (go idle and stop ticking).
    Idle = ("idle", 50),
    /// Calls into state machines are slow, and sometimes hang on one host.
    SlowMachines = ("slow-machines", 40),
    /// Closes a group on a host that keeps running, and opens it again.
    CloseGroup = ("close-group", 30),
    /// Turns on two independent options. `balance_leaders` spreads the groups' leaders evenly over
    /// the hosts. `persist_interval` makes durable state machines persist periodically.
    Balance = ("balance", 25),
    /// Clients use three more features: commands that set a timer in the state machine, commands
    /// with request ids, and local reads.
    Service = ("service", 50),
    /// Restarts hosts with newer and older versions of the application, and raises the state
    /// machine's version.
    Upgrade = ("upgrade", 30),
    /// Compares the digests of the members' states.
    Verify = ("verify", 30),
    /// A command fails on every member, and is skipped.
    FailingCommand = ("failing-command", 15),
    /// Takes backups, and restores them into a new cluster at the end of the simulation run.
    Backup = ("backup", 30),
    /// Each command takes time in `apply`, so that unapplied entries pile up on one host or on all
    /// hosts.
    SlowApply = ("slow-apply", 25),
    /// The disk of one host, or of every host, stays slow for a long time.
    SlowDisk = ("slow-disk", 20),
    /// Another program keeps the disk of one host, or of every host, full for a long time.
    FullDisk = ("full-disk", 20),
    /// The disks have the minimum size that the user guide allows, and fill up before a snapshot is
    /// due.
    SmallVolume = ("small-volume", 15),
    /// For a while, commands come faster than any member applies them.
    Overload = ("overload", 15),
    /// Adds a host whose application is too old for the group's state machine version.
    OldJoiner = ("old-joiner", 15),
    /// A host's application opens a group long after the host has started, or never opens it.
    LateOpen = ("late-open", 25),
    /// Adds members that stay learners.
    Learners = ("learners", 20),
    /// The disks are large and report their free space, so the logs keep old files for reuse.
    LargeVolume = ("large-volume", 20),
    /// The hosts keep replay files. A command ends the process of every member, and is skipped.
    CrashingCommand = ("crashing-command", 20),
    /// A separate run with many groups comes first: see the module `crowd`.
    ManyGroups = ("many-groups", 8),
    /// A separate run in which nobody is unwell comes first: see the module `harm`.
    Harm = ("harm", 50),
    /// A separate run with a state that grows and shrinks comes first: see the module `drain`.
    Drain = ("drain", 25),
    /// A separate run with power cuts during syncs comes first: see the module `promises`.
    Promises = ("promises", 25),
    /// The hosts have the option `preferred_leaders`, and the operator changes it host by host.
    PreferredLeaders = ("preferred-leaders", 20),
    /// Some or all hosts have the option `snapshots_on_demand`: see `operator/on_demand.rs`.
    OnDemand = ("on-demand", 30),
    /// A separate run with `snapshots_on_demand` comes first: see the module `large_states`.
    LargeStates = ("large-states", 15),
    /// Cloud disks stall now and then, and the power may fail meanwhile. A separate run with such
    /// disks comes first: see the module `tails`.
    DiskTails = ("disk-tails", 30),
    /// A separate run in which any founders lose their folders comes first: see the module
    /// `founding`.
    Founding = ("founding", 50),
    /// A separate run in which `apply` changes at restarts comes first: see the module `releases`.
    Releases = ("releases", 25),
    /// Some state machines ask for format 3, so it is raised whenever the first of them leads.
    RaiseFormat = ("raise-format", 40),
}

/// The features from this position on are drawn from a generator of their own. Add a new feature at
/// the end: a seed that does not enable it then keeps its run.
const FIRST_DRAWN_APART: usize = Feature::LargeVolume as usize;

/// The settings of one simulation run. Times are in microseconds.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) seed: u64,
    pub(crate) features: Vec<Feature>,
    /// The number of initial members. The first `founders` hosts bootstrap the groups, and the
    /// other hosts join later.
    pub(crate) founders: usize,
    /// The election timeout.
    pub(crate) timeout: u64,
    /// The minimum network latency.
    pub(crate) base_latency: u64,
    /// The longest time between two faults.
    pub(crate) fault_gap: u64,
}

impl Plan {
    /// Derives the settings of a simulation run from `seed`. `selection` is the value of
    /// `HOST_SIM_OPERATOR`. It restricts the enabled features, and affects none of the seed's other
    /// random choices.
    pub(crate) fn new(seed: u64, selection: &str) -> Self {
        let names: Vec<&str> = selection.split(',').collect();
        let known: Vec<&str> = FEATURES.iter().map(|(_, name, _)| *name).collect();
        for name in names.iter().map(|name| name.trim_start_matches('-')) {
            let is_known = ["all", "none"].contains(&name) || known.contains(&name);
            assert!(is_known, "HOST_SIM_OPERATOR: {name:?} is none of {known:?}");
        }
        let mut random = Random::new(!seed);
        let thinning = random.pick(&[1, 1, 2, 4]);
        let mut plan = Self {
            seed,
            features: Vec::new(),
            founders: 3,
            timeout: 500 * MILLIS,
            base_latency: 0,
            fault_gap: 0,
        };
        let mut apart = Random::new(seed.rotate_left(32));
        for &(feature, name, percent) in FEATURES {
            let random =
                if (feature as usize) < FIRST_DRAWN_APART { &mut random } else { &mut apart };
            let is_drawn = random.between(0, 100 * thinning) < percent && names.contains(&"all");
            let is_excluded = names.iter().any(|other| other.strip_prefix('-') == Some(name));
            if (is_drawn || names.contains(&name)) && !is_excluded {
                plan.features.push(feature);
            }
        }
        let (founders, timeout) = (random.pick(&[1, 1, 2, 3, 5]), random.pick(&[1, 3]) * SECONDS);
        if plan.has(Feature::Resize) {
            plan.founders = founders;
        }
        if plan.has(Feature::SlowLinks) {
            (plan.timeout, plan.base_latency) = (timeout, timeout / 6);
        }
        plan.fault_gap = random.pick(&[3, 3, 10, 40]) * plan.timeout;
        plan
    }

    pub(crate) fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    /// The time within which a healthy majority must answer a call. It covers the detection of a
    /// dead connection, the delay before reconnecting, some elections, and a snapshot transfer.
    pub(crate) const fn progress_bound(&self) -> u64 {
        16 * self.timeout + 4 * SECONDS
    }

    pub(crate) fn snapshot_entries(&self) -> u64 {
        match (self.has(Feature::BigSnapshots), self.has(Feature::ShortLog)) {
            (true, _) => 250,
            (false, false) if self.has(Feature::SmallVolume) => 1_000_000,
            (false, true) => 6,
            (false, false) => 60,
        }
    }

    /// The value for the host option `snapshot_bytes`, or `None` for the default. The option also
    /// limits the backlog of a slow state machine, and the number of spare log files.
    pub(crate) fn snapshot_bytes(&self) -> Option<u64> {
        let is_set = self.has(Feature::SlowApply) || self.has(Feature::LargeVolume);
        (is_set && !self.has(Feature::SmallVolume)).then_some(SEGMENT_BYTES)
    }

    /// The number of padding bytes in each snapshot. With `BigSnapshots`, a snapshot transfer needs
    /// three chunks.
    pub(crate) fn snapshot_filling(&self) -> usize {
        match (self.has(Feature::BigSnapshots), self.has(Feature::SmallVolume)) {
            (true, _) => (2 << 20) + 4096,
            (false, true) => 24 << 10,
            (false, false) => 0,
        }
    }

    /// The maximum number of padding bytes in a command.
    pub(crate) fn command_filling(&self) -> usize {
        let with_long_commands = [Feature::SmallVolume, Feature::LargeVolume, Feature::SlowApply];
        if with_long_commands.into_iter().any(|feature| self.has(feature)) { 2000 } else { 60 }
    }

    pub(crate) const fn call_timeout(&self) -> u64 {
        6 * self.timeout
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let enabled = FEATURES.iter().filter(|(feature, ..)| self.has(*feature));
        let names: Vec<&str> = enabled.map(|(_, name, _)| *name).collect();
        let (founders, timeout) = (self.founders, self.timeout / MILLIS);
        write!(f, "{founders} founders, timeout {timeout} ms, features [{}]", names.join(","))
    }
}
