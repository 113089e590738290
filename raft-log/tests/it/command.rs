//! Tests of the command `raftcore-log`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::command_line;

/// Runs the command, and returns its output and exit code.
fn run(arguments: &[&str]) -> (String, i32) {
    let line = command_line(env!("CARGO_BIN_EXE_raftcore-log"));
    let output = Command::new(&line[0]).args(&line[1..]).args(arguments).output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    (String::from_utf8(text).unwrap(), output.status.code().unwrap())
}

/// A copy of the fixture folder, which the test may change.
fn copy(name: &str) -> PathBuf {
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/format-1");
    let copy = std::env::temp_dir().join(format!("raftcore-log-{name}-{}", std::process::id()));
    let _ = fs::remove_dir_all(&copy);
    fs::create_dir(&copy).unwrap();
    for file in fs::read_dir(stored).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), copy.join(file.file_name())).unwrap();
    }
    copy
}

#[test]
fn list_prints_the_groups_and_changes_nothing() {
    let folder = copy("list");
    let files = || fs::read_dir(&folder).unwrap().count();
    let before = files();
    let (text, code) = run(&["list", folder.to_str().unwrap()]);
    let expected = "
               group  term  commit  first  last  bytes  snapshot  its bytes
                   1     1       1      2     4   1112         2          5
18446744073709551615     0       0    100   119   8133        99       2000
";
    assert!(text.ends_with(expected) && text.contains(": 2 groups, 2 log files\n"), "{text}");
    assert_eq!((code, files()), (0, before));
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn check_reports_the_location_of_snapshot_damage() {
    let folder = copy("check");
    let path = folder.to_str().unwrap();
    assert_eq!(run(&["check", path]).1, 0);
    let snapshot = folder.join("0000000002.snapshot");
    let mut bytes = fs::read(&snapshot).unwrap();
    bytes[700] ^= 1;
    fs::write(snapshot, bytes).unwrap();
    assert_eq!(run(&["list", path]).1, 0);
    let (text, code) = run(&["check", path]);
    let expected =
        "stored data is damaged, file 0000000002.snapshot, offset 512, group 18446744073709551615";
    assert_eq!((text.contains(expected), code), (true, 1), "{text}");
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn wrong_arguments_print_the_usage() {
    for arguments in [&[][..], &["list"], &["repair", "folder"]] {
        let (text, code) = run(arguments);
        assert_eq!((text.starts_with("usage: raftcore-log list|check FOLDER"), code), (true, 2));
    }
}

#[test]
fn help_explains_every_column() {
    let (help, code) = run(&["--help"]);
    assert_eq!(code, 0);
    let folder = copy("help");
    let (text, _) = run(&["list", folder.to_str().unwrap()]);
    for column in text.lines().nth(1).unwrap().split("  ").map(str::trim) {
        assert!(help.contains(&format!("\n  {column} ")), "{column}");
    }
    fs::remove_dir_all(folder).unwrap();
}
