//! The text format of a survivor report: a summary of a surviving host's data folder, which
//! operators copy between machines for a quorum recovery.
//!
//! ```text
//! raftcore-survivor 1
//! host 3 folder 5f0c…e1 starts 4 old-copy no
//! group 1 identity 9d27…0b member 3 term 7 last-term 7 last-index 120 voters 1,2,3
//! end 1a2b3c4d
//! ```
//!
//! A report ends with a checksum. The checksum and the parser use only the report's words, not its
//! layout. So a report stays valid if its line endings, indentation or wrapping change.
//!
//! Report format 2 adds two optional fields to a group: `next-voters` and `snapshot`. A report that
//! needs neither field is written in format 1.

use std::collections::BTreeMap;
use std::fmt::{self, Write};

use raftcore::{Index, Position, Term};

use super::decision::{Snapshot, Survey, Survivor};
use crate::engine::{GroupIdentity, MemberId, MemberIdentity};

const MAGIC: &str = "raftcore-survivor";
const FORMAT: u32 = 2;
const END: &str = "end";
/// The placeholder for an unknown host, and for an empty list.
const NONE: &str = "-";
const DAMAGES: [(Snapshot, &str); 3] = [
    (Snapshot::Superseded, "superseded"),
    (Snapshot::Damaged, "damaged"),
    (Snapshot::Lost, "lost"),
];

/// Why a text is not a valid report.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Defect {
    NoReport,
    LaterFormat(u32),
    Cut,
    Changed,
}

impl fmt::Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cause = match self {
            Self::LaterFormat(format) => {
                return write!(f, "has format {format}: use the same release on all machines");
            }
            Self::NoReport => {
                "is empty, or contains text that is not a report, such as JSON, the marks of a \
                 chat or a mail, or another encoding than UTF-8"
            }
            Self::Cut => "is cut short",
            Self::Changed => "does not match its checksum",
        };
        write!(f, "{cause}: copy it again, from \"{MAGIC}\" to the number after \"{END}\"")
    }
}

/// A byte order mark counts as a space, because joined files have one before each report.
fn words(text: &str) -> Vec<&str> {
    let is_space = |c: char| c.is_whitespace() || c == '\u{feff}';
    text.split(is_space).filter(|word| !word.is_empty()).collect()
}

fn checksum(words: &[&str]) -> String {
    format!("{:08x}", crc32c::crc32c(words.join(" ").as_bytes()))
}

pub(super) fn write(survey: &Survey) -> String {
    let Survey { host, folder, starts, is_old_copy, groups } = survey;
    let host = host.map_or_else(|| NONE.to_owned(), |host| host.to_string());
    let old_copy = if *is_old_copy { "yes" } else { "no" };
    let format = if groups.values().all(|it| *it == it.in_format_one()) { 1 } else { FORMAT };
    let mut text = format!(
        "{MAGIC} {format}\nhost {host} folder {folder:032x} starts {starts} old-copy {old_copy}\n"
    );
    for (group, Survivor { member_identity, term, last, voters, next_voters, snapshot }) in groups {
        let identity = member_identity.identity.0;
        let member = member_identity.member;
        let voters = list(voters);
        // Writing to a string cannot fail.
        let _ = write!(
            text,
            "group {group} identity {identity:016x} member {member} term {term} last-term {} \
             last-index {} voters {voters}",
            last.term, last.index
        );
        if let Some(voters) = next_voters {
            let _ = write!(text, " next-voters {}", list(voters));
        }
        if let Some((_, word)) = DAMAGES.iter().find(|(damage, _)| damage == snapshot) {
            let _ = write!(text, " snapshot {word}");
        }
        text.push('\n');
    }
    let checksum = checksum(&words(&text));
    format!("{text}{END} {checksum}\n")
}

fn list(numbers: &[u64]) -> String {
    let numbers: Vec<String> = numbers.iter().map(u64::to_string).collect();
    if numbers.is_empty() { NONE.to_owned() } else { numbers.join(",") }
}

/// Parses a text that contains one or more survivor reports.
pub(super) fn read(text: &str) -> Result<Vec<Survey>, Defect> {
    let words = words(text);
    let mut rest = &words[..];
    let mut surveys = Vec::new();
    while surveys.is_empty() || !rest.is_empty() {
        let format = match rest {
            [MAGIC, format, ..] => format.parse().map_err(|_| Defect::Changed)?,
            [MAGIC] => return Err(Defect::Cut),
            _ => return Err(Defect::NoReport),
        };
        if format > FORMAT {
            return Err(Defect::LaterFormat(format));
        }
        let end = rest.iter().position(|word| *word == END).ok_or(Defect::Cut)?;
        let expected = checksum(&rest[..end]);
        let found = rest.get(end + 1).ok_or(Defect::Cut)?;
        if expected != *found {
            return Err(if expected.starts_with(found) { Defect::Cut } else { Defect::Changed });
        }
        surveys.push(Fields(&rest[2..end]).survey().ok_or(Defect::Changed)?);
        rest = &rest[end + 2..];
    }
    Ok(surveys)
}

/// The words of a report that are not parsed yet, as pairs of a name and a value.
struct Fields<'a>(&'a [&'a str]);

impl<'a> Fields<'a> {
    fn value(&mut self, name: &str) -> Option<&'a str> {
        let (&[found, value], rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        (found == name).then_some(value)
    }

    fn number(&mut self, name: &str) -> Option<u64> {
        self.value(name)?.parse().ok()
    }

    /// Parses a term. Recovery raises a group's term, so a term that is large enough to risk an
    /// overflow is rejected.
    fn term(&mut self, name: &str) -> Option<Term> {
        self.number(name).filter(|term| *term < 1 << 62).map(Term)
    }

    fn survey(&mut self) -> Option<Survey> {
        let host = match self.value("host")? {
            NONE => None,
            host => Some(host.parse().ok()?),
        };
        let folder = u128::from_str_radix(self.value("folder")?, 16).ok()?;
        let starts = self.number("starts")?;
        let is_old_copy = self.value("old-copy")? != "no";
        let mut groups = BTreeMap::new();
        while !self.0.is_empty() {
            groups.insert(self.number("group")?, self.survivor()?);
        }
        Some(Survey { host, folder, starts, is_old_copy, groups })
    }

    fn survivor(&mut self) -> Option<Survivor> {
        let identity = GroupIdentity(u64::from_str_radix(self.value("identity")?, 16).ok()?);
        let member_identity = MemberIdentity { member: MemberId(self.number("member")?), identity };
        let term = self.term("term")?;
        let last =
            Position { term: self.term("last-term")?, index: Index(self.number("last-index")?) };
        let voters = self.list("voters")?;
        let next_voters = if self.0.first() == Some(&"next-voters") {
            Some(self.list("next-voters")?)
        } else {
            None
        };
        let mut snapshot = Snapshot::Intact;
        if self.0.first() == Some(&"snapshot") {
            let found = self.value("snapshot")?;
            snapshot = DAMAGES.iter().find(|(_, word)| *word == found)?.0;
        }
        Some(Survivor { member_identity, term, last, voters, next_voters, snapshot })
    }

    fn list(&mut self, name: &str) -> Option<Vec<u64>> {
        let numbers = self.value(name)?.split(',').filter(|number| *number != NONE);
        numbers.map(|number| number.parse().ok()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn survey(seed: u64) -> Survey {
        let mut generator = fastrand::Rng::with_seed(seed);
        let mut random = || generator.u64(..) >> generator.u32(2..64);
        let mut groups = BTreeMap::new();
        for _ in 0..seed % 4 {
            let member_identity =
                MemberIdentity { member: MemberId(random()), identity: GroupIdentity(random()) };
            let last = Position { term: Term(random()), index: Index(random()) };
            let voters = (0..random() % 4).map(|_| random()).collect();
            let term = Term(random());
            let next_voters = (seed % 5 == 1).then(|| vec![random()]);
            let snapshot = DAMAGES.get(seed as usize % 7).map_or(Snapshot::Intact, |it| it.0);
            groups.insert(
                random(),
                Survivor { member_identity, term, last, voters, next_voters, snapshot },
            );
        }
        let host = Some(random()).filter(|host| host % 5 > 0);
        let folder = random().into();
        Survey { host, folder, starts: random(), is_old_copy: seed.is_multiple_of(3), groups }
    }

    #[test]
    fn reports_round_trip_despite_whitespace_changes() {
        for seed in 0..100 {
            let text = write(&survey(seed));
            let from_windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
            for text in [&text, &from_windows, &text.replace(' ', "\n  "), text.trim()] {
                assert_eq!(read(text), Ok(vec![survey(seed)]), "{text}");
            }
            let both = write(&survey(seed + 1)) + &from_windows;
            assert_eq!(read(&both), Ok(vec![survey(seed + 1), survey(seed)]));
        }
    }

    #[test]
    fn a_report_inside_other_text_is_rejected() {
        let text = write(&survey(1));
        let quoted = format!("> {}", text.replace('\n', "\n> "));
        for text in [format!("```text\n{text}```\n"), quoted, format!("{{\"report\":{text:?}}}")] {
            assert_eq!(read(&text), Err(Defect::NoReport), "{text}");
        }
    }

    #[test]
    fn every_truncated_or_modified_report_is_rejected() {
        for seed in 0..8 {
            let text = write(&survey(seed));
            let text = text.trim();
            for place in 0..text.len() {
                let defect = if place < MAGIC.len() { Defect::NoReport } else { Defect::Cut };
                assert_eq!(read(&text[..place]), Err(defect), "{}", &text[..place]);
                for other in ["0", "ä"].into_iter().filter(|it| **it != text[place..=place]) {
                    let changed = [&text[..place], other, &text[place + 1..]].concat();
                    assert!(read(&changed).is_err(), "{changed}");
                }
            }
        }
    }

    #[test]
    fn mutated_reports_with_a_valid_checksum_are_rejected_or_round_trip() {
        let odd = [NONE, END, MAGIC, "group", "0", "-1", "1,,2", "99999999999999999999999", "ä"];
        for seed in 0..2000 {
            let text = write(&survey(seed));
            let mut words = words(&text);
            words.truncate(words.len() - 2);
            let mut random = fastrand::Rng::with_seed(!seed);
            let place = random.usize(..words.len());
            words.splice(place..=place, odd.get(random.usize(..12)).copied());
            let text = format!("{} {END} {}", words.join(" "), checksum(&words));
            for survey in read(&text).into_iter().flatten() {
                assert_eq!(read(&write(&survey)), Ok(vec![survey]), "seed {seed}");
            }
        }
    }
}
