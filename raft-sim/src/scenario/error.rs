//! The error messages that a scenario prints.

use raftcore::{Error, Refusal, StorageError};

use super::directive::Failure;

/// Returns the text that a scenario prints for a node's error. Three errors use the wording of
/// etcd's raft.
pub(crate) fn text(error: &Error) -> String {
    match error {
        Error::Dropped(_) => "raft proposal dropped".to_owned(),
        Error::Refused(Refusal::NotAMember(_)) => "raft: cannot step as peer not found".to_owned(),
        Error::Refused(Refusal::LocalKind(_)) => "raft: cannot step raft local message".to_owned(),
        other => other.to_string(),
    }
}

/// Converts a node's error to a `Failure::Told`, which is printed as part of the command's output.
pub(crate) fn told(error: &Error) -> Failure {
    Failure::Told(text(error))
}

/// Converts a storage error to a `Failure::Told`, which is printed as part of the command's output.
/// Uses etcd's wording where etcd has the same error.
pub(crate) fn told_by_storage(error: &StorageError) -> Failure {
    match error {
        StorageError::Compacted => {
            Failure::told("requested index is unavailable due to compaction")
        }
        StorageError::Unavailable => Failure::told("requested entry at index is unavailable"),
        StorageError::SnapshotOutOfDate => {
            Failure::told("requested index is older than the existing snapshot")
        }
        other => Failure::told(other),
    }
}
