//! Tests of replicated commands that crash the host's process. These tests run the host in a child
//! process.

use std::env;
use std::io::{self, Read, Write};
use std::process::{Command, Stdio};

use raftcore_host::{ApplyError, At, Host, Options, StateMachine};

use crate::support::Site;

const CRASHED: i32 = 9;

/// A stateless state machine that exits the process when it applies the given command.
/// The command "slow" takes longer than a host applies commands one by one after a crash.
struct Fatal(String);

impl StateMachine for Fatal {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        if command == self.0.as_bytes() {
            std::process::exit(CRASHED);
        }
        if command == b"slow" {
            std::thread::sleep(std::time::Duration::from_millis(2100));
        }
        Ok(Vec::new())
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

/// The body of the child process that [`run`] starts. It runs a host, and exits without closing the
/// host.
#[test]
fn host_process() {
    let Ok(fatal) = env::var("RAFTCORE_TEST_FATAL") else { return };
    let mut options = Options::new(1, [(1, "127.0.0.1:0")]);
    (options.log.segment_bytes, options.log.reserve_bytes) = (1 << 20, 1 << 20);
    options.election_timeout = std::time::Duration::from_millis(100);
    options.timeout = crate::support::TIMEOUT;
    let host = Host::open("1", &options).unwrap();
    let groups = [1, 2].map(|id| host.group(id, Box::new(Fatal(fatal.clone()))).unwrap());
    groups.iter().for_each(|group| _ = group.barrier().unwrap());
    for batch in env::var("RAFTCORE_TEST_COMMANDS").unwrap().split_terminator(';') {
        // Propose from inside a callback of the host, because the host processes no proposals while
        // the callback runs. The host then receives all commands of the batch together, and puts
        // them into one log entry.
        let (group, batch, (sender, pending)) =
            (groups[1].clone(), batch.to_owned(), std::sync::mpsc::channel());
        groups[1].barrier_with(Box::new(move |_| {
            batch.split(' ').for_each(|it| sender.send(group.propose_async(it)).unwrap());
        }));
        pending.into_iter().for_each(|pending| drop(pending.wait()));
    }
    std::process::exit(0);
}

/// Runs host 1 in a child process that crashes when it applies the command `fatal`, and returns
/// whether it crashed. `commands` are proposed to group 2: ";" separates log entries, and a space
/// separates the commands of one entry.
fn run(site: &Site, fatal: &str, commands: &str) -> bool {
    let mut child = Command::new(env::current_exe().unwrap());
    child.args(["--exact", "crashes::host_process", "--nocapture"]).current_dir(&site.folder);
    child.env("RAFTCORE_TEST_FATAL", fatal).env("RAFTCORE_TEST_COMMANDS", commands);
    let code = child.stdout(Stdio::null()).status().unwrap().code();
    assert!([Some(0), Some(CRASHED)].contains(&code), "{code:?}");
    code == Some(CRASHED)
}

#[test]
fn tool_shows_and_skips_a_batched_command_that_crashes_the_host() {
    let mut site = Site::new(2);
    assert!(run(&site, "poison", "a;b poison c"));
    site.expect(1, "log show 1").says("after two more starts");
    assert!(run(&site, "poison", "") && run(&site, "poison", ""));
    site.expect(0, "status 1").says("Group 2 fails at command 3");
    assert_eq!(site.expect(0, "log show 1 --raw").bytes, b"poison");
    site.expect(1, "log skip 1 2 --yes");
    site.expect(5, "log skip 1 3").says("the process has ended 2 times");
    (0..2).for_each(|_| site.expect(0, "log skip 1 3 --yes").says("Group 2 skips command 3"));
    site.expect(0, "log show 1").says("will be skipped when the host starts again.");
    assert!(!run(&site, "poison", "d"));
    site.start(1);
    assert_eq!(site.read(1, 2), "abcd");
    site.stop(1);
    assert!(!site.files("1").contains_key(raftcore_log::REPLAY_FILE));
}

#[test]
fn an_entry_cannot_be_skipped_if_the_host_crashes_at_varying_entries() {
    let mut site = Site::new(2);
    assert!(!run(&site, "none", "a b c"));
    for innocent in ["b", "a", "b"] {
        assert!(run(&site, innocent, ""));
        site.expect(1, "log show 1").says("has crashed once");
        site.expect(1, "log skip 1 2 --yes");
    }
    assert!(run(&site, "b", "") && !run(&site, "none", ""));
    site.expect(1, "log skip 1 2 --yes");
    site.start(1);
    assert_eq!(site.read(1, 2), "abc");
}

#[test]
fn the_first_crash_in_a_long_log_does_not_identify_the_fatal_entry() {
    let site = Site::new(2);
    let commands = format!("slow a;poison;{}", "b;".repeat(20));
    assert!(!run(&site, "none", &commands));
    assert!(run(&site, "poison", "") && run(&site, "poison", ""));
    site.expect(1, "log show 1").says("has crashed once during command 3");
    assert!(run(&site, "poison", ""));
    assert_eq!(site.expect(0, "log show 1 --raw").bytes, b"poison");
}
