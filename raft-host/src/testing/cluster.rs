//! The harness of the test kit: the members of one group, and the calls of their handles. Member
//! `n` is host `n - 1` of the world.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_log::PowerLoss;

use super::driver::{ENDED, MakeCall, Port, Reply};
use super::harness::{Conditions, Harness};
use super::network::address_text;
use super::referee::Referee;
use super::simulation::GROUP;
use super::world::{MILLIS, World};
use crate::calls::{Answer, Call, lock};
use crate::engine::{Job, Operation, OperationKind, Request};
use crate::error::{Error, ErrorKind};
use crate::event::Event;
use crate::options::{FirstStart, Options};
use crate::runtime::Link;

/// The test cannot heal a partition during a call, so a call without a timeout would run forever.
const MAX_TIMEOUT: Duration = Duration::from_secs(600);

/// The event of a scheduled crash of the member with this id.
pub(super) struct Crash(pub(super) u64);

pub(super) struct Cluster {
    pub(super) world: World<Crash>,
    referee: Arc<Mutex<Referee>>,
    /// The members by host index. `None` while a host is down.
    members: Vec<Option<Member>>,
    /// The call results of the engine's current turn, which are delivered after the turn.
    answers: Vec<(u64, Answer)>,
}

/// One incarnation of a member, from a start to a crash.
struct Member {
    link: Arc<Link>,
    /// When the member's last job is due. Jobs run in order.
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
        let (world, members) = (World::new(seed, size as usize), (0..size).map(|_| None).collect());
        Self { world, referee, members, answers: Vec::new() }
    }

    pub(super) const fn size(&self) -> u64 {
        self.members.len() as u64
    }

    pub(super) fn is_up(&self, member: u64) -> bool {
        self.world.is_up(host_of(member))
    }

    /// Whether a member is partitioned. Such a member cannot even reach its own address.
    pub(super) fn is_cut(&self, member: u64) -> bool {
        self.world.network.is_cut(host_of(member), host_of(member))
    }

    /// The member that leads in the highest term that any running member has.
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

    /// Executes a scheduled crash now, so that it does not hit a later step of the test
    /// unexpectedly.
    pub(super) fn crash_if_planned(&mut self) {
        if let Some(Crash(member)) = self.world.take_planned() {
            self.crash(member);
        }
    }

    /// Starts a member that is down. Its calls come through `port`.
    pub(super) fn start(&mut self, id: u64, port: Port) -> Result<Arc<Link>, Error> {
        let mut options = Options::new(id, (1..=self.size()).map(|id| (id, address_text(id))));
        options.first_start = FirstStart::Found;
        options.allow_unencrypted_network = true;
        // Snapshot often, so that a member that misses a few commands needs a snapshot.
        options.snapshot_entries = self.world.random.between(4, 40);
        (options.log.segment_bytes, options.log.reserve_bytes) = (64 << 10, 64 << 10);
        let shared_status = self.world.start(host_of(id), &options)?.shared_status();
        let mut link = Link::new(&options, (address_text(id), ""), shared_status, None);
        link.port = Some(port);
        let (link, replies) = (Arc::new(link), BTreeMap::new());
        let member = Member { link: Arc::clone(&link), last_job: 0, last_call: 0, replies };
        self.members[host_of(id)] = Some(member);
        Ok(link)
    }

    fn member(&mut self, id: u64, life: u64) -> Option<&mut Member> {
        let member = self.members[host_of(id)].as_mut();
        member.filter(|member| member.link.port.as_ref().is_some_and(|port| port.life == life))
    }

    /// Makes a call, and runs the simulation until the call completes. A watch, which waits for a
    /// later call, is only started.
    pub(super) fn call(
        &mut self,
        (id, life): (u64, u64),
        timeout: Duration,
        mut reply: Reply,
        make: MakeCall,
    ) {
        let Some(member) = self.member(id, life) else {
            let reason = format!("member {id} has crashed: restart it, and use its new handle");
            return reply.send(Err(Error::stopped(reason)));
        };
        member.last_call += 1;
        let (host, call) = (host_of(id), member.last_call);
        member.replies.insert(call, reply);
        let now = self.world.clock(host);
        let deadline = now + timeout.min(MAX_TIMEOUT);
        match make(call, now.saturating_add(timeout)) {
            Call::Operation(watch) if is_watch(&watch) => {
                self.world.operate(host, watch);
                return self.run_for(0);
            }
            Call::Operation(other) => self.world.operate(host, Operation { deadline, ..other }),
            Call::Request(request) => self.world.request(host, Request { deadline, ..request }),
        }
        self.run_for(0);
        while self.member(id, life).is_some_and(|member| member.replies.contains_key(&call)) {
            self.step(u64::MAX);
        }
    }

    /// Advances virtual time. Not generic, so that a caller's crate gets no second copy of the
    /// simulation's event loop.
    pub(super) fn advance(&mut self, time: Duration) {
        self.run_for(time.as_micros() as u64);
    }

    /// Fails the calls that are still pending while the simulation is idle. Only watches can be
    /// pending then.
    pub(super) fn refuse_watches(&mut self) {
        let error = Error::misuse(
            "a watch does not advance virtual time, and the test has done nothing for 30 seconds: \
             begin the watch without waiting or in another thread, then propose or advance",
        );
        self.members.iter_mut().flatten().for_each(|member| member.fail_calls(&error));
    }
}

/// Whether an operation waits for something that a later call of the test causes.
const fn is_watch(operation: &Operation) -> bool {
    matches!(operation.kind, OperationKind::WaitForNewer(_) | OperationKind::WatchLeadership(_))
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
            port.set_now(self.world.clock(host));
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

    /// Delivers results after the turn, so that callers see the status that the turn has published.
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
