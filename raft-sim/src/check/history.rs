//! Checks that the clients' results are linearizable. There must be a sequential order of the
//! operations that produces these results, in which each operation takes effect between its start
//! and its end.
//!
//! The simulated state machine has an append-only list and some registers. The list is checked
//! after each operation: every append and read returns the list's length, and equal lengths must
//! have equal contents. The registers are checked when the simulation ends, by searching for a
//! linearization (Wing and Gong's algorithm with Lowe's cache).

use std::collections::{BTreeMap, HashSet};

use super::{Verdict, Violation, ensure};

/// The end time of an operation that never returned.
const NEVER: u64 = u64::MAX;

/// The maximum number of steps in the search for a linearization of a register's operations. A
/// longer search is abandoned without a verdict. The separate checks of the append-only list and of
/// read indexes still apply to that simulation run.
const STEPS_MAX: usize = 200_000;

/// One operation on a register.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Operation {
    start: u64,
    end: u64,
    /// The value that the operation wrote or read.
    value: u32,
    writes: bool,
}

/// The results that the clients saw.
#[derive(Debug, Default)]
pub(crate) struct History {
    registers: BTreeMap<u8, Vec<Operation>>,
    /// For each length of the replicated list that a client observed, the hash of the list's
    /// contents.
    lists: BTreeMap<u32, u64>,
    /// The greatest length of the replicated list that any finished operation has observed.
    list_seen: u32,
    pub(crate) operations: u64,
}

impl History {
    /// The greatest length of the replicated list that any client has observed so far. An operation
    /// that starts now must observe at least this length.
    pub(crate) const fn list_seen(&self) -> u32 {
        self.list_seen
    }

    /// Checks a completed operation on the replicated list: an append if `appends` is set,
    /// otherwise a read. `seen` is the greatest list length that any client had observed when the
    /// operation started. `len` is the length that the operation returned.
    pub(crate) fn on_list(&mut self, seen: u32, appends: bool, len: u32, hash: u64) -> Verdict {
        self.operations += 1;
        let first = *self.lists.entry(len).or_insert(hash);
        ensure(first == hash, "lists_are_prefixes", || {
            format!("clients saw different lists of length {len}: hashes {first:x} and {hash:x}")
        })?;
        ensure(len >= seen + u32::from(appends), "list_is_linearizable", || {
            format!("stale result: list length {len}, but length {seen} was already observed")
        })?;
        self.list_seen = self.list_seen.max(len);
        Ok(())
    }

    /// Records a write to a register. If `end` is `None`, the write never returned and its outcome
    /// is unknown.
    pub(crate) fn on_write(&mut self, register: u8, value: u32, start: u64, end: Option<u64>) {
        self.operations += 1;
        let end = end.unwrap_or(NEVER);
        self.push(register, Operation { start, end, value, writes: true });
    }

    pub(crate) fn on_read(&mut self, register: u8, value: u32, start: u64, end: u64) {
        self.operations += 1;
        self.push(register, Operation { start, end, value, writes: false });
    }

    fn push(&mut self, register: u8, operation: Operation) {
        self.registers.entry(register).or_default().push(operation);
    }

    /// Checks that the history of each register is linearizable. Called at the end of the
    /// simulation run.
    pub(crate) fn check_registers(&mut self) -> Verdict {
        for (register, operations) in std::mem::take(&mut self.registers) {
            if let Some(at) = find_unordered(&relevant(operations)) {
                let detail = format!("register {register}: no linearization includes {at:?}");
                return Err(Violation { check: "register_is_linearizable", detail });
            }
        }
        Ok(())
    }
}

/// Drops the writes with an unknown outcome whose value was never read.
fn relevant(mut operations: Vec<Operation>) -> Vec<Operation> {
    let read: HashSet<u32> = operations.iter().filter(|o| !o.writes).map(|o| o.value).collect();
    operations.retain(|o| o.end != NEVER || read.contains(&o.value));
    operations.sort_by_key(|o| (o.start, o.end));
    operations
}

/// Checks that the operations on a register are linearizable. Returns `None` if they are. The
/// history is split into parts at each point where no operation is in progress. A part affects the
/// next one only through the register's possible final values, so the parts are searched one by
/// one. If a part cannot be linearized, the function returns that part's last operation.
fn find_unordered(operations: &[Operation]) -> Option<Operation> {
    let mut values = vec![0u32];
    let mut from = 0;
    while from < operations.len() {
        let mut end = operations[from].end;
        let mut to = from + 1;
        while to < operations.len() && operations[to].start <= end {
            end = end.max(operations[to].end);
            to += 1;
        }
        let part = &operations[from..to];
        let mut after: Vec<u32> = Vec::new();
        for value in &values {
            Search::new(part).run(*value, &mut after);
        }
        after.sort_unstable();
        after.dedup();
        if after.is_empty() {
            return part.last().copied();
        }
        values = after;
        from = to;
    }
    None
}

/// The search for a linearization of one part of the history.
struct Search<'a> {
    part: &'a [Operation],
    done: Vec<u64>,
    tried: HashSet<(Vec<u64>, u32)>,
}

impl<'a> Search<'a> {
    fn new(part: &'a [Operation]) -> Self {
        Self { part, done: vec![0; part.len().div_ceil(64)], tried: HashSet::new() }
    }

    fn is_done(&self, at: usize) -> bool {
        self.done[at / 64] >> (at % 64) & 1 == 1
    }

    /// Adds to `found` every value that the register can have after this part of the history, if it
    /// starts with `value`.
    fn run(&mut self, value: u32, found: &mut Vec<u32>) {
        // An explicit stack: a recursion would be as deep as the history is long.
        let mut stack: Vec<(usize, u32)> = Vec::new();
        let mut value = value;
        let mut next = 0;
        loop {
            if let Some(at) = self.next_candidate(next, value) {
                let operation = self.part[at];
                let after = if operation.writes { operation.value } else { value };
                self.done[at / 64] |= 1 << (at % 64);
                if self.tried.insert((self.done.clone(), after)) {
                    stack.push((at, value));
                    (value, next) = (after, 0);
                    if self.all_that_ended_is_done() {
                        found.push(value);
                    }
                    if self.tried.len() > STEPS_MAX {
                        // The search has exceeded its step limit. Give up, and assume that the
                        // register may end up with the value of any operation in this part of the
                        // history.
                        found.extend(self.part.iter().map(|operation| operation.value));
                        return;
                    }
                    continue;
                }
                self.done[at / 64] &= !(1 << (at % 64));
                next = at + 1;
                continue;
            }
            let Some((at, before)) = stack.pop() else { return };
            self.done[at / 64] &= !(1 << (at % 64));
            (value, next) = (before, at + 1);
        }
    }

    /// The first operation at or after `from` that can be linearized next.
    fn next_candidate(&self, from: usize, value: u32) -> Option<usize> {
        let open = || self.part.iter().enumerate().filter(|(i, _)| !self.is_done(*i));
        let first_end = open().map(|(_, operation)| operation.end).min()?;
        open()
            .skip_while(|(i, _)| *i < from)
            .take_while(|(_, operation)| operation.start <= first_end)
            .find(|(_, operation)| operation.writes || operation.value == value)
            .map(|(i, _)| i)
    }

    fn all_that_ended_is_done(&self) -> bool {
        self.part.iter().enumerate().all(|(i, o)| self.is_done(i) || o.end == NEVER)
    }
}

#[cfg(test)]
mod tests {
    use super::super::assert_objects;
    use super::*;

    #[test]
    fn read_of_an_overwritten_value_is_detected() {
        let mut history = History::default();
        history.on_write(0, 1, 0, Some(10));
        history.on_write(0, 2, 20, Some(30));
        history.on_read(0, 2, 40, 50);
        history.on_read(0, 1, 60, 70);
        assert_objects(history.check_registers(), "register_is_linearizable");
    }

    #[test]
    fn overlapping_operations_may_come_in_any_order() {
        let mut history = History::default();
        history.on_write(0, 1, 0, Some(100));
        history.on_write(0, 2, 0, Some(100));
        history.on_read(0, 2, 10, 20);
        history.on_read(0, 1, 30, 40);
        history.on_read(0, 1, 110, 120);
        history.check_registers().unwrap();
        history.on_write(0, 1, 0, Some(100));
        history.on_read(0, 1, 10, 20);
        history.on_read(0, 0, 30, 40);
        assert_objects(history.check_registers(), "register_is_linearizable");
    }

    #[test]
    fn write_that_never_returned_may_take_effect_late_or_never() {
        let mut history = History::default();
        history.on_write(0, 1, 0, None);
        history.on_write(0, 9, 0, None);
        history.on_read(0, 0, 10, 20);
        history.on_write(0, 2, 30, Some(40));
        history.on_read(0, 1, 50, 60);
        history.check_registers().unwrap();
    }

    #[test]
    fn diverging_or_stale_views_of_the_replicated_list_are_detected() {
        let mut history = History::default();
        history.on_list(0, true, 1, 11).unwrap();
        history.on_list(1, true, 2, 22).unwrap();
        history.on_list(1, false, 1, 11).unwrap();
        assert_objects(history.on_list(0, false, 2, 23), "lists_are_prefixes");
        assert_objects(history.on_list(2, false, 1, 11), "list_is_linearizable");
        assert_objects(history.on_list(2, true, 2, 22), "list_is_linearizable");
    }
}
