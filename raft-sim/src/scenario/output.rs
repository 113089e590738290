//! The output of a command, with its indentation and log level.

use super::directive::{Failure, Outcome};

/// The log levels, from the most detailed to `NONE`. Scenarios do not print log messages, so only
/// `NONE` has an effect: it suppresses a command's output, except for errors.
const LEVELS: [&str; 6] = ["DEBUG", "INFO", "WARN", "ERROR", "FATAL", "NONE"];
const SILENT: usize = LEVELS.len() - 1;

/// The output of the current command so far.
#[derive(Default, Debug)]
pub(crate) struct Output {
    text: String,
    level: usize,
}

impl Output {
    /// Appends text.
    pub(crate) fn print(&mut self, text: &str) {
        if self.level != SILENT {
            self.text.push_str(text);
        }
    }

    /// Appends a line.
    pub(crate) fn line(&mut self, text: &str) {
        self.print(text);
        self.print("\n");
    }

    /// The current log level.
    pub(crate) fn level(&self) -> usize {
        self.level
    }

    /// Restores an earlier log level.
    pub(crate) fn restore_level(&mut self, level: usize) {
        self.level = level;
    }

    /// Sets the log level by its name.
    pub(crate) fn set_level(&mut self, name: &str) -> Outcome {
        match LEVELS.iter().position(|level| level.eq_ignore_ascii_case(name)) {
            Some(level) => {
                self.level = level;
                Ok(())
            }
            None => {
                Err(Failure::told(format!("log levels must be either of [{}]", LEVELS.join(" "))))
            }
        }
    }

    /// Returns the output's current length. Pass it to [`indent_from`](Self::indent_from) to indent
    /// the text that is printed in between.
    pub(crate) fn mark(&self) -> usize {
        self.text.len()
    }

    /// Indents all text after `mark`, and ends the last line.
    pub(crate) fn indent_from(&mut self, mark: usize) {
        for line in self.text.split_off(mark).lines() {
            self.text.push_str("  ");
            self.text.push_str(line);
            self.text.push('\n');
        }
    }

    /// Ends a command and returns its output, followed by `error` if there is one. Errors are shown
    /// at every log level. An empty output becomes `ok`.
    pub(crate) fn finish(&mut self, error: Option<&str>) -> String {
        let mut text = std::mem::take(&mut self.text);
        if let Some(error) = error {
            if self.level == SILENT {
                text.clear();
            }
            text.push_str(error);
        }
        if text.is_empty() {
            text.push_str("ok");
        }
        if !text.ends_with('\n') {
            text.push('\n');
        }
        text
    }
}
