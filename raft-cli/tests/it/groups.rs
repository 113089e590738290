//! Tests of `groups delete`, and of the steps of "A lost database" in docs/src/host-on-demand.md.

use std::fs;
use std::sync::Arc;

use raftcore_host::{Error, Event, Host};

use crate::on_demand::Durable;
use crate::probes::Unreadable;
use crate::support::{Site, wait_for};

/// Three hosts with stubs of two groups, each of which has a database and the state "abc".
struct Shards {
    site: Site,
    addresses: Vec<String>,
}

impl Shards {
    fn new() -> Self {
        let mut shards = Self { site: Site::new(2), addresses: Vec::new() };
        for host in 1..=3 {
            shards.start(host).unwrap();
            let address = shards.site.address(host).to_owned();
            let add = format!("members add 1 {host} {address} --wait");
            shards.site.until(if host == 1 { "ready 1 --wait" } else { &add });
            shards.addresses.push(address);
        }
        let site = &shards.site;
        for group in [1, 2] {
            ["a", "b", "c"].into_iter().for_each(|command| site.write(1, group, command));
            for host in 1..=3 {
                assert_eq!(site.read(host, group), "abc");
                let event = || fs::read(site.folder.join(format!("{host}-{group}.event"))).ok();
                wait_for("a stub", || event().filter(|it| it.starts_with(b"made as a stub")));
            }
        }
        shards
    }

    /// Starts a host, which keeps running if group 2 fails to open.
    fn start(&mut self, host: u64) -> Result<(), Error> {
        let mut options = self.site.options(host);
        (options.snapshots_on_demand, options.snapshot_entries) = (true, 1);
        if let Some(address) = self.addresses.get(host as usize - 1) {
            options.members.insert(host, address.clone());
        }
        let folder = self.site.folder.clone();
        options.on_event = Some(Arc::new(move |event| {
            if let Event::Snapshot { group, what, .. } = event {
                fs::write(folder.join(format!("{host}-{group}.event")), what).unwrap();
            }
        }));
        let opened = Host::open(self.site.folder.join(host.to_string()), &options)?;
        self.site.hosts.insert(host, (opened, Vec::new()));
        [1, 2].into_iter().try_for_each(|group| self.open(host, group))
    }

    fn open(&mut self, host: u64, group: u64) -> Result<(), Error> {
        let machine = Durable::at(self.site.folder.join(format!("{host}-{group}.db")));
        let (host, groups) = self.site.hosts.get_mut(&host).unwrap();
        host.group(group, machine).map(|group| groups.push(group))
    }

    fn rename(&self, from: &str, to: &str) {
        fs::rename(self.site.folder.join(from), self.site.folder.join(to)).unwrap();
    }

    fn restart_without_database(&mut self, host: u64) {
        self.site.stop(host);
        self.rename(&format!("{host}-2.db"), &format!("{host}-2.away"));
        let reason = self.start(host).unwrap_err().reason;
        // A message in C has 255 bytes, and begins with the group.
        assert!(reason.contains("A lost database") && reason.len() < 240, "{reason}");
    }

    /// Takes the last step of the guide, and checks that only group 2 has a new member.
    fn add_again(&self, host: u64, on: u64, members_before: [u64; 2]) {
        let site = &self.site;
        site.expect(1, &format!("ready {host}"));
        site.until(&format!("members add {on} {host} {} --group 2 --wait", site.address(host)));
        site.until(&format!("ready {host} --wait"));
        assert_eq!([site.read(host, 1), site.read(host, 2)], ["abc", "abc"]);
        let members = self.members(host);
        assert!(members[0] == members_before[0] && members[1] != members_before[1], "{members:?}");
        site.until(&format!("verify {host}"));
    }

    fn members(&self, host: u64) -> [u64; 2] {
        [1, 2].map(|group| self.site.group(host, group).status().member)
    }
}

#[test]
fn a_lost_database_is_replaced_while_the_host_runs_its_other_group() {
    let mut shards = Shards::new();
    let members = shards.members(3);
    shards.restart_without_database(3);
    let site = &shards.site;
    site.expect(1, "ready 3").says("failed to open group 2");
    site.until("ready 1 --group 2 --wait");
    let asked = site.expect(5, "groups delete 3 --group 2");
    asked.says("only if each group is ready on other members");
    asked.says("an unmounted volume gives the same error on every host");
    assert_eq!(site.hosts[&3].0.stored_groups(), [1, 2]);
    site.until("groups delete 3 --group 2 --yes").says("Deleted group 2.");
    assert_eq!(site.hosts[&3].0.stored_groups(), [1]);
    site.until("ready 3 --wait");
    shards.open(3, 2).unwrap();
    shards.add_again(3, 1, members);
    assert_eq!(shards.site.hosts[&3].0.stored_groups(), [1, 2]);
}

#[test]
fn a_lost_database_of_the_founder_is_replaced_after_its_program_has_exited() {
    let mut shards = Shards::new();
    let members = shards.members(1);
    shards.restart_without_database(1);
    shards.site.stop(1);
    shards.site.until("ready 2 --group 2 --wait");
    let before = shards.site.files("1");
    shards.site.expect(5, "groups delete 1 --group 2").says("ready on other members");
    assert_eq!(shards.site.files("1"), before);
    assert_eq!(shards.site.expect(0, "groups delete 1 -g 2 --yes --json").each("group"), [2]);
    shards.site.expect(0, "groups delete 1 --group 2,9").says("has no groups 2, 9.");
    shards.start(1).unwrap();
    shards.add_again(1, 2, members);
}

#[test]
fn an_unmounted_volume_on_a_majority_fails_the_condition_and_loses_nothing() {
    let mut shards = Shards::new();
    shards.site.until("leader transfer 1 1");
    [2, 3].into_iter().for_each(|host| shards.restart_without_database(host));
    shards.site.until_it("ready 1 --group 2", |ran| ran.errors.contains("no leader"));
    for host in [2, 3] {
        shards.rename(&format!("{host}-2.away"), &format!("{host}-2.db"));
        shards.open(host, 2).unwrap();
        shards.site.until(&format!("ready {host} --wait"));
        assert_eq!(shards.site.read(host, 2), "abc");
    }
}

#[test]
fn a_running_group_is_refused_and_a_stopped_closed_or_failed_one_is_deleted() {
    let site = Site::started(4);
    let host = &site.hosts[&1].0;
    site.expect(2, "groups delete 1 --yes");
    site.expect(1, "groups delete 1 --group 1 --yes").says("runs or waits");
    site.group(1, 2).propose("fail").unwrap_err();
    [3, 4].into_iter().for_each(|group| site.group(1, group).close().unwrap());
    host.group(4, Box::new(Unreadable)).unwrap_err();
    let deleted = site.until("groups delete 1 --group 2,3,4,5 --yes --json");
    assert_eq!(deleted.each("group"), [2, 3, 4]);
    assert_eq!(host.stored_groups(), [1]);
    site.expect(0, "alive 1");
    site.until("ready 1 --wait");
}

#[test]
fn a_deleted_group_is_restored_beside_the_others() {
    let mut site = Site::started(2);
    [1, 2].into_iter().for_each(|group| site.write(1, group, "a"));
    site.expect(0, "backup 1 --group 2 --to file");
    [1, 2].into_iter().for_each(|group| site.write(1, group, "b"));
    let restore = format!("restore 1 --from file --id 1 --member 1={} --yes", site.address(1));
    site.stop(1);
    site.expect(1, &restore);
    site.expect(0, "groups delete 1 --group 2 --yes");
    site.expect(0, &restore);
    site.start(1);
    assert_eq!([1, 2].map(|group| site.read(1, group)), ["ab", "a"]);
}
