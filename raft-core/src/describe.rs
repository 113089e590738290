//! Formats messages, entries and node state as text, for scripted test scenarios, other tests and
//! debugging.
//!
//! The text formats are those of etcd's raft, so that both implementations' output for a scripted
//! test scenario can be compared byte for byte. The formats are stable because the scenarios depend
//! on them. Messages are passed as `schema::Message`, so that storage thread messages can be
//! printed too. Nothing is validated and nothing fails: an unknown enum value prints as its number.
//! Errors are formatted by their own types.

use std::fmt;

use crate::entry::{Entries, Entry, EntryKind};
use crate::ids::NodeId;
use crate::membership::{AnyConfChange, ConfChangeKind, ConfChangeSingle, ConfChangeV2};
use crate::message::MessageKind;
use crate::state::{ConfState, HardState, ReadState, RoleKind, Snapshot, SoftState};
use crate::wire::{Decode, schema};

/// Formats a message, for example
/// `1->2 MsgApp Term:1 Log:1/3 Commit:3 Entries:[1/4 EntryNormal "x"]`. The responses nested in a
/// storage thread message follow on separate lines, indented by two spaces.
#[must_use]
pub fn message(m: &schema::Message) -> String {
    indented_message(m, "")
}

fn indented_message(m: &schema::Message, indent: &str) -> String {
    let kind = match MessageKind::from_number(m.kind) {
        Some(kind) => kind.wire_name().to_owned(),
        None => m.kind.to_string(),
    };
    let (from, to) = (address(m.from), address(m.to));
    let mut text =
        format!("{indent}{from}->{to} {kind} Term:{} Log:{}/{}", m.term, m.log_term, m.index);
    if m.reject {
        text += &format!(" Rejected (Hint: {})", m.reject_hint);
    }
    if m.commit != 0 {
        text += &format!(" Commit:{}", m.commit);
    }
    if m.vote != 0 {
        text += &format!(" Vote:{}", m.vote);
    }
    match &m.entries[..] {
        [] => {}
        [one] => text += &format!(" Entries:[{}]", flat_entry(one)),
        several => {
            let lines = several.iter().map(|e| format!("\n{indent}  {}", flat_entry(e)));
            text += &format!(" Entries:[{}\n{indent}]", lines.collect::<String>());
        }
    }
    if let Some(s) = m.snapshot.clone().filter(|s| !s.is_empty()) {
        text += &format!("\n{indent}  Snapshot: {}", snapshot(&s.into()));
    }
    if !m.responses.is_empty() {
        let deeper = format!("{indent}  ");
        let lines = m.responses.iter().map(|m| format!("\n{}", indented_message(m, &deeper)));
        text += &format!(" Responses:[{}\n{indent}]", lines.collect::<String>());
    }
    text
}

/// Formats a node id in hexadecimal, or a reserved id by its name.
fn address(id: u64) -> String {
    match id {
        0 => "None".to_owned(),
        NodeId::APPEND_THREAD => "AppendThread".to_owned(),
        NodeId::APPLY_THREAD => "ApplyThread".to_owned(),
        member => format!("{member:x}"),
    }
}

/// An entry, for example `1/4 EntryNormal "x"`, or `1/5 EntryConfChangeV2 v3 r1` for a membership
/// change (see [`changes`]).
#[must_use]
pub fn entry(e: &Entry) -> String {
    let content = match e.kind {
        EntryKind::Normal => format!("EntryNormal {}", quoted(&e.data)),
        EntryKind::ConfChange => {
            let steps = schema::ConfChange::decode(&e.data).map(|c| step(c.kind, c.node_id));
            format!("EntryConfChange {}", steps.unwrap_or_else(|error| error.to_string()))
        }
        EntryKind::ConfChangeV2 => {
            let steps = schema::ConfChangeV2::decode(&e.data)
                .map(|change| joined(change.changes.iter().map(|c| step(c.kind, c.node_id))));
            format!("EntryConfChangeV2 {}", steps.unwrap_or_else(|error| error.to_string()))
        }
    };
    // Trim, because an empty membership change would leave a trailing space.
    format!("{} {}", e.position(), content.trim_end())
}

fn flat_entry(e: &schema::Entry) -> String {
    match Entry::try_from(e.clone()) {
        Ok(known) => entry(&known),
        Err(_) => format!("{}/{} {}", e.term, e.index, e.kind),
    }
}

/// Formats entries, one per line.
#[must_use]
pub fn entries(list: &Entries) -> String {
    list.iter().map(|e| entry(e) + "\n").collect()
}

/// A hard state, for example `Term:1 Vote:2 Commit:4`. `Vote` is omitted if there is no vote.
#[must_use]
pub fn hard_state(state: &HardState) -> String {
    let vote = state.vote.map_or_else(String::new, |vote| format!(" Vote:{}", vote.get()));
    format!("Term:{}{vote} Commit:{}", state.term, state.commit)
}

/// A soft state, for example `Lead:1 State:StateFollower`. An unknown leader prints as 0.
#[must_use]
pub fn soft_state(state: &SoftState) -> String {
    format!("Lead:{} State:{}", NodeId::or_zero(state.leader), role(state.role))
}

/// A role, for example `StateFollower`.
#[must_use]
pub const fn role(role: RoleKind) -> &'static str {
    match role {
        RoleKind::Follower => "StateFollower",
        RoleKind::Candidate => "StateCandidate",
        RoleKind::Leader => "StateLeader",
        RoleKind::PreCandidate => "StatePreCandidate",
    }
}

/// A membership, for example
/// `Voters:[1 2] VotersOutgoing:[] Learners:[3] LearnersNext:[] AutoLeave:false`.
#[must_use]
pub fn conf_state(state: &ConfState) -> String {
    format!(
        "Voters:[{}] VotersOutgoing:[{}] Learners:[{}] LearnersNext:[{}] AutoLeave:{}",
        joined(&state.voters),
        joined(&state.voters_outgoing),
        joined(&state.learners),
        joined(&state.learners_next),
        state.auto_leave
    )
}

/// Formats a snapshot without its data, for example `Index:11 Term:1 ConfState:` followed by the
/// membership.
#[must_use]
pub fn snapshot(s: &Snapshot) -> String {
    format!("Index:{} Term:{} ConfState:{}", s.index(), s.term(), conf_state(&s.conf_state))
}

/// Formats a membership change in full, for example
/// `transition:ConfChangeTransitionAuto changes:{type:ConfChangeAddNode node_id:2}`. If the change
/// has a context, a space and `context:"…"` follow. A `ConfChange` prints as the equivalent
/// `ConfChangeV2`.
#[must_use]
pub fn conf_change(change: &AnyConfChange) -> String {
    let change = ConfChangeV2::from(change.clone());
    let mut text = format!("transition:ConfChangeTransition{:?}", change.transition);
    for step in &change.changes {
        let kind = match step.kind {
            ConfChangeKind::AddVoter => "ConfChangeAddNode",
            ConfChangeKind::Remove => "ConfChangeRemoveNode",
            ConfChangeKind::Update => "ConfChangeUpdateNode",
            ConfChangeKind::AddLearner => "ConfChangeAddLearnerNode",
        };
        text += &format!(" changes:{{type:{kind} node_id:{}}}", step.node);
    }
    if !change.context.is_empty() {
        text += &format!(" context:{}", quoted(&change.context));
    }
    text
}

/// Formats the steps of a membership change as tokens, for example `v3 r1`: `v` adds a voter, `l`
/// adds a learner, `r` removes a member, `u` updates one.
#[must_use]
pub fn changes(steps: &[ConfChangeSingle]) -> String {
    joined(steps.iter().map(|change| step(change.kind as i32, change.node)))
}

/// Formats one step of a membership change, for example `v3`. `kind` is the numeric value of a
/// [`ConfChangeKind`].
fn step(kind: i32, node: u64) -> String {
    let token = match kind {
        0 => "v",
        1 => "r",
        2 => "u",
        3 => "l",
        _ => "unknown",
    };
    format!("{token}{node}")
}

/// Read states with their contexts as lists of bytes, for example `[{5 [97 98]} {6 []}]`.
#[must_use]
pub fn read_states(states: &[ReadState]) -> String {
    let texts =
        states.iter().map(|state| format!("{{{} [{}]}}", state.index, joined(&*state.context)));
    format!("[{}]", joined(texts))
}

/// Joins the items with spaces.
fn joined(items: impl IntoIterator<Item = impl ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(" ")
}

/// Formats bytes as a quoted string on one line. Printable characters are kept, other characters
/// are escaped, and invalid UTF-8 prints as `\xNN`.
#[must_use]
pub fn quoted(data: &[u8]) -> String {
    let mut text = String::from("\"");
    for chunk in data.utf8_chunks() {
        text.extend(chunk.valid().chars().map(escaped));
        text.extend(chunk.invalid().iter().map(|byte| format!("\\x{byte:02x}")));
    }
    text + "\""
}

fn escaped(c: char) -> String {
    match c {
        '"' | '\\' => format!("\\{c}"),
        '\x07' => "\\a".to_owned(),
        '\x08' => "\\b".to_owned(),
        '\x0c' => "\\f".to_owned(),
        '\n' => "\\n".to_owned(),
        '\r' => "\\r".to_owned(),
        '\t' => "\\t".to_owned(),
        '\x0b' => "\\v".to_owned(),
        ' '..='~' => c.to_string(),
        '\0'..='\x7f' => format!("\\x{:02x}", u32::from(c)),
        c if is_printable(c) => c.to_string(),
        '\0'..='\u{ffff}' => format!("\\u{:04x}", u32::from(c)),
        c => format!("\\U{:08x}", u32::from(c)),
    }
}

/// Whether a non-ASCII character is printed unescaped. The standard library reveals that only
/// through its debug escaping, which also escapes combining marks.
fn is_printable(c: char) -> bool {
    c.escape_debug().eq([c])
}

/// The parts of a Ready, for printing. Each non-empty part gets its own lines; a Ready with no
/// parts prints as `<empty Ready>`.
#[derive(Clone, Copy, Debug)]
pub struct ReadyParts<'a> {
    /// The soft state, if it changed.
    pub soft_state: Option<&'a SoftState>,
    /// The hard state, if it changed. An empty one counts as absent.
    pub hard_state: Option<&'a HardState>,
    /// Reads that may be served.
    pub read_states: &'a [ReadState],
    /// Entries to persist.
    pub entries: &'a Entries,
    /// A snapshot to persist. An empty one counts as absent.
    pub snapshot: Option<&'a Snapshot>,
    /// Entries to apply.
    pub committed: &'a Entries,
    /// Messages to send, including those for the storage threads.
    pub messages: &'a [schema::Message],
    /// Whether the writes must be synced before messages are sent. If all other fields are empty,
    /// `Display` prints `<empty Ready>` regardless of this flag.
    pub must_sync: bool,
}

/// Every line ends with a newline, except `<empty Ready>`.
impl fmt::Display for ReadyParts<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = String::new();
        if let Some(state) = self.soft_state {
            parts += &format!("{}\n", soft_state(state));
        }
        if let Some(state) = self.hard_state.filter(|state| !state.is_empty()) {
            parts += &format!("HardState {}\n", hard_state(state));
        }
        if !self.read_states.is_empty() {
            parts += &format!("ReadStates {}\n", read_states(self.read_states));
        }
        if !self.entries.is_empty() {
            parts += &format!("Entries:\n{}", entries(self.entries));
        }
        if let Some(s) = self.snapshot.filter(|s| !s.is_empty()) {
            parts += &format!("Snapshot {}\n", snapshot(s));
        }
        if !self.committed.is_empty() {
            parts += &format!("CommittedEntries:\n{}", entries(self.committed));
        }
        if !self.messages.is_empty() {
            let lines: String = self.messages.iter().map(|m| message(m) + "\n").collect();
            parts += &format!("Messages:\n{lines}");
        }
        if parts.is_empty() {
            return f.write_str("<empty Ready>");
        }
        write!(f, "Ready MustSync={}:\n{parts}", self.must_sync)
    }
}

#[cfg(test)]
mod tests;
