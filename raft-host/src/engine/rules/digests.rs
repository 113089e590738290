//! The digests of a member's state that `verify` calls have asked for.

use crate::engine::formats::report::Digest;

/// How many state digests a member keeps for `verify` calls.
const KEPT_DIGESTS: usize = 16;

#[derive(Default)]
pub(crate) struct Digests {
    /// The nonces of the `verify` calls that wait for a digest of the current state. Applying
    /// pauses until the digest is computed.
    pub(crate) wanted: Vec<u64>,
    /// The latest digests, each with the nonce of the `verify` call that requested it.
    made: Vec<(u64, Digest)>,
}

impl Digests {
    pub(crate) fn get(&self, nonce: u64) -> Option<Digest> {
        self.made.iter().find(|(known, _)| *known == nonce).map(|(_, digest)| *digest)
    }

    pub(crate) fn on_made(&mut self, digest: Digest) {
        for nonce in std::mem::take(&mut self.wanted) {
            self.made.truncate(KEPT_DIGESTS - 1);
            self.made.insert(0, (nonce, digest));
        }
    }
}
