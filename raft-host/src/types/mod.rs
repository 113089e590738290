//! The plain types that all other folders share, and their encodings. Nothing here knows of the
//! engine or of threads.

pub(crate) mod address;
pub(crate) mod codec;
pub mod control;
pub(crate) mod error;
pub(crate) mod event;
pub(crate) mod histogram;
pub(crate) mod metrics;
pub(crate) mod options;
pub mod paths;
pub(crate) mod state_machine;
pub(crate) mod status;
pub(crate) mod stderr;
pub(crate) mod tls;
#[cfg(feature = "tracing")]
mod traces;
pub(crate) mod verification;

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks a mutex, even if a thread has panicked while holding it.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
