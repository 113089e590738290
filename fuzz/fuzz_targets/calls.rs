//! Fuzzes a group of three nodes with a sequence of valid and invalid calls.
#![no_main]

use arbitrary::Unstructured;
use raftcore_fuzz::{Action, Group};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let mut input = Unstructured::new(data);
    let mut group = Group::new(input.arbitrary().unwrap_or_default());
    for _ in 0..400 {
        let Ok(action) = input.arbitrary::<Action>() else { break };
        group.act(&action);
    }
    group.settle();
});
