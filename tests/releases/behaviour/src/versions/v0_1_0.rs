//! The core of the release 0.1.0.

#[path = "shared/decoded.rs"]
mod encoded;
#[path = "shared/store.rs"]
mod store;
#[path = "shared/subject.rs"]
mod subject;
#[path = "shared/values.rs"]
mod values;

use core_0_1_0 as library;

pub use store::in_memory;

/// Stubs for the API that later releases have added.
mod later {
    use super::library::{Config, Error, Node, Storage};
    use crate::call::{LaterCall, Setting};

    pub fn set(_: &mut Config, _: Setting) {}

    pub fn call<S: Storage>(_: &mut Node<S>, call: &LaterCall) -> Result<(), Error> {
        panic!("0.1.0 has no {call:?}")
    }
}
