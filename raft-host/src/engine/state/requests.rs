//! Request ids: a command that a client repeats under the same id is applied once.
//!
//! Each command with a request id carries two settings of the host that proposed it: how long to
//! remember the id, and the size limit of the table of ids. All members use the values in the
//! command, so they make the same decisions even if their own options differ.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use aws_lc_rs::digest::SHA256;

use super::sessions::{Outcome, put_outcome, take_outcome};
use crate::engine::formats::command::RequestHeader;
use crate::types::codec::{Put, Take};

/// The fixed overhead of one request in the request id table, in bytes. The sizes of the request's
/// id and result are counted separately.
const REQUEST_BYTES: u64 = 200;

#[derive(Clone, PartialEq, Debug)]
struct Request {
    digest: u128,
    /// The time, on the group's replicated clock, after which the request id is forgotten.
    expires: u64,
    outcome: Outcome,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Requests {
    by_id: BTreeMap<Arc<[u8]>, Request>,
    by_expiry: BTreeSet<(u64, Arc<[u8]>)>,
    bytes: u64,
}

/// The result of looking up a request id.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Seen {
    New,
    Applied(Outcome),
    OtherCommand,
    /// The request id is new, and the table of request ids is full.
    NoRoom,
}

/// The first half of the command's SHA-256. Clients choose the commands, so the hash must be
/// collision-resistant.
pub(crate) fn digest(command: &[u8]) -> u128 {
    Take(aws_lc_rs::digest::digest(&SHA256, command).as_ref()).u128().unwrap_or_default()
}

fn bytes_of(id: &[u8], request: &Request) -> u64 {
    let (Ok(result) | Err(result)) = &request.outcome;
    REQUEST_BYTES + (id.len() + result.len()) as u64
}

impl Requests {
    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Moves the table out while commands are applied. Its size stays, for the metrics.
    pub(crate) fn lend(&mut self) -> Self {
        std::mem::replace(self, Self { bytes: self.bytes, ..Self::default() })
    }

    /// Forgets the request ids that expired before `time`.
    pub(crate) fn expire(&mut self, time: u64) {
        while self.by_expiry.first().is_some_and(|(expires, _)| *expires < time)
            && let Some((_, id)) = self.by_expiry.pop_first()
        {
            self.bytes -= self.by_id.remove(&id).map_or(0, |request| bytes_of(&id, &request));
        }
    }

    pub(crate) fn look_up(&self, header: RequestHeader<'_>, digest: u128) -> Seen {
        match self.by_id.get(header.id) {
            Some(request) if request.digest == digest => Seen::Applied(request.outcome.clone()),
            Some(_) => Seen::OtherCommand,
            None if self.bytes >= header.max_bytes => Seen::NoRoom,
            None => Seen::New,
        }
    }

    /// Stores the result of a new request that was applied at `time`.
    pub(crate) fn note(
        &mut self,
        header: RequestHeader<'_>,
        digest: u128,
        time: u64,
        outcome: &Outcome,
    ) {
        let expires = time.saturating_add(header.window);
        self.insert(header.id.into(), Request { digest, expires, outcome: outcome.clone() });
    }

    fn insert(&mut self, id: Arc<[u8]>, request: Request) {
        self.bytes += bytes_of(&id, &request);
        self.by_expiry.insert((request.expires, Arc::clone(&id)));
        self.by_id.insert(id, request);
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        out.put_u32(self.by_id.len() as u32);
        for (id, request) in &self.by_id {
            out.put_bytes(id);
            out.put_u128(request.digest);
            out.put_u64(request.expires);
            put_outcome(out, &request.outcome);
        }
    }

    pub(super) fn decode(from: &mut Take<'_>) -> Option<Self> {
        let mut all = Self::default();
        for _ in 0..from.u32()? {
            let id = from.bytes()?;
            let digest = from.u128()?;
            let expires = from.u64()?;
            all.insert(id.into(), Request { digest, expires, outcome: take_outcome(from)? });
        }
        Some(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digest_matches_the_sha_256_test_vector() {
        assert_eq!(digest(b"abc").swap_bytes(), 0xba7816bf_8f01cfea_414140de_5dae2223);
    }

    #[test]
    fn a_full_request_id_table_refuses_new_ids_and_forgets_none_early() {
        let header = |id| RequestHeader { id, window: 10, max_bytes: REQUEST_BYTES };
        let mut requests = Requests::default();
        requests.note(header(b"a"), 1, 100, &Ok(vec![7]));
        let mut bytes = Vec::new();
        requests.encode(&mut bytes);
        let mut requests = Requests::decode(&mut Take(&bytes)).unwrap();
        requests.expire(110);
        assert_eq!(requests.look_up(header(b"a"), 1), Seen::Applied(Ok(vec![7])));
        assert_eq!(requests.look_up(header(b"a"), 2), Seen::OtherCommand);
        assert_eq!(requests.look_up(header(b"b"), 1), Seen::NoRoom);
        requests.expire(111);
        assert_eq!(requests, Requests::default());
    }
}
