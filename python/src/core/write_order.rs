//! Refuses a Ready that would roll a storage back. A Python `Ready` stays valid after `advance`, so
//! a program can persist an old one by mistake.

use pyo3::prelude::*;

use crate::common::errors::plain;

/// Identifies a Ready within this process. A later Ready of the same node, and every Ready of a
/// node that was created later, compares as greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct ReadyId {
    /// The serial number of the node object.
    pub(crate) node: u64,
    /// The Ready's sequence number on its node.
    pub(crate) number: u64,
}

/// Which node uses a storage, and which Ready the storage has got last.
#[derive(Clone, Copy, Default)]
pub(crate) struct WriteOrder {
    node: Option<u64>,
    last: ReadyId,
}

impl WriteOrder {
    /// Reserves the storage for a node. Returns false if another node has reserved it.
    pub(crate) fn take(&mut self, node: u64) -> bool {
        if self.node.is_some() {
            return false;
        }
        self.node = Some(node);
        true
    }

    pub(crate) const fn release(&mut self) {
        self.node = None;
    }

    /// Checks that `ready` may be written next. The last one may be repeated, as after a full disk.
    /// A storage that a Python object wraps is not reserved, and accepts the Readies of a new node.
    pub(crate) fn check(self, ready: ReadyId) -> PyResult<()> {
        let text = if self.node.is_some_and(|node| node != ready.node) {
            "this Ready is not from the node that uses this storage: persist each Ready in the \
             storage of its own node, and none of an earlier node"
        } else if ready < self.last {
            "this Ready is old, and would roll the storage back: persist each Ready once, in the \
             order in which the node has returned them"
        } else {
            return Ok(());
        };
        Err(plain("ReadyOrderError", text))
    }

    pub(crate) fn on_written(&mut self, ready: ReadyId) {
        self.last = self.last.max(ready);
    }
}
