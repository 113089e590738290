//! Fuzzes the C API by making the same calls through it and directly on a Rust node. The results
//! must be equal, and no memory may leak.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    raftcore_fuzz::pair::play(data);
});
