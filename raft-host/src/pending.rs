//! The future for the result of a call.

use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use crate::calls::{Answer, Callback, check_may_wait, check_process, for_pending, lock, number_of};
use crate::runtime::Link;

/// The result of a call that has not completed yet: wait for it, or await it.
///
/// Dropping it cancels a call that only reads or waits, which frees the call's slot. Calls with
/// side effects continue, and so does the function of a linearizable read.
pub struct Pending<T = Vec<u8>> {
    shared: Arc<Shared<T>>,
    cancel_guard: CancelGuard,
}

/// Holds a call's host and number, and cancels the call when dropped.
struct CancelGuard(AssertUnwindSafe<Option<(Arc<Link>, u64)>>);

impl CancelGuard {
    /// Disarms the guard, because the call has completed.
    fn forget(&mut self) {
        *self.0 = None;
    }
}

impl Drop for CancelGuard {
    fn drop(&mut self) {
        if let Some((link, call)) = &*self.0 {
            link.cancel(*call);
        }
    }
}

struct Shared<T> {
    /// The process that made the call. A forked child never receives the result.
    process: u32,
    state: Mutex<State<T>>,
    answered: Condvar,
}

struct State<T> {
    answer: Option<Answer<T>>,
    waker: Option<Waker>,
    /// Undoes a call whose result the program never takes.
    undo: Option<fn(T)>,
}

impl<T> Drop for State<T> {
    fn drop(&mut self) {
        if let (Some(undo), Some(Ok(result))) = (self.undo, self.answer.take()) {
            undo(result);
        }
    }
}

impl<T: Send + 'static> Pending<T> {
    /// Returns a future, and the callback that completes it.
    pub(crate) fn new() -> (Self, Callback<T>) {
        let state = Mutex::new(State { answer: None, waker: None, undo: None });
        let process = raftcore_log::this_process();
        let shared = Arc::new(Shared { process, state, answered: Condvar::new() });
        let pending =
            Self { shared: shared.clone(), cancel_guard: CancelGuard(AssertUnwindSafe(None)) };
        let callback = move |answer| {
            let mut state = lock(&shared.state);
            state.answer = Some(answer);
            let waker = state.waker.take();
            drop(state);
            shared.answered.notify_all();
            if let Some(waker) = waker {
                waker.wake();
            }
        };
        (pending, Box::new(callback))
    }

    /// Returns the future for the call that `start` makes with a callback.
    pub(crate) fn of(start: impl FnOnce(Callback<T>)) -> Self {
        let (pending, callback) = Self::new();
        for_pending(|| start(callback));
        pending
    }

    /// As [`of`](Self::of), for one call that only reads or waits. Dropping the result cancels it.
    pub(crate) fn cancellable(link: &Arc<Link>, start: impl FnOnce(Callback<T>)) -> Self {
        let (mut pending, callback) = Self::new();
        let call = number_of(|| for_pending(|| start(callback)));
        *pending.cancel_guard.0 = Some((Arc::clone(link), call));
        pending
    }

    /// Passes the result to `undo` if the program drops this future without taking the result.
    pub(crate) fn undone_by(self, undo: fn(T)) -> Self {
        lock(&self.shared.state).undo = Some(undo);
        self
    }

    /// Blocks until the call completes, which it does within its timeout.
    ///
    /// # Errors
    /// The call's error; [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) inside a state machine or
    /// a callback, and in a process that was forked after the call.
    pub fn wait(mut self) -> Answer<T> {
        check_process(self.shared.process)?;
        let mut state = lock(&self.shared.state);
        if state.answer.is_none() {
            check_may_wait()?;
        }
        loop {
            if let Some(answer) = state.answer.take() {
                self.cancel_guard.forget();
                return answer;
            }
            state = self.shared.answered.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Blocks until the call completes or the timeout expires. Returns whether it has completed.
    pub(crate) fn wait_at_most(&self, timeout: Duration) -> bool {
        let state = lock(&self.shared.state);
        let answered = &self.shared.answered;
        let woken = answered.wait_timeout_while(state, timeout, |state| state.answer.is_none());
        woken.unwrap_or_else(PoisonError::into_inner).0.answer.is_some()
    }
}

impl<T> Future for Pending<T> {
    type Output = Answer<T>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Answer<T>> {
        let Self { shared, cancel_guard } = self.get_mut();
        check_process(shared.process)?;
        let mut state = lock(&shared.state);
        match state.answer.take() {
            Some(answer) => {
                cancel_guard.forget();
                Poll::Ready(answer)
            }
            None => {
                state.waker = Some(context.waker().clone());
                Poll::Pending
            }
        }
    }
}

impl<T> std::fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let is_answered = check_process(self.shared.process).is_err()
            || lock(&self.shared.state).answer.is_some();
        f.debug_struct("Pending").field("is_answered", &is_answered).finish_non_exhaustive()
    }
}
