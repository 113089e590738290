//! Skips a test if an external tool that it needs is missing or not permitted to run, as is common
//! in containers.

use std::io::Write as _;
use std::process::Command;

/// Runs `command` to check that a required tool works. If the command fails, prints to standard
/// error that `test` is skipped, and returns true.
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
    // Write to standard error directly, because the test harness would capture `eprintln!`. A
    // single write keeps the line from being interleaved with other output.
    std::io::stderr().write_all(format!("skipped: {test}: {reason}\n").as_bytes()).unwrap();
    true
}
