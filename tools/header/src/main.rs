//! `make header`: writes the headers in `include`, and the lists of their functions and structs.

use std::path::Path;
use std::process::ExitCode;

use raftcore_header::{CORE, EXPORTS, HOST, LAYOUTS, exports, generate, layouts};

fn write_all(root: &Path) -> Result<(), String> {
    let write = |path: &Path, text: String| {
        std::fs::write(path, text).map_err(|error| format!("{}: {error}", path.display()))
    };
    for header in [CORE, HOST] {
        write(&root.join("include").join(header.file), generate(root, header)?)?;
    }
    write(&root.join(LAYOUTS), layouts(root)?)?;
    write(&root.join(EXPORTS), exports(root)?)
}

fn main() -> ExitCode {
    match write_all(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("header: {error}");
            ExitCode::FAILURE
        }
    }
}
