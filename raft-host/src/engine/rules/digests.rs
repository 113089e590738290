//! The digests of a member's state that `verify` calls have asked for.

use std::sync::Arc;

use crate::engine::formats::report::Digest;
use crate::engine::machine::digest::Order;

/// How many state digests a member keeps for `verify` calls.
const KEPT_DIGESTS: usize = 16;
/// How many digests can be pending. Each holds a copy of the state, so further calls get none.
const MAX_PENDING: usize = 64;

#[derive(Default)]
pub(crate) struct Digests {
    /// In the order of their entries. Applying pauses until the last one has been started.
    pending: Vec<Pending>,
    /// The latest digests, each with the nonce of the `verify` call that requested it.
    made: Vec<(u64, Digest)>,
}

struct Pending {
    /// The nonces of the `verify` calls in the entry.
    nonces: Vec<u64>,
    /// The entry and its count of commands, without a value yet.
    digest: Digest,
    /// `Some` once a job computes the digest. The job gives up when this is dropped.
    interest: Option<Arc<()>>,
}

impl Digests {
    pub(crate) fn get(&self, nonce: u64) -> Option<Digest> {
        self.made.iter().find(|(known, _)| *known == nonce).map(|(_, digest)| *digest)
    }

    /// The index of the entry whose digest for this call is pending.
    pub(crate) fn pending_entry(&self, nonce: u64) -> Option<u64> {
        self.pending.iter().find(|it| it.nonces.contains(&nonce)).map(|it| it.digest.entry)
    }

    /// Called when applying has stopped at an entry with `verify` calls.
    pub(crate) fn request(&mut self, nonces: Vec<u64>, entry: u64, commands: u64) {
        let digest = Digest { entry, commands, value: None };
        self.pending.push(Pending { nonces, digest, interest: None });
        if self.pending.len() > MAX_PENDING {
            self.on_made(entry, None);
        }
    }

    /// Returns the order for a digest of the current state, if one is requested.
    pub(crate) fn start(&mut self) -> Option<Order> {
        let pending = self.pending.last_mut().filter(|it| it.interest.is_none())?;
        let interest = Arc::downgrade(pending.interest.insert(Arc::new(())));
        Some(Order { entry: pending.digest.entry, interest })
    }

    /// Stores a job's result. Returns `false` if the digest was abandoned.
    pub(crate) fn on_made(&mut self, entry: u64, value: Option<u128>) -> bool {
        let mut found = self.pending.extract_if(.., |it| it.digest.entry == entry);
        let Some(Pending { nonces, digest, .. }) = found.next() else { return false };
        for nonce in nonces {
            self.made.truncate(KEPT_DIGESTS - 1);
            self.made.insert(0, (nonce, Digest { value, ..digest }));
        }
        true
    }

    pub(crate) fn abandon(&mut self) {
        self.pending.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_beyond_the_limit_of_pending_digests_gets_none_at_once() {
        let mut digests = Digests::default();
        let mut request = |entry| {
            digests.request(vec![entry], entry, 0);
            digests.start()
        };
        let orders: Vec<Order> = (0..100).filter_map(&mut request).collect();
        assert_eq!(orders.iter().filter(|it| it.interest.strong_count() > 0).count(), MAX_PENDING);
        assert_eq!(digests.get(99), Some(Digest { entry: 99, commands: 0, value: None }));
    }
}
