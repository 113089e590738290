//! A substitute for the module `encoded`, for releases before 0.1.2. Those releases cannot propose
//! a membership change that is already encoded. So this module decodes the change and proposes the
//! decoded value, which the release encodes to the same bytes again.

use super::library::{ConfChangeOutcome, Entry, Error, Node, Storage, wire};

pub fn propose<S: Storage>(node: &mut Node<S>, entry: Entry) -> Result<ConfChangeOutcome, Error> {
    let change = wire::decode_conf_change(&entry).ok().flatten();
    node.propose_conf_change(&change.expect("the entry must contain a membership change"))
}
