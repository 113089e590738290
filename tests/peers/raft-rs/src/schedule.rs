//! Generates a seed's test schedule: the initial members, the configuration and the operations.
//! Operations are chosen from the current state of the raftcore group, so that most of them have an
//! effect.

use std::collections::BTreeMap;

use fastrand::Rng;

use crate::group::{Change, Look, Op, Part, Setup};

fn pick(random: &mut Rng, from: &[u64]) -> u64 {
    *random.choice(from).expect("the list to pick from should not be empty")
}

pub fn setup(random: &mut Rng) -> (Vec<u64>, Setup) {
    let founders = (1..=random.u64(1..=5)).collect();
    let setup = Setup {
        pre_vote: random.bool(),
        check_quorum: random.bool(),
        message_bytes: pick(random, &[0, 64, 1 << 20]),
    };
    (founders, setup)
}

/// Returns the nodes that are not in the leader's membership. A removed node may or may not receive
/// the log entry that removes it. The test stops these nodes so that its result does not depend on
/// that chance.
pub fn removed(looks: &BTreeMap<u64, Look>) -> Vec<u64> {
    let newest = looks.values().filter(|look| look.leads).max_by_key(|look| look.term);
    let Some(leader) = newest else { return Vec::new() };
    looks.keys().copied().filter(|id| !is_member(*id, leader)).collect()
}

/// Whether any node of the group is a leader.
pub fn has_leader(looks: &BTreeMap<u64, Look>) -> bool {
    looks.values().any(|look| look.leads)
}

/// Chooses the next operations for a group in this state. No messages may be in transit.
pub fn next(random: &mut Rng, setup: &Setup, looks: &BTreeMap<u64, Look>) -> Vec<Op> {
    let Some((leader, look)) = looks.iter().filter(|(_, look)| look.leads).max_by_key(|l| l.1.term)
    else {
        let voters: Vec<u64> = looks.iter().filter(|l| is_voter(*l.0, l.1)).map(|l| *l.0).collect();
        let id = pick(random, &voters);
        // Another node may have a higher term than the candidate. So campaign repeatedly, until the
        // candidate reaches the highest term in the group. A candidate that won in a lower term
        // would step down as soon as it heard from that other node. Its first entry might or might
        // not be committed by then, so the test's outcome would vary.
        let top = looks.values().map(|look| look.term).max().unwrap_or(0);
        let behind = (top - looks[&id].term).max(1);
        let mut ops = vec![Op::Campaign(id); behind as usize];
        ops.push(Op::Settle);
        return ops;
    };
    let members = &look.members;
    let voters: Vec<u64> = members.voters.clone();
    let all: Vec<u64> = looks.keys().copied().filter(|id| is_member(*id, look)).collect();
    if !voters.contains(leader) {
        // The leader is only an outgoing voter of a joint membership, so transfer leadership to an
        // incoming voter.
        return vec![Op::Transfer(*leader, pick(random, &voters)), Op::Settle];
    }
    match random.u64(..12) {
        0 => vec![Op::Campaign(pick(random, &voters)), Op::Settle],
        // Skip the timeout operation if `check_quorum` is on and `pre_vote` is off. In that setup
        // the other nodes ignore the timed-out node's higher term, so the node campaigns again
        // after a random delay. raftcore and raft-rs would choose different delays.
        1 if setup.pre_vote || !setup.check_quorum => {
            vec![Op::Timeout(pick(random, &all)), Op::Settle]
        }
        2 => vec![Op::TickAll(random.u64(1..=3) as u32)],
        3 => vec![Op::Transfer(pick(random, &all), pick(random, &voters)), Op::Settle],
        // Keep at least one entry: with an empty log, the storage of raft-rs forgets where the log
        // ends.
        4 => vec![Op::Compact(pick(random, &all), pick(random, &[1, 1, 2, 5]))],
        5 | 6 => change(random, *leader, look, looks),
        _ => proposals(random, &all),
    }
}

fn is_voter(id: u64, look: &Look) -> bool {
    look.members.voters.contains(&id)
}

fn is_member(id: u64, look: &Look) -> bool {
    let members = &look.members;
    [&members.voters, &members.outgoing, &members.learners, &members.learners_next]
        .iter()
        .any(|ids| ids.contains(&id))
}

/// Generates a few proposals at random members, with message deliveries in between.
fn proposals(random: &mut Rng, all: &[u64]) -> Vec<Op> {
    let mut ops = Vec::new();
    for _ in 0..=random.u64(..6) {
        let data = vec![random.u8(..); random.u64(1..=40) as usize];
        ops.push(Op::Propose(pick(random, all), data));
        if random.u64(..3) == 0 {
            ops.push(Op::Deliver);
        }
    }
    ops.push(Op::Settle);
    ops
}

/// Generates a membership change that affects up to three members. The leader stays a voter,
/// because the libraries deliberately treat a demoted leader differently.
fn change(random: &mut Rng, leader: u64, look: &Look, looks: &BTreeMap<u64, Look>) -> Vec<Op> {
    let mut ops = Vec::new();
    if !look.members.outgoing.is_empty() {
        let leave = Change { parts: Vec::new(), transition: 0 };
        return vec![Op::Change(leader, leave), Op::Settle];
    }
    let mut next_id = looks.keys().max().map_or(1, |id| id + 1);
    let others: Vec<u64> =
        looks.keys().copied().filter(|id| *id != leader && is_member(*id, look)).collect();
    let mut parts = Vec::new();
    for _ in 0..random.u64(1..=3) {
        let part = match random.u64(..4) {
            0 if !others.is_empty() => Part::Removed(pick(random, &others)),
            1 if !others.is_empty() => Part::Learner(pick(random, &others)),
            2 if !others.is_empty() => Part::Voter(pick(random, &others)),
            kind => {
                if next_id > 12 {
                    continue;
                }
                ops.push(Op::Begin(next_id));
                next_id += 1;
                let id = next_id - 1;
                if kind == 3 { Part::Learner(id) } else { Part::Voter(id) }
            }
        };
        parts.push(part);
    }
    if !parts.is_empty() {
        let transition = random.u64(..3) as u8;
        ops.push(Op::Change(leader, Change { parts, transition }));
        if random.u64(..4) == 0 {
            // Propose a second membership change right after the first. Both libraries either
            // refuse it or replace it with an empty entry.
            let parts = vec![Part::Learner(next_id)];
            ops.push(Op::Change(leader, Change { parts, transition: 0 }));
        }
    }
    ops.push(Op::Settle);
    ops
}
