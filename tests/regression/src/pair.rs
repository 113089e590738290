//! Makes each call on two versions, and compares their answers.

use std::collections::BTreeMap;
use std::fmt::{Debug, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::call::{Answer, Call, Stored, Subject};
use crate::known::{self, Case, Then};
use crate::versions::{StorageKind, Version};

/// What is compared with what.
#[derive(Clone, Copy)]
pub struct Comparison {
    pub old: Version,
    pub new: Version,
    pub storage: StorageKind,
}

/// Why a seed ends early.
pub enum End {
    /// A known difference has left the storages in different states.
    Known,
    Unknown(Difference),
}

pub struct Difference {
    pub node: u64,
    /// Every call on that node since its storage was new. The last one shows the difference.
    pub calls: Vec<Call>,
    /// The names of the parts of the answers that differ.
    pub parts: Vec<&'static str>,
    /// Those parts, of both versions.
    pub text: String,
}

/// How often each known difference and each thing that `Pair::count` is told of has happened.
pub type Counts = BTreeMap<&'static str, u64>;

pub const CALLS: &str = "calls";

/// The nodes of one seed, each in both versions.
pub struct Pair<'a> {
    pub comparison: Comparison,
    pub counts: &'a mut Counts,
    nodes: BTreeMap<u64, Both>,
}

struct Both {
    old: Box<dyn Subject>,
    new: Box<dyn Subject>,
    calls: Vec<Call>,
    /// What the old version has said last of its storage.
    stored: Stored,
}

impl<'a> Pair<'a> {
    pub fn new(comparison: Comparison, counts: &'a mut Counts) -> Self {
        Self { comparison, counts, nodes: BTreeMap::new() }
    }

    pub fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    /// Returns the old version's answer, so that the next calls do not depend on this tree.
    pub fn call(&mut self, node: u64, call: Call) -> Result<Answer, End> {
        self.count(CALLS);
        let Comparison { old, new, storage } = self.comparison;
        let both = self.nodes.entry(node).or_insert_with(|| Both {
            old: old.subject(storage),
            new: new.subject(storage),
            calls: Vec::new(),
            stored: Stored::default(),
        });
        if matches!(call, Call::NewStorage(_)) {
            both.calls.clear();
        }
        let answer = ask(&mut *both.old, &known::adapt(old, &call));
        let new_answer = ask(&mut *both.new, &call);
        both.calls.push(call);
        let mut then = Then::Continue;
        if answer != new_answer || answer.result.starts_with(PANIC) {
            let mut case = Case {
                calls: &both.calls,
                stored: &both.stored,
                old: answer.clone(),
                new: new_answer,
            };
            for difference in known::of(self.comparison) {
                for (erase, next) in difference.effects {
                    if case.old != case.new && erase(&mut case) {
                        *self.counts.entry(difference.name).or_default() += 1;
                        then = then.max(*next);
                    }
                }
            }
            if case.old != case.new || answer.result.starts_with(PANIC) {
                return Err(End::Unknown(describe(self.comparison, node, &case)));
            }
        }
        if let Some(stored) = &answer.stored {
            both.stored = stored.clone();
        }
        match then {
            Then::Continue => Ok(answer),
            Then::StopNode => self.call(node, Call::Stop),
            Then::EndSeed => Err(End::Known),
        }
    }
}

const PANIC: &str = "a panic";

fn ask(subject: &mut dyn Subject, call: &Call) -> Answer {
    let answer = catch_unwind(AssertUnwindSafe(|| subject.call(call)));
    answer.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or(panic.downcast_ref::<&str>().copied()).unwrap_or_default();
        Answer { result: format!("{PANIC}: {text}"), ..Answer::default() }
    })
}

fn describe(comparison: Comparison, node: u64, case: &Case<'_>) -> Difference {
    let (mut parts, mut text) = (Vec::new(), String::new());
    let mut add = |part, old: &dyn Debug, new: &dyn Debug| {
        parts.push(part);
        let (old_name, new_name) = (comparison.old.name(), comparison.new.name());
        writeln!(text, "  {part}\n    {old_name:>8}: {old:?}\n    {new_name:>8}: {new:?}").unwrap();
    };
    let (old, new) = (&case.old, &case.new);
    macro_rules! add_if_different {
        ($($part:ident)*) => {$(
            if old.$part != new.$part {
                add(stringify!($part), &old.$part, &new.$part);
            }
        )*};
    }
    add_if_different!(result events ready sent members status stored);
    if old == new {
        add("result", &old.result, &new.result);
    }
    Difference { node, calls: case.calls.to_vec(), parts, text }
}
