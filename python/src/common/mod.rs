//! Code shared by the Python bindings of the core and of the host. It depends on neither of those
//! modules.

pub(crate) mod buffer;
pub(crate) mod enums;
pub(crate) mod errors;
pub(crate) mod fork;
pub(crate) mod lazy;
#[macro_use]
pub(crate) mod value;
