//! The crates of the release d8f9060.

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

use core_d8f9060 as library;
use log_d8f9060 as log;

pub use durable::durable;
pub use store::in_memory;
