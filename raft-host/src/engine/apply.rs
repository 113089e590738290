//! Applying committed entries: commands to the state machine, the rest to the state of the host.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use raftcore::{Entry, EntryKind, StorageApply};

use super::Common;
use super::command::{self, Command, CommandKind, Part};
use super::group::{Failure, Group};
use super::sessions::{Known, Outcome, SessionHeader};
use crate::calls::Answer;
use crate::error::{Error, ErrorKind};
use crate::event::Event;
use crate::state_machine::{ApplyError, At};

const UNKNOWN_FORM: &str = "it has a form that this release does not know";

impl Group {
    /// Applies what is committed, and answers the reads that waited for it. Nothing happens while a
    /// job has the state machine.
    pub(super) fn apply(&mut self, common: &mut Common) -> Result<(), Failure> {
        self.restore_adopted(common)?;
        while self.machine.is_some()
            && let Some(StorageApply { entries, reply, .. }) = self.to_apply.pop_front()
        {
            // A snapshot may contain the first of them.
            for entry in entries.iter() {
                if entry.index > self.applied.index {
                    self.apply_entry(entry, common)?;
                }
            }
            let Some(node) = &mut self.node else { return Ok(()) };
            node.storage_response(reply).map_err(|error| error.to_string())?;
        }
        self.save_if_due(common)?;
        if let Some(machine) = &self.machine {
            call(|| self.reads.serve(self.applied.index.0, &**machine, &mut common.answers))?;
        }
        Ok(())
    }

    fn apply_entry(&mut self, entry: &Entry, common: &mut Common) -> Result<(), Failure> {
        if entry.kind != EntryKind::Normal {
            self.apply_conf_change(entry, common)?;
        } else if !entry.data.is_empty() {
            self.apply_commands(entry, common)
                .map_err(|reason| format!("entry {}: {reason}", entry.index))?;
        }
        let is_new_term = entry.term > self.applied.term;
        self.applied = entry.position();
        self.snapshots.count_applied(entry.data.len());
        if is_new_term {
            self.proposals.on_term_applied(entry.term.0);
            self.tell_leader(common);
        }
        Ok(())
    }

    fn apply_conf_change(&mut self, entry: &Entry, common: &mut Common) -> Result<(), Failure> {
        let Some(node) = &mut self.node else { return Ok(()) };
        let applied = node.apply_conf_change_entry(entry).map_err(|error| error.to_string())?;
        if !applied.overtaken {
            for &number in &applied.conf_state.voters {
                self.state.add_founder(number);
            }
            // After a lost quorum, members leave without having been asked to.
            for number in self.conf_state.voters.iter().chain(&self.conf_state.learners) {
                let is_gone = !applied.conf_state.voters.contains(number)
                    && !applied.conf_state.learners.contains(number);
                if let Some(member) = self.state.members.get_mut(number).filter(|_| is_gone) {
                    member.is_leaving = true;
                }
            }
            self.conf_state = applied.conf_state;
            self.forget_removed(common);
        }
        Ok(())
    }

    fn apply_commands(&mut self, entry: &Entry, common: &mut Common) -> Result<(), Failure> {
        let (time, mut parts) = command::read_entry(&entry.data).ok_or(UNKNOWN_FORM)?;
        // A new leader's clock may be behind.
        self.state.time = self.state.time.max(time);
        while !parts.is_empty() {
            let part = Part::take(&mut parts).ok_or(UNKNOWN_FORM)?;
            let callers = self.proposals.take_callers(&part).into_iter().flatten();
            let callers = callers.map(|waiting| waiting.call);
            let mut results = Vec::with_capacity(part.count as usize);
            let applied = self.apply_part(part, &mut results, entry.index.0, common);
            if let Err(reason) = applied {
                // The other members may apply what this one could not.
                let error = Error::new(ErrorKind::OutcomeUnknown, &*reason);
                let missing = std::iter::repeat(Err(error));
                common.answers.extend(callers.zip(results.into_iter().chain(missing)));
                return Err(reason);
            }
            common.answers.extend(callers.zip(results));
        }
        Ok(())
    }

    /// Applies what one host has proposed at once, and adds a result for each command.
    fn apply_part(
        &mut self,
        part: Part<'_>,
        results: &mut Vec<Answer>,
        index: u64,
        common: &mut Common,
    ) -> Result<(), Failure> {
        let mut plain = Vec::with_capacity(part.count as usize);
        for (kind, command) in part {
            if kind == CommandKind::Plain {
                plain.push((command, self.next_at()));
                continue;
            }
            self.apply_plain(&mut plain, results)?;
            results.push(self.apply_special(kind, command, index, common)?);
        }
        self.apply_plain(&mut plain, results)?;
        if results.len() == part.count as usize { Ok(()) } else { Err(UNKNOWN_FORM.to_owned()) }
    }

    fn next_at(&mut self) -> At {
        self.state.commands += 1;
        At { index: self.state.commands, time: Duration::from_micros(self.state.time) }
    }

    /// Gives commands to the state machine, which adds their results.
    fn apply_plain(
        &mut self,
        commands: &mut Vec<(&[u8], At)>,
        results: &mut Vec<Answer>,
    ) -> Result<(), Failure> {
        let Some(machine) = self.machine.as_mut().filter(|_| !commands.is_empty()) else {
            return Ok(());
        };
        let mut outcomes = Vec::with_capacity(commands.len());
        call(|| machine.apply_many(commands, &mut outcomes))?;
        let count = outcomes.len();
        for outcome in outcomes {
            results.push(checked(outcome)?.map_err(Error::rejected));
        }
        if count != commands.len() {
            let expected = commands.len();
            return Err(format!("the state machine gave {count} results for {expected} commands"));
        }
        commands.clear();
        Ok(())
    }

    fn apply_special(
        &mut self,
        kind: CommandKind,
        command: &[u8],
        index: u64,
        common: &mut Common,
    ) -> Result<Answer, Failure> {
        let number = |number: u64| Ok(number.to_le_bytes().to_vec());
        let rejected = |reason: String| Err(Error::rejected(reason.into_bytes()));
        match Command::read(kind, command) {
            None | Some(Command::Plain) => Err("it has a malformed command".to_owned()),
            Some(Command::OpenSession) => Ok(number(self.state.sessions.open(index))),
            Some(Command::InSession(header, command)) => {
                self.apply_in_session(header, command, index)
            }
            Some(Command::AddMember { host, address }) => {
                let member = self.state.add_member(host, address);
                common.have_members_changed = true;
                Ok(number(member))
            }
            Some(Command::RemoveMember { host }) => {
                let removed = self.state.remove_member(host);
                self.forget_removed(common);
                Ok(removed.map_or_else(rejected, number))
            }
            Some(Command::Register { member, folder, address }) => {
                self.state.register(member, &address, folder);
                common.have_members_changed = true;
                Ok(Ok(Vec::new()))
            }
        }
    }

    /// Applies a command unless its session knows its result.
    fn apply_in_session(
        &mut self,
        header: SessionHeader,
        command: &[u8],
        index: u64,
    ) -> Result<Answer, Failure> {
        let outcome = match self.state.sessions.look_up(header, index) {
            Known::Applied(outcome) => outcome,
            Known::Nothing => {
                let reason = "the session is unknown or has expired";
                return Ok(Err(Error::new(ErrorKind::OutcomeUnknown, reason)));
            }
            Known::New => {
                let at = self.next_at();
                let Some(machine) = &mut self.machine else { return Err(String::new()) };
                let outcome = checked(call(|| machine.apply(command, at))?)?;
                self.state.sessions.note(header, index, &outcome);
                outcome
            }
        };
        Ok(outcome.map_err(Error::rejected))
    }

    /// Forgets members that were to leave and are in the group no more.
    fn forget_removed(&mut self, common: &mut Common) {
        let conf = &self.conf_state;
        let lists = [&conf.voters, &conf.learners, &conf.voters_outgoing, &conf.learners_next];
        let is_present = |number: &u64| lists.iter().any(|list| list.contains(number));
        self.state.members.retain(|number, member| !member.is_leaving || is_present(number));
        common.have_members_changed = true;
        let hosts = |numbers: &[u64]| {
            numbers.iter().map(|&number| self.host_of(number).unwrap_or(number)).collect()
        };
        let (voters, learners) = (hosts(&conf.voters), hosts(&conf.learners));
        let members = (voters, learners);
        if self.told_members != members {
            self.told_members.clone_from(&members);
            let (voters, learners) = members;
            common.events.push(Event::Members { group: self.id, voters, learners });
        }
    }
}

/// A result or a rejection; an error if the state machine failed.
fn checked(outcome: Result<Vec<u8>, ApplyError>) -> Result<Outcome, Failure> {
    match outcome {
        Ok(result) => Ok(Ok(result)),
        Err(ApplyError::Rejected(rejection)) => Ok(Err(rejection)),
        Err(ApplyError::Failed(reason)) => Err(format!("the state machine failed: {reason}")),
    }
}

/// Calls the state machine. A panic in it becomes an error, and does not end the thread.
pub(super) fn call<T>(act: impl FnOnce() -> T) -> Result<T, Failure> {
    catch_unwind(AssertUnwindSafe(act)).map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or_default();
        format!("the state machine panicked: {text}")
    })
}
