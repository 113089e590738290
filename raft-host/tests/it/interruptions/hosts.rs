//! Test helpers that run hosts with three groups on given disks, in virtual time, either as a
//! cluster or as one isolated host.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Engine, Request, add_member};
use raftcore_host::{Answer, ApplyError, At, Error, FirstStart, Options, StateMachine, Status};
use raftcore_log::{Folder, SimDisk};

use crate::engines::{CALL_TIMEOUT, Engines};
use crate::pair::{ELECTION_TIMEOUT, Outside, Side};

pub(super) const GROUPS: [u64; 3] = [1, 2, 3];

pub(super) type Disks = BTreeMap<u64, SimDisk>;

/// A state machine that stores its commands, and fails to apply the command "fail".
#[derive(Default)]
struct List(String);

impl StateMachine for List {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        if command == b"fail" {
            return Err(ApplyError::Failed("on purpose".to_owned()));
        }
        self.0 += &String::from_utf8_lossy(command);
        Ok(Vec::new())
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.0.clone().into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(self.0.as_bytes())
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.0 = io::read_to_string(from)?;
        Ok(())
    }
}

pub(super) fn options(founders: u64) -> Options {
    let mut options = Options::new(1, (1..=founders).map(|id| (id, format!("host-{id}:1"))));
    (options.election_timeout, options.first_start) = (ELECTION_TIMEOUT, FirstStart::Found);
    (options.log.segment_bytes, options.log.reserve_bytes) = (32 << 10, 32 << 10);
    options.balance_leaders = false;
    options
}

pub(super) fn open(disk: &SimDisk) -> Result<Folder, Error> {
    Ok(Folder::open_on(Arc::new(disk.clone()), &options(1).log)?)
}

fn status_in(side: &Side, group: u64) -> &Status {
    side.outside.metrics.groups.iter().find(|status| status.group == group).unwrap()
}

pub(super) struct Hosts {
    pub(super) engines: Engines,
}

impl Hosts {
    pub(super) fn founded(founders: u64) -> Self {
        Self::started(founders, (1..=founders).map(|host| (host, SimDisk::new(host))).collect())
    }

    pub(super) fn started(founders: u64, disks: Disks) -> Self {
        let ids: Vec<u64> = disks.keys().copied().collect();
        let mut hosts = Self { engines: Engines::on_disks(options(founders), 0, disks) };
        ids.into_iter().for_each(|host| hosts.start(host));
        hosts
    }

    pub(super) fn start(&mut self, host: u64) {
        self.engines.start_without_groups(host);
        GROUPS.into_iter().for_each(|group| self.open_group(host, group));
    }

    pub(super) fn open_group(&mut self, host: u64, group: u64) {
        self.engines.ask_in(group, host, Ask::open(Box::new(List::default())));
    }

    /// Stops the hosts, and returns copies of their disks. No write is lost.
    pub(super) fn stop(self) -> Disks {
        self.engines.disks.iter().map(|(host, disk)| (*host, disk.copy())).collect()
    }

    pub(super) fn status(&self, host: u64, group: u64) -> &Status {
        status_in(&self.engines.sides[&host], group)
    }

    pub(super) fn ask(&mut self, host: u64, group: u64, what: Ask) -> Answer {
        let call = self.engines.ask_in(group, host, what);
        self.engines.wait(call)
    }

    #[track_caller]
    fn read(&mut self, host: u64, group: u64) -> String {
        let state = self.ask(host, group, Ask::read(Vec::new()));
        let state = state.unwrap_or_else(|error| panic!("host {host}, group {group}: {error}"));
        String::from_utf8(state).unwrap()
    }

    /// Appends the group id to `command`, proposes it on `host`, and waits until it is applied.
    #[track_caller]
    pub(super) fn write(&mut self, host: u64, group: u64, command: &str) {
        // A read completes only when the group has a running leader, so use one to wait for a
        // leader.
        self.read(host, group);
        let command = Ask::Propose(CommandKind::Plain, format!("{command}{group} ").into());
        self.ask(host, group, command).unwrap();
    }

    pub(super) fn snapshot(&mut self, host: u64, group: u64) {
        self.read(host, group);
        let call = self.engines.ask_in(group, host, Ask::Snapshot);
        self.engines.wait(call).unwrap();
    }

    /// Proposes a command that the state machine fails to apply. Returns the first host that stops
    /// because of the failure.
    pub(super) fn fail(&mut self, group: u64) -> u64 {
        self.engines.ask_in(group, 1, Ask::Propose(CommandKind::Plain, "fail".into()));
        let has_failed = |side: &Side| status_in(side, group).failed_command.is_some();
        self.engines.run_until(|engines| engines.sides.values().any(has_failed));
        *self.engines.sides.iter().find(|(_, side)| has_failed(side)).unwrap().0
    }

    /// Adds to `group` every host that is not yet a member. `member` is the id of the host that
    /// requests the additions.
    pub(super) fn add_all(&mut self, member: u64, group: u64) {
        self.read(member, group);
        for host in self.engines.disks.keys().copied().collect::<Vec<_>>() {
            if self.status(host, group).member == 0 {
                let command = add_member(host, &format!("host-{host}:1"));
                self.ask(member, group, Ask::Propose(CommandKind::AddMember, command)).unwrap();
            }
        }
    }

    /// Asserts that the group accepts a new command, and that every host's state is then `commands`
    /// followed by the new command.
    #[track_caller]
    pub(super) fn assert_serves(&mut self, group: u64, commands: &[&str]) {
        self.write(1, group, "new");
        let all = commands.iter().chain(&["new"]).map(|command| format!("{command}{group} "));
        let expected: String = all.collect();
        for host in self.engines.disks.keys().copied().collect::<Vec<_>>() {
            assert_eq!(self.read(host, group), expected, "on host {host}");
        }
    }
}

/// An isolated host. Its disk may fail at any time.
pub(super) struct Lone(Side);

impl Lone {
    pub(super) fn start(host: u64, founders: u64, disk: &SimDisk) -> Result<Self, Error> {
        let mut options = options(founders);
        options.id = host;
        let engine = Engine::new(&options, open(disk)?, &options.members[&host], host)?;
        Ok(Self(Side { engine, outside: Outside::default() }))
    }

    pub(super) fn open(&mut self, group: u64) -> Result<(), Error> {
        self.ask(group, Ask::open(Box::new(List::default()))).map(drop)
    }

    pub(super) fn ask(&mut self, group: u64, what: Ask) -> Answer {
        let side = &mut self.0;
        side.outside.requests.push(Request { group, call: 1, deadline: Duration::MAX, what });
        let end = side.outside.now + CALL_TIMEOUT;
        loop {
            side.turn();
            if side.has_jobs() || side.next_turn() <= side.outside.now {
                continue;
            }
            if let Some(answer) = side.outside.answers.remove(&1) {
                return answer;
            }
            side.outside.now = side.next_turn();
            assert!(side.outside.now < end, "timed out waiting in virtual time");
        }
    }

    pub(super) fn status(&self, group: u64) -> &Status {
        status_in(&self.0, group)
    }
}
