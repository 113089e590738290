//! Tests of the log's public API, on the simulated disk and on the real disk.

mod bounds;
mod cluster;
mod command;
mod concurrency;
mod copies;
mod damage;
mod fixture;
mod full_disk;
mod groups;
#[cfg(target_os = "linux")]
mod kills;
mod leftovers;
mod limits;
mod node_mistakes;
mod open_files;
mod power_loss;
mod real_disk;
mod removal;
mod salvage;
#[cfg(target_os = "linux")]
mod small_file_system;
mod snapshots;
mod soak;
mod spare_files;
mod support;
#[cfg(target_os = "linux")]
mod system_calls;
#[cfg(target_os = "linux")]
mod system_errors;
mod threaded;
#[cfg(target_os = "linux")]
mod tools;
mod watched;
