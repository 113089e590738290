//! The subcommands that operate on a host's data folder.

mod advice;
pub(crate) mod backup;
pub(crate) mod found;
pub(crate) mod groups;
pub(crate) mod keep;
pub(crate) mod log;
pub(crate) mod maintenance;
pub(crate) mod members;
pub(crate) mod probes;
pub(crate) mod recover;
pub(crate) mod restore;
pub(crate) mod status;
