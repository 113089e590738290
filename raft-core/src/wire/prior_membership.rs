//! The prior-membership field: an extra field in a membership change entry that holds the
//! membership before the change. A joining member learns the group's initial members from this
//! field: see the `founding` module.
//!
//! The field has number 15 in both `ConfChange` and `ConfChangeV2`. Decoders that do not know the
//! field skip it. Besides the membership, the field holds the term and index of its own entry. This
//! guards against an application that proposes the same bytes again. The recorded membership may be
//! wrong for the new entry, so the field is ignored at any other position.

use bytes::Bytes;

use super::protobuf::{Decode, Encode, Field, Output, ParseError, Reader, fields};
use super::schema::SnapshotMetadata;
use crate::entry::Entry;
use crate::ids::Position;
use crate::membership::Membership;

/// A protobuf message that declares only the prior-membership field (number 15) of a membership
/// change. Used to read or write that field without the other fields.
#[derive(Default)]
struct Extension {
    prior: Option<SnapshotMetadata>,
}

fields!(Extension { 15 prior });

/// The encoding of an empty prior-membership field. A proposer adds it to ask the leader to fill in
/// the membership from before the change.
const REQUEST: [u8; 2] = [0x7a, 0x00];

/// Appends an empty prior-membership field to an encoded membership change. The empty field asks
/// the leader to fill in the membership from before the change.
pub(crate) fn with_request(change: &Bytes) -> Bytes {
    [change.as_ref(), &REQUEST].concat().into()
}

/// Undoes `with_request`. That function appends an empty prior-membership field, which asks the
/// leader to fill in the membership. Returns the encoded change without that field, or `None` if
/// the change does not end with one.
pub(crate) fn without_request(change: &Bytes) -> Option<Bytes> {
    let rest = change.strip_suffix(&REQUEST)?;
    // The last two bytes look like an empty prior-membership field, but they could also be the end
    // of the application's context data. Decode the change to tell which.
    let is_field = Extension::decode(change).ok()?.prior? == SnapshotMetadata::default();
    is_field.then(|| change.slice(..rest.len()))
}

/// Appends `prior` to an encoded membership change. `prior` is the membership that the change
/// applies to. `at` is the log position of the change's entry.
pub(crate) fn write(change: &Bytes, at: Position, prior: &Membership) -> Bytes {
    let conf_state = Some((&prior.to_conf_state()).into());
    let prior = Some(SnapshotMetadata { conf_state, index: at.index.0, term: at.term.0 });
    let mut data = change.to_vec();
    Extension { prior }.append_to(&mut data);
    data.into()
}

/// Reads the prior-membership field of `entry`: the membership that the entry's change applies to.
/// Returns `None` if the field is missing or invalid.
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
