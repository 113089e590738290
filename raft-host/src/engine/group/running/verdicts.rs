//! Stops a member whose replay accepts or rejects other commands than its last run did.
//!
//! After each batch of commands, a member writes a record of its verdicts into its log. After a
//! restart, it persists and saves nothing until its replay has reached that record. So the program
//! that ran last can always rebuild the state that the clients saw.

use raftcore::Storage;

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::verdicts::VerdictRecord;
use crate::engine::machine::apply::Application;

/// The record that a replay has yet to reach.
pub(super) struct Expected {
    record: VerdictRecord,
    /// The number of the replay's first command.
    first_command: u64,
}

impl Running {
    /// Called at the start, once the stored state is loaded. The log has stored the commit index
    /// before the record, so the replay reaches the record without a quorum.
    pub(super) fn expect_verdicts(&mut self) -> Result<(), Failure> {
        let is_replayed = |VerdictRecord { position, verdicts, .. }: &VerdictRecord| {
            position.index > self.applied_index()
                && position.index <= self.commit()
                && self.storage.term(position.index) == Ok(position.term)
                && verdicts.since == self.applied.verdicts.since
        };
        let record = VerdictRecord::read(&self.storage)?.filter(is_replayed);
        let first_command = self.applied.state.commands + 1;
        self.work.expected = record.map(|record| Box::new(Expected { record, first_command }));
        Ok(())
    }

    /// Whether the state may differ from that of the last run, and so must not be stored.
    pub(super) const fn is_replay_unchecked(&self) -> bool {
        self.work.expected.is_some()
    }

    /// Adds the verdicts of a batch, and compares them with the record or replaces it. Called
    /// before any caller gets a result of the batch.
    pub(super) fn note_verdicts(
        &mut self,
        application: &Application,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let Some((position, commands)) = application.last_whole_entry else { return Ok(()) };
        let mut rejections = application.rejections.as_slice();
        let mut recorded_commands = self.applied.state.commands;
        let verdicts = &mut self.applied.verdicts;
        let is_reached = |it: &mut Box<Expected>| it.record.position.index <= position.index;
        if let Some(expected) = self.work.expected.take_if(is_reached) {
            let Expected { record, first_command } = *expected;
            let count = rejections.partition_point(|it| it.entry <= record.position.index);
            rejections[..count].iter().for_each(|rejection| verdicts.add(*rejection));
            if *verdicts != record.verdicts {
                return Err(Failure::VerdictsChanged {
                    commands: first_command..=record.commands,
                    rejected_before: record.verdicts.rejected,
                    rejected_now: verdicts.rejected,
                });
            }
            rejections = &rejections[count..];
            recorded_commands = record.commands;
        }
        rejections.iter().for_each(|rejection| verdicts.add(*rejection));
        let is_new = commands != recorded_commands || !rejections.is_empty();
        if is_new && self.work.expected.is_none() {
            VerdictRecord { position, commands, verdicts: *verdicts }.write(&self.storage)?;
            context.disk.request_late_sync(context.clocks.now);
        }
        Ok(())
    }
}
