//! The handle of a simulation. It creates the state machines on the test's thread.

use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fmt, io};

use super::cluster::Cluster;
use super::driver::Driver;
use super::observed::{Observed, Subject};
use super::referee::{Failure, Referee};
use crate::api::group::Group;
use crate::engine::Ask;
use crate::runtime::pending::Pending;
use crate::types::error::Error;
use crate::types::lock;
use crate::types::state_machine::StateMachine;

/// The id of the simulated group.
pub(super) const GROUP: u64 = 1;
const MAX_MEMBERS: u64 = 9;
/// The longest time for one [`Simulation::advance`]. It is limited because the members keep sending
/// heartbeats, so advancing virtual time costs CPU time.
const MAX_ADVANCE: Duration = Duration::from_secs(7 * 24 * 3600);
/// How long the simulation waits for the members to catch up, in virtual time. A healthy cluster
/// catches up sooner.
const PATIENCE: Duration = Duration::from_secs(120);

/// How a [`Simulation`] of the state machine `M` is set up.
#[non_exhaustive]
pub struct Setup<M> {
    /// The random seed. It determines the timing, the elections, and the faults of
    /// [`Simulation::step`].
    pub seed: u64,
    /// The number of members, 1 to 9. Their ids count from one. Default 3.
    pub members: u64,
    /// A function that returns a digest of a state, preferably as readable text. The simulation
    /// uses the digests to compare the members, so equal states must have equal digests. With the
    /// default, `None`, the simulation uses the state machine's `state_digest`. If that gives no
    /// digest, it compares the output of `save`, which then must not depend on the iteration order
    /// of a `HashMap`.
    pub digest: Option<fn(&M) -> Vec<u8>>,
    /// Whether the simulation compares the bytes of command results and rejections between members.
    /// Default `true`.
    pub compare_results: bool,
}

impl<M> Setup<M> {
    /// The default setup, with this seed.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self { seed, members: 3, digest: None, compare_results: true }
    }
}

impl<M> fmt::Debug for Setup<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seed, members, .. } = self;
        f.debug_struct("Setup")
            .field("seed", seed)
            .field("members", members)
            .finish_non_exhaustive()
    }
}

/// What is needed to start a simulated member: a new state machine, and a function that wraps the
/// member's `Group` in the application's handle type `G`.
#[doc(hidden)]
pub type Start<G> = (Box<dyn Subject>, Box<dyn FnOnce(Group) -> G>);

/// A group whose members are simulated hosts. `G` is the handle of a member's group.
///
/// All methods fail with [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) for a member that does not
/// exist, and inside a state machine or a callback.
pub struct Simulation<G = Group> {
    driver: Driver,
    referee: Arc<Mutex<Referee>>,
    make: Box<dyn FnMut(u64) -> Result<Start<G>, String> + Send>,
    /// For each member, in order of id: the `Group` handle from its latest start, and the
    /// application's wrapper of that handle.
    groups: Vec<(Group, G)>,
    compare_results: bool,
    has_stepped: bool,
}

/// Wraps an untyped (byte-based) state machine, with an optional function that computes a digest of
/// its state.
struct Plain<M>(M, Option<fn(&M) -> Vec<u8>>);

impl<M: StateMachine> Subject for Plain<M> {
    fn machine(&self) -> &dyn StateMachine {
        &self.0
    }

    fn machine_mut(&mut self) -> &mut dyn StateMachine {
        &mut self.0
    }

    fn digest(&self) -> Option<io::Result<Vec<u8>>> {
        self.1.map(|digest| Ok(digest(&self.0)))
    }

    fn has_own_digest(&self) -> bool {
        self.1.is_some()
    }
}

/// Where a member that starts gets its state from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// From its database if it has one, and otherwise from its snapshot.
    Any,
    Snapshot,
}

impl Simulation {
    /// Starts the members, and runs the simulation until they have a leader. `make` is called with
    /// a member's id each time that member starts. It must return a fresh state machine, as a new
    /// process would create one.
    ///
    /// # Errors
    /// Fails if the number of members is out of range, or a state machine fails at its start.
    pub fn new<M: StateMachine + 'static>(
        setup: &Setup<M>,
        mut make: impl FnMut(u64) -> M + Send + 'static,
    ) -> Result<Self, Error> {
        let digest = setup.digest;
        Self::of_subjects(setup, move |member| {
            Ok((Box::new(Plain(make(member), digest)), Box::new(|group| group)))
        })
    }
}

impl<G> Simulation<G> {
    /// Like `new`, but for typed state machines and language bindings. Ignores `setup.digest`.
    #[doc(hidden)]
    pub fn of_subjects<M>(
        setup: &Setup<M>,
        make: impl FnMut(u64) -> Result<Start<G>, String> + Send + 'static,
    ) -> Result<Self, Error> {
        let &Setup { seed, members, compare_results, .. } = setup;
        if !(1..=MAX_MEMBERS).contains(&members) {
            let reason = format!("a simulation has 1 to {MAX_MEMBERS} members, not {members}");
            return Err(Error::misuse(reason));
        }
        let referee = Arc::new(Mutex::new(Referee::new(seed)));
        let driver = Driver::start(Cluster::new(seed, members, Arc::clone(&referee)))?;
        let make = Box::new(make);
        let mut this =
            Self { driver, referee, make, groups: Vec::new(), compare_results, has_stepped: false };
        for member in 1..=members {
            let handles = this.start(member, Source::Any)?;
            this.groups.push(handles);
        }
        this.catch_up()?;
        Ok(this)
    }

    /// Returns a member's group handle. Every restart of the member creates a new handle, and calls
    /// on older handles fail.
    ///
    /// # Errors
    /// Fails if there is no such member.
    pub fn group(&self, member: u64) -> Result<&G, Error> {
        Ok(&self.groups[self.place(member)?].1)
    }

    /// The member that leads in the latest term, if any. A partitioned leader needs up to two
    /// election timeouts to step down.
    #[must_use]
    pub fn leader(&self) -> Option<u64> {
        self.driver.run(|cluster| cluster.leader()).ok()?
    }

    /// Lets virtual time pass, a week at most.
    ///
    /// # Errors
    /// Fails if `time` is longer than a week.
    pub fn advance(&mut self, time: Duration) -> Result<(), Error> {
        if time > MAX_ADVANCE {
            return Err(Error::misuse(format!("{time:?} is too long: advance by a week at most")));
        }
        self.driver.run(move |cluster| cluster.advance(time))
    }

    /// Partitions a member from all other members, until [`heal`](Self::heal).
    ///
    /// # Errors
    /// Fails if there is no such member.
    pub fn cut(&mut self, member: u64) -> Result<(), Error> {
        self.place(member)?;
        self.driver.run(move |cluster| cluster.cut(member))
    }

    /// Ends all partitions.
    ///
    /// # Errors
    /// Fails if called from a state machine or a callback.
    pub fn heal(&mut self) -> Result<(), Error> {
        self.driver.run(Cluster::heal)
    }

    /// Cuts the power of a member: its state machine is dropped, and its disk loses what was not
    /// synced.
    ///
    /// # Errors
    /// Fails if there is no such member.
    pub fn crash(&mut self, member: u64) -> Result<(), Error> {
        self.place(member)?;
        self.driver.run(move |cluster| cluster.crash(member))
    }

    /// Starts a member again with a new state machine. A member that runs is crashed first.
    ///
    /// # Errors
    /// Fails if there is no such member, or its state cannot be restored.
    pub fn restart(&mut self, member: u64) -> Result<(), Error> {
        self.restart_from(member, Source::Any)
    }

    /// Runs `steps` random [steps](Self::step), and then the final [check](Self::check). After each
    /// step, `client` is called with a member's group handle and a random number. It should use the
    /// number to choose one or a few calls to make. Those calls may fail, because faults are
    /// injected.
    ///
    /// # Errors
    /// Fails with the first difference between members, or if a member has stopped.
    pub fn run(&mut self, steps: u64, mut client: impl FnMut(&G, u64)) -> Result<(), Failure> {
        for _ in 0..steps {
            let (member, number) = self.step()?;
            client(&self.groups[member as usize - 1].1, number);
        }
        self.check()
    }

    /// Takes one random action, and then advances the time. The action is to partition the network,
    /// heal it, crash a member, make a member take a snapshot, restart a member, or do nothing.
    /// Returns the id of a running member, and a random number from which to derive the next
    /// command.
    ///
    /// # Errors
    /// Like [`run`](Self::run), fails if the members' states have diverged at any point so far, or
    /// if a member has stopped.
    pub fn step(&mut self) -> Result<(u64, u64), Failure> {
        self.has_stepped = true;
        self.checked(|this| {
            let step = this.driver.run(Cluster::disturb)?;
            step.snapshot.inspect(|member| this.snapshot(*member));
            step.restarts.iter().try_for_each(|member| this.restart(*member))?;
            this.advance(Duration::from_micros(step.pause))?;
            Ok((step.client, step.number))
        })
    }

    /// Heals all partitions, restarts the members that are down, and lets all catch up. Then each
    /// member makes a snapshot and is restarted from it. Durable state machines restart from their
    /// databases instead, and then one of them also restores its snapshot.
    ///
    /// # Errors
    /// Like [`run`](Self::run), fails if the members have differed at any point, or if a member has
    /// stopped. Also fails if the simulation has run random steps without applying any command.
    pub fn check(&mut self) -> Result<(), Failure> {
        self.checked(|this| {
            this.driver.run(Cluster::crash_if_planned)?;
            this.heal()?;
            let members = 1..=this.groups.len() as u64;
            for member in members.clone() {
                if !this.driver.run(move |cluster| cluster.is_up(member))? {
                    this.restart(member)?;
                }
            }
            this.catch_up()?;
            if lock(&this.referee).needs_verify() {
                this.groups[0].0.verify()?;
            }
            for member in members {
                this.groups[member as usize - 1].0.snapshot()?;
                this.restart(member)?;
            }
            // A durable state machine has started from its database, without a call of `restore`.
            if lock(&this.referee).has_durable_state() {
                this.restart_from(1, Source::Snapshot)?;
            }
            this.catch_up()?;
            if this.has_stepped && !lock(&this.referee).has_commands() {
                return Err(Error::misuse("no command was applied: let the client propose some"));
            }
            Ok(())
        })
    }

    /// Runs `act` unless the simulation has already failed. If the simulation fails before or
    /// during `act`, returns its first failure.
    fn checked<T>(&mut self, act: fn(&mut Self) -> Result<T, Error>) -> Result<T, Failure> {
        lock(&self.referee).verdict()?;
        let result = act(self);
        let mut referee = lock(&self.referee);
        referee.verdict()?;
        result.map_err(|error| referee.fail(None, error.reason))
    }

    fn place(&self, member: u64) -> Result<usize, Error> {
        let size = self.groups.len();
        if (1..=size as u64).contains(&member) {
            return Ok(member as usize - 1);
        }
        Err(Error::misuse(format!("there is no member {member}: the members are 1 to {size}")))
    }

    fn snapshot(&self, member: u64) {
        // Ignore the error: a member that is down takes no snapshot.
        let _ = self.groups[member as usize - 1].0.snapshot();
    }

    /// Runs until every member has applied what is committed.
    fn catch_up(&self) -> Result<(), Error> {
        self.groups.iter().try_for_each(|(it, _)| it.with_timeout(PATIENCE).barrier().map(drop))
    }

    fn restart_from(&mut self, member: u64, source: Source) -> Result<(), Error> {
        self.crash(member)?;
        self.groups[member as usize - 1] = self.start(member, source)?;
        Ok(())
    }

    fn start(&mut self, member: u64, source: Source) -> Result<(Group, G), Error> {
        let (subject, wrap) = (self.make)(member).map_err(|reason| {
            Error::stopped(format!(
                "the state machine of member {member} could not be created: {reason}"
            ))
        })?;
        let referee = Arc::clone(&self.referee);
        let has_own_digest = subject.has_own_digest();
        let mut machine = Observed::new(subject, member, referee, self.compare_results);
        machine.hides_mark = source == Source::Snapshot;
        let port = self.driver.port(member);
        let link =
            self.driver.run(move |cluster| cluster.start(member, port, has_own_digest))??;
        let group = Group::new(GROUP, Arc::clone(&link), link.timeout);
        let open = Ask::open(Box::new(machine));
        if let Err(error) = Pending::of(|reply| group.start(open, reply)).wait() {
            self.driver.run(move |cluster| cluster.crash(member))?;
            let reason = format!("member {member} does not start: {}", error.reason);
            return Err(Error { reason, ..error });
        }
        Ok((group.clone(), wrap(group)))
    }
}

impl<G> fmt::Debug for Simulation<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Simulation").field("members", &self.groups.len()).finish_non_exhaustive()
    }
}
