//! The integration tests of the core, through its public API.
//!
//! The integration tests form one binary, with one file for each topic. Tests cite the section of
//! the paper or thesis that they cover, or the number of the mutant (a deliberately injected bug,
//! see `tests/mutants`) that they detect.

mod support;

#[path = "../../src/wire/tests/oracle.rs"]
mod oracle;

mod async_writes;
mod bootstrap;
mod coalescing;
mod contexts;
mod election;
mod examples;
mod flow;
mod founding;
mod growth;
mod hostile;
mod hung_disk;
mod joining;
mod lease;
mod lost_quorum;
mod lost_state;
mod many_groups;
mod membership;
mod memory;
mod misuse;
mod paper;
mod poison;
mod proposals;
mod reads;
mod removal;
mod replication;
mod restart;
mod restart_membership;
mod snapshot;
mod stale_read;
mod storage_faults;
mod texts;
mod transfer;
mod vote_commit;

use raftcore::wire::schema;
