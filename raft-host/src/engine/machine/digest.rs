//! The digest of a state machine's state: the first 128 bits of a SHA-256 hash.

use std::io::{self, Write};

use rustls::crypto::hash::Context;
use rustls::crypto::ring::cipher_suite::TLS13_AES_128_GCM_SHA256;

use crate::types::codec::Take;
use crate::types::state_machine::StateMachine;

struct Hasher(Box<dyn Context>);

impl Write for Hasher {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Hashes the state machine's own digest if it has one, and otherwise the snapshot bytes that its
/// `save` method writes.
pub(super) fn of(machine: &dyn StateMachine) -> io::Result<u128> {
    let suite = TLS13_AES_128_GCM_SHA256.tls13().ok_or(io::ErrorKind::Unsupported)?;
    let mut hasher = Hasher(suite.common.hash_provider.start());
    match machine.state_digest()? {
        Some(digest) => hasher.write_all(&digest)?,
        None => machine.save(&mut hasher)?,
    }
    Ok(Take(hasher.0.finish().as_ref()).u128().unwrap_or_default())
}
