//! The recovery of a lost quorum. `recover_lost_quorum` takes paths, so the simulated folder goes
//! to a temporary directory and back.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fs, io};

use raftcore_host::recover_lost_quorum;
use raftcore_log::{Disk, PowerLoss, SimDisk};

use crate::failure::check;
use crate::plan::Feature;
use crate::roster::{Roster, place};
use crate::simulator::{GROUPS, HOSTS, Simulator, trace};

/// Tests run at the same time, and each needs a directory of its own.
static DIRECTORIES: AtomicU64 = AtomicU64::new(0);

fn export(disk: &SimDisk, path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)?;
    for name in disk.list()? {
        let file = disk.open(&name)?;
        let mut bytes = vec![0; file.bytes()? as usize];
        file.read(0, &mut bytes)?;
        fs::write(path.join(name), bytes)?;
    }
    Ok(())
}

fn import(path: &Path, disk: &SimDisk) -> io::Result<()> {
    let mut entries = fs::read_dir(path)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let file = disk.create(&entry.file_name().to_string_lossy())?;
        file.write(0, &fs::read(entry.path())?)?;
        file.sync()?;
    }
    disk.sync()
}

impl Simulator {
    /// All other hosts lose their folders, and this one goes on alone.
    pub(super) fn lose_quorum_and_recover(&mut self, host: usize) {
        let state = &self.hosts[host];
        let survives = |group: usize| {
            let roster = &self.rosters[group];
            let members = state.status(group).into_iter().flat_map(|status| &status.members);
            let voters: Vec<usize> = members.filter(|m| m.is_voter).map(place).collect();
            voters.len() > 1
                && voters.contains(&host)
                && roster.voters().any(|member| place(member) == host && !roster.is_lost(member))
                && roster.voters().count() > 1
                && roster.leaving == [0; HOSTS]
        };
        if !(0..GROUPS).all(survives) || !self.once(Feature::Recover) {
            return;
        }
        trace!(self, "operator: only host {} survives, and is recovered", host + 1);
        self.end_clone();
        self.operator.backups.clear();
        self.clients.forget_sessions();
        for group in 0..GROUPS {
            let commands = self.hosts[host].status(group).map_or(0, |status| status.commands);
            self.histories.of(host, group).on_recovery(commands);
        }
        for other in 0..HOSTS {
            self.crash(other, Some(PowerLoss::WholeSectors));
            if other != host {
                self.give_empty_folder(other);
                self.hosts[other].empty_databases();
            }
        }
        for roster in &mut self.rosters {
            *roster = Roster::default();
            roster.has_left = std::array::from_fn(|other| other != host);
        }
        self.note_wrong_clocks();
        self.recover(host).expect("the temporary directory works");
    }

    fn recover(&mut self, host: usize) -> io::Result<()> {
        let number = DIRECTORIES.fetch_add(1, Ordering::Relaxed);
        let name = format!("host-sim-{}-{number}", std::process::id());
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        export(&self.world.hosts[host].disk, &path)?;
        let recovered = recover_lost_quorum(&[&path]);
        let disk = SimDisk::new(self.random.next());
        import(&path, &disk)?;
        fs::remove_dir_all(&path)?;
        let is_whole = recovered.as_ref().is_ok_and(|groups| groups.len() == GROUPS);
        check!(is_whole, "recovery", "host {}: {recovered:?}", host + 1);
        (self.world.hosts[host].disk, self.hosts[host].is_disk_limited) = (disk, false);
        Ok(())
    }
}
