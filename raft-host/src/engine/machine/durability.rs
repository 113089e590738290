//! Stops a state machine that has only one of `persist` and `persisted`. Without `persisted`, a
//! start applies stored commands again. Without `persist`, a stub stands for a state that is lost.
//!
//! A missing method shows only when its default runs. A correct wrapper may run the default of
//! `persisted` too, so that only raises a doubt, which ends once `persisted` returns a new mark.

use crate::engine::failure::{Failure, guarded};
use crate::types::state_machine::{RAN_DEFAULT, StateMachine};

/// The mark of a trial. It stays only in a database that has failed the trial, or was killed in it.
const TRIAL_MARK: &[u8] = b"raftcore: on trial";
/// Replaces `TRIAL_MARK` after a passed trial, and counts as no mark.
const EMPTY_MARK: &[u8] = b"raftcore: nothing applied";

const LACKS_PERSIST: &str =
    "it has `persisted` but no `persist`: implement `persist`, or remove `persisted`";
const LOSES_MARK: &str = "`persisted` does not return the mark that `persist` was given, so a \
    start would apply stored commands again: implement both";
const FAILED_TRIAL: &str = "its database was used without a working `persisted`, and may have \
    commands twice: move the database aside, and the host rebuilds it";

#[derive(Default)]
pub(super) struct Durability {
    /// Whether the default of `persisted` has run.
    lacks_persisted: bool,
    /// Whether `persisted` must return the mark of the next `persist` that stores one.
    is_in_doubt: bool,
    /// Whether `persist` has been called.
    has_persisted: bool,
}

impl Durability {
    /// Returns the stored mark, when the group opens.
    pub(super) fn recall(
        &mut self,
        program: &mut dyn StateMachine,
    ) -> Result<Option<Vec<u8>>, Failure> {
        RAN_DEFAULT.set(false);
        let mark = guarded(|| program.persisted())??;
        self.lacks_persisted = RAN_DEFAULT.get();
        self.is_in_doubt = self.lacks_persisted && mark.is_none() || program.may_be_half_durable();
        match mark.as_deref() {
            Some(TRIAL_MARK) => Err(refusal(FAILED_TRIAL)),
            Some(EMPTY_MARK) => Ok(None),
            _ => Ok(mark),
        }
    }

    pub(super) const fn lacks_persisted(&self) -> bool {
        self.lacks_persisted
    }

    /// Settles a doubt before the log is replayed on a database that may have its commands already.
    /// The trial overwrites any hidden mark, so the log must be able to rebuild the whole state.
    pub(super) fn try_out(&mut self, program: &mut dyn StateMachine) -> Result<(), Failure> {
        if self.is_in_doubt && self.persist(program, TRIAL_MARK, failed)? {
            program.persist(EMPTY_MARK).map_err(failed)?;
        }
        Ok(())
    }

    /// Calls `persist`, and returns whether it has stored the mark.
    pub(super) fn persist(
        &mut self,
        program: &mut dyn StateMachine,
        mark: &[u8],
        on_error: fn(std::io::Error) -> Failure,
    ) -> Result<bool, Failure> {
        RAN_DEFAULT.set(false);
        let is_durable = program.persist(mark).map_err(on_error)?;
        let is_first = !std::mem::replace(&mut self.has_persisted, true);
        if is_first && !is_durable && RAN_DEFAULT.get() && !self.lacks_persisted {
            return Err(refusal(LACKS_PERSIST));
        }
        if is_durable
            && std::mem::take(&mut self.is_in_doubt)
            && program.persisted().map_err(on_error)?.as_deref() != Some(mark)
        {
            let rescue = if mark == TRIAL_MARK { ", and move the database aside" } else { "" };
            return Err(refusal(&format!("{LOSES_MARK}{rescue}")));
        }
        Ok(is_durable)
    }
}

#[expect(clippy::needless_pass_by_value, reason = "it is an argument of `map_err`")]
pub(super) fn failed(error: std::io::Error) -> Failure {
    Failure::MachineFailed(error.to_string())
}

fn refusal(reason: &str) -> Failure {
    Failure::MachineFailed(reason.to_owned())
}
