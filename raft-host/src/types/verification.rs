//! The result of comparing the members' states.

use crate::types::codec::{Put, Take};

/// The result of [`Group::verify`](crate::Group::verify). The states of all members are equal if
/// `differing` and `silent` are both empty.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Verification {
    /// The [`At::index`](crate::At::index) of the last command in the states that were compared.
    pub index: u64,
    /// The hosts whose state digest differs from the most common digest. If several digests are
    /// equally common, lists all hosts that returned a digest.
    pub differing: Vec<u64>,
    /// The hosts that returned no digest: they are down, stopped or behind, or their state machine
    /// failed to compute one.
    pub silent: Vec<u64>,
}

impl Verification {
    pub(crate) fn compare(index: u64, digests: &[(u64, Option<u128>)]) -> Self {
        let values = || digests.iter().filter_map(|(_, digest)| *digest);
        let count = |value: u128| values().filter(|other| *other == value).count();
        let beats_others =
            |value: &u128| values().all(|it| it == *value || count(it) < count(*value));
        let common = values().find(beats_others);
        let hosts = |is_listed: &dyn Fn(Option<u128>) -> bool| {
            let listed = digests.iter().filter(|(_, digest)| is_listed(*digest));
            let mut hosts: Vec<u64> = listed.map(|(host, _)| *host).collect();
            hosts.sort_unstable();
            hosts
        };
        let differing = hosts(&|digest| digest.is_some() && digest != common);
        Self { index, differing, silent: hosts(&|digest| digest.is_none()) }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        bytes.put_u64(self.index);
        bytes.put_u64(self.differing.len() as u64);
        self.differing.iter().chain(&self.silent).for_each(|host| bytes.put_u64(*host));
        bytes
    }

    /// Decodes the bytes that the engine returns for a verification. This function is public only
    /// for the simulator.
    #[doc(hidden)]
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Self {
        let mut from = Take(bytes);
        let index = from.u64().unwrap_or(0);
        let count = from.u64().unwrap_or(0);
        let mut hosts = std::iter::from_fn(|| from.u64());
        let differing = hosts.by_ref().take(count as usize).collect();
        Self { index, differing, silent: hosts.collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_with_a_minority_digest_are_reported_and_a_tie_reports_every_host() {
        let found = |digests: &[Option<u128>]| {
            let digests: Vec<_> = (1..).zip(digests.iter().copied()).collect();
            let found = Verification::decode(&Verification::compare(7, &digests).encode());
            (found.differing, found.silent)
        };
        assert_eq!(found(&[Some(5), Some(5), Some(5)]), (vec![], vec![]));
        assert_eq!(found(&[Some(6), Some(5), Some(5)]), (vec![1], vec![]));
        assert_eq!(found(&[Some(6), None, Some(5)]), (vec![1, 3], vec![2]));
        assert_eq!(found(&[None, None, Some(5)]), (vec![], vec![1, 2]));
    }
}
