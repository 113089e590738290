//! The features that a seed enables. Small subsets of features reach states that all features
//! together do not (swarm testing).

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
    /// Empties a folder, or replaces a disk whose log is damaged.
    Wipe = ("wipe", 35),
    /// Rolls a host back to a copy of its folder, whose later state another host knows.
    OldCopy = ("old-copy", 25),
    /// Rolls a host back to a copy of its folder that is too recent for other hosts to distinguish
    /// from the current folder.
    YoungCopy = ("young-copy", 12),
    /// Runs a host on an old copy of its folder while the original host runs too.
    Clone = ("clone", 15),
    /// Copies a running host's folder and starts a second host on the copy at once. The peers may
    /// refuse either of the two.
    LiveClone = ("live-clone", 10),
    /// Starts two hosts with each other's folders.
    Swap = ("swap", 10),
    EmptyDatabase = ("empty-database", 20),
    Add = ("add", 50),
    /// Removes a member, and may switch it off as soon as the call has returned.
    Remove = ("remove", 35),
    /// Removes a member and adds it again.
    Readd = ("readd", 25),
    /// Adds a host and removes another.
    Replace = ("replace", 25),
    /// Grows a group to five members or shrinks it to one. It may have 1, 2, 3 or 5 founders.
    Resize = ("resize", 35),
    Transfer = ("transfer", 35),
    /// Adds a host with a wrong address, and corrects it later.
    WrongAddress = ("wrong-address", 15),
    /// Restarts a host at a new address.
    Move = ("move", 15),
    /// Restarts a host with other `members`. A joiner names itself.
    WrongList = ("wrong-list", 15),
    /// One founder has other `members` at its first start.
    FounderList = ("founder-list", 6),
    /// Runs another cluster with the same ids, one of them at the same address.
    SecondCluster = ("second-cluster", 12),
    Clock = ("clock", 15),
    Close = ("close", 25),
    /// Keeps a host down for long.
    SwitchOff = ("switch-off", 30),
    /// Destroys some folders, damages others, and recovers the rest in whatever state they are.
    Recover = ("recover", 30),
    /// Bytes pass in one direction only.
    OneWay = ("one-way", 30),
    /// A host can dial but cannot be dialed.
    Firewall = ("firewall", 15),
    /// A round trip takes a third of the election timeout, up to a second.
    SlowLinks = ("slow-links", 15),
    /// A host is paused for minutes.
    LongPause = ("long-pause", 10),
    /// Bytes arrive after their sender has restarted.
    LateBytes = ("late-bytes", 30),
    /// Snapshots have several chunks.
    BigSnapshots = ("big-snapshots", 6),
    /// A snapshot is made after a few entries, so members often need one.
    ShortLog = ("short-log", 15),
    /// Callers open so many sessions that the older ones expire.
    ExpireSessions = ("expire-sessions", 1),
    /// All hosts lose power right after a change of the voters, and the leader stays off.
    Outage = ("outage", 25),
    /// A leader is paused during the removal of a member, and then reaches only that host.
    StaleLeader = ("stale-leader", 10),
    /// Each cluster has a name.
    ClusterNames = ("cluster-names", 50),
    /// Callers pause, so that the groups rest.
    Idle = ("idle", 50),
    /// Calls of state machines are slow, and hang on single hosts.
    SlowMachines = ("slow-machines", 40),
    /// Closes a group on a host that keeps running, and opens it again.
    CloseGroup = ("close-group", 30),
    /// Hosts balance their leaders, and durable state machines persist at intervals.
    Balance = ("balance", 25),
    /// Some commands set a deadline, some have request ids, and some reads are local.
    Service = ("service", 50),
    /// Restarts hosts with newer and older programs, and raises the state machine's version.
    Upgrade = ("upgrade", 30),
    /// Compares the members' digests.
    Verify = ("verify", 30),
    /// A command fails on every member, and is skipped.
    FailingCommand = ("failing-command", 15),
    /// Takes backups, and after the run restores them into a new cluster.
    Backup = ("backup", 30),
    /// Each command takes time in `apply`, so that one host or all of them get a backlog.
    SlowApply = ("slow-apply", 25),
    /// The disk of one host, or of all, stays slow for long.
    SlowDisk = ("slow-disk", 20),
    /// Something else fills the disk of one host, or of all, for long.
    FullDisk = ("full-disk", 20),
    /// The volumes have the minimum size that the guide allows, and fill up before a snapshot is
    /// due.
    SmallVolume = ("small-volume", 15),
    /// For a while, commands come faster than any member applies them.
    Overload = ("overload", 15),
    /// Adds a host whose program is too old for the group.
    OldJoiner = ("old-joiner", 15),
    /// A program opens a group long after its start, or never.
    LateOpen = ("late-open", 25),
    /// Adds members that stay learners.
    Learners = ("learners", 20),
}

/// The settings of one run. Times are in microseconds.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) features: Vec<Feature>,
    /// The first hosts found the groups; the others join.
    pub(crate) founders: usize,
    /// The election timeout.
    pub(crate) timeout: u64,
    /// The minimum network latency.
    pub(crate) base_latency: u64,
    /// The longest time between two faults.
    pub(crate) fault_gap: u64,
}

impl Plan {
    /// `selection` is the value of `HOST_SIM_OPERATOR`. It changes no other choice of the seed.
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
            features: Vec::new(),
            founders: 3,
            timeout: 500 * MILLIS,
            base_latency: 0,
            fault_gap: 0,
        };
        for &(feature, name, percent) in FEATURES {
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
    /// dead connection, the pause between dials, some elections, and a snapshot.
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

    /// The option `snapshot_bytes`, which also limits the backlog of a slow state machine. `None`:
    /// the default.
    pub(crate) fn snapshot_bytes(&self) -> Option<u64> {
        (self.has(Feature::SlowApply) && !self.has(Feature::SmallVolume)).then_some(SEGMENT_BYTES)
    }

    /// The padding of a snapshot. A big snapshot needs three chunks in a transfer.
    pub(crate) fn snapshot_filling(&self) -> usize {
        match (self.has(Feature::BigSnapshots), self.has(Feature::SmallVolume)) {
            (true, _) => (2 << 20) + 4096,
            (false, true) => 24 << 10,
            (false, false) => 0,
        }
    }

    /// The maximum padding of a command.
    pub(crate) fn command_filling(&self) -> usize {
        if self.has(Feature::SmallVolume) || self.has(Feature::SlowApply) { 2000 } else { 60 }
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
