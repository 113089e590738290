//! `Driver` holds the engine and its environment, and runs the engine's event loop. Any thread of
//! the pool may run that loop.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Link;
use super::environment::System;
use super::group_commit::GroupCommit;
use super::task::Task;
use crate::engine::{Done, Engine};
use crate::types::error::Error;

pub(super) struct Driver {
    engine: Engine,
    system: System,
    group_commit: GroupCommit,
}

impl Driver {
    pub(super) fn new(engine: Engine, system: System) -> Self {
        Self { engine, system, group_commit: GroupCommit::default() }
    }

    pub(super) fn on_done(&mut self, done: Done) {
        self.engine.on_done(done);
    }

    pub(super) fn take_tasks(&mut self) -> impl Iterator<Item = Task> {
        self.system.tasks.drain(..)
    }

    /// Runs the engine on the calling thread until another thread takes the engine over, or the
    /// host stops.
    pub(super) fn drive(self: Box<Self>, link: &Arc<Link>) {
        // This thread may be taking over the engine in the middle of an event loop iteration. So
        // first run the state machine calls and callbacks that the previous thread has left
        // pending.
        let mut driver = link.pool.lend(self, link);
        let result = catch_unwind(AssertUnwindSafe(|| run(&mut driver, link)));
        let Some(mut driver) = driver else { return };
        let failure = match result {
            Ok(Ok(())) => None,
            Ok(Err(error)) => Some(error.to_string()),
            Err(_) => Some("a thread of the host panicked".to_owned()),
        };
        failure.iter().for_each(|reason| link.report_failure(reason));
        link.pool.run_aside(driver.take_tasks(), link);
        // Dropping the driver runs the state machines' destructors. Ignore their panics, which the
        // panic hook reports.
        let _ = catch_unwind(AssertUnwindSafe(|| drop(driver)));
        link.end(&failure.map_or_else(Error::host_closed, Error::stopped));
    }
}

/// Runs the event loop. `slot` is empty afterwards if another thread has taken over the engine.
fn run(slot: &mut Option<Box<Driver>>, link: &Arc<Link>) -> io::Result<()> {
    let mut until = Duration::ZERO;
    while let Some(driver) = slot.as_mut().filter(|_| !link.is_closing()) {
        driver.system.wait(&mut driver.engine, until)?;
        link.turns.fetch_add(1, Ordering::Relaxed);
        for (number, stage) in Engine::STAGES.into_iter().enumerate() {
            let Some(driver) = slot else { return Ok(()) };
            if number == Engine::PROPOSING_STAGE {
                driver.group_commit.wait(&link.calls, driver.engine.last_sync());
            }
            stage(&mut driver.engine, &mut driver.system);
            run_tasks(slot, link);
        }
        until = slot.as_ref().map_or(Duration::ZERO, |driver| driver.engine.next_turn());
    }
    Ok(())
}

/// Runs pending state machine calls and callbacks, until the engine produces no more.
fn run_tasks(slot: &mut Option<Box<Driver>>, link: &Arc<Link>) {
    while let Some(driver) = slot {
        driver.engine.exchange(&mut driver.system);
        if driver.system.tasks.is_empty() {
            return;
        }
        *slot = slot.take().and_then(|driver| link.pool.lend(driver, link));
    }
}
