//! `Group.upgrade`, which first runs the state machine's trial of the upgrade if it has one.

use std::sync::{Arc, Mutex};

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use raftcore_host::{Callback, Group, binding};

use super::calls::Caller;
use super::guards::lock;
use super::mailbox::Returned;
use super::shared::Shared;
use crate::common::fork::ForkSafe;

enum Upgraded {
    To(u32),
    /// The result of the read, which is an exception.
    TrialFailed(ForkSafe<PyResult<Vec<u8>>>),
}

pub(super) fn upgrade(py: Python<'_>, group: Group, caller: &Caller) -> Returned {
    caller.check_process()?;
    let shared = Arc::clone(&caller.shared);
    let trial =
        shared.object(py).map(|machine| machine.call_method0(py, "_raftcore_upgrade_trial"));
    let trial = trial.transpose()?.filter(|trial| !trial.is_none(py)).map(ForkSafe::new);
    let start = |callback| match trial {
        Some(trial) => try_first(&group, shared, trial, callback),
        None => propose(&group, callback),
    };
    caller.call(py, start, |py, answer| match answer? {
        Upgraded::To(version) => version.into_py_any(py),
        Upgraded::TrialFailed(result) => result.into_inner(py).map(|_| py.None()),
    })
}

fn propose(group: &Group, callback: Callback<Upgraded>) {
    group.upgrade_with(Box::new(move |answer| callback(answer.map(Upgraded::To))));
}

/// Runs the trial as a read, and then proposes the upgrade. Once the trial has begun, the read's
/// timeout is ignored. Otherwise a migration that takes longer could never be proposed.
fn try_first(
    group: &Group,
    shared: Arc<Shared>,
    trial: ForkSafe<Py<PyAny>>,
    callback: Callback<Upgraded>,
) {
    // Whichever comes first takes the callback: the start of the trial, or the failure of the read.
    let for_trial = Arc::new(Mutex::new(Some(callback)));
    let for_failure = Arc::clone(&for_trial);
    let handle = group.clone();
    let run = move || {
        let Some(callback) = lock(&for_trial).take() else { return };
        let result = shared.read(&trial);
        if result.is_ok() {
            propose(&handle, callback);
        } else {
            callback(Ok(Upgraded::TrialFailed(result)));
        }
    };
    let on_answer = move |answer| {
        let callback = lock(&for_failure).take();
        if let (Err(error), Some(callback)) = (answer, callback) {
            callback(Err(error));
        }
    };
    binding::try_upgrade(group, Box::new(run), Box::new(on_answer));
}
