//! Tests of the tool on hosts with `snapshots_on_demand`, whose folders have only a stub. Each
//! advice is followed to its end.

use std::fs;
use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::sync::Arc;

use raftcore_host::{ApplyError, At, Error, Event, Host, StateMachine};

use crate::support::{Site, wait_for};

/// Appends each command to a text. Its database is one file with the mark and the text.
pub(crate) struct Durable {
    path: PathBuf,
    text: Vec<u8>,
}

impl Durable {
    pub(crate) fn at(path: PathBuf) -> Box<Self> {
        Box::new(Self { path, text: Vec::new() })
    }
}

impl StateMachine for Durable {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        self.text.extend(command);
        Ok(Vec::new())
    }

    fn read(&self, _: &[u8]) -> Vec<u8> {
        self.text.clone()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.text)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.text.clear();
        from.read_to_end(&mut self.text).map(drop)
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        fs::write(&self.path, serde_json::to_vec(&(mark, &self.text))?).map(|()| true)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let Ok(stored) = fs::read(&self.path) else { return Ok(None) };
        let mark;
        (mark, self.text) = serde_json::from_slice(&stored)?;
        Ok(Some(mark))
    }
}

fn try_start(site: &mut Site, host: u64) -> Result<(), Error> {
    let mut options = site.options(host);
    options.snapshots_on_demand = true;
    options.snapshot_entries = 1;
    let last_event = site.folder.join(format!("{host}.event"));
    options.on_event = Some(Arc::new(move |event| {
        if let Event::Snapshot { what, .. } = event {
            fs::write(&last_event, what).unwrap();
        }
    }));
    let opened = Host::open(site.folder.join(host.to_string()), &options)?;
    let path = site.folder.join(format!("{host}.db"));
    let group = opened.group(1, Durable::at(path))?;
    site.hosts.insert(host, (opened, vec![group]));
    Ok(())
}

fn join(site: &mut Site, member: u64, host: u64) {
    try_start(site, host).unwrap();
    site.until(&format!("members add {member} {host} {} --wait --yes", site.address(host)));
}

fn rename(site: &Site, from: &str, to: &str) {
    fs::rename(site.folder.join(from), site.folder.join(to)).unwrap();
}

/// Hosts whose state is "abc", and whose snapshots are stubs.
fn with_stubs(hosts: u64) -> Site {
    let mut site = Site::new(1);
    try_start(&mut site, 1).unwrap();
    site.write(1, 1, "a");
    (2..=hosts).for_each(|host| join(&mut site, 1, host));
    site.write(1, 1, "b");
    site.write(1, 1, "c");
    for host in 1..=hosts {
        assert_eq!(site.read(host, 1), "abc");
        let last_event = || fs::read_to_string(site.folder.join(format!("{host}.event"))).ok();
        wait_for("a stub", || last_event().filter(|what| what.starts_with("made as a stub")));
    }
    site
}

#[test]
fn the_last_snapshot_is_no_backup_and_the_advised_local_backup_restores() {
    let mut site = with_stubs(2);
    [2, 1].into_iter().for_each(|host| site.stop(host));
    site.expect(0, "log check 1").says("intact");
    for target in ["--to file", "--to-folder set"] {
        let refused = site.expect(1, &format!("backup 1 --last-snapshot {target}"));
        refused.says("Back up a running member, with --local if there is no quorum");
    }
    assert!(!site.folder.join("file").exists() && !site.folder.join("set").exists());

    try_start(&mut site, 1).unwrap();
    site.until("backup 1 --local --to file");
    site.expect(0, "snapshot 1");
    site.stop(1);
    site.expect(0, "backup 1 --last-snapshot --to whole");
    let mut restored = Site::new(1);
    let from = site.folder.join("file");
    restored.expect(
        0,
        &format!("restore 1 --from {} --id 1 --member 1=127.0.0.1:1 --yes", from.display()),
    );
    try_start(&mut restored, 1).unwrap();
    assert_eq!(restored.read(1, 1), "abc");
}

#[test]
fn the_last_snapshot_of_a_damaged_folder_is_refused_as_a_stub() {
    let mut site = with_stubs(1);
    site.stop(1);
    fs::remove_file(site.folder.join("1/raftcore-log")).unwrap();
    site.expect(1, "backup 1 --last-snapshot --to file").says("export the database");
}

#[test]
fn a_stub_behind_the_damage_is_refused() {
    let mut site = with_stubs(1);
    let address = site.address(1).to_owned();
    site.stop(1);
    // The host's address is in the log before its first command.
    site.damage_log("1", &address);
    site.expect(1, "backup 1 --last-snapshot --to file").says("export the database");
}

#[test]
fn a_removed_host_rejoins_after_its_database_is_moved_aside() {
    let mut site = with_stubs(2);
    site.until("members remove 1 2 --yes");
    site.until_it("status 2", |ran| ran.text().contains("removed"));
    site.stop(2);
    rename(&site, "2.db", "2.db.old");
    join(&mut site, 1, 2);
    assert_eq!(site.read(2, 1), "abc");
}

#[test]
fn a_recovery_that_chose_a_host_without_its_database_is_repeated_from_the_other() {
    let mut site = with_stubs(4);
    (1..=4).for_each(|host| site.stop(host));
    for host in [1, 2] {
        let report = site.expect(0, &format!("recover inspect {host}"));
        fs::write(site.folder.join(format!("report-{host}")), report.bytes).unwrap();
    }
    let asked = site.expect(5, "recover continue 1 report-1 report-2 --json");
    asked.says("a host whose database is lost or too old can count as lost");
    let chosen = asked.each("newest_host")[0].as_u64().unwrap();
    let other = 3 - chosen;
    site.expect(0, &format!("recover continue {chosen} report-1 report-2 --yes"));
    let left = site.expect(0, &format!("recover continue {other} report-1 report-2 --yes"));
    left.says("Keep it until you have checked that no data is missing");
    rename(&site, &format!("{other}.db"), "kept.db");
    try_start(&mut site, other).unwrap();
    fs::remove_file(site.folder.join(format!("{chosen}.db"))).unwrap();
    assert!(try_start(&mut site, chosen).unwrap_err().reason.contains("A lost database"));

    site.stop(other);
    rename(&site, &other.to_string(), "old");
    rename(&site, "old/set-aside-1", &other.to_string());
    rename(&site, "kept.db", &format!("{other}.db"));
    site.expect(0, &format!("recover continue {other} --yes"));
    try_start(&mut site, other).unwrap();
    assert_eq!(site.read(other, 1), "abc");
    join(&mut site, other, 5);
    assert_eq!(site.read(5, 1), "abc");
}

#[test]
fn without_any_database_the_host_with_a_whole_snapshot_is_the_survivor() {
    let mut site = with_stubs(2);
    site.stop(1);
    site.until("snapshot 2");
    site.stop(2);
    for host in [1, 2] {
        fs::remove_file(site.folder.join(format!("{host}.db"))).unwrap();
    }
    assert!(try_start(&mut site, 1).unwrap_err().reason.contains("A lost database"));
    try_start(&mut site, 2).unwrap();
    site.stop(2);
    site.expect(0, "recover continue 2 --yes");
    try_start(&mut site, 2).unwrap();
    assert_eq!(site.read(2, 1), "abc");
}
