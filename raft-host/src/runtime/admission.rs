//! Limits the number of accepted connections, and chooses which one to close above the limit.
//!
//! Unidentified clients must not use up the file descriptors that the log needs, or keep members
//! from connecting. So a new connection is always accepted. Above the limit, the host closes the
//! oldest connection from the source that has the most connections.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A connection is unidentified until its client has proved to be a member. A host allows this many
/// such connections even when file descriptors are scarce. Every connection starts as unidentified,
/// so with a limit of zero no member could connect.
const MIN_UNIDENTIFIED: usize = 8;
const MAX_UNIDENTIFIED: usize = 256;
const MAX_MEMBERS: usize = 1024;

/// The number of hosts in this process. They share its file descriptors.
static HOSTS: AtomicUsize = AtomicUsize::new(0);

/// How far the client of an accepted connection has got in proving its identity.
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

    /// Computes the current connection limits. They are not cached, because the application can
    /// change `RLIMIT_NOFILE` or open more hosts at any time.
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
    /// The descriptor number from which file descriptors count as scarce. The OS always assigns the
    /// lowest free number, so a new socket with a high number means that few descriptors are left.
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

    /// The maximum number of connections that the host accepts before it reads from its sockets
    /// again. During a flood, new connections evict older ones that are still unidentified. This
    /// limit gives the host a chance to read from a member's connection and identify it first.
    pub(super) const fn accepts_per_turn(self) -> usize {
        self.unidentified / 8
    }

    /// Returns the connections that exceed the limits and must be closed. `descriptor` is the file
    /// descriptor number of the newest connection.
    pub(super) fn surplus(self, clients: Vec<Client>, descriptor: usize) -> Vec<Client> {
        let (mut members, mut unidentified): (Vec<_>, Vec<_>) =
            clients.into_iter().partition(|client| client.stage == Stage::Member);
        let mut allowed = self.unidentified;
        if descriptor >= self.first_scarce_descriptor {
            // File descriptors are running out. For each newly accepted connection, close two whose
            // peer is not yet identified as a member, so that the number of open connections falls.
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

/// Removes and returns the connection to evict. Groups the connections by how far their client has
/// got in proving its identity (`Stage`). From the largest group, picks the oldest connection from
/// the IP address that has the most connections.
pub(super) fn take_victim(clients: &mut Vec<Client>) -> Option<Client> {
    let stage = most_frequent(clients.iter().map(|client| client.stage))?;
    let in_stage = || clients.iter().enumerate().filter(|(_, client)| client.stage == stage);
    let mut from_ip: BTreeMap<IpAddr, usize> = BTreeMap::new();
    in_stage().for_each(|(_, client)| *from_ip.entry(client.ip).or_default() += 1);
    let rank = |client: &Client| (std::cmp::Reverse(from_ip[&client.ip]), client.connection);
    let (place, _) = in_stage().min_by_key(|(_, client)| rank(client))?;
    Some(clients.swap_remove(place))
}

/// Returns the most frequent `Stage` in `stages`. In a tie, returns the earliest of the tied
/// stages.
fn most_frequent(stages: impl Iterator<Item = Stage>) -> Option<Stage> {
    let mut counts: BTreeMap<Stage, usize> = BTreeMap::new();
    stages.for_each(|stage| *counts.entry(stage).or_default() += 1);
    counts.into_iter().rev().max_by_key(|(_, count)| *count).map(|(stage, _)| stage)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the positions in `clients` of the connections that are evicted. `clients` lists the
    /// connections from oldest to newest, each as (identification stage, last byte of the client's
    /// IP address).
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
    fn a_connection_flood_evicts_its_own_connections_and_not_those_of_other_clients() {
        for (early, flood) in [
            ((Stage::Talking, 1), (Stage::Silent, 1)),
            ((Stage::Silent, 1), (Stage::Talking, 1)),
            ((Stage::Talking, 1), (Stage::Talking, 2)),
            ((Stage::Unlisted, 1), (Stage::Certified, 1)),
        ] {
            let clients = [&[(Stage::Member, flood.1), early][..], &[flood; 16]].concat();
            assert_eq!(closed(&clients[..17], 0), [0u64; 0]);
            assert_eq!(
                closed(&clients, 0),
                [2],
                "the oldest of the 16 connections like {flood:?} should be closed, and the \
                 client {early:?} should stay connected"
            );
        }
    }

    #[test]
    fn connections_without_a_handshake_are_closed_when_descriptors_are_scarce() {
        let clients = [(Stage::Silent, 1); 12];
        assert_eq!(closed(&clients, 191), [0u64; 0]);
        assert_eq!(closed(&clients, 192), [0, 1]);
        assert_eq!(closed(&clients[..MIN_UNIDENTIFIED], 255), [0u64; 0]);
    }
}
