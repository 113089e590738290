//! The options of a host.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::types::address::Address;
use crate::types::event::Event;
use crate::types::tls::Tls;

/// Receives the host's events. `Display` formats an event as one log line.
pub type OnEvent = Arc<dyn Fn(&Event) + Send + Sync>;

/// Whether a host creates or joins a group when its data folder has never held a member of that
/// group. Later starts ignore this option.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum FirstStart {
    /// The host founds the group if `members` lists the host, and otherwise waits to be added. A
    /// host that has lost its disk looks like a new host. So on a network, the founders wait until
    /// an operator runs `raftcore found FOLDER` on one of them, unless one is already a founder of
    /// another group. If the host's own address and all of `members` are loopback IP addresses or
    /// `localhost`, it only waits 2.5 election timeouts for members of an existing group.
    #[default]
    Auto,
    /// The host founds the group without an operator: at once on loopback addresses, and otherwise
    /// after 2.5 election timeouts, and at least 2.5 s. Founders that have lost their folders can
    /// then found a second, empty group.
    Found,
    /// The host never founds a group, and waits to be added.
    Join,
}

/// Settings for language bindings. They affect the dedicated thread that runs application code when
/// the option `single_thread` is set.
#[derive(Clone, Copy, Default)]
pub(crate) struct ForBinding {
    /// Whether all callbacks belong to the language binding, and none to the application. The
    /// option `single_thread` promises one thread for application code, so callbacks normally run
    /// on that thread. There they can be stuck behind a slow state machine, even when they report a
    /// timeout. The binding's own callbacks need no such promise, so they run in the thread pool.
    pub(crate) has_own_callbacks: bool,
    /// A wrapper around the main loop of the thread that the option `single_thread` starts. The
    /// wrapper receives the loop as a closure, and must call it. The closure returns when the
    /// thread should exit.
    pub(crate) around: Option<Around>,
}

type Around = fn(&mut dyn FnMut());

/// The options of a host. Start from [`Options::new`] and change what you need.
#[derive(Clone)]
#[non_exhaustive]
pub struct Options {
    /// The id of this host: a number above zero that no other host of its groups has.
    pub id: u64,
    /// The initial members and their addresses. Each of them must have the same list. A host that
    /// is not listed needs `listen`, and waits until a member adds it. An empty host joins only the
    /// cluster that its options point to, so give it the founders' list or a running member. On a
    /// network, a new folder needs this list or a `cluster` name.
    ///
    /// To reach a member, a host dials both the address given here and the addresses that its
    /// groups have stored for that member. An address is `name:port`, `1.2.3.4:port` or
    /// `[::1]:port`; spaces around it are ignored.
    pub members: BTreeMap<u64, String>,
    /// Whether this host creates its groups or joins existing ones. Default [`FirstStart::Auto`].
    pub first_start: FirstStart,
    /// The name of the cluster, 1 to 255 bytes. Hosts with different names refuse each other. The
    /// check is skipped if either host has no name. An empty host may join a cluster that has its
    /// name, even if no host in `members` confirms that. The name is not stored. Default none.
    pub cluster: Option<String>,
    /// The address to listen on, or `:port` for all interfaces. If `None`, the host listens on its
    /// own address in `members`.
    pub listen: Option<String>,
    /// The address at which other hosts reach this host. If `None`, the listen address is used. If
    /// the listen address is a wildcard (all interfaces), the host uses its address in `members`,
    /// or the address that it was added with. With TLS it also uses its address in `members` if
    /// that resolves to the listen address, and the certificate covers only the former.
    pub address: Option<String>,
    /// The timeout of a call. Default 10 s.
    pub timeout: Duration,
    /// The time without a sign of the leader before an election begins. A leader whose process has
    /// ended is replaced sooner. Default 1 s.
    pub election_timeout: Duration,
    /// How much the log may grow before the host makes snapshots. For each group, the host counts
    /// the bytes by which the log is larger than the last snapshot. When the total for all groups
    /// reaches this limit, the groups that contribute most make snapshots. The host lowers the
    /// limit if the disk has little room. If the limit or the last snapshot has at least 4 MiB, a
    /// member may save up to a quarter earlier, so that the members rarely pause together. Default
    /// 64 MiB.
    pub snapshot_bytes: u64,
    /// A snapshot is made after this many entries, even if `snapshot_bytes` is not reached. From
    /// 1,000,000 on, a member may save up to a quarter earlier. Default 1,000,000.
    pub snapshot_entries: u64,
    /// The rate limit for sending a snapshot. Default 256 MiB per second.
    pub snapshot_bytes_per_second: u64,
    /// Whether the state of a durable state machine is written as a snapshot only for a member that
    /// needs one, for a backup, and for [`snapshot`](crate::Group::snapshot). The log is then
    /// compacted after `persist` alone, so **the folder cannot rebuild a lost database**.
    /// Default off.
    pub snapshots_on_demand: bool,
    /// The memory limit for the pending calls of each group. Further calls are not accepted.
    /// Default 64 MiB.
    pub max_waiting_bytes: usize,
    /// Whether this host transfers leadership of groups to hosts that lead fewer groups, until
    /// leaders are evenly spread. Only hosts that are up and have this option on take part. Default
    /// off.
    pub balance_leaders: bool,
    /// The ids of the hosts that should lead, in any order. If this host is not listed, it hands
    /// each group that it leads over to a healthy voter that is. Elections ignore the list, and an
    /// id that a group does not have is ignored there. Default empty: no host is preferred.
    pub preferred_leaders: Vec<u64>,
    /// Application data that every member sees in this member's status, such as its HTTP address.
    /// At most 1,024 bytes. Default none.
    pub metadata: Vec<u8>,
    /// For a state machine that stores its own state on disk: the maximum time from applying a
    /// command to the next `persist` call, plus up to two syncs of the log. Default `None`: the
    /// state machine persists only before a snapshot, and when it is closed. Each `persist` writes
    /// all request ids: with many of them, choose a longer interval, or a shorter `request_window`.
    pub persist_interval: Option<Duration>,
    /// How often the host compares the members' states with [`verify`](crate::Group::verify). A
    /// member checks once after it has started, and a leader after each interval in which commands
    /// were applied. A difference only causes a warning and raises a metric. Equal states must have
    /// equal [digests](crate::StateMachine::state_digest). Default `None`: no checks.
    pub verify_interval: Option<Duration>,
    /// How long a group remembers the request id of a command that was proposed on this host. The
    /// time is measured by the group's clock ([`At::time`](crate::At::time)). Default 10 minutes.
    pub request_window: Duration,
    /// The size limit of a group's table of request ids and their results. Each host sends its own
    /// limit along with its requests, so hosts may use different limits. The group refuses a new id
    /// if the table has reached the limit in that request. Default 64 MiB, at most 1 GiB.
    pub max_request_bytes: u64,
    /// Mutual TLS for all connections. Default none: then this host uses only loopback addresses,
    /// unless `allow_unencrypted_network` is set.
    pub tls: Option<Tls>,
    /// Whether to use a network without encryption and authentication. If this is off, a host
    /// without TLS uses only loopback addresses. Default off.
    pub allow_unencrypted_network: bool,
    /// Whether the `raftcore` command-line tool can reach this host. The tool connects through a
    /// local socket, and only for users who may write to the data folder. Has no effect on Windows.
    /// Default on.
    pub control: bool,
    /// Whether a single thread runs all state machines, their read functions and destructors, and
    /// the result callbacks, for the lifetime of the host. A slow state machine then delays all
    /// groups, but not heartbeats or elections. Other threads still deliver events, and write
    /// snapshots from [copies of the state](crate::Frozen). Default off: the host uses a thread
    /// pool, and different groups run concurrently.
    pub single_thread: bool,
    /// The options of the on-disk log. The host always turns `blocking_reads` on. If the logging
    /// callback `log.log` is `None`, the log's diagnostic messages go to `on_event` as warnings.
    pub log: raftcore_log::Options,
    /// Receives events about leaders, members, snapshots and faults. The default callback writes
    /// three kinds of event to standard error: a warning, a group that has stopped, and a new group
    /// that is waiting for some initial members. `None` reports nothing.
    pub on_event: Option<OnEvent>,
    pub(crate) for_binding: ForBinding,
}

impl Options {
    /// The default options for a host with this id, whose groups start with these members.
    pub fn new<A: Into<String>>(id: u64, members: impl IntoIterator<Item = (u64, A)>) -> Self {
        let mut log = raftcore_log::Options::default();
        log.keeps_snapshot_room = true;
        Self {
            id,
            members: members.into_iter().map(|(id, address)| (id, address.into())).collect(),
            first_start: FirstStart::Auto,
            cluster: None,
            listen: None,
            address: None,
            timeout: Duration::from_secs(10),
            election_timeout: Duration::from_secs(1),
            snapshot_bytes: 64 << 20,
            snapshot_entries: 1_000_000,
            snapshot_bytes_per_second: 256 << 20,
            snapshots_on_demand: false,
            max_waiting_bytes: 64 << 20,
            balance_leaders: false,
            preferred_leaders: Vec::new(),
            metadata: Vec::new(),
            persist_interval: None,
            verify_interval: None,
            request_window: Duration::from_secs(600),
            max_request_bytes: 64 << 20,
            tls: None,
            allow_unencrypted_network: false,
            control: true,
            single_thread: false,
            log,
            on_event: Some(crate::types::stderr::receiver(id)),
            for_binding: ForBinding::default(),
        }
    }

    pub(crate) fn listen_address(&self) -> Option<&str> {
        self.listen.as_ref().or(self.members.get(&self.id)).map(String::as_str)
    }

    /// Whether this host is a founder of a group with these initial members.
    pub(crate) fn founds(&self, members: &BTreeMap<u64, String>) -> bool {
        members.contains_key(&self.id) && self.first_start != FirstStart::Join
    }

    /// Whether all of `members`, and the `address` that this host advertises, are written as
    /// loopback addresses. Such a cluster runs on one machine.
    pub(crate) fn is_on_loopback(&self, address: &str) -> bool {
        self.members.values().map(String::as_str).chain([address]).all(Address::is_loopback)
    }

    pub(crate) const fn is_network_allowed(&self) -> bool {
        self.tls.is_some() || self.allow_unencrypted_network
    }

    /// Returns the address that this host advertises to other hosts. An empty string means that
    /// each group keeps the address that it has already stored for this host.
    pub(crate) fn address_for_others(&self, listener: SocketAddr) -> String {
        if let Some(address) = &self.address {
            return address.clone();
        }
        let own = self.members.get(&self.id).map(String::as_str);
        let listen = self.listen_address();
        if listener.ip().is_unspecified() {
            return own.filter(|_| own != listen).unwrap_or_default().to_owned();
        }
        // Advertise the name, not its IP address: the IP may change, and certificates are issued
        // for the name.
        let name = listen.and_then(|address| address.rsplit_once(':'));
        name.map_or_else(|| listener.to_string(), |(name, _)| format!("{name}:{}", listener.port()))
    }
}

impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("id", &self.id)
            .field("members", &self.members)
            .field("listen", &self.listen)
            .field("address", &self.address)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advertised_address_keeps_host_names_unresolved_and_omits_wildcards() {
        for (own, listen, listener, expected) in [
            (Some("db1:7"), None, "127.0.0.1:7", "db1:7"),
            (Some("[::1]:0"), None, "[::1]:9", "[::1]:9"),
            (Some("db1:7"), Some("moved:8"), "127.0.0.1:8", "moved:8"),
            (Some("db1:7"), Some("0.0.0.0:8"), "0.0.0.0:8", "db1:7"),
            (Some("0.0.0.0:7"), None, "0.0.0.0:7", ""),
            (None, Some("[::]:8"), "[::]:8", ""),
        ] {
            let mut options = Options::new(1, own.map(|own| (1, own)));
            options.listen = listen.map(str::to_owned);
            assert_eq!(options.address_for_others(listener.parse().unwrap()), expected);
        }
    }
}
