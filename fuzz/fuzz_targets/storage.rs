//! Fuzzes a node whose storage returns wrong results.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    raftcore_fuzz::liar::play(data);
});
