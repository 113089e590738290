//! Hosts as their programs use them: real threads, sockets and disks.

mod addresses;
mod alarms;
mod authority;
mod basics;
mod certificates;
mod closing;
mod clusters;
mod connections;
mod copies;
mod corrections;
mod disks;
mod durable;
mod folders;
mod futures;
mod groups;
mod leader_tasks;
mod log_warnings;
mod lost_disks;
mod machines;
mod members;
mod metrics;
mod network;
mod operator;
mod orchestration;
mod pair;
mod probe;
mod progress;
mod proxy;
mod quorum;
mod reads;
mod recovery;
mod replacements;
mod request_ids;
mod rest;
mod sessions;
mod slow;
mod snapshots;
mod support;
mod test_kit;
mod timers;
mod tls;
#[cfg(feature = "tracing")]
mod traces;
#[cfg(feature = "serde")]
mod typed;
