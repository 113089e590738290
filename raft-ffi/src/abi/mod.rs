//! Code that all exported C functions share: status codes, errors, the panic guard, extensible
//! structs and byte slices.

#[macro_use]
pub(crate) mod sized;
#[macro_use]
pub mod error;

pub(crate) mod failure;
pub(crate) mod guard;
#[cfg(feature = "guarding-allocator")]
mod guarding_allocator;
pub(crate) mod live_objects;
pub(crate) mod owned;
#[cfg(feature = "planted-panics")]
pub(crate) mod planted_panics;
pub(crate) mod random;
pub mod slice;
pub mod status;
pub(crate) mod text;
pub mod version;
