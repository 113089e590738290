//! The proposal of a change in encoded form, which came with 0.1.2.

use super::library::{ConfChangeOutcome, Entry, Error, Node, Storage};

pub fn propose<S: Storage>(node: &mut Node<S>, entry: Entry) -> Result<ConfChangeOutcome, Error> {
    node.propose_encoded_conf_change(entry.kind, entry.data)
}
