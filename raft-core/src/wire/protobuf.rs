//! A minimal protobuf encoder and decoder: field keys, varints and length-delimited values. The
//! fields are defined in `schema`.
//!
//! The encoder writes fields in numeric order and omits zeros, so each value has one encoding. The
//! decoder accepts what other encoders may write: any field order, duplicates of a single-valued
//! field (the last one wins), overlong varints, packed integers, and unknown fields, which it
//! skips.

use bytes::{BufMut, Bytes};

use crate::entry::field_bytes;
use crate::error::{DecodeError, Refusal};

/// The maximum nesting depth of messages and protobuf groups. The Raft schema has no protobuf
/// groups, but the decoder must follow their nesting to skip an unknown one.
const MAX_NESTING: u32 = 100;

/// The protobuf wire types, which are the lowest three bits of a key.
const NUMBER: u32 = 0;
const EIGHT_BYTES: u32 = 1;
const BLOCK: u32 = 2;
const GROUP: u32 = 3;
const END_OF_GROUP: u32 = 4;
const FOUR_BYTES: u32 = 5;

/// A sentinel key that marks the end of the input.
const END: u32 = u32::MAX;

/// The reason why the input is not valid protobuf.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum ParseError {
    #[error("a field is truncated")]
    CutShort,
    #[error("a varint exceeds 64 bits")]
    LongNumber,
    #[error("invalid field key")]
    BadKey,
    #[error("field {0} has the wrong wire type")]
    WrongType(u32),
    #[error("end of protobuf group {0} without a start")]
    LooseEnd(u32),
    #[error("protobuf groups are nested more than {MAX_NESTING} deep")]
    TooDeep,
}

impl From<ParseError> for DecodeError {
    #[cold]
    fn from(error: ParseError) -> Self {
        Self::Invalid(error.to_string())
    }
}

impl From<ParseError> for Refusal {
    fn from(error: ParseError) -> Self {
        Self::Malformed(error.into())
    }
}

/// A struct that can be encoded as a protobuf message.
pub(crate) trait Encode {
    fn write_fields(&self, out: &mut impl Output);

    fn encoded_len(&self) -> usize {
        let mut len = 0usize;
        self.write_fields(&mut len);
        len
    }

    #[inline]
    fn encode(&self) -> Bytes {
        let mut out = Vec::with_capacity(self.encoded_len());
        self.append_to(&mut out);
        out.into()
    }

    fn append_to(&self, out: &mut impl BufMut) {
        let mut writer = Writer { numbers: [0; BUFFER_BYTES], len: 0, out };
        self.write_fields(&mut writer);
        writer.flush();
    }
}

/// A struct that can be decoded from a protobuf message.
pub(crate) trait Decode: Default {
    const NUMBERS: &[u32];

    /// Reads known fields until one is unknown or out of ascending order. Stopping early is not an
    /// error: `merge` calls this again for the remaining input.
    fn read_fields(&mut self, input: &mut Reader<'_>) -> Result<(), ParseError>;

    fn decode(bytes: &Bytes) -> Result<Self, ParseError> {
        let mut message = Self::default();
        message.merge(Reader::new(bytes)?)?;
        Ok(message)
    }

    /// Reads all fields. If a nested message occurs twice, the second is merged into the first.
    fn merge(&mut self, mut input: Reader<'_>) -> Result<(), ParseError> {
        while !input.is_at_end() {
            let before = input.rest.len();
            self.read_fields(&mut input)?;
            if input.rest.len() == before {
                input.skip_field(Self::NUMBERS)?;
            }
        }
        Ok(())
    }
}

/// Implements `Encode` and `Decode` for a struct from its field numbers.
macro_rules! fields {
    ($message:ident { $($number:literal $field:ident),* }) => {
        impl Encode for $message {
            fn write_fields(&self, out: &mut impl Output) {
                $(self.$field.write($number, out);)*
            }
        }

        impl Decode for $message {
            const NUMBERS: &[u32] = &[$($number),*];

            fn read_fields(&mut self, input: &mut Reader<'_>) -> Result<(), ParseError> {
                $(self.$field.read($number, input)?;)*
                Ok(())
            }
        }
    };
}
pub(crate) use fields;

/// A type that a protobuf field can hold.
pub(crate) trait Field {
    fn write(&self, number: u32, out: &mut impl Output);

    /// Reads the field with this number into `self`, if it is the next field in the input.
    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), ParseError>;
}

/// Implements `Field` for varint types, each with its conversion from `u64`. An enum keeps only the
/// low 32 bits.
macro_rules! number_fields {
    ($($kind:ty: $from:expr;)*) => {$(
        impl Field for $kind {
            #[inline]
            fn write(&self, number: u32, out: &mut impl Output) {
                if *self as u64 != 0 {
                    out.number(number, *self as u64);
                }
            }

            #[inline]
            fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), ParseError> {
                if let Some(value) = input.number(number)? {
                    *self = $from(value);
                }
                Ok(())
            }
        }
    )*};
}

number_fields! {
    u64: |value| value;
    i32: |value| value as i32;
    bool: |value| value != 0;
}

impl Field for Bytes {
    #[inline]
    fn write(&self, number: u32, out: &mut impl Output) {
        if !self.is_empty() {
            out.header(number, self.len());
            out.bytes(self);
        }
    }

    #[inline]
    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), ParseError> {
        if let Some(block) = input.block(number)? {
            *self = input.share(block);
        }
        Ok(())
    }
}

/// Repeated integers are written unpacked. Both packed and unpacked ones are read.
impl Field for Vec<u64> {
    fn write(&self, number: u32, out: &mut impl Output) {
        self.iter().for_each(|value| out.number(number, *value));
    }

    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), ParseError> {
        loop {
            if let Some(value) = input.number(number)? {
                self.push(value);
            } else if let Some(mut block) = input.block(number)? {
                while !block.is_empty() {
                    self.push(take_number(&mut block)?);
                }
            } else {
                return Ok(());
            }
        }
    }
}

impl<M: Encode + Decode> Field for Option<M> {
    fn write(&self, number: u32, out: &mut impl Output) {
        if let Some(message) = self {
            out.nested(number, message.encoded_len(), |out| message.write_fields(out));
        }
    }

    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), ParseError> {
        if let Some(block) = input.block(number)? {
            self.get_or_insert_default().merge(input.nested(block)?)?;
        }
        Ok(())
    }
}

impl<M: Encode + Decode> Field for Vec<M> {
    fn write(&self, number: u32, out: &mut impl Output) {
        for message in self {
            out.nested(number, message.encoded_len(), |out| message.write_fields(out));
        }
    }

    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), ParseError> {
        while let Some(block) = input.block(number)? {
            let mut message = M::default();
            message.merge(input.nested(block)?)?;
            self.push(message);
        }
        Ok(())
    }
}

/// A sink for encoded fields. `usize` also implements this trait, to compute the encoded length
/// without writing anything.
pub(crate) trait Output {
    /// Writes a protobuf field key and the varint that follows it.
    fn pair(&mut self, key: u32, number: u64);

    fn bytes(&mut self, bytes: &[u8]);

    #[inline]
    fn number(&mut self, number: u32, value: u64) {
        self.pair(number << 3 | NUMBER, value);
    }

    /// Writes the key and length prefix of a length-delimited field.
    #[inline]
    fn header(&mut self, number: u32, len: usize) {
        self.pair(number << 3 | BLOCK, len as u64);
    }

    /// Writes a nested message of this length.
    #[inline]
    fn nested(&mut self, number: u32, len: usize, write: impl FnOnce(&mut Self)) {
        self.header(number, len);
        write(self);
    }
}

impl Output for usize {
    #[inline]
    fn pair(&mut self, _: u32, number: u64) {
        *self = self.wrapping_add(field_bytes(number) as Self);
    }

    #[inline]
    fn bytes(&mut self, bytes: &[u8]) {
        *self = self.wrapping_add(bytes.len());
    }

    #[inline]
    fn nested(&mut self, number: u32, len: usize, _: impl FnOnce(&mut Self)) {
        self.header(number, len);
        *self = self.wrapping_add(len);
    }
}

/// The size of the stack buffer in which varints are collected before they are written.
const BUFFER_BYTES: usize = 64;

/// Writes encoded fields to an output buffer. Varints are first batched in a small buffer on the
/// stack.
struct Writer<'a, B> {
    numbers: [u8; BUFFER_BYTES],
    len: usize,
    out: &'a mut B,
}

impl<B: BufMut> Writer<'_, B> {
    #[inline]
    fn flush(&mut self) {
        self.out.put_slice(self.numbers.get(..self.len).unwrap_or_default());
        self.len = 0;
    }

    /// Appends the first `len` bytes of a 64-bit word. All eight bytes are copied, and the next
    /// write overwrites those beyond `len`.
    #[inline]
    fn word(&mut self, word: u64, len: usize) {
        if let Some(place) = self.numbers.get_mut(self.len..).and_then(<[u8]>::first_chunk_mut) {
            *place = word.to_le_bytes();
            self.len = self.len.wrapping_add(len);
        }
    }

    #[cold]
    fn long_pair(&mut self, key: u64, mut number: u64) {
        self.word(key, 1);
        while number >= 0x80 {
            self.word(number & 0x7f | 0x80, 1);
            number >>= 7;
        }
        self.word(number, 1);
    }
}

impl<B: BufMut> Output for Writer<'_, B> {
    #[inline(always)]
    fn pair(&mut self, key: u32, number: u64) {
        // Leave room for the longest key and varint, plus some slack. The method `word` always
        // writes eight bytes, so it can write past the end of a shorter value.
        if self.len > BUFFER_BYTES - 20 {
            self.flush();
        }
        let (key, low, high) = (u64::from(key), number & 0x7f, number >> 7);
        if high == 0 {
            self.word(key | low << 8, 2);
        } else if high < 0x80 {
            self.word(key | (low | 0x80) << 8 | high << 16, 3);
        } else {
            self.long_pair(key, number);
        }
    }

    #[inline]
    fn bytes(&mut self, bytes: &[u8]) {
        self.flush();
        self.out.put_slice(bytes);
    }
}

/// Reads protobuf fields from a byte slice.
#[derive(Clone, Copy)]
pub(crate) struct Reader<'a> {
    input: &'a Bytes,
    /// The key of the next field: its field number and wire type.
    key: u32,
    /// The input that follows the key of the next field.
    rest: &'a [u8],
    /// How many more levels of nesting are allowed.
    nesting: u32,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(input: &'a Bytes) -> Result<Self, ParseError> {
        let mut reader = Self { input, key: END, rest: input, nesting: MAX_NESTING };
        reader.next_key()?;
        Ok(reader)
    }

    /// Creates a reader for a nested message.
    #[inline]
    pub(crate) fn nested(&self, block: &'a [u8]) -> Result<Self, ParseError> {
        let mut inner = Self { rest: block, nesting: self.nesting.wrapping_sub(1), ..*self };
        inner.next_key()?;
        Ok(inner)
    }

    #[inline]
    pub(crate) const fn is_at_end(&self) -> bool {
        self.key == END
    }

    /// Returns a part of the input as `Bytes`. An empty part does not keep the input buffer alive.
    #[inline]
    pub(crate) fn share(&self, part: &[u8]) -> Bytes {
        if part.is_empty() {
            return Bytes::new();
        }
        let start = part.as_ptr().addr().wrapping_sub(self.input.as_ptr().addr());
        self.input.slice(start..start.wrapping_add(part.len()))
    }

    /// Reads the next field if its field number is `number`; otherwise returns the default value.
    pub(crate) fn field<F: Field + Default>(&mut self, number: u32) -> Result<F, ParseError> {
        let mut field = F::default();
        field.read(number, self)?;
        Ok(field)
    }

    /// Reads the next field if its field number is `number` and it is a varint.
    #[inline]
    fn number(&mut self, number: u32) -> Result<Option<u64>, ParseError> {
        if self.key != number << 3 | NUMBER {
            return Ok(None);
        }
        let value = take_number(&mut self.rest)?;
        self.next_key()?;
        Ok(Some(value))
    }

    /// Reads the next field if its field number is `number` and it is length-delimited.
    #[inline]
    pub(crate) fn block(&mut self, number: u32) -> Result<Option<&'a [u8]>, ParseError> {
        if self.key != number << 3 | BLOCK {
            return Ok(None);
        }
        let block = take_block(&mut self.rest)?;
        self.next_key()?;
        Ok(Some(block))
    }

    #[inline]
    fn next_key(&mut self) -> Result<(), ParseError> {
        (self.key, self.rest) = match *self.rest {
            [] => (END, self.rest),
            [key @ ..0x80, ref rest @ ..] => (key.into(), rest),
            _ => long_key(self.rest)?,
        };
        Ok(())
    }

    /// Skips the next field, which must be an unknown one. `known` lists the numbers of the known
    /// fields. A known field reaches this function only if its wire type is wrong, so that is an
    /// error.
    #[cold]
    fn skip_field(&mut self, known: &[u32]) -> Result<(), ParseError> {
        if known.contains(&(self.key >> 3)) {
            return Err(ParseError::WrongType(self.key >> 3));
        }
        self.skip_value(self.nesting)?;
        self.next_key()
    }

    fn skip_value(&mut self, nesting: u32) -> Result<(), ParseError> {
        let inner = nesting.checked_sub(1).ok_or(ParseError::TooDeep)?;
        let number = self.key >> 3;
        match self.key & 7 {
            _ if number == 0 => Err(ParseError::BadKey),
            NUMBER => take_number(&mut self.rest).map(drop),
            EIGHT_BYTES => take(&mut self.rest, 8).map(drop),
            FOUR_BYTES => take(&mut self.rest, 4).map(drop),
            BLOCK => take_block(&mut self.rest).map(drop),
            GROUP => loop {
                self.next_key()?;
                if self.is_at_end() {
                    return Err(ParseError::CutShort);
                } else if self.key == number << 3 | END_OF_GROUP {
                    return Ok(());
                }
                self.skip_value(inner)?;
            },
            END_OF_GROUP => Err(ParseError::LooseEnd(number)),
            _ => Err(ParseError::BadKey),
        }
    }
}

#[cold]
fn long_key(mut bytes: &[u8]) -> Result<(u32, &[u8]), ParseError> {
    match u32::try_from(take_number(&mut bytes)?) {
        Ok(key) if key != END => Ok((key, bytes)),
        _ => Err(ParseError::BadKey),
    }
}

/// Reads a varint: seven bits per byte, lowest first, with the high bit set in all bytes but the
/// last.
#[inline]
fn take_number(bytes: &mut &[u8]) -> Result<u64, ParseError> {
    let (number, rest) = match **bytes {
        [a @ ..0x80, ref rest @ ..] => (a.into(), rest),
        [a, b @ ..0x80, ref rest @ ..] => (u64::from(a & 0x7f) | u64::from(b) << 7, rest),
        _ => long_number(bytes)?,
    };
    *bytes = rest;
    Ok(number)
}

fn long_number(mut bytes: &[u8]) -> Result<(u64, &[u8]), ParseError> {
    let (mut number, mut shift) = (0, 0u32);
    while let [byte, ref rest @ ..] = *bytes {
        // The tenth byte may hold only the 64th bit.
        if shift == 63 && byte > 1 {
            return Err(ParseError::LongNumber);
        }
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok((number, rest));
        }
        (bytes, shift) = (rest, shift.wrapping_add(7));
    }
    Err(ParseError::CutShort)
}

#[inline]
fn take_block<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], ParseError> {
    let len = take_number(bytes)?;
    take(bytes, len)
}

#[inline]
fn take<'a>(bytes: &mut &'a [u8], len: u64) -> Result<&'a [u8], ParseError> {
    // On 32-bit systems a length may not fit in `usize`. Such a length exceeds the input, so treat
    // it as `usize::MAX`.
    let len = usize::try_from(len).unwrap_or(usize::MAX);
    let (taken, rest) = bytes.split_at_checked(len).ok_or(ParseError::CutShort)?;
    *bytes = rest;
    Ok(taken)
}
