//! The background thread for a real disk's slow work. It never outlives its folder, so a program
//! may unload the library or check for leaks as soon as the folder is closed.

use std::thread::{Builder, JoinHandle};

use parking_lot::Mutex;

use crate::process::this_process;

/// Runs one background job at a time. Dropping it waits for the running job.
#[derive(Debug, Default)]
pub(crate) struct Background {
    /// The latest thread, and the process that started it.
    thread: Mutex<Option<(JoinHandle<()>, u32)>>,
}

impl Background {
    /// Starts the job after the previous one has finished. Drops the job if no thread can be
    /// started.
    pub(crate) fn spawn(&self, work: Box<dyn FnOnce() + Send>) {
        let mut latest = self.thread.lock();
        join(latest.take());
        let thread = Builder::new().name("raftcore-log".to_owned()).spawn(work);
        *latest = thread.ok().map(|thread| (thread, this_process()));
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        join(self.thread.get_mut().take());
    }
}

fn join(thread: Option<(JoinHandle<()>, u32)>) {
    let Some((thread, process)) = thread else { return };
    if process == this_process() {
        // A panic of the thread can be ignored: the panic hook has already reported it.
        let _ = thread.join();
    } else {
        // The thread does not exist in a forked child, which can neither join nor detach it.
        std::mem::forget(thread);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use super::*;

    #[test]
    fn drop_waits_for_all_jobs_and_they_run_in_order() {
        let ended = Arc::new(Mutex::new(Vec::new()));
        let background = Background::default();
        for pause in [40, 20] {
            let ended = Arc::clone(&ended);
            background.spawn(Box::new(move || {
                std::thread::sleep(Duration::from_millis(pause));
                ended.lock().push(pause);
            }));
        }
        drop(background);
        assert_eq!(*ended.lock(), [40, 20]);
    }
}
