//! State machines with a database of their own, which outlives the host.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};

use raftcore_host::{ApplyError, At, Error, ErrorKind, Host, Options, StateMachine};

use crate::operator::{copy, for_each_case, write};
use crate::support::{Cluster, wait_for};

/// The commands, and the host's metadata (the `mark`), as the state machine last persisted them.
type Database = Arc<Mutex<(String, Option<Vec<u8>>)>>;

/// A durable state machine that appends every command to one string, separated by spaces.
struct Durable {
    /// The applied commands. At start-up they are loaded from the database, when the host calls
    /// `persisted`.
    commands: String,
    database: Database,
    /// A callback that runs before each snapshot restore.
    on_restore: Box<dyn FnMut() -> io::Result<()> + Send>,
}

impl Durable {
    fn on(database: &Database) -> Self {
        Self {
            commands: String::new(),
            database: Arc::clone(database),
            on_restore: Box::new(|| Ok(())),
        }
    }
}

impl StateMachine for Durable {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        self.commands.extend([" ", &String::from_utf8_lossy(command)]);
        Ok(Vec::new())
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.commands.trim_start().into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(self.commands.as_bytes())
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        (self.on_restore)()?;
        self.commands = io::read_to_string(from)?;
        Ok(())
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        *self.database.lock().unwrap() = (self.commands.clone(), Some(mark.to_vec()));
        Ok(true)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let (commands, mark) = self.database.lock().unwrap().clone();
        self.commands = commands;
        Ok(mark)
    }
}

/// Closes `host` if it is running. Closing makes the host's state machine persist its state.
fn close(cluster: &mut Cluster, host: u64) {
    cluster.hosts.remove(&host).into_iter().for_each(|(host, _)| host.close());
}

/// Starts or restarts a host with this state machine.
fn open(cluster: &mut Cluster, host: u64, machine: Durable) -> Result<(), Error> {
    close(cluster, host);
    let is_first = !cluster.path(host).exists();
    let options = if is_first { cluster.founder_options(host) } else { cluster.options(host) };
    let opened = Host::open(cluster.path(host), &options)?;
    let group = opened.group(1, Box::new(machine))?;
    cluster.hosts.insert(host, (opened, group));
    Ok(())
}

/// Starts a cluster of hosts 1 to `N`, and returns it with their databases, which contain the
/// command "a".
fn founded<const N: usize>(change: fn(&mut Options)) -> (Cluster, [Database; N]) {
    let mut cluster = Cluster::new(&(1..=N as u64).collect::<Vec<_>>());
    cluster.change = change;
    let databases: [Database; N] = std::array::from_fn(|_| Database::default());
    for (host, database) in (1..).zip(&databases) {
        open(&mut cluster, host, Durable::on(database)).unwrap();
    }
    cluster.write(1, "a");
    for (host, database) in (1..).zip(&databases) {
        assert_eq!(cluster.list(host), "a");
        open(&mut cluster, host, Durable::on(database)).unwrap();
        assert_eq!(database.lock().unwrap().0, " a");
    }
    (cluster, databases)
}

#[test]
fn members_and_sessions_survive_the_loss_of_a_state_machines_database() {
    let changes: [fn(&mut Options); 2] = [|_| {}, |options| options.snapshot_entries = 10];
    for_each_case(changes, |change| {
        let (mut cluster, _) = founded::<2>(change);
        let session = cluster.group(1).session().unwrap();
        let (number, _) = session.propose("once");
        write(cluster.group(2), ["x"; 25]);
        open(&mut cluster, 2, Durable::on(&Database::default())).unwrap();
        session.repeat(number, "once").unwrap();
        session.propose("b").1.unwrap();
        assert_eq!(cluster.list(2), format!("a once{} b", " x".repeat(25)));
        cluster.wait_for_voters(2, &[1, 2]);
        cluster.add_address(3);
        assert_eq!(cluster.group(2).add_member(3, &cluster.addresses[&3]), Ok(3));
    });
}

#[test]
fn a_state_machine_opened_on_an_old_copy_of_its_database_catches_up() {
    let changes: [fn(&mut Options); 2] = [|_| {}, |options| options.snapshot_entries = 10];
    for_each_case(changes, |change| {
        let (mut cluster, [database]) = founded(change);
        let backup = Database::new(database.lock().unwrap().clone().into());
        write(cluster.group(1), ["x"; 25]);
        open(&mut cluster, 1, Durable::on(&backup)).unwrap();
        assert_eq!(cluster.list(1), format!("a{}", " x".repeat(25)));
    });
}

#[test]
fn a_database_ahead_of_the_log_is_refused_with_advice_and_left_unchanged() {
    let (mut cluster, [database]) = founded(|_| {});
    let (backup, current) = (cluster.folder.join("backup"), cluster.folder.join("current"));
    cluster.stop(1);
    copy(&cluster.path(1), &backup);
    open(&mut cluster, 1, Durable::on(&database)).unwrap();
    cluster.write(1, "b");
    close(&mut cluster, 1);
    std::fs::rename(cluster.path(1), &current).unwrap();
    copy(&backup, &cluster.path(1));
    let error = open(&mut cluster, 1, Durable::on(&database)).unwrap_err();
    assert_eq!(error.kind, ErrorKind::CannotContinue, "{error}");
    assert!(error.reason.contains("Use the folder that belongs to this database"), "{error}");
    assert!(error.reason.contains("follow \"Replace a lost disk\""), "{error}");
    cluster.wipe(1);
    std::fs::rename(&current, cluster.path(1)).unwrap();
    open(&mut cluster, 1, Durable::on(&database)).unwrap();
    assert_eq!(cluster.list(1), "a b");
}

#[test]
fn a_database_whose_folder_is_not_mounted_serves_again_with_that_folder() {
    let (mut cluster, [database]) = founded(|_| {});
    close(&mut cluster, 1);
    let volume = cluster.folder.join("volume");
    std::fs::rename(cluster.path(1), &volume).unwrap();
    let opened = open(&mut cluster, 1, Durable::on(&database));
    let reason = opened.map_or_else(|error| error.reason, |()| cluster.wait_for_stop(1));
    assert!(reason.contains("check the folder's path and volume first"), "{reason}");
    cluster.wipe(1);
    std::fs::rename(&volume, cluster.path(1)).unwrap();
    open(&mut cluster, 1, Durable::on(&database)).unwrap();
    assert_eq!(cluster.list(1), "a");
}

#[test]
fn a_removed_host_with_a_database_rejoins_as_its_stop_advises() {
    let (mut cluster, _databases) = founded::<3>(|_| {});
    cluster.group(1).remove_member(3).unwrap();
    let reason = cluster.wait_for_stop(3);
    assert!(reason.contains("add it again, move any database aside, then restart"), "{reason}");
    cluster.group(1).add_member(3, &cluster.addresses[&3]).unwrap();
    open(&mut cluster, 3, Durable::on(&Database::default())).unwrap();
    cluster.wait_for_voters(1, &[1, 2, 3]);
    assert_eq!(cluster.list(3), "a");
}

#[test]
fn the_database_of_another_group_is_refused() {
    let (cluster, [database]) = founded(|_| {});
    let group = cluster.hosts[&1].0.group(2, Box::new(Durable::on(&database)));
    let error = group.and_then(|group| group.read("")).unwrap_err();
    assert!(error.reason.contains("belongs to group 1"), "{error}");
}

#[test]
fn a_database_is_refused_if_it_is_another_members_or_predates_a_data_folder_wipe() {
    let (mut cluster, [first, second, _]) = founded(|_| {});
    let error = open(&mut cluster, 2, Durable::on(&first)).unwrap_err();
    assert!(error.reason.contains("move its database aside"), "{error}");
    cluster.wipe(2);
    cluster.group(1).add_member(2, &cluster.addresses[&2]).unwrap();
    match open(&mut cluster, 2, Durable::on(&second)) {
        Ok(()) => cluster.wait_until_told(2, "move its database aside"),
        Err(error) => assert!(error.reason.contains("move its database aside"), "{error}"),
    }
    open(&mut cluster, 2, Durable::on(&Database::default())).unwrap();
    assert_eq!(cluster.list(2), "a");
}

#[test]
fn frequent_restarts_do_not_keep_a_host_from_reaching_its_snapshot_threshold() {
    let changes: [fn(&mut Options); 2] =
        [|options| options.snapshot_entries = 30, |options| options.snapshot_bytes = 30_000];
    for_each_case(changes, |change| {
        let (mut cluster, [database]) = founded(change);
        let command = "x".repeat(1000);
        for _ in 0..4 {
            open(&mut cluster, 1, Durable::on(&database)).unwrap();
            write(cluster.group(1), [&command; 10]);
        }
        wait_for("a snapshot", || !cluster.snapshots_made(1, 1).is_empty());
    });
}

/// Stops host 3, and writes commands until host 3 can catch up only from a snapshot. `databases`
/// holds the databases of hosts 1 and 2.
fn leave_behind(cluster: &mut Cluster, databases: &[Database]) {
    close(cluster, 3);
    // Restart hosts 1 and 2, so that the leader stops retaining log entries for host 3. A leader
    // that has sent a snapshot retains the entries after it until the receiver has been silent for
    // a number of ticks. An idle group is not ticked, so the leader might retain them indefinitely.
    for (host, database) in (1..).zip(databases) {
        open(cluster, host, Durable::on(database)).unwrap();
    }
    cluster.outrun(cluster.group(1), &[1, 2]);
}

/// Starts host 3, and checks that it stops because restoring a snapshot fails for lack of space.
fn assert_restore_fails(cluster: &mut Cluster, machine: Durable) {
    let opened = open(cluster, 3, machine);
    let reason = opened.map_or_else(|error| error.reason, |()| cluster.wait_for_stop(3));
    assert!(reason.contains("no space"), "{reason}");
}

#[test]
fn a_member_that_twice_failed_to_restore_a_snapshot_starts_once_the_cause_is_removed() {
    let (mut cluster, [others @ .., database]) =
        founded::<3>(|options| options.snapshot_entries = 10);
    let no_space = || Err(io::Error::other("the database has no space"));
    leave_behind(&mut cluster, &others);
    let on_restore = Box::new(no_space);
    assert_restore_fails(&mut cluster, Durable { on_restore, ..Durable::on(&database) });

    // Host 3 restores the first snapshot at start-up. Then a second snapshot arrives, and restoring
    // it fails before the database has stored anything.
    leave_behind(&mut cluster, &others);
    let (mut is_second, events, before) =
        (false, Arc::clone(&cluster.events), cluster.told().len());
    let on_restore = Box::new(move || {
        if std::mem::replace(&mut is_second, true) {
            return no_space();
        }
        wait_for("the second snapshot", || {
            events.lock().unwrap()[before..].iter().any(|line| line.contains("sent to host 3"))
        });
        Ok(())
    });
    assert_restore_fails(&mut cluster, Durable { on_restore, ..Durable::on(&database) });

    for _ in 0..2 {
        open(&mut cluster, 3, Durable::on(&database)).unwrap();
        assert_eq!(cluster.list(3), cluster.list(1));
    }
}

#[test]
fn restoring_a_backup_fills_the_empty_database_of_each_state_machine() {
    let (mut old, [old_database]) = founded::<1>(|_| {});
    let backup = crate::backups::backup_of(old.group(1));
    close(&mut old, 1);
    let mut new = Cluster::new(&[1, 2]);
    new.restore(&backup[..]).unwrap();
    let error = open(&mut new, 1, Durable::on(&old_database)).unwrap_err();
    assert!(error.reason.contains("move its database aside"), "{error}");
    let databases = [Database::default(), Database::default()];
    (1..).zip(&databases).for_each(|(host, it)| open(&mut new, host, Durable::on(it)).unwrap());
    new.wait_for_voters(2, &[1, 2]);
    new.write(2, "b");
    for (host, database) in (1..).zip(&databases) {
        assert_eq!(new.list(host), "a b");
        open(&mut new, host, Durable::on(database)).unwrap();
        assert_eq!(database.lock().unwrap().0, " a b");
    }
}
