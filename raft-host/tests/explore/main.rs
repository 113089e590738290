//! Exhaustive searches on three real engines, for the two rules that can lose data.
//!
//! A *run* consists of rounds. A round starts with one event, such as a restart, and with new
//! commands on every host. By default the oldest bytes in flight arrive first, and the next event
//! waits for the end of the round. A *deviation* breaks that default at one delivery: the next
//! event happens before it, or its bytes are delayed by a tick or by the length of a round. A
//! search executes every run up to a number of events and a number of deviations. An engine cannot
//! be copied, so each run starts from empty folders.
//!
//! These things are fixed: the hosts' random seeds, one clock for all hosts, and instant disks and
//! state machines. A host stops only between two turns, and takes a snapshot only for a new member.
//! A delivery of periodic frames alone, such as heartbeats, is no point of deviation. The random
//! simulator in `tests/sim` varies all of these.
//!
//! | file | what it has |
//! |---|---|
//! | `membership`, `forwarding` | the events and the checks of each search |
//! | `limits` | where the guide's guarantees end, for `membership` |
//! | `search`, `order`, `run` | all runs within a bound; the choices of one run; its rounds |
//! | `cluster`, `host`, `network`, `frames` | the hosts and their connections |
//!
//! | variable | meaning |
//! |---|---|
//! | `HOST_EXPLORE_SECONDS=S` | Goes on to the large bounds, but stops after S seconds. |
//! | `HOST_EXPLORE_ORDER=...` | Replays the run that a failure names, and prints each step. |

mod cluster;
mod forwarding;
mod frames;
mod host;
mod limits;
mod membership;
mod network;
mod order;
mod run;
mod search;

use forwarding::Forwarding;
use membership::Membership;
use search::{Bounds, search};

#[test]
fn membership_in_every_order_keeps_one_history() {
    search::<Membership>(&Bounds {
        debug: &[(1, 0)],
        small: &[(0, 1), (2, 0), (3, 0)],
        large: &[(1, 1), (4, 0)],
    });
}

#[test]
fn forwarding_in_every_order_applies_commands_at_most_once() {
    search::<Forwarding>(&Bounds {
        debug: &[(1, 0)],
        small: &[(1, 1), (3, 0)],
        large: &[(2, 1), (3, 1)],
    });
}
