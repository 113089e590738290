//! Runs scenario files: `conformance [FOLDER or FILE]`.
//!
//! Given a file, the tool runs only that file. Otherwise it runs the scenarios of etcd's raft, or
//! those in the given folder, and then this project's own. `RAFTCORE_CONFORMANCE_DIR` can replace
//! the argument. With `REWRITE=1`, the actual outputs replace the expected outputs in this
//! project's own scenario files; other files are never changed.

use std::env;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use raft_sim::scenario::{Folder, Report};

const CRATE: &str = env!("CARGO_MANIFEST_DIR");
const ETCD_MODULE: &str = "go.etcd.io/raft/v3";
/// The folders of that module with scenarios, and the least number of files in each.
const ETCD_FOLDERS: [(&str, usize); 3] =
    [("testdata", 28), ("quorum/testdata", 4), ("confchange/testdata", 9)];

fn main() -> ExitCode {
    let named = env::args_os().nth(1).or_else(|| env::var_os("RAFTCORE_CONFORMANCE_DIR"));
    let own = Path::new(CRATE).join("tests/scenarios");
    let rewrite = env::var_os("REWRITE").is_some_and(|value| value == "1");
    let mut report = Report::default();
    let mut add = |path: &Path, least| {
        report.add(&play(path, least, rewrite && is_inside(path, &own)));
    };
    match named.map(PathBuf::from) {
        Some(file) if file.is_file() => add(&file, 1),
        Some(folder) => {
            add(&folder, 1);
            add(&own, 1);
        }
        None => {
            let module = match etcd_module() {
                Ok(module) => module,
                Err(problem) => {
                    eprintln!("etcd's scenarios need the Go module {ETCD_MODULE}: {problem}");
                    return ExitCode::FAILURE;
                }
            };
            for (folder, least) in ETCD_FOLDERS {
                add(&module.join(folder), least);
            }
            add(&own, 1);
        }
    }
    print!("{}", report.text);
    println!("{}", report.summary());
    if report.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Returns the folder of etcd's raft, in the version that our Go module requires. Go downloads it
/// if necessary, and checks it against `go.sum`.
fn etcd_module() -> Result<PathBuf, String> {
    let go = |arguments: &[&str]| {
        let mut go = Command::new("go");
        go.args(arguments).arg(ETCD_MODULE).current_dir(Path::new(CRATE).join("../bindings/go"));
        match go.stderr(Stdio::inherit()).output() {
            Ok(output) if output.status.success() => Ok(output.stdout),
            Ok(output) => Err(format!("`go {}` failed: {}", arguments.join(" "), output.status)),
            Err(error) => Err(format!("cannot run `go`: {error}")),
        }
    };
    go(&["mod", "download"])?;
    let folder = go(&["list", "-m", "-f", "{{.Dir}}"])?;
    Ok(String::from_utf8_lossy(&folder).trim_end().into())
}

/// Runs a folder or file. If it cannot be read or has fewer than `least` scenarios, this counts as
/// a failure.
fn play(path: &Path, least: usize, rewrite: bool) -> Report {
    let problem = match Folder::open(path).map(|folder| folder.rewriting(rewrite).play()) {
        Ok(report) if report.passed + report.failed >= least => return report,
        Ok(report) => format!("{} scenarios, expected {least}", report.passed + report.failed),
        Err(error) => error.to_string(),
    };
    Report { failed: 1, text: format!("{}: {problem}\n", path.display()), passed: 0 }
}

fn is_inside(path: &Path, folder: &Path) -> bool {
    match (path.canonicalize(), folder.canonicalize()) {
        (Ok(path), Ok(folder)) => path.starts_with(folder),
        _ => false,
    }
}
