//! The constants of the encoding, which the reader and the writer share.

use pyo3::prelude::*;

/// The prefix of every encoded value. It starts with 0xc1, a byte that MessagePack never uses as a
/// type marker.
pub(super) const MARK: &[u8] = b"\xc1py1";
/// The prefix of a result that could not be encoded. The error message follows.
pub(super) const UNPLAIN: &[u8] = b"\xc1py1\xc1";
/// The limit for nesting, so that no value exhausts the stack.
pub(super) const MAX_DEPTH: u32 = 100;

/// The MessagePack extension types of tuples, sets and frozensets. The payload is the encoded
/// items, one after the other.
pub(super) const TUPLE: i8 = 1;
pub(super) const SET: i8 = 2;
pub(super) const FROZEN_SET: i8 = 3;
/// The MessagePack extension type of an integer that does not fit in 64 bits. The payload is in
/// two's complement, least significant byte first.
pub(super) const BIG_INT: i8 = 4;
/// The MessagePack extension type of a back-reference to an earlier list, dict or set. The payload
/// is that container's number. Containers are numbered from zero, in the order in which they start.
/// Back-references occur only in snapshots.
pub(super) const REFERENCE: i8 = 5;
/// The MessagePack extension type of an instance of an application-defined class. The application's
/// codec converts the instance to a built-in value, and that value is the payload. When containers
/// are numbered for [`REFERENCE`], the instance counts as one container.
pub(super) const TYPED: i8 = 84;
/// MessagePack's standard timestamp type. It is read but never written.
pub(super) const TIMESTAMP: i8 = -1;

/// A `raftcore.Codec`, if the state machine has one.
pub(super) type Codec<'py> = Option<Bound<'py, PyAny>>;
