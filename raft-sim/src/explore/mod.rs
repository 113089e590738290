//! An exhaustive search in a small scope: every interleaving of events for a few nodes, terms and
//! entries, with all invariants checked after every step. The random simulation (`run`) finds bugs
//! in large groups by chance. The exhaustive search finds every bug that can occur within its
//! scope.
//!
//! A search state consists of the nodes with their disks, the messages in flight, the history kept
//! by the invariant checks, and the remaining budget (of proposals, crashes and so on). The search
//! is breadth-first, so it finds a short counterexample. The nodes run the real Raft core. The same
//! state of a single node recurs in many search states. So the core runs only once for each pair of
//! node state and input, and the result is cached.
//!
//! The following reductions shrink the state space without missing any violation:
//! - Message loss is not a separate step: a lost message is one that stays in flight and is never
//!   delivered. A delivered message also stays in flight, so that it can be delivered again (unless
//!   the scope limits duplicates).
//! - A new state is skipped if a visited state *covers* it. That means that both have the same node
//!   states and check history, and that the visited state has at least the same messages in flight
//!   and at least as much budget left.
//! - An obsolete message is removed from the network if delivering it has no effect
//!   (`local::is_over`). Obsolete means that it is from an earlier term, or is a response that its
//!   receiver no longer waits for. This relies on terms never decreasing, which a separate check
//!   confirms.
//! - Node 1 always campaigns first, because the other cases are symmetric.
//!
//! The exhaustive search has no clocks, reads, membership changes or snapshots. After each input,
//! the application either handles all Readies or crashes while doing so. The random simulation
//! covers the remaining behaviour.

mod invariants;
mod local;

use std::collections::HashMap;
use std::hash::Hash;
use std::rc::Rc;
use std::time::{Duration, Instant};

use raftcore::{Message, RoleKind, describe, wire};

use self::invariants::{History, check_disks};
use self::local::{Act, Input, Local, Look, Messages, is_over};
use crate::check::Violation;
use crate::random::Mixed;
use crate::sabotage::Sabotage;

/// The bounds of an exhaustive search: how many nodes, terms, proposals and faults it explores.
#[derive(Clone, Copy, Debug)]
pub struct Scope {
    /// The number of nodes, at most three.
    pub nodes: usize,
    /// The last term in which a node campaigns.
    pub terms: u64,
    /// The number of proposed entries, not counting the empty entry that each new leader appends.
    pub proposals: u8,
    /// The maximum number of node crashes on each path of the search.
    pub crashes: u8,
    /// The number of messages that may be delivered twice. With `None`, every message may be
    /// delivered any number of times.
    pub duplicates: Option<u8>,
    /// The maximum number of times that leaders send heartbeats, on each path of the search.
    pub beats: u8,
    /// Whether nodes request pre-votes first.
    pub pre_vote: bool,
    /// The bug to inject into the simulated application.
    pub sabotage: Sabotage,
    /// Whether it is a violation to send a vote, a vote request or an acknowledgement before the
    /// state that it depends on is durable. If false, the search reports only the violations that
    /// such a message causes later.
    pub promises: bool,
    /// The maximum number of states.
    pub max_states: usize,
    /// The time limit.
    pub max_time: Duration,
}

impl Default for Scope {
    fn default() -> Self {
        Self {
            nodes: 3,
            terms: 2,
            proposals: 0,
            crashes: 0,
            duplicates: None,
            beats: 0,
            pre_vote: false,
            sabotage: Sabotage::None,
            promises: true,
            max_states: usize::MAX,
            max_time: Duration::MAX,
        }
    }
}

/// The result of a search.
#[derive(Clone, Debug, Default)]
pub struct Found {
    /// The number of distinct states of the whole group, not counting redundant ones. A state is
    /// redundant if another state differs only by having more messages in flight, or more
    /// proposals, crashes, duplicates or heartbeats left to use.
    pub states: usize,
    /// The number of transitions that were explored.
    pub steps: u64,
    /// The length of the longest path that the search took to a state.
    pub depth: usize,
    /// The number of distinct single-node states.
    pub locals: usize,
    /// The number of inputs that were run on a real Raft node, rather than answered from the cache.
    pub asked: usize,
    /// Whether the whole scope was searched.
    pub is_exhausted: bool,
    /// The highest commit index.
    pub committed: u64,
    /// Whether any explored state has two leaders at once, in different terms.
    pub two_leaders: bool,
    /// The violation, and the steps that lead to it.
    pub violation: Option<(Violation, Vec<String>)>,
}

/// How many proposals, crashes, duplicate messages and heartbeats the search may still use on this
/// path.
#[derive(Clone, Copy, Debug)]
struct Left {
    proposals: u8,
    crashes: u8,
    duplicates: u8,
    beats: u8,
}

const MAX_NODES: usize = 3;

/// A state of the whole group. To keep it small, it holds numeric ids of interned values: each
/// node's state, the history and the messages.
#[derive(Clone, Debug)]
struct State {
    locals: [u32; MAX_NODES],
    history: u32,
    left: Left,
    /// The messages in flight, sorted.
    network: Vec<u32>,
}

/// The result of an input at one node, independent of the other nodes.
#[derive(Debug)]
struct Step {
    to: u32,
    sent: Vec<u32>,
    looks: Vec<Look>,
    places: u8,
    violation: Option<Violation>,
}

/// One transition of the search: the node that acts, its input, and whether a delivered message
/// stays in flight.
#[derive(Clone, Copy, Debug)]
struct Move {
    slot: u8,
    act: Act,
    stays: bool,
}

/// A table that stores each value once and gives it a number.
#[derive(Debug)]
struct Names<K, V> {
    numbers: HashMap<K, u32, Mixed>,
    values: Vec<V>,
}

/// The messages in flight in a visited search state, and how many proposals, crashes, duplicates
/// and heartbeats it has left. The rest of that state is the key in the `visited` table.
#[derive(Debug)]
struct Known {
    number: u32,
    left: Left,
    network: Box<[u32]>,
    /// A 64-bit summary of `network`: each message sets the bit `message % 64`. `covers` compares
    /// two states' summaries first, which avoids most of the slower comparisons of their message
    /// sets.
    bits: u64,
}

impl Known {
    /// Whether this search state makes another one, which the arguments describe, redundant. It
    /// does if it has at least as many proposals, crashes, duplicates and heartbeats left, and has
    /// every message of `network` in flight.
    fn covers(&self, left: &Left, network: &[u32], bits: u64) -> bool {
        let own = &self.left;
        let mut rest = self.network.iter();
        self.bits & bits == bits
            && own.proposals >= left.proposals
            && own.crashes >= left.crashes
            && own.duplicates >= left.duplicates
            && own.beats >= left.beats
            && network.iter().all(|wanted| rest.find(|has| *has >= wanted) == Some(wanted))
    }
}

impl<K: Hash + Eq, V> Names<K, V> {
    fn new() -> Self {
        Self { numbers: HashMap::default(), values: Vec::new() }
    }

    fn name(&mut self, key: K, value: impl FnOnce() -> V) -> u32 {
        let next = self.values.len() as u32;
        let number = *self.numbers.entry(key).or_insert(next);
        if number == next {
            self.values.push(value());
        }
        number
    }

    fn get(&self, number: u32) -> &V {
        &self.values[number as usize]
    }
}

impl Messages for Names<Vec<u8>, Message> {
    fn message(&self, number: u32) -> Message {
        self.get(number).clone()
    }
}

/// A table of small maps, indexed by the number that an interned state was given. A single large
/// map would have poor cache locality.
struct Rows<K, V>(Vec<HashMap<K, V, Mixed>>);

impl<K, V> Rows<K, V> {
    fn row(&mut self, number: u32) -> &mut HashMap<K, V, Mixed> {
        let row = number as usize;
        if self.0.len() <= row {
            self.0.resize_with(row + 1, HashMap::default);
        }
        &mut self.0[row]
    }
}

/// How a state was first reached.
#[derive(Clone, Copy, Debug)]
struct Reached {
    from: u32,
    by: Move,
}

struct Search {
    scope: Scope,
    began: Instant,
    messages: Names<Vec<u8>, Message>,
    locals: Names<String, Local>,
    ghosts: Names<Rc<History>, Rc<History>>,
    /// Caches the result of giving an input to a node. There is one row per node state, which maps
    /// each input to the index of its result in `made`.
    steps: Rows<Act, u32>,
    made: Vec<Step>,
    /// Caches the results of `has_effect`. `effects[s][m]` is the result for delivering the message
    /// with id `m` to a node whose state has id `s`.
    effects: Vec<Vec<Option<bool>>>,
    /// Caches how a transition changes the `History`, the record that the invariant checks keep.
    /// Maps (old history, index in `made`) to the new history. Histories are indexes into `ghosts`.
    seen_by: Rows<u32, u32>,
    visited: Rows<[u32; MAX_NODES], Vec<Known>>,
    reached: Vec<Reached>,
    found: Found,
}

/// Searches the whole scope, or up to its limits.
#[must_use]
pub fn explore(scope: &Scope) -> Found {
    let mut search = Search {
        scope: Scope { nodes: scope.nodes.clamp(1, MAX_NODES), ..*scope },
        began: Instant::now(),
        messages: Names::new(),
        locals: Names::new(),
        ghosts: Names::new(),
        steps: Rows(Vec::new()),
        made: Vec::new(),
        effects: Vec::new(),
        seen_by: Rows(Vec::new()),
        visited: Rows(Vec::new()),
        reached: Vec::new(),
        found: Found::default(),
    };
    search.run();
    search.found.locals = search.locals.values.len();
    search.found.asked = search.made.len();
    search.found.states = search.visited.0.iter().flat_map(HashMap::values).map(Vec::len).sum();
    search.found
}

impl Search {
    fn run(&mut self) {
        let mut layer = match self.begin() {
            Ok(first) => vec![(first, 0)],
            Err(violation) => {
                self.found.violation = Some((violation, Vec::new()));
                return;
            }
        };
        while !layer.is_empty() {
            let mut next = Vec::new();
            // Sort for cache locality: similar states use the same parts of the tables.
            layer.sort_by_key(|(state, _)| (state.history, state.locals));
            for (state, number) in layer {
                if !self.is_known(&state, number) {
                    continue;
                }
                if let Err((violation, by)) = self.expand(&state, number, &mut next) {
                    let way = self.way(number, by);
                    self.found.violation = Some((violation, way));
                    return;
                }
                let is_late = number % 1024 == 0 && self.began.elapsed() > self.scope.max_time;
                if is_late || self.reached.len() > self.scope.max_states {
                    return;
                }
            }
            self.found.depth += usize::from(!next.is_empty());
            layer = next;
        }
        self.found.is_exhausted = true;
    }

    fn begin(&mut self) -> Result<State, Violation> {
        let scope = self.scope;
        let mut locals = [0; MAX_NODES];
        for (slot, number) in locals.iter_mut().enumerate().take(scope.nodes) {
            let (local, print) = Local::founder(&scope, slot)?;
            *number = self.locals.name(print, || local);
        }
        let history = Rc::new(History::new());
        let first = State {
            locals,
            history: self.ghosts.name(history.clone(), || history),
            left: Left {
                proposals: scope.proposals,
                crashes: scope.crashes,
                duplicates: scope.duplicates.unwrap_or(1),
                beats: scope.beats,
            },
            network: Vec::new(),
        };
        self.is_new(&first, 0);
        let input = Input::Campaign;
        let by = Move { slot: 0, act: Act { input, crash_at: None }, stays: false };
        self.reached.push(Reached { from: 0, by });
        Ok(first)
    }

    /// Explores every possible step from a state.
    fn expand(
        &mut self,
        state: &State,
        number: u32,
        next: &mut Vec<(State, u32)>,
    ) -> Result<(), (Violation, Move)> {
        self.look_at(state);
        for (slot, input, stays) in self.inputs(state, number == 0) {
            let plain = Move { slot, act: Act { input, crash_at: None }, stays };
            let places = self.go(state, number, plain, next)?;
            if state.left.crashes > 0 && !matches!(input, Input::Crash { .. }) {
                for place in 0..places {
                    let act = Act { input, crash_at: Some(place) };
                    self.go(state, number, Move { act, ..plain }, next)?;
                }
            }
        }
        Ok(())
    }

    /// Returns the inputs that a node can receive in `state`. The result does not include crashes
    /// that interrupt the handling of an input: `expand` adds those.
    fn inputs(&self, state: &State, is_first: bool) -> Vec<(u8, Input, bool)> {
        let mut inputs = Vec::new();
        for slot in 0..self.scope.nodes as u8 {
            let local = self.locals.get(state.locals[usize::from(slot)]);
            let leads = local.status.soft_state.role == RoleKind::Leader;
            let mut may = |holds: bool, input| inputs.extend(holds.then_some((slot, input, false)));
            may(!leads && local.status.hard_state.term.0 < self.scope.terms, Input::Campaign);
            if is_first {
                // All nodes start in the same state, so it is enough to explore the case in which
                // node 1 campaigns first.
                return inputs;
            }
            may(leads && state.left.proposals > 0, Input::Propose);
            may(leads && state.left.beats > 0, Input::Beat);
            may(state.left.crashes > 0, Input::Crash { keeps: false });
            may(state.left.crashes > 0 && local.disk.has_unsynced(), Input::Crash { keeps: true });
        }
        let mut before = None;
        for number in &state.network {
            if before.replace(number) == Some(number) {
                continue;
            }
            let slot = self.messages.get(*number).to.get() as u8 - 1;
            if self.scope.duplicates.is_some() {
                inputs.push((slot, Input::Take(*number), false));
            }
            if state.left.duplicates > 0 {
                inputs.push((slot, Input::Take(*number), true));
            }
        }
        inputs
    }

    /// Performs the transition `by`, checks the invariants and adds the resulting state. Returns
    /// the number of points at which the node could crash while handling the input.
    fn go(
        &mut self,
        state: &State,
        number: u32,
        by: Move,
        next: &mut Vec<(State, u32)>,
    ) -> Result<u8, (Violation, Move)> {
        let at = usize::from(by.slot);
        let name = self.step(state.locals[at], by.act);
        let history = self.check(state, at, name).map_err(|violation| (violation, by))?;
        let step = &self.made[name as usize];
        let places = step.places;
        self.found.steps += 1;
        // Return early if the step changed nothing and sent no new message, because it yields no
        // new state. This is common: most steps redeliver a message without effect.
        let is_on_its_way = |message| state.network.binary_search(message).is_ok();
        if self.scope.duplicates.is_none()
            && (step.to, history) == (state.locals[at], state.history)
            && step.sent.iter().all(is_on_its_way)
        {
            return Ok(places);
        }
        let mut network = Vec::with_capacity(state.network.len() + step.sent.len());
        network.extend_from_slice(&state.network);
        let mut after = State { history, network, ..*state };
        after.locals[at] = step.to;
        let left = &mut after.left;
        match by.act.input {
            Input::Take(message) if !by.stays => {
                after.network.retain({
                    let mut taken = false;
                    move |other| *other != message || std::mem::replace(&mut taken, true)
                });
            }
            Input::Take(_) => left.duplicates -= u8::from(self.scope.duplicates.is_some()),
            Input::Propose => left.proposals -= 1,
            Input::Beat => left.beats -= 1,
            Input::Campaign | Input::Crash { .. } => {}
        }
        let crashes = by.act.crash_at.is_some() || matches!(by.act.input, Input::Crash { .. });
        left.crashes -= u8::from(crashes);
        after.network.extend_from_slice(&step.sent);
        after.network.retain(|message| self.has_effect(*message, &after.locals));
        after.network.sort_unstable();
        if self.scope.duplicates.is_none() {
            after.network.dedup();
        }
        if self.is_new(&after, self.reached.len() as u32) {
            next.push((after, self.reached.len() as u32));
            self.reached.push(Reached { from: number, by });
        }
        Ok(places)
    }

    /// Adds `state` to the visited set, unless a visited state makes it redundant (see
    /// `Known::covers`). Removes the visited states that `state` makes redundant. Returns whether
    /// `state` was added.
    fn is_new(&mut self, state: &State, number: u32) -> bool {
        let known = self.visited.row(state.history).entry(state.locals).or_default();
        let bits = state.network.iter().fold(0, |bits, message| bits | 1 << (message % 64));
        if known.iter().rev().any(|other| other.covers(&state.left, &state.network, bits)) {
            return false;
        }
        let network = state.network.clone().into();
        let new = Known { number, left: state.left, network, bits };
        known.retain(|other| !new.covers(&other.left, &other.network, other.bits));
        known.push(new);
        true
    }

    /// Whether `state` is still in the visited set. A state is removed from that set when a later
    /// state makes it redundant (see `Known::covers`).
    fn is_known(&mut self, state: &State, number: u32) -> bool {
        let known = self.visited.row(state.history).get(&state.locals);
        known.is_some_and(|known| known.iter().any(|other| other.number == number))
    }

    /// Gives the input `act` to a node in state `local`. The resulting `Step` is computed only
    /// once, and cached in `self.made`. Returns its index in that list.
    fn step(&mut self, local: u32, act: Act) -> u32 {
        if let Some(known) = self.steps.row(local).get(&act) {
            return *known;
        }
        let done = self.locals.get(local).act(&self.scope, act, &self.messages);
        let messages = &mut self.messages;
        let name = |message: Message| messages.name(wire::encode(&message).to_vec(), || message);
        let step = Step {
            sent: done.sent.into_iter().map(name).collect(),
            to: self.locals.name(done.print, || done.local),
            looks: done.looks,
            places: done.places,
            violation: done.verdict.err(),
        };
        let number = self.made.len() as u32;
        self.made.push(step);
        self.steps.row(local).insert(act, number);
        number
    }

    /// Runs the invariant checks on the transition `self.made[name]`. The checks record what they
    /// observe in a copy of the state's `History`. Returns the id of the resulting `History`.
    fn check(&mut self, state: &State, slot: usize, name: u32) -> Result<u32, Violation> {
        let step = &self.made[name as usize];
        if let Some(violation) = &step.violation {
            return Err(violation.clone());
        }
        if step.looks.is_empty() {
            return Ok(state.history);
        }
        let history = match self.seen_by.row(state.history).get(&name) {
            Some(known) => *known,
            None => {
                let mut history = History::clone(self.ghosts.get(state.history));
                history.see(slot, &step.looks)?;
                let history = Rc::new(history);
                let number = self.ghosts.name(history.clone(), || history);
                self.seen_by.row(state.history).insert(name, number);
                number
            }
        };
        let local = |at: usize| state.locals.get(at).map(|number| self.locals.get(*number));
        check_disks(slot, &step.looks, self.ghosts.get(history), local)?;
        Ok(history)
    }

    /// Whether a message can still have an effect on one of these nodes.
    fn has_effect(&mut self, number: u32, locals: &[u32; MAX_NODES]) -> bool {
        let message = self.messages.get(number);
        let Some(&local) = locals.get(message.to.get() as usize - 1) else { return false };
        let (row, column) = (local as usize, number as usize);
        if let Some(Some(known)) = self.effects.get(row).and_then(|row| row.get(column)) {
            return *known;
        }
        let has_effect = !is_over(message, &self.locals.get(local).status) || {
            let step = self.step(local, Act { input: Input::Take(number), crash_at: None });
            let step = &self.made[step as usize];
            step.to != local || !step.sent.is_empty() || step.violation.is_some()
        };
        self.effects.resize(self.locals.values.len(), Vec::new());
        self.effects[row].resize(self.messages.values.len(), None);
        self.effects[row][column] = Some(has_effect);
        has_effect
    }

    /// Updates the statistics on how far the search got, so that a search that explores too little
    /// can be noticed.
    fn look_at(&mut self, state: &State) {
        let status = |slot: usize| &self.locals.get(state.locals[slot]).status;
        let mut leaders = 0;
        for slot in 0..self.scope.nodes {
            let status = status(slot);
            leaders += usize::from(status.soft_state.role == RoleKind::Leader);
            self.found.committed = self.found.committed.max(status.hard_state.commit.0);
        }
        self.found.two_leaders |= leaders > 1;
    }

    /// Describes the path to a state, plus one more step.
    fn way(&self, to: u32, last: Move) -> Vec<String> {
        let mut way = vec![self.describe(last)];
        let mut at = to;
        while at != 0 {
            let Reached { from, by } = self.reached[at as usize];
            way.push(self.describe(by));
            at = from;
        }
        way.reverse();
        way
    }

    fn describe(&self, by: Move) -> String {
        let node = by.slot + 1;
        let what = match by.act.input {
            Input::Take(number) => {
                let text = describe::message(&self.messages.get(number).into());
                let counted = self.scope.duplicates.is_some();
                let stays = if by.stays && counted {
                    ", and a duplicate of it stays in flight"
                } else {
                    ""
                };
                format!("takes {text}{stays}")
            }
            Input::Campaign => "campaigns".into(),
            Input::Propose => "proposes".into(),
            Input::Beat => "sends heartbeats".into(),
            Input::Crash { keeps: true } => "crashes and keeps its unsynced write".into(),
            Input::Crash { keeps: false } => "crashes and loses any unsynced write".into(),
        };
        let crash = match by.act.crash_at {
            None => "",
            Some(place) if place % 2 == 0 => ", and crashes before it writes",
            Some(_) => ", and crashes after it writes",
        };
        format!("node {node} {what}{crash}")
    }
}
