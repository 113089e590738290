//! The constants of the encoding, which the reader and the writer share.

use pyo3::prelude::*;

/// What an encoded value begins with. MessagePack never uses its first byte.
pub(super) const MARK: &[u8] = b"\xc1py1";
/// What stands for a value that is not plain, followed by the reason.
pub(super) const UNPLAIN: &[u8] = b"\xc1py1\xc1";
/// The limit for nesting, so that no value exhausts the stack.
pub(super) const MAX_DEPTH: u32 = 100;

/// Extension types that contain their items, one after the other.
pub(super) const TUPLE: i8 = 1;
pub(super) const SET: i8 = 2;
pub(super) const FROZEN_SET: i8 = 3;
/// An integer beyond 64 bits: two's complement, least significant byte first.
pub(super) const BIG_INT: i8 = 4;
/// A list, dict or set that has begun earlier. It contains the number of that container as an
/// integer: they are counted from zero in the order in which they begin. Only snapshots have it.
pub(super) const REFERENCE: i8 = 5;
/// A value of the program's own type. It contains the plain value that the codec made of it, and
/// counts as one container for [`REFERENCE`].
pub(super) const TYPED: i8 = 84;
/// MessagePack's own type for a point in time. It is read and never written.
pub(super) const TIMESTAMP: i8 = -1;

/// A `raftcore.Codec`, if the state machine has one.
pub(super) type Codec<'py> = Option<Bound<'py, PyAny>>;
