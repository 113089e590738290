//! The hashes of the options `cluster` and `members`, which a leader sends with an invitation.

use crate::engine::ids::{HostId, mix};
use crate::types::address::Address;
use crate::types::codec::{Put, Take};
use crate::types::options::Options;

/// The most hosts that are hashed. Each group repeats its invitation at every tick, so the frame
/// must stay small.
const MAX_MEMBERS: usize = 16;

/// What a host's options say about its cluster. `membership::joining` compares two of these.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ClusterHashes {
    /// The hash of the cluster's name, if it has one. It is never zero.
    pub(crate) name: Option<u64>,
    /// The hosts of `members` with the lowest ids, in order, each with the hash of its address.
    pub(crate) members: Vec<(HostId, u64)>,
}

/// Hosts of different releases compare these hashes, so the function must not change.
fn hash(text: &str) -> u64 {
    text.bytes().fold(0, |hash, byte| mix(hash ^ u64::from(byte))).max(1)
}

impl ClusterHashes {
    pub(crate) fn of(options: &Options) -> Self {
        let members = options.members.iter().take(MAX_MEMBERS);
        let members = members.map(|(id, address)| (HostId(*id), hash(&Address::normal(address))));
        Self { name: options.cluster.as_deref().map(hash), members: members.collect() }
    }

    pub(super) fn put(&self, out: &mut impl Put) {
        out.put_u64(self.name.unwrap_or(0));
        out.put_u8(self.members.len() as u8);
        for (host, address) in &self.members {
            out.put_u64(host.0);
            out.put_u64(*address);
        }
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        let name = Some(from.u64()?).filter(|name| *name != 0);
        let members = (0..from.u8()?).map(|_| Some((HostId(from.u64()?), from.u64()?)));
        Some(Self { name, members: members.collect::<Option<_>>()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_of_an_address_is_the_same_in_every_release() {
        let hashes = ClusterHashes::of(&Options::new(1, [(1, "DB1.:07100")]));
        assert_eq!(hashes.members, [(HostId(1), 0x3e50_d950_b6cb_e9b5)]);
    }

    #[test]
    fn a_long_list_of_members_does_not_make_a_long_invitation() {
        let options = Options::new(1, (1..=1000).map(|id| (id, format!("db{id}:7100"))));
        let mut bytes = Vec::new();
        ClusterHashes::of(&options).put(&mut bytes);
        assert_eq!(bytes.len(), 265);
    }
}
