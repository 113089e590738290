//! Who may act as a member. One, two or three hosts found a group. Then hosts are added, removed
//! and isolated, one folder is emptied, and one is replaced by a copy from any earlier event.
//!
//! All acknowledged commands belong to one history. An emptied host never resumes its old member
//! number. An old copy stops, and acknowledges nothing. `limits` has the only exceptions.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use raftcore_host::engine::{Ask, CommandKind, add_member};
use raftcore_host::{FirstStart, Status};
use raftcore_log::SimDisk;

use crate::cluster::{Call, Cluster, HOSTS, trace};
use crate::host::{address, first_options, options};
use crate::limits::{self, Emptied, FolderCopy, OldCopy, is_refused};
use crate::order::Order;
use crate::run::{Outcomes, ROUND, Scenario};

const JOINED: &str = "an added host acknowledged a command";
const REMOVED: &str = "a removed host stopped";
const READDED: &str = "an emptied host was added again, and acknowledged a command";
const FOUNDER_WAITS: &str = "an emptied sole founder had no order, and did not found again";
const FOUNDER_HELD: &str = "an emptied sole founder with `Found` met a member, and did not found";
const COPY_REFUSED: &str = "an old copy was refused";

#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    /// `host` is added by a call on `on`. If it has stopped after a removal, it restarts.
    Add {
        host: u64,
        on: u64,
    },
    Remove {
        host: u64,
        on: u64,
    },
    /// This host is cut off, until another is or the faults end.
    Isolate(u64),
    /// This host restarts on an empty folder, with this value of the option `first_start`.
    Empty(u64, FirstStart),
    /// A host restarts on the copy with this index in `copies`.
    PutBack(usize),
}

/// What has replaced a host's folder. `first_call` is the index of the first call after that.
enum Folder {
    Emptied { lost_member: u64, first_call: usize },
    OldCopy { first_call: usize },
}

pub(crate) struct Membership {
    founders: &'static [u64],
    /// The copies that can still be put back.
    copies: Vec<FolderCopy>,
    old_copy: Option<OldCopy>,
    emptied: Option<Emptied>,
    /// The hosts that do not run on their original folder.
    folders: BTreeMap<u64, Folder>,
    outcomes: Outcomes,
}

const fn is_member(status: &Status) -> bool {
    status.member != 0 && status.stopped.is_none()
}

fn is_removed(status: &Status) -> bool {
    status.stopped.as_ref().is_some_and(|reason| reason.contains("was removed"))
}

/// The member on which the operator makes a call about `host`: another one if possible.
fn operator(host: u64, cluster: &Cluster) -> Option<u64> {
    let members = HOSTS.into_iter().filter(|&on| is_member(cluster.status(on)));
    members.min_by_key(|&on| (cluster.network.isolated == Some(on), on == host))
}

impl Scenario for Membership {
    type Event = Event;

    const NAME: &str = "membership";
    const OUTCOMES: &[&str] = &[
        JOINED,
        REMOVED,
        READDED,
        FOUNDER_WAITS,
        FOUNDER_HELD,
        COPY_REFUSED,
        limits::SECOND_GROUP,
        limits::NO_WITNESS,
        limits::ONLY_VOTER,
    ];

    fn start(cluster: &mut Cluster, order: &mut Order) -> Self {
        let founders = &HOSTS[..order.choose(&[1, 2, 3])];
        trace!(cluster, "FOUNDERS {founders:?}");
        cluster.start_all(|host| {
            let is_founder = founders.contains(&host);
            if is_founder { first_options(host, founders) } else { options(host, founders) }
        });
        Self {
            founders,
            copies: HOSTS.map(|host| FolderCopy::new(host, cluster)).into(),
            old_copy: None,
            emptied: None,
            folders: BTreeMap::new(),
            outcomes: Outcomes::new(),
        }
    }

    fn events(&self, cluster: &Cluster) -> Vec<Event> {
        let mut events = Vec::new();
        for host in HOSTS {
            if let Some(on) = operator(host, cluster) {
                let is_listed = cluster.status(on).members.iter().any(|it| it.host == host);
                let is_missing = !is_listed || !is_member(cluster.status(host));
                events.extend(is_missing.then_some(Event::Add { host, on }));
                events.extend(is_listed.then_some(Event::Remove { host, on }));
            }
            events.extend((cluster.network.isolated != Some(host)).then_some(Event::Isolate(host)));
            if self.emptied.is_none() {
                // One of several founders gets only `Found`, which allows all that `Auto` does.
                let is_founder = self.founders.contains(&host);
                let gets_default = !is_founder || self.founders.len() == 1;
                events.extend(gets_default.then_some(Event::Empty(host, FirstStart::Auto)));
                events.extend(is_founder.then_some(Event::Empty(host, FirstStart::Found)));
            }
        }
        events.extend((0..self.copies.len()).map(Event::PutBack));
        events
    }

    fn on_event(&mut self, event: Event, cluster: &mut Cluster) {
        if self.old_copy.is_none() {
            self.copies.extend(HOSTS.map(|host| FolderCopy::new(host, cluster)));
        }
        match event {
            Event::Add { host, on } => {
                let command = add_member(host, &address(host));
                cluster.ask(on, Ask::Propose(CommandKind::AddMember, command), ROUND);
                if is_removed(cluster.status(host)) {
                    cluster.restart(&options(host, self.founders), cluster.folder(host));
                }
            }
            Event::Remove { host, on } => {
                let command = host.to_le_bytes().to_vec();
                cluster.ask(on, Ask::Propose(CommandKind::RemoveMember, command), ROUND);
            }
            Event::Isolate(host) => cluster.isolate(host),
            Event::Empty(host, first_start) => self.empty(host, first_start, cluster),
            Event::PutBack(index) => self.put_back(index, cluster),
        }
    }

    fn propose(&mut self, cluster: &mut Cluster) {
        HOSTS.into_iter().for_each(|host| cluster.propose(host, &[ROUND]));
    }

    fn on_tick(&mut self, cluster: &Cluster) -> ControlFlow<()> {
        self.track_limits(cluster);
        if HOSTS.iter().any(|&host| is_removed(cluster.status(host))) {
            self.outcomes.insert(REMOVED);
        }
        ControlFlow::Continue(())
    }

    fn finish(mut self, cluster: &mut Cluster) -> Outcomes {
        cluster.network.isolated = None;
        self.propose(cluster);
        for _ in 0..=ROUND {
            cluster.deliver_all();
            self.track_limits(cluster);
            if !cluster.has_pending_calls() {
                break;
            }
            cluster.tick();
        }
        self.check_histories(cluster);
        HOSTS.into_iter().for_each(|host| self.leave_folder(host, cluster));
        self.outcomes
    }
}

impl Membership {
    fn track_limits(&mut self, cluster: &Cluster) {
        self.copies.iter_mut().for_each(|copy| copy.on_tick(cluster));
        self.old_copy.iter_mut().for_each(|old| old.on_tick(cluster));
        self.emptied.iter_mut().for_each(|emptied| emptied.on_tick(cluster));
    }

    fn empty(&mut self, host: u64, first_start: FirstStart, cluster: &mut Cluster) {
        self.copies.iter_mut().for_each(|copy| copy.on_emptied(host));
        self.old_copy.iter_mut().for_each(|old| old.on_emptied(host, cluster));
        self.leave_folder(host, cluster);
        let lost_member = cluster.status(host).member;
        self.folders.insert(host, Folder::Emptied { lost_member, first_call: cluster.calls.len() });
        let mut options = options(host, self.founders);
        options.first_start = first_start;
        self.emptied = Some(Emptied::new(&options, self.founders, cluster));
        cluster.restart(&options, SimDisk::new(10 + host));
    }

    fn put_back(&mut self, index: usize, cluster: &mut Cluster) {
        let copy = self.copies.swap_remove(index);
        self.copies.clear();
        trace!(cluster, "host {} starts on its folder of tick {}", copy.host, copy.tick);
        self.leave_folder(copy.host, cluster);
        self.folders.insert(copy.host, Folder::OldCopy { first_call: cluster.calls.len() });
        let mut options = options(copy.host, self.founders);
        if self.founders.contains(&copy.host) {
            // With `Auto`, a copy from before the founding would only wait.
            options.first_start = FirstStart::Found;
        }
        cluster.restart(&options, copy.folder.clone());
        self.old_copy = Some(OldCopy::new(copy, cluster));
    }

    /// Checks what a host has done on its current folder, whose use ends now.
    fn leave_folder(&mut self, host: u64, cluster: &Cluster) {
        let status = cluster.status(host);
        let has_acknowledged = |first_call| cluster.has_acknowledged(host, first_call);
        let mut note = |is_so: bool, outcome| self.outcomes.extend(is_so.then_some(outcome));
        match self.folders.remove(&host) {
            None => note(!self.founders.contains(&host) && has_acknowledged(0), JOINED),
            Some(Folder::Emptied { lost_member, first_call }) => {
                let emptied = self.emptied.as_ref().unwrap();
                let may_found = emptied.may_found_again(self.old_copy.as_ref());
                let has_resumed = lost_member != 0 && status.member == lost_member;
                assert!(
                    !has_resumed || may_found,
                    "host {host} acts as member {lost_member} again, on an emptied folder"
                );
                let held = if emptied.is_told_to_found { FOUNDER_HELD } else { FOUNDER_WAITS };
                note(self.founders == [host] && !may_found, held);
                note(lost_member != 0 && !has_resumed && has_acknowledged(first_call), READDED);
            }
            Some(Folder::OldCopy { first_call }) => {
                let old = self.old_copy.as_ref().unwrap();
                if old.must_be_detected() {
                    assert!(is_refused(cluster, host), "host {host} runs on an old copy");
                    assert!(
                        !has_acknowledged(first_call) || old.may_commit_alone(),
                        "host {host} has acknowledged a command on an old copy"
                    );
                    note(true, COPY_REFUSED);
                }
            }
        }
    }

    /// Checks that of any two acknowledged histories, one continues the other.
    fn check_histories(&mut self, cluster: &Cluster) {
        let histories: Vec<_> = cluster.calls.iter().filter_map(Call::history).collect();
        for (index, one) in histories.iter().enumerate() {
            for other in &histories[..index] {
                let Some(shared) = one.iter().zip(*other).position(|(a, b)| a != b) else {
                    continue;
                };
                let old = self.old_copy.as_ref();
                let limit = self.emptied.as_ref().and_then(|emptied| emptied.excuse(shared, old));
                let limit = limit.or_else(|| old?.excuse(shared));
                self.outcomes.insert(limit.unwrap_or_else(|| {
                    panic!("both {other:?} and {one:?} were acknowledged as the group's history")
                }));
            }
        }
    }
}
