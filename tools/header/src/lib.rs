//! Generates the headers in `include` from the sources of raft-ffi.
//!
//! cbindgen would sort constants, types and functions into three sections. The headers should read
//! like a manual, so each item is passed to cbindgen separately. Each source file becomes a
//! chapter, with its `//!` comment as the introduction. The items keep their order and the blank
//! lines between them.

mod layouts;

use std::fmt::Write as _;
use std::path::Path;

/// Describes how to generate one of the library's C headers.
#[derive(Clone, Copy, Debug)]
pub struct Header {
    /// The header's file name in `include`.
    pub file: &'static str,
    /// The chapters of the header. Each chapter is generated from a list of raft-ffi source files.
    /// The order of the files ensures that each type is declared before its first use. The last
    /// file of a chapter supplies the introduction. Earlier files define types that the C API
    /// shares with raft-ffi's internal code.
    pub chapters: &'static [&'static [&'static str]],
    /// The file whose text opens the header, before the generated chapters.
    overview: &'static str,
    /// The file that contains the header's macros and inline functions. Its text goes after the
    /// generated chapters.
    inline: &'static str,
}

/// The C header for the core API.
pub const CORE: Header = Header {
    file: "raftcore.h",
    chapters: &CHAPTERS,
    overview: "header/overview.h",
    inline: "header/inline.h",
};

/// The C header for the host API.
pub const HOST: Header = Header {
    file: "raftcore_host.h",
    chapters: &[
        &["host/streams"],
        &["host/machine"],
        &["host/failures"],
        &["host/event"],
        &["host/options"],
        &["host/lifecycle"],
        &["host/answer"],
        &["host/group"],
        &["host/reads"],
        &["host/session"],
        &["host/members"],
        &["host/leadership"],
        &["host/maintenance"],
        &["host/backups"],
        &["host/upgrades"],
        &["host/repairs"],
        &["host/survivors"],
        &["host/many_groups"],
        &["host/group_status"],
        &["host/simulation"],
        &["host/binding"],
    ],
    overview: "header/host_overview.h",
    inline: "header/host_inline.h",
};

const CHAPTERS: [&[&str]; 26] = [
    &["abi/version"],
    &["abi/status"],
    &["abi/error"],
    &["abi/slice"],
    &["values/entry"],
    &["values/membership"],
    &["values/snapshot"],
    &["values/message"],
    &["values/config"],
    &["storage/stored_log"],
    &["storage/callbacks", "storage/custom_log"],
    &["storage/log_lines"],
    &["storage/folder"],
    &["storage/group_data"],
    &["storage/snapshot_stream"],
    &["node/locked_node", "node/control"],
    &["node/propose"],
    &["node/ready_types", "node/ready"],
    &["node/persist"],
    &["node/step"],
    &["node/kept_payloads"],
    &["node/async_writes"],
    &["node/poll"],
    &["node/inspect"],
    &["node/log"],
    &["node/describe"],
];

/// Generates a header from the sources below `root`, the workspace's folder.
///
/// # Errors
/// Returns an error message if a file cannot be read or cbindgen cannot parse an item.
pub fn generate(root: &Path, which: Header) -> Result<String, String> {
    let crate_dir = root.join("raft-ffi");
    let scratch = std::env::temp_dir().join(format!(
        "raftcore-header-{}-{}.rs",
        which.file,
        std::process::id()
    ));
    let mut header = read(&crate_dir.join(which.overview))?;
    for chapter in which.chapters {
        let read = |file| read(&crate_dir.join("src").join(file).with_extension("rs"));
        let sources = chapter.iter().map(read).collect::<Result<Vec<_>, _>>()?;
        header.push_str(&banner(sources.last().map_or("", String::as_str)));
        for item in sources.iter().flat_map(|source| items(source)) {
            write(&scratch, &item.text)?;
            let declaration =
                declaration(&scratch, &item).map_err(|error| format!("{}: {error}", item.name))?;
            if item.after_blank {
                header.push('\n');
            }
            header.push_str(declaration.trim());
            header.push('\n');
        }
    }
    // Ignore an error: a leftover temporary file is harmless.
    let _ = std::fs::remove_file(&scratch);
    header.push('\n');
    header.push_str(&read(&crate_dir.join(which.inline))?);
    let contents = contents(&header);
    Ok(header.replace(" * @CHAPTERS@\n", &contents))
}

/// The path of the list of exported functions, relative to the workspace.
pub const EXPORTS: &str = "raft-ffi/exports.txt";

/// The text of [`EXPORTS`]: the functions of both headers, sorted, one on each line.
///
/// # Errors
/// Returns an error message if a file cannot be read.
pub fn exports(root: &Path) -> Result<String, String> {
    let mut lines = Vec::new();
    for file in [CORE, HOST].iter().flat_map(|header| header.chapters.concat()) {
        let source = read(&root.join("raft-ffi/src").join(file).with_extension("rs"))?;
        let functions = items(&source).into_iter().filter(|it| it.text.contains("(no_mangle)"));
        lines.extend(functions.map(|function| function.name + "\n"));
    }
    lines.sort();
    Ok(lines.concat())
}

/// The path of the list of struct layouts, relative to the workspace.
pub const LAYOUTS: &str = "include/raftcore_layouts.txt";

/// The text of [`LAYOUTS`], computed from the headers in `include`.
///
/// # Errors
/// Returns an error message if a header cannot be read, or a field has an unknown type.
pub fn layouts(root: &Path) -> Result<String, String> {
    let [core, host] = [CORE, HOST].map(|header| read(&root.join("include").join(header.file)));
    layouts::layouts(&(core? + &host?))
}

/// Returns the header's table of contents: a paragraph that lists the chapter names in order.
fn contents(header: &str) -> String {
    let after_rule = header.lines().zip(header.lines().skip(1));
    let titles = after_rule.filter(|(line, _)| line.starts_with("/* ---"));
    let titles: Vec<&str> = titles.map(|(_, title)| title.trim_matches([' ', '*', '.'])).collect();
    let text = format!("CHAPTERS. {}.", titles.join("; "));
    let mut out = String::new();
    let mut line = String::from(" *");
    for word in text.split(' ') {
        if line.len() + word.len() >= 100 {
            let _ = writeln!(out, "{line}");
            line.truncate(2);
        }
        line.push(' ');
        line.push_str(word);
    }
    let _ = writeln!(out, "{line}");
    out
}

fn read(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

fn write(path: &Path, text: &str) -> Result<(), String> {
    std::fs::write(path, text).map_err(|error| format!("{}: {error}", path.display()))
}

/// Returns a chapter's introduction: the file's `//!` comment between two ruler lines.
fn banner(source: &str) -> String {
    let rule = "-".repeat(96);
    let mut out = format!("\n/* {rule}\n");
    for line in source.lines().map_while(|line| line.strip_prefix("//!")) {
        out.push_str(format!(" *{line}").trim_end());
        out.push('\n');
    }
    let _ = writeln!(out, " * {} */", "-".repeat(93));
    out
}

/// A Rust item that is exported to C, with its comment and attributes.
struct Item {
    text: String,
    name: String,
    after_blank: bool,
}

/// Returns the items of a source file that are visible in C: those that begin with an unindented
/// `pub`. An item ends at the unindented line that closes it.
fn items(source: &str) -> Vec<Item> {
    let mut items = Vec::new();
    let mut lines: Vec<&str> = Vec::new();
    let mut after_blank = true;
    for line in source.lines().skip_while(|line| line.starts_with("//!")) {
        if lines.is_empty() && line.is_empty() {
            after_blank = true;
            continue;
        }
        let is_value =
            lines.last().is_some_and(|last| last.starts_with("pub") && last.ends_with('='));
        lines.push(line);
        let indented = line.starts_with([' ', '/', '#', ')']) && !is_value;
        if !indented && (line.ends_with(';') || line.ends_with('}')) {
            if let Some(name) = lines.iter().find_map(|line| exported_name(line)) {
                items.push(Item { text: lines.join("\n"), name: name.to_owned(), after_blank });
                after_blank = false;
            }
            lines.clear();
        }
    }
    items
}

/// Returns the name of the exported item that a source line declares, or `None` for any other line.
fn exported_name(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("pub ")?.trim_start_matches("unsafe ");
    let name = ["struct ", "type ", "const ", "extern \"C\" fn "]
        .into_iter()
        .find_map(|keyword| rest.strip_prefix(keyword))?;
    let end = name.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(name.len());
    name.get(..end).filter(|name| name.to_lowercase().starts_with("raftcore_"))
}

/// Returns cbindgen's C declaration for one item.
fn declaration(path: &Path, item: &Item) -> Result<String, String> {
    let config = cbindgen::Config {
        language: cbindgen::Language::C,
        style: cbindgen::Style::Both,
        no_includes: true,
        usize_is_size_t: true,
        documentation_style: cbindgen::DocumentationStyle::Cxx,
        line_length: 99,
        tab_width: 4,
        export: cbindgen::ExportConfig { include: vec![item.name.clone()], ..Default::default() },
        defines: [("target_arch = arm".to_owned(), "__arm__".to_owned())].into(),
        ..Default::default()
    };
    let bindings = cbindgen::Builder::new()
        .with_config(config)
        .with_src(path)
        .generate()
        .map_err(|error| error.to_string())?;
    let mut out = Vec::new();
    bindings.write(&mut out);
    let text = String::from_utf8(out).map_err(|error| error.to_string())?;
    // cbindgen puts the semicolon of a conditional last field after the `#endif`.
    let text = text.replace("\n#endif\n    ;\n", ";\n#endif\n");
    if text.contains(&item.name) {
        Ok(parenthesized(&text))
    } else {
        Err("cbindgen generated no declaration for the item".to_owned())
    }
}

/// Puts a negative constant in parentheses, so that it stays one operand wherever it is expanded.
fn parenthesized(text: &str) -> String {
    match text.rsplit_once(" -") {
        Some((define, number)) if define.contains("#define ") => {
            format!("{define} (-{})", number.trim_end())
        }
        _ => text.to_owned(),
    }
}
