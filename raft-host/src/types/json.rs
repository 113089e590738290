//! A minimal JSON writer for statuses (RFC 8259).

use std::fmt::Display;

/// Formats a JSON object. The names must need no escaping, and the values must already be JSON.
pub(crate) fn object(fields: &[(&str, &dyn Display)]) -> String {
    let fields = fields.iter().map(|(name, value)| format!("\"{name}\":{value}"));
    format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
}

pub(crate) fn array(values: &[impl Display]) -> String {
    format!("[{}]", values.iter().map(ToString::to_string).collect::<Vec<_>>().join(","))
}

pub(crate) fn optional(value: Option<impl Display>) -> String {
    value.map_or_else(|| "null".to_owned(), |value| value.to_string())
}

/// Formats a JSON string. All control characters are escaped, so that it is safe on a terminal.
pub(crate) fn string(text: &str) -> String {
    let mut json = String::from('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => json.extend(['\\', character]),
            _ if character.is_control() => json.push_str(&format!("\\u{:04x}", character as u32)),
            _ => json.push(character),
        }
    }
    json + "\""
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_control_characters_are_escaped_in_json() {
        assert_eq!(string("a\"\\\n\u{9b}é"), r#""a\"\\\u000a\u009bé""#);
    }
}
