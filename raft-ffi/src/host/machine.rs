//! State machines.
//!
//! A state machine is the replicated part of an application. All members apply the same commands in
//! the same order, so apply must depend only on the state and the command. It must not use a clock,
//! randomness, or files that other members do not have.
//!
//! The host calls the functions of one raftcore_state_machine one at a time, on the host's own
//! threads. Inside these functions, blocking calls to the host fail with RAFTCORE_ERR_REENTRY: use
//! the _async forms. The functions must not longjmp; a C++ exception that escapes from them aborts
//! the process. A function that fails passes its error message to raftcore_state_machine_fail.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::cell::Cell;
use std::ffi::c_void;
use std::io::{self, Read, Write};
use std::time::Duration;

use ::raftcore_host::{ApplyError, At, Frozen, StateMachine};

use crate::abi::failure::Failure;
use crate::abi::sized;
use crate::abi::slice::{self, raftcore_slice};
use crate::abi::status::{
    RAFTCORE_ERR_REJECTED, RAFTCORE_ERR_UNAVAILABLE, RAFTCORE_OK, raftcore_status,
};
use crate::host::failures::{call_fallible, run_read};
use crate::host::streams::{raftcore_input, raftcore_output, with_input, with_output};
use crate::host::threads::call_back;
use crate::storage::callbacks::raftcore_finalizer_fn;

/// A command with its index, timestamp and term, which are the same on all members.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_command {
    /// The command's index, counted from one.
    pub index: u64,
    /// The time at which the leader accepted the command, in microseconds since 1970. It never
    /// decreases.
    pub time_us: u64,
    /// The command's bytes.
    pub data: raftcore_slice,
    /// The Raft term of the command's log entry. A restore or a recovery from a lost quorum reuses
    /// indexes, but the pair of term and index always rises: use it as a fencing token.
    pub term: u64,
}

/// A batch of one or more consecutive commands. Each member forms its own batches.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_commands {
    /// The first element.
    pub items: *const raftcore_command,
    /// The number of elements.
    pub count: usize,
    /// The distance between consecutive elements in bytes.
    pub stride: usize,
}

/// The result of one command in apply_many.
/// This struct never grows: no fields will be added.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_applied {
    /// RAFTCORE_OK or RAFTCORE_ERR_REJECTED; any other status stops this member. It is preset to
    /// RAFTCORE_OK.
    pub status: raftcore_status,
    /// Reserved; must be zero.
    pub reserved: u32,
    /// The command's result, or the reason for rejecting it. It is preset to empty.
    pub data: raftcore_slice,
}

/// Applies a command. The bytes that the callback writes to answer are returned to the caller that
/// proposed the command, on whichever member that caller is. Return RAFTCORE_OK, or return
/// RAFTCORE_ERR_REJECTED without having changed any state and write the reason to answer. Any other
/// status stops this member.
pub type raftcore_apply_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        command: *const raftcore_command,
        answer: *mut raftcore_output,
    ) -> raftcore_status,
>;

/// Applies the commands in order, and writes each command's result to the corresponding element of
/// the array named applied. The data that an element points to must stay valid until the next call
/// of any function of this state machine. A failed command stops this member, so the commands after
/// it need not be applied. Set the error status only on the failed command's element, because the
/// host uses that status to report which command failed. If the batch fails as a whole, call
/// raftcore_state_machine_fail, which discards all results.
pub type raftcore_apply_many_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        commands: *const raftcore_commands,
        applied: *mut raftcore_applied,
    ),
>;

/// Answers a query from the state machine's state. That state includes every command that was
/// acknowledged before the query was made.
pub type raftcore_read_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        query: raftcore_slice,
        answer: *mut raftcore_output,
    ),
>;

/// Writes the state machine's whole state, or a point-in-time copy of it, to output. Any status
/// other than RAFTCORE_OK means failure, and the host tries again later.
pub type raftcore_save_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        output: *mut raftcore_output,
    ) -> raftcore_status,
>;

/// Replaces the whole state by one that was saved, on this member or another. Any status other than
/// RAFTCORE_OK stops this member.
pub type raftcore_restore_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        input: *mut raftcore_input,
    ) -> raftcore_status,
>;

/// Returns a point-in-time copy of the state, which save_frozen writes while further commands are
/// applied. Returns NULL if no cheap copy can be made at the moment.
pub type raftcore_freeze_fn =
    Option<unsafe extern "C-unwind" fn(user_data: *mut c_void) -> *mut c_void>;

/// Makes the effects of all applied commands durable in one transaction, and stores the argument
/// mark in that transaction too. mark is the host's record of how far commands were applied. Any
/// status other than RAFTCORE_OK stops this member.
pub type raftcore_persist_fn = Option<
    unsafe extern "C-unwind" fn(user_data: *mut c_void, mark: raftcore_slice) -> raftcore_status,
>;

/// Returns the time at which the host should next call on_deadline, in microseconds since 1970, or
/// 0 for never. The result must depend on the state alone. The host calls this function after each
/// batch of commands, and after restore. It must not change the state, because batches differ
/// between members.
pub type raftcore_next_deadline_fn =
    Option<unsafe extern "C-unwind" fn(user_data: *mut c_void) -> u64>;

/// Handles all of the state machine's timers that are due by the time at->time_us. Afterwards
/// next_deadline must return a later time or 0. All members call this function at the same position
/// in the command sequence. The call counts as a command: `at` has a command index of its own,
/// and no data. Any status other than RAFTCORE_OK stops this member.
pub type raftcore_on_deadline_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        at: *const raftcore_command,
    ) -> raftcore_status,
>;

/// Tells the state machine which version it must behave as in all later callbacks. The version is 1
/// until this function is first called, and only increases. The host calls this function in three
/// cases: at the log position where the version increases, before using a stored state whose
/// version is above 1, and after the restore callback. The function may thus receive the same
/// version more than once, so convert the state only if it has not been converted yet. Any status
/// other than RAFTCORE_OK stops this member.
pub type raftcore_on_version_fn =
    Option<unsafe extern "C-unwind" fn(user_data: *mut c_void, version: u32) -> raftcore_status>;

/// The callbacks of a state machine. save, restore, and one of apply and apply_many are required;
/// the others may be NULL.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_state_machine {
    /// sizeof(raftcore_state_machine), set by the caller.
    pub struct_size: usize,
    /// An application pointer that is passed to the state machine's callbacks.
    pub user_data: *mut c_void,
    /// Applies one command.
    pub apply: raftcore_apply_fn,
    /// Answers read queries. If NULL, every query returns an empty result.
    pub read: raftcore_read_fn,
    /// Writes the whole state as a snapshot, which is used to catch up lagging members and to
    /// restart. No commands are applied while it runs.
    pub save: raftcore_save_fn,
    /// Replaces the whole state with the contents of a snapshot. It is not called when the member
    /// starts for the first time.
    pub restore: raftcore_restore_fn,
    /// Called exactly once with user_data, when the host no longer needs the state machine, and
    /// free_frozen has freed all of its copies.
    pub finalizer: raftcore_finalizer_fn,
    /// Applies commands in batches, for languages in which a callback is expensive. If apply is
    /// also set, the host calls only apply_many.
    pub apply_many: raftcore_apply_many_fn,
    /// Returns a point-in-time copy of the state, which save_frozen then writes to a snapshot.
    pub freeze: raftcore_freeze_fn,
    /// Writes a copy of the state that freeze or freeze_digest returned. It receives that copy as
    /// its user_data, and runs on another thread, concurrently with the other callbacks and with
    /// its own calls for other copies.
    pub save_frozen: raftcore_save_fn,
    /// Frees a copy of the state that freeze or freeze_digest returned, and receives that copy as
    /// its user_data. It is called exactly once for each copy, even if the copy was never written,
    /// and can run concurrently with the other callbacks.
    pub free_frozen: raftcore_finalizer_fn,
    /// Commits the changes of a state machine that has its own durable storage. Only this function
    /// may make changes durable: after a crash, the stored state must not include any command
    /// applied since the last commit. Set both persist and persisted, or neither.
    pub persist: raftcore_persist_fn,
    /// Reports which commands the state machine's own storage already contains. Each persist call
    /// receives a mark: bytes that record how far commands were applied. This callback outputs the
    /// mark of the last successful persist call, or nothing if there was no such call. The host
    /// calls this callback once at startup, and then reapplies the commands after the mark. Any
    /// status other than RAFTCORE_OK stops this member.
    pub persisted: raftcore_save_fn,
    /// Returns the next deadline, for a state machine with timers. If this callback is set,
    /// on_deadline must be set too.
    pub next_deadline: raftcore_next_deadline_fn,
    /// Called when the deadline that next_deadline returned is reached.
    pub on_deadline: raftcore_on_deadline_fn,
    /// Called with the state machine version that the group uses.
    pub on_version: raftcore_on_version_fn,
    /// Writes a digest of the state for raftcore_group_verify: equal states must give equal bytes.
    /// If this callback is NULL or returns RAFTCORE_ERR_UNAVAILABLE, the host hashes the output of
    /// save instead. If it returns any other error, this member reports no digest, and keeps
    /// running.
    pub state_digest: raftcore_save_fn,
    /// The latest version of the state machine that this program supports. 0 counts as 1.
    pub machine_version: u32,
    /// Reserved; must be zero.
    pub reserved: u32,
    /// Like freeze, but for raftcore_group_verify, so that commands need not wait for a digest. For
    /// this copy, save_frozen must write the bytes that state_digest would write now, or else those
    /// of save. So a program without state_digest can set this field to its freeze callback, and
    /// any other records in the copy which bytes to write. The host never uses freeze for a digest
    /// by itself. If the result is NULL, the host calls state_digest or save. If this callback or
    /// save_frozen fails, this member reports no digest, and keeps running.
    ///
    /// Each pending check holds a copy, up to 16 beside the snapshot's, so let the copies share
    /// their values with the state. Closing the group or the host makes the writes of save_frozen
    /// fail, and waits until it returns.
    pub freeze_digest: raftcore_freeze_fn,
}

sized!(raftcore_state_machine since next_deadline);

impl raftcore_state_machine {
    const EMPTY: Self = Self {
        struct_size: size_of::<Self>(),
        user_data: std::ptr::null_mut(),
        apply: None,
        read: None,
        save: None,
        restore: None,
        finalizer: None,
        apply_many: None,
        freeze: None,
        save_frozen: None,
        free_frozen: None,
        persist: None,
        persisted: None,
        next_deadline: None,
        on_deadline: None,
        on_version: None,
        state_digest: None,
        machine_version: 0,
        reserved: 0,
        freeze_digest: None,
    };
}

/// The value of `reserved` by which the C++ wrapper reports a class that may inherit `persist` or
/// `persisted`. It is private to this file and include/raftcore/machine_checks.hpp.
const MAY_BE_HALF_DURABLE: u32 = 0x4841_4c46;

/// Adapts the program's C callbacks to the host's state machine trait.
pub(super) struct Machine {
    table: raftcore_state_machine,
    /// Whether the last call of `freeze` failed. If so, the next snapshot is written by `save`
    /// instead.
    has_freeze_failed: Cell<bool>,
}

// SAFETY: the C header documents that the state machine's callbacks are called on the host's
// threads, one at a time.
unsafe impl Send for Machine {}

impl Machine {
    /// # Safety
    /// `table` is NULL or points to a `raftcore_state_machine`.
    pub(super) unsafe fn new(table: *const raftcore_state_machine) -> Result<Self, Failure> {
        // SAFETY: the caller upholds this function's safety contract.
        let table = unsafe { sized::read(table, "machine", raftcore_state_machine::EMPTY) }?;
        // From here on, dropping `machine` calls the finalizer, also on every error path.
        let machine = Self { table, has_freeze_failed: Cell::new(false) };
        if table.reserved != MAY_BE_HALF_DURABLE {
            sized::reserved(table.reserved)?;
        }
        let makes_copies = table.freeze.is_some() || table.freeze_digest.is_some();
        let has_frozen_functions = table.save_frozen.is_some() && table.free_frozen.is_some();
        let missing = [
            ("machine->apply", table.apply.is_none() && table.apply_many.is_none()),
            ("machine->save", table.save.is_none()),
            ("machine->restore", table.restore.is_none()),
            ("machine->save_frozen or free_frozen", makes_copies && !has_frozen_functions),
            ("machine->persist", table.persisted.is_some() && table.persist.is_none()),
            ("machine->persisted", table.persist.is_some() && table.persisted.is_none()),
            ("machine->on_deadline", table.next_deadline.is_some() && table.on_deadline.is_none()),
        ];
        match missing.into_iter().find(|(_, missing)| *missing) {
            Some((name, _)) => Err(Failure::null(name)),
            None => Ok(machine),
        }
    }

    /// Calls `freeze` or `freeze_digest`, and returns a function that writes the copy.
    fn take_copy(&self, name: &str, freeze: raftcore_freeze_fn) -> io::Result<Option<Frozen>> {
        let Some(freeze) = freeze else { return Ok(None) };
        let mut taken = std::ptr::null_mut();
        let outcome = call_fallible(name, || {
            // SAFETY: the application supplied the callback and its user_data.
            taken = unsafe { freeze(self.table.user_data) };
            RAFTCORE_OK
        });
        // A callback that has failed may still have returned a copy, which must be freed.
        let (save, free) = (self.table.save_frozen, self.table.free_frozen);
        let frozen = (!taken.is_null()).then(|| FrozenState { pointer: taken, save, free });
        outcome?;
        Ok(frozen.map(|frozen| -> Frozen { Box::new(move |out| frozen.save(out)) }))
    }

    /// Applies a batch of commands with a single call of `apply_many`.
    fn apply_batch(
        &self,
        commands: &[raftcore_command],
        results: &mut Vec<Result<Vec<u8>, ApplyError>>,
    ) {
        let Some(apply_many) = self.table.apply_many else { return };
        let empty =
            raftcore_applied { status: RAFTCORE_OK, reserved: 0, data: raftcore_slice::EMPTY };
        let mut applied = vec![empty; commands.len()];
        let stride = size_of::<raftcore_command>();
        let batch = raftcore_commands { items: commands.as_ptr(), count: commands.len(), stride };
        let outcome = call_fallible("apply_many", || {
            // SAFETY: the program supplied the callback and its user_data, and we own the
            // arguments.
            unsafe { apply_many(self.table.user_data, &raw const batch, applied.as_mut_ptr()) };
            RAFTCORE_OK
        });
        if let Err(error) = outcome {
            // Fail the whole batch. To signal that, push an empty result for each command, followed
            // by one extra error. When the host sees the extra error, it discards the results.
            results.extend(commands.iter().map(|_| Ok(Vec::new())));
            results.push(Err(ApplyError::Failed(error.to_string())));
            return;
        }
        for one in applied {
            // SAFETY: the C header requires each result's data to stay valid until the next call of
            // a state machine callback.
            let data = unsafe { slice::array(one.data.data, one.data.len, "applied->data") };
            let result = match data {
                Ok(data) => result_of(one.status, data.to_vec()),
                Err(failure) => Err(ApplyError::Failed(failure.into_text())),
            };
            let has_failed = matches!(result, Err(ApplyError::Failed(_)));
            results.push(result);
            if has_failed {
                return;
            }
        }
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        if let Some(finalizer) = self.table.finalizer {
            // SAFETY: the host has dropped the state machine, and this is the finalizer's only
            // call.
            call_back(|| unsafe { finalizer(self.table.user_data) });
        }
    }
}

/// Converts the status and output of `apply` to the command's result.
fn result_of(status: raftcore_status, answer: Vec<u8>) -> Result<Vec<u8>, ApplyError> {
    match status {
        RAFTCORE_OK => Ok(answer),
        RAFTCORE_ERR_REJECTED => Err(ApplyError::Rejected(answer)),
        _ if answer.is_empty() => Err(ApplyError::Failed(format!("apply returned {status}"))),
        _ => Err(ApplyError::Failed(String::from_utf8_lossy(&answer).into_owned())),
    }
}

/// Calls the C callback `name` with an output that writes to `out`.
///
/// # Safety
/// `function` is a callback that the application supplied, and `user_data` is the pointer that this
/// callback expects.
pub(super) unsafe fn write_with(
    name: &str,
    function: raftcore_save_fn,
    user_data: *mut c_void,
    out: &mut dyn Write,
) -> io::Result<()> {
    let Some(function) = function else { return Ok(()) };
    // SAFETY: the caller upholds this function's safety contract, and `output` stays valid during
    // the callback.
    with_output(out, |output| call_fallible(name, || unsafe { function(user_data, output) }))
}

fn to_command(data: &[u8], at: At) -> raftcore_command {
    let time_us = at.time.as_micros().try_into().unwrap_or(u64::MAX);
    raftcore_command { index: at.index, time_us, data: raftcore_slice::of(data), term: at.term }
}

impl StateMachine for Machine {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        let command = to_command(command, at);
        if self.table.apply_many.is_some() {
            let mut results = Vec::new();
            self.apply_batch(&[command], &mut results);
            return results.pop().unwrap_or_else(|| Ok(Vec::new()));
        }
        let Some(apply) = self.table.apply else { return Ok(Vec::new()) };
        let mut answer = Vec::new();
        let status = with_output(&mut answer, |output| {
            // SAFETY: the program supplied the callback and its user_data, and we own the
            // arguments.
            Ok(call_back(|| unsafe { apply(self.table.user_data, &raw const command, output) }))
        })?;
        result_of(status, answer)
    }

    fn apply_many(
        &mut self,
        commands: &[(&[u8], At)],
        results: &mut Vec<Result<Vec<u8>, ApplyError>>,
    ) {
        if self.table.apply_many.is_some() {
            let commands: Vec<raftcore_command> =
                commands.iter().map(|(command, at)| to_command(command, *at)).collect();
            self.apply_batch(&commands, results);
            return;
        }
        for (command, at) in commands {
            let result = self.apply(command, *at);
            let has_failed = matches!(result, Err(ApplyError::Failed(_)));
            results.push(result);
            if has_failed {
                return;
            }
        }
    }

    fn read(&self, query: &[u8]) -> Vec<u8> {
        run_read(|output| {
            if let Some(read) = self.table.read {
                // SAFETY: the application supplied the callback and its user_data, and any other
                // arguments stay valid during the call.
                unsafe { read(self.table.user_data, raftcore_slice::of(query), output) };
            }
        })
    }

    fn next_deadline(&self) -> Option<Duration> {
        let next_deadline = self.table.next_deadline?;
        // SAFETY: the application supplied the callback and its user_data.
        let time_us = call_back(|| unsafe { next_deadline(self.table.user_data) });
        (time_us != 0).then(|| Duration::from_micros(time_us))
    }

    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let Some(on_deadline) = self.table.on_deadline else { return Ok(()) };
        let at = to_command(&[], at);
        // SAFETY: the application supplied the callback and its user_data, and any other arguments
        // stay valid during the call.
        call_fallible("on_deadline", || unsafe { on_deadline(self.table.user_data, &raw const at) })
    }

    fn machine_version(&self) -> u32 {
        self.table.machine_version.max(1)
    }

    fn on_version(&mut self, version: u32) -> io::Result<()> {
        let Some(on_version) = self.table.on_version else { return Ok(()) };
        // SAFETY: the application supplied the callback and its user_data.
        call_fallible("on_version", || unsafe { on_version(self.table.user_data, version) })
    }

    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        let Some(state_digest) = self.table.state_digest else { return Ok(None) };
        let (mut digest, mut has_none) = (Vec::new(), false);
        with_output(&mut digest, |output| {
            call_fallible("state_digest", || {
                // SAFETY: the application supplied the callback and its user_data, and any other
                // arguments stay valid during the call.
                let status = unsafe { state_digest(self.table.user_data, output) };
                has_none = status == RAFTCORE_ERR_UNAVAILABLE;
                if has_none { RAFTCORE_OK } else { status }
            })
        })?;
        Ok((!has_none).then_some(digest))
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        // SAFETY: the callback and its user_data both come from the application's
        // `raftcore_state_machine`.
        unsafe { write_with("save", self.table.save, self.table.user_data, out) }
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let Some(restore) = self.table.restore else { return Ok(()) };
        with_input(from, |input| {
            // SAFETY: the application supplied the callback and its user_data, and any other
            // arguments stay valid during the call.
            call_fallible("restore", || unsafe { restore(self.table.user_data, input) })
        })
    }

    fn freeze(&self) -> Option<Frozen> {
        let freeze = self.table.freeze.filter(|_| !self.has_freeze_failed.take());
        self.take_copy("freeze", freeze).unwrap_or_else(|error| {
            self.has_freeze_failed.set(true);
            Some(failing_copy(error))
        })
    }

    fn freeze_digest(&self) -> Option<Frozen> {
        let copy = self.take_copy("freeze_digest", self.table.freeze_digest);
        copy.unwrap_or_else(|error| Some(failing_copy(error)))
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let Some(persist) = self.table.persist else { return Ok(false) };
        let mark = raftcore_slice::of(mark);
        // SAFETY: the application supplied the callback and its user_data, and any other arguments
        // stay valid during the call.
        call_fallible("persist", || unsafe { persist(self.table.user_data, mark) }).map(|()| true)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut mark = Vec::new();
        // SAFETY: the callback and its user_data both come from the application's
        // `raftcore_state_machine`.
        unsafe { write_with("persisted", self.table.persisted, self.table.user_data, &mut mark) }?;
        Ok(Some(mark).filter(|mark| !mark.is_empty()))
    }

    fn may_be_durable(&self) -> bool {
        self.table.persist.is_some()
    }

    fn may_be_half_durable(&self) -> bool {
        self.table.reserved == MAY_BE_HALF_DURABLE
    }
}

/// Stands in for a copy that could not be made. The host learns of the error when it writes the
/// copy, so only that snapshot or digest fails.
fn failing_copy(error: io::Error) -> Frozen {
    Box::new(move |_| Err(error))
}

/// A point-in-time copy of the state that `freeze` or `freeze_digest` returned.
struct FrozenState {
    pointer: *mut c_void,
    save: raftcore_save_fn,
    free: raftcore_finalizer_fn,
}

// SAFETY: the header documents that `save_frozen` runs on another thread.
unsafe impl Send for FrozenState {}

impl FrozenState {
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        // SAFETY: the program supplied both the callback and the frozen copy of its state.
        unsafe { write_with("save_frozen", self.save, self.pointer, out) }
    }
}

impl Drop for FrozenState {
    fn drop(&mut self) {
        if let Some(free) = self.free {
            // SAFETY: `drop` runs once, so the frozen copy of the state is freed once.
            call_back(|| unsafe { free(self.pointer) });
        }
    }
}
