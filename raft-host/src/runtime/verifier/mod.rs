//! The automatic checks of the option `verify_interval`: makes the call `verify`, and reports the
//! members that differ. The watchdog thread starts the checks, so a simulation has none.

pub(crate) mod schedule;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use super::Link;
use super::calls::for_pending;
use crate::engine::Ask;
use crate::types::error::Answer;
use crate::types::event::Event;
use crate::types::lock;
use crate::types::verification::Verification;

/// The timeout of a check. The digest of a large state can take minutes.
const TIMEOUT: Duration = Duration::from_secs(600);

impl Link {
    /// Starts the next check that is due, unless one is running.
    pub(super) fn continue_verifying(self: &Arc<Self>) {
        let status = |group| self.shared_status.status(group);
        let Some(group) = lock(&self.verifier).begin(self.now(), status) else { return };
        let link = Arc::clone(self);
        let callback = Box::new(move |answer| link.on_verified(group, answer));
        // The result must not wait behind the application's callbacks.
        for_pending(|| self.start(group, TIMEOUT, Ask::Verify, callback));
    }

    fn on_verified(self: &Arc<Self>, group: u64, answer: Answer) {
        let found = answer.ok().map(|bytes| Verification::decode(&bytes));
        let named = lock(&self.verifier).end(self.now(), &self.status(group), found.as_ref());
        if let Some((hosts, found)) = named.zip(found.as_ref()) {
            let reason = warning(&hosts, found.index, lock(&self.verifier).last_equal(group));
            self.report(Event::Warning { group, reason });
        }
        // After a failure, leave the next check to the watchdog. A closed host fails each call
        // before it returns, so this function would recurse once for each group.
        if found.is_some() {
            self.continue_verifying();
        }
    }
}

/// A rollout is no excuse, because a fix without a version looks exactly like one.
fn warning(hosts: &[u64], index: u64, last_equal: Option<u64>) -> String {
    let equal = last_equal.map(|it| format!(", and were last seen equal at command {it}"));
    format!(
        "the members' states differ, on hosts {hosts:?}: they differ at command {index}{}. Restart \
         nothing, pause any rollout, and follow \"States that differ\" in the guide \
         (docs/src/host-repairs.md)",
        equal.unwrap_or_default()
    )
}
