//! Runs the tool as a process, against hosts in the test process. Windows has no control channel.
#![cfg(unix)]

mod backups;
mod certificates;
mod channel;
mod crashes;
mod interruptions;
mod members;
mod repairs;
mod sets;
mod support;
mod usage;
