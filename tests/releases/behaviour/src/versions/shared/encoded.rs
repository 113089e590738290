//! Proposes an already encoded membership change. The API for that exists since release 0.1.2.

use super::library::{ConfChangeOutcome, Entry, Error, Node, Storage};

pub fn propose<S: Storage>(node: &mut Node<S>, entry: Entry) -> Result<ConfChangeOutcome, Error> {
    node.propose_encoded_conf_change(entry.kind, entry.data)
}
