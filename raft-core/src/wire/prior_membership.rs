//! An extra field in a membership change entry that holds the membership before the change. A
//! joining member learns the group's initial members from it: see `founding`.
//!
//! The field has number 15 in both `ConfChange` and `ConfChangeV2`. Other implementations skip it.
//! It includes the position of its entry, so it is ignored if a program proposes the same bytes
//! again.

use bytes::Bytes;

use super::protobuf::{Decode, Encode, Field, Output, ParseError, Reader, fields};
use super::schema::SnapshotMetadata;
use crate::entry::Entry;
use crate::ids::Position;
use crate::membership::Membership;

/// A protobuf view of an encoded membership change that reads or writes only the prior-membership
/// field.
#[derive(Default)]
struct Extension {
    prior: Option<SnapshotMetadata>,
}

fields!(Extension { 15 prior });

/// The encoding of an empty prior-membership field, which asks the leader to fill the field in.
const REQUEST: [u8; 2] = [0x7a, 0x00];

/// Appends an empty prior-membership field to an encoded change, so that the leader fills the field
/// in.
pub(crate) fn with_request(change: &Bytes) -> Bytes {
    [change.as_ref(), &REQUEST].concat().into()
}

/// Returns the encoded change without its empty prior-membership field, or `None` if it has no such
/// field.
pub(crate) fn without_request(change: &Bytes) -> Option<Bytes> {
    let rest = change.strip_suffix(&REQUEST)?;
    // Decode the change to be sure that the last two bytes are the empty field, because a change's
    // context can end in the same bytes.
    let is_field = Extension::decode(change).ok()?.prior? == SnapshotMetadata::default();
    is_field.then(|| change.slice(..rest.len()))
}

/// Appends the prior membership to the encoded change for the entry at this position.
pub(crate) fn write(change: &Bytes, at: Position, prior: &Membership) -> Bytes {
    let conf_state = Some((&prior.to_conf_state()).into());
    let prior = Some(SnapshotMetadata { conf_state, index: at.index.0, term: at.term.0 });
    let mut data = change.to_vec();
    Extension { prior }.append_to(&mut data);
    data.into()
}

/// Returns the prior membership from this entry, if it carries a valid one.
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
