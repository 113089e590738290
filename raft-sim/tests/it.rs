//! Runs the scenario files (commands with expected outputs) of this project and of etcd's raft. The
//! variable `RAFTCORE_ETCD_SCENARIOS` gives the folder of etcd's files.

use std::io::Write as _;
use std::path::Path;

use raft_sim::scenario::Folder;

/// Runs the scenario files in a folder. A relative path is resolved from the repository root, as it
/// is with `make`.
fn check(folder: impl AsRef<Path>) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(folder);
    let files = Folder::open(&folder).unwrap_or_else(|why| panic!("{}: {why}", folder.display()));
    let report = files.play();
    assert_eq!(report.failed, 0, "{}{}", report.text, report.summary());
}

#[test]
fn the_scenarios_of_etcd_pass() {
    let Some(folder) = std::env::var_os("RAFTCORE_ETCD_SCENARIOS") else {
        // Write to stderr directly, because the test harness would capture `eprintln!`.
        let line = "skipped: the_scenarios_of_etcd_pass: RAFTCORE_ETCD_SCENARIOS is not set";
        return writeln!(std::io::stderr(), "{line}").unwrap();
    };
    assert!(!folder.is_empty(), "RAFTCORE_ETCD_SCENARIOS is empty");
    check(folder);
}

#[test]
fn our_own_scenarios_pass() {
    check("raft-sim/tests/scenarios");
}
