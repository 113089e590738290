//! Opening and closing a host without blocking, for async programs.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::thread;

use crate::api::host::Host;
use crate::runtime::pending::Pending;
use crate::types::error::{Answer, Error};
use crate::types::options::Options;

impl Host {
    /// Like [`open`](Self::open), but runs on another thread. If the future is dropped, the host is
    /// closed.
    pub fn open_async(path: impl AsRef<Path>, options: &Options) -> Pending<Self> {
        let path = path.as_ref().to_owned();
        let options = options.clone();
        on_thread("raftcore-open", move || Self::open(path, &options))
    }

    /// Like [`try_close`](Self::try_close), but runs on another thread. This method may be called
    /// inside a callback.
    pub fn close_async(&self) -> Pending<()> {
        let runtime = Arc::clone(&self.runtime);
        on_thread("raftcore-close", move || runtime.close())
    }
}

fn on_thread<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> Answer<T> + Send + 'static,
) -> Pending<T> {
    let (pending, callback) = Pending::new();
    let run = move || {
        // Convert a panic to an error, or the future would never complete. The panic hook has
        // already reported the panic.
        let answer = catch_unwind(AssertUnwindSafe(work));
        callback(answer.unwrap_or_else(|_| Err(Error::stopped("a thread of the host panicked"))));
    };
    match thread::Builder::new().name(name.to_owned()).spawn(run) {
        Ok(_) => pending,
        Err(error) => {
            let error = Error::stopped(format!("cannot start the thread {name}: {error}"));
            Pending::of(|callback| callback(Err(error)))
        }
    }
}
