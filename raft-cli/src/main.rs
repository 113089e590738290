//! The tool `raftcore`.

fn main() -> std::process::ExitCode {
    raftcore_cli::run(std::env::args_os().collect()).into()
}
