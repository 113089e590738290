//! The crates of the release a6b41e6.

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

use core_a6b41e6 as library;
use log_a6b41e6 as log;

pub use durable::durable;
pub use store::in_memory;
