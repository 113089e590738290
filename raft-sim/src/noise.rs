//! Injects noise between a node's real messages: corrupted bytes, invalid and forged messages, and
//! spurious API calls such as `report_unreachable`.

use bytes::Bytes;
use raftcore::{Error, Message, Node, SnapshotStatus, wire};

use crate::check::contract;
use crate::cluster::World;
use crate::forge;
use crate::input::Input;
use crate::network::SLOTS;
use crate::random::Random;

/// The probabilities, per mille, that the simulator injects an invalid message, a forged message or
/// a stray API call before it delivers a message.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Noise {
    pub(crate) invalid: u64,
    /// The probability of a forged message. Used only in simulations with hostile peers, because
    /// Raft's invariants cannot hold with a fake leader.
    pub(crate) forged: u64,
    pub(crate) stray_calls: u64,
}

impl World {
    /// Corrupts a message and delivers it. A corrupted message that still decodes is dropped, as a
    /// transport with checksums would drop it. Simulations that allow forged messages (`hostile`)
    /// deliver it anyway.
    pub(crate) fn deliver_corrupted(&mut self, to: usize, bytes: &Bytes, salt: u64) {
        let mut random = Random::new(salt);
        let mut changed = bytes.to_vec();
        for _ in 0..=random.below(3) {
            let at = random.below(changed.len() as u64) as usize;
            match random.below(4) {
                0 => changed.truncate(at.max(1)),
                1 => changed[at] ^= 1 << random.below(8),
                2 => changed[at] = random.next() as u8,
                _ => changed.insert(at, random.pick(&[0, 1, 0x7f, 0x80, 0xff])),
            }
        }
        if !self.plan.hostile && wire::decode(changed.clone()).is_ok() {
            return;
        }
        self.summary.count("corrupted");
        self.deliver_bytes(to, &changed);
    }

    /// May inject noise, such as an invalid message, before `message` is delivered. Does nothing
    /// after the simulation's fault phase has ended.
    pub(crate) fn make_noise(&mut self, to: usize, message: &Message, salt: u64) {
        if self.settle.has_begun() {
            return;
        }
        let (noise, random) = (self.plan.noise, &mut Random::new(salt));
        if random.chance(noise.invalid) {
            self.deliver_invalid(to, &forge::invalid(message, random));
        }
        if random.chance(noise.forged) {
            self.summary.count("forged");
            self.deliver_bytes(to, &forge::forged(message, random));
        }
        if random.chance(noise.stray_calls) {
            self.call_astray(to, random);
        }
    }

    fn deliver_bytes(&mut self, to: usize, bytes: &[u8]) -> Option<Result<(), Error>> {
        self.call(to, Input::Bytes(bytes), |node| node.step_encoded(bytes.to_vec()))
    }

    fn deliver_invalid(&mut self, to: usize, bytes: &[u8]) {
        self.summary.count("invalid");
        let before = self.whole_state(to);
        let Some(result) = self.deliver_bytes(to, bytes) else { return };
        let states = (before.as_str(), &*self.whole_state(to));
        self.note(contract::on_invalid_message(self.hosts[to].id, &result, states));
    }

    /// The node's whole observable state as text, including the parts that its status omits.
    fn whole_state(&self, slot: usize) -> String {
        let show = |node: &Node<_>| format!("{:?} {node:?} {}", node.status(), node.has_ready());
        self.hosts[slot].node.as_ref().map(show).unwrap_or_default()
    }

    /// Makes a needless API call, such as `report_unreachable`, about a random node: a member, a
    /// non-member, or the node itself.
    fn call_astray(&mut self, slot: usize, random: &mut Random) {
        self.summary.count("stray_calls");
        let other = self.hosts[random.below(SLOTS as u64) as usize].id;
        match random.below(8) {
            0 => {
                self.invariants.storage.on_transfer();
                self.call(slot, Input::Transfer(other), |node| node.transfer_leader(other))
            }
            1 | 2 => self.call(slot, Input::Unreachable(other), |it| it.report_unreachable(other)),
            _ => {
                let status = random.pick(&[SnapshotStatus::Finished, SnapshotStatus::Failed]);
                let input = Input::SnapshotStatus(other, status == SnapshotStatus::Finished);
                self.call(slot, input, |node| node.report_snapshot(other, status))
            }
        };
    }
}
