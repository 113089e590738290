//! Checks whether a path is a data folder, and whether a host is using it.

use std::path::Path;

use crate::failure::{Code, Failure, Result};

/// The file whose presence identifies a folder as a raftcore log.
pub(crate) const IDENTITY_FILE: &str = "raftcore-log";

pub(crate) fn check_unused(folder: &Path) -> Result<()> {
    if is_in_use(folder)? {
        return Err(unreachable(folder, "the host is running: stop it for this command"));
    }
    Ok(())
}

pub(crate) fn unreachable(folder: &Path, cause: &str) -> Failure {
    Failure { code: Code::Unreachable, ..Failure::at(folder, cause) }
}

pub(crate) fn is_in_use(folder: &Path) -> Result<bool> {
    raftcore_log::is_in_use(folder).map_err(|error| unreachable(folder, &error.to_string()))
}

/// Fails if the folder contains neither `IDENTITY_FILE` nor a numbered log file. A folder with only
/// log files passes, so that a later step reports it as damaged rather than unused.
pub(crate) fn check_folder(folder: &Path) -> Result<()> {
    let entries = folder.read_dir().map_err(|error| unreachable(folder, &error.to_string()))?;
    let is_of_log = |path: &Path| {
        let is_numbered =
            path.file_stem().and_then(|it| it.to_str()?.parse::<u64>().ok()).is_some();
        path.ends_with(IDENTITY_FILE)
            || is_numbered && path.extension().is_some_and(|it| it == "log")
    };
    if entries.flatten().any(|entry| is_of_log(&entry.path())) {
        return Ok(());
    }
    Err(unreachable(folder, "no host has used this folder: pass the folder that the program opens"))
}
