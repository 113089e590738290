//! Checks the logs of all nodes against the history of committed entries (paper, figure 3: Leader
//! Append-Only, Log Matching, Leader Completeness, State Machine Safety).
//!
//! Each entry is identified by a hash of the whole log up to and including that entry. If two
//! entries have the same hash, their logs match up to that point. So each new entry needs only one
//! comparison.

use raftcore::{Entries, Entry, NodeId, Position, Snapshot};

use super::{Verdict, ensure};
use crate::client::digest_of;
use crate::network::SLOTS;
use crate::random::mix;

/// The checker's record of a log entry.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Known {
    term: u64,
    /// The hash of the log up to this entry.
    chain: u64,
    is_conf_change: bool,
}

/// A copy of one node's log, rebuilt from its Readies.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Mirror {
    /// The index before the first entry.
    base: u64,
    base_known: Option<Known>,
    entries: Vec<Known>,
    /// The entries up to this index have been compared with the committed history.
    checked: u64,
    applied: u64,
}

impl Mirror {
    fn last(&self) -> u64 {
        self.base + self.entries.len() as u64
    }

    fn at(&self, index: u64) -> Option<Known> {
        if index == self.base {
            return self.base_known;
        }
        let at = index.checked_sub(self.base + 1)?;
        self.entries.get(at as usize).copied()
    }
}

/// A committed entry.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Committed {
    known: Known,
    /// An upper bound on the term in which the entry was committed.
    in_term: u64,
}

/// The logs of all nodes, and the history of committed entries.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Logs {
    mirrors: [Mirror; SLOTS],
    /// For each index, the entries that any log ever had there, one for each term.
    seen: Vec<Vec<Known>>,
    /// The committed entries, starting at index `base + 1`.
    history: Vec<Committed>,
    base: u64,
    /// The digest of the state machine after each committed index that some node has applied.
    states: Vec<u64>,
}

impl Logs {
    /// Records that the group starts from a snapshot at this position.
    pub(crate) fn found(&mut self, at: Position, state: u64) {
        self.base = at.index.0;
        self.states.push(state);
        for mirror in &mut self.mirrors {
            *mirror = Mirror::default();
        }
    }

    /// Returns the term and log hash that the checker assumes for index `base`, which is the index
    /// just before the first entry in `history`.
    const fn base_known(&self) -> Known {
        Known { term: if self.base == 0 { 0 } else { 1 }, chain: 7, is_conf_change: false }
    }

    /// The last index that is known to be committed.
    pub(crate) fn committed(&self) -> u64 {
        self.base + self.history.len() as u64
    }

    fn history_at(&self, index: u64) -> Option<Known> {
        if index == self.base {
            return Some(self.base_known());
        }
        let at = index.checked_sub(self.base + 1)?;
        self.history.get(at as usize).map(|committed| committed.known)
    }

    pub(crate) fn term_at(&self, slot: usize, index: u64) -> Option<u64> {
        self.mirrors[slot].at(index).map(|known| known.term)
    }

    /// The number of membership changes in this node's log, in `(from, to]`.
    pub(crate) fn conf_changes_between(&self, slot: usize, from: u64, to: u64) -> usize {
        let mirror = &self.mirrors[slot];
        (from + 1..=to).filter(|i| mirror.at(*i).is_some_and(|known| known.is_conf_change)).count()
    }

    /// The number of committed membership changes in `(from, to]`. The count uses the committed
    /// history, because the checker's copy of a node's log can be stale. That copy keeps
    /// overwritten entries until a Ready reports the overwrite.
    pub(crate) fn committed_changes(&self, from: u64, to: u64) -> usize {
        let at = |index: &u64| self.history_at(*index);
        (from + 1..=to).filter(|index| at(index).is_some_and(|known| known.is_conf_change)).count()
    }

    /// Checks the log that a node restarts with, and resets the checker's copy of that node's log.
    pub(crate) fn on_restart(
        &mut self,
        slot: usize,
        first: u64,
        entries: &Entries,
        applied: u64,
    ) -> Verdict {
        let base = first - 1;
        // The position before the node's first entry must be in the committed history, because only
        // committed entries are compacted.
        let base_known = self.history_at(base);
        let id = slot as u64 + 1;
        ensure(base == 0 || base_known.is_some(), "snapshot_equals_history", || {
            format!("node {id} restarts with a log compacted to uncommitted index {base}")
        })?;
        let checked = base.max(self.base);
        self.mirrors[slot] = Mirror { base, base_known, entries: Vec::new(), checked, applied };
        self.extend(slot, entries)
    }

    /// Checks a Ready's entries and snapshot, and updates the checker's copy of the node's log.
    pub(crate) fn on_ready(
        &mut self,
        slot: usize,
        entries: &Entries,
        snapshot: Option<&Snapshot>,
        leads: bool,
    ) -> Verdict {
        let id = slot as u64 + 1;
        if let Some(snapshot) = snapshot {
            let index = snapshot.index().0;
            let mirror = &self.mirrors[slot];
            ensure(index > mirror.checked, "restored_only_if_newer", || {
                format!(
                    "node {id} restores a snapshot at {index}, but had committed {}",
                    mirror.checked
                )
            })?;
            let known = self.history_at(index);
            let base_known = known.filter(|known| known.term == snapshot.term().0);
            ensure(base_known.is_some(), "snapshot_equals_history", || {
                format!(
                    "node {id} restores snapshot {}, but the committed entry at that index is \
                     {known:?}",
                    snapshot.position
                )
            })?;
            let applied = mirror.applied;
            self.mirrors[slot] =
                Mirror { base: index, base_known, entries: Vec::new(), checked: index, applied };
        }
        let Some(first) = entries.first() else { return Ok(()) };
        let (first, mirror) = (first.index.0, &self.mirrors[slot]);
        ensure(!leads || first > mirror.last(), "leader_never_overwrites", || {
            format!(
                "leader {id} overwrites index {first} of its log, which ends at {}",
                mirror.last()
            )
        })?;
        ensure(first > mirror.checked, "committed_is_immutable", || {
            format!(
                "node {id} overwrites index {first}, but has committed up to {}",
                mirror.checked
            )
        })?;
        self.extend(slot, entries)
    }

    /// Appends entries to the checker's copy of a node's log, replacing everything from their first
    /// index on.
    fn extend(&mut self, slot: usize, entries: &Entries) -> Verdict {
        let Some(first) = entries.first() else { return Ok(()) };
        let first = first.index.0;
        let mirror = &mut self.mirrors[slot];
        let id = slot as u64 + 1;
        let joined = first > mirror.base && first <= mirror.last() + 1;
        ensure(joined, "log_has_no_gap", || {
            format!("node {id} writes {first} after {}..{}", mirror.base, mirror.last())
        })?;
        mirror.entries.truncate((first - mirror.base - 1) as usize);
        if mirror.base == 0 && mirror.base_known.is_none() {
            mirror.base_known = Some(Known { term: 0, chain: 7, is_conf_change: false });
        }
        let mut chain = mirror.at(first - 1).map_or(0, |known| known.chain);
        for (index, entry) in (first..).zip(entries.iter()) {
            ensure(entry.index.0 == index, "log_has_no_gap", || {
                format!(
                    "node {id} writes entry {}, but index {index} is expected next",
                    entry.position()
                )
            })?;
            chain = mix(chain, digest_of(entry));
            let known = Known { term: entry.term.0, chain, is_conf_change: entry.is_conf_change() };
            note_seen(&mut self.seen, id, index, known)?;
            mirror.entries.push(known);
        }
        Ok(())
    }

    /// Compares the entries that a node has newly committed with the group's history of committed
    /// entries, and extends that history. `term` is the node's current term.
    pub(crate) fn on_commit(&mut self, slot: usize, commit: u64, term: u64) -> Verdict {
        let mut committed = self.base + self.history.len() as u64;
        let mirror = &mut self.mirrors[slot];
        let id = slot as u64 + 1;
        ensure(commit <= mirror.last(), "commit_is_in_the_log", || {
            format!("node {id} has committed index {commit}, but its log ends at {}", mirror.last())
        })?;
        for index in mirror.checked.max(mirror.base) + 1..=commit {
            let Some(known) = mirror.at(index) else { continue };
            if index == committed + 1 {
                self.history.push(Committed { known, in_term: term });
                committed += 1;
                continue;
            }
            let expected = index
                .checked_sub(self.base + 1)
                .and_then(|at| self.history.get(at as usize))
                .map(|committed| committed.known);
            ensure(expected == Some(known), "committed_equals_history", || {
                format!("node {id} committed {known:?} at {index}, expected {expected:?}")
            })?;
        }
        mirror.checked = mirror.checked.max(commit);
        Ok(())
    }

    /// Checks that a new leader's log has all entries that were committed in earlier terms.
    pub(crate) fn on_elected(&self, slot: usize, term: u64) -> Verdict {
        let mirror = &self.mirrors[slot];
        let earlier = self.history.iter().rposition(|committed| committed.in_term < term);
        let Some(at) = earlier else { return Ok(()) };
        let index = self.base + 1 + at as u64;
        let has_it = index < mirror.base || mirror.at(index) == Some(self.history[at].known);
        ensure(has_it, "leader_has_all_that_was_committed", || {
            let (id, has) = (slot + 1, mirror.at(index));
            format!(
                "leader {id} (term {term}) has {has:?} at {index}, expected {:?}",
                self.history[at]
            )
        })
    }

    /// Checks an entry that a node applies. `state` is the digest of its state machine afterwards.
    pub(crate) fn on_apply(&mut self, slot: usize, entry: &Entry, state: u64) -> Verdict {
        let index = entry.index.0;
        let mirror = &mut self.mirrors[slot];
        let id = slot as u64 + 1;
        ensure(index == mirror.applied + 1, "applied_in_order_once_without_gap", || {
            format!("node {id} applies {index} after {}", mirror.applied)
        })?;
        mirror.applied = index;
        let expected = index
            .checked_sub(self.base + 1)
            .and_then(|at| self.history.get(at as usize))
            .map(|committed| committed.known.term);
        ensure(expected == Some(entry.term.0), "applied_equals_history", || {
            format!(
                "node {id} applies entry {}, but the committed term is {expected:?}",
                entry.position()
            )
        })?;
        self.on_state(id, index, state)
    }

    /// Checks that a node's state machine digest at `index` equals the digest that other nodes had
    /// at that index.
    fn on_state(&mut self, id: u64, index: u64, state: u64) -> Verdict {
        let at = (index - self.base) as usize;
        if at == self.states.len() {
            self.states.push(state);
        }
        let expected = self.states.get(at).copied();
        ensure(expected == Some(state), "applied_equals_history", || {
            format!("node {id} has digest {state:x} at {index}, other nodes had {expected:x?}")
        })
    }

    /// Checks that a snapshot that a node sends or restores matches the history of committed
    /// entries.
    pub(crate) fn on_snapshot(&mut self, id: NodeId, snapshot: &Snapshot, state: u64) -> Verdict {
        let index = snapshot.index().0;
        let known = self.history_at(index);
        let agrees = known.is_some_and(|known| known.term == snapshot.term().0);
        ensure(agrees, "snapshot_equals_history", || {
            format!(
                "node {id} has snapshot {}, but the committed entry is {known:?}",
                snapshot.position
            )
        })?;
        self.on_state(id.get(), index, state)
    }

    /// Records that the application has restored a snapshot.
    pub(crate) fn on_restored(&mut self, slot: usize, index: u64) {
        self.mirrors[slot].applied = index;
    }
}

/// Checks Log Matching: entries with the same index and term are equal, and so are their prefixes.
fn note_seen(seen: &mut Vec<Vec<Known>>, id: u64, index: u64, known: Known) -> Verdict {
    let at = index as usize;
    if at >= seen.len() {
        seen.resize(at + 1, Vec::new());
    }
    match seen[at].iter().find(|other| other.term == known.term) {
        Some(other) => ensure(*other == known, "log_matching", || {
            format!(
                "node {id} has an entry with term {} and index {index}, but an entry seen \
                 earlier with that term and index differs in its contents or its preceding \
                 entries",
                known.term
            )
        }),
        None => {
            seen[at].push(known);
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::assert_objects;
    use super::*;
    use raftcore::{EntryKind, Index, Term};

    fn entry(term: u64, index: u64, data: &'static str) -> Entry {
        let (term, index) = (Term(term), Index(index));
        Entry { term, index, data: data.into(), ..Entry::default() }
    }

    fn fresh() -> Logs {
        let mut logs = Logs::default();
        logs.found(Position::default(), 0);
        logs
    }

    fn write(logs: &mut Logs, slot: usize, entries: &[Entry]) -> Verdict {
        logs.on_ready(slot, &Entries::from(entries.to_vec()), None, false)
    }

    #[test]
    fn logs_with_the_same_entry_but_different_earlier_entries_violate_log_matching() {
        let mut logs = fresh();
        write(&mut logs, 0, &[entry(1, 1, "a"), entry(2, 2, "b")]).unwrap();
        write(&mut logs, 1, &[entry(1, 1, "a"), entry(2, 2, "b")]).unwrap();
        let other = write(&mut logs, 2, &[entry(2, 1, "a"), entry(2, 2, "b")]);
        assert_objects(other, "log_matching");
        assert_objects(write(&mut logs, 2, &[entry(3, 5, "a")]), "log_has_no_gap");
    }

    #[test]
    fn change_of_a_committed_entry_is_detected() {
        let mut logs = fresh();
        write(&mut logs, 0, &[entry(1, 1, "a"), entry(1, 2, "b")]).unwrap();
        logs.on_commit(0, 2, 1).unwrap();
        assert_objects(write(&mut logs, 0, &[entry(2, 2, "c")]), "committed_is_immutable");
        write(&mut logs, 1, &[entry(1, 1, "a"), entry(2, 2, "c")]).unwrap();
        assert_objects(logs.on_commit(1, 2, 2), "committed_equals_history");
        assert_objects(logs.on_commit(1, 9, 2), "commit_is_in_the_log");
        assert_objects(logs.on_elected(1, 3), "leader_has_all_that_was_committed");
        logs.on_elected(0, 3).unwrap();
    }

    #[test]
    fn overwritten_membership_change_does_not_count_as_committed() {
        let mut logs = fresh();
        let change = Entry { kind: EntryKind::ConfChange, ..entry(1, 2, "change") };
        write(&mut logs, 0, &[entry(1, 1, "a"), change]).unwrap();
        write(&mut logs, 1, &[entry(1, 1, "a"), entry(2, 2, "b")]).unwrap();
        logs.on_commit(1, 2, 2).unwrap();
        // Node 1's membership change has been overwritten, but no Ready has reported that yet. So
        // the checker's copy of node 1's log still has the change.
        assert_eq!(logs.conf_changes_between(0, 0, 2), 1);
        assert_eq!(logs.committed_changes(0, 2), 0);
        write(&mut logs, 1, &[Entry { kind: EntryKind::ConfChange, ..entry(2, 3, "c") }]).unwrap();
        logs.on_commit(1, 3, 2).unwrap();
        assert_eq!(logs.committed_changes(0, 3), 1);
    }

    #[test]
    fn leader_that_overwrites_its_log_is_detected() {
        let mut logs = fresh();
        write(&mut logs, 0, &[entry(1, 1, "a"), entry(1, 2, "b")]).unwrap();
        let entries = Entries::from(vec![entry(2, 2, "c")]);
        let verdict = logs.on_ready(0, &entries, None, true);
        assert_objects(verdict, "leader_never_overwrites");
    }

    #[test]
    fn out_of_order_repeated_or_wrong_apply_is_detected() {
        let mut logs = fresh();
        write(&mut logs, 0, &[entry(1, 1, "a"), entry(1, 2, "b")]).unwrap();
        logs.on_commit(0, 2, 1).unwrap();
        let name = "applied_in_order_once_without_gap";
        assert_objects(logs.on_apply(0, &entry(1, 2, "b"), 5), name);
        logs.on_apply(0, &entry(1, 1, "a"), 5).unwrap();
        assert_objects(logs.on_apply(0, &entry(1, 1, "a"), 5), name);
        assert_objects(logs.on_apply(0, &entry(2, 2, "c"), 6), "applied_equals_history");
        assert_objects(logs.on_apply(1, &entry(1, 1, "a"), 9), "applied_equals_history");
    }

    #[test]
    fn snapshot_that_contradicts_the_committed_entries_is_detected() {
        let mut logs = fresh();
        write(&mut logs, 0, &[entry(1, 1, "a")]).unwrap();
        logs.on_commit(0, 1, 1).unwrap();
        logs.on_apply(0, &entry(1, 1, "a"), 5).unwrap();
        let id = NodeId::new(1).unwrap();
        let at = |term, index| Snapshot {
            position: Position { term: Term(term), index: Index(index) },
            ..Snapshot::default()
        };
        logs.on_snapshot(id, &at(1, 1), 5).unwrap();
        assert_objects(logs.on_snapshot(id, &at(2, 1), 5), "snapshot_equals_history");
        assert_objects(logs.on_snapshot(id, &at(1, 1), 6), "applied_equals_history");
        let old = logs.on_ready(0, &Entries::new(), Some(&at(1, 1)), false);
        assert_objects(old, "restored_only_if_newer");
    }
}
