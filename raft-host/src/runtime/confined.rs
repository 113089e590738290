//! Wraps application values so that they are dropped on the right thread. With the `single_thread`
//! option, state machines and read functions must be dropped on one dedicated thread. The engine
//! drops them in many places: when it refuses a call, on a timeout, and at shutdown.

use std::io::{self, Read, Write};
use std::time::Duration;

use super::Link;
use super::single::SingleThread;
use crate::types::state_machine::{ApplyError, At, Frozen, StateMachine};

struct Confined<T: Send + 'static> {
    /// The wrapped value; `None` once it is taken.
    value: Option<T>,
    thread: SingleThread,
}

impl<T: Send + 'static> Drop for Confined<T> {
    fn drop(&mut self) {
        if let Some(value) = self.value.take().filter(|_| !self.thread.is_current()) {
            self.thread.run(Box::new(move || drop(value)));
        }
    }
}

impl Link {
    /// Wraps a state machine so that it is dropped on the dedicated thread of the `single_thread`
    /// option. Without that option, returns `machine` unchanged.
    pub(crate) fn confine_machine(&self, machine: Box<dyn StateMachine>) -> Box<dyn StateMachine> {
        let Some(thread) = self.single_thread() else { return machine };
        Box::new(Confined { value: Some(machine), thread })
    }

    /// Wraps a read function so that it is dropped on the dedicated thread of the `single_thread`
    /// option. Without that option, returns `read` unchanged.
    pub(crate) fn confine_read(&self, read: Box<dyn FnOnce() + Send>) -> Box<dyn FnOnce() + Send> {
        let Some(thread) = self.single_thread() else { return read };
        let confined = Confined { value: Some(read), thread };
        Box::new(move || confined.into_inner().into_iter().for_each(|read| read()))
    }
}

impl<T: Send + 'static> Confined<T> {
    fn into_inner(mut self) -> Option<T> {
        self.value.take()
    }
}

impl Confined<Box<dyn StateMachine>> {
    fn get(&self) -> &dyn StateMachine {
        self.value
            .as_deref()
            .expect("the wrapped state machine should be present until the wrapper is dropped")
    }

    fn get_mut(&mut self) -> &mut dyn StateMachine {
        self.value
            .as_deref_mut()
            .expect("the wrapped state machine should be present until the wrapper is dropped")
    }
}

#[deny(
    clippy::missing_trait_methods,
    reason = "a method that is not forwarded would run the trait's default, not the application's \
         implementation"
)]
impl StateMachine for Confined<Box<dyn StateMachine>> {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        self.get_mut().apply(command, at)
    }

    fn apply_many(
        &mut self,
        commands: &[(&[u8], At)],
        results: &mut Vec<Result<Vec<u8>, ApplyError>>,
    ) {
        self.get_mut().apply_many(commands, results);
    }

    fn read(&self, query: &[u8]) -> Vec<u8> {
        self.get().read(query)
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        self.get().save(out)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.get_mut().restore(from)
    }

    fn freeze(&self) -> Option<Frozen> {
        self.get().freeze()
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        self.get_mut().persist(mark)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        self.get_mut().persisted()
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.get().next_deadline()
    }

    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        self.get_mut().on_deadline(at)
    }

    fn machine_version(&self) -> u32 {
        self.get().machine_version()
    }

    fn on_version(&mut self, version: u32) -> io::Result<()> {
        self.get_mut().on_version(version)
    }

    fn on_version_before_restore(&mut self, version: u32) -> io::Result<()> {
        self.get_mut().on_version_before_restore(version)
    }

    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        self.get().state_digest()
    }

    fn freeze_digest(&self) -> Option<Frozen> {
        self.get().freeze_digest()
    }

    fn flush_for_digest(&mut self) -> io::Result<bool> {
        self.get_mut().flush_for_digest()
    }

    fn set_format_version(&mut self, version: u32) {
        self.get_mut().set_format_version(version);
    }

    fn wanted_format_version(&self) -> u32 {
        self.get().wanted_format_version()
    }

    fn set_random_seed(&mut self, seed: [u8; 16]) -> io::Result<()> {
        self.get_mut().set_random_seed(seed)
    }

    fn check_after_reads(&mut self) -> io::Result<()> {
        self.get_mut().check_after_reads()
    }

    fn note_end_of_proposal(&mut self, index: u64) {
        self.get_mut().note_end_of_proposal(index);
    }

    fn note_split_batch(&mut self) {
        self.get_mut().note_split_batch();
    }

    fn take_persist_request(&mut self, is_replay: bool) -> bool {
        self.get_mut().take_persist_request(is_replay)
    }

    fn may_prune_timers(&self) -> bool {
        self.get().may_prune_timers()
    }

    fn may_be_durable(&self) -> bool {
        self.get().may_be_durable()
    }

    fn may_be_half_durable(&self) -> bool {
        self.get().may_be_half_durable()
    }

    fn run_read_function(&self, read: Box<dyn FnOnce() + Send>) {
        self.get().run_read_function(read);
    }
}
