//! The simulator: adds clients, faults and an operator to the test kit's simulated hosts and
//! network. Times are in microseconds.

use raftcore_host::testing::parts::{End, Harness, MILLIS, Random, SECONDS, World};
use raftcore_host::{Answer, Event as HostEvent, Metrics, Status};

use crate::clients::Clients;
use crate::episodes::Episode;
use crate::exemptions::allowed;
use crate::failure::{self, check};
use crate::health::Health;
use crate::history::Histories;
use crate::host::HostState;
use crate::operator::{BackupCall, Operator, Step};
use crate::plan::Plan;
use crate::progress::Progress;
use crate::roster::Roster;
use crate::space::Sizes;

/// The number of hosts in the cluster under test. They come first among the simulated hosts, and
/// the host at index `n` has id `n + 1`.
pub(crate) const HOSTS: usize = 5;
/// The index of the extra simulated host that runs a clone (a copy of another host's data folder).
pub(crate) const CLONE: usize = HOSTS;
/// The indexes of the simulated hosts that form a second, unrelated cluster.
pub(crate) const FOREIGN_HOSTS: std::ops::Range<usize> = CLONE + 1..CLONE + 4;
/// The number of groups. The simulator indexes groups from zero, so the group at index `n` has id
/// `n + 1`.
pub(crate) const GROUPS: usize = 2;

/// Prints a line of the trace.
macro_rules! trace {
    ($simulator:expr, $($text:tt)+) => {
        if $simulator.trace_level > 0 {
            let now = $crate::simulator::seconds($simulator.world.now);
            println!("{now:>9} {}", format_args!($($text)+));
        }
    };
}
pub(crate) use trace;

pub(crate) fn seconds(time: u64) -> String {
    format!("{}.{:03}s", time / SECONDS, time % SECONDS / MILLIS)
}

/// An event that the simulator schedules.
pub(crate) enum Event {
    Start {
        host: usize,
    },
    Restart {
        host: usize,
    },
    /// The host's application opens a group late, or reopens it. Ignored if the host has stopped
    /// since the event was scheduled.
    Reopen {
        host: usize,
        life: u64,
        group: usize,
    },
    /// The network resets a connection because one of its two hosts has stopped.
    Reset {
        end: End,
    },
    /// A backup opens its snapshot late. Ignored if the host has stopped since.
    OpenBackup {
        host: usize,
        life: u64,
        call: BackupCall,
    },
    /// The operator looks whether these hosts need an order to found their groups.
    Found {
        founders: std::ops::Range<usize>,
    },
    Client,
    /// Clients send more commands than the group can apply, up to the time `until`.
    Overload {
        group: usize,
        until: u64,
    },
    Fault,
    Operator(Step),
    /// Runs the periodic checks.
    Sample,
}

pub(crate) struct Simulator {
    pub(crate) world: World<Event>,
    pub(crate) plan: Plan,
    /// The simulator's state for each simulated host.
    pub(crate) hosts: Vec<HostState>,
    pub(crate) clients: Clients,
    pub(crate) histories: Histories,
    pub(crate) rosters: [Roster; GROUPS],
    pub(crate) progress: [Progress; GROUPS],
    pub(crate) health: [Health; GROUPS],
    pub(crate) sizes: Sizes,
    pub(crate) episode: Option<Episode>,
    pub(crate) operator: Operator,
    /// The random generator that decides client calls, faults and operator actions. `world` has a
    /// separate generator for delays.
    pub(crate) random: Random,
    pub(crate) has_faults: bool,
    /// Whether the next job is a quick call that leaves the event loop only because of `may_die`.
    pub(crate) is_job_quick: bool,
    /// When the network last corrupted bytes.
    pub(crate) corrupted_at: u64,
    /// No new fault and no action of the operator begins before this moment.
    pub(crate) quiet_until: u64,
    pub(crate) trace_level: u64,
    /// The number of simulation events and iterations of the hosts' event loops so far.
    pub(crate) events: u64,
    /// The current virtual second, and the number of events in it.
    pace: (u64, u32),
}

impl Simulator {
    /// Creates a simulator with new hosts, starting at the virtual time `now`.
    pub(crate) fn new(now: u64, seed: u64, plan: Plan, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        let mut world = World::new(random.next(), FOREIGN_HOSTS.end);
        world.now = now;
        let hosts = world.hosts.iter_mut().zip(0..);
        let hosts =
            hosts.map(|(host, place)| HostState::new(place, host, &plan, &mut random)).collect();
        for host in 0..HOSTS {
            world.add(random.between(0, SECONDS), Event::Start { host });
        }
        world.add(SECONDS, Event::Client);
        world.add(3 * SECONDS, Event::Fault);
        Self {
            world,
            hosts,
            clients: Clients::new(&plan),
            histories: Histories::new(seed),
            rosters: Default::default(),
            progress: Default::default(),
            health: Default::default(),
            sizes: Sizes::default(),
            episode: None,
            operator: Operator::default(),
            plan,
            random,
            has_faults: true,
            is_job_quick: false,
            corrupted_at: 0,
            quiet_until: 0,
            trace_level,
            events: 0,
            pace: (0, 0),
        }
    }

    pub(crate) fn hash(&self) -> u64 {
        let groups = (0..GROUPS).map(|group| self.histories.of(0, group).hash());
        groups.fold(self.world.now, |hash, group| hash.rotate_left(7) ^ group)
    }

    /// Adds the state of each host to the trace.
    pub(crate) fn trace_hosts(&self) {
        for (host, state) in self.hosts.iter().enumerate() {
            let (is_up, machine) = (self.world.is_up(host), &self.world.hosts[host]);
            if is_up || machine.life > 0 {
                let (is, address) = (if is_up { "up" } else { "down" }, machine.address);
                trace!(self, "{state} is {is} at address {address}: {:?}", state.folder);
                state.statuses.iter().for_each(|status| trace!(self, "    {}", summary(status)));
            }
        }
    }
}

impl Harness for Simulator {
    type Event = Event;

    fn world(&mut self) -> &mut World<Event> {
        &mut self.world
    }

    fn on_due(&mut self, event: Event) {
        match event {
            Event::Start { host } => self.start(host),
            Event::Restart { host } => self.restart(host),
            Event::Reopen { host, life, group } => self.reopen(host, life, group),
            Event::Reset { end } => self.reset(end),
            Event::OpenBackup { host, life, call } => self.open_backup(host, life, call),
            Event::Found { founders } => self.order_founding(founders),
            Event::Client => self.client(),
            Event::Overload { group, until } => self.send_burst(group, until),
            Event::Fault => self.fault(),
            Event::Operator(step) => self.operate(step),
            Event::Sample => self.sample(),
        }
    }

    fn before_turn(&mut self, host: usize) {
        self.clients.successes.clear();
        (0..GROUPS).for_each(|group| self.histories.of(host, group).now = self.world.now);
    }

    fn on_answer(&mut self, host: usize, call: u64, answer: Answer) {
        self.take_answer(host, call, answer);
    }

    fn on_event(&mut self, host: usize, event: HostEvent) {
        self.take_event(host, &event);
    }

    fn on_publish(&mut self, host: usize, metrics: &Metrics) {
        let state = &mut self.hosts[host];
        state.statuses.clone_from(&metrics.groups);
        if !allowed::keeps_unwritten_entries(metrics) {
            state.bytes_in_memory = metrics.log.bytes_in_memory;
            state.had_space_at = self.world.now;
        }
    }

    fn on_sync_begun(&mut self, host: usize, due: u64) {
        self.hasten_power_failure(host);
        self.fail_power_in_tail(host, due);
    }

    fn after_turn(&mut self, host: usize) {
        self.world.hosts[host].engine().inspect(|engine| engine.check_invariants());
        self.check_spinning(host);
        self.check_readiness(host);
        self.look_after(host);
    }

    fn after_job(&mut self, host: usize) {
        self.look_after(host);
    }

    /// Fails if one virtual second has too many events, which indicates a livelock.
    fn after_step(&mut self) {
        failure::resume();
        self.events += 1;
        let second = self.world.now / SECONDS;
        self.pace = (second, if second == self.pace.0 { self.pace.1 + 1 } else { 1 });
        check!(
            self.pace.1 < 200_000,
            "spinning",
            "livelock: too many events in one virtual second"
        );
    }
}

/// Formats a status on one line. Each member is shown as `host#member` (host id and member id), and
/// `?` marks a learner.
fn summary(status: &Status) -> String {
    let Status { group, member, leader, term, commit, applied, last, stopped, is_resting, .. } =
        status;
    format!(
        "group {group}: member {member}, leader {leader:?}, term {term}, applied {applied}, commit \
         {commit}, last {last}, [{}], waits for {:?}, rests {is_resting}, stopped {stopped:?}",
        crate::roster::list(&status.members),
        status.waits_for
    )
}
