//! What goes wrong in the simulation, and what must be right after it has ended.

use std::io;
use std::sync::Arc;

use raftcore_host::engine::{Ask, CommandKind, add_member};
use raftcore_log::{Disk, ErrorKind, Folder, PowerLoss, SimDisk};

use crate::world::{Event, FOUNDERS, HOSTS, MILLIS, SECONDS, World, new_databases};

impl World {
    /// Something goes wrong, or gets better.
    pub(crate) fn fault(&mut self) {
        if !self.has_faults {
            return;
        }
        let host = self.random.next() as usize % HOSTS;
        let operations = self.hosts[host].disk.operations();
        let soon = operations + self.random.between(1, 30);
        let kind = self.random.next() % 20;
        if self.is_verbose {
            println!("{:>10} fault {kind} at host {}", self.now, host + 1);
        }
        match kind {
            // The process is killed; what it wrote stays.
            0..=2 if self.hosts[host].engine.is_some() => self.crash(host, None),
            // The power fails in the middle of something.
            3..=5 if self.hosts[host].engine.is_some() => {
                self.hosts[host].disk.fail_power_at(soon);
                self.hosts[host].power_fails_at = Some(soon);
                self.hosts[host].may_stop = true;
            }
            6 if self.hosts[host].engine.is_some() => {
                self.hosts[host].disk.fail_sync_at(soon, io::ErrorKind::Other);
                self.hosts[host].may_stop = true;
            }
            7 | 8 => {
                let disk = &self.hosts[host].disk;
                disk.set_capacity(Some(disk.used() + 4096 * (soon % 8)));
            }
            9 => self.hosts.iter().for_each(|host| host.disk.set_capacity(None)),
            10 | 11 => {
                let other = self.random.next() as usize % HOSTS;
                self.network.blocked.insert((host.min(other), host.max(other)));
            }
            12 | 13 => self.network.blocked.clear(),
            14 => {
                let latency = self.random.pick(&[500, 500, 5 * MILLIS, 200 * MILLIS]);
                self.network.latency[host] = latency;
            }
            // The process or its disk stands still.
            15 => {
                let until = self.now + self.random.between(100 * MILLIS, 3 * SECONDS);
                self.hosts[host].busy_until = until;
            }
            16 => {
                let latency = self.random.pick(&[100, 100, 100, 20 * MILLIS, 300 * MILLIS]);
                self.hosts[host].disk_latency = latency;
            }
            17 => {
                for end in self.network.of(host) {
                    if let Some(other) = self.network.disconnect(end) {
                        self.add(1, Event::Closed { at: end });
                        self.add(1, Event::Closed { at: other });
                    }
                }
            }
            // A disk is lost, or damaged.
            18 if self.may_lose_disk() => {
                self.crash(host, Some(PowerLoss::WholeSectors));
                if self.random.percent(50) {
                    self.lose_disk(host);
                } else {
                    self.flip_bit(host);
                    self.replace_disk_if_damaged(host);
                }
            }
            _ => self.change_members(host),
        }
        let after = self.random.between(10 * MILLIS, 1500 * MILLIS);
        self.add(after, Event::Fault);
    }

    /// One disk is lost in a run at most, and none before the groups are founded.
    pub(crate) const fn may_lose_disk(&self) -> bool {
        !self.has_lost_disk && self.has_faults && self.now > 8 * SECONDS
    }

    /// A stopped host gets an empty disk.
    fn lose_disk(&mut self, host: usize) {
        self.has_lost_disk = true;
        self.hosts[host].disk = SimDisk::new(self.random.next());
        self.hosts[host].databases = self.hosts[host].databases.is_some().then(new_databases);
    }

    /// Changes one bit in the log of a stopped host.
    fn flip_bit(&mut self, host: usize) {
        let disk = &self.hosts[host].disk;
        let mut names = disk.list().expect("it has power");
        names.retain(|name| name.starts_with('0') && name.ends_with(".log"));
        let Some(place) = (self.random.next() as usize).checked_rem(names.len()) else { return };
        let bytes = disk.open(&names[place]).and_then(|file| file.bytes()).expect("it is listed");
        disk.flip_bit(&names[place], self.random.next() % bytes, self.random.next() as u32);
    }

    /// An operator replaces a disk whose log reports damage. Any other log must have lost nothing.
    pub(crate) fn replace_disk_if_damaged(&mut self, host: usize) {
        let copy = Arc::new(self.hosts[host].disk.copy());
        if let Err(error) = Folder::open_on(copy, &Self::options(host).log) {
            assert_eq!(error.kind, ErrorKind::Damaged, "{error}");
            self.lose_disk(host);
        }
    }

    /// Somebody adds or removes a host, or wants another leader.
    fn change_members(&mut self, host: usize) {
        let group = self.random.between(1, 3);
        let other = self.random.next() as usize % HOSTS;
        let number = other as u64 + 1;
        let ask = match self.random.next() % 4 {
            0 => Ask::Transfer(number),
            1 if other >= FOUNDERS => {
                Ask::Propose(CommandKind::RemoveMember, number.to_le_bytes().to_vec())
            }
            _ => Ask::Propose(CommandKind::AddMember, add_member(number, &other.to_string())),
        };
        let now = self.host_time(host);
        self.clients.ask(host, group, ask, now);
    }

    /// An operator replaces a member that lost its disk.
    pub(crate) fn replace(&mut self, host: usize, group: u64) {
        let other = (host + 1 + self.random.next() as usize % (FOUNDERS - 1)) % FOUNDERS;
        let number = host as u64 + 1;
        let now = self.host_time(other);
        let remove = Ask::Propose(CommandKind::RemoveMember, number.to_le_bytes().to_vec());
        let add = Ask::Propose(CommandKind::AddMember, add_member(number, &host.to_string()));
        self.clients.ask(other, group, remove, now);
        self.clients.ask(other, group, add, now);
    }

    /// Faults end. Every member must be able to write soon, and all must agree.
    pub(crate) fn settle(&mut self) {
        self.has_faults = false;
        self.clients.is_busy = false;
        self.network.blocked.clear();
        self.network.latency = vec![500; HOSTS];
        for host in &mut self.hosts {
            host.disk.set_capacity(None);
            host.disk_latency = 100;
        }
        // A failure that still waits for its turn on the disk must not come during the checks.
        for host in 0..HOSTS {
            if self.hosts[host].may_stop && self.hosts[host].engine.is_some() {
                self.crash(host, Some(PowerLoss::WholeSectors));
            }
        }
        self.run_until(self.now + 30 * SECONDS);
        for group in 1..=self.clients.referees.len() as u64 {
            for host in 0..FOUNDERS {
                let before = self.answers(group);
                let now = self.host_time(host);
                self.clients.read(host, group, now);
                self.run_until(self.now + 3 * SECONDS);
                let is_answered = self.answers(group) > before;
                assert!(
                    is_answered,
                    "host {} cannot read in group {group}: {:#?}",
                    host + 1,
                    self.hosts.iter().flat_map(|host| &host.statuses).collect::<Vec<_>>()
                );
            }
            let count = self.clients.referees[group as usize - 1].lock().expect("fine").len();
            assert!(count > 20, "group {group} applied {count} commands only");
        }
    }

    fn answers(&self, group: u64) -> u64 {
        self.clients.referees[group as usize - 1].lock().expect("no panic before").answers
    }
}
