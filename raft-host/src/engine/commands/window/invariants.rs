//! The invariants of a group's window.

use super::Window;

impl Window {
    pub(crate) fn check(&self, in_flight: usize) {
        assert_eq!(self.in_flight as usize, in_flight, "the number of commands in flight");
    }
}
