//! The commands that the tool advises, written so that a shell runs them as they are.

use std::path::Path;

/// Quotes a word for the shell.
pub(crate) fn quoted(word: &str) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "/._-:@+=,".contains(it);
    if word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

pub(crate) fn path(path: &Path) -> String {
    quoted(&path.to_string_lossy())
}

/// A member's address, or a placeholder if the group does not know it.
fn address(stored: &str) -> String {
    quoted(if stored.is_empty() { "ADDRESS" } else { stored })
}

/// The option `--group` with a space before it, or nothing for no groups.
pub(crate) fn groups(groups: &[u64]) -> String {
    let ids: Vec<String> = groups.iter().map(u64::to_string).collect();
    if ids.is_empty() { String::new() } else { format!(" --group {}", ids.join(",")) }
}

/// The command that adds a host. `groups` is the result of [`groups`].
pub(crate) fn add(
    folder: &Path,
    (host, at): (u64, &str),
    is_learner: bool,
    groups: &str,
) -> String {
    let role = if is_learner { "--learner" } else { "--wait" };
    format!("raftcore members add {} {host} {}{groups} {role}", path(folder), address(at))
}
