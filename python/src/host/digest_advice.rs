//! Why commands wait for the digest of a `raftcore.sqlite.Database`, and the cure. Such a class
//! does not use `freeze_digest`, which the host recommends otherwise.

pub(super) const COMMIT: &str = "The time goes to the commit before the digest: set a shorter \
    `persist_interval`. But each commit writes all request ids, so with many of those, set a \
    shorter `request_window` instead";

/// A snapshot makes the replay final, so the advice names its condition.
pub(super) const REPLAY: &str = "A replay has rejected a bad value, so the database holds back the \
    commit after which another thread could compute the digest. Take a snapshot, but only if that \
    replay has rejected no acknowledged command: see \"A changed `apply`\" in the guide \
    (docs/src/host-repairs.md)";

pub(super) const NO_READER: &str = "Another thread computes it, unless the class overrides \
    `state_digest` or `persist`, a table has a virtual generated column, or a table WITHOUT ROWID \
    uses your own collation: remove that cause, or verify less often";
