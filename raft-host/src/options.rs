//! How a host is set up.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::event::Event;
use crate::runtime::Tls;

/// Receives what an operator should know. Its text form is a line for a log.
pub type OnEvent = Arc<dyn Fn(&Event) + Send + Sync>;

/// The options of a host. Start from [`Options::new`] and change what you need.
#[derive(Clone)]
#[non_exhaustive]
pub struct Options {
    /// This process: a number above zero that no other host of its groups has.
    pub id: u64,
    /// The first members and their addresses, the same on all hosts: a host that is not among them
    /// waits until a member adds it. For finding the others, these addresses are tried as well as
    /// those that the groups have replicated.
    pub members: BTreeMap<u64, String>,
    /// Where to listen. `None`: at this host's address in `members`.
    pub listen: Option<String>,
    /// Under which address the others reach this host. `None`: where it listens; if that is on all
    /// interfaces, its address in `members` or the one that it was added with.
    pub address: Option<String>,
    /// After how long a call is answered in any case. Default 10 s.
    pub timeout: Duration,
    /// After how long without a leader an election begins, at least. Default 1 s.
    pub election_timeout: Duration,
    /// After so many bytes in the log a snapshot is made, or after as many as the last one had.
    /// Default 64 MiB.
    pub snapshot_bytes: u64,
    /// After so many entries a snapshot is made in any case. Default 1,000,000.
    pub snapshot_entries: u64,
    /// So many bytes of a snapshot are sent in a second, at most. Default 256 MiB.
    pub snapshot_bytes_per_second: u64,
    /// Calls that wait may take so much memory, for each group; others are not accepted. Default
    /// 64 MiB.
    pub max_waiting_bytes: usize,
    /// Encryption and proof of identity for all connections. Default none: then this host talks to
    /// its own machine only.
    pub tls: Option<Tls>,
    /// Whether to talk over a network without encryption and without knowing who is at the other
    /// end. Off, a host without TLS talks to its own machine only. Default off.
    pub allow_unencrypted_network: bool,
    /// The options of the log. Its `blocking_reads` are always on.
    pub log: raftcore_log::Options,
    /// Told of leaders, members, snapshots and faults.
    pub on_event: Option<OnEvent>,
}

impl Options {
    /// The defaults for a host with this id, in groups that begin with these members.
    pub fn new<A: Into<String>>(id: u64, members: impl IntoIterator<Item = (u64, A)>) -> Self {
        Self {
            id,
            members: members.into_iter().map(|(id, address)| (id, address.into())).collect(),
            listen: None,
            address: None,
            timeout: Duration::from_secs(10),
            election_timeout: Duration::from_secs(1),
            snapshot_bytes: 64 << 20,
            snapshot_entries: 1_000_000,
            snapshot_bytes_per_second: 256 << 20,
            max_waiting_bytes: 64 << 20,
            tls: None,
            allow_unencrypted_network: false,
            log: raftcore_log::Options::default(),
            on_event: None,
        }
    }

    /// What a host that listens here tells its groups. Empty: they keep the address that they have.
    pub(crate) fn address_for_others(&self, listener: SocketAddr) -> String {
        if let Some(address) = &self.address {
            return address.clone();
        }
        let own = self.members.get(&self.id);
        let listen = self.listen.as_ref().or(own);
        if listener.ip().is_unspecified() {
            return own.filter(|_| own != listen).cloned().unwrap_or_default();
        }
        // A name stays a name: its IP address may change, and certificates are for the name.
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
    fn others_are_told_a_name_and_never_all_interfaces() {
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
