//! With TLS, only a machine whose certificate covers the added address joins. A stranger has the
//! right id and a certificate of the same authority, but for another name.

use std::time::Duration;

use raftcore_host::{Group, Host};

use crate::authority::Authority;
use crate::operator::for_each_case;
use crate::support::{Cluster, List, free_address, wait_for};

const IP: &str = "127.0.0.1";
const NAME: &str = "localhost";

struct Site {
    cluster: Cluster,
    authority: Authority,
}

impl Site {
    /// Starts the founders, which know each other by their IP address. Host 1 leads.
    fn founded(members: &[u64]) -> Self {
        let mut cluster = Cluster::new(members);
        // No connection may time out on a busy machine, because a new one is checked anew.
        cluster.change = |options| options.election_timeout = Duration::from_secs(3);
        let mut site = Self { authority: Authority::new(&cluster.folder), cluster };
        members.iter().for_each(|host| site.start(*host, IP));
        site.cluster.write(1, "secret");
        members.iter().for_each(|host| assert_eq!(site.cluster.list(*host), "secret"));
        site.cluster.group(1).transfer_leadership(1).unwrap();
        site
    }

    fn start(&mut self, host: u64, name: &str) {
        let mut options = self.cluster.options(host);
        options.tls = Some(self.authority.sign(host, name));
        self.cluster.start_with(host, &options);
    }

    /// Starts a machine with this id and a certificate for the IP address, which dials the others.
    fn connect_stranger(&self, host: u64) -> (Host, Group) {
        let mut options = self.cluster.options(host);
        options.members.remove(&host);
        options.listen = Some(free_address());
        options.tls = Some(self.authority.sign(9, IP));
        let stranger = Host::open(self.cluster.path(9), &options).unwrap();
        let group = stranger.group(1, Box::<List>::default()).unwrap();
        let founders = options.members.len() as u64;
        wait_for("the stranger's connections", || stranger.metrics().connections == founders);
        (stranger, group)
    }

    /// Gives a host a new address, which no stranger's certificate covers.
    fn give_name(&mut self, host: u64) -> String {
        let address = free_address().replace(IP, NAME);
        self.cluster.addresses.insert(host, address.clone());
        address
    }

    /// Checks that the stranger is refused with this text, and that the right machine then joins.
    fn assert_only_the_named_machine_joins(&mut self, host: u64, stranger: &Group, refusal: &str) {
        wait_for(refusal, || {
            assert_eq!(stranger.status().member, 0, "the stranger has joined");
            self.cluster.told().iter().any(|line| line.contains(refusal))
        });
        self.cluster.members.retain(|founder| *founder != host);
        self.start(host, NAME);
        assert_eq!(self.cluster.list(host), "secret");
        assert_eq!(stranger.status().member, 0);
    }
}

#[test]
fn a_stranger_that_connected_before_its_id_was_added_is_refused() {
    for_each_case([false, true], |is_learner| {
        let mut site = Site::founded(&[1]);
        let address = site.give_name(2);
        let (_host, stranger) = site.connect_stranger(2);
        let add = if is_learner { Group::add_learner } else { Group::add_member };
        add(site.cluster.group(1), 2, &address).unwrap();
        site.assert_only_the_named_machine_joins(2, &stranger, "this is not host 2");
    });
}

#[test]
fn a_certificate_for_only_the_former_address_of_a_host_gets_no_invitation() {
    for_each_case([false, true], |is_removed| {
        let mut site = Site::founded(&[1, 2, 3]);
        site.cluster.wipe(3);
        if is_removed {
            site.cluster.remove(1, 3);
        }
        let address = site.give_name(3);
        let (_host, stranger) = site.connect_stranger(3);
        site.cluster.group(1).add_member(3, &address).unwrap();
        let refusal = format!("no certificate for {address}");
        site.assert_only_the_named_machine_joins(3, &stranger, &refusal);
    });
}

#[test]
fn a_host_that_cannot_be_dialed_joins_over_its_own_connection() {
    let mut site = Site::founded(&[1]);
    let address = site.give_name(2);
    site.cluster.hidden.insert(2, free_address());
    site.start(2, NAME);
    wait_for("its connection", || site.cluster.hosts[&1].0.metrics().connections == 1);
    site.cluster.group(1).add_member(2, &address).unwrap();
    assert_eq!(site.cluster.list(2), "secret");
    assert!(!site.cluster.told().iter().any(|line| line.contains("certificate")));
}

#[test]
fn a_member_keeps_a_connection_while_it_replays_an_outdated_address_of_that_host() {
    for_each_case([1, 4], |leader| {
        let mut site = Site::founded(&[1, 2, 3]);
        site.cluster.stop(3);
        site.cluster.add_address(4);
        site.start(4, IP);
        site.cluster.group(1).add_learner(4, &site.cluster.addresses[&4]).unwrap();
        assert_eq!(site.cluster.list(4), "secret");
        site.cluster.wipe(4);
        // The new address must come too late to arrive together with the old one.
        (0..12).for_each(|_| site.cluster.write(1, &"x".repeat(1 << 20)));
        let address = site.give_name(4);
        site.start(4, NAME);
        site.cluster.add(1, 4);
        site.cluster.group(1).transfer_leadership(leader).unwrap();

        let mut options = site.cluster.options(3);
        options.tls = Some(site.authority.sign(3, IP));
        let host = Host::open(site.cluster.path(3), &options).unwrap();
        wait_for("all hosts to connect", || host.metrics().connections == 3);
        let group = host.group(1, Box::<List>::default()).unwrap();
        wait_for("host 3 to learn the right address", || {
            assert!(!site.cluster.told().iter().any(|line| line.contains("covers none")));
            group.status().members.iter().any(|member| member.address == address)
        });
    });
}
