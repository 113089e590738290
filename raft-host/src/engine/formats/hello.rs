//! The first frame on a connection, which both sides send.

use super::records::Incarnation;
use super::{Protocol, put_text, take_text};
use crate::engine::ids::{GroupTag, HostId};
use crate::types::codec::{Put, Take};

const MAGIC: u64 = u64::from_le_bytes(*b"raftcore");
/// The maximum number of groups that a `Hello` frame lists. The limit keeps the frame below the
/// maximum size for the first frame of a connection.
pub(crate) const MAX_GROUPS: usize = 64;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Hello {
    /// The newest protocol that the sender supports.
    pub(crate) protocol: Protocol,
    /// A receiver that supports only protocols below this one refuses the sender.
    pub(crate) oldest_protocol: Protocol,
    pub(crate) host: HostId,
    /// The host that the sender wants to reach.
    pub(crate) to: HostId,
    pub(crate) incarnation: Incarnation,
    /// Whether the connection carries a snapshot.
    pub(crate) is_for_snapshot: bool,
    /// The sender's Unix time in microseconds.
    pub(crate) time: u64,
    /// The name of the sender's cluster, if the application configured one.
    pub(crate) cluster: Option<String>,
    /// The groups that the sender is a member of, at most `MAX_GROUPS` of them.
    pub(crate) groups: Vec<GroupTag>,
}

impl Hello {
    pub(super) fn put(&self, out: &mut impl Put) {
        out.put_u64(MAGIC);
        out.put_u32(self.protocol.0);
        out.put_u32(self.oldest_protocol.0);
        out.put_u64(self.host.0);
        out.put_u64(self.to.0);
        self.incarnation.put(out);
        out.put_bool(self.is_for_snapshot);
        out.put_u64(self.time);
        put_text(out, self.cluster.as_deref());
        out.put_u32(self.groups.len() as u32);
        self.groups.iter().for_each(|tag| tag.put(out));
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        if from.u64()? != MAGIC {
            return None;
        }
        let mut hello = Self {
            protocol: Protocol(from.u32()?),
            oldest_protocol: Protocol(from.u32()?),
            host: HostId(from.u64()?),
            to: HostId(from.u64()?),
            incarnation: Incarnation::take(from)?,
            is_for_snapshot: from.bool()?,
            time: 0,
            cluster: None,
            groups: Vec::new(),
        };
        // The frame of an outdated peer may end here. The fields so far are enough to refuse that
        // peer with advice, and not as malformed.
        if hello.protocol >= Protocol::OLDEST {
            hello.time = from.u64()?;
            hello.cluster = take_text(from)?;
            hello.groups = (0..from.u32()?).map(|_| GroupTag::take(from)).collect::<Option<_>>()?;
        }
        Some(hello)
    }

    /// A sample handshake frame from host 1 to host 2.
    #[cfg(test)]
    pub(crate) const fn example() -> Self {
        let folder = crate::engine::ids::FolderId(1);
        Self {
            protocol: Protocol::LATEST,
            oldest_protocol: Protocol::OLDEST,
            host: HostId(1),
            to: HostId(2),
            incarnation: Incarnation { folder, start: 2, nonce: 3, epoch: 4 },
            is_for_snapshot: false,
            time: 5,
            cluster: None,
            groups: Vec::new(),
        }
    }
}
