//! The directory of other hosts: their addresses, their known folders, and when to dial them.
//!
//! Frames are routed by host and folder. So a member's frames never reach a host with the same id
//! in another cluster, or a host that has lost the member's disk.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::engine::formats::Version;
use crate::engine::ids::{ConnectionId, Endpoint, FolderId, HostId, Route};
use crate::event::Event;

/// The backoff after the first failed dial. It doubles up to the limit that the caller gives.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
/// The maximum number of distinct errors that are reported while a host is disconnected.
const MAX_REASONS: usize = 8;

/// One address of a host. Each address is dialed independently, so an unresponsive one delays no
/// other.
#[derive(Debug, Default)]
struct Address {
    text: String,
    /// Whether the address comes from the `members` option rather than from a replicated member
    /// table.
    is_given: bool,
    /// The folder of the host that last responded at this address.
    leads_to: Option<FolderId>,
    /// The number of dials since the last success.
    attempts: usize,
    next_dial: Duration,
    is_dialing: bool,
    /// Whether any dial has finished, successfully or not, since this host started.
    was_tried: bool,
}

/// The connection state for one folder of a host.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    pub(crate) folder: FolderId,
    /// The connection on which frames are sent.
    pub(crate) connection: Option<ConnectionId>,
    pub(crate) version: Version,
    pub(crate) last_heard: Duration,
    /// The peer's wall clock minus this host's monotonic clock, in microseconds.
    pub(crate) clock_offset: Option<i128>,
    /// Whether nothing was received from the peer for an election timeout.
    pub(crate) is_silent: bool,
    /// How many groups the peer leads, if it balances leaders.
    pub(crate) leads: Option<u64>,
}

/// A host that a group needs to reach, with one of its addresses. Groups with the same member share
/// one listing, so the cost of a change does not depend on the number of groups.
pub(crate) type Listing = Arc<(Route, Option<String>)>;

#[derive(Debug, Default)]
struct Peer {
    /// The address from the `members` option comes first.
    addresses: Vec<Address>,
    /// The folder ids that the local groups expect the peer to have; `None` for a member whose
    /// folder is not known yet.
    wanted: BTreeSet<Option<FolderId>>,
    /// The connection state for each of the peer's folders, in the order in which the connections
    /// were opened.
    links: Vec<Link>,
    failed_snapshot_dials: usize,
    is_reported_connected: bool,
    /// The connection errors reported since the peer was last connected.
    reported_reasons: Vec<String>,
    last_error: Option<String>,
    /// When a connection last opened, closed, went silent or became responsive again.
    changed: Duration,
}

impl Peer {
    fn connected(&self, folder: FolderId) -> Option<&Link> {
        self.links.iter().find(|link| link.folder == folder && link.connection.is_some())
    }

    fn link_at(&self, address: &Address) -> Option<&Link> {
        self.connected(address.leads_to?)
    }

    fn named(&self) -> Option<&Link> {
        self.link_at(self.addresses.first().filter(|address| address.is_given)?)
    }

    fn latest(&self) -> Option<&Link> {
        self.links.iter().rfind(|link| link.connection.is_some())
    }

    /// A host is dialed until all its expected folders are connected or, if a folder is unknown,
    /// until each of its addresses has been identified.
    ///
    /// A silent connection counts as disconnected. Another machine may have the address by now, and
    /// a founder with an empty folder waits only briefly for the members of its group.
    fn needs_dial(&self, address: &Address) -> bool {
        let is_live = |folder: &Option<FolderId>| {
            let link = folder.and_then(|folder| self.connected(folder));
            link.is_some_and(|link| !link.is_silent)
        };
        let has_all = !self.wanted.is_empty() && self.wanted.iter().all(is_live);
        !has_all && !is_live(&address.leads_to)
    }
}

#[derive(Debug)]
pub(crate) struct Directory {
    peers: BTreeMap<HostId, Peer>,
    listings: BTreeSet<Listing>,
    /// Whether the connection to a member has changed. Resting groups must then check it.
    pub(crate) has_changed: bool,
}

impl Directory {
    pub(crate) fn new(given: impl Iterator<Item = (HostId, String)>) -> Self {
        let peer = |(host, text)| {
            let addresses = vec![Address { text, is_given: true, ..Address::default() }];
            (host, Peer { addresses, ..Peer::default() })
        };
        Self { peers: given.map(peer).collect(), listings: BTreeSet::new(), has_changed: false }
    }

    /// Registers a member for as long as a group holds the returned listing. Call
    /// [`refresh`](Self::refresh) afterwards.
    pub(crate) fn list(&mut self, route: Route, address: Option<&str>) -> Listing {
        let listing = Arc::new((route, address.map(str::to_owned)));
        self.listings.get(&listing).cloned().unwrap_or_else(|| {
            self.listings.insert(Arc::clone(&listing));
            listing
        })
    }

    /// Updates the directory after groups have started or stopped needing to reach hosts.
    pub(crate) fn refresh(&mut self) {
        let mut listings = std::mem::take(&mut self.listings);
        listings.retain(|listing| Arc::strong_count(listing) > 1);
        self.set_members(listings.iter().map(|listing| (listing.0, listing.1.as_deref())));
        self.listings = listings;
    }

    /// Sets the other members of all groups, with their replicated addresses. The addresses from
    /// all groups are tried, so a wrong address in one group does not harm another group.
    fn set_members<'a>(&mut self, members: impl Iterator<Item = (Route, Option<&'a str>)>) {
        let mut addresses = BTreeSet::new();
        self.peers.values_mut().for_each(|peer| peer.wanted.clear());
        for (route, address) in members {
            self.peers.entry(route.host).or_default().wanted.insert(route.folder);
            addresses.extend(address.map(|address| (route.host, address)));
        }
        for (&host, peer) in &mut self.peers {
            peer.addresses.retain(|old| old.is_given || addresses.contains(&(host, &*old.text)));
        }
        for (host, text) in addresses {
            let peer = self.peers.entry(host).or_default();
            if peer.addresses.iter().all(|old| old.text != text) {
                peer.addresses.push(Address { text: text.to_owned(), ..Address::default() });
            }
        }
    }

    /// Removes the hosts and folders that are neither connected nor referenced.
    pub(super) fn forget_unused(&mut self) {
        self.peers.retain(|_, peer| {
            let Peer { links, wanted, addresses, .. } = peer;
            links.retain(|link| link.connection.is_some() || wanted.contains(&Some(link.folder)));
            !(links.is_empty() && wanted.is_empty() && addresses.is_empty())
        });
    }

    pub(super) fn clear(&mut self) {
        self.peers.clear();
    }

    pub(super) fn contains(&self, host: HostId) -> bool {
        self.peers.contains_key(&host)
    }

    pub(super) fn addresses(&self, host: HostId) -> Vec<&str> {
        let addresses = self.peers.get(&host).into_iter().flat_map(|peer| &peer.addresses);
        addresses.map(|address| address.text.as_str()).collect()
    }

    /// The connection state that a route (a host and an optional folder id) uses or last used. For
    /// a route without a folder, that is the link at the configured address, or else the most
    /// recently connected link.
    pub(crate) fn link(&self, route: Route) -> Option<&Link> {
        let peer = self.peers.get(&route.host)?;
        match route.folder {
            Some(folder) => peer.links.iter().find(|link| link.folder == folder),
            None => peer.named().or_else(|| peer.latest()),
        }
    }

    pub(super) fn link_mut(&mut self, endpoint: Endpoint) -> Option<&mut Link> {
        let links = &mut self.peers.get_mut(&endpoint.host)?.links;
        links.iter_mut().find(|link| link.folder == endpoint.folder)
    }

    /// The link of a route, if it is connected.
    pub(crate) fn connected(&self, route: Route) -> Option<&Link> {
        self.link(route).filter(|link| link.connection.is_some())
    }

    pub(crate) fn is_connected(&self, route: Route) -> bool {
        self.connected(route).is_some()
    }

    /// Whether the route is connected, and its host has sent something within an election timeout.
    pub(crate) fn is_live(&self, route: Route) -> bool {
        self.connected(route).is_some_and(|link| !link.is_silent)
    }

    /// Whether a connection to this host has changed at or after `since`.
    pub(crate) fn has_changed_since(&self, host: HostId, since: Duration) -> bool {
        self.peers.get(&host).is_none_or(|peer| peer.changed >= since)
    }

    pub(super) fn on_changed(&mut self, host: HostId, now: Duration) {
        if let Some(peer) = self.peers.get_mut(&host) {
            peer.changed = now;
            self.has_changed |= !peer.wanted.is_empty();
        }
    }

    pub(super) fn on_heard(&mut self, endpoint: Endpoint, now: Duration) {
        let Some(link) = self.link_mut(endpoint) else { return };
        link.last_heard = now;
        if std::mem::take(&mut link.is_silent) {
            self.on_changed(endpoint.host, now);
        }
    }

    /// Marks the links that have received nothing for `limit` as silent.
    pub(super) fn find_silent(&mut self, now: Duration, limit: Duration) {
        for peer in self.peers.values_mut() {
            for link in peer.links.iter_mut().filter(|link| link.connection.is_some()) {
                if !link.is_silent && now > link.last_heard + limit {
                    (link.is_silent, peer.changed, self.has_changed) = (true, now, true);
                }
            }
        }
    }

    /// When something was last received from each host, on any folder.
    pub(crate) fn last_heard(&self) -> BTreeMap<u64, Duration> {
        let latest = |peer: &Peer| peer.links.iter().map(|link| link.last_heard).max();
        self.peers.iter().filter_map(|(host, peer)| Some((host.0, latest(peer)?))).collect()
    }

    /// All connected endpoints.
    pub(crate) fn links(&self) -> impl Iterator<Item = (Endpoint, &Link)> {
        self.peers.iter().flat_map(|(&host, peer)| {
            let links = peer.links.iter().filter(|link| link.connection.is_some());
            links.map(move |link| (Endpoint { host, folder: link.folder }, link))
        })
    }

    pub(crate) fn count_connected(&self) -> u64 {
        self.peers.values().filter(|peer| peer.latest().is_some()).count() as u64
    }

    /// The connection state of the host at its address in the `members` option.
    pub(crate) fn named(&self, host: HostId) -> Option<&Link> {
        self.peers.get(&host)?.named()
    }

    /// A connection over which the host could join with a different folder than the route's:
    /// preferably the one at this address, or else the most recently opened one.
    pub(crate) fn joining_link(&self, route: Route, address: Option<&str>) -> Option<&Link> {
        let peer = self.peers.get(&route.host)?;
        let at_address = peer.addresses.iter().find(|known| Some(&*known.text) == address);
        let others = peer.links.iter().rev().filter(|link| link.connection.is_some());
        let mut all =
            at_address.and_then(|address| peer.link_at(address)).into_iter().chain(others);
        all.find(|link| Some(link.folder) != route.folder)
    }

    /// Whether, since this host started, the route was connected or each of its addresses was
    /// dialed.
    pub(crate) fn was_tried(&self, route: Route) -> bool {
        let is_done = |peer: &Peer| peer.addresses.iter().all(|address| address.was_tried);
        self.link(route).is_some() || self.peers.get(&route.host).is_some_and(is_done)
    }

    /// Why the last connection to a host failed, unless one has succeeded since.
    pub(crate) fn last_error(&self, host: HostId) -> Option<&str> {
        self.peers.get(&host)?.last_error.as_deref()
    }

    /// Returns the dials that are due, and marks them as started.
    pub(super) fn begin_dials(
        &mut self,
        now: Duration,
        max_pause: Duration,
    ) -> Vec<(HostId, String)> {
        let mut dials = Vec::new();
        for (&host, peer) in &mut self.peers {
            for place in 0..peer.addresses.len() {
                let is_needed = peer.needs_dial(&peer.addresses[place]);
                let address = &mut peer.addresses[place];
                if is_needed && !address.is_dialing && address.next_dial <= now {
                    let pause = FIRST_PAUSE * (1 << address.attempts.min(8));
                    (address.is_dialing, address.next_dial) = (true, now + pause.min(max_pause));
                    address.attempts += 1;
                    dials.push((host, address.text.clone()));
                }
            }
        }
        dials
    }

    /// The address to dial for a snapshot transfer, preferably one known to reach the route's
    /// folder.
    pub(super) fn address_for_snapshot(&self, route: Route) -> Option<&str> {
        let peer = self.peers.get(&route.host)?;
        let is_right =
            |address: &Address| address.leads_to.is_some() && address.leads_to == route.folder;
        let first = peer.addresses.iter().position(is_right).unwrap_or(0);
        let place = (first + peer.failed_snapshot_dials).checked_rem(peer.addresses.len())?;
        Some(&peer.addresses[place].text)
    }

    pub(crate) fn on_snapshot_dial_failed(&mut self, host: HostId) {
        if let Some(peer) = self.peers.get_mut(&host) {
            peer.failed_snapshot_dials += 1;
        }
    }

    /// Records the result of a dial: the folder that responded, or `None`.
    pub(super) fn on_dial_finished(
        &mut self,
        host: HostId,
        address: &str,
        folder: Option<FolderId>,
    ) {
        let Some(peer) = self.peers.get_mut(&host) else { return };
        if let Some(known) = peer.addresses.iter_mut().find(|known| known.text == address) {
            (known.leads_to, known.is_dialing, known.was_tried) = (folder, false, true);
            if folder.is_some() {
                known.attempts = 0;
            }
        }
        if folder.is_some() {
            peer.failed_snapshot_dials = 0;
        }
    }

    /// Records that a connection is open. Returns the event to report, if any.
    pub(super) fn on_opened(&mut self, host: HostId, link: Link) -> Option<Event> {
        let peer = self.peers.entry(host).or_default();
        peer.links.retain(|old| old.folder != link.folder);
        peer.links.push(link);
        peer.reported_reasons.clear();
        peer.last_error = None;
        let was_reported = std::mem::replace(&mut peer.is_reported_connected, true);
        (!was_reported).then_some(Event::Connection { host: host.0, error: None })
    }

    /// Records that a connection has failed or closed. Returns the event to report: each distinct
    /// reason is reported once, because a host that was down may come back with another fault.
    pub(super) fn on_closed(&mut self, host: HostId, reason: &str, now: Duration) -> Option<Event> {
        let peer = self.peers.get_mut(&host).filter(|peer| peer.latest().is_none())?;
        if peer.is_reported_connected {
            for address in &mut peer.addresses {
                (address.attempts, address.next_dial) = (0, now + FIRST_PAUSE);
            }
        }
        peer.is_reported_connected = false;
        peer.last_error = Some(reason.to_owned());
        let reported = &mut peer.reported_reasons;
        if reported.len() >= MAX_REASONS || reported.iter().any(|old| old == reason) {
            return None;
        }
        reported.push(reason.to_owned());
        Some(Event::Connection { host: host.0, error: Some(format!("not connected: {reason}")) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unresponsive_address_does_not_delay_dialing_another_address() {
        let (host, second) = (HostId(1), Duration::from_secs(1));
        let mut directory = Directory::new([(host, "right:1".to_owned())].into_iter());
        directory.set_members([(Route { host, folder: None }, Some("silent:1"))].into_iter());
        assert_eq!(directory.begin_dials(Duration::ZERO, second).len(), 2);
        for round in 1..5 {
            directory.on_dial_finished(host, "right:1", None);
            assert_eq!(
                directory.begin_dials(second * round, second),
                [(host, "right:1".to_owned())]
            );
        }
    }
}
