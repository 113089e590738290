//! The commands that the tool advises, written so that a shell runs them as they are.

use std::path::{MAIN_SEPARATOR, Path};

/// Quotes a word for the shell.
fn quoted(word: &str) -> String {
    // Quoting fails only for a NUL that is not allowed.
    shlex::Quoter::new().allow_nul(true).quote(word).unwrap_or_default().into_owned()
}

/// Windows accepts slashes too, and its shells would not undo the escaping of backslashes.
pub(crate) fn path(path: &Path) -> String {
    quoted(&path.to_string_lossy().replace(MAIN_SEPARATOR, "/"))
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

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_a_quoted_path_as_one_unchanged_word() {
        for word in ["/var/lib/queue", "", "my data", "Bob's $HOME", "~", "a\\b", "[::1]:7", "ä*"]
        {
            let script = format!("printf '<%s>' {}", path(Path::new(word)));
            let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("<{word}>"));
        }
    }
}
