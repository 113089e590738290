//! Finds out who needs a whole snapshot, on a host with `snapshots_on_demand`. Such a host writes
//! one only while a member or a call waits for it, and stubs otherwise.

use std::time::Duration;

use raftcore::{Index, Storage};

use super::Running;
use super::snapshots::retry_pause;
use crate::engine::backups::source::IsWaiting;
use crate::engine::context::Context;
use crate::engine::ids::MemberId;
use crate::engine::rules::waits::Until;
use crate::engine::snapshots::next::Facts;
use crate::engine::snapshots::schedule::Kind;
use crate::engine::state::members::Member;

/// How often the pause between two whole snapshots for members can double.
const MAX_DOUBLINGS: u32 = 6;

#[derive(Default)]
pub(super) struct OnDemand {
    /// The backups that have not opened a snapshot yet, each with the entry that it must cover.
    backups: Vec<(Index, IsWaiting)>,
    /// The entry that a call of `snapshot` wants covered, until that has succeeded or failed.
    pub(super) called_for: Option<Index>,
    /// How many whole snapshots were attempted for members since `end_pause`.
    attempts: u32,
    /// The earliest time for the next of those attempts.
    retry_after: Duration,
}

impl OnDemand {
    /// Called when a transfer has succeeded, or the members have changed.
    pub(super) const fn end_pause(&mut self) {
        self.attempts = 0;
        self.retry_after = Duration::ZERO;
    }

    pub(super) fn pauses(&self, context: &Context) -> bool {
        context.now() < self.retry_after
    }
}

impl Running {
    pub(super) fn set_stores_stubs(&mut self, stores_stubs: bool) {
        self.snapshots.set_stores_stubs(stores_stubs);
        self.storage.set_stores_stubs(stores_stubs);
    }

    /// Called after the `persist` for a stub. If that has stored nothing, a whole snapshot follows.
    pub(super) fn save_stub(&mut self, context: &mut Context) {
        if self.snapshots.stores_stubs() {
            self.save(Kind::Stub, Some(Box::new(|_| Ok(()))), context);
        } else {
            self.snapshots.on_given_up();
            context.saves.end(self.tag.group);
        }
    }

    /// Completes the facts for a group that stores stubs.
    pub(super) fn with_demand(&self, facts: Facts, context: &Context) -> Facts {
        let space = &context.disk.space;
        let room =
            self.snapshots.room_for(self.snapshots.expected_bytes(), &context.settings.options);
        Facts {
            is_needed: self.is_whole_needed(context),
            is_awaited: self.is_stored_awaited(context),
            is_undelivered: self.snapshots.has_temporary_copy() && self.is_undelivered(),
            lacks_room: space.is_tight() || !space.has_room_for(room) || self.lacks_room(context),
            ..facts
        }
    }

    /// The members in need for whose hosts this group has a permit.
    pub(super) fn members_in_turn(&self, context: &Context) -> impl Iterator<Item = MemberId> {
        let in_need = self.members_in_need(context);
        in_need.filter(|it| context.deliveries.is_running(self.tag.group, it.host)).map(|it| it.id)
    }

    /// Whether a call or a member waits for a snapshot, and cannot use the stored one.
    fn is_whole_needed(&self, context: &Context) -> bool {
        let lacks = |index: &Index| !self.snapshots.has_whole(*index);
        self.calls.waits.any(|until| matches!(until, Until::Saved(index) if lacks(index)))
            || !self.on_demand.pauses(context)
                && self.members_in_turn(context).any(|member| !self.is_stored_for(member))
    }

    /// Whether a call, a backup or a member can use the stored snapshot, and has not opened it yet.
    pub(super) fn is_stored_awaited(&self, context: &Context) -> bool {
        let covers = |index: &Index| self.snapshots.has_whole(*index);
        self.calls.waits.any(|until| matches!(until, Until::Saved(index) if covers(index)))
            || self.on_demand.backups.iter().any(|(at, is_waiting)| is_waiting() && covers(at))
            || self.members_in_turn(context).any(|member| self.is_stored_for(member))
    }

    /// Whether a member lacks the stored snapshot, and has begun to receive it. A restored one also
    /// waits for the members whose turn has not come, because it takes no additional room.
    fn is_undelivered(&self) -> bool {
        let last = self.snapshots.last();
        let lacks_it =
            |member: &Member| member.id != self.own && self.match_index(member.id) < last;
        if self.storage.snapshot().is_ok_and(|it| self.is_restored(&it)) {
            let may_lead = self.is_leader() || self.leader().is_none();
            return may_lead && self.members().iter().any(lacks_it);
        }
        self.receivers().any(|(member, index)| index == last && lacks_it(member))
    }

    /// Keeps the snapshot that covers `index` until a stub is due, even if the call times out.
    pub(crate) fn keep_for_call(&mut self, index: Index) {
        self.on_demand.called_for = Some(index);
        self.note_snapshot_call();
    }

    /// Notes that the stored snapshot answers a call of `snapshot`, if it does. Two such calls drop
    /// the entries before the first, as they do without stubs. A release that changes `apply`
    /// relies on that, so that no new member replays them.
    pub(super) fn note_snapshot_call(&mut self) {
        let answers = |index: &mut Index| self.snapshots.has_whole(*index);
        if self.on_demand.called_for.take_if(answers).is_some()
            && self.snapshots.has_temporary_copy()
        {
            let last = self.snapshots.last();
            let previous = std::mem::replace(&mut self.snapshots.last_called, last);
            let held = self.snapshots.holds.held_after(&self.node.status().progress);
            // Ignore a compaction error: there may be nothing to compact.
            let _ = self.storage.compact(held.unwrap_or(previous).min(previous));
        }
    }

    /// Keeps the snapshot that covers `index` until the backup has opened it or has ended.
    pub(crate) fn keep_for_backup(&mut self, index: Index, backup: IsWaiting) {
        self.on_demand.backups.retain(|(_, is_waiting)| is_waiting());
        self.on_demand.backups.push((index, backup));
    }

    /// Called when the writing of a whole snapshot has ended. The pause also follows a success: if
    /// the transfer keeps failing, a tight disk would else alternate between both kinds at once.
    pub(super) fn pause_for_members(&mut self, context: &Context) {
        if self.members_in_need(context).next().is_some() {
            let OnDemand { attempts, retry_after, .. } = &mut self.on_demand;
            *retry_after = context.now() + retry_pause(context) * (1 << *attempts);
            *attempts = MAX_DOUBLINGS.min(*attempts + 1);
        }
    }
}
