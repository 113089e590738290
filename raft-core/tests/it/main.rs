//! The integration tests of the core, through its public API.
//!
//! There is one binary, with one file for each topic. Tests name the section of the paper or
//! thesis, or the number of the mistake, that they cover.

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
mod many_groups;
mod membership;
mod misuse;
mod paper;
mod poison;
mod proposals;
mod reads;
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
