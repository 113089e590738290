//! The current (unreleased) version of the crates.

#[path = "shared/durable.rs"]
mod durable;
#[path = "shared/encoded.rs"]
mod encoded;
#[path = "shared/later.rs"]
mod later;
#[path = "shared/store.rs"]
mod store;
#[path = "shared/subject.rs"]
mod subject;
#[path = "shared/values.rs"]
mod values;

use raftcore as library;
use raftcore_log as log;

pub use durable::durable;
pub use store::in_memory;
