//! Everything that works without a running host, on its data folder or on a backup.

pub(crate) mod backup_files;
pub mod failed_commands;
pub(crate) mod from_backup;
pub(crate) mod lost_quorum;
