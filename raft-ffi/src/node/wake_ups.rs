//! Wake-ups of threads that wait for a Ready.

/// The state of `raftcore_node_wake`. A wake-up reaches all waiting threads or, if none is waiting,
/// the next thread that waits.
#[derive(Default)]
pub(crate) struct Wakes {
    rung: u64,
    heard: u64,
}

impl Wakes {
    pub(crate) const fn ring(&mut self) {
        self.rung = self.rung.wrapping_add(1);
    }

    /// Returns whether `raftcore_node_wake` was called since the waiting thread last checked.
    /// `since` holds the wake-up count at that last check, or `None` before the thread's first
    /// check. The first check returns true only if there is a wake-up that no thread has seen yet.
    pub(crate) fn hear(&mut self, since: &mut Option<u64>) -> bool {
        let is_new = since.replace(self.rung).unwrap_or(self.heard) != self.rung;
        if is_new {
            self.heard = self.rung;
        }
        is_new
    }

    /// Whether `raftcore_node_wake` was called and no waiting thread has noticed that call yet.
    pub(crate) const fn is_ringing(&self) -> bool {
        self.rung != self.heard
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wake_up_reaches_all_current_waiters_or_else_the_next_waiter() {
        let mut wakes = Wakes::default();
        let (mut one, mut two, mut late) = (None, None, None);
        assert!(!wakes.hear(&mut one) && !wakes.hear(&mut two));
        wakes.ring();
        assert!(wakes.is_ringing());
        assert!(wakes.hear(&mut one) && wakes.hear(&mut two));
        assert!(!wakes.is_ringing() && !wakes.hear(&mut late));
        wakes.ring();
        assert!(wakes.hear(&mut None) && !wakes.hear(&mut None));
    }
}
