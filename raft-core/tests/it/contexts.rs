//! Tests of `Context`, the opaque bytes of a read request or heartbeat. Short contexts are stored
//! inline, and long ones share their buffer.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use bytes::{Bytes, BytesMut};
use raftcore::Context;

/// Returns the bytes 1, 2, 3 and so on, up to `len`.
fn of_len(len: usize) -> Vec<u8> {
    (1..=len as u8).collect()
}

/// Whether the context stores its bytes inline instead of in a separate buffer.
fn is_in_place(context: &Context) -> bool {
    let start = std::ptr::from_ref(context).addr();
    (start..start + size_of::<Context>()).contains(&context.as_ptr().addr())
}

#[test]
fn converting_bytes_or_strings_to_a_context_keeps_the_contents() {
    for len in 0..=40 {
        let expected = of_len(len);
        let made = [
            Context::from(&expected[..]),
            Context::from(expected.clone()),
            Context::from(Bytes::from(expected.clone())),
            Context::from(BytesMut::from(&expected[..])),
            Context::from(expected.clone().into_boxed_slice()),
            Context::from(std::str::from_utf8(&expected).unwrap()),
            Context::from(String::from_utf8(expected.clone()).unwrap()),
        ];
        for context in made {
            assert_eq!(context, expected);
            assert_eq!(context.clone(), context);
            assert_eq!(is_in_place(&context), len <= Context::IN_PLACE_MAX, "{len}");
            assert_eq!(Bytes::from(context), expected);
        }
    }
    assert_eq!(Context::from(*b"array"), b"array");
    assert_eq!(Context::from(b"borrowed"), "borrowed");
    assert_eq!(Context::new(), b"");
    assert_eq!(Context::default(), Context::new());
}

#[test]
fn long_context_is_shared_not_copied() {
    let bytes = Bytes::from(vec![7; 100]);
    let context = Context::from(bytes.clone());
    assert_eq!(context.as_ptr(), bytes.as_ptr());
    assert_eq!(context.clone().as_ptr(), bytes.as_ptr());
    assert_eq!(Bytes::from(context).as_ptr(), bytes.as_ptr());
}

#[test]
fn contexts_compare_like_their_bytes() {
    let mut contexts = [&[2][..], &[], &[1, 2], &[1], &[1, 0]].map(Context::from);
    contexts.sort();
    assert_eq!(contexts, [&[][..], &[1], &[1, 0], &[1, 2], &[2]]);
    assert_ne!(Context::from([1]), [1, 0], "the padding is not part of the context");
}

fn hash_of(hashed: &(impl Hash + ?Sized)) -> u64 {
    let mut hasher = DefaultHasher::new();
    hashed.hash(&mut hasher);
    hasher.finish()
}

#[test]
fn map_with_context_keys_supports_lookup_by_bytes() {
    let long = of_len(30);
    let map = BTreeMap::from([(Context::from("short"), 1), (Context::from(&long[..]), 2)]);
    assert_eq!((map.get(&b"short"[..]), map.get(&long[..])), (Some(&1), Some(&2)));
    for (context, _) in map {
        assert_eq!(hash_of(&context), hash_of(&*context));
    }
}

#[test]
fn context_debug_output_shows_its_bytes() {
    assert_eq!(format!("{:?}", Context::from(b"a\0\xff")), r#"b"a\x00\xff""#);
}

#[test]
#[cfg(target_pointer_width = "64")]
fn context_struct_is_no_larger_than_the_bytes_type() {
    assert_eq!(size_of::<Context>(), size_of::<Bytes>());
    assert_eq!(size_of::<raftcore::Message>(), 72);
}
