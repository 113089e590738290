//! Skips a test whose tool is missing, or is forbidden as in many containers.

use std::io::Write as _;
use std::process::Command;

/// Whether the test must be skipped because this command fails. Reports a skip on standard error.
///
/// # Panics
/// Panics instead of skipping if `RAFTCORE_TEST_NO_SKIP` is set.
pub(crate) fn skips_without(test: &str, command: &[&str]) -> bool {
    let error = match Command::new(command[0]).args(&command[1..]).output() {
        Ok(output) if output.status.success() => return false,
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().replace('\n', "; "),
        Err(error) => error.to_string(),
    };
    let reason = format!("`{}` fails: {error}", command.join(" "));
    assert!(std::env::var_os("RAFTCORE_TEST_NO_SKIP").is_none(), "{reason}");
    // The test harness would capture `eprintln!`. One write keeps the line whole.
    std::io::stderr().write_all(format!("skipped: {test}: {reason}\n").as_bytes()).unwrap();
    true
}
