//! Encoding and decoding. This is the only module that parses bytes.
//!
//! Inside the crate each message kind has its own type ([`crate::Message`]). On the wire all kinds
//! share one flat struct ([`schema`]). [`decode`](decode()) and [`encode`](encode()) convert
//! messages, and similar functions convert the stored values: entries, snapshots, hard state,
//! memberships and membership changes.
//!
//! `protobuf` implements the protobuf encoding, and `schema` has the field numbers. `encode` and
//! `decode` convert between typed values and the flat structs, and `fast` bypasses those for the
//! most common messages. Tests compare both directions with a protobuf library.
//!
//! This module rejects only malformed input: undecodable bytes, unknown kinds and invalid node ids.
//! The node checks the content (gaps, terms, invalid memberships) after it has applied the term
//! rule.

mod decode;
mod encode;
mod fast;
pub(crate) mod prior_membership;
mod protobuf;
pub mod schema;
#[cfg(test)]
mod tests;

pub use decode::{
    decode, decode_conf_change, decode_conf_state, decode_entry, decode_hard_state, decode_snapshot,
};
pub use encode::{
    encode, encode_conf_change, encode_conf_state, encode_entry, encode_hard_state, encode_into,
    encode_snapshot, encoded_len,
};
pub(crate) use protobuf::Decode;
