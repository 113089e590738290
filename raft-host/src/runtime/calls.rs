//! The table of pending calls, such as proposals and reads. Application threads add calls, and the
//! engine (the host's event loop) completes them. If the engine hangs, the watchdog thread
//! completes the calls that have timed out and the calls that wait for a leadership change.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

use crate::engine::{Ask, CommandKind, Reader, Request};
use crate::types::error::{Answer, Error, ErrorKind, number_answer};
use crate::types::lock;

/// Receives the result of a call, on a host thread. It must not make blocking calls on the host.
/// The callbacks of one group run one at a time, in the order of completion.
pub type Callback<T = Vec<u8>> = Box<dyn FnOnce(Answer<T>) + Send>;

thread_local! {
    static IS_HOST_THREAD: Cell<bool> = const { Cell::new(false) };
    static IS_FOR_PENDING: Cell<bool> = const { Cell::new(false) };
    /// The number of the last cancellable call that this thread started. Proposals cannot be
    /// cancelled, so they are not recorded here.
    static LAST_CALL: Cell<u64> = const { Cell::new(0) };
}

/// Runs the closure `start`, which must make one call on a host. Returns a number with which the
/// call can be cancelled. Zero means that there is nothing to cancel. Either no call was started,
/// or the call is a write, which cannot be cancelled.
pub fn number_of(start: impl FnOnce()) -> u64 {
    LAST_CALL.set(0);
    start();
    LAST_CALL.take()
}

/// The number of the last cancellable call that this thread started.
pub(crate) fn last_call() -> u64 {
    LAST_CALL.get()
}

/// Runs `start`. Any host call made inside `start` has its callback marked as internal. An internal
/// callback only completes a [`Pending`](crate::Pending) future. The host queues such callbacks
/// separately, so they do not wait behind the application's callbacks.
pub(crate) fn for_pending<T>(start: impl FnOnce() -> T) -> T {
    struct Restore(bool);
    impl Drop for Restore {
        fn drop(&mut self) {
            IS_FOR_PENDING.set(self.0);
        }
    }
    let _restore = Restore(IS_FOR_PENDING.replace(true));
    start()
}

/// Marks this thread as a host thread, on which blocking calls are rejected.
pub(crate) fn enter_host_thread() {
    IS_HOST_THREAD.set(true);
}

/// Whether this is a thread of a host.
pub(crate) fn is_host_thread() -> bool {
    IS_HOST_THREAD.get()
}

pub(crate) const FORKED: &str =
    "the host was opened before this process was forked: open a new host in this process";

/// Returns an error if the current process is a forked child of `process`. A child must not use the
/// host: any of the host's locks may be held by a thread that exists only in the parent.
pub(crate) fn check_process(process: u32) -> Result<(), Error> {
    if process == raftcore_log::this_process() { Ok(()) } else { Err(Error::misuse(FORKED)) }
}

/// Fails on a host thread, where a blocking call would deadlock.
pub(crate) fn check_may_wait() -> Result<(), Error> {
    if is_host_thread() {
        let reason = "a blocking call inside a state machine or a callback would deadlock: use \
                      the non-blocking form of the call";
        return Err(Error::misuse(reason));
    }
    Ok(())
}

/// The kind of a call. It is stored apart from the `Request`, because the kind is still needed
/// after the engine has taken the `Request` from the queue.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Kind {
    Write,
    /// A call that waits for a leadership change. The value is the term that the caller last saw.
    LeadershipWatch(u64),
    #[default]
    Other,
}

impl Kind {
    const fn of(what: &Ask) -> Self {
        use CommandKind::{AddLearner, AddMember, RemoveMember};
        match what {
            Ask::Propose(AddMember | AddLearner | RemoveMember, _) => Self::Other,
            Ask::Propose(..) | Ask::ProposeOnce { .. } => Self::Write,
            Ask::WatchLeadership(term) => Self::LeadershipWatch(*term),
            _ => Self::Other,
        }
    }
}

/// The application's calls on a host, such as proposals and reads, that have not completed yet.
#[derive(Default)]
pub(crate) struct Calls {
    inner: Mutex<Inner>,
    /// Notified when all the writes that [`Calls::wait_for_writes`] expects have arrived.
    has_writes: Condvar,
}

#[derive(Default)]
struct Inner {
    slots: Vec<Slot>,
    free: Vec<u32>,
    /// The calls that the engine's thread has not dequeued yet.
    requests: Vec<Request>,
    /// Whether the engine's thread sleeps and must be woken.
    is_asleep: bool,
    /// `answered_writes` counts the writes completed since the last [`Calls::wait_for_writes`]. The
    /// caller of each completed write is expected to submit another one. `expected_writes` counts
    /// those follow-up writes that have not arrived yet.
    answered_writes: usize,
    expected_writes: usize,
    waits_for_writes: bool,
    /// The number of writes that have started and not completed.
    pending_writes: usize,
    closed: Option<Error>,
}

/// Holds one pending call. A slot without a callback is free. The fields of [`Receiver`] are
/// inlined in this struct, because moving an `Option<Receiver>` is a noticeable part of the cost of
/// a read.
#[derive(Default)]
struct Slot {
    /// A counter that is incremented each time a call uses this slot. It forms the upper 32 bits of
    /// that call's number.
    uses: u32,
    kind: Kind,
    deadline: Duration,
    group: u64,
    is_for_pending: bool,
    callback: Option<Callback>,
}

struct Receiver {
    group: u64,
    is_for_pending: bool,
    callback: Callback,
}

/// The result of a call, together with the callback that will receive it.
pub(crate) struct Reply(Receiver, Answer);

impl Reply {
    pub(crate) const fn group(&self) -> u64 {
        self.0.group
    }

    pub(crate) const fn is_for_pending(&self) -> bool {
        self.0.is_for_pending
    }

    /// Runs the callback, and catches its panic so that the host keeps running.
    pub(crate) fn deliver(self) {
        let Self(Receiver { is_for_pending, callback, .. }, answer) = self;
        let run = || drop(catch_unwind(AssertUnwindSafe(|| callback(answer))));
        // Internal callbacks only serve a `Pending` future, and are queued apart from the
        // application's callbacks. An internal callback may start the next step of a multi-step
        // call. That step's callback must be internal too, and `for_pending` marks it so.
        if is_for_pending { for_pending(run) } else { run() }
    }
}

impl Inner {
    #[inline(always)]
    fn take(&mut self, call: u64) -> Option<Receiver> {
        let place = call as u32;
        let slot = self.slots.get_mut(place as usize)?;
        let callback = slot.callback.take_if(|_| u64::from(slot.uses) == call >> 32)?;
        if slot.kind == Kind::Write {
            self.answered_writes += 1;
            self.expected_writes += 1;
            self.pending_writes -= 1;
        }
        self.free.push(place);
        Some(Receiver { group: slot.group, is_for_pending: slot.is_for_pending, callback })
    }

    /// Removes queued commands, reads and watches whose deadline is earlier than `before`, so that
    /// the queue does not keep growing while the engine hangs. Returns those that own a closure of
    /// the application, and drops the others.
    fn dequeue_late(&mut self, before: Duration) -> Vec<Request> {
        use Ask::{Cancel, Propose, ProposeOnce, Read, WaitForNewer, WatchLeadership};
        use Reader::{AfterPersist, Function};
        let is_late = |it: &mut Request| {
            it.deadline < before
                && matches!(
                    it.what,
                    Propose(..)
                        | ProposeOnce { .. }
                        | Read { .. }
                        | WaitForNewer(_)
                        | WatchLeadership(_)
                        | Cancel(_)
                )
        };
        let late = self.requests.extract_if(.., is_late);
        late.filter(|it| matches!(it.what, Read { reader: Function(_) | AfterPersist(_), .. }))
            .collect()
    }

    /// The numbers and kinds of the pending calls that satisfy `is_wanted`.
    fn find(&self, is_wanted: impl Fn(&Slot) -> bool) -> Vec<(u64, Kind)> {
        let slots = (0..).zip(&self.slots);
        let wanted = slots.filter(|(_, slot)| slot.callback.is_some() && is_wanted(slot));
        wanted.map(|(place, slot)| (u64::from(slot.uses) << 32 | place, slot.kind)).collect()
    }
}

impl Calls {
    /// Queues a call under a new call number. Returns whether to wake the engine's thread.
    #[inline(always)]
    pub(crate) fn start(
        &self,
        group: u64,
        deadline: Duration,
        what: Ask,
        callback: Callback,
    ) -> bool {
        let is_for_pending = IS_FOR_PENDING.get();
        let mut inner = lock(&self.inner);
        if let Some(error) = inner.closed.clone() {
            drop(inner);
            Reply(Receiver { group, is_for_pending, callback }, Err(error)).deliver();
            return false;
        }
        let inner = &mut *inner;
        let place = inner.free.pop().unwrap_or_else(|| {
            inner.slots.push(Slot::default());
            inner.slots.len() as u32 - 1
        });
        let slot = &mut inner.slots[place as usize];
        // Skip zero when `uses` wraps around, so that no call has the number zero.
        slot.uses = slot.uses.wrapping_add(1).max(1);
        slot.deadline = deadline;
        slot.group = group;
        slot.is_for_pending = is_for_pending;
        slot.callback = Some(callback);
        let call = u64::from(slot.uses) << 32 | u64::from(place);
        slot.kind = Kind::of(&what);
        inner.pending_writes += usize::from(slot.kind == Kind::Write);
        if slot.kind != Kind::Write {
            LAST_CALL.set(call);
        } else if inner.expected_writes > 0 {
            inner.expected_writes -= 1;
            if inner.expected_writes == 0 && inner.waits_for_writes {
                self.has_writes.notify_one();
            }
        }
        inner.requests.push(Request { group, call, deadline, what });
        std::mem::take(&mut inner.is_asleep)
    }

    /// Asks the engine to cancel a pending call. Returns whether to wake the engine's thread.
    pub(crate) fn cancel(&self, call: u64) -> bool {
        let mut inner = lock(&self.inner);
        let slot = inner.slots.get(call as u32 as usize);
        let slot = slot.filter(|slot| u64::from(slot.uses) == call >> 32);
        let Some(&Slot { deadline, group, callback: Some(_), .. }) = slot else {
            return false;
        };
        inner.requests.push(Request { group, call: 0, deadline, what: Ask::Cancel(call) });
        std::mem::take(&mut inner.is_asleep)
    }

    /// Moves the newly queued requests into `out`, which must be empty.
    pub(crate) fn take_requests(&self, out: &mut Vec<Request>) {
        let mut inner = lock(&self.inner);
        inner.is_asleep = false;
        std::mem::swap(&mut inner.requests, out);
    }

    /// Returns whether the engine's thread may sleep. If it may, the next call from the application
    /// wakes the thread.
    pub(crate) fn fall_asleep(&self) -> bool {
        let mut inner = lock(&self.inner);
        inner.is_asleep = inner.requests.is_empty();
        inner.is_asleep
    }

    /// Waits for callers whose writes have completed to submit their next writes. Each write that
    /// has completed since this method last ran is expected to be followed by a new one. Returns
    /// whether all expected writes arrived within the time that `limit` allows for that number of
    /// completed writes. Returns `None` without waiting if they have already arrived, or if a
    /// single writer has nobody to share a sync with.
    pub(crate) fn wait_for_writes(&self, limit: impl FnOnce(usize) -> Duration) -> Option<bool> {
        let mut inner = lock(&self.inner);
        let writers = inner.expected_writes + inner.pending_writes;
        let must_wait = inner.expected_writes > 0 && writers > 1;
        let limit = if must_wait { limit(inner.answered_writes) } else { Duration::ZERO };
        if !limit.is_zero() {
            inner.waits_for_writes = true;
            let waited =
                self.has_writes.wait_timeout_while(inner, limit, |it| it.expected_writes > 0);
            inner = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
        let have_come = inner.expected_writes == 0;
        inner.answered_writes = 0;
        inner.expected_writes = 0;
        inner.waits_for_writes = false;
        must_wait.then_some(have_come)
    }

    /// Drains `answers`, and passes each result to `found` together with its call's callback.
    /// Results for calls that have already completed are dropped.
    pub(crate) fn answer(&self, answers: &mut Vec<(u64, Answer)>, mut found: impl FnMut(Reply)) {
        let mut inner = lock(&self.inner);
        for (call, answer) in answers.drain(..) {
            if let Some(receiver) = inner.take(call) {
                found(Reply(receiver, answer));
            }
        }
    }

    /// Fails the calls whose deadline is earlier than `before`. This is a fallback for calls that
    /// the engine should have timed out and did not.
    pub(crate) fn expire(&self, before: Duration, reason: &str) -> Vec<Reply> {
        let mut inner = lock(&self.inner);
        let late = inner.find(|slot| slot.deadline < before);
        let fail = |(call, kind)| {
            // The application's leader-only task watches for leadership changes to learn when it
            // must stop. `OutcomeUnknown` would stop the task, but a mere timeout must not do that.
            // So a watch fails with `NotAccepted`. If the engine stalls, `end_terms` stops the
            // task.
            let is_watch = matches!(kind, Kind::LeadershipWatch(_));
            let kind = if is_watch { ErrorKind::NotAccepted } else { ErrorKind::OutcomeUnknown };
            Some(Reply(inner.take(call)?, Err(Error::new(kind, reason))))
        };
        let mut replies: Vec<Reply> = late.into_iter().filter_map(fail).collect();
        let dequeued = inner.dequeue_late(before);
        if let Some(&Request { group, .. }) = dequeued.first() {
            // Dropping the dequeued reads can run the application's destructors, and the watchdog
            // thread must not run application code. So move them into a callback, which drops them.
            let callback = Box::new(move |_| drop(dequeued));
            replies
                .push(Reply(Receiver { group, is_for_pending: false, callback }, Ok(Vec::new())));
        }
        replies
    }

    /// Called when the engine has stalled, to tell the application that this member is not the
    /// leader. Completes with term 0 every leadership watch whose caller believes that this member
    /// leads. For each such watch, also queues a `Resign` request, which the engine handles
    /// before any later call. Without resigning, the member could continue to lead in the same
    /// term, and a leader-only task could start twice in that term.
    pub(crate) fn end_terms(&self) -> Vec<Reply> {
        let mut inner = lock(&self.inner);
        let mut replies = Vec::new();
        for (call, kind) in inner.find(|slot| matches!(slot.kind, Kind::LeadershipWatch(1..))) {
            if let (Kind::LeadershipWatch(term), Some(receiver)) = (kind, inner.take(call)) {
                let what = Ask::Resign { term, has_failed: false };
                let group = receiver.group;
                inner.requests.push(Request { group, call: 0, deadline: Duration::MAX, what });
                replies.push(Reply(receiver, number_answer(0)));
            }
        }
        replies
    }

    /// Fails queued requests and all later calls with this error. Calls that the engine has already
    /// dequeued fail with an unknown outcome.
    pub(crate) fn close(&self, error: &Error) -> Vec<Reply> {
        let mut inner = lock(&self.inner);
        inner.closed.get_or_insert_with(|| error.clone());
        let queued = std::mem::take(&mut inner.requests);
        let unseen: Vec<Receiver> = queued.iter().filter_map(|it| inner.take(it.call)).collect();
        inner.free.clear();
        let slots = std::mem::take(&mut inner.slots);
        drop(inner);
        // Dropping the queued calls may drop state machines and read functions of the application.
        // Catch any panic from their destructors.
        let _ = catch_unwind(AssertUnwindSafe(|| drop(queued)));
        let unknown = Error { kind: ErrorKind::OutcomeUnknown, ..error.clone() };
        let seen =
            slots.into_iter().filter_map(|Slot { group, is_for_pending, callback, .. }| {
                Some(Receiver { group, is_for_pending, callback: callback? })
            });
        let seen = seen.map(|receiver| Reply(receiver, Err(unknown.clone())));
        seen.chain(unseen.into_iter().map(|receiver| Reply(receiver, Err(error.clone())))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::pending::Pending;

    #[test]
    fn calls_dequeued_before_shutdown_have_an_unknown_outcome() {
        let calls = Calls::default();
        let start = || {
            let (pending, callback) = Pending::new();
            calls.start(1, Duration::ZERO, Ask::read(Vec::new()), callback);
            pending
        };
        let seen = start();
        calls.take_requests(&mut Vec::new());
        let unseen = start();
        calls.close(&Error::stopped("closed")).into_iter().for_each(Reply::deliver);
        let kinds = [seen, unseen, start()].map(|pending| pending.wait().unwrap_err().kind);
        use ErrorKind::{CannotContinue, OutcomeUnknown};
        assert_eq!(kinds, [OutcomeUnknown, CannotContinue, CannotContinue]);
    }

    #[test]
    fn overdue_calls_are_dequeued_and_remaining_calls_keep_their_order() {
        let calls = Calls::default();
        for (group, seconds) in [(1, 1), (3, 3), (5, 1), (7, 3)] {
            let deadline = Duration::from_secs(seconds);
            calls.start(group, deadline, Ask::read(Vec::new()), Box::new(drop));
            calls.start(group + 1, deadline, Ask::WaitForNewer(0), Box::new(drop));
        }
        calls.expire(Duration::from_secs(2), "late");
        let mut requests = Vec::new();
        calls.take_requests(&mut requests);
        assert_eq!(requests.iter().map(|it| it.group).collect::<Vec<_>>(), [3, 4, 7, 8]);
    }
}
