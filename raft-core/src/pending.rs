//! Flags for the work that the next Ready must contain.
//!
//! With these flags, `has_ready` does not have to compare the node's whole state with the last
//! Ready. That matters because `has_ready` is called several times per entry, and for thousands of
//! idle groups. Pending log entries have no flag, because the log's own indexes show whether there
//! are any.

/// Bit flags for the kinds of work that the next Ready must contain.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Pending(u8);

impl Pending {
    pub(crate) const NOTHING: Self = Self(0);
    /// The term or the vote has changed.
    pub(crate) const VOTE: Self = Self(1);
    pub(crate) const COMMIT: Self = Self(1 << 1);
    /// The node's role or known leader may have changed since the last Ready. The flag stays set
    /// even if both are back at their earlier values.
    pub(crate) const SOFT_STATE: Self = Self(1 << 2);
    pub(crate) const SNAPSHOT: Self = Self(1 << 3);
    pub(crate) const READS: Self = Self(1 << 4);
    pub(crate) const MESSAGES: Self = Self(1 << 5);
    /// The leader must send an append to each member whose `Progress` has `has_pending_append` set.
    pub(crate) const APPENDS: Self = Self(1 << 6);
    /// The leader must send a heartbeat to every other member.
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

#[cfg(test)]
mod tests {
    use super::Pending as P;

    #[test]
    fn each_flag_is_set_and_taken_alone() {
        let flags = [
            P::VOTE,
            P::COMMIT,
            P::SOFT_STATE,
            P::SNAPSHOT,
            P::READS,
            P::MESSAGES,
            P::APPENDS,
            P::HEARTBEAT,
        ];
        for flag in flags {
            let mut pending = P::NOTHING;
            pending.add(flag);
            assert_eq!(pending.has(P::COALESCED), [P::APPENDS, P::HEARTBEAT].contains(&flag));
            assert_eq!(flags.map(|other| pending.take(other)), flags.map(|other| other == flag));
            assert!(!pending.take(flag), "{flag:?}");
        }
    }
}
