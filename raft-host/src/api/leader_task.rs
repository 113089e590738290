//! Leader tasks: work that runs only on the leader, on a thread or as a future.

use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::pin;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::Duration;

use crate::api::binding::report_failed_task;
use crate::api::group::Group;
use crate::runtime::calls::check_may_wait;
use crate::runtime::pending::Pending;
use crate::runtime::stack::thread_for_program;
use crate::types::error::{Error, ErrorKind};
use crate::types::lock;

/// The timeout of one `watch_leadership` call. The call returns `NotAccepted` both for a timeout
/// and for other failures. To distinguish them, `NotAccepted` is treated as a timeout only if the
/// call took more than half of `WATCH_TIMEOUT`.
const WATCH_TIMEOUT: Duration = Duration::from_secs(10);

/// One term in which this member leads. The task passed to [`Group::lead`] must return when the
/// term has ended. Other threads may use a clone of this value.
#[derive(Clone, Debug)]
pub struct Leadership {
    term: u64,
    is_over: Arc<(Mutex<bool>, Condvar)>,
}

impl Leadership {
    /// The Raft term of this leadership. Every later leader has a higher term, so the term serves
    /// as a fencing token.
    #[must_use]
    pub const fn term(&self) -> u64 {
        self.term
    }

    /// Whether this member has noticed that it no longer leads in this term.
    #[must_use]
    pub fn is_over(&self) -> bool {
        *lock(&self.is_over.0)
    }

    /// Blocks until the leadership has ended, for `timeout` at most. Returns whether it has ended.
    #[must_use]
    pub fn wait_until_over(&self, timeout: Duration) -> bool {
        let (is_over, ended) = &*self.is_over;
        let woken = ended.wait_timeout_while(lock(is_over), timeout, |is_over| !*is_over);
        *woken.unwrap_or_else(PoisonError::into_inner).0
    }

    fn end(&self) {
        *lock(&self.is_over.0) = true;
        self.is_over.1.notify_all();
    }
}

impl Group {
    /// Runs `task` on a new thread each time this member becomes the leader and has caught up. The
    /// task must return when its [`Leadership`] has ended; the next task starts only then. A task
    /// that returns earlier is not restarted in that term.
    ///
    /// If the task panics, this member reports a warning and hands over leadership, and the panic
    /// propagates to the caller. The caller must then call `lead` again or end the process.
    /// Otherwise no task runs when this member next leads.
    ///
    /// `lead` blocks until the group is closed or has stopped on this host, and returns the reason.
    ///
    /// A partitioned leader notices late that it was replaced, so `task` may briefly run on two
    /// members at once. Pass the term to other systems as a fencing token, and let them reject
    /// lower terms.
    pub fn lead(&self, mut task: impl FnMut(&Leadership) + Send) -> Error {
        loop {
            let term = check_may_wait().and_then(|()| block_on(self.next_leadership()));
            if let Err(error) = term.and_then(|term| self.lead_in(term, &mut task)) {
                return error;
            }
        }
    }

    /// As [`lead`](Self::lead), for any async executor. `task` is called with the term, and the
    /// future that it returns is dropped when the leadership ends. Nothing runs unless the future
    /// that `lead_async` returns is polled, and dropping that future stops the work.
    pub fn lead_async<T, F>(&self, mut task: T) -> impl Future<Output = Error> + use<T, F>
    where
        T: FnMut(u64) -> F,
        F: Future<Output = ()>,
    {
        let group = self.clone();
        async move {
            loop {
                let ended = match group.next_leadership().await {
                    Ok(term) => {
                        let made = group.catch_failure(term, || task(term));
                        let task = made.unwrap_or_else(|panic| resume_unwind(panic));
                        group.run_during(term, task).await
                    }
                    Err(error) => Err(error),
                };
                if let Err(error) = ended {
                    return error;
                }
            }
        }
    }

    fn lead_in(&self, term: u64, task: &mut (impl FnMut(&Leadership) + Send)) -> Result<(), Error> {
        let leadership = Leadership { term, is_over: Arc::default() };
        let (outcome, report) = Pending::new();
        thread::scope(|scope| {
            let run = || {
                let result = self.catch_failure(term, || task(&leadership));
                let has_panicked = result.is_err();
                report(Ok(has_panicked));
                result
            };
            let builder = thread_for_program("raftcore-lead");
            let thread = builder.spawn_scoped(scope, run).map_err(|error| {
                report_failed_task(self, term);
                Error::stopped(format!("cannot start the thread for the leader task: {error}"))
            })?;
            let until_panic = async {
                if outcome.await != Ok(true) {
                    std::future::pending::<()>().await;
                }
                Ok(())
            };
            let ended = block_on(first(self.end_of_leadership(term), until_panic));
            leadership.end();
            thread.join().and_then(|result| result).unwrap_or_else(|panic| resume_unwind(panic));
            ended
        })
    }

    async fn run_during(&self, term: u64, task: impl Future<Output = ()>) -> Result<(), Error> {
        let work = async {
            let mut task = pin!(task);
            poll_fn(|context| {
                let polled = self.catch_failure(term, || task.as_mut().poll(context));
                polled.unwrap_or_else(|panic| resume_unwind(panic))
            })
            .await;
            std::future::pending().await
        };
        first(self.end_of_leadership(term), work).await
    }

    /// Calls `task`, the application's leader-only work for `term`. Reports any panic to the host.
    fn catch_failure<T>(&self, term: u64, task: impl FnOnce() -> T) -> thread::Result<T> {
        catch_unwind(AssertUnwindSafe(task)).inspect_err(|_| report_failed_task(self, term))
    }

    /// Waits until this member leads, and returns the term.
    async fn next_leadership(&self) -> Result<u64, Error> {
        loop {
            if let term @ 1.. = self.leadership_other_than(0).await? {
                return Ok(term);
            }
        }
    }

    async fn end_of_leadership(&self, term: u64) -> Result<(), Error> {
        self.leadership_other_than(term).await.map(drop)
    }

    /// Waits until this member's leadership term differs from `known_term`, and returns the new
    /// value. The leadership term is the Raft term while this member leads. It is zero otherwise,
    /// or if the host is closing. If `watch_leadership` times out, it is called again.
    async fn leadership_other_than(&self, known_term: u64) -> Result<u64, Error> {
        let group = self.with_timeout(WATCH_TIMEOUT);
        loop {
            let began = self.link.now();
            match group.watch_leadership_async(known_term).await {
                Err(error) if error.kind == ErrorKind::OutcomeUnknown => return Ok(0),
                Err(error)
                    if error.kind == ErrorKind::NotAccepted
                        && self.link.now().saturating_sub(began) > WATCH_TIMEOUT / 2 => {}
                answer => return answer,
            }
        }
    }
}

/// Returns the output of the future that completes first. `preferred` is polled before `other`.
async fn first<T>(preferred: impl Future<Output = T>, other: impl Future<Output = T>) -> T {
    let mut preferred = pin!(preferred);
    let mut other = pin!(other);
    poll_fn(|context| match preferred.as_mut().poll(context) {
        Poll::Pending => other.as_mut().poll(context),
        ready => ready,
    })
    .await
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    struct Unpark(Thread);

    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }

    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    let mut future = pin!(future);
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(output) => return output,
            Poll::Pending => thread::park(),
        }
    }
}
