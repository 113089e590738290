//! Encodes and decodes messages and stored values.
//!
//! Inside the crate each message kind has its own type ([`crate::Message`]). On the wire all kinds
//! share one flat struct ([`schema`]). [`decode`](decode()) and [`encode`](encode()) convert
//! messages, and similar functions convert the stored values: entries, snapshots, hard state,
//! memberships and membership changes.
//!
//! The `protobuf` module implements the protobuf encoding, and `schema` has the structs and their
//! field numbers. `encode` and `decode` convert between typed values and those structs. `fast`
//! skips the conversion for the most common messages. Tests compare encoding and decoding with a
//! protobuf library.
//!
//! This module rejects only malformed input: undecodable bytes, unknown kinds and invalid node ids.
//! The node checks the content (index gaps, entry terms, invalid memberships) later, after it has
//! compared the message's term with its own.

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
