//! Runs this project's scenario files (commands with expected outputs). Those of etcd's raft need
//! Go, so only `make conformance` runs them.

use std::path::Path;

use raft_sim::scenario::Folder;

#[test]
fn our_own_scenarios_pass() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scenarios");
    let report = Folder::open(&folder).unwrap().play();
    assert_eq!(report.failed, 0, "{}{}", report.text, report.summary());
}
