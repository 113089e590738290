//! The constants of the encoding, which the reader and the writer share.

use pyo3::prelude::*;

/// The prefix of every encoded value. MessagePack never uses its first byte, 0xc1.
pub(super) const MARK: &[u8] = b"\xc1py1";
/// The prefix of a result that could not be encoded. The error message follows.
pub(super) const UNPLAIN: &[u8] = b"\xc1py1\xc1";
/// The limit for nesting, so that no value exhausts the stack.
pub(super) const MAX_DEPTH: u32 = 100;

/// Extension types that contain their items, one after the other.
pub(super) const TUPLE: i8 = 1;
pub(super) const SET: i8 = 2;
pub(super) const FROZEN_SET: i8 = 3;
/// An integer beyond 64 bits: two's complement, least significant byte first.
pub(super) const BIG_INT: i8 = 4;
/// A back-reference to an earlier list, dict or set. It contains that container's number;
/// containers are counted from zero in the order in which they start. It occurs only in snapshots.
pub(super) const REFERENCE: i8 = 5;
/// A value of one of the program's own types. It contains the plain value from the codec, and
/// counts as one container for [`REFERENCE`].
pub(super) const TYPED: i8 = 84;
/// MessagePack's standard timestamp type. It is read but never written.
pub(super) const TIMESTAMP: i8 = -1;

/// A `raftcore.Codec`, if the state machine has one.
pub(super) type Codec<'py> = Option<Bound<'py, PyAny>>;
