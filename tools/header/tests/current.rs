//! Checks that the committed headers and struct layouts match the sources.

use std::fs;
use std::path::Path;

#[test]
fn committed_headers_match_the_sources() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    for header in [raftcore_header::CORE, raftcore_header::HOST] {
        let fresh = raftcore_header::generate(&root, header).unwrap();
        let committed = fs::read_to_string(root.join("include").join(header.file)).unwrap();
        let differing = fresh.lines().zip(committed.lines()).position(|(new, old)| new != old);
        if fresh != committed {
            let line = differing.map_or(0, |at| at + 1);
            panic!(
                "{} is out of date (first difference at line {line}): run `make header`",
                header.file
            );
        }
    }
}

#[test]
fn committed_struct_layouts_match_the_headers() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let committed = fs::read_to_string(root.join(raftcore_header::LAYOUTS)).unwrap();
    let is_current = raftcore_header::layouts(&root).unwrap() == committed;
    assert!(is_current, "{} is stale: run `make header`", raftcore_header::LAYOUTS);
}
