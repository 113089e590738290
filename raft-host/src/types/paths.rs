//! Resolves paths from configuration files, where no shell expands `~`. The `raftcore` CLI resolves
//! its arguments in the same way.

use std::fs;
use std::path::{Component, Path, PathBuf};

use crate::types::error::Error;

/// Resolves the path of a host's data folder, expanding a leading `~` to the home directory.
/// Earlier releases did not expand it, and stored the data in a directory literally named `~`. If
/// the host's data is in such a directory, the path is not expanded.
pub fn folder(path: &Path) -> Result<PathBuf, Error> {
    if path.as_os_str().is_empty() {
        return Err(Error::misuse("the path of the host's folder is empty: name a folder"));
    }
    expand_home(path, has_log)
}

/// Expands a leading `~` in a path. For the path of a host's data folder, use [`folder`].
pub fn other(path: &Path) -> Result<PathBuf, Error> {
    expand_home(path, Path::exists)
}

/// Resolves a file's path to an absolute one, which survives a change of the working directory.
pub(crate) fn file(path: &Path) -> Result<PathBuf, Error> {
    let path = other(path)?;
    Ok(std::path::absolute(&path).unwrap_or(path))
}

/// Whether a host has used this data folder: it contains the log's identity file or a log segment.
pub(crate) fn has_log(path: &Path) -> bool {
    let mut entries = fs::read_dir(path).into_iter().flatten().flatten();
    entries.any(|entry| {
        let name = entry.file_name();
        let segment = name.to_str().and_then(|name| name.strip_suffix(".log"));
        name == "raftcore-log"
            || segment.is_some_and(|number| number.len() >= 10 && number.parse::<u64>().is_ok())
    })
}

fn expand_home(path: &Path, is_in_use: fn(&Path) -> bool) -> Result<PathBuf, Error> {
    let mut components = path.components();
    let first = match components.next() {
        Some(Component::Normal(first)) if first.as_encoded_bytes().starts_with(b"~") => first,
        _ => return Ok(path.to_owned()),
    };
    if is_in_use(path) {
        return Ok(path.to_owned());
    }
    let refuse = |cause: &str| {
        let path = path.display();
        Error::misuse(format!(
            "{path}: {cause}: give the full path, or ./{path} if you mean that literal name"
        ))
    };
    if first != "~" {
        return Err(refuse("only ~ and ~/ stand for a home folder, ~user does not"));
    }
    let home = std::env::home_dir().filter(|home| home.is_absolute());
    let home = home.ok_or_else(|| refuse("the home folder is not known"))?;
    Ok(home.join(components.as_path()))
}
