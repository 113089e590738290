//! The three kinds of storage: an in-memory log, the application's own log accessed through
//! callbacks, and a durable log on disk.

pub(crate) mod backend;
pub mod callbacks;
pub mod custom_log;
pub mod folder;
pub mod group_data;
pub(crate) mod group_log;
pub mod log_lines;
pub mod snapshot_stream;
pub mod stored_log;
