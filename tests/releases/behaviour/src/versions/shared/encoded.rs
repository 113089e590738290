//! Proposes a membership change that is already encoded, which release 0.1.2 made possible.

use super::library::{ConfChangeOutcome, Entry, Error, Node, Storage};

pub fn propose<S: Storage>(node: &mut Node<S>, entry: Entry) -> Result<ConfChangeOutcome, Error> {
    node.propose_encoded_conf_change(entry.kind, entry.data)
}
