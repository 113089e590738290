//! Makes each call on two versions of the library, and compares the results.

use std::collections::BTreeMap;
use std::fmt::{Debug, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};

use raftcore::ConfState;

use crate::call::{Answer, Call, NodeCall, StorageCall, Subject};
use crate::known::{self, Case, Past, Then};
use crate::versions::{StorageKind, Version};

/// The two library versions that are compared, and the kind of storage that both use.
#[derive(Clone, Copy)]
pub struct Comparison {
    pub old: Version,
    pub new: Version,
    pub storage: StorageKind,
}

/// Why the comparison for one seed ends early.
pub enum End {
    /// The released and the current version differ in an intended way, and their storages have
    /// diverged as a result.
    Known,
    Unknown(Difference),
}

pub struct Difference {
    pub node: u64,
    /// All calls on the affected node since its storage was created. The last one is the call for
    /// which the two versions returned different results.
    pub calls: Vec<Call>,
    /// The names of the `Answer` fields that differ between the two versions.
    pub parts: Vec<&'static str>,
    /// The differing parts of both versions' results, as text.
    pub text: String,
}

/// How often each named event occurred. The events are the known differences between the released
/// and the current version, and those passed to `Pair::count`.
pub type Counts = BTreeMap<&'static str, u64>;

pub const CALLS: &str = "calls";

/// The nodes that one seed uses. Each node exists twice: in the released version and in the current
/// one.
pub struct Pair<'a> {
    pub comparison: Comparison,
    pub counts: &'a mut Counts,
    pub founding: Founding,
    /// Whether some node was bootstrapped in a way that contradicts `founding`. Either the node
    /// used a different member list, or this seed was not meant to bootstrap at all.
    is_mixed: bool,
    nodes: BTreeMap<u64, Both>,
}

/// How the nodes of one test seed get their initial membership.
#[derive(PartialEq)]
pub enum Founding {
    /// No initial membership: this seed tests a single storage, without a group.
    None,
    Bootstrap(Vec<u64>),
    /// Each initial member starts with this member list in its storage.
    Stored(Vec<u64>),
}

struct Both {
    old: Box<dyn Subject>,
    new: Box<dyn Subject>,
    calls: Vec<Call>,
    past: Past,
}

impl<'a> Pair<'a> {
    pub fn new(comparison: Comparison, counts: &'a mut Counts) -> Self {
        Self {
            comparison,
            counts,
            founding: Founding::None,
            is_mixed: false,
            nodes: BTreeMap::new(),
        }
    }

    pub fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    /// Makes the call on the released and the current version. Returns the released version's
    /// result, so that the choice of later calls does not depend on the current code.
    pub fn call(&mut self, node: u64, call: Call) -> Result<Answer, End> {
        self.count(CALLS);
        let Comparison { old, new, storage } = self.comparison;
        let both = self.nodes.entry(node).or_insert_with(|| Both {
            old: old.subject(storage),
            new: new.subject(storage),
            calls: Vec::new(),
            past: Past::default(),
        });
        if matches!(call, Call::NewStorage(_)) {
            both.calls.clear();
        }
        let new_answer = ask(&mut *both.new, &call);
        let old_call = match known::substitute(old, &call, &both.past, &new_answer) {
            Some((other, name)) => {
                *self.counts.entry(name).or_default() += 1;
                other
            }
            None => known::adapt(old, &call),
        };
        let answer = ask(&mut *both.old, &old_call);
        if let Call::Node(NodeCall::Bootstrap(ids)) = &call {
            self.is_mixed |=
                answer.result == "Ok(())" && self.founding != Founding::Bootstrap(ids.clone());
        }
        both.past.note(&call, &answer);
        both.past.uncommitted_bytes =
            new_answer.status.as_ref().map_or(0, |it| it.uncommitted_bytes);
        both.past.has_other_members |=
            new_answer.events.iter().any(|event| event.starts_with("MembershipDiffers"));
        both.calls.push(call);
        let mut then = Then::Continue;
        if answer != new_answer || answer.result.starts_with(PANIC) {
            let mut case = Case {
                calls: &both.calls,
                stored: &both.past.stored,
                past: &both.past,
                is_mixed: self.is_mixed,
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
        both.past.status.clone_from(&answer.status);
        if let Some(stored) = &answer.stored {
            both.past.stored = stored.clone();
        }
        match then {
            Then::Continue => Ok(answer),
            Then::StopNode => self.call(node, Call::Stop),
            Then::GiveFounders => {
                let stopped = self.call(node, Call::Stop)?;
                let Founding::Stored(founders) = &self.founding else { return Ok(stopped) };
                let members = ConfState::with_voters(founders.clone());
                self.call(node, Call::Storage(StorageCall::SetConfState { index: 0, members }))
            }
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
    add_if_different!(result read events ready sent members status stored);
    if old == new {
        add("result", &old.result, &new.result);
    }
    Difference { node, calls: case.calls.to_vec(), parts, text }
}
