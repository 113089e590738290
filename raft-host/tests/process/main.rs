//! Tests of how a host interacts with process-wide state: signals, file descriptors, forks, the DNS
//! resolver and the home directory. A test that changes such state runs in its own process.
#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[allow(dead_code, reason = "only the `it` test binary uses the whole module")]
#[path = "../it/authority.rs"]
mod authority;
mod closed_streams;
mod descriptors;
mod forks;
mod home;
mod names;
mod signals;
mod stacks;
mod stderr;
#[allow(dead_code, reason = "only the `it` test binary uses the whole module")]
#[path = "../it/support.rs"]
mod support;
mod threads;

use std::process::Command;

/// Re-executes this test binary for the calling test alone, and runs `test` in that process.
fn in_own_process(test: impl FnOnce()) {
    const MARK: &str = "RAFTCORE_TEST_HAS_OWN_PROCESS";
    if std::env::var_os(MARK).is_some() {
        return test();
    }
    let name = std::thread::current().name().unwrap().to_owned();
    let mut command = Command::new(std::env::current_exe().unwrap());
    let output = command.args([&name, "--exact"]).env(MARK, "1").output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success() && text.contains("1 passed"), "{}\n{text}", output.status);
}
