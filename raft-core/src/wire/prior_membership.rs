//! The membership before a change, as an extra field in the change's entry. A member that joins
//! learns the founders from it: see `founding`.
//!
//! The field has the number 15 in both forms of a change. Readers that do not know it skip it. It
//! names the position of its entry, so that it means nothing if a program proposes the same bytes
//! again.

use bytes::Bytes;

use super::protobuf::{Decode, Encode, Field, Flaw, Output, Reader, fields};
use super::schema::SnapshotMetadata;
use crate::entry::Entry;
use crate::ids::Position;
use crate::membership::Membership;

/// An encoded change, of which only the extra field is read or written.
#[derive(Default)]
struct Extension {
    prior: Option<SnapshotMetadata>,
}

fields!(Extension { 15 prior });

/// The field without content: the request to the leader to fill it in.
const REQUEST: [u8; 2] = [0x7a, 0x00];

/// Adds the request for the field to an encoded change.
pub(crate) fn with_request(change: &Bytes) -> Bytes {
    [change.as_ref(), &REQUEST].concat().into()
}

/// The encoded change without its request, if it has one.
pub(crate) fn without_request(change: &Bytes) -> Option<Bytes> {
    let rest = change.strip_suffix(&REQUEST)?;
    // The same bytes can be the end of a context.
    let is_field = Extension::decode(change).ok()?.prior? == SnapshotMetadata::default();
    is_field.then(|| change.slice(..rest.len()))
}

/// Adds the field to an encoded change that becomes the entry at this position.
pub(crate) fn write(change: &Bytes, at: Position, prior: &Membership) -> Bytes {
    let conf_state = Some((&prior.to_conf_state()).into());
    let prior = Some(SnapshotMetadata { conf_state, index: at.index.0, term: at.term.0 });
    let mut data = change.to_vec();
    Extension { prior }.append_to(&mut data);
    data.into()
}

/// The membership before the change in this entry, if the entry has a valid one.
pub(crate) fn read(entry: &Entry) -> Option<Membership> {
    if !entry.is_conf_change() {
        return None;
    }
    let prior = Extension::decode(&entry.data).ok()?.prior?;
    if (prior.index, prior.term) != (entry.index.0, entry.term.0) {
        return None;
    }
    let membership = Membership::from_conf_state(&prior.conf_state?.into()).ok()?;
    (!membership.is_empty()).then_some(membership)
}
