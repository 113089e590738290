//! Uses strace to interrupt a `raftcore` command at each of its file operations, and then runs the
//! command again.
//!
//! Killing the tool does not simulate a power loss, because the page cache survives. So
//! `check_order` also checks the order of the system calls. With the right order, any disk state
//! after a power loss is one that a kill could also produce. Power loss in a host's data folder is
//! covered by the host's own tests.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use raftcore_host::Host;

use crate::backups::NEW;
use crate::sets::backed_up;
use crate::support::{Site, Text};

const CALLS: [&str; 4] = ["/^mkdir", "write", "fsync", "/^rename"];
const KILL: &str = "error=EIO:signal=KILL";

/// Whether `test` must be skipped because strace is missing or forbidden, as in many containers.
fn is_skipped(test: &str) -> bool {
    if Command::new("strace").arg("true").output().is_ok_and(|it| it.status.success()) {
        return false;
    }
    assert!(std::env::var_os("RAFTCORE_TEST_NO_SKIP").is_none(), "strace does not work");
    // Write to stderr directly, because the test harness would capture `eprintln!`.
    let line = format!("skipped: {test}: strace does not work\n");
    std::io::stderr().write_all(line.as_bytes()).unwrap();
    true
}

/// Runs a command line under strace. Returns its system calls, and whether it succeeded.
fn traced(site: &Site, line: &str, fault: Option<String>) -> (String, bool) {
    let trace = site.folder.join("trace");
    let mut strace = Command::new("strace");
    strace.args(["-y", "-e", &format!("trace={}", CALLS.join(",")), "-o"]).arg(&trace);
    strace.args(fault.map(|fault| format!("--inject={fault}")));
    strace.arg(env!("CARGO_BIN_EXE_raftcore")).args(line.split_whitespace());
    let output = strace.current_dir(&site.folder).stdin(Stdio::null()).output().unwrap();
    (fs::read_to_string(trace).unwrap(), output.status.success())
}

/// Checks that all data is synced before each rename, and at exit.
fn check_order(site: &Site, calls: &str) {
    let top = site.folder.canonicalize().unwrap();
    let (mut unsynced, mut names) = (BTreeSet::<PathBuf>::new(), BTreeSet::<PathBuf>::new());
    let is_done =
        |line: &&str| line.rsplit_once(" = ").is_some_and(|it| it.1.parse::<u64>().is_ok());
    for line in calls.lines().filter(is_done) {
        let file = || PathBuf::from(line.split(['<', '>']).nth(1).unwrap());
        let named = |place| top.join(line.split('"').nth(place).unwrap());
        let folder_of = |path: PathBuf| path.parent().unwrap().to_owned();
        if line.starts_with("write") {
            unsynced.extend([file(), folder_of(file())]);
        } else if line.starts_with("fsync") {
            unsynced.remove(&file());
            names.remove(&file());
        } else if line.starts_with("mkdir") && !line.contains(".partial") {
            names.insert(folder_of(named(1)));
        } else if line.starts_with("rename") {
            let is_durable = !unsynced.iter().any(|path| path.starts_with(named(1)));
            assert!(is_durable && names.is_empty(), "{line} comes too early in\n{calls}");
            names.insert(folder_of(named(3)));
        }
    }
    assert!(
        names.is_empty(),
        "the directory entries of {names:?} were not synced by these system calls:\n{calls}"
    );
}

/// Runs the command `line` repeatedly, and interrupts it at a different system call each time.
/// Every attempt starts with the original contents of the folder `out`. After an interruption, the
/// callback `look` inspects the files left behind, and returns whether a retry of the command must
/// succeed. The callback `check` verifies the final files in `out`.
fn interrupt(site: &Site, line: &str, look: impl Fn() -> bool, check: impl Fn()) {
    let out = site.folder.join("out");
    let before = out.exists().then(|| site.files("out"));
    let mut interruptions = 0;
    for (call, fault) in
        CALLS.map(|call| (call, KILL)).into_iter().chain([("/^rename", "error=EIO")])
    {
        for count in 1.. {
            let _ = fs::remove_dir_all(&out);
            if let Some(files) = &before {
                fs::create_dir(&out).unwrap();
                files.iter().for_each(|(name, bytes)| fs::write(out.join(name), bytes).unwrap());
            }
            let fault = format!("{call}:{fault}:when={count}");
            println!("{line}: {fault}");
            let (first, has_succeeded) = traced(site, line, Some(fault));
            if !first.contains("INJECTED") && !first.contains("SIGKILL") {
                assert!(has_succeeded, "{first}");
                check_order(site, &first);
                break;
            }
            interruptions += 1;
            let must_succeed = look();
            let (second, has_succeeded) = traced(site, line, None);
            assert_eq!(has_succeeded, must_succeed, "{first}{second}");
            check_order(site, &(first + &second));
            assert_eq!([&site.folder, &out].map(|it| leftovers(it)).concat(), [] as [PathBuf; 0]);
            check();
        }
    }
    assert!(interruptions >= 5, "{interruptions}");
}

fn leftovers(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.extension().is_some_and(|it| it == "partial")).collect()
}

#[test]
fn restore_check_never_accepts_an_incomplete_folder_from_an_interrupted_backup() {
    if is_skipped("interrupted_backup") {
        return;
    }
    let mut site = backed_up();
    site.stop(1);
    let whole = |folder: &str| {
        let ran = site.run(&format!("restore --check --json --from {folder}"));
        assert!(ran.code != 0 || ran.each("group") == [1, 2, 3]);
        ran.code == 0
    };
    let look = || {
        leftovers(&site.folder).iter().for_each(|it| _ = whole(it.to_str().unwrap()));
        !site.folder.join("out").exists()
    };
    interrupt(&site, "backup 1 --last-snapshot --to-folder out", look, || assert!(whole("out")));
}

#[test]
fn host_creates_no_empty_groups_after_a_restore_into_its_folder_was_killed() {
    if is_skipped("killed_restore") {
        return;
    }
    let mut site = backed_up();
    site.write(1, 1, &"large ".repeat(50_000));
    site.until("backup 1 --to-folder large");
    site.stop(1);
    let line = format!("restore new --from large {NEW} --yes");
    // Kill the tool at its eighth read of the backup file. The earlier reads fetch only the first
    // block with the group's members, the file's final checksum, and its header.
    let mut strace = Command::new("strace");
    strace.args(["-o", "trace", "-P", "large/group-1.backup"]);
    strace.arg(format!("--inject=read:{KILL}:when=8"));
    strace.arg(env!("CARGO_BIN_EXE_raftcore")).args(line.split_whitespace());
    assert!(!strace.current_dir(&site.folder).output().unwrap().status.success());
    let host = Host::open(site.folder.join("new"), &site.options(1)).unwrap();
    for group in 1..=3 {
        let refusal = host.group(group, Box::new(Text::default())).map(drop).unwrap_err();
        assert!(refusal.reason.contains("restore"), "{refusal}");
    }
    host.try_close().unwrap();
    site.expect(0, &line);
}

#[test]
fn interrupted_certs_commands_complete_when_repeated() {
    if is_skipped("interrupted_certs_commands") {
        return;
    }
    let site = Site::new(0);
    let authorities = || {
        let shown = site.expect(0, "certs show out --json").json();
        let all = shown["certificates"].as_array().unwrap().iter();
        all.map(|it| it["authority"].as_str().unwrap()).collect::<Vec<_>>().join(" ")
    };
    // This must hold after any interruption. If `authority.pem` exists, the host certificates exist
    // too. Each of them is signed by a CA that the folder lists as trusted.
    let look = || {
        if site.folder.join("out/authority.pem").exists() {
            assert!(
                !authorities().contains("unknown") && site.folder.join("out/host-2.pem").exists()
            );
        }
        true
    };
    for (line, expected) in [
        ("init out 1=db1 2=db2,::1", "current current current"),
        ("renew out", "current current current"),
        ("authority begin out", "old new old old"),
        ("authority switch out", "old new new new"),
        ("authority finish out --yes", "current current current"),
        ("add out 3=db3 4=db4", "current current current current current"),
    ] {
        interrupt(&site, &format!("certs {line}"), look, || assert_eq!(authorities(), expected));
    }
    // `certs renew` also verifies that each host's key matches its certificate.
    site.expect(0, "certs renew out");
    site.expect(1, "certs add out 3=other");
    site.expect(1, "certs add out 3=db3 --days 7");
}
