//! The directory of other hosts: their addresses, the ids of their data folders, and when to dial
//! them.
//!
//! Frames are routed by host id together with data folder id. So a frame for a member never reaches
//! a host of another cluster that has the same host id. Nor does it reach the member's own host
//! after that host has lost its disk.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::engine::formats::Protocol;
use crate::engine::ids::{ConnectionId, Endpoint, FolderId, HostId, Route};
use crate::types::event::Event;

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
    /// The data folder id of the host that last responded at this address.
    leads_to: Option<FolderId>,
    /// Why the handshake at this address was last refused, by either side.
    refusal: Option<String>,
    /// The number of dials since the last success.
    attempts: usize,
    next_dial: Duration,
    is_dialing: bool,
    /// Whether any dial has finished, successfully or not, since this host started.
    was_tried: bool,
    /// Whether a dial has found nothing listening here since the host was last connected.
    is_down: bool,
}

/// The state of the connection to a peer. A member is tied to one data folder, and a peer may come
/// back with a different folder. So a peer has a separate `Link` for each folder that it has
/// connected with.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    pub(crate) folder: FolderId,
    /// The connection on which frames are sent.
    pub(crate) connection: Option<ConnectionId>,
    pub(crate) protocol: Protocol,
    /// When the latest connection was opened.
    pub(crate) opened: Duration,
    pub(crate) last_heard: Duration,
    /// The peer's wall clock minus this host's monotonic clock, in microseconds.
    pub(crate) clock_offset: i128,
    /// Whether nothing was received from the peer for an election timeout.
    pub(crate) is_silent: bool,
    /// Whether what arrives from the peer is old, because the connection carries less than is sent.
    pub(crate) is_delayed: bool,
    /// How many groups the peer leads, if it takes part in spreading leaders evenly over hosts.
    pub(crate) leads: Option<u64>,
}

/// A host that a group needs to reach, and one of that host's addresses. All groups that use the
/// same host and address share one `Listing`. The cost of updating the peer directory therefore
/// does not depend on the number of groups.
pub(crate) type Listing = Arc<(Route, Option<String>)>;

#[derive(Debug, Default)]
struct Peer {
    /// The peer's addresses. The address from the `members` option, if any, comes first.
    addresses: Vec<Address>,
    /// The data folder ids that this host's groups expect the peer to have. The set contains `None`
    /// if a group has a member on the peer but does not know that member's data folder yet.
    wanted: BTreeSet<Option<FolderId>>,
    /// One connection state for each data folder that the peer has connected with, in the order in
    /// which the connections were opened.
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

    /// Whether this peer must be dialled at `address`. Each group expects the peer to use a certain
    /// data folder (see `wanted`). Groups can expect different folders, for example while the
    /// peer's machine is being replaced. Dialling stops once every expected folder has a live
    /// connection. A group that does not know the folder yet keeps the dialling going. An address
    /// that already has a live connection is never dialled.
    ///
    /// A silent connection does not count as live, so its address is dialled again. The aim is to
    /// reach a replacement machine at that address quickly. That machine may be configured as an
    /// initial member, but have an empty data folder. It waits only briefly for the existing
    /// members to connect, and then tries to create a new group.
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
    /// Whether the connection to any member has changed. Resting (idle) groups must then check
    /// their connections.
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

    /// Adds a group member's route and address to the directory. They stay registered as long as
    /// any group holds the returned `Listing`. Call [`refresh`](Self::refresh) afterwards.
    pub(crate) fn list(&mut self, route: Route, address: Option<&str>) -> Listing {
        let listing = Arc::new((route, address.map(str::to_owned)));
        self.listings.get(&listing).cloned().unwrap_or_else(|| {
            self.listings.insert(Arc::clone(&listing));
            listing
        })
    }

    /// Makes this host dial an address as long as the result is held, even if the host is connected
    /// otherwise. Call [`refresh`](Self::refresh) afterwards.
    pub(crate) fn ask_who_is_at(&mut self, host: HostId, address: &str) -> Listing {
        self.set_refusal(host, address, None);
        self.list(Route { host, folder: None }, Some(address))
    }

    /// The data folder of the connected host at this address, or why the handshake was refused.
    pub(crate) fn who_is_at(&self, host: HostId, address: &str) -> Option<Result<FolderId, &str>> {
        let peer = self.peers.get(&host)?;
        let address = peer.addresses.iter().find(|known| known.text == address)?;
        let live = peer.link_at(address).filter(|link| !link.is_silent);
        live.map(|link| Ok(link.folder)).or(address.refusal.as_deref().map(Err))
    }

    pub(super) fn set_refusal(&mut self, host: HostId, address: &str, refusal: Option<&str>) {
        let mut all = self.peers.get_mut(&host).into_iter().flat_map(|peer| &mut peer.addresses);
        if let Some(known) = all.find(|known| known.text == address) {
            known.refusal = refusal.map(str::to_owned);
        }
    }

    /// Updates the directory after groups have started or stopped needing to reach hosts.
    pub(crate) fn refresh(&mut self) {
        let mut listings = std::mem::take(&mut self.listings);
        listings.retain(|listing| Arc::strong_count(listing) > 1);
        self.set_members(listings.iter().map(|listing| (listing.0, listing.1.as_deref())));
        self.listings = listings;
    }

    /// Replaces the list of the remote members of all groups. Each member comes with the address
    /// that its group has stored for it, if any. Groups may store different addresses for one host.
    /// All of them are dialed, so a wrong address in one group does not harm another group.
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

    /// Removes unused hosts and unused links (one per data folder of a host). A link is unused if
    /// it has no connection and no group needs it. A host is unused if it has no link and no
    /// address, and no group needs it.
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

    /// The state of a route's connection, whether it is open or already closed. A route is a host
    /// and an optional data folder id. Without a folder id, this function prefers the connection at
    /// the host's configured address, and falls back to the most recently opened connection.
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

    /// The state of the connection to the peer that `route` names, if that peer is connected.
    pub(crate) fn connected(&self, route: Route) -> Option<&Link> {
        self.link(route).filter(|link| link.connection.is_some())
    }

    pub(crate) fn is_connected(&self, route: Route) -> bool {
        self.connected(route).is_some()
    }

    /// Whether `route` has a connection, and the peer host has sent data within the last election
    /// timeout.
    pub(crate) fn is_live(&self, route: Route) -> bool {
        self.connected(route).is_some_and(|link| !link.is_silent)
    }

    /// Whether a connection to the peer `host` has opened, closed, gone silent or recovered at or
    /// after `since`. Also true if the peer is unknown.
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

    /// Marks each connection as silent if it has received nothing for the duration `limit`.
    pub(super) fn find_silent(&mut self, now: Duration, limit: Duration) {
        for peer in self.peers.values_mut() {
            for link in peer.links.iter_mut().filter(|link| link.connection.is_some()) {
                if !link.is_silent && now > link.last_heard + limit {
                    link.is_silent = true;
                    peer.changed = now;
                    self.has_changed = true;
                }
            }
        }
    }

    /// When something was last received from each host, whichever data folder the host ran on.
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

    /// The state of the connection to `host` at the address that the `members` option gives for it.
    pub(crate) fn named(&self, host: HostId) -> Option<&Link> {
        self.peers.get(&host)?.named()
    }

    /// The connections over which `route.host` could join the group as a new member. If set,
    /// `route.folder` is the data folder of the group's existing member on that host. A connection
    /// to a host that still uses this folder is skipped, because that host is already a member.
    /// The connection to `address` comes first, and then the most recently opened ones.
    pub(crate) fn joining_links(&self, route: Route, address: Option<&str>) -> Vec<&Link> {
        let Some(peer) = self.peers.get(&route.host) else { return Vec::new() };
        let at_address = peer.addresses.iter().find(|known| Some(&*known.text) == address);
        let others = peer.links.iter().rev().filter(|link| link.connection.is_some());
        let all = at_address.and_then(|address| peer.link_at(address)).into_iter().chain(others);
        all.filter(|link| Some(link.folder) != route.folder).collect()
    }

    /// Whether this host has tried to reach the peer on `route` since this host started. That is
    /// true if the route is or was connected, or if a dial to each of the peer's addresses has
    /// finished.
    pub(crate) fn was_tried(&self, route: Route) -> bool {
        let is_done = |peer: &Peer| peer.addresses.iter().all(|address| address.was_tried);
        self.link(route).is_some() || self.peers.get(&route.host).is_some_and(is_done)
    }

    /// Why the last connection to `host` failed. `None` if no connection has failed, or if a later
    /// one succeeded.
    pub(crate) fn last_error(&self, host: HostId) -> Option<&str> {
        self.peers.get(&host)?.last_error.as_deref()
    }

    /// When the next dial is due.
    pub(crate) fn next_dial(&self) -> Option<Duration> {
        let waiting = self.peers.values().flat_map(|peer| {
            peer.addresses.iter().filter(|address| peer.needs_dial(address) && !address.is_dialing)
        });
        waiting.map(|address| address.next_dial).min()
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
                    address.is_dialing = true;
                    address.next_dial = now + pause.min(max_pause);
                    address.attempts += 1;
                    dials.push((host, address.text.clone()));
                }
            }
        }
        dials
    }

    /// Returns the address to dial for a snapshot transfer to `route.host`. Prefers an address
    /// where that host is known to run on the data folder `route.folder`.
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

    /// Records the result of a dial: the data folder id of the host that responded, or `None` if
    /// the dial failed.
    pub(super) fn on_dial_finished(
        &mut self,
        host: HostId,
        address: &str,
        folder: Option<FolderId>,
    ) {
        let Some(peer) = self.peers.get_mut(&host) else { return };
        if let Some(known) = peer.addresses.iter_mut().find(|known| known.text == address) {
            known.leads_to = folder;
            known.is_dialing = false;
            known.was_tried = true;
            if folder.is_some() {
                known.attempts = 0;
            }
        }
        if folder.is_some() {
            peer.failed_snapshot_dials = 0;
        }
    }

    /// Records that nothing listens at an address. Returns whether that shows, for the first time,
    /// that the host is down: it has no connection, and nothing listens at any of its addresses.
    pub(super) fn on_refused(&mut self, host: HostId, address: &str) -> bool {
        let Some(peer) = self.peers.get_mut(&host) else { return false };
        let known = peer.addresses.iter_mut().find(|known| known.text == address);
        let is_news = known.is_some_and(|known| !std::mem::replace(&mut known.is_down, true));
        is_news && peer.latest().is_none() && peer.addresses.iter().all(|known| known.is_down)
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

    /// Records that a connection has failed or closed. Returns the event to report, if any. A
    /// repeated reason is not reported again, but a new reason is: a host that was down may restart
    /// and then fail to connect for a different reason.
    pub(super) fn on_closed(&mut self, host: HostId, reason: &str, now: Duration) -> Option<Event> {
        let peer = self.peers.get_mut(&host).filter(|peer| peer.latest().is_none())?;
        if peer.is_reported_connected {
            for address in &mut peer.addresses {
                address.attempts = 0;
                address.is_down = false;
                // The next dial is due at once, unless the last one was a moment ago.
                address.next_dial = address.next_dial.min(now + FIRST_PAUSE);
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
        let host = HostId(1);
        let second = Duration::from_secs(1);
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
