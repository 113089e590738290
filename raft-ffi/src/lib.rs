//! libraftcore: the consensus core behind a stable C ABI.
//!
//! This crate converts between C and Rust, and contains no Raft logic. Its top-level modules are
//! layers: each imports only from itself and from the modules listed before it. `tests/layers.rs`
//! checks this rule.
//!
//! 1. `abi`: status codes, errors, the panic guard, extensible structs, byte slices;
//! 2. `values`: entries, messages, membership, snapshots and configuration in C's form;
//! 3. `storage`: the Raft log, stored in memory, in a data folder, or through the application's
//!    callbacks;
//! 4. `node`: the mutex-protected Raft node, and all C functions that operate on a node;
//! 5. `host`: runs a state machine as a replicated service; compiled only with the `host` feature.
//!
//! Each source file that declares C items becomes one section of a generated C header.
//! `tools/header` lists the files in the order of the sections.
//!
//! This crate contains the unsafe code, locks and file descriptors that the core avoids. Tests
//! enforce these rules:
//!
//! - every exported function is `extern "C"`, has the prefix `raftcore_`, and has a single `guard!`
//!   call as its body;
//! - an exported function takes only raw pointers and integers, and validates them as far as
//!   possible; the C header states what the caller must guarantee;
//! - an exported function checks its output pointers before it does any work, and writes to them
//!   only after everything has succeeded.

#![deny(unsafe_op_in_unsafe_fn, clippy::undocumented_unsafe_blocks)]
#![allow(
    clippy::missing_safety_doc,
    reason = "the header's overview states the safety contract once for all exports"
)]

#[macro_use]
pub mod abi;
#[cfg(feature = "host")]
pub mod host;
#[cfg(all(test, feature = "host"))]
mod layout;
pub mod node;
pub mod storage;
pub mod values;
