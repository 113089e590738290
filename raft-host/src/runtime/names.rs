//! Resolves host names so that a slow resolver causes as little delay as possible.
//!
//! Each DNS name has at most one lookup running, on its own thread. A connection attempt (dial)
//! normally waits for a fresh result. For a name whose lookups are slow, that wait could make the
//! dial time out. So a dial to such a name uses the cached result immediately, and the fresh result
//! is cached for the next dial.

use std::collections::BTreeMap;
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

/// A cached result that is unused for this long is dropped.
const KEEP_UNUSED: Duration = Duration::from_secs(600);

/// The result of a DNS lookup: at least one address, or an error message.
pub(super) type Resolved = Result<Vec<SocketAddr>, String>;

/// Resolves `name:port` with the system's resolver. The call can block for many seconds.
pub(super) fn lookup(address: &str) -> Resolved {
    let cause = match address.to_socket_addrs().map(Vec::from_iter) {
        Ok(found) if !found.is_empty() => return Ok(found),
        Ok(_) => "it has no IP address".to_owned(),
        Err(error) => error.to_string(),
    };
    Err(format!("{address} cannot be resolved ({cause}): check the name, DNS and /etc/hosts"))
}

/// An outgoing connection that the engine has asked for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Dial {
    pub(super) connection: u64,
    pub(super) host: u64,
}

#[derive(Default)]
struct Name {
    /// When the running lookup began.
    lookup_began: Option<Duration>,
    /// The connection attempts that are waiting for the DNS lookup in progress.
    waiting: Vec<Dial>,
    last_answer: Option<Resolved>,
    was_slow: bool,
    last_asked: Duration,
    /// The index of the resolved address that is tried next.
    next: usize,
}

impl Name {
    /// Returns the resolved address to dial now. Successive dials rotate through the addresses
    /// until one connects.
    fn choose(&mut self) -> Option<Result<SocketAddr, String>> {
        let addresses = match self.last_answer.as_ref()? {
            Ok(addresses) => addresses,
            Err(reason) => return Some(Err(reason.clone())),
        };
        let place = self.next % addresses.len();
        self.next = place + 1;
        Some(Ok(addresses[place]))
    }
}

/// The result of [`Names::ask`], which resolves a DNS name for a connection attempt.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Asked {
    /// The address to dial, or the lookup error. `None` if the dial must wait until a lookup
    /// finishes and [`Names::on_resolved`] is called.
    pub(super) address: Option<Result<SocketAddr, String>>,
    pub(super) must_start_lookup: bool,
}

/// The DNS names that this host dials, with their cached addresses and running lookups.
pub(super) struct Names {
    names: BTreeMap<String, Name>,
    /// A lookup that takes longer than this counts as slow.
    patience: Duration,
}

impl Names {
    pub(super) fn new(election_timeout: Duration) -> Self {
        Self { names: BTreeMap::new(), patience: election_timeout.min(Duration::from_millis(500)) }
    }

    pub(super) fn ask(&mut self, name: &str, dial: Dial, now: Duration) -> Asked {
        self.names.retain(|_, it| it.lookup_began.is_some() || now < it.last_asked + KEEP_UNUSED);
        let entry = self.names.entry(name.to_owned()).or_default();
        entry.last_asked = now;
        let must_start_lookup = entry.lookup_began.is_none();
        let began = *entry.lookup_began.get_or_insert(now);
        let is_slow = entry.was_slow || now > began + self.patience;
        let address = if is_slow { entry.choose() } else { None };
        if address.is_none() {
            entry.waiting.push(dial);
        }
        Asked { address, must_start_lookup }
    }

    /// Stores the result of a lookup. Returns the dials that were waiting for it.
    pub(super) fn on_resolved(
        &mut self,
        name: &str,
        answer: Resolved,
        now: Duration,
    ) -> Vec<(Dial, Result<SocketAddr, String>)> {
        let Some(entry) = self.names.get_mut(name) else { return Vec::new() };
        entry.was_slow = entry.lookup_began.take().is_some_and(|began| now > began + self.patience);
        // If a lookup is slow and fails, the name server is probably down. Keep the cached
        // addresses, which probably still work.
        let keeps_addresses =
            entry.was_slow && answer.is_err() && matches!(entry.last_answer, Some(Ok(_)));
        if !keeps_addresses {
            entry.last_answer = Some(answer);
        }
        let waiting = std::mem::take(&mut entry.waiting);
        waiting.into_iter().filter_map(|dial| Some((dial, entry.choose()?))).collect()
    }

    /// The other addresses that `name` has resolved to.
    pub(super) fn others(&self, name: &str, address: SocketAddr) -> Vec<SocketAddr> {
        let all = self.names.get(name).and_then(|entry| entry.last_answer.as_ref()?.as_ref().ok());
        all.into_iter().flatten().copied().filter(|other| *other != address).collect()
    }

    /// Records a working address, which the next dial of this name tries first.
    pub(super) fn on_connected(&mut self, name: &str, address: SocketAddr) {
        if let Some(Name { last_answer: Some(Ok(addresses)), next, .. }) = self.names.get_mut(name)
        {
            *next = addresses.iter().position(|other| *other == address).unwrap_or(*next);
        }
    }

    /// Removes a dial that the engine has abandoned.
    pub(super) fn cancel(&mut self, connection: u64) {
        for entry in self.names.values_mut() {
            entry.waiting.retain(|dial| dial.connection != connection);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "db1:7";

    fn ask(names: &mut Names, connection: u64, second: u64) -> Asked {
        names.ask(NAME, Dial { connection, host: 1 }, Duration::from_secs(second))
    }

    /// Completes the running name lookup with `answer`. Returns the result for each dial that was
    /// waiting for the lookup.
    fn answer(names: &mut Names, answer: Resolved, second: u64) -> Vec<Result<SocketAddr, String>> {
        let dials = names.on_resolved(NAME, answer, Duration::from_secs(second));
        dials.into_iter().map(|(_, address)| address).collect()
    }

    fn at(last: u8) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, last], 7))
    }

    #[test]
    fn each_dial_waits_for_a_fresh_dns_lookup_if_lookups_are_fast() {
        let mut names = Names::new(Duration::from_secs(1));
        for round in 1..=2 {
            assert_eq!(ask(&mut names, 1, 0), Asked { address: None, must_start_lookup: true });
            assert_eq!(answer(&mut names, Ok(vec![at(round)]), 0), [Ok(at(round))]);
        }
    }

    #[test]
    fn the_result_of_a_slow_dns_lookup_is_cached_for_the_next_dials() {
        let mut names = Names::new(Duration::from_secs(1));
        ask(&mut names, 1, 0);
        names.cancel(1);
        assert_eq!(answer(&mut names, Ok(vec![at(1)]), 5), []);
        let address = Some(Ok(at(1)));
        assert_eq!(ask(&mut names, 2, 6), Asked { address, must_start_lookup: true });
        let address = Some(Ok(at(1)));
        assert_eq!(ask(&mut names, 3, 7), Asked { address, must_start_lookup: false });
        answer(&mut names, Err("timed out".to_owned()), 16);
        assert_eq!(ask(&mut names, 4, 17).address, Some(Ok(at(1))));
        answer(&mut names, Ok(vec![at(2)]), 22);
        assert_eq!(ask(&mut names, 5, 23).address, Some(Ok(at(2))));
    }

    #[test]
    fn resolved_addresses_are_tried_in_rotation_until_one_connects() {
        let mut names = Names::new(Duration::from_secs(1));
        let dial = |names: &mut Names| {
            ask(names, 1, 0);
            answer(names, Ok(vec![at(1), at(2)]), 0).remove(0).unwrap()
        };
        assert_eq!([dial(&mut names), dial(&mut names)], [at(1), at(2)]);
        names.on_connected(NAME, at(2));
        assert_eq!(dial(&mut names), at(2));
    }
}
