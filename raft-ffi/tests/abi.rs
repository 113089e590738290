//! Checks that the headers, the library and the committed list of exports agree, and that every
//! export catches panics.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

const HEADERS: [&str; 2] = ["raftcore.h", "raftcore_host.h"];

fn read(header: &str) -> String {
    fs::read_to_string(root().join("include").join(header)).unwrap()
}

/// Returns both headers, concatenated.
fn header() -> String {
    HEADERS.map(read).concat()
}

fn run(command: &mut Command) -> Output {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}\n{text}");
    output
}

/// Returns true if `tool` cannot be run, so that `test` must be skipped, and reports the skip on
/// standard error. If `RAFTCORE_TEST_NO_SKIP` is set, a missing tool causes a panic instead.
#[cfg(target_os = "linux")]
fn skips_without(test: &str, tool: &str) -> bool {
    use std::io::Write as _;
    let Err(error) = Command::new(tool).arg("--version").output() else { return false };
    assert!(std::env::var_os("RAFTCORE_TEST_NO_SKIP").is_none(), "{tool}: {error}");
    // Write to stderr directly, because the test harness would capture `eprintln!`. A single write
    // keeps other output from splitting the line.
    let line = format!("skipped: {test}: {tool}: {error}\n");
    std::io::stderr().write_all(line.as_bytes()).unwrap();
    true
}

#[test]
fn headers_are_ascii_and_at_most_100_columns() {
    for header in HEADERS {
        for (number, line) in read(header).lines().enumerate() {
            let fits = line.len() <= 100 && line.is_ascii();
            assert!(fits, "{}:{}: {line}", header, number + 1);
        }
    }
}

/// The functions that both headers declare.
fn declared() -> BTreeSet<String> {
    declared_in(&header())
}

/// Returns the functions that a header declares, without its inline functions, which are not
/// exported.
fn declared_in(header: &str) -> BTreeSet<String> {
    let code = header.lines().filter(|line| !line.trim_start().starts_with(['/', '*']));
    let declarations = code.filter(|line| !line.starts_with([' ', '#']) && !line.contains("(*"));
    let mut names = BTreeSet::new();
    let mut is_inline = false;
    for line in declarations {
        is_inline |= line.starts_with("static inline");
        if let Some((before, _)) = line.split_once('(') {
            let name = before.rsplit([' ', '*']).next().unwrap_or_default();
            if !std::mem::take(&mut is_inline) {
                names.insert(name.to_owned());
            }
        }
    }
    names
}

/// Returns the sources of all C tests, concatenated.
fn tests_in_c() -> String {
    let mut all = String::new();
    for folder in ["raft-ffi/tests/c", "raft-ffi/tests/c/guarding"] {
        for entry in fs::read_dir(root().join(folder)).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|kind| kind == "c" || kind == "h") {
                all.push_str(&fs::read_to_string(path).unwrap());
            }
        }
    }
    all
}

/// Each status code and each detail code must be checked by a C test. A code that appears only in a
/// comment or as a callback's return value does not count.
#[test]
fn every_error_is_tested_in_c() {
    let tests = tests_in_c().replace("return RAFTCORE_", "");
    let tests: String = tests.split("/*").map(|part| part.split("*/").last().unwrap()).collect();
    let words: BTreeSet<&str> =
        tests.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').collect();
    let header = header();
    let defines = header.lines().filter_map(|line| line.strip_prefix("#define "));
    let names: Vec<&str> = defines.filter_map(|line| line.split_whitespace().next()).collect();
    let mut errors = 0;
    for kind in ["ERR", "REFUSAL", "DROP", "CONFIG"] {
        let prefix = format!("RAFTCORE_{kind}_");
        for name in names.iter().filter(|name| name.starts_with(&prefix)) {
            // Skip the catch-all codes that end in _OTHER. They stand for reasons that have no code
            // of their own yet.
            if !name.ends_with("_OTHER") {
                assert!(words.contains(name), "{name} is checked by no test");
                errors += 1;
            }
        }
    }
    assert!(errors > 60, "{errors}");
}

/// Every exported function must be called by a C test. Each one that can fail must also be called
/// with NULL in `null.c`, `host_misuse.c`, `host_failures.c` or `simulation.c`.
#[test]
fn every_export_is_tested_in_c() {
    let all = tests_in_c();
    let files = ["null.c", "host_misuse.c", "host_failures.c", "simulation.c"]
        .map(|file| root().join("raft-ffi/tests/c").join(file));
    let null = files.map(|file| fs::read_to_string(file).unwrap()).concat();
    let header = header();
    for name in declared() {
        assert!(all.contains(&format!("{name}(")), "{name} is called by no test");
        let can_fail = header.contains(&format!("raftcore_status {name}("));
        assert!(
            !can_fail || null.contains(&format!("{name}(")),
            "no C test calls {name} with a NULL argument"
        );
    }
}

/// The header comment of each function that returns an object must say who owns that object, in a
/// standard wording.
#[test]
fn every_function_documents_the_owner_of_its_result() {
    let header = header();
    let mut said = 0;
    for name in declared() {
        let (before, after) = header.split_once(&format!("{name}(")).unwrap();
        let doc = before.rsplit("\n\n").next().unwrap().replace("\n/// ", " ");
        let arguments = after.split_once(");").unwrap().0;
        let words = if arguments.contains("raftcore_buffer *out") {
            "The caller owns the buffer and frees it with raftcore_buffer_free."
        } else if arguments.contains("raftcore_ready **") {
            "is advanced or released, or the node is destroyed"
        } else if arguments.contains("const int32_t **") {
            "The node owns the int32_t, which is valid until the node is destroyed."
        } else if arguments.contains("**") {
            "owns"
        } else {
            continue;
        };
        assert!(doc.contains(words), "{name} does not say: {words}");
        let is_object = words == "owns";
        let frees = ["frees it with raftcore_", "frees them with raftcore_"];
        assert!(!is_object || frees.iter().any(|words| doc.contains(words)), "{name}: {doc}");
        said += 1;
    }
    assert!(said > 25, "{said}");
}

/// The core's functions that C cannot call, with the reasons.
const NOT_IN_C: [(&str, &str); 13] = [
    ("node::fault_with", "only the C ABI layer calls it, after a panic"),
    ("node::give_back", "not needed in C, where the node itself holds each Ready"),
    ("node::lend", "not needed in C, where the node itself holds each Ready"),
    ("node::storage", "not needed in C, where the application has a storage handle"),
    ("node::storage_mut", "not needed in C, where the application has a storage handle"),
    ("node::randomized_election_timeout", "not public API: tests use it to check invariants"),
    ("node::set_randomized_election_timeout", "not public API: scenario tests use it"),
    ("node::last_position", "not public API: tests use it to check invariants"),
    ("node::renew_term", "not public API: the host uses it to restart a leader-only task"),
    ("node::release_proposals", "not public API: the host calls it when a group rests"),
    ("node::term_at", "not public API: tests use it to check invariants"),
    ("wire::encode_into", "not needed in C, where a Ready provides encoded messages"),
    ("wire::encoded_len", "not needed in C, where a Ready provides encoded messages"),
];

/// The core's functions whose C name differs from the usual pattern.
const RENAMED: [(&str, &str); 32] = [
    ("node::new", "raftcore_node_create"),
    ("node::step_encoded", "raftcore_node_step"),
    ("node::step", "raftcore_node_step_messages"),
    ("node::propose_checked", "raftcore_node_propose_many"),
    ("node::propose_encoded_conf_change", "raftcore_node_propose_conf_change_entry"),
    ("node::id", "raftcore_node_status"),
    ("node::basic_status", "raftcore_node_status"),
    ("node::soft_state", "raftcore_node_status"),
    ("node::hard_state", "raftcore_node_status"),
    ("node::fault", "raftcore_node_describe"),
    ("node::set_observer", "raftcore_node_set_log"),
    ("memory::new", "raftcore_storage_create_memory"),
    ("memory::with_conf_state", "raftcore_storage_create_memory"),
    ("memory::persist", "raftcore_node_persist"),
    ("memory::persist_taking", "raftcore_node_persist"),
    ("memory::hard_state", "raftcore_storage_initial_state"),
    ("wire::encode", "raftcore_message_encode"),
    ("wire::decode", "raftcore_message_decode"),
    ("wire::decode_entry", "raftcore_entries_decode"),
    ("describe::message", "raftcore_message_describe"),
    ("describe::entry", "raftcore_entries_describe"),
    ("describe::entries", "raftcore_entries_describe"),
    ("describe::hard_state", "raftcore_hard_state_describe"),
    ("describe::soft_state", "raftcore_node_describe"),
    ("describe::role", "raftcore_role_text"),
    ("describe::conf_state", "raftcore_conf_state_describe"),
    ("describe::snapshot", "raftcore_snapshot_describe"),
    ("describe::conf_change", "raftcore_conf_change_describe"),
    ("describe::changes", "raftcore_conf_change_describe"),
    ("node::report_snapshot_sending", "raftcore_node_report_snapshot"),
    ("describe::read_states", "raftcore_node_describe_ready"),
    ("describe::quoted", "raftcore_entries_describe"),
];

#[test]
fn every_public_core_function_has_a_c_export() {
    let declared = declared();
    let sources = [
        ("node", "node.rs"),
        ("memory", "log/memory.rs"),
        ("wire", "wire/encode.rs"),
        ("wire", "wire/decode.rs"),
        ("describe", "describe.rs"),
    ];
    let mut seen = BTreeSet::new();
    for (module, file) in sources {
        let source = fs::read_to_string(root().join("raft-core/src").join(file)).unwrap();
        for line in source.lines() {
            let line = line.trim_start().replace("pub const fn", "pub fn");
            let Some(rest) = line.strip_prefix("pub fn ") else { continue };
            let name = rest.split(['(', '<']).next().unwrap();
            let full = format!("{module}::{name}");
            // Derive the C name: for example, `decode_conf_state` is exported as
            // `raftcore_conf_state_decode`.
            let export = match (module, name.split_once('_')) {
                ("node", _) => format!("raftcore_node_{name}"),
                ("memory", _) => format!("raftcore_storage_{name}"),
                (_, Some((verb, object))) => format!("raftcore_{object}_{verb}"),
                _ => String::new(),
            };
            let renamed = RENAMED.iter().find(|(known, _)| *known == full);
            let export = renamed.map_or(export, |(_, export)| (*export).to_owned());
            let left_out = NOT_IN_C.iter().any(|(known, _)| *known == full);
            assert!(declared.contains(&export) != left_out, "{full}: {export}");
            seen.insert(full);
        }
    }
    assert!(seen.len() > 50, "{seen:?}");
    for (name, _) in RENAMED.iter().chain(&NOT_IN_C) {
        assert!(seen.contains(*name), "{name} is gone");
    }
}

/// Returns `target/<profile>`, derived from the path of this test's executable. That is below
/// `target/<profile>/build`, or with an older cargo in `target/<profile>/deps`.
fn profile_folder() -> PathBuf {
    let test = std::env::current_exe().unwrap();
    let below = test.ancestors().find(|it| it.ends_with("build") || it.ends_with("deps"));
    below.unwrap().parent().unwrap().to_owned()
}

/// Builds the library with this test's profile, and returns its path. It gets the features that
/// `tools/build` gives it, so that cargo keeps the file that other tests are using.
fn library() -> PathBuf {
    let folder = profile_folder();
    build(&folder, if folder.ends_with("debug") { &["--features=workspace-features"] } else { &[] })
}

/// Builds the library into `folder`, whose name is `debug` or `release`. The build shares this
/// test's build directory, so it reuses the compiled dependencies.
fn build(folder: &Path, options: &[&str]) -> PathBuf {
    let mut build = Command::new(env!("CARGO"));
    build.args(["build", "--quiet", "--package", "raftcore-ffi"]).args(options);
    build.arg("--target-dir").arg(folder.parent().unwrap());
    build.env("CARGO_BUILD_BUILD_DIR", profile_folder().parent().unwrap());
    // Cargo sets these environment variables when it runs a test. Remove them, because a
    // dependency's build script may rerun when they change.
    let of_this_test = ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR"];
    for (name, _) in std::env::vars_os() {
        if of_this_test.iter().any(|start| name.to_string_lossy().starts_with(start)) {
            build.env_remove(name);
        }
    }
    if folder.ends_with("release") {
        build.arg("--release");
    }
    run(build.current_dir(env!("CARGO_MANIFEST_DIR")));
    folder.join("libraftcore.so")
}

/// The names that a library exports.
fn exported(library: &Path) -> BTreeSet<String> {
    let output = run(Command::new("nm").args(["-D", "--defined-only"]).arg(library));
    let text = String::from_utf8(output.stdout).unwrap();
    text.lines().filter_map(|line| line.split_whitespace().nth(2)).map(str::to_owned).collect()
}

/// Builds the library without its default Cargo features, as the user guide describes.
#[test]
#[ignore = "compiles the library a second time; run by tests/releases/abi"]
#[cfg(target_os = "linux")]
fn library_built_without_host_exports_only_the_core_header_functions() {
    let folder = root().join("target/without-host/debug");
    let library = build(&folder, &["--no-default-features"]);
    assert_eq!(exported(&library), declared_in(&read("raftcore.h")));
}

#[test]
#[cfg(target_os = "linux")]
fn library_exports_match_the_headers_and_exports_txt() {
    if skips_without("library_exports_match_the_headers_and_exports_txt", "nm") {
        return;
    }
    let declared = declared();
    assert_eq!(
        exported(&library()),
        declared,
        "the library's exports differ from the functions in the headers"
    );
    let list = fs::read_to_string(root().join("raft-ffi/exports.txt")).unwrap();
    let listed: BTreeSet<String> = list.lines().map(str::to_owned).collect();
    let mut difference = String::new();
    for name in declared.symmetric_difference(&listed) {
        let sign = if listed.contains(name) { '-' } else { '+' };
        let _ = writeln!(difference, "{sign}{name}");
    }
    assert!(
        difference.is_empty(),
        "raft-ffi/exports.txt is stale: run `make header`\n{difference}"
    );
}

#[test]
#[cfg(target_os = "linux")]
fn the_library_carries_its_abi_version_in_its_name() {
    if skips_without("the_library_carries_its_abi_version_in_its_name", "readelf") {
        return;
    }
    let output = run(Command::new("readelf").arg("-d").arg(library()));
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains("Library soname: [libraftcore.so.0]"), "{text}");
}

#[test]
fn every_exported_function_wraps_its_body_in_one_panic_guard() {
    let mut exports = 0;
    let folders = ["abi", "values", "storage", "node", "host"];
    let files =
        folders.map(|folder| fs::read_dir(root().join("raft-ffi/src").join(folder)).unwrap());
    for entry in files.into_iter().flatten() {
        let path = entry.unwrap().path();
        let source = fs::read_to_string(&path).unwrap();
        let mut parts = source.split("#[unsafe(no_mangle)]\n");
        parts.next();
        for part in parts {
            exports += 1;
            let (signature, rest) = part.split_once("{\n").unwrap();
            let body = rest.split("\n}\n").next().unwrap();
            let guards = body.matches("guard!(").count();
            let first = body.lines().map(str::trim).find(|line| !line.starts_with("//"));
            let begins = first.is_some_and(|line| line.starts_with("guard!("));
            assert!(begins && guards == 1, "{}: {signature}", path.display());
            let is_c = signature.contains("extern \"C\" fn raftcore_");
            assert!(is_c && !signature.contains(['&', '<']), "{}: {signature}", path.display());
            assert!(!signature.contains("bool"), "{}: {signature}", path.display());
        }
    }
    assert_eq!(exports, declared().len());
}
