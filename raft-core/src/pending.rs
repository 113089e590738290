//! Flags for the work that the next Ready must contain.
//!
//! `has_ready` is called several times per entry, and for thousands of idle groups. These flags
//! spare it from comparing the whole state with the last Ready. Pending log entries have no flag,
//! because the log's own indexes show them.

/// Bit flags for the kinds of work that the next Ready must contain.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Pending(u8);

impl Pending {
    pub(crate) const NOTHING: Self = Self(0);
    /// The term or the vote has changed.
    pub(crate) const VOTE: Self = Self(1);
    pub(crate) const COMMIT: Self = Self(1 << 1);
    /// The role or the leader was set, possibly back to its old value.
    pub(crate) const SOFT_STATE: Self = Self(1 << 2);
    pub(crate) const SNAPSHOT: Self = Self(1 << 3);
    pub(crate) const READS: Self = Self(1 << 4);
    pub(crate) const MESSAGES: Self = Self(1 << 5);
    /// An append is due for each member whose `Progress` has `has_pending_append` set.
    pub(crate) const APPENDS: Self = Self(1 << 6);
    /// A heartbeat is due for every member.
    pub(crate) const HEARTBEAT: Self = Self(1 << 7);
    /// Appends and heartbeats, which `Config::coalesce_appends` defers until the Ready is taken.
    pub(crate) const COALESCED: Self = Self(Self::APPENDS.0 | Self::HEARTBEAT.0);

    pub(crate) const fn has(self, kind: Self) -> bool {
        self.0 & kind.0 != 0
    }

    pub(crate) const fn add(&mut self, kind: Self) {
        self.0 |= kind.0;
    }

    /// Clears a flag. Returns whether it was set.
    pub(crate) const fn take(&mut self, kind: Self) -> bool {
        let had = self.has(kind);
        self.0 &= !kind.0;
        had
    }
}
