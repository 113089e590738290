//! Upgrades of a state machine, and the comparison of the members' states.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};

use raftcore_host::{ApplyError, At, Error, ErrorKind, Host, StateMachine};

use crate::operator::{IN_VAIN, write};
use crate::support::{Cluster, wait_for};

/// The data that the state machine last persisted: its commands, and the metadata that the host
/// passed to `persist` as `mark`.
type Database = Arc<Mutex<Option<(String, Vec<u8>)>>>;

/// A state machine that stores each command with the state machine version that was active when it
/// was applied. Each snapshot starts with its version.
#[derive(Default)]
struct Versioned {
    supported: u32,
    version: u32,
    commands: String,
    database: Option<Database>,
    /// Extra bytes that are written to snapshots, but are not part of the state.
    noise: String,
    has_digest: bool,
}

fn program(supported: u32) -> Versioned {
    Versioned { supported, version: 1, ..Versioned::default() }
}

impl StateMachine for Versioned {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        self.commands += &format!("{}{} ", String::from_utf8_lossy(command), self.version);
        Ok(Vec::new())
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.commands.trim_end().into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        if self.noise == "fail" {
            return Err(io::Error::other("on purpose"));
        }
        // If this state machine has a database, save the commands that `persist` has stored there,
        // not those in memory.
        let stored = self.database.as_ref().and_then(|database| database.lock().unwrap().clone());
        let commands = stored.map_or_else(|| self.commands.clone(), |(commands, _)| commands);
        write!(out, "{}|{commands}|{}", self.version, self.noise)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let saved = io::read_to_string(from)?;
        let parts: Vec<&str> = saved.split('|').collect();
        assert_eq!(parts[0], self.version.to_string());
        self.commands = parts[1].to_owned();
        Ok(())
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let Some(database) = &self.database else { return Ok(false) };
        *database.lock().unwrap() = Some((self.commands.clone(), mark.to_vec()));
        Ok(true)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let stored = self.database.as_ref().and_then(|database| database.lock().unwrap().clone());
        Ok(stored.map(|(commands, mark)| {
            self.commands = commands;
            mark
        }))
    }

    fn machine_version(&self) -> u32 {
        self.supported
    }

    fn on_version(&mut self, version: u32) -> io::Result<()> {
        self.version = version;
        Ok(())
    }

    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.has_digest.then(|| self.commands.clone().into()))
    }
}

/// Starts or restarts a host with this state machine.
pub(crate) fn open(
    cluster: &mut Cluster,
    host: u64,
    machine: impl StateMachine + 'static,
) -> Result<(), Error> {
    cluster.hosts.remove(&host).into_iter().for_each(|(host, _)| host.close());
    let is_founder = cluster.members.contains(&host) && !cluster.path(host).exists();
    let options = if is_founder { cluster.founder_options(host) } else { cluster.options(host) };
    let opened = Host::open(cluster.path(host), &options)?;
    let group = opened.group(1, Box::new(machine))?;
    cluster.hosts.insert(host, (opened, group));
    Ok(())
}

/// Starts a cluster of hosts 1 to `N` with these state machines, and applies the command "a".
fn founded<const N: usize>(machines: [Versioned; N]) -> Cluster {
    let mut cluster = Cluster::new(&(1..=N as u64).collect::<Vec<_>>());
    (1..).zip(machines).for_each(|(host, machine)| open(&mut cluster, host, machine).unwrap());
    cluster.write(1, "a");
    (1..=N as u64).for_each(|host| drop(cluster.list(host)));
    cluster
}

#[test]
fn upgrade_raises_the_state_machine_version_once_every_member_supports_it() {
    let mut cluster = founded([2, 2, 1].map(program));
    let error = cluster.group(1).upgrade().unwrap_err();
    assert!(error.reason.contains("host 3 supports only version 1"), "{error}");
    cluster.group(1).snapshot().unwrap();
    open(&mut cluster, 1, program(1)).unwrap();
    cluster.write(1, "b");
    (1..=3).for_each(|host| open(&mut cluster, host, program(2)).unwrap());
    cluster.write(3, "c");
    assert_eq!(cluster.group(2).upgrade(), Ok(2));
    assert_eq!(cluster.group(2).status().machine_version, 2);
    cluster.write(3, "d");
    assert_eq!(cluster.group(3).upgrade(), Ok(2));
    for host in 1..=3 {
        assert_eq!(cluster.list(host), "a1 b1 c1 d2");
    }
}

#[test]
fn a_member_that_is_down_prevents_an_upgrade() {
    let mut cluster = founded([2, 2, 2].map(program));
    cluster.stop(3);
    wait_for("the refusal", || {
        let error = cluster.group(1).with_timeout(IN_VAIN).upgrade().unwrap_err();
        error.kind == ErrorKind::NotAccepted && error.silent == [3]
    });
    assert_eq!(cluster.group(1).status().machine_version, 1);
}

#[test]
fn an_old_state_machine_stops_if_log_snapshot_or_database_has_a_newer_version() {
    let mut cluster = founded([program(2)]);
    assert_eq!(cluster.group(1).upgrade(), Ok(2));
    cluster.write(1, "b");
    let refusal = |cluster: &mut Cluster, machine| {
        let opened = open(cluster, 1, machine);
        let reason = opened.map_or_else(|error| error.reason, |()| cluster.wait_for_stop(1));
        assert!(reason.contains("has version 2, and it supports only 1"), "{reason}");
    };
    refusal(&mut cluster, program(1));
    let database = Database::default();
    let durable = |version| Versioned { database: Some(Arc::clone(&database)), ..program(version) };
    open(&mut cluster, 1, durable(2)).unwrap();
    assert_eq!(cluster.list(1), "a1 b2");
    refusal(&mut cluster, durable(1));
    open(&mut cluster, 1, durable(2)).unwrap();
    cluster.write(1, "c");
    cluster.group(1).snapshot().unwrap();
    refusal(&mut cluster, program(1));
    open(&mut cluster, 1, program(3)).unwrap();
    cluster.write(1, "d");
    assert_eq!(cluster.list(1), "a1 b2 c2 d2");
}

#[test]
fn verify_names_the_member_whose_state_differs() {
    let wrong = Versioned { commands: "wrong ".to_owned(), ..program(1) };
    let cluster = founded([program(1), wrong, program(1)]);
    write(cluster.group(1), ["b", "c"]);
    for host in 1..=3 {
        let found = cluster.group(host).verify().unwrap();
        assert_eq!((found.index, found.differing, found.silent), (3, vec![2], vec![]));
    }
}

#[test]
fn durable_state_machines_can_be_verified_while_commands_keep_arriving() {
    let durable = |_| Versioned { database: Some(Database::default()), ..program(1) };
    let cluster = founded([1, 2, 3].map(durable));
    cluster.group(1).snapshot().unwrap();
    write(cluster.group(1), ["b", "c"]);
    let calls = [1, 1, 2, 3].map(|host| {
        let group = cluster.group(host);
        (group.verify_async(), group.propose_once_async(format!("id {host}"), "d"))
    });
    for (verification, command) in calls {
        let found = verification.wait().unwrap();
        assert_eq!((found.differing, found.silent), (vec![], vec![]));
        command.wait().unwrap();
    }
    assert_eq!(cluster.list(2), "a1 b1 c1 d1 d1 d1");
}

#[test]
fn a_custom_digest_matches_equal_states_that_save_different_bytes() {
    let noisy = |noise: &str| Versioned { noise: noise.to_owned(), has_digest: true, ..program(1) };
    let found = founded(["x", "y", "z"].map(noisy)).group(1).verify().unwrap();
    assert_eq!((found.differing, found.silent), (vec![], vec![]));
}

#[test]
fn verify_reports_a_member_as_silent_if_it_is_down_or_its_digest_fails() {
    let failing = Versioned { noise: "fail".to_owned(), ..program(1) };
    let mut cluster = founded([program(1), failing, program(1)]);
    cluster.stop(3);
    let found = cluster.group(1).verify().unwrap();
    assert_eq!((found.differing, found.silent), (vec![], vec![2, 3]));
    cluster.wait_until_told(2, "the digest of the state could not be computed: on purpose");
    cluster.write(2, "b");
}
