//! libraftcore: the consensus core behind a stable C ABI.
//!
//! This crate converts between C and Rust, and contains no Raft logic. Its folders are layers: each
//! imports only from itself and from those before it, which `tests/layers.rs` checks.
//!
//! 1. `abi`: status codes, errors, the panic guard, extensible structs, byte slices;
//! 2. `values`: entries, messages, membership, snapshots and configuration in C's form;
//! 3. `storage`: the log in memory, in a folder, or behind the program's callbacks;
//! 4. `node`: a node behind its lock, and every call on it;
//! 5. `host`: a replicated service, unless the feature of that name is off.
//!
//! Files that declare something for C are the chapters of a header, in the order in which
//! `tools/header` lists them.
//!
//! This crate contains the unsafe code, locks and file descriptors that the core avoids. Tests
//! enforce these rules:
//!
//! - an export is `extern "C"`, begins with `raftcore_`, and its body is one `guard!`;
//! - its arguments are raw pointers and integers, which it validates as far as it can; the header
//!   states what the caller must guarantee;
//! - outputs are checked before anything is done and written after everything succeeded.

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
