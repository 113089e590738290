//! Where the calls on a host go if the host is simulated, and has no threads.

use std::panic::RefUnwindSafe;
use std::sync::Mutex;
use std::time::Duration;

use super::calls::Callback;
use crate::engine::Ask;

/// Forwards the calls from a member's group handles to a simulation.
pub(crate) struct Port {
    /// A number that changes with each start of the member.
    pub(crate) life: u64,
    /// Passes a call, with its group and its timeout, to the simulation's thread.
    pub(crate) call: Box<dyn Fn(u64, Duration, Ask, Callback) + Send + Sync + RefUnwindSafe>,
    /// The member's virtual clock as of the latest iteration of its event loop.
    pub(crate) clock: Mutex<Duration>,
}
