//! Runs scenario files: `conformance [FOLDER or FILE]`.
//!
//! Given a file, the tool runs only that file. Given a folder, it runs the scenarios in that folder
//! and then this project's own scenarios. Without an argument, it takes the folder from
//! `RAFTCORE_CONFORMANCE_DIR` or, if that is unset, from `RAFTCORE_ETCD_SCENARIOS` (etcd's
//! scenarios). With `REWRITE=1`, the actual outputs replace the expected outputs in this project's
//! own scenario files; other files are never changed.

use std::env;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use raft_sim::scenario::{Folder, Report};

fn main() -> ExitCode {
    let variables = ["RAFTCORE_CONFORMANCE_DIR", "RAFTCORE_ETCD_SCENARIOS"];
    let named = env::args_os().nth(1).or_else(|| variables.into_iter().find_map(env::var_os));
    let own = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scenarios");
    let paths = match named.map(PathBuf::from) {
        Some(file) if file.is_file() => vec![file],
        Some(missing) if !missing.exists() => {
            eprintln!(
                "{missing:?} does not exist: correct the argument or RAFTCORE_ETCD_SCENARIOS"
            );
            return ExitCode::FAILURE;
        }
        Some(folder) => vec![folder, own.clone()],
        None => {
            eprintln!("skipped: etcd's scenarios: RAFTCORE_ETCD_SCENARIOS is not set");
            vec![own.clone()]
        }
    };
    let mut report = Report::default();
    for path in paths {
        let rewrite = env::var_os("REWRITE").is_some_and(|value| value == "1");
        report.add(&play(&path, rewrite && is_inside(&path, &own)));
    }
    print!("{}", report.text);
    println!("{}", report.summary());
    if report.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Runs a folder or file. If it cannot be read or has no scenario, this counts as a failure.
fn play(path: &Path, rewrite: bool) -> Report {
    match Folder::open(path) {
        Ok(folder) => folder.rewriting(rewrite).play(),
        Err(error) => {
            Report { failed: 1, text: format!("{}: {error}\n", path.display()), passed: 0 }
        }
    }
}

fn is_inside(path: &Path, folder: &Path) -> bool {
    match (path.canonicalize(), folder.canonicalize()) {
        (Ok(path), Ok(folder)) => path.starts_with(folder),
        _ => false,
    }
}
