//! The command `raftcore-log`, which lists and verifies the contents of a log's data folder. No
//! other process may have the folder open.

use std::process::ExitCode;

const USAGE: &str = "usage: raftcore-log list|check FOLDER
       raftcore-log --help|--version
";

const HELP: &str = "
Lists and verifies a folder with raftcore's durable log, without changing it. No program may have
the folder open: stop the service first.

list   verifies every checksum of the log and prints a line for each group
check  does the same, and verifies the snapshots, too

The columns:
  group      the group's id
  term       the group's current term
  commit     the commit index
  first      the first index in the log; last + 1 if the log is empty
  last       the last index in the log
  bytes      the size of the entries on disk
  snapshot   the index of the stored snapshot; 0 if there is none
  its bytes  the size of the snapshot

A write that a crash left incomplete is reported. It was never confirmed, and the next start of the
service discards it.

Exit codes: 0 success; 1 the folder is damaged, incomplete or in use: standard error names the
file, the offset and the group, as far as they are known; 2 wrong arguments.
";

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let words: Vec<_> = arguments.iter().map(|word| word.to_str()).collect();
    let reads_snapshots = match words[..] {
        [Some("--help" | "-h" | "help")] => {
            print!("{USAGE}{HELP}");
            return ExitCode::SUCCESS;
        }
        [Some("--version" | "-V")] => {
            println!("raftcore-log {}", env!("CARGO_PKG_VERSION"));
            return ExitCode::SUCCESS;
        }
        [Some("list"), _] => false,
        [Some("check"), _] => true,
        _ => {
            eprint!("{USAGE}");
            return ExitCode::from(2);
        }
    };
    match raftcore_log::inspect(&arguments[1], reads_snapshots) {
        Ok(report) => {
            print!("{report}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("raftcore-log: {error}");
            ExitCode::FAILURE
        }
    }
}
