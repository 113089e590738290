//! Recorded schedules. A schedule is a text that lists all inputs of the nodes in a simulation run,
//! with a hash of their outputs. A program in any language can replay it. `raft-sim/SCHEDULES.md`
//! describes the format. Schedules do not describe time, the network or faults.

mod hash;
mod record;
mod replay;
mod sample;
mod settings;

use std::fmt::Write as _;

use bytes::Bytes;

pub(crate) use record::Recorder;
pub use replay::{Replayed, replay};
pub use sample::{sample, write_sample};

/// The first line of every schedule.
const HEADER: &str = "raft-schedule 2";

fn hex(bytes: &[u8]) -> String {
    if bytes.is_empty() {
        return "-".into();
    }
    bytes.iter().fold(String::with_capacity(2 * bytes.len()), |mut out, byte| {
        let _ = write!(out, "{byte:02x}");
        out
    })
}

fn unhex(text: &str) -> Option<Bytes> {
    if text == "-" {
        return Some(Bytes::new());
    }
    let pairs = (0..text.len()).step_by(2);
    let bytes: Option<Vec<u8>> =
        pairs.map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect();
    bytes.map(Bytes::from)
}
