//! Feeds arbitrary bytes to every decoder, and to a group of nodes.
#![no_main]

use bytes::Bytes;
use raftcore_fuzz::{Group, decode_everything};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let bytes = Bytes::copy_from_slice(data);
    decode_everything(&bytes);
    let mut group = Group::elected();
    group.step_raw(0, bytes.clone());
    group.step_raw(1, bytes);
    group.settle();
});
