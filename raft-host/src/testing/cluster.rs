//! The simulated cluster behind `Simulation`: the members of one group, and the calls made through
//! their group handles. Member `n` has the host index `n - 1` in the simulated `World`.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_log::PowerLoss;

use super::driver::{ENDED, Reply};
use super::harness::{Conditions, Harness};
use super::network::address_text;
use super::referee::Referee;
use super::simulation::GROUP;
use super::world::{MILLIS, World};
use crate::engine::{Ask, Job, Request};
use crate::runtime::Link;
use crate::runtime::port::Port;
use crate::types::error::{Answer, Error, ErrorKind};
use crate::types::event::Event;
use crate::types::lock;
use crate::types::options::{FirstStart, Options};

/// The upper limit for the timeout of a call. A test cannot heal a partition while a call is
/// running, so a call without a timeout could run forever.
const MAX_TIMEOUT: Duration = Duration::from_secs(600);

/// A scheduled simulation event that crashes the member with this id.
pub(super) struct Crash(pub(super) u64);

pub(super) struct Cluster {
    pub(super) world: World<Crash>,
    referee: Arc<Mutex<Referee>>,
    /// The members by host index. `None` while a host is down.
    members: Vec<Option<Member>>,
    /// The call results from the current iteration of an engine's event loop. They are delivered
    /// when the iteration ends.
    answers: Vec<(u64, Answer)>,
}

/// The state of a simulated member's process, which lasts from a start until the next crash.
struct Member {
    link: Arc<Link>,
    /// The virtual time at which the member's most recently submitted background job is due. Later
    /// jobs are scheduled after it, so that jobs run in order.
    last_job: u64,
    last_call: u64,
    replies: BTreeMap<u64, Reply>,
}

impl Member {
    fn fail_calls(&mut self, error: &Error) {
        let replies = std::mem::take(&mut self.replies);
        replies.into_values().for_each(|mut reply| reply.send(Err(error.clone())));
    }

    /// Fails the member's pending calls with an unknown outcome.
    fn end(mut self, error: &Error) {
        self.link.report_failure(&error.reason);
        self.fail_calls(&Error { kind: ErrorKind::OutcomeUnknown, ..error.clone() });
    }
}

const fn host_of(member: u64) -> usize {
    member as usize - 1
}

impl Cluster {
    pub(super) fn new(seed: u64, size: u64, referee: Arc<Mutex<Referee>>) -> Self {
        let world = World::new(seed, size as usize);
        Self { world, referee, members: (0..size).map(|_| None).collect(), answers: Vec::new() }
    }

    pub(super) const fn size(&self) -> u64 {
        self.members.len() as u64
    }

    pub(super) fn is_up(&self, member: u64) -> bool {
        self.world.is_up(host_of(member))
    }

    /// Whether a member is partitioned from the other members. Checking the member's link to itself
    /// is enough, because the method `cut` severs that link along with all the others.
    pub(super) fn is_cut(&self, member: u64) -> bool {
        self.world.network.is_cut(host_of(member), host_of(member))
    }

    /// Returns the running member that considers itself the leader. If several do, returns the one
    /// with the highest term.
    pub(super) fn leader(&self) -> Option<u64> {
        let statuses = self.members.iter().flatten().map(|member| member.link.status(GROUP));
        let leaders = statuses.filter(|status| status.leader == Some(status.host));
        leaders.max_by_key(|status| status.term).map(|status| status.host)
    }

    pub(super) fn cut(&mut self, member: u64) {
        (0..self.members.len()).for_each(|other| self.world.network.cut(host_of(member), other));
    }

    pub(super) fn heal(&mut self) {
        self.world.network.cuts.clear();
    }

    /// Cuts the power of a member: its disk loses what was not synced.
    pub(super) fn crash(&mut self, id: u64) {
        let Some(member) = self.members[host_of(id)].take() else { return };
        let engine = self.world.stop(host_of(id), Some(PowerLoss::WholeSectors));
        member.end(&Error::stopped(format!("member {id} has crashed")));
        drop(engine);
        for end in self.world.network.of(host_of(id)) {
            if let Some(other) = self.world.network.disconnect(end) {
                self.world.report_closed(other, MILLIS);
            }
        }
    }

    /// If a member is scheduled to crash, crashes it now, so that the crash does not surprise a
    /// later part of the test.
    pub(super) fn crash_if_planned(&mut self) {
        if let Some(Crash(member)) = self.world.take_planned() {
            self.crash(member);
        }
    }

    /// Starts a member that is down. The member receives the test's calls through `port`.
    pub(super) fn start(
        &mut self,
        id: u64,
        port: Port,
        has_own_digest: bool,
    ) -> Result<Arc<Link>, Error> {
        let mut options = Options::new(id, (1..=self.size()).map(|id| (id, address_text(id))));
        options.first_start = FirstStart::Found;
        // No earlier cluster can know these hosts. A random port says so, and spares the wait.
        options.listen = Some(":0".to_owned());
        options.allow_unencrypted_network = true;
        // Snapshot often, so that a member that misses a few commands needs a snapshot.
        options.snapshot_entries = self.world.random.between(4, 40);
        // Without a digest, durable states can be compared only after `persist`. So most members
        // persist each command. The others keep a transaction open, for a crash to hit.
        if !has_own_digest && !(id + self.world.hosts[host_of(id)].life).is_multiple_of(3) {
            options.persist_interval = Some(Duration::from_micros(1));
        }
        options.log.segment_bytes = 64 << 10;
        options.log.reserve_bytes = 64 << 10;
        let shared_status = self.world.start(host_of(id), &options)?.shared_status();
        let mut link = Link::new(&options, (address_text(id), ""), shared_status, None);
        link.port = Some(port);
        let link = Arc::new(link);
        let member =
            Member { link: Arc::clone(&link), last_job: 0, last_call: 0, replies: BTreeMap::new() };
        self.members[host_of(id)] = Some(member);
        Ok(link)
    }

    fn member(&mut self, id: u64, life: u64) -> Option<&mut Member> {
        let member = self.members[host_of(id)].as_mut();
        member.filter(|member| member.link.port.as_ref().is_some_and(|port| port.life == life))
    }

    /// Makes a call on a member, and runs the simulation until the call completes. A watch
    /// (`wait_for_newer` or `watch_leadership`) is only started, because it may not complete until
    /// the test makes a later call.
    pub(super) fn call(
        &mut self,
        (id, life): (u64, u64),
        group: u64,
        timeout: Duration,
        what: Ask,
        mut reply: Reply,
    ) {
        let Some(member) = self.member(id, life) else {
            let reason = format!("member {id} has crashed: restart it, and use its new handle");
            return reply.send(Err(Error::stopped(reason)));
        };
        member.last_call += 1;
        let host = host_of(id);
        let call = member.last_call;
        member.replies.insert(call, reply);
        let now = self.world.clock(host);
        let is_watch = is_watch(&what);
        let deadline =
            now.saturating_add(if is_watch { timeout } else { timeout.min(MAX_TIMEOUT) });
        self.world.request(host, Request { group, call, deadline, what });
        self.run_for(0);
        while !is_watch
            && self.member(id, life).is_some_and(|member| member.replies.contains_key(&call))
        {
            self.step(u64::MAX);
        }
    }

    /// Advances virtual time. This method is not generic, so the simulation's event loop is not
    /// compiled a second time in the caller's crate.
    pub(super) fn advance(&mut self, time: Duration) {
        self.run_for(time.as_micros() as u64);
    }

    /// Fails the pending watches (`wait_for_newer` and `watch_leadership`), so that a blocked test
    /// does not hang forever. A watch does not advance virtual time, so it cannot finish while the
    /// test is idle. The simulation's thread calls this method once the test has been idle for
    /// `MAX_IDLE`. All other calls have finished by then, because they do advance virtual time.
    pub(super) fn refuse_watches(&mut self) {
        let error = Error::misuse(
            "the test has been idle for 30 seconds while a watch call waits, and a watch does \
             not advance virtual time: start the watch asynchronously or in another thread, then \
             propose a command or advance the time",
        );
        self.members.iter_mut().flatten().for_each(|member| member.fail_calls(&error));
    }
}

/// Whether a call waits for a change of the state or of the leadership. Usually that change
/// happens only after the test makes another call.
const fn is_watch(what: &Ask) -> bool {
    matches!(what, Ask::WaitForNewer(_) | Ask::WatchLeadership(_))
}

impl Conditions for Cluster {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        self.world.random.between(100, MILLIS)
    }

    fn job_due(&mut self, host: usize, _job: &Job, at: u64) -> u64 {
        let Some(member) = &mut self.members[host] else { return at };
        member.last_job = member.last_job.max(at) + self.world.random.between(1, 5 * MILLIS);
        member.last_job
    }
}

impl Harness for Cluster {
    type Event = Crash;

    fn world(&mut self) -> &mut World<Crash> {
        &mut self.world
    }

    fn on_due(&mut self, Crash(member): Crash) {
        self.crash(member);
    }

    fn before_turn(&mut self, host: usize) {
        if let Some(port) = self.members[host].as_ref().and_then(|it| it.link.port.as_ref()) {
            *lock(&port.clock) = self.world.clock(host);
        }
    }

    fn on_answer(&mut self, _host: usize, call: u64, answer: Answer) {
        self.answers.push((call, answer));
    }

    fn on_event(&mut self, host: usize, event: Event) {
        if let Event::Stopped { reason, .. } = event {
            lock(&self.referee).on_stopped(host as u64 + 1, &reason);
        }
    }

    /// Delivers call results after an iteration of the engine's event loop, so that callers see the
    /// status that the iteration has published.
    fn after_turn(&mut self, host: usize) {
        let Some(member) = &mut self.members[host] else { return };
        for (call, answer) in self.answers.drain(..) {
            if let Some(mut reply) = member.replies.remove(&call) {
                reply.send(answer);
            }
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let error = Error::stopped(ENDED);
        self.members.drain(..).flatten().for_each(|member| member.end(&error));
    }
}
