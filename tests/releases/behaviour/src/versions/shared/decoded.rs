//! Replaces the module `encoded` for releases before 0.1.2. The release decodes the change and
//! encodes it again, to the same bytes.

use super::library::{ConfChangeOutcome, Entry, Error, Node, Storage, wire};

pub fn propose<S: Storage>(node: &mut Node<S>, entry: Entry) -> Result<ConfChangeOutcome, Error> {
    let change = wire::decode_conf_change(&entry).ok().flatten();
    node.propose_conf_change(&change.expect("the entry has a change"))
}
