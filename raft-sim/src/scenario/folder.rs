//! Runs a folder of scenario files and reports the results.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::parser::{Directive, Script};
use super::{diff, play};

/// The maximum number of output mismatches to report for one scenario file. Later differences are
/// usually caused by the first ones.
const SHOWN: usize = 3;

/// Scenario files to run.
#[derive(Clone, Debug)]
pub struct Folder {
    files: Vec<PathBuf>,
    rewrite: bool,
}

/// The result of running a set of scenario files.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Report {
    /// The number of files in which every output was as expected.
    pub passed: usize,
    /// The number of files that failed.
    pub failed: usize,
    /// The diffs between expected and actual outputs, as text; empty if there are none.
    pub text: String,
}

impl Report {
    /// Adds the result of another folder.
    pub fn add(&mut self, other: &Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.text.push_str(&other.text);
    }

    /// The summary line.
    #[must_use]
    pub fn summary(&self) -> String {
        format!("{} scenarios passed, {} failed", self.passed, self.failed)
    }
}

impl Folder {
    /// Finds the scenario files: all `.txt` files in this folder and below it, sorted by name. The
    /// path can also be a single file.
    ///
    /// # Errors
    /// Fails if a folder cannot be read, or if there is no scenario file.
    pub fn open(path: &Path) -> io::Result<Self> {
        let mut files = Vec::new();
        collect(path, &mut files)?;
        if files.is_empty() {
            return Err(io::Error::new(
                io::ErrorKind::NotFound,
                "the folder contains no .txt file",
            ));
        }
        files.sort();
        Ok(Self { files, rewrite: false })
    }

    /// Sets whether `play` overwrites the expected outputs in the scenario files with the actual
    /// outputs. Commit rewritten files only if you understand why the outputs changed.
    #[must_use]
    pub fn rewriting(mut self, rewrite: bool) -> Self {
        self.rewrite = rewrite;
        self
    }

    /// Runs every file, even if others fail.
    #[must_use]
    pub fn play(&self) -> Report {
        let mut report = Report::default();
        for file in &self.files {
            match self.play_file(file) {
                Ok(()) => report.passed += 1,
                Err(text) => {
                    report.failed += 1;
                    report.text.push_str(&text);
                }
            }
        }
        report
    }

    fn play_file(&self, file: &Path) -> Result<(), String> {
        let name = file.display();
        let text = fs::read_to_string(file).map_err(|error| format!("{name}: {error}\n"))?;
        let script = Script::parse(&text).map_err(|error| format!("{name}: {error}\n"))?;
        if script.directives().is_empty() {
            return Err(format!("{name}: there is no directive in this file\n"));
        }
        let played = play(&script);
        let mut text = String::new();
        if let Some((line, problem)) = played.broken {
            text = format!("{name}:{line}: {problem}\n");
        } else if self.rewrite {
            let rewritten = script.with_outputs(&played.outputs);
            return fs::write(file, rewritten).map_err(|error| format!("{name}: {error}\n"));
        }
        text.insert_str(0, &differences(&name.to_string(), &script, &played.outputs));
        if text.is_empty() { Ok(()) } else { Err(text) }
    }
}

/// Shows the outputs that differ from the expected ones.
fn differences(name: &str, script: &Script, outputs: &[String]) -> String {
    let pairs = script.directives().iter().zip(outputs);
    let different: Vec<_> =
        pairs.filter(|(directive, got)| without_log(&directive.expected) != **got).collect();
    let mut text = String::new();
    for (directive, got) in different.iter().take(SHOWN) {
        // Writing to a string never fails.
        let _ = writeln!(text, "{name}:{}: {}", directive.line, headline(directive));
        let _ = writeln!(text, "--- expected\n+++ got");
        text.push_str(&diff::unified(&without_log(&directive.expected), got));
        text.push('\n');
    }
    if different.len() > SHOWN {
        let more = different.len() - SHOWN;
        let _ = writeln!(text, "{name}: {more} more outputs differ from the expected ones\n");
    }
    text
}

/// Removes the lines of etcd's logger from an expected output, because raftcore words its events
/// differently. An output that has only such lines becomes `ok`.
fn without_log(expected: &str) -> String {
    let is_log = |line: &str| {
        let first_word = line.trim_start().split_once(' ');
        matches!(first_word, Some(("DEBUG" | "INFO" | "WARN" | "ERROR" | "FATAL", _)))
    };
    let kept: String = expected.split_inclusive('\n').filter(|line| !is_log(line)).collect();
    if kept.is_empty() && !expected.is_empty() { "ok\n".to_owned() } else { kept }
}

/// Formats a directive's command and arguments as one line.
fn headline(directive: &Directive) -> String {
    let mut line = directive.command.clone();
    for arg in &directive.args {
        let _ = match arg.values.as_slice() {
            [] => write!(line, " {}", arg.key),
            [value] => write!(line, " {}={value}", arg.key),
            values => write!(line, " {}=({})", arg.key, values.join(",")),
        };
    }
    line
}

fn collect(path: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    if path.is_file() {
        files.push(path.to_owned());
        return Ok(());
    }
    for entry in fs::read_dir(path)? {
        let path = entry?.path();
        let is_scenario = path.extension().is_some_and(|extension| extension == "txt");
        if path.is_dir() || is_scenario {
            collect(&path, files)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes `text` to a scenario file and runs it. Returns the report and the file's contents
    /// afterwards.
    fn played(name: &str, text: &str, rewrite: bool) -> (Report, String) {
        let file = std::env::temp_dir().join(format!("raft-sim-{}-{name}.txt", std::process::id()));
        fs::write(&file, text).unwrap();
        let mut report = Folder::open(&file).unwrap().rewriting(rewrite).play();
        report.text = report.text.replace(&file.display().to_string(), "FILE");
        let after = fs::read_to_string(&file).unwrap();
        fs::remove_file(&file).unwrap();
        (report, after)
    }

    const WRONG: &str = "# one node\nadd-nodes 1\n----\nnot ok\n\nraft-state\n----\nok\n";
    const RIGHT: &str = "# one node\nadd-nodes 1\n----\nok\n\nraft-state\n----\n\
                         1: StateFollower (Non-Voter) Term:0 Lead:0\n";

    #[test]
    fn difference_is_reported_with_file_and_line() {
        let (report, after) = played("differs", WRONG, false);
        assert_eq!(report.summary(), "0 scenarios passed, 1 failed");
        let expected = "\
            FILE:2: add-nodes 1\n--- expected\n+++ got\n@@ -1,1 +1,1 @@\n-not ok\n+ok\n\n\
            FILE:6: raft-state\n--- expected\n+++ got\n@@ -1,1 +1,1 @@\n-ok\n\
            +1: StateFollower (Non-Voter) Term:0 Lead:0\n\n";
        assert_eq!(report.text, expected);
        assert_eq!(after, WRONG);
    }

    #[test]
    fn rewriting_expected_outputs_makes_a_scenario_file_pass() {
        let (report, after) = played("rewritten", WRONG, true);
        assert_eq!(report, Report { passed: 1, ..Report::default() });
        assert_eq!(after, RIGHT);
        let (report, _) = played("right", RIGHT, false);
        assert_eq!(report.summary(), "1 scenarios passed, 0 failed");
    }

    #[test]
    fn a_folder_without_scenarios_is_an_error() {
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
        assert_eq!(
            Folder::open(&sources).unwrap_err().to_string(),
            "the folder contains no .txt file"
        );
    }

    #[test]
    fn scenario_file_that_cannot_be_parsed_or_run_fails() {
        let (report, _) = played("unplayable", "campaign 7\n----\nok\n", true);
        assert_eq!((report.failed, &*report.text), (1, "FILE:1: there is no node 7\n"));
        let (report, _) = played("unreadable", "campaign\n", false);
        assert_eq!((report.failed, &*report.text), (1, "FILE: line 1: missing ---- separator\n"));
        let (report, _) = played("empty", "# nothing\n", false);
        assert_eq!(report.failed, 1);
    }
}
