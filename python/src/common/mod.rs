//! Code that both the core and the host use. It imports neither.

pub(crate) mod buffer;
pub(crate) mod enums;
pub(crate) mod errors;
pub(crate) mod fork;
pub(crate) mod lazy;
pub(crate) mod parking;
#[macro_use]
pub(crate) mod value;
