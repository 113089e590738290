//! Checks the rules of `snapshots_on_demand` that the events, the disk and the database of one
//! member show. The module `large_states` checks those that need a calm cluster.

use std::collections::BTreeSet;
use std::io::Read;
use std::sync::{Arc, Mutex};

use raftcore::Storage;
use raftcore_log::{Folder, SimDisk};

use crate::exemptions::allowed;
use crate::failure::check;
use crate::history::lock;
use crate::machine::Database;
use crate::plan::{Feature, Plan};
use crate::simulator::{GROUPS, Simulator};

/// What a snapshot's event reports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Report {
    Stub,
    Whole,
    Received,
    Sent,
    /// The receiver of a transfer could not store the snapshot.
    Refused,
}

impl Report {
    pub(crate) fn of(what: &str) -> Self {
        match what {
            _ if what.starts_with("made as a stub") => Self::Stub,
            _ if what.starts_with("made") => Self::Whole,
            _ if what.starts_with("received") => Self::Received,
            _ if what.starts_with("sent") => Self::Sent,
            _ => Self::Refused,
        }
    }
}

/// The snapshots of one member since its process has started.
#[derive(Debug, Default)]
pub(crate) struct Snapshots {
    /// The index of the stored snapshot.
    pub(crate) last: u64,
    is_stub: bool,
    /// The indexes at which the member has had a stub, and no whole snapshot.
    stubs: BTreeSet<u64>,
}

impl Snapshots {
    /// Looks at a copy of the disk. A snapshot that cannot be read does not count.
    pub(crate) fn on_disk(disk: &SimDisk, log: &raftcore_log::Options, group: usize) -> Self {
        let read = || {
            let folder = Folder::open_on(Arc::new(disk.copy()), log).ok()?;
            let storage = folder.group(group as u64 + 1).ok()?;
            let snapshot = storage.snapshot().ok()?;
            let mut start = [0; 4];
            storage.open_snapshot(&snapshot).ok()?.read_exact(&mut start).ok()?;
            let last = snapshot.index().0;
            let is_stub = start == [0; 4];
            Some(Self { last, is_stub, stubs: is_stub.then_some(last).into_iter().collect() })
        };
        read().unwrap_or_default()
    }

    pub(crate) const fn is_stub(&self) -> bool {
        self.is_stub
    }

    /// Whether neither the stored snapshot nor the database has the snapshot's state.
    pub(crate) fn is_state_lost(&self, database: &Mutex<Database>) -> bool {
        self.is_stub() && lock(database).index() < self.last
    }

    /// Checks an event of `member`. `durable` is the last entry that its database has.
    pub(crate) fn on_event(&mut self, member: &str, report: Report, index: u64, durable: u64) {
        match report {
            Report::Stub => {
                // This also keeps a received snapshot until its `restore` and `persist` have ended.
                check!(
                    index <= durable,
                    "stub-ahead",
                    "{member} has stored a stub at {index}, but its database ends at {durable}"
                );
                // A transfer may still send the whole snapshot that this stub replaces.
                self.stubs.extend((index > self.last).then_some(index));
                self.last = index;
                self.is_stub = true;
            }
            Report::Whole | Report::Received => {
                self.stubs.remove(&index);
                self.is_stub = false;
                self.last = index;
            }
            Report::Sent | Report::Refused => {
                let is_whole = !self.stubs.contains(&index);
                check!(is_whole, "stub-sent", "{member} has sent its stub at {index}");
            }
        }
    }
}

/// The pause after a whole snapshot for a member, if `earlier` ones have led to no transfer.
pub(crate) fn pause(plan: &Plan, earlier: u32) -> u64 {
    (5 * plan.timeout) << earlier.min(6)
}

/// What the checks know of one member since its process has started.
#[derive(Debug, Default)]
pub(crate) struct Watch {
    pub(crate) snapshots: Snapshots,
    /// Whether the member follows no other. A leader reports itself only after its first commit.
    may_lead: bool,
    /// Whether the member may have led, or has had a backup running, since its last own snapshot.
    may_need_whole: bool,
    /// Whether the member's state was lost when its group was last opened.
    is_state_lost: bool,
    /// How many whole snapshots the member has attempted since it last sent one.
    attempts: u32,
    /// When the pause after the last of these attempts ends, at the latest.
    pub(crate) pause_ends: u64,
}

impl Watch {
    pub(crate) const fn on_leader(&mut self, may_lead: bool) {
        self.may_lead = may_lead;
        self.may_need_whole |= may_lead;
    }

    /// Called when the writing of a whole snapshot has ended.
    pub(crate) fn on_attempt(&mut self, now: u64, plan: &Plan) {
        self.pause_ends = now + pause(plan, self.attempts);
        self.attempts += 1;
    }

    pub(crate) const fn on_backup(&mut self) {
        self.may_need_whole = true;
    }
}

/// Whether a member has stopped because its database lacks the state of its stub.
pub(crate) fn is_about_lost_state(reason: &str) -> bool {
    reason.contains("`snapshots_on_demand`") && reason.contains("\"A lost database\"")
}

impl Simulator {
    pub(crate) fn stored_snapshots(&self, host: usize, group: usize) -> Snapshots {
        Snapshots::on_disk(&self.world.hosts[host].disk, &self.options(host).log, group)
    }

    /// Whether a stopped host has a stub that is newer than its database.
    pub(crate) fn has_lost_state(&self, host: usize) -> bool {
        let databases = self.hosts[host].databases.iter().flatten();
        databases.zip(0..).any(|(it, group)| self.stored_snapshots(host, group).is_state_lost(it))
    }

    /// Called before a host's process starts.
    pub(crate) fn watch_stubs(&mut self, host: usize) {
        for group in 0..GROUPS {
            let may_have_stub = self.plan.has(Feature::OnDemand);
            let snapshots = if may_have_stub {
                self.stored_snapshots(host, group)
            } else {
                Snapshots::default()
            };
            self.hosts[host].watches[group] = Watch { snapshots, ..Watch::default() };
        }
    }

    /// Called before a host opens a group.
    pub(crate) fn foresee_stop(&mut self, host: usize, group: usize) {
        let state = &mut self.hosts[host];
        let watch = &mut state.watches[group];
        let databases = state.databases.as_ref();
        watch.is_state_lost = databases.is_some_and(|it| watch.snapshots.is_state_lost(&it[group]));
    }

    /// Checks that a member whose state is lost does not start. `error` is why the opening failed.
    pub(crate) fn check_opening(&self, host: usize, group: usize, error: Option<&str>) {
        let state = &self.hosts[host];
        // The whole host may stop before it looks at the database.
        let is_host_unfit = allowed::may_be_refused(self, host) || allowed::has_failing_disk(state);
        let is_stopped = error.is_some_and(|it| is_about_lost_state(it) || is_host_unfit);
        check!(
            !state.watches[group].is_state_lost || is_stopped,
            "state-lost",
            "{state} has a stub that is newer than database {}, but its opening gave {error:?}",
            group + 1
        );
    }

    /// Checks that only a member whose state is lost stops with the message that says so.
    pub(crate) fn check_stop_for_stub(&self, host: usize, group: usize, reason: &str) {
        let state = &self.hosts[host];
        check!(
            state.watches[group].is_state_lost || !is_about_lost_state(reason),
            "state-lost",
            "{state} has the state of group {}, but has stopped: {reason}",
            group + 1
        );
    }

    pub(crate) fn check_snapshot(&mut self, host: usize, group: usize, report: Report, index: u64) {
        let state = &mut self.hosts[host];
        let member = format!("{state} in group {}", group + 1);
        let durable = state.databases.as_ref().map(|all| lock(&all[group]).index());
        let stores_stubs = state.is_on_demand && durable.is_some();
        let watch = &mut state.watches[group];
        check!(stores_stubs || report != Report::Stub, "stub", "{member} has stored a stub");
        check!(
            !stores_stubs || report != Report::Whole || watch.may_need_whole,
            "needless-snapshot",
            "{member} has written a whole snapshot at {index}, for which nobody waited"
        );
        if matches!(report, Report::Stub | Report::Whole) {
            watch.may_need_whole = watch.may_lead || self.clients.is_backing_up(host, group);
        }
        match report {
            Report::Whole if stores_stubs => watch.on_attempt(self.world.now, &self.plan),
            Report::Sent => (watch.attempts, watch.pause_ends) = (0, 0),
            _ => {}
        }
        watch.snapshots.on_event(&member, report, index, durable.unwrap_or(0));
    }
}
