//! One connection: its buffers and its handshake state.

use std::time::Duration;

use bytes::BytesMut;

use crate::engine::environment::Certificate;
use crate::engine::formats::Protocol;
use crate::engine::formats::records::Incarnation;
use crate::engine::ids::{Endpoint, GroupTag, HostId};

/// The peer, as its handshake frame (`Hello`) describes it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Remote {
    pub(super) host: HostId,
    pub(super) incarnation: Incarnation,
    pub(super) protocol: Protocol,
    pub(super) clock_offset: i128,
}

impl Remote {
    pub(super) const fn endpoint(&self) -> Endpoint {
        Endpoint { host: self.host, folder: self.incarnation.folder }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Phase {
    /// The connection is not established yet.
    Dialing,
    AwaitsHello,
    /// The peer's `Hello` frame was accepted. This side must durably record the peer's
    /// `Incarnation`, which identifies the current run of the peer's process. It then sends
    /// `Welcome`.
    Identified(Remote),
    /// This side has sent its `Welcome` frame, and accepts all frames.
    Welcomed(Remote),
    /// Both sides have sent their `Welcome` frame, so this side may send frames of any kind.
    Open(Remote),
}

#[derive(Debug)]
pub(super) struct Connection {
    /// The host and the address that this side has dialed; `None` if it accepted the connection.
    pub(super) dialed: Option<(HostId, String)>,
    pub(super) is_for_snapshot: bool,
    /// The peer's certificate, from its `Hello` on. `None` without TLS.
    pub(super) certificate: Option<Box<dyn Certificate>>,
    /// Whether the peer was accepted although its certificate has covered none of its addresses so
    /// far: none was known, or this host was joining. See `Peers::recheck_certificates`.
    pub(super) is_unverified: bool,
    /// The groups that the peer's `Hello` has listed.
    pub(super) groups: Vec<GroupTag>,
    pub(super) phase: Phase,
    pub(super) input: BytesMut,
    pub(super) output: BytesMut,
    /// The epoch that this host last announced to the peer. The epoch counts the disk syncs of this
    /// host's data folder. The peer remembers it, to notice if this host later restarts on an older
    /// copy of the folder.
    pub(super) told_epoch: u64,
    pub(super) created: Duration,
    pub(super) last_heard: Duration,
    pub(super) next_ping: Duration,
    /// The `echo` for the next ping.
    pub(super) echo: Option<u32>,
}

impl Connection {
    pub(super) fn new(
        dialed: Option<(HostId, String)>,
        is_for_snapshot: bool,
        now: Duration,
    ) -> Self {
        Self {
            phase: if dialed.is_some() { Phase::Dialing } else { Phase::AwaitsHello },
            dialed,
            is_for_snapshot,
            certificate: None,
            is_unverified: false,
            groups: Vec::new(),
            input: BytesMut::new(),
            output: BytesMut::new(),
            told_epoch: 0,
            created: now,
            last_heard: now,
            next_ping: now,
            echo: None,
        }
    }

    /// Frees empty buffers. They never shrink by themselves, and a burst may have grown them to
    /// megabytes.
    pub(super) fn free_empty_buffers(&mut self) {
        for buffer in [&mut self.input, &mut self.output] {
            if buffer.is_empty() {
                *buffer = BytesMut::new();
            }
        }
    }

    /// Whether the peer's certificate is valid for this address. Always true without TLS.
    pub(super) fn covers(&self, address: &str) -> bool {
        self.certificate.as_ref().is_none_or(|certificate| certificate.covers(address))
    }

    pub(super) const fn remote(&self) -> Option<&Remote> {
        match &self.phase {
            Phase::Dialing | Phase::AwaitsHello => None,
            Phase::Identified(remote) | Phase::Welcomed(remote) | Phase::Open(remote) => {
                Some(remote)
            }
        }
    }

    /// Returns the peer if this side has sent `Welcome`, and therefore accepts every kind of frame
    /// from the peer.
    pub(super) const fn welcomed(&self) -> Option<Remote> {
        match self.phase {
            Phase::Welcomed(remote) | Phase::Open(remote) => Some(remote),
            _ => None,
        }
    }

    /// The peer's host id and data folder id, if Raft groups can send on this connection.
    pub(super) const fn carries_groups(&self) -> Option<Endpoint> {
        match &self.phase {
            Phase::Open(remote) if !self.is_for_snapshot => Some(remote.endpoint()),
            _ => None,
        }
    }
}
