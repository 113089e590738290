//! Connects the engine to the sockets, clocks, API calls and worker threads of a real process.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::BytesMut;

use super::names::Dial;
use super::sockets::Sockets;
use super::task::Task;
use super::{Input, Link, syncs, workers};
use crate::engine::{Certificate, Done, Engine, Environment, Job, Request, SyncJob};
use crate::types::error::Answer;
use crate::types::event::Event;
use crate::types::metrics::Metrics;

pub(super) struct System {
    sockets: Sockets,
    link: Arc<Link>,
    /// The queue for jobs that only do file I/O.
    files: Sender<Job>,
    syncs: Option<Sender<SyncJob>>,
    /// State machine calls and callbacks for this thread to run later. The thread releases the
    /// engine first, so that another thread can continue the event loop if a call is slow.
    pub(super) tasks: Vec<Task>,
}

impl System {
    /// Starts the file I/O thread. The thread exits when this value is dropped.
    pub(super) fn start(sockets: Sockets, link: &Arc<Link>) -> io::Result<Self> {
        let files = workers::start_files(link)?;
        Ok(Self { sockets, link: Arc::clone(link), files, syncs: None, tasks: Vec::new() })
    }

    /// Waits until input arrives or the deadline `until` passes, and passes the inputs to the
    /// engine.
    pub(super) fn wait(&mut self, engine: &mut Engine, until: Duration) -> io::Result<()> {
        self.sockets.wait(engine, until)?;
        for input in self.link.take_inputs() {
            match input {
                Input::Done(done) => engine.on_done(done),
                Input::Resolved(name, answer) => self.sockets.on_resolved(&name, answer),
            }
        }
        Ok(())
    }
}

impl Environment for System {
    fn now(&mut self) -> Duration {
        self.link.now()
    }

    fn time(&mut self) -> Duration {
        SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
    }

    fn dial(&mut self, connection: u64, host: u64, address: &str) {
        self.sockets.dial(Dial { connection, host }, address);
    }

    fn send(&mut self, connection: u64, bytes: &mut BytesMut) {
        self.sockets.send(connection, bytes);
    }

    fn check_identity(&mut self, connection: u64, addresses: &[&str]) -> Result<(), String> {
        self.sockets.check_identity(connection, addresses)
    }

    fn certificate(&mut self, connection: u64) -> Option<Box<dyn Certificate>> {
        Some(Box::new(self.sockets.certificate(connection)?))
    }

    fn on_identified(&mut self, connection: u64) {
        self.sockets.on_identified(connection);
    }

    fn close(&mut self, connection: u64) {
        self.sockets.close(connection);
    }

    fn take_requests(&mut self, requests: &mut Vec<Request>) {
        self.link.calls.take_requests(requests);
    }

    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>) {
        let count = answers.len();
        self.link.calls.answer(answers, |reply| Task::add_reply(&mut self.tasks, reply, count));
    }

    fn run(&mut self, job: Job) {
        if job.is_for_state_machine() {
            self.link.pool.run_aside([job.into()], &self.link);
        } else {
            // Sending cannot fail, because the file I/O thread runs until this sender is dropped.
            let _ = self.files.send(job);
        }
    }

    fn run_now(&mut self, job: Job) -> Option<Done> {
        self.tasks.push(job.into());
        None
    }

    fn takes_sync(&mut self, expected: Duration) -> bool {
        let is_slow = syncs::is_slow_sync(expected);
        if is_slow && self.syncs.is_none() {
            self.syncs = syncs::start(&self.link);
        }
        is_slow && self.syncs.is_some()
    }

    fn run_sync(&mut self, job: SyncJob) {
        // Sending cannot fail, because the thread runs until this sender is dropped.
        let _ = self.syncs.as_ref().map(|syncs| syncs.send(job));
    }

    fn event(&mut self, event: Event) {
        self.link.report(event);
    }

    /// Does nothing. The host and group handles read the metrics directly from the status that the
    /// engine shares with them.
    fn publish(&mut self, _: &Metrics) {}
}
