//! The entries that a leader keeps for members that catch up from a snapshot.

use raftcore::progress::State as ProgressState;
use raftcore::{Index, PeerStatus, Status};

use super::schedule::Growth;
use crate::engine::ids::MemberId;

#[derive(Debug, Default)]
pub(crate) struct Holds(Vec<Hold>);

/// What the leader knows of the members that it has sent a snapshot.
#[derive(Default)]
pub(crate) struct Receivers {
    /// The node's `is_recent_active` will not do: each check of the quorum clears it for a moment.
    pub(crate) connected: Vec<MemberId>,
    /// Those that have restored their snapshot, and keep up with the log.
    pub(crate) caught_up: Vec<MemberId>,
}

/// A member that was sent a snapshot. The entries after that snapshot stay in the log while the
/// member catches up.
#[derive(Debug)]
struct Hold {
    member: MemberId,
    from: Index,
    /// How many entries the member lacked at the last review, if there was one.
    lag: Option<u64>,
    /// The least growth of the log between two reviews, and the growth since the last one.
    interval: Growth,
    growth: Growth,
}

impl Holds {
    /// Called when a snapshot at `index` is stored, which covers `growth` more of the log.
    pub(super) fn review(
        &mut self,
        index: Index,
        growth: Growth,
        peers: &[PeerStatus],
        receivers: &Receivers,
    ) {
        self.0.retain_mut(|hold| {
            let Some(peer) = hold.member.progress_in(peers) else { return false };
            hold.from = peer.progress.match_index().max(hold.from);
            if matches!(peer.progress.state(), ProgressState::Snapshot { .. }) {
                return true;
            }
            if receivers.caught_up.contains(&hold.member) {
                return false;
            }
            hold.growth.entries += growth.entries;
            hold.growth.bytes += growth.bytes;
            if hold.growth.entries < hold.interval.entries
                && hold.growth.bytes < hold.interval.bytes
            {
                return true;
            }
            // Keep retaining the log for this member only while it lacks nothing from before the
            // last review, or its lag is shrinking. Retaining it for a member that never catches up
            // would let the log grow without bound.
            let lag = index.since(hold.from.min(index));
            let is_close = lag <= std::mem::take(&mut hold.growth).entries;
            let gains = hold.lag.replace(lag).is_none_or(|earlier| lag < earlier);
            (is_close || gains) && receivers.connected.contains(&hold.member)
        });
    }

    pub(crate) fn has(&self, member: MemberId) -> bool {
        self.0.iter().any(|hold| hold.member == member)
    }

    /// The index after which entries are kept for the members that were sent a snapshot.
    pub(crate) fn held_after(&self, peers: &[PeerStatus]) -> Option<Index> {
        let from = |hold: &Hold| {
            Some(hold.member.progress_in(peers)?.progress.match_index().max(hold.from))
        };
        self.0.iter().filter_map(from).min()
    }

    /// Returns the index after which log entries must be kept, so that lagging members can catch
    /// up. This covers members that were sent a snapshot, members in normal replication, and probed
    /// members that are in contact and need no snapshot.
    pub(crate) fn needed_after(&self, status: &Status) -> Option<Index> {
        let peers = &status.progress;
        let progress = peers.iter().map(|peer| &peer.progress);
        let following = progress.filter(|it| match it.state() {
            // A member is probed after each new connection. If its next entry is already gone,
            // keeping the later entries would only take space.
            ProgressState::Probe => {
                it.is_recent_active() && it.match_index().next() >= status.first_index
            }
            state => matches!(state, ProgressState::Replicate { .. }),
        });
        following.map(|it| it.match_index()).chain(self.held_after(peers)).min()
    }

    /// Retains the log after `index` for a member that is being sent the snapshot at that index.
    pub(super) fn hold(&mut self, member: MemberId, index: Index, interval: Growth) {
        self.release(member);
        self.0.push(Hold { member, from: index, lag: None, interval, growth: Growth::default() });
    }

    /// Stops retaining log entries for this member to catch up.
    pub(crate) fn release(&mut self, member: MemberId) {
        self.0.retain(|hold| hold.member != member);
    }
}

#[cfg(test)]
mod tests {
    use raftcore::{
        AppendResponse, Body, ConfState, Config, MemoryStorage, Message, Node, NodeId, VoteResponse,
    };

    use super::*;

    fn respond(leader: &mut Node<MemoryStorage>, from: u64, body: Body) {
        let (to, term) = (leader.id(), leader.status().hard_state.term);
        leader.step(Message { to, from: NodeId::new(from).unwrap(), term, body }).unwrap();
    }

    fn drain(node: &mut Node<MemoryStorage>) {
        while let Some(ready) = node.ready().unwrap() {
            node.storage_mut().persist(&ready).unwrap();
            node.advance(ready).unwrap();
        }
    }

    #[test]
    fn entries_are_kept_for_a_probed_member_that_is_in_contact_and_needs_no_snapshot() {
        let mut config = Config::new(1, 1);
        config.pre_vote = false;
        let storage = MemoryStorage::with_conf_state(ConfState::with_voters(vec![1, 2, 3]));
        let mut leader = Node::new(&config, storage).unwrap();
        leader.campaign().unwrap();
        drain(&mut leader);
        respond(&mut leader, 2, Body::VoteResponse(VoteResponse::default()));
        for _ in 2..=5 {
            leader.propose("command").unwrap();
        }
        drain(&mut leader);
        let stored =
            |at| Body::AppendResponse(AppendResponse { index: Index(at), rejection: None });
        let needed = |leader: &Node<_>| Holds::default().needed_after(&leader.status());
        respond(&mut leader, 2, stored(5));
        drain(&mut leader);
        assert_eq!(needed(&leader), Some(Index(5)), "member 3 has not answered");

        respond(&mut leader, 3, stored(2));
        leader.report_unreachable(NodeId::new(3).unwrap()).unwrap();
        assert!(matches!(leader.status().progress[2].progress.state(), ProgressState::Probe));
        leader.storage_mut().compact(Index(2)).unwrap();
        assert_eq!(needed(&leader), Some(Index(2)));
        leader.storage_mut().compact(Index(3)).unwrap();
        assert_eq!(needed(&leader), Some(Index(5)), "member 3 needs a snapshot anyway");
    }
}
