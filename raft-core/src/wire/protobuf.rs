//! The rules of protobuf: a key before each field, numbers in groups of seven bits, lengths before
//! what is nested. Which fields there are is said in `schema`.
//!
//! Fields are written in the order of their numbers, and zeros not at all: one value has one
//! encoding. They are read in any order, as other writers may have them: the last of those that may
//! come once, numbers that are longer than they need be, packed numbers, and unknown fields, which
//! are skipped.

use bytes::{BufMut, Bytes};

use crate::entry::field_bytes;
use crate::error::{DecodeError, Refusal};

/// How deep messages and groups may nest. No message here has groups, but whoever skips one has to
/// find its end.
const MAX_NESTING: u32 = 100;

/// The types of field, which stand in the lowest three bits of a key.
const NUMBER: u32 = 0;
const EIGHT_BYTES: u32 = 1;
const BLOCK: u32 = 2;
const GROUP: u32 = 3;
const END_OF_GROUP: u32 = 4;
const FOUR_BYTES: u32 = 5;

/// In the place of a key: there are no more fields.
const END: u32 = u32::MAX;

/// Why bytes are no message.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum Flaw {
    #[error("a field reaches beyond the end")]
    CutShort,
    #[error("a number of more than 64 bits")]
    LongNumber,
    #[error("a key that no field can have")]
    BadKey,
    #[error("field {0} has another type")]
    WrongType(u32),
    #[error("group {0} ends and never began")]
    LooseEnd(u32),
    #[error("groups are nested more than {MAX_NESTING} deep")]
    TooDeep,
}

impl From<Flaw> for DecodeError {
    #[cold]
    fn from(flaw: Flaw) -> Self {
        Self::Invalid(flaw.to_string())
    }
}

impl From<Flaw> for Refusal {
    fn from(flaw: Flaw) -> Self {
        Self::Malformed(flaw.into())
    }
}

/// What has fields that can be written.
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

/// What has fields that can be read.
pub(crate) trait Decode: Default {
    const NUMBERS: &[u32];

    /// Reads the fields that come next, as long as they come in the order of their numbers.
    fn read_fields(&mut self, input: &mut Reader<'_>) -> Result<(), Flaw>;

    fn decode(bytes: &Bytes) -> Result<Self, Flaw> {
        let mut message = Self::default();
        message.merge(Reader::new(bytes)?)?;
        Ok(message)
    }

    /// Reads all fields. A nested message that comes twice is one message: the second adds to the
    /// first.
    fn merge(&mut self, mut input: Reader<'_>) -> Result<(), Flaw> {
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

/// Gives the fields of a struct their numbers.
macro_rules! fields {
    ($message:ident { $($number:literal $field:ident),* }) => {
        impl Encode for $message {
            fn write_fields(&self, out: &mut impl Output) {
                $(self.$field.write($number, out);)*
            }
        }

        impl Decode for $message {
            const NUMBERS: &[u32] = &[$($number),*];

            fn read_fields(&mut self, input: &mut Reader<'_>) -> Result<(), Flaw> {
                $(self.$field.read($number, input)?;)*
                Ok(())
            }
        }
    };
}
pub(crate) use fields;

/// What a field can hold.
pub(crate) trait Field {
    fn write(&self, number: u32, out: &mut impl Output);

    /// Reads this field if it is next.
    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), Flaw>;
}

/// Numbers, each with what is made of 64 bits. An enum has 32: those above are not looked at.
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
            fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), Flaw> {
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
    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), Flaw> {
        if let Some(block) = input.block(number)? {
            *self = input.share(block);
        }
        Ok(())
    }
}

/// Each number has a key of its own; they are read in one block as well.
impl Field for Vec<u64> {
    fn write(&self, number: u32, out: &mut impl Output) {
        self.iter().for_each(|value| out.number(number, *value));
    }

    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), Flaw> {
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

    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), Flaw> {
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

    fn read(&mut self, number: u32, input: &mut Reader<'_>) -> Result<(), Flaw> {
        while let Some(block) = input.block(number)? {
            let mut message = M::default();
            message.merge(input.nested(block)?)?;
            self.push(message);
        }
        Ok(())
    }
}

/// Where fields are written to. A number takes their length.
pub(crate) trait Output {
    /// A key, and the number that follows it.
    fn pair(&mut self, key: u32, number: u64);

    fn bytes(&mut self, bytes: &[u8]);

    #[inline]
    fn number(&mut self, number: u32, value: u64) {
        self.pair(number << 3 | NUMBER, value);
    }

    /// What precedes bytes or a nested message of this length.
    #[inline]
    fn header(&mut self, number: u32, len: usize) {
        self.pair(number << 3 | BLOCK, len as u64);
    }

    /// A nested message of this length.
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

/// How many bytes of numbers are written to a buffer at once.
const BUFFER_BYTES: usize = 64;

/// Writes to a buffer, numbers by way of the stack.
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

    /// Appends the first bytes of a word. What comes next overwrites the others.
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
        // The longest pair, and the rest of its last word.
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

/// Takes fields off the front of bytes.
#[derive(Clone, Copy)]
pub(crate) struct Reader<'a> {
    input: &'a Bytes,
    /// Of the next field: its number and its type.
    key: u32,
    /// What follows the key.
    rest: &'a [u8],
    /// How many levels there may be below this one.
    nesting: u32,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(input: &'a Bytes) -> Result<Self, Flaw> {
        let mut reader = Self { input, key: END, rest: input, nesting: MAX_NESTING };
        reader.next_key()?;
        Ok(reader)
    }

    /// For the fields in a part of the input.
    #[inline]
    pub(crate) fn nested(&self, block: &'a [u8]) -> Result<Self, Flaw> {
        let mut inner = Self { rest: block, nesting: self.nesting.wrapping_sub(1), ..*self };
        inner.next_key()?;
        Ok(inner)
    }

    #[inline]
    pub(crate) const fn is_at_end(&self) -> bool {
        self.key == END
    }

    /// A part of the input as a value of its own. Nothing keeps no buffer alive.
    #[inline]
    pub(crate) fn share(&self, part: &[u8]) -> Bytes {
        if part.is_empty() {
            return Bytes::new();
        }
        let start = part.as_ptr().addr().wrapping_sub(self.input.as_ptr().addr());
        self.input.slice(start..start.wrapping_add(part.len()))
    }

    /// This field, if it is next.
    pub(crate) fn field<F: Field + Default>(&mut self, number: u32) -> Result<F, Flaw> {
        let mut field = F::default();
        field.read(number, self)?;
        Ok(field)
    }

    /// This field, if it is next and has a number.
    #[inline]
    fn number(&mut self, number: u32) -> Result<Option<u64>, Flaw> {
        if self.key != number << 3 | NUMBER {
            return Ok(None);
        }
        let value = take_number(&mut self.rest)?;
        self.next_key()?;
        Ok(Some(value))
    }

    /// This field, if it is next and has a length.
    #[inline]
    pub(crate) fn block(&mut self, number: u32) -> Result<Option<&'a [u8]>, Flaw> {
        if self.key != number << 3 | BLOCK {
            return Ok(None);
        }
        let block = take_block(&mut self.rest)?;
        self.next_key()?;
        Ok(Some(block))
    }

    #[inline]
    fn next_key(&mut self) -> Result<(), Flaw> {
        (self.key, self.rest) = match *self.rest {
            [] => (END, self.rest),
            [key @ ..0x80, ref rest @ ..] => (key.into(), rest),
            _ => long_key(self.rest)?,
        };
        Ok(())
    }

    /// Steps over the next field. None of these is it, unless it has another type.
    #[cold]
    fn skip_field(&mut self, known: &[u32]) -> Result<(), Flaw> {
        if known.contains(&(self.key >> 3)) {
            return Err(Flaw::WrongType(self.key >> 3));
        }
        self.skip_value(self.nesting)?;
        self.next_key()
    }

    fn skip_value(&mut self, nesting: u32) -> Result<(), Flaw> {
        let inner = nesting.checked_sub(1).ok_or(Flaw::TooDeep)?;
        let number = self.key >> 3;
        match self.key & 7 {
            _ if number == 0 => Err(Flaw::BadKey),
            NUMBER => take_number(&mut self.rest).map(drop),
            EIGHT_BYTES => take(&mut self.rest, 8).map(drop),
            FOUR_BYTES => take(&mut self.rest, 4).map(drop),
            BLOCK => take_block(&mut self.rest).map(drop),
            GROUP => loop {
                self.next_key()?;
                if self.is_at_end() {
                    return Err(Flaw::CutShort);
                } else if self.key == number << 3 | END_OF_GROUP {
                    return Ok(());
                }
                self.skip_value(inner)?;
            },
            END_OF_GROUP => Err(Flaw::LooseEnd(number)),
            _ => Err(Flaw::BadKey),
        }
    }
}

#[cold]
fn long_key(mut bytes: &[u8]) -> Result<(u32, &[u8]), Flaw> {
    match u32::try_from(take_number(&mut bytes)?) {
        Ok(key) if key != END => Ok((key, bytes)),
        _ => Err(Flaw::BadKey),
    }
}

/// Seven bits a byte, the lowest first; all but the last have the highest bit set.
#[inline]
fn take_number(bytes: &mut &[u8]) -> Result<u64, Flaw> {
    let (number, rest) = match **bytes {
        [a @ ..0x80, ref rest @ ..] => (a.into(), rest),
        [a, b @ ..0x80, ref rest @ ..] => (u64::from(a & 0x7f) | u64::from(b) << 7, rest),
        _ => long_number(bytes)?,
    };
    *bytes = rest;
    Ok(number)
}

fn long_number(mut bytes: &[u8]) -> Result<(u64, &[u8]), Flaw> {
    let (mut number, mut shift) = (0, 0u32);
    while let [byte, ref rest @ ..] = *bytes {
        // The tenth byte holds the last bit of 64.
        if shift == 63 && byte > 1 {
            return Err(Flaw::LongNumber);
        }
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok((number, rest));
        }
        (bytes, shift) = (rest, shift.wrapping_add(7));
    }
    Err(Flaw::CutShort)
}

#[inline]
fn take_block<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], Flaw> {
    let len = take_number(bytes)?;
    take(bytes, len)
}

#[inline]
fn take<'a>(bytes: &mut &'a [u8], len: u64) -> Result<&'a [u8], Flaw> {
    // On 32 bits a length may be more than any address: then it is too long as well.
    let len = usize::try_from(len).unwrap_or(usize::MAX);
    let (taken, rest) = bytes.split_at_checked(len).ok_or(Flaw::CutShort)?;
    *bytes = rest;
    Ok(taken)
}
