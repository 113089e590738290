//! The result of a command, as text and as JSON. This module also escapes control characters in all
//! output.

use std::fmt::Display;
use std::io::{self, Write};

use serde_json::{Value, json};

use crate::failure::{Code, Failure};
use crate::terminal::{self, escaped, replace_unsafe};

#[derive(Default)]
pub(crate) struct Output {
    /// The JSON form, which is always an object.
    json: Value,
    text: String,
    /// Raw bytes that are written instead of the text or JSON.
    raw: Option<Vec<u8>>,
    /// The command's failure, if any. A failed command can still have results, for example for the
    /// groups that succeeded.
    failure: Option<Failure>,
}

impl Output {
    pub(crate) fn new(json: Value) -> Self {
        Self { json, ..Self::default() }
    }

    pub(crate) fn raw(bytes: Vec<u8>) -> Self {
        Self { raw: Some(bytes), ..Self::default() }
    }

    pub(crate) fn line(mut self, line: impl AsRef<str>) -> Self {
        self.text += &escaped(line.as_ref());
        self.text.push('\n');
        self
    }

    pub(crate) fn lines(self, lines: impl IntoIterator<Item = String>) -> Self {
        lines.into_iter().fold(self, Self::line)
    }

    /// Adds the lines after an empty one, if there are any.
    pub(crate) fn paragraph(self, lines: Vec<String>) -> Self {
        if lines.is_empty() { self } else { self.line("").lines(lines) }
    }

    pub(crate) fn table<const N: usize>(
        self,
        header: [&str; N],
        rows: impl IntoIterator<Item = [String; N]>,
    ) -> Self {
        self.lines(table(header, rows))
    }

    pub(crate) fn failing(self, failure: Option<Failure>) -> Self {
        Self { failure, ..self }
    }

    /// Writes the result to standard output, and any failure to standard error.
    pub(crate) fn write(&self, is_json: bool) -> io::Result<()> {
        let mut out = io::stdout().lock();
        let written = match &self.raw {
            Some(bytes) => out.write_all(bytes),
            None if is_json => out.write_all(self.to_json().as_bytes()),
            None => out.write_all(self.text.as_bytes()),
        };
        let written = written.and_then(|()| out.flush());
        if let Some(failure) = &self.failure {
            terminal::tell(&format!("raftcore: {}", failure.message));
        }
        written
    }

    /// Writes the output, and returns the exit code.
    pub(crate) fn finish(self, is_json: bool) -> u8 {
        let code = self.failure.as_ref().map_or(0, |failure| failure.code as u8);
        match self.write(is_json) {
            // A broken pipe is not an error: a reader such as `head` has closed it on purpose.
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
                terminal::tell(&format!("raftcore: cannot write the output: {error}"));
                code.max(Code::Failed as u8)
            }
            _ => code,
        }
    }

    fn to_json(&self) -> String {
        let mut json = self.json.clone();
        if let Some(Failure { code, message, .. }) = &self.failure {
            json["error"] = json!({ "code": *code as u8, "message": message });
        }
        // Escape the control characters that JSON allows in strings, because a terminal may
        // interpret them.
        replace_unsafe(&json.to_string(), |it| format!("\\u{:04x}", it as u32)) + "\n"
    }
}

impl From<Failure> for Output {
    fn from(failure: Failure) -> Self {
        Self::new(json!({})).failing(Some(failure))
    }
}

/// The lines of a table with aligned columns.
pub(crate) fn table<const N: usize>(
    header: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> Vec<String> {
    let rows = rows.into_iter().map(|row| row.map(|cell| escaped(&cell)));
    let rows: Vec<[String; N]> = [header.map(str::to_uppercase)].into_iter().chain(rows).collect();
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let widths: [usize; N] = std::array::from_fn(|column| width(column).unwrap_or(0));
    let line = |row: &[String; N]| {
        let padding = |cell: &String, width: usize| " ".repeat(width + 2 - cell.chars().count());
        let cells =
            row.iter().zip(widths).map(|(cell, width)| cell.clone() + &padding(cell, width));
        cells.collect::<String>().trim_end().to_owned()
    };
    rows.iter().map(line).collect()
}

/// Formats a JSON value for a table cell. An absent value becomes a dash.
pub(crate) fn cell(value: &Value) -> String {
    let text = match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(values) => values.iter().map(cell).collect::<Vec<_>>().join(","),
        _ => value.to_string(),
    };
    if text.is_empty() { "-".to_owned() } else { text }
}

/// The elements of a JSON array; empty for any other value.
pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Formats a list of ids, such as "group 1" or "groups 1, 2, 3, 4, 5 and 95 more".
pub(crate) fn named(noun: &str, ids: &[impl Display]) -> String {
    const SHOWN: usize = 5;
    let shown: Vec<String> = ids.iter().take(SHOWN).map(ToString::to_string).collect();
    match ids.len() {
        0 => format!("no {noun}"),
        1 => format!("{noun} {}", shown[0]),
        2..=SHOWN => format!("{noun}s {}", shown.join(", ")),
        count => format!("{noun}s {} and {} more", shown.join(", "), count - SHOWN),
    }
}

/// Like [`named`], but lists every id.
pub(crate) fn all_named(noun: &str, ids: &[impl Display]) -> String {
    let all: Vec<String> = ids.iter().map(ToString::to_string).collect();
    format!("{noun}{} {}", if all.len() == 1 { "" } else { "s" }, all.join(", "))
}

/// Formats a Unix time as RFC 3339, in UTC.
pub(crate) fn date(unix_seconds: i64) -> String {
    let Ok(moment) = time::OffsetDateTime::from_unix_timestamp(unix_seconds) else {
        return format!("{unix_seconds} seconds after 1970");
    };
    let (hour, minute, second) = moment.to_hms();
    format!("{}T{hour:02}:{minute:02}:{second:02}Z", moment.date())
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOSTILE: &str = "é\n\u{1b}[2J\u{9b}\u{202e}";

    #[test]
    fn control_characters_are_escaped_and_columns_stay_aligned() {
        let output = Output::new(json!({})).table(["a", "b"], [[HOSTILE.into(), "x".into()]]);
        let escaped = r"é\n\u{1b}[2J\u{9b}\u{202e}";
        assert_eq!(output.text, format!("{:26}  B\n{escaped}  x\n", "A"));
    }

    #[test]
    fn json_escapes_control_characters_and_round_trips() {
        let json = Output::new(json!({ "text": HOSTILE })).to_json();
        assert_eq!(escaped(json.trim_end()), json.trim_end());
        assert_eq!(serde_json::from_str::<Value>(&json).unwrap()["text"], HOSTILE);
    }
}
