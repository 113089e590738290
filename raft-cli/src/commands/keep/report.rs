//! What the command prints: a line for each change, and each warning once.

use std::collections::{BTreeMap, BTreeSet};

use raftcore_host::control::Call;
use serde_json::json;

use super::plan::{Cause, Change};
use crate::output::{Output, named};

pub(super) fn change(Change { host, cause, call, .. }: &Change, groups: &[u64]) -> Output {
    let address = match call {
        Call::AddMember(_, address) | Call::AddLearner(_, address) => Some(address.as_str()),
        _ => None,
    };
    let (cause, what) = match cause {
        Cause::New => ("new", "was added to"),
        Cause::Lost => ("lost", "has lost its disk, and was added again to"),
        Cause::Moved => ("moved", "had another address, and was added again to"),
        Cause::Gone => ("gone", "is gone, and was removed from"),
    };
    let at = address.map(|address| format!(" at {address}")).unwrap_or_default();
    Output::new(json!({ "host": host, "address": address, "cause": cause, "groups": groups }))
        .line(format!("Host {host}{at} {what} {}.", named("group", groups)))
}

/// The warnings of this look and of the last one, each with its group if it has one.
#[derive(Default)]
pub(super) struct Warnings {
    current: BTreeSet<(String, Option<u64>)>,
    last: BTreeSet<(String, Option<u64>)>,
}

impl Warnings {
    pub(super) fn add(&mut self, group: Option<u64>, warning: String) {
        self.current.insert((warning, group));
    }

    /// For a look that cannot tell which warnings still hold, so that none is printed again.
    pub(super) fn keep_last(&mut self) {
        self.current.extend(self.last.iter().cloned());
    }

    /// Ends a look. Returns a line for each warning that the last look did not have.
    pub(super) fn take_new(&mut self) -> Vec<String> {
        let mut new: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
        for (warning, group) in self.current.difference(&self.last) {
            new.entry(warning).or_default().extend(group);
        }
        let line = |(warning, groups): (&str, Vec<u64>)| match groups.is_empty() {
            true => format!("raftcore: {warning}"),
            false => format!("raftcore: {}: {warning}", named("group", &groups)),
        };
        let lines = new.into_iter().map(line).collect();
        self.last = std::mem::take(&mut self.current);
        lines
    }
}
