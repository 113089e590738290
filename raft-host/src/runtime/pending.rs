//! The future for the result of a call.

use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use crate::runtime::Link;
use crate::runtime::calls::{Callback, check_may_wait, check_process, for_pending, number_of};
use crate::types::error::Answer;
use crate::types::lock;

/// The future result of a call. Block on it with [`wait`](Self::wait), or use `.await` in async
/// code.
///
/// Dropping a `Pending` cancels a call that only reads or waits, so that the call stops counting
/// against the limits on pending calls. Calls with side effects continue, and the function passed
/// to a linearizable `read_fn` still runs. A host or group that the call opens is closed again.
/// To start a command and ignore its result, write `drop(group.propose_async(command))`.
#[must_use = "the call has started, but only `.await` or `wait` tells whether it succeeds"]
pub struct Pending<T = Vec<u8>> {
    shared: Arc<Shared<T>>,
    cancel_guard: CancelGuard,
}

/// Cancels a pending call when dropped. Holds the handle (`Link`) for reaching the host, and the
/// call's id.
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
    /// The function that undoes the call if the application never takes its result.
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

    /// Turns a callback-based call into a future. `start` must start the call with the callback
    /// that it is given, and that callback completes the returned future.
    pub(crate) fn of(start: impl FnOnce(Callback<T>)) -> Self {
        let (pending, callback) = Self::new();
        for_pending(|| start(callback));
        pending
    }

    /// Like [`Self::of`], but dropping the returned future cancels the call. `start` must start a
    /// single call that changes nothing, such as a read.
    pub(crate) fn cancellable(link: &Arc<Link>, start: impl FnOnce(Callback<T>)) -> Self {
        let (mut pending, callback) = Self::new();
        let call = number_of(|| for_pending(|| start(callback)));
        *pending.cancel_guard.0 = Some((Arc::clone(link), call));
        pending
    }

    /// Registers the cleanup function `undo`. If the application drops this future without taking
    /// the call's result, `undo` is called with that result.
    pub(crate) fn undone_by(self, undo: fn(T)) -> Self {
        lock(&self.shared.state).undo = Some(undo);
        self
    }

    /// Blocks until the call completes, which it does within its timeout.
    ///
    /// # Errors
    /// Returns the call's error if it failed. Returns
    /// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) if `wait` is called from a state machine or
    /// a callback, or in a process that was forked after the call was made.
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

/// The blocking form of a call. On a host thread it fails before it starts the call.
pub(crate) fn blocking<T: Send + 'static>(start: impl FnOnce() -> Pending<T>) -> Answer<T> {
    check_may_wait()?;
    start().wait()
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
