//! The benchmark workloads that all Rust Raft libraries share. Each library's benchmark program
//! implements [`Member`] and calls [`main`], so that all libraries run the same loops.
//! `benches/README.md` defines the workloads. This crate depends on no Raft library.

mod args;
mod commit;
mod group;
mod idle;
mod large;
mod meter;
mod reads;

pub use args::Args;
pub use group::{Applied, Out, Setup};
pub use meter::Report;

/// One member of a Raft group, implemented with the library under test.
///
/// The harness delivers messages between members and counts the applied entries. The implementation
/// of this trait does everything else, as efficiently as its Raft library allows.
pub trait Member: Sized {
    /// The library's message type.
    type Message;
    /// A message's encoding.
    type Encoded: AsRef<[u8]>;
    /// Buffers that members in one thread can share, if the library allows it.
    type Shared: Default;

    /// Creates a member of a group whose voters are configured from the start.
    fn new(id: u64, setup: &Setup) -> Self;
    /// Starts an election immediately.
    fn campaign(&mut self);
    /// Proposes one payload.
    fn propose(&mut self, payload: Vec<u8>);
    /// Proposes payloads in one call.
    fn propose_many(&mut self, payloads: impl Iterator<Item = Vec<u8>>);
    /// Processes a message from a peer.
    fn step(&mut self, message: Self::Message);
    /// Decodes and processes a message from a peer.
    fn step_encoded(&mut self, message: Self::Encoded);
    /// Encodes a message into a new buffer.
    fn encode(message: Self::Message) -> Self::Encoded;
    /// Whether the member has a Ready to handle.
    fn has_ready(&self) -> bool;
    /// Processes the pending Ready: sends messages, stores new entries, applies committed entries,
    /// and marks the Ready as handled.
    fn handle_ready(&mut self, out: &mut Out<'_, Self>);
    /// Drops the log up to and including this index.
    fn compact(&mut self, index: u64);
    /// Advances the member's logical clock by one tick.
    fn tick(&mut self);
    /// Requests a read index. `handle_ready` counts the response.
    fn read_index(&mut self, context: u64);
    /// Whether this member leads.
    fn is_leader(&self) -> bool;
}

/// Runs the workload named on the command line, and prints each result as a line `name value`.
pub fn main<M: Member>(args: &Args) {
    let report = match args.workload() {
        "commit" => commit::run::<M>(args),
        "idle" => idle::run::<M>(args),
        "ticks" => idle::run_counted::<M>(args),
        "large" => large::run::<M>(args),
        "reads" => reads::run::<M>(args),
        other => panic!("no workload {other}"),
    };
    report.print();
}
