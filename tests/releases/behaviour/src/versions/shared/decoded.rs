//! Stands in for `encoded` before 0.1.2. The release encodes the change again, to the same bytes.

use super::library::{ConfChangeOutcome, Entry, Error, Node, Storage, wire};

pub fn propose<S: Storage>(node: &mut Node<S>, entry: Entry) -> Result<ConfChangeOutcome, Error> {
    let change = wire::decode_conf_change(&entry).ok().flatten();
    node.propose_conf_change(&change.expect("the entry has a change"))
}
