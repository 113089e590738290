//! Linearizable reads without writing to the log (thesis, section 6.4).
//!
//! The leader records its commit index when a read request arrives. The read is safe at that index
//! once a quorum confirms that the node was still the leader afterwards. Reads wait in a queue, and
//! every heartbeat carries the queue position of the last read. A member echoes that position in
//! its response, which confirms all reads up to that position. A response never confirms a read
//! that arrived after the heartbeat was sent, so a retried request or a late response cannot
//! confirm a read too early.
//!
//! With lease reads (`ReadOnly::LeaseBased`), heartbeats also carry the leader's tick count, and
//! members echo it in their responses. By responding, a member promises not to vote for another
//! node for a while. The echoed tick counts let the leader determine when a quorum last made that
//! promise. While the promise is recent enough, the leader serves reads without waiting.

use std::collections::VecDeque;

use crate::config::{ReadOnly, Settings};
use crate::context::Context;
use crate::core::Core;
use crate::error::{DropReason, Error, Refusal};
use crate::ids::{Index, NodeId, Term};
use crate::log::Storage;
use crate::message::Body;
use crate::pending::Pending;
use crate::progress::Progress;
use crate::role::{Leader, Raft, Role};
use crate::state::ReadState;

/// A read that waits for confirmation.
#[derive(Debug)]
struct WaitingRead {
    /// The node that requested the read.
    from: NodeId,
    context: Context,
    /// The commit index at the time of the request.
    index: Index,
}

/// The highest read queue position and tick count that one member has echoed to the leader, or zero
/// if it has echoed none. The leader puts both values into its heartbeats, and members copy them
/// into their responses.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct ReadEcho {
    /// The position, in the leader's read queue, of the newest read that this member has confirmed
    /// by responding to a heartbeat. Never beyond the end of the queue.
    position: u64,
    /// The latest leader tick count that the member has echoed. Zero if lease reads are off.
    tick: u64,
}

impl ReadEcho {
    /// Stands in for the leader's own heartbeat response when responses are counted towards a
    /// quorum. Both fields have the maximum value, so the leader counts as having acknowledged
    /// every read and every lease tick.
    const OWN: Self = Self { position: u64::MAX, tick: u64::MAX };

    pub(crate) fn raise_to(&mut self, echo: Self) {
        self.position = self.position.max(echo.position);
        self.tick = self.tick.max(echo.tick);
    }
}

/// A leader's unconfirmed reads, and the state of its read lease.
#[derive(Debug)]
pub(crate) struct ReadQueue {
    /// The unconfirmed reads in arrival order. The first one has the queue position
    /// `confirmed + 1`.
    waiting: VecDeque<WaitingRead>,
    /// The number of reads that have been confirmed and removed from `waiting`.
    confirmed: u64,
    /// Reads that arrived before this leader committed an entry in its term.
    postponed: VecDeque<(NodeId, Context)>,
    /// The leader's tick count; zero without lease reads. Heartbeats carry this count, and
    /// responses echo it. A member that has not responded is treated as if it had echoed zero. The
    /// count starts at twice the election timeout, so that zero is always too old to support a
    /// lease.
    clock: u64,
    /// Used only with lease reads. Each heartbeat carries the leader's tick count (`clock`), and
    /// the response echoes it. This is the highest tick count that a quorum, including the leader,
    /// has echoed.
    promised: u64,
    /// Whether the leader has given up its lease, which disables lease reads for the rest of the
    /// term. It does so when another node could win an election before the lease expires.
    lease_is_over: bool,
    /// Whether this leader has committed an entry of its own term. Until then its commit index may
    /// be behind that of an earlier leader (thesis, section 6.4, step 1).
    has_committed: bool,
}

impl ReadQueue {
    /// Creates the empty queue of a new leader.
    pub(crate) fn new(settings: &Settings) -> Self {
        let start = u64::from(settings.election_timeout_ticks).saturating_mul(2);
        let clock = if settings.keeps_leases() { start } else { 0 };
        Self {
            waiting: VecDeque::new(),
            confirmed: 0,
            postponed: VecDeque::new(),
            clock,
            promised: 0,
            lease_is_over: false,
            has_committed: false,
        }
    }

    pub(crate) fn tick(&mut self) {
        if self.keeps_leases() {
            self.clock = self.clock.saturating_add(1);
        }
    }

    const fn keeps_leases(&self) -> bool {
        self.clock != 0
    }

    /// Disables lease reads for the rest of this term.
    pub(crate) fn give_up_lease(&mut self) {
        self.lease_is_over = true;
    }

    /// The number of unconfirmed reads.
    pub(crate) fn len(&self) -> usize {
        self.waiting.len().saturating_add(self.postponed.len())
    }

    /// Returns the context that the leader puts into heartbeats. Without lease reads, it holds the
    /// position of the newest read in the read queue, and is empty if no read is waiting. With
    /// lease reads, it always holds that position and the leader's tick count.
    pub(crate) fn heartbeat_context(&self) -> Context {
        let position = self.end();
        if self.keeps_leases() {
            let (low, high) = (u128::from(position), u128::from(self.clock).wrapping_shl(64));
            return (high | low).to_le_bytes().into();
        }
        if self.waiting.is_empty() {
            return Context::new();
        }
        position.to_le_bytes().into()
    }

    /// Parses the context that a member echoed in a heartbeat response. Returns `None` if this
    /// leader cannot have sent that context.
    pub(crate) fn echo_in(&self, context: &Context) -> Option<ReadEcho> {
        let (len, [position, tick]) = context.numbers()?;
        if len == 0 {
            return Some(ReadEcho::default());
        }
        // With lease reads, a valid context has 16 bytes: a read queue position and a tick. Without
        // lease reads, it has just the 8-byte position. In that mode, the leader sends a position
        // only for a waiting read. Reads are numbered from one, so zero is invalid.
        let is_whole = if self.keeps_leases() { len == 16 } else { len == 8 && position > 0 };
        (is_whole && position <= self.end() && tick <= self.clock)
            .then_some(ReadEcho { position, tick })
    }

    /// The queue position of the most recently queued read. Positions count from one, and include
    /// reads that are already confirmed.
    fn end(&self) -> u64 {
        self.confirmed.saturating_add(self.waiting.len() as u64)
    }

    /// Whether the leader's read lease is still valid. A member that receives a heartbeat promises
    /// not to vote for one election timeout, counted in the member's own ticks. The leader counts
    /// that timeout from when it *sent* the heartbeat, and subtracts a safety margin. The margin is
    /// a tenth of the timeout for clock drift, plus two ticks. The two ticks allow for rounding:
    /// the leader and the member each measure time only in whole ticks.
    fn has_lease(&self, settings: &Settings) -> bool {
        let timeout = u64::from(settings.election_timeout_ticks);
        let margin = timeout.div_ceil(10).saturating_add(2);
        let age = self.clock.saturating_sub(self.promised);
        self.keeps_leases() && !self.lease_is_over && age.saturating_add(margin) <= timeout
    }
}

impl<S: Storage> Raft<S> {
    /// Handles a read index request from the application or from another member.
    pub(crate) fn on_read_index(&mut self, from: NodeId, context: Context) -> Result<(), Error> {
        match &mut self.role {
            Role::Leader(leader) => leader.on_read_index(&mut self.core, from, context),
            _ => {
                self.core.forward(from, Term::ZERO, Body::ReadIndex { context })?;
                Ok(())
            }
        }
    }
}

impl<S: Storage> Core<S> {
    /// Handles the result of a read request that this node made: queues it for the next Ready.
    pub(crate) fn on_read_response(&mut self, index: Index, context: Context) {
        self.read_states.push(ReadState { index, context });
        self.pending.add(Pending::READS);
    }

    /// Delivers a read index to the node that requested it.
    fn answer_read(&mut self, from: NodeId, index: Index, context: Context) {
        self.metrics.count_rare(|rare| Some(&mut rare.reads_confirmed));
        if from == self.id() {
            self.on_read_response(index, context);
        } else {
            self.send(from, Body::ReadIndexResponse { index, context });
        }
    }
}

impl Leader {
    /// Handles a read request on the leader. The read is served, queued until a quorum confirms it,
    /// or postponed until the leader has committed an entry in its term.
    pub(crate) fn on_read_index<S: Storage>(
        &mut self,
        core: &mut Core<S>,
        from: NodeId,
        context: Context,
    ) -> Result<(), Error> {
        let limit = core.settings.max_pending_reads;
        if self.reads.len() >= limit {
            return Err(if from == core.id() {
                DropReason::TooManyReads { limit }.into()
            } else {
                Refusal::TooManyReads { limit }.into()
            });
        }
        if self.reads.has_committed {
            self.serve_read(core, from, context);
        } else {
            self.reads.postponed.push_back((from, context));
        }
        Ok(())
    }

    fn serve_read<S: Storage>(&mut self, core: &mut Core<S>, from: NodeId, context: Context) {
        let index = core.log.committed();
        let is_confirmed = match core.settings.read_only {
            ReadOnly::Safe => false,
            ReadOnly::LeaseBased => self.reads.has_lease(&core.settings),
            ReadOnly::LeaseUnverified => true,
        };
        if is_confirmed || is_alone(core) {
            core.answer_read(from, index, context);
            return;
        }
        self.reads.waiting.push_back(WaitingRead { from, context, index });
        self.send_heartbeats(core);
    }

    /// Recomputes the highest leader tick count that a quorum has echoed in heartbeat responses.
    /// The read lease is measured from that tick. Called when the node becomes leader, and after a
    /// heartbeat response or a membership change.
    pub(crate) fn count_promises<S: Storage>(&mut self, core: &Core<S>) {
        if self.reads.keeps_leases() {
            let tick = |id, progress: &Progress| Index(echo_of(core, id, progress).tick);
            self.reads.promised = self.quorum_index(core, tick).0;
        }
    }

    /// Updates the lease and confirms reads. Called when a member's heartbeat response echoes a
    /// context that this leader sent in its current term.
    pub(crate) fn on_read_echoed<S: Storage>(&mut self, core: &mut Core<S>, echo: ReadEcho) {
        self.count_promises(core);
        // Check for a quorum only if this response acknowledges a read that is still unconfirmed.
        // Most responses arrive after a quorum has already confirmed their reads.
        if echo.position > self.reads.confirmed {
            self.confirm_reads(core);
        }
    }

    /// Serves the waiting reads that a quorum has confirmed. Each heartbeat carries the queue
    /// position of the latest read. A member confirms all reads up to that position by echoing it
    /// in its response.
    pub(crate) fn confirm_reads<S: Storage>(&mut self, core: &mut Core<S>) {
        let position = |id, progress: &Progress| Index(echo_of(core, id, progress).position);
        let echoed = self.quorum_index(core, position).0;
        while self.reads.confirmed < echoed
            && let Some(read) = self.reads.waiting.pop_front()
        {
            self.reads.confirmed = self.reads.confirmed.saturating_add(1);
            core.answer_read(read.from, read.index, read.context);
        }
    }

    /// Serves the postponed reads once the leader has committed an entry in its term.
    pub(crate) fn serve_postponed_reads<S: Storage>(&mut self, core: &mut Core<S>) {
        self.reads.has_committed = true;
        while let Some((from, context)) = self.reads.postponed.pop_front() {
            self.serve_read(core, from, context);
        }
    }
}

fn echo_of<S: Storage>(core: &Core<S>, id: NodeId, progress: &Progress) -> ReadEcho {
    if id == core.id() { ReadEcho::OWN } else { progress.echo }
}

/// Whether this node is the only voter, so that no other node has to confirm its reads. False for a
/// leader that was removed or demoted.
fn is_alone<S: Storage>(core: &Core<S>) -> bool {
    core.membership.is_singleton() && core.membership.is_voter(core.id())
}
