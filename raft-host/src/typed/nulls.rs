//! Finds `Some(None)` and `Some(())` in a value. MessagePack encodes both as nil, so they decode as
//! `None` unless the type has custom deserialisation.

use rmp_serde::encode::Error;
use serde::Serialize;
use serde::ser::{self, Error as _};

/// Counts the `Some` values in `value` whose content encodes as nil.
pub(super) fn count(value: &impl Serialize) -> usize {
    let mut search = Search { count: 0, fails: false };
    // Ignore serialisation errors here: the real encoder reports them.
    _ = value.serialize(&mut search);
    search.count
}

/// Describes the first `Some` value that encodes as nil, with its field path and the remedy.
pub(super) fn describe(value: &impl Serialize) -> String {
    let found = serde_path_to_error::serialize(value, &mut Search { count: 0, fails: true });
    found.err().map(|error| error.to_string()).unwrap_or_default()
}

/// A serializer that writes nothing, and only looks for `Some` values that encode as nil. Each
/// method returns whether the value that it was given encodes as nil.
struct Search {
    count: usize,
    /// If true, the search returns an error when it finds a `Some` that encodes as nil. The error
    /// carries the path of the field that holds that `Some`.
    fails: bool,
}

type IsNil = Result<bool, Error>;

macro_rules! leaves {
    ($($method:ident($($argument:ty),*) => $result:expr;)*) => {
        $(fn $method(self, $(_: $argument),*) -> IsNil {
            Ok($result)
        })*
    };
}

macro_rules! beginnings {
    ($($method:ident($($argument:ty),*);)*) => {
        $(fn $method(self, $(_: $argument),*) -> Result<Self, Error> {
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
        serialize_none() => true;
        serialize_unit() => true;
        serialize_bool(bool) => false;
        serialize_i8(i8) => false;
        serialize_i16(i16) => false;
        serialize_i32(i32) => false;
        serialize_i64(i64) => false;
        serialize_i128(i128) => false;
        serialize_u8(u8) => false;
        serialize_u16(u16) => false;
        serialize_u32(u32) => false;
        serialize_u64(u64) => false;
        serialize_u128(u128) => false;
        serialize_f32(f32) => false;
        serialize_f64(f64) => false;
        serialize_char(char) => false;
        serialize_str(&str) => false;
        serialize_bytes(&[u8]) => false;
        serialize_unit_struct(&'static str) => false;
        serialize_unit_variant(&'static str, u32, &'static str) => false;
    }

    beginnings! {
        serialize_seq(Option<usize>);
        serialize_tuple(usize);
        serialize_tuple_struct(&'static str, usize);
        serialize_tuple_variant(&'static str, u32, &'static str, usize);
        serialize_map(Option<usize>);
        serialize_struct(&'static str, usize);
        serialize_struct_variant(&'static str, u32, &'static str, usize);
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> IsNil {
        let is_nil = value.serialize(&mut *self)?;
        if is_nil && self.fails {
            return Err(Error::custom(
                "`Some(None)` and `Some(())` are decoded as `None`: use an enum",
            ));
        }
        self.count += usize::from(is_nil);
        Ok(is_nil)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> IsNil {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        value: &T,
    ) -> IsNil {
        value.serialize(self).map(|_| false)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

macro_rules! compounds {
    ($($name:ident: $($method:ident($($key:ty)?)),*;)*) => {
        $(impl ser::$name for &mut Search {
            type Ok = bool;
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(
                &mut self,
                $(_: $key,)?
                part: &T,
            ) -> Result<(), Error> {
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
    SerializeStruct: serialize_field(&'static str);
    SerializeStructVariant: serialize_field(&'static str);
}
