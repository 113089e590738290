//! Fuzzes memberships and changes: the invariants must hold, changes must survive encoding, and a
//! group must keep working.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    raftcore_fuzz::changes::play(data);
});
