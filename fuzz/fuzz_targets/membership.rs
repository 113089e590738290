//! Fuzzes membership changes. Each configuration must keep its invariants, each change must survive
//! encoding and decoding, and a group must keep working.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    raftcore_fuzz::changes::play(data);
});
