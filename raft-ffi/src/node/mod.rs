//! The C functions that operate on a node, and the lock that each of them takes.

pub mod async_writes;
pub mod control;
mod delivery;
pub mod describe;
mod disk_reads;
pub mod inspect;
pub mod kept_payloads;
pub mod locked_node;
pub mod log;
mod payload_buffer;
pub mod persist;
pub mod poll;
pub mod propose;
pub mod ready;
mod ready_arrays;
mod ready_memory;
mod ready_signal;
pub mod ready_types;
pub mod step;
mod storage_responses;
mod wake_ups;
