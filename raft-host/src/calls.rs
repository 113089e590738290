//! Calls that wait for an answer. The threads of a program put them in, the host's thread answers
//! them, and when that thread hangs, another one answers those whose time is over.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::engine::Request;
use crate::error::{Error, ErrorKind};

/// The answer to a call.
pub type Answer<T = Vec<u8>> = Result<T, Error>;

/// Receives an answer, on a thread of the host: it must not wait.
pub type Callback<T = Vec<u8>> = Box<dyn FnOnce(Answer<T>) + Send>;

thread_local! {
    static IS_HOST_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// Notes that this thread must not wait for the host.
pub(crate) fn enter_host_thread() {
    IS_HOST_THREAD.set(true);
}

/// Whether this is a thread of a host.
pub(crate) fn is_host_thread() -> bool {
    IS_HOST_THREAD.get()
}

/// Fails where waiting for the host would last forever.
pub(crate) fn check_may_wait() -> Result<(), Error> {
    if is_host_thread() {
        let reason = "this call would wait for the thread that it was made on: inside a state \
                      machine or a callback use the form that returns at once";
        return Err(Error::misuse(reason));
    }
    Ok(())
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The calls of a host.
#[derive(Default)]
pub(crate) struct Calls {
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    slots: Vec<Slot>,
    free: Vec<u32>,
    /// What the host's thread has not seen yet.
    requests: Vec<Request>,
    /// Whether the host's thread sleeps and must be woken.
    is_asleep: bool,
    closed: Option<Error>,
}

/// Invariant: a slot without a callback is free.
struct Slot {
    /// How often it was used: the upper half of the number of a call.
    uses: u32,
    deadline: Duration,
    callback: Option<Callback>,
}

impl Inner {
    fn take(&mut self, call: u64) -> Option<Callback> {
        let place = call as u32;
        let slot = self.slots.get_mut(place as usize)?;
        let callback = slot.callback.take_if(|_| u64::from(slot.uses) == call >> 32)?;
        self.free.push(place);
        Some(callback)
    }
}

/// A callback that panics ends here, and not the host.
fn run(callback: Callback, answer: Answer) {
    let _ = catch_unwind(AssertUnwindSafe(|| callback(answer)));
}

impl Calls {
    /// Adds a call. The request is made with its number. Returns whether to wake the host.
    pub(crate) fn start(
        &self,
        deadline: Duration,
        callback: Callback,
        request: impl FnOnce(u64) -> Request,
    ) -> bool {
        let mut inner = lock(&self.inner);
        if let Some(error) = inner.closed.clone() {
            drop(inner);
            run(callback, Err(error));
            return false;
        }
        let inner = &mut *inner;
        let place = inner.free.pop().unwrap_or_else(|| {
            inner.slots.push(Slot { uses: 0, deadline, callback: None });
            inner.slots.len() as u32 - 1
        });
        let slot = &mut inner.slots[place as usize];
        // Zero is the number of no call.
        slot.uses = slot.uses.wrapping_add(1).max(1);
        slot.deadline = deadline;
        slot.callback = Some(callback);
        let call = u64::from(slot.uses) << 32 | u64::from(place);
        inner.requests.push(request(call));
        std::mem::take(&mut inner.is_asleep)
    }

    /// Takes the new requests, into an empty list.
    pub(crate) fn take_requests(&self, out: &mut Vec<Request>) {
        let mut inner = lock(&self.inner);
        inner.is_asleep = false;
        std::mem::swap(&mut inner.requests, out);
    }

    /// Whether the host's thread may sleep: then it must be woken for the next request.
    pub(crate) fn fall_asleep(&self) -> bool {
        let mut inner = lock(&self.inner);
        inner.is_asleep = inner.requests.is_empty();
        inner.is_asleep
    }

    /// Answers calls. Those that were answered before are passed over.
    pub(crate) fn answer(&self, answers: &mut Vec<(u64, Answer)>, found: &mut Vec<Callback>) {
        let mut inner = lock(&self.inner);
        answers.retain(|(call, _)| match inner.take(*call) {
            Some(callback) => {
                found.push(callback);
                true
            }
            None => false,
        });
        drop(inner);
        for (callback, (_, answer)) in found.drain(..).zip(answers.drain(..)) {
            run(callback, answer);
        }
    }

    /// Answers the calls whose time was over before this moment, because the host's thread hangs.
    pub(crate) fn expire(&self, before: Duration) {
        let mut inner = lock(&self.inner);
        let is_late = |slot: &Slot| slot.callback.is_some() && slot.deadline < before;
        let slots = inner.slots.iter().enumerate();
        let late: Vec<u64> = slots
            .filter(|(_, slot)| is_late(slot))
            .map(|(place, slot)| u64::from(slot.uses) << 32 | place as u64)
            .collect();
        let late: Vec<Callback> = late.into_iter().filter_map(|call| inner.take(call)).collect();
        drop(inner);
        let reason = "no answer in time: the disk or a state machine of this host hangs";
        for callback in late {
            run(callback, Err(Error::new(ErrorKind::OutcomeUnknown, reason)));
        }
    }

    /// Answers what the host has not seen, and whatever comes later, with this error. The outcome
    /// of the others is unknown.
    pub(crate) fn close(&self, error: &Error) {
        let mut inner = lock(&self.inner);
        inner.closed.get_or_insert_with(|| error.clone());
        let requests = std::mem::take(&mut inner.requests);
        let unseen = requests.iter().filter_map(|request| inner.take(request.call));
        let unseen: Vec<Callback> = unseen.collect();
        inner.free.clear();
        let slots = std::mem::take(&mut inner.slots);
        drop(inner);
        unseen.into_iter().for_each(|callback| run(callback, Err(error.clone())));
        let unknown = Error { kind: ErrorKind::OutcomeUnknown, ..error.clone() };
        let seen = slots.into_iter().filter_map(|slot| slot.callback);
        seen.for_each(|callback| run(callback, Err(unknown.clone())));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::Ask;
    use crate::pending::Pending;

    #[test]
    fn what_a_host_has_seen_before_it_ends_has_an_unknown_outcome() {
        let calls = Calls::default();
        let start = || {
            let (pending, callback) = Pending::new();
            let deadline = Duration::ZERO;
            let request = |call| Request { group: 1, call, deadline, what: Ask::Read(Vec::new()) };
            calls.start(deadline, callback, request);
            pending
        };
        let seen = start();
        calls.take_requests(&mut Vec::new());
        let unseen = start();
        calls.close(&Error::stopped("closed"));
        let kinds = [seen, unseen, start()].map(|pending| pending.wait().unwrap_err().kind);
        use ErrorKind::{CannotContinue, OutcomeUnknown};
        assert_eq!(kinds, [OutcomeUnknown, CannotContinue, CannotContinue]);
    }
}
