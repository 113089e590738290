//! A host and the state of its process: signals, descriptors, forks, the resolver and the home
//! folder. A test that changes such state runs in a process of its own.
#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[allow(dead_code, reason = "the tests in `it` use the rest")]
#[path = "../it/authority.rs"]
mod authority;
mod descriptors;
mod forks;
mod home;
mod names;
mod signals;
mod stacks;
mod stderr;
#[allow(dead_code, reason = "the tests in `it` use the rest")]
#[path = "../it/support.rs"]
mod support;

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
