//! The `Group` methods that read the replicated state, or wait until it is recent enough.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

use crate::api::group::{Group, converting, number};
use crate::engine::{Ask, Reader, panic_text};
use crate::runtime::calls::Callback;
use crate::runtime::pending::{Pending, blocking};
use crate::types::error::{Answer, Error};
use crate::types::lock;

impl Group {
    /// Runs a query on this host's state machine. It is linearizable: the query sees every command
    /// that any member has acknowledged before this call. See also [`local`](Self::local).
    ///
    /// # Errors
    /// See [`ErrorKind`](crate::ErrorKind). A read can always be retried.
    pub fn read(&self, query: impl Into<Vec<u8>>) -> Answer {
        self.read_async(query).wait()
    }

    /// As [`read`](Self::read), without waiting.
    pub fn read_async(&self, query: impl Into<Vec<u8>>) -> Pending {
        Pending::cancellable(&self.link, |callback| self.read_with(query, callback))
    }

    /// As [`read`](Self::read). The result goes to a callback, on a thread of the host.
    pub fn read_with(&self, query: impl Into<Vec<u8>>, callback: Callback) {
        let reader = Reader::Query(query.into());
        self.start(Ask::Read { reader, min_index: self.min_index }, callback);
    }

    /// As [`read`](Self::read), with a function instead of a query. The function runs on a thread
    /// of the host, never concurrently with a method of the state machine. So it can read state
    /// that it shares with the state machine. The function may still run, or be dropped, after the
    /// call has timed out.
    ///
    /// # Errors
    /// Fails with the same errors as [`read`](Self::read). Also returns
    /// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) if the function panics.
    pub fn read_fn<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        blocking(|| self.read_fn_async(read))
    }

    /// As [`read_fn`](Self::read_fn), without waiting.
    pub fn read_fn_async<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> T + Send + 'static,
    ) -> Pending<T> {
        let start = |callback| self.read_fn_with(read, callback);
        // Dropping the future cancels a local read, but not a linearizable read. The application
        // may rely on a linearizable read's closure being run, even after it drops the future.
        if self.min_index.is_some() {
            Pending::cancellable(&self.link, start)
        } else {
            Pending::of(start)
        }
    }

    /// As [`read_fn`](Self::read_fn), with a callback for the result.
    pub fn read_fn_with<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> T + Send + 'static,
        callback: Callback<T>,
    ) {
        let result = Arc::new(Mutex::new(Err(String::new())));
        let filled = Arc::clone(&result);
        let reader = Reader::Function(self.link.confine_read(Box::new(move || {
            let value = catch_unwind(AssertUnwindSafe(read));
            *lock(&filled) = value.map_err(|panic| panic_text(&*panic));
        })));
        let on_answer = move |answer: Answer| {
            callback(answer.and_then(|_| {
                let value = std::mem::replace(&mut *lock(&result), Err(String::new()));
                value.map_err(|text| Error::misuse(format!("the read function panicked: {text}")))
            }));
        };
        self.start(Ask::Read { reader, min_index: self.min_index }, Box::new(on_answer));
    }

    /// Returns a handle of the same group whose reads are local: they need no message and no
    /// quorum, and may see an old state. Each read waits until this member has applied the command
    /// with index `min_index`. That index may come from [`index`](Self::index) on any member. With
    /// zero, reads never wait.
    #[must_use]
    pub fn local(&self, min_index: u64) -> Self {
        Self { min_index: Some(min_index), ..self.clone() }
    }

    /// The [`At::index`](crate::At::index) of the last command that this member has applied. It is
    /// at least the index of every command whose result this member has returned. The call never
    /// blocks.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.link.index(self.id())
    }

    /// Waits until this member has applied every command that any member has acknowledged before
    /// this call, and returns the [`index`](Self::index). A second connection to the state
    /// machine's database does not see those commands until they are persisted.
    ///
    /// # Errors
    /// Fails with the same errors as [`read`](Self::read).
    pub fn barrier(&self) -> Result<u64, Error> {
        blocking(|| self.barrier_async())
    }

    /// As [`barrier`](Self::barrier), without waiting.
    pub fn barrier_async(&self) -> Pending<u64> {
        Pending::cancellable(&self.link, |callback| self.barrier_with(callback))
    }

    /// As [`barrier`](Self::barrier), with a callback for the result.
    pub fn barrier_with(&self, callback: Callback<u64>) {
        let barrier = Ask::Read { reader: Reader::Index, min_index: None };
        self.start(barrier, converting(callback, number));
    }

    /// Waits until this member has applied a command after `index`, and returns the new
    /// [`index`](Self::index). To watch the state, repeat these steps: get the index, read the
    /// state, and wait for a newer index.
    ///
    /// # Errors
    /// Returns [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if the timeout expires, or
    /// if 65,536 `wait_for_newer` calls are already pending in this group.
    pub fn wait_for_newer(&self, index: u64) -> Result<u64, Error> {
        blocking(|| self.wait_for_newer_async(index))
    }

    /// As [`wait_for_newer`](Self::wait_for_newer), without waiting.
    pub fn wait_for_newer_async(&self, index: u64) -> Pending<u64> {
        Pending::cancellable(&self.link, |callback| self.wait_for_newer_with(index, callback))
    }

    /// As [`wait_for_newer`](Self::wait_for_newer), with a callback for the result.
    pub fn wait_for_newer_with(&self, index: u64, callback: Callback<u64>) {
        self.start(Ask::WaitForNewer(index), converting(callback, number));
    }
}
