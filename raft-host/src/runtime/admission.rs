//! Limits the number of accepted connections, and chooses which one to close above the limit.
//!
//! Unidentified clients must not use up the file descriptors that the log needs, or lock members
//! out. So a new connection is always accepted, and evicts the oldest connection from the most
//! frequent source.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A host keeps this many unidentified connections even when file descriptors are scarce, because
/// every member's connection starts as unidentified.
const MIN_UNIDENTIFIED: usize = 8;
const MAX_UNIDENTIFIED: usize = 256;
const MAX_MEMBERS: usize = 1024;

/// The number of hosts in this process. They share its file descriptors.
static HOSTS: AtomicUsize = AtomicUsize::new(0);

/// How far an accepted connection has identified itself.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Stage {
    Silent,
    Talking,
    /// The client has finished the TLS handshake.
    Certified,
    /// The client is a raftcore host whose address this host does not know, such as a leader that
    /// is adding this host.
    Unlisted,
    Member,
}

/// An accepted connection. Older connections have lower numbers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Client {
    pub(super) connection: u64,
    pub(super) ip: IpAddr,
    pub(super) stage: Stage,
}

/// A host's share of the process's file descriptors.
pub(super) struct Share(());

impl Share {
    pub(super) fn new() -> Self {
        HOSTS.fetch_add(1, Ordering::Relaxed);
        Self(())
    }

    /// Computes the current limits. A program can change `RLIMIT_NOFILE` or open more hosts at any
    /// time.
    pub(super) fn limits(&self) -> Limits {
        Limits::new(descriptor_limit(), HOSTS.load(Ordering::Relaxed))
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        HOSTS.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(unix)]
fn descriptor_limit() -> usize {
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX)
}

#[cfg(not(unix))]
const fn descriptor_limit() -> usize {
    usize::MAX
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    unidentified: usize,
    members: usize,
    /// The OS assigns the lowest free descriptor, so this number or a higher one means that few are
    /// left.
    first_scarce_descriptor: usize,
}

impl Limits {
    fn new(descriptors: usize, hosts: usize) -> Self {
        Self {
            unidentified: (descriptors / 8 / hosts.max(1))
                .clamp(MIN_UNIDENTIFIED, MAX_UNIDENTIFIED),
            members: (descriptors / 2).min(MAX_MEMBERS),
            first_scarce_descriptor: descriptors - descriptors / 4,
        }
    }

    /// How many connections are accepted before the sockets are read again. A member that connects
    /// during a flood is then identified before later connections can evict it.
    pub(super) const fn accepts_per_turn(self) -> usize {
        self.unidentified / 8
    }

    /// The connections to close, after the newest client has got this descriptor.
    pub(super) fn surplus(self, clients: Vec<Client>, descriptor: usize) -> Vec<Client> {
        let (mut members, mut unidentified): (Vec<_>, Vec<_>) =
            clients.into_iter().partition(|client| client.stage == Stage::Member);
        let mut allowed = self.unidentified;
        if descriptor >= self.first_scarce_descriptor {
            // Close two connections for each new one, so that the number of unidentified clients
            // falls.
            allowed = allowed.min(unidentified.len().saturating_sub(2).max(MIN_UNIDENTIFIED));
        }
        let mut surplus = Vec::new();
        for (clients, allowed) in [(&mut unidentified, allowed), (&mut members, self.members)] {
            while clients.len() > allowed {
                surplus.extend(take_victim(clients));
            }
        }
        surplus
    }
}

/// Takes the connection to evict: the oldest one from the most frequent IP address, in the most
/// frequent stage of identification.
pub(super) fn take_victim(clients: &mut Vec<Client>) -> Option<Client> {
    let stage = most_frequent(clients.iter().map(|client| client.stage))?;
    let in_stage = || clients.iter().enumerate().filter(|(_, client)| client.stage == stage);
    let mut from_ip: BTreeMap<IpAddr, usize> = BTreeMap::new();
    in_stage().for_each(|(_, client)| *from_ip.entry(client.ip).or_default() += 1);
    let rank = |client: &Client| (std::cmp::Reverse(from_ip[&client.ip]), client.connection);
    let (place, _) = in_stage().min_by_key(|(_, client)| rank(client))?;
    Some(clients.swap_remove(place))
}

/// The stage of identification that most connections are in. In a tie, the earliest stage.
fn most_frequent(stages: impl Iterator<Item = Stage>) -> Option<Stage> {
    let mut counts: BTreeMap<Stage, usize> = BTreeMap::new();
    stages.for_each(|stage| *counts.entry(stage).or_default() += 1);
    counts.into_iter().rev().max_by_key(|(_, count)| *count).map(|(stage, _)| stage)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the connections that are evicted. `clients` go from the oldest to the newest, each
    /// with its stage of identification and the last byte of its IP.
    fn closed(clients: &[(Stage, u8)], descriptor: usize) -> Vec<u64> {
        let client = |(connection, &(stage, ip))| Client {
            connection,
            ip: IpAddr::from([10, 0, 0, ip]),
            stage,
        };
        let surplus =
            Limits::new(256, 2).surplus((0..).zip(clients).map(client).collect(), descriptor);
        surplus.iter().map(|client| client.connection).collect()
    }

    #[test]
    fn a_connection_flood_evicts_its_own_oldest_connection() {
        for (early, flood) in [
            ((Stage::Talking, 1), (Stage::Silent, 1)),
            ((Stage::Silent, 1), (Stage::Talking, 1)),
            ((Stage::Talking, 1), (Stage::Talking, 2)),
            ((Stage::Unlisted, 1), (Stage::Certified, 1)),
        ] {
            let clients = [&[(Stage::Member, flood.1), early][..], &[flood; 16]].concat();
            assert_eq!(closed(&clients[..17], 0), []);
            assert_eq!(closed(&clients, 0), [2], "{early:?} in a flood of {flood:?}");
        }
    }

    #[test]
    fn unidentified_clients_are_closed_when_descriptors_are_scarce() {
        let clients = [(Stage::Silent, 1); 12];
        assert_eq!(closed(&clients, 191), []);
        assert_eq!(closed(&clients, 192), [0, 1]);
        assert_eq!(closed(&clients[..MIN_UNIDENTIFIED], 255), []);
    }
}
