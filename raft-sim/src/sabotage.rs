//! Bugs that can be injected into the simulated application, and that the invariant checks must
//! detect.

/// An injected bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Sabotage {
    /// No bug is injected.
    #[default]
    None,
    /// Sends `messages_after_sync` before the sync.
    SendBeforeSync,
    /// Never syncs the disk.
    NeverSync,
    /// Forgets the vote in a crash.
    ForgetVote,
    /// Applies entries twice.
    ApplyTwice,
    /// Sends vote requests before the term and the candidate's own vote are on the disk.
    HastyVotes,
    /// Overwrites entries without truncating the rest of the log, so that stale entries reappear
    /// after a crash.
    KeepTails,
}

impl Sabotage {
    /// All variants.
    pub const ALL: [Self; 7] = [
        Self::None,
        Self::SendBeforeSync,
        Self::NeverSync,
        Self::ForgetVote,
        Self::ApplyTwice,
        Self::HastyVotes,
        Self::KeepTails,
    ];

    /// The bug's name on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::SendBeforeSync => "send-before-sync",
            Self::NeverSync => "never-sync",
            Self::ForgetVote => "forget-vote",
            Self::ApplyTwice => "apply-twice",
            Self::HastyVotes => "hasty-votes",
            Self::KeepTails => "keep-tails",
        }
    }
}
