//! Checks the layering of the crate's source folders. A file may import only from its own folder
//! and from lower layers. No two files may import each other, directly or indirectly.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

const LAYERS: [&str; 5] = ["abi", "values", "storage", "node", "host"];

/// The `layer::file` names that a source file mentions after `crate::`.
fn imports(source: &str, files: &BTreeSet<String>) -> BTreeSet<String> {
    // One statement can name several files, as in `use crate::abi::{guard, sized}`.
    let mut found = BTreeSet::new();
    for part in source.split("crate::").skip(1) {
        let Some((layer, rest)) = part.split_once("::") else { continue };
        let names = match rest.strip_prefix('{') {
            Some(list) => list.split('}').next().unwrap_or_default(),
            None => {
                rest.split(|c: char| c != '_' && !c.is_alphanumeric()).next().unwrap_or_default()
            }
        };
        let names = names.split(',').map(|name| format!("{layer}::{}", name.trim()));
        found.extend(names.filter(|name| files.contains(name)));
    }
    found
}

fn graph() -> BTreeMap<String, BTreeSet<String>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut sources = BTreeMap::new();
    for layer in LAYERS {
        for entry in fs::read_dir(root.join(layer)).unwrap() {
            let path = entry.unwrap().path();
            let file = path.file_stem().unwrap().to_str().unwrap();
            if file != "mod" {
                sources.insert(format!("{layer}::{file}"), fs::read_to_string(&path).unwrap());
            }
        }
    }
    let files: BTreeSet<String> = sources.keys().cloned().collect();
    let own = |source: &str| {
        // Ignore the imports of test modules.
        let code = source.split("#[cfg(test)]\nmod tests").next().unwrap_or_default();
        imports(code, &files)
    };
    let mut graph: BTreeMap<_, _> =
        sources.iter().map(|(name, source)| (name.clone(), own(source))).collect();
    // The macros in a file can refer to that file's own module. Do not count such references as
    // imports.
    for (name, imports) in &mut graph {
        imports.remove(name);
    }
    graph
}

#[test]
fn files_import_only_from_their_own_or_lower_layers() {
    let level = |name: &str| LAYERS.iter().position(|layer| name.split("::").next() == Some(layer));
    let graph = graph();
    assert!(graph.values().map(BTreeSet::len).sum::<usize>() > 100, "{graph:#?}");
    for (file, imports) in &graph {
        for import in imports {
            assert!(level(import) <= level(file), "{file} imports {import}");
        }
    }
}

#[test]
fn source_files_have_no_import_cycles() {
    let mut graph = graph();
    while !graph.is_empty() {
        let count = graph.len();
        let left: BTreeSet<String> = graph.keys().cloned().collect();
        graph.retain(|_, imports| !imports.is_disjoint(&left));
        assert!(graph.len() < count, "these files form an import cycle: {graph:#?}");
    }
}
