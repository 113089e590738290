//! State machines with a database of their own, which outlives the host.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};

use raftcore_host::{ApplyError, At, Error, ErrorKind, Host, Options, StateMachine};

use crate::operator::{copy, for_each_case, write};
use crate::support::{Cluster, wait_for};

/// The commands and the host's metadata (mark) that the state machine persisted last.
type Database = Arc<Mutex<(String, Option<Vec<u8>>)>>;

/// A durable state machine that keeps every command, with spaces in between.
struct Durable {
    /// The applied commands. They are loaded from the database at the start, when the host calls
    /// `persisted`.
    commands: String,
    database: Database,
    /// Runs before each restore.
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

/// Closes a host if it is running. Its state machine then persists its state.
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

/// Hosts 1 to `N`, whose databases have the command "a".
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
fn an_emptied_database_is_rebuilt_with_the_members_and_sessions() {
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
fn an_old_copy_of_a_database_catches_up() {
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
fn a_database_that_is_ahead_of_the_log_is_explained_and_unchanged() {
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
    cluster.wipe(1);
    std::fs::rename(&current, cluster.path(1)).unwrap();
    open(&mut cluster, 1, Durable::on(&database)).unwrap();
    assert_eq!(cluster.list(1), "a b");
}

#[test]
fn the_database_of_another_group_is_refused() {
    let (cluster, [database]) = founded(|_| {});
    let group = cluster.hosts[&1].0.group(2, Box::new(Durable::on(&database)));
    let error = group.and_then(|group| group.read("")).unwrap_err();
    assert!(error.reason.contains("belongs to group 1"), "{error}");
}

#[test]
fn the_database_of_another_member_or_of_a_lost_folder_is_refused() {
    let (mut cluster, [first, second, _]) = founded(|_| {});
    let error = open(&mut cluster, 2, Durable::on(&first)).unwrap_err();
    assert!(error.reason.contains("empty its database first"), "{error}");
    cluster.wipe(2);
    cluster.group(1).add_member(2, &cluster.addresses[&2]).unwrap();
    match open(&mut cluster, 2, Durable::on(&second)) {
        Ok(()) => cluster.wait_until_told(2, "empty its database first"),
        Err(error) => assert!(error.reason.contains("empty its database first"), "{error}"),
    }
    open(&mut cluster, 2, Durable::on(&Database::default())).unwrap();
    assert_eq!(cluster.list(2), "a");
}

#[test]
fn the_log_is_compacted_even_if_no_single_run_reaches_the_snapshot_limit() {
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

/// Stops host 3, and writes until it needs a snapshot. The databases are those of hosts 1 and 2.
fn leave_behind(cluster: &mut Cluster, databases: &[Database]) {
    close(cluster, 3);
    // Restart the other hosts. A leader retains the entries after a snapshot that it has sent,
    // until its ticks show that the receiver is silent. A resting group has no ticks, but a restart
    // releases the entries.
    for (host, database) in (1..).zip(databases) {
        open(cluster, host, Durable::on(database)).unwrap();
    }
    cluster.outrun(cluster.group(1), &[1, 2]);
}

/// Starts host 3, and checks that a restore stops it for lack of space.
fn assert_restore_fails(cluster: &mut Cluster, machine: Durable) {
    let opened = open(cluster, 3, machine);
    let reason = opened.map_or_else(|error| error.reason, |()| cluster.wait_for_stop(3));
    assert!(reason.contains("no space"), "{reason}");
}

#[test]
fn a_member_whose_restores_failed_twice_starts_when_the_cause_is_removed() {
    let (mut cluster, [others @ .., database]) =
        founded::<3>(|options| options.snapshot_entries = 10);
    let no_space = || Err(io::Error::other("the database has no space"));
    leave_behind(&mut cluster, &others);
    let on_restore = Box::new(no_space);
    assert_restore_fails(&mut cluster, Durable { on_restore, ..Durable::on(&database) });

    // The start restores the first snapshot. A second one arrives, and fails before the database
    // has stored anything.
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
fn a_backup_fills_the_empty_databases_of_a_new_cluster() {
    let (mut old, [old_database]) = founded::<1>(|_| {});
    let backup = crate::backups::backup_of(old.group(1));
    close(&mut old, 1);
    let mut new = Cluster::new(&[1, 2]);
    new.restore(&backup[..]).unwrap();
    let error = open(&mut new, 1, Durable::on(&old_database)).unwrap_err();
    assert!(error.reason.contains("empty its database first"), "{error}");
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
