//! Integration tests that run the `raftcore` tool as a child process, against hosts in the test
//! process. They do not run on Windows, where hosts have no control socket.
#![cfg(unix)]

mod backups;
mod certificates;
mod channel;
mod crashes;
mod founding;
mod groups;
mod growth;
mod interruptions;
mod keep;
mod leaving;
mod meaning;
mod members;
mod on_demand;
mod probes;
mod repairs;
mod sets;
mod slow_states;
mod support;
mod usage;
