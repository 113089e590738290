//! Fuzzes the C API against a Rust node with the same calls. The results must be equal, and no
//! memory may leak.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    raftcore_fuzz::pair::play(data);
});
