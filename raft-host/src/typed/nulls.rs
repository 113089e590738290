//! Finds `Some(None)` and `Some(())` in a value. MessagePack encodes both as nil, so they decode as
//! `None` unless the type has custom deserialisation. The same pass adds up the length of the
//! encoding, so that a large state can be streamed without first filling a buffer.

use rmp_serde::encode::Error;
use serde::Serialize;
use serde::ser::{self, Error as _};

#[derive(Default)]
pub(super) struct Survey {
    /// The number of `Some` values whose content encodes as nil.
    pub(super) nulls: usize,
    /// The length of the encoding in bytes. A collection that does not announce its length, and an
    /// extension type, can count a few bytes too many.
    pub(super) len: usize,
}

pub(super) fn survey(value: &impl Serialize) -> Survey {
    let mut search = Search::default();
    // Ignore serialisation errors here: the real encoder reports them.
    _ = value.serialize(&mut search);
    search.found
}

/// Counts the `Some` values in `value` whose content encodes as nil.
pub(super) fn count(value: &impl Serialize) -> usize {
    survey(value).nulls
}

/// Describes the first `Some` value that encodes as nil, with its field path and the remedy.
pub(super) fn describe(value: &impl Serialize) -> String {
    let found =
        serde_path_to_error::serialize(value, &mut Search { fails: true, ..Search::default() });
    found.err().map(|error| error.to_string()).unwrap_or_default()
}

/// A serializer that writes nothing, and looks for `Some` values that encode as nil. Each
/// method returns whether the value that it was given encodes as nil.
#[derive(Default)]
struct Search {
    found: Survey,
    /// If true, the search returns an error when it finds a `Some` that encodes as nil. The error
    /// carries the path of the field that holds that `Some`.
    fails: bool,
}

type IsNil = Result<bool, Error>;
type Name = &'static str;

/// The length of the header for `count` items. The first byte holds counts below `inline`.
#[inline]
const fn header_len(count: usize, inline: usize) -> usize {
    match count {
        _ if count < inline => 1,
        ..0x1_0000 => 3,
        _ => 5,
    }
}

/// The length of `count` bytes and their header. Unlike a collection's, it can have two bytes.
#[inline]
const fn bytes_len(count: usize, inline: usize) -> usize {
    count + if inline <= count && count < 0x100 { 2 } else { header_len(count, inline) }
}

#[inline]
const fn text_len(text: &str) -> usize {
    bytes_len(text.len(), 32)
}

#[inline]
const fn collection_len(count: usize) -> usize {
    header_len(count, 16)
}

#[inline]
const fn integer_len(number: i128) -> usize {
    match number {
        -0x20..0x80 => 1,
        -0x80..0x100 => 2,
        -0x8000..0x1_0000 => 3,
        -0x8000_0000..0x1_0000_0000 => 5,
        _ => 9,
    }
}

/// Writes methods that add a length, and return whether the value encodes as nil.
macro_rules! leaves {
    ($($method:ident($($name:tt: $argument:ty),*) => $len:expr, $is_nil:expr;)*) => {
        $(#[inline]
        fn $method(self, $($name: $argument),*) -> IsNil {
            self.found.len += $len;
            Ok($is_nil)
        })*
    };
}

/// Writes methods that add the length of a compound value's header.
macro_rules! beginnings {
    ($($method:ident($($name:tt: $argument:ty),*) => $len:expr;)*) => {
        $(#[inline]
        fn $method(self, $($name: $argument),*) -> Result<Self, Error> {
            self.found.len += $len;
            Ok(self)
        })*
    };
}

impl ser::Serializer for &mut Search {
    type Ok = bool;
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    leaves! {
        serialize_none() => 1, true;
        serialize_unit() => 1, true;
        serialize_bool(_: bool) => 1, false;
        serialize_i8(number: i8) => integer_len(number.into()), false;
        serialize_i16(number: i16) => integer_len(number.into()), false;
        serialize_i32(number: i32) => integer_len(number.into()), false;
        serialize_i64(number: i64) => integer_len(number.into()), false;
        serialize_u8(number: u8) => integer_len(number.into()), false;
        serialize_u16(number: u16) => integer_len(number.into()), false;
        serialize_u32(number: u32) => integer_len(number.into()), false;
        serialize_u64(number: u64) => integer_len(number.into()), false;
        serialize_i128(_: i128) => 18, false;
        serialize_u128(_: u128) => 18, false;
        serialize_f32(_: f32) => 5, false;
        serialize_f64(_: f64) => 9, false;
        serialize_char(letter: char) => 1 + letter.len_utf8(), false;
        serialize_str(text: &str) => text_len(text), false;
        serialize_bytes(bytes: &[u8]) => bytes_len(bytes.len(), 0), false;
        serialize_unit_struct(_: Name) => 1, false;
        serialize_unit_variant(_: Name, _: u32, variant: Name) => text_len(variant), false;
    }

    beginnings! {
        serialize_seq(count: Option<usize>) => count.map_or(5, collection_len);
        serialize_tuple(count: usize) => collection_len(count);
        serialize_tuple_struct(_: Name, count: usize) => collection_len(count);
        serialize_tuple_variant(_: Name, _: u32, variant: Name, count: usize) =>
            1 + text_len(variant) + collection_len(count);
        serialize_map(count: Option<usize>) => count.map_or(5, collection_len);
        serialize_struct(_: Name, count: usize) => collection_len(count);
        serialize_struct_variant(_: Name, _: u32, variant: Name, count: usize) =>
            1 + text_len(variant) + collection_len(count);
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> IsNil {
        let is_nil = value.serialize(&mut *self)?;
        if is_nil && self.fails {
            return Err(Error::custom(
                "`Some(None)` and `Some(())` are decoded as `None`: use an enum",
            ));
        }
        self.found.nulls += usize::from(is_nil);
        Ok(is_nil)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> IsNil {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> IsNil {
        self.found.len += 1 + text_len(variant);
        value.serialize(self).map(|_| false)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

macro_rules! compounds {
    ($($name:ident: $($method:ident($($key:ident)?)),*;)*) => {
        $(impl ser::$name for &mut Search {
            type Ok = bool;
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(
                &mut self,
                $($key: Name,)?
                part: &T,
            ) -> Result<(), Error> {
                $(self.found.len += text_len($key);)?
                part.serialize(&mut **self).map(drop)
            })*

            fn end(self) -> IsNil {
                Ok(false)
            }
        })*
    };
}

compounds! {
    SerializeSeq: serialize_element();
    SerializeTuple: serialize_element();
    SerializeTupleStruct: serialize_field();
    SerializeTupleVariant: serialize_field();
    SerializeMap: serialize_key(), serialize_value();
    SerializeStruct: serialize_field(name);
    SerializeStructVariant: serialize_field(name);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::ffi::CString;

    use serde::Serialize;

    #[derive(Serialize)]
    struct Unit;

    #[derive(Serialize)]
    struct Pair(f32, f64);

    #[derive(Serialize)]
    enum Shape {
        Unit,
        Newtype(char),
        Tuple(i128, u128),
        Struct { unit: Unit, pair: Pair },
    }

    #[track_caller]
    fn assert_len(value: &impl Serialize) {
        assert_eq!(super::survey(value).len, rmp_serde::to_vec_named(value).unwrap().len());
    }

    #[test]
    fn surveyed_length_equals_the_encoded_length() {
        for number in (0..63).flat_map(|bit| [-1, 0, 1].map(|step| (1_i64 << bit) + step)) {
            assert_len(&(number, number as u64, number as u32, number as u16, number as u8));
            assert_len(&(-number, -number as i32, -number as i16, -number as i8));
        }
        for count in [0, 15, 16, 31, 32, 255, 256, 65_535, 65_536] {
            assert_len(&"x".repeat(count));
            assert_len(&CString::new("x".repeat(count)).unwrap());
            assert_len(&vec![(Some(true), None::<u8>, ()); count]);
            assert_len(&(0..count).zip(0..).collect::<BTreeMap<_, u32>>());
        }
        assert_len(&[Shape::Unit, Shape::Newtype('é'), Shape::Tuple(1, 2)]);
        assert_len(&Shape::Struct { unit: Unit, pair: Pair(1.0, 2.0) });
        assert_len(&std::time::Duration::MAX);
    }
}
