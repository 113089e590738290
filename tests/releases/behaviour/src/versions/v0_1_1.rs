//! The crates of the release 0.1.1.

#[path = "shared/durable.rs"]
mod durable;
#[path = "shared/decoded.rs"]
mod encoded;
#[path = "shared/later.rs"]
mod later;
#[path = "shared/store.rs"]
mod store;
#[path = "shared/subject.rs"]
mod subject;
#[path = "shared/values.rs"]
mod values;

use core_0_1_1 as library;
use log_0_1_1 as log;

pub use durable::durable;
pub use store::in_memory;
