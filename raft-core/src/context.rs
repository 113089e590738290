//! The opaque context that is attached to a read or a heartbeat and echoed in the response.
//!
//! A context is nearly always one or two integers. For a read on a follower, it travels through
//! four messages and four queues. A heap allocation would cost more than all of that, so short
//! contexts are stored inline.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;

use bytes::{Bytes, BytesMut};

/// Opaque bytes that match a response to its request. Up to [`IN_PLACE_MAX`](Self::IN_PLACE_MAX)
/// bytes are stored inline, without an allocation. Longer contexts are reference-counted, like
/// [`Bytes`].
///
/// Everything that converts to `Bytes` converts to a `Context`, and so do arrays and byte slices:
///
/// ```
/// # use raftcore::Context;
/// let context = Context::from(7u64.to_le_bytes());
/// assert_eq!(context, 7u64.to_le_bytes());
/// assert_eq!(bytes::Bytes::from(context), 7u64.to_le_bytes().as_slice());
/// ```
#[derive(Clone)]
pub struct Context(Form);

#[derive(Clone)]
enum Form {
    Short {
        bytes: [u8; Context::IN_PLACE_MAX],
        len: usize,
    },
    /// A context that is too long to be stored inline.
    Long(Bytes),
}

impl Context {
    /// The maximum length in bytes of a context that is stored inline. With this limit, a `Context`
    /// is the same size as a `Bytes` on 64-bit systems.
    pub const IN_PLACE_MAX: usize = 16;

    /// Creates an empty context.
    #[must_use]
    pub const fn new() -> Self {
        Self(Form::Short { bytes: [0; Self::IN_PLACE_MAX], len: 0 })
    }

    /// Returns the context's length, and its bytes zero-padded and packed into two `u64` values.
    /// Returns `None` if the context is not stored inline.
    pub(crate) fn numbers(&self) -> Option<(usize, [u64; 2])> {
        let Form::Short { bytes, len } = self.0 else { return None };
        let both = u128::from_le_bytes(bytes);
        Some((len, [both as u64, (both >> 64) as u64]))
    }

    /// Copies the bytes into an inline context, if they fit.
    #[inline]
    fn in_place(from: &[u8]) -> Option<Self> {
        let mut bytes = [0; Self::IN_PLACE_MAX];
        bytes.get_mut(..from.len())?.copy_from_slice(from);
        Some(Self(Form::Short { bytes, len: from.len() }))
    }
}

impl Default for Context {
    fn default() -> Self {
        Self::new()
    }
}

impl Deref for Context {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match &self.0 {
            Form::Short { bytes, len } => bytes.get(..*len).unwrap_or_default(),
            Form::Long(bytes) => bytes,
        }
    }
}

/// Allows a map with `Context` keys to be searched with a byte slice.
impl Borrow<[u8]> for Context {
    fn borrow(&self) -> &[u8] {
        self
    }
}

impl AsRef<[u8]> for Context {
    fn as_ref(&self) -> &[u8] {
        self
    }
}

impl<T: AsRef<[u8]> + ?Sized> PartialEq<T> for Context {
    fn eq(&self, other: &T) -> bool {
        **self == *other.as_ref()
    }
}

impl Eq for Context {}

impl PartialOrd for Context {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Context {
    fn cmp(&self, other: &Self) -> Ordering {
        (**self).cmp(&**other)
    }
}

impl Hash for Context {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (**self).hash(state);
    }
}

impl fmt::Debug for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "b\"{}\"", self.escape_ascii())
    }
}

impl From<&[u8]> for Context {
    #[inline]
    fn from(bytes: &[u8]) -> Self {
        Self::in_place(bytes).unwrap_or_else(|| Self(Form::Long(Bytes::copy_from_slice(bytes))))
    }
}

impl<const N: usize> From<[u8; N]> for Context {
    fn from(bytes: [u8; N]) -> Self {
        bytes.as_slice().into()
    }
}

impl<const N: usize> From<&[u8; N]> for Context {
    fn from(bytes: &[u8; N]) -> Self {
        bytes.as_slice().into()
    }
}

impl From<&str> for Context {
    fn from(text: &str) -> Self {
        text.as_bytes().into()
    }
}

/// Implements `From` for owned buffers. A buffer that does not fit inline is kept without a copy.
macro_rules! from_owned {
    ($($owned:ty)*) => {$(
        impl From<$owned> for Context {
            fn from(owned: $owned) -> Self {
                let bytes: &[u8] = owned.as_ref();
                Self::in_place(bytes).unwrap_or_else(|| Self(Form::Long(owned.into())))
            }
        }
    )*};
}

from_owned!(Bytes BytesMut Vec<u8> Box<[u8]> String);

impl From<Context> for Bytes {
    fn from(context: Context) -> Self {
        match context.0 {
            Form::Short { .. } => Self::copy_from_slice(&context),
            Form::Long(bytes) => bytes,
        }
    }
}
